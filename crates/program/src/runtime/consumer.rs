//! The client for Maelstrom's `kafka` workload.
//!
//! | Operation | Requests | Result |
//! |---|---|---|
//! | `enqueue [3, 17]` | `send` message 17 to log 3 | Its offset |
//! | `dequeue` | `poll` the assigned logs from the client's position, then `commit_offsets` | `[[3, 5, [[5, 17], [6, 20]]]]`: log 3 from offset 5 |
//! | `peek` | `list_committed_offsets` for the assigned logs, and seek to them | `[[3, 6], [4, null]]`: log 4 has no committed offset |
//! | `drain` | `poll` all logs from the start until every known offset has arrived, then `commit_offsets` for any uncommitted ones; takes at most 10 s | As for `dequeue`, followed by `"incomplete"` if the node may have had more to return |
//!
//! The *assigned* logs are those named in the most recent `send` requests, and one that is still empty. A long
//! test has hundreds of other logs, which have reached the limit on writes per key and receive no more messages.
//!
//! A scenario file expresses the `kafka` workload as queue operations. `enqueue` appends a message to the log named by its key.
//! For a `dequeue`, the key selects the read mode: `new` polls for new messages and commits their offsets, `committed` resumes
//! from the committed offsets, and `all` reads every log from the start.
//!
//! # Differences from Maelstrom
//!
//! Logs that a `poll` did not request are ignored. Maelstrom checks them, and includes them in the client's later polls.
//!
//! ## Assignments
//!
//! **Maelstrom:** One operation in 64 assigns a set of logs to a client, which loses them after a crash or an indefinite result.
//!
//! **Anachron:** Clients poll the four most recently written logs and one empty log. One operation in 32 is a seek, which moves
//! the client to the committed offsets. A test can pass even if no seek succeeds, and a seek that times out counts as `:info`
//! instead of `:fail`. Clients do not crash, and keep their positions after an error.
//!
//! ## Requests
//!
//! **Maelstrom:** Each request has a timeout of 5 s. Values start at 1 in each log.
//!
//! **Anachron:** A whole operation has a timeout of 11 s. A client processes a late response unless it has started another
//! operation. Message values are unique across logs, and start at 100000. A commit goes to the node that answered the poll.
//! Clients wait 1 ms between requests.
//!
//! ## Final polls
//!
//! **Maelstrom:** Each poll is an operation. It requests every log that has a known offset, and commits the offsets that it
//! receives.
//!
//! **Anachron:** All of a client's final polls are one operation, which affects `:stats` and `:msgs-per-op`. The client polls
//! every log, and then those in which it has not reached the highest known offset, for at most 10 s. It retries after 5 s without
//! a response, or 200 ms after an error or a response that is malformed or has no new messages. If it finishes in time, it sends
//! one commit for the logs whose last offset no client has committed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use anachron_node::{Answer, Refusal};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Operation, Reply, Value, VirtualDuration};
use serde_json::{Map, Value as Json, json};

use crate::runtime::client::ClientAction;
use crate::runtime::json::Raw;
use crate::runtime::message::{Body, to_json};
use crate::runtime::schema::Response;
use crate::runtime::workload::is_definite;

/// The time for which a final poll waits for missing messages.
pub(crate) const FINAL_POLL_LIMIT: VirtualDuration = VirtualDuration::secs(10);

/// The time after which a final poll repeats a request that has had no response.
pub(crate) const REQUEST_TIMEOUT: VirtualDuration = VirtualDuration::secs(5);

/// The last element of the result of a final poll that was cut short.
const INCOMPLETE: &str = "incomplete";

/// The delay before a final poll retries after an error or a response with no new messages.
const FINAL_POLL_INTERVAL: VirtualDuration = VirtualDuration::millis(200);

/// The delay between a response and the follow-up request within one operation.
const THINK_TIME: VirtualDuration = VirtualDuration::millis(1);

/// The maximum number of recently used logs that are assigned to clients.
const MAX_ACTIVE_LOGS: usize = 4;

/// The state of all `kafka` clients in a run.
#[derive(Default)]
pub(crate) struct Consumers {
    /// Every log that a message has been sent to, with the highest offset that a client has seen in it.
    logs: BTreeMap<String, Option<i64>>,
    /// The most recently used logs, with the latest last.
    active: VecDeque<String>,
    /// A number higher than that of any log in `logs`, which therefore names an empty log.
    next_log: u64,
    /// The highest offset of each log that a client has committed.
    committed: BTreeMap<String, i64>,
    clients: SortedMap<ClientId, Consumer>,
}

