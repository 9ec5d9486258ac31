//! Estimates the memory that values, operations and collections occupy, including the allocator's overhead.

use anachron_vocabulary::{Operation, Reply, Step, Value};

use crate::ObjectState;
use crate::memory::ALLOCATION_OVERHEAD;

/// The overhead of an `Arc` allocation in bytes, including its reference counts.
const ARC_OVERHEAD: usize = ALLOCATION_OVERHEAD + 2 * size_of::<usize>();

/// The number of entries for which a node of a `BTreeMap` has room.
const NODE_CAPACITY: usize = 11;

/// Returns the heap memory of a shared string.
pub(super) fn text(text: &str) -> usize {
    ARC_OVERHEAD + text.len()
}

/// Returns the heap memory of a value.
pub fn value(content: &Value) -> usize {
    match content {
        Value::Text(content) | Value::Literal(content) => text(content),
        Value::List(values) => {
            ARC_OVERHEAD + size_of_val(&**values) + values.iter().map(value).sum::<usize>()
        }
        Value::Null | Value::Integer(_) => 0,
    }
}

/// Returns the heap memory of an operation's arguments.
pub fn operation(operation: &Operation) -> usize {
    match operation {
        Operation::Write(argument)
        | Operation::Append(argument)
        | Operation::Enqueue(argument)
        | Operation::Push(argument)
        | Operation::Insert(argument) => value(argument),
        Operation::CompareAndSet { expected, new } => value(expected) + value(new),
        Operation::Transaction(steps) => {
            let step =
                |step: &Step| size_of::<Step>() + text(step.register()) + step.value().map_or(0, value);
            ARC_OVERHEAD + steps.iter().map(step).sum::<usize>()
        }
        Operation::Raw(raw) => {
            let values = [&raw.client, &raw.key, &raw.arg, &raw.ret].into_iter().map(value);
            let fields = raw.fields.iter().map(|field| size_of_val(field) + text(&field.0) + value(&field.1));
            ARC_OVERHEAD
                + size_of_val(&**raw)
                + text(&raw.f)
                + text(&raw.label)
                + values.chain(fields).sum::<usize>()
        }
        other => other.arguments().iter().map(value).sum(),
    }
}

/// Returns the heap memory of a reply.
pub fn reply(reply: &Reply) -> usize {
    if let Reply::Value(result) = reply { value(result) } else { 0 }
}

/// Returns the heap memory that [`ObjectState::bytes`] omits, most of which the states of one object share.
pub(super) fn contents(state: &ObjectState) -> usize {
    match state {
        ObjectState::Holds(Value::Text(_)) => ARC_OVERHEAD,
        ObjectState::Holds(held) => value(held),
        ObjectState::Registers(values) => values.iter().map(|(name, held)| text(name) + value(held)).sum(),
        ObjectState::Sequence(elements) => elements.iter().map(value).sum(),
        ObjectState::Bag(elements) => tree::<(Value, usize)>(1) + elements.keys().map(value).sum::<usize>(),
        _ => 0,
    }
}

/// Returns the memory of the nodes of a B-tree with `len` entries. Insertions in ascending order leave them half full.
pub(super) fn tree<T>(len: usize) -> usize {
    if len == 0 { 0 } else { NODE_CAPACITY.max(2 * len) * size_of::<T>() + 2 * ALLOCATION_OVERHEAD }
}
