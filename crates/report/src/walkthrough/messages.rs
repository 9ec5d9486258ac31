//! Selects and labels the messages that a walkthrough draws.
//!
//! These are the messages between clients and nodes, the first message that replicates each operation on each
//! link, and the messages that led to a response or to a new leader. All others are background traffic.

use anachron_history::Record;
use anachron_node::{Datum, Property};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, MessageId};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use super::node_state::NO_REQUEST;
use super::phrases::Phrases;
use crate::trace_index::{Delivery, Message};
use crate::trace_index::{TraceIndex, grants_vote, virtual_time};

/// A message that the walkthrough draws.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DrawnMessage {
    /// The message's ID.
    pub message: MessageId,
    /// A short label, such as `write 10` or `vote?`.
    pub text: String,
}

/// A drawn message, with the data needed to assign it to steps.
pub(super) struct VisibleMessage {
    pub(super) drawn: DrawnMessage,
    pub(super) sent: VirtualTime,
    /// The time of its arrival or loss, or `VirtualTime::MAX` if it is still in flight at the end.
    pub(super) ended: VirtualTime,
    /// The operations that it belongs to.
    pub(super) operations: Vec<OperationId>,
    /// The election that it belongs to, as an index into `TraceIndex::leaders`.
    pub(super) election: Option<usize>,
}

/// Why a message is drawn.
#[derive(Default)]
struct Reason {
    operations: SortedSet<OperationId>,
    election: Option<usize>,
    /// The label, if the message is part of an election.
    text: &'static str,
}

/// Returns the messages to draw, including those whose indices in `trace.messages.all` are in `extra`.
pub(super) fn select_messages(
    trace: &TraceIndex<'_>,
    phrases: &Phrases<'_>,
    extra: &[usize],
) -> Vec<VisibleMessage> {
    let all = &trace.messages.all;
    let mut reasons: SortedMap<usize, Reason> = SortedMap::new();
    for &index in extra.iter().filter(|&&index| all[index].sent <= trace.until) {
        reasons.entry(index).or_default();
    }
    let mut replicated = SortedSet::new();
    for (index, message) in all.iter().enumerate().filter(|(_, message)| message.sent <= trace.until) {
        let covered: Vec<OperationId> =
            message.operations.iter().copied().filter(|id| trace.operations.contains(id)).collect();
        match (message.from, message.to) {
            _ if covered.is_empty() => continue,
            (Endpoint::Node(node), Endpoint::Client(_)) if message.is_result() => {
                // Include the messages that led to this result.
                let chain = trace.chain(node, message.step);
                for earlier in chain.into_iter().flat_map(|index| trace.quorum_messages(index)) {
                    reasons.entry(earlier).or_default().operations.extend(covered.iter().copied());
                }
            }
            (Endpoint::Node(from), Endpoint::Node(to))
                if !message.carries_data() || !replicated.insert((from, to, covered.clone())) =>
            {
                continue;
            }
            _ => {}
        }
        reasons.entry(index).or_default().operations.extend(covered);
    }
    for (election, leader) in trace.leaders.iter().enumerate() {
        let mut add_to_election = |index: usize, text| {
            let reason: &mut Reason = reasons.entry(index).or_default();
            (reason.election, reason.text) = (Some(election), text);
        };
        for vote in trace.votes(leader) {
            add_to_election(vote, "yes");
            let Message { from: Endpoint::Node(voter), step, .. } = all[vote] else { continue };
            let Some(request) = trace.cause(voter, step) else { continue };
            // Include the entire broadcast, even the requests that received no response.
            for (index, message) in all.iter().enumerate() {
                if message.step == all[request].step && message.summary.kind == all[request].summary.kind {
                    add_to_election(index, "vote?");
                }
            }
        }
    }
    let visible = reasons.iter().map(|(&index, reason)| {
        let message = &all[index];
        let text = if reason.text.is_empty() || grants_vote(message) == Some(false) {
            label(trace, phrases, message)
        } else {
            reason.text.to_owned()
        };
        let ended = match message.delivery {
            Delivery::Delivered { at, .. } | Delivery::Lost { at, .. } => at,
            Delivery::InFlight => VirtualTime::MAX,
        };
        VisibleMessage {
            drawn: DrawnMessage { message: message.id, text },
            sent: message.sent,
            ended,
            operations: reason.operations.iter().copied().collect(),
            election: reason.election,
        }
    });
    visible.collect()
}

