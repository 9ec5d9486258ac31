//! Writes files atomically, and replaces only Anachron's own.
//!
//! The module `anachron::output` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Add a command that writes files
//!
//! Write through this crate. A new kind of file needs a `Kind` that recognizes it. Name the option in
//! `crates/cli/src/args/files.rs`, so that a closed pipe does not cancel the file. Add the command to `JOBS` in
//! `crates/cli/tests/it/crash_safety.rs`, which sends each command `KILL`, `TERM` and `INT` at random times.

mod chosen;
mod kind;
mod lock;
pub mod marks;
mod ownership;
mod resolve;
pub mod sha256;
pub mod shell;
mod temp_file;
pub mod text_file;

use std::fs::{self, File, Metadata};
use std::io::{self, BufWriter, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_report::{Style, text};
pub use chosen::{LEDGER, write_numbered};
pub use kind::{IMAGE_EXTENSIONS, Kind};
pub use lock::keep_while_replacing;
pub use ownership::Checksum;
pub use ownership::Replaces;
use resolve::FileId;
use temp_file::TempFile;

/// An error from opening or writing an output file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The path cannot be used as an output.
    #[error("cannot write to `{}`: {reason}", display_path(path))]
    Rejected {
        /// The path as it was given.
        path: PathBuf,
        /// Why it cannot be used.
        reason: Rejection,
    },
    /// Writing failed, for example because the disk is full.
    #[error("cannot write to `{}`: {error}", display_path(path))]
    Io {
        /// The path as it was given.
        path: PathBuf,
        /// The operating system's error.
        error: io::Error,
    },
    /// The interrupt flag was set before the file was complete.
    #[error("interrupted: `{}` was not written", display_path(path))]
    Interrupted {
        /// The path as it was given.
        path: PathBuf,
    },
}

/// The reason why a path cannot be used as an output.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Rejection {
    /// The file is also an input.
    #[error("it is also an input")]
    Input,
    /// Standard output or standard error is redirected to the file.
    #[error("standard output or standard error is redirected to it")]
    StandardStream,
    /// Another output already uses the file.
    #[error("it is already used for another output, such as the data that is saved beside a plot")]
    OtherOutput,
    /// The file exists, and is not an earlier output of this kind.
    #[error("it exists, and is not {} that Anachron has written", .0.noun())]
    OtherKind(Kind),
    /// Anachron chose the file's name, and has no record of writing the file as it is.
    #[error("it exists, and nothing shows that it is an unedited file of Anachron's")]
    Edited,
    /// The file's extension promises another format than this kind's.
    #[error("{} cannot have this extension", .0.noun())]
    Extension(Kind),
    /// The file cannot be created or opened.
    #[error("{}", describe(.0))]
    Inaccessible(io::Error),
}

fn describe(error: &io::Error) -> String {
    let reason = match error.kind() {
        io::ErrorKind::NotFound => "directory not found",
        io::ErrorKind::AlreadyExists => "file already exists",
        io::ErrorKind::IsADirectory => "it is a directory",
        io::ErrorKind::NotADirectory => "a component of the path is not a directory",
        io::ErrorKind::PermissionDenied => "permission denied",
        io::ErrorKind::ReadOnlyFilesystem => "read-only file system",
        _ => return error.to_string(),
    };
    reason.to_owned()
}

impl Error {
    /// Classifies an error from creating a file. A lack of space is not a problem with the path.
    fn from_open_error(path: &Path, error: io::Error) -> Self {
        use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
        let path = path.to_owned();
        let error = if lock::is_sharing_violation(&error) { lock::conflict() } else { error };
        match error.kind() {
            StorageFull | QuotaExceeded | FileTooLarge => Self::Io { path, error },
            _ => Self::Rejected { path, reason: Rejection::Inaccessible(error) },
        }
    }
}

/// The output files of one task, which must differ from each other and from its inputs.
#[derive(Debug)]
pub struct Outputs {
    inputs: Vec<FileId>,
    streams: Vec<FileId>,
    opened: Vec<FileId>,
}

impl Outputs {
    /// Creates an empty set of outputs that must not overwrite `inputs` or standard input.
    pub fn new(inputs: &[&Path]) -> Self {
        let inputs = inputs.iter().filter_map(|path| FileId::from_metadata(path, &fs::metadata(path).ok()?));
        Self {
            inputs: inputs.chain(resolve::standard_input()).collect(),
            streams: resolve::standard_outputs().map(|(_, id)| id).collect(),
            opened: Vec::new(),
        }
    }

    /// Checks that a file can be written, without changing it, and adds it to the set. Opening a named pipe blocks until it has a
    /// reader.
    ///
    /// # Errors
    /// Fails if the path is unusable; see [`Rejection`].
    pub fn open(&mut self, path: &Path, kind: Kind) -> Result<OutputFile, Error> {
        let file = self.open_replacing(path, Replaces::Kind(kind))?;
        if file.is_regular() && kind.contradicts_extension(path) {
            return Err(Error::Rejected { path: path.to_owned(), reason: Rejection::Extension(kind) });
        }
        Ok(file)
    }

