//! Labels and noun phrases for messages: `vote?` in a drawing, and `a vote request` in a sentence.

use anachron_history::Record;
use anachron_node::{Command, Datum, Property, RequestId};
use anachron_trace::Endpoint;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::{Phrases, list};
use crate::trace_index::{Message, grants_vote, virtual_time};

/// The label of a log entry that holds no known request, such as a leader's no-op.
const NO_REQUEST: &str = "·";
/// The maximum number of values that are listed for a message.
const MAX_CARRIED: usize = 2;

impl Phrases<'_> {
    /// Returns a noun phrase for a message: `a request to write 10`, `an update with x=5 (timestamp 2@n1)`.
    pub(crate) fn message(&self, message: &Message<'_>) -> String {
        let kind = &*message.summary.kind;
        if self.is_exact {
            return self.quoted(if message.label.is_empty() { kind } else { message.label });
        }
        let record = message.operations.last().and_then(|id| self.history.records.get(id.index()));
        let carries = &message.summary.carries;
        let noun = match (message.from, message.to, kind, record) {
            (Endpoint::Client(_), ..) => return format!("a request {}", self.client_request(message)),
            (_, Endpoint::Client(_), "refused", _) => "a rejection",
            (_, Endpoint::Client(_), "unknown", _) => "an inconclusive response",
            (_, Endpoint::Client(_), _, Some(Record { operation: Operation::Transaction(_), .. })) => {
                return "a response".to_owned();
            }
            (_, Endpoint::Client(_), ..) => {
                return match carries.iter().find_map(|(_, datum)| datum.values().pop()) {
                    Some(Value::Null) => "an empty result".to_owned(),
                    Some(result) => format!("the result {}", self.value(result)),
                    None => "a response".to_owned(),
                };
            }
            _ => self.kind(message).1,
        };
        let mut payload = Vec::from_iter(self.entries(&carried_entries(message).collect::<Vec<_>>()));
        payload.extend(carries.iter().filter_map(|(property, datum)| match property {
            Property::Value(key) => Some(self.stored(Some(*key), datum)),
            Property::Own("holds") => Some(format!("the value {}", self.stored(None, datum))),
            Property::Own("token") => Some(format!("token {}", self.datum(datum))),
            Property::Clock => Some(format!("logical clock {}", self.datum(datum))),
            _ => None,
        }));
        if payload.len() > MAX_CARRIED + 1 {
            let rest = format!("{} more", payload.len() - MAX_CARRIED);
            payload.splice(MAX_CARRIED.., [rest]);
        }
        match (noun, list(&payload)) {
            ("", payload) if payload.is_empty() => format!("a {} message", self.quoted(kind)),
            ("", payload) => payload,
            (noun, payload) if payload.is_empty() => noun.to_owned(),
            (noun, payload) => format!("{noun} with {payload}"),
        }
    }

    /// Returns what a client's message asks for: `to write 10`, `for the lock`.
    pub(super) fn client_request(&self, message: &Message<'_>) -> String {
        match (
            &*message.summary.kind,
            message.operations.last().and_then(|id| self.history.records.get(id.index())),
        ) {
            ("snapshot", _) => "for a snapshot".to_owned(),
            (_, Some(record)) => self.request(record),
            (kind, None) => format!("to {}", self.shorten(kind)),
        }
    }

    /// Returns whether a message only keeps the cluster running, as a heartbeat or its acknowledgement does.
    pub(crate) fn is_background(&self, message: &Message<'_>) -> bool {
        message.operations.is_empty()
            && !message.carries_data()
            && matches!(self.kind(message).0, "heartbeat" | "ack" | "request" | "response" | "commit")
    }

    /// Returns the label and the noun for the type of a message between nodes. The noun is empty if the payload describes the
    /// message, or if the type is unknown. The types cannot be renamed, because they are part of a run's fingerprint.
    fn kind(&self, message: &Message<'_>) -> (&'static str, &'static str) {
        let is_response = || {
            self.trace.trigger(message).is_some_and(|cause| self.trace.messages.all[cause].from == message.to)
        };
        let has_data = message.carries_data();
        match (&*message.summary.kind, grants_vote(message)) {
            ("PreVote", Some(true)) => ("yes", "a pre-vote"),
            ("PreVote", Some(false)) => ("no", "a refusal of the pre-vote"),
            (_, Some(true)) => ("yes", "a vote"),
            (_, Some(false)) => ("no", "a refusal of the vote"),
            (kind, None) => match kind {
                "RequestPreVote" | "PreVoteRequest" => ("pre-vote?", "a pre-vote request"),
                "RequestVote" | "RequestVoteInTransfer" | "VoteRequest" => ("vote?", "a vote request"),
                "TimeoutNow" => ("take over", "a request to take over"),
                "Prepare" if !has_data => ("prepare", "a request for a promise"),
                "Promise" => ("promise", "a promise"),
                "Accept" => ("accept", "a proposal"),
                "Decision" | "Decisions" => ("decision", "a decision"),
                "StartViewChange" | "DoViewChange" => ("view change", "a view change message"),
                "StartView" | "NewEpoch" | "Adopt" => ("new leader", "the announcement of a new leader"),
                "Suspect" => ("suspect", "a report that the sequencer is silent"),
                "Configure" => ("configure", "the configuration"),
                "Propose" => ("propose", "a proposal for the in-sync set"),
                "Heartbeat" | "Alive" => ("heartbeat", "a heartbeat"),
                "Append" | "AppendEntries" | "Fetched" if !has_data => ("heartbeat", "a heartbeat"),
                "Commit" | "Stable" => ("commit", "the commit index"),
                // Only a successful reply carries an index in addition to its term.
                "AppendReply" if message.summary.carries.len() == 1 => ("rejected", "a rejection"),
                "Lacking" | "Diverging" | "Preempted" | "Rejected" | "Outdated" => {
                    ("rejected", "a rejection")
                }
                "Fenced" => ("fenced", "notice of a newer term"),
                "AppendReply" | "Appended" | "PrepareOk" | "Accepted" | "Following" | "Stored"
                | "HandedOff" | "Buried" | "Acknowledge" | "Pong" | "Done" | "Confirmed" => {
                    ("ack", "an acknowledgement")
                }
                // A multi-leader node confirms updates with its version vector. Other strategies ask for confirmation.
                "Confirm" if carried(message, Property::Vector).is_some() => ("ack", "an acknowledgement"),
                "Confirm" | "Doubt" | "Ping" | "Probe" => ("request", "a request for confirmation"),
                "Fetch" | "GetState" | "Missing" => ("request", "a request for new entries"),
                "Recovery" => ("recovery", "a recovery request"),
                "InstallSnapshot" | "Transfer" => ("snapshot", "a snapshot"),
                "ReadIndex" => ("commit index?", "a request for the commit index"),
                "ReadIndexReply" => ("commit index", "the commit index"),
                "VersionQuery" => ("version?", "a request for the committed version"),
                "Version" => ("version", "the committed version"),
                "Query" => ("query", "a query"),
                "Read" => ("read", "a read"),
                "Write" => ("write", "a write"),
                "Submit" | "Requests" => ("request", "a client's request"),
                "Ask" => ("request", "a request"),
                "Told" | "Found" | "Holds" | "NewState" | "RecoveryResponse" => ("response", "a response"),
                "Updates" | "Store" => ("update", "an update"),
                "Gossip" | "Tree" | "Leaf" => ("request", "an anti-entropy message"),
                "Hinted" | "Handoff" => ("hint", "a hint"),
                "Purge" => ("purge", "a request to purge"),
                _ => (if is_response() { "ack" } else { "request" }, ""),
            },
        }
    }

    /// Returns the few words to draw on a message: `write 10`, `vote?`.
    pub(crate) fn label(&self, message: &Message<'_>) -> String {
        let carried = || message.summary.carries.iter().map(|(_, datum)| datum);
        let record = message.operations.last().and_then(|id| self.history.records.get(id.index()));
        match (message.from, record) {
            (Endpoint::Client(_), Some(_)) if message.summary.kind == "snapshot" => {
                return "snapshot?".to_owned();
            }
            (Endpoint::Client(_), Some(record)) => return self.request_label(record),
            (Endpoint::Client(_), None) => return "request".to_owned(),
            _ => {}
        }
        if let Endpoint::Client(_) = message.to {
            // The history's result applies only to the response that the client accepted.
            let is_accepted = |record: &Record| {
                record.end.is_some_and(|end| message.arrived() == Some(virtual_time(end.0)))
            };
            let carried_value = || {
                let value = carried().find_map(|datum| Some(self.value(datum.values().first()?)));
                value.unwrap_or_else(|| "response".to_owned())
            };
            return match record.map(|record| (&record.operation, &record.outcome)) {
                _ if message.summary.kind == "unknown" => "outcome unknown".to_owned(),
                _ if !message.is_result() => "rejected".to_owned(),
                // The response to a request for a snapshot holds its version, followed by the values.
                Some((Operation::Transaction(_), _)) => {
                    match carried().find_map(|datum| datum.values().pop()) {
                        Some(Value::List(snapshot)) if snapshot.len() > 1 => {
                            let values: Vec<String> =
                                snapshot[1..].iter().map(|value| self.value(value)).collect();
                            self.shorten(&format!("snapshot: {}", values.join(", ")))
                        }
                        _ => "committed".to_owned(),
                    }
                }
                Some((_, Outcome::Ok(Reply::Value(_) | Reply::Answer(_))))
                    if !record.is_some_and(is_accepted) =>
                {
                    carried_value()
                }
                Some((_, Outcome::Ok(Reply::Value(value)))) => self.value(value),
                Some((_, Outcome::Ok(Reply::Answer(result)))) => {
                    (if *result { "yes" } else { "no" }).to_owned()
                }
                Some((Operation::Read, _)) => carried_value(),
                _ => "ok".to_owned(),
            };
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
            return self.shorten(&format!("{}, token {token}", message.summary.kind.to_lowercase()));
        }
        if let Some(entry) = carried().rfind(|datum| matches!(datum, Datum::Entry(_))) {
            let label = self.entry_label(entry);
            // A client's compare-and-set shows its values, so a bare `cas` is an internal request.
            return if label == NO_REQUEST || label == "cas" { "entry".to_owned() } else { label };
        }
        if let Some((property, datum)) =
            message.summary.carries.iter().find(|(_, datum)| !datum.values().is_empty())
        {
            let text = |value| match property {
                Property::Value(key) if key.index() < self.history.keys.len() => {
                    self.keyed_value(*key, value)
                }
                _ => self.value(value),
            };
            let values: Vec<String> = datum.values().into_iter().map(text).collect();
            return values.join(" | ");
        }
        let is_deletion = carried().any(is_tombstone) && message.summary.kind != "Purge";
        (if is_deletion { "tombstone" } else { self.kind(message).0 }).to_owned()
    }

    /// Returns a short label for a log entry: `10`, `1→2`, or `·` if it holds no known request.
    pub(crate) fn entry_label(&self, entry: &Datum) -> String {
        let requests = &self.trace.requests;
        let command = if let Datum::Entry(entry) = entry { Some(&entry.command) } else { None };
        let lookup =
            |request_id: &RequestId| requests.get(request_id).map(|&id| &self.history.record(id).operation);
        // A transaction's entry is its commit request. Label it `txn`, because `commit` would suggest a
        // committed entry.
        let transaction = command.and_then(Command::request).and_then(|request| requests.get(&request));
        if let Some(record) = transaction.map(|&id| self.history.record(id))
            && matches!(record.operation, Operation::Transaction(_))
        {
            return format!("txn {}", self.client(record.client));
        }
        let operation = match command {
            // The arguments of an internal request, such as a worker's claim of a lease, mean nothing to
            // the user.
            Some(Command::Request(request)) if !requests.contains_key(&request.id) => {
                return request.operation.name().to_owned();
            }
            Some(Command::Request(request)) => Some(&request.operation),
            Some(Command::Named(request_id)) => lookup(request_id),
            Some(Command::Own(_)) | None => None,
        };
        operation.map_or_else(|| NO_REQUEST.to_owned(), |operation| self.log_label(operation))
    }
}

fn is_tombstone(datum: &Datum) -> bool {
    matches!(datum, Datum::Versions(versions) if versions.iter().any(|version| version.value.is_none()))
}

/// Returns what a message says about a property.
pub(crate) fn carried<'a>(message: &Message<'a>, property: Property) -> Option<&'a Datum> {
    message.summary.carries.iter().find(|(other, _)| *other == property).map(|(_, datum)| datum)
}

/// Returns the log entries in a message, each with its index.
pub(crate) fn carried_entries<'a>(message: &Message<'a>) -> impl Iterator<Item = (u64, &'a Datum)> + use<'a> {
    message.summary.carries.iter().filter_map(|(property, datum)| match property {
        Property::Entry(index) => Some((*index, datum)),
        _ => None,
    })
}
