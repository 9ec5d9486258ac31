//! Decides when a violation in a stream is final.
//!
//! ```text
//! read → 2                     provisional violation: 2 was never written
//! write 2, timed out           logged late; the violation is retracted
//! ```
//!
//! A recorder that writes one line per operation logs a timeout when the client gives up, which can be arbitrarily late. Such
//! a line can explain almost any violation: even a stale read is legal if the old value was written again. A violation is
//! therefore final only if:
//!
//! - the input has ended;
//! - calls and returns are logged separately, so every outstanding operation is known;
//! - no additional operation could explain it ([`is_irrefutable`]); or
//! - `--lag 0` guarantees that all lines are in call order, and no line has contradicted that.
//!
//! When a relevant line arrives late, the [journal](super::journal) is replayed with that line moved to the front. If the
//! journal overflowed in the meantime, the object becomes undecided.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anachron_checker::stream::{Finding, StreamOperation, UndecidedReason, Violation, ViolationKind};
use anachron_checker::{Limit, Model};
use anachron_vocabulary::{Key, Operation, Reply, Step, Value};

use super::engine::{Engine, FoundViolation};

/// Delay before a provisional violation is reported, in case the input ends or explains it right away.
const GRACE_PERIOD: Duration = Duration::from_millis(500);
/// The delay before the next replay, as a multiple of the previous replay's duration.
const REPLAY_BACKOFF: u32 = 4;

struct Entry {
    found: FoundViolation,
    found_at: Instant,
    is_announced: bool,
    /// Whether the journal starts before the violation.
    is_replayable: bool,
}

impl Entry {
    fn bytes(&self) -> usize {
        let FoundViolation { violation, failed, .. } = &self.found;
        let operations = violation.window.iter().chain(failed.iter().map(|failed| &failed.request));
        // Announcing the violation copies it as text.
        2 * (size_of::<Self>() + operations.map(StreamOperation::bytes).sum::<usize>())
    }
}

/// The provisional violations of a stream, at most one per object.
#[derive(Default)]
pub(super) struct Provisional {
    entries: BTreeMap<Key, Entry>,
    /// The memory of the entries, including any that were removed since the last replay.
    bytes: usize,
    /// The object and line of each announced violation that has been retracted, until the retraction is reported.
    retractions: Vec<(Key, u64)>,
    has_late_lines: bool,
    needs_replay: bool,
    next_replay: Option<Instant>,
}

impl Provisional {
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns whether a late line may have invalidated the current findings.
    pub(super) fn needs_replay(&self) -> bool {
        self.needs_replay
    }

    pub(super) fn get(&self, key: Key) -> &FoundViolation {
        &self.entries[&key].found
    }

    pub(super) fn take_retractions(&mut self) -> Vec<(Key, u64)> {
        std::mem::take(&mut self.retractions)
    }

    /// Marks the violations that are due to be reported as announced, and returns their objects.
    pub(super) fn take_unannounced(&mut self, skip_grace_period: bool) -> Vec<Key> {
        let mut keys = Vec::new();
        for (key, entry) in self.entries.iter_mut().filter(|(_, entry)| !entry.is_announced) {
            entry.is_announced =
                skip_grace_period || !self.needs_replay && entry.found_at.elapsed() >= GRACE_PERIOD;
            keys.extend(entry.is_announced.then_some(*key));
        }
        keys
    }

    fn retract(&mut self, key: Key, entry: &Entry) {
        if entry.is_announced {
            self.retractions.push((key, entry.found.violation.at));
        }
    }

    /// Returns the violation that occurs first in the input.
    fn first(&self) -> Option<(&Key, &Entry)> {
        self.entries.iter().min_by_key(|(_, entry)| entry.found.violation.at)
    }

    fn take_first(&mut self) -> Option<FoundViolation> {
        let key = *self.first()?.0;
        self.entries.remove(&key).map(|entry| entry.found)
    }
}

