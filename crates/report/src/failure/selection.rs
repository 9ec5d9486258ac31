//! Selects the steps that explain each kind of failure.

use std::collections::{BTreeMap, BTreeSet};

use anachron_node::{Datum, Property};
use anachron_trace::{Endpoint, Event, EventKind};
use anachron_vocabulary::{Key, NodeId, OperationId, Outcome, VirtualTime};

use super::phrases::{Phrases, is_essential};
use super::steps::{Step, Steps};
use super::{Failure, Kind};
use crate::ReportInput;
use crate::number::count;
use crate::trace_index::{Delivery, Message};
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
    steps: &'a Steps<'a>,
    phrases: &'a Phrases<'a>,
    added: BTreeSet<usize>,
    selection: Selection,
}

pub(super) fn select<'a>(
    input: &ReportInput<'_>,
    steps: &'a Steps<'a>,
    phrases: &'a Phrases<'a>,
    failure: &Failure,
) -> Selection {
    let end = steps.events.last().map_or(VirtualTime::ZERO, |event| event.time);
    let nodes = (0..input.nodes.len()).map(NodeId::from_index).collect();
    let selection = Selection { at: end, interval: (VirtualTime::ZERO, end), nodes, ..Selection::default() };
    let mut selector = Selector { steps, phrases, added: BTreeSet::new(), selection };
    match failure.kind {
        Kind::Invariant(at) => selector.invariant(at, named_nodes(input, &failure.text)),
        Kind::Liveness(request) => selector.liveness(request),
        Kind::Divergence | Kind::LostWrite => selector.divergence(failure),
    }
    selector.add_context();
    selector.selection.lines.sort_by_key(|line| (line.at, line.number));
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

impl Selector<'_> {
    fn push(&mut self, line: Line) {
        if self.selection.lines.len() < MAX_LINES {
            self.selection.lines.push(line);
        }
    }

    fn add_event(&mut self, event: &Event, text: String) {
        self.push(Line { at: event.time, number: event.step, text, node: None, message: None });
    }

    fn add_repeated(&mut self, index: usize, repeats: usize) {
        let step = &self.steps.all[index];
        if self.added.insert(index) {
            let message = step.delivered().and_then(|id| self.steps.message(id));
            let message = message.map(|message| self.phrases.drawn(message));
            let text = self.phrases.step(step) + &repetitions(repeats);
            self.push(Line { at: step.at, number: step.number, text, node: Some(step.node), message });
        }
    }

    fn add(&mut self, indices: impl IntoIterator<Item = usize>) {
        indices.into_iter().for_each(|index| self.add_repeated(index, 0));
    }

    /// Adds the first lost message of each link and type among those that match.
    fn add_losses(&mut self, is_match: impl Fn(&Message<'_>) -> bool) {
        let lost = self.steps.messages.all.iter().filter_map(|message| match message.delivery {
            Delivery::Lost { at, reason } if is_match(message) => {
                Some(((message.from, message.to, &message.summary.kind), (message, at, reason)))
            }
            _ => None,
        });
        for ((message, at, reason), repeats) in first_of_each(lost).into_iter().take(MAX_ALIKE) {
            let [from, to] = [message.from, message.to].map(|endpoint| self.phrases.endpoint(endpoint));
            let what = self.phrases.message(message);
            let text = format!("{what} from {from} to {to} is lost ({reason}){}", repetitions(repeats));
            let drawn = Some(self.phrases.drawn(message));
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
        let (steps, end) = (self.steps, self.steps.all.len());
        let now = steps.all.partition_point(|step| step.at < at)..end;
        let is_named = |step: &Step<'_>| nodes.is_empty() || nodes.contains(&step.node);
        let criteria: [&dyn Fn(&Step<'_>) -> bool; 4] =
            [&|step| step.has_violation, &|step| is_named(step) && step.has_effect(), &is_named, &|step| {
                step.has_effect()
            }];
        let matching = |is_match: &dyn Fn(&Step<'_>) -> bool| {
            now.clone().filter(|&index| is_match(&steps.all[index])).take(MAX_ALIKE).collect::<Vec<_>>()
        };
        let failing = criteria.into_iter().map(matching).find(|found| !found.is_empty()).unwrap_or_default();
        for &index in &failing {
            nodes.extend(Some(steps.all[index].node).filter(|node| !nodes.contains(node)));
        }
        self.add(failing.iter().copied());
        let first = failing.first().copied().unwrap_or(end);
        for step in failing.iter().map(|&index| &steps.all[index]) {
            let changed = step.changes.iter().filter(|(property, ..)| is_essential(*property)).take(2);
            self.add(changed.filter_map(|&(property, ..)| {
                // What a restart reports is covered below.
                steps.last(step.node, first, |other| !is_boot(other) && other.changes(|p| p == property))
            }));
        }
        self.add(failing.first().and_then(|&index| steps.sender_of(index)));
        let is_substantial = |step: &Step<'_>| {
            !is_boot(step) && (step.changes(is_essential) || step.has_applied || !step.notes.is_empty())
        };
        let main = || nodes.iter().copied().take(MAX_ALIKE);
        self.add(main().filter_map(|node| steps.last(node, first, is_substantial)));
        self.focus(at);
        main().for_each(|node| self.add_restart(node));
        self.add(
            main().filter_map(|node| steps.last(node, first, |step| step.changes_role() && !is_boot(step))),
        );
        self.selection.nodes = nodes;
    }

    /// Selects a request that did not succeed, the steps that descend from it, and what else happened while it waited.
    fn liveness(&mut self, request: Option<OperationId>) {
        let steps = self.steps;
        let returns: BTreeMap<OperationId, (&Event, &Outcome)> = (steps.events.iter())
            .filter_map(|event| match &event.what {
                EventKind::Return { id, outcome, .. } => Some((*id, (event, outcome))),
                _ => None,
            })
            .collect();
        let unsuccessful = |is_over: bool| {
            steps.events.iter().rev().find(|event| match event.what {
                EventKind::Call { id, .. } if request.is_some() => request == Some(id),
                EventKind::Call { id, .. } => {
                    returns.get(&id).map_or(!is_over, |(_, outcome)| !matches!(outcome, Outcome::Ok(_)))
                }
                _ => false,
            })
        };
        // A request that is still pending may have been sent just before the end of the run.
        let Some(call) = unsuccessful(true).or_else(|| unsuccessful(false)) else { return };
        let EventKind::Call { client, id, key, operation } = &call.what else { return };
        let client = self.phrases.endpoint(Endpoint::Client(*client));
        let operation = self.phrases.shorten(&self.phrases.names().operation(*key, operation), 80);
        self.add_event(call, format!("{client} calls `{operation}`"));
        let until = returns.get(id).map_or(self.selection.at, |(event, _)| event.time);
        if let Some((event, outcome)) = returns.get(id) {
            let result = match outcome {
                Outcome::Ok(_) => "receives a result",
                Outcome::Failed => "learns that the operation failed",
                Outcome::Unknown => "gives up without a result",
            };
            self.add_event(event, format!("{client} {result}"));
        }
        let is_own = |message: &Message<'_>| message.operations.contains(id);
        let (mut descendants, mut related, mut others) = (BTreeSet::new(), Vec::new(), Vec::new());
        let waiting = steps.all.iter().enumerate().filter(|(_, step)| (call.time..=until).contains(&step.at));
        for (index, step) in waiting {
            let message = step.delivered().and_then(|id| steps.message(id));
            let key = (step.node, message.map(|message| (message.from, &message.summary.kind)));
            if message.is_some_and(|message| is_own(message) || descendants.contains(&message.id)) {
                descendants.extend(step.sent.iter().copied());
                related.push((key, index));
            } else if step.changes_role() || !step.notes.is_empty() || message.is_some() {
                others.push((key, index));
            }
        }
        for (index, repeats) in first_of_each(related.into_iter()).into_iter().take(MAX_LINES / 2) {
            self.add_repeated(index, repeats);
        }
        let is_related = |message: &Message<'_>| is_own(message) || descendants.contains(&message.id);
        self.add_losses(is_related);
        let role_changes = self.selection.nodes.iter().map(|&node| {
            steps
                .last(node, steps.all.len(), |step| step.at <= until && step.changes_role() && !is_boot(step))
        });
        // The latest change of role shows how the cluster reached the state in which the request found it.
        self.add(role_changes.flatten().max());
        let mut others = first_of_each(others.into_iter());
        let is_routine =
            |step: &Step<'_>| !step.has_effect() && step.notes.is_empty() && step.sent.is_empty();
        others.retain(|&(index, _)| !is_routine(&steps.all[index]));
        others.sort_by_key(|&(index, _)| !steps.all[index].has_effect() && steps.all[index].notes.is_empty());
        others.into_iter().take(MAX_ALIKE).for_each(|(index, repeats)| self.add_repeated(index, repeats));
        (self.selection.at, self.selection.interval) = (call.time, (call.time, until));
    }

    /// Selects each node's last change to a value on which the replicas differ, and the lost messages that carried one.
    fn divergence(&mut self, failure: &Failure) {
        let steps = self.steps;
        let stored: BTreeSet<Key> = failure.contents.iter().flatten().map(|(key, _)| *key).collect();
        let differs = |key: &Key| {
            let values = failure.contents.iter().map(|node| node.iter().find(|(other, _)| other == key));
            values.collect::<BTreeSet<_>>().len() > 1
        };
        let keys: Vec<Key> = stored.iter().copied().filter(differs).take(MAX_ALIKE).collect();
        let key = keys.first().copied();
        let is_value =
            |property| matches!(property, Property::Value(other) if key.is_none_or(|key| key == other));
        let last_change = |&node: &NodeId| steps.last(node, steps.all.len(), |step| step.changes(is_value));
        let last: Vec<usize> =
            self.selection.nodes.iter().filter_map(last_change).take(MAX_LINES / 2).collect();
        self.add(last.iter().copied());
        let finals: Vec<&Datum> = (self.selection.nodes.iter().flat_map(|&node| steps.facts(node)))
            .filter_map(|(property, datum)| is_value(property).then_some(datum))
            .collect();
        self.add_losses(|message| {
            finals.iter().flat_map(|datum| datum.values()).any(|value| message.carries(value))
        });
        if let Some(&latest) = last.iter().max() {
            self.focus(steps.all[latest].at);
        }
        self.add(last.iter().filter_map(|&index| steps.sender_of(index)).take(2));
        self.selection.keys = keys;
    }

    /// Adds a node's last crash and its restart.
    fn add_restart(&mut self, node: NodeId) {
        let (steps, end) = (self.steps, self.steps.all.len());
        let crash = steps.last(node, end, |step| !step.before.down && step.after.down);
        self.add(crash);
        self.add(steps.last(node, end, is_boot).filter(|&boot| crash.is_some_and(|crash| crash <= boot)));
    }

    /// Adds the latest faults and operator commands.
    fn add_context(&mut self) {
        let (steps, until) = (self.steps, self.selection.interval.1);
        let mut ends = BTreeMap::new();
        let mut remaining = MAX_ALIKE;
        for event in steps.events.iter().rev() {
            match &event.what {
                EventKind::FaultEnds { fault } => drop(ends.insert(*fault, event.time)),
                EventKind::FaultBegins { fault, label, .. } if event.time <= until && remaining > 0 => {
                    // A crash that is already listed needs no second line.
                    let is_listed = |&index: &usize| steps.all[index].number == event.step;
                    if !self.added.iter().any(is_listed) {
                        let end = ends.get(fault).filter(|&&end| end > event.time);
                        let end = end.map(|end| format!(" (until {end})")).unwrap_or_default();
                        self.add_event(event, format!("fault: {}{end}", self.phrases.shorten(label, 60)));
                        remaining -= 1;
                    }
                }
                _ => {}
            }
        }
        let is_command =
            |step: &Step<'_>| step.at <= until && matches!(step.input, Some(EventKind::Operator { .. }));
        self.add((0..steps.all.len()).rev().filter(|&index| is_command(&steps.all[index])).take(2));
    }
}

fn is_boot(step: &Step<'_>) -> bool {
    matches!(step.input, Some(EventKind::Booted { .. }))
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
