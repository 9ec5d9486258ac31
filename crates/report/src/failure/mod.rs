//! Explains a failure that the history does not show: an invariant violation, a liveness failure or divergence.
//!
//! ```text
//! 500.0 ms  an operator tells n1 to remove n4. n1 takes the members to be n1 n2 (was n1 n2 n4)
//! ```
//!
//! Every line describes a step that occurred in the trace. As in [`cause`](crate::cause()), the steps are selected
//! heuristically, so they are not proven to have caused the failure.

mod obstacles;
mod selection;

use anachron_trace::MessageId;
use anachron_vocabulary::{Key, NodeId, OperationId, Value, VirtualTime};

use crate::content::capitalize_word;
use crate::phrases::Phrases;
use crate::style::Ink;
use crate::text::{paragraph, sanitize, truncate};
use crate::trace_index::TraceIndex;
use crate::walkthrough::{CandidateOrders, DrawnMessage, MAX_STEPS, Walkthrough, WalkthroughStep};
use crate::{CauseLine, Marks, ReportInput, Span, Style, TimelineInput, Window, verdict};

/// The maximum number of nodes whose state is listed.
const MAX_NODES: usize = 12;

/// A failure of a property other than the consistency of the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    kind: Kind,
    /// The name of the invariant. Empty for other kinds.
    property: String,
    /// The first line of the description.
    text: String,
    /// The other lines, such as a traceback.
    details: Vec<String>,
    /// What each node stores at the end of the run, if that is known.
    contents: Vec<Vec<(Key, Value)>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Invariant(VirtualTime),
    /// The request that shows the failure, or `None` for the last one that did not succeed.
    Liveness(Option<OperationId>),
    Divergence,
    LostWrite,
}

impl Failure {
    /// Creates the violation of an invariant. The explanation follows the nodes that `text` names.
    pub fn invariant(name: &str, at: VirtualTime, text: &str) -> Self {
        Self { property: name.to_owned(), ..Self::new(Kind::Invariant(at), text) }
    }

    /// Creates a liveness failure. The explanation follows `request`, or else the last request that did not succeed.
    pub fn liveness(request: Option<OperationId>, text: &str) -> Self {
        Self::new(Kind::Liveness(request), text)
    }

    /// Creates the failure of replicas to converge.
    pub fn divergence(text: &str) -> Self {
        Self::new(Kind::Divergence, text)
    }

    /// Creates the loss of a write that nothing superseded.
    pub fn lost_write(text: &str) -> Self {
        Self::new(Kind::LostWrite, text)
    }

    fn new(kind: Kind, text: &str) -> Self {
        let mut lines = text.lines().map(str::to_owned);
        let text = lines.next().unwrap_or_default();
        Self { kind, property: String::new(), text, details: lines.collect(), contents: Vec::new() }
    }

    /// Adds what each node stores at the end of the run, which a truncated trace may not show.
    #[must_use]
    pub fn with_final_contents(self, contents: Vec<Vec<(Key, Value)>>) -> Self {
        Self { contents, ..self }
    }

    /// Returns the time of an invariant violation. Other failures have no single time.
    pub fn time(&self) -> Option<VirtualTime> {
        if let Kind::Invariant(at) = self.kind { Some(at) } else { None }
    }

    /// Returns the request that shows a liveness failure, if one was given.
    pub fn request(&self) -> Option<OperationId> {
        if let Kind::Liveness(request) = self.kind { request } else { None }
    }

    fn title(&self) -> &'static str {
        match self.kind {
            Kind::Invariant(_) => "Invariant violated",
            Kind::Liveness(_) => "Liveness failure",
            Kind::Divergence => "Replicas diverge",
            Kind::LostWrite => "Write lost",
        }
    }

    fn with_property(&self, title: &str, style: Style) -> String {
        match &*self.property {
            "" => title.to_owned(),
            property => format!("{title}: {}", sanitize(property, style)),
        }
    }

    /// Returns a headline that names the property, such as `Invariant violated: Election Safety`.
    pub fn headline(&self) -> String {
        self.with_property(self.title(), Style::default())
    }

    /// Returns a sentence that describes the failure.
    pub fn sentence(&self) -> String {
        let text = self.text.trim_end().trim_end_matches('.');
        let period = if text.ends_with(':') { "" } else { "." };
        match self.kind {
            Kind::Invariant(at) => format!("At {at}, {text}{period}"),
            _ if text.starts_with(char::is_uppercase) => format!("{text}{period}"),
            _ => format!("In this run, {text}{period}"),
        }
    }

    /// Returns the lines of the description after the first, such as a traceback.
    pub fn details(&self) -> &[String] {
        &self.details
    }

    /// Returns whether `line` quotes the description of this failure.
    pub fn is_quoted_in(&self, line: &str) -> bool {
        line.contains(&self.text)
    }

    /// Renders the headline and the sentence for a terminal.
    pub fn verdict_text(&self, style: Style) -> String {
        let badge = format!("{} {}", style.glyphs().fail, self.title().to_uppercase());
        let headline = self.with_property(&style.paint(Ink::Violation, &badge), style);
        let details: String = self.details.iter().map(|line| paragraph("    ", line, style)).collect();
        format!("{headline}\n{}{details}", paragraph("  ", &self.sentence(), style))
    }
}

