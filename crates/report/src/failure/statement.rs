//! What the explanation of a failure can say, besides describing a step.
//!
//! Each statement borrows the steps, messages or reported state that prove it, and `wording` takes its names, times and counts from
//! those. The derivation therefore cannot say anything for which it has found no events.

use anachron_history::Record;
use anachron_node::Datum;
use anachron_vocabulary::{ClientId, Key, NodeId, Value, VirtualTime};

use crate::trace_index::{Message, Step};

/// A part of a node's state after a step.
#[derive(Clone, Copy)]
pub(super) struct Held<'a> {
    pub(super) node: NodeId,
    pub(super) step: &'a Step<'a>,
    pub(super) datum: Option<&'a Datum>,
}

/// A sentence above the events, which states the evidence.
pub(super) enum Statement<'a> {
    /// Two nodes have committed different commands at this index, and at no lower one.
    ConflictingEntries(u64, [Held<'a>; 2]),
    /// The check of convergence found these values.
    FinalValues(Key, [(NodeId, Option<&'a Value>); 2]),
    /// Two nodes differ although they have the same commit index.
    Difference {
        /// The key whose values differ, unless only the digests do.
        key: Option<Key>,
        copies: [Held<'a>; 2],
        /// A step with the last commit index at which they agreed.
        agreement: Option<&'a Step<'a>>,
    },
    /// The changes of this step broke a promise.
    BrokenPromise(&'a Step<'a>),
    /// This step wrote the last entry of its node's log, and another log is longer.
    ShortLog { last_index: u64, written: &'a Step<'a> },
    /// The network dropped some of the messages that the nodes exchanged in a period.
    Losses { exchanged: Vec<&'a Message<'a>>, period: [VirtualTime; 2] },
    /// A node program stopped serving its clients.
    Unserved(Unserved<'a>),
    /// The full trace starts only at this time.
    Untraced(VirtualTime),
}

/// An addition to the description of a step, which is the rest of its proof.
#[derive(Clone)]
pub(super) enum Remark<'a> {
    MakesPromise,
    BreaksPromise,
    /// The crash occurred within the node's previous step.
    Interrupts,
    NoReaction,
    /// This message left before the step's records were synced.
    UnsyncedSend(&'a Message<'a>),
    /// The step committed this entry, whose operation may also have had an earlier index.
    Update {
        index: u64,
        entry: &'a Datum,
        earlier_index: Option<u64>,
    },
    /// No later step of the node applies an update.
    LastProgress,
    /// These later steps are like this one.
    Recurs(Vec<&'a Step<'a>>),
}

/// A line among the events that does not describe a whole step.
pub(super) enum Circumstance<'a> {
    /// The full trace starts with this report of a node's state.
    TraceStarts(&'a Step<'a>),
    /// So many requests for a vote were lost that their sender cannot have a majority. `requests` is not empty.
    NoMajority { requests: Vec<&'a Message<'a>>, lost: Vec<&'a Message<'a>> },
    /// A lock was never released after its grant, and these attempts to acquire it did not succeed.
    HeldLock { key: Key, holder: ClientId, grant: &'a Step<'a>, attempts: Vec<&'a Record> },
    /// A node program read this message.
    Arrival(&'a Message<'a>),
    /// A node program read a request, and responded with an error or not at all.
    FailedRequest { request: &'a Message<'a>, error: Option<&'a Message<'a>> },
    /// This response was the last before the failed requests.
    LastResponse(&'a Message<'a>, Unserved<'a>),
}

/// The requests that a node program has received, split where its service ended.
#[derive(Clone)]
pub(super) struct Unserved<'a> {
    pub(super) node: NodeId,
    pub(super) earlier: Vec<&'a Message<'a>>,
    pub(super) failed: Vec<&'a Message<'a>>,
    /// Whether the failed requests got no response, as opposed to no successful one.
    pub(super) is_silent: bool,
    /// Whether the node sent the response to the last of the earlier requests, and no such response after it.
    pub(super) has_stopped: bool,
}

impl Circumstance<'_> {
    pub(super) fn time(&self) -> VirtualTime {
        match self {
            Self::TraceStarts(step) | Self::HeldLock { grant: step, .. } => step.at,
            Self::NoMajority { requests, .. } => requests[0].sent,
            Self::Arrival(message) | Self::FailedRequest { request: message, .. } => message.ended(),
            Self::LastResponse(response, _) => response.sent,
        }
    }
}
