//! The interface through which a consensus protocol exposes its replicated log.
//!
//! Total order broadcast can be built on any sequence of consensus instances (Chandra and Toueg, *Unreliable
//! Failure Detectors for Reliable Distributed Systems*, JACM 1996, section 7). The broadcast layer depends
//! only on this trait, so it works with any of the protocols, and the protocols know nothing about
//! broadcasts.
//!
//! A protocol guarantees that a decided entry never changes, and is the same on every node that knows it to
//! be decided. The protocol does not guarantee that a submission is decided exactly once, or at all. The
//! submitter must retry, and deduplicate by message ID.

use std::fmt;
use std::sync::Arc;

use anachron_node::{Context, Replica, Request};
use anachron_vocabulary::{NodeId, VirtualDuration};

/// A message ID: the originating node and its sequence number. After a restart, a node never reuses an ID
/// that another node has seen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MessageId {
    /// The node that broadcast the message.
    pub origin: NodeId,
    /// The origin's sequence number, starting at 1.
    pub number: u64,
}

/// Formats as `n2.7`.
impl fmt::Debug for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.origin, self.number)
    }
}

/// A payload that a higher layer stores in the log. The protocol's own state machine ignores it.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Submission {
    /// The message ID.
    pub id: MessageId,
    /// The payload.
    pub request: Request,
}

/// Formats compactly for traces: the ID, then the request.
impl fmt::Debug for Submission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?}", self.id, self.request)
    }
}

/// One node's view of the log that a consensus protocol replicates. Indices start at 1.
pub trait ConsensusLog: Replica {
    /// Returns the protocol's configuration for use as a plain replicated log, with compaction disabled.
    ///
    /// `initial_leader` starts an election on its first boot. Any node starts one after it has not heard from
    /// a leader for between one and two times `election_timeout`.
    fn settings(initial_leader: NodeId, election_timeout: VirtualDuration) -> Self::Config;

    /// Returns the term or ballot in which this node believes it is the leader, if any. Within one term, a
    /// leader never drops a submission that it has proposed.
    fn reign(&self) -> Option<u64>;

    /// Returns the node that this node believes is the leader.
    fn leader(&self) -> Option<NodeId>;

    /// Proposes a submission for the next index. This node must be the leader.
    fn put(&mut self, submission: Arc<Submission>, cx: &mut Context<'_, Self>);

    /// Returns the commit index: all entries up to it are known to be decided. It may be lower after a
    /// restart.
    fn decided_up_to(&self) -> u64;

    /// Returns the last index up to which this node stores entries. This includes every entry that was
    /// decided and durable before a restart.
    fn held_up_to(&self) -> u64;

    /// Returns the submission at `index`, or `None` if that entry is not a submission. `index` must not
    /// exceed [`Self::held_up_to`].
    fn held(&self, index: u64) -> Option<&Arc<Submission>>;
}
