//! Checks a first-in, first-out queue.
//!
//! ```text
//! enqueue a ├──┤   enqueue b ├──┤   dequeue → b ├──┤   dequeue → a ├──┤     a and b are crossed
//! ```
//!
//! A queue history without operations of unknown outcome is linearizable if and only if:
//! 1. no value is removed before it is inserted;
//! 2. no two values are *crossed*: a's insert returned before b's was called, and b's remove returned before
//!    a's was called;
//! 3. the interval of every empty remove contains a gap.
//!
//! These rule out the violations `VFresh`, `VOrd` and `VWit` of Henzinger, Sezgin and Vafeiadis (2013). Their
//! `VRepet` is detected by [`Collection::from_events`]. The check takes O(n log n) time and O(n) memory.
//!
//! # Proof
//!
//! *Only if* is immediate.
//!
//! *If.* Cut the history at a gap for each empty remove (see the parent module). Cutting creates no new
//! crossed pairs. Within a segment between two cuts, let a → b mean that a's insert returned before b's was
//! called, or a's remove returned before b's was called. A value that is never removed counts as removed
//! after all others. Repeatedly take a value that no remaining value must precede.
//!
//! Suppose that none can be taken. Let u be the remaining value whose insert returns first, and w the
//! remaining value whose remove returns first. Then for every remaining value, either its insert was called
//! after u's insert returned, or its remove was called after w's remove returned. This includes u and w
//! themselves, so w → u by their removes and u → w by their inserts, and they are crossed.
//!
//! Otherwise the process orders all values. Linearize each insert at the latest call among that insert and
//! the inserts before it in that order, and each remove likewise. Both points are within their intervals,
//! because no earlier value has to follow this one, and both are non-decreasing along the order. The result
//! is a valid queue history, and is the linearization returned.
//!
//! **Pending removes.** Let U be the values whose insert succeeded and that are not known to be removed. If
//! the insert of such a value returned before the insert of a removed value w was called, it was removed
//! before w, by a pending remove called no later than the return of w's remove. The same holds for an empty
//! remove at time t, with a call no later than t. So it is necessary that the values of U whose insert
//! returned before w's insert was called do not outnumber the pending removes called by the return of w's
//! remove, and likewise for t.
//!
//! This is also sufficient. Any deadline for removing a value of U also applies to the values whose inserts
//! returned earlier. So deadlines increase with the inserts' returns, the counted sets are nested, and the i-th
//! value by return is assigned the i-th remove by call. Condition 2 then holds for these values too: between
//! two of them, the inserts' returns and the removes' calls have the same order, and a removed w that is
//! crossed with one of them would imply a missed deadline. Each condition involves only one w or one t, so
//! each empty remove can choose its point independently.

use super::empties::{self, PendingCounts};
use super::lifetime::{Lifetime, UNKNOWN_RETURN, tighten};
use super::minimize::RawVerdict;
use super::{Collection, Contradiction};
use anachron_vocabulary::OperationId;

use crate::table::to_u32;

/// Checks a queue. A contradiction in the result is not necessarily minimal.
pub(super) fn decide(collection: &Collection) -> Option<RawVerdict> {
    let mut lifetimes = match tighten(collection)? {
        Ok(lifetimes) => lifetimes,
        Err(contradiction) => return Some(RawVerdict::Contradiction(contradiction)),
    };
    let counts = PendingCounts::new(collection, &lifetimes);
    let points: Vec<i64> = match empties::find_points(collection, &lifetimes, &counts) {
        Ok(points) => points.iter().map(|point| point.chosen).collect(),
        Err(index) => return Some(empties::contradiction(collection, &lifetimes, &counts, index)),
    };
    if let Some(contradiction) = find_remove_shortage(&lifetimes, &counts) {
        return Some(RawVerdict::Contradiction(contradiction));
    }
    assign_pending_removes(collection, &mut lifetimes, &counts, points.iter().copied().max());
    Some(linearize_segments(collection, &lifetimes, &points))
}

