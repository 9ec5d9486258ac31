//! Settles answers whose meaning the other answers of the file tell.
//!
//! ```text
//! acquire → true, acquire → null            the second was refused: a grant says so
//! acquire → 1, acquire → 0, acquire → 1     1 is yes, 0 is no: no lock gives a token twice
//! dequeue → "empty", and it was never put in     there was nothing
//! ```
//!
//! So a refused acquire never counts as a grant. It is an operation that did not happen: whether the lock was held then is not
//! judged, and a note says so.

use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::Note;
use super::error::{Fault, Read};
use super::lookalikes::simplified;
use crate::{History, Record};

/// True if the meaning of this operation's answers may hang on others.
#[inline]
pub(super) fn hangs_on_others(operation: &Operation) -> bool {
    takes_lock(operation) || gives_back(operation) || takes_element(operation) || counts_or_adds(operation)
}

/// True if the operation takes a lock or permits.
pub(super) fn takes_lock(operation: &Operation) -> bool {
    matches!(operation, Operation::Acquire | Operation::AcquireAs(_) | Operation::AcquirePermits(_))
}

/// True if the operation gives a lock or permits back.
pub(super) fn gives_back(operation: &Operation) -> bool {
    matches!(
        operation,
        Operation::Release
            | Operation::ReleaseToken(_)
            | Operation::ReleaseAs(_)
            | Operation::ReleasePermits(_)
    )
}

fn takes_element(operation: &Operation) -> bool {
    matches!(
        operation,
        Operation::Dequeue
            | Operation::Pop
            | Operation::ExtractMin
            | Operation::Peek
            | Operation::PopAt(_)
            | Operation::PeekAt(_)
    )
}

fn counts_or_adds(operation: &Operation) -> bool {
    matches!(operation, Operation::Add(_) | Operation::Remove(_))
}

/// Settles the answers of a whole history.
pub(super) fn settle(history: &mut History) -> Vec<Note> {
    let records = &mut history.records;
    let mut notes = Vec::new();
    let (mut refused, mut has_numbers) = (0, false);
    for wanted in [takes_lock, gives_back] {
        let answers = Numbers::of(records, wanted);
        has_numbers |= answers.are_yes_and_no;
        refused += settle_locks(records, wanted, &answers);
    }
    notes.extend(has_numbers.then_some(Note::OneAndZero));
    notes.extend((refused > 0).then_some(Note::Refused(refused)));
    settle_additions(records);
    notes.extend(settle_empty(records));
    notes
}

/// What the answers of operations of one kind have in common.
struct Numbers {
    /// Some answer says that the lock was granted, so one that says nothing says that it was not.
    tells: bool,
    /// The numbers are no tokens.
    are_yes_and_no: bool,
}

impl Numbers {
    fn of(records: &[Record], wanted: fn(&Operation) -> bool) -> Self {
        let mut tells = false;
        // When the first answer of each number came, and how often there was one.
        let (mut first, mut times) = ([None; 2], [0_usize; 2]);
        let (mut is_small, mut falls) = (true, false);
        for record in records.iter().filter(|record| wanted(&record.operation)) {
            match &record.outcome {
                Outcome::Ok(Reply::Answer(true)) => tells = true,
                Outcome::Ok(Reply::Value(Value::Integer(number))) => {
                    tells = true;
                    let Some(number) = usize::try_from(*number).ok().filter(|number| *number < 2) else {
                        is_small = false;
                        continue;
                    };
                    times[number] += 1;
                    let end = record.returned();
                    first[number] = if first[number].is_none() { end } else { first[number].min(end) };
                    falls |= number == 0 && first[1].is_some_and(|one| one < record.call);
                }
                _ => {}
            }
        }
        let repeats = times.iter().any(|times| *times > 1);
        Self { tells, are_yes_and_no: is_small && times[1] > 0 && (repeats || falls) }
    }
}

/// Turns refusals into operations that did not happen, and says how many there were.
fn settle_locks(records: &mut [Record], wanted: fn(&Operation) -> bool, answers: &Numbers) -> usize {
    let mut refused = 0;
    for record in records.iter_mut().filter(|record| wanted(&record.operation)) {
        let Outcome::Ok(reply) = &record.outcome else { continue };
        let is_granted = match reply {
            Reply::Answer(granted) => *granted,
            Reply::Done => !(answers.tells && takes_lock(&record.operation)),
            Reply::Value(number) if answers.are_yes_and_no => *number == Value::Integer(1),
            Reply::Value(_) if takes_lock(&record.operation) => continue,
            Reply::Value(_) => true,
        };
        refused += usize::from(!is_granted);
        record.outcome = if is_granted { Outcome::Ok(Reply::Done) } else { Outcome::Failed };
    }
    refused
}

