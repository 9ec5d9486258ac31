//! A reader for EDN, Clojure's data notation (<https://github.com/edn-format/edn>), covering what Jepsen and
//! Knossos write.
//!
//! EDN values are converted as follows:
//! - `nil`, integers that fit in 64 bits (with or without `N`) and strings map to the corresponding
//!   [`Value`]. Lists and vectors become [`Value::List`].
//! - Anything else becomes a [`Value::Literal`] with canonical text, so that values that are equal in Clojure
//!   have the same text. Nested lists are written as vectors, sets and maps are sorted, floats use the
//!   shortest text of their 64-bit value, ratios are reduced (`4/2` is the integer 2), and large integers
//!   lose their `N`. Decimals (`1.50M`) and symbols keep their text. A tagged value is its tag, a space and
//!   the value. An `#inst` is written in UTC, as Clojure prints it, and `#:a{:b 1}` is `{:a/b 1}`.
//!
//! White space, commas, comments (`;`) and discarded forms (`#_`) are skipped. Collections and tags may be
//! nested up to `NESTING_LIMIT` levels.
//!
//! The reader also accepts forms that Clojure prints but EDN does not define: regular expressions (`#"a+"`),
//! vars (`#'a/b`), unreadable objects (`#<Object …>`) and hexadecimal numbers. It does not support quoting,
//! metadata or octal numbers.

mod pool;
mod steps;

use std::borrow::Cow;
use std::sync::Arc;

use anachron_vocabulary::Value;

use super::canonical::{self, Entry, NESTING_LIMIT, emit};
use super::edn_atom;
use super::error::{ParseResult, RawError};
use super::json::Json;
use super::timestamp::canonical_instant;
pub use pool::Pool;

/// A cursor over EDN text.
#[derive(Clone)]
#[allow(missing_docs)] // the names document the fields
pub struct Edn<'a> {
    pub text: &'a str,
    pub at: usize,
}

/// The kind of a collection, as determined by its brackets.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the variants
pub enum Bracket {
    List,
    Vector,
    Map,
    Set,
}

impl Bracket {
    /// Returns the character that ends the collection.
    #[inline]
    pub fn closing(self) -> char {
        match self {
            Self::List => ')',
            Self::Vector => ']',
            Self::Map | Self::Set => '}',
        }
    }

    fn opening(self) -> &'static str {
        match self {
            Self::List => "(",
            Self::Vector => "[",
            Self::Map => "{",
            Self::Set => "#{",
        }
    }
}

/// Puts the key at `out[start..]` in a namespace, if it is a keyword or a symbol that has none. The namespace `_` means none.
fn qualify_key(out: &mut String, start: usize, namespace: &str) {
    let key = &out[start..];
    let is_keyword = key.starts_with(':');
    let is_symbol =
        key.starts_with(|c: char| c.is_alphabetic() || c == '_') && !matches!(key, "nil" | "true" | "false");
    let name = start + usize::from(is_keyword);
    if out[name..].starts_with("_/") {
        out.replace_range(name..name + 2, "");
    } else if (is_keyword || is_symbol) && !key.contains('/') {
        out.insert_str(name, &format!("{namespace}/"));
    }
}

impl<'a> Edn<'a> {
    /// Starts to read at an offset of a text.
    #[inline]
    pub fn new(text: &'a str, at: usize) -> Self {
        Self { text, at }
    }

    /// Returns the next byte without consuming it.
    #[inline]
    pub fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    #[inline]
    fn looking_at(&self, token: &str) -> bool {
        self.text.as_bytes()[self.at..].starts_with(token.as_bytes())
    }

    /// Consumes `text` if it comes next, and returns whether it did.
    #[inline]
    pub fn take(&mut self, text: &str) -> bool {
        let is_next = self.looking_at(text);
        if is_next {
            self.at += text.len();
        }
        is_next
    }

    /// Skips white space, commas, comments and discarded forms.
    #[inline]
    pub fn skip_blank(&mut self) -> ParseResult<()> {
        self.skip_blank_at_depth(0)
    }

    #[inline]
    fn skip_blank_at_depth(&mut self, depth: usize) -> ParseResult<()> {
        loop {
            match self.peek() {
                Some(b' ' | b',' | b'\n') => self.at += 1,
                Some(..=b' ' | b';' | b'#') => return self.skip_blank_slow(depth),
                _ => return Ok(()),
            }
        }
    }

