//! The messages, journal records and timers of a cluster with locks.

use anachron_node::{Answer, Property, Request, RequestId, Summary};
use anachron_vocabulary::{ClientId, Key, Value};

use crate::common::Nonce;

/// A message between nodes. `M` is the lock service's internal message type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message<M> {
    /// An internal message of the lock service.
    Among(M),
    /// A request from a worker to a lock node.
    Ask(Request),
    /// A response from a lock node to a worker.
    Told {
        /// The request ID.
        id: RequestId,
        /// The lock service's response.
        answer: Answer,
    },
    /// A worker's request to read an object from the resource.
    Read {
        /// Identifies this request.
        visit: ResourceRequest,
        /// The object.
        key: Key,
    },
    /// A worker's request to write an object to the resource.
    Write {
        /// Identifies this request.
        visit: ResourceRequest,
        /// The object.
        key: Key,
        /// The new value.
        value: Value,
        /// The response for the client.
        answer: Answer,
    },
    /// The resource's response to `Read`, with the object's current value.
    Holds {
        /// The worker's request.
        visit: ResourceRequest,
        /// The object.
        key: Key,
        /// The value.
        value: Value,
    },
    /// The resource has executed the client's request, through this worker or another.
    Done {
        /// The worker's request.
        visit: ResourceRequest,
        /// The response for the client.
        answer: Answer,
    },
    /// The resource has seen a higher fencing token, so the request had no effect.
    Rejected {
        /// The worker's request.
        visit: ResourceRequest,
    },
    /// The resource has executed a later request from the same client, so this one had no effect.
    Outdated {
        /// The worker's request.
        visit: ResourceRequest,
    },
}

impl<M> Message<M> {
    /// Summarizes the message for the trace, using `summarize_internal` for the lock service's messages.
    pub(super) fn summary(&self, summarize_internal: impl Fn(&M) -> Summary) -> Summary {
        let resource_summary = |kind, visit: &ResourceRequest| {
            let summary = Summary::new(kind).about(visit.request);
            match visit.token {
                Some(token) => summary.with("token", Value::Integer(token)),
                None => summary,
            }
        };
        match self {
            Self::Among(message) => summarize_internal(message),
            // The worker generates this request's ID, so it does not identify a client's request.
            Self::Ask(request) => Summary::new("Ask").with("asks", request.operation.name()),
            Self::Told { .. } => Summary::new("Told"),
            Self::Read { visit, .. } => resource_summary("Read", visit),
            Self::Write { visit, key, value, .. } => {
                resource_summary("Write", visit).with(Property::Value(*key), value.clone())
            }
            Self::Holds { visit, value, .. } => resource_summary("Holds", visit).with("holds", value.clone()),
            Self::Done { visit, .. } => resource_summary("Done", visit),
            Self::Rejected { visit } => resource_summary("Rejected", visit),
            Self::Outdated { visit } => resource_summary("Outdated", visit),
        }
    }
}

/// Identifies one request from a worker to the resource, made on behalf of a client.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct ResourceRequest {
    /// The client's request.
    pub request: RequestId,
    /// A nonce that distinguishes the response to this request from responses to earlier ones.
    pub name: Nonce,
    /// The fencing token, if the worker holds a lock that issues tokens.
    pub token: Option<i64>,
}

/// Formats as `Visit { .. }`, which is the type's name in traces.
impl std::fmt::Debug for ResourceRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Visit")
            .field("request", &self.request)
            .field("name", &self.name)
            .field("token", &self.token)
            .finish()
    }
}

/// A journal record. `R` is the lock service's record type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record<R> {
    /// A journal record of the lock service.
    Lock(R),
    /// The resource raised its highest fencing token for an object, and rejects lower tokens.
    Fence {
        /// The object.
        key: Key,
        /// The token.
        token: i64,
    },
    /// The resource wrote an object.
    Written {
        /// The client's request.
        request: RequestId,
        /// The object.
        key: Key,
        /// The value.
        value: Value,
        /// The response for the client.
        answer: Answer,
    },
}

/// A node's timers. `T` is the lock service's timer type.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer<T> {
    /// A lock node's timer.
    Lock(T),
    /// A worker's timer for the given client.
    Job(ClientId, JobTimer),
}

/// The kinds of timer that a worker sets for a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum JobTimer {
    /// A request to a lock node or the resource has timed out.
    Again,
    /// Retry acquiring the lock.
    Retry,
    /// Renew the lease.
    Renew,
    /// The simulated work has finished.
    Work,
    /// Resend a client's read to the resource.
    Look,
}
