//! The settings shared by all nodes of a Multi-Paxos cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::injected_bugs::InjectedBugs;

/// How reads are served.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// Through the log, like a write.
    ThroughLog,
    /// Immediately from any node's local state. Not linearizable, because the node may be lagging.
    Local,
}

/// The settings of a cluster.
#[derive(Clone, Debug)]
pub struct Config {
    /// The minimum time that a node waits for a leader before it starts phase 1.
    pub election_timeout_min: VirtualDuration,
    /// The maximum election timeout. Each timeout is sampled uniformly from the range, so that candidates
    /// rarely preempt each other.
    pub election_timeout_max: VirtualDuration,
    /// Enables pre-vote and check-quorum. A node starts phase 1 only if a majority has also lost contact with
    /// the leader, and a leader steps down if no majority has responded within the maximum election timeout.
    /// Without this, a single failed link can prevent progress.
    pub check_quorum: bool,
    /// How often a leader sends heartbeats and resends unacknowledged proposals.
    pub heartbeat_interval: VirtualDuration,
    /// How reads are served.
    pub reads: Reads,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// A node that starts phase 1 immediately on its first boot, so that a short scenario begins with a known
    /// leader.
    pub initial_leader: Option<NodeId>,
    /// The maximum number of decisions in one catch-up message.
    pub decisions_per_message: usize,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            election_timeout_min: VirtualDuration::millis(150),
            election_timeout_max: VirtualDuration::millis(300),
            check_quorum: true,
            heartbeat_interval: VirtualDuration::millis(50),
            reads: Reads::ThroughLog,
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            initial_leader: None,
            decisions_per_message: 64,
            weakenings: InjectedBugs::NONE,
        }
    }
}

/// An invalid Multi-Paxos setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConfigError {
    /// The name of the setting.
    pub setting: &'static str,
    /// A sentence that describes the problem.
    pub message: &'static str,
}

impl std::fmt::Display for ConfigError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.setting, self.message)
    }
}

impl std::error::Error for ConfigError {}

impl Config {
    /// Validates the settings. Timeouts that are valid but perform poorly are accepted.
    ///
    /// # Errors
    /// Returns the name of the first invalid setting and a description of the problem.
    pub fn check(&self) -> Result<(), ConfigError> {
        let invalid = |setting, message| Err(ConfigError { setting, message });
        if self.election_timeout_min == VirtualDuration::ZERO {
            return invalid("election_timeout", "the minimum election timeout must be greater than zero");
        }
        if self.election_timeout_min > self.election_timeout_max {
            return invalid("election_timeout", "the minimum election timeout must not exceed the maximum");
        }
        if self.heartbeat_interval == VirtualDuration::ZERO {
            return invalid("heartbeat_interval", "`heartbeat_interval` must be greater than zero");
        }
        if self.decisions_per_message == 0 {
            return invalid("decisions_per_message", "`decisions_per_message` must be at least 1");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Config::default();
        let invalid_setting = |config: Config| config.check().expect_err("the settings are invalid").setting;
        assert_eq!(valid.check(), Ok(()));
        let zero = VirtualDuration::ZERO;
        assert_eq!(
            invalid_setting(Config { election_timeout_min: zero, ..valid.clone() }),
            "election_timeout"
        );
        assert_eq!(
            invalid_setting(Config { election_timeout_max: zero, ..valid.clone() }),
            "election_timeout"
        );
        assert_eq!(
            invalid_setting(Config { heartbeat_interval: zero, ..valid.clone() }),
            "heartbeat_interval"
        );
        assert_eq!(invalid_setting(Config { decisions_per_message: 0, ..valid }), "decisions_per_message");
    }
}
