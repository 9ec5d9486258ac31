//! Runs a node program on a host's disk. The caller learns of its writes and syncs, and decides when each sync completes.

use std::process::Command;

use super::Host;
use crate::linux::policy::Policy;
use crate::linux::threads::State;
use crate::linux::wait::{Condition, Deadline, Wait};
use crate::{Clocks, DiskUse, StartError, Supervisor};

impl Supervisor {
    /// Like [`start_on`](Self::start_on), but the program keeps its working directory, and its syncs wait for
    /// [`complete_sync`](Self::complete_sync).
    pub fn start_node_on(host: &Host, command: Command, seed: u64, now: Clocks) -> Result<Self, StartError> {
        // A node's monotonic clock has a new origin at each start, so the age of a change is unknown.
        host.lock().disk.suspend_write_back();
        Self::launch_on(host, Policy::NODE_ON_HOST, command, seed, now)
    }

    /// Returns what the program has done to the disk since the last call.
    pub fn take_disk_use(&mut self) -> DiskUse {
        std::mem::take(&mut self.guest.disk_use)
    }

    /// Lets the oldest sync complete when the program next runs.
    pub fn complete_sync(&mut self) {
        self.guest.completed_syncs += 1;
        let blocking = self.threads.all.iter_mut().filter_map(|thread| match &mut thread.state {
            State::Blocked(Wait { condition: Condition::Disk(sync), deadline, .. }) => {
                Some((&*sync, deadline))
            }
            _ => None,
        });
        for (sync, deadline) in blocking.chain(self.guest.aio.syncs()) {
            if sync.number <= self.guest.completed_syncs {
                *deadline = Deadline::Monotonic(0);
            }
        }
    }

    pub(super) fn count_write(&mut self) {
        if self.policy.delegates_syncs && self.guest.disk_use.writes == 0 {
            self.stdout.read();
            self.guest.disk_use.lines_before_write = self.stdout.line_count();
        }
        self.guest.disk_use.writes += 1;
    }

    /// Returns the number of a sync that starts.
    pub(super) fn count_sync(&mut self) -> u64 {
        self.guest.disk_use.syncs += 1;
        self.guest.started_syncs += 1;
        self.guest.started_syncs
    }
}
