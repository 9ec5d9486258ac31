//! Chooses the events that the report of a long run includes.
//!
//! ```text
//! trace     ─────────────────────────────✗──────────────────
//! detail                          ████████████                all events
//! context           ░░░░░░░░░░░░░░            ░░░░░░░░░░░     faults, crashes, pauses and role changes
//! ```

use std::collections::BTreeSet;
use std::ops::Range;

use anachron_sorted::SortedMap;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, VirtualTime};

/// The maximum number of events that are shown in detail.
const MAX_EVENTS: usize = 150_000;
/// The maximum number of events that are shown in detail if the trace is truncated. A trace is truncated to
/// save time, so its report must be quick to build too.
const MAX_TRUNCATED_EVENTS: usize = 8_000;
/// The maximum number of major events on each side of the detailed interval.
const MAX_CONTEXT_EVENTS: usize = 1_000;

/// The events of a trace that a report shows.
pub(super) struct Selection {
    /// The range of indices in which every event is shown.
    pub(super) detail: Range<usize>,
    /// The interval of those events, or `None` if they are the entire run.
    pub(super) detail_interval: Option<(VirtualTime, VirtualTime)>,
    /// The indices of the major events that are shown outside `detail`.
    pub(super) context: BTreeSet<usize>,
    /// The time before which major events are omitted, if any are.
    pub(super) context_from: Option<VirtualTime>,
    /// The time from which major events are omitted, if any are.
    pub(super) context_until: Option<VirtualTime>,
}

impl Selection {
    /// Selects all events or, if there are too many, the largest allowed range, placed so that it ends
    /// shortly after `focus` where possible. `traced` is the interval in which a truncated trace is complete.
    pub(super) fn new(
        events: &[Event],
        traced: Option<(VirtualTime, VirtualTime)>,
        focus: VirtualTime,
    ) -> Self {
        let count_until = |time: VirtualTime| events.partition_point(|event| event.time <= time);
        let (complete, limit) = match traced {
            Some((from, until)) => {
                (events.partition_point(|event| event.time < from)..count_until(until), MAX_TRUNCATED_EVENTS)
            }
            None => (0..events.len(), MAX_EVENTS),
        };
        let (detail, detail_interval) = if complete.len() <= limit {
            (complete, traced)
        } else {
            let end = (count_until(focus) + limit / 10).clamp(complete.start + limit, complete.end);
            let from = if end == limit { VirtualTime::ZERO } else { events[end - limit].time };
            (end - limit..end, Some((from, events[end - 1].time)))
        };
        let mut selection = Self {
            detail,
            detail_interval,
            context: BTreeSet::new(),
            context_from: None,
            context_until: None,
        };
        if detail_interval.is_some() {
            selection.add_context(events);
        }
        selection
    }

    fn add_context(&mut self, events: &[Event]) {
        let major = major_events(events);
        let before = &major[..major.partition_point(|&index| index < self.detail.start)];
        let after = &major[major.partition_point(|&index| index < self.detail.end)..];
        let (earlier, before) = before.split_at(before.len().saturating_sub(MAX_CONTEXT_EVENTS));
        let (after, later) = after.split_at(after.len().min(MAX_CONTEXT_EVENTS));
        self.context_from = earlier.last().map(|&index| events[index].time);
        self.context_until = later.first().map(|&index| events[index].time);
        // Keep the earlier events that are still in effect when the context starts.
        let (mut statuses, mut faults) = (SortedMap::new(), SortedMap::new());
        for &index in earlier {
            match events[index].what {
                EventKind::Role { node, .. } => statuses.insert((node, Status::Role), index),
                EventKind::Crashed { node, .. } | EventKind::Booted { node, .. } => {
                    statuses.remove(&(node, Status::Paused));
                    statuses.insert((node, Status::Running), index)
                }
                EventKind::Paused { node } | EventKind::Resumed { node } => {
                    statuses.insert((node, Status::Paused), index)
                }
                EventKind::FaultBegins { fault, .. } => faults.insert(fault, index),
                EventKind::FaultEnds { fault } => faults.remove(&fault),
                _ => None,
            };
        }
        // Keep each node's last role event, which gives its commit index when the detailed interval starts.
        let roles =
            events[..self.detail.start].iter().enumerate().filter_map(|(index, event)| match event.what {
                EventKind::Role { node, .. } => Some((node, index)),
                _ => None,
            });
        self.context.extend(roles.collect::<SortedMap<NodeId, usize>>().into_values());
        self.context.extend(statuses.into_values().chain(faults.into_values()));
        self.context.extend(before.iter().chain(after));
    }

