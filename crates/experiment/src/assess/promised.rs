//! Applies the checks of a scenario that is checked against its options.

mod background;
mod drills;
mod history;
mod progress;
mod review;
mod timeline;

use super::Kind;
use crate::requirements::Promised;
pub(crate) use background::Backlog;
pub use drills::DRILL;
pub(crate) use drills::failed_drill;

impl Promised {
    /// Returns whether a finding of this kind breaks a promise. No fault or option excuses a panic.
    pub(crate) fn forbids(self, kind: Kind) -> bool {
        match kind {
            Kind::Panic | Kind::Empty => true,
            _ if self.is_outside_fault_model => false,
            Kind::Liveness => self.recovers,
            Kind::Divergence => self.has_workable_timing,
            _ => true,
        }
    }

    /// Returns whether a failure may only mean that a follower is still working through a backlog, or waiting for gossip.
    pub(crate) fn may_have_backlog(self, kind: Kind) -> bool {
        match kind {
            Kind::Divergence => self.has_log || self.gossips,
            // These checks are about a cluster under load, which a longer run would leave idle.
            _ => self.has_log && !self.stable_leader && !self.catch_up,
        }
    }
}
