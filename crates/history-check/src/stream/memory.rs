//! Divides the memory limit among the parts of a stream, and estimates what it takes to hold an entire history.
//!
//! A history that needs less than 12 MiB is loaded whatever the limit. Near the limit, the buffer that holds the start of a
//! stream gives way to incremental checking, which does not affect the verdict.
//!
//! # Loaded files
//!
//! The operations of a file take up to four times its size. Its text is normally kept too, unless the file exceeds 8 MiB, has one
//! record per line, and needs no mapping. For a gzip file, the size is the uncompressed one that its trailer states. The estimate
//! counts a table's rows and a log's lines, so a file of very short rows needs more than its size suggests. If only a hint about
//! a violation would exceed the limit, that hint is omitted.
//!
//! The search for a linearization has a separate allowance of up to the limit, which all threads share. It can run out when it
//! has used only half of that.
//!
//! For an etcd report, whose files count together, and for watches and Python models, the search may use the part of the limit
//! that the history leaves. It gets at least a quarter, if that much memory is free. The states of a Python model count towards
//! that share, and the verdict is undecided if its process runs out of memory.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anachron_budget::check::cores;
use anachron_budget::memory::{free_memory, memory_allowance, resident_memory};
use anachron_checker::stream::size;
use anachron_formats::Decoder;
use anachron_formats::raw::{mentions_watch, raw_model};
use anachron_history::{History, Record};
use anachron_vocabulary::{Operation, Outcome};

use super::input::{CHUNK_BYTES, is_compressed, piece_bytes};
use crate::check::Input;

/// The memory for the program itself and its input buffers.
const PROCESS_BYTES: usize = 12 << 20;
/// A history that needs no more than this is loaded whatever the limit, which then applies only to the search.
pub(super) const SMALL_HISTORY_BYTES: usize = 12 << 20;

/// The memory of a parsed number, string or list, apart from its text.
const PARSE_BYTES_PER_VALUE: usize = 24;
/// The size of an event that waits to be paired.
const UNPAIRED_EVENT_BYTES: usize = 112;
/// An event's share of its operation, and of the memory for pairing.
const PAIRED_EVENT_BYTES: usize = 120;
/// The memory to check a history, per value in its text, if every operation has its own key.
const CHECK_BYTES_PER_VALUE: usize = 80;
/// The memory to check a parsed history, apart from any search.
const CHECK_BYTES_PER_OPERATION: usize = 250;
/// The memory of an operation's ID in its subhistory and in the linearization.
const VERDICT_BYTES_PER_OPERATION: usize = 16;
const CHECK_BYTES_PER_KEY: usize = 300;
const CHECK_BYTES_PER_STEP: usize = 300;
/// What a transaction and each of its steps take if dependencies decide the check.
const USUAL_BYTES_PER_STEP: usize = 150;
/// The additional memory to parse a raw operation or event: one for etcd's, the watch or a custom model.
const PARSE_BYTES_PER_RAW_RECORD: usize = 1_500;
/// The additional memory to check a raw operation, apart from a decoded copy of it and any search.
const CHECK_BYTES_PER_RAW_OPERATION: usize = 500;
/// The length of the shortest records, which are rows of a table.
const MIN_RECORD_LEN: usize = 8;
/// The largest ratio that the decoder accepts for a long compressed input.
const MAX_COMPRESSION: usize = 200;
/// The length of text that the decoder accepts in addition to what that ratio allows.
const COMPRESSION_ALLOWANCE: usize = 64 << 20;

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
    lines: usize,
    /// The number of open braces, and the number of objects at the first two depths.
    depth: usize,
    objects: [usize; 2],
    /// The numbers of line feeds and of carriage returns outside braces, which end the rows of a table or a log.
    row_ends: [usize; 2],
    /// The numbers of lists at the first two depths outside braces, which may be events in EDN.
    outer_lists: [usize; 2],
    raw: RawDetector,
    lists: ListLengths,
}

