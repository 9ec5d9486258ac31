//! The write-ahead log, and the in-memory copy of it from which `raft` reads.

use raft::prelude::{ConfState, Entry, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, StorageError};

use crate::proto::Proto;

/// A record in a node's write-ahead log.
#[derive(Clone, Hash, Debug)]
pub enum Record {
    /// A log entry, which replaces any entries at the same or a higher index.
    Entry(Proto<Entry>),
    /// The term, vote and commit index.
    HardState(Proto<HardState>),
    /// A snapshot from the leader, which replaces the entire log.
    Snapshot(Proto<Snapshot>),
    /// A local snapshot, which replaces the entries up to its index.
    Compaction(Proto<Snapshot>),
}

/// The Raft state that results from replaying the records.
pub struct Storage {
    hard_state: HardState,
    snapshot: Snapshot,
    /// The entries after the snapshot.
    entries: Vec<Entry>,
}

impl Storage {
    /// Creates the storage of a new cluster, as an empty snapshot whose index and term are both `start`.
    pub fn new(voters: Vec<u64>, start: u64) -> Self {
        let mut storage =
            Self { hard_state: HardState::default(), snapshot: Snapshot::default(), entries: Vec::new() };
        storage.set_snapshot(new_snapshot(start, start, ConfState::from((voters, Vec::new())), Vec::new()));
        storage
    }

    /// Applies a record to the in-memory state.
    pub fn add(&mut self, record: &Record) {
        match record {
            Record::Entry(Proto(entry)) => {
                self.entries.truncate(self.offset(entry.index));
                self.entries.push(entry.clone());
            }
            Record::HardState(Proto(state)) => self.hard_state = state.clone(),
            Record::Snapshot(Proto(snapshot)) => {
                self.entries.clear();
                self.set_snapshot(snapshot.clone());
            }
            Record::Compaction(Proto(snapshot)) => {
                self.entries.drain(..=self.offset(snapshot.get_metadata().index));
                self.set_snapshot(snapshot.clone());
            }
        }
    }

    pub fn latest_snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    pub fn snapshot_index(&self) -> u64 {
        self.snapshot.get_metadata().index
    }

    fn set_snapshot(&mut self, snapshot: Snapshot) {
        // A crash may lose the hard state that follows a snapshot.
        let (metadata, state) = (snapshot.get_metadata(), &mut self.hard_state);
        state.commit = state.commit.max(metadata.index);
        if state.term < metadata.term {
            (state.term, state.vote) = (metadata.term, raft::INVALID_ID);
        }
        self.snapshot = snapshot;
    }

    fn offset(&self, index: u64) -> usize {
        (index - self.snapshot_index() - 1) as usize
    }
}

pub fn new_snapshot(index: u64, term: u64, members: ConfState, data: Vec<u8>) -> Snapshot {
    let mut snapshot = Snapshot { data: data.into(), ..Snapshot::default() };
    let metadata = snapshot.mut_metadata();
    (metadata.index, metadata.term) = (index, term);
    metadata.set_conf_state(members);
    snapshot
}

impl raft::Storage for Storage {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), self.snapshot.get_metadata().get_conf_state().clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.snapshot_index() {
            return Err(StorageError::Compacted.into());
        }
        let mut entries = self.entries[self.offset(low)..self.offset(high)].to_vec();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match index.cmp(&self.snapshot_index()) {
            std::cmp::Ordering::Less => Err(StorageError::Compacted.into()),
            std::cmp::Ordering::Equal => Ok(self.snapshot.get_metadata().term),
            std::cmp::Ordering::Greater => {
                Ok(self.entries.get(self.offset(index)).ok_or(StorageError::Unavailable)?.term)
            }
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.snapshot_index() + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.snapshot_index() + self.entries.len() as u64)
    }

    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        Ok(self.snapshot.clone())
    }
}
