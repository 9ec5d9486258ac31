//! Explains a node program's stall or exit by the messages that it read and wrote.
//!
//! The other events of its trace, such as timers, belong to the simulator's adapter and mean nothing to the program's author.

use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::derivation::{Derived, Line};
use super::statement::{Circumstance, Statement, Unserved};
use super::{Failure, Kind};
use crate::phrases::Phrases;
use crate::trace_index::Message;
use crate::walkthrough::DrawnMessage;

/// The number of messages that are shown before an exit.
const MAX_INPUTS: usize = 3;

/// Explains a liveness failure, or a violation by a node that has ended or reports no role. Returns `None` for any other failure.
pub(super) fn derive<'a>(phrases: &Phrases<'a>, failure: &Failure) -> Option<Derived<'a>> {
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
            derived.lines.extend(
                last.iter().map(|message| arrival(phrases, node, message, &Circumstance::Arrival(message))),
            );
        }
        _ => return None,
    }
    anachron_sorted::by_key(&mut derived.lines, |line| line.at);
    Some(derived)
}

/// Adds where a node's responses ended, or turned into errors.
fn add_responses<'a>(phrases: &Phrases<'a>, node: NodeId, derived: &mut Derived<'a>) {
    let messages = &phrases.trace.messages;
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

    // A single request may still be in progress.
    let is_silent = requests.len() > answered + 1 || answered == 0 && !requests.is_empty();
    let end = if is_silent { answered } else { served };
    let Some(&request) = requests.get(end) else { return };
    let last = end.checked_sub(1).and_then(|last| responses[last]);

    // Another node may respond in this one's place, and this one may later respond to another's requests.
    let own_last = messages.all.iter().rfind(|message| {
        message.sender() == Some(node)
            && matches!(message.to, Endpoint::Client(_))
            && (is_silent || message.is_result())
    });
    let has_stopped = own_last.zip(last).is_some_and(|(own, last)| own.id == last.id);
    let failed = requests.split_off(end);
    let unserved = Unserved { node, earlier: requests, failed, is_silent, has_stopped };
    derived.summary.push(Statement::Unserved(unserved.clone()));

    if let Some(last) = last {
        let line = Line::of_circumstance(phrases, &Circumstance::LastResponse(last, unserved));
        derived.lines.push(Line { node: last.sender(), ..line });
    }
    if last.is_some() || is_silent {
        let failure = Circumstance::FailedRequest { request, error: responses[end] };
        derived.lines.push(arrival(phrases, node, request, &failure));
    }
}

/// Returns the messages that a node has received, in that order.
fn received<'a>(phrases: &Phrases<'a>, node: NodeId) -> Vec<&'a Message<'a>> {
    let all = phrases.trace.messages.all.iter();
    let mut messages: Vec<_> =
        all.filter(|message| message.to == Endpoint::Node(node) && message.arrived().is_some()).collect();
    anachron_sorted::by_key(&mut messages, |message| message.ended());
    messages
}

fn arrival(
    phrases: &Phrases<'_>,
    node: NodeId,
    message: &Message<'_>,
    circumstance: &Circumstance<'_>,
) -> Line {
    let drawn = DrawnMessage { message: message.id, text: phrases.shorten(&message.summary.kind) };
    Line { node: Some(node), message: Some(drawn), ..Line::of_circumstance(phrases, circumstance) }
}
