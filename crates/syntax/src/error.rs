//! Parse errors for history files.
//!
//! Parsers work with byte offsets and return a [`RawError`]. The line and column are computed only when it is
//! converted to the public [`ParseError`], so parsers need not track line numbers.

use anachron_vocabulary::Diagnostic;

/// The maximum number of characters in an error's excerpt of the offending line.
const EXCERPT_WIDTH: usize = 100;
/// The maximum number of characters that an error quotes from a token.
const TOKEN_WIDTH: usize = 40;

/// An error in a history file: its position, what was expected and what was found.
///
/// `Display` prints a single line. Use [`excerpt`](Self::excerpt) and [`caret`](Self::caret) to show the
/// offending line with a caret under the error.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}, column {column}: expected {expected}, found {found}{}", self.parenthesis())]
pub struct ParseError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The column in characters, starting at 1. A byte order mark is not counted.
    pub column: usize,
    /// A description of valid input, phrased to follow "expected".
    pub expected: String,
    /// A description of the actual input, phrased to follow "found".
    pub found: String,
    /// Hints, such as the location of a conflicting item or a way to fix the error.
    pub hints: Vec<String>,
    /// About 100 characters of the line around the error, with `…` where it was truncated. Each tab or
    /// control character is replaced by one printable character, so that columns line up.
    pub excerpt: String,
    /// The number of characters in [`excerpt`](Self::excerpt) before the error.
    pub caret: usize,
}

impl ParseError {
    /// Returns the problem and its hints, without the position.
    pub fn diagnostic(&self) -> Diagnostic {
        Diagnostic::new(format!("expected {}, found {}", self.expected, self.found))
            .with_hints(self.hints.clone())
    }

    /// Returns the hints in parentheses, where the first needs no label.
    fn parenthesis(&self) -> String {
        let Some((first, others)) = self.hints.split_first() else { return String::new() };
        format!(" ({})", Diagnostic::new(first).with_hints(others.to_vec()))
    }
}

/// The result type of this crate's parsers.
pub type ParseResult<T> = Result<T, RawError>;

/// A parse error whose position is still a byte offset. It is boxed to keep `ParseResult` small.
#[derive(Debug)]
pub struct RawError(Box<Details>);

#[derive(Debug)]
struct Details {
    at: usize,
    expected: String,
    found: Option<String>,
    note: Option<(String, Option<usize>)>,
}

impl RawError {
    /// Creates an error at offset `at`. Unless [`Self::found`] is called, the error reports the token at that
    /// offset as what was found.
    #[cold]
    pub fn expected(at: usize, expected: impl Into<String>) -> Self {
        Self(Box::new(Details { at, expected: expected.into(), found: None, note: None }))
    }

    /// Returns the byte offset of the error.
    pub fn at(&self) -> usize {
        self.0.at
    }

    /// Sets what was found, for cases where quoting the next token is not informative.
    #[must_use]
    pub fn found(mut self, found: impl Into<String>) -> Self {
        self.0.found = Some(found.into());
        self
    }

    /// Sets what was found, unless it is already set.
    #[must_use]
    pub fn or_found(mut self, found: String) -> Self {
        self.0.found.get_or_insert(found);
        self
    }

    /// Adds a note.
    #[must_use]
    pub fn note(mut self, note: impl Into<String>) -> Self {
        self.0.note = Some((note.into(), None));
        self
    }

    /// Notes that the input can be read only as a whole.
    #[must_use]
    pub fn needs_file(self) -> Self {
        self.note("this cannot be checked as a stream; save the history to a file and check the file")
    }

    /// Adds a note that ends with the line number of offset `at`: "… on line 7".
    #[must_use]
    pub fn note_line(mut self, note: impl Into<String>, at: usize) -> Self {
        self.0.note = Some((note.into(), Some(at)));
        self
    }

    /// Translates the error's offsets from a part of the input to the whole.
    #[must_use]
    pub fn map_offsets(mut self, translate: impl Fn(usize) -> usize) -> Self {
        self.0.at = translate(self.0.at);
        if let Some((_, Some(at))) = &mut self.0.note {
            *at = translate(*at);
        }
        self
    }