/// The state of one client.
#[derive(Default)]
struct Consumer {
    /// The next offset to read from each log.
    positions: BTreeMap<String, i64>,
    /// The start offset and entries polled from each log during the current operation. `None` until a poll
    /// succeeds.
    polled: Option<SortedMap<String, (i64, Vec<Value>)>>,
    /// The logs named in the last request.
    requested: Vec<String>,
    /// Whether the last poll succeeded and returned nothing new.
    is_caught_up: bool,
}

impl Consumers {
    /// Starts an operation and returns its first request, or `None` if the workload does not support the operation.
    pub(crate) fn start_operation(&mut self, client: ClientId, operation: &Operation) -> Option<Body> {
        let consumer = self.clients.entry(client).or_default();
        consumer.polled = None;
        // Nothing is assigned at first, so nodes also see empty polls, as they do in Maelstrom.
        let empty_log =
            (!self.active.is_empty() || *operation == Operation::Peek).then(|| self.next_log.to_string());
        consumer.requested = self.active.iter().cloned().chain(empty_log).collect();
        Some(match operation {
            Operation::Enqueue(Value::List(args)) if args.len() == 2 => {
                let log = log_name(&args[0]);
                self.logs.entry(log.clone()).or_default();
                self.next_log =
                    self.next_log.max(log.parse().map_or(0, |number: u64| number.saturating_add(1)));
                self.active.retain(|other| *other != log);
                self.active.push_back(log.clone());
                if self.active.len() > MAX_ACTIVE_LOGS {
                    self.active.pop_front();
                }
                consumer.requested = vec![log.clone()];
                json!({"type": "send", "key": log, "msg": to_json(&args[1])}).into()
            }
            Operation::Dequeue => consumer.poll(),
            Operation::Peek => json!({"type": "list_committed_offsets", "keys": consumer.requested}).into(),
            Operation::Drain => {
                consumer.positions.clear();
                consumer.requested = self.logs.keys().cloned().collect();
                consumer.poll()
            }
            _ => return None,
        })
    }

    /// Repeats the last request of a client's final poll, after an error or a malformed response.
    pub(crate) fn retry_final_poll(&mut self, client: ClientId) -> ClientAction {
        let consumer = self.clients.entry(client).or_default();
        consumer.is_caught_up = false;
        ClientAction::Send(consumer.poll(), FINAL_POLL_INTERVAL)
    }

    /// Handles the response to a request of type `request`, and returns the client's next action.
    pub(crate) fn handle_response(
        &mut self,
        client: ClientId,
        operation: &Operation,
        request: &str,
        response: Response<'_>,
    ) -> ClientAction {
        let is_final = *operation == Operation::Drain;
        if is_final && request == "poll" && matches!(response, Response::Error(_)) {
            return self.retry_final_poll(client);
        }
        let consumer = self.clients.entry(client).or_default();
        let mut observe = |log: &str, offset: Option<i64>| {
            if let Some(highest) = self.logs.get_mut(log) {
                *highest = offset.max(*highest);
            }
        };
        let result = match (request, response) {
            // A commit may have taken effect for some of the logs.
            (_, Response::Error(code))
                if request == "commit_offsets" || request == "send" && !is_definite(code) =>
            {
                return ClientAction::Complete(Answer::Unknown);
            }
            (_, Response::Error(_)) => return ClientAction::Complete(Answer::Refused(Refusal::Unsupported)),
            ("send", Response::Ok(offset)) => {
                observe(&consumer.requested[0], offset.as_i64());
                offset.to_value()
            }
            ("poll", Response::Ok(msgs)) => {
                let advanced = consumer.record_poll(msgs);
                consumer.is_caught_up = advanced.is_empty();
                for log in &advanced {
                    observe(log, Some(consumer.positions[log] - 1));
                }
                if is_final {
                    // Stop at the last known offset, as Maelstrom does: a node may reject a poll that has nothing to return.
                    let is_behind = |log: &&String| {
                        self.logs[*log] >= Some(consumer.positions.get(*log).copied().unwrap_or_default())
                    };
                    consumer.requested = self.logs.keys().filter(is_behind).cloned().collect();
                    if !consumer.requested.is_empty() {
                        let delay = if advanced.is_empty() { FINAL_POLL_INTERVAL } else { THINK_TIME };
                        return ClientAction::Send(consumer.poll(), delay);
                    }
                }
                // Maelstrom counts a message as seen only if its offset is committed, so a final poll commits
                // whatever no other poll has.
                let needs_commit = |(log, offset): &(&String, i64)| {
                    if is_final { self.committed.get(*log) < Some(offset) } else { !advanced.is_empty() }
                };
                let offsets: BTreeMap<&String, i64> = consumer.last_offsets().filter(needs_commit).collect();
                if !offsets.is_empty() {
                    let commit = json!({"type": "commit_offsets", "offsets": offsets});
                    return ClientAction::Send(commit.into(), THINK_TIME);
                }
                consumer.take_result()
            }
            ("commit_offsets", Response::Ok(_)) => {
                for (log, offset) in consumer.last_offsets() {
                    let committed = self.committed.entry(log.clone()).or_insert(offset);
                    *committed = offset.max(*committed);
                }
                consumer.take_result()
            }
            (_, Response::Ok(offsets)) => consumer.seek_to_committed(offsets),
        };
        ClientAction::Complete(Answer::Ok(Reply::Value(result)))
    }

