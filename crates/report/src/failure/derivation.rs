//! Derives the events that explain a failure from its evidence, and puts them into words.

use anachron_node::Property;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Clue, Endpoint, EventKind, Investigation};
use anachron_vocabulary::{NodeId, OperationId, Outcome, Reply, VirtualTime};

use super::difference::LogAt;
use super::slice::{INDIRECT, Slice};
use super::sources::{Citation, citations};
use super::statement::{Circumstance, Remark, Statement};
use super::{Failure, Kind, obstacles, program};
use crate::phrases::Phrases;
use crate::trace_index::{Delivery, FaultSpan, Message, Step, TraceIndex};
use crate::walkthrough::DrawnMessage;

/// The maximum number of events in an explanation.
const MAX_EVENTS: usize = 15;
/// The number of those that are kept for faults.
const MAX_FAULTS: usize = 3;
/// The number of them that are kept for the responses of a counterexample.
const MAX_RESULTS: usize = 6;

/// One event of an explanation.
#[derive(Clone, Debug)]
pub(super) struct Line {
    pub(super) at: VirtualTime,
    /// The simulation step, unless the line describes a fault or a lasting state.
    pub(super) step: Option<u64>,
    pub(super) text: String,
    /// The text without the messages and notes, which `calls` has too.
    pub(super) text_before_calls: String,
    pub(super) calls: Vec<Citation>,
    pub(super) node: Option<NodeId>,
    pub(super) message: Option<DrawnMessage>,
}

impl Line {
    pub(super) fn of_circumstance(phrases: &Phrases<'_>, circumstance: &Circumstance<'_>) -> Self {
        Self::without_step(circumstance.time(), circumstance.say(phrases))
    }

    fn without_step(at: VirtualTime, text: String) -> Self {
        let text_before_calls = text.clone();
        Self { at, step: None, text, text_before_calls, calls: Vec::new(), node: None, message: None }
    }
}

/// An explanation in progress. Steps are identified by their indices in the trace.
pub(super) struct Derivation<'a> {
    pub(super) trace: &'a TraceIndex<'a>,
    pub(super) phrases: &'a Phrases<'a>,
    pub(super) investigation: &'a Investigation,
    /// The instant at which the failure is evident. The trace ends there.
    pub(super) end: VirtualTime,
    pub(super) slice: Slice<'a>,
    pub(super) chosen: SortedSet<usize>,
    /// What to add in brackets to the description of a step.
    pub(super) remarks: SortedMap<usize, Remark<'a>>,
    /// Sentences that state the evidence.
    pub(super) summary: Vec<Statement<'a>>,
    /// The nodes that the failure concerns, most important first. If it is empty, those of the chosen steps are used.
    pub(super) nodes: Vec<NodeId>,
    /// The properties that the evidence is about.
    pub(super) focus: Vec<Property>,
}

/// A finished explanation.
pub(super) struct Derived<'a> {
    pub(super) lines: Vec<Line>,
    pub(super) summary: Vec<Statement<'a>>,
    pub(super) nodes: Vec<NodeId>,
    pub(super) focus: Vec<Property>,
}

/// Explains a failure that is evident at `end`. `request` is the one that shows a liveness failure, and `conflict` has the
/// operations whose results contradict each other, if they are known.
pub(super) fn derive<'a>(
    phrases: &'a Phrases<'a>,
    failure: &'a Failure,
    request: Option<OperationId>,
    conflict: &[OperationId],
    end: VirtualTime,
) -> Derived<'a> {
    if failure.is_of_program
        && let Some(derived) = program::derive(phrases, failure)
    {
        return derived;
    }
    let (trace, investigation) = (phrases.trace, &*failure.investigation);
    let mut derivation = Derivation {
        trace,
        phrases,
        investigation,
        end,
        slice: Slice::new(trace, investigation),
        chosen: SortedSet::new(),
        remarks: SortedMap::new(),
        summary: Vec::new(),
        nodes: Vec::new(),
        focus: Vec::new(),
    };
    let mut obstacles = Vec::new();
    match &failure.kind {
        Kind::Invariant(at) => derivation.explain_violation(*at),
        Kind::Guarantee(operations) => derivation.explain_results(operations, conflict),
        Kind::Liveness { nodes, .. } => {
            obstacles
                .extend(call_time(trace, request).into_iter().flat_map(|at| obstacles::find(phrases, at)));
            derivation.explain_stall(nodes.clone(), request);
        }
        Kind::Divergence => derivation.explain_divergence(&failure.contents),
        Kind::LostWrite(values) => {
            derivation.explain_lost_values(values);
            derivation.explain_divergence(&failure.contents);
        }
    }
    derivation.finish(&obstacles)
}

