//! Interprets a value as the steps of a transaction, such as `[[:r 1 nil] [:append 2 3]]`.

use std::borrow::Borrow;
use std::sync::Arc;

pub(super) use anachron_syntax::literals::{RawStep, StepKind};
use anachron_vocabulary::{Step, Value};

use super::keys;
use super::registers::Registers;

/// Returns whether `steps` is a non-empty list of transaction steps, such as `[[:r 1 nil] [:append 2 3]]`.
pub(super) fn is_transaction(steps: &[Value]) -> bool {
    !steps.is_empty() && steps.iter().all(|step| RawStep::parse(step).is_some())
}

fn register_of<'r, V: Borrow<Value>>(raw: &RawStep<V>, registers: &'r mut Registers) -> &'r Arc<str> {
    match raw.register.borrow() {
        Value::Integer(number) => registers.integer_name(*number),
        other => registers.name(&keys::key_name(other)),
    }
}

fn to_step<V: Borrow<Value>>(raw: &RawStep<V>, registers: &mut Registers) -> Step {
    let register = Arc::clone(register_of(raw, registers));
    match raw.kind {
        StepKind::Read => Step::Read(register),
        StepKind::Write => Step::Write(register, raw.value.borrow().clone()),
        StepKind::Append => Step::Append(register, raw.value.borrow().clone()),
    }
}

/// Returns whether [`to_step`] would return `step`, which must use the same `registers`.
fn repeats<V: Borrow<Value>>(raw: &RawStep<V>, step: &Step, registers: &mut Registers) -> bool {
    let register = match (raw.kind, step) {
        (StepKind::Read, Step::Read(register)) => register,
        (StepKind::Write, Step::Write(register, value))
        | (StepKind::Append, Step::Append(register, value))
            if value == raw.value.borrow() =>
        {
            register
        }
        _ => return false,
    };
    Arc::ptr_eq(register, register_of(raw, registers))
}

/// Converts steps to those of an operation. If they equal `invoked`, the result shares its allocation.
pub(super) fn convert<V: Borrow<Value>>(
    steps: &[RawStep<V>],
    invoked: Option<Arc<[Step]>>,
    registers: &mut Registers,
) -> Arc<[Step]> {
    let is_repeated = |invoked: &Arc<[Step]>| {
        invoked.len() == steps.len()
            && steps.iter().zip(invoked.iter()).all(|(step, invoked)| repeats(step, invoked, registers))
    };
    invoked.filter(is_repeated).unwrap_or_else(|| steps.iter().map(|step| to_step(step, registers)).collect())
}

/// The results of a transaction's completion.
#[derive(Clone)]
pub(super) struct Results {
    /// The value that each read returned, and `null` for every other step.
    pub(super) values: Arc<[Value]>,
    /// Whether any value is an empty list. Looking for one during pairing would cause a CPU cache miss.
    pub(super) has_empty_list: bool,
}

pub(super) fn results<V: Borrow<Value>>(steps: &[RawStep<V>]) -> Results {
    let result = |step: &RawStep<V>| match step.kind {
        StepKind::Read => step.value.borrow().clone(),
        StepKind::Write | StepKind::Append => Value::Null,
    };
    let values: Arc<[Value]> = steps.iter().map(result).collect();
    Results { has_empty_list: values.iter().any(is_empty_list), values }
}

pub(super) fn is_empty_list(value: &Value) -> bool {
    matches!(value, Value::List(elements) if elements.is_empty())
}

/// Returns whether any of `steps` is an append.
pub(super) fn has_append(steps: &[Value]) -> bool {
    steps.iter().filter_map(RawStep::parse).any(|step| step.kind == StepKind::Append)
}
