//! Stores the kill of a server as a crash that keeps its unsynced writes, as saved schedules do, and reads it back as a typed view.

use anachron_vocabulary::NodeId;
use anachron_world::{Fault, FaultView, UnsyncedTail};

/// A fault that takes a server down.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HostCrash {
    /// Kills the server's processes, but leaves the host running.
    Kill(NodeId),
    /// Loses unsynced writes.
    PowerLoss(NodeId),
    /// Also erases the disk.
    DiskLoss(NodeId),
}

impl HostCrash {
    /// Returns the crashes among the effects of a fault.
    pub fn of(fault: &Fault) -> impl Iterator<Item = Self> {
        fault.views().filter_map(Self::of_view)
    }

    /// Returns what one effect of a fault does to a host, if it is a crash.
    pub fn of_view(view: FaultView<'_>) -> Option<Self> {
        match view {
            FaultView::Plain(&Fault::Crash { node, wipe: true, .. }) => Some(Self::DiskLoss(node)),
            FaultView::Kill(node)
            | FaultView::Plain(&Fault::Crash { node, tail: UnsyncedTail::Keep, .. }) => {
                Some(Self::Kill(node))
            }
            FaultView::Plain(&Fault::Crash { node, .. }) => Some(Self::PowerLoss(node)),
            FaultView::Plain(_) | FaultView::PauseClient(_) => None,
        }
    }
}

/// Creates a fault that kills a server.
pub(crate) fn kill(node: NodeId) -> Fault {
    Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false }
}

/// Returns the server that one part of a fault kills.
pub(crate) fn killed_node(part: &Fault) -> Option<NodeId> {
    if let Some(HostCrash::Kill(node)) = HostCrash::of(part).next() { Some(node) } else { None }
}
