//! Checks the text of a stream as it arrives, and chooses between buffering it, the prefilter and the incremental engine.
//!
//! ```text
//! buffered ──too large──▶ prefilter ──possible violation──▶ engine
//!    │          └───────unsupported model or line────────▶ engine
//!    └──ends──▶ checked like a file
//! ```
//!
//! While the input is buffered, the engine also runs speculatively, so that it can report a violation before a slow writer finishes.

mod findings;

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use anachron_budget::memory::can_read_history;
use anachron_checker::CheckOptions;
use anachron_checker::bulk::Prefilter;
use anachron_formats::{Decoder, Note};
use anachron_vocabulary::Diagnostic;

use super::buffer::Buffer;
use super::engine::{Engine, EngineError, FoundViolation, TimeBudget};
use super::input::{CHUNK_BYTES, InputEvent, is_compressed, piece_bytes};
use super::lines::LineParser;
use super::memory::{Footprint, SMALL_HISTORY_BYTES, Shares};
use super::{
    Error, Event, INFERENCE_BYTES, LineError, Stream, has_default_field_names, infer_options, is_interrupted,
    needs_entire_history, size_threshold,
};
use crate::check::{self, Checker, Model};

/// The default buffer size. An input that ends before it outgrows the buffer is checked like a file.
const BUFFER_BYTES: usize = 8 << 20;
/// The buffer size for queues, stacks and priority queues, where a duplicate delivery can only be explained while the
/// first delivery is still buffered. Also used for other models while a violation is provisional.
const LARGE_BUFFER_BYTES: usize = 64 << 20;
/// Free memory is queried whenever the buffer has grown by this many bytes.
const MEMORY_CHECK_BYTES: usize = 8 << 20;
/// Number of lines from which the model is inferred, unless the writer pauses first.
const INFERENCE_LINES: u64 = 1_000;
/// How long buffered lines may remain unchecked while more arrive.
const MAX_CHECK_DELAY: Duration = Duration::from_secs(1);

/// The reason why a stream is not read any further.
pub(super) enum End {
    /// The input is to be checked like a file with this content.
    Buffered(Vec<u8>),
    Violation(Box<FoundViolation>),
    /// The entire input has been checked without finding a violation.
    Checked,
    Interrupted,
}

/// The state of a stream.
#[allow(clippy::struct_excessive_bools)] // independent flags
pub(super) struct Session {
    checker: Checker,
    pub(super) lag: usize,
    pub(super) events: VecDeque<Event>,
    decoder: Decoder,
    /// Whether the input is compressed, once its first byte has arrived.
    is_compressed: Option<bool>,
    /// All text received so far, until it becomes too large.
    buffer: Option<Buffer>,
    /// Whether the input is a regular file, which ends without waiting for a writer.
    is_file: bool,
    /// The length of the buffer when free memory was last queried.
    memory_checked_at: usize,
    /// The footprint of the buffer. It is empty until the buffer is long enough to approach the memory limit.
    footprint: Footprint,
    /// The most memory that an engine has used. Freeing it does not make it available to other threads.
    engine_bytes: usize,
    /// Number of buffered bytes that have been parsed. The rest is kept as text, which takes less memory.
    parsed_bytes: usize,
    parser: LineParser,
    options: Option<CheckOptions>,
    has_inferred_from_prefix: bool,
    /// The time budget for the next engine.
    time_budget: TimeBudget,
    /// At most one of the engine and the prefilter is active.
    engine: Option<Engine>,
    prefilter: Option<Prefilter>,
    /// The key in which the prefilter found a violation. An engine checks it even if it has to skip other keys.
    suspect: Option<String>,
    engine_error: Option<EngineError>,
    has_reported_error: bool,
    /// Whether the input has been checked as far as possible since the last chunk arrived.
    is_flushed: bool,
    last_check: Instant,
    reported_lines: u64,
}

impl Session {
    pub(super) fn new(checker: Checker, buffer: Buffer) -> Self {
        Self {
            lag: Stream::DEFAULT_LAG,
            events: VecDeque::new(),
            decoder: Decoder::default(),
            is_file: matches!(buffer, Buffer::File { .. }),
            buffer: Some(buffer),
            memory_checked_at: 0,
            is_compressed: None,
            footprint: Footprint::new(checker.read_options.raw),
            engine_bytes: 0,
            parsed_bytes: 0,
            parser: LineParser::after(0, &checker),
            options: None,
            has_inferred_from_prefix: false,
            time_budget: TimeBudget::start(&checker),
            engine: None,
            prefilter: None,
            suspect: None,
            engine_error: None,
            has_reported_error: false,
            is_flushed: true,
            last_check: Instant::now(),
            reported_lines: 0,
            checker,
        }
    }