    /// Like [`Self::locate`] for several texts, each with the offset at which it starts. Also returns the index of the text.
    pub fn locate_among(mut self, texts: &[(usize, &str)]) -> (usize, ParseError) {
        let index_of = |at| texts.partition_point(|&(start, _)| start <= at) - 1;
        let index = index_of(self.at());
        if let Some((note, Some(at))) =
            self.0.note.take_if(|(_, at)| at.is_some_and(|at| index_of(at) != index))
        {
            let (start, text) = texts[index_of(at)];
            self = self.note(format!(
                "{note} on line {} of file {}",
                line_number(text, at - start),
                index_of(at) + 1
            ));
        }
        let (start, text) = texts[index];
        (index, self.map_offsets(|at| at - start).locate(text))
    }

    /// Converts the offset to a line and column in `text`, and extracts an excerpt of that line.
    pub fn locate(self, text: &str) -> ParseError {
        let Details { at, expected, found, note } = *self.0;
        let at = text.floor_char_boundary(at);
        let start = text[..at].rfind('\n').map_or(0, |newline| newline + 1);
        let end = text[at..].find('\n').map_or(text.len(), |length| at + length);
        let (excerpt, caret) = excerpt(&text[start..end], at - start);
        ParseError {
            line: line_number(text, at),
            column: text[start..at].chars().count() + 1,
            expected,
            found: found.unwrap_or_else(|| describe(text, at)),
            hints: Vec::from_iter(note.map(|(note, offset)| match offset {
                Some(offset) => format!("{note} on line {}", line_number(text, offset)),
                None => note,
            })),
            excerpt,
            caret,
        }
    }
}

/// The magic numbers of compression formats that are recognized but not supported.
const UNSUPPORTED_COMPRESSION: [(&[u8], &str); 4] =
    [(b"\x28\xb5\x2f\xfd", "zstd"), (b"\xfd7zXZ\0", "xz"), (b"BZh", "bzip2"), (b"PK\x03\x04", "zip")];

/// The magic number of Jepsen's binary store file, `test.jepsen`.
const JEPSEN_STORE_MAGIC: &[u8] = b"JEPSEN\0";

/// Returns an error if the bytes are a binary Jepsen store file.
pub(super) fn binary_format_error(bytes: &[u8]) -> Option<ParseError> {
    bytes.starts_with(JEPSEN_STORE_MAGIC).then(|| {
        RawError::expected(0, "a history in a text format")
            .found("a binary Jepsen store file")
            .note("use history.edn, history.txt or jepsen.log from the same directory")
            .locate("")
    })
}

/// Returns the error for input that is valid UTF-8 only up to offset `valid`.
pub fn not_utf8(bytes: &[u8], valid: usize) -> ParseError {
    let (before, rest) = bytes.split_at(valid);
    let before = std::str::from_utf8(before).expect("the prefix before the first invalid byte is UTF-8");
    let mut raw = RawError::expected(valid, "UTF-8 text").found(format!("byte 0x{:02x}", rest[0]));
    let is_truncated =
        std::str::from_utf8(rest).is_err_and(|error| error.error_len().is_none() && error.valid_up_to() == 0);
    if let Some((_, compressor)) = UNSUPPORTED_COMPRESSION.iter().find(|(magic, _)| bytes.starts_with(magic))
    {
        raw = raw.note(format!("the file is compressed with {compressor}; decompress it first"));
    } else if is_truncated {
        raw = raw.note("the file ends in the middle of a character");
    } else if valid > 0 {
        raw = raw.note("the file may use another encoding, such as Windows-1252; convert it to UTF-8");
    }
    raw.locate(before)
}

/// Returns the line number of an offset, starting at 1.
fn line_number(text: &str, at: usize) -> usize {
    count_newlines(&text[..text.floor_char_boundary(at)]) + 1
}

/// Counts the newlines in `text`.
pub fn count_newlines(text: &str) -> usize {
    // The count for a 255-byte chunk fits in a `u8`, which lets the compiler vectorize the loop.
    let count = |chunk: &[u8]| chunk.iter().map(|&byte| u8::from(byte == b'\n')).sum::<u8>();
    text.as_bytes().chunks(255).map(|chunk| usize::from(count(chunk))).sum()
}

