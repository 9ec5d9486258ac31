//! Structured descriptions of nodes and messages. A *fact* is a [`Property`] with a [`Datum`] as its value.

use std::fmt::{self, Write as _};

use anachron_vocabulary::{ClientId, Key, NodeId, Value, VirtualTime};

use crate::{Names, Naming, Request, RequestId};

/// The key of a fact about a node or a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Property {
    /// An object's stored value, with its timestamp if it has one: [`Datum::Value`] or [`Datum::Versions`].
    Value(Key),
    /// The holder of a lock, as known to this node: [`Datum::Holder`].
    Holder(Key),
    /// A lock service's own record of a granted lock.
    Grant(Key),
    /// The node's logical clock.
    Clock,
    /// The node's version vector: [`Datum::Clock`] with the number of writes seen from each writer.
    Vector,
    /// The term, epoch, view or ballot of a message.
    Term,
    /// The commit index in a message.
    Committed,
    /// The leader's match index for a node: the last entry known to be durably replicated there.
    Matched(NodeId),
    /// The highest fencing token that a resource has seen for an object.
    Fence(Key),
    /// The node's vote in the current term.
    VotedFor,
    /// The leader, as known to this node.
    Follows,
    /// The highest ballot that the node has promised.
    Promised,
    /// The proposal that the node has accepted for a slot.
    Accepted(u64),
    /// The expiry time of the node's lease, by its local clock.
    Lease,
    /// The in-sync replicas, which store all committed writes.
    InSync,
    /// The members of the cluster, or of a chain in chain order.
    Members,
    /// The log entry at an index. Set by [`State::log`](crate::State::log).
    Entry(u64),
    /// A strategy-specific property.
    Own(&'static str),
}

impl Property {
    /// The index of the first log entry that a leader's replication delay holds back.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub const FIRST_DELAYED_ENTRY: Self = Self::Own("first delayed entry");

    /// Returns the property's key in JSON traces, such as `x`, `voted for` or `entry 7`. The keys are stable;
    /// use [`label`](Self::label) for display.
    pub fn format(&self, names: &dyn Naming) -> String {
        match self {
            Self::Value(key) => names.key(*key).into_owned(),
            Self::Holder(key) => format!("holder of {}", names.key(*key)),
            Self::Grant(key) => format!("grant of {}", names.key(*key)),
            Self::Accepted(slot) => format!("accepted in slot {slot}"),
            Self::Matched(node) => format!("{} has up to", names.node(*node)),
            Self::Fence(key) => format!("greatest token for {}", names.key(*key)),
            Self::Entry(index) => format!("entry {index}"),
            other => other.name().to_owned(),
        }
    }

    /// Returns the text to display for this property, such as `match index of n2`.
    ///
    /// Unlike the JSON key that [`format`](Self::format) returns, this text may change between releases.
    pub fn label(&self, names: &dyn Naming) -> String {
        match self {
            Self::Matched(node) => format!("match index of {}", names.node(*node)),
            Self::Fence(key) => format!("highest token for {}", names.key(*key)),
            Self::Follows => "leader".to_owned(),
            Self::Own("place") => "index".to_owned(),
            Self::Own("decided places") => "decided up to".to_owned(),
            Self::Own("agree up to") => "logs match up to".to_owned(),
            Self::Own("updates held back") => "buffered updates".to_owned(),
            Self::Own("asks") => "request".to_owned(),
            Self::Own("holds") => "stored value".to_owned(),
            other => other.format(names),
        }
    }

    /// Returns the property's name without its argument, such as `value`, `voted for` or `entry`. For a
    /// strategy-specific property, this is the name that the strategy chose.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Value(_) => "value",
            Self::Holder(_) => "holder",
            Self::Grant(_) => "grant",
            Self::Clock => "clock",
            Self::Vector => "vector",
            Self::Term => "term",
            Self::Committed => "committed",
            Self::Matched(_) => "matched",
            Self::Fence(_) => "fence",
            Self::VotedFor => "voted for",
            Self::Follows => "follows",
            Self::Promised => "promised",
            Self::Accepted(_) => "accepted",
            Self::Lease => "lease",
            Self::InSync => "in sync",
            Self::Members => "members",
            Self::Entry(_) => "entry",
            Self::Own(name) => name,
        }
    }
}

impl From<&'static str> for Property {
    fn from(name: &'static str) -> Self {
        Self::Own(name)
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.format(&Names::default()))
    }
}

/// The value of a [`Property`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Datum {
    /// A count or an index.
    Number(u64),
    /// A boolean.
    Flag(bool),
    /// A time on the node's local clock.
    Time(VirtualTime),
    /// One node.
    Node(NodeId),
    /// A list of nodes, whose order may be significant.
    Nodes(Vec<NodeId>),
    /// A value written by a client.
    Value(Value),
    /// A timestamp, ballot or version vector.
    Clock(Clock),
    /// An object's versions. If there are several, they are siblings.
    Versions(Vec<Version>),
    /// A log entry.
    Entry(Box<Entry>),
    /// The holder of a lock.
    Holder(Holder),
    /// Free-form text.
    Text(String),
}