/// Finds the greatest number of values that one list or map contains directly.
#[derive(Default)]
struct ListLengths {
    /// The lengths of the current line and of the open lists. Lists that are nested more deeply count as one.
    open: [usize; 16],
    depth: usize,
    longest: usize,
}

impl ListLengths {
    fn add_value(&mut self) {
        let index = self.depth.min(self.open.len() - 1);
        self.open[index] += 1;
        self.longest = self.longest.max(self.open[index]);
    }

    fn enter(&mut self) {
        self.depth += 1;
        if let Some(length) = self.open.get_mut(self.depth) {
            *length = 0;
        }
    }

    fn leave(&mut self) {
        self.depth = self.depth.saturating_sub(1);
    }
}

/// Recognizes a text that is read as raw operations, which take several times the memory of others.
#[derive(Default)]
struct RawDetector {
    is_raw: bool,
    /// The end of the text so far.
    tail: Vec<u8>,
}

impl RawDetector {
    /// Adds the next part of the text, and returns whether it has had a watch or a request to etcd.
    fn scan(&mut self, text: &[u8]) -> bool {
        const OVERLAP: usize = 32;
        const DATA_FIELDS: [&str; 6] = ["key", "arg", "value", "ret", "client", "process"];
        let (scanned, is_start) = (self.tail.len(), self.tail.len() < OVERLAP);
        self.tail.extend_from_slice(text);
        let text =
            str::from_utf8(&self.tail).map_or_else(|_| String::from_utf8_lossy(&self.tail), Cow::Borrowed);
        let is_delimiter = |byte: Option<&u8>| byte.is_some_and(|byte| b"\"':,;|\t ".contains(byte));
        let is_operation = |(at, word): (usize, &str)| {
            let field = text[..at].trim_end_matches(['"', '\'', ':', ' ']);
            is_delimiter(text.as_bytes().get(at.wrapping_sub(1)))
                && is_delimiter(text.as_bytes().get(at + word.len()))
                // An earlier part has shown the field of a word in the overlap.
                && at + word.len() >= scanned
                && !DATA_FIELDS.iter().any(|name| field.ends_with(name))
        };
        let has = |fields: &[&str]| fields.iter().all(|field| text.contains(field));
        self.is_raw = self.is_raw
            || mentions_watch(&text) && text.match_indices("watch").any(is_operation)
            || is_start
                && (has(&["\"Input\"", "\"Type\"", "\"Revision\""])
                    || has(&["\"Request\"", "\"WithPrefix\""]));
        self.tail.drain(..self.tail.len().saturating_sub(OVERLAP));
        self.is_raw
    }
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
    /// Creates an empty footprint. Unless `is_raw` is set, the text determines whether it is read as raw operations.
    pub(super) fn new(is_raw: bool) -> Self {
        Self { raw: RawDetector { is_raw, tail: Vec::new() }, ..Self::default() }
    }

    /// Returns the footprint of `len` bytes of one-digit numbers, which need not be scanned if even that fits.
    pub(super) fn worst_case(len: usize, is_raw: bool) -> Self {
        let lists = ListLengths { longest: len / 2, ..ListLengths::default() };
        let lines = len / MIN_RECORD_LEN;
        Self { len, lists, values: len / 2, lines, row_ends: [lines, 0], ..Self::new(is_raw) }
    }

    /// Returns the most memory that it takes to parse `len` bytes without raw operations or long lists.
    fn ordinary_bytes(len: usize) -> usize {
        Self { lists: ListLengths::default(), ..Self::worst_case(len, false) }.parse_bytes()
    }

