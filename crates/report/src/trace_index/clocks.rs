//! Finds the versions that updates were given, and compares their clocks.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use anachron_node::{Clock, Datum, Property, Version, Writer};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId};

use super::TraceIndex;

/// The version that a node gave to an update. A retried update can have several.
#[derive(Clone, Copy)]
pub(crate) struct Stamp<'a> {
    pub(crate) update: OperationId,
    pub(crate) version: &'a Version,
    pub(crate) node: NodeId,
    /// The index of the step in which the node first stored or sent the version.
    pub(crate) step: usize,
}

/// Returns the versions in a stored value, if it has any.
pub(crate) fn versions(datum: Option<&Datum>) -> &[Version] {
    if let Some(Datum::Versions(versions)) = datum { versions } else { &[] }
}

impl<'a> TraceIndex<'a> {
    /// Returns the versions of an update, oldest first.
    pub(crate) fn stamps_of(&self, update: OperationId) -> impl DoubleEndedIterator<Item = Stamp<'a>> {
        self.stamps.iter().copied().filter(move |stamp| stamp.update == update)
    }

    /// Returns the origin of a version.
    pub(crate) fn stamp(&self, key: Key, version: &Version) -> Option<Stamp<'a>> {
        let mut stamps = self.stamps.iter().copied();
        stamps.find(|stamp| stamp.version == version && self.history.record(stamp.update).key == key)
    }

    /// Returns the last timestamp or version vector that an update was given.
    pub(crate) fn clock_of(&self, update: OperationId) -> Option<&'a Clock> {
        self.stamps_of(update).next_back().map(|stamp| &stamp.version.clock)
    }

    /// Attributes each version to the latest request for its value at the node where it first appears.
    pub(super) fn find_stamps(&self) -> Vec<Stamp<'a>> {
        let (mut stamps, mut requests, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
        for (index, step) in self.steps.iter().enumerate() {
            let Some(node) = step.node() else { continue };
            let request = self.delivered_in(step).filter(|message| message.sender().is_none());
            let request = request.and_then(|message| message.operations.first());
            requests.extend(request.and_then(|&id| Some((node, id, self.history.records.get(id.index())?))));
            let sent = step
                .sent()
                .filter_map(|id| self.messages.get(id))
                .flat_map(|message| &message.summary.carries);
            let stored = step.changes.iter().map(|&(property, _, after)| (property, after));
            for (property, datum) in stored.chain(sent.map(|(property, datum)| (*property, Some(datum)))) {
                let Property::Value(key) = property else { continue };
                for version in versions(datum) {
                    if is_initial(version) || !seen.insert((key, &version.clock, &version.value)) {
                        continue;
                    }
                    let creates = |operation: &Operation| match operation {
                        Operation::Write(value) => version.value.as_ref() == Some(value),
                        Operation::Delete => version.value.is_none(),
                        other => !other.is_read(),
                    };
                    let request = requests.iter().rfind(|(to, _, record)| {
                        *to == node && record.key == key && creates(&record.operation)
                    });
                    stamps.extend(request.map(|&(_, update, _)| Stamp {
                        update,
                        version,
                        node,
                        step: index,
                    }));
                }
            }
        }
        stamps
    }
}

fn is_initial(version: &Version) -> bool {
    matches!(version.clock, Clock::Stamp { counter: 0, .. })
}

/// Compares two clocks. Returns `None` for concurrent vectors.
pub(crate) fn compare(first: &Clock, second: &Clock) -> Option<Ordering> {
    let has = |vector: &[(Writer, u64)], &(writer, count): &(Writer, u64)| {
        count == 0 || vector.iter().any(|&(other, seen)| other == writer && seen >= count)
    };
    let includes = |later: &Clock, earlier: &Clock| match (later, earlier) {
        (Clock::Vector(later), Clock::Vector(earlier)) => earlier.iter().all(|entry| has(later, entry)),
        (Clock::Dotted { dot: own, past }, Clock::Dotted { dot, .. }) => own == dot || has(past, dot),
        _ => later >= earlier,
    };
    match (includes(first, second), includes(second, first)) {
        (true, true) => Some(Ordering::Equal),
        (true, false) => Some(Ordering::Greater),
        (false, true) => Some(Ordering::Less),
        (false, false) => None,
    }
}

/// Returns whether two timestamps differ at most in the node that issued them.
pub(crate) fn is_tie(first: &Clock, second: &Clock) -> bool {
    let reading = |clock: &Clock| match *clock {
        Clock::Stamp { counter, .. } => Some((0, counter)),
        Clock::Wall { nanoseconds, counter, .. } => Some((nanoseconds, counter)),
        _ => None,
    };
    reading(first).is_some() && reading(first) == reading(second)
}