/// A timestamp, ballot or version vector.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Clock {
    /// A Lamport timestamp.
    Stamp {
        /// The counter, which is zero before any write.
        counter: u64,
        /// The node that issued the timestamp.
        node: NodeId,
    },
    /// A ballot number.
    Ballot {
        /// The round.
        round: u64,
        /// The proposer.
        node: NodeId,
    },
    /// A wall-clock or hybrid logical timestamp.
    Wall {
        /// The wall-clock reading.
        nanoseconds: i64,
        /// A logical counter that orders timestamps with the same reading.
        counter: u64,
        /// The node that issued the timestamp.
        node: NodeId,
    },
    /// A version vector: the number of writes seen from each writer. A missing writer counts as zero.
    Vector(Vec<(Writer, u64)>),
    /// A dotted version vector.
    Dotted {
        /// The write's ID: its writer and that writer's sequence number.
        dot: (Writer, u64),
        /// The causal context: the writes that the client had seen.
        past: Vec<(Writer, u64)>,
    },
}

/// The key of an entry in a version vector.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Writer {
    /// A node and, if it has lost its original disk, an ID for its current disk. The node's write counter
    /// restarts with each new disk.
    Node(NodeId, Option<u64>),
    /// A client.
    Client(ClientId),
}

/// One version of an object.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Version {
    /// The value, or `None` for a tombstone.
    pub value: Option<Value>,
    /// The timestamp of the write.
    pub clock: Clock,
}

/// A log entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Entry {
    /// The term, view or epoch in which the entry was proposed, or zero if the log does not record it.
    pub term: u64,
    /// The entry's command.
    pub command: Command,
}

/// The command in a log entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Command {
    /// A client's request.
    Request(Request),
    /// A client's request, of which only the ID is known.
    Named(RequestId),
    /// A description of a strategy-specific command, such as `no-op` or `members n1 n2`.
    Own(String),
}

impl Command {
    /// Returns the request ID if this is a client's request.
    pub fn request(&self) -> Option<RequestId> {
        match self {
            Self::Request(request) => Some(request.id),
            Self::Named(request) => Some(*request),
            Self::Own(_) => None,
        }
    }
}

/// The holder of a lock.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Holder {
    /// The client.
    pub client: ClientId,
    /// The fencing token, if there is one.
    pub token: Option<i64>,
    /// The expiry time, by the local clock of the reporting node.
    pub until: Option<VirtualTime>,
}

impl Datum {
    /// Creates a log entry for a client's request.
    pub fn request(term: u64, request: &Request) -> Self {
        Self::Entry(Box::new(Entry { term, command: Command::Request(request.clone()) }))
    }

    /// Creates a log entry for a client's request from its ID.
    pub fn request_id(term: u64, request: RequestId) -> Self {
        Self::Entry(Box::new(Entry { term, command: Command::Named(request) }))
    }

    /// Creates a log entry for a strategy-specific command.
    pub fn custom(term: u64, description: impl Into<String>) -> Self {
        Self::Entry(Box::new(Entry { term, command: Command::Own(description.into()) }))
    }

