//! Separates each transaction's external reads from reads of its own writes, and checks internal consistency.
//!
//! ```text
//! r x → [1], append x 2, r x → [1, 2]     two external reads of [1]
//! w x 1, r x → 1                          no external read
//! ```
//!
//! The position of a transaction's appends in a list is determined when it commits, so its own reads of them
//! imply nothing about the version order. A transaction may read `[2]` after appending 2, although the list
//! ends up as `[1, 2]`. It has then missed a write, which is an anti-dependency rather than Adya's G0 or G1.
//! Elle reports an incompatible order instead.

use anachron_vocabulary::{Step, Value};

use super::index::{Index, NONE, elements, normalized, results, steps};
use crate::table::{Interner, to_u32};

/// The maximum number of a transaction's writes to one key that are searched linearly instead of being
/// hashed.
const LINEAR_SEARCH_LIMIT: usize = 16;

/// The ways in which a single read can be invalid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReadAnomaly {
    /// No transaction wrote the value.
    Garbage,
    /// The read returned null, although no transaction wrote null and another read shows that the register
    /// started with a different value.
    Absent,
    /// Only aborted transactions wrote the value (G1a).
    Aborted,
    /// The writer overwrote or extended the value before it committed (G1b).
    Intermediate,
    /// The reader itself writes the value later.
    Future,
    /// A list contains an element more often than it was appended.
    Duplicate,
    /// A list contains an element without the one that its transaction appended before it.
    Reordered,
    /// A list has another transaction's element between two appends of one transaction (G0).
    Interleaved,
    /// Two reads of a key returned lists, neither of which is a prefix of the other.
    Incompatible,
    /// The read does not reflect the transaction's own latest write.
    MissedOwnWrite,
    /// The read differs from an earlier read in the same transaction.
    NonRepeatable,
}

impl ReadAnomaly {
    /// Returns whether the levels below read atomic allow the read.
    pub(super) fn is_allowed_by_read_committed(self) -> bool {
        matches!(self, Self::Absent | Self::MissedOwnWrite | Self::NonRepeatable)
    }
}

/// An invalid read. Transactions are identified by their numbers in the [`Index`].
#[derive(Clone, Copy, Debug)]
pub(super) struct BadRead<'h> {
    pub(super) anomaly: ReadAnomaly,
    pub(super) reader: u32,
    pub(super) step: u32,
    pub(super) key: u32,
    /// The offending value or list element.
    pub(super) value: &'h Value,
    /// The writer of that value, or the other reader of an incompatible list.
    pub(super) other: Option<u32>,
    /// For an interleaved element, the transaction whose appends it separates.
    pub(super) interrupted: Option<u32>,
    /// The list index of the offending element, if the anomaly depends on how the elements up to it were
    /// matched to appends.
    pub(super) element: Option<usize>,
}

/// A read that the transaction's own earlier writes do not fully explain.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExternalRead<'h> {
    pub(super) transaction: u32,
    pub(super) key: u32,
    pub(super) step: u32,
    /// The number of the transaction's own appends at the end of the list.
    pub(super) own_appends: u32,
    /// The number of [`elements`] of `value`, or `NONE` if it is neither a list nor null. Looking it up would cause a cache miss.
    length: u32,
    pub(super) value: &'h Value,
}

impl<'h> ExternalRead<'h> {
    /// Returns the list without the transaction's own trailing appends, or `None` if the value is not a list.
    pub(super) fn external_elements(&self) -> Option<&'h [Value]> {
        elements(self.value).map(|all| &all[..all.len() - self.own_appends as usize])
    }

    /// Returns the number of [`Self::external_elements`].
    pub(super) fn external_len(&self) -> Option<u32> {
        (self.length != NONE).then(|| self.length - self.own_appends)
    }

    pub(super) fn with_anomaly(
        &self,
        anomaly: ReadAnomaly,
        value: &'h Value,
        other: Option<u32>,
    ) -> BadRead<'h> {
        let Self { transaction: reader, step, key, .. } = *self;
        BadRead { anomaly, reader, step, key, value, other, interrupted: None, element: None }
    }
}

/// The reads of all committed transactions.
pub(super) struct Reads<'h> {
    /// The external reads, sorted by transaction and then by step.
    pub(super) external: Vec<ExternalRead<'h>>,
    /// The first violation of the INT axiom, which read atomic and all stronger levels include.
    pub(super) internal_anomaly: Option<BadRead<'h>>,
}

