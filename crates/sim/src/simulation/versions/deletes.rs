//! Checks that a deleted value does not return.
//!
//! Once a tombstone is purged, nothing supersedes the values that it deleted, so one surviving copy spreads to every replica. Only
//! a message that outlasts the grace period may supply that copy.

use anachron_vocabulary::{Key, VirtualDuration, VirtualTime};

use super::lineage::VersionIndex;
use super::{Breach, DELETE_DURABILITY, KeyHistory, VersionAudit};
use crate::replicas::MessageHandle;

/// The times at which the messages in flight were sent.
pub(in crate::simulation) struct MessageAges {
    /// The true length of a grace period on the fastest clock.
    grace: VirtualDuration,
    /// Indexed by the message's handle.
    sent: Vec<VirtualTime>,
}

impl MessageAges {
    pub(in crate::simulation) fn new(grace: VirtualDuration) -> Self {
        Self { grace, sent: Vec::new() }
    }

    pub(in crate::simulation) fn on_send(&mut self, message: MessageHandle, now: VirtualTime) {
        if self.sent.len() <= message.index() {
            self.sent.resize(message.index() + 1, now);
        }
        self.sent[message.index()] = now;
    }

    /// Returns whether a message that is handled now has outlasted the grace period.
    pub(in crate::simulation) fn is_late(&self, message: MessageHandle, now: VirtualTime) -> bool {
        now.since(self.sent[message.index()]) >= self.grace
    }
}

impl KeyHistory {
    /// Returns whether a purged tombstone has deleted a value. A later write with a lower timestamp was never deleted.
    fn is_purged_value(&self, index: VersionIndex) -> bool {
        let mut later_tombstones = self.purged.iter().filter(|&&purged| self.lineage.predates(index, purged));
        !self.lineage.version(index).is_tombstone
            && later_tombstones.any(|&tombstone| self.lineage.covers(&[tombstone], &[index]))
    }
}

impl VersionAudit {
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
