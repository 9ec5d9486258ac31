//! The rows that show protocol state: lock holders, the logical clocks of writes, or the replication log.
//!
//! A log entry or a clock appears where a node first records it. A lock holder is drawn for as long as some
//! node considers it the holder, so two simultaneous holders take two rows.

use anachron_node::{Clock, Command, Datum, Holder, Naming, Property, Request, RequestId, Version};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{Interactive, Key, NodeId, Operation, Value};

use super::faults::Band;
use super::{Marked, TimelineInput, time_of};
use crate::contradiction;
use crate::describe::{self, Names};
use crate::text::format_value;
use crate::trace_index::{Requests, requests};

/// Returns the name and the bands of the protocol state rows. Uses the first kind of state that the nodes
/// have: lock holders, clocks or, in a detailed timeline only, log entries.
pub(super) fn state_bands(
    input: &TimelineInput<'_>,
    objects: &SortedSet<Key>,
    marked: &Marked,
    is_detailed: bool,
) -> (&'static str, Vec<Band>) {
    let name = |node: NodeId| input.nodes.get(node.index()).map(|node| &*node.name);
    let names = Names::new(input.history, name);
    let operation_by_request = requests(input.history, input.events);
    let rejected = rejected_requests(input);
    let in_counterexample = marked.keys().filter(|_| input.marks.wrong.is_some());
    let values = in_counterexample.filter_map(|&id| contradiction::operation_value(input.history, id));
    let shown_values = (!is_detailed).then(|| values.collect());
    let builder = BandBuilder { input, objects, names: &names, operation_by_request, rejected, shown_values };
    let holders = builder.holders();
    if !holders.is_empty() {
        return ("lock", holders);
    }
    let kinds: [(_, LabelFn<'_>); 2] =
        [("version", BandBuilder::clock_labels), ("log", BandBuilder::entry_labels)];
    for (name, labels_for) in kinds.into_iter().take(if is_detailed { 2 } else { 1 }) {
        let bands = builder.first_seen(labels_for);
        if !bands.is_empty() {
            return (name, bands);
        }
    }
    ("log", Vec::new())
}

/// Returns the requests that nodes rejected. This includes requests that reached the log and were rejected
/// only when their entry was applied.
fn rejected_requests(input: &TimelineInput<'_>) -> SortedSet<RequestId> {
    let rejected = input.events.iter().filter_map(|event| match &event.what {
        EventKind::Sent { to: Endpoint::Client(_), summary, .. } if summary.kind == "refused" => {
            summary.requests.first().copied()
        }
        _ => None,
    });
    rejected.collect()
}

/// Merges overlapping bands with the same label, so that nodes that agree on a holder produce one band.
fn merge_bands(mut bands: Vec<Band>) -> Vec<Band> {
    anachron_sorted::by(&mut bands, |a, b| (&a.label, a.from).cmp(&(&b.label, b.from)));
    let mut merged: Vec<Band> = Vec::new();
    for band in bands {
        match merged.last_mut() {
            Some(last) if last.label == band.label && band.from <= last.to => last.to = last.to.max(band.to),
            _ => merged.push(band),
        }
    }
    anachron_sorted::by_key(&mut merged, |band| band.from);
    merged
}

struct BandBuilder<'a> {
    input: &'a TimelineInput<'a>,
    objects: &'a SortedSet<Key>,
    names: &'a dyn Naming,
    operation_by_request: Requests,
    rejected: SortedSet<RequestId>,
    /// The values whose clocks are shown; `None` for all.
    shown_values: Option<Vec<&'a Value>>,
}

/// A function that returns the labels for a property of one of the objects.
type LabelFn<'a> = fn(&BandBuilder<'a>, Property, &Datum) -> Vec<String>;

impl<'a> BandBuilder<'a> {
    /// Returns a zero-length band for each distinct label, at the time that a node first publishes it.
    fn first_seen(&self, labels_for: LabelFn<'a>) -> Vec<Band> {
        // A long run has many labels in arbitrary order, so a sorted vector would be slow.
        let mut seen = SortedSet::new();
        let mut bands = Vec::new();
        for event in self.input.events {
            let EventKind::Facts { changed, .. } = &event.what else { continue };
            let data = changed.iter().filter_map(|(property, datum)| Some((*property, datum.as_ref()?)));
            for label in data.flat_map(|(property, datum)| labels_for(self, property, datum)) {
                if seen.insert(label.clone()) {
                    let at = time_of(event);
                    bands.push(Band { from: at, to: at, label });
                }
            }
        }
        bands
    }

