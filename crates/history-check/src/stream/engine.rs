//! Feeds parsed lines to the online checker, and advances its watermark.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anachron_checker::bulk::Checkpoint;
use anachron_checker::stream::{
    self as online, Finding, InputError, OnlineChecker, StreamOperation, UndecidedReason,
};
use anachron_checker::{Budget, CheckOptions};
use anachron_formats::{LineReader, ParsedLine};
use anachron_report::number::count;
use anachron_vocabulary::{Diagnostic, Key, Operation, Outcome};

use super::LineError;
use super::client_order::Ties;
use super::failed::{FailedOperation, RecentFailures};
use super::journal::{Journal, Record};
use super::keys::Keys;
use super::lines::syntax_error;
use super::memory::Shares;
use super::provisional::Provisional;
use crate::check::caveats::observes;
use crate::check::{Checker, Limits, Setting, Syntax};

/// The time that a speculative check may use from the start, capped at a tenth of the time limit.
const SPECULATIVE_BASE_TIME: Duration = Duration::from_millis(500);
/// In addition to its base time, a speculative check may use the elapsed time divided by this.
const SPECULATIVE_TIME_DIVISOR: u32 = 4;
/// The memory that the parser, the engine and the online checker need for a pending call, apart from its contents.
const PENDING_CALL_BYTES: usize = 640;

/// Tracks the time spent checking a stream against its time limit.
#[derive(Clone, Copy)]
pub(super) struct TimeBudget {
    limits: Limits,
    interrupt: &'static AtomicBool,
    started: Instant,
    used: Duration,
    /// Whether the input may still be checked like a file, which would repeat the work.
    pub(super) is_speculative: bool,
}

impl TimeBudget {
    pub(super) fn start(checker: &Checker) -> Self {
        let (limits, interrupt) = (checker.limits, checker.interrupt);
        Self { limits, interrupt, started: Instant::now(), used: Duration::ZERO, is_speculative: true }
    }

