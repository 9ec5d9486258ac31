//! Files that results go into: a whole new file takes the place of the old one, or the old one stays as it was.
//!
//! ```text
//! let mut outputs = Outputs::apart_from(&[story]);
//! let history = outputs.open(path)?;                 // before the work: what can't be written is bad usage
//! history.write(|file| write_json_lines(seen, file)) // after the verdict: a full disk is another matter
//! ```
//!
//! - **Nothing is lost.** An interrupt, SIGKILL or a full disk leaves the old file. Links stay links, and the new file has the old
//!   one's owner and permissions. Another hard link keeps the old content. The file of a sweep is replaced by nothing but a sweep.
//! - **No two outputs are one file**, and none is an input, however they are spelled; standard input and output count.
//! - **Pipes and devices** are written to as they are. `/dev/stdout` comes after the results that are there already.
//!
//! What takes days to write can't wait for its end: the file of a sweep [begins](Target::begin) and then [grows](Target::grow)
//! in its place.

mod part;

use std::fs::{self, File, Metadata, OpenOptions, TryLockError};
use std::io::{self, BufWriter, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};

use anachron_report::{Style, text};

use crate::exit::{Exit, Failure, why};
use crate::interrupt::{at_the_mercy_of, interrupted};
use part::Part;

/// The files that a command writes, held against each other and against what it reads.
pub(crate) struct Outputs {
    /// What must not be written to, and why.
    taken: Vec<(Identity, &'static str)>,
}

/// A place that results go into, and what it is called.
pub(crate) struct Target {
    name: PathBuf,
    place: Place,
}

/// What a target is.
enum Place {
    /// A file, or none yet: its real place, and what is known of the old one.
    File(PathBuf, Option<Metadata>),
    /// A pipe, a device, or a file that this process has open.
    Open(File),
}

/// What a target is written through.
pub(crate) type Sink = BufWriter<Writer>;

/// Where the bytes go.
#[allow(private_interfaces)] // callers only write
pub(crate) enum Writer {
    /// A file that is not in its place yet; with true, an interrupt ends it.
    Part(Part, bool),
    Open(File),
}

/// A file that is whole, and not in its place yet.
pub(crate) struct Written {
    name: PathBuf,
    part: Option<(Part, PathBuf)>,
}

/// What a file is, however it is spelled.
#[derive(PartialEq, Eq, Debug)]
enum Identity {
    #[cfg(unix)]
    Node(u64, u64),
    /// It is not there yet, or the system has no numbers for files.
    Path(PathBuf),
}

impl Outputs {
    /// Outputs of a command that reads these files. Standard input counts as one.
    pub(crate) fn apart_from(sources: &[&Path]) -> Self {
        let mut taken: Vec<_> = sources
            .iter()
            .filter_map(|source| identity(source, &fs::metadata(source).ok()?))
            .chain(standard::input().and_then(|file| identity(Path::new(""), &file.metadata().ok()?)))
            .map(|source| (source, "it is also an input\nhint: choose another path"))
            .collect();
        let streams = standard::outputs().filter_map(|file| identity(Path::new(""), &file.metadata().ok()?));
        taken
            .extend(streams.map(|stream| (stream, "standard output or standard error is redirected to it\nhint: use /dev/stdout to append to standard output")));
        Self { taken }
    }

    /// Makes sure that this file can be written, and leaves it as it is.
    pub(crate) fn open(&mut self, path: &Path) -> Result<Target, Failure> {
        if has_sweep(path) {
            return Err(unwritable(path, "it contains the results of a sweep")
                .with_hint("choose another path, or delete the file first"));
        }
        self.open_whatever_it_has(path)
    }