/// Looks for a removed value with more unremoved values ahead of it than the pending removes can explain. The
/// contradiction uses the earliest such value, which involves the fewest pending removes.
fn find_remove_shortage(lifetimes: &[Lifetime], counts: &PendingCounts) -> Option<Contradiction> {
    let needs_more =
        |value: &&Lifetime| counts.inserted_before(value.insert_call) > counts.called_by(value.remove_return);
    let blocked = lifetimes.iter().filter(|value| !value.is_unremoved()).filter(needs_more);
    let first = blocked.min_by_key(|value| value.remove_return)?;
    let removes = counts.called_by(first.remove_return);
    let mut unremoved: Vec<&Lifetime> = lifetimes.iter().filter(|value| value.is_unremoved()).collect();
    anachron_sorted::by_key(&mut unremoved, |value| value.insert_return);
    let mut elements: Vec<usize> = unremoved.iter().take(removes + 1).map(|value| value.element).collect();
    elements.push(first.element);
    elements.sort_unstable();
    Some(Contradiction { elements, ..Contradiction::default() })
}

/// Assigns a pending remove to each unremoved value that needs one. The i-th remove to be called takes the
/// value whose insert was the i-th to return.
fn assign_pending_removes(
    collection: &Collection,
    lifetimes: &mut [Lifetime],
    counts: &PendingCounts,
    last_empty: Option<i64>,
) {
    let insert_calls = lifetimes.iter().filter(|value| !value.is_unremoved()).map(|value| value.insert_call);
    let needed = insert_calls.chain(last_empty).max().map_or(0, |point| counts.inserted_before(point));
    if needed == 0 {
        return;
    }
    let mut unremoved: Vec<&mut Lifetime> =
        lifetimes.iter_mut().filter(|value| value.is_unremoved()).collect();
    anachron_sorted::by_key(&mut unremoved, |value| value.insert_return);
    let mut removes = collection.pending.clone();
    anachron_sorted::by_key(&mut removes, |pending| pending.call);
    assert!(needed <= removes.len(), "there are enough pending removes");
    for (value, remove) in unremoved.into_iter().zip(&removes).take(needed) {
        value.remove = Some(remove.id);
        value.remove_call = remove.call.max(value.insert_call);
        value.remove_return = UNKNOWN_RETURN;
    }
}

/// Linearizes each segment between two empty removes and concatenates the results, or finds two crossed
/// values.
fn linearize_segments(collection: &Collection, lifetimes: &[Lifetime], points: &[i64]) -> RawVerdict {
    let mut empties: Vec<(i64, usize)> = points.iter().copied().zip(0..).collect();
    empties.sort_unstable();
    let mut values: Vec<(usize, u32)> = lifetimes
        .iter()
        .enumerate()
        .map(|(index, value)| {
            (empties.partition_point(|&(point, _)| point < value.remove_call), to_u32(index))
        })
        .collect();
    values.sort_unstable();
    let mut order = Vec::with_capacity(2 * lifetimes.len() + empties.len());
    let mut remaining = &values[..];
    let mut emitted = 0;
    while let Some(&(segment, _)) = remaining.first() {
        order.extend(empties[emitted..segment].iter().map(|&(_, index)| collection.empties[index].id));
        emitted = segment;
        let length = remaining.partition_point(|&(other, _)| other == segment);
        let members: Vec<u32> = remaining[..length].iter().map(|&(_, index)| index).collect();
        remaining = &remaining[length..];
        match sort_values(lifetimes, &members) {
            Ok(members) => append_operations(lifetimes, &members, &mut order),
            Err(crossed) => {
                let crossed = crossed.map(|index| &lifetimes[index as usize]);
                assert!(
                    crossed.iter().all(|value| value.remove_return != UNKNOWN_RETURN),
                    "pending removes are assigned in order"
                );
                let mut elements = crossed.map(|value| value.element);
                elements.sort_unstable();
                return RawVerdict::Contradiction(Contradiction {
                    elements: elements.to_vec(),
                    ..Contradiction::default()
                });
            }
        }
    }
    order.extend(empties[emitted..].iter().map(|&(_, index)| collection.empties[index].id));
    RawVerdict::Linearizable(order)
}