    /// Adds the next part of the text. JSON field names and EDN keywords do not count as values.
    pub(super) fn scan(&mut self, text: &[u8]) {
        self.len += text.len();
        self.raw.scan(text);
        for &byte in text {
            self.position = match (self.position, byte) {
                (Position::String, b'"') => Position::AfterString,
                (Position::String, b'\\') => Position::Escape,
                // A string outside all brackets is a cell of a table, which may hold a list.
                (Position::String, b',') if self.lists.depth == 0 => {
                    self.values += 1;
                    self.lists.add_value();
                    Position::String
                }
                (Position::String | Position::Escape, _) if byte != b'\n' => Position::String,
                (Position::AfterString, b':') => {
                    self.values -= 1;
                    Position::Between
                }
                (_, b'"' | b'[') => {
                    self.values += 1;
                    self.lists.add_value();
                    if byte == b'"' {
                        Position::String
                    } else {
                        if let (0, Some(count)) = (self.depth, self.outer_lists.get_mut(self.lists.depth)) {
                            *count += 1;
                        }
                        self.lists.enter();
                        Position::Between
                    }
                }
                (_, b'\n' | b'\r' | b'{' | b'}') => {
                    self.count_record(byte);
                    Position::Between
                }
                (_, b']') => {
                    self.lists.leave();
                    Position::Between
                }
                (_, ..=b' ' | b',' | b';') => Position::Between,
                (Position::Word, _) | (_, b':') => Position::Word,
                _ => {
                    self.values += 1;
                    self.lists.add_value();
                    Position::Word
                }
            };
        }
    }

    fn count_record(&mut self, byte: u8) {
        match byte {
            b'{' => {
                if let Some(objects) = self.objects.get_mut(self.depth) {
                    *objects += 1;
                }
                self.depth += 1;
                self.lists.enter();
            }
            b'}' => {
                self.depth = self.depth.saturating_sub(1);
                self.lists.leave();
            }
            b'\r' => self.row_ends[1] += usize::from(self.depth == 0),
            _ => {
                self.lines += 1;
                self.row_ends[0] += usize::from(self.depth == 0);
                self.lists.open[0] = 0;
            }
        }
    }

    /// Returns the memory for the text and the history that is parsed from it.
    pub(super) fn parse_bytes(&self) -> usize {
        let bytes =
            self.len.saturating_mul(2).saturating_add(self.values.saturating_mul(PARSE_BYTES_PER_VALUE));
        // A list is copied from a buffer that grows by doubling.
        let buffer = self.lists.longest.checked_next_power_of_two().unwrap_or(usize::MAX);
        let bytes = bytes.saturating_add(buffer.saturating_mul(PARSE_BYTES_PER_VALUE));
        if !self.raw.is_raw {
            return bytes.max(self.event_bytes());
        }
        let records = match self.objects {
            // A table.
            [0, _] => self.lines,
            // One object that holds the history.
            [1, inner] => inner + 1,
            // A record may have an object each for its argument and result. Any others are responses to watches.
            [outer, inner] => outer.max(inner / 2),
        };
        // A raw operation holds its values twice: as they were recorded, and as text for display.
        bytes.saturating_mul(2).saturating_add(records.saturating_mul(PARSE_BYTES_PER_RAW_RECORD))
    }

    /// Returns the memory for the text and its records, if they are events without any values.
    fn event_bytes(&self) -> usize {
        let objects = match self.objects {
            // One object that holds the history.
            [1, inner] => inner,
            [outer, _] => outer,
        };
        let events = self.row_ends.into_iter().chain(self.outer_lists).fold(objects, usize::max);
        let capacity = events.checked_next_power_of_two().unwrap_or(usize::MAX);
        let unpaired = capacity.saturating_mul(UNPAIRED_EVENT_BYTES);
        self.len.saturating_add(unpaired).saturating_add(events.saturating_mul(PAIRED_EVENT_BYTES))
    }

    /// Returns the memory to parse and check the history, apart from any search.
    pub(super) fn check_bytes(&self) -> usize {
        self.parse_bytes().saturating_add(self.values.saturating_mul(CHECK_BYTES_PER_VALUE))
    }
}

