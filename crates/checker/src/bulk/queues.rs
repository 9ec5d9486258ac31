//! The summary of queues whose elements are unique: one [`Lifetime`] per element.
//!
//! A queue is linearizable if and only if no element is removed before it is inserted, no two elements are
//! *crossed* (one overtakes the other, violating FIFO order), and every dequeue that found the queue empty
//! overlaps a time at which no element is certainly present. [`collections`](crate::collections) proves this
//! by constructing a linearization, which takes five sorts. This module only tests the conditions, which
//! takes one.

use anachron_history::{CompactEffect, CompactOperation};

use super::BulkVerdict;
use super::table::{Keyed, ValueTable};
use crate::Model;
use crate::stream::retention::{Lifetime, NEVER, Removal, cutoff};

/// The operations on one element of one queue.
#[derive(Debug)]
pub(super) struct Element<L> {
    value: u64,
    queue: u32,
    times: Lifetime,
    /// The lines of the insertion and the removal.
    lines: [L; 2],
}

impl<L> Keyed for Element<L> {
    #[inline]
    fn key(&self) -> (u32, u64) {
        (self.queue, self.value)
    }
}

impl<L> Element<L> {
    /// Returns whether the element's removal returned before `watermark` or, if it has not been removed, its
    /// insertion did.
    fn is_settled(&self, watermark: i64) -> bool {
        let Lifetime { insert_return, remove_return, .. } = self.times;
        (if remove_return == NEVER { insert_return } else { remove_return }) < watermark
    }

    fn is_inserted_before(&self, watermark: i64) -> bool {
        self.times.insert_call != NEVER && self.times.present_from() < watermark
    }
}

/// A dequeue that found its queue empty.
#[derive(Debug)]
struct EmptyDequeue<L> {
    queue: u32,
    call: i64,
    returned: i64,
    line: L,
}

/// The open interval in which an element is certainly in its queue.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Presence {
    queue: u32,
    from: i64,
    until: i64,
    element: u32,
}

/// All queues of a history. [`Summary`](super::Summary) documents the methods.
#[derive(Debug)]
pub(super) struct Queues<L> {
    pub(super) elements: ValueTable<Element<L>>,
    empties: Vec<EmptyDequeue<L>>,
}

impl<L: Copy + Default> Queues<L> {
    pub(super) fn new(memory: usize) -> Self {
        Self { elements: ValueTable::new(memory), empties: Vec::new() }
    }

    #[inline]
    pub(super) fn add(&mut self, line: L, operation: &CompactOperation) -> bool {
        let &CompactOperation { key: queue, effect, call, returned } = operation;
        if call == i64::MIN || returned.unwrap_or(call) == NEVER {
            // These timestamps are reserved.
            return false;
        }
        let new = |value| Element { value, queue, times: Lifetime::UNKNOWN, lines: [L::default(); 2] };
        match (effect, returned) {
            (CompactEffect::Nothing, _) => true,
            (CompactEffect::Enqueue(value), _) => {
                self.elements.get_or_insert(new(value)).is_some_and(|element| {
                    (element.times.insert_return, element.lines[0]) = (returned.unwrap_or(NEVER), line);
                    std::mem::replace(&mut element.times.insert_call, call) == NEVER
                })
            }
            (CompactEffect::Dequeue(value), Some(returned)) => {
                self.elements.get_or_insert(new(value)).is_some_and(|element| {
                    (element.times.remove_return, element.lines[1]) = (returned, line);
                    std::mem::replace(&mut element.times.remove_call, call) == NEVER
                })
            }
            (CompactEffect::FoundEmpty, Some(returned)) => {
                let has_room = self.elements.memory.reserve(&mut self.empties, 1);
                self.empties.extend(has_room.then_some(EmptyDequeue { queue, call, returned, line }));
                has_room
            }
            // A dequeue of unknown outcome may have removed any element.
            _ => false,
        }
    }

