//! The replication log: all writes, in the order chosen by the leader.

use std::fmt;
use std::sync::Arc;

use anachron_node::{Claim, Datum, Request};

use super::Epoch;
use crate::common::digest;

/// The index of a log entry, starting at 1. Index 0 precedes the first entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Index(pub u64);

impl Index {
    /// The index before the first entry.
    pub const ZERO: Self = Self(0);

    /// Returns the next index.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the previous index.
    ///
    /// # Panics
    /// Panics if this is [`Index::ZERO`].
    #[must_use]
    pub fn previous(self) -> Self {
        Self(self.0.checked_sub(1).expect("index 0 has no predecessor"))
    }
}

impl fmt::Debug for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

/// The content of a log entry.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Command {
    /// The no-op that starts an epoch. Committing it also commits all entries that the leader inherited.
    Opening,
    /// A client's write (or compare-and-set, append, acquire, release).
    Client(Request),
}

/// A log entry.
///
/// The epoch and index identify an entry, because a leader never writes twice at one index. If two logs have
/// entries with the same epoch and index, they are identical up to that index.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The epoch in which the entry was written.
    pub epoch: Epoch,
    /// The content.
    pub command: Command,
}

impl Entry {
    /// Returns the client's request, or `None` for a no-op.
    pub(super) fn into_request(self) -> Option<Request> {
        match self.command {
            Command::Client(request) => Some(request),
            Command::Opening => None,
        }
    }
}

/// Formats the epoch and request, for traces.
impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.command {
            Command::Opening => write!(f, "start of {}", self.epoch),
            Command::Client(request) => write!(f, "{} {request:?}", self.epoch),
        }
    }
}

/// Formats requests as a comma-separated list, for notes.
pub(super) fn format_requests(requests: &[Request]) -> String {
    requests.iter().map(|request| format!("{request:?}")).collect::<Vec<_>>().join(", ")
}

/// Converts the entries that follow `index` for display, each with its own index.
pub(super) fn display_entries(
    index: Index,
    entries: &[Entry],
) -> impl DoubleEndedIterator<Item = (u64, Datum)> {
    let to_datum = |entry: &Entry| match &entry.command {
        Command::Opening => Datum::custom(entry.epoch.number, "start of epoch"),
        Command::Client(request) => Datum::request(entry.epoch.number, request),
    };
    entries.iter().enumerate().map(move |(offset, entry)| (index.0 + offset as u64 + 1, to_datum(entry)))
}

/// Reports to the invariant monitor that each entry after `index` is uniquely identified by its index and
/// epoch.
pub(super) fn claim_entries(index: Index, entries: &[Entry], claim: &mut dyn FnMut(Claim)) {
    for (entry_index, entry) in (index.0 + 1..).zip(entries) {
        claim(Claim::Names { name: digest(&(entry_index, entry.epoch)), what: digest(&entry.command) });
    }
}

/// The epoch and index of a log entry. The log whose last entry has the greater ID is more up to date. The
/// epoch is compared first, because a later leader's entries supersede conflicting ones from earlier epochs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryId {
    /// The entry's epoch, or `None` at index 0.
    pub epoch: Option<Epoch>,
    /// The entry's index.
    pub index: Index,
}

/// Formats as `5 of 1@n1`.
impl fmt::Debug for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.epoch {
            None => f.write_str("0"),
            Some(epoch) => write!(f, "{} of {epoch}", self.index.0),
        }
    }
}

/// The log of one node.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Log {
    entries: Vec<Entry>,
}

impl Log {
    /// Returns the index of the last entry.
    pub fn end(&self) -> Index {
        Index(self.entries.len() as u64)
    }

    /// Converts the entries for display.
    pub(super) fn display_entries(&self) -> impl DoubleEndedIterator<Item = (u64, Datum)> {
        display_entries(Index::ZERO, &self.entries)
    }

    /// Returns the entry at `index`, if there is one.
    pub fn get(&self, index: Index) -> Option<&Entry> {
        let offset = usize::try_from(index.0.checked_sub(1)?).ok()?;
        self.entries.get(offset)
    }

    /// Returns the ID of the entry at `index`, or `None` if it is past the end.
    pub fn entry_id(&self, index: Index) -> Option<EntryId> {
        if index == Index::ZERO {
            return Some(EntryId { epoch: None, index });
        }
        self.get(index).map(|entry| EntryId { epoch: Some(entry.epoch), index })
    }

