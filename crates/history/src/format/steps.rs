//! Interprets a value as the steps of a transaction, such as `[[:r 1 nil] [:append 2 3]]`.

use std::sync::Arc;

use anachron_vocabulary::{Step, Value};

use super::keys;
use super::registers::Registers;

/// Returns whether `steps` is a non-empty list of transaction steps, such as `[[:r 1 nil] [:append 2 3]]`.
pub(super) fn is_transaction(steps: &[Value]) -> bool {
    !steps.is_empty() && steps.iter().all(|step| RawStep::parse(step).is_some())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum StepKind {
    Read,
    Write,
    Append,
}

/// A transaction step that borrows from an event's value, such as `[:append 2 3]`.
struct RawStep<'a> {
    kind: StepKind,
    register: &'a Value,
    /// The value that was written or read.
    value: &'a Value,
}

impl<'a> RawStep<'a> {
    fn parse(step: &'a Value) -> Option<Self> {
        let Value::List(parts) = step else { return None };
        let [Value::Literal(name) | Value::Text(name), register, rest @ ..] = &**parts else { return None };
        let (kind, value) = match (name.strip_prefix(':').unwrap_or(name), rest) {
            ("r" | "read", []) => (StepKind::Read, &Value::Null),
            ("r" | "read", [value]) => (StepKind::Read, value),
            ("w" | "write", [value]) => (StepKind::Write, value),
            ("append", [value]) => (StepKind::Append, value),
            _ => return None,
        };
        Some(Self { kind, register, value })
    }

    fn to_step(&self, registers: &mut Registers) -> Step {
        let register = match self.register {
            Value::Integer(number) => registers.intern_integer(*number),
            other => registers.intern(&keys::key_name(other)),
        };
        match self.kind {
            StepKind::Read => Step::Read(register),
            StepKind::Write => Step::Write(register, self.value.clone()),
            StepKind::Append => Step::Append(register, self.value.clone()),
        }
    }
}

/// Parses a possibly empty list of steps. If they equal `invoked`, the result shares its allocation.
pub(super) fn parse(
    value: &Value,
    invoked: Option<&Arc<[Step]>>,
    registers: &mut Registers,
) -> Option<Arc<[Step]>> {
    let Value::List(list) = value else { return None };
    let mut to_step = |step| RawStep::parse(step).map(|step| step.to_step(registers));
    if let Some(invoked) = invoked.filter(|invoked| invoked.len() == list.len())
        && list.iter().zip(invoked.iter()).all(|(step, invoked)| to_step(step).as_ref() == Some(invoked))
    {
        return Some(Arc::clone(invoked));
    }
    (list.is_empty() || is_transaction(list))
        .then(|| list.iter().map(|step| to_step(step).expect("every step was validated")).collect())
}

/// Returns a list with the value that each read of a completion returned, and `null` for every other step.
pub(super) fn results(value: &Value) -> Value {
    let Value::List(list) = value else { return Value::Null };
    let read = |step| RawStep::parse(step).filter(|step| step.kind == StepKind::Read);
    list.iter().map(|step| read(step).map_or(Value::Null, |step| step.value.clone())).collect()
}

/// Returns whether any of `steps` is an append.
pub(super) fn has_append(steps: &[Value]) -> bool {
    steps.iter().filter_map(RawStep::parse).any(|step| step.kind == StepKind::Append)
}
