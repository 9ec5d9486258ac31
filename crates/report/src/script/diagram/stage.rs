//! Turns a script's run into a walkthrough with one step for each step of the script, so that it plays like a timed run.

use anachron_environment::script::StepAction;
use anachron_sorted::SortedMap;
use anachron_trace::MessageId;
use anachron_vocabulary::{OperationId, VirtualTime};

use super::{Frame, Interval};
use crate::Span;
use crate::trace_index::{Message, TraceIndex};
use crate::walkthrough::{DrawnMessage, Walkthrough, WalkthroughStep};

/// The number of messages that a step animates on one directed link. An election and its first entry take three.
const MAX_MESSAGES_PER_LINK: usize = 3;

/// Returns the walkthrough up to the last step. It has no verdict yet. `frames` has the start, and then one frame per interval.
pub(super) fn walkthrough(
    trace: &TraceIndex<'_>,
    start: VirtualTime,
    intervals: &[Interval<'_>],
    frames: &[Frame],
) -> Walkthrough {
    let mut walkthrough = Walkthrough {
        all: vec![step("start", [start, start], &frames[0])],
        operations: trace.operations.clone(),
        keepers: trace.nodes().filter(|&node| trace.is_replica(node)).collect(),
        ..Walkthrough::default()
    };

    let mut drawn_indices: SortedMap<MessageId, usize> = SortedMap::new();
    let mut in_flight = Vec::new();
    for (interval, frame) in intervals.iter().zip(&frames[1..]) {
        let kind = match interval.step.action {
            _ if frame.is_anomalous => "wrong-answer",
            StepAction::Fault => "fault",
            _ => "event",
        };
        let mut next = step(kind, [interval.before(), interval.after()], frame);
        next.missing = missing_writes(trace, interval.after());

        for message in interval.animated_messages(&in_flight) {
            let index = *drawn_indices.entry(message.id).or_insert(walkthrough.drawn.len());
            if index == walkthrough.drawn.len() {
                walkthrough
                    .drawn
                    .push(DrawnMessage { message: message.id, text: interval.message_label(message) });
            }
            next.messages.push(index);
        }
        walkthrough.all.push(next);

        in_flight.extend(interval.sent());
        in_flight.retain(|message| message.ended() > interval.after());
    }
    walkthrough
}

fn step(kind: &'static str, [from, to]: [VirtualTime; 2], frame: &Frame) -> WalkthroughStep {
    let sentence = vec![Span::plain(&frame.line)];
    WalkthroughStep { kind, at: to, from, to, sentence, ..WalkthroughStep::default() }
}

/// Returns the latest acknowledged writes that some replica lacks.
fn missing_writes(trace: &TraceIndex<'_>, at: VirtualTime) -> Vec<OperationId> {
    let mut writes = trace.acknowledged(at);
    writes.retain(|&id| trace.nodes().any(|node| trace.is_replica(node) && !trace.has_write(node, id, at)));
    writes
}

impl<'a> Interval<'a> {
    /// Returns the last messages on each link, in the order in which to show them. `in_flight` has those of earlier steps.
    fn animated_messages(&self, in_flight: &[&'a Message<'a>]) -> Vec<&'a Message<'a>> {
        let is_wait = matches!(self.step.action, StepAction::Wait(_));
        let (released, waiting): (Vec<&Message<'_>>, Vec<_>) =
            in_flight.iter().partition(|message| self.contains(message.ended()));
        let sent = self.sent().iter().filter(|message| !is_wait || !self.is_routine(message));

        let mut messages: Vec<&Message<'_>> = Vec::new();
        for message in released.into_iter().chain(sent).rev() {
            if count_on_link(&messages, message) < MAX_MESSAGES_PER_LINK {
                messages.push(message);
            }
        }

        // A message that still waits stays in view, unless the step uses its link.
        for message in waiting.into_iter().rev() {
            if count_on_link(&messages, message) == 0 {
                messages.push(message);
            }
        }

        messages.reverse();
        messages
    }
}

/// Counts the messages that have the sender and the receiver of `message`.
fn count_on_link(messages: &[&Message<'_>], message: &Message<'_>) -> usize {
    messages.iter().filter(|other| (other.from, other.to) == (message.from, message.to)).count()
}
