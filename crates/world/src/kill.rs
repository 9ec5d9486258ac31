//! Process kills: crashes that leave the operating system's cache intact.

use anachron_vocabulary::NodeId;

use crate::{Fault, UnsyncedTail};

impl Fault {
    /// Creates a fault that kills a node's process and restarts it when the fault ends. Every record survives,
    /// but the unsynced ones stay unsynced, so a later crash can lose them.
    ///
    /// The fault has two parts, which must stay together: a disk that makes nothing durable, and a crash that
    /// keeps every record. Use [`together`](Self::together) to kill several nodes, but schedule
    /// other kinds of fault separately: a mixed fault is not a kill, and makes the records durable.
    pub fn kill(node: NodeId) -> Self {
        Self::Together(kill_parts(node).into())
    }

    /// Returns whether the fault consists of one or more [kills](Self::kill).
    pub fn is_kill(&self) -> bool {
        let is_kill = |pair: &[Self]| matches!(pair[0], Self::LyingSync { node } if pair == kill_parts(node));
        !self.parts().is_empty() && self.parts().chunks(2).all(is_kill)
    }
}

fn kill_parts(node: NodeId) -> [Fault; 2] {
    [Fault::LyingSync { node }, Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false }]
}