    /// Runs `work` with the remaining budget.
    pub(super) fn run<T>(&mut self, work: impl FnOnce(&mut Budget<'_>) -> T) -> T {
        let mut allowed = self.limits.time.unwrap_or(Duration::MAX);
        if self.is_speculative {
            // A later check of the input as a file gets the full budget, so speculative work may use only a fraction.
            allowed = allowed.min(
                SPECULATIVE_BASE_TIME.min(allowed / 10) + self.started.elapsed() / SPECULATIVE_TIME_DIVISOR,
            );
        }
        let (start, remaining) = (Instant::now(), allowed.saturating_sub(self.used));
        let mut stop = || self.interrupt.load(Ordering::Relaxed) || start.elapsed() >= remaining;
        let result = work(&mut Budget::with_stop(&mut stop).memory(self.limits.memory));
        self.used += start.elapsed();
        result
    }

    /// Returns the limits for explaining a violation: the unused time, but at least a twentieth of the budget.
    pub(super) fn remaining(&self) -> Limits {
        let time = self.limits.time.map(|time| time.saturating_sub(self.used).max(time / 20));
        Limits { time, ..self.limits }
    }
}

/// A reason why the incremental check cannot continue.
pub(super) enum EngineError {
    /// The line is not a valid JSON Lines record.
    Syntax(LineError),
    /// The model does not support the operation.
    Unsupported(LineError),
    /// The line's timestamp precedes the watermark, so that time has already been checked.
    OutOfOrder(LineError),
    /// The model cannot be determined, or the check needs the entire history.
    NotIncremental(LineError),
    /// State that cannot be discarded has outgrown the memory limit.
    OutOfMemory(LineError),
}

impl EngineError {
    pub(super) fn error(&self) -> &LineError {
        let (Self::Syntax(error)
        | Self::Unsupported(error)
        | Self::OutOfOrder(error)
        | Self::NotIncremental(error)
        | Self::OutOfMemory(error)) = self;
        error
    }
}

/// A violation, and the state of the stream when it was found.
pub(super) struct FoundViolation {
    pub(super) violation: online::Violation,
    /// The last line that had been checked.
    pub(super) line: u64,
    pub(super) watermark: i64,
    /// Failed operations that tried to write a value involved in the violation.
    pub(super) failed: Vec<FailedOperation>,
}

/// The incremental check of a stream whose model is known.
pub(super) struct Engine {
    pub(super) options: CheckOptions,
    pub(super) lag: usize,
    pub(super) syntax: Syntax,
    pub(super) time_budget: TimeBudget,
    pub(super) online: OnlineChecker,
    pub(super) keys: Keys,
    pub(super) shares: Shares,
    /// The operations that were called and have not returned, by the line number of their call.
    pending: BTreeMap<u64, StreamOperation>,
    pending_bytes: usize,
    /// The value of `latest_call` after each of the last `lag` records passed to the online checker.
    recent_calls: VecDeque<i64>,
    latest_call: i64,
    /// The latest time of a separate call or return event.
    latest_event: i64,
    /// Whether any line held both a call and its return. If so, operations may be in progress that have not been logged yet.
    pub(super) has_combined_lines: bool,
    /// Whether any operation has succeeded.
    pub(super) has_success: bool,
    /// Whether the result of any operation has depended on the state.
    pub(super) has_observation: bool,
    pub(super) ties: Ties,
    pub(super) operations: u64,
    /// The last line that was checked.
    pub(super) line: u64,
    /// The first violation that no further input can explain.
    pub(super) final_violation: Option<FoundViolation>,
    pub(super) provisional: Provisional,
    pub(super) journal: Journal,
    pub(super) failures: RecentFailures,
    pub(super) undecided: BTreeMap<Key, UndecidedReason>,
    /// The undecided objects for which an event has been emitted.
    pub(super) reported_undecided: BTreeSet<Key>,
}

impl Engine {
    pub(super) fn new(checker: &Checker, options: CheckOptions, lag: usize, time_budget: TimeBudget) -> Self {
        let shares = Shares::of(checker.limits.memory);
        Self {
            online: OnlineChecker::new(&options, shares.online),
            options,
            lag,
            syntax: checker.syntax,
            time_budget,
            keys: Keys::new(shares.keys),
            shares,
            pending: BTreeMap::new(),
            pending_bytes: 0,
            recent_calls: VecDeque::new(),
            latest_call: i64::MIN,
            latest_event: i64::MIN,
            has_combined_lines: false,
            has_success: false,
            has_observation: false,
            ties: Ties::default(),
            operations: 0,
            line: 0,
            final_violation: None,
            provisional: Provisional::default(),
            journal: Journal::new(shares.journal),
            failures: RecentFailures::new(shares.failures),
            undecided: BTreeMap::new(),
            reported_undecided: BTreeSet::new(),
        }
    }

    /// Restores a new engine from a prefilter checkpoint, as if it had checked all the lines before that checkpoint.
    pub(super) fn restore(&mut self, checkpoint: &Checkpoint) -> Result<(), EngineError> {
        self.has_combined_lines = true;
        // The checkpoint stays in memory while the objects are built, and the allocator rarely returns it afterwards.
        let text_bytes = checkpoint.shown.text.len() + checkpoint.text.text.len();
        self.shares.online -= (text_bytes + text_bytes / 2).min(self.shares.online / 2);
        self.clear_objects();
        let mut reader = LineReader::default();
        for (&number, line) in checkpoint.numbers.iter().zip(checkpoint.shown.iter()) {
            let record = reader.read(line.trim_ascii_end());
            self.add(number, record.map_err(|error| EngineError::Syntax(syntax_error(number, &error)))?)?;
            // This checks nothing, but enforces the memory limit.
            self.advance(i64::MIN);
        }
        if let Some(time) = checkpoint.forgotten_before {
            self.online.forget_before(time);
        }
        self.recent_calls.clone_from(&checkpoint.progress.calls);
        self.latest_call = checkpoint.progress.latest_call;
        (self.operations, self.line) = (checkpoint.line, checkpoint.line);
        self.advance(checkpoint.progress.watermark);
        self.journal.restart(&self.online);
        Ok(())
    }

