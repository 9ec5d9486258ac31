//! The settings shared by all nodes of a single-leader cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::{InjectedBug, InjectedBugs};

/// When a leader acknowledges a write (DDIA §5, Synchronous versus asynchronous replication).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Replication {
    /// As soon as the leader has it. The followers receive it later, unless the leader fails first.
    Asynchronous,
    /// When `followers` followers also have it. The leader waits indefinitely.
    SemiSynchronous {
        /// The number of followers to wait for.
        followers: u16,
    },
    /// When every follower has it. One follower that is down stops all writes.
    Synchronous,
}

impl Replication {
    /// Returns the number of followers that must have a write before it is acknowledged, in a cluster of
    /// `nodes` nodes.
    pub fn followers(self, nodes: usize) -> usize {
        match self {
            Self::Asynchronous => 0,
            Self::SemiSynchronous { followers } => usize::from(followers),
            Self::Synchronous => nodes - 1,
        }
    }
}

/// When a node acknowledges that it has stored a write.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Durability {
    /// After it has synced the write to disk. A leader also syncs a write before shipping it.
    SyncThenAcknowledge,
    /// As soon as the write is in memory, so a crash may lose it.
    AcknowledgeThenSync,
}

/// The nodes that serve reads.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// Only the leader. Followers redirect clients to it.
    Leader,
    /// Any node, from its local state (DDIA §5, Problems with replication lag). Not linearizable in any
    /// replication mode, because even synchronous followers receive a write at different times.
    Any,
}

/// How a new leader is chosen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Failover {
    /// An operator promotes a node, which becomes leader even if its log is behind.
    Manual,
    /// A node that has not heard from a leader starts an election, and becomes leader if a majority votes for
    /// it. A node votes once per epoch, and only for a candidate whose log is at least as up to date as its
    /// own. With fencing, a leader steps down if no majority responds for four suspicion timeouts.
    Automatic {
        /// How often the leader sends heartbeats.
        heartbeat_interval: VirtualDuration,
        /// The minimum time without contact after which a node suspects that the leader has failed. Each
        /// timeout is sampled from 1 to 1.5 times this value, which makes split votes rare.
        suspicion_timeout: VirtualDuration,
    },
}

/// What a node does between its promotion by an operator and the time at which enough followers have its log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AfterPromotion {
    /// It holds back all responses, as `Replication` requires.
    Wait,
    /// It responds by itself, as if the operator had also turned off synchronous replication for that time.
    ServeAlone,
}

/// Whether a newer epoch fences off an old leader (DDIA §8, Fencing tokens).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Fencing {
    /// Nodes reject messages from older epochs, and a leader steps down when it learns of a newer epoch.
    ByEpoch,
    /// A follower keeps following its leader until it hears from a newer one. A leader never steps down.
    Off,
}

/// What a node does with writes in its log that the new leader does not have.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Rejoin {
    /// Discards them and copies the leader's log (DDIA §5: "the most common solution").
    Truncate,
    /// Copies the leader's log and then reapplies its own writes locally. The node keeps every write that it
    /// acknowledged, but diverges from the other nodes.
    Merge,
}

/// The settings of a cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// When writes are acknowledged.
    pub replication: Replication,
    /// Whether a write must be synced before a node acknowledges it.
    pub durability: Durability,
    /// The nodes that serve reads.
    pub reads: Reads,
    /// How a new leader is chosen.
    pub failover: Failover,
    /// Whether a promoted node needs followers at once. Used only with manual failover.
    pub after_promotion: AfterPromotion,
    /// Whether an old leader is fenced off.
    pub fencing: Fencing,
    /// How a node handles log entries that the new leader is missing.
    pub rejoin: Rejoin,
    /// The leader of the first epoch.
    pub initial_leader: NodeId,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// Whether retries with the same request ID are deduplicated.
    pub sessions: bool,
    /// How long a leader waits for a follower's acknowledgement before it resends entries.
    pub resend_interval: VirtualDuration,
    /// The maximum number of entries in one message.
    pub entries_per_message: usize,
    /// How long a leader waits for its followers before it falls back to asynchronous replication. Used only
    /// with [`InjectedBug::SemiSyncTimeoutFallback`].
    pub fallback_timeout: VirtualDuration,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// Asynchronous replication, reads at the leader, manual failover, fencing, truncation on rejoin, and no
/// injected bugs.
impl Default for Config {
    fn default() -> Self {
        Self {
            replication: Replication::Asynchronous,
            durability: Durability::SyncThenAcknowledge,
            reads: Reads::Leader,
            failover: Failover::Manual,
            after_promotion: AfterPromotion::Wait,
            fencing: Fencing::ByEpoch,
            rejoin: Rejoin::Truncate,
            initial_leader: NodeId(0),
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            sessions: true,
            resend_interval: VirtualDuration::millis(100),
            entries_per_message: 64,
            fallback_timeout: VirtualDuration::secs(1),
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
        if self.initial_leader.index() >= nodes {
            return Err("`initial_leader` must be a node of the cluster");
        }
        if self.replication.followers(nodes) >= nodes {
            return Err("`followers` exceeds the number of followers in the cluster");
        }
        if self.resend_interval == VirtualDuration::ZERO {
            return Err("`resend_interval` must be greater than zero");
        }
        if self.entries_per_message == 0 {
            return Err("`entries_per_message` must be at least 1");
        }
        if let Failover::Automatic { heartbeat_interval, suspicion_timeout } = self.failover {
            if heartbeat_interval == VirtualDuration::ZERO {
                return Err("`heartbeat_interval` must be greater than zero");
            }
            if suspicion_timeout == VirtualDuration::ZERO {
                return Err("`suspicion_timeout` must be greater than zero");
            }
        }
        Ok(())
    }

    /// Returns whether a node rejects its leader's messages as soon as it has seen a higher epoch number.
    /// Without fencing, it does so only once it follows a newer leader.
    pub(super) fn fencing_enabled(&self) -> bool {
        self.fencing == Fencing::ByEpoch
    }

    /// Returns whether a leader ever steps down, taking injected bugs into account.
    pub(super) fn leaders_step_down(&self) -> bool {
        self.fencing_enabled() && !self.weakenings.contains(InjectedBug::OldPrimaryNotFenced)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Config::default();
        let zero = VirtualDuration::ZERO;
        let automatic = |heartbeat_interval, suspicion_timeout| Failover::Automatic {
            heartbeat_interval,
            suspicion_timeout,
        };
        let nonzero = VirtualDuration::millis(1);
        let semi = |followers| Replication::SemiSynchronous { followers };
        assert_eq!(valid.check(1), Ok(()));
        assert_eq!(Config { replication: semi(2), ..valid.clone() }.check(3), Ok(()));
        assert_eq!(Config { failover: automatic(nonzero, nonzero), ..valid.clone() }.check(3), Ok(()));
        assert!(Config { replication: semi(3), ..valid.clone() }.check(3).is_err());
        assert!(Config { initial_leader: NodeId(3), ..valid.clone() }.check(3).is_err());
        assert!(Config { resend_interval: zero, ..valid.clone() }.check(3).is_err());
        assert!(Config { entries_per_message: 0, ..valid.clone() }.check(3).is_err());
        assert!(Config { failover: automatic(zero, nonzero), ..valid.clone() }.check(3).is_err());
        assert!(Config { failover: automatic(nonzero, zero), ..valid }.check(3).is_err());
    }
}