/// Where a text is read from.
enum Source<'a> {
    /// Files that are concatenated.
    Files(&'a [PathBuf]),
    Bytes(&'a [u8]),
}

impl Source<'_> {
    /// Returns whether `accept` returns `true` for every part of the decoded text.
    fn all(&self, mut accept: impl FnMut(&[u8]) -> bool) -> io::Result<bool> {
        let mut read = |reader: &mut dyn Read| -> io::Result<bool> {
            let (mut decoder, mut chunk) = (Decoder::default(), vec![0; CHUNK_BYTES]);
            let mut length = reader.read(&mut chunk)?;
            let piece_len = piece_bytes(is_compressed(&chunk[..length]));
            while length > 0 {
                for piece in chunk[..length].chunks(piece_len) {
                    if !accept(decoder.decode(piece).map_err(|_| io::ErrorKind::InvalidData)?) {
                        return Ok(false);
                    }
                }
                length = reader.read(&mut chunk)?;
            }
            Ok(true)
        };
        match *self {
            Self::Files(paths) => {
                paths.iter().try_fold(true, |all, path| Ok(all && read(&mut File::open(path)?)?))
            }
            Self::Bytes(mut bytes) => read(&mut bytes),
        }
    }

    /// Returns the length of the input, and an upper bound on that of its text.
    fn lengths(&self) -> io::Result<(usize, usize)> {
        let bound = |start: &[u8], len: usize| {
            if is_compressed(start) {
                len.saturating_mul(MAX_COMPRESSION).saturating_add(COMPRESSION_ALLOWANCE)
            } else {
                len
            }
        };
        match *self {
            Self::Files(paths) => paths.iter().try_fold((0_usize, 0_usize), |(total, most), path| {
                let (len, mut start) = (usize::try_from(path.metadata()?.len()).unwrap_or(usize::MAX), [0]);
                let count = File::open(path)?.read(&mut start)?;
                Ok((total.saturating_add(len), most.saturating_add(bound(&start[..count], len))))
            }),
            Self::Bytes(bytes) => Ok((bytes.len(), bound(bytes, bytes.len()))),
        }
    }

    fn is_raw(&self) -> io::Result<bool> {
        let mut detector = RawDetector::default();
        Ok(!self.all(|text| !detector.scan(text))?)
    }

    /// Returns whether the text is not raw, and has no record so long that buffering a list in it could take `spare` bytes.
    /// This is much faster than counting its values.
    fn is_ordinary(&self, spare: usize) -> io::Result<bool> {
        let mut detector = RawDetector::default();
        let mut record_len = 0;
        self.all(|text| {
            record_len = text.len() + if text.contains(&b'{') { 0 } else { record_len };
            // An element takes at least two bytes of text, and at most two slots of the buffer.
            !detector.scan(text) && record_len <= spare / PARSE_BYTES_PER_VALUE
        })
    }

    /// Returns whether the text can be parsed within `capacity`. Reads it only if its size leaves that in doubt.
    fn fits(&self, is_raw: bool, capacity: impl FnOnce() -> usize) -> io::Result<bool> {
        let (len, most) = self.lengths()?;
        let worst_case = Footprint::worst_case(most, true).parse_bytes();
        if worst_case <= SMALL_HISTORY_BYTES {
            return Ok(true);
        }
        let capacity = capacity();
        let without_lists = Footprint::ordinary_bytes(most);
        if worst_case <= capacity
            || !is_raw && without_lists <= capacity && self.is_ordinary(capacity - without_lists)?
        {
            return Ok(true);
        }
        let mut footprint = Footprint::new(is_raw);
        self.all(|text| {
            footprint.scan(text);
            footprint.parse_bytes().max(len) <= capacity
        })
    }
}

/// Whether a file fits in memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub enum Fit {
    Fits,
    /// It is too large to load, but it may be possible to check it as a stream.
    OnlyAsStream,
    TooLarge,
}

/// Returns whether a file is large and starts with one JSON object per line.
fn starts_with_line_records(path: &Path) -> io::Result<bool> {
    if path.metadata()?.len() <= SMALL_HISTORY_BYTES as u64 {
        return Ok(false);
    }

    let mut start = Vec::new();
    File::open(path)?.take(CHUNK_BYTES as u64).read_to_end(&mut start)?;
    let line = start.split(|&byte| byte == b'\n').next().unwrap_or_default().trim_ascii();
    Ok(line.len() < start.len() && line.starts_with(b"{\"") && line.ends_with(b"}"))
}

