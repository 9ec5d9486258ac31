//! Classifies recorded operations, for the code that finds and explains violations.

use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

/// Returns the element that `operation` tries to insert into a collection.
pub(crate) fn element_to_insert(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Enqueue(element)
        | Operation::Push(element)
        | Operation::PushAt(_, element)
        | Operation::Insert(element)
        | Operation::Add(element)
        | Operation::Append(element) => Some(element),
        _ => None,
    }
}

/// Returns whether `operation` removes whichever element comes next, and returns it.
pub(crate) fn removes_next(operation: &Operation) -> bool {
    matches!(operation, Operation::Dequeue | Operation::Pop | Operation::ExtractMin | Operation::PopAt(_))
}

/// Returns the element that an operation inserts, removes or tests for membership. Returns `None` for peeks.
pub(crate) fn element_of(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (Operation::Remove(element) | Operation::Contains(element), _) => Some(element),
        (operation, Outcome::Ok(Reply::Value(element))) if removes_next(operation) => {
            (*element != Value::Null).then_some(element)
        }
        (operation, _) => element_to_insert(operation),
    }
}

/// Returns the reply of a successful operation.
pub(crate) fn reply_of(record: &Record) -> Option<&Reply> {
    if let Outcome::Ok(reply) = &record.outcome { Some(reply) } else { None }
}

/// Returns the value that an operation returned.
pub(crate) fn result_of(record: &Record) -> Option<&Value> {
    if let Outcome::Ok(Reply::Value(value)) = &record.outcome { Some(value) } else { None }
}

/// Returns the fencing token that a successful operation was granted or released, and whether it is a release.
/// The operations on a lock must take effect in the order of these pairs.
pub(crate) fn token(record: &Record) -> Option<(i64, bool)> {
    match (&record.operation, &record.outcome) {
        (Operation::Acquire, Outcome::Ok(Reply::Value(Value::Integer(token)))) => Some((*token, false)),
        (Operation::ReleaseToken(token), Outcome::Ok(_)) => Some((*token, true)),
        _ => None,
    }
}