/// Returns when a request was called. A liveness probe is only in the trace, and not in the history.
pub(super) fn call_time(trace: &TraceIndex<'_>, request: Option<OperationId>) -> Option<VirtualTime> {
    let is_call = |event: &EventKind| matches!(event, EventKind::Call { id, .. } if Some(*id) == request);
    Some(trace.events.iter().find(|event| is_call(&event.what))?.time)
}

impl<'a> Derivation<'a> {
    /// Starts from the clues of an invariant violation or, without any, from the steps that changed something at its instant.
    fn explain_violation(&mut self, at: VirtualTime) {
        let (trace, steps) = (self.trace, &self.trace.steps);
        let mut clues = self.investigation.clues.clone();
        if clues.is_empty() {
            let now =
                || steps.iter().rev().take_while(|step| step.at == at).filter(|step| step.node().is_some());
            let is_broken = |step: &&Step<'_>| step.has(|event| matches!(event, EventKind::Broken { .. }));
            let step = now().filter(is_broken).last().or_else(|| now().find(|step| step.has_effect()));
            let step = step.or_else(|| now().next());
            clues.extend(step.and_then(|step| Some(Clue::Step(step.node()?, step.number))));
            clues.extend(step.into_iter().flat_map(|step| self.rivals(step)));
        }
        if let Some((node, made, broken)) = self.investigation.broken_promise {
            self.add_broken_promise(node, made, broken);
        }
        let mut applied = Vec::new();
        for &clue in &clues {
            self.slice.add_clue(clue);
            match clue {
                Clue::State(_, property) => self.focus.push(property),
                Clue::Applied(node, updates) => {
                    applied.extend(trace.applying(node, updates).map(|step| LogAt { node, step }));
                }
                _ => {}
            }
        }
        if let [first, second] = applied[..] {
            // A node that has restarted can contradict itself.
            let last = trace.last_step(second.node, steps.len(), |step| step.at == at && step.has_effect());
            if !self.explain_conflict([first, LogAt { step: last.unwrap_or(second.step), ..second }]) {
                self.explain_first_difference([first.node, second.node]);
            }
        }
        // A replica that detects a violation itself names no evidence, so follow what its step has replaced.
        if let [Clue::Step(node, number)] = clues[..]
            && let Some(index) = trace.last_step(node, steps.len(), |step| step.number == number)
        {
            for &(property, ..) in steps[index].changes.iter().filter(|change| change.1.is_some()).take(2) {
                self.slice.add_writer(node, property, index + 1, 0);
            }
        }
    }

    /// Returns the other nodes' steps that have the same outcome as a step: leading in its term, or applying as many updates.
    fn rivals(&self, step: &Step<'_>) -> Vec<Clue> {
        let mut clues = Vec::new();
        for event in step.events {
            match event.what {
                EventKind::Role { term, leads: true, .. } if step.changes_role() => {
                    clues.extend(self.trace.nodes().map(|node| Clue::Leadership(node, term)));
                }
                EventKind::Applied { node, changes, digest } => {
                    let rival = self.trace.events.iter().find_map(|other| match other.what {
                        EventKind::Applied { node, changes: theirs, digest: their_digest } => {
                            (theirs == changes && their_digest != digest).then_some(node)
                        }
                        _ => None,
                    });
                    let sides = rival.into_iter().flat_map(|rival| [rival, node]);
                    clues.extend(sides.map(|node| Clue::Applied(node, changes)));
                }
                _ => {}
            }
        }
        clues
    }

