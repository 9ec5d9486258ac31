//! Iterates over the top-level objects of a JSON file.
//!
//! Objects may be one per line, elements of one array, or concatenated and pretty-printed as by `jq`:
//!
//! ```text
//! {"client":0,…}        [{"client":0,…},        {
//! {"client":1,…}         {"client":1,…}]          "client": 0,
//! ```
//!
//! One object per line is assumed unless the first line shows otherwise, because that layout confines a
//! syntax error to its line. An unclosed object at the end of the file is treated as truncated and ignored.

use std::borrow::Cow;

use super::aliases::normalize_name;
use super::error::{ParseResult, RawError};
use super::json::Json;
use super::json_fields::{for_each_member, read_members};

/// How the objects are laid out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Layout {
    Lines,
    Array,
    /// Concatenated objects, each of which may span several lines.
    Concatenated,
}

impl Layout {
    /// Detects the layout and prepares the text for [`Json`], which does not treat a newline as whitespace.
    /// If objects may span lines, newlines are replaced with carriage returns, which preserves all offsets.
    pub(super) fn detect(text: &str) -> (Self, Cow<'_, str>) {
        let start = text.trim_start();
        let first_line = start.lines().next().unwrap_or_default().trim_end();
        let layout = if start.starts_with('[') {
            Self::Array
        } else if !text.contains('\n') && first_line.contains('\r') {
            // Classic Mac OS line endings.
            Self::Concatenated
        } else if first_line.starts_with('{')
            && first_line.ends_with(['{', '[', ',', ':'])
            && is_unclosed(first_line)
        {
            Self::Concatenated
        } else {
            return (Self::Lines, Cow::Borrowed(text));
        };
        (layout, Cow::Owned(text.replace('\n', "\r")))
    }
}

/// Extracts the history from a wrapper object such as `{"model":"register","history":[…]}`. The array is
/// padded with leading spaces to preserve offsets.
pub(super) fn unwrap_history(text: &str, layout: Layout) -> Option<String> {
    const NAMES: [&str; 6] = ["history", "operations", "ops", "events", "entries", "records"];
    let mut json = first(text, layout)?;
    let mut array_at = None;
    let wrapper = json.clone();
    for_each_member(&mut json, |_, name, at| {
        let mut array = wrapper.moved_to(at);
        if array_at.is_none()
            && NAMES.contains(&&*normalize_name(&name))
            && array.expect_byte(b'[', "`[`").is_ok()
        {
            array.skip_space();
            array_at = (array.peek() == Some(b'{')).then_some(at);
        }
        Ok(())
    })
    .ok()?;
    let mut array = wrapper.moved_to(array_at?);
    let is_only_object = text[json.at..].trim().is_empty();
    array.skip().ok().filter(|()| is_only_object)?;
    Some(format!("{}{}", " ".repeat(array_at?), array.text_since(array_at?)))
}

/// Returns the names of the wrapper's other members, given the `array` that [`unwrap_history`] has extracted from it.
pub(super) fn wrapper_fields(text: &str, layout: Layout, array: &str) -> Vec<String> {
    let (start, mut names) = (array.len() - array.trim_start().len(), Vec::new());
    if let Some(mut json) = first(text, layout) {
        // The wrapper is known to be valid, so the array need not be scanned again.
        let _ = read_members(&mut json, |name, json| {
            if json.at == start {
                json.at = array.len();
                return Ok(());
            }
            names.push(name.to_owned());
            json.skip()
        });
    }
    names
}

/// Calls `visit` at the start of each object, which it must consume. Returns whether the last object was
/// truncated.
#[inline]
pub(super) fn for_each<'a>(
    text: &'a str,
    layout: Layout,
    visit: impl FnMut(&mut Json<'a>) -> ParseResult<()>,
) -> ParseResult<bool> {
    for_each_record(text, layout, false, visit)
}

