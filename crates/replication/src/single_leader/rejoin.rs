//! Truncating or merging the log entries that a rejoining node has but the new leader is missing.
//!
//! For example, leader n1 accepts `x = 2` and crashes before replicating it. Then n2 is promoted and accepts
//! `x = 3`, and n1 restarts.
//! - *Truncate*: `x = 2` is discarded, even if it was acknowledged. All nodes converge on 3.
//! - *Merge*: n1 copies `x = 3` and reapplies `x = 2` on top. It stores 2 while the others store 3. The log
//!   has no record of the merge, so the divergence lasts until `x` is overwritten.

use anachron_node::{Context, Request};

use super::log::format_requests;
use super::{Entry, Index, Record, Rejoin, SingleLeader};

impl SingleLeader {
    /// Removes the entries after `index`, which conflict with the leader's log, and journals the truncation.
    pub(super) fn truncate_conflicting(&mut self, index: Index, cx: &mut Context<'_, Self>) {
        cx.append(Record::Truncate(index));
        let removed = self.truncate_log(index);
        let writes: Vec<Request> = removed.into_iter().filter_map(Entry::into_request).collect();
        if !writes.is_empty() {
            let action = match self.config.rejoin {
                Rejoin::Truncate => "discards",
                Rejoin::Merge => "sets aside",
            };
            let leader = self.epoch.leader;
            cx.note(|| format!("{action} the writes that {leader} is missing: {}", format_requests(&writes)));
        }
    }

    /// Removes and returns the entries after `index`, and rolls back the state machine. With `Rejoin::Merge`,
    /// queues the removed writes for merging. Also used during recovery.
    pub(super) fn truncate_log(&mut self, index: Index) -> Vec<Entry> {
        let removed = self.log.truncate(index);
        self.durable.truncate(index);
        if self.state.applied() > index {
            self.state.rebuild(&self.log);
        }
        if self.config.rejoin == Rejoin::Merge {
            // Writes that are still queued from an earlier truncation are merged first.
            self.to_merge.extend(self.state.effective_writes(&self.log, &removed));
        }
        removed
    }

    /// Reapplies any truncated writes and journals the merge. Called once this node has caught up with the
    /// leader, or becomes leader.
    pub(super) fn merge_truncated_writes(&mut self, cx: &mut Context<'_, Self>) {
        if self.to_merge.is_empty() {
            return;
        }
        cx.append(Record::Merge);
        let merged = self.merge();
        if !merged.is_empty() {
            cx.note(|| format!("reapplies writes on top of the leader's log: {}", format_requests(&merged)));
        }
    }

    /// Reapplies the truncated writes and returns those that were not duplicates. Also used during recovery.
    pub(super) fn merge(&mut self) -> Vec<Request> {
        self.state.apply_up_to(self.log.end(), &self.log);
        let mut merged = std::mem::take(&mut self.to_merge);
        merged.retain(|request| self.state.merge(request.clone()));
        merged
    }
}
