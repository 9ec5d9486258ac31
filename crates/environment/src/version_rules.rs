//! What the options of a leaderless or multi-leader strategy promise about the versions of a key.

use anachron_vocabulary::{Key, NodeId, VirtualDuration};

/// The rules against which the simulator checks the `VersionFact`s of replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VersionRules {
    /// The rule by which a version supersedes others.
    pub supersession: Supersession,
    /// The size of the cluster.
    pub nodes: usize,
    /// The number of nodes that store each key.
    pub replicas: usize,
    /// Whether other nodes also count towards a quorum.
    pub is_sloppy: bool,
    /// The number of replies that a read needs.
    pub read_quorum: usize,
    /// The number of nodes that must have synced a write.
    pub write_quorum: usize,
    /// What a read does about stale replicas.
    pub repair: Repair,
    /// The order in which a node applies writes.
    pub delivery: DeliveryOrder,
    /// The time between attempts to hand off a hint, if there are hints.
    pub handoff_interval: Option<VirtualDuration>,
    /// The longest delay of a message that a purge tolerates, if tombstones are purged.
    pub tombstone_grace: Option<VirtualDuration>,
}

impl VersionRules {
    /// Returns the rules of a cluster in which each node stores every key, and is its own quorum.
    pub fn new(supersession: Supersession, nodes: usize) -> Self {
        Self {
            supersession,
            nodes,
            replicas: nodes,
            is_sloppy: false,
            read_quorum: 1,
            write_quorum: 1,
            repair: Repair::Never,
            delivery: DeliveryOrder::Any,
            handoff_interval: None,
            tombstone_grace: None,
        }
    }

    /// Returns the nodes that store a key. They follow each other on a ring, starting at the key's number.
    pub fn replicas_of(self, key: Key) -> impl Iterator<Item = NodeId> {
        (0..self.replicas).map(move |offset| NodeId::from_index((key.index() + offset) % self.nodes))
    }

    /// Returns whether a node stores a key.
    pub fn is_replica(&self, node: NodeId, key: Key) -> bool {
        self.replicas_of(key).any(|replica| replica == node)
    }

    /// Returns whether a node may be a member of a key's quorums.
    pub fn counts_towards_quorum(&self, node: NodeId, key: Key) -> bool {
        self.is_sloppy || self.is_replica(node, key)
    }
}

/// The writes that a node must apply before a given write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeliveryOrder {
    /// A node may apply writes in any order.
    Any,
    /// The earlier writes of the same coordinator since it booted. A node that has lost records in a crash becomes a new sender.
    Fifo,
    /// All the writes that its coordinator had applied.
    Causal,
}

/// The rule by which a version supersedes others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Supersession {
    /// The greatest timestamp wins, and a new one exceeds all that its node has seen.
    LogicalClock,
    /// The greatest timestamp wins.
    WallClock,
    /// A version supersedes its causal past.
    Causal(CausalContext, Precision),
}

/// The versions that a write has seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CausalContext {
    /// The versions that its coordinator stores.
    Stored,
    /// The versions that its client has read through this coordinator since that booted.
    ReadHere,
    /// The result of its client's last read.
    LastRead,
}

/// How a kind of vector departs from the causal past.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Precision {
    /// A write supersedes exactly its causal past.
    Exact,
    /// A write may also supersede the earlier writes of its coordinator.
    OrdersCoordinator,
    /// A write may also supersede the earlier writes of its client.
    OrdersClient,
    /// A write supersedes all that its coordinator stores, and takes over the values that it has not seen.
    KeepsUnseenValues,
}

/// What a read does about stale replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Repair {
    /// It leaves them stale.
    Never,
    /// It sends its result to the stale members of its quorum.
    Quorum,
    /// It also repairs after each late reply, until its coordinator has answered this many further reads.
    LateReplies(usize),
    /// It responds once a write quorum has synced its result.
    Blocking,
}