    /// Returns the ID of the last entry.
    pub fn last(&self) -> EntryId {
        self.entry_id(self.end()).expect("the last index is in the log")
    }

    /// Returns whether this log contains the entry `id`. If so, it is identical up to that index to any other
    /// log that contains the entry.
    pub fn contains(&self, id: EntryId) -> bool {
        self.entry_id(id.index) == Some(id)
    }

    /// Returns the ID of the last entry from `epoch` or earlier (KIP-101's *end offset of a leader epoch*).
    pub(super) fn epoch_end(&self, epoch: Option<Epoch>) -> EntryId {
        let count = self.entries.partition_point(|entry| Some(entry.epoch) <= epoch);
        self.entry_id(Index(count as u64)).expect("the index is within the log")
    }

    pub(super) fn push(&mut self, entry: Entry) -> Index {
        self.entries.push(entry);
        self.end()
    }

    /// Returns at most `count` entries after `index`.
    pub(super) fn entries_after(&self, index: Index, count: usize) -> Arc<[Entry]> {
        let rest = self.entries.get(to_usize(index)..).unwrap_or_default();
        rest[..rest.len().min(count)].into()
    }

    /// Removes and returns all entries after `index`.
    pub(super) fn truncate(&mut self, index: Index) -> Vec<Entry> {
        self.entries.split_off(to_usize(index).min(self.entries.len()))
    }

    /// Returns the index after which a leader should resend entries following a mismatch at `index`. This is
    /// the end of the log if the log is too short. Otherwise it precedes all entries of the conflicting
    /// epoch, because the leader may have none of them.
    pub(super) fn conflict_hint(&self, index: Index) -> Index {
        let Some(entry) = self.get(index) else { return self.end() };
        let mut hint = index.previous();
        while self.get(hint).is_some_and(|other| other.epoch == entry.epoch) {
            hint = hint.previous();
        }
        hint
    }
}

fn to_usize(index: Index) -> usize {
    usize::try_from(index.0).expect("a log fits in memory")
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_vocabulary::NodeId;

    fn log(numbers: &[u64]) -> Log {
        let entry = |&number| {
            let epoch = Epoch { number, leader: NodeId(0), incarnation: 1 };
            Entry { epoch, command: Command::Opening }
        };
        Log { entries: numbers.iter().map(entry).collect() }
    }

    #[test]
    fn logs_are_compared_by_last_epoch_then_length() {
        assert!(log(&[1, 2]).last() > log(&[1, 1, 1]).last());
        assert!(log(&[1, 1, 1]).last() > log(&[1, 1]).last());
        assert!(log(&[1]).last() > log(&[]).last());
    }

    #[test]
    fn log_contains_only_its_own_prefixes() {
        let long = log(&[1, 1, 2]);
        assert!(long.contains(log(&[1, 1]).last()) && long.contains(log(&[]).last()));
        assert!(!long.contains(log(&[1, 2]).last()) && !long.contains(log(&[1, 1, 2, 2]).last()));
    }

    #[test]
    fn conflict_hint_skips_an_entire_epoch() {
        let log = log(&[1, 1, 2, 2, 2]);
        assert_eq!(log.conflict_hint(Index(9)), Index(5));
        assert_eq!(log.conflict_hint(Index(5)), Index(2));
        assert_eq!(log.conflict_hint(Index(2)), Index(0));
    }

    #[test]
    fn finds_last_index_of_epoch() {
        let log = log(&[1, 1, 3, 3, 4]);
        let last_index =
            |number| log.epoch_end(Some(Epoch { number, leader: NodeId(0), incarnation: 1 })).index.0;
        assert_eq!([0, 1, 2, 3, 4, 5].map(last_index), [0, 2, 2, 4, 5, 5]);
        assert_eq!(log.epoch_end(None).index, Index::ZERO);
    }

    #[test]
    fn slicing_and_truncation_stay_in_bounds() {
        let mut log = log(&[1, 1, 2]);
        assert_eq!(log.entries_after(Index(1), 10).len(), 2);
        assert_eq!(log.entries_after(Index(1), 1).len(), 1);
        assert_eq!(log.entries_after(Index(3), 1).len(), 0);
        assert_eq!(log.truncate(Index(1)).len(), 2);
        assert_eq!(log.end(), Index(1));
    }
}
