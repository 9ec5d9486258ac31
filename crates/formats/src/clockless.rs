//! Histories without a clock, which record only the order of each client's operations.
//!
//! Every record of such a history has `call = end = 0`, and each client's records are in session order. No
//! operation precedes another in real time, and the transaction checker takes session order from the position
//! of the records.
//!
//! For any other model, equal timestamps mean that all operations are concurrent, so nearly every history
//! would pass. Reads, writes and appends therefore become single-step transactions, and other operations are
//! rejected.

use std::collections::BTreeSet;
use std::sync::Arc;

use anachron_history::{History, Record, TimeUnit, Timestamp};
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Step, Value};

use super::{Clock, Notation, Note, Reading};

const NO_TIME: Timestamp = Timestamp(0);

/// The register name for operations that have no key.
const UNNAMED: &str = "register";

/// Accumulates the steps of a transaction and what they read. Its buffers are reused for the next transaction.
#[derive(Default)]
pub(super) struct TransactionBuilder {
    steps: Vec<Step>,
    results: Vec<Value>,
}

impl TransactionBuilder {
    /// Creates a builder that holds the steps of a committed transaction, so that more can be added.
    pub(super) fn resume(record: &Record) -> Self {
        match (&record.operation, &record.outcome) {
            (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) => {
                Self { steps: steps.to_vec(), results: results.to_vec() }
            }
            _ => Self::default(),
        }
    }

    /// Adds a write of `value`, or a read that returned it.
    #[inline]
    pub(super) fn push(&mut self, is_write: bool, register: Arc<str>, value: Value) {
        if is_write {
            self.steps.push(Step::Write(register, value));
            self.results.push(Value::Null);
        } else {
            self.steps.push(Step::Read(register));
            self.results.push(value);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Returns the transaction's record and clears the builder.
    #[inline]
    pub(super) fn finish(&mut self, client: ClientId, is_committed: bool) -> Record {
        let results = self.results.drain(..);
        let outcome =
            if is_committed { Outcome::Ok(Reply::Value(results.collect())) } else { Outcome::Failed };
        let operation = Operation::Transaction(self.steps.drain(..).collect());
        Record { client, key: Key(0), operation, call: NO_TIME, end: Some(NO_TIME), outcome }
    }
}

/// Wraps a history whose records come from a [`TransactionBuilder`], and adds a note that it has no clock.
pub(super) fn from_sessions(
    mut history: History,
    notation: Notation,
    notes: Vec<Note>,
    initial_hint: Option<Value>,
) -> Reading {
    history.keys.intern("");
    let notes = notes.into_iter().chain([Note::NoClock]).collect();
    let mut reading = Reading::new(history, notes, initial_hint);
    reading.parsed.facts.notation = notation;
    reading.parsed.facts.clock = Clock::Sessions;
    reading
}

/// Returns whether every timestamp is 0 although some client has several operations, as when a converter
/// fills in missing times.
pub(super) fn has_only_zero_times(history: &History) -> bool {
    history.records.len() > history.clients.len()
        && history
            .records
            .iter()
            .all(|record| record.call == NO_TIME && record.end.unwrap_or(NO_TIME) == NO_TIME)
}

/// Sets all timestamps to 0.
pub(super) fn erase_times(history: &mut History) {
    history.time_unit = TimeUnit::Unstated;
    for record in &mut history.records {
        (record.call, record.end) = (NO_TIME, Some(NO_TIME));
    }
}

/// Rewrites reads, writes and appends as single-step transactions. `offsets` holds the position of each
/// record in the file, and `missing` describes the missing timestamps for error messages. Returns a note
/// about the rewrite, or `None` if all operations were already transactions.
///
/// # Errors
/// If an operation cannot be checked without real time.
pub(super) fn make_transactional(
    history: &mut History,
    offsets: &[usize],
    missing: &str,
) -> ParseResult<Option<Note>> {
    let is_transaction = |record: &Record| matches!(record.operation, Operation::Transaction(_));
    if history.records.iter().all(is_transaction) {
        return Ok(None);
    }
    let reject = |index: usize, reason: &str| {
        RawError::expected(offsets[index], missing)
            .found("none in the file")
            .note(format!("without timestamps, {reason}"))
    };
    let mut transactions = history.records.iter().enumerate().filter(|(_, record)| is_transaction(record));
    if let Some((_, first)) = transactions.next()
        && let Some((index, _)) = transactions.find(|(_, record)| record.key != first.key)
    {
        return Err(reject(index, "transactions on several objects cannot be mixed with other operations"));
    }
    let has_only_registers = history
        .records
        .iter()
        .all(|record| matches!(record.operation, Operation::Read | Operation::Write(_)));
    for (index, record) in history.records.iter_mut().enumerate() {
        if matches!(
            (&record.operation, &record.outcome),
            (Operation::Append(_), Outcome::Ok(Reply::Value(_)))
        ) {
            return Err(reject(index, "the position that an append returns cannot be checked"));
        }
        let register = Some(history.keys.name(record.key.0)).filter(|name| !name.is_empty());
        if !is_transaction(record) && !record.make_transaction(register.unwrap_or(UNNAMED)) {
            return Err(reject(index, "only transactions, reads, writes and appends can be checked"));
        }
        record.key = Key(0);
    }
    history.keys = std::iter::once("").collect();
    match first_unsupported(&history.records, has_only_registers) {
        Some((index, reason)) => Err(reject(index, reason)),
        None => Ok(Some(Note::SingleStepTransactions)),
    }
}

/// Finds a record that writes null or a forbidden duplicate value, or whose read result does not match how the key is
/// written (as a register or as a list). Returns its index and the reason.
fn first_unsupported(records: &[Record], allows_duplicates: bool) -> Option<(usize, &'static str)> {
    let mut written: BTreeSet<(&str, &Value)> = BTreeSet::new();
    let mut lists: BTreeSet<&str> = BTreeSet::new();
    for (index, record) in records.iter().enumerate() {
        let Operation::Transaction(steps) = &record.operation else { continue };
        for step in steps.iter() {
            let (Step::Write(register, value) | Step::Append(register, value)) = step else { continue };
            if matches!(step, Step::Append(..)) {
                lists.insert(register);
            }
            if record.outcome != Outcome::Failed
                && (*value == Value::Null || !allows_duplicates && !written.insert((register, value)))
            {
                let rule = if allows_duplicates {
                    "every write must have a value other than null"
                } else {
                    "every write to a key must have a distinct value other than null"
                };
                return Some((index, rule));
            }
        }
    }
    records.iter().enumerate().find_map(|(index, record)| {
        let is_unsupported = |(register, value): (&Arc<str>, &Value)| match value {
            Value::Null => false,
            value if lists.contains(&**register) => !matches!(value, Value::List(_)),
            value => matches!(value, Value::List(_)) && !written.contains(&(&**register, value)),
        };
        reads(record)
            .any(is_unsupported)
            .then_some((index, "a key must be used only as a register or a list, not a set or a string"))
    })
}

/// Returns the register and the result of each read of a committed transaction.
pub(super) fn reads(record: &Record) -> impl Iterator<Item = (&Arc<str>, &Value)> {
    let (steps, results): (&[Step], &[Value]) = match (&record.operation, &record.outcome) {
        (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) => (steps, results),
        _ => (&[], &[]),
    };
    let reads = steps.iter().zip(results).filter(|(step, _)| matches!(step, Step::Read(_)));
    reads.map(|(step, value)| (step.register(), value))
}
