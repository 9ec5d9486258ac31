//! Says what became of the operations and promotions that did not succeed.

use anachron_history::Record;
use anachron_trace::{Endpoint, EventKind, Loss};
use anachron_vocabulary::{OperationId, OperatorCommand, Outcome, VirtualTime};

use crate::phrases::Phrases;
use crate::trace_index::{Delivery, Message, TraceIndex, virtual_time};
use crate::{ReportInput, Style};

impl ReportInput<'_> {
    /// Returns a clause about each of these operations, such as `Bob's acquire at 1000 ms got no result (n1 was down)`.
    pub fn describe_unsuccessful(&self, operations: &[OperationId], style: Style) -> Vec<String> {
        let trace = TraceIndex::new(self.history, self.events, self.nodes, Vec::new(), VirtualTime::MAX);
        let phrases = Phrases::new(&trace, style);
        let clauses = operations.iter().map(|&id| {
            let record = self.history.record(id);
            let client = phrases.shorten(self.history.client_name(record.client));
            let time = phrases.time(virtual_time(record.call.0));
            format!(
                "{client}'s {} at {time} {}",
                record.operation.name(),
                describe_ending(&phrases, id, record)
            )
        });
        clauses.collect()
    }

    /// Returns a clause about each promotion that started an election which its node did not win.
    pub fn describe_lost_elections(&self, style: Style) -> Vec<String> {
        let trace = TraceIndex::new(self.history, self.events, self.nodes, Vec::new(), VirtualTime::MAX);
        let phrases = Phrases::new(&trace, style);
        let clauses = self.events.iter().filter_map(|event| {
            let EventKind::Operator { node, command: OperatorCommand::Promote, .. } = event.what else {
                return None;
            };
            let status = trace.status(node, event.time);
            let next_leader = trace.leaders.iter().find(|leader| leader.step >= event.step);
            let is_lost =
                status.role.ends_with("candidate") && next_leader.is_none_or(|leader| leader.node != node);
            is_lost.then(|| {
                format!("{} lost the election that began at {}", phrases.node(node), phrases.time(event.time))
            })
        });
        clauses.collect()
    }
}

/// Describes how an operation ended, and what happened to its last request.
fn describe_ending(phrases: &Phrases<'_>, id: OperationId, record: &Record) -> String {
    let client = Endpoint::Client(record.client);
    let messages = phrases.trace.messages.all.iter().filter(|message| message.operations.contains(&id));
    let ending = match (&record.outcome, record.end) {
        (Outcome::Failed, _) => "failed",
        (_, Some(_)) => "got no result",
        (_, None) => "never ended",
    };
    // A truncated trace may lack the request.
    let Some(request) = messages.clone().rfind(|message| message.from == client) else {
        return ending.to_owned();
    };
    let reply = messages.clone().find(|message| message.to == client && message.position > request.position);
    let end = record.end.map_or(VirtualTime::MAX, |end| virtual_time(end.0));
    format!("{ending} ({})", obstacle(phrases, request, reply, end))
}

fn obstacle(
    phrases: &Phrases<'_>,
    request: &Message<'_>,
    reply: Option<&Message<'_>>,
    end: VirtualTime,
) -> String {
    let node = phrases.endpoint(reply.map_or(request.to, |reply| reply.from));
    match (request.delivery, reply) {
        (_, Some(reply)) if matches!(reply.delivery, Delivery::Lost { .. }) => {
            format!("{node}'s reply was lost")
        }
        (Delivery::Delivered { at, .. }, _) if at > end => format!("it ended before it reached {node}"),
        (_, Some(reply)) if reply.sent > end => format!("{node} had not replied"),
        (_, Some(reply)) if reply.ended() > end => format!("it ended before {node}'s reply arrived"),
        (_, Some(reply)) if reply.summary.kind == "refused" => format!("{node} rejected it"),
        (_, Some(reply)) if reply.summary.kind == "unknown" => format!("{node} did not know its outcome"),
        (_, Some(_)) => format!("{node} replied"),
        (Delivery::Lost { reason: Loss::ReceiverDown, .. }, None) => format!("{node} was down"),
        (Delivery::Lost { .. }, None) => format!("its request to {node} was lost"),
        (_, None) => format!("{node} did not reply"),
    }
}