    /// Starts from the steps that sent the results of a counterexample's operations, and from the values that they were based on.
    fn explain_results(&mut self, operations: &[OperationId], conflict: &[OperationId]) {
        let (trace, history) = (self.trace, self.phrases.history);
        for &id in operations {
            let record = history.record(id);
            let mut replies = trace.messages.replies(record.client, id);
            let Some((node, reply)) =
                replies.find(|(_, reply)| reply.is_result() && reply.arrived().is_some())
            else {
                continue;
            };
            let Some(step) = self.slice.sender_of(reply) else { continue };
            // Each read creates an edge of the contradiction, such as one of a causal cycle.
            let has_result = !matches!(record.outcome, Outcome::Ok(Reply::Done));
            if has_result && self.chosen.len() < MAX_RESULTS {
                self.chosen.insert(step);
            }
            if !conflict.is_empty() && !conflict.contains(&id) {
                self.slice.add_step([step], INDIRECT);
                continue;
            }
            self.slice.add_rounds(node, step);
            if has_result {
                self.slice.add_answers(id, node, step);
            }
            self.slice.add_state(node, Property::Value(record.key), step + 1);
            self.focus.push(Property::Value(record.key));
        }
    }

    fn finish(mut self, obstacles: &[Circumstance<'_>]) -> Derived<'a> {
        let slice = std::mem::replace(&mut self.slice, Slice::new(self.trace, self.investigation));
        let numbered_faults = self.trace.faults.iter().filter(|fault| fault.number.is_some()).count();
        let reserved = obstacles.len() + numbered_faults.min(MAX_FAULTS - 1);
        slice.fill(&mut self.chosen, MAX_EVENTS - reserved);

        let mut lines: Vec<Line> = self.chosen.iter().map(|&index| self.describe(index)).collect();
        lines.extend(obstacles.iter().map(|obstacle| Line::of_circumstance(self.phrases, obstacle)));
        let faults =
            self.relevant_faults().into_iter().take(MAX_EVENTS.saturating_sub(lines.len()).min(MAX_FAULTS));
        lines.extend(faults.map(|fault| Line::without_step(fault.at, self.phrases.fault_line(fault))));
        anachron_sorted::by_key(&mut lines, |line| (line.at, line.step));
        if let Some((since, _)) = self.investigation.traced.filter(|&(since, _)| since > VirtualTime::ZERO) {
            self.summary.push(Statement::Untraced(since));
        }
        if self.nodes.is_empty() {
            let involved: SortedSet<NodeId> = lines.iter().filter_map(|line| line.node).collect();
            self.nodes =
                if involved.is_empty() { self.trace.nodes().collect() } else { Vec::from_iter(involved) };
        }
        Derived { lines, summary: self.summary, nodes: self.nodes, focus: self.focus }
    }

    fn describe(&self, index: usize) -> Line {
        let (step, phrases) = (&self.trace.steps[index], self.phrases);
        if let Some(node) = step.node().filter(|&node| self.first_traced_step(node) == Some(index)) {
            return Line {
                node: Some(node),
                ..Line::of_circumstance(phrases, &Circumstance::TraceStarts(step))
            };
        }
        let calls = step.node().into_iter().flat_map(|node| self.investigation.calls_in(node, step.number));
        let calls = if step.after.down { Vec::new() } else { citations(calls, phrases) };
        let mut remarks = Vec::new();
        let previous = step.node().and_then(|node| self.trace.last_step(node, index, |_| true));
        if step.after.down && previous.is_some_and(|previous| self.was_interrupted(previous, step)) {
            remarks.push(Remark::Interrupts);
        }
        let is_ignored = step.node().is_some() && step.delivered().is_some() && step.is_idle();
        if is_ignored && calls.is_empty() && !self.investigation.calls.is_empty() {
            remarks.push(Remark::NoReaction);
        }
        remarks.extend(self.unsynced_send(step).map(Remark::UnsyncedSend));
        remarks.extend(self.remarks.get(&index).cloned());
        let remarks: Vec<String> = remarks.iter().map(|remark| remark.say(phrases, step)).collect();
        let remarks = if remarks.is_empty() { String::new() } else { format!(" [{}]", remarks.join("; ")) };

        let text = match step.input {
            Some(call @ EventKind::Call { .. }) => phrases.event(step, call),
            input => phrases.step(step, input),
        };
        // What a sync releases was sent in earlier steps.
        let has_all_outputs = !calls.is_empty() && !matches!(step.input, Some(EventKind::Synced { .. }));
        let text_before_calls =
            if has_all_outputs { phrases.step_without_outputs(step) } else { text.clone() };
        let message = self.trace.arriving_in(step);
        Line {
            at: step.at,
            step: Some(step.number),
            text: text + &remarks,
            text_before_calls: text_before_calls + &remarks,
            calls,
            node: step.node(),
            message: message.map(|message| DrawnMessage {
                message: message.id,
                text: phrases.shorten(&message.summary.kind),
            }),
        }
    }

    /// Returns the step that only reports a node's state, if the full trace starts partway through the run.
    fn first_traced_step(&self, node: NodeId) -> Option<usize> {
        let (since, _) = self.investigation.traced.filter(|&(since, _)| since > VirtualTime::ZERO)?;
        let is_report =
            |step: &Step<'_>| step.at >= since && matches!(step.input, Some(EventKind::Synced { .. }));
        self.trace.steps_of(node, ..).find(|(_, step)| is_report(step)).map(|(index, _)| index)
    }

    /// Returns a message that `send_after_sync` has sent at once after an append, because it was given an earlier position.
    fn unsynced_send(&self, step: &Step<'_>) -> Option<&'a Message<'a>> {
        // A sync or a boot also releases the messages of earlier steps.
        step.delivered()?;
        let calls = self.investigation.calls_in(step.node()?, step.number);
        let mut waiting =
            calls.skip_while(|call| call.method != "append").filter(|call| call.method == "send_after_sync");
        waiting.find_map(|call| {
            let mut sent = step.sent().filter_map(|id| self.trace.messages.get(id));
            sent.find(|message| {
                message.receiving_peer() == call.receiver && message.label.contains(&call.subject)
            })
        })
    }

    fn was_interrupted(&self, previous: usize, crash: &Step<'_>) -> bool {
        let previous = &self.trace.steps[previous];
        previous.number == crash.number && previous.has(|event| matches!(event, EventKind::Appended { .. }))
    }

    /// Returns the faults that acted between the first chosen step and the last. Those that cut a chosen message come first.
    fn relevant_faults(&self) -> Vec<&'a FaultSpan<'a>> {
        let steps = || self.chosen.iter().map(|&index| &self.trace.steps[index]);
        let (Some(first), Some(last)) = (steps().next(), steps().next_back()) else { return Vec::new() };
        let is_active =
            |fault: &FaultSpan<'_>, from, to| fault.at <= to && fault.until.is_none_or(|until| until >= from);
        let is_listed = |fault: &FaultSpan<'_>| {
            steps().any(|step| {
                step.at == fault.at && step.node().is_some_and(|node| fault.crashed.contains(&node))
            })
        };
        let cuts_message = |fault: &FaultSpan<'_>| {
            steps().filter_map(|step| self.trace.arriving_in(step)).any(|message| {
                matches!((message.delivery, message.from, message.to), (Delivery::Lost { at, .. }, Endpoint::Node(from), Endpoint::Node(to))
                    if is_active(fault, at, at) && (fault.down_links.contains(&(from, to)) || fault.crashed.contains(&to)))
            })
        };
        let faults = self.trace.faults.iter().rev().filter(|fault| fault.number.is_some());
        let mut faults: Vec<_> =
            faults.filter(|fault| is_active(fault, first.at, last.at) && !is_listed(fault)).collect();
        let covered_steps =
            |fault: &FaultSpan<'_>| steps().filter(|step| is_active(fault, step.at, step.at)).count();
        anachron_sorted::by_key(&mut faults, |fault| (!cuts_message(fault), covered_steps(fault) == 0));
        faults
    }
}
