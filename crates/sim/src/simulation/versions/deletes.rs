//! Checks that a deleted value does not return.
//!
//! Once a tombstone is purged, nothing supersedes the values that it deleted, so one surviving copy spreads to every replica. Only
//! a message that outlasts the grace period may supply that copy.
//!
//! Few runs time such a copy so that it arrives after the purge. A node that agrees to a purge is therefore checked as it sends.

use anachron_node::{AuditedVersion, Position};
use anachron_vocabulary::{Key, NodeId};

use super::lineage::VersionIndex;
use super::{Breach, DELETE_DURABILITY, KeyHistory, VersionAudit};

/// A node's agreement that a tombstone may be purged, which binds it until it purges that tombstone itself.
pub(super) struct Consent {
    key: Key,
    tombstone: VersionIndex,
    /// The position at which the agreement is durable, or `None` once it is.
    pub(super) unsynced: Option<Position>,
}

impl KeyHistory {
    /// Returns whether a tombstone has deleted a value. A later write with a lower timestamp was never deleted.
    fn has_deleted(&self, tombstone: VersionIndex, index: VersionIndex) -> bool {
        !self.lineage.version(index).is_tombstone
            && self.lineage.predates(index, tombstone)
            && self.lineage.must_supersede(tombstone, index)
    }

    fn is_purged_value(&self, index: VersionIndex) -> bool {
        self.purged.iter().any(|&tombstone| self.has_deleted(tombstone, index))
    }
}

impl VersionAudit {
    /// Records that a node has learned of the end of a grace period, in a step that ends at `appended`.
    pub(super) fn on_expired(
        &mut self,
        node: NodeId,
        appended: Position,
        key: Key,
        versions: &[AuditedVersion],
    ) {
        let Some(KeyHistory { lineage, expired, .. }) = self.keys.get_mut(&key) else { return };
        let consents = &mut self.nodes[node.index()].storage.consents;
        for tombstone in
            lineage.find_all(versions).into_iter().filter(|&index| lineage.version(index).is_tombstone)
        {
            if !expired.contains(&tombstone) {
                expired.push(tombstone);
            }
            if !consents.iter().any(|known| (known.key, known.tombstone) == (key, tombstone)) {
                consents.push(Consent { key, tombstone, unsynced: Some(appended) });
            }
        }
    }

    /// Drops the agreements whose tombstones a node has purged. After a restart, only a deleted key reminds it of one.
    pub(super) fn release_consents(&mut self, node: NodeId, has_restarted: bool) {
        let storage = &mut self.nodes[node.index()].storage;
        let mut consents = std::mem::take(&mut storage.consents);
        consents.retain(|consent| {
            let (lineage, register) = (&self.keys[&consent.key].lineage, storage.register(consent.key));
            let is_deleted = register.iter().all(|&index| lineage.version(index).is_tombstone);
            let is_forgotten = has_restarted && (consent.unsynced.is_some() || !is_deleted);
            !is_forgotten && lineage.covers(register, &[consent.tombstone])
        });
        storage.consents = consents;
    }

    /// Checks that a message has no value whose purge its sender has agreed to.
    pub(super) fn check_withheld(
        &self,
        (from, to): (NodeId, NodeId),
        versions: &[(Option<Key>, AuditedVersion)],
    ) -> Result<(), Breach> {
        for consent in &self.nodes[from.index()].storage.consents {
            let history = &self.keys[&consent.key];
            let of_key = versions.iter().filter(|(key, _)| *key == Some(consent.key));
            let mut sent = of_key.filter_map(|(_, version)| history.lineage.find(version));
            if let Some(index) = sent.find(|&index| history.has_deleted(consent.tombstone, index)) {
                let write = history.lineage.request(index);
                let text = format!(
                    "sends {write:?} to {to:?} after agreeing to purge the tombstone that deletes it"
                );
                return Err((DELETE_DURABILITY, text));
            }
        }
        Ok(())
    }

    /// Checks a version that a node has recovered although it had durably dropped it. No late message excuses that.
    pub(super) fn check_recovered(&self, key: Key, index: VersionIndex) -> Result<(), Breach> {
        let history = &self.keys[&key];
        if !history.is_purged_value(index) {
            return Ok(());
        }

        let write = history.lineage.request(index);
        Err((DELETE_DURABILITY, format!("restarts with {write:?}, which a purged tombstone had deleted")))
    }

    /// Checks a version that has entered a node's register.
    pub(super) fn check_not_deleted(&self, key: Key, index: VersionIndex) -> Result<(), Breach> {
        let history = &self.keys[&key];
        if !history.is_purged_value(index) || self.late.contains(&history.lineage.version(index).id) {
            return Ok(());
        }

        let write = history.lineage.request(index);
        let text = format!(
            "stores {write:?}, which a purged tombstone had deleted, although no message with it has outlasted the grace period"
        );
        Err((DELETE_DURABILITY, text))
    }
}
