//! Checkpoints of the online checker and the events since then, for replay when a line arrives late.
//!
//! There are at most two checkpoints. Replay starts from the older one, so it covers at least one full interval.

use std::collections::{BTreeSet, VecDeque};

use anachron_checker::Budget;
use anachron_checker::stream::{Finding, Online};
use anachron_vocabulary::Key;

use super::events::Event;

/// Minimum number of events between two checkpoints.
const MIN_INTERVAL: usize = 1 << 13;
/// Bytes of checker state that may be copied per event, which keeps the amortized cost of checkpoints constant.
const COPIED_PER_EVENT: usize = 128;
/// Maximum size of the recorded events.
const MAX_BYTES: usize = 256 << 20;

struct Checkpoint {
    online: Online,
    /// The events up to the next checkpoint, each with the watermark before it.
    events: Vec<(i64, Event)>,
    /// Estimated size of `events`.
    bytes: usize,
}

/// The outcome of a replay.
pub(super) struct Replayed {
    pub(super) online: Online,
    /// The objects that the checker had already given up at the checkpoint.
    pub(super) abandoned: BTreeSet<Key>,
    /// Each finding, with the watermark at which it was made.
    pub(super) findings: Vec<(Finding, i64)>,
}

/// The recent past of a stream.
pub(super) struct Journal {
    checkpoints: VecDeque<Checkpoint>,
    /// Size limit for the events, and for each checkpoint.
    max_bytes: usize,
    /// Number of events until the next checkpoint is due.
    countdown: usize,
}

impl Journal {
    /// Creates an empty journal that uses a fraction of `memory`.
    pub(super) fn new(memory: usize) -> Self {
        Self { checkpoints: VecDeque::new(), max_bytes: MAX_BYTES.min(memory / 8), countdown: MIN_INTERVAL }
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

    pub(super) fn clear(&mut self) {
        self.checkpoints.clear();
    }

    /// Discards everything and starts again from the current state.
    pub(super) fn restart(&mut self, online: &Online) {
        self.clear();
        self.checkpoint(online);
    }

    /// Adds a checkpoint and discards all but the previous one. Discards all of them if the state is too large to copy.
    pub(super) fn checkpoint(&mut self, online: &Online) {
        let bytes = online.bytes();
        self.countdown = MIN_INTERVAL.max(bytes / COPIED_PER_EVENT);
        if bytes > self.max_bytes {
            return self.clear();
        }
        if self.checkpoints.len() > 1 {
            self.checkpoints.pop_front();
        }
        self.checkpoints.push_back(Checkpoint { online: online.clone(), events: Vec::new(), bytes: 0 });
    }

    pub(super) fn record(&mut self, watermark: i64, event: Event) {
        self.countdown = self.countdown.saturating_sub(1);
        if let Some(checkpoint) = self.checkpoints.back_mut() {
            checkpoint.bytes += size_of::<(i64, Event)>();
            checkpoint.events.push((watermark, event));
        }
    }

    /// Accounts for input text, whose length approximates the heap memory of the events parsed from it.
    pub(super) fn count_text(&mut self, bytes: usize) {
        if let Some(checkpoint) = self.checkpoints.back_mut() {
            checkpoint.bytes += bytes;
        }
    }

    /// Checks the recorded events again up to `watermark`, as if the late ones had arrived first.
    pub(super) fn replay(&self, watermark: i64, budget: &mut Budget<'_>) -> Option<Replayed> {
        let start = self.checkpoints.front()?;
        let mut online = start.online.clone();
        let mut findings = Vec::new();
        let events = || self.checkpoints.iter().flat_map(|checkpoint| &checkpoint.events);
        for (_, event) in events().filter(|(before, event)| event.as_late(*before).is_some()) {
            event.clone().apply(&mut online).expect("the event was accepted before");
        }
        for (before, event) in events().filter(|(before, event)| event.as_late(*before).is_none()) {
            findings.extend(online.settle(*before, budget).into_iter().map(|finding| (finding, *before)));
            event.clone().apply(&mut online).expect("the event was accepted before");
        }
        findings.extend(online.settle_now(watermark, budget).into_iter().map(|finding| (finding, watermark)));
        Some(Replayed { online, abandoned: start.online.given_up().collect(), findings })
    }
}