/// The part of a trace that explains a [`Failure`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FailureTrace {
    /// The time on which a report focuses: the violation, the unanswered request, or the last change to a diverging value.
    pub at: VirtualTime,
    /// The interval that a timeline should show.
    pub window: (VirtualTime, VirtualTime),
    /// The nodes that the failure concerns.
    pub nodes: Vec<NodeId>,
    /// The steps that led to the failure or followed the unanswered request, in order of time.
    pub cause: Vec<CauseLine>,
    /// The messages that those steps handled or lost.
    pub messages: Vec<MessageId>,
    /// The heading of `states`.
    pub states_heading: String,
    /// The name and state of each node: at an invariant violation, and otherwise at the end of the run.
    pub states: Vec<(String, String)>,
    failure: Failure,
    /// The node and the message of each line of `cause`.
    subjects: Vec<(Option<NodeId>, Option<DrawnMessage>)>,
}

impl FailureTrace {
    /// Selects the steps that explain a failure. The cost is linear in the size of the trace.
    pub fn new(input: &ReportInput<'_>, failure: &Failure, style: Style) -> Self {
        let until = failure.time().unwrap_or(VirtualTime::MAX);
        let events = &input.events[..input.events.partition_point(|event| event.time <= until)];
        let trace = TraceIndex::new(input.history, events, input.nodes, Vec::new(), until);
        let phrases = Phrases { is_exact: true, multiple_keys: true, ..Phrases::new(&trace, style) };
        let selection = selection::select(input, &phrases, failure);
        let contents = |node: NodeId| failure.contents.get(node.index()).filter(|_| failure.time().is_none());
        let state =
            |&node: &NodeId| (phrases.node(node), phrases.final_state(node, contents(node), &selection.keys));
        let (from, to) = selection.interval;
        let margin = (to.since(from).0 / 8).max(1_000_000);
        let (cause, subjects): (Vec<_>, Vec<_>) = (selection.lines.into_iter())
            .map(|line| (CauseLine { at: line.at, text: line.text }, (line.node, line.message)))
            .unzip();
        Self {
            at: selection.at,
            window: (VirtualTime(from.0.saturating_sub(margin)), VirtualTime(to.0.saturating_add(margin))),
            messages: subjects.iter().filter_map(|(_, drawn)| Some(drawn.as_ref()?.message)).collect(),
            states_heading: failure.time().map_or("Final state".to_owned(), |at| format!("State at {at}")),
            states: selection.nodes.iter().take(MAX_NODES).map(state).collect(),
            nodes: selection.nodes,
            failure: failure.clone(),
            cause,
            subjects,
        }
    }

    /// Draws the timeline around the failure, or of the entire run, with a mark at the failure.
    pub fn timeline(&self, input: &ReportInput<'_>, is_whole: bool, style: Style) -> String {
        let time = |time: VirtualTime| i64::try_from(time.0).unwrap_or(i64::MAX);
        let (from, to) = (time(self.window.0), time(self.window.1));
        let ends = input.history.records.iter().map(|record| record.end.unwrap_or(record.call).0);
        let window =
            if is_whole { Window::Between(0, ends.fold(to, i64::max)) } else { Window::Between(from, to) };
        let request = self.failure.request();
        let marks = Marks { numbered: request.as_slice(), wrong: None };
        let timeline = TimelineInput { marks, ..input.timeline_input(window, style) };
        let label = match self.failure.kind {
            Kind::Invariant(_) => "violation",
            Kind::Liveness(_) => "request",
            Kind::Divergence | Kind::LostWrite => "last change",
        };
        crate::timeline::failure_timeline(&timeline, (time(self.at), label), is_whole)
    }

    /// Renders the steps that explain the failure, under a heading. Empty if there are none.
    pub fn cause_text(&self, style: Style) -> String {
        let title = match self.failure.kind {
            _ if self.cause.is_empty() => return String::new(),
            Kind::Invariant(_) => "Events that led to the invariant violation (from the trace):",
            Kind::Liveness(_) => "The request and what followed (from the trace):",
            Kind::Divergence | Kind::LostWrite => "Last changes to the values (from the trace):",
        };
        verdict::format_events(title, &self.cause, style)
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
        for (line, (node, message)) in self.cause.iter().zip(&self.subjects) {
            let drawn = message.as_ref().map(|message| {
                walkthrough.drawn.iter().position(|other| other.message == message.message).unwrap_or_else(
                    || {
                        walkthrough.drawn.push(message.clone());
                        walkthrough.drawn.len() - 1
                    },
                )
            });
            let sentence = format!("{}.", capitalize_word(&line.text));
            steps.push(step(line.at, &sentence, node.iter().copied().collect(), drawn.into_iter().collect()));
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
