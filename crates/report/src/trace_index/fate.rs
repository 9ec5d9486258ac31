//! Follows an update through the steps of one node, to find out what became of it there.
//!
//! An update is recognized by its request in a log entry, or by the version that it was given. Only where a strategy shows
//! neither is it recognized by its value.

use std::cmp::Ordering;

use anachron_node::{Datum, Property, Version};

use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Value};

use super::{Message, Stamp, Step, TraceIndex, compare, is_tie, versions, virtual_time};

/// What has become of an update at a node. A `step` is an index into [`TraceIndex::steps`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fate {
    /// It has not arrived.
    Absent,
    /// It has arrived, but the node does not show what it did with it.
    Unknown,
    /// It arrived, but the node neither logged nor stored it.
    Unstored { step: usize },
    /// It arrived, and the node kept another version.
    Outranked { step: usize },
    /// It has been waiting in the log since the step.
    Unapplied { step: usize, index: u64 },
    /// The node's state includes it.
    Held,
    /// The node applied it, and then replaced the value.
    Overwritten { step: usize },
    /// The node removed it from its log.
    Truncated { step: usize, index: u64 },
    /// The node had it, and restarted without it.
    LostInCrash { step: usize },
}

/// The marks by which an update is recognized.
pub(crate) struct Update<'t, 'a> {
    trace: &'t TraceIndex<'a>,
    id: OperationId,
    key: Key,
    value: Option<&'a Value>,
    stamps: Vec<Stamp<'a>>,
    /// Whether no other operation writes its value.
    is_unique: bool,
}

impl<'a> TraceIndex<'a> {
    pub(crate) fn update(&self, id: OperationId) -> Update<'_, 'a> {
        let (key, value) = (self.history.record(id).key, self.written(id));
        let is_twin =
            |other| other != id && self.history.record(other).key == key && self.written(other) == value;
        let is_unique = !self.history.iter().any(|(other, _)| is_twin(other));
        Update { trace: self, id, key, value, stamps: self.stamps_of(id).collect(), is_unique }
    }
}

/// The place of an update in a node's log.
#[derive(Default)]
struct Position {
    /// The entries and accepted proposals that hold it.
    places: Vec<(Property, u64)>,
    /// Its first index, which outlasts compaction.
    index: Option<u64>,
}

impl Position {
    /// Applies a step. Returns the index that the update had, if the step dropped it from the log.
    fn advance(&mut self, update: &Update<'_, '_>, step: &Step<'_>) -> Option<u64> {
        let (mut is_replaced, mut is_removed) = (false, step.is_boot());
        for &(property, _, after) in &step.changes {
            let (Property::Entry(index) | Property::Accepted(index)) = property else { continue };
            self.places.retain(|&(place, _)| place != property);
            if after.is_some_and(|entry| update.is_in(property, entry)) {
                self.places.push((property, index));
            } else if self.index == Some(index) {
                is_replaced |= after.is_some();
                is_removed |= property == Property::Entry(index);
            }
        }
        self.index = self.places.iter().map(|&(_, index)| index).min().or(self.index);
        // A committed entry that disappears has been compacted.
        self.index.take_if(|index| {
            self.places.is_empty() && (is_replaced || is_removed && step.after.commit_index < *index)
        })
    }
}

impl Update<'_, '_> {
    /// Returns whether a part of a node's state or of a message contains the update.
    fn is_in(&self, property: Property, datum: &Datum) -> bool {
        match (datum, self.value) {
            (Datum::Entry(entry), _) => entry
                .command
                .request()
                .is_some_and(|request| self.trace.requests.get(&request) == Some(&self.id)),
            _ if property != Property::Value(self.key) => false,
            (Datum::Versions(versions), _) => {
                self.stamps.iter().any(|stamp| versions.contains(stamp.version))
            }
            (Datum::Value(stored), Some(value)) if self.replaces_value() => stored == value,
            (Datum::Value(Value::List(elements)), Some(value)) => elements.contains(value),
            (Datum::Value(Value::Text(text)), Some(Value::Text(part))) => text.contains(&**part),
            _ => false,
        }
    }

    fn replaces_value(&self) -> bool {
        let operation = &self.trace.history.record(self.id).operation;
        matches!(operation, Operation::Write(_) | Operation::CompareAndSet { .. } | Operation::Claim(_))
    }

    /// Returns whether a message carries the update from one node to another.
    pub(crate) fn is_carried_by(&self, message: &Message<'_>) -> bool {
        let is_about = message.operations.contains(&self.id);
        let has_update = |(property, datum): &(Property, Datum)| {
            self.is_in(*property, datum) && (is_about || self.is_unique || !matches!(datum, Datum::Value(_)))
        };
        message.receiving_peer().is_some()
            && if self.trace.has_payloads { message.summary.carries.iter().any(has_update) } else { is_about }
    }

