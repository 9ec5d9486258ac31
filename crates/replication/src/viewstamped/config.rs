//! The settings shared by all nodes of a Viewstamped Replication cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Value, VirtualDuration};

use super::injected_bugs::InjectedBugs;

/// How reads are served.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// Through the log, like a write.
    ThroughLog,
    /// Immediately from the local state of any node that is not starting or recovering. Not linearizable,
    /// because the node may be lagging.
    Local,
}

/// The settings of a cluster.
#[derive(Clone, Debug)]
pub struct Config {
    /// The minimum time that a node waits for the primary before it starts a view change.
    pub view_change_timeout_min: VirtualDuration,
    /// The maximum view change timeout. Each timeout is sampled uniformly from the range, so that view
    /// changes do not keep preempting each other.
    pub view_change_timeout_max: VirtualDuration,
    /// Enables pre-vote and check-quorum. A node starts a view change only if a majority has also lost
    /// contact with the primary, and a primary steps down if no majority has responded within the maximum
    /// timeout. Without this, a single failed link can prevent progress.
    pub check_quorum: bool,
    /// How often the primary sends heartbeats and resends unacknowledged requests.
    pub heartbeat_interval: VirtualDuration,
    /// How reads are served.
    pub reads: Reads,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            view_change_timeout_min: VirtualDuration::millis(150),
            view_change_timeout_max: VirtualDuration::millis(300),
            check_quorum: true,
            heartbeat_interval: VirtualDuration::millis(50),
            reads: Reads::ThroughLog,
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            weakenings: InjectedBugs::NONE,
        }
    }
}

/// An invalid Viewstamped Replication setting.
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
    /// Returns the first invalid setting and its problem.
    pub fn check(&self) -> Result<(), ConfigError> {
        let invalid = |setting, message| Err(ConfigError { setting, message });
        if self.view_change_timeout_min == VirtualDuration::ZERO {
            return invalid(
                "view_change_timeout",
                "the minimum view change timeout must be greater than zero",
            );
        }
        if self.view_change_timeout_min > self.view_change_timeout_max {
            return invalid(
                "view_change_timeout",
                "the minimum view change timeout must not exceed the maximum",
            );
        }
        if self.heartbeat_interval == VirtualDuration::ZERO {
            return invalid("heartbeat_interval", "`heartbeat_interval` must be greater than zero");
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
            invalid_setting(Config { view_change_timeout_min: zero, ..valid.clone() }),
            "view_change_timeout"
        );
        assert_eq!(
            invalid_setting(Config { view_change_timeout_max: zero, ..valid.clone() }),
            "view_change_timeout"
        );
        assert_eq!(invalid_setting(Config { heartbeat_interval: zero, ..valid }), "heartbeat_interval");
    }
}
