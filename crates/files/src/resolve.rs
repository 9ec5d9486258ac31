//! Resolves an output path to the file or stream behind it.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io;
use std::path::{self, Component, Path, PathBuf, Prefix};

use super::Destination;
use super::temp_file::{TempFile, parent};

/// Identifies a file independently of how its path is spelled.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum FileId {
    /// The device and inode numbers.
    #[cfg(unix)]
    Inode(u64, u64),
    /// The canonical path, if the file does not exist or the platform has no inode numbers.
    Path(PathBuf),
}

impl FileId {
    /// Returns `None` for a device such as a terminal or `/dev/null`, which any number of outputs may share.
    #[cfg(unix)]
    pub(super) fn from_metadata(_: &Path, metadata: &Metadata) -> Option<Self> {
        use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
        (!metadata.file_type().is_char_device()).then(|| Self::Inode(metadata.dev(), metadata.ino()))
    }

    #[cfg(not(unix))]
    pub(super) fn from_metadata(path: &Path, _: &Metadata) -> Option<Self> {
        path.canonicalize().ok().map(|path| Self::Path(lowercase(&path)))
    }
}

/// Checks that a path is writable. Returns its destination and, unless outputs may share it, its ID.
pub(super) fn destination(path: &Path) -> io::Result<(Destination, Option<FileId>)> {
    // Windows gives special meanings to names such as `NUL`, and ignores trailing dots. An absolute path has neither.
    let path = &if cfg!(windows) { path::absolute(path)? } else { path.to_owned() };
    if is_windows_device(path) {
        return Ok((Destination::Stream(OpenOptions::new().write(true).open(path)?), None));
    }
    let old = match fs::metadata(path) {
        Ok(old) if old.is_dir() => return Err(io::ErrorKind::IsADirectory.into()),
        Ok(old) => Some(old),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    let (target, is_descriptor) = follow_links(path);
    if let Some(old) = &old {
        let id = FileId::from_metadata(path, old);
        // Reopening a redirected standard stream would give it a separate offset, and the two would overwrite each other.
        if is_descriptor
            && let Some((stream, _)) = standard_outputs().find(|(_, stream)| Some(stream) == id.as_ref())
        {
            return Ok((Destination::Stream(stream), None));
        }
        // Open the file to reject it if it is read-only, since a rename would replace it regardless.
        let file = OpenOptions::new().write(true).append(is_descriptor).open(path)?;
        if is_descriptor || !old.is_file() {
            return Ok((Destination::Stream(file), id));
        }
    }
    let name = target.file_name().filter(|_| !target.to_string_lossy().ends_with(path::is_separator));
    let target = parent(&target).canonicalize()?.join(name.ok_or(io::ErrorKind::IsADirectory)?);
    // Check that the directory accepts a new file.
    let probe = TempFile::next_to(&target, old.as_ref())?;
    let id = match &old {
        Some(old) => FileId::from_metadata(&target, old),
        None if probe.ignores_case() => Some(FileId::Path(lowercase(&target))),
        None => Some(FileId::Path(target.clone())),
    };
    Ok((Destination::File(target, old), id))
}

fn lowercase(path: &Path) -> PathBuf {
    path.to_string_lossy().to_lowercase().into()
}

/// Returns whether an absolute path names a device or a pipe, such as `\\.\NUL`. Drives are in the same namespace.
fn is_windows_device(path: &Path) -> bool {
    let Some(Component::Prefix(prefix)) = path.components().next() else { return false };
    matches!(prefix.kind(), Prefix::DeviceNS(name) if !name.as_encoded_bytes().ends_with(b":"))
}

/// Follows symbolic links, including dangling ones. Also returns whether the path names a file descriptor, as `/dev/stdout` does.
fn follow_links(path: &Path) -> (PathBuf, bool) {
    const MAX_LINKS: usize = 40;
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        let directory = path.parent().unwrap_or(Path::new(""));
        if directory.ends_with("fd") && (directory.starts_with("/dev") || directory.starts_with("/proc")) {
            return (path, true);
        }
        let Ok(target) = fs::read_link(&path) else { break };
        path = directory.join(target);
    }
    (path, false)
}

pub(super) fn standard_input() -> Option<FileId> {
    duplicate(io::stdin()).map(|(_, id)| id)
}

/// Returns standard output and standard error, with their IDs, unless they are character devices such as terminals.
pub(super) fn standard_outputs() -> impl Iterator<Item = (File, FileId)> {
    [duplicate(io::stdout()), duplicate(io::stderr())].into_iter().flatten()
}

#[cfg(unix)]
fn duplicate(stream: impl std::os::fd::AsFd) -> Option<(File, FileId)> {
    let file = File::from(stream.as_fd().try_clone_to_owned().ok()?);
    let id = FileId::from_metadata(Path::new(""), &file.metadata().ok()?)?;
    Some((file, id))
}

#[cfg(not(unix))]
fn duplicate<T>(_: T) -> Option<(File, FileId)> {
    None
}
