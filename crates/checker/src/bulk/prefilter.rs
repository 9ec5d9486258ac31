//! Feeds the text of a stream to a [`Summary`] until the summary finds a possible violation.
//!
//! ```text
//! w(1) r→1 w(2) r→2 …     no violation: only the values that can still be read are retained
//! … r→1                   possible violation: the recent lines are handed to `OnlineChecker`
//! ```
//!
//! The full [`OnlineChecker`](crate::stream::OnlineChecker) reports exactly where and why a stream fails, but
//! it is several times slower than a summary. It therefore takes over only when the summary finds a violation
//! or an unsupported line. [`Prefilter::into_checkpoint`] returns what the full checker needs to continue as if
//! it had read everything: the text since the second-to-last checkpoint, and the earlier lines from which the
//! summary at that checkpoint can be rebuilt. A false alarm only costs time.
//!
//! The summary and the text may each take a third of the memory limit, and the interned strings a quarter. The
//! full checker also takes over when one of them outgrows its share.

use std::collections::VecDeque;
use std::io::BufRead as _;

use anachron_history::{CompactEffect, CompactOperation, CompactReader, Successes};
use anachron_vocabulary::Value;

use super::{BulkVerdict, Summary};
use crate::stream::END;
use crate::{CheckOptions, Model};

/// Bytes of text that are parsed at a time.
const CHUNK_BYTES: usize = 1 << 16;
/// Longer lines are left to the general reader.
const MAX_LINE_BYTES: usize = 1 << 16;
/// The temporary memory per queue that it takes to discard elements.
const QUEUE_BYTES: usize = 200;

/// A fast checker for a stream of register or queue operations that has had no violation so far.
#[derive(Debug)]
pub struct Prefilter {
    model: Model,
    initial: Value,
    memory: usize,
    /// Minimum number of bytes between two checkpoints.
    min_interval: usize,
    /// The reader is rebuilt once it has interned this many more strings than the retained lines could use.
    max_unused_names: usize,
    /// Number of bytes between the last checkpoint and the next.
    interval: usize,
    reader: CompactReader,
    /// The successes that earlier readers saw.
    successes: Successes,
    summary: Summary<u64>,
    progress: Progress,
    previous: Option<Checkpoint>,
    current: Checkpoint,
    /// The number of lines and the watermark at the last check that passed.
    checked: (u64, i64),
    /// The name of the object in which the summary found a violation.
    suspect: Option<String>,
}

/// Tracks the watermark of a stream in which no operation is logged more than a fixed number of lines late.
#[derive(Clone, Debug)]
pub struct Progress {
    lag: usize,
    /// The value of `latest_call` after each of the most recent operations, except those without an effect.
    pub calls: VecDeque<i64>,
    /// The latest call time among the successful operations.
    pub latest_call: i64,
    /// Every operation that has not been logged yet was called at this time or later.
    pub watermark: i64,
}

/// A checkpoint at which there was no violation, and the text that followed it.
#[derive(Debug)]
pub struct Checkpoint {
    /// The number of lines before the checkpoint.
    pub line: u64,
    /// The line numbers of the retained lines: the earlier lines that are needed to check later operations.
    pub numbers: Vec<u64>,
    /// The text of the retained lines listed in `numbers`. It is empty until the previous checkpoint is
    /// discarded, and is then copied from that checkpoint.
    pub shown: Lines,
    /// The watermark at which values were last discarded, if any were. Each discarded value had been
    /// overwritten or dequeued before this time.
    pub forgotten_before: Option<i64>,
    /// The watermark and the recent call times at the checkpoint.
    pub progress: Progress,
    /// The text since the checkpoint. Its last line may be incomplete.
    pub text: Lines,
}

/// A sequence of lines, each with its line feed.
#[derive(Clone, Debug, Default)]
pub struct Lines {
    /// The complete lines, followed by the start of the next one.
    pub text: Vec<u8>,
    ends: Vec<usize>,
}

impl Lines {
    /// Returns the complete lines.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, &end)| &self.text[start..end])
    }

    /// Returns the total length of the complete lines.
    fn complete_len(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }

    /// Indexes the lines that were completed since the last call, and returns their count and their text.
    fn index_new(&mut self) -> (usize, &[u8]) {
        let (start, before) = (self.complete_len(), self.ends.len());
        let mut rest = &self.text[start..];
        // `skip_until` uses a vectorized search.
        while let Ok(length @ 1..) = { rest }.skip_until(b'\n')
            && rest[length - 1] == b'\n'
        {
            rest = &rest[length..];
            self.ends.push(self.text.len() - rest.len());
        }
        (self.ends.len() - before, &self.text[start..self.complete_len()])
    }
}