    /// As [`open`](Self::open), for commands that know what to do with the file of a sweep.
    pub(crate) fn open_whatever_it_has(&mut self, path: &Path) -> Result<Target, Failure> {
        let (place, identity) = find(path).map_err(|error| refused(path, &error))?;
        if let Some(identity) = identity {
            if let Some((_, why)) = self.taken.iter().find(|(taken, _)| *taken == identity) {
                return Err(unwritable(path, why));
            }
            self.taken.push((
                identity,
                "it is already used for another output\nhint: choose a different path for each output",
            ));
        }
        Ok(Target { name: path.to_owned(), place })
    }
}

/// Makes sure that files can be written into a folder, or that it can be made.
pub(crate) fn takes_files(folder: &Path) -> Result<(), Failure> {
    let there = folder.ancestors().find(|folder| fs::symlink_metadata(folder).is_ok());
    let there = there.filter(|there| !there.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // Dropped at once: this shows that the folder takes a new file.
    Part::beside(&there.join("new"), None).map(drop).map_err(|error| refused(folder, &error))
}

/// Why a file can't be written, which is known before the work.
fn refused(path: &Path, error: &io::Error) -> Failure {
    let reason = match error.kind() {
        io::ErrorKind::NotFound => "directory not found",
        io::ErrorKind::AlreadyExists => "file already exists",
        io::ErrorKind::IsADirectory => "it is a directory",
        io::ErrorKind::NotADirectory => "a component of the path is not a directory",
        io::ErrorKind::PermissionDenied => "permission denied",
        io::ErrorKind::ReadOnlyFilesystem => "read-only file system",
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
            return lost(path, error, false);
        }
        _ => &why(error),
    };
    unwritable(path, reason)
}

fn unwritable(path: &Path, reason: &str) -> Failure {
    Failure::usage(format!("cannot write to `{}`: {reason}", shown(path)))
}

impl Target {
    /// The only output of a command that reads these files.
    pub(crate) fn open(path: &Path, sources: &[&Path]) -> Result<Self, Failure> {
        Outputs::apart_from(sources).open(path)
    }

    /// True if it is a file of a folder, and no pipe and no device.
    pub(crate) fn is_file(&self) -> bool {
        matches!(self.place, Place::File(..))
    }

    /// Why it was not written though work was done.
    pub(crate) fn lost(&self, error: &io::Error) -> Failure {
        lost(&self.name, error, false)
    }

    /// Writes everything, and puts it into its place. After an interrupt nothing is written.
    pub(crate) fn write(self, write: impl FnOnce(&mut Sink) -> io::Result<()>) -> Result<(), Failure> {
        self.written(true, write)?.settle()
    }

    /// Writes what is known so far, after an interrupt, too.
    pub(crate) fn sum_up(self, write: impl FnOnce(&mut Sink) -> io::Result<()>) -> Result<(), Failure> {
        self.written(false, write)?.settle()
    }

    /// Writes everything, and doesn't yet put it into its place. With `stops`, an interrupt ends that.
    pub(crate) fn written(
        &self,
        stops: bool,
        write: impl FnOnce(&mut Sink) -> io::Result<()>,
    ) -> Result<Written, Failure> {
        let written = || -> io::Result<_> {
            let writer = match &self.place {
                Place::File(path, old) => Writer::Part(Part::beside(path, old.as_ref())?, stops),
                Place::Open(file) => Writer::Open(file.try_clone()?),
            };
            let mut sink = BufWriter::new(writer);
            write(&mut sink)?;
            sink.flush()?;
            let (Writer::Part(part, _), Place::File(path, _)) = (sink.into_parts().0, &self.place) else {
                return Ok(None);
            };
            part.sync()?;
            Ok(Some((part, path.clone())))
        };
        let part = written().map_err(|error| lost(&self.name, &error, stops))?;
        Ok(Written { name: self.name.clone(), part })
    }

