//! Groups a trace into the steps of its nodes: one input, and the changes that it caused.

use std::collections::BTreeMap;

use anachron_node::{Datum, Property};
use anachron_trace::{Endpoint, Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::ReportInput;
use crate::trace_index::{Message, Messages, Status, subject};

/// A property with its values before and after a step.
pub(super) type Change<'a> = (Property, Option<&'a Datum>, Option<&'a Datum>);

/// What one node did in one step of the simulation.
pub(super) struct Step<'a> {
    pub(super) at: VirtualTime,
    pub(super) number: u64,
    pub(super) node: NodeId,
    /// The delivery, timer, sync, operator command, crash, restart, pause or resumption that started the step.
    pub(super) input: Option<&'a EventKind>,
    pub(super) before: Status,
    pub(super) after: Status,
    pub(super) changes: Vec<Change<'a>>,
    pub(super) notes: Vec<&'a str>,
    pub(super) sent: Vec<MessageId>,
    pub(super) has_violation: bool,
    pub(super) has_applied: bool,
}

impl Step<'_> {
    pub(super) fn changes_role(&self) -> bool {
        !self.after.down && (self.before.role, self.before.term) != (self.after.role, self.after.term)
    }

    pub(super) fn changes(&self, is_match: impl Fn(Property) -> bool) -> bool {
        self.changes.iter().any(|&(property, ..)| is_match(property))
    }

    pub(super) fn has_effect(&self) -> bool {
        self.before != self.after || !self.changes.is_empty() || self.has_violation || self.has_applied
    }

    pub(super) fn delivered(&self) -> Option<MessageId> {
        if let Some(&EventKind::Delivered { message }) = self.input { Some(message) } else { None }
    }
}

/// Returns whether an event is something that a node does, as opposed to an input.
fn is_output(event: &EventKind) -> bool {
    matches!(
        event,
        EventKind::Sent { .. }
            | EventKind::Note { .. }
            | EventKind::Role { .. }
            | EventKind::Facts { .. }
            | EventKind::Broken { .. }
    )
}

/// A node's last known state.
#[derive(Clone, Default)]
pub(super) struct NodeState<'a> {
    pub(super) status: Status,
    pub(super) facts: BTreeMap<Property, &'a Datum>,
    last_step: Option<usize>,
}

/// The steps of all nodes up to some time.
pub(super) struct Steps<'a> {
    pub(super) events: &'a [Event],
    pub(super) all: Vec<Step<'a>>,
    pub(super) messages: Messages<'a>,
    pub(super) labels: BTreeMap<MessageId, &'a str>,
    /// The state of each node after its last step.
    pub(super) nodes: Vec<NodeState<'a>>,
}

impl<'a> Steps<'a> {
    pub(super) fn new(input: &ReportInput<'a>, until: VirtualTime) -> Self {
        let events = &input.events[..input.events.partition_point(|event| event.time <= until)];
        let mut steps = Self {
            events,
            all: Vec::new(),
            messages: Messages::new(events),
            labels: BTreeMap::new(),
            nodes: vec![NodeState::default(); input.nodes.len()],
        };
        for event in events {
            steps.add(event);
        }
        steps
    }

    pub(super) fn message(&self, id: MessageId) -> Option<&Message<'a>> {
        self.messages.index_of(id).map(|index| &self.messages.all[index])
    }

    /// Returns the index of a node's last matching step before the step at index `before`.
    pub(super) fn last(
        &self,
        node: NodeId,
        before: usize,
        is_match: impl Fn(&Step<'a>) -> bool,
    ) -> Option<usize> {
        self.all[..before].iter().rposition(|step| step.node == node && is_match(step))
    }

    /// Returns the index of the step that sent the message that the step at `index` handled.
    pub(super) fn sender_of(&self, index: usize) -> Option<usize> {
        let message = self.message(self.all[index].delivered()?)?;
        self.last(message.sender()?, index, |step| step.number == message.step)
    }

    fn actor(&self, event: &EventKind) -> Option<NodeId> {
        match *event {
            EventKind::Sent { from: Endpoint::Node(node), .. }
            | EventKind::Timer { node, .. }
            | EventKind::Synced { node, .. }
            | EventKind::Operator { node, .. }
            | EventKind::Applied { node, .. }
            | EventKind::Note { node, .. }
            | EventKind::Broken { node, .. } => Some(node),
            EventKind::Delivered { message } => match self.message(message)?.to {
                Endpoint::Node(node) => Some(node),
                Endpoint::Client(_) => None,
            },
            _ => subject(event),
        }
    }

    fn add(&mut self, event: &'a Event) {
        if let EventKind::Sent { message, label, .. } = &event.what {
            self.labels.insert(*message, label);
        }
        let Some(node) = self.actor(&event.what).filter(|node| node.index() < self.nodes.len()) else {
            return;
        };
        let state = &mut self.nodes[node.index()];
        let is_current =
            |step: &Step<'_>| (step.number, step.node, step.at) == (event.step, node, event.time);
        if !self.all.last().is_some_and(is_current) {
            // A node program reads a message in a later step than the one that delivers it.
            let is_unhandled = |step: &&mut Step<'_>| {
                step.delivered().is_some()
                    && !step.has_effect()
                    && step.sent.is_empty()
                    && step.notes.is_empty()
            };
            let previous = state.last_step.replace(self.all.len()).and_then(|index| self.all.get_mut(index));
            let input = previous
                .filter(|_| is_output(&event.what))
                .filter(is_unhandled)
                .and_then(|step| step.input.take());
            self.all.push(Step {
                at: event.time,
                number: event.step,
                node,
                input,
                before: state.status,
                after: state.status,
                changes: Vec::new(),
                notes: Vec::new(),
                sent: Vec::new(),
                has_violation: false,
                has_applied: false,
            });
        }
        let Some(step) = self.all.last_mut() else { return };
        state.status = state.status.after(&event.what);
        step.after = state.status;
        match &event.what {
            EventKind::Facts { changed, .. } => {
                for (property, after) in changed {
                    let before = match after {
                        Some(datum) => state.facts.insert(*property, datum),
                        None => state.facts.remove(property),
                    };
                    let earlier = step.changes.iter().position(|(other, ..)| other == property);
                    let before = earlier.map_or(before, |index| step.changes.remove(index).1);
                    step.changes.extend((before != after.as_ref()).then_some((
                        *property,
                        before,
                        after.as_ref(),
                    )));
                }
            }
            // A restarted node publishes all that it recovered, so whatever it omits was lost in the crash.
            EventKind::Booted { .. } => {
                let old = std::mem::take(&mut state.facts).into_iter();
                step.changes.extend(old.map(|(property, datum)| (property, Some(datum), None)));
                step.input = Some(&event.what);
            }
            EventKind::Note { text, .. } => step.notes.push(text),
            EventKind::Sent { message, .. } => step.sent.push(*message),
            EventKind::Broken { .. } => step.has_violation = true,
            EventKind::Applied { .. } => step.has_applied = true,
            EventKind::Role { .. } => {}
            input => step.input = step.input.or(Some(input)),
        }
    }

    pub(super) fn facts(&self, node: NodeId) -> impl DoubleEndedIterator<Item = (Property, &'a Datum)> {
        let facts = self.nodes[node.index()].facts.iter();
        facts.map(|(&property, &datum)| (property, datum))
    }
}
