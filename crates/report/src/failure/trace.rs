//! The explanation of a [`Failure`], as text, as JSON and as a walkthrough.

use anachron_trace::{Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, OperationId, Outcome, VirtualTime};
use serde_json::{Value as Json, json};

use super::derivation::{Derived, Line, call_time, derive};
use super::{Failure, Kind};
use crate::content::capitalize_word;
use crate::phrases::Phrases;
use crate::style::Ink;
use crate::text::{paragraph, sanitize, truncate};
use crate::trace_index::{TraceIndex, virtual_time};
use crate::walkthrough::{CandidateOrders, MAX_STEPS, Walkthrough, WalkthroughStep};
use crate::{CauseLine, Marks, ReportInput, Span, Style, TimelineInput, Window, verdict};

/// The maximum number of nodes whose state is listed.
const MAX_NODES: usize = 12;

/// The part of a trace that explains a [`Failure`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FailureTrace {
    /// The time on which a report focuses: the violation, the unanswered request, or the last event that is cited.
    pub at: VirtualTime,
    /// The interval that a timeline should show.
    pub window: (VirtualTime, VirtualTime),
    /// The nodes that the failure concerns.
    pub nodes: Vec<NodeId>,
    /// The events that the failure depends on, in order of time.
    pub cause: Vec<CauseLine>,
    /// The messages that those steps handled or lost.
    pub messages: Vec<MessageId>,
    /// The heading of `states`, which names their instant.
    pub states_heading: String,
    /// The name and state of each node, at the instant at which the failure is evident.
    pub states: Vec<(String, String)>,
    /// Sentences that state the evidence, such as the first log entry that differs.
    pub summary: Vec<String>,
    failure: Failure,
    /// The instant of `states`.
    end: VirtualTime,
    /// The details of each line of `cause`.
    lines: Vec<Line>,
}

/// Returns the last request that did not succeed. One that is still pending may have been sent just before the end of the run.
fn last_unsuccessful_request(events: &[Event]) -> Option<OperationId> {
    let mut pending = Vec::new();
    let mut unsuccessful = None;
    for event in events {
        match &event.what {
            EventKind::Call { id, .. } => pending.push(*id),
            EventKind::Return { id, outcome, .. } => {
                pending.retain(|other| other != id);
                unsuccessful = unsuccessful.max((!matches!(outcome, Outcome::Ok(_))).then_some(*id));
            }
            _ => {}
        }
    }
    unsuccessful.or(pending.last().copied())
}

/// Returns the instant at which a failure is evident, or the last one that is traced.
fn evident_at(input: &ReportInput<'_>, failure: &Failure, request: Option<OperationId>) -> VirtualTime {
    let at = match &failure.kind {
        Kind::Invariant(at) => return *at,
        Kind::Guarantee(operations) => {
            let returns = operations.iter().filter_map(|&id| input.history.record(id).returned());
            returns.max().map(|end| virtual_time(end.0))
        }
        Kind::Liveness { until, .. } => until.or_else(|| {
            let is_return =
                |event: &&Event| matches!(event.what, EventKind::Return { id, .. } if Some(id) == request);
            let returned = input.events.iter().find(is_return).map(|event| event.time);

            // Healing may free the nodes after their client has stopped waiting.
            let record = input.history.records.get(request?.index());
            let is_left_pending =
                |end| record.is_some_and(|record| record.end.is_none() && virtual_time(record.call.0) < end);
            failure.investigation.workload_end.filter(|&end| is_left_pending(end)).or(returned)
        }),
        Kind::Divergence | Kind::LostWrite(_) => failure.investigation.convergence_check,
    };
    let at = at.or(input.events.last().map(|event| event.time)).unwrap_or_default();
    failure.investigation.traced.map_or(at, |(_, until)| until.min(at))
}

