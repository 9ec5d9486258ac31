//! The follower: fetching the leader's log and detecting divergence from it.
//!
//! A follower truncates by epoch (KIP-101). To see why, suppose that n1 is the leader and has acknowledged
//! `x = 1`. The follower n2 has fetched that write but does not yet know that it is committed, and then
//! restarts.
//! - *Truncating to the high watermark* (Kafka before 0.11): n2 discards `x = 1` in order to fetch it again,
//!   but n1 crashes first. Because n2 is in sync, it becomes leader and `x = 1` is lost.
//! - *Truncating by epoch*: n2 keeps its log until the leader reports where the two logs diverge.

use std::sync::Arc;

use anachron_node::Context;

use super::super::{Entry, EntryId, Epoch, Index};
use super::member::Member;
use super::{InSync, Message, Timer};

impl Member {
    /// Requests the next entries from the leader. A fetch also acknowledges the log, so it is sent only after
    /// a sync if `Durability` requires that.
    pub(super) fn fetch(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = self.configuration.leader().filter(|&leader| leader != cx.me()) else { return };
        let position =
            if self.config.syncs_before_ack() { self.sync_target } else { self.configuration_position };
        let (epoch, high_watermark) = (self.configuration.epoch, self.high_watermark);
        let fetch = Message::Fetch { epoch, end: self.log.last(), high_watermark };
        cx.send_after_sync(position, leader, fetch);
        cx.set_timer(Timer::Fetch, self.config.fetch_interval);
    }

    /// Returns whether a response is from the current leader and matches the current end of the log. This
    /// filters out stale responses to duplicated or reordered fetches.
    fn is_current_response(&self, epoch: Epoch, previous: EntryId) -> bool {
        let follows = !self.is_leader() && self.configuration.led && self.configuration.epoch == epoch;
        follows && previous == self.log.last()
    }

    /// Appends the fetched entries, advances the high watermark and fetches again.
    pub(super) fn on_fetched(
        &mut self,
        epoch: Epoch,
        previous: EntryId,
        entries: &Arc<[Entry]>,
        high_watermark: Index,
        cx: &mut Context<'_, InSync>,
    ) {
        if !self.is_current_response(epoch, previous) {
            return;
        }
        for entry in entries.iter() {
            self.append(entry.clone(), cx);
        }
        let committed = high_watermark.min(self.log.end());
        if committed > self.high_watermark {
            self.raise_high_watermark(committed, cx);
            self.state.apply_up_to(committed, &self.log);
        }
        self.fetch(cx);
    }

    /// Truncates a diverging log to the end of the last epoch that it may share with the leader. If that
    /// epoch ends at different indices in the two logs, the lower index is used. Then fetches again, so that
    /// the leader can report any remaining divergence.
    pub(super) fn on_diverging(
        &mut self,
        epoch: Epoch,
        previous: EntryId,
        leader_end: EntryId,
        cx: &mut Context<'_, InSync>,
    ) {
        if !self.is_current_response(epoch, previous) {
            return;
        }
        let local_end = self.log.epoch_end(leader_end.epoch);
        self.truncate(local_end.index.min(leader_end.index), cx);
        self.fetch(cx);
    }
}
