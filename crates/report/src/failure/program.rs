//! Explains a node program's stall or exit by the messages that it read and wrote.
//!
//! The other events of its trace, such as timers, belong to the simulator's adapter and mean nothing to the program's author.

use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::derivation::{Derived, Line};
use super::{Failure, Kind};
use crate::number::count;
use crate::phrases::Phrases;
use crate::trace_index::Message;
use crate::walkthrough::DrawnMessage;

/// The number of messages that are shown before an exit.
const MAX_INPUTS: usize = 3;

/// Explains a liveness failure, or a violation by a node that has ended or reports no role. Returns `None` for any other failure.
pub(super) fn derive(phrases: &Phrases<'_>, failure: &Failure) -> Option<Derived> {
    let trace = phrases.trace;
    let mut derived =
        Derived { lines: Vec::new(), summary: Vec::new(), nodes: Vec::new(), focus: Vec::new() };
    match failure.kind {
        Kind::Liveness { .. } => {
            for node in trace.nodes() {
                add_responses(phrases, node, &mut derived);
            }
            // Only a node that reports its role has a state to show.
            derived.nodes = trace
                .nodes()
                .filter(|&node| trace.status(node, VirtualTime::MAX).role != "program")
                .collect();
        }
        Kind::Invariant(at) => {
            let node = trace.events.iter().find_map(|event| match event.what {
                EventKind::Broken { node, .. } if event.time == at => Some(node),
                _ => None,
            });
            let node = node
                .filter(|&node| matches!(trace.status(node, VirtualTime::MAX).role, "ended" | "program"))?;
            let inputs = received(phrases, node);
            let last = &inputs[inputs.len().saturating_sub(MAX_INPUTS)..];
            derived.lines.extend(last.iter().map(|message| arrival(phrases, node, message, "")));
        }
        _ => return None,
    }
    anachron_sorted::by_key(&mut derived.lines, |line| line.at);
    Some(derived)
}

/// Adds where a node's responses ended, or turned into errors.
fn add_responses(phrases: &Phrases<'_>, node: NodeId, derived: &mut Derived) {
    let messages = &phrases.trace.messages;
    let name = phrases.node(node);
    let mut requests = received(phrases, node);
    requests.retain(|message| message.sender().is_none());
    // A node may forward a request to another one, which responds to the client.
    let response = |request: &Message<'_>| {
        let mut related = request.operations.iter().flat_map(|&id| messages.for_operation(id));
        related.find(|other| {
            other.to == request.from
                && other.sent >= request.ended()
                && (other.sender() == Some(node) || other.is_result())
        })
    };
    let responses: Vec<Option<&Message<'_>>> = requests.iter().map(|request| response(request)).collect();
    let after_last = |is_match: fn(&Message<'_>) -> bool| {
        responses.iter().rposition(|response| response.is_some_and(is_match)).map_or(0, |index| index + 1)
    };
    let answered = after_last(|_| true);
    #[allow(clippy::redundant_closure_for_method_calls)]
    // the method is not generic over the message's lifetime
    let served = after_last(|message| message.is_result());
    let amount = |number: usize| count(number as u64, "request");

    // A single request may still be in progress.
    let is_silent = requests.len() > answered + 1 || answered == 0 && !requests.is_empty();
    let (end, problem) = if is_silent { (answered, "no response") } else { (served, "an error") };
    let Some(first_failed) = requests.get(end) else { return };
    let rest = amount(requests.len() - end);
    derived.summary.push(match (end.checked_sub(1).and_then(|last| responses[last]), is_silent) {
        (None, true) => format!("{name} received {rest}, and responded to none."),
        (None, false) => return derived.summary.push(format!("{name} received {rest}, and served none.")),
        (Some(last), _) => {
            let kind = if is_silent { "response" } else { "successful response" };
            // Another node may respond in this one's place, and this one may later respond to another's requests.
            let is_response = |message: &&Message<'_>| {
                message.sender() == Some(node)
                    && matches!(message.to, Endpoint::Client(_))
                    && (is_silent || message.is_result())
            };
            let is_own = messages.all.iter().rfind(is_response).is_some_and(|own| own.id == last.id);
            let (client, response) = (phrases.endpoint(last.to), phrases.message(last));
            let text = if is_own {
                format!("{name}'s last {kind} goes to {client}: {response}")
            } else {
                let sender = phrases.endpoint(last.from);
                format!("{sender} sends {client} a {kind} to a request that {name} received: {response}")
            };
            derived.lines.push(Line { node: last.sender(), ..Line::of_circumstance(last.sent, text) });
            let verb = if is_silent { "responding" } else { "serving clients" };
            if is_own {
                format!("{name} stopped {verb} after {}, and received {rest} after that.", amount(end))
            } else {
                format!("{name} received {}, and the last {rest} got no {kind}.", amount(requests.len()))
            }
        }
    });
    let problem = if responses[end].is_none() { "no response" } else { problem };
    derived.lines.push(arrival(phrases, node, first_failed, &format!(", which gets {problem}")));
}

/// Returns the messages that a node has received, in that order.
fn received<'a>(phrases: &Phrases<'a>, node: NodeId) -> Vec<&'a Message<'a>> {
    let all = phrases.trace.messages.all.iter();
    let mut messages: Vec<_> =
        all.filter(|message| message.to == Endpoint::Node(node) && message.arrived().is_some()).collect();
    anachron_sorted::by_key(&mut messages, |message| message.ended());
    messages
}

fn arrival(phrases: &Phrases<'_>, node: NodeId, message: &Message<'_>, remark: &str) -> Line {
    let (name, sender) = (phrases.node(node), phrases.endpoint(message.from));
    let text = format!("{name} receives {} from {sender}{remark}", phrases.message(message));
    let drawn = DrawnMessage { message: message.id, text: phrases.shorten(&message.summary.kind) };
    Line { node: Some(node), message: Some(drawn), ..Line::of_circumstance(message.ended(), text) }
}