    /// Begins a file that is written while the work goes on: it is there from its first lines on, in the place of the old one.
    pub(crate) fn begin(&self, write: impl FnOnce(&mut Sink) -> io::Result<()>) -> Result<Sink, Failure> {
        let Place::File(path, old) = &self.place else {
            let mut sink = self.grow(0)?;
            write(&mut sink).map_err(|error| lost(&self.name, &error, false))?;
            return Ok(sink);
        };
        let begun = || -> io::Result<Sink> {
            let is_there = path.exists();
            if is_there {
                locked(path)?;
            }
            let part = Part::beside(path, old.as_ref())?;
            part.lock()?;
            let mut sink = BufWriter::new(Writer::Part(part, false));
            write(&mut sink)?;
            sink.flush()?;
            let Writer::Part(part, _) = sink.into_parts().0 else { unreachable!("it was one") };
            part.sync()?;
            // Of two programs that begin at once, one is refused.
            let file = if is_there { part.settle(path)? } else { part.create(path)? };
            Ok(BufWriter::new(Writer::Open(file)))
        };
        begun().map_err(|error| refused(&self.name, &error))
    }

    /// Goes on with such a file behind its first `length` bytes; what follows them is dropped.
    pub(crate) fn grow(&self, length: u64) -> Result<Sink, Failure> {
        let open = || -> io::Result<File> {
            let path = match &self.place {
                Place::File(path, _) => path,
                Place::Open(file) => return file.try_clone(),
            };
            let mut file = locked(path)?;
            file.set_len(length)?;
            file.seek(SeekFrom::Start(length))?;
            Ok(file)
        };
        open().map(|file| BufWriter::new(Writer::Open(file))).map_err(|error| refused(&self.name, &error))
    }
}

/// Opens a file that no other program is writing to in this way.
fn locked(path: &Path) -> io::Result<File> {
    let file = OpenOptions::new().write(true).open(path)?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(io::Error::other("another process is writing to it")),
        // Some file systems know no locks.
        _ => Ok(file),
    }
}

impl Written {
    /// Puts the file into its place.
    pub(crate) fn settle(self) -> Result<(), Failure> {
        let Some((part, path)) = self.part else { return Ok(()) };
        part.settle(&path).map(drop).map_err(|error| lost(&self.name, &error, false))
    }

    /// Puts the file into its place, if nothing is there.
    pub(crate) fn settle_anew(self) -> Result<(), Failure> {
        let Some((part, path)) = self.part else { return Ok(()) };
        part.create(&path).map(drop).map_err(|error| refused(&self.name, &error))
    }
}

/// Why a file was not written though the work is done.
fn lost(name: &Path, error: &io::Error, stops: bool) -> Failure {
    match error.kind() {
        _ if stops && interrupted() => {
            Failure::Told(Exit::Interrupted, format!("interrupted: `{}` was not written", shown(name)))
        }
        io::ErrorKind::BrokenPipe => Failure::NobodyReads,
        _ => Failure::internal(format_args!("cannot write to `{}`: {error}", shown(name))),
    }
}

impl Writer {
    /// Makes sure that all that was written so far is on the disk.
    pub(crate) fn sync(&self) -> io::Result<()> {
        match self {
            Self::Part(part, _) => part.sync(),
            Self::Open(file) => match file.sync_data() {
                // A pipe has no disk.
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
                synced => synced,
            },
        }
    }
}

impl Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            // Not `Interrupted`: that would be tried again.
            Self::Part(_, true) if interrupted() => Err(io::Error::other("interrupted")),
            Self::Part(part, _) => part.write(bytes),
            Self::Open(file) => file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Part(part, _) => part.flush(),
            Self::Open(file) => file.flush(),
        }
    }
}

