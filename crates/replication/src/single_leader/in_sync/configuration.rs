//! The leader and the in-sync set, as chosen by the controller.

use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::NodeId;

use super::super::Epoch;

/// A leader and its in-sync set (Kafka's partition record). A greater version is newer.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// Increases with every change (KIP-497's *partition epoch*).
    pub version: u64,
    /// The latest epoch (Kafka's *leader epoch*). It includes the leader's incarnation at the time of the
    /// election, so a leader that restarts loses its leadership.
    pub epoch: Epoch,
    /// Whether there is a leader. False if the last leader has failed and no replica is eligible to replace
    /// it.
    pub led: bool,
    /// The replicas that have every acknowledged write, in ID order. Never empty, and includes the leader if
    /// there is one.
    pub in_sync: Arc<[NodeId]>,
}

impl Configuration {
    /// Returns the initial configuration, in which every node except the controller is in sync.
    pub(super) fn initial(nodes: usize, controller: NodeId, leader: NodeId) -> Self {
        let in_sync = (0..nodes).map(NodeId::from_index).filter(|&node| node != controller).collect();
        Self { version: 0, epoch: Epoch::first(leader), led: true, in_sync }
    }

    /// Returns the leader, if there is one.
    pub fn leader(&self) -> Option<NodeId> {
        self.led.then_some(self.epoch.leader)
    }

    /// Returns whether `node` is in the in-sync set.
    pub(crate) fn is_in_sync(&self, node: NodeId) -> bool {
        self.in_sync.contains(&node)
    }
}

/// Formats as `2@n3 in sync n2 n3 (version 4)`.
impl fmt::Debug for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{} in sync", self.epoch, if self.led { "" } else { ", failed," })?;
        self.in_sync.iter().try_for_each(|node| write!(f, " {node}"))?;
        write!(f, " (version {})", self.version)
    }
}
