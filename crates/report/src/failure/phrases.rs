//! Describes the steps, messages and states in the explanation of a failure.

use anachron_node::{Datum, Naming, Property};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{Key, NodeId, Value};

use super::steps::{Change, Step, Steps};
use crate::describe::Names;
use crate::number::count;
use crate::text::{escape, sanitize, truncate};
use crate::trace_index::Message;
use crate::walkthrough::DrawnMessage;
use crate::{ReportInput, Style, with_node_names};

/// The maximum number of changes that are listed for a step, and of log entries and values for a node.
const MAX_LISTED: usize = 4;
const MAX_MESSAGE_WIDTH: usize = 160;
const MAX_VALUE_WIDTH: usize = 80;

pub(super) struct Phrases<'a> {
    input: &'a ReportInput<'a>,
    steps: &'a Steps<'a>,
    names: Box<dyn Naming + 'a>,
    style: Style,
}

impl<'a> Phrases<'a> {
    pub(super) fn new(input: &'a ReportInput<'a>, steps: &'a Steps<'a>, style: Style) -> Self {
        let node = |node: NodeId| input.nodes.get(node.index()).map(|node| node.name.as_str());
        Self { input, steps, names: Box::new(Names::new(input.history, node)), style }
    }

    pub(super) fn shorten(&self, text: &str, columns: usize) -> String {
        truncate(&sanitize(text, self.style), columns, self.style)
    }

    pub(super) fn node(&self, node: NodeId) -> String {
        escape(&self.names.node(node), self.style)
    }

    pub(super) fn endpoint(&self, endpoint: Endpoint) -> String {
        match endpoint {
            Endpoint::Node(node) => self.node(node),
            Endpoint::Client(client) if client.index() < self.input.history.clients.len() => {
                format!("client {}", escape(&self.names.client(client), self.style))
            }
            Endpoint::Client(_) => "a liveness probe".to_owned(),
        }
    }

    pub(super) fn names(&self) -> &dyn Naming {
        &*self.names
    }

    fn quoted(&self, label: &str) -> String {
        format!("`{}`", self.shorten(&with_node_names(label, self.names()), MAX_MESSAGE_WIDTH))
    }

    /// Returns a message's text or, if the trace has none, its type.
    pub(super) fn message(&self, message: &Message<'_>) -> String {
        let label = self.steps.labels.get(&message.id).filter(|label| !label.is_empty());
        self.quoted(label.map_or(&message.summary.kind, |label| label))
    }

    pub(super) fn drawn(&self, message: &Message<'_>) -> DrawnMessage {
        DrawnMessage { message: message.id, text: self.shorten(&message.summary.kind, 24) }
    }

    fn datum(&self, datum: &Datum) -> String {
        self.shorten(&datum.format(self.names()), MAX_VALUE_WIDTH)
    }

    fn property(&self, property: Property) -> String {
        self.shorten(&property.label(self.names()), MAX_VALUE_WIDTH)
    }

    fn change(&self, &(property, before, after): &Change<'_>) -> String {
        let (name, arrow) = (self.property(property), self.style.glyphs().arrow);
        match (before.map(|datum| self.datum(datum)), after.map(|datum| self.datum(datum))) {
            (Some(before), Some(after)) => format!("{name} = {before} {arrow} {after}"),
            (None, Some(after)) => format!("{name} = {after}"),
            (before, None) => format!("drops {name} ({})", before.unwrap_or_default()),
        }
    }

    fn trigger(&self, step: &Step<'_>) -> Option<String> {
        Some(match step.input? {
            EventKind::Delivered { message } => {
                let message = self.steps.message(*message)?;
                format!("receives {} from {}", self.message(message), self.endpoint(message.from))
            }
            EventKind::Timer { label, .. } if label.is_empty() => "handles a timer".to_owned(),
            EventKind::Timer { label, .. } => format!("handles the timer {}", self.quoted(label)),
            EventKind::Operator { label, .. } => format!("receives the command {}", self.quoted(label)),
            EventKind::Synced { .. } => "finishes a sync".to_owned(),
            EventKind::Crashed { lost_records: 0, .. } => "crashes".to_owned(),
            EventKind::Crashed { lost_records, .. } => {
                format!("crashes and loses {}", count(*lost_records, "record"))
            }
            EventKind::Booted { boot: 1, .. } => "starts".to_owned(),
            EventKind::Booted { .. } => "restarts".to_owned(),
            EventKind::Paused { .. } => "pauses".to_owned(),
            EventKind::Resumed { .. } => "resumes".to_owned(),
            _ => return None,
        })
    }