    /// Returns whether a node that stores these versions has a reason to prefer one of them.
    fn is_outranked_by(&self, stored: &[Version]) -> bool {
        let beats = |own: &Version, other: &Version| {
            compare(&own.clock, &other.clock) == Some(Ordering::Greater) && !is_tie(&own.clock, &other.clock)
        };
        self.stamps.iter().any(|stamp| stored.iter().any(|other| !beats(stamp.version, other)))
    }

    /// Returns what has become of the update at a node, up to and including the step at index `last`.
    pub(crate) fn fate(&self, node: NodeId, last: usize) -> Fate {
        self.fates(node, last).last().map_or(Fate::Absent, |&(_, fate)| fate)
    }

    /// Returns each step up to `last` that changed the update's fate at a node, with the new fate.
    pub(crate) fn fates(&self, node: NodeId, last: usize) -> Vec<(usize, Fate)> {
        let mut changes = Vec::new();
        let (trace, property) = (self.trace, Property::Value(self.key));
        let called = virtual_time(trace.history.record(self.id).call.0);
        let (mut fate, mut position) = (Fate::Absent, Position::default());
        let (mut stored, mut applied, mut is_requested) = (None, None, false);
        for (step, current) in trace.steps_of(node, ..=last) {
            let new_value = current.change(property);
            stored = new_value.unwrap_or(stored);
            if let Some(Some(&Datum::Number(index))) = current.change("applied".into()) {
                applied = Some(index);
            }
            if current.at < called || current.after.down {
                continue;
            }
            let message = trace.delivered_in(current);
            is_requested |= message.is_some_and(|message| message.operations.contains(&self.id));
            let arrives = message.is_some_and(|message| self.is_carried_by(message))
                || self.stamps.iter().any(|stamp| stamp.step == step);
            let is_recognized = self.is_unique || !self.stamps.is_empty() || is_requested && !trace.has_log;
            let is_stored = stored.is_some_and(|datum| self.is_in(property, datum));
            let mut dropped = position.advance(self, current);
            if dropped.is_some()
                && current.is_boot()
                && trace.logs_deliveries(node)
                && trace.has_on_disk(node, self.id, step)
            {
                position.index = dropped.take();
            }
            // Without a commit index, only the value shows that an entry has been applied.
            let was_applied = !trace.has_commit_index
                && !current.is_boot()
                && matches!(fate, Fate::Held | Fate::Overwritten { .. });
            let next = match (fate, position.index, dropped) {
                _ if is_stored && is_recognized => Fate::Held,
                // It has just left the log.
                (_, _, Some(_)) if current.is_boot() => Fate::LostInCrash { step },
                (_, _, Some(index)) => Fate::Truncated { step, index },
                // It is in the log, where it waits, or has been applied and perhaps overwritten.
                (_, Some(index), _)
                    if !was_applied && applied.unwrap_or(current.after.commit_index) < index =>
                {
                    match fate {
                        Fate::Unapplied { step, .. } => Fate::Unapplied { step, index },
                        _ => Fate::Unapplied { step, index },
                    }
                }
                (_, Some(_), _) if is_stored || !self.replaces_value() => Fate::Held,
                (Fate::Overwritten { .. }, ..) => fate,
                (_, Some(_), _) if new_value.is_none() && stored.is_none() => Fate::Unknown,
                (_, Some(_), _) => Fate::Overwritten { step },
                // No log shows it, so only the stored value and the messages do.
                (Fate::Held | Fate::Unstored { .. }, ..) if current.is_boot() => Fate::LostInCrash { step },
                (Fate::Held, ..) => Fate::Overwritten { step },
                (Fate::Absent | Fate::Unstored { .. } | Fate::LostInCrash { .. }, ..) if arrives => {
                    self.on_arrival(fate, step, versions(stored))
                }
                _ => fate,
            };
            if std::mem::replace(&mut fate, next) != next {
                changes.push((step, next));
            }
        }
        changes
    }

    /// Returns the fate of the update when it arrives in a step that neither logs nor stores it.
    fn on_arrival(&self, before: Fate, step: usize, stored: &[Version]) -> Fate {
        let trace = self.trace;
        let is_buffer = |property| matches!(property, Property::Own("updates held back" | "hints pending"));
        match before {
            _ if !trace.has_state || self.value.is_none() && self.stamps.is_empty() && !trace.has_log => {
                Fate::Unknown
            }
            _ if self.is_outranked_by(stored) && !trace.steps[step].changes(is_buffer) => {
                Fate::Outranked { step }
            }
            Fate::Absent => Fate::Unstored { step },
            _ => before,
        }
    }
}
