//! Writes each node's values on its bar where they change: `follower─x=1─────x=5────`.
//!
//! A node of a lock service shows the client to which it has granted the lock. A value that is stored for
//! another node, as in hinted handoff, is shown as `hint x=1`.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use anachron_node::{Datum, Property, StepFact, Summary};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Value, VirtualTime};

use super::canvas::Row;
use super::faults::Band;
use super::scale::Scale;
use super::{Marked, TimelineInput, time_of};
use crate::describe::{format_virtual_time, round_time};
use crate::style::{Ink, Style};
use crate::text::{escape, format_value, truncate, width};
use crate::trace_index::{requests, step_fact};

/// A value, key or client name is truncated to this many columns.
const MAX_VALUE_WIDTH: usize = 12;
/// The maximum number of columns by which a label may be shifted right to avoid a collision.
const MAX_SHIFT: usize = 10;
/// If there are at most this many objects, all are shown, since an anomaly often involves one client's view
/// of two objects.
const FEW_OBJECTS: usize = 3;
/// The property in which a leaderless node reports the number of hints that it stores.
const HINTS_PENDING: Property = Property::Own("hints pending");

/// Returns the objects whose values are shown: all if there are few, otherwise those of the numbered
/// operations.
pub(super) fn visible_objects(input: &TimelineInput<'_>, marked: &Marked) -> SortedSet<Key> {
    let keys = input.history.keys.len();
    if keys <= FEW_OBJECTS {
        return (0..keys).map(Key::from_index).collect();
    }
    let mut names = SortedSet::new();
    for record in marked.keys().map(|&id| input.history.record(id)) {
        names.insert(input.history.key_name(record.key));
        if let Operation::Transaction(steps) = &record.operation {
            names.extend(steps.iter().map(|step| &**step.register()));
        }
    }
    (0..keys).map(Key::from_index).filter(|&key| names.contains(input.history.key_name(key))).collect()
}

/// The text that describes a change in a node's state, and the time of that change.
#[derive(Clone)]
pub(super) struct Label {
    at: i64,
    text: String,
}

impl Label {
    /// Shortens `x=5` to `5`, if both this label and the previous one show only that key.
    fn without_key(&self, previous: &Self) -> Option<Self> {
        let ((key, value), (previous_key, rest)) =
            (self.text.split_once('=')?, previous.text.split_once('=')?);
        (key == previous_key && !value.contains('=') && !rest.contains('='))
            .then(|| Self { at: self.at, text: value.to_owned() })
    }
}

