//! Explains a violation from the part of a large input that is still available.

use std::time::Instant;

use anachron_budget::check::check_history;
use anachron_checker::stream::{self as online, StreamOperation, UndecidedReason, ViolationKind};
use anachron_checker::{CheckOptions, Limit};
use anachron_formats::{Parsed, parse_with};
use anachron_history::{Record, Timestamp};
use anachron_report::number::{count, thousands};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply};

use super::engine::{Engine, FoundViolation};
use super::keys::Skipped;
use super::{Progress, Summary, Violation, json_lines_options};
use crate::check::{Checker, Error, History, Input, Limits, Setting, Value, VerdictKind};

/// Maximum number of operations listed for a violation, and of undecided objects listed in a summary.
const MAX_LISTED: usize = 40;

/// Checks that an excerpt is a violation on its own. If it is, returns what remains of `limits` for the explanation.
pub(super) fn confirm_violation(
    checker: &Checker,
    excerpt: &History,
    options: &CheckOptions,
    limits: Limits,
) -> Option<Limits> {
    let start = Instant::now();
    // The explanation repeats this check, so it needs the larger share.
    let share = Limits { time: limits.time.map(|time| time / 4), ..limits };
    let kind = check_history(excerpt, options, share, checker.interrupt).ok()?.kind();
    let time = limits.time.map(|time| time.saturating_sub(start.elapsed()));
    (kind == VerdictKind::NotLinearizable).then_some(Limits { time, ..limits })
}

impl Engine {
    /// Explains a violation from the buffered `text` if possible, or else from the operations that the online checker retained.
    pub(super) fn summarize_violation(
        &self,
        checker: &Checker,
        found: &FoundViolation,
        text: Option<Vec<u8>>,
        progress: Progress,
    ) -> Result<Summary, Error> {
        let explain = |excerpt: Parsed, limits| {
            let limits = confirm_violation(checker, &excerpt.history, &self.options, limits);
            limits.map(|limits| checker.check_excerpt(excerpt, self.options.clone(), limits)).transpose()
        };
        let mut limits = self.time_budget.remaining();
        let prefix = text
            .and_then(|text| parse_with(first_lines(&text, found.line), &json_lines_options(checker)).ok());
        if let Some(mut prefix) = prefix {
            truncate_at_watermark(&mut prefix, found.watermark);
            if let Some(report) = explain(prefix, limits)? {
                return Ok(Summary::with_violation(progress, None, Some(report)));
            }
            limits.time = limits.time.map(|time| time / 2);
        }
        let mut report = None;
        if found.violation.why == ViolationKind::Alone
            && !removes_unknown_element(&found.violation)
            && let Ok(excerpt) = Input::new(self.violation_history(found)).map(|input| input.0.parsed)
        {
            report = explain(excerpt, limits)?;
        }
        Ok(Summary::with_violation(progress, Some(self.describe(found)), report))
    }

    /// Builds a history from the operations of a violation.
    fn violation_history(&self, found: &FoundViolation) -> History {
        let mut operations = violation_operations(found);
        // Position in the input orders a client's operations when their timestamps are equal.
        anachron_sorted::by_key(&mut operations, |(request, ..)| (request.call, request.mark));
        let mut history = History::default();
        let key = Key(history.keys.intern(self.keys.name(found.violation.key.0)));
        for (request, end, outcome) in &operations {
            let client = ClientId(history.clients.intern(&request.client));
            let (operation, call, end) =
                (request.operation.clone(), Timestamp(request.call), end.map(Timestamp));
            history.records.push(Record { client, key, operation, call, end, outcome: outcome.clone() });
        }
        if history.validate().is_err() {
            // Streams do not require a client's operations to be sequential, but histories do.
            for (record, (request, ..)) in history.records.iter_mut().zip(&operations) {
                record.client =
                    ClientId(history.clients.intern(&format!("{}, line {}", request.client, request.mark)));
            }
        }
        history
    }

    pub(super) fn describe(&self, found: &FoundViolation) -> Violation {
        let violation = &found.violation;
        let reason = match &violation.why {
            ViolationKind::Alone if removes_unknown_element(violation) => {
                "The operation removed an element that was already removed or never inserted.".to_owned()
            }
            ViolationKind::Alone => "These operations have no linearization.".to_owned(),
            ViolationKind::Forgotten { since } => format!(
                "The operation read a stale or garbage value: no operation wrote it since time {since}, and every earlier value had been overwritten by then."
            ),
            ViolationKind::NoOrder { from, since } => {
                let states: Vec<String> = from.iter().take(5).map(ToString::to_string).collect();
                let more = if from.len() > states.len() { ", …" } else { "" };
                format!(
                    "The operations since time {since} have no linearization from any state that the object could have been in ({} in all: {}{more}).",
                    from.len(),
                    states.join(", ")
                )
            }
        };
        let operations = violation_operations(found);
        let listed = operations[operations.len().saturating_sub(MAX_LISTED)..].iter().map(
            |(request, end, outcome)| {
                (
                    if request.mark == violation.at { "> " } else { "  " },
                    format_operation(request, *end, outcome),
                )
            },
        );
        Violation {
            key: self.keys.name(violation.key.0).to_owned(),
            line: violation.at,
            lines: violation.window.iter().map(|operation| operation.mark).collect(),
            found_after: found.line,
            reason: format!(
                "{}, line {}. {reason}",
                self.object_name(violation.key),
                thousands(violation.at)
            ),
            operations: listed.collect(),
        }
    }

