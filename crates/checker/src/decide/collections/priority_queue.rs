//! Checks a priority queue, which removes the lowest rank first.
//!
//! ```text
//! insert 1 ├──┤   insert 2 ├──┤   extract-min → 2 ├──┤   extract-min → 1 ├──┤     not linearizable: 1 was present
//! ```
//!
//! A history without operations of unknown outcome is linearizable if and only if the following hold (based
//! on Lee and Mathur 2025, section 6):
//! 1. no value is removed before it is inserted;
//! 2. the interval of every remove contains an instant at which no value of lower rank is certainly present.
//!    For an empty remove, no value at all may be certainly present.
//!
//! The check takes O(n log n) time and O(n) memory.
//!
//! # Proof
//!
//! *Only if* is immediate. *If:* each such instant is a gap of the lower-ranked values, at which all of them
//! can be absent (see the parent module). Cut the history there for each value in turn, in ascending rank.
//! The value itself can be inserted at any earlier time, because it blocks only larger values.
//!
//! **Constructing the linearization.** Process the values in descending rank, with empty removes ranked above
//! all. The linearization point of a remove is the last gap of the smaller values within its interval.
//! However, it is no later than the first point at or after its call that was assigned to a larger value,
//! which is also a gap of the smaller values. The point of an insert is the end of its interval, or the point
//! of its remove if that is earlier. Operations at the same instant are ordered as follows: removes by rank,
//! each directly after its own insert if that shares the instant, then empty removes, then the other inserts.
//!
//! Now let a remove at t return w, and let u be a smaller value (or any value, if w is the empty result).
//! Since t is a gap of u, there are two cases. If u's insert returns at or after t, its point is also at or
//! after t, unless u's remove follows immediately. If u's remove was called by t, its point is at or before
//! t. In both cases u is absent when w is removed.
//!
//! **Pending removes.** If there are any, gaps ignore the values whose insert succeeded and that are not
//! known to be removed. However, each point is chosen so that no more of those inserts have returned by then
//! than by the first possible gap. So a value that needs a pending remove here needs one in every
//! linearization. Its deadline is the first point of a larger value or an empty remove after its insert
//! returned, and removing it then blocks no other value. The earliest call is assigned to the earliest
//! deadline. If that fails, the deadlines are relaxed to the latest points that any linearization could
//! choose. If it still fails, the history is not linearizable. If only the relaxed deadlines can be met, a
//! different choice of points might succeed, and the result is inconclusive.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use anachron_vocabulary::OperationId;

use super::deadlines::{Deadlines, any_missed};
use super::empties::{self, EmptyPoint, PendingCounts};
use super::intervals::{IncrementalUnion, minimal_cover};
use super::lifetime::{Lifetime, NEVER, tighten};
use super::minimize::{Item, RawVerdict};
use super::{Collection, Contradiction};

/// Checks a priority queue. A contradiction in the result is not necessarily minimal.
pub(super) fn decide(collection: &Collection) -> Option<RawVerdict> {
    let mut lifetimes = match tighten(collection)? {
        Ok(lifetimes) => lifetimes,
        Err(contradiction) => return Some(RawVerdict::Contradiction(contradiction)),
    };
    let counts = PendingCounts::new(collection, &lifetimes);
    let empties = match empties::find_points(collection, &lifetimes, &counts) {
        Ok(points) => points,
        Err(index) => return Some(empties::contradiction(collection, &lifetimes, &counts, index)),
    };
    lifetimes.sort_unstable_by_key(|value| (value.rank, value.element));
    let windows = match windows(&lifetimes, !collection.pending.is_empty()) {
        Ok(windows) => windows,
        Err(index) => return Some(blocked_contradiction(collection, &lifetimes, index)),
    };
    let (mut points, needs_remove) = choose_points(&lifetimes, &windows, &empties);
    if !assign_pending_removes(collection, &mut lifetimes, &mut points, needs_remove) {
        let is_infeasible =
            any_missed(collection, latest_deadlines(collection, &lifetimes, &windows, &empties));
        return is_infeasible.then(|| RawVerdict::Contradiction(Contradiction::full(collection)));
    }
    Some(RawVerdict::Linearizable(linearize(collection, &lifetimes, &points, &empties)))
}

/// Splits values that are sorted by rank into runs of equal rank, each with its start index.
fn equal_rank_runs(lifetimes: &[Lifetime]) -> impl DoubleEndedIterator<Item = (usize, &[Lifetime])> {
    let mut first = 0;
    let runs: Vec<(usize, &[Lifetime])> = lifetimes
        .chunk_by(|a, b| a.rank == b.rank)
        .map(|run| {
            first += run.len();
            (first - run.len(), run)
        })
        .collect();
    runs.into_iter()
}

/// The valid points for a value's remove, given its interval and the smaller values.
#[derive(Clone, Copy, Debug)]
struct Window {
    /// The first gap of the smaller values within the interval.
    earliest: i64,
    /// The last gap of the smaller values within the interval.
    latest: i64,
    /// The last gap that requires no more of the smaller values to be removed than `earliest` does.
    chosen: i64,
}