    /// Checks the next line.
    pub(super) fn push(&mut self, line: u64, record: ParsedLine) -> Result<(), EngineError> {
        self.add(line, record)?;
        self.line = line;
        // An operation on a later line cannot have been called before one that was logged more than `lag`
        // lines ago, unless its outcome is unknown.
        let expired = if self.recent_calls.len() > self.lag { self.recent_calls.pop_front() } else { None };
        self.advance(if self.has_combined_lines { expired.unwrap_or(i64::MIN) } else { self.latest_event });
        self.update_checkpoints();
        if self.pending_bytes + self.recent_calls.len() * size_of::<i64>() > self.shares.pending {
            let message = "the operations in progress exceed the memory limit".to_owned();
            return Err(EngineError::OutOfMemory(LineError::new(line, message)));
        }
        Ok(())
    }

    /// Returns the approximate memory of the objects and the pending calls.
    pub(super) fn bytes(&self) -> usize {
        self.online.measured_bytes() + self.pending_bytes
    }

    /// Frees the state of every object.
    pub(super) fn clear_objects(&mut self) {
        self.online = OnlineChecker::new(&self.options, self.shares.online);
    }

    /// Returns whether an object has been abandoned without a verdict, or skipped.
    pub(super) fn has_undecided(&self) -> bool {
        !self.undecided.is_empty() || self.keys.skipped.is_some()
    }

    fn advance(&mut self, watermark: i64) {
        let findings = self.time_budget.run(|budget| self.online.advance(watermark, budget));
        self.record_findings(findings, self.online.watermark());
    }

    /// Checks everything before the watermark without waiting for a full batch.
    pub(super) fn flush(&mut self) {
        let watermark = self.online.watermark();
        let findings = self.time_budget.run(|budget| {
            let mut findings = self.online.advance_now(watermark, budget);
            if findings.is_empty() && !self.has_combined_lines {
                findings.extend(self.online.look_ahead(budget).map(Finding::Violation));
            }
            findings
        });
        self.record_findings(findings, watermark);
    }