/// What a path leads to, and what that is, unless it is nothing that could be overwritten.
fn find(path: &Path) -> io::Result<(Place, Option<Identity>)> {
    let old = match fs::metadata(path) {
        Ok(old) if old.is_dir() => return Err(io::ErrorKind::IsADirectory.into()),
        Ok(old) => Some(old),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    let (place, is_open) = follow(path);
    if let Some(old) = &old {
        let identity = identity(path, old);
        if is_open {
            // Opened anew, a file would be written from its start.
            let is_it = |file: &File| {
                identity.is_some()
                    && file.metadata().is_ok_and(|stream| self::identity(path, &stream) == identity)
            };
            if let Some(file) = standard::outputs().find(is_it) {
                return Ok((Place::Open(file), None));
            }
        }
        // What may not be written may not be replaced either. A named pipe waits here for its reader.
        let file = at_the_mercy_of(|| OpenOptions::new().write(true).append(is_open).open(path))?;
        if is_open || !old.is_file() {
            return Ok((Place::Open(file), identity));
        }
    }
    let folder = place.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = place.file_name().filter(|_| !place.as_os_str().as_encoded_bytes().ends_with(b"/"));
    let place = folder.canonicalize()?.join(name.ok_or(io::ErrorKind::IsADirectory)?);
    // Dropped at once: this shows that the folder takes a new file.
    drop(Part::beside(&place, old.as_ref())?);
    let identity = match &old {
        Some(old) => identity(&place, old),
        None => Some(Identity::Path(place.clone())),
    };
    Ok((Place::File(place, old), identity))
}

/// Where a path leads past all links, and if that is a file that this process has open, such as `/dev/stdout`.
fn follow(path: &Path) -> (PathBuf, bool) {
    const MOST_LINKS: usize = 40;
    let mut path = path.to_owned();
    for _ in 0..MOST_LINKS {
        let folder = path.parent().unwrap_or(Path::new(""));
        if folder.ends_with("fd") && (folder.starts_with("/dev") || folder.starts_with("/proc")) {
            return (path, true);
        }
        let Ok(target) = fs::read_link(&path) else { break };
        path = folder.join(target);
    }
    (path, false)
}

/// What the file of a sweep begins with; in a table it stood behind `# `.
const SWEEP: &[u8] = br#"{"v":1,"kind":"header","engine":"#;

/// Where the state of a sweep lies whose results are a table.
pub(crate) fn state_of(table: &Path) -> PathBuf {
    let mut name = table.as_os_str().to_owned();
    name.push(".state");
    name.into()
}

/// True if a file has the results of a sweep, which may have taken days.
pub(crate) fn has_sweep(path: &Path) -> bool {
    use std::io::Read as _;
    // A pipe would wait for its writer.
    if !path.is_file() {
        return false;
    }
    let mut start = Vec::new();
    let read = File::open(path).and_then(|file| file.take(64).read_to_end(&mut start));
    let is_one = start.strip_prefix(b"# ").unwrap_or(&start).starts_with(SWEEP);
    read.is_ok() && (is_one || !start.is_empty() && state_of(path).is_file())
}

#[cfg(unix)]
fn identity(_: &Path, of: &Metadata) -> Option<Identity> {
    use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
    // A device, such as a terminal or /dev/null, takes whatever comes.
    (!of.file_type().is_char_device()).then(|| Identity::Node(of.dev(), of.ino()))
}

#[cfg(not(unix))]
fn identity(path: &Path, _: &Metadata) -> Option<Identity> {
    path.canonicalize().ok().map(Identity::Path)
}

/// The standard streams, as files that share their places with them.
mod standard {
    use std::fs::File;

    #[cfg(unix)]
    fn of(stream: impl std::os::fd::AsFd) -> Option<File> {
        stream.as_fd().try_clone_to_owned().ok().map(File::from)
    }

    #[cfg(not(unix))]
    fn of<T>(_: T) -> Option<File> {
        None
    }

    pub(super) fn input() -> Option<File> {
        of(std::io::stdin())
    }

    /// Standard output and standard error.
    pub(super) fn outputs() -> impl Iterator<Item = File> {
        [of(std::io::stdout()), of(std::io::stderr())].into_iter().flatten()
    }
}

/// A path in a sentence: a line feed in it must not look like a line of ours.
pub(crate) fn shown(path: &Path) -> String {
    text::sentence(&path.display().to_string(), Style::default())
}
