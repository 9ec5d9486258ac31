//! Splits a value that is written more than once into versions, using real time to determine which writes
//! each read can have observed.
//!
//! ```text
//! w(1) ├──┤   r→1 ├──┤   w(2) ├──┤   w(1) ├──┤   r→1 ├──┤
//! ```
//!
//! The second read cannot have observed the first write of 1, because 2 was written in between. This history
//! is therefore equivalent to `w(1) r→1 w(2) w(3) r→3`, which has unique values and can be checked by
//! `clusters`.
//!
//! Each value of the new register is a *version* of an original value. If some versions are still written
//! more than once, the operations on the versions that are written once reveal most violations
//! ([`Versions::written_once`]). If those operations are linearizable, the entire register is searched, and
//! the versions reduce the search's branching. Without the zone test on versions, 2 of 960 generated
//! compare-and-set registers remain undecided after 20,000 configurations.
//!
//! # Proof
//!
//! **Candidate writes.** Let `x` be the latest-called successful update that returned before the read was
//! called. A write that returned before `x` was called cannot be the last update before the read. Neither can
//! one that was called after the read returned. The *candidates* are therefore the writes that overlap the
//! interval from the call of `x` to the return of the read.
//!
//! **Versions.** Connect each read to the candidate writes of its value. (A successful compare-and-set also
//! reads. A failed one reads that the value differs, and so does a [`Class::Replace`].) The connected components are the versions. The
//! versioned register has the same linearizations as the original:
//! - From versions to values, this is immediate except for failed compare-and-sets. The state that one of
//!   them observed was produced by a candidate write or by a write of another value. So for that operation, a
//!   different version implies a different value.
//! - From values to versions, it follows from the argument above.
//!
//! **Versions that are written once.** A linearization stays valid when the operations on all other versions
//! are removed, with two exceptions. A compare-and-set between a retained and a removed version is reduced to
//! its read or write of the retained one. Failed compare-and-sets are all removed.

use crate::machine::{Class, Classes, RegisterMachine};
use crate::search::instance::TimedOperation;
use crate::table::to_u32;

/// A sentinel for an unassigned version.
const NONE: u32 = u32::MAX;

/// A register whose values have been replaced by versions.
pub(crate) struct Versions {
    pub(crate) machine: RegisterMachine,
    /// The original register's operations in the same order, with versions instead of values.
    pub(crate) operations: Vec<TimedOperation>,
    /// The number of versions.
    count: u32,
    /// The versions with this number or a higher one are never read, and none of them is the initial version.
    first_unread: u32,
    updates: CompletedUpdates,
}

/// A register restricted to the versions that are written once.
pub(crate) struct WrittenOnce {
    pub(crate) machine: RegisterMachine,
    pub(crate) operations: Vec<TimedOperation>,
    /// The index of each operation in the full register.
    pub(crate) indices: Vec<usize>,
    /// Whether every version is written at most once, so that no operation was removed or changed.
    pub(crate) is_complete: bool,
}

/// The successful updates, sorted by return. Each entry has the return time, and the call time and index of
/// the latest-called update so far.
struct CompletedUpdates(Vec<(i64, i64, usize)>);

impl CompletedUpdates {
    fn new(machine: &RegisterMachine, operations: &[TimedOperation]) -> Self {
        let mut updates: Vec<(i64, i64, usize)> = operations
            .iter()
            .enumerate()
            .filter(|(_, timed)| written_value(machine, timed).is_some())
            .filter_map(|(index, timed)| Some((timed.returned?, timed.call, index)))
            .collect();
        updates.sort_unstable();
        for position in 1..updates.len() {
            let (_, call, index) = updates[position - 1];
            if call > updates[position].1 {
                (updates[position].1, updates[position].2) = (call, index);
            }
        }
        Self(updates)
    }

    /// Returns the call time and index of the latest-called update that returned before `call`.
    fn latest_before(&self, call: i64) -> Option<(i64, usize)> {
        let after = self.0.partition_point(|&(returned, ..)| returned < call);
        let (_, called, index) = self.0[after.checked_sub(1)?];
        Some((called, index))
    }
}

fn written_value(machine: &RegisterMachine, timed: &TimedOperation) -> Option<u32> {
    match machine.classes[timed.class as usize] {
        Class::Write(value) | Class::Swap(_, value) | Class::Replace(_, value) => Some(value),
        Class::Read(_) | Class::FailedSwap(_) => None,
    }
}

