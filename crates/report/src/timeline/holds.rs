//! Writes each node's values on its bar where they change: `follower─x=1─────x=5────`.
//!
//! A node of a lock service shows the client to which it has granted the lock. A value that is stored for another node, as in
//! hinted handoff, is shown as `hint x=1`.

use std::collections::BTreeSet;

use anachron_node::{Datum, Property, Summary};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, Happening};
use anachron_vocabulary::{Key, NodeId, Operation};

use super::canvas::Row;
use super::faults::Band;
use super::scale::Scale;
use super::{Marked, Picture, time_of};
use crate::style::{Ink, Style};
use crate::text::{cut, safe, value, width};

/// A value is cut to this many columns.
const VALUE_PART: usize = 12;
/// A value may stand this many columns behind the moment of its change, where something else is in the way.
const MOST_LATE: usize = 10;
/// So few objects are all shown: what one client sees of two of them is often the point.
const FEW_OBJECTS: usize = 3;
/// What a leaderless node calls the number of values that it keeps for others.
const KEPT_FOR_OTHERS: Property = Property::Own("hints pending");

/// The objects whose values are shown: all if they are few, else those of the numbered operations.
pub(super) fn objects(picture: &Picture<'_>, marked: &Marked) -> SortedSet<Key> {
    let keys = picture.history.keys.len();
    if keys <= FEW_OBJECTS {
        return (0..keys).map(Key::from_index).collect();
    }
    let mut names = BTreeSet::new();
    for record in marked.keys().map(|&id| picture.history.record(id)) {
        names.insert(picture.history.key_name(record.key));
        if let Operation::Transaction(steps) = &record.operation {
            names.extend(steps.iter().map(|step| &**step.register()));
        }
    }
    (0..keys).map(Key::from_index).filter(|&key| names.contains(picture.history.key_name(key))).collect()
}

/// What a node shows from some moment on.
pub(super) struct Label {
    at: i64,
    text: String,
}

/// What a node holds of some objects, in order of time. What stays the same is not said again.
pub(super) fn held(
    picture: &Picture<'_>,
    node: NodeId,
    objects: &SortedSet<Key>,
    with_clock: bool,
) -> Vec<Label> {
    let mut shown: SortedMap<Property, String> = SortedMap::new();
    let mut labels = Vec::new();
    for (at, event) in picture.events.iter().enumerate() {
        let changed = match &event.what {
            Happening::Facts { node: of, changed } if *of == node => changed,
            Happening::Crashed { node: of, .. } if *of == node => {
                shown.clear();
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
                    Some(holding(picture, *key, datum))
                }
                (Property::Grant(key), Some(_)) if objects.contains(key) => granted_to(picture, at, *key),
                (Property::Grant(key), None) if objects.contains(key) => Some("free".to_owned()),
                (property, Some(_)) if *property == KEPT_FOR_OTHERS => kept_for_another(picture, at, objects),
                _ => None,
            };
            match text {
                Some(text) if shown.get(property) == Some(&text) => {}
                Some(text) => {
                    shown.insert(*property, text.clone());
                    parts.push(text);
                }
                None => drop(shown.remove(property)),
            }
        }
        if !parts.is_empty() {
            labels.push(Label { at: time_of(event), text: parts.join(" ") });
        }
    }
    labels
}

/// `x=5`.
fn holding(picture: &Picture<'_>, key: Key, datum: &Datum) -> String {
    let name = cut(&safe(picture.history.key_name(key), picture.style), VALUE_PART, picture.style);
    format!("{name}={}", in_short(datum, picture.style))
}

/// How the message left whose arrival made the event at this place. It is found by going back from there, and so in the time that
/// the message took, however long the run is.
fn brought_by<'a>(picture: &Picture<'a>, at: usize) -> Option<&'a Happening> {
    let step = picture.events[at].step;
    let before = &picture.events[..at];
    let arrived =
        before.iter().rev().take_while(|other| other.step == step).find_map(|other| match other.what {
            Happening::Delivered { message } => Some(message),
            _ => None,
        })?;
    // Messages are numbered as they leave.
    let sent = before.iter().rev().find_map(|other| match other.what {
        Happening::Sent { message, .. } if message <= arrived => Some((message, &other.what)),
        _ => None,
    });
    sent.filter(|(message, _)| *message == arrived).map(|(_, sent)| sent)
}