impl<'a> FromIterator<&'a [u8]> for Lines {
    fn from_iter<I: IntoIterator<Item = &'a [u8]>>(lines: I) -> Self {
        let mut result = Self::default();
        for line in lines {
            result.text.extend_from_slice(line);
            result.ends.push(result.text.len());
        }
        result
    }
}

impl Checkpoint {
    fn new(line: u64, numbers: Vec<u64>, forgotten_before: Option<i64>, progress: Progress) -> Self {
        Self { line, numbers, shown: Lines::default(), forgotten_before, progress, text: Lines::default() }
    }

    fn bytes(&self) -> usize {
        let lines = |lines: &Lines| lines.text.len() + size_of_val(&lines.ends[..]);
        // The retained lines are copied at the next checkpoint.
        2 * lines(&self.shown) + lines(&self.text) + size_of_val(&self.numbers[..])
    }

    /// Returns the number of the last complete line.
    fn last_line(&self) -> u64 {
        self.line + self.text.ends.len() as u64
    }

    /// Returns the text of the lines with the given line numbers, which must be in ascending order.
    fn select(&self, numbers: &[u64]) -> impl Iterator<Item = &[u8]> {
        let before = self.numbers.iter().copied().zip(self.shown.iter());
        let since = (self.line + 1..).zip(self.text.iter());
        let mut numbers = numbers.iter().peekable();
        let lines = before.chain(since).filter(move |(number, _)| numbers.next_if_eq(&number).is_some());
        lines.map(|(_, line)| line)
    }
}

impl Progress {
    /// Records an operation's call time and updates the watermark. Returns `false` if the operation was logged
    /// too late.
    fn advance(&mut self, operation: &CompactOperation) -> bool {
        if operation.effect == CompactEffect::Nothing {
            return true;
        }
        if operation.returned.is_some() {
            self.latest_call = self.latest_call.max(operation.call);
        }
        let is_in_time = operation.call >= self.watermark;
        self.calls.push_back(self.latest_call);
        if self.calls.len() > self.lag {
            self.watermark = self.watermark.max(self.calls.pop_front().unwrap_or(i64::MIN));
        }
        is_in_time
    }
}

impl Prefilter {
    /// Creates a checker for a stream whose operations are logged at most `lag` lines late.
    ///
    /// Returns `None` unless the model is a queue, a register or a key-value store, and all objects have the
    /// same known initial value, which the compact encoding can represent.
    pub fn new(options: &CheckOptions, lag: usize, memory: usize) -> Option<Self> {
        Self::with_thresholds(options, lag, memory, 1 << 18, 1 << 16)
    }

    pub(super) fn with_thresholds(
        options: &CheckOptions,
        lag: usize,
        memory: usize,
        min_interval: usize,
        max_unused_names: usize,
    ) -> Option<Self> {
        if options.any_initial || !options.own_initial.is_empty() {
            return None;
        }
        let (reader, summary) = empty_state(options.model, &options.initial, memory)?;
        let progress = Progress { lag, calls: VecDeque::new(), latest_call: i64::MIN, watermark: i64::MIN };
        Some(Self {
            successes: Successes::default(),
            model: options.model,
            initial: options.initial.clone(),
            memory,
            min_interval,
            max_unused_names,
            interval: min_interval,
            reader,
            summary,
            previous: None,
            current: Checkpoint::new(0, Vec::new(), None, progress.clone()),
            progress,
            checked: (0, i64::MIN),
            suspect: None,
        })
    }

    /// Consumes more text. Returns `false` if it may contain a violation or is unsupported; continue with
    /// [`into_checkpoint`](Self::into_checkpoint) in that case.
    pub fn feed(&mut self, text: &[u8]) -> bool {
        let mut is_clean = true;
        for chunk in text.chunks(CHUNK_BYTES) {
            self.current.text.text.extend_from_slice(chunk);
            is_clean = is_clean && self.read_new_lines();
        }
        is_clean
    }

    fn read_new_lines(&mut self) -> bool {
        let first = self.current.last_line() + 1;
        let text = &mut self.current.text;
        let (count, lines) = text.index_new();
        // The reader skips blank lines, which would shift the line numbers.
        let Some(operations) = self.reader.read(lines).filter(|operations| operations.len() == count) else {
            return false;
        };
        let is_supported = (first..)
            .zip(operations)
            .all(|(line, operation)| self.progress.advance(operation) && self.summary.add(line, operation));
        let length = text.text.len();
        if !is_supported || length - text.complete_len() > MAX_LINE_BYTES {
            return false;
        }
        let is_due = length >= self.interval && text.ends.len() > self.progress.lag;
        let text_bytes = self.current.bytes() + self.previous.as_ref().map_or(0, Checkpoint::bytes);
        let queues = if self.model == Model::Queue { self.reader.keys().len() } else { 0 };
        let name_bytes = self.reader.interned_bytes() + queues * QUEUE_BYTES;
        if text_bytes > self.memory / 3 || name_bytes > self.memory / 4 {
            // Look for a suspect, because the full checker may not have room for every object.
            self.passes_so_far();
            return false;
        }
        !is_due || self.checkpoint()
    }

