//! Reads a zero that nothing writes as "no value".
//!
//! ```text
//! get → ""    put a    get → a    delete    get → ""
//! ```
//!
//! A Go program gets `""` or 0 for a missing key. Taken as a stored value, that would be a garbage read, which would also hide
//! any real violation. The operations are changed in place, so that a large file need not be read again.

use anachron_history::{Record, returns_element};
use anachron_vocabulary::command::Returns;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::guesses::is_zero;
use super::updates::replace_with_null;
use super::{Note, Parsed};

pub(super) fn is_lookup(operation: &Operation) -> bool {
    matches!(operation, Operation::Read) || returns_element(operation)
}

/// Returns the value that a read or a removal returned.
pub(super) fn lookup_result(record: &Record) -> Option<&Value> {
    let Outcome::Ok(Reply::Value(value)) = &record.outcome else { return None };
    is_lookup(&record.operation).then_some(value)
}

/// Returns whether an operation found nothing, and said so with `null` or with a field such as `found`.
pub(super) fn is_explicit_miss(record: &Record) -> bool {
    matches!(lookup_result(record), Some(Value::Null))
}

pub(super) fn stores_zero(operation: &Operation) -> bool {
    stores(operation, is_zero)
}

/// Returns whether an operation stores a value that `matches`.
fn stores(operation: &Operation, matches: fn(&Value) -> bool) -> bool {
    match operation {
        Operation::Read => false,
        Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => matches(value),
        _ if let Some(command) = operation.as_command() => stores(&command.base, matches),
        _ => operation.arguments().iter().any(matches),
    }
}

fn is_empty_text(value: &Value) -> bool {
    matches!(value, Value::Text(text) if text.is_empty())
}

/// Returns whether an operation makes 0 or `""` a possible result, as a stored value or as a count.
pub(super) fn explains_zero(operation: &Operation) -> bool {
    match operation.as_command() {
        Some(command) => {
            matches!(command.returns, Returns::Size | Returns::FirstIndex | Returns::LastIndex)
                || explains_zero(&command.base)
        }
        None => matches!(operation, Operation::Increment(_) | Operation::Add(_)) || stores_zero(operation),
    }
}

/// Reads the zero that lookups returned as "no value", unless the file gives it another meaning or has another way to say that.
pub(super) fn read_zero_as_absent(parsed: &mut Parsed) {
    let Parsed { history, initial_hint: initial_hint @ None, notes, .. } = parsed else { return };
    let records = &history.records;
    if records.iter().any(is_explicit_miss) {
        return;
    }

    // Neither a stored 0 nor a count can be read as `""`.
    let is_any_explained = records.iter().any(|record| explains_zero(&record.operation));
    let is_text_explained = records.iter().any(|record| stores(&record.operation, is_empty_text));
    let is_unexplained = |value: &&Value| {
        if is_empty_text(value) { !is_text_explained } else { is_zero(value) && !is_any_explained }
    };
    let Some(zero) = records.iter().filter_map(lookup_result).find(is_unexplained).cloned() else { return };

    // An initial `""` would not suit the keys that hold numbers.
    let keeps_values = !is_any_explained
        && records.iter().all(|record| {
            matches!(
                record.operation,
                Operation::Read
                    | Operation::Write(_)
                    | Operation::Append(_)
                    | Operation::CompareAndSet { .. }
            )
        });

    // If a key has no value only at the start, the results can stay as they were recorded.
    if keeps_values {
        *initial_hint = Some(zero);
        return;
    }
    replace_with_null(&mut history.records, &zero);
    notes.push(Note::ZeroIsAbsent(zero));
}
