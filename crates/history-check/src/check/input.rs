//! A validated history and the metadata from its file.

mod blocks;

use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anachron_budget::memory::{can_read_history, free_memory, max_history_bytes};
use anachron_formats::{Note, Reading, Workload, read_merged, read_whole};
use anachron_report::notice::Notice;

use super::account::reader_notices;
use super::{Error, History, ReadOptions};
use crate::stream::input::is_compressed;
use crate::stream::memory::stored_bytes;

/// A history that has been read and validated, but not yet checked.
#[derive(Clone, Debug)]
pub struct Input(pub(crate) Reading, pub(crate) Option<Arc<Source>>);

/// The largest file that is read at once, and kept in case it must be read in another way.
const MAX_SOURCE_BYTES: usize = 8 << 20;

/// A file whose fields may have been misread, and the options that it was read with.
#[derive(Debug)]
pub(crate) struct Source {
    contents: Contents,
    pub(super) options: ReadOptions,
}

#[derive(Debug)]
enum Contents {
    /// The bytes of each file of the history.
    Kept(Vec<Vec<u8>>),
    /// A file that is too large to keep.
    OnDisk(PathBuf),
}

impl Source {
    fn new(contents: Contents, options: &ReadOptions) -> Arc<Self> {
        Arc::new(Self { contents, options: options.clone() })
    }

    /// Reads the history again with other options. The result has no source of its own.
    pub(super) fn read(&self, options: &ReadOptions) -> Result<Input, Error> {
        let reading = match &self.contents {
            Contents::Kept(files) => {
                let files: Vec<&[u8]> = files.iter().map(Vec::as_slice).collect();
                Input::merge(&files, options).map_err(|(_, error)| error)?.0
            }
            Contents::OnDisk(path) => Input::read(path, options)?.0,
        };
        Ok(Input(reading, None))
    }
}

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
        Ok(Self(Reading::new(history, Vec::new(), None), None))
    }

    /// Reads a file in any supported format, which may be compressed with gzip.
    ///
    /// # Errors
    /// Fails if the file cannot be read or parsed.
    pub fn read(path: impl AsRef<Path>, options: &ReadOptions) -> Result<Self, Error> {
        if let Some(report) = super::raw::read_etcd_report(path.as_ref(), options)? {
            return Ok(report);
        }
        if is_large_file(path.as_ref())
            && let Some(reading) = blocks::read(path.as_ref(), options, None)
        {
            return Ok(Self::with_source_on_disk(reading, path.as_ref(), options));
        }
        Self::parse(&read_history_bytes(Some(path.as_ref()))?, options)
    }

    /// Reads a large file for as long as the process stays within `limit` and half of the free memory, which needs no
    /// estimate. Returns `None` if it does not, or if the file is small, has an error or cannot be read in blocks.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn read_within(path: &Path, options: &ReadOptions, limit: Option<usize>) -> Option<Self> {
        if !is_large_file(path) {
            return None;
        }
        let max_bytes = limit.unwrap_or(usize::MAX).min(free_memory() / 2);
        let reading = blocks::read(path, options, Some(max_bytes))?;
        Some(Self::with_source_on_disk(reading, path, options))
    }

    fn with_source_on_disk(reading: Reading, path: &Path, options: &ReadOptions) -> Self {
        let is_ambiguous = !reading.ambiguities.open.is_empty();
        Self(reading, is_ambiguous.then(|| Source::new(Contents::OnDisk(path.to_owned()), options)))
    }

    /// Parses the contents of a file.
    ///
    /// # Errors
    /// Fails if the bytes are not a well-formed history, or if there is too little memory to parse them.
    pub fn parse(bytes: &[u8], options: &ReadOptions) -> Result<Self, Error> {
        Self::merge(&[bytes], options).map_err(|(_, error)| error)
    }

    /// Keeps the contents of the files if they are ambiguous, or if a certificate may be about their literal reading.
    fn with_source(reading: Reading, files: &[&[u8]], options: &ReadOptions) -> Self {
        let has_guesses = !options.names.is_empty()
            || reading.parsed.notes.iter().any(|note| matches!(note, Note::Understood(_)));
        let is_small = matches!(files, [bytes] if bytes.len() <= MAX_SOURCE_BYTES);
        let is_kept = has_guesses && is_small && !options.raw || !reading.ambiguities.open.is_empty();
        let contents = is_kept.then(|| Contents::Kept(files.iter().map(|bytes| bytes.to_vec()).collect()));
        Self(reading, contents.map(|contents| Source::new(contents, options)))
    }

    /// Parses one history from the contents of one or more files, whose timestamps come from the same clock.
    ///
    /// # Errors
    /// The same as [`parse`](Self::parse), with the index of the file.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[allow(clippy::result_large_err)] // returned once per history
    pub fn merge(files: &[&[u8]], options: &ReadOptions) -> Result<Self, (usize, Error)> {
        // A mapping may give watches another name.
        let is_raw = options.raw || options.names.names_watches();
        if !can_read_history(files.iter().map(|bytes| bytes.len()).sum())
            || !files.iter().all(|bytes| Self::can_parse(bytes, is_raw))
        {
            return Err((0, Error::TooLarge));
        }
        let reading = read_merged(files, options).map_err(|(index, error)| (index, error.into()))?;
        Ok(Self::with_source(reading, files, options))
    }

    /// Returns whether the history is a bank's, of which only the total is checked.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn is_bank(&self) -> bool {
        self.0.parsed.facts.workload == Workload::Bank
    }

    /// Returns whether the history is so small that no built-in model needs noticeable time for it.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn is_trivial(&self) -> bool {
        is_trivial(self.history())
    }

    /// Returns pairs of the standard name of an operation and another word that the file has for it.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn operation_words(&self) -> Vec<(String, String)> {
        self.0.operation_words().map(|(name, word)| (name.to_owned(), word.to_owned())).collect()
    }

    /// Returns the history as it was recorded.
    pub fn history(&self) -> &History {
        &self.0.parsed.history
    }

    /// Returns the parser's notes on how it interpreted the file. [`Report::notes`] begins with these.
    ///
    /// [`Report::notes`]: super::Report::notes
    pub fn notes(&self) -> Vec<String> {
        self.notices().into_iter().map(|notice| notice.text).collect()
    }

    /// Returns the [`notes`](Self::notes) as notices.
    pub fn notices(&self) -> Vec<Notice> {
        reader_notices(&self.0.parsed.notes)
    }
}