impl Engine {
    /// Records what the online checker found at `watermark`.
    pub(super) fn record_findings(&mut self, findings: Vec<Finding>, watermark: i64) {
        for finding in findings {
            match finding {
                Finding::Violation(violation) => {
                    let is_final = !self.has_combined_lines || is_irrefutable(self.options.model, &violation);
                    let (key, failed) = (violation.key, self.failures.related_to(&violation));
                    let found = FoundViolation { violation, line: self.line, watermark, failed };
                    if is_final {
                        self.final_violation.get_or_insert(found);
                    } else if self.provisional.bytes > self.shares.provisional && !self.provisional.is_empty()
                    {
                        // This matters only if all the stored violations are retracted.
                        self.undecided.entry(key).or_insert(UndecidedReason::Spent(Limit::Memory));
                    } else {
                        let is_replayable = !self.journal.is_empty();
                        let entry =
                            Entry { found, found_at: Instant::now(), is_announced: false, is_replayable };
                        self.provisional.entries.entry(key).or_insert_with(|| {
                            self.provisional.bytes += entry.bytes();
                            entry
                        });
                    }
                }
                Finding::Undecided(key, reason) => {
                    // If the late line is still in the journal, a replay can pass it to the checker in time.
                    self.provisional.needs_replay |= matches!(reason, UndecidedReason::ToldLate(_));
                    self.undecided.entry(key).or_insert(reason);
                }
            }
        }
    }

    /// Handles an operation of unknown outcome that was called before the watermark.
    pub(super) fn handle_late_line(&mut self, key: Key, late: &StreamOperation) {
        let provisional = &mut self.provisional;
        provisional.has_late_lines = true;
        let Some(entry) = provisional.entries.get(&key).filter(|entry| may_explain(late, &entry.found))
        else {
            return;
        };
        if entry.is_replayable {
            provisional.needs_replay = true;
        } else if let Some(entry) = provisional.entries.remove(&key) {
            provisional.retract(key, &entry);
            self.undecided.insert(key, UndecidedReason::ToldLate(late.mark));
        }
    }

    /// Takes a checkpoint if one is due and no replay may still need the oldest checkpoint. Restarts the journal if it is
    /// full.
    pub(super) fn update_checkpoints(&mut self) {
        if self.journal.is_full() {
            self.replay();
            self.provisional.entries.values_mut().for_each(|entry| entry.is_replayable = false);
            self.journal.restart(&self.online);
        } else if self.has_combined_lines && self.journal.is_checkpoint_due() {
            if self.is_replay_due() {
                self.replay();
            }
            let is_needed = self.provisional.entries.values().any(|entry| entry.is_replayable);
            if is_needed || self.provisional.needs_replay {
                self.journal.postpone_checkpoint();
            } else {
                self.journal.checkpoint(&self.online);
            }
        }
    }

    /// Revisits the provisional violations between two chunks of input. If `may_finalize` is set and the
    /// lines are known to be in call order, the earliest becomes final once its grace period has passed.
    pub(super) fn reassess_provisional(&mut self, may_finalize: bool) {
        if self.is_replay_due() {
            self.replay();
        }
        if self.is_in_call_order()
            && may_finalize
            && self.final_violation.is_none()
            && self.provisional.first().is_some_and(|(_, entry)| entry.found_at.elapsed() >= GRACE_PERIOD)
        {
            self.final_violation = self.provisional.take_first();
        }
    }

    /// Checks the remaining operations at the end of the input, when no line can arrive late any more.
    pub(super) fn conclude(&mut self) {
        self.replay();
        let watermark = self.online.watermark();
        // The first attempt may end with a finding that calls for a replay.
        for _ in 0..2 {
            if self.final_violation.is_some() || !self.provisional.is_empty() {
                break;
            }
            let findings = self.time_budget.run(|budget| self.online.finish(budget));
            self.record_findings(findings, i64::MAX);
            if !self.provisional.is_empty() || !self.replay_to(watermark) {
                break;
            }
        }
        self.provisional.needs_replay = false;
        let first = self.provisional.take_first().map(|found| {
            let line = if self.is_in_call_order() { found.line } else { self.line };
            FoundViolation { line, ..found }
        });
        self.final_violation = self.final_violation.take().or(first);
    }

    fn is_in_call_order(&self) -> bool {
        self.lag == 0 && !self.provisional.has_late_lines
    }

    fn is_replay_due(&self) -> bool {
        self.provisional.needs_replay
            && self.provisional.next_replay.is_none_or(|time| Instant::now() >= time)
    }

    fn replay(&mut self) {
        self.replay_to(self.online.watermark());
    }