    /// Processes one input event. Returns `None` if the stream continues.
    pub(super) fn handle(&mut self, input: InputEvent) -> Result<Option<End>, Error> {
        if is_interrupted(&self.checker) {
            return Ok(Some(self.interrupt()));
        }
        let is_incremental = !needs_entire_history(&self.checker);
        match input {
            InputEvent::Failed(error) => return Err(error.into()),
            InputEvent::End => return self.finish().map(Some),
            InputEvent::Chunk(bytes) => {
                let is_compressed = *self.is_compressed.get_or_insert_with(|| is_compressed(&bytes));
                for piece in bytes.chunks(piece_bytes(is_compressed)) {
                    self.decode(Some(piece))?;
                    if is_incremental
                        && !self.can_postpone()
                        && let Some(end) = self.check_and_poll()?
                    {
                        return Ok(Some(end));
                    }
                }
                return Ok(None);
            }
            _ if !is_incremental => return Ok(None),
            InputEvent::Paused => self.flush()?,
            InputEvent::Idle => {
                self.parse_buffered(true)?;
                self.flush()?;
            }
            InputEvent::StillPaused => {}
        }
        self.check_and_poll()
    }

    fn check_and_poll(&mut self) -> Result<Option<End>, Error> {
        self.check()?;
        if let Some(engine) = &mut self.engine {
            // A regular file is read to its end, in case it is not in call order after all.
            engine.reassess_provisional(!self.is_file && self.engine_error.is_none());
        }
        self.poll()
    }

    /// Decodes the next bytes and passes the text to the buffer, the prefilter or the parser. At the end of the
    /// input, `bytes` is `None`, which flushes the decoder.
    fn decode(&mut self, bytes: Option<&[u8]>) -> Result<(), Error> {
        let decoded = match bytes {
            Some(bytes) => self.decoder.decode(bytes),
            None => self.decoder.finish(),
        };
        // The buffer is incomplete after a failure, so it must not be checked like a file.
        let text = decoded.map_err(|error| self.parser.decoding_error(&error))?;
        self.is_flushed = false;
        if let Some(buffer) = &mut self.buffer {
            buffer.push(bytes.unwrap_or_default(), text)?;
            let limit = self.checker.limits.memory;
            if Footprint::worst_case(buffer.len(), false).check_bytes() > limit / 2 {
                while self.footprint.len < buffer.len() {
                    self.footprint.scan(&buffer.read(self.footprint.len, CHUNK_BYTES)?);
                }
            }
            if self.footprint.parse_bytes() > limit.max(SMALL_HISTORY_BYTES) {
                return Err(self.parser.oversized.take().map_or(check::Error::TooLarge.into(), Error::Line));
            }
            if buffer.len() >= self.memory_checked_at + MEMORY_CHECK_BYTES {
                self.memory_checked_at = buffer.len();
                if !can_read_history(buffer.len()) {
                    return Err(check::Error::TooLarge.into());
                }
            }
        } else if let Some(prefilter) = &mut self.prefilter {
            if !prefilter.feed(text) {
                self.stop_prefilter();
            }
        } else {
            let text = text.to_vec();
            self.parse(&text);
        }
        Ok(())
    }

    /// Returns whether the buffered text can remain unchecked for now, because it may still be checked like a file.
    fn can_postpone(&mut self) -> bool {
        if self.buffer.as_ref().is_some_and(|buffer| buffer.len() > BUFFER_BYTES) {
            // The size of the buffer depends on the model.
            self.infer_from_prefix();
        }
        self.engine_error.is_none() && !self.is_large() && self.last_check.elapsed() < MAX_CHECK_DELAY
    }

    /// Returns whether the input has outgrown the buffer.
    fn is_large(&self) -> bool {
        let limit = size_threshold(match self.options.as_ref().map(|options| options.model) {
            // The checker retains every transaction anyway.
            Some(Model::Transactions) => usize::MAX,
            // Only the check of a file has every reading, and accepts every line.
            _ if self.engine_error.is_some() || !self.parser.reader.is_native() => usize::MAX,
            Some(Model::Queue | Model::Stack | Model::PriorityQueue) => LARGE_BUFFER_BYTES,
            // If the input ends soon, checking it as a file gives the best explanation.
            _ if self.has_provisional_violation() => LARGE_BUFFER_BYTES,
            _ => BUFFER_BYTES,
        });
        let limit = if self.hidden_order().is_some() { usize::MAX } else { limit };
        let memory = self.checker.limits.memory;
        self.buffer.as_ref().is_none_or(|buffer| buffer.len() > limit.min(memory / 4))
            || self.footprint.check_bytes().saturating_add(self.engine_bytes) > Shares::of(memory).total
    }

    /// Returns the first line whose place in its client's order the engine could not keep, so that it cannot conclude with a pass.
    fn hidden_order(&self) -> Option<u64> {
        self.engine.as_ref()?.ties.first_hidden
    }