impl FailureTrace {
    /// Follows the trace backwards from the evidence for a failure.
    pub fn new(input: &ReportInput<'_>, failure: &Failure, style: Style) -> Self {
        let request = match failure.kind {
            Kind::Liveness { request: None, until: None, .. } => last_unsuccessful_request(input.events),
            _ => failure.request(),
        };
        let end = evident_at(input, failure, request);
        let (events, later) = input.events.split_at(input.events.partition_point(|event| event.time <= end));
        let mut trace = TraceIndex::new(input.history, events, input.nodes, Vec::new(), end);
        trace.end_faults(later);
        let phrases = Phrases { is_exact: true, multiple_keys: true, ..Phrases::new(&trace, style) };
        let contradiction = input.contradiction();
        let is_counterexample = contradiction.numbered == failure.operations();
        let conflict: Vec<OperationId> = match contradiction.wrong.zip(contradiction.missed) {
            Some((wrong, missed)) if is_counterexample => vec![wrong, missed],
            _ => Vec::new(),
        };
        let Derived { lines, summary, nodes, focus } = derive(&phrases, failure, request, &conflict, end);

        let at = match failure.kind {
            Kind::Invariant(_) | Kind::Guarantee(_) => end,
            _ => call_time(&trace, request).or(lines.last().map(|line| line.at)).unwrap_or(end),
        };
        let from = lines.first().map_or(at, |line| line.at.min(at));
        let to = lines.last().map_or(at, |line| line.at.max(at));
        let margin = (to.since(from).0 / 8).max(1_000_000);
        let state = |&node: &NodeId| (phrases.node(node), phrases.final_state(node, &focus));
        Self {
            at,
            window: (VirtualTime(from.0.saturating_sub(margin)), VirtualTime(to.0.saturating_add(margin))),
            cause: lines.iter().map(|line| CauseLine { at: line.at, text: line.text.clone() }).collect(),
            messages: lines.iter().filter_map(|line| Some(line.message.as_ref()?.message)).collect(),
            states_heading: format!("State at {end}"),
            states: nodes.iter().take(MAX_NODES).map(state).collect(),
            failure: failure.clone(),
            nodes,
            summary: summary.iter().map(|statement| statement.say(&phrases)).collect(),
            end,
            lines,
        }
    }

    /// Draws the timeline around the failure, or of the entire run, with a mark at the failure.
    pub fn timeline(&self, input: &ReportInput<'_>, is_whole: bool, style: Style) -> String {
        let time = |time: VirtualTime| i64::try_from(time.0).unwrap_or(i64::MAX);
        let (from, to) = (time(self.window.0), time(self.window.1));
        let ends = input.history.records.iter().map(|record| record.end.unwrap_or(record.call).0);
        let window =
            if is_whole { Window::Between(0, ends.fold(to, i64::max)) } else { Window::Between(from, to) };
        let marks = Marks { numbered: self.failure.operations(), wrong: None };
        let timeline = TimelineInput { marks, ..input.timeline_input(window, style) };
        let label = match self.failure.kind {
            Kind::Invariant(_) | Kind::Guarantee(_) => "violation",
            Kind::Liveness { until: None, .. } => "request",
            _ => "last event",
        };
        crate::timeline::failure_timeline(&timeline, (time(self.at), label), is_whole)
    }

    /// Renders the evidence and the steps that explain the failure, under a heading. Empty if there are none.
    pub fn cause_text(&self, style: Style) -> String {
        let title = match self.failure.kind {
            _ if self.cause.is_empty() => return String::new(),
            Kind::Invariant(_) => "Events that led to the invariant violation (from the trace):",
            Kind::Guarantee(_) => "Events that led to these results (from the trace):",
            Kind::Liveness { .. } => "The last progress, and what followed (from the trace):",
            Kind::Divergence | Kind::LostWrite(_) => "Events that led to the final values (from the trace):",
        };
        let cite = |line: &Line| match line.step.filter(|_| self.failure.cites_sources && line.node.is_some())
        {
            Some(step) => (format!("{} (step {step})", line.text_before_calls), line.calls.clone()),
            None => (line.text.clone(), Vec::new()),
        };
        let (texts, calls): (Vec<_>, Vec<_>) = self.lines.iter().map(cite).unzip();
        let lines: Vec<_> = self.lines.iter().map(|line| line.at).zip(texts).collect();
        let summary: String = self.summary.iter().map(|sentence| paragraph("", sentence, style)).collect();
        let separator = if summary.is_empty() { "" } else { "\n" };
        summary + separator + &verdict::format_cited_events(title, &lines, &calls, style)
    }

    /// Returns [`cause`](Self::cause), with a further line for each call if the failure cites the source code.
    pub fn cited_cause(&self) -> Vec<CauseLine> {
        let mut cause = Vec::new();
        for line in &self.lines {
            let calls = if self.failure.cites_sources { &line.calls[..] } else { &[] };
            let text = if calls.is_empty() { &line.text } else { &line.text_before_calls };
            let calls =
                calls.iter().map(|call| format!("↳ {}: {}", call.location(Style::default()), call.text));
            cause.extend([text.clone()].into_iter().chain(calls).map(|text| CauseLine { at: line.at, text }));
        }
        cause
    }

