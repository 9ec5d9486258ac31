//! Reads JSON text in place.
//!
//! Messages are routed without being converted to a tree, so numbers of any size keep their digits, and
//! nested values need no allocations.

use std::borrow::Cow;

use anachron_sorted::SortedMap;
use anachron_vocabulary::Value;
use serde::de::IgnoredAny;
use serde_json::Value as Json;

/// The deepest nesting of arrays and objects that Maelstrom's parser accepts.
const MAX_DEPTH: usize = 1000;

/// Validates `text` and removes the whitespace between its tokens. Returns `None` if it is not valid JSON or is
/// nested deeper than [`MAX_DEPTH`].
pub(crate) fn compact(text: &str) -> Option<String> {
    serde_json::from_str::<IgnoredAny>(text).ok()?;
    let (bytes, mut out) = (text.as_bytes(), String::with_capacity(text.len()));
    let (mut copied, mut index, mut depth) = (0, 0, 0);
    while index < bytes.len() {
        match bytes[index] {
            b'"' => index = closing_quote(bytes, index),
            b'[' | b'{' if depth == MAX_DEPTH => return None,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            b' ' | b'\t' | b'\r' | b'\n' => {
                out.push_str(&text[copied..index]);
                copied = index + 1;
            }
            _ => {}
        }
        index += 1;
    }
    out.push_str(&text[copied..]);
    Some(out)
}

/// Returns the index of the quote that ends the string starting at `start`.
fn closing_quote(bytes: &[u8], start: usize) -> usize {
    let mut index = start + 1;
    while bytes[index] != b'"' {
        index += if bytes[index] == b'\\' { 2 } else { 1 };
    }
    index
}

/// Encodes a JSON string.
pub(crate) fn quote(text: &str) -> String {
    Json::from(text).to_string()
}

/// The text of a valid JSON value, without whitespace between tokens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Raw<'a>(pub(crate) &'a str);

impl<'a> Raw<'a> {
    pub(crate) const NULL: Raw<'static> = Raw("null");

    pub(crate) fn is_null(self) -> bool {
        self == Raw::NULL
    }

    pub(crate) fn is_string(self) -> bool {
        self.0.starts_with('"')
    }

    pub(crate) fn is_array(self) -> bool {
        self.0.starts_with('[')
    }

    pub(crate) fn is_object(self) -> bool {
        self.0.starts_with('{')
    }

    /// Returns whether this is an integer of any size.
    pub(crate) fn is_integer(self) -> bool {
        self.0.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
    }

    pub(crate) fn as_i64(self) -> Option<i64> {
        self.0.parse().ok()
    }

    pub(crate) fn as_u64(self) -> Option<u64> {
        self.0.parse().ok()
    }

