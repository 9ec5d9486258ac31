//! Decides whether a report can be edited, and embeds its source if so.
//!
//! The controls that edit, rerun, shrink or explore all use the WebAssembly module, which supports only the
//! built-in strategies and models. A report without a source has none of these controls.

use anachron_formats::write_json_lines;
use anachron_history::History;
use anachron_report::custom;
use anachron_report::jsonl::json_value;
use anachron_vocabulary::Value;
use serde_json::{Value as Json, json};

use crate::Source;

/// The maximum number of operations in a history that the WebAssembly module checks.
pub const MAX_OPERATIONS: usize = 20_000;

impl Source<'_> {
    /// Returns whether the WebAssembly module can run or check this source.
    pub(crate) fn is_supported(&self) -> bool {
        match self {
            Self::Story { choices, .. } => choices.is_some(),
            // The module takes one initial value for all keys.
            Self::History { history, options } => {
                history.records.len() <= MAX_OPERATIONS
                    && options.own_initial.is_empty()
                    && is_exact_in_javascript(&options.initial)
                    && !is_custom(history)
                    && !history.records.iter().any(|record| record.operation.is_command())
            }
        }
    }

    pub(crate) fn json(&self) -> Json {
        match self {
            Self::Story { text, choices, .. } => json!({ "kind": "story", "text": text, "choices": choices }),
            Self::History { history, options } => {
                let mut text = Vec::new();
                write_json_lines(history, &mut text).expect("writing to a vector cannot fail");
                json!({
                    "kind": "history",
                    "text": String::from_utf8_lossy(&text),
                    "model": options.model.name(),
                    "initial": json_value(&options.initial),
                    "any_initial": options.any_initial,
                })
            }
        }
    }
}

/// Returns whether a value is certain to be unchanged after JavaScript parses and serializes it. JavaScript
/// rounds large integers and rewrites other numbers, for example `1.0` as `1`.
fn is_exact_in_javascript(value: &Value) -> bool {
    match value {
        Value::Null | Value::Text(_) => true,
        Value::Integer(number) => number.unsigned_abs() < 1 << 53,
        Value::Literal(text) => matches!(&**text, "true" | "false"),
        Value::List(values) => values.iter().all(is_exact_in_javascript),
    }
}

/// Returns whether a history consists of the operations of a custom specification.
pub(crate) fn is_custom(history: &History) -> bool {
    history.records.first().is_some_and(|record| custom::label(&record.operation).is_some())
}

#[cfg(test)]
mod tests {
    use anachron_checker::{CheckOptions, Model};
    use anachron_vocabulary::Key;

    use super::*;
    use crate::Page;

    /// Returns whether a report embeds its source. Asserts that the source and the WebAssembly module are
    /// either both embedded or both absent.
    fn is_editable(source: Source<'_>) -> bool {
        let mut html = Vec::new();
        Page { title: String::new(), views: Vec::new(), open: 0, source: Some(source) }
            .write(&[], &mut html)
            .unwrap();
        let html = String::from_utf8(html).unwrap();
        let has_source = !crate::html::read_data(html.as_bytes()).unwrap()["source"].is_null();
        assert_eq!(html.contains(r#"<script id="engine""#), has_source);
        assert_eq!(html.contains("wasm-unsafe-eval"), has_source);
        has_source
    }

    #[test]
    fn scenario_without_choices_is_not_editable() {
        assert!(is_editable(Source::Story { text: "{}", name: "built-in", choices: Some(&json!({})) }));
        assert!(!is_editable(Source::Story { text: "{}", name: "custom", choices: None }));
    }

    #[test]
    fn unsupported_history_is_not_editable() {
        let line = br#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 10}"#;
        let history = &anachron_formats::parse(line, None).unwrap().history;
        let options = &CheckOptions::new(Model::Register);
        assert!(is_editable(Source::History { history, options }));

        let mut custom = history.clone();
        custom.records[0].operation =
            anachron_vocabulary::Operation::Custom { label: "Deposit(1)".into(), is_read: false };
        assert!(!is_editable(Source::History { history: &custom, options }));

        let mut large = history.clone();
        large.records.resize(MAX_OPERATIONS + 1, history.records[0].clone());
        assert!(!is_editable(Source::History { history: &large, options }));

        let rounded = options.clone().initial(Value::Integer((1 << 53) + 1));
        assert!(!is_editable(Source::History { history, options: &rounded }));

        let options = &CheckOptions { own_initial: [(Key(0), 1.into())].into(), ..options.clone() };
        assert!(!is_editable(Source::History { history, options }));
    }
}