    fn has_provisional_violation(&self) -> bool {
        self.engine.as_ref().is_some_and(|engine| !engine.provisional.is_empty())
    }

    fn has_final_violation(&self) -> bool {
        self.engine.as_ref().is_some_and(|engine| engine.final_violation.is_some())
    }

    /// Makes one attempt to determine the model without starting the engine.
    fn infer_from_prefix(&mut self) {
        if self.options.is_none() && !std::mem::replace(&mut self.has_inferred_from_prefix, true) {
            let prefix = self.buffer.as_ref().and_then(|buffer| buffer.read(0, INFERENCE_BYTES).ok());
            self.options = prefix.and_then(|prefix| infer_options(&self.checker, &prefix).ok());
        }
    }

    /// Checks the text that has arrived.
    fn check(&mut self) -> Result<(), Error> {
        self.engine_bytes = self.engine_bytes.max(self.engine.as_ref().map_or(0, Engine::bytes));
        if self.start_prefilter() { Ok(()) } else { self.parse_buffered(false) }
    }

    /// Checks as much as possible, because the writer has paused.
    fn flush(&mut self) -> Result<(), Error> {
        if self.engine_error.is_some() || self.is_flushed {
            return Ok(());
        }
        if self.prefilter.as_mut().is_some_and(Prefilter::passes_so_far) {
            self.is_flushed = true;
            return Ok(());
        }
        self.stop_prefilter();
        self.check()?;
        if let Some(engine) = &mut self.engine {
            self.is_flushed = true;
            engine.flush();
        }
        Ok(())
    }

    /// Replaces a full buffer with the prefilter, if the prefilter accepts all of its text. Returns whether it did.
    fn start_prefilter(&mut self) -> bool {
        let has_findings = self.has_final_violation() || self.has_provisional_violation();
        if has_findings
            || self.engine_error.is_some()
            || !self.is_large()
            || !has_default_field_names(&self.checker)
        {
            return false;
        }
        self.infer_from_prefix();
        let (Some(_), Some(options)) = (&self.buffer, &self.options) else { return false };
        let memory = Shares::of(self.checker.limits.memory).total;
        let Some(mut prefilter) = Prefilter::new(options, self.lag, memory) else { return false };
        if self.engine.as_ref().is_some_and(|engine| engine.bytes() > memory / 8) {
            // There is no room for both. If the prefilter rejects the text, the engine starts over.
            self.restart_engine();
        }
        let Some(buffer) = &self.buffer else { return false };
        let mut offsets = (0..buffer.len()).step_by(CHUNK_BYTES);
        if !offsets.all(|offset| buffer.read(offset, CHUNK_BYTES).is_ok_and(|chunk| prefilter.feed(&chunk))) {
            self.suspect = prefilter.suspect().map(str::to_owned);
            if let (Some(engine), Some(key)) = (&mut self.engine, &self.suspect) {
                engine.keys.reserve(key);
            }
            return false;
        }
        self.discard_engine();
        (self.buffer, self.prefilter) = (None, Some(prefilter));
        true
    }

    /// Replaces the prefilter, if there is one, with an engine that continues from its checkpoint.
    fn stop_prefilter(&mut self) {
        let Some(prefilter) = self.prefilter.take() else { return };
        let options = self.options.clone().expect("the prefilter has a model");
        self.suspect = prefilter.suspect().map(str::to_owned);
        let engine = self.new_engine(options);
        engine.has_success = prefilter.has_success();
        let successes = prefilter.successes();
        let checkpoint = prefilter.into_checkpoint();
        self.engine_error = engine.restore(&checkpoint).err();
        self.parser = LineParser::after(checkpoint.line, &self.checker);
        self.parser.reader.add_successes(&successes);
        drop((checkpoint.shown, checkpoint.numbers));
        checkpoint.text.text.chunks(CHUNK_BYTES).for_each(|chunk| self.parse(chunk));
    }

    fn new_engine(&mut self, options: CheckOptions) -> &mut Engine {
        let engine = self.engine.insert(Engine::new(&self.checker, options, self.lag, self.time_budget));
        if let Some(key) = &self.suspect {
            engine.keys.reserve(key);
        }
        engine
    }

    /// Replaces the speculative engine with one that starts at the beginning of the buffer.
    fn restart_engine(&mut self) {
        let Some(options) = self.engine.as_ref().map(|engine| engine.options.clone()) else { return };
        self.discard_engine();
        self.new_engine(options);
    }

    /// Discards the speculative engine and its unchecked lines. The time that it used still counts against the budget.
    fn discard_engine(&mut self) {
        let time_budget = self.engine.take().map_or(self.time_budget, |engine| engine.time_budget);
        self.time_budget = time_budget;
        self.time_budget.is_speculative = false;
        (self.parser, self.parsed_bytes) = (LineParser::after(0, &self.checker), 0);
    }

