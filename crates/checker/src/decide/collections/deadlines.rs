//! Tracks the deadline by which each value must be removed, and checks whether the pending removes can meet
//! all of the deadlines.
//!
//! Each value with a deadline needs a separate remove that was called by its deadline. Assigning the earliest
//! call to the earliest deadline is optimal, because an earlier remove can always substitute for a later one.

use std::collections::BTreeMap;

use super::Collection;

/// Constraints from operations that can take effect only after certain values have been removed. An entry
/// `(begin, end)` requires every value that is certainly present before `begin` to be removed by `end`.
///
/// Invariant: `end` increases with `begin`. An entry that begins no later and ends no earlier than another is
/// implied by it, and is dropped.
#[derive(Clone, Debug, Default)]
pub(super) struct Deadlines {
    ends: BTreeMap<i64, i64>,
}

impl Deadlines {
    /// Requires every value that is certainly present before `begin` to be removed by `end`.
    pub(super) fn add(&mut self, begin: i64, end: i64) {
        if self.ends.range(begin..).next().is_some_and(|(_, &other)| other <= end) {
            return;
        }
        while let Some((&other, _)) =
            self.ends.range(..=begin).next_back().filter(|&(_, &other)| other >= end)
        {
            self.ends.remove(&other);
        }
        self.ends.insert(begin, end);
    }

    /// Returns the deadline for a value whose insert returned at `insert_return`, if it has one.
    pub(super) fn get(&self, insert_return: i64) -> Option<i64> {
        self.ends.range(insert_return.checked_add(1)?..).next().map(|(_, &end)| end)
    }
}

/// Returns whether fewer pending removes were called by some deadline than are needed by then.
pub(super) fn any_missed(collection: &Collection, mut deadlines: Vec<i64>) -> bool {
    let mut calls: Vec<i64> = collection.pending.iter().map(|pending| pending.call).collect();
    calls.sort_unstable();
    deadlines.sort_unstable();
    deadlines.len() > calls.len() || deadlines.iter().zip(&calls).any(|(deadline, call)| call > deadline)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestRng;

    #[test]
    fn get_returns_earliest_applicable_deadline() {
        let mut rng = TestRng::new(1);
        for _ in 0..1000 {
            let mut deadlines = Deadlines::default();
            let mut constraints = Vec::new();
            for _ in 0..rng.below(8) {
                let (begin, end) = (rng.below_i64(10), rng.below_i64(10));
                deadlines.add(begin, end);
                constraints.push((begin, end));
            }
            for time in -1..11 {
                let expected =
                    constraints.iter().filter(|&&(begin, _)| begin > time).map(|&(_, end)| end).min();
                assert_eq!(deadlines.get(time), expected, "{time} in {constraints:?}");
            }
        }
    }
}
