//! Finds a linearization point for each empty remove.
//!
//! The point must lie within the operation's interval, at a time when none of the values that are known to be
//! removed is certainly present. In addition, each other value whose insert has returned by then needs a
//! separate pending remove that has been called by then. The sets of such values and removes only grow over
//! time, so comparing their sizes is sufficient. The `queue` module proves that each empty remove can choose
//! its point independently.

use super::intervals::{IntervalUnion, minimal_cover};
use super::lifetime::{Lifetime, NEVER};
use super::minimize::{Item, RawVerdict};
use super::{Collection, Completed, Contradiction};

/// The times needed to count unremoved values and pending removes.
#[derive(Clone, Debug)]
pub(super) struct PendingCounts {
    /// The sorted insert return times of the values that are not known to be removed.
    pub(super) insert_returns: Vec<i64>,
    /// The sorted call times of the pending removes.
    pub(super) remove_calls: Vec<i64>,
}

impl PendingCounts {
    pub(super) fn new(collection: &Collection, lifetimes: &[Lifetime]) -> Self {
        let mut insert_returns: Vec<i64> =
            lifetimes.iter().filter(|value| value.is_unremoved()).map(|value| value.insert_return).collect();
        let mut remove_calls: Vec<i64> = collection.pending.iter().map(|pending| pending.call).collect();
        insert_returns.sort_unstable();
        remove_calls.sort_unstable();
        Self { insert_returns, remove_calls }
    }

    /// Returns the number of unremoved values whose insert returned before `time`. Each is still present
    /// unless a pending remove took it.
    pub(super) fn inserted_before(&self, time: i64) -> usize {
        self.insert_returns.partition_point(|&returned| returned < time)
    }

    /// Returns the number of pending removes called at or before `time`.
    pub(super) fn called_by(&self, time: i64) -> usize {
        self.remove_calls.partition_point(|&call| call <= time)
    }
}

/// The linearization point of an empty remove.
#[derive(Clone, Copy, Debug)]
pub(super) struct EmptyPoint {
    /// A lower bound on the point in every linearization.
    pub(super) earliest: i64,
    /// The point to use. It requires no more values to be removed than `earliest` does.
    pub(super) chosen: i64,
}

/// Returns a point for each empty remove, in the collection's order, or the index of one that has no valid
/// point.
pub(super) fn find_points(
    collection: &Collection,
    lifetimes: &[Lifetime],
    counts: &PendingCounts,
) -> Result<Vec<EmptyPoint>, usize> {
    if collection.empties.is_empty() {
        return Ok(Vec::new());
    }
    let union = removed_union(lifetimes);
    // A valid point can be moved earlier until it reaches the call of an empty remove, the end of a presence
    // interval or the call of a pending remove, so those times are the only candidates.
    let calls = collection.empties.iter().map(|empty| empty.call);
    let ends = union.intervals().iter().map(|&(_, high)| high);
    let mut candidates: Vec<i64> = calls.chain(ends).chain(counts.remove_calls.iter().copied()).collect();
    candidates.sort_unstable();
    candidates.dedup();
    candidates.retain(|&time| union.is_gap(time) && counts.inserted_before(time) <= counts.called_by(time));
    let find_point = |(index, empty): (usize, &Completed)| {
        let after = candidates.partition_point(|&time| time < empty.call);
        let earliest = candidates.get(after).copied().filter(|&time| time <= empty.returned).ok_or(index)?;
        // Choose the latest point that does not require removing another value, so that more pending removes
        // are available.
        let next = counts.insert_returns.get(counts.inserted_before(earliest)).copied().unwrap_or(NEVER);
        Ok(EmptyPoint { earliest, chosen: union.last_gap(empty.returned.min(next)) })
    };
    collection.empties.iter().enumerate().map(find_point).collect()
}

/// Returns the times at which some value that is known to be removed is certainly present.
fn removed_union(lifetimes: &[Lifetime]) -> IntervalUnion {
    IntervalUnion::new(
        lifetimes
            .iter()
            .filter(|value| !value.is_unremoved())
            .map(|value| (value.insert_return, value.remove_call)),
    )
}

/// Builds the contradiction for an empty remove that has no valid point.
pub(super) fn contradiction(
    collection: &Collection,
    lifetimes: &[Lifetime],
    counts: &PendingCounts,
    index: usize,
) -> RawVerdict {
    let empty = collection.empties[index];
    let removes = counts.called_by(empty.returned);
    if removes == 0 {
        let cover =
            minimal_cover(lifetimes.iter().map(Lifetime::presence).collect(), empty.call, empty.returned);
        let contradiction =
            Contradiction { elements: elements(&cover), empties: vec![index], ..Contradiction::default() };
        return RawVerdict::Blocked(contradiction, Item::Empty(index));
    }
    // It suffices to take one more unremoved value than there are pending removes, plus a minimal cover of
    // each interval in which a value that is known to be removed is certainly present.
    let mut unremoved: Vec<&Lifetime> = lifetimes.iter().filter(|value| value.is_unremoved()).collect();
    anachron_sorted::by_key(&mut unremoved, |value| value.insert_return);
    unremoved.truncate(removes + 1);
    let mut intervals: Vec<_> =
        lifetimes.iter().filter(|value| !value.is_unremoved()).map(Lifetime::presence).collect();
    intervals.sort_unstable();
    let mut chosen: Vec<usize> = unremoved.iter().map(|value| value.element).collect();
    for &(low, high) in removed_union(lifetimes).intervals() {
        let (from, to) = (empty.call.max(low + 1), empty.returned.min(high - 1));
        if from <= to {
            let first = intervals.partition_point(|&(start, _, _)| start < low);
            let after = intervals.partition_point(|&(start, _, _)| start < high);
            chosen.extend(elements(&minimal_cover(intervals[first..after].to_vec(), from, to)));
        }
    }
    chosen.sort_unstable();
    RawVerdict::Contradiction(Contradiction {
        elements: chosen,
        empties: vec![index],
        ..Contradiction::default()
    })
}

/// Returns the sorted element indices of a cover.
pub(super) fn elements(cover: &[(i64, i64, usize)]) -> Vec<usize> {
    let mut elements: Vec<usize> = cover.iter().map(|&(_, _, element)| element).collect();
    elements.sort_unstable();
    elements
}