fn read_value(machine: &RegisterMachine, timed: &TimedOperation) -> Option<u32> {
    match machine.classes[timed.class as usize] {
        Class::Read(value) | Class::FailedSwap(value) | Class::Swap(value, _) | Class::Replace(value, _) => {
            Some(value)
        }
        Class::Write(_) => None,
    }
}

/// The interval of a write, or the interval that a read's candidate writes overlap. The initial value counts
/// as an additional write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Span {
    value: u32,
    start: i64,
    /// Writes sort before reads with the same start. Intervals that only touch count as overlapping.
    is_read: bool,
    end: i64,
    operation: u32,
}

/// Splits every value into versions, in O(n log n) time.
pub(crate) fn split_values(machine: &RegisterMachine, operations: &[TimedOperation]) -> Versions {
    let updates = CompletedUpdates::new(machine, operations);
    // Each operation has two union-find nodes, because it may read one version and write another. The initial
    // value comes last.
    let initial_index = to_u32(operations.len());
    let (as_read, as_write) = (|operation: u32| operation * 2, |operation: u32| operation * 2 + 1);
    let initial = Span {
        value: machine.initial,
        start: i64::MIN,
        is_read: false,
        end: i64::MIN,
        operation: initial_index,
    };
    let mut spans: Vec<Span> = vec![initial];
    for (operation, timed) in (0..).zip(operations) {
        let end = timed.returned.unwrap_or(i64::MAX);
        if let Some(value) = written_value(machine, timed) {
            spans.push(Span { value, start: timed.call, is_read: false, end, operation });
        }
        if let Some(value) = read_value(machine, timed) {
            let start = updates.latest_before(timed.call).map_or(i64::MIN, |(called, _)| called);
            spans.push(Span { value, start, is_read: true, end, operation });
        }
    }
    spans.sort_unstable();
    let mut sets = UnionFind((0..to_u32(operations.len()) * 2 + 2).collect());
    for same_value in spans.chunk_by(|a, b| a.value == b.value) {
        // The active intervals, as (representative node, end). Those of the opposite kind that overlap the
        // current span are merged with it into one set.
        let mut reads: Vec<(u32, i64)> = Vec::new();
        let mut writes = Vec::new();
        for span in same_value {
            let (node, same_kind, opposite) = if span.is_read {
                (as_read(span.operation), &mut reads, &mut writes)
            } else {
                (as_write(span.operation), &mut writes, &mut reads)
            };
            let overlapping = opposite.iter().filter(|&&(_, end)| end >= span.start);
            let overlapping =
                overlapping.copied().reduce(|left, right| (sets.union(left.0, right.0), left.1.max(right.1)));
            opposite.clear();
            if let Some((other, end)) = overlapping {
                opposite.push((sets.union(node, other), end));
            }
            same_kind.push((node, span.end));
        }
    }
    let mut ids = VersionIds { versions: vec![NONE; sets.0.len()], ..VersionIds::default() };
    // Give the lowest IDs to the versions that some operation reads.
    for &Span { operation, .. } in spans.iter().filter(|span| span.is_read) {
        ids.get_or_assign(sets.find(as_read(operation)));
    }
    let first_unread = ids.next;
    let initial = ids.get_or_assign(sets.find(as_write(initial_index)));
    let mut classes = Classes::default();
    let mut version = |node: u32| ids.get_or_assign(sets.find(node));
    let mut with_version = |(operation, timed): (u32, &TimedOperation)| {
        let class = match machine.classes[timed.class as usize] {
            Class::Read(_) => Class::Read(version(as_read(operation))),
            Class::FailedSwap(_) => Class::FailedSwap(version(as_read(operation))),
            Class::Write(_) => Class::Write(version(as_write(operation))),
            Class::Swap(..) => Class::Swap(version(as_read(operation)), version(as_write(operation))),
            Class::Replace(..) => Class::Replace(version(as_read(operation)), version(as_write(operation))),
        };
        TimedOperation { class: classes.intern(class), ..*timed }
    };
    let operations: Vec<TimedOperation> = (0..).zip(operations).map(&mut with_version).collect();
    Versions {
        machine: RegisterMachine::new(initial, classes),
        operations,
        count: ids.next,
        // The initial version keeps a distinct ID even if it is never read.
        first_unread: first_unread.max(initial + 1),
        updates,
    }
}

