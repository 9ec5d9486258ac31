//! The settings shared by all nodes of a Raft cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::injected_bugs::{InjectedBug, InjectedBugs};
use super::membership::Configuration;

/// How reads are served.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reads {
    /// Through the log, like a write (Raft, section 8).
    ThroughLog,
    /// By the leader, after confirming leadership with a round of heartbeats (Ongaro's dissertation, section 6.4).
    ReadIndex,
    /// By the leader, immediately while it holds a lease and otherwise by read index (dissertation, section
    /// 6.4.1). Requires [`check_quorum`](Config::check_quorum) and bounded clock drift.
    Lease,
    /// By any node, which requests a read index from the leader and serves the read once it has applied that
    /// index (dissertation, section 6.4).
    FollowerReadIndex,
    /// Immediately from the leader's local state. Not linearizable, because the leader may have been deposed.
    /// Equivalent to [`InjectedBug::ReadLeaderMemory`].
    LeaderMemory,
    /// Immediately from any node's local state. Not linearizable, because the node may be lagging.
    Local,
}

/// The settings of a cluster.
#[derive(Clone, Debug)]
pub struct Config {
    /// The minimum time that a node waits for a leader before it starts an election.
    pub election_timeout_min: VirtualDuration,
    /// The maximum election timeout. Each timeout is sampled uniformly from the range, which makes split
    /// votes rare (section 5.2).
    pub election_timeout_max: VirtualDuration,
    /// How often a leader sends heartbeats to idle followers. Unacknowledged entries are also resent at this
    /// interval.
    pub heartbeat_interval: VirtualDuration,
    /// How reads are served.
    pub reads: Reads,
    /// Enables pre-vote: a node checks that it could win before it increments its term (dissertation, section
    /// 9.6). Without it, one node that cannot hear from the leader can depose one leader after another.
    pub pre_vote: bool,
    /// Enables check-quorum and leader stickiness. A leader steps down if no majority has responded within
    /// the maximum election timeout (dissertation, section 6.2), and a node that has heard from a leader
    /// within the minimum timeout grants no votes (dissertation, section 4.2.3). Without it, a leader that
    /// can send but not receive blocks the cluster indefinitely.
    pub check_quorum: bool,
    /// The assumed bound on clock drift, in parts per million. Leases are shortened accordingly.
    pub clock_drift_bound_ppm: u32,
    /// The number of entries that a node applies before it takes a snapshot and compacts its log
    /// (dissertation, chapter 5). `None` disables snapshots.
    pub snapshot_after: Option<u64>,
    /// The voters of the initial configuration. If empty, every node that is not a learner is a voter.
    pub initial_voters: Vec<NodeId>,
    /// The learners of the initial configuration. A node in neither list waits until it is added.
    pub initial_learners: Vec<NodeId>,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// A node that starts an election immediately on its first boot, so that a short scenario begins with a
    /// known leader. It must still win the election.
    pub initial_leader: Option<NodeId>,
    /// The maximum number of entries in one `AppendEntries` message.
    pub entries_per_message: usize,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// Like [`Config::original`], but with pre-vote and check-quorum, so that a connected majority makes progress
/// regardless of the other links.
impl Default for Config {
    fn default() -> Self {
        Self { pre_vote: true, check_quorum: true, ..Self::original() }
    }
}

impl Config {
    /// Returns the settings of Raft as published in 2014: election timeouts of 150 to 300 ms (section 9.3),
    /// read-index reads, and every node a voter. Without pre-vote and check-quorum, a single failed link can
    /// prevent progress.
    pub fn original() -> Self {
        Self {
            election_timeout_min: VirtualDuration::millis(150),
            election_timeout_max: VirtualDuration::millis(300),
            heartbeat_interval: VirtualDuration::millis(50),
            reads: Reads::ReadIndex,
            pre_vote: false,
            check_quorum: false,
            clock_drift_bound_ppm: 10_000,
            snapshot_after: None,
            initial_voters: Vec::new(),
            initial_learners: Vec::new(),
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            initial_leader: None,
            entries_per_message: 64,
            weakenings: InjectedBugs::NONE,
        }
    }
}

/// An invalid Raft setting.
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
    /// Validates the settings for a cluster of `nodes` nodes. Timeouts that are valid but perform poorly are
    /// accepted.
    ///
    /// # Errors
    /// Returns the first invalid setting and its problem.
    pub fn check(&self, nodes: usize) -> Result<(), ConfigError> {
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
        if self.entries_per_message == 0 {
            return invalid("entries_per_message", "`entries_per_message` must be at least 1");
        }
        if self.snapshot_after == Some(0) {
            return invalid("snapshot_after", "`snapshot_after` must be at least 1");
        }
        if self.reads == Reads::Lease && !self.check_quorum {
            return invalid(
                "check_quorum",
                "lease reads require `check_quorum`, which prevents followers from electing a new leader during a lease",
            );
        }
        if self.clock_drift_bound_ppm >= 1_000_000 {
            return invalid("clock_drift_bound_ppm", "the clock drift bound must be less than 1000000 ppm");
        }
        let exists = |node: &NodeId| node.index() < nodes;
        if !self.initial_voters.iter().all(exists) {
            return invalid("voters", "the list contains an unknown node");
        }
        if !self.initial_learners.iter().all(exists) {
            return invalid("learners", "the list contains an unknown node");
        }
        if self.initial_learners.iter().any(|node| self.initial_voters.contains(node)) {
            return invalid("learners", "a node cannot be both a voter and a learner");
        }
        if self.initial_configuration(nodes).voters().is_empty() {
            return invalid("voters", "the cluster must have at least one voter");
        }
        Ok(())
    }

