//! The clients' side of the protocol: sends requests and matches responses to them.
//!
//! As in Maelstrom, a client ignores every message but the response to its latest request, and a malformed
//! response makes the operation's outcome unknown. Malformed responses fail the test if no request of
//! the same type succeeds (except for `list_committed_offsets`), or if a transaction differs from its request.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use anachron_node::{Answer, Request, RequestId};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, NodeId, Operation, VirtualDuration};

use crate::runtime::consumer::Consumers;
use crate::runtime::integers::Substitutes;
use crate::runtime::json::Raw;
use crate::runtime::message::{Body, truncate};
use crate::runtime::schema::{Response, parse_response};
use crate::runtime::{ProgramConfig, Workload};

/// The error code with which a node says that it has no handler for a type of request.
const NOT_SUPPORTED: i64 = 10;

/// A client's action after it receives a response.
#[derive(PartialEq, Debug)]
pub(crate) enum ClientAction {
    /// Send a follow-up request after a delay, as part of the same operation.
    Send(Body, VirtualDuration),
    /// Complete the operation.
    Complete(Answer),
}

/// A request that awaits a response.
struct Pending {
    id: RequestId,
    operation: Operation,
    msg_id: u64,
    kind: String,
    /// The request without its `msg_id`.
    body: Body,
}

/// The malformed responses to one type of request.
pub(crate) struct Malformed {
    /// The node that sent the response that `problem` describes.
    pub(crate) node: NodeId,
    pub(crate) invariant: &'static str,
    /// A description of the first fatal response or, if none is fatal, of the first response. It completes the
    /// sentence "… responded to …".
    pub(crate) problem: String,
    pub(crate) count: u64,
    /// Whether one of the responses fails the test, even if other requests of this type succeed.
    pub(crate) is_fatal: bool,
}

/// The state of all clients in a run.
#[derive(Default)]
pub(crate) struct Clients {
    pending: SortedMap<ClientId, Pending>,
    consumers: Consumers,
    /// The number of follow-up requests that each client has sent. It is added to a request's serial number
    /// to get a unique `msg_id`.
    follow_ups: SortedMap<ClientId, u64>,
    /// The malformed responses, by request type.
    malformed: BTreeMap<String, Malformed>,
    /// The request types that have had a valid response other than an error.
    succeeded: BTreeSet<String>,
    /// See [`SharedState::understands`](crate::runtime::SharedState::understands).
    pub(crate) understood: BTreeMap<String, bool>,
    /// See [`RunOptions::sends_integers`](crate::runtime::RunOptions::sends_integers).
    pub(crate) sends_integers: bool,
    pub(crate) substitutes: Substitutes,
}

impl Clients {
    /// Starts an operation and returns the body of its first request, or `None` if the workload does not support
    /// the operation.
    pub(crate) fn start_operation(&mut self, config: &ProgramConfig, request: Request) -> Option<Body> {
        let Request { id, key, operation } = request;
        let is_probe = key.index() >= config.keys.len();
        let sent = if self.sends_integers || is_probe {
            self.substitutes.encode_operation(operation.clone())
        } else {
            operation.clone()
        };
        let body = match config.workload {
            Workload::Kafka => self.consumers.start_operation(id.client, &operation),
            workload => workload.encode_request(&sent, &config.key_name(key)),
        }?;
        let msg_id = id.serial + self.follow_ups.get(&id.client).unwrap_or(&0);
        let request = body.with("msg_id", msg_id);
        self.pending
            .insert(id.client, Pending { id, operation, msg_id, kind: body.kind().into_owned(), body });
        Some(request)
    }