impl Versions {
    /// Merges all versions that are never read into one, which reduces the number of states to search.
    pub(crate) fn merge_unread(mut self) -> Self {
        for class in &mut self.machine.classes {
            if let Class::Write(version) | Class::Swap(_, version) | Class::Replace(_, version) = class {
                *version = self.first_unread.min(*version);
            }
        }
        let mut classes = Classes::default();
        for operation in &mut self.operations {
            operation.class = classes.intern(self.machine.classes[operation.class as usize]);
        }
        Self { machine: RegisterMachine::new(self.machine.initial, classes), ..self }
    }

    /// Restricts the register to the versions that are written once. A violation in the result is also a
    /// violation in the original register.
    ///
    /// If any version is removed, so is every failed compare-and-set, because it may have observed a removed
    /// version.
    pub(crate) fn written_once(&self) -> WrittenOnce {
        let mut writers = vec![0_u32; self.count as usize];
        writers[self.machine.initial as usize] += 1;
        for timed in &self.operations {
            if let Some(version) = written_value(&self.machine, timed) {
                writers[version as usize] += 1;
            }
        }
        let is_unique = |version: u32| writers[version as usize] <= 1;
        let is_complete = writers.iter().all(|&writers| writers <= 1);
        let restrict = |class: Class| match class {
            Class::Write(version) | Class::Read(version) => is_unique(version).then_some(class),
            Class::FailedSwap(_) => is_complete.then_some(class),
            Class::Replace(..) if is_complete => Some(class),
            Class::Replace(_, new) => is_unique(new).then_some(Class::Write(new)),
            Class::Swap(expected, new) => match (is_unique(expected), is_unique(new)) {
                (true, true) => Some(class),
                (true, false) => Some(Class::Read(expected)),
                (false, true) => Some(Class::Write(new)),
                (false, false) => None,
            },
        };
        let restricted: Vec<Option<Class>> =
            self.machine.classes.iter().map(|&class| restrict(class)).collect();
        let mut classes = Classes::default();
        let (mut operations, mut indices) = (Vec::new(), Vec::new());
        for (index, timed) in self.operations.iter().enumerate() {
            let class = restricted[timed.class as usize];
            // A compare-and-set of unknown outcome may not have taken effect, so it is not a reliable read.
            let class = class.filter(|class| timed.returned.is_some() || !matches!(class, Class::Read(_)));
            if let Some(class) = class {
                operations.push(TimedOperation { class: classes.intern(class), ..*timed });
                indices.push(index);
            }
        }
        WrittenOnce {
            machine: RegisterMachine::new(self.machine.initial, classes),
            operations,
            indices,
            is_complete,
        }
    }

    /// Returns the updates that determine which versions the operations at `indices` read: for each read, the
    /// latest-called update that returned before the read was called.
    pub(crate) fn premises(&self, indices: &[usize]) -> Vec<usize> {
        let reads = indices.iter().map(|&index| &self.operations[index]);
        let reads = reads.filter(|timed| read_value(&self.machine, timed).is_some());
        reads.filter_map(|timed| self.updates.latest_before(timed.call)).map(|(_, update)| update).collect()
    }
}

/// Assigns consecutive version numbers to union-find roots in order of first use.
#[derive(Default)]
struct VersionIds {
    versions: Vec<u32>,
    next: u32,
}

impl VersionIds {
    fn get_or_assign(&mut self, root: u32) -> u32 {
        let version = &mut self.versions[root as usize];
        if *version == NONE {
            *version = self.next;
            self.next += 1;
        }
        *version
    }
}

/// A union-find forest, stored as the parent of each node.
pub(super) struct UnionFind(pub(super) Vec<u32>);

impl UnionFind {
    pub(super) fn find(&mut self, mut node: u32) -> u32 {
        while self.0[node as usize] != node {
            self.0[node as usize] = self.0[self.0[node as usize] as usize];
            node = self.0[node as usize];
        }
        node
    }

    /// Merges two sets and returns the new root.
    pub(super) fn union(&mut self, left: u32, right: u32) -> u32 {
        let (left, right) = (self.find(left), self.find(right));
        self.0[left.max(right) as usize] = left.min(right);
        left.min(right)
    }
}