    pub(super) fn check(&self, watermark: i64) -> BulkVerdict {
        let elements = &self.elements.entries;
        let settled = (0..).zip(elements).filter(|(_, element)| element.is_settled(watermark));
        // This includes elements that were never inserted.
        let is_removed_early = |times: Lifetime| times.remove_return < times.insert_call;
        if let Some((_, early)) = settled.clone().find(|(_, element)| is_removed_early(element.times)) {
            return BulkVerdict::violation(early.queue, vec![early.value]);
        }
        let intervals = settled.clone().map(|(element, Element { queue, times, .. })| Presence {
            queue: *queue,
            from: times.present_from(),
            until: times.present_until(),
            element,
        });
        let intervals = intervals.filter(|interval| interval.from < interval.until);
        let verdict = self.elements.with_sorted(intervals, |mut intervals| {
            // Drop the intervals that lie within an earlier one.
            intervals.dedup_by(|later, earlier| later.queue == earlier.queue && later.until <= earlier.until);
            // Two elements are crossed if one is present throughout the other's insertion and removal.
            let crossed = settled.filter_map(|(_, &Element { value, queue, times, .. })| {
                let ahead = covering(&intervals, queue, times.insert_call, times.remove_return)?;
                Some((queue, times.insert_call, times.remove_return, value, ahead.element))
            });
            if let Some((queue, _, _, value, ahead)) = crossed.min() {
                return BulkVerdict::violation(queue, vec![value, elements[ahead as usize].value]);
            }
            // Merge overlapping intervals into the maximal ones in which the queue cannot be empty.
            intervals.dedup_by(|later, earlier| {
                let overlaps = later.queue == earlier.queue && later.from < earlier.until;
                if overlaps {
                    earlier.until = later.until;
                }
                overlaps
            });
            let mut empties = self.empties.iter().filter(|empty| empty.returned < watermark);
            if empties.any(|empty| covering(&intervals, empty.queue, empty.call, empty.returned).is_some()) {
                // This violation may involve any number of elements.
                return BulkVerdict::Unsaid;
            }
            BulkVerdict::Linearizable
        });
        verdict.unwrap_or(BulkVerdict::Unsaid)
    }

    /// Discards the removed elements and empty dequeues that cannot affect later operations. Queues must be
    /// numbered densely.
    pub(super) fn discard(&mut self, watermark: i64) -> bool {
        let elements = &self.elements.entries;
        let keys =
            elements.iter().map(|element| element.queue).chain(self.empties.iter().map(|empty| empty.queue));
        let mut queues = vec![(Vec::new(), Vec::new()); keys.max().map_or(0, |last| last as usize + 1)];
        for element in elements {
            let (lifetimes, removals) = &mut queues[element.queue as usize];
            let Lifetime { remove_call: call, remove_return: returned, .. } = element.times;
            lifetimes.extend(element.is_inserted_before(watermark).then_some(element.times));
            removals.extend((returned != NEVER).then_some(Removal { call, returned, found_empty: false }));
        }
        for &EmptyDequeue { queue, call, returned, .. } in &self.empties {
            queues[queue as usize].1.push(Removal { call, returned, found_empty: true });
        }
        let cutoffs: Vec<i64> = queues
            .iter()
            .map(|(lifetimes, removals)| cutoff(Model::Queue, lifetimes, removals, false, watermark))
            .collect();
        let empty_count = self.empties.len();
        self.empties.retain(|empty| empty.returned >= cutoffs[empty.queue as usize]);
        let has_discarded = self.elements.retain(|element| {
            !element.is_inserted_before(watermark)
                || element.times.remove_return >= cutoffs[element.queue as usize]
        });
        has_discarded || self.empties.len() < empty_count
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = L> {
        let elements = self.elements.entries.iter().flat_map(|element| element.lines);
        elements.chain(self.empties.iter().map(|empty| empty.line))
    }
}

/// Returns an interval of `queue` that strictly contains both `from` and `until`. The intervals must be
/// sorted, and none may lie within another of the same queue.
fn covering(intervals: &[Presence], queue: u32, from: i64, until: i64) -> Option<&Presence> {
    let earlier = intervals.partition_point(|interval| (interval.queue, interval.from) < (queue, from));
    intervals[..earlier].last().filter(|interval| interval.queue == queue && until < interval.until)
}
