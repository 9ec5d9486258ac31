//! Checks histories that are still being written, or are too large to hold in memory.
//!
//! ```
//! # use anachron_history_check as anachron;
//! use anachron::check::{AnomalyKind, Checker, Verdict};
//! use anachron::stream::Event;
//!
//! let lines = [
//!     r#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 10}"#,
//!     r#"{"client": "A", "operation": "write", "argument": 2, "call": 20, "return": 30}"#,
//!     r#"{"client": "B", "operation": "read", "result": 1, "call": 40, "return": 50}"#,
//! ];
//! let mut stream = Checker::new().check_lines(lines);
//! for event in &mut stream {
//!     if let Event::Provisional(violation) = event {
//!         eprintln!("possible violation: {violation}");
//!     }
//! }
//! let summary = stream.finish()?;
//! assert_eq!(summary.verdict, Verdict::Violation);
//! assert_eq!(summary.report.and_then(|report| report.anomaly()), Some(AnomalyKind::StaleRead));
//! # Ok::<(), anachron::stream::Error>(())
//! ```
//!
//! The form of the JSON Lines determines how soon a violation is certain:
//!
//! - **Separate call and return events** must be in time order. A violation is reported as soon as no result of the pending
//!   operations could explain it and an event with a later timestamp has arrived. Until then, a call with the same timestamp
//!   may still explain it.
//! - **One line per operation** may be up to [`Stream::lag`] lines out of call order. An operation of unknown outcome may
//!   be logged at any time, so most violations are [provisional](Event::Provisional) until the input ends.
//!
//! The first 8 MiB are buffered, or 64 MiB for queues, stacks and priority queues. Violations are reported in the meantime, and a
//! final one ends the check. Otherwise, a stream that ends within the buffer is checked like a file, so it may be in any order and
//! gets a full [`Report`](crate::check::Report). Beyond the buffer, a line that is out of order is an [`Error`],
//! and a pass has no certificate.
//!
//! Other formats, transactions, and settings that need the entire history, such as [`Checker::certify`], are buffered to the end.
//!
//! [`Checker::memory`] limits the buffer and all retained state. Near the limit, new keys are skipped and the largest objects
//! are abandoned. The other keys are still checked, so the verdict is a violation or undecided. An input that has to be
//! buffered and does not fit is an [`Error`].
//!
//! A stream is checked whenever its writer pauses, and otherwise at least about once per second. [`Checker::budget`] limits the
//! total time spent checking, not the time spent waiting.

mod buffer;
mod client_order;
mod engine;
mod excerpt;
mod failed;
pub(crate) mod input;
mod journal;
mod keys;
mod large_file;
mod lines;
pub(crate) mod memory;
mod provisional;
mod results;
mod session;

use std::io::{self, Read};
use std::sync::LazyLock;
use std::sync::atomic::Ordering;

use anachron_checker::CheckOptions;
use anachron_formats::parse_with;
use anachron_vocabulary::Diagnostic;
use buffer::Buffer;
use input::Input;
pub(crate) use large_file::FileLocation;
pub use large_file::LargeFile;
pub use results::{Error, Event, LineError, Progress, Summary, Violation};
use session::{End, Session};

use crate::check::{Checker, Format, ReadOptions};

/// A check in progress. Iterate over it for [`Event`]s, and call [`finish`](Self::finish) for the verdict.
///
/// A background thread reads the input. If the check ends early, that thread exits when its current read returns.
#[must_use = "call `finish` to get the verdict"]
pub struct Stream {
    input: Input,
    session: Box<Session>,
    end: Option<Result<End, Error>>,
}

impl Checker {
    /// Starts checking the history that `reader` produces, which may be compressed with gzip.
    pub fn check_stream(&self, reader: impl Read + Send + 'static) -> Stream {
        Stream::new(self, Input::from_reader(reader), Buffer::default())
    }

    /// Starts checking a sequence of JSON Lines without line terminators, such as the receiver of a channel.
    pub fn check_lines(&self, lines: impl IntoIterator<Item: AsRef<str>> + Send + 'static) -> Stream {
        Stream::new(self, Input::from_lines(lines), Buffer::default())
    }

    /// Starts checking standard input. If it is redirected from a file, that file serves as the buffer.
    pub fn check_stdin(&self) -> Stream {
        let buffer = Buffer::for_stdin();
        Stream::new(self, Input::from_reader(io::stdin()), buffer)
    }
}