/// Returns up to [`EXCERPT_WIDTH`] characters of `line` around byte `at`, and the caret's position in the
/// result.
fn excerpt(line: &str, at: usize) -> (String, usize) {
    let line = line.strip_suffix('\r').unwrap_or(line);
    let (before, after) = line.split_at(at.min(line.len()));
    // The text before the error gets at most two thirds of the width. The text after it gets the rest.
    let max_before = EXCERPT_WIDTH * 2 / 3;
    let mut shown_before: Vec<char> = before.chars().rev().take(max_before + 1).collect();
    let is_truncated = shown_before.len() > max_before;
    shown_before.truncate(max_before);
    let max_after = EXCERPT_WIDTH - shown_before.len();
    let mut rest = after.chars();
    let shown_after: Vec<char> = rest.by_ref().take(max_after).collect();

    let mut excerpt = String::from(if is_truncated { "…" } else { "" });
    let caret = shown_before.len() + usize::from(is_truncated);
    excerpt.extend(shown_before.iter().rev().chain(&shown_after).map(|&c| printable(c)));
    if rest.next().is_some() {
        excerpt.push('…');
    }
    (excerpt, caret)
}

fn printable(c: char) -> char {
    match c {
        '\t' => ' ',
        c if c.is_control() => '\u{fffd}',
        c => c,
    }
}

/// Describes the input at offset `at`: the end of the line or file, a token in backticks, or a control
/// character.
pub(super) fn describe(text: &str, at: usize) -> String {
    let rest = &text[at..];
    match rest.chars().next() {
        None => "the end of the file".to_owned(),
        Some('\n') => "the end of the line".to_owned(),
        Some('\r') if rest.starts_with("\r\n") => "the end of the line".to_owned(),
        Some('"') => {
            let mut escaped = false;
            let closing = rest[1..].find(|c| {
                let ends = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                ends
            });
            quoted(closing.map_or(rest, |length| &rest[..length + 2]))
        }
        Some(c) if c.is_control() => format!("the control character U+{:04X}", u32::from(c)),
        Some(c) if is_word_char(c) => quoted(&rest[..rest.find(|c| !is_word_char(c)).unwrap_or(rest.len())]),
        Some(c) => format!("`{c}`"),
    }
}

fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || "_-+.:/?!*<>=$%&#\\".contains(c)
}

/// Puts a name or token in backticks for an error message, truncating it to `TOKEN_WIDTH` characters.
pub fn quoted(text: &str) -> String {
    let mut line = text.chars().take_while(|c| !matches!(c, '\n' | '\r'));
    let shown: String = line.by_ref().take(TOKEN_WIDTH).map(printable).collect();
    let is_cut = shown.chars().count() == TOKEN_WIDTH && line.next().is_some();
    format!("`{shown}{}`", if is_cut { "…" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_and_column_count_from_one_in_characters() {
        let error = RawError::expected("é\nαβ".len(), "more").locate("é\nαβγ\n");
        assert_eq!((error.line, error.column, error.caret), (2, 3, 2));
        assert_eq!(error.to_string(), "line 2, column 3: expected more, found `γ`");
        assert_eq!(error.excerpt, "αβγ");
    }

    #[test]
    fn counts_newlines_across_chunks() {
        assert_eq!(count_newlines(&"\n".repeat(1_000)), 1_000);
        assert_eq!(count_newlines(&"ab\n".repeat(1_000)), 1_000);
        assert_eq!(count_newlines(""), 0);
    }

    #[test]
    fn describes_unexpected_input() {
        for (text, expected) in [
            ("", "the end of the file"),
            ("\nx", "the end of the line"),
            ("\r\nx", "the end of the line"),
            ("\0", "the control character U+0000"),
            ("abc def", "`abc`"),
            ("}", "`}`"),
            (r#""a\"b" c"#, r#"`"a\"b"`"#),
            ("\"open\nnext", "`\"open`"),
        ] {
            assert_eq!(describe(text, 0), expected);
        }
        assert_eq!(describe(&"9".repeat(1_000), 0), format!("`{}…`", "9".repeat(TOKEN_WIDTH)));
    }

    #[test]
    fn long_line_is_truncated_around_caret() {
        let line = format!("{}X{}", "a".repeat(500), "b".repeat(500));
        let (text, caret) = excerpt(&line, 500);
        assert_eq!(text.chars().count(), EXCERPT_WIDTH + 2);
        assert_eq!(text.chars().nth(caret), Some('X'));
        assert!(text.starts_with('…') && text.ends_with('…'));
        assert_eq!(excerpt("a\tb\0c\r", 2), ("a b\u{fffd}c".to_owned(), 2));
    }
}
