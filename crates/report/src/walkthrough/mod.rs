//! Builds a walkthrough of a run: about ten steps from the initial state to the verdict, each with one short
//! sentence.
//!
//! ```text
//! 24.1 ms  A writes 10, and only n1 has it.
//!   35 ms  n1 crashes with the only copy of 10.
//!   45 ms  An operator promotes n2 to leader, but it never received 10.
//!   62 ms  B reads 5 from n2, which never received 10.
//! ```
//!
//! Everything is derived from the trace and the verdict, not from the scenario. [`named_walkthrough`] instead
//! takes the steps and their captions from a scenario, and [`Narration`] has a caption for every event.
//!
//! # Steps
//!
//! There is a step for the start, each response, each operation that receives none, each fault, each new
//! leader and its candidacy, the anomalous result, any later reads that return an older value, and the
//! candidate linearizations. A request has its own step if something else happens before its response.
//! Overlapping operations share a step. If there are more than [`MAX_STEPS`] steps, the `selection` module
//! drops the least important.

mod captions;
mod events;
mod messages;
mod named;
mod narration;
mod node_facts;
mod node_state;
mod orders;
mod reversal;
mod selection;
mod summary;

use std::fmt::Write as _;

use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

pub use captions::{Caption, Narration};
pub use messages::DrawnMessage;
pub use named::{MissingEvent, NamedStep, named_walkthrough};
pub use node_state::{NodeSnapshot, NodeState, node_snapshots, node_states};
pub use orders::{CandidateOrder, CandidateOrders, OrderStep};
pub use summary::{Summary, summary};

pub use crate::trace_index::{MissingReason, ResultSource};

use crate::phrases::Phrases;
use crate::trace_index::{TraceIndex, virtual_time};
use crate::{ReportContent, ReportInput, Span, Style};
use messages::{VisibleMessage, select_messages};
use selection::{DraftStep, StepKind};

/// The maximum number of steps in a walkthrough, unless a scenario specifies the steps.
pub const MAX_STEPS: usize = 12;
/// The maximum number of words in a step's sentence, unless it is a scenario's caption.
pub const MAX_SENTENCE_WORDS: usize = 14;
/// The maximum number of operations in a walkthrough. For a larger history, only the counterexample is
/// covered.
const MAX_OPERATIONS: usize = 24;

/// One step of a walkthrough.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WalkthroughStep {
    /// The kind of step, such as `answer` (a response), `fault` or `leader`.
    pub kind: &'static str,
    /// The time of the step's main event, such as the return of its operations or the start of its fault.
    pub at: VirtualTime,
    /// The start time, which is the end of the previous step.
    pub from: VirtualTime,
    /// The end time, which is extended to include the arrival of messages in flight.
    pub to: VirtualTime,
    /// A description of the step. Unless it is a scenario's caption, it has at most [`MAX_SENTENCE_WORDS`]
    /// words.
    pub sentence: Vec<Span>,
    /// The operations involved.
    pub operations: Vec<OperationId>,
    /// The nodes involved, such as the new leader or the nodes that crashed.
    pub nodes: Vec<NodeId>,
    /// In an election step, the nodes that have voted for the candidate by the end of the step.
    pub votes: Vec<NodeId>,
    /// The step's messages, as indices into [`Walkthrough::drawn`].
    pub messages: Vec<usize>,
    /// The latest acknowledged writes that some replica is missing.
    pub missing: Vec<OperationId>,
}

/// A step-by-step description of a run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Walkthrough {
    /// The steps, in order of time.
    pub all: Vec<WalkthroughStep>,
    /// The messages to draw, in the order in which they were sent.
    pub drawn: Vec<DrawnMessage>,
    /// The candidate linearizations (orders consistent with real time), which the last step shows.
    pub orders: CandidateOrders,
    /// The operations that the walkthrough covers.
    pub operations: Vec<OperationId>,
    /// The sources of the two contradicting results: first the missed operation, then the anomalous one.
    pub clash: Vec<ResultSource>,
    /// The replicas: the nodes that store client writes.
    pub keepers: Vec<NodeId>,
}

