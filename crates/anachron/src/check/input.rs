//! A validated history and the metadata from its file.

use std::io::ErrorKind;
use std::path::Path;

use anachron_experiment::memory::can_read_history;
use anachron_history::{Note, Parsed, Servers, parse_with};

use super::{Error, Format, History, ReadOptions};

/// A history that has been read and validated, but not yet checked.
#[derive(Clone, Debug)]
pub struct Input(pub(crate) Parsed);

impl Input {
    /// Validates a history that was built in memory.
    ///
    /// # Errors
    /// Fails if the history is malformed, for example if an operation returns before its call.
    pub fn new(history: History) -> Result<Self, Error> {
        let (clients, keys) = (history.clients.len(), history.keys.len());
        let unnamed =
            history.iter().find(|(_, record)| record.client.index() >= clients || record.key.index() >= keys);
        if let Some((id, _)) = unnamed {
            return Err(Error::Unnamed(id));
        }
        history.validate()?;
        Ok(Self(Parsed {
            history,
            format: Format::JsonLines,
            initial_hint: None,
            notes: Vec::new(),
            faults: Vec::new(),
            servers: Servers::default(),
        }))
    }

    /// Reads a file in any supported format, which may be compressed with gzip.
    ///
    /// # Errors
    /// Fails if the file cannot be read or parsed.
    pub fn read(path: impl AsRef<Path>, options: &ReadOptions) -> Result<Self, Error> {
        if let Some(report) = super::raw::read_etcd_report(path.as_ref(), options)? {
            return Ok(report);
        }
        match std::fs::read(&path) {
            Ok(bytes) => Self::parse(&bytes, options),
            Err(error) if error.kind() == ErrorKind::OutOfMemory => Err(Error::TooLarge),
            Err(source) => Err(Error::Read { path: path.as_ref().to_owned(), source }),
        }
    }

    /// Parses the contents of a file.
    ///
    /// # Errors
    /// Fails if the bytes are not a well-formed history, or if there is too little memory to parse them.
    pub fn parse(bytes: &[u8], options: &ReadOptions) -> Result<Self, Error> {
        if !can_read_history(bytes.len()) || !Self::can_parse(bytes, options.raw) {
            return Err(Error::TooLarge);
        }
        Ok(Self(parse_with(bytes, options)?))
    }

    /// Returns the history as it was recorded.
    pub fn history(&self) -> &History {
        &self.0.history
    }

    /// Returns the parser's notes on how it interpreted the file. [`Report::notes`] begins with these.
    ///
    /// [`Report::notes`]: super::Report::notes
    pub fn notes(&self) -> Vec<String> {
        // Omit the note on failed compare-and-sets. The report adds one if the verdict depends on them.
        let notes =
            self.0.notes.iter().filter(|note| !matches!(note, Note::FailedCas(_) | Note::Unchecked(_)));
        notes.map(ToString::to_string).collect()
    }
}