/// Returns the changes to a node's values for `objects`, in chronological order. Unchanged values are not
/// repeated. The labels also cover lock grants and hints and, if `with_clock` is set, the logical clock.
pub(super) fn value_labels(
    input: &TimelineInput<'_>,
    node: NodeId,
    objects: &SortedSet<Key>,
    with_clock: bool,
) -> Vec<Label> {
    let mut current: SortedMap<Property, String> = SortedMap::new();
    let mut labels = Vec::new();
    let grantees = LazyCell::new(|| grantees(input));
    // The values that a crash has removed for good, which the next boot does not mention.
    let mut lost = Vec::new();
    let last_reports = LazyCell::new(|| last_reports(input.events, node));
    // A truncated trace goes on with crashes and boots, but without values or messages.
    let last_detail = input.events.iter().rposition(|event| {
        matches!(event.what, EventKind::Facts { .. } | EventKind::StepFact { .. } | EventKind::Sent { .. })
    });
    for (index, event) in input.events.iter().enumerate().take(last_detail.map_or(0, |last| last + 1)) {
        let changed = match &event.what {
            EventKind::Facts { node: source, changed } if *source == node => &changed[..],
            EventKind::Booted { node: source, .. } if *source == node => &std::mem::take(&mut lost),
            EventKind::Crashed { node: source, .. } if *source == node => {
                let is_lost = |property: &Property| {
                    matches!(property, Property::Value(_))
                        && last_reports.get(property).is_none_or(|&last| last < index)
                };
                lost.extend(current.keys().copied().filter(is_lost).map(|property| (property, None)));
                current.clear();
                continue;
            }
            _ => continue,
        };
        let counter = changed.iter().find_map(|(property, datum)| match (property, datum) {
            (Property::Clock, Some(Datum::Number(count))) if with_clock && *count > 0 => Some(*count),
            _ => None,
        });
        let mut parts: Vec<String> = counter.iter().map(|count| format!("clock={count}")).collect();
        for (property, datum) in changed {
            let text = match (property, datum) {
                (Property::Value(key), Some(datum)) if objects.contains(key) => {
                    Some(format_assignment(input, *key, datum))
                }
                (Property::Grant(key), Some(Datum::Value(record))) if objects.contains(key) => {
                    match grantees.get(record) {
                        Some(&client) => holder_label(input, client),
                        // The record of a released lease has no owner.
                        None => matches!(record, Value::List(fields) if fields.contains(&Value::Null))
                            .then(|| "free".to_owned()),
                    }
                }
                (Property::Value(key), None) if objects.contains(key) => {
                    Some(format!("{}=unset", format_key(input, *key)))
                }
                (Property::Grant(key), None) if objects.contains(key) => Some("free".to_owned()),
                (property, Some(_)) if *property == HINTS_PENDING => hint_label(input, index, objects),
                _ => None,
            };
            match text {
                Some(text) if current.get(property) == Some(&text) => {}
                Some(text) => {
                    current.insert(*property, text.clone());
                    parts.push(text);
                }
                None => drop(current.remove(property)),
            }
        }
        if !parts.is_empty() {
            labels.push(Label { at: time_of(event), text: parts.join(" ") });
        }
    }
    labels
}

/// Returns the index of the last event in which a node reports each property.
fn last_reports(events: &[Event], node: NodeId) -> BTreeMap<Property, usize> {
    let mut last = BTreeMap::new();
    for (index, event) in events.iter().enumerate() {
        if let EventKind::Facts { node: source, changed } = &event.what
            && *source == node
        {
            for (property, _) in changed {
                last.insert(*property, index);
            }
        }
    }
    last
}

/// Formats a key and its value: `x=5`.
fn format_assignment(input: &TimelineInput<'_>, key: Key, datum: &Datum) -> String {
    format!("{}={}", format_key(input, key), format_datum(datum, input.style))
}

fn format_key(input: &TimelineInput<'_>, key: Key) -> String {
    truncate(&escape(input.history.key_name(key), input.style), MAX_VALUE_WIDTH, input.style)
}

/// Returns the `Sent` event of the message whose delivery caused the event at `index`.
///
/// The search runs backwards, so its cost depends on the message's latency and not on the length of the run.
fn triggering_send<'a>(input: &TimelineInput<'a>, index: usize) -> Option<&'a EventKind> {
    let step = input.events[index].step;
    let before = &input.events[..index];
    let arrived =
        before.iter().rev().take_while(|other| other.step == step).find_map(|other| match other.what {
            EventKind::Delivered { message } => Some(message),
            _ => None,
        })?;
    // Message IDs increase in order of sending.
    let sent = before.iter().rev().find_map(|other| match other.what {
        EventKind::Sent { message, .. } if message <= arrived => Some((message, &other.what)),
        _ => None,
    });
    sent.filter(|(message, _)| *message == arrived).map(|(_, sent)| sent)
}

/// Formats a hint that the node has just received for another node: `hint x=1`.
fn hint_label(input: &TimelineInput<'_>, index: usize, objects: &SortedSet<Key>) -> Option<String> {
    let EventKind::Sent { summary: Summary { carries, .. }, .. } = triggering_send(input, index)? else {
        return None;
    };
    carries.iter().find_map(|(property, datum)| match property {
        Property::Value(key) if objects.contains(key) => {
            Some(format!("hint {}", format_assignment(input, *key, datum)))
        }
        _ => None,
    })
}

