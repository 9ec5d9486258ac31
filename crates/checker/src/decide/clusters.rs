//! Checks a register without a search, if no value is written twice.
//!
//! ```text
//! w(1) ├──┤
//! w(2)      ├──┤
//! r→1            ├──┤    not linearizable: w(2) comes between w(1) and the read of 1
//! ```
//!
//! If no value is written twice, every read identifies the write that it observed, so there is no need to try
//! different orders. Gibbons and Korach (1997) group the operations by value, and compare the groups:
//!
//! - A *cluster* is the operation that wrote a value, with the reads of that value.
//! - A *chain* is a sequence of clusters linked by compare-and-sets: one that replaces 1 with 2 links the
//!   cluster of 1 to that of 2. An unlinked cluster is a chain by itself.
//! - The *zone* of a chain is the interval between its earliest return and its latest call. It is *forward*
//!   if the earliest return comes first, and *backward* otherwise.
//! - Two chains *conflict* if two forward zones overlap, or if a backward zone lies inside a forward one.
//!
//! In the example, the zone of 1 is forward: it begins with the return of `w(1)` and ends with the call of
//! the read. The zone of 2 is backward and lies inside it.
//!
//! [`decide`] returns a linearization, or a subset of the operations that has none. It returns `None` in
//! three cases:
//! - An operation is called at `i64::MIN`, which is reserved for the write of the initial value.
//! - Two operations write the same value, or one writes the initial value.
//! - A failed compare-and-set cannot be inserted into the linearization of the other operations. A different
//!   linearization might allow it.
//!
//! It takes O(n log n) time and O(n) memory.
//!
//! # Proof
//!
//! **Chains are contiguous.** In a linearization, only reads of the same value come between a write and a
//! read of its value. If a compare-and-set replaces 1 with 2, the cluster of 2 directly follows that of 1,
//! because no other write restores 1. So the operations of a chain are adjacent, and its clusters have a
//! fixed order.
//!
//! Chain A *must precede* chain B if an operation of A returned before an operation of B was called. In other
//! words, the earliest return of A is before the latest call of B. Two chains conflict if and only if each
//! must precede the other.
//!
//! A history is linearizable if and only if three conditions hold:
//! - **Values are connected.** Each observed value is the initial one or was written. No value was replaced
//!   twice, and no compare-and-sets form a cycle.
//! - **Chains respect time.** Within a chain, no operation returned before the call of an earlier operation
//!   of the chain.
//! - **No chains conflict.**
//!
//! *Only if:* each condition follows from "chains are contiguous".
//!
//! *If:* sort the chains by the start of their zones, then by the end. Assume that A must precede B. They do
//! not conflict, so B need not precede A. This means `A.earliest_return < B.latest_call` and
//! `A.latest_call <= B.earliest_return`. So the zone of A starts earlier, or both start together and the zone
//! of A ends earlier. In both cases, A is sorted before B.
//!
//! **Pending writes.** A write that never returned took effect if its value was observed, because no other
//! operation wrote that value. All other pending writes are omitted, which is always allowed.
//!
//! **Failed compare-and-sets.** They change nothing, so if the other operations have no linearization,
//! neither does the entire history. They are therefore inserted last.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::iter;

use anachron_vocabulary::OperationId;

use super::zones::{Zone, first_conflict};
use crate::machine::{Class, RegisterMachine};
use crate::search::instance::TimedOperation;
use crate::table::to_u32;

/// The result of the zone test.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ZoneVerdict {
    /// A linearization.
    Linearizable(Vec<OperationId>),
    /// The indices of operations that together have no linearization.
    Violation(Vec<usize>),
}

/// Checks whether the operations are linearizable, or returns `None` if the zone test is inconclusive.
pub(crate) fn decide(machine: &RegisterMachine, operations: &[TimedOperation]) -> Option<ZoneVerdict> {
    // This timestamp is reserved for the write of the initial value, which precedes every operation.
    if operations.iter().any(|timed| timed.call == i64::MIN) {
        return None;
    }
    let mut clusters = Clusters::new(machine, operations)?;
    let order = match clusters.order() {
        Ok(order) => clusters.insert_failed_cas(order)?,
        Err(Violation(operations)) => return Some(ZoneVerdict::Violation(operations)),
    };
    Some(ZoneVerdict::Linearizable(order.into_iter().map(|index| clusters.timed(index).id).collect()))
}

