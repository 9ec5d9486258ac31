//! The settings shared by all nodes of a cluster with in-sync replicas.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::super::Durability;
use super::{InjectedBug, InjectedBugs};

/// The nodes that serve reads. No read sees entries above the high watermark.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// The leader, from its local state. A deposed leader serves stale reads until it learns of its
    /// successor.
    Leader,
    /// The leader, after the controller confirms that it is still the leader. This makes reads linearizable.
    /// Kafka has no equivalent.
    Confirmed,
    /// Any replica, up to its own high watermark (KIP-392).
    Any,
}

/// The settings of a cluster. The names in parentheses are Kafka's.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// The node that chooses the leader and the in-sync set. It stores no objects. Defaults to the last node.
    pub controller: Option<NodeId>,
    /// The leader of the first epoch. Defaults to the first node that is not the controller.
    pub initial_leader: Option<NodeId>,
    /// Writes are rejected if fewer replicas than this are in sync (`min.insync.replicas`).
    pub min_in_sync: usize,
    /// Whether a write must be synced before a node acknowledges it. Kafka's brokers acknowledge without
    /// syncing, but the default here is to sync first.
    pub durability: Durability,
    /// The nodes that serve reads.
    pub reads: Reads,
    /// How long a replica may lag before the leader proposes its removal from the in-sync set
    /// (`replica.lag.time.max.ms`). Depending on when the replica stalls, the proposal follows between one
    /// and two timeouts later.
    pub lag_timeout: VirtualDuration,
    /// How often a replica sends heartbeats (`broker.heartbeat.interval.ms`).
    pub heartbeat_interval: VirtualDuration,
    /// How long the controller waits for a heartbeat before it marks a replica as failed
    /// (`broker.session.timeout.ms`).
    pub session_timeout: VirtualDuration,
    /// How long a follower waits before it resends a fetch, and a leader before it resends a request to the
    /// controller (`replica.fetch.wait.max.ms`).
    pub fetch_interval: VirtualDuration,
    /// The maximum number of entries in one message.
    pub entries_per_message: usize,
    /// Whether retries with the same request ID are deduplicated (`enable.idempotence`).
    pub sessions: bool,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

impl Default for Config {
    /// A minimum of one in-sync replica, sync before acknowledgement, reads at the leader, and no injected
    /// bugs.
    fn default() -> Self {
        Self {
            controller: None,
            initial_leader: None,
            min_in_sync: 1,
            durability: Durability::SyncThenAcknowledge,
            reads: Reads::Leader,
            lag_timeout: VirtualDuration::millis(300),
            heartbeat_interval: VirtualDuration::millis(50),
            session_timeout: VirtualDuration::millis(300),
            fetch_interval: VirtualDuration::millis(100),
            entries_per_message: 64,
            sessions: true,
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            weakenings: InjectedBugs::NONE,
        }
    }
}

impl Config {
    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Returns a message that describes the first invalid setting.
    pub fn check(&self, nodes: usize) -> Result<(), &'static str> {
        if nodes < 2 {
            return Err("the cluster requires at least 2 nodes: the controller and one replica");
        }
        if self.controller(nodes).index() >= nodes {
            return Err("`controller` must be a node of the cluster");
        }
        let leader = self.initial_leader(nodes);
        if leader.index() >= nodes || leader == self.controller(nodes) {
            return Err("`initial_leader` must be a node of the cluster other than the controller");
        }
        if !(1..nodes).contains(&self.min_in_sync) {
            return Err(
                "`min_in_sync` must be between 1 and the number of replicas (all nodes except the controller)",
            );
        }
        let intervals = [self.lag_timeout, self.heartbeat_interval, self.fetch_interval];
        if intervals.contains(&VirtualDuration::ZERO) {
            return Err("`lag_timeout`, `heartbeat_interval` and `fetch_interval` must be greater than zero");
        }
        if self.session_timeout <= self.heartbeat_interval {
            return Err("`session_timeout` must be longer than `heartbeat_interval`");
        }
        if self.entries_per_message == 0 {
            return Err("`entries_per_message` must be at least 1");
        }
        Ok(())
    }

    /// Returns the controller of a cluster of `nodes` nodes.
    pub fn controller(&self, nodes: usize) -> NodeId {
        self.controller.unwrap_or_else(|| NodeId::from_index(nodes - 1))
    }

    /// Returns the initial leader of a cluster of `nodes` nodes.
    pub fn initial_leader(&self, nodes: usize) -> NodeId {
        let first = if self.controller(nodes) == NodeId(0) { NodeId(1) } else { NodeId(0) };
        self.initial_leader.unwrap_or(first)
    }

    pub(super) fn has_bug(&self, bug: InjectedBug) -> bool {
        self.weakenings.contains(bug)
    }

    pub(super) fn syncs_before_ack(&self) -> bool {
        self.durability == Durability::SyncThenAcknowledge
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Config::default();
        let zero = VirtualDuration::ZERO;
        assert_eq!(valid.check(2), Ok(()));
        assert_eq!((valid.controller(4), valid.initial_leader(4)), (NodeId(3), NodeId(0)));
        assert!(valid.check(1).is_err());
        let controller_first = Config { controller: Some(NodeId(0)), ..valid.clone() };
        assert_eq!((controller_first.check(3), controller_first.initial_leader(3)), (Ok(()), NodeId(1)));
        assert!(Config { controller: Some(NodeId(3)), ..valid.clone() }.check(3).is_err());
        assert!(Config { initial_leader: Some(NodeId(2)), ..valid.clone() }.check(3).is_err());
        assert!(Config { min_in_sync: 0, ..valid.clone() }.check(3).is_err());
        assert!(Config { min_in_sync: 3, ..valid.clone() }.check(3).is_err());
        assert!(Config { lag_timeout: zero, ..valid.clone() }.check(3).is_err());
        assert!(Config { session_timeout: zero, ..valid.clone() }.check(3).is_err());
        assert!(Config { entries_per_message: 0, ..valid }.check(3).is_err());
    }
}
