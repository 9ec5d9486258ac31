//! Verifies that a string lost part of its value although nothing overwrote it.
//!
//! ```text
//! append "b" ├──┤    r→"ac" ├──┤      the read lacks an acknowledged append
//! r→"ab" ├──┤        r→"ac" ├──┤      the second read does not extend the first
//! ```
//!
//! Two operations therefore suffice, however many appends built the string.
//!
//! # Proof
//!
//! Every update other than an append returned before both operations were called, or was called after both had
//! returned. So only appends lie between the two in a linearization, and the string after the earlier one is a
//! prefix of the string at the later one. The results rule that out in each order that real time allows.

use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, OperationForm, unobserved};
use crate::{CheckOptions, Model};

/// Returns the string that a read returned. An absent key counts as empty.
fn read_text(record: &Record) -> Option<&str> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(Value::Text(text)))) => Some(text),
        (Operation::Read, Outcome::Ok(Reply::Value(Value::Null))) => Some(""),
        _ => None,
    }
}

/// Returns whether `second` cannot follow `first` with only appends in between.
fn cannot_follow(first: &Record, second: &Record) -> bool {
    second.precedes(first)
        || read_text(second).is_some_and(|text| match &first.operation {
            Operation::Append(Value::Text(suffix)) => {
                first.outcome == Outcome::Ok(Reply::Done) && !text.contains(&**suffix)
            }
            _ => read_text(first).is_some_and(|earlier| !text.starts_with(earlier)),
        })
}

/// Returns whether two successful operations contradict each other unless the string was overwritten.
pub(crate) fn need_overwrite(a: &Record, b: &Record) -> bool {
    cannot_follow(a, b) && cannot_follow(b, a)
}

/// Returns whether the counterexample is two operations that need an overwrite, and the history has none.
pub(crate) fn is_violation(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> bool {
    let [a, b] = operations else { return false };
    if options.model != Model::KeyValue || [a, b].iter().any(|entry| entry.kept != OperationForm::AsItWas) {
        return false;
    }
    let (a, b) = (object.record(a.id), object.record(b.id));
    let may_overwrite = |record: &Record| {
        let is_outside = record.precedes(a) && record.precedes(b) || a.precedes(record) && b.precedes(record);
        !is_outside && unobserved::may_mutate(record) && !matches!(record.operation, Operation::Append(_))
    };
    need_overwrite(a, b) && !object.iter().any(|(_, record)| may_overwrite(record))
}
