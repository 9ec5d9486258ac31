//! A node's role and whether it is running.

use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, VirtualTime};

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Status {
    /// Empty until the node publishes a role, and after a crash.
    pub(crate) role: &'static str,
    pub(crate) term: u64,
    pub(crate) commit_index: u64,
    pub(crate) is_leader: bool,
    pub(crate) down: bool,
    pub(crate) paused: bool,
}

impl Status {
    /// Returns the status after one of the node's own events.
    pub(crate) fn after(self, event: &EventKind) -> Self {
        match *event {
            EventKind::Role { role, term, commit, leads, .. } => {
                Self { role, term, commit_index: commit, is_leader: leads, ..self }
            }
            EventKind::Crashed { .. } => {
                Self { role: "", is_leader: false, down: true, paused: false, ..self }
            }
            EventKind::Booted { .. } => Self { down: false, ..self },
            EventKind::Paused { .. } => Self { paused: true, ..self },
            EventKind::Resumed { .. } => Self { paused: false, ..self },
            _ => self,
        }
    }

    /// Returns whether the node is a leader and is not paused.
    pub(crate) fn is_active_leader(self) -> bool {
        self.is_leader && !self.paused
    }
}

/// Returns the node whose status or published state an event changes.
pub(crate) fn subject(event: &EventKind) -> Option<NodeId> {
    match *event {
        EventKind::Role { node, .. }
        | EventKind::Crashed { node, .. }
        | EventKind::Booted { node, .. }
        | EventKind::Paused { node }
        | EventKind::Resumed { node }
        | EventKind::Facts { node, .. }
        | EventKind::StepFact { node, .. } => Some(node),
        _ => None,
    }
}

/// Returns each event that changes a node's status or published state, with its time and the status after it.
pub(crate) fn statuses(
    events: &[Event],
    node: NodeId,
) -> impl Iterator<Item = (VirtualTime, &EventKind, Status)> {
    let node_events = events.iter().filter(move |event| subject(&event.what) == Some(node));
    node_events.scan(Status::default(), |status, event| {
        *status = status.after(&event.what);
        Some((event.time, &event.what, *status))
    })
}
