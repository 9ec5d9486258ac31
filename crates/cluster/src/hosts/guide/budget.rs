//! Divides the runs of a guided search between branches and ordinary seeds.
//!
//! The ordinary runs take the seeds in order, as a random search does. The search therefore finds whatever that one finds, later by
//! at most the number of its branches, and branches become rare while they reach nothing new.

use super::FIRST_ORDINARY_RUNS;

/// The greatest number of consecutive branches, and that of consecutive ordinary seeds.
const MAX_BRANCHES: u32 = 14;
const MAX_ORDINARY: u32 = 6;

/// The number of fruitless branches after which one more ordinary seed runs between two branches.
const PATIENCE: u32 = 2;
/// The amount by which that number grows with each branch that has made a discovery.
const EARNED_PATIENCE: u32 = 12;

#[derive(Default)]
pub(super) struct Budget {
    /// The number of ordinary runs so far.
    pub(super) ordinary: u64,
    /// The lengths of the current sequences of branches and of ordinary runs. One of them is zero.
    branch_streak: u32,
    ordinary_streak: u32,
    /// The number of branches since the last discovery.
    fruitless: u32,
    /// The number of branches that have made a discovery.
    fruitful: u32,
}

impl Budget {
    pub(super) fn allows_branch(&self) -> bool {
        let gap = (self.fruitless / (PATIENCE + EARNED_PATIENCE * self.fruitful)).min(MAX_ORDINARY);
        self.ordinary >= FIRST_ORDINARY_RUNS
            && self.branch_streak < MAX_BRANCHES
            && self.ordinary_streak >= gap
    }

    /// Counts a run that has been chosen.
    pub(super) fn spend(&mut self, is_branch: bool) {
        self.ordinary += u64::from(!is_branch);
        self.fruitless += u32::from(is_branch);
        (self.branch_streak, self.ordinary_streak) =
            if is_branch { (self.branch_streak + 1, 0) } else { (0, self.ordinary_streak + 1) };
    }

    /// Counts a run in which a server has done something for the first time.
    pub(super) fn reward(&mut self, is_branch: bool) {
        self.fruitless = 0;
        self.fruitful += u32::from(is_branch);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn branches_get_most_runs_only_while_they_make_discoveries() {
        for (is_fruitful, expected) in [(false, 240..270), (true, 20..40)] {
            let mut budget = Budget::default();
            for _ in 0..300 {
                let is_branch = budget.allows_branch();
                budget.spend(is_branch);
                if is_fruitful {
                    budget.reward(is_branch);
                }
            }
            assert!(expected.contains(&budget.ordinary), "{}", budget.ordinary);
        }
    }
}