/// The current transaction's accesses to one key.
struct Access<'h> {
    transaction: u32,
    writes: Vec<&'h Value>,
    /// Built only if there are many writes: a set of the written values, and the number of `writes` that it
    /// covers.
    written: Option<Box<(Interner<&'h Value>, usize)>>,
    last_read: Option<ExternalRead<'h>>,
}

impl<'h> Access<'h> {
    /// Returns whether the transaction has written `value`, in amortized constant time.
    fn has_written(&mut self, value: &'h Value) -> bool {
        if self.writes.len() <= LINEAR_SEARCH_LIMIT {
            return self.writes.contains(&value);
        }
        let (values, indexed) = &mut **self.written.get_or_insert_default();
        for &written in &self.writes[std::mem::replace(indexed, self.writes.len())..] {
            values.intern(written);
        }
        values.find(&value).is_some()
    }
}

impl<'h> Reads<'h> {
    pub(super) fn new(index: &Index<'h>) -> Self {
        let external = Vec::with_capacity(index.step_keys.len() - index.writes.len());
        let mut reads = Self { external, internal_anomaly: None };
        let untouched = |_| Access { transaction: NONE, writes: Vec::new(), written: None, last_read: None };
        let mut accesses: Vec<Access<'h>> = index.keys.iter().map(untouched).collect();
        let mut remaining_keys = &index.step_keys[..];
        for transaction in 0..to_u32(index.transactions.len()) {
            let record = index.record(transaction);
            let keys;
            (keys, remaining_keys) = remaining_keys.split_at(steps(record).len());
            for (position, (step, value)) in steps(record).iter().zip(results(record)).enumerate() {
                let key = keys[position];
                let access = &mut accesses[key as usize];
                if access.transaction != transaction {
                    access.transaction = transaction;
                    access.writes.clear();
                    (access.written, access.last_read) = (None, None);
                }
                let read = ExternalRead {
                    transaction,
                    key,
                    step: to_u32(position),
                    own_appends: 0,
                    length: elements(value).map_or(NONE, |list| to_u32(list.len())),
                    value: normalized(value),
                };
                match step {
                    Step::Write(_, value) => access.writes.push(normalized(value)),
                    Step::Append(_, value) => access.writes.push(value),
                    Step::Read(_) if index.keys[key as usize].is_list => reads.add_list_read(read, access),
                    Step::Read(_) => reads.add_register_read(read, access),
                }
            }
        }
        reads
    }

    fn add_register_read(&mut self, read: ExternalRead<'h>, access: &mut Access<'h>) {
        match (access.writes.last(), access.last_read) {
            (Some(&written), _) if written != read.value => {
                self.record_anomaly(&read, ReadAnomaly::MissedOwnWrite);
            }
            (None, Some(last)) if last.value != read.value => {
                self.record_anomaly(&read, ReadAnomaly::NonRepeatable);
            }
            _ => {}
        }
        if !access.has_written(read.value) {
            access.last_read = Some(read);
            self.external.push(read);
        }
    }

    fn add_list_read(&mut self, mut read: ExternalRead<'h>, access: &mut Access<'h>) {
        let list = elements(read.value).unwrap_or_default();
        let ends_with_own_appends = |&appends: &usize| {
            list[list.len() - appends..].iter().eq(access.writes[..appends].iter().copied())
        };
        let own_appends =
            (1..=access.writes.len().min(list.len())).rev().find(ends_with_own_appends).unwrap_or(0);
        read.own_appends = to_u32(own_appends);
        if own_appends < access.writes.len() {
            self.record_anomaly(&read, ReadAnomaly::MissedOwnWrite);
        } else if access.last_read.is_some_and(|last| last.external_elements() != read.external_elements()) {
            self.record_anomaly(&read, ReadAnomaly::NonRepeatable);
        }
        access.last_read = Some(read);
        self.external.push(read);
    }

    /// Records an internal anomaly, unless an earlier one has been recorded.
    fn record_anomaly(&mut self, read: &ExternalRead<'h>, anomaly: ReadAnomaly) {
        self.internal_anomaly.get_or_insert(read.with_anomaly(anomaly, read.value, None));
    }
}
