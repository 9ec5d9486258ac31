//! Translates values to JSON. A keyword becomes a string, and a set becomes an array.

use anachron_vocabulary::Value;

use crate::canonical::quote;
use crate::edn::{map_entries, set_elements};
use crate::json::Json;

/// Returns a value as JSON text.
pub fn to_json(value: &Value) -> String {
    let string = |text: &str| {
        let mut out = String::new();
        quote(text, &mut out);
        out
    };
    match value {
        Value::Null | Value::Integer(_) => value.to_string(),
        Value::Text(text) => string(text),
        Value::List(values) => format!("[{}]", values.iter().map(to_json).collect::<Vec<_>>().join(",")),
        Value::Literal(text) => {
            let mut json = Json::new(text, 0);
            if json.skip().is_ok() && json.peek().is_none() {
                text.to_string()
            } else if let Some(entries) = map_entries(value) {
                let names: Vec<String> = entries.iter().map(|(name, _)| name_of(name)).collect();
                object_json(names.iter().zip(&entries).map(|(name, (_, value))| (&**name, value)))
            } else {
                set_elements(text).map_or_else(|| string(&name_of(value)), |elements| to_json(&elements))
            }
        }
    }
}

/// Returns the text of a value that names something, such as a client or a key.
pub fn name_of(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Text(text) => text.to_string(),
        Value::Literal(text) => text.strip_prefix(':').unwrap_or(text).to_owned(),
        other => to_json(other),
    }
}

/// Returns the JSON text of an object with these members.
pub fn object_json<'a>(members: impl Iterator<Item = (&'a str, &'a Value)>) -> String {
    let members = members.map(|(name, value)| format!("{}:{}", to_json(&name.into()), to_json(value)));
    format!("{{{}}}", members.collect::<Vec<_>>().join(","))
}
