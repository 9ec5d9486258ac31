//! Shares a budget between algorithms, in deterministic slices that double in each round.
//!
//! ```text
//! first slices 1,000 and 200:    A 1,000   B 200   A 2,000   B 400   A 4,000 ...
//! ```
//!
//! No algorithm is best on all histories. If one of them needs `n` configurations, all together explore at most a
//! constant times `n`, apart from the first round. This holds whether an algorithm resumes or starts again in each turn.

use std::collections::VecDeque;

use crate::{Budget, Limit};

/// The result of one algorithm's turn.
pub(crate) enum Turn<T> {
    Decided(T),
    /// The slice ended at this limit. An algorithm that reaches the memory limit gets no further turn.
    Paused(Limit),
    /// The algorithm cannot decide, however long it runs.
    Retired,
}

/// Runs algorithms in turns until one decides. Returns its result, and the number of configurations that all explored.
///
/// `algorithms` pairs each algorithm with its first slice. `run` gets the slice and the rest of the budget, and returns the
/// number of configurations that it explored. An algorithm may overrun its slice while it makes progress.
pub(crate) fn share<'b, A: Copy, T>(
    algorithms: &[(A, u64)],
    budget: &mut Budget<'b>,
    mut run: impl FnMut(A, u64, &mut Budget<'b>) -> (Turn<T>, u64),
) -> (Result<T, Limit>, u64) {
    let mut queue: VecDeque<(A, u64)> = algorithms.iter().copied().collect();
    let mut explored = 0_u64;
    let mut limit = Limit::Configurations;
    while let Some((algorithm, slice)) = queue.pop_front() {
        let left = budget.configurations - explored;
        let slice = if queue.is_empty() { left } else { slice.max(1).min(left) };
        let (turn, cost) = budget.limited(left, |budget| run(algorithm, slice, budget));
        explored += cost.min(left);
        match turn {
            Turn::Decided(result) => return (Ok(result), explored),
            Turn::Paused(Limit::Stopped) => return (Err(Limit::Stopped), explored),
            Turn::Paused(Limit::Memory) => limit = Limit::Memory,
            Turn::Paused(Limit::Configurations) if cost >= left => {
                return (Err(Limit::Configurations), explored);
            }
            Turn::Paused(Limit::Configurations) if slice < left => {
                queue.push_back((algorithm, slice.saturating_mul(2)));
            }
            Turn::Paused(Limit::Configurations) | Turn::Retired => {}
        }
    }
    (Err(limit), explored)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs algorithms that start again in each turn, and that need these numbers of configurations.
    fn race(needs: [u64; 2], limit: u64) -> (Result<u64, Limit>, u64) {
        share(
            &needs.map(|need| (need, 10)),
            &mut Budget::default().configurations(limit),
            |need, slice, _| {
                if need <= slice {
                    (Turn::Decided(need), need)
                } else {
                    (Turn::Paused(Limit::Configurations), slice)
                }
            },
        )
    }

    #[test]
    fn a_bad_first_choice_costs_a_constant_factor() {
        for need in [10, 11, 641, 1_000_000] {
            let (result, explored) = race([u64::MAX, need], u64::MAX);
            assert!(result == Ok(need) && explored <= 7 * need, "{need}: {explored}");
        }
    }

    #[test]
    fn the_limit_applies_to_all_algorithms_together() {
        assert_eq!(race([900, 900], 1_000), (Err(Limit::Configurations), 1_000));
    }
}