    /// Records that a request has had no response.
    pub(crate) fn on_timeout(&mut self, client: ClientId) {
        self.clients.entry(client).or_default().is_caught_up = false;
    }

    /// Ends a final poll that has reached its time limit, and returns its result. The outcome is unknown if none
    /// of its requests succeeded.
    pub(crate) fn end_final_poll(&mut self, client: ClientId) -> Answer {
        match self.clients.get_mut(&client).filter(|consumer| consumer.polled.is_some()) {
            Some(consumer) => {
                let marker = (!consumer.is_caught_up).then(|| Value::from(INCOMPLETE));
                Answer::Ok(Reply::Value(consumer.take_logs().chain(marker).collect()))
            }
            None => Answer::Unknown,
        }
    }
}

impl Consumer {
    /// Builds a `poll` request for the requested logs, from the client's current positions.
    fn poll(&self) -> Body {
        let position = |log: &String| self.positions.get(log).copied().unwrap_or_default();
        let offsets: Map<String, Json> =
            self.requested.iter().map(|log| (log.clone(), position(log).into())).collect();
        json!({"type": "poll", "offsets": offsets}).into()
    }

    /// Records the entries of a poll response. Returns the logs in which the client's position advanced.
    ///
    /// A node may also return logs that were not requested. They are ignored, because the node cannot know the
    /// client's position in them.
    fn record_poll(&mut self, msgs: Raw<'_>) -> BTreeSet<String> {
        let (polled, mut advanced) = (self.polled.get_or_insert_default(), BTreeSet::new());
        let requested: SortedSet<&str> = self.requested.iter().map(String::as_str).collect();
        for (log, entries) in msgs.fields().filter(|(log, _)| requested.contains(&**log)) {
            let position = self.positions.entry(log.to_string()).or_default();
            let start = *position;
            for entry in entries.elements() {
                polled.entry(log.to_string()).or_insert((start, Vec::new())).1.push(entry.to_value());
                let offset = entry.elements().next().and_then(Raw::as_i64).unwrap_or_default();
                *position = offset.saturating_add(1).max(*position);
            }
            if *position > start {
                advanced.insert(log.into_owned());
            }
        }
        advanced
    }

    /// Returns the last offset of each log that returned entries during the current operation.
    fn last_offsets(&self) -> impl Iterator<Item = (&String, i64)> {
        self.polled.iter().flat_map(SortedMap::keys).map(|log| (log, self.positions[log] - 1))
    }

    /// Takes the entries polled during the current operation, as its result.
    fn take_result(&mut self) -> Value {
        self.take_logs().collect()
    }

    fn take_logs(&mut self) -> impl Iterator<Item = Value> {
        let to_value = |(log, (from, entries)): (String, (i64, Vec<Value>))| {
            Value::from_iter([Value::from(&*log), from.into(), entries.into_iter().collect()])
        };
        self.polled.take().into_iter().flatten().map(to_value)
    }

    /// Seeks to the committed offsets, as a newly started client would, and returns them.
    fn seek_to_committed(&mut self, committed: Raw<'_>) -> Value {
        let mut offsets = Vec::new();
        for log in std::mem::take(&mut self.requested) {
            let offset = committed.get(&log).and_then(Raw::as_i64);
            offsets.push(Value::from_iter([Value::from(&*log), offset.map_or(Value::Null, Value::from)]));
            // Some nodes return -1 for a log without commits. Maelstrom never polls a negative offset.
            self.positions.insert(log, offset.unwrap_or_default().max(0));
        }
        offsets.into_iter().collect()
    }
}

/// Returns whether a final poll caught up with its node, that is, whether its result lacks the [`INCOMPLETE`] marker.
pub(crate) fn is_complete(result: &Value) -> bool {
    !matches!(result, Value::List(logs) if matches!(logs.last(), Some(Value::Text(text)) if &**text == INCOMPLETE))
}

