//! Observers that record a trace, either in full or within a memory limit.
//!
//! ```text
//! short run    all events
//! long run     all events up to the limit │ major events only
//! ```
//!
//! Major events are changes of role or term, crashes, restarts, pauses, faults, violations and operator
//! commands. A simulated day has hundreds of millions of heartbeats, but few enough major events for one
//! report.

use anachron_vocabulary::VirtualTime;

use crate::{Event, EventKind, Observer, TraceLevel};

/// Records every event, up to about [`MAX_EVENTS`] so that a long run cannot exhaust memory.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    /// The events, in order.
    pub events: Vec<Event>,
}

/// The number of events (about a gigabyte) at which a [`Recorder`] asks for tracing to stop. The run then
/// continues unchanged, but is not recorded.
pub const MAX_EVENTS: usize = 5_000_000;

impl Recorder {
    /// Returns whether the limit was reached, in which case later events may be missing.
    pub fn is_full(&self) -> bool {
        self.events.len() >= MAX_EVENTS
    }
}

impl Observer for Recorder {
    fn attention(&self) -> TraceLevel {
        if self.is_full() { TraceLevel::Nothing } else { TraceLevel::Everything }
    }

    fn observe(&mut self, event: Event) {
        self.events.push(event);
    }
}

/// Limits on the part of a run that is recorded in full.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TraceLimits {
    /// The maximum number of events.
    pub events: usize,
    /// The maximum estimated size of the events, in bytes.
    pub bytes: usize,
    /// Whether to record notes, and text labels for messages, timers and records.
    pub in_words: bool,
}

/// The maximum number of major events to record. A timeline can show only a few hundred.
const MAX_MAJOR_EVENTS: usize = 200_000;

/// Records every event until it reaches its [`TraceLimits`], and only major events after that.
#[derive(Clone, Debug)]
pub struct BoundedRecorder {
    events: Vec<Event>,
    limits: TraceLimits,
    since: VirtualTime,
    /// The time at which the limits were reached.
    until: Option<VirtualTime>,
    /// The estimated size of the events that were recorded in full.
    bytes: usize,
    /// The number of major events recorded after `until`.
    major_events: usize,
    /// Each node's last seen role and term, and whether that is a leader role.
    roles: Vec<Option<(&'static str, u64, bool)>>,
}

/// The recorded events of a run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Trace {
    /// The events, in order.
    pub events: Vec<Event>,
    /// The interval that was recorded in full, or `None` if the limits were not reached. Outside it, the
    /// trace has only major events: role changes, crashes, restarts, pauses, faults, violations and operator
    /// commands.
    pub part: Option<(VirtualTime, VirtualTime)>,
}

impl BoundedRecorder {
    /// Creates a recorder that starts at the beginning of the run.
    pub fn new(limits: TraceLimits) -> Self {
        Self::starting_at(VirtualTime::ZERO, limits)
    }

    /// Creates a recorder that ignores events before `since`.
    pub fn starting_at(since: VirtualTime, limits: TraceLimits) -> Self {
        Self { events: Vec::new(), limits, since, until: None, bytes: 0, major_events: 0, roles: Vec::new() }
    }

    /// Returns the estimated size in bytes of the events up to the point where the limits were reached.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the recorded trace.
    pub fn into_trace(self) -> Trace {
        let interval = self.until.map(|until| (self.since, until));
        Trace { events: self.events, part: interval }
    }

    /// Returns whether `event` is major, and updates the node's last seen role. Call once per event.
    fn track_and_check_major(&mut self, event: &Event) -> bool {
        match event.what {
            EventKind::Role { node, role, term, leads, .. } => {
                let index = node.index();
                self.roles.resize(self.roles.len().max(index + 1), None);
                let current = Some((role, term, leads));
                std::mem::replace(&mut self.roles[index], current) != current
            }
            EventKind::Crashed { node, .. } => {
                if let Some(role) = self.roles.get_mut(node.index()) {
                    *role = None;
                }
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
        }
    }
}

impl Observer for BoundedRecorder {
    fn attention(&self) -> TraceLevel {
        match self.until {
            None => TraceLevel::Everything,
            Some(_) if self.major_events < MAX_MAJOR_EVENTS => TraceLevel::Invariants,
            Some(_) => TraceLevel::Nothing,
        }
    }