    /// Returns a note on what is omitted, or an empty string if nothing is.
    pub(super) fn note(&self) -> String {
        let Some((from, until)) = self.detail_interval else { return String::new() };
        let limit = match (self.context_from, self.context_until) {
            (None, None) => String::new(),
            (Some(from), None) => format!(", except those before {from}"),
            (None, Some(until)) => format!(", except those after {until}"),
            (Some(from), Some(until)) => format!(", except those before {from} or after {until}"),
        };
        let interval = if from == VirtualTime::ZERO {
            format!("up to {until}")
        } else {
            format!("from {from} to {until}")
        };
        format!(
            "Messages and node state are complete {interval}. Elsewhere the report shows faults, crashes, pauses and role \
             changes{limit}."
        )
    }
}

/// The aspects of a node's status that change independently.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Status {
    Role,
    Running,
    Paused,
}

/// Returns the indices of the events that provide context: faults, operator commands, invariant violations
/// and changes of a node's status.
fn major_events(events: &[Event]) -> Vec<usize> {
    let mut roles = SortedMap::new();
    let is_major = |&index: &usize| match events[index].what {
        // Most role events only advance the commit index.
        EventKind::Role { node, role, term, .. } => roles.insert(node, (role, term)) != Some((role, term)),
        EventKind::Crashed { node, .. } => {
            roles.remove(&node);
            true
        }
        EventKind::Booted { .. }
        | EventKind::Paused { .. }
        | EventKind::Resumed { .. }
        | EventKind::Broken { .. }
        | EventKind::FaultBegins { .. }
        | EventKind::FaultEnds { .. }
        | EventKind::Operator { .. } => true,
        _ => false,
    };
    (0..events.len()).filter(is_major).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(kinds: impl Iterator<Item = EventKind>) -> Vec<Event> {
        (0..).zip(kinds).map(|(step, what)| Event { time: VirtualTime(step), step, what }).collect()
    }

    fn timers(count: usize) -> impl Iterator<Item = EventKind> {
        std::iter::repeat_n(EventKind::Timer { node: NodeId(0), label: String::new() }, count)
    }

    #[test]
    fn complete_trace_is_shown_entirely() {
        let selection = Selection::new(&events(timers(20_000)), None, VirtualTime(5));
        assert_eq!((selection.note(), selection.detail), (String::new(), 0..20_000));
    }

    #[test]
    fn long_trace_keeps_the_focus_and_ongoing_faults() {
        let (nodes, separates, cuts) = (Vec::new(), Vec::new(), Vec::new());
        let fault = EventKind::FaultBegins { fault: 0, label: String::new(), nodes, separates, cuts };
        let pauses = std::iter::repeat_n(EventKind::Paused { node: NodeId(0) }, 5_000);
        let events = events(std::iter::once(fault).chain(pauses).chain(timers(30_000)));
        let traced = Some((VirtualTime(5_001), VirtualTime(35_000)));
        let selection = Selection::new(&events, traced, VirtualTime(20_000));
        assert!(selection.detail.contains(&20_000) && selection.detail.len() == MAX_TRUNCATED_EVENTS);
        assert!(selection.context.contains(&0) && selection.context.len() == MAX_CONTEXT_EVENTS + 2);
        assert_eq!((selection.context_from, selection.context_until), (Some(VirtualTime(4_000)), None));
    }
}