/// `hint x=1`: a value that another node should have, and that this one was just given to keep for it.
fn kept_for_another(picture: &Picture<'_>, at: usize, objects: &SortedSet<Key>) -> Option<String> {
    let Happening::Sent { summary: Summary { carries, .. }, .. } = brought_by(picture, at)? else {
        return None;
    };
    carries.iter().find_map(|(property, datum)| match property {
        Property::Value(key) if objects.contains(key) => {
            Some(format!("hint {}", holding(picture, *key, datum)))
        }
        _ => None,
    })
}

/// For whom a node of a lock service has put a grant on record: the client for which the server works that asked it just then.
fn granted_to(picture: &Picture<'_>, at: usize, key: Key) -> Option<String> {
    let Happening::Sent { from: Endpoint::Node(worker), .. } = brought_by(picture, at)? else { return None };
    let client = picture.events[..at].iter().rev().find_map(|other| match &other.what {
        Happening::Sent { from: Endpoint::Client(client), to, operations, .. }
            if *to == Endpoint::Node(*worker) =>
        {
            let record = picture.history.records.get(operations.first()?.index())?;
            (record.key == key).then_some(*client)
        }
        _ => None,
    });
    let name = picture.history.client_name(client?);
    Some(format!("holder={}", cut(&safe(name, picture.style), VALUE_PART, picture.style)))
}

/// `5`; `[1,5]` with siblings, in the order in which a read returns them; `deleted` for a tombstone.
fn in_short(datum: &Datum, style: Style) -> String {
    let mut values = datum.values();
    values.sort_unstable();
    let values: Vec<String> = values.into_iter().map(|held| value(held, style)).collect();
    let text = match values.as_slice() {
        [] => "deleted".to_owned(),
        [only] => only.clone(),
        several => format!("[{}]", several.join(",")),
    };
    cut(&text, VALUE_PART, style)
}

/// Writes the labels on the node's bar, and returns those that find no room there. Where there is no room for all, the later
/// ones stay.
pub(super) fn write(row: &mut Row, held: &[Label], scale: Scale, style: Style) -> Vec<Band> {
    let glyphs = style.glyphs();
    let is_bar = |glyph: char| glyph == glyphs.leader || glyph == glyphs.role || glyph == glyphs.paused;
    let before = held.partition_point(|label| label.at < scale.start);
    let shown: Vec<&Label> =
        held[before.saturating_sub(1)..].iter().filter(|label| label.at <= scale.end).collect();
    // Near the right edge a label starts early enough to fit; it still covers the column of the change.
    let earliest = |label: &Label| {
        scale.column(label.at.max(scale.start)).min(scale.columns.saturating_sub(width(&label.text) + 1))
    };
    // From the end back: the last column in which each label may begin if all later ones are to fit behind it.
    let mut next = scale.columns;
    let mut latest: Vec<Option<usize>> = Vec::with_capacity(shown.len());
    for label in shown.iter().rev() {
        let from = earliest(label);
        let last = next.checked_sub(width(&label.text) + 1).map(|last| last.min(from + MOST_LATE));
        let last = last.filter(|last| *last >= from);
        next = last.unwrap_or(next);
        latest.push(last);
    }
    let mut free = 0;
    let mut left_out = Vec::new();
    for (label, latest) in shown.into_iter().zip(latest.into_iter().rev()) {
        let (at, wide) = (label.at.max(scale.start), width(&label.text));
        let place = latest.and_then(|latest| {
            let mut columns = earliest(label).max(free)..=latest;
            columns.find(|&first| row.all(first.saturating_sub(1)..=first + wide, is_bar))
        });
        match place {
            Some(first) => {
                row.write(first, &label.text, Ink::Write);
                free = first + wide + 1;
            }
            None => left_out.push(Band { from: at, to: at, label: label.text.clone() }),
        }
    }
    left_out
}