    pub(crate) fn as_str(self) -> Option<Cow<'a, str>> {
        let inner = self.0.strip_prefix('"')?.strip_suffix('"')?;
        if !inner.contains('\\') {
            return Some(inner.into());
        }
        // A lone surrogate cannot be decoded, and stays escaped.
        Some(serde_json::from_str::<String>(self.0).map_or(inner.into(), Into::into))
    }

    /// Returns the elements of an array, or the keys and values of an object in alternation.
    fn children(self) -> impl Iterator<Item = Raw<'a>> {
        let mut rest = &self.0[1..self.0.len() - 1];
        std::iter::from_fn(move || {
            let (bytes, mut index, mut depth) = (rest.as_bytes(), 0, 0_usize);
            let length = bytes.len();
            while index < length {
                match bytes[index] {
                    b'"' => index = closing_quote(bytes, index),
                    b'[' | b'{' => depth += 1,
                    b']' | b'}' => depth -= 1,
                    b',' | b':' if depth == 0 => break,
                    _ => {}
                }
                index += 1;
            }
            let child = &rest[..index];
            rest = rest.get(index + 1..).unwrap_or_default();
            (index > 0).then_some(Raw(child))
        })
    }

    /// Returns the elements of an array. Other values have none.
    pub(crate) fn elements(self) -> impl Iterator<Item = Raw<'a>> {
        if self.is_array() { self } else { Raw("[]") }.children()
    }

    /// Returns the fields of an object. Other values have none.
    pub(crate) fn fields(self) -> impl Iterator<Item = (Cow<'a, str>, Raw<'a>)> {
        let mut children = if self.is_object() { self } else { Raw("{}") }.children();
        std::iter::from_fn(move || Some((children.next()?.as_str()?, children.next()?)))
    }

    /// Returns a field of an object. If its name is repeated, the last value counts.
    pub(crate) fn get(self, name: &str) -> Option<Raw<'a>> {
        self.fields().filter(|(key, _)| key == name).last().map(|(_, value)| value)
    }

    /// Returns text that is equal for equal values, regardless of the order of fields and the spelling of
    /// strings and fractions. As in Clojure, `1` differs from `1.0`.
    pub(crate) fn canonical(self) -> String {
        if self.is_array() {
            format!("[{}]", self.elements().map(Raw::canonical).collect::<Vec<_>>().join(","))
        } else if self.is_object() {
            let fields: SortedMap<_, _> = self.fields().collect();
            let fields = fields.iter().map(|(key, value)| format!("{}:{}", quote(key), value.canonical()));
            format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
        } else if self.0 == "-0" {
            "0".to_owned()
        } else if self.is_integer() {
            self.0.to_owned()
        } else {
            serde_json::from_str::<Json>(self.0).map_or_else(|_| self.0.to_owned(), |json| json.to_string())
        }
    }

    /// Returns whether two values have the same [`canonical`](Self::canonical) text.
    pub(crate) fn is_equivalent(self, other: Raw<'_>) -> bool {
        if self.0 == other.0 {
            return true;
        }
        if !(self.is_array() && other.is_array()) {
            return self.canonical() == other.canonical();
        }
        let mut others = other.elements();
        self.elements().all(|element| others.next().is_some_and(|other| element.is_equivalent(other)))
            && others.next().is_none()
    }

    /// Appends the value as Clojure prints it, such as `{"a" [1 nil], "b" 2}`.
    pub(crate) fn write_edn(self, out: &mut String) {
        if self.is_array() {
            out.push('[');
            for (index, element) in self.elements().enumerate() {
                out.push_str(if index == 0 { "" } else { " " });
                element.write_edn(out);
            }
            out.push(']');
        } else if self.is_object() {
            out.push('{');
            for (index, (key, value)) in self.fields().enumerate() {
                out.extend([if index == 0 { "" } else { ", " }, &quote(&key), " "]);
                value.write_edn(out);
            }
            out.push('}');
        } else {
            out.push_str(if self.is_null() { "nil" } else { self.0 });
        }
    }

    /// Converts to a [`Value`]. Booleans, objects and numbers that are not an `i64` become a
    /// [`Value::Literal`].
    pub(crate) fn to_value(self) -> Value {
        if let Some(number) = self.as_i64() {
            Value::Integer(number)
        } else if let Some(text) = self.as_str() {
            Value::from(&*text)
        } else if self.is_array() {
            self.elements().map(Raw::to_value).collect()
        } else if self.is_null() {
            Value::Null
        } else {
            Value::Literal(self.canonical().into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compacts_only_valid_json() {
        assert_eq!(compact(r#" { "a b" : [ 1 , "\\\" ]" ] } "#).as_deref(), Some(r#"{"a b":[1,"\\\" ]"]}"#));
        for invalid in ["", "{", "[1,]", "1 2", "\"a"] {
            assert_eq!(compact(invalid), None, "{invalid}");
        }
        let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
        assert!(compact(&nested(MAX_DEPTH)).is_some() && compact(&nested(MAX_DEPTH + 1)).is_none());
    }

    #[test]
    fn splits_arrays_and_objects() {
        let object = Raw(r#"{"a":[1,{"b":"],:"},[]],"é\"":null,"c":1,"c":2}"#);
        let elements: Vec<Raw<'_>> = object.get("a").expect("a field").elements().collect();
        assert_eq!(elements, [Raw("1"), Raw(r#"{"b":"],:"}"#), Raw("[]")]);
        assert_eq!(["é\"", "c", "b"].map(|name| object.get(name)), [Some(Raw::NULL), Some(Raw("2")), None]);
    }

    #[test]
    fn equality_ignores_spelling_but_not_digits() {
        for (first, second, expected) in [
            (r#"{"a":1,"b":[1.50]}"#, r#"{"b":[15e-1],"\u0061":1}"#, true),
            (r#"["\u00e9"]"#, r#"["é"]"#, true),
            ("1", "1.0", false),
            ("[1]", "[1,2]", false),
            ("[1,2]", "[1]", false),
            ("18446744073709551617", "18446744073709551618", false),
            (r#"{"a":[-18446744073709551617]}"#, r#"{"a":[-18446744073709551618]}"#, false),
        ] {
            assert_eq!(Raw(first).is_equivalent(Raw(second)), expected, "{first} and {second}");
            assert_eq!(Raw(first).to_value() == Raw(second).to_value(), expected, "{first} and {second}");
        }
    }
}
