//! The positions of client operations in one node's log, over time.

use std::collections::BTreeMap;

use anachron_vocabulary::{OperationId, VirtualTime};

#[derive(Default)]
pub(crate) struct Log {
    /// The current entries. `None` is an entry that no client requested.
    entries: BTreeMap<u64, Option<OperationId>>,
    /// For each operation, the indices that hold it after each change, in the order in which they were written.
    indices: BTreeMap<OperationId, Vec<(VirtualTime, Vec<u64>)>>,
    /// The entries that were overwritten or truncated, as opposed to compacted into a snapshot. A removal
    /// that leaves no earlier entry counts as compaction.
    pub(crate) discarded: Vec<(VirtualTime, OperationId, u64)>,
}

impl Log {
    pub(super) fn set(&mut self, at: VirtualTime, index: u64, operation: Option<OperationId>) {
        let before = self.entries.insert(index, operation).flatten();
        if before == operation {
            return;
        }
        if let Some(id) = before {
            self.update(at, id, |indices| indices.retain(|&other| other != index));
            self.discarded.push((at, id, index));
        }
        if let Some(id) = operation {
            self.update(at, id, |indices| indices.push(index));
        }
    }

    pub(super) fn remove(&mut self, at: VirtualTime, indices: &[u64]) {
        let removed: Vec<_> =
            indices.iter().filter_map(|index| Some((self.entries.remove(index)??, *index))).collect();
        let first = self.entries.keys().next().copied();
        for (id, index) in removed {
            self.update(at, id, |indices| indices.retain(|&other| other != index));
            if first.is_some_and(|first| first < index) {
                self.discarded.push((at, id, index));
            }
        }
    }

    pub(super) fn clear(&mut self, at: VirtualTime) {
        for id in std::mem::take(&mut self.entries).into_values().flatten() {
            self.update(at, id, Vec::clear);
        }
    }

    fn update(&mut self, at: VirtualTime, id: OperationId, change: impl FnOnce(&mut Vec<u64>)) {
        let changes = self.indices.entry(id).or_default();
        let mut indices = changes.last().map(|(_, indices)| indices.clone()).unwrap_or_default();
        change(&mut indices);
        // A state that is replaced at the same instant was never visible.
        changes.pop_if(|(since, _)| *since == at);
        changes.push((at, indices));
    }

    /// Returns the indices that hold an operation after each change. A retried operation can be at several
    /// indices.
    pub(crate) fn changes(&self, id: OperationId) -> impl Iterator<Item = (VirtualTime, &[u64])> {
        self.indices.get(&id).into_iter().flatten().map(|(at, indices)| (*at, indices.as_slice()))
    }

    /// Returns the most recently written index that holds an operation at time `at`, if any.
    pub(super) fn index(&self, id: OperationId, at: VirtualTime) -> Option<u64> {
        self.changes(id).take_while(|&(since, _)| since <= at).last()?.1.last().copied()
    }

    pub(super) fn ever_contained(&self, id: OperationId) -> bool {
        self.indices.contains_key(&id)
    }
}
