//! Operations that no built-in model describes, which a report knows only by their labels.

use std::sync::Arc;

use anachron_vocabulary::{Operation, Value};

/// Returns the label of a custom or raw operation, or `None` for a built-in operation.
pub fn label(operation: &Operation) -> Option<Value> {
    match operation {
        Operation::Custom { label, .. } => Some(Value::Literal(Arc::clone(label))),
        Operation::Raw(raw) => Some(Value::Literal(Arc::clone(&raw.label))),
        _ => None,
    }
}
