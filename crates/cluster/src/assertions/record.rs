//! Reads the records of the Antithesis SDKs.
//!
//! A strict JSON parser would hide failures. The Python SDK writes the caller's values as they are, which may include `NaN`,
//! lone surrogates, huge integers and deep nesting, and a crash can cut a record short.
//!
//! Anachron sets `ANTITHESIS_SDK_LOCAL_OUTPUT` and `ANTITHESIS_OUTPUT_DIR`, overriding the cluster file, and copies the SDK's
//! records to the host's log, where no restart or power loss can erase them. The SDKs declare assertions in advance only in
//! instrumented builds; otherwise an assertion is unknown until it is evaluated. A client's `setup_complete()` starts the faults,
//! as its first line does.
//!
//! A record whose result cannot be read is an error in the test. If a kill has cut it short, it causes only a warning.

use anachron_sorted::SortedMap;
use serde_json::Value as Json;

/// The key under which a line holds an assertion.
const KEY: &str = "antithesis_assert";

/// A declaration of an assertion or, if `hit` is set, an evaluation.
pub(super) struct Record {
    pub(super) kind: Kind,
    pub(super) name: String,
    pub(super) hit: bool,
    pub(super) must_hit: bool,
    pub(super) condition: bool,
    /// Empty if there are none.
    pub(super) details: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Always,
    Sometimes,
    /// `reachable` if `must_hit` is set, and otherwise `unreachable`.
    Reachability,
}

/// The contents of a line.
pub(super) enum Parsed {
    Record(Record),
    /// A malformed record whose deciding fields are intact.
    Damaged(Record),
    /// An object that is not about an assertion.
    Other,
    Unreadable,
}

/// The fields of a JSON object, as text.
#[derive(Default)]
struct Object<'a> {
    fields: SortedMap<&'a str, &'a str>,
    /// The field in whose value the text ends.
    unfinished: Option<(&'a str, &'a str)>,
    /// Whether the text ends with the object.
    is_complete: bool,
}

impl<'a> Object<'a> {
    /// Splits an object at its own colons and commas, as far as they go. The values are not validated.
    fn split(text: &'a str) -> Self {
        let mut object = Self::default();
        let Some(text) = text.trim().strip_prefix('{') else { return object };
        let (mut start, mut depth, mut key) = (0, 0_usize, None);
        let (mut is_quoted, mut is_escaped) = (false, false);
        for (index, byte) in text.bytes().enumerate() {
            match byte {
                _ if std::mem::take(&mut is_escaped) => {}
                b'"' => is_quoted ^= true,
                _ if is_quoted => is_escaped = byte == b'\\',
                b'[' | b'{' => depth += 1,
                b']' | b'}' if depth > 0 => depth -= 1,
                b':' if depth == 0 => {
                    (key, start) = (Some(text[start..index].trim().trim_matches('"')), index + 1);
                }
                b',' | b'}' if depth == 0 => {
                    object.fields.extend(key.take().map(|key| (key, text[start..index].trim())));
                    start = index + 1;
                    if byte == b'}' {
                        object.is_complete = start == text.len();
                        return object;
                    }
                }
                _ => {}
            }
        }
        object.unfinished = key.map(|key| (key, text[start..].trim()));
        object
    }

    /// Returns the value of a field, even if it is unfinished.
    fn get(&self, key: &str) -> Option<&'a str> {
        self.fields
            .get(key)
            .copied()
            .or(self.unfinished.filter(|(name, _)| *name == key).map(|(_, text)| text))
    }
}

/// Returns whether Python counts a value as true, or `None` if the text is not a value.
fn is_truthy(value: &str) -> Option<bool> {
    match value {
        "true" => Some(true),
        "false" | "null" | "\"\"" => Some(false),
        _ if value.starts_with('"') => Some(true),
        _ if value.starts_with(['[', '{']) => Some(!value[1..].trim_start().starts_with([']', '}'])),
        _ => value.parse::<f64>().ok().map(|number| number != 0.0),
    }
}

/// Decodes a string. Any other value, and a string with a lone surrogate, stays as it is written.
fn decode(value: &str) -> String {
    serde_json::from_str(value).unwrap_or_else(|_| value.trim_matches('"').to_owned())
}

/// Returns the record in a line of a log. One that follows other text counts only if it is complete and ends the line.
pub(super) fn find_in_log(line: &str) -> Option<&str> {
    let (line, key) = (line.trim_start(), line.trim_start().find(KEY)?);
    if Object::split(line).get(KEY).is_some() {
        return Some(line);
    }
    let rest = &line[line[..key].rfind('{')?..];
    let object = Object::split(rest);
    (object.is_complete && object.get(KEY).is_some()).then_some(rest)
}

/// Splits a line into its records. It has several if one of them was not finished.
pub(super) fn split(line: &str) -> Vec<&str> {
    if Object::split(line).is_complete {
        return vec![line];
    }
    let starts = line.match_indices("{\"antithesis_").map(|(start, _)| start).filter(|&start| start > 0);
    let bounds: Vec<usize> = std::iter::once(0).chain(starts).chain([line.len()]).collect();
    bounds.windows(2).map(|bounds| &line[bounds[0]..bounds[1]]).collect()
}

pub(super) fn parse(text: &str) -> Parsed {
    let outer = Object::split(text);
    let Some(inner) = outer.get(KEY).map(Object::split) else {
        return if outer.is_complete { Parsed::Other } else { Parsed::Unreadable };
    };
    match to_record(&inner) {
        Some(record) if outer.is_complete && inner.is_complete => Parsed::Record(record),
        Some(record) => Parsed::Damaged(record),
        None => Parsed::Unreadable,
    }
}

fn to_record(object: &Object<'_>) -> Option<Record> {
    let flag = |key| is_truthy(object.fields.get(key)?);
    let text = |key| object.fields.get(key).map(|value| decode(value)).filter(|text| !text.is_empty());
    let details =
        object.get("details").filter(|details| *details != "null" && details.replace(' ', "") != "{}");
    let compact = |text: &str| {
        serde_json::from_str::<Json>(text).map_or_else(|_| text.to_owned(), |json| json.to_string())
    };
    let omits_condition = object.is_complete && object.get("condition").is_none();
    let kind = match &*text("assert_type")? {
        "always" => Kind::Always,
        "sometimes" => Kind::Sometimes,
        "reachability" => Kind::Reachability,
        _ => return None,
    };
    Some(Record {
        kind,
        name: text("message").or_else(|| text("id")).unwrap_or_default(),
        hit: flag("hit")?,
        must_hit: flag("must_hit").or((kind != Kind::Reachability).then_some(false))?,
        condition: !omits_condition && flag("condition")?,
        details: details.map(compact).unwrap_or_default(),
    })
}
