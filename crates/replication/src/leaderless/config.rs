//! The settings shared by all nodes of a leaderless cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Diagnostic, Key, Value, VirtualDuration};

use super::{ExtraBugs, InjectedBug, InjectedBugs};
use crate::common::{Actors, ReadPolicy, ReceiveRule, StorePolicy, VersionOrder};

/// The settings of a cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// `n`: the number of replicas of each key. `None` means all nodes.
    pub replicas: Option<u16>,
    /// `r`: the number of responses that a read needs. A coordinator that is a preferred replica counts as
    /// one, so with `r = 1` it serves reads locally.
    pub read_quorum: u16,
    /// `w`: the number of replicas that must store a write before it is acknowledged. A coordinator that is a
    /// preferred replica counts as one, so with `w = 1` it waits for no other node. The write is always sent
    /// to all preferred replicas.
    pub write_quorum: u16,
    /// Whether fallback replicas count towards quorums.
    pub quorums: Quorums,
    /// How long a coordinator waits for a preferred replica before a hint is stored for it. `None` disables
    /// hinted handoff.
    pub hint_after: Option<VirtualDuration>,
    /// How often a node tries to deliver its hints.
    pub handoff_interval: VirtualDuration,
    /// How a read repairs replicas that returned stale versions.
    pub read_repair: ReadRepair,
    /// How often a node runs anti-entropy with a random peer. `None` disables it, so a lost message may leave
    /// two replicas permanently diverged.
    pub gossip_interval: Option<VirtualDuration>,
    /// How anti-entropy finds differences.
    pub anti_entropy: AntiEntropy,
    /// The minimum time for which a tombstone is kept. It must exceed the maximum message delay. `None` keeps
    /// tombstones forever.
    pub tombstone_grace: Option<VirtualDuration>,
    /// How long a coordinator waits for its quorum before it resends the request to nodes that have not
    /// responded.
    pub resend_interval: VirtualDuration,
    /// How long a coordinator waits before it gives up on a request. With `None`, it never does.
    pub request_timeout: Option<VirtualDuration>,
    /// How a read resolves siblings.
    pub reading: ReadPolicy,
    /// How a Lamport clock treats a higher counter.
    pub receive_rule: ReceiveRule,
    /// Which versions a write supersedes, if the versioning scheme tracks causality.
    pub replaces: Replaces,
    /// Whether version vectors have an entry per node or per client.
    pub actors: Actors,
    /// The value of a register before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// The further settings of a replica that runs as an `Extended`, which leaves the fingerprints of other runs unchanged.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Extension {
    /// Whether, with [`Replaces::WhatTheClientRead`], a client carries the context of its last read to any node (Dynamo §4.4).
    pub clients_carry_context: bool,
    /// Whether [`ReadRepair::Background`] also covers the replicas that respond after the first `r` (Dynamo §5).
    pub repairs_late_responses: bool,
    /// Whether a write with a per-node vector keeps the values that its context does not cover, as Riak did before it had dots.
    /// They share the write's vector, so no later context can tell them apart, and siblings accumulate.
    pub keeps_unseen_values: bool,
    /// Further injected bugs.
    pub bugs: ExtraBugs,
}

/// Which nodes count towards a quorum.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Quorums {
    /// Only the key's preferred replicas.
    #[default]
    Strict,
    /// Also the fallback replicas of unreachable preferred replicas (Dynamo §4.6).
    Sloppy,
}

/// How a read repairs replicas that returned stale versions.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum ReadRepair {
    /// No repair.
    #[default]
    Never,
    /// Sends the stale replicas the newest versions without waiting for acknowledgement (Dynamo §5).
    Background,
    /// Responds only once `w` nodes store the result (ABD's write-back). Cassandra's blocking read repair differs: it
    /// repairs only the replicas of the read, only if they disagree, and whatever the level of writes.
    Blocking,
}

/// How two nodes find the writes that either is missing.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum AntiEntropy {
    /// One node sends all of its data to the other.
    #[default]
    Everything,
    /// The nodes compare Merkle trees and exchange what differs.
    MerkleTrees,
}

/// The versions that a write supersedes, if the versioning scheme tracks causality.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Replaces {
    /// All versions that the coordinator stores, as if the client had just read them. Writes are then
    /// concurrent only if they have different coordinators.
    #[default]
    WhatTheCoordinatorHolds,
    /// The versions that the client has read through this coordinator since the coordinator booted. This is
    /// Dynamo's context (§4.4), kept by the coordinator instead of the client. The
    /// context is empty if the client has not read the key. This applies only to writes and deletes: a set
    /// update always supersedes all versions that the coordinator stores.
    WhatTheClientRead,
}

