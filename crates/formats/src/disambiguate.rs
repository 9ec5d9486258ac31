//! Interprets results whose meaning depends on the other results in the file.
//!
//! ```text
//! acquire → true, acquire → null            grants are explicit, so the second was rejected
//! acquire → 1, acquire → 0, acquire → 1     tokens never repeat, so 1 and 0 are booleans
//! dequeue → "empty"                         the queue was empty, if "empty" was never enqueued
//! ```
//!
//! A rejected acquire therefore never counts as a grant. It becomes a failed operation. Whether the lock may
//! have been held at that time is checked by [`check_rejections`].

use anachron_history::{History, Record, returns_element};
use anachron_sorted::SortedSet;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::aliases::normalize_name;
use super::naming::Naming;
use super::unmodelled::check_rejections;
use super::{Facts, Note};

/// Returns whether the meaning of this operation's result may depend on other results.
#[inline]
pub(super) fn has_ambiguous_result(operation: &Operation) -> bool {
    is_acquire(operation)
        || is_release(operation)
        || returns_element(operation)
        || is_add_or_remove(operation)
}

/// Returns whether the operation acquires a lock or permits.
pub(super) fn is_acquire(operation: &Operation) -> bool {
    matches!(operation, Operation::Acquire | Operation::AcquireAs(_) | Operation::AcquirePermits(_))
}

/// Returns whether the operation releases a lock or permits.
pub(super) fn is_release(operation: &Operation) -> bool {
    matches!(
        operation,
        Operation::Release
            | Operation::ReleaseToken(_)
            | Operation::ReleaseAs(_)
            | Operation::ReleasePermits(_)
    )
}

/// Returns the element that the operation inserts into a queue, stack, deque or priority queue.
pub(super) fn inserted_element(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Enqueue(element)
        | Operation::Push(element)
        | Operation::PushAt(_, element)
        | Operation::Insert(element) => Some(element),
        _ => None,
    }
}

fn is_add_or_remove(operation: &Operation) -> bool {
    matches!(operation, Operation::Add(_) | Operation::Remove(_))
}

/// Returns whether the result of an operation repeats its only argument.
fn is_echo(operation: &Operation, outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Ok(Reply::Value(result)) if operation.arguments() == std::slice::from_ref(result))
}

fn is_number(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Ok(Reply::Value(Value::Integer(_))))
}

/// Treats a lock operation whose result repeats its argument as successful. If other results are numbers, a
/// numeric result that equals the argument is taken to be a coincidence and is left unchanged.
fn resolve_echoes(records: &mut [Record], is_selected: fn(&Operation) -> bool) {
    let (mut has_numbers, mut has_true) = (false, false);
    for Record { operation, outcome, .. } in records.iter().filter(|record| is_selected(&record.operation)) {
        has_numbers = has_numbers || is_number(outcome) && !is_echo(operation, outcome);
        has_true |= *outcome == Outcome::Ok(Reply::Answer(true));
    }
    let success = if has_numbers || has_true { Reply::Answer(true) } else { Reply::Done };
    for Record { operation, outcome, .. } in records {
        if is_selected(operation) && is_echo(operation, outcome) && !(has_numbers && is_number(outcome)) {
            *outcome = Outcome::Ok(success.clone());
        }
    }
}

/// Interprets the ambiguous results of an entire history. With `has_tokens`, an acquire's 0 or 1 is never a boolean.
pub(super) fn disambiguate_results(
    history: &mut History,
    facts: &mut Facts,
    naming: &Naming,
    has_tokens: bool,
) -> Vec<Note> {
    let records = &mut history.records;
    let mut notes = Vec::new();
    let mut rejected = Vec::new();
    for (is_selected, has_tokens) in [is_acquire, is_release].into_iter().zip([has_tokens, false]) {
        resolve_echoes(records, is_selected);
        let mut convention = LockConvention::infer(records, is_selected);
        convention.numeric_booleans &= !has_tokens;
        facts.has_lock_booleans |= convention.numeric_booleans;
        rejected.extend(resolve_lock_results(records, is_selected, &convention));
    }
    notes.extend(facts.has_lock_booleans.then_some(Note::OneAndZero));
    notes.extend((!rejected.is_empty()).then_some(Note::Refused(rejected.len())));
    resolve_set_results(records);
    notes.extend(resolve_empty_markers(records));
    if !naming.ignores("rejections") {
        rejected.retain(|&index| is_acquire(&records[index].operation));
        facts.unchecked = facts.unchecked.take().or_else(|| check_rejections(history, &rejected));
    }
    notes
}

