//! A handwritten parser for single-line JSON (RFC 8259).
//!
//! It is used instead of `serde_json` because a million lines must parse in a fraction of a second, errors
//! must state what was expected at which character, and duplicate fields must be rejected. The tests compare
//! it with `serde_json`.
//!
//! A newline ends a record, so it is never whitespace. Nesting is limited to `NESTING_LIMIT` levels.
//!
//! JSON values are converted as follows:
//! - `null`, 64-bit integers, strings and arrays become the corresponding [`Value`]. Numbers are compared by
//!   value, so `1`, `1.0` and `1e0` are all the integer 1.
//! - Booleans, other numbers and objects become a [`Value::Literal`] with canonical text: no whitespace,
//!   sorted fields, integers beyond 64 bits with all their digits, and fractions as the shortest text for
//!   their `f64` value (`1.50` equals `1.5`).
//! - `{"literal":"TEXT"}` becomes the literal `TEXT`. This represents values that have no JSON form, such as
//!   the EDN keyword `:a`.

mod canonicalize;

use std::borrow::Cow;

use anachron_vocabulary::Value;

use super::canonical::{NESTING_LIMIT, unescape};
use super::error::{ParseResult, RawError};
use canonicalize::number_text;

/// The name of the field that wraps a literal without a JSON form.
pub const LITERAL: &str = "literal";

/// The bytes that end an unescaped run in a string: quote, backslash and control characters.
const ENDS_UNESCAPED_RUN: [bool; 256] = {
    let mut ends = [false; 256];
    let mut control = 0;
    while control < 0x20 {
        ends[control] = true;
        control += 1;
    }
    ends[b'"' as usize] = true;
    ends[b'\\' as usize] = true;
    ends
};

/// A parser positioned at byte offset `at` of a text.
#[derive(Clone)]
#[allow(missing_docs)] // the names document the fields
pub struct Json<'a> {
    text: &'a str,
    pub at: usize,
}

/// The source text of a number.
#[allow(missing_docs)] // the names document the fields
pub struct Number<'a> {
    pub text: &'a str,
    /// Whether the text has neither a fraction nor an exponent.
    pub(super) is_integer: bool,
}

impl<'a> Json<'a> {
    /// Starts to read at an offset of a text.
    #[inline]
    pub fn new(text: &'a str, at: usize) -> Self {
        Self { text, at }
    }

