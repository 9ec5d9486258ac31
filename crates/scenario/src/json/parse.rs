//! Builds a tree with source positions from the values that `serde_json` parses.
//!
//! `serde_json` does not report where a value starts, but it reads an [`io::Read`] one byte at a time, with
//! one byte of lookahead. The last byte that it has read therefore locates both values and syntax errors.

use std::cell::{Cell, RefCell};
use std::{fmt, io};

use anachron_vocabulary::Diagnostic;
use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::Value as Json;

use super::comments::string_length;
use super::{Kind, MAX_DEPTH, Member, Node, Origin, excerpt, strip_comments};
use crate::error::line_and_column;
use crate::path::{Path, Segment};

/// A syntax error and its position.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SyntaxError {
    pub(crate) offset: usize,
    pub(crate) path: Path,
    pub(crate) message: Diagnostic,
}

const WHITESPACE: [char; 4] = [' ', '\t', '\n', '\r'];

/// Parses an entire file, which may also be a script.
pub(crate) fn parse(text: &str) -> Result<Node, SyntaxError> {
    let mut tree = parse_as_written(text)?;
    convert_whole_floats(&mut tree);
    Ok(tree)
}

/// Returns the tree that parsing a value's text would give, without positions. Returns `None` if it is nested too deeply.
pub(crate) fn from_value(value: &Json) -> Option<Node> {
    let mut tree = to_node(value, 0)?;
    convert_whole_floats(&mut tree);
    Some(tree)
}

fn to_node(value: &Json, depth: usize) -> Option<Node> {
    if depth > MAX_DEPTH {
        return None;
    }
    let member = |(key, value): (&String, &Json)| {
        Some(Member {
            key: key.clone(),
            key_start: 0,
            value: to_node(value, depth + 1)?,
            origin: Origin::Written,
        })
    };
    let kind = match value {
        Json::Null => Kind::Null,
        Json::Bool(flag) => Kind::Boolean(*flag),
        Json::Number(number) => Kind::Number(number.clone()),
        Json::String(text) => Kind::String(text.clone()),
        Json::Array(items) => {
            Kind::Array(items.iter().map(|item| to_node(item, depth + 1)).collect::<Option<_>>()?)
        }
        Json::Object(fields) => Kind::Object(fields.iter().map(member).collect::<Option<_>>()?),
    };
    Some(Node::new(0, kind))
}

/// Like [`parse`], but a number such as `3.0` stays a float. The hash of a file depends on that difference.
pub(crate) fn parse_as_written(text: &str) -> Result<Node, SyntaxError> {
    crate::counts::PARSED.increment();
    if crate::steps::is_script(text) {
        return Ok(crate::steps::to_tree(text));
    }

    let stripped = strip_comments(text);
    let source = Source { original: text, text: &stripped, ..Source::default() };
    let mut json = serde_json::Deserializer::from_reader(&source);
    if source.skip_whitespace(0) == stripped.len() {
        let message = Diagnostic::new("the file is empty")
            .with_hint("run `anachron new <SCENARIO>` to create a scenario");
        return Err(SyntaxError { offset: stripped.len(), path: Path::default(), message });
    }
    let node = NodeSeed { source: &source, depth: 0, is_after_colon: false }.deserialize(&mut json);
    node.and_then(|node| json.end().map(|()| node)).map_err(|_| {
        let error = source.error.take();
        let (offset, message) =
            error.unwrap_or_else(|| source.unexpected(source.position(), "the end of the file"));
        SyntaxError { offset, path: Path::from_innermost(source.error_path.take()), message }
    })
}

/// A byte offset and an error message.
type PositionedMessage = (usize, Diagnostic);

/// The reader that feeds `serde_json`. It tracks the current position, and records errors in more detail than
/// `serde_json` does.
#[derive(Default)]
struct Source<'a> {
    original: &'a str,
    /// The original text with its comments and trailing commas blanked out.
    text: &'a str,
    /// The number of bytes requested so far. After a read past the end, this exceeds the text's length.
    consumed: Cell<usize>,
    error: RefCell<Option<PositionedMessage>>,
    /// The path of the error, innermost segment first.
    error_path: RefCell<Vec<Segment>>,
}

impl io::Read for &Source<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let next = self.consumed.replace(self.consumed.get() + 1);
        self.text.as_bytes().get(next..=next).unwrap_or_default().read(buffer)
    }
}