    pub(super) fn object_name(&self, key: Key) -> String {
        let name = self.keys.name(key.0);
        if name.is_empty() { "the object".to_owned() } else { format!("{name:?}") }
    }

    pub(super) fn undecided_objects(&self) -> Vec<String> {
        let listed = self.undecided.iter().take(MAX_LISTED);
        let unlisted = (self.undecided.len() > MAX_LISTED).then(|| {
            format!(
                "{} objects are undecided; only the first {MAX_LISTED} are listed",
                thousands(self.undecided.len() as u64)
            )
        });
        let skipped = self.keys.skipped.as_ref().map(|skipped| {
            format!("{}; skipped {}", self.describe_skipped(skipped), count(skipped.operations, "operation"))
        });
        listed
            .map(|(&key, &reason)| {
                format!("{} is undecided: {}", self.object_name(key), self.describe_undecided(reason))
            })
            .chain(unlisted)
            .chain(skipped)
            .collect()
    }

    pub(super) fn describe_skipped(&self, skipped: &Skipped) -> String {
        format!(
            "{:?} and all keys that are new after line {} are undecided: {}",
            skipped.first_key,
            thousands(skipped.first_line),
            self.describe_undecided(UndecidedReason::Spent(Limit::Memory))
        )
    }

    /// Explains why an object is undecided.
    pub(super) fn describe_undecided(&self, reason: UndecidedReason) -> String {
        let reached =
            |name, setting| format!("the {name} limit ({}) was reached", self.syntax.quote(setting, ""));
        match reason {
            UndecidedReason::Spent(Limit::Stopped) => reached("time", Setting::Budget),
            UndecidedReason::Spent(Limit::Memory) => reached("memory", Setting::Memory),
            UndecidedReason::Spent(limit) => format!("{limit} was reached"),
            UndecidedReason::ToldLate(line) => format!(
                "the timed-out operation in line {} may explain a violation, but the state needed to check that was discarded; check the history as a file",
                thousands(line)
            ),
        }
    }
}

/// Removes the calls and results at or after `watermark`, because unread lines might explain an apparent violation among them.
fn truncate_at_watermark(parsed: &mut Parsed, watermark: i64) {
    let has_ended = |record: &Record| record.end.is_some_and(|end| end.0 < watermark);
    let is_kept =
        |record: &Record| record.call.0 < watermark && (has_ended(record) || !record.operation.is_read());
    parsed.servers.retain(|id| is_kept(parsed.history.record(id)));
    parsed.history.records.retain(is_kept);
    for record in &mut parsed.history.records {
        // A return at or after the watermark is kept only if it reveals nothing about the state. A successful
        // acquire or release does reveal the state, and may depend on a line that has not been read.
        let is_unconditional = matches!(
            record.operation,
            Operation::Write(_)
                | Operation::Append(_)
                | Operation::Enqueue(_)
                | Operation::Push(_)
                | Operation::PushAt(..)
                | Operation::Insert(_)
                | Operation::Add(_)
                | Operation::Remove(_)
                | Operation::Increment(_)
                | Operation::Delete
                | Operation::MultiWrite(_)
        );
        if !(has_ended(record) || is_unconditional && record.outcome == Outcome::Ok(Reply::Done)) {
            (record.outcome, record.end) = (Outcome::Unknown, None);
        }
    }
}

/// Returns whether the violation consists of a single removal from a collection. Earlier operations that inserted and removed
/// the same element may have been discarded, so it is unknown whether the element ever existed.
fn removes_unknown_element(violation: &online::Violation) -> bool {
    matches!(
        &violation.window[..],
        [StreamOperation { operation: Operation::Dequeue | Operation::Pop | Operation::ExtractMin, .. }]
    )
}

fn first_lines(text: &[u8], lines: u64) -> &[u8] {
    let lengths = text.split_inclusive(|&byte| byte == b'\n').zip(0..lines).map(|(line, _)| line.len());
    &text[..lengths.sum()]
}

/// Returns the operations of a violation with their return times and outcomes, starting with the failed ones.
fn violation_operations(found: &FoundViolation) -> Vec<(&StreamOperation, Option<i64>, Outcome)> {
    let failed = found.failed.iter().map(|failed| (&failed.request, failed.end, Outcome::Failed));
    let others = found.violation.window.iter().map(|request| match &request.answer {
        Some((end, reply)) => (request, Some(*end), Outcome::Ok(reply.clone())),
        None => (request, None, Outcome::Unknown),
    });
    failed.chain(others).collect()
}

fn format_operation(request: &StreamOperation, end: Option<i64>, outcome: &Outcome) -> String {
    let StreamOperation { mark: line, operation, call, .. } = request;
    let end = end.map_or("?".to_owned(), |end| end.to_string());
    let result = match outcome {
        Outcome::Unknown => "unknown outcome".to_owned(),
        Outcome::Failed => "failed".to_owned(),
        Outcome::Ok(Reply::Done) => "done".to_owned(),
        Outcome::Ok(Reply::Value(value)) => value.to_string(),
        Outcome::Ok(Reply::Answer(answer)) => answer.to_string(),
    };
    let arguments = operation.format_arguments(Value::to_string);
    format!("line {line}: {}{arguments} from {call} to {end}: {result}", operation.name())
}
