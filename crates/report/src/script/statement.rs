//! What the account of a step can say.
//!
//! A statement that something happened borrows the inputs, messages, operations or reported state that prove it. The few cases without
//! any say that the step's part of the trace lacks something. Only `wording` turns statements into text:
//!
//! ```text
//! Statement::InFlight(messages)                     in flight to n2 and n3
//! Act { input, action: Action::Logs(entries) }      n2 logs X=5
//! ```
//!
//! An *input* is a [`Step`] of the trace, in which one node handles one message, timer or fault. A *step* is a line of the script.

use anachron_history::Record;
use anachron_node::{Clock, Datum, Holder, Property};
use anachron_vocabulary::{NodeId, Reply};

use crate::trace_index::{FaultSpan, Message, Step};

/// A clause or a line of the account.
pub(super) enum Statement<'a> {
    /// The operation of an earlier step has ended.
    Ended(&'a Record),
    /// These messages of earlier steps were delivered or lost.
    Released(Vec<&'a Message<'a>>),
    /// These messages are copies of others in flight.
    Copied(Vec<&'a Message<'a>>),
    /// A pending sync has completed in this input.
    Synced(&'a Step<'a>),
    /// Each of these inputs has written a record in a step that holds back syncs.
    Unsynced(Vec<&'a Step<'a>>),
    InFlight(Vec<&'a Message<'a>>),
    /// These messages were lost on cut links, and their receivers have taken no part in the step.
    CutOff(Vec<&'a Message<'a>>),
    /// These messages have not arrived, although their receivers may have got others.
    Missing(Vec<&'a Message<'a>>),
    FaultBegins(&'a FaultSpan<'a>),
    /// A fault has ended in this input.
    FaultEnds(&'a Step<'a>),
    /// A node has reported these new members.
    Members(&'a Datum),
    /// Nodes have given the same answer to a candidate. There is at least one.
    Votes {
        answers: Vec<Answer<'a>>,
        /// The input in which the candidate stood for election, and so answered itself.
        candidacy: Option<&'a Step<'a>>,
        reports: Vec<Act<'a>>,
    },
}

/// What a node has done, with the input after which the trace shows it. That input also says which node it is.
pub(super) struct Act<'a> {
    pub(super) input: &'a Step<'a>,
    pub(super) action: Action<'a>,
}

pub(super) enum Action<'a> {
    Crashes,
    Restarts,
    Pauses,
    Resumes,
    /// The node did not lead in its present term before the step.
    Leads,
    StepsDown,
    Both(Box<[Self; 2]>),
    Stores(Property, &'a Datum),
    /// These entries with clients' updates have left the node's log.
    Discards(Vec<&'a Datum>),
    Logs(Vec<&'a Datum>),
    Accepts(Vec<&'a Datum>),
    Commits,
    /// The node's promise carries these accepted entries.
    Reports(Vec<&'a Datum>),
    /// The node has announced this view.
    JoinsViewChange(&'a Datum),
    SendsLog(&'a Message<'a>),
    FindsLeaseExpired,
    GrantsLease,
    GetsLease(&'a Holder),
    /// The node has written this note, which starts with a verb.
    Notes(&'a str),
}

/// What has become of the operation that a step calls or retries.
pub(super) enum Attempt<'a> {
    NothingToRetry,
    Succeeded { server: NodeId, reply: &'a Reply },
    Refused { response: &'a Message<'a>, reason: &'a str },
    Open { request: &'a Message<'a>, obstacle: Obstacle<'a> },
}

/// Why a request has no result.
pub(super) enum Obstacle<'a> {
    /// The receiver is down or paused since this input.
    Outage(&'a Step<'a>),
    /// The request was lost on a cut link.
    Partition,
    /// This response is still in flight, was lost, or has arrived without a result.
    Response(&'a Message<'a>),
    /// A node has stated what the request waits for.
    Stated(Wait<'a>),
    /// No node has stated a reason.
    Unknown,
}

/// The fields of a [`StepFact::Waits`](anachron_node::StepFact::Waits), with the input in which the node has stated it.
pub(super) struct Wait<'a> {
    pub(super) input: &'a Step<'a>,
    pub(super) nodes: Vec<NodeId>,
    pub(super) needed: usize,
    pub(super) reason: String,
}

/// Where an operation's update is after a step.
pub(super) struct Spread<'a> {
    /// The timestamp or version vector that the operation got.
    pub(super) version: Option<&'a Clock>,
    /// The nodes at each stage, or `None` if the operation updates nothing.
    pub(super) holders: Option<Vec<Holders<'a>>>,
}

/// The nodes that have come equally far with an update.
pub(super) struct Holders<'a> {
    pub(super) stage: Stage,
    /// The last input of each.
    pub(super) inputs: Vec<&'a Step<'a>>,
}

/// How far a node has come with an update.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// The node has accepted it as a proposal, and does not know it to be chosen.
    Accepted,
    /// It is in the node's log, but the node's copy does not show it.
    Logged,
    /// It is one of several concurrent versions in the node's copy.
    Sibling,
    Stored,
}

/// Why a promotion or a timeout has not made its node the leader.
pub(super) enum ElectionFailure<'a> {
    /// The node is down or paused since this input.
    Outage(&'a Step<'a>),
    /// The node led before the step, and still does after this input.
    AlreadyLeads(&'a Step<'a>),
    ManualFailover,
    /// The node has stated this reason for ignoring the command.
    Ignored(String),
    NoTimer,
    /// This message takes a log to another node, which is the primary of the view.
    OtherPrimary {
        log: &'a Message<'a>,
        view: &'a Datum,
    },
    FewVotes {
        phase: Phase,
        requests: Vec<&'a Message<'a>>,
        grants: Vec<Answer<'a>>,
    },
    Unknown,
}

/// What a candidate asks for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    PreVote,
    Vote,
    Promise,
}

/// A node's answer to a candidate.
#[derive(Clone)]
pub(super) struct Answer<'a> {
    pub(super) candidate: NodeId,
    pub(super) voter: NodeId,
    pub(super) phase: Phase,
    pub(super) decision: Decision<'a>,
    /// The response or, if the node has stated a reason, the request.
    pub(super) message: &'a Message<'a>,
}

#[derive(Clone, PartialEq)]
pub(super) enum Decision<'a> {
    /// The term or ballot that the answer is for.
    Granted(Option<&'a Datum>),
    /// The reason, if the node has stated one.
    Refused(Option<String>),
}

/// A message that has not had the effect for which it was sent.
pub(super) struct Rejection<'a> {
    pub(super) message: &'a Message<'a>,
    pub(super) receiver: NodeId,
    pub(super) reason: RejectionReason<'a>,
}

/// The reason that a receiver has stated, with the part of its state that the reason is about.
pub(super) enum RejectionReason<'a> {
    /// The message's term or ballot is older than the receiver's own.
    Outdated {
        term: &'a Datum,
        own: Datum,
    },
    /// The entries do not continue the receiver's log.
    Mismatched {
        /// The index of the entry before them.
        previous: u64,
        /// The terms of that entry at the receiver and the sender, unless the receiver lacks it.
        terms: Option<[u64; 2]>,
        response: Option<&'a Message<'a>>,
    },
    Superseded {
        property: Property,
        offered: &'a Datum,
        stored: &'a Datum,
    },
}
