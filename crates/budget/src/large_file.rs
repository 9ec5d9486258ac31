//! Checks a large JSON Lines file in chunks, with [`BulkChecker`].
//!
//! One thread parses and another checks. After a violation, a second pass extracts the lines with the values
//! involved, from which [`check_history`](crate::check::check_history) can confirm it.

use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::thread;

use anachron_checker::CheckOptions;
use anachron_checker::bulk::{BulkChecker, BulkVerdict};
use anachron_formats::Note;
use anachron_history::{CompactEffect, CompactOperation, CompactReader};

/// The number of bytes to parse at a time.
const CHUNK_BYTES: usize = 1 << 20;
/// The longest partial line that is carried over to the next chunk. If a chunk ends with a longer one, the
/// file is left to the general parser.
const MAX_LINE_BYTES: usize = 1 << 16;
/// The size in bytes above which the excerpt of a violation is compacted.
const EXCERPT_BYTES: usize = 1 << 20;
/// For each distinct effect (such as a read of one value), the number of leading operations that compaction
/// keeps.
const EXCERPT_OPERATIONS: usize = 200;

/// The size of a large history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HistorySize {
    /// The number of operations.
    pub operations: u64,
    /// The number of operations of unknown outcome.
    pub unknown: u64,
    /// The number of clients.
    pub clients: usize,
    /// The number of objects.
    pub objects: usize,
}

/// The verdict on a large history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LargeFileVerdict {
    /// The history is linearizable.
    Linearizable(HistorySize),
    /// The history is not linearizable. The bytes are an excerpt of its lines that is not linearizable
    /// either.
    Shown(HistorySize, Vec<u8>),
}

/// Checks a history in the native JSON Lines format. `open` opens the input, and is called again to extract a
/// violation.
///
/// Returns `None` if the history needs a full check, or after an interrupt. The verdict comes with the note on
/// the kinds of operation that never succeeded.
///
/// # Errors
/// Fails if the input cannot be read.
pub fn check_large_file<T: Read + Send>(
    open: impl Fn() -> io::Result<T>,
    options: &CheckOptions,
    memory: usize,
    interrupted: &AtomicBool,
) -> io::Result<Option<(LargeFileVerdict, Option<Note>)>> {
    let mut reader = CompactReader::separating_calls();
    let bulk = reader
        .encode_value(&options.initial)
        .and_then(|initial| BulkChecker::new(options.model, initial, memory));
    let Some(bulk) = bulk.filter(|_| !options.any_initial) else { return Ok(None) };
    let Some((bulk, reader)) = read_all(open()?, bulk, reader, interrupted)? else { return Ok(None) };
    let size = HistorySize {
        operations: reader.operations(),
        unknown: reader.unknown(),
        clients: reader.clients().len(),
        objects: reader.keys().len(),
    };
    let note = reader.successes().never_succeeded().map(Note::NeverSucceeded);
    let verdict = match bulk.finish() {
        BulkVerdict::Linearizable => Some(LargeFileVerdict::Linearizable(size)),
        BulkVerdict::Clash { object, values } => {
            let lines = extract_lines(open()?, reader, object, &values, interrupted)?;
            lines.map(|lines| LargeFileVerdict::Shown(size, lines))
        }
        BulkVerdict::Unsaid => None,
    };
    Ok(verdict.map(|verdict| (verdict, note)))
}

/// The locations of a large file's lines, to the nearest chunk.
#[derive(Debug)]
pub struct LineIndex {
    /// The byte range of each chunk, and the number of operations up to its end.
    chunks: Vec<(Range<u64>, u64)>,
}

impl LineIndex {
    /// Builds the index of a history, passing each operation to `visit`. Returns `None` if a line is
    /// unsupported, or after an interrupt.
    ///
    /// # Errors
    /// Fails if the input cannot be read.
    pub fn scan(
        input: impl Read,
        interrupted: &AtomicBool,
        mut visit: impl FnMut(&CompactOperation),
    ) -> io::Result<Option<Self>> {
        let (mut reader, mut chunks, mut offset) = (CompactReader::separating_calls(), Vec::new(), 0);
        let is_complete = for_each_chunk(input, |lines| {
            let Some(operations) = reader.read(lines) else { return false };
            operations.iter().for_each(&mut visit);
            let end = offset + lines.len() as u64;
            chunks.push((offset..end, reader.operations()));
            offset = end;
            !interrupted.load(Ordering::Relaxed)
        })?;
        Ok(is_complete.then_some(Self { chunks }))
    }