    /// Passes a line to the online checker and the journal. A single-line failed operation is only validated and remembered.
    fn add(&mut self, line: u64, parsed: ParsedLine) -> Result<(), EngineError> {
        // The file reader splits a drain into single removals, and the algorithms for collections do not support peeks.
        if let ParsedLine::Operation { operation: Operation::Drain | Operation::Peek, .. }
        | ParsedLine::Called { operation: Operation::Drain | Operation::Peek, .. } = &parsed
        {
            let message = Diagnostic::new("`drain` and `peek` cannot be checked incrementally")
                .with_hint("save the history to a file and run `anachron check FILE`");
            return Err(EngineError::NotIncremental(LineError::new(line, message)));
        }
        let watermark = self.online.watermark();
        let (record, time) = match parsed {
            ParsedLine::Nothing => return Ok(()),
            ParsedLine::Operation { client, key, operation, call, end, outcome } => {
                // Only this kind of line can be late, so a stream of calls and returns needs no journal.
                if !std::mem::replace(&mut self.has_combined_lines, true) {
                    self.journal.restart(&self.online);
                }
                self.operations += 1;
                self.has_observation |= observes(&operation, &outcome);
                let key = self.keys.admit(&key, line, &self.online);
                let mut request =
                    StreamOperation { mark: line, client: client.into(), operation, call, answer: None };
                if key.is_none() || outcome == Outcome::Failed {
                    self.validate(line, &request, &outcome)?;
                }
                let response = match outcome {
                    Outcome::Failed => {
                        if let Some(key) = key {
                            self.failures.push(FailedOperation { key, request, end });
                        }
                        return Ok(());
                    }
                    // An operation of unknown outcome may be logged at any time, so it does not advance
                    // `latest_call`.
                    Outcome::Unknown => None,
                    Outcome::Ok(reply) => {
                        self.has_success = true;
                        self.latest_call = self.latest_call.max(call);
                        Some((end.unwrap_or(call), reply))
                    }
                };
                request.answer = response;
                if let Some(key) = key {
                    self.ties.separate(key, &mut request, watermark);
                }
                (key.map(|key| Record::Combined(key, request)), call)
            }
            ParsedLine::Called { mark, client, key, operation, call } => {
                let request = StreamOperation { mark, client: client.into(), operation, call, answer: None };
                self.validate(line, &request, &Outcome::Unknown)?;
                self.pending_bytes += pending_bytes(&key, &request);
                self.pending.insert(mark, request.clone());
                self.latest_event = self.latest_event.max(call);
                self.latest_call = self.latest_call.max(call);
                let key = self.keys.admit(&key, line, &self.online);
                key.inspect(|&key| self.ties.add_call(key, &request, watermark));
                (key.map(|key| Record::Called(key, request)), call)
            }
            ParsedLine::Ended { mark, key, end, outcome } => {
                self.operations += 1;
                let request = self.pending.remove(&mark).expect("the parser pairs each return with a call");
                self.pending_bytes -= pending_bytes(&key, &request);
                self.has_observation |= observes(&request.operation, &outcome);
                let key = self.keys.find(&key);
                if let (Outcome::Ok(_), Some(end)) = (&outcome, end) {
                    if end < watermark {
                        let message = Diagnostic::new(format!(
                            "return at {end} is out of order: an event at {watermark} was logged earlier"
                        ))
                        .with_hint("a stream with separate call and return events must be sorted by time");
                        return Err(EngineError::OutOfOrder(LineError::new(line, message)));
                    }
                    self.has_success = true;
                }
                match key {
                    None => self.validate(line, &request, &outcome)?,
                    Some(key) if outcome == Outcome::Failed => {
                        self.failures.push(FailedOperation { key, request, end });
                    }
                    Some(key) => {
                        let returned = end.filter(|_| outcome != Outcome::Unknown);
                        returned.inspect(|&end| self.ties.add_return(key, &request, end));
                    }
                }
                // Unlike the watermark, `latest_event` is never before the operation's call.
                let end = end.unwrap_or(self.latest_event).max(watermark);
                self.latest_event = self.latest_event.max(end);
                (key.map(|key| Record::Returned { key, call_line: mark, end, outcome }), end)
            }
        };
        self.recent_calls.push_back(self.latest_call);
        let Some(record) = record else { return Ok(()) };
        record.clone().apply(&mut self.online).map_err(|reason| self.rejection(line, time, &reason))?;
        if let Some((key, late)) = record.as_late(watermark) {
            self.handle_late_line(key, late);
        }
        self.journal.push(watermark, record);
        Ok(())
    }

    fn validate(&self, line: u64, request: &StreamOperation, outcome: &Outcome) -> Result<(), EngineError> {
        self.online
            .validate(&request.operation, outcome)
            .map_err(|reason| self.rejection(line, request.call, &reason))
    }

    /// Converts the online checker's rejection of a line into an error with a hint.
    fn rejection(&self, line: u64, call: i64, reason: &InputError) -> EngineError {
        match reason {
            InputError::Late(watermark) => {
                let (lag, setting) = (count(self.lag as u64, "line"), self.syntax.quote(Setting::Lag, ""));
                let message = Diagnostic::new(format!("operation called at {call} is out of order: one called at {watermark} was logged more than {lag} earlier")).with_hint(format!("increase {setting}, or check the history as a file, which may be in any order"));
                EngineError::OutOfOrder(LineError::new(line, message))
            }
            InputError::Wrong(_) => {
                let setting = self.syntax.quote(Setting::Model, "");
                let message = Diagnostic::new(reason.to_string())
                    .with_hint(format!("choose another model with {setting}"));
                EngineError::Unsupported(LineError::new(line, message))
            }
        }
    }
}

fn pending_bytes(key: &str, request: &StreamOperation) -> usize {
    PENDING_CALL_BYTES + key.len() + request.client.len() + request.bytes()
}
