//! Decides how long a run continues after its client has exited, so that a server that cannot recover is noticed.

use anachron_sim::Fault;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::{Entry, HostFaults, Phase};
use crate::hosts::Effect;

/// The time for which the servers must keep running after a fault that may have restarted one, and after any other.
const AFTER_RESTART: VirtualDuration = VirtualDuration::secs(10);
const AFTER_HEALING: VirtualDuration = VirtualDuration::secs(2);

/// The interval at which a fault that is still active is checked again.
const POLL_INTERVAL: VirtualDuration = VirtualDuration::millis(100);

impl Entry {
    /// Returns how long to watch the servers after this fault, or `None` if it needs no recovery.
    fn watch_time(&self) -> Option<VirtualDuration> {
        let may_restart = |part: &Fault| {
            matches!(
                part,
                Fault::Crash { .. }
                    | Fault::Kill { .. }
                    | Fault::DiskFull { .. }
                    | Fault::FailingWrite { .. }
            )
        };
        match self.effect {
            Some(Effect::Stall(_) | Effect::ShortSends) => None,
            None if !self.fault.parts().iter().any(may_restart) => Some(AFTER_HEALING),
            _ => Some(AFTER_RESTART),
        }
    }
}

impl HostFaults {
    /// Starts to watch the servers, because the fault at `index` has ended at `time`.
    pub(super) fn watch_after(&mut self, index: usize, time: VirtualTime) {
        if let Some(length) = self.schedule[index].watch_time() {
            self.watch_until = self.watch_until.max(time + length);
        }
    }

    /// Returns the least time for which the run must continue, or `None` if the servers have recovered.
    pub(in crate::hosts::linux) fn time_to_recover(&self, now: VirtualTime) -> Option<VirtualDuration> {
        let is_lasting = |entry: &Entry| {
            entry.phase == Phase::Active && !entry.fault.is_instantaneous() && entry.watch_time().is_some()
        };
        if self.schedule.iter().any(is_lasting) || self.hosts.iter().any(|host| !host.actions.is_empty()) {
            return Some(POLL_INTERVAL);
        }
        (now < self.watch_until).then(|| self.watch_until.since(now))
    }
}