    /// Returns the lines of the operations at `positions`, which must be in ascending order.
    ///
    /// # Errors
    /// Fails if the input cannot be read.
    pub fn read_lines(&self, mut input: impl Read + Seek, positions: &[u64]) -> io::Result<Vec<u8>> {
        let (mut found, mut chunk, mut first) = (Vec::new(), Vec::new(), 0);
        let mut positions = positions.iter().peekable();
        for (bytes, end) in &self.chunks {
            if positions.peek().is_some_and(|&position| position < end) {
                chunk.clear();
                input.seek(SeekFrom::Start(bytes.start))?;
                input.by_ref().take(bytes.end - bytes.start).read_to_end(&mut chunk)?;
                let lines = chunk.split(|&byte| byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
                for (position, line) in (first..).zip(lines) {
                    if positions.next_if_eq(&&position).is_some() {
                        found.extend_from_slice(line);
                        found.push(b'\n');
                    }
                }
            }
            first = *end;
        }
        Ok(found)
    }
}

/// Adds all operations to `bulk`. Returns `None` if a line is unsupported or the history is empty, or after
/// an interrupt.
fn read_all(
    input: impl Read + Send,
    mut bulk: BulkChecker,
    mut reader: CompactReader,
    interrupted: &AtomicBool,
) -> io::Result<Option<(BulkChecker, CompactReader)>> {
    let (sender, chunks) = sync_channel::<(Vec<CompactOperation>, usize)>(2);
    thread::scope(|scope| {
        let parser_thread = thread::Builder::new().spawn_scoped(scope, move || {
            let is_supported = for_each_chunk(input, |lines| {
                let before = reader.interned_bytes();
                let Some(operations) = reader.read(lines).map(<[_]>::to_vec) else { return false };
                sender.send((operations, reader.interned_bytes() - before)).is_ok()
            })?;
            Ok::<_, io::Error>(is_supported.then_some(reader))
        })?;
        for (chunk, interned_bytes) in &chunks {
            // The reader copies its tables when they grow.
            bulk.charge(interned_bytes + interned_bytes / 2);
            if !bulk.add(&chunk) || interrupted.load(Ordering::Relaxed) {
                break;
            }
        }
        // Dropping the receiver stops the parser thread at its next chunk.
        drop(chunks);
        let reader = parser_thread.join().expect("reading does not panic")?;
        // After an interrupt, the reader may have reached the end although the last chunks were not checked.
        let is_empty =
            |reader: &CompactReader| !reader.has_success() || reader.successes().lacks_observation();
        let reader = reader.filter(|reader| !is_empty(reader) && !interrupted.load(Ordering::Relaxed));
        Ok(reader.map(|reader| (bulk, reader)))
    })
}

/// Returns the lines of the operations on `object` that involve one of `values`, compacted if there are many.
/// Returns `None` if a line is unsupported, or after an interrupt.
fn extract_lines(
    input: impl Read,
    mut reader: CompactReader,
    object: u32,
    values: &[u64],
    interrupted: &AtomicBool,
) -> io::Result<Option<Vec<u8>>> {
    let mut excerpt = Vec::new();
    let mut limit = EXCERPT_BYTES;
    let is_complete = for_each_chunk(input, |lines| {
        let is_supported = reader.find_again(lines, object, values, &mut excerpt).is_some();
        if excerpt.len() > limit
            && let Some(compacted) = compact_excerpt(&excerpt)
        {
            limit = EXCERPT_BYTES.max(2 * compacted.len());
            excerpt = compacted;
        }
        is_supported && !interrupted.load(Ordering::Relaxed)
    })?;
    Ok(is_complete.then_some(excerpt))
}

/// Drops redundant lines from an excerpt, so that its size does not depend on how often a value was read.
///
/// The violation depends only on each value's write, earliest return and latest call. Those lines are kept, as
/// are the first [`EXCERPT_OPERATIONS`] operations with each effect.
fn compact_excerpt(excerpt: &[u8]) -> Option<Vec<u8>> {
    let mut reader = CompactReader::separating_calls();
    let operations = reader.read(excerpt)?;
    let mut effects: Vec<CompactEffect> = Vec::new();
    let mut is_kept = vec![false; operations.len()];
    for operation in operations {
        if effects.contains(&operation.effect) {
            continue;
        }
        effects.push(operation.effect);
        let same_effect =
            || (0..operations.len()).filter(|&index| operations[index].effect == operation.effect);
        let earliest = same_effect().min_by_key(|&index| operations[index].returned);
        let latest = same_effect().max_by_key(|&index| operations[index].call);
        for index in same_effect().take(EXCERPT_OPERATIONS).chain(earliest).chain(latest) {
            is_kept[index] = true;
        }
    }
    let lines = excerpt.split_inclusive(|&byte| byte == b'\n').zip(is_kept);
    Some(lines.filter(|&(_, is_kept)| is_kept).flat_map(|(line, _)| line).copied().collect())
}

/// Passes chunks of complete lines to `consume` until it returns `false`. Returns whether the entire input
/// was accepted.
fn for_each_chunk(mut input: impl Read, mut consume: impl FnMut(&[u8]) -> bool) -> io::Result<bool> {
    let mut buffer = vec![0; CHUNK_BYTES + MAX_LINE_BYTES];
    let mut length = 0;
    loop {
        let read = match input.read(&mut buffer[length..]) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            read => read?,
        };
        length += read;
        if read == 0 {
            return Ok(consume(&buffer[..length]));
        }
        if length < CHUNK_BYTES {
            continue;
        }
        let Some(end) = buffer[..length].iter().rposition(|&byte| byte == b'\n') else { return Ok(false) };
        if !consume(&buffer[..end]) {
            return Ok(false);
        }
        buffer.copy_within(end..length, 0);
        length -= end;
        if length > MAX_LINE_BYTES {
            return Ok(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use anachron_checker::Model;
    use anachron_checker::testing::{Shape, inject_violation, linearizable};
    use anachron_formats::{Format, parse, write_json_lines};

    use super::*;
    use crate::check::{Limits, check_history};

    fn generate_jsonl(model: Model, is_violated: bool) -> Vec<u8> {
        let shape = Shape {
            model,
            operations: 30_000,
            concurrency: 8,
            values: 0,
            keys: 3,
            unknown_permille: 0,
            seed: 5,
        };
        let mut history = linearizable(&shape);
        if is_violated {
            inject_violation(&mut history, 5);
        }
        let mut text = Vec::new();
        write_json_lines(&history, &mut text).expect("writing to memory");
        text
    }

    fn check_bytes(text: &[u8], model: Model) -> Option<LargeFileVerdict> {
        let options = CheckOptions::new(model).initial(anachron_checker::testing::initial(model));
        check_large_file(|| Ok(text), &options, usize::MAX, &AtomicBool::new(false))
            .expect("reading from memory cannot fail")
            .map(|(verdict, _)| verdict)
    }

    #[test]
    fn reports_size_of_linearizable_history() {
        for model in [Model::Register, Model::Queue] {
            let Some(LargeFileVerdict::Linearizable(size)) =
                check_bytes(&generate_jsonl(model, false), model)
            else {
                panic!("{model} should be linearizable")
            };
            assert_eq!((size.operations, size.clients, size.objects), (30_000, 8, 3));
        }
    }

    #[test]
    fn violation_has_short_excerpt() {
        let jsonl = generate_jsonl(Model::Register, true);
        let Some(LargeFileVerdict::Shown(size, lines)) = check_bytes(&jsonl, Model::Register) else {
            panic!("the injected violation should be found")
        };
        let excerpt = parse(&lines, Some(Format::JsonLines)).expect("the excerpt is a valid history").history;
        assert!(
            size.operations == 30_000 && excerpt.records.len() < 100,
            "{} operations",
            excerpt.records.len()
        );
        let options =
            CheckOptions::new(Model::Register).initial(anachron_checker::testing::initial(Model::Register));
        let verdict = check_history(&excerpt, &options, Limits::default(), &AtomicBool::new(false))
            .expect("the excerpt has only register operations");
        assert_eq!(verdict.kind(), anachron_checker::VerdictKind::NotLinearizable);
    }

    #[test]
    fn index_finds_lines_in_any_chunk() {
        let jsonl = generate_jsonl(Model::Register, false);
        let mut count = 0;
        let index = LineIndex::scan(&jsonl[..], &AtomicBool::new(false), |_| count += 1).unwrap().unwrap();
        assert!(count == 30_000 && index.chunks.len() > 1);
        let positions: Vec<u64> = (0..30_000).step_by(7).collect();
        let expected: Vec<&[u8]> = jsonl.split_inclusive(|&byte| byte == b'\n').step_by(7).collect();
        assert_eq!(index.read_lines(io::Cursor::new(&jsonl), &positions).unwrap(), expected.concat());
    }

    #[test]
    fn unsupported_history_has_no_verdict() {
        let mut with_cas = generate_jsonl(Model::Register, false);
        with_cas.extend_from_slice(b"{\"client\":0,\"f\":\"cas\",\"arg\":[1,2],\"ret\":true,\"call\":99999999,\"return\":99999999}\n");
        assert_eq!(check_bytes(&with_cas, Model::Register), None);
        assert_eq!(
            check_bytes(
                b"{\"client\":0,\"f\":\"read\",\"ret\":null,\"call\":1,\"return\":null}",
                Model::Register
            ),
            None
        );
    }
}