/// Returns the client for which each record of a lock was requested.
fn grantees(input: &TimelineInput<'_>) -> SortedMap<Value, ClientId> {
    let requests = requests(input.history, input.events).into_iter();
    let clients: SortedMap<_, _> =
        requests.map(|(request, id)| (request.client, input.history.record(id).client)).collect();
    let grantee = |fact| match fact {
        StepFact::LockRequested(session, record) => {
            Some((record, clients.get(&session).copied().unwrap_or(session)))
        }
        _ => None,
    };
    input.events.iter().filter_map(step_fact).filter_map(grantee).collect()
}

/// Formats the holder of a lock.
fn holder_label(input: &TimelineInput<'_>, client: ClientId) -> Option<String> {
    let name = input.history.clients.iter().nth(client.index())?;
    Some(format!("holder={}", truncate(&escape(name, input.style), MAX_VALUE_WIDTH, input.style)))
}

/// Formats a stored value: `5`, `[1,5]` for siblings in the order that a read returns them, or `deleted` for
/// a tombstone.
fn format_datum(datum: &Datum, style: Style) -> String {
    let mut values = datum.values();
    anachron_sorted::ascending(&mut values);
    let values: Vec<String> = values.into_iter().map(|value| format_value(value, style)).collect();
    let text = match values.as_slice() {
        [] => "deleted".to_owned(),
        [only] => only.clone(),
        several => format!("[{}]", several.join(",")),
    };
    truncate(&text, MAX_VALUE_WIDTH, style)
}

/// Writes the labels on the node's bar and returns those that do not fit. Later labels have priority. A label on the bar
/// never starts before its time.
pub(super) fn write_labels(row: &mut Row, labels: &[Label], scale: Scale, style: Style) -> Vec<Band> {
    let glyphs = style.glyphs();
    let is_bar = |glyph: char| glyph == glyphs.leader || glyph == glyphs.role || glyph == glyphs.paused;
    let before = labels.partition_point(|label| label.at < scale.start);
    let earliest = |label: &Label| scale.column(label.at);
    let fits = |label: &Label| earliest(label) + width(&label.text) < scale.columns;
    let shown = &labels[before.saturating_sub(1)..labels.partition_point(|label| label.at <= scale.end)];
    let visible: Vec<Label> = (0..shown.len())
        .map(|index| {
            let label = &shown[index];
            let short = shown[..index].last().and_then(|previous| label.without_key(previous));
            short.filter(|short| !fits(label) && fits(short)).unwrap_or_else(|| label.clone())
        })
        .collect();
    // Working backwards, find the last column at which each label can start and still leave room for all
    // later ones.
    let mut next = scale.columns;
    let mut latest: Vec<Option<usize>> = Vec::with_capacity(visible.len());
    for label in visible.iter().rev() {
        let from = earliest(label);
        let last = next.checked_sub(width(&label.text) + 1).map(|last| last.min(from + MAX_SHIFT));
        let last = last.filter(|last| *last >= from);
        next = last.unwrap_or(next);
        latest.push(last);
    }
    let mut next_free = 0;
    let mut overflow = Vec::new();
    for (label, latest) in visible.iter().zip(latest.into_iter().rev()) {
        let (at, label_width) = (label.at.max(scale.start), width(&label.text));
        let column = latest.and_then(|latest| {
            let mut columns = earliest(label).max(next_free)..=latest;
            columns.find(|&first| row.all(first.saturating_sub(1)..=first + label_width, is_bar))
        });
        match column {
            Some(first) => {
                row.write(first, &label.text, Ink::Write);
                next_free = first + label_width + 1;
            }
            // At the right edge, the label precedes its tick, so its position would suggest an earlier time.
            None if !fits(label) => {
                let time = format_virtual_time(VirtualTime(round_time(at.unsigned_abs())), style);
                overflow.push(Band { from: at, to: at, label: format!("from {time}: {}", label.text) });
            }
            None => overflow.push(Band { from: at, to: at, label: label.text.clone() }),
        }
    }
    overflow
}