    /// Renders the nodes' states, under a heading. Empty if there are none.
    pub fn states_text(&self, style: Style) -> String {
        let Some(width) = self.states.iter().map(|(name, _)| crate::text::width(name)).max() else {
            return String::new();
        };
        let row = |(name, state): &(String, String)| {
            paragraph(&format!("  {}  ", crate::text::pad(name, width)), state, style)
        };
        let heading = style.paint(Ink::Strong, &sanitize(&format!("{}:", self.states_heading), style));
        format!("{heading}\n{}", self.states.iter().map(row).collect::<String>())
    }

    /// Returns the JSON record of kind `failure`.
    pub fn json_line(&self, input: &ReportInput<'_>) -> String {
        let event = |line: &Line| {
            let calls = line.calls.iter().map(|call| {
                json!({ "method": call.method, "file": call.file, "line": call.line, "text": call.text })
            });
            json!({
                "at_ns": line.at.0,
                "step": line.step,
                "node": line.node.and_then(|node| Some(&input.nodes.get(node.index())?.name)),
                "message": line.message.as_ref().map(|drawn| drawn.message.0),
                "text": line.text,
                "calls": calls.collect::<Json>(),
            })
        };
        let states = self.states.iter().map(|(node, state)| json!({ "node": node, "text": state }));
        let sentences = [self.failure.sentence()].into_iter().chain(self.failure.details.iter().cloned());
        let fields = json!({
            "headline": self.failure.headline(),
            "sentences": sentences.chain(self.summary.iter().cloned()).collect::<Json>(),
            "operations": self.failure.operations().iter().map(|id| id.0).collect::<Json>(),
            "events": self.lines.iter().map(event).collect::<Json>(),
            "state_at_ns": self.end.0,
            "states": states.collect::<Json>(),
        });
        crate::jsonl::line("failure", fields)
    }

    /// Makes the walkthrough of a run lead to the failure instead of the verdict on its history. Sentences are truncated to
    /// `max_width` columns.
    pub fn redirect(&self, walkthrough: &mut Walkthrough, max_width: usize, style: Style) {
        let end = self.cause.iter().map(|line| line.at).fold(self.at, VirtualTime::max);
        let step = |at: VirtualTime, text: &str, nodes: Vec<NodeId>, messages: Vec<usize>| WalkthroughStep {
            kind: "event",
            at,
            from: at,
            to: at,
            sentence: vec![Span::plain(truncate(&sanitize(text, style), max_width, style))],
            operations: Vec::new(),
            nodes,
            votes: Vec::new(),
            messages,
            missing: Vec::new(),
        };
        let mut steps = std::mem::take(&mut walkthrough.all);
        let is_covered = |step: &WalkthroughStep| self.cause.iter().any(|line| line.at == step.at);
        steps.retain(|step| {
            step.kind == "start" || step.kind != "orders" && step.at <= end && !is_covered(step)
        });
        // The earliest steps after the start matter least.
        let excess = (steps.len() + self.cause.len() + 1).saturating_sub(MAX_STEPS);
        steps.drain(steps.len().min(1)..steps.len().min(1 + excess));
        for line in &self.lines {
            let drawn = line.message.as_ref().map(|message| {
                walkthrough.drawn.iter().position(|other| other.message == message.message).unwrap_or_else(
                    || {
                        walkthrough.drawn.push(message.clone());
                        walkthrough.drawn.len() - 1
                    },
                )
            });
            let sentence = format!("{}.", capitalize_word(&line.text));
            steps.push(step(
                line.at,
                &sentence,
                line.node.into_iter().collect(),
                drawn.into_iter().collect(),
            ));
        }
        anachron_sorted::by_key(&mut steps, |step| step.at);
        let text = self.failure.text.trim_end().trim_end_matches(['.', ':']);
        steps.push(step(end, &format!("{}: {text}.", self.failure.title()), self.nodes.clone(), Vec::new()));
        let mut from = VirtualTime::ZERO;
        for index in 0..steps.len() {
            let next = steps.get(index + 1).map_or(end, |next| next.at);
            (steps[index].from, steps[index].to) = (from, steps[index].to.min(next).max(from));
            from = steps[index].to;
        }
        (walkthrough.all, walkthrough.orders) = (steps, CandidateOrders::default());
    }
}
