//! Decides a level that ignores real time, for a history that respects real time almost everywhere.
//!
//! ```text
//! ──────────────── a failover drops commits ────────────────
//!  kept in real-time order  ├── exempt ──┤  kept in real-time order
//! ```
//!
//! Without real time, any transaction can move anywhere, so the solver wanders even where nothing is wrong. This module
//! adds real-time order to the constraints. If they become unsatisfiable, the transactions near the conflict are first
//! checked alone, and are then exempted from real time. A conflict in the same place widens the exemption.
//!
//! Both results are exact: an order that meets additional constraints is valid, and a subhistory that violates the level
//! proves that the history does.

use super::Events;
use crate::Limit;
use crate::transactions::CheckResult;
use crate::transactions::effort::Effort;
use crate::transactions::level::{Definition, Respects};
use crate::transactions::observed::{Observed, sorted_unique};

/// The number of transactions on each side of a new conflict that are exempted.
const FIRST_RADIUS: u32 = 16;
/// The limit on all work, as a multiple of the effort of one replay.
const MAX_REPLAYS: u64 = 256;

/// Returns `None` if real time does not help. The work does not count towards the limit of `effort`, but never exceeds
/// what is left of it.
pub(super) fn check(
    observed: &Observed<'_>,
    level: Definition,
    replay_effort: u64,
    effort: &mut Effort<'_, '_>,
) -> Result<Option<CheckResult>, Limit> {
    if level.respects == Respects::RealTime {
        return Ok(None);
    }

    let units = effort.remaining().min(MAX_REPLAYS * replay_effort);
    match effort.separately(units, |effort| exempt_conflicts(observed, level, replay_effort, effort)) {
        Err(Limit::Configurations | Limit::Memory) => Ok(None),
        result => result,
    }
}

fn exempt_conflicts(
    observed: &Observed<'_>,
    level: Definition,
    replay_effort: u64,
    effort: &mut Effort<'_, '_>,
) -> Result<Option<CheckResult>, Limit> {
    let mut is_exempt = vec![false; observed.transactions.len()];
    let mut radius = FIRST_RADIUS;
    loop {
        effort.spend(10 * observed.size())?;
        let suspects = match solve_in_real_time(observed, level, &is_exempt, effort)? {
            CheckResult::Violated(suspects) => suspects,
            holds @ CheckResult::Holds(_) => return Ok(Some(holds)),
        };

        let is_recurring = suspects.iter().any(|&txn| is_exempt[txn as usize]);
        radius = if is_recurring { 2 * radius } else { FIRST_RADIUS };
        let nearby = sorted_unique(
            suspects.iter().flat_map(|&txn| txn.saturating_sub(radius)..observed.len().min(txn + radius + 1)),
        );
        if 2 * nearby.len() > is_exempt.len() {
            return Ok(None);
        }

        let local =
            effort.within(replay_effort, |effort| super::check(&observed.restrict(&nearby), level, effort));
        if let Ok(CheckResult::Violated(suspects)) = local {
            return Ok(Some(CheckResult::Violated(
                suspects.iter().map(|&txn| nearby[txn as usize]).collect(),
            )));
        }
        for txn in nearby {
            is_exempt[txn as usize] = true;
        }
    }
}

/// Searches for a valid order that also keeps the real-time order among the transactions that are not exempt.
fn solve_in_real_time(
    observed: &Observed<'_>,
    level: Definition,
    is_exempt: &[bool],
    effort: &mut Effort<'_, '_>,
) -> Result<CheckResult, Limit> {
    let mut events = Events::new(observed, level);
    let stride = events.stride;
    let members = (0..observed.len()).filter(|&txn| !is_exempt[txn as usize]);
    events.graph.add_real_time_order(observed, members, |txn| txn * stride, |txn| (txn + 1) * stride - 1);
    events.first_derived_edge = events.graph.edge_count();

    events.solve(|txn| observed.transactions[txn as usize].returned, effort)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{self, Mvcc, TestRng};
    use crate::transactions::index::Index;
    use crate::transactions::level::Axioms;
    use crate::transactions::reads::Reads;
    use crate::transactions::sources::{DirtyReads, Sources};
    use crate::{Budget, CheckOptions, Model};

    /// Decides a level with the solver alone, which `tests/transactions` compares with the published axioms.
    fn holds(observed: &Observed<'_>, level: Definition, effort: &mut Effort<'_, '_>) -> bool {
        let result =
            Events::new(observed, level).solve(|txn| observed.transactions[txn as usize].returned, effort);
        matches!(result.expect("there is no limit"), CheckResult::Holds(_))
    }

    #[test]
    fn agrees_with_the_solver_alone() {
        let mut rng = TestRng::new(5);
        let options = CheckOptions::new(Model::Transactions);
        let (mut held, mut violated) = (0, 0);
        for seed in 0..testing::cases(400) {
            let store =
                Mvcc { clients: 3, keys: 30, lag: rng.index(3), unknown_permille: 30, ..Mvcc::new(150) };
            let history = store.history(seed);
            let index = Index::new(&history, history.iter().map(|(id, _)| id).collect(), &options).unwrap();
            let sources = Sources::new(&index, &Reads::new(&index), DirtyReads::Forbidden).ok().unwrap();
            let observed = sources.resolve(&index, None).ok().unwrap();
            let axioms = rng.choose(&[Axioms::Serializable, Axioms::Snapshot, Axioms::ParallelSnapshot]);
            let respects = if axioms != Axioms::ParallelSnapshot && rng.permille(300) {
                Respects::Sessions
            } else {
                Respects::Nothing
            };
            let level = Definition { axioms, respects };

            let budget = &mut Budget::default();
            let effort = &mut Effort::new(budget);
            match check(&observed, level, 1_000_000, effort).expect("nothing stops the check") {
                Some(CheckResult::Holds(_)) => {
                    assert!(holds(&observed, level, effort), "{level:?}, seed {seed}");
                    held += 1;
                }
                Some(CheckResult::Violated(_)) => {
                    assert!(!holds(&observed, level, effort), "{level:?}, seed {seed}");
                    violated += 1;
                }
                None => {}
            }
        }
        assert!(held > 5 && violated > 2, "{held} hold and {violated} do not");
    }
}
