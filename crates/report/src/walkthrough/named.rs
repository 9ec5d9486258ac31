//! Builds a walkthrough from the events that a scenario names, with the scenario's captions.
//!
//! Each step ends at the instant of its event, so the animation shows the state that the caption describes.

use std::fmt;

use anachron_sorted::SortedSet;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{OperationId, VirtualTime};

use super::events::event_names;
use super::messages::{VisibleMessage, select_messages};
use super::selection::{DraftStep, StepKind};
use super::{MAX_OPERATIONS, Narrator, Walkthrough, covered_operations, end_time, orders};
use crate::phrases::Phrases;
use crate::text::sanitize;
use crate::trace_index::{Delivery, TraceIndex};
use crate::{ReportInput, Span, Style};

/// The name of the initial state.
const START: &str = "start";
/// The name of the final step, which shows the candidate linearizations.
const VERDICT: &str = "verdict";

/// A step that a scenario specifies.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NamedStep {
    /// The name of an event, such as `B returns 5`, or `start` or `verdict`.
    pub event: String,
    /// The earliest time at which the event may occur. The event must also follow that of the previous step.
    pub from: VirtualTime,
    /// The text to show.
    pub caption: String,
}

impl NamedStep {
    /// Creates a step for the first matching event at or after `from`.
    pub fn new(event: impl Into<String>, from: VirtualTime, caption: impl Into<String>) -> Self {
        Self { event: event.into(), from, caption: caption.into() }
    }
}

/// The error for a named event that does not occur in the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MissingEvent {
    /// The step's number, starting at 1.
    number: usize,
    event: String,
    from: VirtualTime,
}

impl fmt::Display for MissingEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, event, from } = self;
        write!(f, "step {number} names the event `{event}`, which does not occur at or after {from}")
    }
}

impl std::error::Error for MissingEvent {}

/// Builds a walkthrough with one step per element of `steps`, followed by a step for the verdict unless the
/// last element already is `verdict`.
///
/// # Errors
/// Fails if an event does not occur in the run, or occurs only before its step's `from` time or the previous
/// step's event. `start` can only be the first step, and `verdict` only the last.
pub fn named_walkthrough(
    input: &ReportInput<'_>,
    steps: &[NamedStep],
    style: Style,
) -> Result<Walkthrough, MissingEvent> {
    let (steps, verdict) = match steps {
        [rest @ .., last] if last.event == VERDICT => (rest, Some(last)),
        _ => (steps, None),
    };
    let events = find_events(input, steps, style)?;
    let last = events.iter().flatten().map(|event| event.time).max().unwrap_or(VirtualTime::ZERO);
    let until = if input.explanation.is_some() { last.max(end_time(input)) } else { last };
    let history = input.history;
    let mut covered = covered_operations(input, until);
    covered.extend(events.iter().flatten().filter_map(|event| operation_of(event)));
    anachron_sorted::by_key(&mut covered, |&id| (history.record(id).call, id));
    covered.dedup();
    covered.truncate(MAX_OPERATIONS);

    let trace = TraceIndex::new(history, input.events, input.nodes, covered, until);
    let phrases = Phrases::new(&trace, style);
    let causes: Vec<Vec<usize>> = events
        .iter()
        .map(|event| event.map(|event| causing_messages(&trace, event)).unwrap_or_default())
        .collect();
    let mut extra = causes.concat();
    extra.extend(events.iter().flatten().flat_map(|event| pending_writes(&trace, event.time)));
    let visible = select_messages(&phrases, &extra);
    let orders = orders::candidate_orders(input, &phrases);
    let narrator = Narrator {
        input,
        trace: &trace,
        phrases: &phrases,
        visible: &visible,
        orders: &orders,
        headline: &[],
    };
    let caption = |step: &NamedStep| vec![Span::plain(sanitize(&step.caption, style))];
    let (mut all, mut from) = (Vec::new(), VirtualTime::ZERO);
    for ((named, event), causes) in steps.iter().zip(&events).zip(&causes) {
        let at = event.map_or(VirtualTime::ZERO, |event| event.time);
        let kind = event.map_or(StepKind::Start, |event| step_kind(input, &trace, event));
        let mut step = narrator.step(&DraftStep::essential(at, kind), from, at, caption(named));
        step.operations = event.and_then(operation_of).into_iter().collect();
        step.messages = step_messages(&trace, &visible, causes, &step);
        all.push(step);
        from = at;
    }
    let draft = DraftStep::essential(until, StepKind::Orders);
    let sentence = verdict.map_or_else(|| narrator.narrate(&draft, until), caption);
    all.push(narrator.step(&draft, from, until, sentence));
    Ok(narrator.finish(all))
}