    /// Returns the text from `start` to the current position.
    #[inline]
    pub fn text_since(&self, start: usize) -> &'a str {
        &self.text[start..self.at]
    }

    /// Returns the unread input.
    #[inline]
    pub fn rest(&self) -> &'a [u8] {
        &self.text.as_bytes()[self.at..]
    }

    /// Returns the next byte without consuming it.
    #[inline]
    pub fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Consumes any white space within the line.
    #[inline]
    pub fn skip_space(&mut self) {
        while let Some(b' ' | b'\t' | b'\r') = self.peek() {
            self.at += 1;
        }
    }

    /// Consumes a byte, which the error describes as `expected` if it is missing.
    #[inline]
    pub fn expect_byte(&mut self, byte: u8, expected: &'static str) -> ParseResult<()> {
        if self.peek() == Some(byte) {
            self.at += 1;
            return Ok(());
        }
        Err(RawError::expected(self.at, expected))
    }

    /// Reads a string. The result borrows from the input unless the string has escapes.
    #[inline]
    pub fn string(&mut self, expected: &'static str) -> ParseResult<Cow<'a, str>> {
        self.expect_byte(b'"', expected)?;
        let start = self.at;
        let rest = &self.text.as_bytes()[start..];
        let length = rest.iter().position(|&byte| ENDS_UNESCAPED_RUN[usize::from(byte)]);
        self.at = start + length.unwrap_or(rest.len());
        match self.peek() {
            Some(b'"') => {
                let text = &self.text[start..self.at];
                self.at += 1;
                Ok(Cow::Borrowed(text))
            }
            Some(b'\\') => self.string_with_escapes(start).map(Cow::Owned),
            _ => Err(self.invalid_string_error()),
        }
    }

    fn invalid_string_error(&self) -> RawError {
        match self.peek() {
            Some(b'\n' | b'\r') | None => RawError::expected(self.at, "a closing `\"`"),
            Some(_) => RawError::expected(self.at, "a `\\u` escape instead of a raw control character"),
        }
    }

    #[cold]
    fn string_with_escapes(&mut self, start: usize) -> ParseResult<String> {
        let mut out = String::new();
        let mut run_start = start;
        loop {
            match self.peek() {
                Some(b'"') => {
                    out.push_str(&self.text[run_start..self.at]);
                    self.at += 1;
                    return Ok(out);
                }
                Some(b'\\') => {
                    out.push_str(&self.text[run_start..self.at]);
                    out.push(self.escape()?);
                    run_start = self.at;
                }
                Some(0..=0x1f) | None => return Err(self.invalid_string_error()),
                Some(_) => self.at += 1,
            }
        }
    }

    fn escape(&mut self) -> ParseResult<char> {
        let at = self.at;
        self.at += 1;
        let Some(kind) = self.peek() else {
            return Err(RawError::expected(self.at, "the rest of an escape sequence"));
        };
        self.at += 1;
        match kind {
            b'/' => Ok('/'),
            b'u' => self.unicode_escape(at),
            _ => unescape(kind).ok_or_else(|| {
                RawError::expected(at, r#"an escape sequence (\" \\ \/ \b \f \n \r \t or \uXXXX)"#)
            }),
        }
    }

    fn unicode_escape(&mut self, at: usize) -> ParseResult<char> {
        let pair_error = || RawError::expected(at, "a complete surrogate pair (`\\ud8xx\\udcxx`)");
        let first = self.four_hex_digits()?;
        if !(0xd800..=0xdbff).contains(&first) || !self.token("\\u") {
            // A lone surrogate is not a character.
            return char::from_u32(first).ok_or_else(pair_error);
        }
        let second = self.four_hex_digits()?;
        if !(0xdc00..=0xdfff).contains(&second) {
            return Err(pair_error());
        }
        char::from_u32(0x1_0000 + ((first - 0xd800) << 10) + (second - 0xdc00)).ok_or_else(pair_error)
    }

    fn four_hex_digits(&mut self) -> ParseResult<u32> {
        let mut code = 0;
        for _ in 0..4 {
            let digit = self.peek().and_then(|byte| char::from(byte).to_digit(16));
            code = code * 16 + digit.ok_or_else(|| RawError::expected(self.at, "a hexadecimal digit"))?;
            self.at += 1;
        }
        Ok(code)
    }

    fn digits(&mut self) -> ParseResult<()> {
        if !self.peek().is_some_and(|byte| byte.is_ascii_digit()) {
            return Err(RawError::expected(self.at, "a digit"));
        }
        while self.peek().is_some_and(|byte| byte.is_ascii_digit()) {
            self.at += 1;
        }
        Ok(())
    }

    /// Reads a number.
    #[inline]
    pub fn number(&mut self) -> ParseResult<Number<'a>> {
        let start = self.at;
        if self.peek() == Some(b'-') {
            self.at += 1;
        }
        if self.peek() == Some(b'0') {
            self.at += 1;
            if self.peek().is_some_and(|byte| byte.is_ascii_digit()) {
                return Err(RawError::expected(start, "a number without leading zeros"));
            }
        } else {
            self.digits()?;
        }
        let mut is_integer = true;
        if self.peek() == Some(b'.') {
            is_integer = false;
            self.at += 1;
            self.digits()?;
        }
        if let Some(b'e' | b'E') = self.peek() {
            is_integer = false;
            self.at += 1;
            if let Some(b'+' | b'-') = self.peek() {
                self.at += 1;
            }
            self.digits()?;
        }
        Ok(Number { text: &self.text[start..self.at], is_integer })
    }

    /// Reads a number. Returns its canonical digits if its value is an integer, and `None` otherwise.
    pub(super) fn integer_text(&mut self) -> ParseResult<Option<Cow<'a, str>>> {
        let at = self.at;
        let number = self.number()?;
        let text = number_text(&number, at)?;
        let is_integer = number.is_integer || text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
        Ok(is_integer.then_some(text))
    }

    /// Reads a 64-bit integer. `expected` describes it in the error message.
    #[inline]
    pub fn integer(&mut self, expected: &'static str) -> ParseResult<i64> {
        match self.short_integer() {
            Some(number) => Ok(number),
            None => self.integer_slow(expected),
        }
    }

    /// Fast path for an unsigned integer of at most 18 digits. Consumes nothing and returns `None` for any
    /// other input.
    #[inline(always)]
    #[allow(clippy::inline_always)] // the call costs more than a short number
    pub fn short_integer(&mut self) -> Option<i64> {
        const MAX_DIGITS: usize = 18;
        let rest = &self.text.as_bytes()[self.at..];
        let mut number = 0_i64;
        let mut length = 0;
        while let Some(digit) =
            rest.get(length).map(|byte| byte.wrapping_sub(b'0')).filter(|&digit| digit < 10)
        {
            if length == MAX_DIGITS {
                return None;
            }
            number = number * 10 + i64::from(digit);
            length += 1;
        }
        let leading_zero = rest.first() == Some(&b'0') && length > 1;
        if length == 0 || leading_zero || matches!(rest.get(length), Some(b'.' | b'e' | b'E')) {
            return None;
        }
        self.at += length;
        Some(number)
    }

    #[cold]
    fn integer_slow(&mut self, expected: &'static str) -> ParseResult<i64> {
        let at = self.at;
        if !matches!(self.peek(), Some(b'-' | b'0'..=b'9')) {
            return Err(RawError::expected(at, expected));
        }
        let digits = self.integer_text()?.ok_or_else(|| RawError::expected(at, expected))?;
        digits
            .parse()
            .map_err(|_| RawError::expected(at, expected).note("the number does not fit in 64 bits"))
    }

    /// Consumes `expected` if the input starts with it, and returns whether it did.
    #[inline]
    pub fn token(&mut self, expected: &str) -> bool {
        let is_match = self.text.as_bytes()[self.at..].starts_with(expected.as_bytes());
        if is_match {
            self.at += expected.len();
        }
        is_match
    }

    /// Reads a value.
    #[inline]
    pub fn value(&mut self) -> ParseResult<Value> {
        self.nested_value(0)
    }

    /// Reads a value that is nested `depth` levels deep.
    #[inline]
    pub fn nested_value(&mut self, depth: usize) -> ParseResult<Value> {
        let at = self.at;
        match self.peek() {
            Some(b'"') => return Ok(Value::Text(self.string("a string")?.into())),
            Some(b'-' | b'0'..=b'9') => {
                if let Some(number) = self.short_integer() {
                    return Ok(Value::Integer(number));
                }
                let text = number_text(&self.number()?, at)?;
                return Ok(text.parse().map_or_else(|_| Value::Literal(text.into()), Value::Integer));
            }
            Some(b'n') if self.token("null") => return Ok(Value::Null),
            Some(b'{') => {
                if let Some(literal) = self.wrapped_literal() {
                    return Ok(Value::Literal(literal.into()));
                }
            }
            Some(b'[') if depth < NESTING_LIMIT => return self.list(depth),
            _ => {}
        }
        let mut out = String::new();
        self.canonicalize(Some(&mut out), depth)?;
        Ok(Value::Literal(out.into()))
    }

    /// Reads an array by calling `element` at the start of each element, which it must consume.
    #[inline]
    pub fn elements(
        &mut self,
        expected: &'static str,
        mut element: impl FnMut(&mut Self) -> ParseResult<()>,
    ) -> ParseResult<()> {
        self.expect_byte(b'[', expected)?;
        self.skip_space();
        if self.token("]") {
            return Ok(());
        }
        loop {
            self.skip_space();
            element(self)?;
            self.skip_space();
            if !self.token(",") {
                return self.expect_byte(b']', "`,` or `]`");
            }
        }
    }

    /// Reads an object by calling `member` with the offset of each name and the name. It must consume the value.
    #[inline]
    pub fn members(
        &mut self,
        mut member: impl FnMut(usize, Cow<'a, str>, &mut Self) -> ParseResult<()>,
    ) -> ParseResult<()> {
        self.at += 1;
        self.skip_space();
        if self.token("}") {
            return Ok(());
        }
        loop {
            self.skip_space();
            let name_at = self.at;
            let name = self.string("a quoted field name")?;
            self.skip_space();
            self.expect_byte(b':', "`:`")?;
            self.skip_space();
            member(name_at, name, self)?;
            self.skip_space();
            if !self.token(",") {
                return self.expect_byte(b'}', "`,` or `}`");
            }
        }
    }

    fn list(&mut self, depth: usize) -> ParseResult<Value> {
        let mut values = Vec::new();
        self.elements("`[`", |json| json.nested_value(depth + 1).map(|value| values.push(value)))?;
        Ok(Value::List(values.into()))
    }

    /// Skips one value of any type.
    #[inline]
    pub fn skip(&mut self) -> ParseResult<()> {
        match self.peek() {
            Some(b'"') => self.string("a string").map(drop),
            Some(b'1'..=b'9') => {
                let rest = &self.text.as_bytes()[self.at..];
                let length = rest.iter().position(|byte| !byte.is_ascii_digit()).unwrap_or(rest.len());
                if let Some(b'.' | b'e' | b'E') = rest.get(length) {
                    return self.number().map(drop);
                }
                self.at += length;
                Ok(())
            }
            Some(b'n') if self.token("null") => Ok(()),
            _ => self.canonicalize(None, 0),
        }
    }

    /// Reads `{"literal":"TEXT"}`. Consumes nothing and returns `None` for any other object.
    fn wrapped_literal(&mut self) -> Option<Cow<'a, str>> {
        let mut ahead = self.clone();
        ahead.at += 1;
        ahead.skip_space();
        if ahead.string("").ok()? != LITERAL {
            return None;
        }
        ahead.skip_space();
        ahead.expect_byte(b':', "").ok()?;
        ahead.skip_space();
        let literal = ahead.string("").ok()?;
        ahead.skip_space();
        ahead.expect_byte(b'}', "").ok()?;
        self.at = ahead.at;
        Some(literal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_numbers_parse_to_equal_values() {
        let value = |text: &str| Json::new(text, 0).value().unwrap_or_else(|_| panic!("{text} is a number"));
        let literal = |text: &str| Value::Literal(text.into());
        for (texts, expected) in [
            (&["1", "1.0", "1e0", "10e-1", "0.001E+3", "1.000"][..], Value::Integer(1)),
            (&["0", "-0", "0.0", "-0.0e5", "0e-99"], Value::Integer(0)),
            (&["-1650000000000", "-1.65E12"], Value::Integer(-1_650_000_000_000)),
            (&["9223372036854775807", "9223372036854775807.0"], Value::Integer(i64::MAX)),
            (
                &["9223372036854775808", "9223372036854775808.0", "9.223372036854775808e18"],
                literal("9223372036854775808"),
            ),
            (&["1.5", "1.50", "15e-1"], literal("1.5")),
            (&["1e-7", "0.0000001"], literal("1e-7")),
        ] {
            for text in texts {
                assert_eq!(value(text), expected, "{text}");
                assert_eq!(value(&format!("[{text}]")), [expected.clone()].into_iter().collect(), "[{text}]");
            }
        }
        assert_ne!(
            value("9007199254740993"),
            value("9007199254740992.0"),
            "integers beyond the precision of f64 must stay distinct"
        );
        assert_eq!(value("{\"a\":1.0}"), value("{\"a\":1}"));
        assert_ne!(value("\"1\""), value("1"));
    }
}