    fn skip_blank_slow(&mut self, depth: usize) -> ParseResult<()> {
        // `#_` can be repeated: `#_ #_ a b` discards both `a` and `b`.
        let mut forms_to_discard = 0_usize;
        loop {
            match self.peek() {
                Some(b' ' | b'\n' | b'\r' | b'\t' | b',' | 0x0c) => self.at += 1,
                Some(b';') => {
                    let rest = &self.text.as_bytes()[self.at..];
                    self.at += rest.iter().position(|&byte| byte == b'\n').unwrap_or(rest.len());
                }
                Some(b'#') if self.looking_at("#_") => {
                    self.at += 2;
                    forms_to_discard += 1;
                }
                _ if forms_to_discard > 0 => {
                    forms_to_discard -= 1;
                    self.form(None, depth)?;
                }
                _ => return Ok(()),
            }
        }
    }

    /// Skips a value of any kind.
    #[inline]
    pub fn skip(&mut self) -> ParseResult<()> {
        if self.short_integer().is_some() || self.keyword().is_some() {
            return Ok(());
        }
        self.form(None, 0)
    }

    /// Reads a value.
    #[inline]
    pub fn value(&mut self) -> ParseResult<Value> {
        self.pooled_value(&mut Pool::default(), 0)
    }

    /// Reads a value at nesting level `depth`, sharing its allocations with equal values in `pool`.
    #[inline]
    pub fn pooled_value(&mut self, pool: &mut Pool<'a>, depth: usize) -> ParseResult<Value> {
        match self.short_integer() {
            Some(number) => Ok(Value::Integer(number)),
            None => self.pooled_value_slow(pool, depth),
        }
    }

    fn pooled_value_slow(&mut self, pool: &mut Pool<'a>, depth: usize) -> ParseResult<Value> {
        let start = self.at;
        if let Some(keyword) = self.keyword() {
            return Ok(pool.keyword(keyword));
        }
        match self.peek() {
            Some(b'"') => return Ok(Value::Text(self.string()?.into())),
            Some(b'+' | b'-' | b'0'..=b'9') if self.is_number() => {
                let text = edn_atom::number(self.token(), start)?;
                return Ok(text.parse().map_or_else(|_| Value::Literal(Arc::from(&*text)), Value::Integer));
            }
            Some(b'[') if depth < NESTING_LIMIT => {
                return pool.vector(self, depth, |edn, pool| edn.list(pool, Bracket::Vector, depth + 1));
            }
            // A list equals the vector with the same elements.
            Some(b'(') if depth < NESTING_LIMIT => return self.list(pool, Bracket::List, depth + 1),
            Some(b'n') if self.token() == "nil" => return Ok(Value::Null),
            _ => self.at = start,
        }
        let mut out = String::new();
        self.form(Some(&mut out), depth)?;
        Ok(Value::Literal(out.into()))
    }

    /// Reads the elements of a list, vector or set into a [`Value::List`].
    fn list(&mut self, pool: &mut Pool<'a>, bracket: Bracket, depth: usize) -> ParseResult<Value> {
        let (open, first) = (self.at, pool.stack.len());
        self.at += bracket.opening().len();
        self.rest_of_list(pool, bracket, open, first, depth)
    }

    /// Continues to read the collection opened at `open`, whose elements so far are in `pool.stack[first..]`.
    fn rest_of_list(
        &mut self,
        pool: &mut Pool<'a>,
        bracket: Bracket,
        open: usize,
        first: usize,
        depth: usize,
    ) -> ParseResult<Value> {
        loop {
            // Most of a list-append history consists of integers that are separated by single spaces.
            while let Some(number) = self.short_integer() {
                pool.stack.push(Value::Integer(number));
                self.at += usize::from(self.peek() == Some(b' '));
            }
            if !self.has_more(bracket, open, depth)? {
                return Ok(pool.stack.drain(first..).collect());
            }
            let element = self.pooled_value(pool, depth)?;
            pool.stack.push(element);
            self.at += usize::from(self.peek() == Some(b' '));
        }
    }

