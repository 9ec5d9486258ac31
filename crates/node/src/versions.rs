//! What a strategy that versions its values tells the simulator, so that it can check the promises of a weak configuration.
//!
//! The facts identify versions, but never say which supersedes which. The simulator works that out from who has read what.

use anachron_vocabulary::{Key, NodeId};

use crate::{Clock, Position, RequestId};

/// One version of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct AuditedVersion {
    /// A digest of the clock and the content.
    pub id: u64,
    /// A digest of the content alone.
    pub content: u64,
    /// The timestamp, if the greatest one wins.
    pub timestamp: Option<Clock>,
    /// Whether a delete has left this version.
    pub is_tombstone: bool,
}

/// Something that a node has done with versions in the current step.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub enum VersionFact {
    /// A message has arrived.
    Received {
        /// The sender.
        from: NodeId,
        /// The read that the message responds to.
        reply_to: Option<RequestId>,
        /// The versions in the message.
        versions: Vec<AuditedVersion>,
    },
    /// The node has versioned the update of this step's request.
    Wrote {
        /// What it replicates: the new version, and any siblings.
        versions: Vec<AuditedVersion>,
        /// The encoded size of their clocks.
        bytes: usize,
        /// What the configuration promises for this update.
        rules: VersionRules,
    },
    /// The node starts to collect replies for this step's request.
    ReadStarted(VersionRules),
    /// The node has decided the result of a read.
    Read {
        /// The read.
        request: RequestId,
        /// The result, before any siblings are resolved.
        versions: Vec<AuditedVersion>,
    },
    /// The grace period of these tombstones has ended at some replica, so that what they supersede need not be replicated any more.
    Expired(Key, Vec<AuditedVersion>),
    /// The node has sent a message.
    Sent {
        /// The receiver.
        to: NodeId,
        /// The request on whose behalf the receiver is to store the versions.
        request: Option<RequestId>,
        /// The read that the message responds to.
        reply_to: Option<RequestId>,
        /// The journal position that is durable when the message leaves.
        after: Position,
        /// The versions, each with its key if the message names one.
        versions: Vec<(Option<Key>, AuditedVersion)>,
    },
    /// Everything that the node stores at the end of a boot, or of a step that appended a record. A hint names the replica that it is for.
    Stores(Vec<(Key, Option<NodeId>, AuditedVersion)>),
}

/// What a configuration promises for one operation.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct VersionRules {
    /// The rule by which a version supersedes others.
    pub supersession: Supersession,
    /// The nodes that store the key.
    pub replicas: Vec<NodeId>,
    /// Whether other nodes also count towards a quorum.
    pub is_sloppy: bool,
    /// The number of replies that a read needs.
    pub read_quorum: usize,
    /// The number of nodes that must have synced a write.
    pub write_quorum: usize,
    /// What a read does about stale replicas.
    pub repair: Repair,
    /// Whether tombstones are purged.
    pub purges: bool,
}

/// The rule by which a version supersedes others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Supersession {
    /// There is none, so nothing is promised.
    Arbitrary,
    /// The greatest timestamp wins, and a new one exceeds all that its node has seen.
    LogicalClock,
    /// The greatest timestamp wins.
    WallClock,
    /// A version supersedes its causal past.
    Causal(CausalContext, Precision),
}

/// The versions that a write has seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum CausalContext {
    /// Those that its coordinator stores.
    Stored,
    /// Those that its client has read through this coordinator since that booted.
    ReadHere,
    /// Those of its client's last read.
    LastRead,
}

/// How a kind of vector departs from the causal past.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Precision {
    /// It does not.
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
#[doc(hidden)]
pub enum Repair {
    /// Nothing.
    Never,
    /// It sends its result to the stale members of its quorum.
    Quorum,
    /// It also repairs after each late reply, until its coordinator has answered this many further reads.
    LateReplies(usize),
    /// It responds once a write quorum has synced its result.
    Blocking,
}
