//! Groups a trace into steps: one input to a node or a client, and the changes that it caused.

use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds};

use anachron_node::{Datum, Property, StepFact};
use anachron_trace::{Endpoint, Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::{Messages, Status, TraceIndex, step_fact, subject};

/// A property with its values before and after a step.
pub(crate) type Change<'a> = (Property, Option<&'a Datum>, Option<&'a Datum>);

/// Consecutive events with one cause. Every event belongs to exactly one step.
pub(crate) struct Step<'a> {
    pub(crate) at: VirtualTime,
    /// The simulation step. A fault shares it with the crashes that it causes.
    pub(crate) number: u64,
    /// The position of the first event in the trace.
    pub(crate) start: usize,
    pub(crate) events: &'a [Event],
    /// The node or client that took the step, or `None` for a fault or the loss of a message.
    pub(crate) actor: Option<Endpoint>,
    /// The event that the step handles, such as a delivery, a timer or a crash.
    pub(crate) input: Option<&'a EventKind>,
    pub(crate) before: Status,
    pub(crate) after: Status,
    pub(crate) changes: Vec<Change<'a>>,
}

impl<'a> Step<'a> {
    pub(crate) fn node(&self) -> Option<NodeId> {
        if let Some(Endpoint::Node(node)) = self.actor { Some(node) } else { None }
    }

    pub(crate) fn has(&self, is_match: impl Fn(&EventKind) -> bool) -> bool {
        self.events.iter().any(|event| is_match(&event.what))
    }

    pub(crate) fn is_boot(&self) -> bool {
        matches!(self.input, Some(EventKind::Booted { .. }))
    }

    pub(crate) fn changes_role(&self) -> bool {
        !self.after.down && (self.before.role, self.before.term) != (self.after.role, self.after.term)
    }

    pub(crate) fn changes(&self, is_match: impl Fn(Property) -> bool) -> bool {
        self.changes.iter().any(|&(property, ..)| is_match(property))
    }

    /// Returns the new value of a property, which may be none, if the step changed it.
    #[allow(clippy::option_option)] // Removing a property is a change.
    pub(crate) fn change(&self, property: Property) -> Option<Option<&'a Datum>> {
        self.changes.iter().find(|change| change.0 == property).map(|change| change.2)
    }

    /// Returns the facts that the node stated about this step.
    pub(crate) fn facts(&self) -> impl Iterator<Item = StepFact> + use<'a> {
        self.events.iter().filter_map(step_fact)
    }

    pub(crate) fn has_effect(&self) -> bool {
        self.before != self.after
            || !self.changes.is_empty()
            || self.has(|event| matches!(event, EventKind::Broken { .. } | EventKind::Applied { .. }))
    }

    pub(crate) fn has_note(&self) -> bool {
        self.has(|event| matches!(event, EventKind::Note { .. }))
    }

    /// Returns whether the step changed, logged and sent nothing.
    pub(crate) fn is_idle(&self) -> bool {
        !self.has_effect() && !self.has_note() && self.sent().next().is_none()
    }

    pub(crate) fn delivered(&self) -> Option<MessageId> {
        if let Some(&EventKind::Delivered { message }) = self.input { Some(message) } else { None }
    }

    pub(crate) fn sent(&self) -> impl Iterator<Item = MessageId> + use<'a> {
        self.events.iter().filter_map(|event| match event.what {
            EventKind::Sent { message, .. } => Some(message),
            _ => None,
        })
    }

    /// Applies an event to a node's facts, and records what changed.
    fn apply(&mut self, event: &'a EventKind, facts: &mut BTreeMap<Property, &'a Datum>) {
        self.after = self.after.after(event);
        match event {
            EventKind::Facts { changed, .. } => {
                for (property, after) in changed {
                    let before = match after {
                        Some(datum) => facts.insert(*property, datum),
                        None => facts.remove(property),
                    };
                    self.changes.push((*property, before, after.as_ref()));
                }
            }
            // A restarted node publishes all that it recovered, so whatever it omits was lost in the crash.
            EventKind::Booted { .. } => {
                let old = std::mem::take(facts).into_iter();
                self.changes.extend(old.map(|(property, datum)| (property, Some(datum), None)));
            }
            _ => return,
        }
        anachron_sorted::by_key(&mut self.changes, |&(property, ..)| property);
        self.changes.dedup_by(|next, first| {
            let is_same = next.0 == first.0;
            first.2 = if is_same { next.2 } else { first.2 };
            is_same
        });
        self.changes.retain(|(_, before, after)| before != after);
    }
}

/// Returns the node or client at which an event occurs, and whether the event is an input rather than an effect.
fn classify(event: &EventKind, messages: &Messages<'_>) -> (Option<Endpoint>, bool) {
    match *event {
        EventKind::Call { client, .. } => (Some(Endpoint::Client(client)), true),
        EventKind::Return { client, .. } => (Some(Endpoint::Client(client)), false),
        EventKind::Sent { from, .. } => (Some(from), false),
        EventKind::Delivered { message } => (messages.get(message).map(|message| message.to), true),
        EventKind::Timer { node, .. } | EventKind::Synced { node, .. } | EventKind::Operator { node, .. } => {
            (Some(Endpoint::Node(node)), true)
        }
        EventKind::Role { node, .. }
        | EventKind::Facts { node, .. }
        | EventKind::StepFact { node, .. }
        | EventKind::Appended { node, .. }
        | EventKind::Applied { node, .. }
        | EventKind::Note { node, .. }
        | EventKind::Broken { node, .. } => (Some(Endpoint::Node(node)), false),
        _ => (subject(event).map(Endpoint::Node), true),
    }
}