/// The ID of an interned register value.
type Value = u32;

/// The index of an operation.
type Index = u32;

/// The indices of operations that together have no linearization.
struct Violation(Vec<usize>);

/// The operations on one value.
#[derive(Clone, Copy, Default)]
struct Cluster {
    /// `None` for the initial value, and for a value that was observed but never written.
    write: Option<Write>,
    reads: Option<Reads>,
    /// The value with which a compare-and-set replaced this cluster's value.
    successor: Option<Value>,
}

#[derive(Clone, Copy)]
struct Write {
    operation: Index,
    /// The value that a compare-and-set replaced, or `None` for an unconditional write.
    expected: Option<Value>,
}

#[derive(Clone, Copy)]
struct Reads {
    count: u32,
    first_returned: Index,
    last_called: Index,
}

impl Cluster {
    fn add_read(&mut self, read: Index, operations: &[TimedOperation]) {
        let timed = |index: Index| &operations[index as usize];
        let reads = self.reads.get_or_insert(Reads { count: 0, first_returned: read, last_called: read });
        reads.count += 1;
        if timed(read).returned < timed(reads.first_returned).returned {
            reads.first_returned = read;
        }
        if timed(read).call > timed(reads.last_called).call {
            reads.last_called = read;
        }
    }

    fn read_count(&self) -> usize {
        self.reads.map_or(0, |reads| reads.count as usize)
    }
}

/// One step of a chain: a write, or all reads of its value.
#[derive(Clone, Copy)]
struct Step {
    value: Value,
    first_returned: Index,
    last_called: Index,
}

/// The clusters of one register.
struct Clusters<'a> {
    machine: &'a RegisterMachine,
    operations: &'a [TimedOperation],
    by_value: Vec<Cluster>,
}

impl<'a> Clusters<'a> {
    /// Groups the operations by value. Returns `None` if a value is written twice, or if an operation writes
    /// the initial value.
    fn new(machine: &'a RegisterMachine, operations: &'a [TimedOperation]) -> Option<Self> {
        let largest = machine.classes.iter().map(|class| match *class {
            Class::Read(value) | Class::FailedSwap(value) | Class::Write(value) => value,
            Class::Swap(expected, new) | Class::Replace(expected, new) => expected.max(new),
        });
        let value_count = largest.fold(machine.initial, Value::max) as usize + 1;
        let mut by_value = vec![Cluster::default(); value_count];
        for (operation, timed) in (0..).zip(operations) {
            let (value, expected) = match machine.classes[timed.class as usize] {
                Class::Read(value) => {
                    by_value[value as usize].add_read(operation, operations);
                    continue;
                }
                Class::FailedSwap(_) => continue,
                Class::Write(value) => (value, None),
                Class::Swap(expected, new) => (new, Some(expected)),
                Class::Replace(..) => return None,
            };
            let write = &mut by_value[value as usize].write;
            if write.is_some() || value == machine.initial {
                return None;
            }
            *write = Some(Write { operation, expected });
        }
        Some(Self { machine, operations, by_value })
    }

    /// Returns a linearization of all operations that took effect, without the failed compare-and-sets.
    fn order(&mut self) -> Result<Vec<Index>, Violation> {
        self.link()?;
        let mut zones = self.zones()?;
        zones.sort_unstable();
        if let Some([(_, first), (_, second)]) = first_conflict(zones.iter().copied()) {
            return Err(self.violation(self.bounds(first).into_iter().chain(self.bounds(second))));
        }
        Ok(self.concatenate(&zones))
    }

    /// Links each value to its successor. Fails if the module's "values are connected" condition is violated.
    fn link(&mut self) -> Result<(), Violation> {
        for value in 0..to_u32(self.by_value.len()) {
            if self.is_certain(value) {
                self.link_back(value)?;
            }
        }
        Ok(())
    }

