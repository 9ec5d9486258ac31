//! Follows a trace backwards from the evidence for a failure.
//!
//! A step depends on the step that sent its message, on the steps that wrote the state in question, on the step that gave its node
//! its role, and on the crash before its node's last restart. The steps that the evidence depends on are visited nearest first.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::panic::Location;

use anachron_node::Property;
use anachron_sorted::SortedSet;
use anachron_trace::{Clue, EventKind, Investigation};
use anachron_vocabulary::{NodeId, OperationId};

use crate::phrases::{carried, is_essential};
use crate::trace_index::{Message, Step, TraceIndex};

/// How far a step is from the evidence: the sum of the lengths of the dependencies between them.
pub(super) type Distance = u32;

/// The length of a dependency on something irregular, such as data that was lost or overwritten.
pub(super) const IRREGULAR: Distance = 1;
/// The length of a dependency on the sender of a message, or on the source of a copy.
pub(super) const DIRECT: Distance = 2;
/// The length of a dependency on the circumstances of a step, such as its node's role.
pub(super) const INDIRECT: Distance = 4;
/// The distance beyond which a step says little about the failure.
const MAX_DISTANCE: Distance = 9;
/// The number of round trips before a response that are followed.
const MAX_ROUNDS: usize = 2;
/// The number of types of message before a response that are followed.
const MAX_ANSWER_TYPES: usize = 3;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Visit {
    distance: Reverse<Distance>,
    step: usize,
    /// The part of the node's state whose history is being followed.
    property: Option<Property>,
}

fn is_crash(step: &Step<'_>) -> bool {
    matches!(step.input, Some(EventKind::Crashed { .. }))
}

/// Returns whether a node did nothing in a step, but another node's action made it violate an invariant.
fn is_only_report(step: &Step<'_>) -> bool {
    step.input.is_none() && step.events.iter().all(|event| matches!(event.what, EventKind::Broken { .. }))
}

/// A search backwards through a trace. Steps are identified by their indices.
pub(super) struct Slice<'a> {
    trace: &'a TraceIndex<'a>,
    investigation: &'a Investigation,
    queue: BinaryHeap<Visit>,
    visited: BTreeSet<(usize, Option<Property>)>,
}

impl<'a> Slice<'a> {
    pub(super) fn new(trace: &'a TraceIndex<'a>, investigation: &'a Investigation) -> Self {
        Self { trace, investigation, queue: BinaryHeap::new(), visited: BTreeSet::new() }
    }

    pub(super) fn add_step(&mut self, step: impl IntoIterator<Item = usize>, distance: Distance) {
        let visit = |step| Visit { distance: Reverse(distance), step, property: None };
        self.queue.extend(step.into_iter().map(visit));
    }

    /// Adds the last step before the one at `before` that changed a property of a node.
    pub(super) fn add_writer(&mut self, node: NodeId, property: Property, before: usize, distance: Distance) {
        if let Some(step) = self.trace.last_step(node, before, |step| step.change(property).is_some()) {
            self.queue.push(Visit { distance: Reverse(distance), step, property: Some(property) });
        }
    }

