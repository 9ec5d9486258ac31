//! What a strategy that versions its values tells the simulator, so that it can check the promises of a weak configuration.
//!
//! The facts identify versions, but never say which supersedes which. The simulator works that out from who has read what.

use anachron_vocabulary::{Key, NodeId};

use crate::{Clock, Position, RequestId};

/// One version of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    },
    /// The node starts to collect replies for this step's request.
    ReadStarted,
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
