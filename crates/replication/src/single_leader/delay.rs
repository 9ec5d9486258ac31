//! The replication delay: a leader that ships each write some time after accepting it (DDIA §5, Leader failure: Failover).
//!
//! A message that has been sent survives its sender's crash, so without a delay only a network fault can keep an acknowledged write
//! from the followers. A real leader ships its log in the background, and a failover loses whatever it had not yet shipped.
//! Heartbeats are not delayed.

use anachron_node::Context;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::{Index, Role, SingleLeader};
use crate::common::Extensible;

/// A log entry that the leader may not ship yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct DelayedEntry {
    pub(super) index: Index,
    until: VirtualTime,
}

impl SingleLeader {
    /// Starts the delay of a new entry.
    pub(super) fn delay_shipping(&mut self, index: Index, now: VirtualTime) {
        if let (Role::Leader(leader), Some(delay)) = (&mut self.role, self.replication_delay) {
            leader.delayed.push_back(DelayedEntry { index, until: now + delay });
        }
    }

    pub(super) fn first_delayed(&self) -> Option<DelayedEntry> {
        let Role::Leader(leader) = &self.role else { return None };
        leader.delayed.front().copied()
    }

    /// Returns the last index that the leader may ship.
    pub(super) fn shippable_end(&self) -> Index {
        self.first_delayed().map_or(self.log.end(), |entry| entry.index.previous())
    }
}

impl Extensible for SingleLeader {
    /// The replication delay.
    type Extension = VirtualDuration;

    fn extend(&mut self, delay: VirtualDuration) {
        self.replication_delay = Some(delay);
    }

    fn deadline(&self) -> Option<VirtualTime> {
        self.first_delayed().map(|entry| entry.until)
    }

    fn on_deadline(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.delayed.pop_front();
        self.ship_to_all(cx);
    }
}