/// Sets say 1 where an element was new or was there, and 0 where not. A counter's answers go further, or it is read as a number.
fn settle_additions(records: &mut [Record]) {
    let is_number = |record: &Record| {
        record.operation == Operation::Read
            && matches!(record.outcome, Outcome::Ok(Reply::Value(Value::Integer(_))))
    };
    if records.iter().any(is_number) {
        return;
    }
    let number = |record: &Record| match &record.outcome {
        Outcome::Ok(Reply::Value(Value::Integer(number))) if counts_or_adds(&record.operation) => {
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

/// Words for an empty collection, as [`simplified`] leaves them.
const EMPTY: [&str; 9] =
    ["empty", "none", "nil", "null", "nothing", "exhausted", "isempty", "queueempty", "nosuchelement"];

fn is_word_for_empty(value: &Value) -> bool {
    match value {
        Value::Text(text) if text.is_empty() => true,
        Value::Text(text) | Value::Literal(text) => {
            EMPTY.contains(&&*simplified(text.trim_start_matches(':')))
        }
        Value::Integer(number) => *number == -1,
        Value::Null | Value::List(_) => false,
    }
}

/// Takes a word that nothing put in for the answer that there was nothing.
fn settle_empty(records: &mut [Record]) -> Option<Note> {
    let taken = |record: &Record| match &record.outcome {
        Outcome::Ok(Reply::Value(element))
            if takes_element(&record.operation) && is_word_for_empty(element) =>
        {
            Some(element.clone())
        }
        _ => None,
    };
    let mut words: SortedSet<Value> = records.iter().filter_map(taken).collect();
    if words.is_empty() {
        return None;
    }
    for record in records.iter() {
        for element in record.operation.arguments() {
            words.remove(&element);
        }
    }
    for record in records {
        if taken(record).is_some_and(|word| words.contains(&word)) {
            record.outcome = Outcome::Ok(Reply::Value(Value::Null));
        }
    }
    words.first().map(|word| Note::Empty(word.to_string()))
}

/// Settles the answers of a stream one by one, as far as those before tell.
#[derive(Default, Debug)]
pub(super) struct Settling {
    /// Some acquire answered nothing, so that is a grant.
    has_silent_grants: bool,
    /// Some acquire said that it was granted, so one that says nothing was refused.
    tells_grants: bool,
    /// Acquires that answered 0 and 1.
    tokens: [bool; 2],
    /// Words for an empty collection that were put in.
    put: SortedSet<Value>,
}

impl Settling {
    /// The outcome of an operation whose line starts at `at`.
    ///
    /// # Errors
    /// If an answer can't mean what one before it was taken for.
    pub(super) fn settled(&mut self, operation: &Operation, outcome: Outcome, at: usize) -> Read<Outcome> {
        if takes_element(operation) {
            return Ok(match outcome {
                Outcome::Ok(Reply::Value(word)) if is_word_for_empty(&word) && !self.put.contains(&word) => {
                    Outcome::Ok(Reply::Value(Value::Null))
                }
                outcome => outcome,
            });
        }
        if !hangs_on_others(operation) {
            if let Operation::Enqueue(element) | Operation::Push(element) | Operation::Insert(element) =
                operation
                && is_word_for_empty(element)
            {
                self.put.insert(element.clone());
            }
            return Ok(outcome);
        }
        let takes = takes_lock(operation);
        Ok(match outcome {
            Outcome::Ok(Reply::Value(Value::Integer(number @ 0..=1))) if counts_or_adds(operation) => {
                Outcome::Ok(Reply::Answer(number == 1))
            }
            Outcome::Ok(Reply::Answer(true)) if takes => {
                self.tells_grants(at)?;
                Outcome::Ok(Reply::Done)
            }
            Outcome::Ok(Reply::Value(Value::Integer(number))) if takes => {
                self.tells_grants(at)?;
                if let Some(seen) =
                    usize::try_from(number).ok().and_then(|number| self.tokens.get_mut(number))
                    && (std::mem::replace(seen, true) || number == 0 && self.tokens[1])
                {
                    return Err(Fault::expected(at, "a fencing token greater than the earlier ones")
                        .note("if 1 means success and 0 means failure, pass `--names ok=1,fail=0`"));
                }
                outcome
            }
            Outcome::Ok(Reply::Done) if takes => {
                self.has_silent_grants |= !self.tells_grants;
                if self.tells_grants { Outcome::Failed } else { outcome }
            }
            Outcome::Ok(Reply::Answer(false)) if !counts_or_adds(operation) => Outcome::Failed,
            Outcome::Ok(_) if gives_back(operation) => Outcome::Ok(Reply::Done),
            outcome => outcome,
        })
    }

    fn tells_grants(&mut self, at: usize) -> Read<()> {
        self.tells_grants = true;
        if self.has_silent_grants {
            return Err(Fault::expected(at, "an acquire without a result, like an earlier one")
                .note("this cannot be checked as a stream; save the history to a file and check the file"));
        }
        Ok(())
    }
}
