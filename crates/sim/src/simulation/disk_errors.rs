//! Reports a failed write to the replica, which may continue instead of stopping.

use std::cell::Cell;

use anachron_node::{DiskError, DiskErrorAction};
use anachron_vocabulary::NodeId;

use super::Simulation;
use crate::process::AfterSync;
use crate::replicas::{Input, Replicas};
use crate::{Fault, UnsyncedTail};

impl Simulation<'_> {
    /// Fails the sync that is about to complete. Returns whether the replica has handled the error.
    #[cold]
    pub(super) fn report_disk_error(&mut self, replicas: &mut dyn Replicas, node: NodeId) -> bool {
        let is_crash =
            |part: &Fault| matches!(part, Fault::CrashSyncing { node: target, .. } if *target == node);
        let mut faults = self.faults.iter().zip(&self.active_faults);
        if faults.any(|(scheduled, &is_active)| is_active && scheduled.fault.parts().iter().any(is_crash)) {
            return false;
        }
        let error = DiskError::new(self.processes[node.index()].journal.unsynced());
        let action = Cell::new(DiskErrorAction::Stop);
        self.active_node = node;
        replicas.step(node, &Input::DiskError(error, &action), self);
        if action.get() == DiskErrorAction::Stop {
            return false;
        }
        let mut random = self.streams.crash(node, self.now);
        let process = &mut self.processes[node.index()];
        process.faults.handled_disk_errors += std::mem::take(&mut process.faults.crash_on_sync).len();
        process.cancelled_syncs = process.pending_syncs;
        process.journal.crash(
            replicas.records(node),
            UnsyncedTail::Lose,
            false,
            self.gap_policy,
            &mut random,
        );
        for (_, effect) in std::mem::take(&mut process.after_sync) {
            if let AfterSync::Send(_, message) = effect {
                replicas.discard(message, None);
            }
        }
        self.observer.sometimes("disk error handled", true);
        self.trace_note(node, "continues after a failed sync has discarded its unsynced records");
        self.step_node(replicas, node, &Input::Inspect);
        true
    }
}
