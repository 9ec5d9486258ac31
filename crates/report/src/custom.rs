//! Operations of custom specifications, which a report knows only by their labels.
//!
//! ```
//! use anachron_report::custom;
//!
//! let operation = custom::operation("Withdraw(80)", false);
//! assert_eq!(custom::label(&operation).unwrap().to_string(), "Withdraw(80)");
//! ```
//!
//! [`Operation`] is a closed set, so a custom operation is encoded as a built-in one whose argument is a list
//! of an empty literal and the label. No history file can express an empty literal. Such operations are for
//! display only and must not be checked against a built-in model.

use anachron_vocabulary::{Operation, Value};

/// Returns an operation that is displayed as `label`.
pub fn operation(label: &str, is_read: bool) -> Operation {
    let tagged = Value::from_iter([Value::Literal("".into()), Value::Literal(label.into())]);
    if is_read { Operation::Contains(tagged) } else { Operation::Write(tagged) }
}

/// Returns the label of a custom operation, or `None` for a built-in operation.
pub fn label(operation: &Operation) -> Option<&Value> {
    let (Operation::Contains(Value::List(tagged))
    | Operation::Write(Value::List(tagged))
    | Operation::Resign(Value::List(tagged))) = operation
    else {
        return None;
    };
    match &**tagged {
        [Value::Literal(tag), label, ..] if tag.is_empty() => Some(label),
        _ => None,
    }
}
