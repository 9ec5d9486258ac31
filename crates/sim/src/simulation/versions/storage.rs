//! What each node stores, in memory and on disk, and the rules for dropping a version.

use std::collections::{BTreeMap, VecDeque};

use anachron_node::{AuditedVersion, Clock, Position};
use anachron_vocabulary::{Key, NodeId};

use super::deletes::Consent;
use super::lineage::VersionIndex;
use super::{Breach, CAUSAL_SUPERSESSION, TOMBSTONE_PURGE, VERSION_RETENTION, VersionAudit};

/// The versions of one key on one node.
#[derive(Clone, PartialEq, Default)]
struct KeyCopy {
    register: Vec<VersionIndex>,
    /// Each with the replica that it is for.
    hints: Vec<(NodeId, VersionIndex)>,
}

impl KeyCopy {
    fn all(&self) -> impl Iterator<Item = VersionIndex> {
        self.register.iter().copied().chain(self.hints.iter().map(|&(_, index)| index))
    }
}

/// The versions on one node.
#[derive(Default)]
pub(super) struct Storage {
    current: BTreeMap<Key, KeyCopy>,
    durable: BTreeMap<Key, KeyCopy>,
    /// The changes from `durable` to `current`, each with the position at which it becomes durable.
    unsynced: VecDeque<(Position, Key, KeyCopy)>,
    /// The hints that the node has handed off and the tombstones that it has purged.
    released: BTreeMap<Key, Vec<VersionIndex>>,
    /// The versions that the disk may hold, from a restart until the node says what it has recovered.
    recoverable: Option<Vec<(Key, VersionIndex)>>,
    pub(super) consents: Vec<Consent>,
    /// The greatest timestamp that has ever been durable here.
    pub(super) durable_timestamp: Option<Clock>,
}

impl Storage {
    /// Returns the versions in the node's register.
    pub(super) fn register(&self, key: Key) -> &[VersionIndex] {
        self.current.get(&key).map_or(&[], |copy| &copy.register)
    }

    /// Returns the versions in the node's register and in its hints.
    pub(super) fn versions(&self, key: Key) -> Vec<VersionIndex> {
        self.current.get(&key).into_iter().flat_map(KeyCopy::all).collect()
    }

    /// Forgets the changes that a crash may have undone.
    pub(super) fn restart(&mut self) {
        let unsynced = self.unsynced.iter().map(|(_, key, copy)| (key, copy));
        let copies = self.durable.iter().chain(unsynced);
        self.recoverable =
            Some(copies.flat_map(|(&key, copy)| copy.all().map(move |index| (key, index))).collect());
        self.unsynced.clear();
        self.current.clone_from(&self.durable);
    }
}

impl VersionAudit {
    /// Records that a node's journal is durable up to `synced`.
    pub(in crate::simulation) fn on_synced(&mut self, node: NodeId, synced: Position) {
        let storage = &mut self.nodes[node.index()].storage;
        while let Some((_, key, copy)) = storage.unsynced.pop_front_if(|(position, ..)| *position <= synced) {
            let lineage = &self.keys[&key].lineage;
            let greatest = copy.all().filter_map(|index| lineage.version(index).timestamp.clone()).max();
            storage.durable_timestamp = storage.durable_timestamp.take().max(greatest);
            storage.durable.insert(key, copy);
        }
        for consent in &mut storage.consents {
            consent.unsynced.take_if(|position| *position <= synced);
        }
    }

    /// Returns whether a node has synced each of `wanted`, or something that supersedes it.
    pub(super) fn has_synced(&self, node: NodeId, key: Key, wanted: &[VersionIndex]) -> bool {
        let storage = &self.nodes[node.index()].storage;
        let mut held: Vec<_> = storage.durable.get(&key).into_iter().flat_map(KeyCopy::all).collect();
        held.extend(storage.released.get(&key).into_iter().flatten());
        self.keys[&key].lineage.covers(&held, wanted)
    }

