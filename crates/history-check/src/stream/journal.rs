//! Checkpoints of the online checker and the records since then, for replay when a line arrives late.
//!
//! There are at most two checkpoints. Replay starts from the older one, so it normally covers at least one full interval
//! between checkpoints.

use std::collections::{BTreeSet, VecDeque};

use anachron_checker::Budget;
use anachron_checker::stream::{Finding, InputError, OnlineChecker, StreamOperation, size};
use anachron_vocabulary::{Key, Outcome};

/// Minimum number of records between two checkpoints.
const MIN_INTERVAL: usize = 1 << 13;
/// Bytes of checker state that may be copied per record, which keeps the amortized cost of checkpoints constant.
const COPIED_BYTES_PER_RECORD: usize = 128;
/// Maximum total size of the records. A checkpoint may be half as large.
const MAX_BYTES: usize = 256 << 20;

/// One input to the online checker, in a form that can be replayed.
#[derive(Clone)]
pub(super) enum Record {
    /// An operation that was logged in a single line. Its outcome may be unknown.
    Combined(Key, StreamOperation),
    Called(Key, StreamOperation),
    /// The return of the operation whose call was logged on `call_line`.
    Returned {
        key: Key,
        call_line: u64,
        end: i64,
        outcome: Outcome,
    },
}

impl Record {
    fn bytes(&self) -> usize {
        size_of::<(i64, Self)>()
            + match self {
                Self::Combined(_, operation) | Self::Called(_, operation) => {
                    operation.bytes() - size_of::<StreamOperation>()
                }
                Self::Returned { outcome: Outcome::Ok(reply), .. } => size::reply(reply),
                Self::Returned { .. } => 0,
            }
    }

    pub(super) fn apply(self, online: &mut OnlineChecker) -> Result<(), InputError> {
        match self {
            Self::Combined(key, operation) => online.record_operation(key, operation),
            Self::Called(key, operation) => online.record_call(key, operation),
            Self::Returned { key, call_line, end, outcome } => {
                online.record_end(key, call_line, end, outcome)
            }
        }
    }

    /// Returns the operation if it is late: its outcome is unknown, it may have had an effect, and it was called before `watermark`.
    pub(super) fn as_late(&self, watermark: i64) -> Option<(Key, &StreamOperation)> {
        match self {
            Self::Combined(key, operation) if operation.answer.is_none() && operation.call < watermark => {
                (!operation.operation.is_read()).then_some((*key, operation))
            }
            _ => None,
        }
    }
}

struct Checkpoint {
    online: OnlineChecker,
    /// The records up to the next checkpoint, each with the watermark before it.
    records: Vec<(i64, Record)>,
    /// Estimated size of `records`.
    bytes: usize,
}

/// The result of a replay.
pub(super) struct ReplayResult {
    pub(super) online: OnlineChecker,
    /// The objects that the checker had already stopped checking at the checkpoint.
    pub(super) abandoned: BTreeSet<Key>,
    /// Each finding, with the watermark at which it was made.
    pub(super) findings: Vec<(Finding, i64)>,
}

/// The recent checkpoints and records of a stream.
pub(super) struct Journal {
    checkpoints: VecDeque<Checkpoint>,
    /// Size limit for the records, and for the two checkpoints together.
    max_bytes: usize,
    /// Number of records until the next checkpoint is due.
    countdown: usize,
}

impl Journal {
    /// Creates an empty journal whose records take at most `memory` bytes.
    pub(super) fn new(memory: usize) -> Self {
        Self { checkpoints: VecDeque::new(), max_bytes: MAX_BYTES.min(memory), countdown: MIN_INTERVAL }
    }

    /// Returns whether there is no checkpoint to replay from.
    pub(super) fn is_empty(&self) -> bool {
        self.checkpoints.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.checkpoints.iter().map(|checkpoint| checkpoint.bytes).sum::<usize>() > self.max_bytes
    }

    pub(super) fn is_checkpoint_due(&self) -> bool {
        self.countdown == 0
    }

    pub(super) fn postpone_checkpoint(&mut self) {
        self.countdown = MIN_INTERVAL;
    }

    /// Discards everything and starts again from the current state.
    pub(super) fn restart(&mut self, online: &OnlineChecker) {
        self.checkpoints.clear();
        self.checkpoint(online);
    }

    /// Adds a checkpoint, keeping only the latest of the existing ones. If the state is too large to copy, discards all checkpoints
    /// instead.
    pub(super) fn checkpoint(&mut self, online: &OnlineChecker) {
        let bytes = online.bytes();
        self.countdown = MIN_INTERVAL.max(bytes / COPIED_BYTES_PER_RECORD);
        if bytes > self.max_bytes / 2 {
            return self.checkpoints.clear();
        }
        if self.checkpoints.len() > 1 {
            self.checkpoints.pop_front();
        }
        self.checkpoints.push_back(Checkpoint { online: online.clone(), records: Vec::new(), bytes: 0 });
    }

    pub(super) fn push(&mut self, watermark: i64, record: Record) {
        self.countdown = self.countdown.saturating_sub(1);
        if let Some(checkpoint) = self.checkpoints.back_mut() {
            checkpoint.bytes += record.bytes();
            checkpoint.records.push((watermark, record));
        }
    }

    /// Checks the records again up to `watermark`, as if the late ones had arrived first. Returns `None` if there is no
    /// checkpoint.
    pub(super) fn replay(&self, watermark: i64, budget: &mut Budget<'_>) -> Option<ReplayResult> {
        let start = self.checkpoints.front()?;
        let mut online = start.online.clone();
        let mut findings = Vec::new();
        let records = || self.checkpoints.iter().flat_map(|checkpoint| &checkpoint.records);
        for (_, record) in
            records().filter(|(prior_watermark, record)| record.as_late(*prior_watermark).is_some())
        {
            record.clone().apply(&mut online).expect("the record was accepted before");
        }
        for (prior_watermark, record) in
            records().filter(|(prior_watermark, record)| record.as_late(*prior_watermark).is_none())
        {
            findings.extend(
                online
                    .advance(*prior_watermark, budget)
                    .into_iter()
                    .map(|finding| (finding, *prior_watermark)),
            );
            record.clone().apply(&mut online).expect("the record was accepted before");
        }
        findings
            .extend(online.advance_now(watermark, budget).into_iter().map(|finding| (finding, watermark)));
        Some(ReplayResult { online, abandoned: start.online.abandoned_keys().collect(), findings })
    }
}