    /// Returns the configuration that applies before the first configuration entry.
    pub(super) fn initial_configuration(&self, nodes: usize) -> Configuration {
        let voters: Vec<NodeId> = if self.initial_voters.is_empty() {
            let all = (0..nodes).map(NodeId::from_index);
            all.filter(|node| !self.initial_learners.contains(node)).collect()
        } else {
            self.initial_voters.clone()
        };
        Configuration::new(voters, self.initial_learners.clone())
    }

    /// Returns the read mode, taking injected bugs into account.
    pub(super) fn effective_reads(&self) -> Reads {
        if self.weakenings.contains(InjectedBug::ReadLeaderMemory) { Reads::LeaderMemory } else { self.reads }
    }

    /// Returns whether pre-vote is enabled, taking injected bugs into account.
    pub(super) fn pre_vote_enabled(&self) -> bool {
        self.pre_vote && !self.weakenings.contains(InjectedBug::NoPreVoteNoCheckQuorum)
    }

    /// Returns whether a leader without a majority steps down, taking injected bugs into account.
    pub(super) fn check_quorum_enabled(&self) -> bool {
        let disabled_by_bug = self.weakenings.contains(InjectedBug::NoPreVoteNoCheckQuorum)
            || self.weakenings.contains(InjectedBug::FollowerLeaseDeadlock);
        self.check_quorum && !disabled_by_bug
    }

    /// Returns whether leader stickiness is enabled, taking injected bugs into account.
    pub(super) fn leader_stickiness_enabled(&self) -> bool {
        let has_leases = self.reads == Reads::Lease;
        let disabled_by_bug = self.weakenings.contains(InjectedBug::NoPreVoteNoCheckQuorum) && !has_leases
            || self.weakenings.contains(InjectedBug::VoteAgainstLease);
        self.check_quorum && !disabled_by_bug
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Config::default();
        let invalid_setting = |config: Config| config.check(3).expect_err("the config is invalid").setting;
        assert_eq!(valid.check(3), Ok(()));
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
        assert_eq!(
            invalid_setting(Config { entries_per_message: 0, ..valid.clone() }),
            "entries_per_message"
        );
        assert_eq!(invalid_setting(Config { snapshot_after: Some(0), ..valid.clone() }), "snapshot_after");
        let lease_without_check_quorum = Config { reads: Reads::Lease, ..Config::original() };
        assert_eq!(invalid_setting(lease_without_check_quorum), "check_quorum");
        assert_eq!(
            invalid_setting(Config { clock_drift_bound_ppm: 1_000_000, ..valid }),
            "clock_drift_bound_ppm"
        );
    }

    #[test]
    fn validates_initial_voters_and_learners() {
        let with = |voters: &[u16], learners: &[u16]| Config {
            initial_voters: voters.iter().copied().map(NodeId).collect(),
            initial_learners: learners.iter().copied().map(NodeId).collect(),
            ..Config::default()
        };
        let validate = |config: Config| config.check(3).map_err(|error| error.setting);
        assert_eq!(validate(with(&[0, 1], &[2])), Ok(()));
        assert_eq!(validate(with(&[0, 3], &[])), Err("voters"));
        assert_eq!(validate(with(&[], &[3])), Err("learners"));
        assert_eq!(validate(with(&[0, 1], &[1])), Err("learners"));
        assert_eq!(validate(with(&[], &[0, 1, 2])), Err("voters"));
        assert_eq!(with(&[], &[2]).initial_configuration(3).voters(), [NodeId(0), NodeId(1)]);
    }
}
