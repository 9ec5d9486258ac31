//! Formats operations and values for the HTML report.

use std::borrow::Cow;

use anachron_history::Record;
use anachron_report::{Style, custom, text};
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};
use serde_json::Value as Json;

use crate::data::object;

/// The width at which values are truncated.
const MAX_VALUE_WIDTH: usize = 200;

/// The label of an operation: a verb such as `write` and a value such as `10`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Label {
    pub(crate) verb: Cow<'static, str>,
    pub(crate) value: String,
    pub(crate) is_read: bool,
}

impl Label {
    pub(crate) fn new(record: &Record) -> Self {
        if let Operation::Transaction(steps) = &record.operation {
            let value = format_transaction(steps, &record.outcome);
            return Self { verb: record.operation.name().into(), value, is_read: record.operation.is_read() };
        }
        let result = match &record.outcome {
            Outcome::Ok(Reply::Value(returned)) => Some(format_value(returned)),
            Outcome::Ok(Reply::Answer(flag)) => Some(if *flag { "yes" } else { "no" }.to_owned()),
            _ => None,
        };
        if let Some(label) = custom::label(&record.operation) {
            let value = result.map(|reply| format!("→ {reply}")).unwrap_or_default();
            return Self { verb: format_value(&label).into(), value, is_read: record.operation.is_read() };
        }
        let arguments = match &record.operation {
            Operation::CompareAndSet { expected, new } => {
                format!("{} → {}", format_value(expected), format_value(new))
            }
            other => other.format_arguments(format_value).trim_start().to_owned(),
        };
        let value = match (arguments.is_empty(), result) {
            (true, returned) => returned.unwrap_or_default(),
            (false, None) => arguments,
            (false, Some(returned)) => format!("{arguments}: {returned}"),
        };
        Self { verb: record.operation.name().into(), value, is_read: record.operation.is_read() }
    }

    pub(crate) fn json(&self) -> Json {
        object([
            ("verb", (*self.verb).into()),
            ("value", (*self.value).into()),
            ("read", self.is_read.into()),
        ])
    }
}

/// Formats a transaction's steps: `r bob→on, w alice=off`.
fn format_transaction(steps: &[Step], outcome: &Outcome) -> String {
    let results = match outcome {
        Outcome::Ok(Reply::Value(Value::List(results))) => &**results,
        _ => &[],
    };
    let format_step = |(index, step): (usize, &Step)| {
        let name = text::escape(step.register(), Style::default());
        match (step, results.get(index)) {
            (Step::Read(_), Some(returned)) => format!("r {name}→{}", format_value(returned)),
            (Step::Read(_), None) => format!("r {name}"),
            (Step::Write(_, value), _) => format!("w {name}={}", format_value(value)),
            (Step::Append(_, element), _) => format!("append {} to {name}", format_value(element)),
        }
    };
    steps.iter().enumerate().map(format_step).collect::<Vec<_>>().join(", ")
}

/// Formats a value for display, escaping control characters and truncating it if it is long.
pub(crate) fn format_value(value: &Value) -> String {
    let style = Style::default();
    text::truncate(&text::format_value(value, style), MAX_VALUE_WIDTH, style)
}