/// Returns whether a history is too small for any step of its check to be slow. Starting a thread would then take longer.
pub(super) fn is_trivial(history: &History) -> bool {
    const MAX_OPERATIONS: usize = 12;
    const MAX_BYTES: usize = 4_096;
    history.records.len() <= MAX_OPERATIONS && stored_bytes(history) <= MAX_BYTES
}

/// Returns whether a file's text will not be kept. A pipe does not count, because it can be read only once.
fn is_large_file(path: &Path) -> bool {
    path.is_file() && estimate_text_length(path).is_ok_and(|length| length > MAX_SOURCE_BYTES as u64)
}

/// Returns a file's length, or that of its text if gzip has recorded a greater one in the last four bytes.
fn estimate_text_length(path: &Path) -> io::Result<u64> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut bytes = [0; 4];
    file.read_exact(&mut bytes)?;
    if !is_compressed(&bytes) {
        return Ok(length);
    }

    file.seek(SeekFrom::End(-4))?;
    file.read_exact(&mut bytes)?;
    Ok(length.max(u32::from_le_bytes(bytes).into()))
}

/// Returns whether a note is shown as such. A report shows the others with the verdict.
pub(crate) fn is_shown(note: &Note) -> bool {
    !matches!(note, Note::NotRead(_) | Note::DeclaredIgnored(_))
}

/// Reads the bytes of a file or, without a `file`, of standard input, unless there is too little memory to parse them.
pub fn read_input(file: Option<&Path>) -> io::Result<Vec<u8>> {
    let Some(path) = file else { return read_whole(io::stdin().lock(), 0, max_history_bytes() as u64) };
    let file = File::open(path)?;
    let metadata = file.metadata()?;
    let is_safe =
        metadata.is_file() && can_read_history(usize::try_from(metadata.len()).unwrap_or(usize::MAX));
    read_whole(&file, metadata.len(), if is_safe { u64::MAX } else { max_history_bytes() as u64 })
}

/// Like [`read_input`], for a history.
pub fn read_history_bytes(file: Option<&Path>) -> Result<Vec<u8>, Error> {
    read_input(file).map_err(|source| match source.kind() {
        ErrorKind::OutOfMemory | ErrorKind::FileTooLarge => Error::TooLarge,
        _ => Error::Read { path: file.unwrap_or("-".as_ref()).to_owned(), source },
    })
}