    /// Like [`open`](Self::open), for a file that must not exist yet.
    ///
    /// # Errors
    /// Fails if the path is unusable; see [`Rejection`].
    pub fn open_new(&mut self, path: &Path) -> Result<OutputFile, Error> {
        self.open_replacing(path, Replaces::Nothing)
    }

    /// Opens an output that may replace only what `replaces` allows.
    ///
    /// # Errors
    /// Fails if the file cannot be created, or may not be replaced.
    pub fn open_replacing(&mut self, path: &Path, replaces: Replaces) -> Result<OutputFile, Error> {
        let (destination, id) =
            resolve::destination(path).map_err(|error| Error::from_open_error(path, error))?;
        if let Some(id) = id {
            let conflicts = [
                (&self.inputs, Rejection::Input),
                (&self.streams, Rejection::StandardStream),
                (&self.opened, Rejection::OtherOutput),
            ];
            if let Some((_, reason)) = conflicts.into_iter().find(|(ids, _)| ids.contains(&id)) {
                return Err(Error::Rejected { path: path.to_owned(), reason });
            }
            self.opened.push(id);
        }
        let file = OutputFile { path: path.to_owned(), destination, replaces };
        file.check_ownership().map(|()| file)
    }
}

/// Checks that files can be created in a directory or, if it does not exist, that it can be created.
///
/// # Errors
/// Fails if the directory, or its nearest existing ancestor, is not writable.
pub fn check_directory(directory: &Path) -> Result<(), Error> {
    let existing = directory.ancestors().find(|ancestor| fs::symlink_metadata(ancestor).is_ok());
    let probe = existing.unwrap_or(Path::new(".")).join("probe");
    TempFile::next_to(&probe, None).map(drop).map_err(|error| Error::from_open_error(directory, error))
}

/// A file that has been checked and is ready to be written.
#[derive(Debug)]
pub struct OutputFile {
    path: PathBuf,
    destination: Destination,
    replaces: Replaces,
}

#[derive(Debug)]
enum Destination {
    /// A regular file: its resolved path and, if it exists, its metadata.
    File(PathBuf, Option<Metadata>),
    /// A pipe, a device, or a file descriptor of this process.
    Stream(File),
}

impl OutputFile {
    fn check_ownership(&self) -> Result<(), Error> {
        let Destination::File(target, _) = &self.destination else { return Ok(()) };
        self.replaces.check(target).map_err(|reason| Error::Rejected { path: self.path.clone(), reason })
    }

    /// Changes which file this one may replace, and checks that again.
    pub fn replacing(self, replaces: Replaces) -> Result<Self, Error> {
        let file = Self { replaces, ..self };
        file.check_ownership().map(|()| file)
    }

    /// Returns the path as it was given.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns whether this is a regular file rather than a pipe, a device or a file descriptor such as `/dev/stdout`.
    pub fn is_regular(&self) -> bool {
        matches!(self.destination, Destination::File(..))
    }

    /// Writes the content and atomically replaces the file with it.
    ///
    /// # Errors
    /// Fails if `content` or the file system fails. The old file is then unchanged.
    pub fn write(self, content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>) -> Result<(), Error> {
        self.stage(None, content)?.commit()
    }

