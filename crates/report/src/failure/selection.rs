//! Selects the steps that explain each kind of failure.

use std::collections::{BTreeMap, BTreeSet};

use anachron_node::{Datum, Property};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{Key, NodeId, OperationId, Outcome, VirtualTime};

use super::{Failure, Kind, obstacles};
use crate::ReportInput;
use crate::number::count;
use crate::phrases::{Phrases, is_essential};
use crate::trace_index::{Delivery, FaultSpan, Message, Step, TraceIndex};
use crate::walkthrough::DrawnMessage;

/// The maximum number of lines. With the start and the failure, they fill a walkthrough.
const MAX_LINES: usize = 10;
/// The maximum number of lines of one kind, such as faults, lost messages or simultaneous steps.
const MAX_ALIKE: usize = 3;

pub(super) struct Line {
    pub(super) at: VirtualTime,
    /// The simulation step, which orders simultaneous lines.
    number: u64,
    pub(super) text: String,
    pub(super) node: Option<NodeId>,
    pub(super) message: Option<DrawnMessage>,
}

#[derive(Default)]
pub(super) struct Selection {
    pub(super) at: VirtualTime,
    /// The interval that holds the most important lines.
    pub(super) interval: (VirtualTime, VirtualTime),
    pub(super) nodes: Vec<NodeId>,
    /// The keys on which the replicas differ.
    pub(super) keys: Vec<Key>,
    pub(super) lines: Vec<Line>,
}

/// Collects lines from the most to the least important, until there are [`MAX_LINES`].
struct Selector<'a> {
    trace: &'a TraceIndex<'a>,
    phrases: &'a Phrases<'a>,
    added: BTreeSet<usize>,
    selection: Selection,
}

pub(super) fn select<'a>(input: &ReportInput<'_>, phrases: &'a Phrases<'a>, failure: &Failure) -> Selection {
    let trace = phrases.trace;
    let end = trace.events.last().map_or(VirtualTime::ZERO, |event| event.time);
    let nodes = (0..input.nodes.len()).map(NodeId::from_index).collect();
    let selection = Selection { at: end, interval: (VirtualTime::ZERO, end), nodes, ..Selection::default() };
    let mut selector = Selector { trace, phrases, added: BTreeSet::new(), selection };
    match failure.kind {
        Kind::Invariant(at) => selector.invariant(at, named_nodes(input, &failure.text)),
        Kind::Liveness(request) => selector.liveness(request),
        Kind::Divergence | Kind::LostWrite => selector.divergence(failure),
    }
    selector.add_context();
    anachron_sorted::by_key(&mut selector.selection.lines, |line| (line.at, line.number));
    selector.selection
}

/// Returns the nodes whose names are words of `text`, in order of appearance. A violation that a custom strategy or a
/// program reports identifies nodes in no other way.
fn named_nodes(input: &ReportInput<'_>, text: &str) -> Vec<NodeId> {
    let is_boundary = |c: Option<char>| !c.is_some_and(|c| c.is_alphanumeric() || c == '_');
    let position = |name: &str| {
        text.match_indices(name).map(|(start, _)| start).find(|&start| {
            is_boundary(text[..start].chars().next_back())
                && is_boundary(text[start + name.len()..].chars().next())
        })
    };
    let nodes = input.nodes.iter().enumerate();
    let mut named: Vec<_> = nodes.filter_map(|(index, node)| Some((position(&node.name)?, index))).collect();
    named.sort_unstable();
    named.into_iter().map(|(_, index)| NodeId::from_index(index)).collect()
}

impl<'a> Selector<'a> {
    fn push(&mut self, line: Line) {
        if self.selection.lines.len() < MAX_LINES {
            self.selection.lines.push(line);
        }
    }

    fn drawn(&self, message: &Message<'_>) -> DrawnMessage {
        DrawnMessage { message: message.id, text: self.phrases.shorten(&message.summary.kind) }
    }