    /// Reads an unsigned integer in canonical form with at most 18 digits. Consumes nothing if there is none.
    #[inline(always)]
    #[allow(clippy::inline_always)] // the call costs more than a short number
    pub fn short_integer(&mut self) -> Option<i64> {
        let mut json = Json::new(self.text, self.at);
        let number = json.short_integer()?;
        let is_complete = json.peek().is_none_or(|byte| byte.is_ascii() && !CONSTITUENTS[usize::from(byte)]);
        is_complete.then(|| self.at = json.at)?;
        Some(number)
    }

    /// Reads a keyword that starts with `a`-`z`, including its colon. Consumes nothing otherwise.
    #[inline]
    pub fn keyword(&mut self) -> Option<&'a str> {
        matches!(self.text.as_bytes()[self.at..], [b':', b'a'..=b'z', ..]).then(|| self.token())
    }

    /// Reads a symbol, keyword, number or tag. Returns an empty string if none starts here.
    #[inline(always)]
    #[allow(clippy::inline_always)] // the call costs as much as a short keyword
    pub fn token(&mut self) -> &'a str {
        let rest = &self.text[self.at..];
        let mut length = rest.bytes().take_while(|&byte| CONSTITUENTS[usize::from(byte)]).count();
        if rest.as_bytes().get(length).is_some_and(|byte| !byte.is_ascii()) {
            length = rest.find(|c| !is_constituent(c)).unwrap_or(rest.len());
        }
        self.at += length;
        &rest[..length]
    }

    /// Returns whether a number starts here, as opposed to a symbol such as `-`.
    fn is_number(&self) -> bool {
        let bytes = &self.text.as_bytes()[self.at..];
        let digits = bytes.strip_prefix(b"+").or_else(|| bytes.strip_prefix(b"-")).unwrap_or(bytes);
        digits.first().is_some_and(u8::is_ascii_digit)
    }

    /// Reads a string, which may span lines. The result borrows from the input unless the string has escapes.
    pub fn string(&mut self) -> ParseResult<Cow<'a, str>> {
        let open = self.at;
        self.at += 1;
        let mut out: Option<String> = None;
        let mut run_start = self.at;
        loop {
            let rest = &self.text.as_bytes()[self.at..];
            let Some(length) = rest.iter().position(|&byte| byte == b'"' || byte == b'\\') else {
                return Err(RawError::expected(self.text.len(), "a closing `\"`")
                    .note_line("the string starts", open));
            };
            self.at += length;
            let text = &self.text[run_start..self.at];
            if rest[length] == b'"' {
                self.at += 1;
                return Ok(out.map_or(Cow::Borrowed(text), |out| Cow::Owned(out + text)));
            }
            let out = out.get_or_insert_default();
            out.push_str(text);
            let (c, length) = edn_atom::string_escape(&self.text[self.at..])
                .ok_or_else(|| RawError::expected(self.at, edn_atom::STRING_ESCAPES))?;
            out.push(c);
            self.at += length;
            run_start = self.at;
        }
    }

    /// Reads a form, and appends its canonical text to `out` if one is given.
    fn form(&mut self, out: Option<&mut String>, depth: usize) -> ParseResult<()> {
        let at = self.at;
        let deeper = || {
            if depth == NESTING_LIMIT {
                return Err(RawError::expected(at, format!("at most {NESTING_LIMIT} levels of nesting")));
            }
            Ok(depth + 1)
        };
        match self.peek() {
            Some(b'(') => self.collection(out, Bracket::List, None, deeper()?),
            Some(b'[') => self.collection(out, Bracket::Vector, None, deeper()?),
            Some(b'{') => self.collection(out, Bracket::Map, None, deeper()?),
            Some(b'#') if self.looking_at("#{") => self.collection(out, Bracket::Set, None, deeper()?),
            Some(b'#') => self.dispatch(out, deeper()?),
            Some(b'"') => {
                let text = self.string()?;
                if let Some(out) = out {
                    canonical::quote(&text, out);
                }
                Ok(())
            }
            Some(b'\\') => {
                self.at += 1;
                let rest = &self.text[self.at..];
                let (c, length) = edn_atom::character(rest)
                    .filter(|&(_, length)| !rest[length..].starts_with(is_constituent))
                    .ok_or_else(|| {
                        RawError::expected(at, "a character such as `\\a`, `\\newline` or `\\u03b1`")
                    })?;
                self.at += length;
                if let Some(out) = out {
                    edn_atom::write_character(c, out);
                }
                Ok(())
            }
            Some(b'+' | b'-' | b'0'..=b'9') if self.is_number() => {
                let number = edn_atom::number(self.token(), at)?;
                emit(out, &number);
                Ok(())
            }
            _ => {
                let token = self.token();
                if token.is_empty() || token.starts_with('\'') || matches!(token, ":" | "::") {
                    return Err(RawError::expected(at, "a value"));
                }
                emit(out, token);
                Ok(())
            }
        }
    }

    /// Reads a form that starts with `#` and is not a set: a tagged value, a symbolic number (`##NaN`) or a
    /// Clojure-only form.
    fn dispatch(&mut self, mut out: Option<&mut String>, depth: usize) -> ParseResult<()> {
        let at = self.at;
        self.at += 1;
        if let Some(b'"' | b'<' | b'\'') = self.peek() {
            self.skip_clojure_form()?;
            emit(out, &self.text[at..self.at]);
            return Ok(());
        }
        let symbolic = self.peek() == Some(b'#');
        let tag = self.token();
        if symbolic {
            if !matches!(tag, "#NaN" | "#Inf" | "#-Inf") {
                return Err(RawError::expected(at, "`##NaN`, `##Inf` or `##-Inf`"));
            }
            emit(out, &self.text[at..self.at]);
            return Ok(());
        }
        if !tag.starts_with(|c: char| c.is_alphabetic() || c == ':') {
            return Err(RawError::expected(at, "`#{`, `#_` or a tag such as `#inst`"));
        }
        let prefix = &self.text[at..self.at];
        self.skip_blank_at_depth(depth)?;
        if let (Some(namespace), Some(b'{')) = (tag.strip_prefix(':'), self.peek()) {
            return self.collection(out, Bracket::Map, Some(namespace), depth);
        }

        emit(out.as_deref_mut(), prefix);
        emit(out.as_deref_mut(), " ");
        if let ("inst", Some(b'"'), Some(out)) = (tag, self.peek(), out.as_deref_mut()) {
            let date = self.string()?;
            canonical::quote(canonical_instant(&date).as_deref().unwrap_or(&date), out);
            return Ok(());
        }
        self.form(out, depth)
    }

    /// Skips a form that Clojure prints but EDN does not define. The caller uses the form's source text as
    /// the value.
    fn skip_clojure_form(&mut self) -> ParseResult<()> {
        let start = self.at;
        let bytes = self.text.as_bytes();
        let unclosed = |closing: &str| {
            RawError::expected(bytes.len(), format!("a closing `{closing}`"))
                .note_line("the unclosed value starts", start)
        };
        match self.peek() {
            Some(b'"') => {
                // Escapes are not interpreted, but an escaped quote does not end the regular expression.
                self.at += 1;
                while self.peek().ok_or_else(|| unclosed("\""))? != b'"' {
                    self.at += if self.peek() == Some(b'\\') { 2 } else { 1 };
                }
                self.at += 1;
            }
            Some(b'<') => {
                let mut depth = 0_usize;
                loop {
                    match self.peek().ok_or_else(|| unclosed(">"))? {
                        b'<' => depth += 1,
                        b'>' => depth -= 1,
                        _ => {}
                    }
                    self.at += 1;
                    if depth == 0 {
                        break;
                    }
                }
            }
            _ => _ = self.token(),
        }
        Ok(())
    }

    /// Reads a collection, and appends its canonical text to `out` if one is given. A map may have a `namespace` for its keys.
    fn collection(
        &mut self,
        mut out: Option<&mut String>,
        bracket: Bracket,
        namespace: Option<&str>,
        depth: usize,
    ) -> ParseResult<()> {
        let open = self.at;
        self.at += bracket.opening().len();
        let (opening, separator) = match bracket {
            Bracket::List | Bracket::Vector => ("[", " "),
            Bracket::Map => ("{", ", "),
            Bracket::Set => ("#{", " "),
        };
        let closing = bracket.closing();
        emit(out.as_deref_mut(), opening);
        let mut entries: Vec<Entry> = Vec::new();
        let mut first = true;
        while self.has_more(bracket, open, depth)? {
            let at = self.at;
            let start = out.as_deref_mut().map(|out| {
                out.push_str(if std::mem::take(&mut first) { "" } else { separator });
                out.len()
            });
            self.form(out.as_deref_mut(), depth)?;
            if let (Some(namespace), Some(start), Some(out)) = (namespace, start, out.as_deref_mut()) {
                qualify_key(out, start, namespace);
            }
            let key_end = out.as_deref().map(String::len);
            if matches!(bracket, Bracket::Map) {
                if !self.has_more(bracket, open, depth)? {
                    return Err(RawError::expected(self.at - 1, "a value for the last key of the map"));
                }
                emit(out.as_deref_mut(), " ");
                self.form(out.as_deref_mut(), depth)?;
            }
            if let (Some(start), Some(key_end), Some(out), Bracket::Map | Bracket::Set) =
                (start, key_end, out.as_deref(), bracket)
            {
                entries.push(Entry { key: start..key_end, end: out.len(), at });
            }
        }
        if let Some(out) = out {
            canonical::sort_entries(out, &mut entries, separator).map_err(|at| match bracket {
                Bracket::Map => {
                    RawError::expected(at, "unique map keys").note("this key appears earlier in the same map")
                }
                _ => RawError::expected(at, "unique set elements")
                    .note("this element appears earlier in the same set"),
            })?;
            out.push(if opening == "[" { ']' } else { closing });
        }
        Ok(())
    }

    /// Returns whether the collection opened at `open` has another element. If it does not, consumes the
    /// closing bracket.
    #[inline(always)]
    #[allow(clippy::inline_always)] // called for every element
    pub fn has_more(&mut self, bracket: Bracket, open: usize, depth: usize) -> ParseResult<bool> {
        self.skip_blank_at_depth(depth)?;
        let closing = bracket.closing();
        match self.peek() {
            Some(byte) if char::from(byte) == closing => {
                self.at += 1;
                Ok(false)
            }
            None | Some(b')' | b']' | b'}') => Err(unclosed(self.at, bracket.opening(), closing, open)),
            Some(_) => Ok(true),
        }
    }
}