impl Source<'_> {
    /// Returns the offset of the last byte that was read.
    fn position(&self) -> usize {
        self.text.floor_char_boundary(self.consumed.get().saturating_sub(1))
    }

    fn skip_whitespace(&self, offset: usize) -> usize {
        self.text.len() - self.text[offset..].trim_start_matches(WHITESPACE).len()
    }

    /// Records an error, unless a nested value has recorded one.
    fn fail<E: de::Error>(&self, describe_error: impl FnOnce() -> PositionedMessage) -> E {
        self.error.borrow_mut().get_or_insert_with(describe_error);
        E::custom("syntax error")
    }

    /// Describes a missing delimiter in the array or object that starts at `start`.
    fn missing_delimiter(&self, start: usize, container: &str, expected: &str) -> PositionedMessage {
        let offset = self.position();
        if offset < self.text.len() {
            return self.unexpected(offset, expected);
        }
        let (line, column) = line_and_column(self.original, start);
        let hint = format!("the {container} that starts at line {line}, column {column} is not closed");
        (offset, Diagnostic::new("unexpected end of file").with_hint(hint))
    }

    /// Describes an unexpected token, with a hint for common mistakes such as single quotes or `#` comments.
    fn unexpected(&self, offset: usize, expected: &str) -> PositionedMessage {
        const QUOTES: Option<&str> = Some("enclose strings in double quotes");
        let rest = &self.text[offset..];
        let word: String = rest.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
        let (found, hint) = match rest.chars().next() {
            None => ("the end of the file".to_owned(), None),
            Some(_) if rest.starts_with("/*") => {
                return (offset, Diagnostic::new("unterminated comment").with_hint("close it with `*/`"));
            }
            Some('#') => ("`#`".to_owned(), Some("comments start with `//`")),
            Some('\'') => ("`'`".to_owned(), QUOTES),
            Some('\u{feff}') => {
                ("a byte order mark".to_owned(), Some("save the file as UTF-8 without a byte order mark"))
            }
            Some(_) if ["NaN", "Infinity"].contains(&&*word) => {
                (format!("`{word}`"), Some("JSON numbers must be finite"))
            }
            Some(first) if !word.is_empty() => {
                (format!("`{}`", excerpt(&word)), if first.is_alphabetic() { QUOTES } else { None })
            }
            Some(other) => (format!("`{}`", excerpt(&other.to_string())), None),
        };
        (
            offset,
            Diagnostic::new(format!("expected {expected}, found {found}"))
                .with_hints(hint.map(str::to_owned)),
        )
    }

    /// Describes the malformed string, number or word that starts at `start`.
    fn invalid_scalar(&self, start: usize) -> PositionedMessage {
        let rest = &self.text[start..];
        let message = if rest.starts_with('"') {
            let line = rest.split(['\n', '\r']).next().unwrap_or_default();
            if string_length(line.as_bytes()) > line.len() {
                Diagnostic::new("unterminated string").with_hint("close it with `\"` on the same line")
            } else {
                "invalid escape sequence or control character in string".into()
            }
        } else if rest.starts_with(|c: char| c == '-' || c.is_ascii_digit()) {
            let literal = rest.split(|c| !continues_number(c)).next().unwrap_or_default();
            let parsed = literal.parse::<serde_json::Number>();
            if parsed.is_err_and(|error| error.to_string().contains("out of range")) {
                format!("number `{}` is out of range", excerpt(literal)).into()
            } else {
                let hint = "write durations and probabilities as strings, such as \"25ms\" or \"1/100\"";
                Diagnostic::new(format!("invalid number `{}`", excerpt(literal))).with_hint(hint)
            }
        } else {
            return self.unexpected(start, "a value");
        };
        (start, message)
    }
}

fn continues_number(c: char) -> bool {
    c.is_ascii_alphanumeric() || "+-._".contains(c)
}

/// Deserializes one value or field name.
#[derive(Clone, Copy)]
struct NodeSeed<'a> {
    source: &'a Source<'a>,
    depth: usize,
    /// Whether the last byte read is the colon before the value, rather than its first byte.
    is_after_colon: bool,
}