    /// Frees the buffer, unless no engine has started yet. If the speculative engine gave up on an object, first
    /// checks the text again with the full budget.
    fn discard_buffer(&mut self) -> Result<(), Error> {
        let (Some(engine), Some(_)) = (&mut self.engine, &self.buffer) else { return Ok(()) };
        engine.time_budget.is_speculative = false;
        if !engine.undecided.is_empty() {
            self.restart_engine();
            self.parse_buffered(false)?;
        }
        self.buffer = None;
        Ok(())
    }

    /// Parses and checks the rest of the buffer, stopping at an error, a final violation or an interrupt. With
    /// `is_idle`, infers the model even if only a few lines have arrived.
    fn parse_buffered(&mut self, is_idle: bool) -> Result<(), Error> {
        while let Some(buffer) = &self.buffer {
            let chunk = buffer.read(self.parsed_bytes, CHUNK_BYTES)?.into_owned();
            self.parsed_bytes += chunk.len();
            let is_last = self.parsed_bytes == buffer.len();
            self.parse_chunk(&chunk, is_idle && is_last);
            if is_last
                || self.engine_error.is_some()
                || self.has_final_violation()
                || is_interrupted(&self.checker)
            {
                break;
            }
        }
        self.last_check = Instant::now();
        Ok(())
    }

    fn parse(&mut self, chunk: &[u8]) {
        self.parse_chunk(chunk, false);
    }

    fn parse_chunk(&mut self, chunk: &[u8], is_idle: bool) {
        if self.engine_error.is_some() {
            return;
        }
        let parsed = self.parser.push(chunk);
        let can_infer = self.checker.model.is_some()
            || is_idle
            || self.parser.reader.lines() >= INFERENCE_LINES
            || self.parsed_bytes > self.checker.limits.memory / 128 && self.parsed_bytes > CHUNK_BYTES;
        if self.engine.is_none() && can_infer && !self.parser.parsed.is_empty() {
            self.start_engine();
        }
        // The lines before an invalid one are checked first, because they may already contain a violation.
        if let Some(engine) = &mut self.engine {
            while engine.final_violation.is_none()
                && self.engine_error.is_none()
                && !is_interrupted(&self.checker)
                && let Some((line, record)) = self.parser.parsed.pop_front()
            {
                self.engine_error = engine.push(line, record).err();
            }
        }
        self.engine_error = self.engine_error.take().or(parsed.err().map(EngineError::Syntax));
    }

    fn start_engine(&mut self) {
        let buffer = self.buffer.as_ref().expect("the input is buffered until an engine or prefilter starts");
        let prefix = buffer.read(0, self.parsed_bytes).map_err(|error| error.to_string());
        match prefix.map_err(Diagnostic::from).and_then(|prefix| infer_options(&self.checker, &prefix)) {
            Ok(options) => {
                self.new_engine(options.clone());
                self.options = Some(options);
            }
            Err(message) => self.engine_error = Some(EngineError::NotIncremental(LineError::new(1, message))),
        }
    }

    /// Returns whether the input has ended in the middle of a gzip stream.
    pub(super) fn is_truncated(&self) -> bool {
        self.decoder.is_truncated()
    }

    /// Returns the notes on the lines that have been streamed.
    fn notes(&self) -> Vec<Note> {
        let mut notes = self.parser.reader.notes();
        notes.extend(self.is_truncated().then_some(Note::PackedFileCut));
        notes
    }

    /// Checks what remains at the end of the input.
    fn finish(&mut self) -> Result<End, Error> {
        self.decode(None)?;
        self.checker.read_options.is_truncated = self.decoder.is_truncated();
        if let Some(buffer) = self.buffer.take() {
            self.engine = None;
            return Ok(End::Buffered(buffer.into_text()?));
        }
        if !self.prefilter.as_mut().is_some_and(Prefilter::passes_at_end) {
            self.stop_prefilter();
            if let Err(error) = self.parser.finish() {
                self.engine_error = Some(EngineError::Syntax(error));
            }
            self.parse(&[]);
            if self.engine_error.is_none() && !self.has_final_violation() {
                self.engine.as_mut().expect("the input is no longer buffered").conclude();
            }
        }
        if let Some(prefilter) = &self.prefilter {
            self.parser.reader.add_successes(&prefilter.successes());
        }
        self.events.extend(
            self.notes()
                .iter()
                .filter(|note| check::input::is_shown(note))
                .map(|note| Event::Note(note.to_string())),
        );
        if is_interrupted(&self.checker) {
            return Ok(self.interrupt());
        }
        Ok(self.poll()?.unwrap_or(End::Checked))
    }
}
