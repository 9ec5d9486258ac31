//! The input of the checks that compare the replicas' reported data with the responses that clients received.

use anachron_history::Record;
use anachron_report::Style;
use anachron_report::jsonl::json_value;
use anachron_report::text::truncate;
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, VirtualTime};
use serde_json::Value as Json;

use super::{Evidence, InvariantViolation, MAX_VALUE_WIDTH, describe_inputs};
use crate::availability::virtual_time;
use crate::runtime::{LogLine, Substitutes};

/// A rule of a protocol, and its statement.
pub(super) type Rule = (&'static str, &'static str);

/// The last state that a node reported in a step.
pub(super) struct Snapshot<'a> {
    pub(super) line: &'a LogLine,
    pub(super) state: Json,
}

/// A client's operation on one key.
pub(super) struct Access<'a> {
    pub(super) id: OperationId,
    pub(super) key: &'a str,
    /// The value that it may have written or that it read, which is `null` for a missing key.
    pub(super) value: Json,
    pub(super) is_write: bool,
    pub(super) call: VirtualTime,
    /// The time of the response, if it succeeded.
    pub(super) end: Option<VirtualTime>,
}

/// A broken rule.
pub(super) struct Breach {
    pub(super) rule: Rule,
    pub(super) at: VirtualTime,
    /// The node that broke it. A rule about a majority has none.
    pub(super) node: Option<NodeId>,
    /// What happened, as a clause.
    pub(super) summary: String,
    pub(super) details: Vec<String>,
}

/// The reports and operations of a run, up to the first restart or protocol error.
pub(super) struct Observations<'a> {
    pub(super) run: &'a Evidence<'a>,
    /// The reports that declare the protocol, in order of time.
    pub(super) snapshots: Vec<Snapshot<'a>>,
    /// The operations that tried to write a value or that read one, in the order called.
    pub(super) accesses: Vec<Access<'a>>,
}

impl<'a> Observations<'a> {
    /// Returns `None` if no node declares `protocol`.
    pub(super) fn new(
        run: &'a Evidence<'a>,
        errors: &[InvariantViolation],
        log: &'a [LogLine],
        substitutes: &Substitutes,
        protocol: &str,
    ) -> Option<Self> {
        let restart = log.iter().find(|line| line.incarnation > 1).map(|line| line.time);
        let errors = errors.iter().map(|violation| violation.at);
        let horizon = errors.chain(restart).min().unwrap_or(VirtualTime::MAX);
        let mut snapshots: Vec<Snapshot<'a>> = Vec::new();
        for line in log.iter().take_while(|line| line.time < horizon) {
            let text = line.state().filter(|text| text.contains(protocol));
            let state = text.and_then(|text| serde_json::from_str::<Json>(text).ok());
            let Some(state) = state.filter(|state| state["protocol"] == protocol) else { continue };
            // Earlier reports of the step may show a handler's work half done.
            snapshots.pop_if(|last| (last.line.node, last.line.step) == (line.node, line.step));
            snapshots.push(Snapshot { line, state });
        }
        let access = |(id, record): (OperationId, &Record)| {
            let (value, is_write) = match (&record.operation, &record.outcome) {
                (_, Outcome::Ok(Reply::Answer(false))) => return None,
                (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _) => (value, true),
                (Operation::Read, Outcome::Ok(Reply::Value(value))) => (value, false),
                _ => return None,
            };
            let (key, call) = (run.config.keys.get(record.key.index())?, virtual_time(record.call));
            let has_succeeded = matches!(record.outcome, Outcome::Ok(_));
            let end = record.end.map(virtual_time).filter(|end| has_succeeded && *end < horizon);
            Some(Access { id, key, value: json_value(&substitutes.as_sent(value)), is_write, call, end })
        };
        // A node reports the initial value as a missing key, so a read of that value would be ambiguous.
        let is_checkable = !snapshots.is_empty() && json_value(&run.config.initial).is_null();
        is_checkable.then(|| Self {
            run,
            snapshots,
            accesses: run.history().iter().filter_map(access).collect(),
        })
    }

    pub(super) fn name(&self, node: NodeId) -> &str {
        &self.run.config.nodes[node.index()]
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.run.config.nodes.len()).map(NodeId::from_index)
    }

    /// Returns the operations that succeeded, each with the time of its response, in that order.
    pub(super) fn responses(&self) -> Vec<(VirtualTime, &Access<'a>)> {
        let mut responses: Vec<_> =
            self.accesses.iter().filter_map(|access| Some((access.end?, access))).collect();
        anachron_sorted::by_key(&mut responses, |(end, _)| *end);
        responses
    }

    /// Describes a response, as in "client c1's write of 5 to key x is acknowledged".
    pub(super) fn describe(&self, access: &Access<'_>) -> String {
        let history = self.run.history();
        let record = history.record(access.id);
        let (client, key) = (history.client_name(record.client), history.key_name(record.key));
        let value = abbreviate(&access.value);
        if access.is_write {
            format!("client {client}'s write of {value} to key {key} is acknowledged")
        } else {
            format!("client {client}'s read of key {key} returns {value}")
        }
    }

    /// Describes the step in which a node responded, if its messages were recorded.
    pub(super) fn describe_response_step(&self, access: &Access<'_>) -> Vec<String> {
        let journal = self.run.journal;
        let mut messages = journal.iter().filter(|message| message.operation == Some(access.id));
        let Some(request) = messages.next() else { return Vec::new() };
        let Some(response) = messages.find(|message| message.dest == request.src) else { return Vec::new() };
        let inputs = response.causes.iter().map(|&cause| (&*journal[cause].sender, &*journal[cause].body));
        describe_inputs(&response.sender, inputs)
    }

    /// Describes the step of a report.
    pub(super) fn describe_step(&self, line: &LogLine) -> Vec<String> {
        describe_inputs(self.name(line.node), line.inputs.iter().map(|(sender, body)| (&**sender, &**body)))
    }
}

pub(super) fn abbreviate(value: &Json) -> String {
    truncate(&value.to_string(), MAX_VALUE_WIDTH, Style::default())
}
