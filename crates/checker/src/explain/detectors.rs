//! The detectors for each model, in the order in which they are tried.

use anachron_vocabulary::OperationId;

use super::candidate::{Candidate, ids_of};
use super::explanation::Explanation;
use super::registers::{self, ObserverKind};
use super::subject::Subject;
use super::{appends, counting, cycle, elements, succession};
use crate::{Budget, CounterexampleOperation};
use Detector::{Bounded, Polling};

/// A function that proposes candidate explanations of a counterexample.
pub(crate) enum Detector {
    /// Does a bounded amount of work, so it does not poll the budget. It takes the IDs of the counterexample's operations.
    Bounded(fn(&Subject<'_>, &[OperationId]) -> Vec<Candidate>),
    /// Polls the budget, and returns what it has found when asked to stop.
    Polling(fn(&Subject<'_>, &[CounterexampleOperation], &mut Budget<'_>) -> Vec<Candidate>),
}

impl Detector {
    pub(super) fn propose(
        &self,
        subject: &Subject<'_>,
        counterexample: &[CounterexampleOperation],
        budget: &mut Budget<'_>,
    ) -> Vec<Candidate> {
        match self {
            Bounded(detect) => detect(subject, &ids_of(counterexample)),
            Polling(detect) => detect(subject, counterexample, budget),
        }
    }
}

/// The detectors for registers, in priority order. Stale values and flip-flops are looked for first in reads,
/// and later in compare-and-sets. Conflicting updates come in between, because they better explain two
/// compare-and-sets from the same value.
pub(super) const REGISTER_DETECTORS: [Detector; 12] = [
    Bounded(registers::find_garbage_read),
    Bounded(registers::find_future_read),
    Bounded(|subject, ids| registers::find_stale_read(subject, ids, ObserverKind::Read)),
    Bounded(|subject, ids| registers::find_flip_flop(subject, ids, ObserverKind::Read)),
    Bounded(registers::find_conflicting_updates),
    Bounded(|subject, ids| registers::find_stale_read(subject, ids, ObserverKind::CompareAndSet)),
    Bounded(|subject, ids| registers::find_flip_flop(subject, ids, ObserverKind::CompareAndSet)),
    Bounded(registers::find_zone_conflict),
    Bounded(registers::find_spurious_failure),
    Bounded(succession::find_unorderable_pair),
    Polling(counting::detectors::find_count_violation),
    Bounded(cycle::find_cycle),
];

/// The detectors for strings with appends.
pub(super) const APPEND_DETECTORS: [Detector; 10] = [
    Bounded(appends::find_garbage_read),
    Bounded(appends::find_duplicate_append),
    Bounded(registers::find_garbage_read),
    Bounded(registers::find_future_read),
    Bounded(|subject, ids| registers::find_stale_read(subject, ids, ObserverKind::Read)),
    Bounded(|subject, ids| registers::find_flip_flop(subject, ids, ObserverKind::Read)),
    Bounded(appends::find_lost_append),
    Bounded(appends::find_prefix_violation),
    Bounded(registers::find_zone_conflict),
    Bounded(cycle::find_cycle),
];

/// The detectors for queues, stacks, priority queues, sets and multisets.
pub(super) const COLLECTION_DETECTORS: [Detector; 5] = [
    Bounded(elements::detectors::find_rejected_add),
    Polling(elements::detectors::find_excess_copies),
    Polling(elements::detectors::find_missing_element),
    Polling(elements::detectors::find_reordering),
    Polling(counting::detectors::find_count_violation),
];

/// The detectors for deques.
pub(super) const DEQUE_DETECTORS: [Detector; 3] = [
    Polling(elements::detectors::find_excess_copies),
    Polling(elements::detectors::find_missing_element),
    Polling(elements::detectors::find_reordering),
];

/// The detectors for counters.
pub(super) const COUNTER_DETECTORS: [Detector; 2] =
    [Polling(counting::detectors::find_count_violation), Bounded(counting::detectors::find_unreachable_sum)];

/// The detectors for lists.
pub(super) const LIST_DETECTORS: [Detector; 3] = [
    Polling(elements::detectors::find_excess_copies),
    Polling(elements::detectors::find_list_anomaly),
    Polling(counting::detectors::find_count_violation),
];

/// The detectors for leader registers, which are updated by claims and resignations.
pub(super) const LEADER_DETECTORS: [Detector; 10] = [
    Bounded(registers::find_garbage_read),
    Bounded(registers::find_future_read),
    Bounded(succession::find_unorderable_pair),
    Bounded(|subject, ids| registers::find_stale_read(subject, ids, ObserverKind::Read)),
    Bounded(|subject, ids| registers::find_flip_flop(subject, ids, ObserverKind::Read)),
    Bounded(registers::find_conflicting_updates),
    Bounded(|subject, ids| registers::find_stale_read(subject, ids, ObserverKind::CompareAndSet)),
    Bounded(registers::find_spurious_failure),
    Polling(counting::detectors::find_count_violation),
    Bounded(cycle::find_cycle),
];

/// Runs the detectors in order, and returns the first proposed explanation whose facts all hold. Returns
/// `None` if there is none, or if the budget runs out.
pub(super) fn first_valid_explanation(
    detectors: &[Detector],
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Option<Explanation> {
    for detector in detectors {
        for candidate in detector.propose(subject, counterexample, budget) {
            if let Some(explanation) = candidate.check(subject) {
                return Some(explanation);
            }
            budget.poll().ok()?;
        }
        budget.poll().ok()?;
    }
    None
}