/// Returns the event of each step, or `None` for the start.
fn find_events<'a>(
    input: &ReportInput<'a>,
    steps: &[NamedStep],
    style: Style,
) -> Result<Vec<Option<&'a Event>>, MissingEvent> {
    let trace = TraceIndex::new(input.history, input.events, input.nodes, Vec::new(), VirtualTime::MAX);
    let phrases = Phrases::new(&trace, style);
    let mut remaining =
        input.events.iter().enumerate().map(|(position, event)| (event, event_names(&phrases, position)));
    let (mut found, mut previous) = (Vec::new(), VirtualTime::ZERO);
    for (index, step) in steps.iter().enumerate() {
        if index == 0 && step.event == START {
            found.push(None);
            continue;
        }
        let from = step.from.max(previous);
        let (event, _) =
            remaining.find(|(event, names)| event.time >= from && names.contains(&step.event)).ok_or_else(
                || MissingEvent { number: index + 1, event: sanitize(&step.event, style), from },
            )?;
        previous = event.time;
        found.push(Some(event));
    }
    Ok(found)
}

fn operation_of(event: &Event) -> Option<OperationId> {
    match event.what {
        EventKind::Call { id, .. } | EventKind::Return { id, .. } => Some(id),
        _ => None,
    }
}

fn step_kind(input: &ReportInput<'_>, trace: &TraceIndex<'_>, event: &Event) -> StepKind {
    match event.what {
        EventKind::Return { id, .. } if input.anomalous_operation() == Some(id) => StepKind::Anomaly,
        EventKind::Role { node, .. } => trace
            .leaders
            .iter()
            .position(|leader| (leader.node, leader.step) == (node, event.step))
            .map_or(StepKind::Event, StepKind::Leader),
        EventKind::FaultBegins { .. } => StepKind::Faults(Vec::new()),
        _ => StepKind::Event,
    }
}

/// Returns the messages that led to an event, as indices into `trace.messages.all`.
fn causing_messages(trace: &TraceIndex<'_>, event: &Event) -> Vec<usize> {
    let all = &trace.messages.all;
    let with_causes = |index: usize| {
        let message = &all[index];
        let chain = message.sender().map(|sender| trace.chain(sender, message.step)).unwrap_or_default();
        trace.messages.broadcast(index).chain(chain).collect::<Vec<usize>>()
    };
    let chain: Vec<usize> = match event.what {
        EventKind::Delivered { message } | EventKind::Lost { message, .. } => {
            let Some(named) = trace.messages.get(message) else { return Vec::new() };
            // Include the messages of the same type that were sent to the same node at the same time, such as
            // votes.
            let is_simultaneous = |&index: &usize| {
                let other = &all[index];
                (other.to, other.sent, &other.summary.kind) == (named.to, named.sent, &named.summary.kind)
            };
            (0..all.len()).filter(is_simultaneous).flat_map(with_causes).collect()
        }
        EventKind::Role { node, .. } | EventKind::Facts { node, .. } | EventKind::StepFact { node, .. } => {
            trace.chain(node, event.step)
        }
        EventKind::Return { .. } => {
            let response = all.iter().position(
                |message| matches!(message.delivery, Delivery::Delivered { step, .. } if step == event.step),
            );
            response.map(with_causes).unwrap_or_default()
        }
        _ => Vec::new(),
    };
    chain.into_iter().flat_map(|index| trace.quorum_messages(index)).collect()
}

/// Returns the oldest message on each link between nodes that carries data and is in flight at time `at`.
fn pending_writes(trace: &TraceIndex<'_>, at: VirtualTime) -> Vec<usize> {
    let mut links = SortedSet::new();
    let pending = trace.messages.all.iter().enumerate().filter(|(_, message)| {
        message.sent < at
            && message.ended() > at
            && message.carries_data()
            && message.receiving_peer().is_some()
            && links.insert((message.from, message.to))
    });
    pending.map(|(index, _)| index).collect()
}

/// Returns the messages to draw in a step: its causes, other messages of the same operations, and writes that
/// are still in flight. If the event has no causes and no operations, returns every visible message that was
/// in flight since the previous step.
fn step_messages(
    trace: &TraceIndex<'_>,
    visible: &[VisibleMessage],
    causes: &[usize],
    step: &super::WalkthroughStep,
) -> Vec<usize> {
    let all = &trace.messages.all;
    let mut operations = step.operations.clone();
    // Operations that start and end at the same times as the step's operation would otherwise appear in no
    // step.
    let interval = |id: OperationId| (trace.history.record(id).call, trace.history.record(id).end);
    let is_simultaneous =
        |&&id: &&OperationId| step.operations.iter().any(|&own| interval(own) == interval(id));
    operations.extend(trace.operations.iter().filter(is_simultaneous));
    if operations.is_empty() {
        operations.extend(causes.iter().flat_map(|&index| all[index].operations));
    }
    let is_shown = |(index, message): &(usize, &VisibleMessage)| {
        let source = trace.messages.index_of(message.drawn.message);
        let is_pending_write =
            message.ended > step.to && source.is_some_and(|position| all[position].carries_data());
        let is_related = source.is_some_and(|position| causes.contains(&position))
            || step.messages.contains(index)
            || message.operations.iter().any(|id| operations.contains(id));
        message.sent < step.to
            && message.ended > step.from
            && (is_related || is_pending_write || causes.is_empty() && operations.is_empty())
    };
    visible.iter().enumerate().filter(is_shown).map(|(index, _)| index).collect()
}
