//! The settings shared by all nodes of a total order broadcast cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Value, VirtualDuration};

use super::{InjectedBug, InjectedBugs};

/// How reads are served.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// From the contacted node's local state, like ZooKeeper's reads without `sync`. Sequentially consistent
    /// for clients that stay with one node, but not linearizable, because the node may be lagging.
    Local,
    /// Through the broadcast, like a write. Linearizable.
    Broadcast,
}

/// The settings of a cluster, for any of the broadcast protocols.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// How reads are served.
    pub reads: Reads,
    /// How long a node waits before it resends unanswered messages.
    pub resend_interval: VirtualDuration,
    /// How long a node waits for the sequencer before it suspects it. `None` disables failover, so a crashed
    /// sequencer blocks the cluster.
    ///
    /// Consensus protocols use this as the minimum election timeout, and require it to be set. Lamport's
    /// protocol ignores it.
    pub suspicion_timeout: Option<VirtualDuration>,
    /// Whether the sequencer is replaced only when a majority suspects it. Otherwise one suspicion is enough,
    /// and a single failed link can cause endless epoch changes. Only [`Sequencer`](super::Sequencer) uses
    /// this setting: the consensus protocols always run a pre-vote.
    pub check_quorum: bool,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// Broadcast reads, failover after 300 ms and no injected bugs.
impl Default for Config {
    fn default() -> Self {
        Self {
            reads: Reads::Broadcast,
            resend_interval: VirtualDuration::millis(50),
            suspicion_timeout: Some(VirtualDuration::millis(300)),
            check_quorum: true,
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            weakenings: InjectedBugs::NONE,
        }
    }
}

impl Config {
    /// Validates the settings.
    ///
    /// # Errors
    /// Returns a message that describes the first invalid setting.
    pub fn check(&self) -> Result<(), &'static str> {
        if self.resend_interval == VirtualDuration::ZERO {
            return Err("`resend_interval` must be greater than zero");
        }
        if self.suspicion_timeout.is_some_and(|timeout| timeout <= self.resend_interval) {
            return Err(
                "`suspicion_timeout` must be longer than `resend_interval`, or a single dropped message \
                 would trigger a failover",
            );
        }
        Ok(())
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
        assert_eq!(valid.check(), Ok(()));
        assert_eq!(Config { suspicion_timeout: None, ..valid.clone() }.check(), Ok(()));
        assert!(Config { resend_interval: VirtualDuration::ZERO, ..valid.clone() }.check().is_err());
        let too_short = Some(valid.resend_interval);
        assert!(Config { suspicion_timeout: too_short, ..valid }.check().is_err());
    }
}