    /// Links the values of a chain from `last` back to the first. Each earlier value was observed by the next
    /// compare-and-set, so the operation that wrote it took effect, even if that operation is pending.
    fn link_back(&mut self, last: Value) -> Result<(), Violation> {
        let mut value = last;
        while value != self.machine.initial {
            let Some(write) = self.cluster(value).write else {
                let garbage_read = self.observer(value);
                return Err(self.violation(garbage_read));
            };
            let Some(expected) = write.expected else { break };
            match self.cluster(expected).successor {
                None => self.by_value[expected as usize].successor = Some(value),
                Some(successor) if successor == value => break,
                Some(successor) => {
                    let replaced_twice = [expected, successor, value];
                    return Err(self.violation(self.writes(replaced_twice)));
                }
            }
            value = expected;
            let is_cycle = value == last;
            if is_cycle {
                let others = self.chain(last).skip(1).take_while(|&value| value != last);
                return Err(self.violation(self.writes(others.chain([last]))));
            }
        }
        Ok(())
    }

    /// Returns the zone and the first value of each chain.
    fn zones(&self) -> Result<Vec<(Zone, Value)>, Violation> {
        let is_head = |&value: &Value| {
            let Cluster { write, successor, .. } = self.cluster(value);
            let has_predecessor = write.is_some_and(|write| write.expected.is_some());
            !has_predecessor && (successor.is_some() || self.is_certain(value))
        };
        let mut zones = Vec::with_capacity(self.by_value.len());
        for head in (0..to_u32(self.by_value.len())).filter(is_head) {
            zones.push((self.zone(head)?, head));
        }
        Ok(zones)
    }

    /// Returns the zone of one chain. Fails if the module's "chains respect time" condition is violated.
    fn zone(&self, head: Value) -> Result<Zone, Violation> {
        let mut zone = if head == self.machine.initial { Zone::INITIAL } else { Zone::EMPTY };
        // A `for` loop over the nested iterators would be slower.
        self.steps(head).enumerate().try_for_each(|(position, step)| {
            let returned = self.returned(step.first_returned);
            if returned < zone.latest_call {
                return Err(self.real_time_violation(head, position));
            }
            zone.earliest_return = zone.earliest_return.min(returned);
            zone.latest_call = zone.latest_call.max(self.timed(step.last_called).call);
            Ok(())
        })?;
        Ok(zone)
    }

    /// Concatenates the operations of all chains. The reads of each value are sorted by call.
    fn concatenate(&self, zones: &[(Zone, Value)]) -> Vec<Index> {
        let mut order = vec![Index::MAX; self.operations.len()];
        let mut length = 0;
        // For each value, the position in `order` of its next read.
        let mut next_read = vec![0; self.by_value.len()];
        for value in zones.iter().flat_map(|&(_, head)| self.chain(head)) {
            let cluster = self.cluster(value);
            if let Some(write) = cluster.write {
                order[length] = write.operation;
                length += 1;
            }
            next_read[value as usize] = length;
            length += cluster.read_count();
        }
        order.truncate(length);

        for (index, timed) in (0..).zip(self.operations) {
            if let Class::Read(value) = self.machine.classes[timed.class as usize] {
                order[next_read[value as usize]] = index;
                next_read[value as usize] += 1;
            }
        }
        if !self.operations.is_sorted_by_key(|timed| timed.call) {
            for (cluster, end) in self.by_value.iter().zip(next_read) {
                anachron_sorted::by_cached_key(&mut order[end - cluster.read_count()..end], |&read| {
                    self.timed(read).call
                });
            }
        }
        order
    }