    /// Returns a band for each interval in which some node considers a client the lock holder: `A, token 33`.
    fn holders(&self) -> Vec<Band> {
        let mut open: SortedMap<(NodeId, Key), (Band, i64)> = SortedMap::new();
        let mut closed: Vec<Band> = Vec::new();
        let close_band = |(mut band, until): (Band, i64), at: i64| {
            band.to = at.min(until).max(band.from);
            band
        };
        for event in self.input.events {
            let at = time_of(event);
            let (node, changed) = match &event.what {
                EventKind::Facts { node, changed } => (*node, changed),
                EventKind::Crashed { node, .. } => {
                    let ended: SortedMap<_, _>;
                    (ended, open) = open.into_iter().partition(|((observer, _), _)| observer == node);
                    closed.extend(ended.into_values().map(|lease| close_band(lease, at)));
                    continue;
                }
                _ => continue,
            };
            for (property, datum) in changed {
                let Property::Holder(key) = property else { continue };
                if !self.objects.contains(key) {
                    continue;
                }
                let holder = match datum {
                    Some(Datum::Holder(holder)) => Some(self.holder_label_and_expiry(node, *key, holder)),
                    _ => None,
                };
                if let Some((label, until)) = &holder
                    && let Some((band, expiry)) = open.get_mut(&(node, *key))
                    && band.label == *label
                {
                    *expiry = *until;
                    continue;
                }
                closed.extend(open.remove(&(node, *key)).map(|lease| close_band(lease, at)));
                if let Some((label, until)) = holder {
                    open.insert((node, *key), (Band { from: at, to: i64::MAX, label }, until));
                }
            }
        }
        closed.extend(open.into_values().map(|lease| close_band(lease, i64::MAX)));
        merge_bands(closed)
    }

    /// Returns a holder's label and the expiry time of its lease. The expiry is in the node's local time, so
    /// it is replaced by `i64::MAX` if the node's clock may be skewed.
    fn holder_label_and_expiry(&self, node: NodeId, key: Key, holder: &Holder) -> (String, i64) {
        let client = self.names.client(holder.client);
        let label = holder
            .token
            .map_or_else(|| format!("held by {client}"), |token| format!("{client}, token {token}"));
        let label = if self.objects.len() > 1 { format!("{}: {label}", self.names.key(key)) } else { label };
        let is_clock_accurate = self.input.nodes.get(node.index()).is_none_or(|node| node.note.is_none());
        let until = holder.until.filter(|_| is_clock_accurate).and_then(|until| i64::try_from(until.0).ok());
        (label, until.unwrap_or(i64::MAX))
    }

    /// Returns the labels of a value's logical clocks: `x=5 has vector {A:2, B:1}`.
    fn clock_labels(&self, property: Property, datum: &Datum) -> Vec<String> {
        let (Property::Value(key), Datum::Versions(versions)) = (property, datum) else { return Vec::new() };
        if !self.objects.contains(&key) {
            return Vec::new();
        }
        let written =
            versions.iter().filter(|version| !matches!(version.clock, Clock::Stamp { counter: 0, .. }));
        let written = written.filter(|version| {
            self.shown_values
                .as_ref()
                .is_none_or(|values| version.value.as_ref().is_some_and(|stored| values.contains(&stored)))
        });
        let label = |Version { value: stored, clock }: &Version| {
            let stored = stored
                .as_ref()
                .map_or_else(|| "deleted".to_owned(), |stored| format_value(stored, self.input.style));
            let clock = &crate::script::without_dot(clock);
            let kind = match clock {
                Clock::Stamp { .. } | Clock::Wall { .. } => "timestamp",
                Clock::Ballot { .. } => "ballot",
                Clock::Vector(_) => "vector",
                Clock::Dotted { .. } => "dot",
            };
            let reading = match clock {
                Clock::Vector(_) => clock.format(self.names).replace(',', ", "),
                _ => describe::clock(clock, self.names),
            };
            format!("{}={stored} has {kind} {reading}", self.names.key(key))
        };
        written.map(label).collect()
    }

    /// Returns the label of a log entry, such as `#2 x=5`, if it holds a client's update to one of the
    /// visible objects. A commit that aborted when its entry was applied is marked as such.
    fn entry_labels(&self, property: Property, datum: &Datum) -> Vec<String> {
        let (Property::Entry(index), Datum::Entry(entry)) = (property, datum) else { return Vec::new() };
        let (key, operation) = match &entry.command {
            Command::Request(request) => (request.key, &request.operation),
            Command::Named(request) => match self.operation_by_request.get(request) {
                Some(&id) => {
                    let record = self.input.history.record(id);
                    (record.key, &record.operation)
                }
                None => return Vec::new(),
            },
            Command::Own(_) => return Vec::new(),
        };
        if operation.is_read() || !self.objects.contains(&key) {
            return Vec::new();
        }
        let description = match operation {
            Operation::Interactive(Interactive::Commit { steps, .. }) => {
                let writes = steps.iter().filter_map(|step| Some((step.register(), step.value()?)));
                let assignment =
                    |(name, written)| format!("{name}={}", format_value(written, self.input.style));
                writes.map(assignment).collect::<Vec<_>>().join(",")
            }
            Operation::Write(written) => {
                format!("{}={}", self.names.key(key), format_value(written, self.input.style))
            }
            other => {
                let arguments = other.format_arguments(|value| format_value(value, self.input.style));
                format!("{}{arguments}", other.name())
            }
        };
        let suffix = match &entry.command {
            Command::Request(Request { id, operation: Operation::Interactive(_), .. })
                if self.rejected.contains(id) =>
            {
                " (aborted)"
            }
            _ => "",
        };
        vec![format!("#{index} {description}{suffix}")]
    }
}
