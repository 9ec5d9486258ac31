//! Maelstrom's wire format: one JSON object per line.
//!
//! ```text
//! {"src":"c1","dest":"n1","body":{"type":"read","key":0,"msg_id":7}}
//! ```
//!
//! # Differences from Maelstrom
//!
//! - Invalid output, or an unknown `src` or `dest`
//!   - Maelstrom: Logs an error and stops reading that node's output.
//!   - Anachron: Fails the test. A name that consists of `c` and a 32-bit number without leading zeros counts as a client, and is
//!     never unknown.
//! - A node exits
//!   - Maelstrom: Reported when the test ends.
//!   - Anachron: Fails the test, with exit code 6.
//! - JSON syntax
//!   - Maelstrom: Ignores text after the first value of a line, and allows control characters in strings.
//!   - Anachron: Both count as invalid output.
//! - Empty message body
//!   - Maelstrom: Accepts `"body": []` as an empty body.
//!   - Anachron: `body` must be an object or `null`, or be omitted.
//! - A message's `id` field
//!   - Maelstrom: Assigned on sending, from 0.
//!   - Anachron: Assigned on receipt, from 1.
//! - Message bodies
//!   - Maelstrom: Parsed and re-encoded.
//!   - Anachron: Delivered as written, apart from whitespace. A request's fields may be in another order than in Maelstrom.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::Value;
use serde_json::Value as Json;

use crate::runtime::json::{Raw, compact, quote};

/// A message body, as compact JSON text. It normally has a `type`, and a `msg_id` or `in_reply_to` if it is a request
/// or response.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Body(pub(crate) Arc<str>);

impl Body {
    pub(crate) fn raw(&self) -> Raw<'_> {
        Raw(&self.0)
    }

    pub(crate) fn get(&self, name: &str) -> Option<Raw<'_>> {
        self.raw().get(name)
    }

    /// Returns the `type` field, or an empty string if there is none.
    pub(crate) fn kind(&self) -> Cow<'_, str> {
        self.get("type").and_then(Raw::as_str).unwrap_or_default()
    }

    /// Returns the code of an `error` response. A missing code counts as 0, which is indefinite.
    pub(crate) fn error_code(&self) -> Option<i64> {
        (self.kind() == "error").then(|| self.get("code").and_then(Raw::as_i64).unwrap_or_default())
    }

    /// Appends a field to a body that is not empty. `value` must print as compact JSON.
    pub(crate) fn with(&self, name: &str, value: impl fmt::Display) -> Self {
        Self(format!("{},\"{name}\":{value}}}", &self.0[..self.0.len() - 1]).into())
    }
}

impl From<Json> for Body {
    fn from(object: Json) -> Self {
        Self(object.to_string().into())
    }
}

/// A message with its addresses.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Envelope {
    /// The sender's own name, or a client's name if a node is forwarding that client's request.
    pub(crate) src: Arc<str>,
    pub(crate) dest: Arc<str>,
    pub(crate) body: Body,
}

impl Envelope {
    /// Parses a line of a node's standard output.
    ///
    /// # Errors
    /// Returns a clause that explains why the line is invalid.
    pub(crate) fn parse(line: &str) -> Result<Self, String> {
        let line = compact(line).ok_or("it is not valid JSON")?;
        if !Raw(&line).is_object() {
            return Err("it is not a JSON object".to_owned());
        }
        let (mut src, mut dest, mut body, mut unexpected) = (None, None, None, None);
        for (name, value) in Raw(&line).fields() {
            match &*name {
                "src" => src = Some(value),
                "dest" => dest = Some(value),
                "body" => body = Some(value),
                "id" if value.is_integer() => {}
                "id" => return Err(format!("`id` must be an integer, but is {}", value.0)),
                _ => unexpected = Some(name),
            }
        }
        let address = |name: &str, value: Option<Raw<'_>>| {
            let value = value.ok_or_else(|| format!("`{name}` is missing"))?;
            let text = value.as_str().map(|text| Arc::from(&*text));
            text.ok_or_else(|| format!("`{name}` must be a string, but is {}", value.0))
        };
        let (src, dest) = (address("src", src)?, address("dest", dest)?);
        // Maelstrom replaces a missing body with an empty one.
        match (body.filter(|body| !body.is_null()).unwrap_or(Raw("{}")), unexpected) {
            (body, _) if !body.is_object() => Err("`body` must be an object".to_owned()),
            (_, Some(name)) => Err(format!("the field `{name}` is not allowed outside `body`")),
            (body, None) => Ok(Self { src, dest, body: Body(body.0.into()) }),
        }
    }

    /// Encodes the message as a line for a node's standard input.
    pub(crate) fn encode(&self, id: u64) -> String {
        let (src, dest) = (quote(&self.src), quote(&self.dest));
        format!("{{\"id\":{id},\"src\":{src},\"dest\":{dest},\"body\":{}}}\n", self.body.0)
    }
}

/// Returns whether a line holds two messages, even if one is in the middle of the other.
pub(crate) fn has_several_messages(line: &str) -> bool {
    line.trim_start().starts_with('{') && compact(line).is_none() && line.matches("\"dest\"").nth(1).is_some()
}

/// Truncates a long line for display.
pub(crate) fn truncate(line: &str) -> String {
    const MAX_CHARS: usize = 300;
    match line.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}… ({} bytes)", &line[..end], line.len()),
        None => line.to_owned(),
    }
}

/// Converts a value to JSON.
pub(crate) fn to_json(value: &Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Integer(number) => (*number).into(),
        Value::Text(text) => Json::from(&**text),
        Value::Literal(text) => serde_json::from_str(text).unwrap_or_else(|_| Json::from(&**text)),
        Value::List(values) => values.iter().map(to_json).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_messages() {
        let error = |line: &str| Envelope::parse(line).expect_err(line);
        assert_eq!(error("listening on 8080"), "it is not valid JSON");
        assert_eq!(error("17"), "it is not a JSON object");
        assert_eq!(error(r#"{"src":"n1","body":{}}"#), "`dest` is missing");
        assert_eq!(error(r#"{"src":1,"dest":"n1","body":{}}"#), "`src` must be a string, but is 1");
        assert_eq!(error(r#"{"src":"n1","dest":"n2","body":[]}"#), "`body` must be an object");
        assert!(error(r#"{"src":"n1","dest":"n2","body":{},"type":"a"}"#).contains("`type` is not allowed"));
        assert!(error(r#"{"src":"n1","dest":"n2","body":{},"id":null}"#).contains("must be an integer"));
        assert!(Envelope::parse(r#"{"src":"n1","dest":"n2","body":{},"id":5}"#).is_ok());
    }

    #[test]
    fn numbers_are_unchanged_in_transit() {
        let line = r#"{"src": "n1", "dest": "n2", "body": {"n": [18446744073709551617, 0.10]}}"#;
        assert_eq!(
            Envelope::parse(line).expect("a valid message").encode(3),
            "{\"id\":3,\"src\":\"n1\",\"dest\":\"n2\",\"body\":{\"n\":[18446744073709551617,0.10]}}\n"
        );
    }

    #[test]
    fn values_round_trip_through_json() {
        let values = [
            Value::Null,
            5.into(),
            "x".into(),
            Value::Literal("1.5".into()),
            Value::from_iter([1.into(), Value::Null]),
        ];
        for value in values {
            assert_eq!(Raw(&to_json(&value).to_string()).to_value(), value);
        }
    }
}