/// Returns a log's name as a string. Maelstrom's log names are strings, although they look like numbers.
pub(crate) fn log_name(log: &Value) -> String {
    match log {
        Value::Text(name) => (**name).to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENT: ClientId = ClientId(0);

    /// Handles a successful response, and returns the next request or the result as text.
    fn respond(consumers: &mut Consumers, operation: &Operation, request: &str, result: &str) -> String {
        match consumers.handle_response(CLIENT, operation, request, Response::Ok(Raw(result))) {
            ClientAction::Complete(Answer::Ok(Reply::Value(value))) => value.to_string(),
            ClientAction::Send(body, delay) => format!("{} after {delay}", body.0),
            other @ ClientAction::Complete(_) => panic!("{other:?}"),
        }
    }

    fn start(consumers: &mut Consumers, operation: &Operation) -> String {
        consumers.start_operation(CLIENT, operation).expect("a request").0.to_string()
    }

    /// Returns clients that have sent 17 to offset 5 of log 3.
    fn after_send() -> Consumers {
        let mut consumers = Consumers::default();
        let send = Operation::Enqueue(Value::from_iter(["3".into(), 17.into()]));
        assert_eq!(start(&mut consumers, &send), r#"{"type":"send","key":"3","msg":17}"#);
        assert_eq!(respond(&mut consumers, &send, "send", "5"), "5");
        consumers
    }

    #[test]
    fn client_commits_and_resumes_after_polled_entries() {
        let (consumers, poll, peek) = (&mut after_send(), &Operation::Dequeue, &Operation::Peek);
        assert_eq!(start(consumers, poll), r#"{"type":"poll","offsets":{"3":0,"4":0}}"#);
        assert_eq!(
            respond(consumers, poll, "poll", r#"{"3":[[5,17]],"4":null}"#),
            r#"{"type":"commit_offsets","offsets":{"3":5}} after 1 ms"#
        );
        assert_eq!(respond(consumers, poll, "commit_offsets", "null"), r#"[["3", 0, [[5, 17]]]]"#);
        assert_eq!(start(consumers, poll), r#"{"type":"poll","offsets":{"3":6,"4":0}}"#);
        assert_eq!(start(consumers, peek), r#"{"type":"list_committed_offsets","keys":["3","4"]}"#);
        assert_eq!(
            respond(consumers, peek, "list_committed_offsets", r#"{"3":5}"#),
            r#"[["3", 5], ["4", null]]"#
        );
        assert_eq!(start(consumers, poll), r#"{"type":"poll","offsets":{"3":5,"4":0}}"#);
    }

    #[test]
    fn final_poll_waits_for_known_offsets() {
        let (consumers, drain) = (&mut after_send(), &Operation::Drain);
        let poll = |from: i64| format!(r#"{{"type":"poll","offsets":{{"3":{from}}}}}"#);
        assert_eq!(start(consumers, drain), poll(0));
        assert_eq!(consumers.end_final_poll(CLIENT), Answer::Unknown);
        let retry = consumers.handle_response(CLIENT, drain, "poll", Response::Error(11));
        assert!(matches!(retry, ClientAction::Send(..)));
        assert_eq!(respond(consumers, drain, "poll", "{}"), poll(0) + " after 200 ms");
        assert_eq!(respond(consumers, drain, "poll", r#"{"3":[[4,16]]}"#), poll(5) + " after 1 ms");
        assert!(respond(consumers, drain, "poll", r#"{"3":[[5,17]]}"#).contains("commit_offsets"));
        assert_eq!(respond(consumers, drain, "commit_offsets", "null"), r#"[["3", 0, [[4, 16], [5, 17]]]]"#);
    }

    #[test]
    fn only_drain_polls_all_logs() {
        let mut consumers = Consumers::default();
        assert_eq!(start(&mut consumers, &Operation::Dequeue), r#"{"type":"poll","offsets":{}}"#);
        for log in ["0", "1", "2", "3", "0", "4", "5"] {
            start(&mut consumers, &Operation::Enqueue(Value::from_iter([log.into(), 17.into()])));
        }
        let mut polled = |operation| {
            let poll = consumers.start_operation(CLIENT, &operation).expect("a poll");
            poll.get("offsets").expect("a map").fields().map(|(log, _)| log).collect::<String>()
        };
        assert_eq!([polled(Operation::Dequeue), polled(Operation::Drain)], ["30456", "012345"]);
    }
}
