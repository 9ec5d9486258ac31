//! The values and the steps that every syntax can spell.

use anachron_vocabulary::Value;

/// Returns `true` or `false` as a value.
#[inline]
pub fn boolean(flag: bool) -> Value {
    Value::Literal(if flag { "true" } else { "false" }.into())
}

/// Returns whether Go would write this value for a field that was not set.
#[inline]
pub fn is_zero_value(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Integer(number) => *number == 0,
        Value::Text(text) => text.is_empty(),
        Value::List(elements) => elements.is_empty(),
        Value::Literal(text) => matches!(&**text, "false" | "{}"),
    }
}

/// What a step of a transaction does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum StepKind {
    Read,
    Write,
    Append,
}

/// A transaction step as a file states it, such as `[:append 2 3]`. `V` is [`Value`] or a reference to one.
#[derive(PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct RawStep<V = Value> {
    pub kind: StepKind,
    pub register: V,
    /// The value that was written or read.
    pub value: V,
}

impl<'a> RawStep<&'a Value> {
    /// Interprets a value as one step.
    #[inline]
    pub fn parse(step: &'a Value) -> Option<Self> {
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

/// Parses a possibly empty list of steps.
#[inline]
pub fn parse_steps(value: &Value) -> Option<Vec<RawStep<&Value>>> {
    let Value::List(list) = value else { return None };
    list.iter().map(RawStep::parse).collect()
}