/// Like [`for_each`], but a record may also be an array if `accepts_arrays` is set.
#[inline]
pub(super) fn for_each_record<'a>(
    text: &'a str,
    layout: Layout,
    accepts_arrays: bool,
    mut visit: impl FnMut(&mut Json<'a>) -> ParseResult<()>,
) -> ParseResult<bool> {
    let mut objects = Objects { accepts_arrays, ..Objects::new(text, layout) };
    let mut has_objects = false;
    loop {
        let start = objects.json.at;
        match objects
            .next()
            .and_then(|has_next| if has_next { visit(&mut objects.json).map(|()| true) } else { Ok(false) })
        {
            Ok(true) => has_objects = true,
            Ok(false) => return Ok(false),
            // A killed test can leave a partial object at the end.
            Err(error) if has_objects && objects.is_truncated(start, &error) => return Ok(true),
            Err(error) => return Err(error),
        }
    }
}

/// Returns a parser positioned at the first object.
pub(super) fn first(text: &str, layout: Layout) -> Option<Json<'_>> {
    let mut objects = Objects::new(text, layout);
    objects.next().is_ok_and(|has_next| has_next).then_some(objects.json)
}

/// A cursor over the top-level objects.
struct Objects<'a> {
    /// The parser, which is positioned at an object after [`Self::next`]. The caller must consume that
    /// object.
    json: Json<'a>,
    text: &'a str,
    layout: Layout,
    count: usize,
    accepts_arrays: bool,
}

impl<'a> Objects<'a> {
    fn new(text: &'a str, layout: Layout) -> Self {
        Self { json: Json::new(text, 0), text, layout, count: 0, accepts_arrays: false }
    }

    /// Advances to the next object. Returns `false` at the end of the input.
    #[inline]
    fn next(&mut self) -> ParseResult<bool> {
        self.json.skip_space();
        let has_next = match self.layout {
            Layout::Lines => self.next_line()?,
            Layout::Array => self.next_element()?,
            Layout::Concatenated => self.json.peek().is_some(),
        };
        if has_next
            && self.json.peek() != Some(b'{')
            && !(self.accepts_arrays && self.json.peek() == Some(b'['))
        {
            return Err(RawError::expected(self.json.at, "a JSON object"));
        }
        self.count += 1;
        Ok(has_next)
    }

    #[inline]
    fn next_line(&mut self) -> ParseResult<bool> {
        if self.count > 0 && !matches!(self.json.peek(), None | Some(b'\n')) {
            return Err(
                RawError::expected(self.json.at, "the end of the line").note("write one object per line")
            );
        }
        while self.json.peek() == Some(b'\n') {
            self.json.at += 1;
            self.json.skip_space();
        }
        Ok(self.json.peek().is_some())
    }

    fn next_element(&mut self) -> ParseResult<bool> {
        let (expected, separator) = if self.count == 0 { ("`[`", b'[') } else { ("`,` or `]`", b',') };
        if self.json.peek() == Some(b']') && self.count > 0 {
            self.json.at += 1;
            self.json.skip_space();
            return match self.json.peek() {
                None => Ok(false),
                Some(_) => Err(RawError::expected(self.json.at, "the end of the file after the closing `]`")),
            };
        }
        self.json.expect_byte(separator, expected)?;
        self.json.skip_space();
        Ok(true)
    }

    /// Returns whether `error` is due to truncation: the file ends inside the object at `start`, or before
    /// the enclosing array is closed.
    fn is_truncated(&self, start: usize, error: &RawError) -> bool {
        let rest = self.text[start..].trim();
        if self.layout == Layout::Lines && (rest.contains('\n') || !rest.starts_with('{')) {
            return false;
        }
        // An object that lacks its closing brace in the middle of the file also appears to extend to the end.
        // In that case, more objects follow the position of the error.
        let unread = self.text.get(error.at()..).unwrap_or_default();
        let is_open_string = unread.starts_with('"') && Json::new(unread, 0).string("a string").is_err();
        let has_more = self.layout != Layout::Lines && !is_open_string && unread.contains(['{', '}']);
        !has_more && is_unclosed(rest)
    }
}

