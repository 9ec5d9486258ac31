//! Splits chunks of text into lines and parses them.

use std::collections::VecDeque;
use std::io::BufRead as _;

use anachron_formats::{LineReader, ParseError, ParsedLine};
use anachron_vocabulary::Diagnostic;

use super::memory::Footprint;
use super::{LineError, json_lines_options};
use crate::check::{Checker, Setting, Syntax};

pub(super) struct LineParser {
    pub(super) reader: LineReader,
    /// The start of a line whose end has not arrived.
    pub(super) partial: Vec<u8>,
    /// The records that have not been checked yet, with their line numbers.
    pub(super) parsed: VecDeque<(u64, ParsedLine)>,
    /// The error for a line that was too large for the memory limit.
    pub(super) oversized: Option<LineError>,
    memory: usize,
    syntax: Syntax,
}

impl LineParser {
    /// Creates a parser that continues after line number `line`.
    pub(super) fn after(line: u64, checker: &Checker) -> Self {
        let mut reader = LineReader::with_options(&json_lines_options(checker));
        reader.resume_after(line);
        Self {
            reader,
            partial: Vec::new(),
            parsed: VecDeque::new(),
            oversized: None,
            memory: checker.limits.memory,
            syntax: checker.syntax,
        }
    }

    /// Parses the lines that `chunk` completes.
    pub(super) fn push(&mut self, mut chunk: &[u8]) -> Result<(), LineError> {
        loop {
            // `skip_until` uses a vectorized search.
            let (before, length) = (chunk, chunk.skip_until(b'\n').unwrap_or_default());
            let Some(line) = before[..length].strip_suffix(b"\n") else {
                self.partial.extend_from_slice(before);
                return self.check_line_length();
            };
            let record = if self.partial.is_empty() {
                self.reader.read(line)
            } else {
                self.partial.extend_from_slice(line);
                let line = self.take_line()?;
                self.reader.read(&line)
            };
            self.enqueue(record)?;
        }
    }

    /// Parses the last line if it has no line feed, and classifies the fields that were ignored.
    pub(super) fn finish(&mut self) -> Result<(), LineError> {
        if !self.partial.is_empty() {
            let line = self.take_line()?;
            let record = self.reader.end(&line);
            self.enqueue(record)?;
        }
        self.reader.require_metadata().map_err(|error| syntax_error(self.reader.lines(), &error))
    }

    fn enqueue(&mut self, record: Result<ParsedLine, ParseError>) -> Result<(), LineError> {
        let line = self.reader.lines();
        match record.map_err(|error| syntax_error(line, &error))? {
            ParsedLine::Nothing => {}
            record => self.parsed.push_back((line, record)),
        }
        Ok(())
    }

    /// Fails if the incomplete line takes too large a share of the memory limit.
    fn check_line_length(&mut self) -> Result<(), LineError> {
        let limit = self.memory / 8;
        if self.partial.len() <= limit {
            return Ok(());
        }
        self.partial = Vec::new();
        let limit = if limit < 1 << 20 { format!("{limit} bytes") } else { format!("{} MiB", limit >> 20) };
        Err(self.refuse(&format!("line is longer than {limit}")))
    }

    /// Takes the line that has been assembled from several chunks, unless it would be too large once parsed.
    fn take_line(&mut self) -> Result<Vec<u8>, LineError> {
        let (line, limit) = (std::mem::take(&mut self.partial), self.memory / 3);
        if Footprint::worst_case(line.len(), false).parse_bytes() > limit {
            let mut footprint = Footprint::default();
            footprint.scan(&line);
            if footprint.parse_bytes() > limit {
                return Err(self.refuse("line has too many values for the memory limit"));
            }
        }
        Ok(line)
    }

    fn refuse(&mut self, problem: &str) -> LineError {
        let memory = self.syntax.quote(Setting::Memory, "");
        let message = Diagnostic::new(problem).with_hint(format!("a larger {memory} allows longer lines"));
        self.oversized.insert(LineError::new(self.reader.lines() + 1, message)).clone()
    }

    /// Converts a decompression or decoding error into a [`LineError`] for the next line.
    pub(super) fn decoding_error(&self, error: &ParseError) -> LineError {
        LineError { column: 1, ..syntax_error(self.reader.lines() + 1, error) }
    }
}

pub(super) fn syntax_error(line: u64, error: &ParseError) -> LineError {
    LineError { line, column: error.column as u64, diagnostic: error.diagnostic() }
}