fn label(trace: &TraceIndex<'_>, phrases: &Phrases<'_>, message: &Message<'_>) -> String {
    let carried = || message.summary.carries.iter().map(|(_, datum)| datum);
    let record = message.operations.last().and_then(|id| trace.history.records.get(id.index()));
    match (message.from, record) {
        (Endpoint::Client(_), Some(_)) if message.summary.kind == "snapshot" => {
            return "snapshot?".to_owned();
        }
        (Endpoint::Client(_), Some(record)) => return phrases.request_label(record),
        (Endpoint::Client(_), None) => return "request".to_owned(),
        _ => {}
    }
    if let Endpoint::Client(_) = message.to {
        // The history's result applies only to the response that the client accepted.
        let is_accepted =
            |record: &Record| record.end.is_some_and(|end| message.arrived() == Some(virtual_time(end.0)));
        let carried_value = || {
            let value = carried().find_map(|datum| Some(phrases.value(datum.values().first()?)));
            value.unwrap_or_else(|| "response".to_owned())
        };
        return match record.map(|record| (&record.operation, &record.outcome)) {
            _ if message.summary.kind == "unknown" => "outcome unknown".to_owned(),
            _ if !message.is_result() => "rejected".to_owned(),
            // The response to a request for a snapshot holds its version, followed by the values.
            Some((Operation::Transaction(_), _)) => match carried().find_map(|datum| datum.values().pop()) {
                Some(Value::List(snapshot)) if snapshot.len() > 1 => {
                    let values: Vec<String> =
                        snapshot[1..].iter().map(|value| phrases.value(value)).collect();
                    phrases.shorten(&format!("snapshot: {}", values.join(", ")))
                }
                _ => "committed".to_owned(),
            },
            Some((_, Outcome::Ok(Reply::Value(_) | Reply::Answer(_))))
                if !record.is_some_and(is_accepted) =>
            {
                carried_value()
            }
            Some((_, Outcome::Ok(Reply::Value(value)))) => phrases.value(value),
            Some((_, Outcome::Ok(Reply::Answer(result)))) => (if *result { "yes" } else { "no" }).to_owned(),
            Some((Operation::Read, _)) => carried_value(),
            _ => "ok".to_owned(),
        };
    }
    if let Some(granted) = grants_vote(message) {
        return (if granted { "yes" } else { "no" }).to_owned();
    }
    if message.summary.kind == "Rejected" {
        return "rejected".to_owned();
    }
    let token = message
        .summary
        .carries
        .iter()
        .find(|(property, _)| matches!(property, Property::Own("token") | Property::Fence(_)));
    if let Some((_, token)) = token {
        return phrases.shorten(&format!("{}, token {token}", message.summary.kind.to_lowercase()));
    }
    if let Some(entry) = carried().rfind(|datum| matches!(datum, Datum::Entry(_))) {
        let label = phrases.entry_label(entry, &trace.requests);
        // A client's compare-and-set shows its values, so a bare `cas` is an internal request.
        return if label == NO_REQUEST || label == "cas" { "entry".to_owned() } else { label };
    }
    if let Some((property, datum)) =
        message.summary.carries.iter().find(|(_, datum)| !datum.values().is_empty())
    {
        let text = |value| match property {
            Property::Value(key) if key.index() < trace.history.keys.len() => {
                phrases.keyed_value(*key, value)
            }
            _ => phrases.value(value),
        };
        let values: Vec<String> = datum.values().into_iter().map(text).collect();
        return values.join(" | ");
    }
    control_label(trace, message, carried().any(is_tombstone)).to_owned()
}

fn is_tombstone(datum: &Datum) -> bool {
    matches!(datum, Datum::Versions(versions) if versions.iter().any(|version| version.value.is_none()))
}

/// Returns the label of a message between nodes that carries no value.
fn control_label(trace: &TraceIndex<'_>, message: &Message<'_>, has_tombstone: bool) -> &'static str {
    let is_response = |sender| {
        trace.cause(sender, message.step).is_some_and(|cause| trace.messages.all[cause].from == message.to)
    };
    match &*message.summary.kind {
        "Purge" => "purge",
        _ if has_tombstone => "tombstone",
        "Heartbeat" => "heartbeat",
        "RequestPreVote" | "PreVoteRequest" => "pre-vote?",
        "RequestVote" | "RequestVoteInTransfer" | "VoteRequest" => "vote?",
        "Prepare" => "prepare",
        "Promise" => "promise",
        "Configure" => "configure",
        "Fenced" => "fenced",
        "Commit" | "Stable" => "commit",
        "StartViewChange" | "DoViewChange" => "view change",
        "ReadIndex" => "commit index?",
        "ReadIndexReply" => "commit index",
        "VersionQuery" => "version?",
        "Version" => "version",
        "Query" => "query",
        "Read" => "read",
        // These are the type names of the messages between a worker and a lock service. They cannot be
        // renamed, because they are part of a run's fingerprint.
        "Ask" => "request",
        "Told" => "response",
        // Only a successful reply carries an index in addition to its term.
        "AppendReply" if message.summary.carries.len() == 1 => "rejected",
        "Lacking" => "rejected",
        _ if message.sender().is_some_and(is_response) => "ack",
        _ => "request",
    }
}