/// Builds the walkthrough of a run. It is empty without a trace.
pub(crate) fn build_walkthrough(input: &ReportInput<'_>, headline: &[Span], style: Style) -> Walkthrough {
    if input.events.is_empty() || input.nodes.is_empty() {
        return Walkthrough::default();
    }
    let index_until = |until: VirtualTime| {
        TraceIndex::new(input.history, input.events, input.nodes, covered_operations(input, until), until)
    };
    let mut trace = index_until(end_time(input));
    let mut visible = select_messages(&Phrases::new(&trace, style), &[]);
    let reversal = reversal::find_reversal(input, trace.until);
    let drafts = selection::select_steps(input, &trace, &visible, reversal.as_ref());
    if let Some(reversal) = reversal {
        // Indexing up to a later time only appends leaders and faults, so the drafts' indices remain valid.
        trace = index_until(reversal.at);
        visible = select_messages(&Phrases::new(&trace, style), &[]);
    }
    let phrases = Phrases::new(&trace, style);
    let orders = orders::candidate_orders(input, &phrases);
    let narrator =
        Narrator { input, trace: &trace, phrases: &phrases, visible: &visible, orders: &orders, headline };
    narrator.finish(narrator.steps(&drafts))
}

/// Returns the operations that were called no later than `until`, sorted by call time. If there are too many,
/// returns only the counterexample, or nothing if there is none.
fn covered_operations(input: &ReportInput<'_>, until: VirtualTime) -> Vec<OperationId> {
    let history = input.history;
    let is_called_in_time = |id: &OperationId| virtual_time(history.record(*id).call.0) <= until;
    let mut covered: Vec<OperationId> = history.iter().map(|(id, _)| id).filter(is_called_in_time).collect();
    if covered.len() > MAX_OPERATIONS {
        covered = if input.explanation.is_some() { input.marks().numbered.to_vec() } else { Vec::new() };
        covered.truncate(MAX_OPERATIONS);
    }
    anachron_sorted::by_key(&mut covered, |&id| (history.record(id).call, id));
    covered
}

/// Returns the end time of the walkthrough.
///
/// For a violation, this is the last return in the counterexample, because later events would only distract.
/// Otherwise it is the last call or return, extended by a quarter if an operation is still pending.
fn end_time(input: &ReportInput<'_>) -> VirtualTime {
    let history = input.history;
    let end = |id: OperationId| history.record(id).end;
    let last = match input.explanation {
        Some(_) => input.marks().numbered.iter().filter_map(|&id| end(id)).max(),
        None => history.records.iter().map(|record| record.end.unwrap_or(record.call)).max(),
    };
    let last = last.map_or(VirtualTime::MAX, |last| virtual_time(last.0));
    let has_pending =
        input.explanation.is_none() && history.records.iter().any(|record| record.end.is_none());
    if has_pending { VirtualTime(last.0.saturating_add(last.0 / 4)) } else { last }
}

/// Writes the steps of a walkthrough.
struct Narrator<'a> {
    input: &'a ReportInput<'a>,
    trace: &'a TraceIndex<'a>,
    phrases: &'a Phrases<'a>,
    visible: &'a [VisibleMessage],
    orders: &'a CandidateOrders,
    headline: &'a [Span],
}

