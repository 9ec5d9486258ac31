//! One node's log of ordered messages.

use std::sync::Arc;

use anachron_node::Position;
use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;

use super::messages::Entry;

/// The ordered messages and their journal positions. Indices start at 1.
#[derive(Debug)]
pub(super) struct Log<P> {
    entries: Vec<Entry<P>>,
    /// The journal position after each entry's record. Non-decreasing.
    positions: Vec<Position>,
    /// The last sequence number of each origin. An origin's messages appear in sequence without gaps, so this
    /// is also their count.
    last_numbers: SortedMap<NodeId, u64>,
}

impl<P: Clone> Log<P> {
    pub(super) fn new() -> Self {
        Self { entries: Vec::new(), positions: Vec::new(), last_numbers: SortedMap::new() }
    }

    pub(super) fn len(&self) -> u64 {
        self.entries.len() as u64
    }

    /// Returns the sequence number of the next message expected from `origin`.
    pub(super) fn next_number(&self, origin: NodeId) -> u64 {
        self.last_numbers.get(&origin).map_or(1, |last| last + 1)
    }

    /// Returns the entry at `index`.
    pub(super) fn get(&self, index: u64) -> &Entry<P> {
        &self.entries[usize::try_from(index - 1).expect("a log index fits in usize")]
    }

    /// Returns the entries after `index`.
    pub(super) fn entries_after(&self, index: u64) -> Vec<Entry<P>> {
        self.entries[usize::try_from(index).expect("a log index fits in usize")..].to_vec()
    }

    pub(super) fn shared_entries(&self) -> Arc<[Entry<P>]> {
        self.entries.clone().into()
    }

    pub(super) fn push(&mut self, entry: Entry<P>, position: Position) {
        self.last_numbers.insert(entry.id.origin, entry.id.number);
        self.entries.push(entry);
        self.positions.push(position);
    }

    /// Replaces all entries with those of `log`.
    pub(super) fn replace(&mut self, log: &[Entry<P>], position: Position) {
        *self = Self::new();
        for entry in log {
            self.push(entry.clone(), position);
        }
    }

    /// Returns the number of durable entries, given that the journal is durable up to `position`.
    pub(super) fn durable_len(&self, position: Position) -> u64 {
        self.positions.partition_point(|&written| written <= position) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::MessageId;

    fn entry(origin: u16, number: u64) -> Entry<()> {
        Entry { id: MessageId { origin: NodeId(origin), number }, payload: () }
    }

    #[test]
    fn durable_entries_form_a_prefix() {
        let mut log = Log::new();
        log.push(entry(0, 1), Position(3));
        log.push(entry(1, 1), Position(5));
        assert_eq!([2, 3, 4, 5].map(|position| log.durable_len(Position(position))), [0, 1, 1, 2]);
        assert_eq!((log.next_number(NodeId(0)), log.next_number(NodeId(2))), (2, 1));
        assert_eq!(log.entries_after(1), [entry(1, 1)]);
    }

    /// n1's second message was lost in an epoch change, so it can be ordered again.
    #[test]
    fn replace_resets_sequence_numbers() {
        let mut log = Log::new();
        log.push(entry(0, 1), Position(1));
        log.push(entry(0, 2), Position(2));
        log.replace(&[entry(0, 1), entry(1, 1)], Position(4));
        assert_eq!((log.next_number(NodeId(0)), log.next_number(NodeId(1))), (2, 2));
        assert_eq!((log.durable_len(Position(3)), log.durable_len(Position(4))), (0, 2));
    }
}
