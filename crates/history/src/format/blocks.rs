//! Reads a file in blocks of whole lines, so that its text is never in memory.
//!
//! Each block is parsed like a file of its own, and its records go to one reader. An error message needs the text around the
//! error, so anything but a clean result makes the caller read the entire file instead.

use std::cell::RefCell;
use std::io::Read;

use super::error::{ParseResult, RawError};
use super::source::{Source, Syntax};
use super::{
    Detected, Note, ReadOptions, Reading, conclude, detect, encoding, etcd, events, ignored, jepsen_log,
    read_syntaxes,
};

/// The blocks that follow the first.
struct Blocks<'r> {
    input: &'r mut dyn Read,
    block_bytes: usize,
    /// The current block, followed by the start of the next.
    buffer: Vec<u8>,
    /// The length of the current block, and its offset in the file.
    length: usize,
    start: usize,
}

impl Blocks<'_> {
    /// Returns the offset and the text of the next block, which is empty at the end. Returns `None` unless it is plain UTF-8
    /// with a line feed.
    fn next(&mut self) -> Option<(usize, &str)> {
        self.buffer.drain(..self.length);
        self.start += self.length;
        self.buffer.try_reserve(self.block_bytes).ok()?;
        let count = self.input.take(self.block_bytes as u64).read_to_end(&mut self.buffer).ok()?;

        let is_last = count < self.block_bytes;
        self.length = if is_last {
            self.buffer.len()
        } else {
            self.buffer.iter().rposition(|&byte| byte == b'\n')? + 1
        };
        Some((self.start, std::str::from_utf8(&self.buffer[..self.length]).ok()?))
    }
}

/// Returns whether the first block of a file has the layout of line records, and shows whether they are events.
fn has_line_records(syntax: &Syntax<'_>, first: &str, options: &ReadOptions) -> bool {
    let Some(syntax) = syntax.continued(first, true) else { return false };
    let source = Source { files: &[(0, syntax)], ..Source::default() };
    !source.starts_with(etcd::is_etcd)
        && (source.is_edn() || source.find_map(|row| events::is_event(row, &options.names)).is_some())
}

/// Reads a history whose records are on lines of their own, `block_bytes` at a time.
///
/// Returns `None` if the input must be given to [`read`](super::read) instead: it has an error, another layout or encoding,
/// or the options have a mapping. Otherwise, the result is the same.
#[doc(hidden)]
pub fn read_in_blocks(input: &mut dyn Read, block_bytes: usize, options: &ReadOptions) -> Option<Reading> {
    if options.raw || !options.names.is_empty() {
        return None;
    }
    let mut blocks = Blocks { input, block_bytes, buffer: Vec::new(), length: 0, start: 0 };
    let first = blocks.next()?.1.to_owned();
    let is_plain = encoding::decode_file(first.as_bytes()).is_ok_and(|decoded| decoded.text == first);
    if !is_plain || jepsen_log::json::may_be_wrapped(&first) {
        return None;
    }
    let Detected::Records(syntax) = detect(&first, options).ok()? else { return None };
    if !has_line_records(&syntax, &first, options) {
        return None;
    }

    let unread = RefCell::new(Some(blocks));
    let rest = |first: &Syntax<'_>, visit: &mut dyn FnMut(usize, &Syntax<'_>) -> ParseResult<Vec<Note>>| {
        let unsuitable = || RawError::expected(0, "a file that can be read once, in blocks");
        let mut blocks = unread.take().ok_or_else(unsuitable)?;
        loop {
            let (start, text) = blocks.next().ok_or_else(unsuitable)?;
            if text.is_empty() {
                return Ok(());
            }
            if visit(start, &first.continued(text, false).ok_or_else(unsuitable)?)?.iter().any(is_truncation)
            {
                return Err(unsuitable());
            }
        }
    };
    let mut reading = read_syntaxes(vec![(0, syntax)], &[(0, &first)], Some(&rest), options).ok()?;
    if unread.take().is_some() || reading.parsed.notes.iter().any(is_truncation) {
        return None;
    }

    reading.parsed.history.records.shrink_to_fit();
    ignored::consolidate(&mut reading.parsed.notes, &options.names);
    conclude(reading, &first, options.clone()).ok()
}

/// Returns whether a note means that a block ended inside a record.
fn is_truncation(note: &Note) -> bool {
    matches!(note, Note::LastLineCut { .. } | Note::Unclosed)
}