    /// Replaces the online checker and the findings since the checkpoint with those of a replay, if one is needed and possible.
    /// Returns whether a replay ran.
    fn replay_to(&mut self, watermark: i64) -> bool {
        if !std::mem::take(&mut self.provisional.needs_replay) || self.journal.is_empty() {
            return false;
        }
        let start = Instant::now();
        self.clear_objects();
        let replayed = self.time_budget.run(|budget| self.journal.replay(watermark, budget));
        let replayed = replayed.expect("the journal has a checkpoint");
        self.online = replayed.online;
        // An object that the checker had stopped checking before the checkpoint is not checked again, so it keeps its result.
        let entries = std::mem::take(&mut self.provisional.entries);
        let (replayable, kept): (BTreeMap<Key, Entry>, _) =
            entries.into_iter().partition(|(_, entry)| entry.is_replayable);
        self.provisional.entries = kept;
        self.provisional.bytes = self.provisional.entries.values().map(Entry::bytes).sum();
        self.undecided.retain(|key, _| replayed.abandoned.contains(key));
        for (finding, watermark) in replayed.findings {
            self.record_findings(vec![finding], watermark);
        }
        for (key, old) in replayable {
            match self.provisional.entries.get_mut(&key) {
                Some(new) if new.found.violation.at == old.found.violation.at => {
                    (new.found_at, new.is_announced) = (old.found_at, old.is_announced);
                    new.found.failed = old.found.failed;
                }
                _ => self.provisional.retract(key, &old),
            }
        }
        self.reported_undecided.retain(|key| self.undecided.contains_key(key));
        self.provisional.needs_replay = false;
        self.provisional.next_replay = Some(Instant::now() + start.elapsed() * REPLAY_BACKOFF);
        true
    }
}

/// Returns whether a late operation could affect a violation on the same object. May have false positives.
fn may_explain(late: &StreamOperation, found: &FoundViolation) -> bool {
    let Violation { window, why: kind, .. } = &found.violation;
    let is_read_or_write =
        |operation: &StreamOperation| matches!(operation.operation, Operation::Read | Operation::Write(_));
    match &late.operation {
        _ if late.call >= found.watermark => false,
        // Among reads and writes, another write helps only if its value was read.
        Operation::Write(value)
            if !matches!(kind, ViolationKind::NoOrder { .. }) && window.iter().all(is_read_or_write) =>
        {
            window.iter().any(|operation| result_value(operation) == Some(value))
        }
        _ => true,
    }
}

/// Returns whether a violation would remain whatever operations were added to the history.
fn is_irrefutable(model: Model, violation: &Violation) -> bool {
    let Some(trigger) = violation.window.iter().find(|operation| operation.mark == violation.at) else {
        return false;
    };
    let precedes = |operation: &StreamOperation, other: &StreamOperation| {
        operation.answer.as_ref().is_some_and(|(end, _)| *end < other.call)
    };
    let mut others = violation.window.iter().filter(|operation| operation.mark != trigger.mark);
    match (model, &trigger.operation, result_value(trigger)) {
        // A list only grows at its end.
        (Model::List, Operation::Read, Some(Value::List(elements))) => others.any(|other| match result_value(other) {
            Some(Value::List(before)) if precedes(other, trigger) => !elements.starts_with(before),
            Some(Value::List(other)) => !elements.starts_with(other) && !other.starts_with(elements),
            _ => false,
        }),
        // Fencing tokens are unique and increasing.
        (Model::FencingLock, Operation::Acquire, Some(Value::Integer(token))) => others.any(|other| {
            matches!(result_value(other), Some(Value::Integer(before)) if before == token || before > token && precedes(other, trigger))
        }),
        // A transaction reads its own writes.
        (Model::Transactions, Operation::Transaction(steps), Some(Value::List(results))) => {
            steps.iter().zip(results.iter()).enumerate().any(|(index, (step, read))| {
                let previous = steps[..index].iter().rfind(|previous| previous.register() == step.register());
                matches!((previous, step), (Some(Step::Write(_, written)), Step::Read(_)) if written != read)
            })
        }
        _ => false,
    }
}

fn result_value(operation: &StreamOperation) -> Option<&Value> {
    match &operation.answer {
        Some((_, Reply::Value(value))) => Some(value),
        _ => None,
    }
}
