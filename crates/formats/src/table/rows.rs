//! Splits the text of a table into rows and cells.
//!
//! Quoting follows RFC 4180: a quoted cell may contain separators, line breaks and doubled quotes. In
//! addition, a separator inside brackets does not end a cell, so `[7,8]` needs no quotes, and cells may be
//! separated by runs of spaces. The `csv` crate supports neither, and does not report the position of a cell
//! or an unclosed quote.

use std::borrow::Cow;

use anachron_syntax::error::{ParseResult, RawError};

/// The content of a cell without its quotes and surrounding spaces, and its position in the file.
pub(super) struct Cell<'a> {
    pub(super) text: Cow<'a, str>,
    pub(super) at: usize,
    /// The content with its surrounding spaces, if the cell is quoted.
    pub(super) quoted: Option<String>,
}

impl Cell<'_> {
    /// Returns the content with any spaces that are inside its quotes.
    pub(super) fn spelling(&self) -> &str {
        self.quoted.as_deref().unwrap_or(&self.text)
    }
}

/// The byte between two cells. A space represents any run of spaces and tabs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Separator(pub(super) u8);

impl Separator {
    pub(super) const ALL: [Self; 5] = [Self(b'\t'), Self(b','), Self::SEMICOLON, Self(b'|'), Self(b' ')];
    pub(super) const SEMICOLON: Self = Self(b';');

    /// Reads the row that starts at `start`. Returns its cells and the position of its line end.
    pub(super) fn row(self, text: &str, start: usize) -> ParseResult<(Vec<Cell<'_>>, usize)> {
        let bytes = text.as_bytes();
        let mut cells = Vec::with_capacity(8);
        let mut at = start;
        let mut track_brackets = true;
        loop {
            while bytes.get(at).is_some_and(|&byte| byte == b' ' || byte == b'\t' && self.0 != b'\t') {
                at += 1;
            }
            let cell_at = at;
            let quoted = if bytes.get(at) == Some(&b'"') { Some(read_quoted(text, &mut at)?) } else { None };
            let rest = self.read_unquoted(text, &mut at, &mut track_brackets);
            let quoted = quoted.map(|quoted| quoted + rest.trim_end());
            let text = match &quoted {
                Some(quoted) => Cow::Owned(quoted.trim().to_owned()),
                None => Cow::Borrowed(rest.trim()),
            };
            cells.push(Cell { text, at: cell_at, quoted });
            if matches!(bytes.get(at), None | Some(b'\r' | b'\n')) {
                return Ok((cells, at));
            }
            at += 1;
        }
    }

    /// Reads up to the next separator outside brackets, or to the end of the line.
    fn read_unquoted<'a>(self, text: &'a str, at: &mut usize, track_brackets: &mut bool) -> &'a str {
        let start = *at;
        let mut depth = 0_usize;
        for byte in text[start..].bytes() {
            match byte {
                b'\r' | b'\n' => break,
                _ if depth == 0 && (byte == self.0 || byte == b'\t' && self.0 == b' ') => break,
                b'[' | b'{' | b'(' if *track_brackets => depth += 1,
                b']' | b'}' | b')' => depth = depth.saturating_sub(1),
                _ => {}
            }
            *at += 1;
        }
        let cell = &text[start..*at];
        // A bracket that is never closed is ordinary text, such as `:(`. Ignore brackets in the rest of the
        // row, so that parsing takes linear time.
        match cell.bytes().position(|byte| byte == self.0).filter(|_| depth > 0) {
            Some(length) => {
                *track_brackets = false;
                *at = start + length;
                &cell[..length]
            }
            None => cell,
        }
    }
}

/// Reads a quoted string, starting at its opening quote.
fn read_quoted(text: &str, at: &mut usize) -> ParseResult<String> {
    let open = *at;
    let mut content = String::new();
    loop {
        let rest = &text[*at + 1..];
        let length = rest.find('"').ok_or_else(|| {
            RawError::expected(open, "a closing `\"` for the cell that starts here")
                .found("the end of the file")
        })?;
        content.push_str(&rest[..length]);
        *at += length + 2;
        if !text[*at..].starts_with('"') {
            return Ok(content);
        }
        content.push('"');
    }
}

/// Returns the line that starts at `start`, without its line end.
pub(super) fn line(text: &str, start: usize) -> &str {
    let rest = &text[start..];
    &rest[..rest.find(['\r', '\n']).unwrap_or(rest.len())]
}

/// Returns the start of the line that follows the line end at `end`.
pub(super) fn next_line(text: &str, end: usize) -> usize {
    (end + if text[end..].starts_with("\r\n") { 2 } else { 1 }).min(text.len())
}