    /// Adds the step that wrote a property, and the last later message that should have changed it but was lost or ignored.
    pub(super) fn add_state(&mut self, node: NodeId, property: Property, before: usize) {
        self.add_writer(node, property, before, 0);
        let trace = self.trace;
        let written = trace.last_step(node, before, |step| step.change(property).is_some());
        let current = written.and_then(|index| trace.steps[index].change(property)).flatten();
        let is_news = |message: &Message<'_>| {
            let mut carried = message.summary.carries.iter();
            message.receiving_peer() == Some(node)
                && carried.any(|(other, datum)| *other == property && Some(datum) != current)
        };
        let later = written.map_or(0, |index| index + 1)..before;
        let missed = later.rev().find(|&index| trace.arriving_in(&trace.steps[index]).is_some_and(is_news));
        self.add_step(missed, IRREGULAR);
    }

    /// Adds a node's response, and the step that ended each of its earlier rounds of messages for it, with their quorums.
    pub(super) fn add_rounds(&mut self, node: NodeId, response: usize) {
        let trace = self.trace;
        let trigger = |&index: &usize| self.sender_of(trace.delivered_in(&trace.steps[index])?);
        // In a round trip, every second step is a peer's.
        let chain: Vec<usize> =
            std::iter::successors(Some(response), trigger).step_by(2).take(MAX_ROUNDS).collect();
        for index in chain.into_iter().filter(|&index| trace.steps[index].node() == Some(node)) {
            let distance = if index == response { 0 } else { IRREGULAR };
            self.add_step([index], distance);
            self.add_silent_votes(node, index, IRREGULAR);
        }
    }

    /// Follows a result back from the step `response`: through the last message of each type that may have carried it, to the step
    /// that sent that message, and to the step that last changed the key on the sender.
    pub(super) fn add_answers(&mut self, id: OperationId, node: NodeId, response: usize) {
        let trace = self.trace;
        let property = Property::Value(trace.history.record(id).key);
        let mut kinds = SortedSet::new();
        for (received, message) in trace.possible_answers(id, node, response).into_iter().rev() {
            if kinds.len() == MAX_ANSWER_TYPES || !kinds.insert(&message.summary.kind) {
                continue;
            }

            // A message that names no request may well be about something else.
            let distance = if message.operations.is_empty() { IRREGULAR } else { 0 };
            self.add_step([received], distance);
            if let Some((peer, sent)) = message.sender().zip(self.sender_of(message)) {
                self.add_step([sent], distance);
                self.add_writer(peer, property, sent + 1, distance + IRREGULAR);
            }
        }
    }

    pub(super) fn add_clue(&mut self, clue: Clue) {
        let (trace, end) = (self.trace, self.trace.steps.len());
        match clue {
            Clue::Step(node, number) => {
                let steps = || trace.steps_of(node, ..).filter(|(_, step)| step.number == number);
                self.add_step(steps().map(|(index, _)| index), 0);
                if steps().any(|(_, step)| is_only_report(step)) {
                    self.add_step((0..end).filter(|&index| trace.steps[index].number == number), 0);
                }
            }
            Clue::State(node, property) => self.add_state(node, property, end),
            Clue::Leadership(node, term) => {
                let is_elected =
                    |step: &Step<'_>| step.changes_role() && step.after.is_leader && step.after.term == term;
                self.add_step(trace.last_step(node, end, is_elected), 0);
            }
            Clue::Commit(index) => self.add_step(trace.first_commit(index), 0),
            Clue::Applied(node, updates) => self.add_step(trace.applying(node, updates), IRREGULAR),
        }
    }

    /// Adds the nearest steps to `chosen`, until it has `limit` of them.
    pub(super) fn fill(mut self, chosen: &mut SortedSet<usize>, limit: usize) {
        while let Some(Visit { distance: Reverse(distance), step: index, property }) = self.queue.pop() {
            if distance > MAX_DISTANCE || chosen.len() >= limit {
                break;
            }
            if !self.visited.insert((index, property)) {
                continue;
            }
            let step = &self.trace.steps[index];
            let is_sync = matches!(step.input, Some(EventKind::Synced { .. }));
            if is_sync && !step.has_effect() && !self.makes_calls(step) {
                // The step only releases messages that earlier steps had sent.
                let sent = step.sent().filter_map(|id| self.trace.messages.get(id));
                self.add_step(
                    sent.filter_map(|message| self.sender_of(message)).collect::<Vec<_>>(),
                    distance,
                );
                continue;
            }
            if matches!(step.input, Some(EventKind::Booted { boot: ..=1, .. })) && distance > 0 {
                continue;
            }
            chosen.extend((!is_only_report(step)).then_some(index));
            if let Some(message) = self.trace.arriving_in(step) {
                let length = if distance == 0 { IRREGULAR } else { DIRECT };
                self.add_step(self.sender_of(message), distance + length);
            }
            if let Some(node) = step.node() {
                if let Some(property) = property {
                    self.follow_property(node, property, index, distance);
                }
                self.follow_node(node, index, distance);
            }
        }
    }

    fn makes_calls(&self, step: &Step<'_>) -> bool {
        step.node().is_some_and(|node| self.investigation.calls_in(node, step.number).next().is_some())
    }

    fn reacts(&self, step: &Step<'_>) -> bool {
        !step.is_idle() || self.makes_calls(step)
    }

    /// Returns the step in which a node sent a message, even if the message then waited for a sync.
    pub(super) fn sender_of(&self, message: &Message<'_>) -> Option<usize> {
        let node = message.sender()?;
        let released = self.trace.step_index(message.position);
        if !matches!(self.trace.steps[released].input, Some(EventKind::Synced { .. })) {
            return Some(released);
        }
        let has_sent = |step: &Step<'_>| {
            let mut calls = self.investigation.calls_in(node, step.number);
            let Some(peer) = message.receiving_peer() else {
                let request = self.trace.delivered_in(step);
                return request.is_some_and(|request| request.operations == message.operations)
                    && calls.any(|call| call.method == "reply_after_sync");
            };
            calls.any(|call| {
                (call.receiver == Some(peer) || call.method == "multicast")
                    && message.label.contains(&call.subject)
            })
        };
        let has_appended = |step: &Step<'_>| step.has(|event| matches!(event, EventKind::Appended { .. }));
        let caller = self.trace.last_step(node, released + 1, has_sent);
        caller.or_else(|| self.trace.last_step(node, released, has_appended))
    }

    /// Adds the previous value of a property that a step has changed, and the copy that the new value came from.
    fn follow_property(&mut self, node: NodeId, property: Property, index: usize, distance: Distance) {
        let step = &self.trace.steps[index];
        // Other properties change as a matter of course.
        let is_irregular = step.is_boot() || matches!(property, Property::Entry(_) | Property::Accepted(_));
        self.add_writer(node, property, index, distance + if is_irregular { IRREGULAR } else { INDIRECT });
        let is_lost_update = |step: &Step<'_>| {
            let lost = self.trace.arriving_in(step).filter(|_| step.actor.is_none());
            lost.is_some_and(|lost| lost.receiving_peer() == Some(node) && carried(lost, property).is_some())
        };
        let previous = self.trace.last_step(node, index, |step| step.change(property).is_some()).unwrap_or(0);
        self.add_step(
            (previous..index).rfind(|&other| is_lost_update(&self.trace.steps[other])),
            distance + INDIRECT,
        );
        if let Some(message) = self.trace.delivered_in(step)
            && let Some((peer, sent)) = message.sender().zip(self.sender_of(message))
        {
            self.add_writer(peer, property, sent + 1, distance + DIRECT);
        }
    }

    /// Adds what put a node in the state in which it took a step.
    fn follow_node(&mut self, node: NodeId, index: usize, distance: Distance) {
        let trace = self.trace;
        let step = &trace.steps[index];
        if step.is_boot() {
            return self.follow_restart(node, index, distance);
        }
        if step.after.down {
            return;
        }
        let restart = trace.last_step(node, index, Step::is_boot);
        let crash = trace.last_step(node, index, is_crash).and_then(|crash| trace.steps[crash].input);
        let has_forgotten = matches!(crash, Some(EventKind::Crashed { lost_records: 1.., .. }))
            || restart.is_some_and(|boot| self.forgotten(boot).next().is_some());
        self.add_step(restart, distance + if has_forgotten { DIRECT } else { INDIRECT });
        let role_change = trace.last_step(node, index, Step::changes_role);
        self.add_step(role_change, distance + INDIRECT);
        let last_change = |step: &Step<'_>| !step.changes.is_empty() || step.has_note();
        self.add_step(trace.last_step(node, index, last_change), distance + INDIRECT + 1);

        if !trace.has_log {
            self.add_records(node, index, distance + DIRECT);
        }

        let is_decision = step.changes_role() || step.after.commit_index > step.before.commit_index;
        if is_decision && step.after.is_leader {
            self.add_quorum(node, index, role_change.unwrap_or(0), distance + DIRECT + 1);
        } else if self.reacts(step) {
            self.add_silent_votes(node, index, distance + DIRECT + 1);
        }
        if step.changes_role() && step.after.is_leader {
            let is_elected = |step: &Step<'_>| step.changes_role() && step.after.is_leader;
            self.add_step(trace.steps[..index].iter().rposition(is_elected), distance + INDIRECT + 1);
        }
        if step.changes(|property| property == Property::Members) {
            let is_command = |step: &Step<'_>| matches!(step.input, Some(EventKind::Operator { .. }));
            self.add_step(trace.steps[..index].iter().rposition(is_command), distance + INDIRECT);
        }
    }

    /// Adds the last step before `index` that wrote each kind of record. They stand for the state that a node does not report.
    fn add_records(&mut self, node: NodeId, index: usize, distance: Distance) {
        let mut kinds: SortedSet<&Location<'_>> = SortedSet::new();
        let mut writers = Vec::new();
        for (earlier, step) in self.trace.steps_of(node, ..index).rev() {
            let appends =
                self.investigation.calls_in(node, step.number).filter(|call| call.method == "append");
            let known = kinds.len();
            kinds.extend(appends.map(|call| call.location));
            if kinds.len() > known {
                writers.push(earlier);
            }
        }
        self.add_step(writers, distance);
    }

    /// Adds the quorum behind a step of any role. A node that collects votes reacts only to the last one.
    fn add_silent_votes(&mut self, node: NodeId, index: usize, distance: Distance) {
        let trace = self.trace;
        let kind = |step: &Step<'_>| trace.delivered_in(step).map(|message| &message.summary.kind);
        let is_reaction = |other: &Step<'_>| kind(other) == kind(&trace.steps[index]) && self.reacts(other);
        let previous = trace.last_step(node, index, |other| other.is_boot() || is_reaction(other));
        self.add_quorum(node, index, previous.map_or(0, |previous| previous + 1), distance);
    }

    /// Adds each other peer's last message of the type that a step has handled, back to the step at `since`.
    fn add_quorum(&mut self, node: NodeId, index: usize, since: usize, distance: Distance) {
        let trace = self.trace;
        let Some(last) = trace.delivered_in(&trace.steps[index]).filter(|last| last.sender().is_some())
        else {
            return;
        };
        let mut peers = SortedSet::new();
        let is_counted = |(_, step): &(usize, &Step<'a>)| {
            let message = trace.delivered_in(step);
            message.is_some_and(|other| other.summary.kind == last.summary.kind && peers.insert(other.from))
        };
        let counted = trace.steps_of(node, since..index).rev().filter(is_counted);
        self.add_step(counted.map(|(index, _)| index).collect::<Vec<_>>(), distance);
    }

    /// Adds the crash before a restart, and the steps that wrote what did not survive it.
    fn follow_restart(&mut self, node: NodeId, index: usize, distance: Distance) {
        let trace = self.trace;
        let Some(crash) = trace.last_step(node, index, is_crash) else { return };
        self.add_step([crash], distance);
        let is_new_role = |step: &Step<'_>| step.changes_role() && !step.is_boot();
        self.add_step(trace.last_step(node, crash, is_new_role), distance + DIRECT + 1);
        for property in self.forgotten(index).take(2).collect::<Vec<_>>() {
            if property == Property::Term {
                let has_new_term = |step: &Step<'_>| step.after.term > step.before.term;
                self.add_step(trace.last_step(node, index, has_new_term), distance + IRREGULAR);
            } else {
                self.add_writer(node, property, index, distance + IRREGULAR);
            }
        }
        if let Some(&EventKind::Crashed { lost_records: lost @ 1.., .. }) = trace.steps[crash].input {
            let appends = trace.steps_of(node, ..crash).rev().flat_map(|(index, step)| {
                let appended =
                    step.events.iter().filter(|event| matches!(event.what, EventKind::Appended { .. }));
                appended.map(move |_| index)
            });
            let first_lost = appends.take(usize::try_from(lost).unwrap_or(usize::MAX)).last();
            self.add_step(first_lost, distance + DIRECT);
        }
    }

    /// Returns the state that a node had before a crash, and has otherwise after the restart at `index`.
    fn forgotten(&self, index: usize) -> impl Iterator<Item = Property> + use<'a> {
        let (step, has_log) = (&self.trace.steps[index], self.trace.has_log);
        let is_durable = move |property: &Property| match property {
            // A state machine is rebuilt from the log.
            Property::Value(_) => !has_log,
            Property::Lease | Property::Committed => false,
            Property::Clock => true,
            other => is_essential(*other),
        };
        let changed = step.changes.iter().filter(|(_, before, _)| before.is_some());
        let term = (step.after.term < step.before.term).then_some(Property::Term);
        term.into_iter().chain(changed.map(|&(property, ..)| property).filter(is_durable))
    }
}
