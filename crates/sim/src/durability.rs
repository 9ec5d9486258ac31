//! Checks the durable index that a replica reports against its simulated disk.
//!
//! Records are opaque, so the only way to learn what a disk holds is to boot a scratch replica from the synced
//! records and read its log. That takes linear time, so it is skipped in the common case: entries that were
//! added in the same step as at least as many records are durable once those records are synced. In case
//! the records are the wrong ones, they are also replayed whenever the durable index has quadrupled.

use std::collections::VecDeque;

use anachron_node::machine::Machine;
use anachron_node::{AuditedLog, LogOutline, Random, Replica};
use anachron_vocabulary::NodeId;

use crate::catch_panic;

/// The number of records that scratch replicas may replay for one incarnation of a node, in addition to
/// [`REPLAYS_PER_RECORD`]. Beyond these limits, which keep long runs linear, only a sample of reports is checked.
const BASE_REPLAYS: usize = 20_000;
const REPLAYS_PER_RECORD: usize = 8;

/// The length of a node's journal around one step.
#[derive(Clone, Copy)]
pub(crate) struct RecordCounts {
    pub(crate) before: usize,
    pub(crate) after: usize,
    /// The number of records that the disk has acknowledged.
    pub(crate) synced: usize,
}

/// Tracks how much of one incarnation's log is on disk.
#[derive(Default)]
pub(crate) struct DurabilityCheck {
    /// The last index and its term after the previous step.
    last: (u64, u64),
    /// The index up to which every entry has a record.
    written: u64,
    /// The index up to which those records are synced.
    durable: u64,
    /// Journal lengths that are not synced yet, each with the last index that it covers.
    pending: VecDeque<(usize, u64)>,
    replayed_records: usize,
    /// The claimed index at the latest replay.
    replayed_index: u64,
}

impl DurabilityCheck {
    /// Returns the true durable index if it is found to be less than `claimed`. `recover` computes it from the disk.
    pub(crate) fn find_overstatement(
        &mut self,
        (log, outline): (&dyn AuditedLog, &LogOutline),
        claimed: u64,
        records: RecordCounts,
        recover: &dyn Fn() -> Option<u64>,
    ) -> Option<u64> {
        let (index, term) = std::mem::replace(&mut self.last, (outline.last, outline.last_term));
        if self.last != (index, term) {
            if !(outline.base..=outline.last).contains(&index) || log.term(index) != term {
                (self.written, self.durable) = (0, 0);
                self.pending.clear();
            } else if self.written == index && (records.after - records.before) as u64 >= outline.last - index
            {
                self.written = outline.last;
                self.pending.push_back((records.after, outline.last));
            }
        }
        while let Some((_, index)) = self.pending.pop_front_if(|(length, _)| *length <= records.synced) {
            self.durable = self.durable.max(index);
        }
        if claimed <= self.durable.min(self.replayed_index.saturating_mul(4).max(3))
            || self.replayed_records > BASE_REPLAYS + REPLAYS_PER_RECORD * records.after
        {
            return None;
        }
        self.replayed_records += records.synced + 1;
        self.replayed_index = claimed;
        self.durable = recover()?;
        self.written = self.written.max(self.durable);
        (self.durable < claimed).then_some(self.durable)
    }
}

/// Returns the last index of `log` that a replica recovers from `records`, or `None` if it exposes no log when
/// it boots.
#[cold]
pub(crate) fn recoverable_index<R: Replica>(
    config: &R::Config,
    (node, nodes): (NodeId, u16),
    records: &[R::Record],
    log: &dyn AuditedLog,
) -> Option<u64> {
    let mut scratch = Machine::<R>::new(node, nodes, Random::new(0, 0));
    scratch.journal = records.to_vec();
    scratch.written.0 = records.len() as u64;
    // Observing a run must not change it, so only a real boot may end the run with a panic.
    catch_panic(|| scratch.boot(config)).ok()?;
    Some(last_shared_index(log, scratch.replica.as_ref()?.audited_log()?))
}

fn last_shared_index(log: &dyn AuditedLog, recovered: &dyn AuditedLog) -> u64 {
    let is_recovered = |&index: &u64| index < recovered.base() || recovered.term(index) == log.term(index);
    let last = (log.base()..=log.last().min(recovered.last())).rev().find(is_recovered).unwrap_or(0);
    let precedes_wrong_command = |&index: &u64| recovered.digest(index + 1) != log.digest(index + 1);
    (log.base().max(recovered.base())..last).find(precedes_wrong_command).unwrap_or(last)
}