    /// Writes the content without making it visible yet. Setting `interrupted` makes further writes fail.
    ///
    /// A pipe or a device is written immediately, regardless of `interrupted`.
    ///
    /// # Errors
    /// Fails if `content` or the file system fails, or on an interrupt. The old file is then unchanged.
    pub fn stage(
        &self,
        interrupted: Option<&AtomicBool>,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<Staged, Error> {
        let write = || {
            let (path, old) = match &self.destination {
                Destination::File(path, old) => (path, old),
                Destination::Stream(file) => return Writer::fill(file, None, content).map(|()| None),
            };
            let temp = TempFile::next_to(path, old.as_ref())?;
            Writer::fill(temp.file(), interrupted, content)?;
            // Some file systems report a full disk only when syncing. Syncing also prevents a power failure
            // from leaving an empty file.
            temp.file().sync_all()?;
            Ok(Some((temp, path.clone())))
        };
        match write() {
            Ok(pending) => Ok(Staged { path: self.path.clone(), pending, replaces: self.replaces.clone() }),
            Err(_) if is_set(interrupted) => Err(Error::Interrupted { path: self.path.clone() }),
            Err(error) => Err(self.io_error(error)),
        }
    }

    /// Like [`stage`](Self::stage), for the history of a simulated run. A regular file gets the mark of [`Kind::History`].
    ///
    /// # Errors
    /// See [`stage`](Self::stage).
    pub fn stage_history(
        &self,
        interrupted: Option<&AtomicBool>,
        history: impl FnOnce(&mut Vec<u8>) -> io::Result<()>,
    ) -> Result<Staged, Error> {
        self.stage(interrupted, |file| {
            let mut bytes = Vec::new();
            history(&mut bytes)?;
            if self.is_regular() {
                marks::mark_simulated(&mut bytes);
            }
            file.write_all(&bytes)
        })
    }

    /// Keeps other processes from writing to the existing file, until the result is dropped. Fails if one is doing so, or has
    /// created the file since it was opened.
    pub fn lock_existing(&self) -> Result<Option<File>, Error> {
        let locked = match &self.destination {
            Destination::File(path, Some(_)) if path.exists() => lock::open(path),
            Destination::File(path, None) if path.exists() => Err(lock::conflict()),
            _ => return Ok(None),
        };
        locked.map(keep_while_replacing).map_err(|error| Error::from_open_error(&self.path, error))
    }

    /// Fails if another process has removed or replaced the file to which `log` appends.
    pub fn ensure_current(&self, log: &File) -> io::Result<()> {
        match &self.destination {
            Destination::File(path, _) if !lock::is_current(log, path)? => {
                Err(io::Error::other("another process has removed or replaced it"))
            }
            _ => Ok(()),
        }
    }

    /// Replaces the file with one that contains `header`, and returns it locked and ready for appending.
    pub fn start_log(&self, header: &[u8]) -> Result<File, Error> {
        let Destination::File(path, old) = &self.destination else {
            let mut stream = self.resume_log(0)?;
            return stream.write_all(header).map(|()| stream).map_err(|error| self.io_error(error));
        };
        let create = || {
            let exists = path.exists();
            let _old_lock = keep_while_replacing(exists.then(|| lock::open(path)).transpose()?);
            let temp = TempFile::next_to(path, old.as_ref())?;
            // Lock the file before another process can see it.
            lock::acquire(temp.file())?;
            temp.file().write_all(header)?;
            temp.file().sync_all()?;
            // If two processes create the file at the same time, one of them fails.
            if exists { temp.persist(path) } else { temp.persist_new(path) }
        };
        create().map_err(|error| Error::from_open_error(&self.path, error))
    }

    /// Truncates the file to `length` bytes, and returns it locked and ready for appending.
    pub fn resume_log(&self, length: u64) -> Result<File, Error> {
        let open = || match &self.destination {
            Destination::Stream(file) => file.try_clone(),
            Destination::File(path, _) => {
                let mut file = lock::open(path)?;
                file.set_len(length)?;
                file.seek(SeekFrom::Start(length))?;
                Ok(file)
            }
        };
        open().map_err(|error| Error::from_open_error(&self.path, error))
    }

    /// Returns the error for a failed write to this file.
    pub fn io_error(&self, error: io::Error) -> Error {
        Error::Io { path: self.path.clone(), error }
    }
}

/// A complete file that is not visible yet. Dropping it discards it.
#[derive(Debug)]
#[must_use = "the file is discarded unless it is committed"]
pub struct Staged {
    path: PathBuf,
    /// The temporary file and its destination. `None` for a stream, which has already been written.
    pending: Option<(TempFile, PathBuf)>,
    replaces: Replaces,
}

impl Staged {
    /// Atomically moves the file to its path.
    ///
    /// # Errors
    /// Fails if the file cannot be moved, or if the path now has a file that it must not replace. The old file is then unchanged.
    pub fn commit(self) -> Result<(), Error> {
        let Self { path, pending, replaces } = self;
        let Some((temp, destination)) = pending else { return Ok(()) };
        // The work may have taken hours since the file was opened.
        let is_free = !destination.exists();
        if let Err(reason) = replaces.check(&destination) {
            return Err(Error::Rejected { path, reason });
        }
        // Of two writers of a file that the user has named, the later one wins. Of any other file, the earlier one does.
        if is_free && !matches!(replaces, Replaces::Kind(_)) {
            return temp
                .persist_new(&destination)
                .map(drop)
                .map_err(|error| Error::from_open_error(&path, error));
        }
        temp.persist(&destination).map(drop).map_err(|error| Error::Io { path, error })
    }
}

/// A buffered writer for the content of an [`OutputFile`].
#[derive(Debug)]
pub struct Writer<'a> {
    buffer: BufWriter<&'a File>,
    interrupted: Option<&'a AtomicBool>,
}

impl<'a> Writer<'a> {
    fn fill(
        file: &'a File,
        interrupted: Option<&'a AtomicBool>,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut writer = Self { buffer: BufWriter::new(file), interrupted };
        content(&mut writer)?;
        writer.flush()
    }

    fn check_interrupt(&self) -> io::Result<()> {
        // Avoid `ErrorKind::Interrupted`, because `write_all` retries it.
        if is_set(self.interrupted) { Err(io::Error::other("interrupted")) } else { Ok(()) }
    }
}

impl Write for Writer<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.check_interrupt()?;
        self.buffer.write(bytes)
    }

    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.check_interrupt()?;
        self.buffer.write_all(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.check_interrupt()?;
        self.buffer.flush()
    }
}

fn is_set(flag: Option<&AtomicBool>) -> bool {
    flag.is_some_and(|flag| flag.load(Ordering::Relaxed))
}

/// Returns the path of the state file that accompanies a sweep's CSV file.
pub fn sweep_state_path(csv: &Path) -> PathBuf {
    csv.with_added_extension("state")
}

/// Formats a path for a message, escaping line breaks and terminal control characters.
pub fn display_path(path: &Path) -> String {
    text::sanitize(&path.display().to_string(), Style::default())
}
