//! The settings shared by all nodes of a chain.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::{InjectedBug, InjectedBugs};

/// Which nodes serve reads.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// The tail (van Renesse and Schneider 2004, section 2.3). Other members forward reads to it.
    Tail,
    /// Any member, as in CRAQ. If the object has uncommitted updates, the member first queries the tail for
    /// the committed version (Terrace and Freedman 2009, section 2.3).
    Apportioned,
}

/// The settings of a cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// Which nodes serve reads.
    pub reads: Reads,
    /// The node that manages configurations and stores no objects. Defaults to the last node.
    pub master: Option<NodeId>,
    /// How often nodes send heartbeats and the master checks the chain.
    pub heartbeat_interval: VirtualDuration,
    /// How long the master waits without a heartbeat from a member before it removes that member.
    pub suspicion_timeout: VirtualDuration,
    /// How long a node waits before it resends unanswered messages.
    pub resend_interval: VirtualDuration,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// Reads at the tail, the last node as master, a suspicion timeout of 300 ms and no injected bugs.
impl Default for Config {
    fn default() -> Self {
        Self {
            reads: Reads::Tail,
            master: None,
            heartbeat_interval: VirtualDuration::millis(50),
            suspicion_timeout: VirtualDuration::millis(300),
            resend_interval: VirtualDuration::millis(100),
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
    /// Returns a sentence that describes the problem.
    pub fn check(&self, nodes: usize) -> Result<(), &'static str> {
        if nodes < 2 {
            return Err("chain replication requires at least 2 nodes: the master and one replica");
        }
        if self.master.is_some_and(|master| master.index() >= nodes) {
            return Err("`master` must be a node of the cluster");
        }
        if self.heartbeat_interval == VirtualDuration::ZERO || self.resend_interval == VirtualDuration::ZERO {
            return Err("`heartbeat_interval` and `resend_interval` must be greater than zero");
        }
        if self.suspicion_timeout <= self.heartbeat_interval {
            return Err("`suspicion_timeout` must be longer than `heartbeat_interval`");
        }
        Ok(())
    }

    /// Returns the master of a cluster of `nodes` nodes.
    pub fn master(&self, nodes: usize) -> NodeId {
        self.master.unwrap_or_else(|| NodeId::from_index(nodes - 1))
    }

    pub(super) fn has_bug(&self, bug: InjectedBug) -> bool {
        self.weakenings.contains(bug)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Config::default();
        assert_eq!(valid.check(2), Ok(()));
        assert_eq!(valid.master(4), NodeId(3));
        assert!(valid.check(1).is_err());
        assert!(Config { master: Some(NodeId(3)), ..valid.clone() }.check(3).is_err());
        assert!(Config { heartbeat_interval: VirtualDuration::ZERO, ..valid.clone() }.check(3).is_err());
        assert!(Config { resend_interval: VirtualDuration::ZERO, ..valid.clone() }.check(3).is_err());
        let too_short = valid.heartbeat_interval;
        assert!(Config { suspicion_timeout: too_short, ..valid }.check(3).is_err());
    }
}