/// The default replicates to all nodes with `r = w = 1`, and has no read repair, anti-entropy, hints or
/// injected bugs.
impl Default for Config {
    fn default() -> Self {
        Self {
            replicas: None,
            read_quorum: 1,
            write_quorum: 1,
            quorums: Quorums::Strict,
            hint_after: None,
            handoff_interval: VirtualDuration::millis(100),
            read_repair: ReadRepair::Never,
            gossip_interval: None,
            anti_entropy: AntiEntropy::Everything,
            tombstone_grace: None,
            resend_interval: VirtualDuration::millis(100),
            request_timeout: None,
            reading: ReadPolicy::All,
            receive_rule: ReceiveRule::Maximum,
            replaces: Replaces::WhatTheCoordinatorHolds,
            actors: Actors::Nodes,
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
    pub fn check(&self, nodes: usize) -> Result<(), Diagnostic> {
        let replicas = self.replicas.map_or(nodes, usize::from);
        if !(1..=nodes).contains(&replicas) {
            return Err("the number of replicas must be between 1 and the number of nodes".into());
        }
        let valid_sizes = 1..=replicas;
        if !valid_sizes.contains(&usize::from(self.read_quorum)) {
            return Err("the read quorum must be between 1 and the number of replicas".into());
        }
        if !valid_sizes.contains(&usize::from(self.write_quorum)) {
            return Err("the write quorum must be between 1 and the number of replicas".into());
        }
        let durations = [
            Some(self.resend_interval),
            Some(self.handoff_interval),
            self.gossip_interval,
            self.hint_after,
            self.tombstone_grace,
            self.request_timeout,
        ];
        if durations.contains(&Some(VirtualDuration::ZERO)) {
            return Err("all intervals and timeouts must be greater than zero".into());
        }
        if self.quorums == Quorums::Sloppy && self.hint_after.is_none() {
            return Err(
                Diagnostic::new("sloppy quorums require hinted handoff").with_hint("set `hint_after`")
            );
        }
        let starts_empty = self.initial_value == Value::Null && self.own_initial.is_empty();
        if self.tombstone_grace.is_some() && !starts_empty {
            return Err(
                "`tombstone_grace` requires an initial value of null, because a purged key reads as never written".into(),
            );
        }
        Ok(())
    }

    /// Returns whether fallback replicas count towards quorums, by configuration or because of an injected
    /// bug.
    pub(super) fn has_sloppy_quorums(&self) -> bool {
        self.quorums == Quorums::Sloppy || self.weakenings.contains(InjectedBug::SloppyQuorum)
    }

    /// Returns the version order, which is `Total` unless an injected bug changes it.
    pub(super) fn order(&self) -> VersionOrder {
        match self.weakenings {
            bugs if bugs.contains(InjectedBug::NoTagTiebreak) => VersionOrder::CounterOnly,
            bugs if bugs.contains(InjectedBug::ConcurrentDropped) => VersionOrder::GreatestOnly,
            _ => VersionOrder::Total,
        }
    }

    /// Returns the store policy, which is `IfNewer` unless an injected bug changes it.
    pub(super) fn store_policy(&self) -> StorePolicy {
        let always = self.weakenings.contains(InjectedBug::StoreWithoutCompare);
        if always { StorePolicy::Always } else { StorePolicy::IfNewer(self.order()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Config::default();
        let assert_invalid = |config: Config| assert!(config.check(3).is_err(), "{config:?}");
        assert_eq!(valid.check(1), Ok(()));
        assert_invalid(Config { read_quorum: 0, ..valid.clone() });
        assert_invalid(Config { write_quorum: 4, ..valid.clone() });
        assert_invalid(Config { replicas: Some(4), ..valid.clone() });
        assert_invalid(Config { replicas: Some(2), read_quorum: 3, ..valid.clone() });
        assert_invalid(Config { resend_interval: VirtualDuration::ZERO, ..valid.clone() });
        assert_invalid(Config { gossip_interval: Some(VirtualDuration::ZERO), ..valid.clone() });
        assert_invalid(Config { quorums: Quorums::Sloppy, ..valid.clone() });
        let grace = Some(VirtualDuration::millis(5));
        assert_eq!(Config { tombstone_grace: grace, ..valid.clone() }.check(3), Ok(()));
        assert_invalid(Config { tombstone_grace: grace, initial_value: 0.into(), ..valid });
    }
}