impl<'a> TraceIndex<'a> {
    /// Adds the event at `position` to the last step, or starts a new step with it.
    pub(super) fn add_to_steps(&mut self, position: usize) {
        let (events, event) = (self.events, &self.events[position]);
        let (actor, is_input) = classify(&event.what, &self.messages);
        let mut node = match actor {
            Some(Endpoint::Node(node)) => self.nodes.get_mut(node.index()),
            _ => None,
        };
        let is_current =
            |step: &Step<'_>| (step.number, step.actor, step.at) == (event.step, actor, event.time);
        if is_input || !self.steps.last().is_some_and(is_current) {
            let index = self.steps.len();
            let previous = node.as_ref().and_then(|node| self.steps.get_mut(*node.steps.last()?));
            let status = previous.as_ref().map(|step| step.after).unwrap_or_default();
            // A node program reads a message in a later step than the one that delivers it.
            let unhandled = previous.filter(|step| !is_input && step.delivered().is_some() && step.is_idle());
            let input = unhandled.map_or(is_input.then_some(&event.what), |step| step.input.take());
            if let Some(node) = &mut node {
                node.steps.push(index);
            }
            self.steps.push(Step {
                at: event.time,
                number: event.step,
                start: position,
                events: &[],
                actor,
                input,
                before: status,
                after: status,
                changes: Vec::new(),
            });
        }
        let Some(step) = self.steps.last_mut() else { return };
        step.events = &events[step.start..=position];
        if let Some(node) = node {
            step.apply(&event.what, &mut node.facts);
        }
    }

    /// Returns the step that the event at `position` belongs to.
    pub(crate) fn step_of(&self, position: usize) -> &Step<'a> {
        &self.steps[self.step_index(position)]
    }

    /// Returns the index of the step that the event at `position` belongs to.
    pub(crate) fn step_index(&self, position: usize) -> usize {
        self.steps.partition_point(|step| step.start <= position) - 1
    }

    /// Returns the steps of a node whose indices are in a range, with those indices.
    pub(crate) fn steps_of(
        &self,
        node: NodeId,
        range: impl RangeBounds<usize>,
    ) -> impl DoubleEndedIterator<Item = (usize, &Step<'a>)> {
        let own = self.nodes.get(node.index()).map_or(&[][..], |node| &node.steps);
        let first =
            own.partition_point(|index| !(range.start_bound(), Bound::<&usize>::Unbounded).contains(index));
        let length = own[first..].partition_point(|index| range.contains(index));
        own[first..first + length].iter().map(|&index| (index, &self.steps[index]))
    }

    /// Returns the index of a node's last matching step before the step at index `before`.
    pub(crate) fn last_step(
        &self,
        node: NodeId,
        before: usize,
        is_match: impl Fn(&Step<'a>) -> bool,
    ) -> Option<usize> {
        self.steps_of(node, ..before).rfind(|(_, step)| is_match(step)).map(|(index, _)| index)
    }

    /// Returns the index of the first step in which any node committed a log index.
    pub(crate) fn first_commit(&self, index: u64) -> Option<usize> {
        self.steps.iter().position(|step| step.after.commit_index >= index)
    }

    /// Returns the index of the first step after which a node had applied this number of updates.
    pub(crate) fn applying(&self, node: NodeId, updates: u64) -> Option<usize> {
        let is_match =
            |event: &EventKind| matches!(event, EventKind::Applied { changes, .. } if *changes == updates);
        self.steps_of(node, ..).find(|(_, step)| step.has(is_match)).map(|(index, _)| index)
    }

    /// Returns a node's status after the step at index `last`.
    pub(crate) fn status_after(&self, node: NodeId, last: usize) -> Status {
        self.steps_of(node, ..=last).next_back().map(|(_, step)| step.after).unwrap_or_default()
    }

    /// Returns a property of a node after the step at index `last`.
    pub(crate) fn fact(&self, node: NodeId, property: Property, last: usize) -> Option<&'a Datum> {
        self.steps_of(node, ..=last).rev().find_map(|(_, step)| step.change(property))?
    }

    /// Returns the steps up to the end of the period of interest.
    pub(crate) fn early_steps(&self) -> &[Step<'a>] {
        &self.steps[..self.steps.partition_point(|step| step.at <= self.until)]
    }

    /// Returns the first steps of a node for which `is_early` holds, latest first, with their indices.
    pub(crate) fn steps_back(
        &self,
        node: NodeId,
        is_early: impl Fn(&Step<'a>) -> bool,
    ) -> impl Iterator<Item = (usize, &Step<'a>)> {
        let own = self.nodes.get(node.index()).map_or(&[][..], |node| &node.steps);
        let early = &own[..own.partition_point(|&index| is_early(&self.steps[index]))];
        early.iter().rev().map(|&index| (index, &self.steps[index]))
    }

    /// Returns the state that a node had published by the end of the trace.
    pub(crate) fn facts(&self, node: NodeId) -> impl DoubleEndedIterator<Item = (Property, &'a Datum)> {
        let facts = self.nodes.get(node.index()).into_iter().flat_map(|node| &node.facts);
        facts.map(|(&property, &datum)| (property, datum))
    }
}