    /// Describes a step: its input, how the node's state changed, and what the node logged and sent.
    pub(super) fn step(&self, step: &Step<'_>) -> String {
        let (before, after, arrow) = (step.before, step.after, self.style.glyphs().arrow);
        let mut effects = Vec::new();
        if step.changes_role() {
            let term = if after.term > 0 { format!(" in term {}", after.term) } else { String::new() };
            effects.push(format!("becomes {}{term}", after.role));
        }
        if before.commit_index != after.commit_index {
            effects.push(format!("commit index = {} {arrow} {}", before.commit_index, after.commit_index));
        }
        let mut changes: Vec<&Change<'_>> = step.changes.iter().collect();
        // Compaction and truncation drop many entries at once, and a leader that steps down drops its bookkeeping.
        let dropped = |change: &Change<'_>| match *change {
            (Property::Entry(index), _, None) => Some(index),
            _ => None,
        };
        let indices: Vec<u64> = step.changes.iter().filter_map(dropped).collect();
        if let (Some(first), Some(last), 2..) = (indices.iter().min(), indices.iter().max(), indices.len()) {
            effects.push(format!("drops {} entries from {first} to {last}", indices.len()));
            changes.retain(|change| dropped(change).is_none());
        }
        changes.retain(|(property, _, after)| after.is_some() || is_essential(*property));
        changes.sort_by_key(|(property, ..)| !is_essential(*property));
        effects.extend(changes.iter().take(MAX_LISTED).map(|change| self.change(change)));
        if changes.len() > MAX_LISTED {
            effects.push(count((changes.len() - MAX_LISTED) as u64, "more change"));
        }
        effects.extend(step.notes.iter().take(2).map(|note| format!("logs {}", self.quoted(note))));
        let sent: Vec<&Message<'_>> = step.sent.iter().filter_map(|&id| self.steps.message(id)).collect();
        if let Some(first) = sent.first() {
            let alike = sent.iter().filter(|message| message.summary.kind == first.summary.kind);
            let receivers: Vec<String> = alike.map(|message| self.endpoint(message.to)).collect();
            let what = if sent.len() == 1 { self.message(first) } else { self.quoted(&first.summary.kind) };
            effects.push(format!("sends {what} to {}", self.shorten(&receivers.join(", "), MAX_VALUE_WIDTH)));
        }
        let node = self.node(step.node);
        match (self.trigger(step), effects.join("; ")) {
            (Some(trigger), effects) if effects.is_empty() => format!("{node} {trigger}"),
            (Some(trigger), effects) => format!("{node} {trigger}: {effects}"),
            (None, effects) if effects.is_empty() => format!("{node} takes a step"),
            (None, effects) => format!("{node}: {effects}"),
        }
    }

    /// Describes a node's last state. `contents` replaces the values in the trace, and `keys` are listed first.
    pub(super) fn state(&self, node: NodeId, contents: Option<&Vec<(Key, Value)>>, keys: &[Key]) -> String {
        let status = self.steps.nodes[node.index()].status;
        let mut parts = vec![match status.role {
            _ if status.down => "crashed".to_owned(),
            "" => "running".to_owned(),
            role => role.to_owned(),
        }];
        parts.extend(status.paused.then(|| "paused".to_owned()));
        parts.extend((status.term > 0).then(|| format!("term {}", status.term)));
        parts.extend((status.commit_index > 0).then(|| format!("commit index {}", status.commit_index)));
        let mut parts = vec![parts.join(", ")];
        let fact = |(property, datum)| format!("{} = {}", self.property(property), self.datum(datum));
        let facts = || self.steps.facts(node);
        let mut values: Vec<(Key, Option<Datum>)> = match contents {
            Some(contents) => {
                contents.iter().map(|(key, value)| (*key, Some(Datum::Value(value.clone())))).collect()
            }
            None => facts()
                .filter_map(|(property, datum)| match property {
                    Property::Value(key) => Some((key, Some(datum.clone()))),
                    _ => None,
                })
                .collect(),
        };
        let missing = keys.iter().filter(|&&key| values.iter().all(|(other, _)| *other != key));
        values.extend(missing.map(|&key| (key, None)).collect::<Vec<_>>());
        values.sort_by_key(|(key, _)| (!keys.contains(key), *key));
        parts.extend(values.iter().take(MAX_LISTED).map(|(key, datum)| match datum {
            Some(datum) => format!("{} = {}", self.property(Property::Value(*key)), self.datum(datum)),
            None => format!("no {}", self.property(Property::Value(*key))),
        }));
        if values.len() > MAX_LISTED {
            parts.push(count((values.len() - MAX_LISTED) as u64, "more key"));
        }
        let is_indexed = |property| matches!(property, Property::Entry(_) | Property::Accepted(_));
        let others =
            facts().filter(|&(property, _)| !is_indexed(property) && !matches!(property, Property::Value(_)));
        parts.extend(others.take(3 * MAX_LISTED).map(fact));
        let last: Vec<_> =
            facts().rev().filter(|&(property, _)| is_indexed(property)).take(MAX_LISTED - 1).collect();
        parts.extend(last.into_iter().rev().map(fact));
        parts.join("; ")
    }
}

/// Returns whether a property is replicated or durable state, as opposed to a node's bookkeeping.
pub(super) fn is_essential(property: Property) -> bool {
    !matches!(property, Property::Matched(_) | Property::Follows | Property::Clock | Property::Own(_))
}
