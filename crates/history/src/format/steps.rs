//! Interprets a value as the steps of a transaction, such as `[[:r 1 nil] [:append 2 3]]`.

use std::borrow::Borrow;
use std::sync::Arc;

use anachron_vocabulary::{Step, Value};

use super::keys;
use super::registers::Registers;

/// Returns whether `steps` is a non-empty list of transaction steps, such as `[[:r 1 nil] [:append 2 3]]`.
pub(super) fn is_transaction(steps: &[Value]) -> bool {
    !steps.is_empty() && steps.iter().all(|step| RawStep::parse(step).is_some())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum StepKind {
    Read,
    Write,
    Append,
}

/// A transaction step as a file states it, such as `[:append 2 3]`. `V` is [`Value`] or a reference to one.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct RawStep<V = Value> {
    pub(super) kind: StepKind,
    pub(super) register: V,
    /// The value that was written or read.
    pub(super) value: V,
}

impl<'a> RawStep<&'a Value> {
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
}

impl<V: Borrow<Value>> RawStep<V> {
    fn register<'r>(&self, registers: &'r mut Registers) -> &'r Arc<str> {
        match self.register.borrow() {
            Value::Integer(number) => registers.integer_name(*number),
            other => registers.name(&keys::key_name(other)),
        }
    }

    fn to_step(&self, registers: &mut Registers) -> Step {
        let register = Arc::clone(self.register(registers));
        match self.kind {
            StepKind::Read => Step::Read(register),
            StepKind::Write => Step::Write(register, self.value.borrow().clone()),
            StepKind::Append => Step::Append(register, self.value.borrow().clone()),
        }
    }

    /// Returns whether [`Self::to_step`] would return `step`, which must use the same `registers`.
    fn repeats(&self, step: &Step, registers: &mut Registers) -> bool {
        let register = match (self.kind, step) {
            (StepKind::Read, Step::Read(register)) => register,
            (StepKind::Write, Step::Write(register, value))
            | (StepKind::Append, Step::Append(register, value))
                if value == self.value.borrow() =>
            {
                register
            }
            _ => return false,
        };
        Arc::ptr_eq(register, self.register(registers))
    }
}

/// Parses a possibly empty list of steps.
pub(super) fn parse(value: &Value) -> Option<Vec<RawStep<&Value>>> {
    let Value::List(list) = value else { return None };
    list.iter().map(RawStep::parse).collect()
}

/// Converts steps to those of an operation. If they equal `invoked`, the result shares its allocation.
pub(super) fn convert<V: Borrow<Value>>(
    steps: &[RawStep<V>],
    invoked: Option<Arc<[Step]>>,
    registers: &mut Registers,
) -> Arc<[Step]> {
    let is_repeated = |invoked: &Arc<[Step]>| {
        invoked.len() == steps.len()
            && steps.iter().zip(invoked.iter()).all(|(step, invoked)| step.repeats(invoked, registers))
    };
    invoked.filter(is_repeated).unwrap_or_else(|| steps.iter().map(|step| step.to_step(registers)).collect())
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
