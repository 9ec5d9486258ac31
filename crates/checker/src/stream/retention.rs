//! Decides which elements of a queue, stack or priority queue an incremental check can discard.
//!
//! ```text
//! enqueue a, enqueue b, dequeue → a     a can be discarded: only b can affect a later verdict
//! ```
//!
//! # Proof
//!
//! Let the *cut* be a time such that every removal that is open or not yet recorded was called at the cut or
//! later. Assume that everything before the cut has been checked without a violation.
//!
//! An *empty* result is a removal that found the collection empty. An element or an *empty* result is
//! *finished* if its removal returned before the cut, and before the call of every removal that returned
//! after the cut. A removal that returned after the cut has not been checked. Its element may still be
//! inserted a second time, so that element is *uncertain*. If any removal has an unknown outcome, every
//! element that is still in the collection is uncertain too.
//!
//! If no element is uncertain, the following can be discarded:
//! - **Queue:** everything that is finished. A finished element A can violate FIFO order only with an element
//!   B whose removal is called later. B's insertion would have returned before A's was called, which is
//!   already a violation. A finished element cannot contradict a later *empty*, because it is certainly
//!   present only before its own removal was called.
//! - **Priority queue:** everything that is finished. The conditions on a finished element's removal involve
//!   only removals that have already been called, and the element can only block removals that were called
//!   before its own.
//! - **Stack:** if the same elements are certainly present at two times, everything that was pushed and
//!   popped between them. Let R be a linearization of the rest and M one of the discarded operations. Each
//!   operation of M can be clipped to the interval between the two times, because its pushes return after the
//!   first and its pops are called before the second. At the first time, the elements that remain are on the
//!   stack. Whatever lies above them in R can be popped immediately or pushed at the second time, because no
//!   other element is certainly present at either time. So M can run on top of them, undisturbed.
//!
//! The following may depend on an uncertain element even if they are finished: a queue element inserted
//! behind it, a larger element of a priority queue, a stack element after a removal of unknown outcome, or an
//! *empty*. In that case, everything after the return of the uncertain element's insertion is retained.
//! So once a removal of unknown outcome has actually taken an element, memory grows until it reaches the
//! limit.

use std::collections::BTreeMap;

use anachron_sorted::SortedMap;

use super::is_before;
use crate::Model;

/// The time of a call or return that is not known to have happened.
pub(crate) const NEVER: i64 = i64::MAX;

/// The times at which one element was inserted and removed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lifetime {
    pub(crate) insert_call: i64,
    pub(crate) insert_return: i64,
    pub(crate) remove_call: i64,
    pub(crate) remove_return: i64,
}

impl Lifetime {
    /// The lifetime of an element whose insertion and removal have not been recorded.
    pub(crate) const UNKNOWN: Self =
        Self { insert_call: NEVER, insert_return: NEVER, remove_call: NEVER, remove_return: NEVER };

    /// Returns the time by which the element has been inserted.
    #[inline]
    pub(crate) fn present_from(&self) -> i64 {
        self.insert_return.min(self.remove_return)
    }

    /// Returns the time before which the element cannot have been removed.
    #[inline]
    pub(crate) fn present_until(&self) -> i64 {
        self.remove_call.max(self.insert_call)
    }
}

/// A removal that returned.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Removal {
    pub(crate) call: i64,
    pub(crate) returned: i64,
    pub(crate) found_empty: bool,
}