/// Returns whether `text` ends before its first array or object is closed.
pub(super) fn is_unclosed(text: &str) -> bool {
    let (mut depth, mut in_string, mut is_escaped) = (0_usize, false, false);
    for byte in text.bytes() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if in_string => is_escaped = true,
            b'"' => in_string = !in_string,
            // A string cannot span lines, so this is a syntax error rather than a truncation.
            b'\r' if in_string => return false,
            _ if in_string => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth <= 1 => return false,
            b'}' | b']' => depth -= 1,
            _ => {}
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first field name of each object, concatenated, and whether the file was truncated.
    fn objects(text: &str) -> Result<(String, bool), String> {
        let (layout, prepared) = Layout::detect(text);
        let mut names = String::new();
        let truncated = for_each(&prepared, layout, |json| {
            let start = json.at;
            json.skip()?;
            names.extend(text[start..].split('"').nth(1));
            Ok(())
        });
        let truncated = truncated.map_err(|error| error.locate(text).to_string())?;
        Ok((names, truncated))
    }

    #[test]
    fn all_layouts_yield_the_same_objects() {
        for text in [
            "{\"a\":1}\n\n {\"b\":2}\r\n{\"c\":3}",
            "[{\"a\":1}, {\"b\":2},\n{\"c\":3}]\n",
            "[\n  {\n    \"a\": 1\n  },\n  {\"b\":2},{\"c\":[\n]}\n]",
            "{\n  \"a\": 1\n}\n{\"b\":2} {\n\"c\":3}",
            "{\"a\":1}\r{\"b\":2}\r{\"c\":3}\r",
        ] {
            assert_eq!(objects(text), Ok(("abc".to_owned(), false)), "{text}");
        }
    }

    #[test]
    fn unwraps_history_from_wrapper_object() {
        let text = r#"{"model":"register","tags":[1],"history":[{"a":1},{"b":2}],"seed":7}"#;
        let array = unwrap_history(text, Layout::Lines).expect("an array");
        assert_eq!(array.trim_start(), r#"[{"a":1},{"b":2}]"#);
        assert_eq!(array.find('['), text.find("[{"));
        for text in [r#"{"f":"read"}"#, r#"{"history":[1]}"#, "{\"history\":[{}]}\n{}", r#"{"history":[{}"#] {
            assert_eq!(unwrap_history(text, Layout::Lines), None, "{text}");
        }
    }

    #[test]
    fn distinguishes_truncation_from_syntax_errors() {
        for text in [
            "{\"a\":1}\n{\"b\":\"}",
            "{\"a\":1}\n{\"b\":{}\n",
            "[{\"a\":1},{\"b\":1",
            "[{\"a\":1},",
            "[{\"a\":1},{\"b\":{},\"c\":\"{x} y",
            "[{\"a\":1}\n",
            "{\n\"a\":1}\n{\"b\":\n1",
        ] {
            assert_eq!(objects(text), Ok(("a".to_owned(), true)), "{text}");
        }
        for (text, expected) in [
            ("{\"a\":1}\n{\"b\":1\n{\"c\":1}", "line 2"),
            ("{\"a\":1} {\"b\":1}", "the end of the line"),
            ("[{\"a\":1} {\"b\":1}]", "expected `,` or `]`"),
            ("{\n\"a\":1}\n{\"b\":1\n{\"c\":1}\n", "line 4"),
            ("[{\"a\":1},\n{\"b\":1,\n{\"c\":1},\n", "line 3"),
            ("[{\"a\":1}] 5", "the end of the file"),
            ("[{\"a\":1},]", "a JSON object"),
            ("[{\"a\":1},{\"b\" 1}]", "expected `:`"),
        ] {
            let error = objects(text).expect_err(expected);
            assert!(error.contains(expected), "{error}");
        }
    }
}
