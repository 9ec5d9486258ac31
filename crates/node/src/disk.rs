//! A replica's view of its disk: a journal of typed records.

/// A position in a node's journal: the number of records ever appended before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Position(pub u64);

/// The contents of a node's disk at boot: all synced records, and possibly some unsynced ones.
///
/// Unsynced records may still be only in a cache, where the next power failure would destroy them. A replica
/// must therefore sync before it acts on the recovered records.
#[derive(Clone, Copy, Debug)]
pub struct Disk<'a, Record> {
    /// The readable records, oldest first.
    pub records: &'a [Record],
    /// Whether a partly written, unreadable record follows them.
    pub torn_tail: bool,
}

impl<Record> Disk<'_, Record> {
    /// Returns an empty disk.
    pub const fn empty() -> Self {
        Disk { records: &[], torn_tail: false }
    }
}

/// A failed sync, which [`Replica::on_disk_error`](crate::Replica::on_disk_error) handles.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct DiskError {
    /// The number of records at the end of the journal that did not become durable. They may include records
    /// that the node recovered at boot.
    pub unsynced_records: usize,
}

impl DiskError {
    /// Creates an error. Only drivers and tests need to call this.
    pub const fn new(unsynced_records: usize) -> Self {
        Self { unsynced_records }
    }
}

/// A replica's reaction to a [`DiskError`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DiskErrorAction {
    /// Crashes the node, which restarts when the fault ends. The handler's effects are discarded.
    Stop,
    /// Keeps the node running. The unsynced records are discarded, as are the syncs in progress and the messages
    /// and responses that were waiting for them. Then the handler's effects are applied.
    Continue,
}
