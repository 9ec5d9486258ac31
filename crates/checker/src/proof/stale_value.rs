//! Verifies that a register returned a value that had been replaced and could not have been restored.
//!
//! ```text
//! r→2 ├──┤
//! r→1        ├──┤      not linearizable, if every write of 1 had returned before r→2 was called
//! ```
//!
//! Two operations therefore suffice, however long ago the value was written.
//!
//! # Proof
//!
//! The first operation returned before the second was called, so it precedes the second in every
//! linearization. After it, the register does not hold the value, so some operation between the two must
//! write the value. That operation cannot have returned before the first was called, or have been called
//! after the second returned. The history contains no such operation.

use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, OperationForm};
use crate::{CheckOptions, Model};

static NULL: Value = Value::Null;

/// Returns the value that an operation observed, if its result determines it.
fn value_before(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(seen))) => Some(seen),
        (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(true))) => Some(expected),
        _ => None,
    }
}

/// Returns the register's value after the operation takes effect, if the operation determines it. For a read,
/// this is the observed value.
fn value_after(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (Operation::CompareAndSet { .. }, Outcome::Ok(Reply::Answer(false))) => None,
        (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _) => Some(value),
        (Operation::Delete, _) => Some(&NULL),
        _ => value_before(record),
    }
}

/// Returns whether the counterexample is two operations, of which the second observed a value that the
/// register no longer held after the first.
pub(super) fn is_violation(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> bool {
    let [a, b] = operations else { return false };
    let is_register = matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue);
    if !is_register || [a, b].iter().any(|entry| entry.kept != OperationForm::AsItWas) {
        return false;
    }
    let (a, b) = (object.record(a.id), object.record(b.id));
    let [first, second] = if a.precedes(b) { [a, b] } else { [b, a] };
    let (Some(current), Some(value)) = (value_after(first), value_before(second)) else { return false };
    let may_restore = |record: &Record| {
        let in_between = !record.precedes(first) && !second.precedes(record);
        let is_mutator = !record.operation.is_read() && record.outcome != Outcome::Failed;
        let may_produce = match &record.operation {
            Operation::Append(_) => true,
            _ => value_after(record) == Some(value),
        };
        in_between && is_mutator && may_produce && !std::ptr::eq(record, second)
    };
    first.precedes(second) && current != value && !object.iter().any(|(_, record)| may_restore(record))
}
