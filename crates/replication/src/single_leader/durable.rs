//! Tracks the durable prefix of a log.

use std::collections::VecDeque;

use anachron_node::Position;

use super::Index;

/// The prefix of a log that survives a crash.
#[derive(Debug, Default)]
pub(super) struct DurablePrefix {
    /// The last durable index.
    last_index: Index,
    /// Indices that become durable once the journal is synced to the paired position. No index is past the
    /// end of the log.
    unsynced: VecDeque<(Position, Index)>,
}

impl DurablePrefix {
    /// Creates the state after recovering entries up to `last` from a journal that ends at `journal_end`.
    /// They may have come from the page cache, so they count as durable only after a sync.
    pub(super) fn recovered(last: Index, journal_end: Position) -> Self {
        Self { last_index: Index::ZERO, unsynced: [(journal_end, last)].into() }
    }

    /// Returns the last durable index.
    pub(super) fn last_index(&self) -> Index {
        self.last_index
    }

    /// Records that the log now ends at `end` and the journal at `position`.
    pub(super) fn on_appended(&mut self, position: Position, end: Index) {
        self.unsynced.push_back((position, end));
    }

    /// Records that the journal is durable up to `synced`.
    pub(super) fn on_synced(&mut self, synced: Position) {
        while let Some(&(position, index)) = self.unsynced.front() {
            if position > synced {
                break;
            }
            self.last_index = index;
            self.unsynced.pop_front();
        }
    }

    /// Records that all entries after `index` were removed.
    pub(super) fn truncate(&mut self, index: Index) {
        self.last_index = self.last_index.min(index);
        for (_, end) in &mut self.unsynced {
            *end = index.min(*end);
        }
    }
}