impl Stream {
    /// The default of [`lag`](Self::lag).
    pub const DEFAULT_LAG: usize = 10_000;

    fn new(checker: &Checker, input: Input, buffer: Buffer) -> Self {
        Self { input, session: Box::new(Session::new(checker.clone(), buffer)), end: None }
    }

    /// Sets the maximum number of lines by which an operation may be out of call order. Call this before iterating.
    ///
    /// A smaller lag reports violations sooner. A lag of 0 also makes them final, unless a line has arrived late.
    pub fn lag(mut self, lines: usize) -> Self {
        self.session.lag = lines;
        self
    }

    /// Waits for the input to end or for a violation to become certain, and returns the verdict. Discards any remaining events.
    ///
    /// # Errors
    /// Fails if the input cannot be read, is malformed, or is out of order and too large to buffer.
    pub fn finish(mut self) -> Result<Summary, Error> {
        self.by_ref().for_each(drop);
        let end = self.end.expect("the iterator ends only when the check has ended")?;
        self.session.summarize(end)
    }

    /// Returns the entire input if iteration has finished and the input must be checked like a file. Otherwise returns the stream.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn into_buffered(self) -> Result<Vec<u8>, Box<Self>> {
        match self.end {
            // The text alone does not show that it is truncated.
            Some(Ok(End::Buffered(text))) if !self.session.is_truncated() => Ok(text),
            _ => Err(Box::new(self)),
        }
    }
}

impl Iterator for Stream {
    type Item = Event;

    /// Blocks until the next event. Returns `None` once the check has ended; call [`finish`](Stream::finish) for its result.
    fn next(&mut self) -> Option<Event> {
        while self.session.events.is_empty() && self.end.is_none() {
            self.end = self.session.handle(self.input.next()).transpose();
        }
        self.session.events.pop_front()
    }
}

/// Bytes at the start of a large input from which its model is inferred.
const INFERENCE_BYTES: usize = 1 << 18;

/// Returns the size in bytes above which an input is not held in memory.
///
/// Tests override it with `ANACHRON_TEST_LARGE_INPUT_BYTES` to send small histories through the code for large ones.
fn size_threshold(default: usize) -> usize {
    static OVERRIDE: LazyLock<Option<usize>> =
        LazyLock::new(|| std::env::var("ANACHRON_TEST_LARGE_INPUT_BYTES").ok()?.parse().ok());
    OVERRIDE.unwrap_or(default)
}

fn is_interrupted(checker: &Checker) -> bool {
    checker.interrupt.load(Ordering::Relaxed)
}

/// Returns whether a setting rules out an incremental check.
fn needs_entire_history(checker: &Checker) -> bool {
    let is_other_format = checker.read_options.raw
        || checker.read_options.format.is_some_and(|format| format != Format::JsonLines);
    is_other_format
        || checker.guarantee.is_some()
        || checker.all_levels
        || checker.certify
        || checker.verify
        || checker.initial_entries().is_some()
}

/// Returns whether the input uses the default field names, which the fast-path parser requires.
fn has_default_field_names(checker: &Checker) -> bool {
    checker.read_options.names.is_empty()
}

pub(crate) fn json_lines_options(checker: &Checker) -> ReadOptions {
    let mut options = checker.read_options.clone();
    options.format = Some(Format::JsonLines);
    options.replaces_zeros = checker.initial.is_none();
    options
}

/// Determines the model and initial value from the complete lines of `prefix`, or explains why an incremental check is impossible.
fn infer_options(checker: &Checker, prefix: &[u8]) -> Result<CheckOptions, Diagnostic> {
    let end = prefix.iter().rposition(|&byte| byte == b'\n').map_or(0, |last| last + 1);
    let mut parsed = parse_with(&prefix[..end], &json_lines_options(checker)).map_err(|error| {
        error.diagnostic().within("the start of the input is not a valid JSON Lines history")
    })?;
    let recorded = parsed.history.records.clone();
    let options = checker.prepare(&mut parsed).map_err(|error| error.to_string())?;
    // Normalizing, or trying several initial values, needs the entire history.
    if options.any_initial || parsed.history.records != recorded {
        return Err(Diagnostic::new("this history cannot be checked incrementally")
            .with_hint("save it to a file and run `anachron check FILE`"));
    }
    Ok(options)
}
