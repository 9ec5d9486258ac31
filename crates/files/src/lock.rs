//! Keeps two processes from appending to one file, while any number may read it.
//!
//! Unix has advisory locks. Those of Windows also block readers, so there a file is opened in a mode that denies other writers.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::Path;

use super::resolve::FileId;

/// Returns the options that open a file for writing, in such a way that [`acquire`] can lock it.
pub(super) fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true);
    #[cfg(windows)]
    {
        const FILE_SHARE_READ: u32 = 1;
        const FILE_SHARE_DELETE: u32 = 4;
        std::os::windows::fs::OpenOptionsExt::share_mode(&mut options, FILE_SHARE_READ | FILE_SHARE_DELETE);
    }
    options
}

/// Opens and locks an existing file.
pub(super) fn open(path: &Path) -> io::Result<File> {
    let file = options().open(path)?;
    acquire_current(&file, path).map(|()| file)
}

/// Locks `file`, and fails if another process has replaced it since it was opened at `path`.
fn acquire_current(file: &File, path: &Path) -> io::Result<()> {
    acquire(file)?;
    if is_current(file, path)? { Ok(()) } else { Err(conflict()) }
}

/// Returns whether `file` is still the one at `path`.
pub(super) fn is_current(file: &File, path: &Path) -> io::Result<bool> {
    let Ok(current) = fs::metadata(path) else { return Ok(false) };
    Ok(FileId::from_metadata(path, &file.metadata()?) == FileId::from_metadata(path, &current))
}

/// Locks a file that was opened with [`options`].
pub(super) fn acquire(file: &File) -> io::Result<()> {
    // Other errors mean that the file system does not support locks.
    if cfg!(unix) && matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock)) {
        Err(conflict())
    } else {
        Ok(())
    }
}

/// Returns whichever locks may be held while their files are replaced. Windows cannot replace a file that is open. If
/// another process opens the file first, replacing it therefore fails, and nothing is lost.
pub fn keep_while_replacing<T>(files: T) -> Option<T> {
    cfg!(unix).then_some(files)
}

/// Returns whether Windows refused to open a file because of another process.
pub(super) fn is_sharing_violation(error: &io::Error) -> bool {
    const ERROR_SHARING_VIOLATION: i32 = 32;
    cfg!(windows) && error.raw_os_error() == Some(ERROR_SHARING_VIOLATION)
}

pub(super) fn conflict() -> io::Error {
    io::Error::other("another process is writing to it")
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;
    use crate::{Kind, Outputs};

    #[test]
    fn replaced_file_cannot_be_locked() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("sweep.jsonl");
        let old = File::create(&path).expect("the old file");
        let output = Outputs::new(&[]).open(&path, Kind::Sweep).expect("the path is writable");
        let _log = output.start_log(b"header").expect("the file is replaced");
        assert!(acquire_current(&old, &path).is_err());
        assert!(output.start_log(b"other").is_err());
    }
}