/// Parses the entries of a map from its canonical EDN or JSON text. Returns `None` if the value is not a map.
#[inline]
pub fn map_entries(map: &Value) -> Option<Vec<(Value, Value)>> {
    let Value::Literal(text) = map else { return None };
    text.starts_with('{').then_some(())?;
    let mut entries = Vec::new();
    let json_result = Json::new(text, 0).members(|_, name, json| {
        entries.push((Value::from(&*name), json.value()?));
        Ok(())
    });
    if json_result.is_ok() {
        return Some(entries);
    }
    let (mut edn, mut pool) = (Edn::new(text, 1), Pool::default());
    entries.clear();
    while edn.has_more(Bracket::Map, 0, 1).ok()? {
        let key = edn.pooled_value(&mut pool, 1).ok()?;
        edn.has_more(Bracket::Map, 0, 1).ok()?.then_some(())?;
        entries.push((key, edn.pooled_value(&mut pool, 1).ok()?));
    }
    Some(entries)
}

/// Parses the canonical text of a set into a list of its elements. Returns `None` if the text is not a set.
#[inline]
pub fn set_elements(text: &str) -> Option<Value> {
    text.starts_with("#{")
        .then(|| Edn::new(text, 0).list(&mut Pool::default(), Bracket::Set, 1).ok())
        .flatten()
}

/// Returns the error for an unclosed bracket.
#[inline]
pub fn unclosed(at: usize, opening: &str, closing: char, open: usize) -> RawError {
    RawError::expected(at, format!("`{closing}`")).note_line(format!("the unclosed `{opening}` is"), open)
}

/// For each byte, whether it is an ASCII character that may appear in a symbol, keyword, number or tag.
static CONSTITUENTS: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0_u8;
    while byte < 0x80 {
        table[byte as usize] = matches!(byte, b'!' | b'#'..=b'\'' | b'*' | b'+' | b'-'..=b':' | b'<'..=b'?' | b'_' | b'|')
            || byte.is_ascii_alphabetic();
        byte += 1;
    }
    table
};

fn is_constituent(c: char) -> bool {
    if c.is_ascii() { CONSTITUENTS[c as usize] } else { c.is_alphanumeric() }
}