/// Returns each value's window, or the index of a value that has none. The window of an unremoved value is
/// all [`NEVER`].
fn windows(lifetimes: &[Lifetime], has_pending: bool) -> Result<Vec<Window>, usize> {
    let mut smaller = IncrementalUnion::default();
    // The insert return times of the smaller values that a pending remove may have taken.
    let mut unremoved: BTreeSet<i64> = BTreeSet::new();
    let mut windows = vec![Window { earliest: NEVER, latest: NEVER, chosen: NEVER }; lifetimes.len()];
    for (first, run) in equal_rank_runs(lifetimes) {
        for (index, value) in (first..).zip(run).filter(|(_, value)| !value.is_unremoved()) {
            let earliest = smaller.first_gap(value.remove_call);
            if earliest > value.remove_return {
                return Err(index);
            }
            let next = unremoved.range(earliest..).next().copied().unwrap_or(NEVER);
            windows[index] = Window {
                earliest,
                latest: smaller.last_gap(value.remove_return),
                chosen: smaller.last_gap(value.remove_return.min(next)),
            };
        }
        for value in run {
            if value.is_unremoved() && has_pending {
                unremoved.insert(value.insert_return);
            } else {
                smaller.add(value.insert_return, value.remove_call);
            }
        }
    }
    Ok(windows)
}

/// Builds the contradiction for a value that is blocked by smaller ones throughout its remove's interval.
fn blocked_contradiction(collection: &Collection, lifetimes: &[Lifetime], index: usize) -> RawVerdict {
    let value = &lifetimes[index];
    // If a pending remove may have taken the unremoved values, the values that are known to be removed cover
    // the interval by themselves.
    let is_blocking = |other: &&Lifetime| {
        other.rank < value.rank && (collection.pending.is_empty() || !other.is_unremoved())
    };
    let intervals = lifetimes.iter().filter(is_blocking).map(Lifetime::presence).collect();
    let mut elements = empties::elements(&minimal_cover(intervals, value.remove_call, value.remove_return));
    elements.push(value.element);
    elements.sort_unstable();
    RawVerdict::Blocked(Contradiction { elements, ..Contradiction::default() }, Item::Element(value.element))
}

/// Returns the point of each value's remove ([`NEVER`] if it has none), and `(deadline, index)` for each
/// value that needs a pending remove.
fn choose_points(
    lifetimes: &[Lifetime],
    windows: &[Window],
    empties: &[EmptyPoint],
) -> (Vec<i64>, Vec<(i64, usize)>) {
    let mut larger: BTreeSet<i64> = anachron_sorted::insert_all(empties.iter().map(|point| point.chosen));
    let mut points = vec![NEVER; lifetimes.len()];
    let mut needs_remove = Vec::new();
    for (first, run) in equal_rank_runs(lifetimes).rev() {
        for (index, value) in (first..).zip(run) {
            if value.is_unremoved() {
                let deadline = larger.range((Excluded(value.insert_return), Unbounded)).next();
                needs_remove.extend(deadline.map(|&deadline| (deadline, index)));
            } else {
                let next = larger.range(value.remove_call..).next().copied().unwrap_or(NEVER);
                points[index] = windows[index].chosen.min(next);
            }
        }
        for (point, value) in points[first..].iter().zip(run) {
            if !value.is_unremoved() {
                larger.insert(*point);
            }
        }
    }
    (points, needs_remove)
}

/// Assigns each value in `needs_remove` a pending remove that was called by its deadline. Returns `false` if
/// there are too few.
fn assign_pending_removes(
    collection: &Collection,
    lifetimes: &mut [Lifetime],
    points: &mut [i64],
    mut needs_remove: Vec<(i64, usize)>,
) -> bool {
    needs_remove.sort_unstable();
    let mut removes = collection.pending.clone();
    anachron_sorted::by_key(&mut removes, |pending| pending.call);
    let mut removes = removes.into_iter();
    for (deadline, index) in needs_remove {
        let Some(remove) = removes.next().filter(|remove| remove.call <= deadline) else { return false };
        lifetimes[index].remove = Some(remove.id);
        lifetimes[index].remove_call = remove.call;
        points[index] = deadline;
    }
    true
}

/// Returns the deadlines for pending removes that hold in every linearization.
fn latest_deadlines(
    collection: &Collection,
    lifetimes: &[Lifetime],
    windows: &[Window],
    empties: &[EmptyPoint],
) -> Vec<i64> {
    let mut larger = Deadlines::default();
    for (point, empty) in empties.iter().zip(&collection.empties) {
        larger.add(point.earliest, empty.returned);
    }
    let mut deadlines = Vec::new();
    for (first, run) in equal_rank_runs(lifetimes).rev() {
        let is_unremoved = |&(index, _): &(usize, &Lifetime)| windows[index].earliest == NEVER;
        let unremoved = (first..).zip(run).filter(is_unremoved);
        deadlines.extend(unremoved.filter_map(|(_, value)| larger.get(value.insert_return)));
        for window in windows[first..first + run.len()].iter().filter(|window| window.earliest < NEVER) {
            larger.add(window.earliest, window.latest);
        }
    }
    deadlines
}

/// Returns the operations that took effect, sorted by linearization point.
fn linearize(
    collection: &Collection,
    lifetimes: &[Lifetime],
    points: &[i64],
    empties: &[EmptyPoint],
) -> Vec<OperationId> {
    let mut steps: Vec<((i64, u8, usize, bool), OperationId)> = Vec::new();
    for (index, (value, &remove_point)) in lifetimes.iter().zip(points).enumerate() {
        // The values are sorted by rank, so the index serves as the rank.
        let insert_point = value.insert_return.min(remove_point);
        let phase = if insert_point == remove_point { 0 } else { 2 };
        steps.push(((insert_point, phase, index, false), value.insert));
        if let Some(remove) = value.remove {
            assert!(
                value.remove_call <= remove_point && remove_point < NEVER,
                "a remove takes effect after its call"
            );
            steps.push(((remove_point, 0, index, true), remove));
        }
    }
    steps.extend(
        empties.iter().zip(&collection.empties).map(|(point, empty)| ((point.chosen, 1, 0, false), empty.id)),
    );
    steps.sort_unstable();
    steps.into_iter().map(|(_, id)| id).collect()
}