impl<'de> DeserializeSeed<'de> for NodeSeed<'_> {
    type Value = Node;

    fn deserialize<D: de::Deserializer<'de>>(self, deserializer: D) -> Result<Node, D::Error> {
        let source = self.source;
        let start = source.skip_whitespace(source.position() + usize::from(self.is_after_colon));
        if self.depth > MAX_DEPTH {
            let message = format!("arrays and objects are nested more than {MAX_DEPTH} levels deep");
            return Err(source.fail(|| (start, message.into())));
        }
        // `serde_json` accepts a prefix of `25ms` or `nullable`, but the error should name the entire token.
        let is_complete = |kind: &Kind| match kind {
            Kind::Number(_) => !source.text[source.position()..].starts_with(continues_number),
            Kind::Null | Kind::Boolean(_) => {
                !source.text[source.position() + 1..].starts_with(char::is_alphanumeric)
            }
            _ => true,
        };
        let kind = deserializer.deserialize_any(self).ok().filter(is_complete);
        Ok(Node::new(start, kind.ok_or_else(|| source.fail(|| source.invalid_scalar(start)))?))
    }
}

impl<'de> Visitor<'de> for NodeSeed<'_> {
    type Value = Kind;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Kind, E> {
        Ok(Kind::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Kind, E> {
        Ok(Kind::Boolean(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Kind, E> {
        Ok(Kind::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Kind, E> {
        Ok(Kind::Number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Kind, E> {
        Ok(Kind::Number(serde_json::Number::from_f64(value).expect("JSON numbers are finite")))
    }

    fn visit_str<E>(self, value: &str) -> Result<Kind, E> {
        Ok(Kind::String(value.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Kind, A::Error> {
        let (source, start) = (self.source, self.source.position());
        let mut items = Vec::new();
        loop {
            match array.next_element_seed(Self { depth: self.depth + 1, is_after_colon: false, source }) {
                Ok(Some(item)) => items.push(item),
                Ok(None) => return Ok(Kind::Array(items)),
                Err(_) => {
                    if source.error.borrow().is_some() {
                        source.error_path.borrow_mut().push(Segment::Index(items.len()));
                    }
                    return Err(source.fail(|| source.missing_delimiter(start, "array", "`,` or `]`")));
                }
            }
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Kind, A::Error> {
        let (source, start) = (self.source, self.source.position());
        let key_error = || {
            let expects_key = source.text[..source.position()].trim_end().ends_with([',', '{']);
            source.missing_delimiter(
                start,
                "object",
                if expects_key { "a field name in double quotes" } else { "`,` or `}`" },
            )
        };
        let key_seed = Self { is_after_colon: false, ..self };
        let mut members: Vec<Member> = Vec::new();
        let mut key_starts = std::collections::BTreeMap::new();
        while let Some(name) = object.next_key_seed(key_seed).map_err(|_| source.fail(key_error))? {
            let key = name.as_str().expect("a field name is a string").to_owned();
            let value = if let Some(first_start) = key_starts.insert(key.clone(), name.start) {
                let (line, column) = line_and_column(source.original, first_start);
                let hint = format!("it first appears at line {line}, column {column}");
                Err(source.fail(|| {
                    (
                        name.start,
                        Diagnostic::new(format!("duplicate field `{}`", excerpt(&key))).with_hint(hint),
                    )
                }))
            } else {
                object.next_value_seed(Self { depth: self.depth + 1, is_after_colon: true, source })
            };
            let Ok(value) = value else {
                source.error_path.borrow_mut().push(Segment::Field(key));
                return Err(source.fail(|| source.unexpected(source.position(), "`:` after the field name")));
            };
            members.push(Member { key, key_start: name.start, value, origin: Origin::Written });
        }
        Ok(Kind::Object(members))
    }
}

/// Converts each float with an integer value, such as `3.0` or `3e0`, to an integer. Some tools write integers
/// that way.
pub(crate) fn convert_whole_floats(node: &mut Node) {
    match &mut node.kind {
        Kind::Number(number) => {
            if let Some(integer) = float_to_integer(number) {
                *number = integer;
            }
        }
        Kind::Array(items) => items.iter_mut().for_each(convert_whole_floats),
        Kind::Object(members) => {
            for member in members {
                convert_whole_floats(&mut member.value);
            }
        }
        Kind::Null | Kind::Boolean(_) | Kind::String(_) => {}
    }
}

fn float_to_integer(number: &serde_json::Number) -> Option<serde_json::Number> {
    /// 2^53: an `f64` represents every integer up to this value exactly.
    const MAX_EXACT: f64 = 9_007_199_254_740_992.0;
    let number = number.as_f64().filter(|_| number.is_f64())?;
    #[allow(clippy::cast_possible_truncation)] // the result is used only if it is in range
    (number.fract() == 0.0 && number.abs() <= MAX_EXACT).then_some((number as i64).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error_message(text: &str) -> String {
        let error = parse(text).expect_err("not JSON");
        let (line, column) = crate::error::line_and_column(text, error.offset);
        format!("{line}:{column} {} {}", error.path, error.message)
    }

    #[test]
    fn syntax_errors_have_position_and_path() {
        let cases = [
            ("", "1:1 . the file is empty"),
            ("{\n  \"a\": 1,\n,}", "3:1 . expected a field name in double quotes, found `,`"),
            ("{\"a\": [1, ,]}", "1:11 a[1] expected a value, found `,`"),
            ("{\"a\": 1 \"b\": 2}", "1:9 . expected `,` or `}`, found `\"`"),
            ("{\"a\": {\"b\": NaN}}", "1:13 a.b expected a value, found `NaN`\nhint: JSON numbers"),
            ("{\"a\": 25ms}", "1:7 a invalid number `25ms`"),
            ("{\"a\": 1e999}", "1:7 a number `1e999` is out of range"),
            ("{\"a\": 01}", "1:7 a invalid number `01`"),
            ("{\"é\": 'x'}", "1:7 é expected a value, found `'`\nhint: enclose strings in double quotes"),
            ("# hello\n{\n \"id\": 1}", "1:1 . expected a value, found `#`\nhint: comments start with `//`"),
            ("# hello\n{}", "1:1 . expected a value, found `#`\nhint: comments start with `//`"),
            ("/* é */ {/* hello\n}", "1:10 . unterminated comment"),
            (
                "{\"a\": [1, {\"b\": 2",
                "1:18 a[1] unexpected end of file\nhint: the object that starts at line 1, column 11",
            ),
            ("{\"a\": \"b\n\"}", "1:7 a unterminated string"),
            ("{\"a\": \"\\q\"}", "1:7 a invalid escape sequence"),
            ("{\"a\": \"\\", "1:7 a unterminated string"),
            ("{\"a\": \"\\é\"}", "1:7 a invalid escape sequence"),
            (
                "{\"a\": 1, \"b\": {\"c\": 1, \"c\": 2}}",
                "1:24 b.c duplicate field `c`\nhint: it first appears at line 1, column 16",
            ),
            ("{} {}", "1:4 . expected the end of the file"),
            ("{a: 1}", "1:2 . expected a field name in double quotes, found `a`"),
            ("{\"a\": nul}", "1:7 a expected a value, found `nul`"),
            ("{\"a\": nullé}", "1:7 a expected a value, found `nullé`"),
        ];
        for (text, expected) in cases {
            let found = error_message(text);
            assert!(found.starts_with(expected), "{text}\n  found    {found}\n  expected {expected}");
        }
    }

    #[test]
    fn integral_floats_parse_as_integers() {
        for (text, expected) in [("3.0", "3"), ("-4.00", "-4"), ("2e3", "2000"), ("1.5", "1.5"), ("0.0", "0")]
        {
            let Ok(Node { kind: Kind::Number(number), .. }) = parse(text) else {
                panic!("{text} should parse as a number")
            };
            assert_eq!(number.to_string(), expected);
        }
    }

    #[test]
    fn rejects_excessive_nesting() {
        let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
        assert!(parse(&nested(MAX_DEPTH)).is_ok());
        let error = parse(&nested(MAX_DEPTH + 1)).expect_err("too deep");
        assert_eq!(error.offset, MAX_DEPTH + 1);
        assert!(parse(&"[".repeat(1_000_000)).is_err());
        assert!(parse(&"{\"a\":".repeat(1_000_000)).is_err());
    }

    #[test]
    fn rejects_truncated_input_without_panicking() {
        let text = r#"{"a": [1, -2.5e3, "\u00e9é\n", {"b": null}], "c": true}"#;
        assert!(parse(text).is_ok());
        for (end, _) in text.char_indices() {
            assert!(parse(&text[..end]).is_err(), "{}", &text[..end]);
        }
    }
}