    /// Returns whether the summary rules out a violation so far. If not, the stream needs a full check.
    pub fn passes_so_far(&mut self) -> bool {
        self.check(self.progress.watermark)
    }

    /// Returns whether the summary rules out a violation if the stream ends here. If not, the stream needs a
    /// full check.
    pub fn passes_at_end(&mut self) -> bool {
        let text = &self.current.text;
        text.complete_len() == text.text.len() && self.check(END)
    }

    /// Returns the number of lines and the watermark at the last check that passed.
    pub fn last_checked(&self) -> (u64, i64) {
        self.checked
    }

    /// Returns whether any operation so far succeeded.
    pub fn has_success(&self) -> bool {
        // Operations that are called at `i64::MIN` are never accepted.
        self.progress.latest_call > i64::MIN
    }

    /// Returns which kinds of operation have succeeded.
    pub fn successes(&self) -> Successes {
        let mut successes = self.reader.successes();
        successes.merge(&self.successes);
        successes
    }

    /// Returns the name of an object that appears to have a violation, if the last check found one.
    pub fn suspect(&self) -> Option<&str> {
        self.suspect.as_deref()
    }

    fn check(&mut self, watermark: i64) -> bool {
        let verdict = self.summary.check(watermark);
        if let BulkVerdict::Clash { object, .. } = verdict {
            self.suspect = Some(self.reader.keys().name(object).to_owned());
        }
        let passes = verdict == BulkVerdict::Linearizable;
        if passes {
            self.checked = (self.current.last_line(), watermark);
        }
        passes
    }

    /// Checks the lines so far, discards those that no longer matter and starts a new checkpoint. Returns
    /// `false` if the stream needs a full check.
    fn checkpoint(&mut self) -> bool {
        if !self.passes_so_far() {
            return false;
        }
        let watermark = self.progress.watermark;
        let has_discarded = self.summary.discard(watermark);
        if let Some(previous) = self.previous.take() {
            self.current.shown = previous.select(&self.current.numbers).collect();
        }
        let numbers = self.summary.lines();
        let has_unused_names = self.reader.interned_count() > 4 * numbers.len() + self.max_unused_names;
        if (has_unused_names || self.reader.interned_bytes() > self.memory / 8)
            && self.rebuild(&numbers).is_none()
        {
            return false;
        }
        // An interval at least as long as the retained lines keeps the amortized cost of checkpoints constant.
        let retained_bytes: usize = self.current.select(&numbers).map(<[u8]>::len).sum();
        self.interval = retained_bytes.min(self.memory / 16).max(self.min_interval);
        let forgotten_before = if has_discarded { Some(watermark) } else { self.current.forgotten_before };
        let mut next =
            Checkpoint::new(self.current.last_line(), numbers, forgotten_before, self.progress.clone());
        let complete = self.current.text.complete_len();
        next.text.text.reserve(complete.max(self.interval) + CHUNK_BYTES);
        next.text.text.extend(self.current.text.text.drain(complete..));
        self.previous = Some(std::mem::replace(&mut self.current, next));
        true
    }

    /// Rebuilds the reader and the summary from the retained lines, which frees the interned strings that only
    /// other lines used.
    fn rebuild(&mut self, numbers: &[u64]) -> Option<()> {
        self.successes = self.successes();
        (self.reader, self.summary) = empty_state(self.model, &self.initial, self.memory)?;
        for (&number, line) in numbers.iter().zip(self.current.select(numbers)) {
            self.reader
                .read(line)?
                .iter()
                .all(|operation| self.summary.add(number, operation))
                .then_some(())?;
        }
        Some(())
    }

    /// Returns the checkpoint from which [`OnlineChecker`](crate::stream::OnlineChecker) can continue, with
    /// all text since then.
    pub fn into_checkpoint(self) -> Checkpoint {
        drop((self.reader, self.summary));
        let Some(mut checkpoint) = self.previous else { return self.current };
        checkpoint.text.text.extend(self.current.text.text);
        checkpoint
    }
}

fn empty_state(model: Model, initial: &Value, memory: usize) -> Option<(CompactReader, Summary<u64>)> {
    let mut reader = CompactReader::default();
    let summary = Summary::new(model, reader.encode_value(initial)?, memory / 3)?;
    Some((reader, summary))
}