/// How a file encodes the results of its acquires, or of its releases.
struct LockConvention {
    /// Whether some result explicitly indicates success. If so, an acquire without a result counts as
    /// rejected.
    explicit_grants: bool,
    /// Whether the results 1 and 0 are booleans rather than fencing tokens.
    numeric_booleans: bool,
}

impl LockConvention {
    fn infer(records: &[Record], is_selected: fn(&Operation) -> bool) -> Self {
        let mut explicit_grants = false;
        // For each of the results 0 and 1, its earliest return time and its number of occurrences.
        let (mut first_return, mut counts) = ([None; 2], [0_usize; 2]);
        let (mut only_zero_and_one, mut decreases) = (true, false);
        for record in records.iter().filter(|record| is_selected(&record.operation)) {
            match &record.outcome {
                Outcome::Ok(Reply::Answer(true)) => explicit_grants = true,
                Outcome::Ok(Reply::Value(Value::Literal(_))) => {
                    (explicit_grants, only_zero_and_one) = (true, false);
                }
                Outcome::Ok(Reply::Value(Value::Integer(number))) => {
                    explicit_grants = true;
                    let Some(number) = usize::try_from(*number).ok().filter(|number| *number < 2) else {
                        only_zero_and_one = false;
                        continue;
                    };
                    counts[number] += 1;
                    let end = record.returned();
                    first_return[number] =
                        if first_return[number].is_none() { end } else { first_return[number].min(end) };
                    decreases |=
                        number == 0 && first_return[1].is_some_and(|returned| returned < record.call);
                }
                _ => {}
            }
        }
        let repeats = counts.iter().any(|count| *count > 1);
        Self {
            explicit_grants,
            numeric_booleans: only_zero_and_one && counts[1] > 0 && (repeats || decreases),
        }
    }
}

/// Normalizes the results of lock operations: rejected ones become failures, and granted ones become
/// [`Reply::Done`] unless they return a token. Returns the indices of the rejected operations.
fn resolve_lock_results(
    records: &mut [Record],
    is_selected: fn(&Operation) -> bool,
    convention: &LockConvention,
) -> Vec<usize> {
    let mut rejected = Vec::new();
    for (index, record) in records.iter_mut().enumerate().filter(|(_, record)| is_selected(&record.operation))
    {
        let Outcome::Ok(reply) = &record.outcome else { continue };
        let is_granted = match reply {
            Reply::Answer(granted) => *granted,
            Reply::Done => !(convention.explicit_grants && is_acquire(&record.operation)),
            Reply::Value(number) if convention.numeric_booleans => *number == Value::Integer(1),
            Reply::Value(_) if is_acquire(&record.operation) => continue,
            Reply::Value(_) => true,
        };
        rejected.extend((!is_granted).then_some(index));
        record.outcome = if is_granted { Outcome::Ok(Reply::Done) } else { Outcome::Failed };
    }
    rejected
}

/// Interprets the results 1 and 0 of `add` and `remove` as booleans, unless the object is a counter. The
/// object is taken to be a counter if a read returns a number, or if an `add` or `remove` returns any other
/// number.
fn resolve_set_results(records: &mut [Record]) {
    let reads_number = |record: &Record| {
        record.operation == Operation::Read
            && matches!(record.outcome, Outcome::Ok(Reply::Value(Value::Integer(_))))
    };
    if records.iter().any(reads_number) {
        return;
    }
    let number = |record: &Record| match &record.outcome {
        Outcome::Ok(Reply::Value(Value::Integer(number))) if is_add_or_remove(&record.operation) => {
            Some(*number)
        }
        _ => None,
    };
    if records.iter().filter_map(number).all(|number| number == 0 || number == 1) {
        for record in records {
            if let Some(number) = number(record) {
                record.outcome = Outcome::Ok(Reply::Answer(number == 1));
            }
        }
    }
}

/// Results that may denote an empty collection, in the form that [`normalize_name`] returns.
const EMPTY_MARKERS: [&str; 9] =
    ["empty", "none", "nil", "null", "nothing", "exhausted", "isempty", "queueempty", "nosuchelement"];

fn is_empty_marker(value: &Value) -> bool {
    match value {
        Value::Text(text) if text.is_empty() => true,
        Value::Text(text) | Value::Literal(text) => {
            EMPTY_MARKERS.contains(&&*normalize_name(text.trim_start_matches(':')))
        }
        Value::Integer(number) => *number == -1,
        Value::Null | Value::List(_) => false,
    }
}