    /// Compares what a node stores, as of the journal position `appended`, with what it stored before.
    pub(super) fn on_stores(
        &mut self,
        node: NodeId,
        appended: Position,
        versions: &[(Key, Option<NodeId>, AuditedVersion)],
    ) -> Result<(), Breach> {
        let state = &mut self.nodes[node.index()];
        let mut copies: BTreeMap<Key, KeyCopy> =
            state.storage.current.keys().map(|&key| (key, KeyCopy::default())).collect();
        for (key, home, version) in versions {
            let Some(history) = self.keys.get(key) else { continue };
            let Some(index) = history.lineage.find(version) else {
                return Err((
                    CAUSAL_SUPERSESSION,
                    format!("stores a version of {key:?} that no write of it has created"),
                ));
            };
            state.observe(version);
            let copy = copies.entry(*key).or_default();
            match home {
                Some(home) => copy.hints.push((*home, index)),
                None => copy.register.push(index),
            }
        }

        let recoverable = self.nodes[node.index()].storage.recoverable.take();
        if let Some(recoverable) = &recoverable {
            for (&key, copy) in &copies {
                let mut invented = copy.all().filter(|&index| !recoverable.contains(&(key, index)));
                invented.try_for_each(|index| self.check_recovered(key, index))?;
            }
        }

        let mut arrived = Vec::new();
        for (key, copy) in copies {
            let storage = &mut self.nodes[node.index()].storage;
            if storage.current.get(&key) == Some(&copy) {
                continue;
            }
            let before = storage.current.insert(key, copy.clone()).unwrap_or_default();
            storage.unsynced.push_back((appended, key, copy.clone()));
            self.keys[&key].check_siblings("stores", &copy.register)?;
            self.check_register(node, key, &before.register, &copy.register)?;
            self.check_hints(node, key, &before, &copy)?;
            let new = copy.register.iter().filter(|index| !before.register.contains(index));
            arrived.extend(new.map(|&index| (key, index)));
        }

        self.release_consents(node, recoverable.is_some());

        // One step may apply several writes, so their order is checked once every key is up to date.
        for (key, index) in arrived {
            self.check_delivery_order(node, key, index)?;
            self.check_not_deleted(key, index)?;
        }
        Ok(())
    }

    /// Checks that a version leaves a register only for one that supersedes it, or in a purge.
    fn check_register(
        &mut self,
        node: NodeId,
        key: Key,
        before: &[VersionIndex],
        after: &[VersionIndex],
    ) -> Result<(), Breach> {
        if self.keys[&key].lineage.covers(after, before) {
            return Ok(());
        }
        while let Some(dropped) = self.keys[&key].find_missing(after, before) {
            let history = &self.keys[&key];
            let write = history.lineage.request(dropped);
            if self.rules.tombstone_grace.is_none() || !history.lineage.version(dropped).is_tombstone {
                let text = format!(
                    "no longer stores {write:?}, although nothing that it stores supersedes that write"
                );
                return Err((VERSION_RETENTION, text));
            }
            let lacks_it = |&replica: &NodeId| replica != node && !self.has_synced(replica, key, &[dropped]);
            if let Some(replica) = self.rules.replicas_of(key).find(lacks_it) {
                let text = format!("purges the tombstone of {write:?}, which {replica:?} has not synced");
                return Err((TOMBSTONE_PURGE, text));
            }
            self.history(key).purged.push(dropped);
        }
        self.nodes[node.index()].storage.released.entry(key).or_default().extend(before);
        Ok(())
    }

    /// Checks that a hint is dropped only once it is superseded, or its replica has synced it.
    fn check_hints(
        &mut self,
        node: NodeId,
        key: Key,
        before: &KeyCopy,
        after: &KeyCopy,
    ) -> Result<(), Breach> {
        for &(home, index) in before.hints.iter().filter(|hint| !after.hints.contains(hint)) {
            let history = &self.keys[&key];
            let hints = after.hints.iter().filter(|(other, _)| *other == home).map(|&(_, index)| index);
            let mut successors: Vec<_> = hints.collect();
            // A hint that replaces this one stands for it only once it is synced itself.
            if history.lineage.covers(&successors, &[index]) {
                continue;
            }
            successors.extend(&history.expired);
            if history.find_missing(&successors, &[index]).is_some() && !self.has_synced(home, key, &[index])
            {
                let write = history.lineage.request(index);
                let text = format!("drops its hint of {write:?}, which {home:?} has not synced");
                return Err((VERSION_RETENTION, text));
            }
            self.nodes[node.index()].storage.released.entry(key).or_default().push(index);
        }
        Ok(())
    }
}
