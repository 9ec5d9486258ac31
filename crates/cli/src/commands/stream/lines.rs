//! The lines of a stream, cut out of the pieces in which they come.

use std::collections::VecDeque;
use std::io::BufRead as _;

use anachron_history::{Heard, LineReader, Note, ParseError, ReadOptions};

use crate::interrupt::at_the_mercy_of;

/// To read a line of this length takes a while.
const LONG: usize = 1 << 20;

/// Why a stream's lines can't be read on.
#[derive(Clone, Debug)]
pub(super) struct Unreadable {
    /// The number of the line.
    pub(super) line: u64,
    pub(super) column: u64,
    /// What is wrong with it.
    pub(super) why: String,
}

/// What was read, line by line.
pub(super) struct Lines {
    reader: LineReader,
    /// The beginning of a line.
    rest: Vec<u8>,
    heard: VecDeque<(u64, Heard)>,
}

impl Lines {
    pub(super) fn new(options: &ReadOptions) -> Self {
        Self { reader: LineReader::with(options), rest: Vec::new(), heard: VecDeque::new() }
    }

    /// Reads the lines that this piece ends.
    pub(super) fn take(&mut self, piece: &[u8]) -> Result<(), Unreadable> {
        let mut left = piece;
        loop {
            // Looks at many bytes at a time.
            let (before, length) = (left, left.skip_until(b'\n').unwrap_or_default());
            let Some(line) = before[..length].strip_suffix(b"\n") else {
                self.rest.extend_from_slice(before);
                return Ok(());
            };
            if self.rest.is_empty() {
                self.read(line)?;
            } else {
                let mut whole = std::mem::take(&mut self.rest);
                whole.extend_from_slice(line);
                self.read(&whole)?;
            }
        }
    }

    fn read(&mut self, line: &[u8]) -> Result<(), Unreadable> {
        let heard = if line.len() < LONG {
            self.reader.read(line)
        } else {
            at_the_mercy_of(|| self.reader.read(line))
        };
        self.hear(heard)
    }

    fn hear(&mut self, heard: Result<Heard, ParseError>) -> Result<(), Unreadable> {
        match heard {
            Ok(Heard::Nothing) => Ok(()),
            Ok(heard) => {
                self.heard.push_back((self.reader.lines(), heard));
                Ok(())
            }
            Err(ParseError { column, expected, found, note, .. }) => {
                let note = note.map_or(String::new(), |note| format!("\nhint: {note}"));
                let why = format!("expected {expected}, found {found}{note}");
                Err(Unreadable { line: self.reader.lines(), column: column as u64, why })
            }
        }
    }

    /// Goes on behind the line of this number, which was read elsewhere.
    pub(super) fn go_on_behind(&mut self, line: u64) {
        self.rest.clear();
        self.reader.go_on_behind(line);
    }

    /// The end of the stream ends its last line.
    pub(super) fn end(&mut self) -> Result<(), Unreadable> {
        if self.rest.is_empty() {
            return Ok(());
        }
        let heard = self.reader.end(&std::mem::take(&mut self.rest));
        self.hear(heard)
    }

    /// What has to be known of how the lines were read.
    pub(super) fn notes(&self) -> Vec<Note> {
        self.reader.notes()
    }

    /// Complains of a line that does not end within so many bytes.
    pub(super) fn endless(&self, longest: usize) -> Result<(), Unreadable> {
        if self.rest.len() <= longest {
            return Ok(());
        }
        let why = format!(
            "line is longer than {} MiB\nhint: a larger `--memory` allows longer lines",
            longest >> 20
        );
        Err(Unreadable { line: self.reader.lines() + 1, column: 1, why })
    }

    /// The next that was read.
    pub(super) fn next(&mut self) -> Option<(u64, Heard)> {
        self.heard.pop_front()
    }

    /// True if something was read and nobody has asked for it.
    pub(super) fn is_ahead(&self) -> bool {
        !self.heard.is_empty()
    }

    /// How many lines were read.
    pub(super) fn read_lines(&self) -> u64 {
        self.reader.lines()
    }

    /// How many bytes were read of the line that has not ended.
    pub(super) fn rest(&self) -> usize {
        self.rest.len()
    }
}