/// Replaces each returned empty marker with `null`, unless some operation has that value as an argument.
fn resolve_empty_markers(records: &mut [Record]) -> Option<Note> {
    let returned_marker = |record: &Record| match &record.outcome {
        Outcome::Ok(Reply::Value(element))
            if returns_element(&record.operation) && is_empty_marker(element) =>
        {
            Some(element.clone())
        }
        _ => None,
    };
    let mut markers: SortedSet<Value> = records.iter().filter_map(returned_marker).collect();
    if markers.is_empty() {
        return None;
    }
    for record in records.iter() {
        for element in record.operation.arguments() {
            markers.remove(&element);
        }
    }
    for record in records {
        if returned_marker(record).is_some_and(|marker| markers.contains(&marker)) {
            record.outcome = Outcome::Ok(Reply::Value(Value::Null));
        }
    }
    markers.first().map(|marker| Note::Empty(marker.to_string()))
}

/// Interprets the results of a stream one at a time, based only on earlier results.
#[derive(Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct StreamDisambiguator {
    /// Whether the numbers that acquires return are known to be fencing tokens.
    pub(super) requires_tokens: bool,
    /// Whether an acquire that returned nothing, or repeated its argument, was interpreted as a grant before
    /// any explicit grant.
    has_implicit_grants: bool,
    /// Whether an acquire explicitly indicated success. An acquire without a result is then a rejection.
    has_explicit_grants: bool,
    /// Whether an acquire has returned a number other than its argument.
    has_tokens: bool,
    /// Whether an acquire has returned 0, and whether one has returned 1.
    seen_tokens: [bool; 2],
    /// Empty markers that were inserted as ordinary elements.
    inserted_markers: SortedSet<Value>,
    /// The values that have been read as "empty".
    empty_markers: SortedSet<Value>,
}

impl StreamDisambiguator {
    /// Returns the interpreted outcome of an operation whose line starts at `at`.
    ///
    /// # Errors
    /// If the result contradicts the interpretation of an earlier one.
    pub(super) fn resolve(
        &mut self,
        operation: &Operation,
        outcome: Outcome,
        at: usize,
    ) -> ParseResult<Outcome> {
        if returns_element(operation) {
            return Ok(match outcome {
                Outcome::Ok(Reply::Value(marker))
                    if is_empty_marker(&marker) && !self.inserted_markers.contains(&marker) =>
                {
                    self.empty_markers.insert(marker);
                    Outcome::Ok(Reply::Value(Value::Null))
                }
                outcome => outcome,
            });
        }
        if !has_ambiguous_result(operation) {
            if let Some(element) = inserted_element(operation).filter(|element| is_empty_marker(element)) {
                if self.empty_markers.contains(element) {
                    let expected = "an element that was not already interpreted as \"empty\"";
                    return Err(RawError::expected(at, expected).found(element.to_string()).needs_file());
                }
                self.inserted_markers.insert(element.clone());
            }
            return Ok(outcome);
        }
        let acquires = is_acquire(operation);
        if acquires && is_echo(operation, &outcome) && !(self.has_tokens && is_number(&outcome)) {
            self.has_implicit_grants |= !self.has_explicit_grants;
            return Ok(Outcome::Ok(Reply::Done));
        }
        Ok(match outcome {
            Outcome::Ok(Reply::Value(Value::Integer(number @ 0..=1))) if is_add_or_remove(operation) => {
                Outcome::Ok(Reply::Answer(number == 1))
            }
            Outcome::Ok(Reply::Answer(true)) if acquires => {
                self.record_explicit_grant(at)?;
                Outcome::Ok(Reply::Done)
            }
            Outcome::Ok(Reply::Value(Value::Integer(number))) if acquires => {
                self.record_explicit_grant(at)?;
                self.has_tokens = true;
                if !self.requires_tokens
                    && let Some(seen) =
                        usize::try_from(number).ok().and_then(|number| self.seen_tokens.get_mut(number))
                    && (std::mem::replace(seen, true) || number == 0 && self.seen_tokens[1])
                {
                    return Err(RawError::expected(at, "a fencing token greater than the earlier ones")
                        .note("if 1 means success and 0 means failure, pass `--names ok=1,fail=0`"));
                }
                outcome
            }
            Outcome::Ok(Reply::Value(_)) if acquires => {
                self.record_explicit_grant(at)?;
                outcome
            }
            Outcome::Ok(Reply::Done) if acquires => {
                self.has_implicit_grants |= !self.has_explicit_grants;
                if self.has_explicit_grants { Outcome::Failed } else { outcome }
            }
            Outcome::Ok(Reply::Answer(false)) if !is_add_or_remove(operation) => Outcome::Failed,
            Outcome::Ok(_) if is_release(operation) => Outcome::Ok(Reply::Done),
            outcome => outcome,
        })
    }

    fn record_explicit_grant(&mut self, at: usize) -> ParseResult<()> {
        self.has_explicit_grants = true;
        if self.has_implicit_grants {
            return Err(RawError::expected(at, "a result on every granted acquire or on none").needs_file());
        }
        Ok(())
    }
}