    fn since(&self) -> VirtualTime {
        self.since
    }

    fn reads(&self) -> bool {
        self.limits.in_words
    }

    fn observe(&mut self, event: Event) {
        if event.time < self.since {
            return;
        }
        let is_major = self.track_and_check_major(&event);
        if self.until.is_none() {
            self.bytes += event.estimated_size();
            if self.events.len() < self.limits.events && self.bytes <= self.limits.bytes {
                return self.events.push(event);
            }
            self.until = Some(event.time);
        }
        if is_major && self.major_events < MAX_MAJOR_EVENTS {
            self.major_events += 1;
            self.events.push(event);
        }
    }
}

impl Trace {
    /// Combines the major events of this trace with `detail`, a full recording of one interval of the same
    /// run. Returns `detail` unchanged if its recorder never reached the limits.
    #[must_use]
    pub fn splice(self, detail: Self) -> Self {
        let Some((from, until)) = detail.part else { return detail };
        let mut recorder = BoundedRecorder::new(TraceLimits { events: 0, bytes: 0, in_words: true });
        let (before, rest): (Vec<Event>, Vec<Event>) = self
            .events
            .into_iter()
            .filter(|event| recorder.track_and_check_major(event))
            .partition(|event| event.time < from);
        let after = rest.into_iter().filter(|event| event.time > until);
        Self { events: before.into_iter().chain(detail.events).chain(after).collect(), part: detail.part }
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::NodeId;

    use super::*;

    fn event(time: u64, kind: EventKind) -> Event {
        Event { time: VirtualTime(time), step: time, what: kind }
    }

    fn timer(time: u64) -> Event {
        event(time, EventKind::Timer { node: NodeId(0), label: String::new() })
    }

    /// Returns a role event for a leader with this term and commit index.
    fn leader(time: u64, term: u64, commit: u64) -> Event {
        let kind = EventKind::Role { node: NodeId(1), role: "leader", term, commit, leads: true };
        event(time, kind)
    }

    fn record(since: u64, max_events: usize, events: &[Event]) -> Trace {
        let limits = TraceLimits { events: max_events, bytes: usize::MAX, in_words: false };
        let mut recorder = BoundedRecorder::starting_at(VirtualTime(since), limits);
        events.iter().cloned().for_each(|event| recorder.observe(event));
        recorder.into_trace()
    }

    #[test]
    fn records_only_major_events_after_limit() {
        let events = [timer(1), leader(2, 1, 0), timer(3), leader(4, 1, 5), leader(5, 2, 5), timer(6)];
        let trace = record(0, 2, &events);
        assert_eq!(trace.events, [timer(1), leader(2, 1, 0), leader(5, 2, 5)]);
        assert_eq!(trace.part, Some((VirtualTime(0), VirtualTime(3))));
        assert_eq!(record(0, 6, &events), Trace { events: events.to_vec(), part: None });
    }

    #[test]
    fn splice_replaces_interval_with_detail() {
        let events = [leader(1, 1, 0), timer(2), leader(3, 2, 0), timer(4), timer(5), leader(6, 3, 0)];
        let detail = Trace { part: Some((VirtualTime(3), VirtualTime(5))), ..record(3, 9, &events[..5]) };
        let trace = record(0, 2, &events).splice(detail);
        let expected = [leader(1, 1, 0), leader(3, 2, 0), timer(4), timer(5), leader(6, 3, 0)];
        assert_eq!(trace.events, expected);
        assert_eq!(trace.part, Some((VirtualTime(3), VirtualTime(5))));
    }

    #[test]
    fn byte_limit_is_enforced() {
        let limits = TraceLimits { events: 1_000, bytes: 10_000, in_words: false };
        let mut recorder = BoundedRecorder::new(limits);
        (0..1_000).map(timer).for_each(|event| recorder.observe(event));
        assert_eq!(recorder.attention(), TraceLevel::Invariants);
        assert!((5..100).contains(&recorder.into_trace().events.len()));
    }
}
