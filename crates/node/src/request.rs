//! Client requests and the responses to them.

use std::fmt;

use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Reply, struct_codec};

use crate::names::format_operation;

/// Identifies a client's request. A retry may reuse the ID, so that a session can deduplicate it, or use a
/// new one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RequestId {
    /// The client.
    pub client: ClientId,
    /// The client's sequence number for the request, starting at 1.
    pub serial: u64,
}

/// `ClientId(0)#1`, which [`Names::readable`](crate::Names::readable) turns into `A's 1st request`.
impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}#{}", self.client, self.serial)
    }
}

/// A client's request, as received by a node.
#[derive(Clone, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Request {
    /// The request ID, which the response must include.
    pub id: RequestId,
    /// The object.
    pub key: Key,
    /// The operation to execute.
    pub operation: Operation,
}

/// `write Key(0)=5 (ClientId(0)#1)`, which [`Names::readable`](crate::Names::readable) turns into
/// `write x=5 (A's 1st request)`.
impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, key, operation } = self;
        write!(f, "{} ({id:?})", format_operation(&format!("{key:?}"), operation))
    }
}

struct_codec!(RequestId { client, serial });
struct_codec!(Request { id, key, operation });

/// A node's response to a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Answer {
    /// The operation took effect, with this result.
    Ok(Reply),
    /// *This request* has had no effect and never will. The client may retry here or at another node.
    Refused(Refusal),
    /// The node cannot determine whether the operation will take effect. A client must not treat this as a
    /// rejection.
    Unknown,
}

/// The reason a request was rejected. Every rejection is definite: the request has no effect, now or later.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Refusal {
    /// Only the leader serves this request.
    NotLeader {
        /// The leader, if this node knows of one.
        leader: Option<NodeId>,
    },
    /// The client tried to acquire a lock that another client holds, or to release one that it does not hold.
    LockState,
    /// Too few replicas are reachable, and the request has not been sent to any of them.
    NoQuorum,
    /// The strategy does not support the operation, such as an append to a read/write register.
    Unsupported,
    /// Another transaction has modified an object that this transaction reads or writes. The client can retry
    /// with a new snapshot.
    Conflict,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader { leader: Some(leader) } => write!(f, "not the leader, try {leader}"),
            Self::NotLeader { leader: None } => f.write_str("not the leader"),
            Self::LockState => f.write_str("the lock's state does not permit this operation"),
            Self::NoQuorum => f.write_str("no quorum is reachable"),
            Self::Unsupported => f.write_str("operation not supported by this strategy"),
            Self::Conflict => f.write_str("conflict with another transaction"),
        }
    }
}