    /// Handles a message from `node`. Returns the request that it answers and the client's next action, or
    /// `None` if the client ignores it.
    pub(crate) fn handle_response(
        &mut self,
        config: &ProgramConfig,
        (node, client): (NodeId, ClientId),
        body: &Body,
    ) -> Option<(RequestId, ClientAction)> {
        let Pending { id, operation, msg_id, kind, body: request } = self.pending.get_mut(&client)?;
        let mut record_malformed = |invariant, problem, is_fatal| {
            let new = Malformed { node, invariant, problem, count: 0, is_fatal };
            let first = match self.malformed.entry(kind.clone()) {
                Entry::Occupied(first) if is_fatal && !first.get().is_fatal => {
                    let first = first.into_mut();
                    *first = Malformed { count: first.count, ..new };
                    first
                }
                entry => entry.or_insert(new),
            };
            first.count += 1;
        };
        let Some(in_reply_to) = body.get("in_reply_to").and_then(Raw::as_u64) else {
            let problem = format!("`{kind}` without an integer in `in_reply_to`: {}", truncate(&body.0));
            record_malformed("an answer names its question", problem, false);
            return None;
        };
        if in_reply_to != *msg_id {
            return None;
        }
        let response = parse_response(config.workload, kind, body);
        let is_understood = !matches!(response, Err(_) | Ok(Response::Error(NOT_SUPPORTED)));
        *self.understood.entry(kind.clone()).or_default() |= is_understood;
        let action = response.clone().and_then(|response| match config.workload {
            Workload::Kafka => Ok(self.consumers.handle_response(client, operation, kind, response)),
            workload => {
                // The answer for a missing key is the scenario's initial value, which is not a substitute.
                let has_substitutes = matches!(response, Response::Ok(_));
                let answer = workload.decode_response(operation, &config.initial, response)?;
                Ok(ClientAction::Complete(if has_substitutes {
                    self.substitutes.decode_answer(answer)
                } else {
                    answer
                }))
            }
        });
        let mut action = match action {
            Ok(action) => {
                if matches!(response, Ok(Response::Ok(_))) && !self.succeeded.contains(kind) {
                    self.succeeded.insert(kind.clone());
                }
                action
            }
            Err(problem) => {
                // A transaction that differs from its request passes Maelstrom's schema, and then misleads its checker.
                let is_fatal = response.is_ok() && matches!(operation, Operation::Transaction(_));
                record_malformed("an answer fits its question", problem, is_fatal);
                // A final poll keeps the messages of its earlier responses, and retries.
                if *operation == Operation::Drain && kind == "poll" {
                    self.consumers.retry_final_poll(client)
                } else {
                    ClientAction::Complete(Answer::Unknown)
                }
            }
        };
        let id = *id;
        match &mut action {
            ClientAction::Send(body, _) => {
                *self.follow_ups.entry(client).or_default() += 1;
                (*msg_id, *kind, *request) = (*msg_id + 1, body.kind().into_owned(), body.clone());
                *body = body.with("msg_id", *msg_id);
            }
            // Keep the request pending: a scenario's client may have sent the same request to another node,
            // which can still succeed.
            ClientAction::Complete(Answer::Refused(_) | Answer::Unknown)
                if config.workload != Workload::Kafka => {}
            ClientAction::Complete(_) => {
                self.pending.remove(&client);
            }
        }
        Some((id, action))
    }

    /// Returns the `msg_id` of the latest message sent for `request`, if that is a final poll in progress.
    pub(crate) fn final_poll_msg_id(&self, request: RequestId) -> Option<u64> {
        let pending = self.pending.get(&request.client)?;
        (pending.id == request && pending.operation == Operation::Drain).then_some(pending.msg_id)
    }

    /// Records that a final poll's request timed out, and returns a copy of the request with a new `msg_id`.
    /// Returns `None` if the poll is not waiting for a response to `msg_id`.
    pub(crate) fn resend(&mut self, request: RequestId, msg_id: u64) -> Option<Body> {
        self.final_poll_msg_id(request).filter(|latest| *latest == msg_id)?;
        let pending = self.pending.get_mut(&request.client)?;
        *self.follow_ups.entry(request.client).or_default() += 1;
        pending.msg_id += 1;
        self.consumers.on_timeout(request.client);
        Some(pending.body.with("msg_id", pending.msg_id))
    }

    /// Ends a final poll that has reached its time limit. Returns its result, or `None` if it has already
    /// completed.
    pub(crate) fn end_final_poll(&mut self, request: RequestId) -> Option<Answer> {
        self.pending.get(&request.client).filter(|pending| pending.id == request)?;
        let is_committing = self.pending.remove(&request.client)?.kind == "commit_offsets";
        Some(if is_committing { Answer::Unknown } else { self.consumers.end_final_poll(request.client) })
    }

    /// Returns the malformed responses to each request type, and whether they fail the test.
    pub(crate) fn malformed(&self) -> impl Iterator<Item = (&Malformed, bool)> {
        // A `kafka` test can pass in Maelstrom even if no `list_committed_offsets` request succeeds.
        let never_succeeded =
            |kind: &String| !self.succeeded.contains(kind) && kind != "list_committed_offsets";
        self.malformed
            .iter()
            .map(move |(kind, malformed)| (malformed, malformed.is_fatal || never_succeeded(kind)))
    }
}

#[cfg(test)]
mod tests {
    use anachron_sim::Distribution;
    use anachron_vocabulary::{Key, Reply, Value};

    use super::*;

    #[test]
    fn a_missing_key_has_the_initial_value_even_if_that_is_also_a_substitute() {
        let config = ProgramConfig {
            program: "node".into(),
            arguments: Vec::new(),
            workload: Workload::LinKv,
            nodes: vec!["n1".to_owned()],
            keys: vec!["0".to_owned()],
            initial: Value::Integer(100),
            latency: Distribution::Constant(VirtualDuration::ZERO),
            topology: None,
            tape: None,
        };
        let mut clients = Clients { sends_integers: true, ..Clients::default() };
        let mut exchange = |serial, operation, response: &str| {
            let id = RequestId { client: ClientId(0), serial };
            clients.start_operation(&config, Request { id, key: Key(0), operation }).unwrap();
            let response = Body(response.into()).with("in_reply_to", serial);
            clients.handle_response(&config, (NodeId(0), id.client), &response).unwrap().1
        };
        let read = |value| ClientAction::Complete(Answer::Ok(Reply::Value(Value::Integer(value))));

        exchange(1, Operation::Write(Value::Integer(5_000)), r#"{"type":"write_ok"}"#);
        assert_eq!(exchange(2, Operation::Read, r#"{"type":"read_ok","value":100}"#), read(5_000));
        assert_eq!(exchange(3, Operation::Read, r#"{"type":"error","code":20}"#), read(100));
    }
}