    /// Returns the index of a node's last matching step before the step at index `before`.
    fn last(&self, node: NodeId, before: usize, is_match: impl Fn(&Step<'a>) -> bool) -> Option<usize> {
        let mut steps = self.trace.steps_back(node, |_| true);
        steps.find(|&(index, step)| index < before && is_match(step)).map(|(index, _)| index)
    }

    /// Returns the index of the step that sent the message that the step at `index` handled.
    fn sender_of(&self, index: usize) -> Option<usize> {
        let message = self.trace.delivered_in(&self.trace.steps[index])?;
        self.last(message.sender()?, index, |step| step.sent().any(|id| id == message.id))
    }

    /// Adds a line for the event at `position` in the trace.
    fn add_event(&mut self, position: usize) {
        let (step, event) = (self.trace.step_of(position), &self.trace.events[position]);
        let text = self.phrases.event(step, &event.what);
        self.push(Line { at: event.time, number: event.step, text, node: None, message: None });
    }

    fn add_repeated(&mut self, index: usize, repeats: usize) {
        let step = &self.trace.steps[index];
        if self.added.insert(index) {
            let message = self.trace.delivered_in(step).map(|message| self.drawn(message));
            let text = self.phrases.step(step, step.input) + &repetitions(repeats);
            self.push(Line { at: step.at, number: step.number, text, node: step.node(), message });
        }
    }

    fn add(&mut self, indices: impl IntoIterator<Item = usize>) {
        indices.into_iter().for_each(|index| self.add_repeated(index, 0));
    }

    /// Adds the first lost message of each link and type among those that match.
    fn add_losses(&mut self, is_match: impl Fn(&Message<'_>) -> bool) {
        let lost = self.trace.messages.all.iter().filter_map(|message| match message.delivery {
            Delivery::Lost { at, reason } if is_match(message) => {
                Some(((message.from, message.to, &message.summary.kind), (message, at, reason)))
            }
            _ => None,
        });
        for ((message, at, reason), repeats) in first_of_each(lost).into_iter().take(MAX_ALIKE) {
            let text = self.phrases.loss(Some(message), reason) + &repetitions(repeats);
            let drawn = Some(self.drawn(message));
            self.push(Line { at, number: message.step, text, node: None, message: drawn });
        }
    }

    /// Makes the timeline cover the lines so far.
    fn focus(&mut self, at: VirtualTime) {
        let times = || self.selection.lines.iter().map(|line| line.at);
        self.selection.interval = (times().fold(at, VirtualTime::min), times().fold(at, VirtualTime::max));
        self.selection.at = at;
    }

    /// Selects the steps at the violation, the earlier steps that produced the state that they changed or contradict,
    /// and the steps that sent their messages.
    fn invariant(&mut self, at: VirtualTime, mut nodes: Vec<NodeId>) {
        let (steps, end) = (&self.trace.steps, self.trace.steps.len());
        let now = steps.partition_point(|step| step.at < at)..end;
        let is_named =
            |step: &Step<'_>| step.node().is_some_and(|node| nodes.is_empty() || nodes.contains(&node));
        let criteria: [&dyn Fn(&Step<'_>) -> bool; 4] = [
            &|step| step.has(|event| matches!(event, EventKind::Broken { .. })),
            &|step| is_named(step) && step.has_effect(),
            &is_named,
            &|step| step.has_effect(),
        ];
        let matching = |is_match: &dyn Fn(&Step<'_>) -> bool| {
            now.clone().filter(|&index| is_match(&steps[index])).take(MAX_ALIKE).collect::<Vec<_>>()
        };
        let failing = criteria.into_iter().map(matching).find(|found| !found.is_empty()).unwrap_or_default();
        for &index in &failing {
            nodes.extend(steps[index].node().filter(|node| !nodes.contains(node)));
        }
        self.add(failing.iter().copied());
        let first = failing.first().copied().unwrap_or(end);
        // What a restart reports is covered by `add_restart`.
        let add_last = |selector: &mut Self, node: NodeId, is_match: &dyn Fn(&Step<'_>) -> bool| {
            selector.add(selector.last(node, first, |step| !step.is_boot() && is_match(step)));
        };
        for (step, node) in failing.iter().filter_map(|&index| Some((&steps[index], steps[index].node()?))) {
            for &(property, ..) in
                step.changes.iter().filter(|(property, ..)| is_essential(*property)).take(2)
            {
                add_last(self, node, &|step| step.changes(|other| other == property));
            }
        }
        self.add(failing.first().and_then(|&index| self.sender_of(index)));
        let is_substantial = |step: &Step<'_>| {
            step.changes(is_essential)
                || step.has(|event| matches!(event, EventKind::Applied { .. } | EventKind::Note { .. }))
        };
        let main = || nodes.iter().copied().take(MAX_ALIKE);
        main().for_each(|node| add_last(self, node, &is_substantial));
        self.focus(at);
        main().for_each(|node| self.add_restart(node));
        main().for_each(|node| add_last(self, node, &|step| step.changes_role()));
        self.selection.nodes = nodes;
    }

    /// Selects a request that did not succeed, the steps that descend from it, and what else happened while it waited.
    fn liveness(&mut self, request: Option<OperationId>) {
        let (trace, steps) = (self.trace, &self.trace.steps);
        let returns: BTreeMap<OperationId, (usize, &Outcome)> = (trace.events.iter().enumerate())
            .filter_map(|(position, event)| match &event.what {
                EventKind::Return { id, outcome, .. } => Some((*id, (position, outcome))),
                _ => None,
            })
            .collect();
        let unsuccessful = |is_over: bool| {
            trace.events.iter().rposition(|event| match event.what {
                EventKind::Call { id, .. } if request.is_some() => request == Some(id),
                EventKind::Call { id, .. } => {
                    returns.get(&id).map_or(!is_over, |(_, outcome)| !matches!(outcome, Outcome::Ok(_)))
                }
                _ => false,
            })
        };
        // A request that is still pending may have been sent just before the end of the run.
        let Some(position) = unsuccessful(true).or_else(|| unsuccessful(false)) else { return };
        let call @ Event { what: EventKind::Call { id, .. }, .. } = &trace.events[position] else { return };
        let end = returns.get(id).map(|&(position, _)| position);
        [position].into_iter().chain(end).for_each(|position| self.add_event(position));
        let until = end.map_or(self.selection.at, |position| trace.events[position].time);
        (self.selection.at, self.selection.interval) = (call.time, (call.time, until));
        let locks = obstacles::held_locks(self.phrases, call.time);
        let is_locked = !locks.is_empty();
        for (at, text) in
            locks.into_iter().take(MAX_ALIKE).chain(obstacles::missing_majority(self.phrases, call.time))
        {
            self.push(Line { at, number: 0, text, node: None, message: None });
        }
        let is_own = |message: &Message<'_>| message.operations.contains(id);
        let (mut descendants, mut related, mut others) = (BTreeSet::new(), Vec::new(), Vec::new());
        let waiting = steps
            .iter()
            .enumerate()
            .filter(|(_, step)| step.node().is_some() && (call.time..=until).contains(&step.at));
        for (index, step) in waiting {
            let message = trace.delivered_in(step);
            let key = (step.actor, message.map(|message| (message.from, &message.summary.kind)));
            if message.is_some_and(|message| is_own(message) || descendants.contains(&message.id)) {
                // The lock service's own traffic adds nothing to the holder.
                descendants.extend(step.sent().filter(|_| !is_locked));
                related.push((key, index));
            } else if step.changes_role() || step.has_note() || message.is_some() {
                others.push((key, index));
            }
        }
        for (index, repeats) in first_of_each(related.into_iter()).into_iter().take(MAX_LINES / 2) {
            self.add_repeated(index, repeats);
        }
        let is_related = |message: &Message<'_>| is_own(message) || descendants.contains(&message.id);
        self.add_losses(is_related);
        if is_locked {
            return;
        }
        let is_role_change = |step: &Step<'_>| step.at <= until && step.changes_role() && !step.is_boot();
        // The latest change of role shows how the cluster reached the state in which the request found it.
        self.add(steps.iter().rposition(is_role_change));
        let mut others = first_of_each(others.into_iter());
        others.retain(|&(index, _)| !steps[index].is_idle());
        anachron_sorted::by_key(&mut others, |&(index, _)| {
            !steps[index].has_effect() && !steps[index].has_note()
        });
        others.into_iter().take(MAX_ALIKE).for_each(|(index, repeats)| self.add_repeated(index, repeats));
    }

    /// Selects each node's last change to a value on which the replicas differ, and the lost messages that carried one.
    fn divergence(&mut self, failure: &Failure) {
        let (trace, steps) = (self.trace, &self.trace.steps);
        let stored: BTreeSet<Key> = failure.contents.iter().flatten().map(|(key, _)| *key).collect();
        let differs = |key: &Key| {
            let values = failure.contents.iter().map(|node| node.iter().find(|(other, _)| other == key));
            values.collect::<BTreeSet<_>>().len() > 1
        };
        let keys: Vec<Key> = stored.iter().copied().filter(differs).take(MAX_ALIKE).collect();
        let key = keys.first().copied();
        let is_value =
            |property| matches!(property, Property::Value(other) if key.is_none_or(|key| key == other));
        let last_change = |&node: &NodeId| self.last(node, steps.len(), |step| step.changes(is_value));
        let last: Vec<usize> =
            self.selection.nodes.iter().filter_map(last_change).take(MAX_LINES / 2).collect();
        self.add(last.iter().copied());
        let finals: Vec<&Datum> = (self.selection.nodes.iter().flat_map(|&node| trace.facts(node)))
            .filter_map(|(property, datum)| is_value(property).then_some(datum))
            .collect();
        self.add_losses(|message| {
            finals.iter().flat_map(|datum| datum.values()).any(|value| message.carries(value))
        });
        if let Some(&latest) = last.iter().max() {
            self.focus(steps[latest].at);
        }
        self.add(last.iter().filter_map(|&index| self.sender_of(index)).take(2).collect::<Vec<_>>());
        self.selection.keys = keys;
    }

    /// Adds a node's last crash and its restart.
    fn add_restart(&mut self, node: NodeId) {
        let end = self.trace.steps.len();
        let crash = self.last(node, end, |step| !step.before.down && step.after.down);
        self.add(crash);
        self.add(
            self.last(node, end, Step::is_boot).filter(|&boot| crash.is_some_and(|crash| crash <= boot)),
        );
    }

    /// Adds the latest faults and operator commands.
    fn add_context(&mut self) {
        let (steps, until) = (&self.trace.steps, self.selection.interval.1);
        // A crash that is already listed needs no second line.
        let is_listed = |fault: &FaultSpan<'_>| {
            let mut listed = self.added.iter().map(|&index| &steps[index]);
            listed.any(|step| {
                step.at == fault.at
                    && (step.before.down, step.before.paused) != (step.after.down, step.after.paused)
                    && step.node().is_some_and(|node| fault.nodes.contains(&node))
            })
        };
        let faults = self.trace.faults.iter().rev();
        let faults = faults.filter(|fault| fault.number.is_some() && fault.at <= until && !is_listed(fault));
        for fault in faults.take(MAX_ALIKE).collect::<Vec<_>>() {
            let text = self.phrases.fault_line(fault);
            self.push(Line { at: fault.at, number: 0, text, node: None, message: None });
        }
        let is_command =
            |step: &Step<'_>| step.at <= until && matches!(step.input, Some(EventKind::Operator { .. }));
        self.add((0..steps.len()).rev().filter(|&index| is_command(&steps[index])).take(2));
    }
}

/// Returns the first item of each key, in order, with the number of later items that have the same key.
fn first_of_each<K: Ord, T>(items: impl Iterator<Item = (K, T)>) -> Vec<(T, usize)> {
    let (mut positions, mut firsts) = (BTreeMap::new(), Vec::<(T, usize)>::new());
    for (key, item) in items {
        match *positions.entry(key).or_insert(firsts.len()) {
            position if position < firsts.len() => firsts[position].1 += 1,
            _ => firsts.push((item, 0)),
        }
    }
    firsts
}

fn repetitions(repeats: usize) -> String {
    if repeats == 0 { String::new() } else { format!(" [and {}]", count(repeats as u64, "similar event")) }
}