/// Returns the time before which finished elements and *empty* results of one collection no longer matter.
///
/// `lifetimes` holds the elements that were inserted before `cut`. For a priority queue, they must be in
/// ascending order.
pub(crate) fn cutoff(
    model: Model,
    lifetimes: &[Lifetime],
    removals: &[Removal],
    has_unknown_removal: bool,
    cut: i64,
) -> i64 {
    // Every unchecked removal was called at the horizon or later.
    let unchecked = removals.iter().filter(|removal| !is_before(removal.returned, cut));
    let horizon = unchecked.map(|removal| removal.call).fold(cut, i64::min);
    let is_finished = |element: &&Lifetime| is_before(element.remove_return, horizon);
    let is_uncertain = |element: &&Lifetime| match element.remove_return {
        NEVER => has_unknown_removal,
        returned => !is_before(returned, cut),
    };
    let first_uncertain =
        lifetimes.iter().filter(is_uncertain).map(Lifetime::present_from).fold(NEVER, i64::min);

    // The earliest insertion of an uncertain element on which a finished element or *empty* result depends.
    let mut needed_from = NEVER;
    let mut empties = removals.iter().filter(|removal| removal.found_empty);
    if empties.any(|empty| is_before(empty.returned, horizon) && first_uncertain < empty.returned) {
        needed_from = first_uncertain;
    }
    if model == Model::PriorityQueue {
        // An element depends only on smaller ones.
        let mut first_smaller = NEVER;
        for element in lifetimes {
            if is_uncertain(&element) {
                first_smaller = first_smaller.min(element.present_from());
            } else if is_finished(&element) && first_smaller < element.remove_return {
                needed_from = needed_from.min(first_smaller);
            }
        }
    } else if model == Model::Queue || has_unknown_removal {
        let depends = |element: &Lifetime| {
            first_uncertain < if model == Model::Queue { element.insert_call } else { element.remove_return }
        };
        if lifetimes.iter().filter(is_finished).any(depends) {
            needed_from = first_uncertain;
        }
    }
    // Also retain the elements that blocked a retained one.
    let retained =
        lifetimes.iter().filter(is_finished).filter(|element| element.remove_return >= needed_from);
    retained.map(Lifetime::present_until).fold(needed_from, i64::min).min(horizon)
}

/// Returns the indices of the elements that can be discarded, given the result of [`cutoff`].
pub(super) fn discardable(model: Model, lifetimes: &[Lifetime], mut cutoff: i64) -> Vec<usize> {
    let mut intervals = Vec::new();
    if model == Model::Stack {
        // No interval may contain the removal of a retained element.
        let retained = lifetimes.iter().filter(|element| !is_before(element.remove_return, cutoff));
        cutoff = retained.map(Lifetime::present_until).fold(cutoff, i64::min);
        intervals = balanced_intervals(lifetimes, cutoff);
    }
    let is_balanced = |element: &Lifetime| {
        let (from, until) = (element.present_from(), element.present_until());
        let earlier = &intervals[..intervals.partition_point(|&(start, _)| start <= from)];
        // An element that is never certainly present blocks no other.
        until <= from || earlier.last().is_some_and(|&(_, end)| until <= end)
    };
    let is_discardable = |element: &Lifetime| {
        is_before(element.remove_return, cutoff) && (model != Model::Stack || is_balanced(element))
    };
    (0..lifetimes.len()).filter(|&index| is_discardable(&lifetimes[index])).collect()
}

/// Returns disjoint, ascending intervals before `cutoff` such that the same elements are certainly present at
/// both ends.
fn balanced_intervals(lifetimes: &[Lifetime], cutoff: i64) -> Vec<(i64, i64)> {
    let mut presences: Vec<(i64, i64)> =
        lifetimes.iter().map(|element| (element.present_from(), element.present_until())).collect();
    let mut times: Vec<i64> = presences.iter().flat_map(|&(from, until)| [from, until]).collect();
    times.retain(|&time| is_before(time, cutoff));
    times.sort_unstable();
    times.dedup();
    presences.retain(|(from, until)| from < until);
    anachron_sorted::ascending(&mut presences);

    // For each time, the number of elements that are certainly present, and the first call that may remove
    // one of them.
    let mut states: Vec<(usize, i64)> = Vec::with_capacity(times.len());
    let mut upcoming = presences.into_iter().peekable();
    let mut removal_calls: BTreeMap<i64, usize> = BTreeMap::new();
    let mut depth = 0;
    for &time in &times {
        while let Some((_, until)) = upcoming.next_if(|&(from, _)| from < time) {
            *removal_calls.entry(until).or_default() += 1;
            depth += 1;
        }
        while let Some(entry) = removal_calls.first_entry().filter(|entry| *entry.key() <= time) {
            depth -= entry.remove();
        }
        states.push((depth, removal_calls.first_key_value().map_or(NEVER, |(&call, _)| call)));
    }

    let times_by_depth =
        SortedMap::grouped(states.iter().map(|&(depth, _)| depth).zip(times.iter().copied()));
    let mut intervals = Vec::new();
    let mut next = 0;
    while let Some((&start, &(depth, first_removal))) = times.get(next).zip(states.get(next)) {
        // If the depth is the same and no element has left, the elements are the same.
        let candidates = &times_by_depth[&depth];
        let end = candidates[candidates.partition_point(|&time| time < first_removal) - 1];
        intervals.push((start, end));
        next = times.partition_point(|&time| time <= end);
    }
    intervals
}