    /// Inserts the failed compare-and-sets into a linearization of the other operations, each as early as
    /// possible. Returns `None` if one has no valid position.
    fn insert_failed_cas(&self, order: Vec<Index>) -> Option<Vec<Index>> {
        let is_failed = |&index: &Index| matches!(self.class(index), Class::FailedSwap(_));
        let mut failed: Vec<Index> = (0..to_u32(self.operations.len())).filter(is_failed).collect();
        if failed.is_empty() {
            return Some(order);
        }
        anachron_sorted::by_cached_key(&mut failed, |&index| self.timed(index).call);

        // Gap 0 is before the first operation of the order, gap 1 is after it, and so on. Each value is
        // listed with the first gap in which the register has it.
        let mut values = vec![(0, self.machine.initial)];
        let mut latest_call_before = vec![i64::MIN];
        for (&index, gap) in order.iter().zip(1..) {
            if let Class::Write(value) | Class::Swap(_, value) = self.class(index) {
                values.push((gap, value));
            }
            latest_call_before.push(self.timed(index).call.max(latest_call_before[gap - 1]));
        }
        let mut by_return: BinaryHeap<Reverse<(i64, usize)>> =
            order.iter().zip(1..).map(|(&index, gap)| Reverse((self.returned(index), gap))).collect();

        // Every operation that returned before the current call precedes this gap.
        let mut earliest = 0;
        let mut inserted: Vec<(usize, Index)> = Vec::with_capacity(self.operations.len());
        for index in failed {
            let Class::FailedSwap(expected) = self.class(index) else { unreachable!("filtered above") };
            while let Some(&Reverse((returned, gap))) = by_return.peek()
                && returned < self.timed(index).call
            {
                by_return.pop();
                earliest = earliest.max(gap);
            }
            let next = values.partition_point(|&(gap, _)| gap <= earliest);
            let (_, value) = values[next - 1];
            let gap = if value == expected { values.get(next)?.0 } else { earliest };
            if self.returned(index) < latest_call_before[gap] {
                return None;
            }
            inserted.push((gap, index));
            by_return.push(Reverse((self.returned(index), gap)));
        }
        // The sort is stable, so an operation inserted into a gap precedes the one that follows the gap.
        inserted.extend((0..).zip(order));
        anachron_sorted::by_cached_key(&mut inserted, |&(gap, _)| gap);
        Some(inserted.into_iter().map(|(_, index)| index).collect())
    }

    /// Builds the violation for a step that returned before an earlier step of its chain was called.
    fn real_time_violation(&self, head: Value, position: usize) -> Violation {
        let steps: Vec<Step> = self.steps(head).take(position + 1).collect();
        let last_called = self.last_called(&steps[..position]);
        let operations = [steps[last_called].last_called, steps[position].first_returned];
        self.violation(self.writes_of(&steps[last_called..]).chain(operations))
    }

    /// Returns the operations that bound the zone of a chain, and the writes that connect them.
    fn bounds(&self, head: Value) -> Vec<Index> {
        let steps: Vec<Step> = self.steps(head).collect();
        let last = self.last_called(&steps);
        let mut bounds = vec![steps[last].last_called];
        let mut first = 0;
        if head != self.machine.initial {
            first = self.first_returned(&steps);
            bounds.push(steps[first].first_returned);
        }
        bounds.extend(self.writes_of(&steps[first.min(last)..=first.max(last)]));
        bounds
    }

    fn first_returned(&self, steps: &[Step]) -> usize {
        let first = (0..steps.len()).min_by_key(|&step| self.returned(steps[step].first_returned));
        first.expect("a chain has a step")
    }

    fn last_called(&self, steps: &[Step]) -> usize {
        let last = (0..steps.len()).min_by_key(|&step| Reverse(self.timed(steps[step].last_called).call));
        last.expect("a chain has a step")
    }

    /// Builds a violation from `operations`, adding the observers that show that its pending operations took
    /// effect.
    fn violation(&self, operations: impl IntoIterator<Item = Index>) -> Violation {
        let with_observers = |index| iter::successors(Some(index), |&index| self.observer_of_pending(index));
        let indices = operations.into_iter().flat_map(with_observers);
        let mut indices: Vec<usize> = indices.map(|index| index as usize).collect();
        indices.sort_unstable();
        indices.dedup();
        Violation(indices)
    }

    fn observer_of_pending(&self, index: Index) -> Option<Index> {
        match self.class(index) {
            Class::Write(value) | Class::Swap(_, value) if self.timed(index).returned.is_none() => {
                self.observer(value)
            }
            _ => None,
        }
    }