/// Like [`can_parse_file`], for a file that is read for a custom model if `is_raw` is set.
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub fn estimate_fit(path: &Path, is_raw: bool, limit: Option<usize>) -> Fit {
    let estimate = || -> io::Result<Fit> {
        // Opening or reading a pipe would take input away from the parser.
        let files = match path.metadata()? {
            metadata if metadata.is_file() => vec![path.to_owned()],
            metadata if metadata.is_dir() => Input::etcd_files(path)?,
            _ => return Ok(Fit::Fits),
        };
        let (source, is_raw) = (Source::Files(&files), is_raw || path.is_dir());
        let has_lines = !is_raw && starts_with_line_records(path)?;
        // Such a file is read in blocks. If it has an error, it is read again at once, which may exceed only a soft limit.
        let text_len = if has_lines { source.lengths()?.0 } else { 0 };
        let limit = limit.map_or(usize::MAX, |limit| limit.max(SMALL_HISTORY_BYTES).saturating_add(text_len));
        Ok(match source.fits(is_raw, || free_memory().min(limit))? {
            true => Fit::Fits,
            false if is_raw || source.is_raw().unwrap_or(false) => Fit::TooLarge,
            false => Fit::OnlyAsStream,
        })
    };
    estimate().unwrap_or(Fit::Fits)
}

/// Returns whether a file or an etcd report can be parsed within the free memory and `limit`. Reads it only if its size
/// leaves that in doubt. A file that cannot be read is assumed to fit, so that the parser reports the error.
pub fn can_parse_file(path: &Path, limit: Option<usize>) -> bool {
    estimate_fit(path, false, limit) == Fit::Fits
}

impl Input {
    /// Returns whether parsing these bytes stays within the limits of the process and its container, beyond which it
    /// would abort.
    pub(crate) fn can_parse(bytes: &[u8], is_raw: bool) -> bool {
        // The estimate includes the bytes themselves, which are already in memory.
        Source::Bytes(bytes).fits(is_raw, || memory_allowance().saturating_add(bytes.len())).unwrap_or(true)
    }

    /// Like [`Self::can_parse`], for a file that has not been read.
    pub(crate) fn can_read_in_blocks(path: &Path) -> bool {
        let source = Source::Files(&[path.to_owned()]);
        let Ok((len, most)) = source.lengths() else { return false };
        // A compressed file may turn out to be truncated. It is then read again, while the allocator keeps its address space.
        let capacity = if most > len { memory_allowance() / 2 } else { memory_allowance() };

        // The reader of blocks gives up on any other than ordinary records.
        Footprint::ordinary_bytes(most) <= capacity || source.fits(false, || capacity).unwrap_or(false)
    }
}

/// Returns the memory that a parsed history occupies.
pub(crate) fn stored_bytes(history: &History) -> usize {
    let record_bytes = |record: &Record| {
        let reply = if let Outcome::Ok(reply) = &record.outcome { size::reply(reply) } else { 0 };
        size_of::<Record>() + size::operation(&record.operation) + reply
    };
    history.records.iter().map(record_bytes).sum()
}

/// Returns the memory to check a parsed history, apart from any search.
fn working_bytes(history: &History) -> usize {
    let record_bytes = |record: &Record| match &record.operation {
        Operation::Transaction(steps) => CHECK_BYTES_PER_OPERATION + steps.len() * CHECK_BYTES_PER_STEP,
        _ => CHECK_BYTES_PER_OPERATION,
    };
    let raw_bytes = |record: &Record| {
        let raw = record.operation.as_raw()?;
        let values = [&raw.arg, &raw.ret].into_iter().chain(raw.fields.iter().map(|(_, value)| value));
        Some(CHECK_BYTES_PER_RAW_OPERATION + 2 * values.map(size::value).sum::<usize>())
    };
    let raw = raw_model(history).map_or(0, |_| history.records.iter().filter_map(raw_bytes).sum());
    history.records.iter().map(record_bytes).sum::<usize>() + history.keys.len() * CHECK_BYTES_PER_KEY + raw
}

