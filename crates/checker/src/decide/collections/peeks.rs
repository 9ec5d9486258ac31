//! Inserts the peeks of a collection into a linearization of its inserts and removes.
//!
//! ```text
//! order: enqueue a, enqueue b, dequeue → a      peek → b goes at the end
//! ```
//!
//! A peek changes nothing, so if the inserts and removes are not linearizable, neither is the entire history.
//! Otherwise each peek takes the earliest position that real time allows and at which its result is the next
//! element to be removed (or null, if the collection is empty there). If a peek has no such position, a
//! different linearization might have one, so the caller falls back to the general search.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use anachron_history::Record;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::{Model, Subhistory};

/// Returns `order` with every completed peek inserted, or `None` if one has no valid position.
pub(super) fn insert_peeks(subhistory: &Subhistory<'_>, order: &[OperationId]) -> Option<Vec<OperationId>> {
    let record = |id: OperationId| subhistory.history.record(id);
    // Real-time bounds on a peek's position. `ends` maps a time to the first position after every operation
    // that returned by then, and `calls` maps a time to the position of the first operation called at or
    // after it.
    let mut ends: Vec<(i64, usize)> = Vec::new();
    let mut calls: Vec<(i64, usize)> = Vec::new();
    for (position, &id) in order.iter().enumerate() {
        calls.push((record(id).call.0, position));
        ends.extend(record(id).returned().map(|end| (end.0, position + 1)));
    }
    ends.sort_unstable();
    anachron_sorted::by_key(&mut calls, |&call| Reverse(call));
    let (mut running_max, mut running_min) = (0, order.len());
    for (_, position) in &mut ends {
        running_max = running_max.max(*position);
        *position = running_max;
    }
    for (_, position) in &mut calls {
        running_min = running_min.min(*position);
        *position = running_min;
    }
    let positions_by_head = peek_positions(subhistory.model, order.iter().map(|&id| record(id)));
    let mut peeks: Vec<(i64, i64, OperationId)> = Vec::new();
    for &id in &subhistory.ids {
        if let (Operation::Peek, Some(end)) = (&record(id).operation, record(id).returned()) {
            peeks.push((record(id).call.0, end.0, id));
        }
    }
    anachron_sorted::ascending(&mut peeks);
    let mut peeks_at: SortedMap<usize, Vec<OperationId>> = SortedMap::new();
    // `active` holds the placed peeks that may overlap the current one, ordered by return time. `floor` is
    // the last position of any peek that returned before the current one was called.
    let (mut active, mut floor) = (BinaryHeap::new(), 0);
    for (call, end, id) in peeks {
        while let Some(&Reverse((returned, position))) = active.peek()
            && returned < call
        {
            active.pop();
            floor = floor.max(position);
        }
        let before = ends.partition_point(|&(returned, _)| returned < call);
        let first = floor.max(before.checked_sub(1).map_or(0, |last| ends[last].1));
        let after = calls.partition_point(|&(called, _)| called > end);
        let limit = after.checked_sub(1).map_or(order.len(), |last| calls[last].1);
        let Outcome::Ok(Reply::Value(result)) = &record(id).outcome else { return None };
        let candidates = positions_by_head.get(result)?;
        let position = *candidates.get(candidates.partition_point(|&candidate| candidate < first))?;
        if position > limit {
            return None;
        }
        peeks_at.entry(position).or_default().push(id);
        active.push(Reverse((end, position)));
    }
    let mut merged = Vec::with_capacity(subhistory.ids.len());
    for position in 0..=order.len() {
        merged.extend(peeks_at.get(&position).into_iter().flatten());
        merged.extend(order.get(position));
    }
    Some(merged)
}

/// Maps each value to the ascending positions in `order` at which a peek would return it. Null maps to the
/// positions at which the collection is empty.
fn peek_positions<'h>(
    model: Model,
    order: impl Iterator<Item = &'h Record>,
) -> SortedMap<&'h Value, Vec<usize>> {
    const NULL: &Value = &Value::Null;
    let (mut sequence, mut multiset): (VecDeque<&Value>, BTreeMap<&Value, usize>) = Default::default();
    let mut positions: SortedMap<&Value, Vec<usize>> = SortedMap::new();
    positions.entry(NULL).or_default().push(0);
    for (position, record) in order.enumerate() {
        match &record.operation {
            Operation::Insert(element) => *multiset.entry(element).or_insert(0) += 1,
            Operation::Enqueue(element) | Operation::Push(element) => sequence.push_back(element),
            Operation::Dequeue => _ = sequence.pop_front(),
            Operation::Pop => _ = sequence.pop_back(),
            _ => {
                if let Some(mut smallest) = multiset.first_entry() {
                    *smallest.get_mut() -= 1;
                    if *smallest.get() == 0 {
                        smallest.remove();
                    }
                }
            }
        }
        let head = match model {
            Model::Queue => sequence.front().copied(),
            Model::Stack => sequence.back().copied(),
            _ => multiset.keys().next().copied(),
        };
        positions.entry(head.unwrap_or(NULL)).or_default().push(position + 1);
    }
    positions
}