    /// Returns an operation that observed the value: a read, or the compare-and-set that replaced it.
    fn observer(&self, value: Value) -> Option<Index> {
        let Cluster { reads, successor, .. } = *self.cluster(value);
        reads.map(|reads| reads.first_returned).or_else(|| self.writes(successor).next())
    }

    fn writes_of(&self, steps: &[Step]) -> impl Iterator<Item = Index> {
        self.writes(steps.iter().map(|step| step.value))
    }

    /// Returns the operations that wrote these values.
    fn writes(&self, values: impl IntoIterator<Item = Value>) -> impl Iterator<Item = Index> {
        values.into_iter().filter_map(|value| Some(self.cluster(value).write?.operation))
    }

    /// Returns the values of a chain, starting at `head`.
    fn chain(&self, head: Value) -> impl Iterator<Item = Value> {
        iter::successors(Some(head), |&value| self.cluster(value).successor)
    }

    fn steps(&self, head: Value) -> impl Iterator<Item = Step> {
        self.chain(head).flat_map(|value| {
            let Cluster { write, reads, .. } = *self.cluster(value);
            let step = |first_returned, last_called| Step { value, first_returned, last_called };
            let write = write.map(|write| step(write.operation, write.operation));
            let reads = reads.map(|reads| step(reads.first_returned, reads.last_called));
            write.into_iter().chain(reads)
        })
    }

    /// Returns whether a completed operation wrote or read the value.
    fn is_certain(&self, value: Value) -> bool {
        let Cluster { write, reads, .. } = self.cluster(value);
        reads.is_some() || write.is_some_and(|write| self.timed(write.operation).returned.is_some())
    }

    fn cluster(&self, value: Value) -> &Cluster {
        &self.by_value[value as usize]
    }

    fn timed(&self, index: Index) -> &TimedOperation {
        &self.operations[index as usize]
    }

    fn class(&self, index: Index) -> Class {
        self.machine.classes[self.timed(index).class as usize]
    }

    /// Returns the time of the return. A pending operation returns after all others.
    fn returned(&self, index: Index) -> i64 {
        self.timed(index).returned.unwrap_or(i64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Classes;

    /// Checks a register whose initial value is 0. Each operation is `(class, call, return)`.
    fn decide(operations: &[(Class, i64, i64)]) -> Option<ZoneVerdict> {
        let mut classes = Classes::default();
        let timed = |(index, &(class, call, returned))| TimedOperation {
            id: OperationId::from_index(index),
            class: classes.intern(class),
            call,
            returned: Some(returned),
        };
        let operations: Vec<TimedOperation> = operations.iter().enumerate().map(timed).collect();
        super::decide(&RegisterMachine::new(0, classes), &operations)
    }

    fn linearized_as(indices: &[usize]) -> ZoneVerdict {
        ZoneVerdict::Linearizable(indices.iter().copied().map(OperationId::from_index).collect())
    }

    #[test]
    fn stale_read_is_detected() {
        let history = [(Class::Write(1), 0, 1), (Class::Write(2), 2, 3), (Class::Read(1), 4, 5)];
        assert_eq!(decide(&history), Some(ZoneVerdict::Violation(vec![0, 1, 2])));
    }

    #[test]
    fn cas_directly_follows_replaced_value() {
        let history = [(Class::Write(1), 0, 9), (Class::Write(3), 0, 9), (Class::Swap(1, 2), 0, 9)];
        assert_eq!(decide(&history), Some(linearized_as(&[0, 2, 1])));
    }

    #[test]
    fn failed_cas_is_inserted_where_it_fails() {
        let history = [(Class::Write(1), 0, 9), (Class::FailedSwap(0), 0, 9)];
        assert_eq!(decide(&history), Some(linearized_as(&[0, 1])));
    }

    #[test]
    fn repeated_value_is_inconclusive() {
        assert_eq!(decide(&[(Class::Write(1), 0, 1), (Class::Write(1), 2, 3)]), None);
    }
}