/// Returns the part of `limit` that a history of raw operations leaves for its search.
pub(crate) fn raw_search_bytes(history: &History, limit: usize) -> usize {
    let working = working_bytes(history);
    let left = limit.saturating_sub(stored_bytes(history) + working).max(limit / 4);
    if working <= SMALL_HISTORY_BYTES / 4 {
        left
    } else {
        left.min(free_memory().saturating_sub(working) / 2)
    }
}

/// Like [`working_bytes`], but counts only the largest objects, since each thread checks one at a time, and the usual
/// cost of transactions.
fn concurrent_working_bytes(history: &History) -> usize {
    let mut sizes = vec![0_usize; history.keys.len()];
    let mut transactions = 0;
    for record in &history.records {
        match (sizes.get_mut(record.key.index()), &record.operation) {
            (None, _) => return usize::MAX,
            (_, Operation::Transaction(steps)) => transactions += (1 + steps.len()) * USUAL_BYTES_PER_STEP,
            (Some(size), _) => *size += 1,
        }
    }
    let largest = sizes.iter().max().map_or(0, |&size| size * cores().get());
    history.records.len() * VERDICT_BYTES_PER_OPERATION
        + largest * CHECK_BYTES_PER_OPERATION
        + sizes.len() * CHECK_BYTES_PER_KEY
        + transactions
}

/// Returns whether `limit` has room for a second copy of a history's records.
pub(crate) fn can_copy(history: &History, limit: usize) -> bool {
    2 * size_of_val(&history.records[..]) <= limit.max(SMALL_HISTORY_BYTES)
}

/// Returns whether a large history needs no estimate, which would visit each of its records.
fn has_ample_memory(history: &History) -> bool {
    /// An upper bound on [`working_bytes`] per byte of the history.
    const MAX_GROWTH: usize = 16;
    size_of_val(&history.records[..]) > SMALL_HISTORY_BYTES
        && resident_memory().is_some_and(|used| used <= free_memory() / MAX_GROWTH)
}

/// Returns whether a parsed history leaves enough of the free memory and of `limit` to check it.
pub fn can_check_history(history: &History, limit: Option<usize>) -> bool {
    if limit.is_none() && has_ample_memory(history) {
        return true;
    }
    let working = working_bytes(history);
    (working <= SMALL_HISTORY_BYTES / 4 || working <= free_memory())
        && limit.is_none_or(|limit| {
            let least = if raw_model(history).is_some() {
                working
            } else {
                working.min(concurrent_working_bytes(history))
            };
            // The estimate counts a list or a name once for each record that shares it.
            let stored = stored_bytes(history).min(resident_memory().unwrap_or(usize::MAX));
            least + stored <= limit.max(SMALL_HISTORY_BYTES)
        })
}

/// Like [`can_check_history`], but also returns whether a stream might fit.
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub fn estimate_check_fit(history: &History, limit: Option<usize>) -> Fit {
    match raw_model(history) {
        _ if can_check_history(history, limit) => Fit::Fits,
        Some(_) => Fit::TooLarge,
        None => Fit::OnlyAsStream,
    }
}

/// Returns whether a file starts with a JSON object, as a stream must, or cannot be examined.
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub fn may_be_json_lines(path: &Path) -> bool {
    // Opening or reading a pipe would take input away from the parser.
    if !path.is_file() {
        return true;
    }
    let mut start = Vec::new();
    let _ = Source::Files(&[path.to_owned()]).all(|text| {
        start.extend(text.iter().filter(|byte| !byte.is_ascii_whitespace()).take(2));
        start.len() < 2
    });
    start.starts_with(b"{\"")
}