impl Narrator<'_> {
    fn steps(&self, drafts: &[DraftStep]) -> Vec<WalkthroughStep> {
        let mut from = VirtualTime::ZERO;
        let mut steps = Vec::with_capacity(drafts.len());
        for (index, draft) in drafts.iter().enumerate() {
            let next = drafts.get(index + 1).map_or(self.trace.until, |next| next.start_time().max(draft.at));
            // The anomaly is shown with the state that produced it.
            let to =
                if draft.kind == StepKind::Anomaly { draft.at } else { self.step_end(draft, next) }.max(from);
            steps.push(self.step(draft, from, to, self.narrate(draft, to)));
            from = to;
        }
        steps
    }

    /// Returns the end time of a step: `draft.at`, extended to the last arrival or loss, before `next`, of a
    /// message that is in flight at that time.
    fn step_end(&self, draft: &DraftStep, next: VirtualTime) -> VirtualTime {
        let in_flight =
            self.visible.iter().filter(|message| message.sent <= draft.at && message.ended < next);
        in_flight.map(|message| message.ended).max().map_or(draft.at, |ended| ended.max(draft.at))
    }

    fn step(
        &self,
        draft: &DraftStep,
        from: VirtualTime,
        to: VirtualTime,
        sentence: Vec<Span>,
    ) -> WalkthroughStep {
        let operations = draft.kind.operations();
        let election = draft.kind.election();
        let is_in_step = |message: &VisibleMessage| {
            message.sent <= to
                && message.ended > from
                && (message.operations.iter().any(|id| operations.contains(id))
                    || election.is_some() && message.election == election)
        };
        let messages = self.visible.iter().enumerate().filter(|(_, message)| is_in_step(message));
        let trace = self.trace;
        let is_replicated = |id: OperationId| {
            trace.nodes().all(|node| !trace.is_replica(node) || trace.has_write(node, id, to))
        };
        let votes = election.map(|index| {
            let leader = &self.trace.leaders[index];
            let has_voted = |&node: &NodeId| {
                node == leader.node
                    || self.trace.votes(leader).into_iter().any(|vote| {
                        let message = &self.trace.messages.all[vote];
                        message.from == anachron_trace::Endpoint::Node(node)
                            && message.arrived().is_some_and(|at| at <= to)
                    })
            };
            self.trace.voters(leader).into_iter().filter(has_voted).collect()
        });
        WalkthroughStep {
            kind: draft.kind.name(),
            at: draft.at,
            from,
            to,
            sentence,
            nodes: self.nodes_of(&draft.kind),
            votes: votes.unwrap_or_default(),
            messages: messages.map(|(index, _)| index).collect(),
            missing: trace.acknowledged(to).into_iter().filter(|&id| !is_replicated(id)).collect(),
            operations,
        }
    }

    fn finish(&self, steps: Vec<WalkthroughStep>) -> Walkthrough {
        let trace = self.trace;
        Walkthrough {
            all: steps,
            drawn: self.visible.iter().map(|message| message.drawn.clone()).collect(),
            orders: self.orders.clone(),
            operations: trace.operations.clone(),
            clash: trace.contradiction_sources(&self.input.contradiction()),
            keepers: trace.nodes().filter(|&node| trace.is_replica(node)).collect(),
        }
    }

    fn nodes_of(&self, kind: &StepKind) -> Vec<NodeId> {
        match kind {
            StepKind::Leader(index) => vec![self.trace.leaders[*index].node],
            StepKind::Candidacy { node, .. } => vec![*node],
            StepKind::Faults(faults) => {
                faults.iter().flat_map(|&fault| self.trace.faults[fault].crashed.iter().copied()).collect()
            }
            StepKind::Restart(nodes) => nodes.clone(),
            _ => Vec::new(),
        }
    }
}

/// Renders a walkthrough as text: one line per step with its time, followed by the candidate orders.
///
/// ```text
///    22.1 ms  A writes 10, and only n1 has it.
/// ```
pub fn text(content: &ReportContent, style: Style) -> String {
    let Walkthrough { all: steps, orders, .. } = &content.moments;
    let lines = steps.iter().map(|step| {
        // Show the time of the step's main event, not the time at which its last message arrived.
        (step.at, crate::text::sanitize(&crate::content::plain_text(&step.sentence), style))
    });
    let mut text = crate::verdict::format_timed_lines(&lines.collect::<Vec<_>>(), style);
    let arrow = format!(" {} ", style.glyphs().arrow);
    for order in &orders.rows {
        let steps: Vec<&str> = order.steps.iter().map(|step| step.text.as_str()).collect();
        let symbol = style.verdict(!order.breaks);
        let line = format!("{} {symbol}", steps.join(&arrow));
        for line in crate::text::wrap(&line, style.columns().saturating_sub(4)) {
            let _ = writeln!(text, "    {line}");
        }
    }
    text
}
