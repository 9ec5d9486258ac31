//! Facts about one step of a replica: what it decided, where its state and its messages do not show that.

use anachron_vocabulary::{ClientId, NodeId, Value, VirtualDuration, VirtualTime};

use crate::{Datum, Property, RequestId};

/// A fact that a replica states with [`Context::fact`](crate::Context::fact), for the explanation of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum StepFact {
    /// The read that this step handles takes its result from the copies on these nodes.
    ReadQuorum(Vec<NodeId>),
    /// The node serves a read under its lease, which has this much time left by the node's clock.
    LeaseRead(VirtualDuration),
    /// The node asks a lock service to store this record, which grants a lock to the client.
    LockRequested(ClientId, Value),
    /// The node considers the grant with this record to have outlived its time to live.
    LockExpired(Value, VirtualDuration),
    /// The node commits a transaction after checking these of its keys for conflicts.
    Validated {
        /// Whether it checked the keys that were read.
        reads: bool,
        /// Whether it checked the keys that were written.
        writes: bool,
    },
    /// The protocol's word for [`View::term`](crate::View::term), such as `view`. State it when the node boots.
    TermName(String),
    /// [`View::term`](crate::View::term) is a ballot: its round times this number of proposers, plus its proposer's index.
    Ballots(u64),
    /// The node refuses to vote for the sender of this step's message. The text says why, as in `its log is newer`.
    VoteRefused(String),
    /// The node cannot answer a request yet. State this at the end of each step for as long as it holds.
    Waits {
        /// The request.
        request: RequestId,
        /// The nodes that have yet to do their part. Empty if the node waits for none in particular.
        nodes: Vec<NodeId>,
        /// How many of those nodes are enough.
        needed: u16,
        /// A clause that says why, such as `a majority must log the operation first`.
        reason: String,
    },
    /// The node rejects this step's message, because the message has an older term, view or ballot than the node.
    OutdatedTerm,
    /// The node cannot use the log entries in this step's message, because they do not continue its log.
    LogMismatch,
    /// The node ignores the version in this step's message, because it stores a newer one.
    OlderVersion,
    /// The run follows a script, whose steps start at these times. The simulator states this when the first node boots.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    ScriptSteps(Vec<VirtualTime>),
    /// What a script calls its clients, in order of ID. The simulator states this if the history has another name for one.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    ScriptClients(Vec<String>),
    /// The node ignores a script's command. The simulator states this, and the text says why.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    CommandIgnored(String),
}

impl StepFact {
    /// Returns the fact's name and data, as a trace file shows them.
    // Hidden because `anachron` re-exports this type, and only the writer of traces needs the method.
    pub fn into_property(self) -> (Property, Datum) {
        let pair = |value: Value, number: i64| Datum::Value([value, number.into()].into_iter().collect());
        let (name, datum) = match self {
            Self::ReadQuorum(nodes) => ("read quorum", Datum::Nodes(nodes)),
            Self::LeaseRead(left) => ("lease read", Datum::Time(VirtualTime(left.0))),
            Self::LockRequested(client, record) => ("lock requested", pair(record, client.0.into())),
            Self::LockExpired(record, ttl) => ("lock expired", pair(record, ttl.0.cast_signed())),
            Self::Validated { reads, writes } => ("validated", pair(i64::from(reads).into(), writes.into())),
            Self::TermName(name) => ("term name", Datum::Text(name)),
            Self::VoteRefused(reason) => ("vote refused", Datum::Text(reason)),
            Self::Waits { request, nodes, needed, reason } => {
                let numbers = [request.client.0.into(), request.serial.cast_signed(), needed.into()];
                let numbers = numbers.into_iter().chain(nodes.iter().map(|node| node.0.into()));
                let fields = std::iter::once(Value::from(&*reason)).chain(numbers.map(Value::Integer));
                ("waits", Datum::Value(fields.collect()))
            }
            Self::OutdatedTerm => ("outdated term", Datum::Flag(true)),
            Self::LogMismatch => ("log mismatch", Datum::Flag(true)),
            Self::OlderVersion => ("older version", Datum::Flag(true)),
            Self::CommandIgnored(reason) => ("command ignored", Datum::Text(reason)),
            Self::ScriptSteps(starts) => (
                "script steps",
                Datum::Value(starts.iter().map(|at| Value::Integer(at.0.cast_signed())).collect()),
            ),
            Self::ScriptClients(names) => {
                ("script clients", Datum::Value(names.iter().map(|name| Value::from(&**name)).collect()))
            }
            Self::Ballots(proposers) => ("ballots", Datum::Number(proposers)),
        };
        (name.into(), datum)
    }
}
