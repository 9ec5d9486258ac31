//! Divides the memory limit among the parts of a stream, and estimates what it takes to hold an entire history.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use anachron_checker::stream::size;
use anachron_experiment::memory::free_memory;
use anachron_history::{Decoder, History, Record};
use anachron_vocabulary::{Operation, Outcome};

use super::input::{CHUNK_BYTES, is_compressed, piece_bytes};

/// The memory for the program itself and its input buffers.
const PROCESS_BYTES: usize = 12 << 20;
/// A history that needs no more than this is loaded whatever the limit, which then applies only to the search.
pub(super) const SMALL_HISTORY_BYTES: usize = 12 << 20;

/// The memory of a parsed number, string or list, apart from its text.
const PARSE_BYTES_PER_VALUE: usize = 24;
/// The memory to check a history, per value in its text, if every operation has its own key.
const CHECK_BYTES_PER_VALUE: usize = 80;
/// The memory to check a parsed history, apart from any search.
const CHECK_BYTES_PER_OPERATION: usize = 250;
const CHECK_BYTES_PER_KEY: usize = 300;
const CHECK_BYTES_PER_STEP: usize = 300;
/// The largest ratio that the decoder accepts for a long compressed input.
const MAX_COMPRESSION: usize = 200;

/// The limits, in bytes, of the parts of an incremental check.
///
/// They add up to more than the total, because the journal is dropped when the online checker is large, and the other
/// parts mostly hold values that the online checker has also counted.
#[derive(Clone, Copy)]
pub(super) struct Shares {
    pub(super) total: usize,
    pub(super) online: usize,
    pub(super) journal: usize,
    pub(super) keys: usize,
    /// For the calls that have not returned, and the times of the last `lag` calls.
    pub(super) pending: usize,
    pub(super) provisional: usize,
    pub(super) failures: usize,
}

impl Shares {
    pub(super) fn of(limit: usize) -> Self {
        let total = limit - PROCESS_BYTES.min(limit / 4);
        Self {
            total,
            online: total / 8 * 7,
            journal: total / 8,
            keys: total / 8,
            pending: total / 3,
            provisional: total / 16,
            failures: total / 32,
        }
    }
}

/// Estimates the memory for a history in any format from the length of its text and the number of values in it.
#[derive(Default)]
pub(super) struct Footprint {
    pub(super) len: usize,
    values: usize,
    position: Position,
}

#[derive(Clone, Copy, Default)]
enum Position {
    #[default]
    Between,
    Word,
    String,
    Escape,
    AfterString,
}

impl Footprint {
    /// Returns the footprint of `len` bytes of one-digit numbers, which need not be scanned if even that fits.
    pub(super) fn worst_case(len: usize) -> Self {
        Self { len, values: len / 2, position: Position::Between }
    }

    /// Adds the next part of the text. JSON field names and EDN keywords do not count as values.
    pub(super) fn scan(&mut self, text: &[u8]) {
        self.len += text.len();
        for &byte in text {
            self.position = match (self.position, byte) {
                (Position::String, b'"') => Position::AfterString,
                (Position::String, b'\\') => Position::Escape,
                (Position::String | Position::Escape, _) if byte != b'\n' => Position::String,
                (Position::AfterString, b':') => {
                    self.values -= 1;
                    Position::Between
                }
                (_, b'"' | b'[') => {
                    self.values += 1;
                    if byte == b'"' { Position::String } else { Position::Between }
                }
                (_, ..=b' ' | b',' | b';' | b']' | b'{' | b'}') => Position::Between,
                (Position::Word, _) | (_, b':') => Position::Word,
                _ => {
                    self.values += 1;
                    Position::Word
                }
            };
        }
    }

    /// Returns the memory for the text and the history that is parsed from it.
    pub(super) fn parse_bytes(&self) -> usize {
        self.len.saturating_mul(2).saturating_add(self.values.saturating_mul(PARSE_BYTES_PER_VALUE))
    }

    /// Returns the memory to parse and check the history, apart from any search.
    pub(super) fn check_bytes(&self) -> usize {
        self.parse_bytes().saturating_add(self.values.saturating_mul(CHECK_BYTES_PER_VALUE))
    }
}

/// Returns whether a file can be parsed within the free memory and `limit`. Reads the file only if its size leaves
/// that in doubt. A file that cannot be read is assumed to fit, so that the parser reports the error.
pub fn can_parse_file(path: &Path, limit: Option<usize>) -> bool {
    let fits = || -> io::Result<bool> {
        // Opening or reading a pipe would take input away from the parser.
        let metadata = path.metadata()?;
        if !metadata.is_file() {
            return Ok(true);
        }
        let (mut file, mut chunk) = (File::open(path)?, vec![0; CHUNK_BYTES]);
        let mut length = file.read(&mut chunk)?;
        let is_compressed = is_compressed(&chunk[..length]);
        let len = usize::try_from(metadata.len()).unwrap_or(usize::MAX);
        let most = Footprint::worst_case(len.saturating_mul(if is_compressed { MAX_COMPRESSION } else { 1 }));
        if most.parse_bytes() <= SMALL_HISTORY_BYTES {
            return Ok(true);
        }
        let capacity = free_memory().min(limit.unwrap_or(usize::MAX).max(SMALL_HISTORY_BYTES));
        let (mut decoder, mut footprint) = (Decoder::default(), Footprint::default());
        while length > 0 && most.parse_bytes() > capacity {
            for piece in chunk[..length].chunks(piece_bytes(is_compressed)) {
                let Ok(text) = decoder.decode(piece) else { return Ok(true) };
                footprint.scan(text);
                if footprint.parse_bytes().max(len) > capacity {
                    return Ok(false);
                }
            }
            length = file.read(&mut chunk)?;
        }
        Ok(true)
    };
    fits().unwrap_or(true)
}

/// Returns whether a parsed history leaves enough of the free memory and of `limit` to check it.
pub fn can_check_history(history: &History, limit: Option<usize>) -> bool {
    let working_bytes = |record: &Record| match &record.operation {
        Operation::Transaction(steps) => CHECK_BYTES_PER_OPERATION + steps.len() * CHECK_BYTES_PER_STEP,
        _ => CHECK_BYTES_PER_OPERATION,
    };
    let stored_bytes = |record: &Record| {
        let reply = if let Outcome::Ok(reply) = &record.outcome { size::reply(reply) } else { 0 };
        size_of::<Record>() + size::operation(&record.operation) + reply
    };
    let working =
        history.records.iter().map(working_bytes).sum::<usize>() + history.keys.len() * CHECK_BYTES_PER_KEY;
    let total = || working + history.records.iter().map(stored_bytes).sum::<usize>();
    (working <= SMALL_HISTORY_BYTES / 4 || working <= free_memory())
        && limit.is_none_or(|limit| total() <= limit.max(SMALL_HISTORY_BYTES))
}