    /// Returns the stored values that this datum contains: one, several for siblings, or none for a tombstone
    /// or any other kind of datum.
    pub fn values(&self) -> Vec<&Value> {
        match self {
            Self::Value(value) => vec![value],
            Self::Versions(versions) => {
                versions.iter().filter_map(|version| version.value.as_ref()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Formats the datum, for example as `5`, `n2`, `3 at [3,1]` or `write x=5 (A's 1st request), term 2`.
    pub fn format(&self, names: &dyn Naming) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Flag(flag) => (if *flag { "yes" } else { "no" }).to_owned(),
            Self::Time(time) => time.to_string(),
            Self::Node(node) => names.node(*node).into_owned(),
            Self::Nodes(nodes) => join_with(nodes, " ", |node| names.node(*node).into_owned()),
            Self::Value(value) => value.to_string(),
            Self::Clock(clock) => clock.format(names),
            Self::Versions(versions) => {
                let format_version = |Version { value, clock }: &Version| {
                    let value = value.as_ref().map_or_else(|| "deleted".to_owned(), Value::to_string);
                    format!("{value} at {}", clock.format(names))
                };
                match &**versions {
                    [] => "nothing".to_owned(),
                    [version] => format_version(version),
                    siblings => format!("{{{}}}", join_with(siblings, ", ", format_version)),
                }
            }
            Self::Entry(entry) => {
                let command = match &entry.command {
                    Command::Request(Request { id, key, operation }) => {
                        format!("{} ({})", names.operation(*key, operation), names.request(*id))
                    }
                    Command::Named(request) => names.request(*request),
                    Command::Own(description) => description.clone(),
                };
                if entry.term == 0 { command } else { format!("{command}, term {}", entry.term) }
            }
            Self::Holder(Holder { client, token, until }) => {
                let mut text = names.client(*client).into_owned();
                if let Some(token) = token {
                    write!(text, ", token {token}").expect("writing to a string cannot fail");
                }
                if let Some(until) = until {
                    write!(text, ", until {until}").expect("writing to a string cannot fail");
                }
                text
            }
            Self::Text(text) => text.clone(),
        }
    }
}

impl Clock {
    /// Formats the timestamp, for example as `5@n1`, `12.5 ms@n1`, `[3,1]` or `n1:2 after [1]`.
    pub fn format(&self, names: &dyn Naming) -> String {
        let format_writer = |writer: &Writer| match writer {
            Writer::Node(node, None) => names.node(*node).into_owned(),
            Writer::Node(node, Some(disk)) => format!("{}~{:04x}", names.node(*node), disk & 0xFFFF),
            Writer::Client(client) => names.client(*client).into_owned(),
        };
        let format_dot = |(writer, count): &(Writer, u64)| format!("{}:{count}", format_writer(writer));
        let format_vector = |entries: &[(Writer, u64)]| match dense_vector(entries, names.nodes()) {
            Some(counts) => format!("[{}]", join_with(&counts, ",", u64::to_string)),
            None => format!("[{}]", join_with(entries, ",", format_dot)),
        };
        match self {
            Self::Stamp { counter: 0, .. } => "0".to_owned(),
            Self::Stamp { counter, node } => format!("{counter}@{}", names.node(*node)),
            Self::Ballot { round, node } => format!("{round}.{}", names.node(*node)),
            Self::Wall { nanoseconds, counter, node } => {
                let sign = if *nanoseconds < 0 { "-" } else { "" };
                let time = VirtualTime(nanoseconds.unsigned_abs());
                let counter = if *counter > 0 { format!("+{counter}") } else { String::new() };
                format!("{sign}{time}{counter}@{}", names.node(*node))
            }
            Self::Vector(entries) => format_vector(entries),
            Self::Dotted { dot, past } => format!("{} after {}", format_dot(dot), format_vector(past)),
        }
    }
}

/// Converts a version vector to a dense array indexed by node ID, padded to at least `nodes` entries. Returns
/// `None` if any writer is a client or a node with a replaced disk. The entries must be sorted by writer.
fn dense_vector(entries: &[(Writer, u64)], nodes: usize) -> Option<Vec<u64>> {
    let mut counts = Vec::new();
    for (writer, count) in entries {
        let Writer::Node(node, None) = writer else { return None };
        counts.resize(node.index().max(counts.len()), 0);
        counts.push(*count);
    }
    counts.resize(nodes.max(counts.len()), 0);
    Some(counts)
}

fn join_with<T>(items: &[T], separator: &str, format: impl Fn(&T) -> String) -> String {
    items.iter().map(format).collect::<Vec<_>>().join(separator)
}

impl fmt::Display for Datum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.format(&Names::default()))
    }
}

impl From<u64> for Datum {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<usize> for Datum {
    fn from(number: usize) -> Self {
        Self::Number(number as u64)
    }
}

impl From<bool> for Datum {
    fn from(flag: bool) -> Self {
        Self::Flag(flag)
    }
}

impl From<VirtualTime> for Datum {
    fn from(time: VirtualTime) -> Self {
        Self::Time(time)
    }
}

impl From<NodeId> for Datum {
    fn from(node: NodeId) -> Self {
        Self::Node(node)
    }
}

impl From<Vec<NodeId>> for Datum {
    fn from(nodes: Vec<NodeId>) -> Self {
        Self::Nodes(nodes)
    }
}

impl From<Value> for Datum {
    fn from(value: Value) -> Self {
        Self::Value(value)
    }
}

impl From<Clock> for Datum {
    fn from(clock: Clock) -> Self {
        Self::Clock(clock)
    }
}

impl From<Holder> for Datum {
    fn from(holder: Holder) -> Self {
        Self::Holder(holder)
    }
}

impl From<String> for Datum {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<&str> for Datum {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_independent_of_json_keys() {
        let names = Names::new(["x"], ["A"]);
        let matched = Property::Matched(NodeId(1));
        assert_eq!(matched.label(&names), "match index of n2");
        assert_eq!(matched.format(&names), "n2 has up to");
        assert_eq!(Property::Value(Key(0)).label(&names), "x");
    }

    #[test]
    fn formats_versions_with_their_timestamps() {
        let node = |node| Writer::Node(NodeId(node), None);
        let version = |value: i64, counts: Vec<(Writer, u64)>| Version {
            value: Some(value.into()),
            clock: Clock::Vector(counts),
        };
        let siblings = Datum::Versions(vec![
            version(3, vec![(node(0), 3), (node(1), 1)]),
            version(2, vec![(node(2), 2)]),
        ]);
        assert_eq!(siblings.to_string(), "{3 at [3,1], 2 at [0,0,2]}");
        let client = version(1, vec![(Writer::Client(ClientId(0)), 1)]);
        let deleted = Version { value: None, clock: Clock::Stamp { counter: 4, node: NodeId(1) } };
        let names = Names::new(["x"], ["A"]);
        assert_eq!(Datum::Versions(vec![client]).format(&names), "1 at [A:1]");
        assert_eq!(Datum::Versions(vec![deleted]).format(&names), "deleted at 4@n2");
    }
}