/// Topologically sorts the values of a segment, or returns two that are crossed.
fn sort_values(lifetimes: &[Lifetime], members: &[u32]) -> Result<Vec<u32>, [u32; 2]> {
    let value_at = |local: u32| &lifetimes[members[local as usize] as usize];
    let sorted_by = |key: fn(&Lifetime) -> i64| {
        let mut sorted: Vec<u32> = (0..to_u32(members.len())).collect();
        sorted.sort_unstable_by_key(|&local| (key(value_at(local)), local));
        sorted
    };
    let insert_calls = sorted_by(|value| value.insert_call);
    let insert_returns = sorted_by(|value| value.insert_return);
    let remove_calls = sorted_by(|value| value.remove_call);
    let remove_returns = sorted_by(|value| value.remove_return);
    // For each value, how many of its two calls the sweep has passed, and whether it has been placed.
    let mut reached = vec![0_u8; members.len()];
    let mut placed = vec![false; members.len()];
    let mut ready = Vec::new();
    let mut order = Vec::with_capacity(members.len());
    let [mut insert_return_cursor, mut remove_return_cursor, mut insert_call_cursor, mut remove_call_cursor] =
        [0; 4];
    while order.len() < members.len() {
        while placed[insert_returns[insert_return_cursor] as usize] {
            insert_return_cursor += 1;
        }
        while placed[remove_returns[remove_return_cursor] as usize] {
            remove_return_cursor += 1;
        }
        // `u` and `w` are as in the module's proof: the unplaced values whose insert and whose remove return
        // first, respectively.
        let (u, w) = (insert_returns[insert_return_cursor], remove_returns[remove_return_cursor]);
        let mut advance = |calls: &[u32], next: &mut usize, key: fn(&Lifetime) -> i64, until: i64| {
            while let Some(&local) = calls.get(*next).filter(|&&local| key(value_at(local)) <= until) {
                reached[local as usize] += 1;
                if reached[local as usize] == 2 {
                    ready.push(local);
                }
                *next += 1;
            }
        };
        advance(&insert_calls, &mut insert_call_cursor, |value| value.insert_call, value_at(u).insert_return);
        advance(&remove_calls, &mut remove_call_cursor, |value| value.remove_call, value_at(w).remove_return);
        let Some(local) = ready.pop() else {
            assert!(
                value_at(u).insert_return < value_at(w).insert_call
                    && value_at(w).remove_return < value_at(u).remove_call,
                "if no value is ready, u and w must be crossed"
            );
            return Err([members[u as usize], members[w as usize]]);
        };
        placed[local as usize] = true;
        order.push(members[local as usize]);
    }
    Ok(order)
}

/// Assigns linearization points and appends the operations in that order, with inserts first on ties.
fn append_operations(lifetimes: &[Lifetime], members: &[u32], order: &mut Vec<OperationId>) {
    let mut inserts = Vec::with_capacity(members.len());
    let mut removes = Vec::with_capacity(members.len());
    let [mut insert_point, mut remove_point] = [i64::MIN; 2];
    for &member in members {
        let value = &lifetimes[member as usize];
        insert_point = insert_point.max(value.insert_call);
        remove_point = remove_point.max(value.remove_call);
        assert!(
            insert_point <= value.insert_return && remove_point <= value.remove_return,
            "the order respects real time"
        );
        inserts.push((insert_point, value.insert));
        if let Some(remove) = value.remove {
            removes.push((remove_point, remove));
        }
    }
    let mut removes = removes.into_iter().peekable();
    for (point, insert) in inserts {
        while let Some((_, remove)) = removes.next_if(|&(removed, _)| removed < point) {
            order.push(remove);
        }
        order.push(insert);
    }
    order.extend(removes.map(|(_, remove)| remove));
}
