//! Reads a file in blocks of whole lines, so that its text is never in memory.
//!
//! Each block is parsed like a file of its own, and its records go to one reader. An error message needs the text around the
//! error, so anything but a clean result makes the caller read the entire file instead.

use std::cell::RefCell;
use std::io::{BufReader, Read};

use anachron_syntax::encoding;
use anachron_syntax::encoding::Decoder;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::template::{Lookahead, Matches, SharedTrie};

use super::source::{Rest, Source, Syntax};
use super::{
    Detected, Note, ReadOptions, Reading, conclude, detect, etcd, events, ignored, jepsen_log, read_syntaxes,
};

/// Whole lines of a file. The block after the last line is empty.
#[derive(Default)]
pub struct Block {
    text: String,
    matches: Matches,
}

impl Block {
    /// Does the part of the parsing that needs no earlier block. This is optional, and pays only on another thread.
    pub fn scan(&mut self, trie: &SharedTrie) {
        self.matches.find(&self.text, trie);
    }
}

/// Decodes a file and divides it into blocks.
pub struct Blocks<R> {
    input: BufReader<R>,
    decoder: Decoder,
    has_ended: bool,
    block_bytes: usize,
    /// The start of the next block.
    partial_line: Vec<u8>,
}

impl<R: Read> Blocks<R> {
    /// Creates a reader of blocks of about `block_bytes` each.
    pub fn new(input: R, block_bytes: usize) -> Self {
        Self {
            input: BufReader::new(input),
            decoder: Decoder::default(),
            has_ended: false,
            block_bytes,
            partial_line: Vec::new(),
        }
    }

    /// Reads the next block into the memory of a `used` one. Returns `None` unless it is valid text with a line feed.
    pub fn refill(&mut self, used: Block) -> Option<Block> {
        let Block { text, mut matches } = used;
        matches.clear();
        let mut bytes = text.into_bytes();
        bytes.clear();
        bytes.append(&mut self.partial_line);
        bytes.try_reserve(self.block_bytes).ok()?;
        if !self.has_ended {
            self.has_ended = self.decoder.read_block(&mut self.input, self.block_bytes, &mut bytes)?;
        }

        if !self.has_ended {
            let length = bytes.iter().rposition(|&byte| byte == b'\n')? + 1;
            self.partial_line.extend(bytes.drain(length..));
        }
        let text = encoding::remove_inner_marks(String::from_utf8(bytes).ok()?.into()).into_owned();
        Some(Block { text, matches })
    }
}

/// Returns whether the first block of a file has the layout of line records, and shows whether they are events.
fn has_line_records(source: Source<'_>, options: &ReadOptions) -> bool {
    !source.starts_with(etcd::is_etcd)
        && (source.is_edn()
            || source.find_map(|row| events::detection::is_event(row, &options.names)).is_some())
}

/// Reads a history whose records are on lines of their own. `refill` exchanges each block for the next.
///
/// Returns `None` if the input must be given to [`read`](super::read) instead: it has an error or another layout,
/// or a mapping renames something. Otherwise, the result is the same.
pub fn read_in_blocks(
    refill: &mut dyn FnMut(Block) -> Option<Block>,
    trie: &SharedTrie,
    options: &ReadOptions,
) -> Option<Reading> {
    if options.raw || options.names.renames() {
        return None;
    }
    let first = refill(Block::default())?.text;
    // The decoded text may still start like a binary format.
    let is_plain = encoding::decode_file(first.as_bytes()).is_ok_and(|decoded| decoded.text == first);
    if !is_plain || jepsen_log::json::may_be_wrapped(&first) {
        return None;
    }
    let Detected::Records(syntax) = detect(&first, options).ok()? else { return None };
    let syntax = syntax.continued(&first, true)?;
    let files = vec![(0, syntax)];
    if !has_line_records(Source { files: &files, ..Source::default() }, options) {
        return None;
    }

    let lookahead = Lookahead { trie, matches: RefCell::default() };
    let unread = RefCell::new(Some(refill));
    let for_each = |syntax: &Syntax<'_>,
                    visit: &mut dyn FnMut(usize, &Syntax<'_>) -> ParseResult<Vec<Note>>| {
        let unsuitable = || RawError::expected(0, "a file that can be read once, in blocks");
        let refill = unread.take().ok_or_else(unsuitable)?;
        let mut start = first.len();
        let mut used = Block::default();
        loop {
            let Block { text, matches } = refill(used).ok_or_else(unsuitable)?;
            if text.is_empty() {
                return Ok(());
            }
            lookahead.matches.replace(matches);
            if visit(start, &syntax.continued(&text, false).ok_or_else(unsuitable)?)?
                .iter()
                .any(Note::is_truncation)
            {
                return Err(unsuitable());
            }
            start += text.len();
            used = Block { text, matches: lookahead.matches.take() };
        }
    };
    let rest = Rest { for_each: &for_each, lookahead: &lookahead };
    let mut reading = read_syntaxes(files, &[(0, &first)], Some(rest), options).ok()?;
    if unread.take().is_some() || reading.parsed.notes.iter().any(Note::is_truncation) {
        return None;
    }

    reading.parsed.history.records.shrink_to_fit();
    ignored::consolidate(&mut reading.parsed.notes, &options.names);
    conclude(reading, &first, options.clone()).ok()
}
