//! Formats JSON values as the `label: value` lines of a baseline, so that a small edit changes one short line.

use anachron_files::sha256::sha256;
use serde_json::{Map, Value as Json};

/// The length above which an object gets a line for each field.
const MAX_OBJECT_LENGTH: usize = 100;

/// The length above which the rest of a value is replaced by a hash, as for a list of measured delays.
const MAX_VALUE_LENGTH: usize = 240;

/// A value and its label.
pub(super) type Field = (String, Json);

/// Returns the fields of an object, sorted by name.
pub(super) fn fields_of(object: &Json) -> Vec<Field> {
    let fields = object.as_object().into_iter().flat_map(sorted_fields);
    fields.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// The lines of a scenario or a variant. They do not depend on the order of an object's fields.
#[derive(Default)]
pub(super) struct Lines(pub(super) Vec<String>);

impl Lines {
    /// Adds each value under its label.
    pub(super) fn add_fields(&mut self, fields: &[Field]) {
        for (label, value) in fields {
            self.add(label, value);
        }
    }

    /// Adds a value, unless it is null. Each object in a list gets a line of its own.
    pub(super) fn add(&mut self, label: &str, value: &Json) {
        match value {
            Json::Null => {}
            Json::Array(items) if items.iter().any(Json::is_object) => {
                for item in items {
                    self.add_text(label, &inline(item));
                }
            }
            Json::Object(fields) if inline(value).len() > MAX_OBJECT_LENGTH => {
                for (name, field) in sorted_fields(fields) {
                    self.add(&format!("{label}.{name}"), field);
                }
            }
            _ => self.add_text(label, &inline(value)),
        }
    }

    pub(super) fn add_text(&mut self, label: &str, text: &str) {
        let line = if text.len() > MAX_VALUE_LENGTH {
            let start = &text[..text.floor_char_boundary(MAX_VALUE_LENGTH)];
            format!("{label}: {start}... (hash {:.16})", sha256(text.as_bytes()))
        } else {
            format!("{label}: {text}")
        };
        // A line must read back as it was written, whatever the names in it.
        self.0.push(line.replace(char::is_control, "?").trim_end().to_owned());
    }
}

/// Formats a value as JSON on one line, without the quotes that it does not need.
fn inline(value: &Json) -> String {
    match value {
        Json::Array(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        Json::Object(fields) => {
            let fields = sorted_fields(fields).into_iter();
            let fields: Vec<String> =
                fields.map(|(name, field)| format!("{name}: {}", inline(field))).collect();
            format!("{{{}}}", fields.join(", "))
        }
        Json::String(text) if is_plain(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Returns whether a string is one word that could not be taken for another type of value.
fn is_plain(text: &str) -> bool {
    !text.is_empty()
        && text.chars().all(|c| c.is_alphanumeric() || "-_.%/".contains(c))
        && serde_json::from_str::<Json>(text).is_err()
}

fn sorted_fields(fields: &Map<String, Json>) -> Vec<(&String, &Json)> {
    let mut sorted: Vec<_> = fields.iter().collect();
    sorted.sort_by_key(|&(name, _)| name);
    sorted
}
