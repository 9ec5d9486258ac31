//! Makes the updates of one baseline take turns, so that each starts from the result of the last.
//!
//! An update replaces the baseline, and would take a lock on that file with it. The lock is therefore on a hidden file beside
//! it, which exists only during an update. A killed process may leave the file behind, but not its lock.

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// The time between attempts. A blocking call could not be interrupted.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// The right to update a baseline, until this is dropped.
pub(super) struct UpdateLock {
    path: PathBuf,
    _file: File,
}

impl UpdateLock {
    /// Waits until no other process updates the baseline. Returns `None` after an interrupt.
    pub(super) fn acquire(baseline: &Path, interrupted: &AtomicBool) -> io::Result<Option<Self>> {
        // Every link to the baseline must lead to the same lock.
        let baseline = baseline.canonicalize().unwrap_or_else(|_| baseline.to_owned());
        let mut name = OsString::from(".");
        name.extend([baseline.file_name().unwrap_or_default(), ".lock".as_ref()]);
        let path = baseline.with_file_name(name);

        while !interrupted.load(Ordering::Relaxed) {
            if let Some(file) = try_lock(&path)? {
                return Ok(Some(Self { path, _file: file }));
            }
            thread::sleep(RETRY_INTERVAL);
        }
        Ok(None)
    }
}

impl Drop for UpdateLock {
    fn drop(&mut self) {
        // Windows removes the file when it is closed. A file that stays behind does no harm.
        if cfg!(not(windows)) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Creates and locks the file, unless another process holds it.
#[cfg(unix)]
fn try_lock(path: &Path) -> io::Result<Option<File>> {
    use std::os::unix::fs::MetadataExt as _;

    let file = OpenOptions::new().append(true).create(true).open(path)?;
    // Other errors mean that the file system does not support locks.
    if matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock)) {
        return Ok(None);
    }
    // The last holder may have removed the file since it was opened here.
    let inode = file.metadata()?.ino();
    Ok(fs::metadata(path).is_ok_and(|current| current.ino() == inode).then_some(file))
}

/// Creates the file in a mode that denies every other process, unless another holds it.
#[cfg(not(unix))]
fn try_lock(path: &Path) -> io::Result<Option<File>> {
    const ERROR_SHARING_VIOLATION: i32 = 32;

    let mut options = OpenOptions::new();
    options.append(true).create(true);
    #[cfg(windows)]
    {
        use std::os::windows::fs::OpenOptionsExt as _;
        const FILE_FLAG_DELETE_ON_CLOSE: u32 = 0x0400_0000;
        options.share_mode(0).custom_flags(FILE_FLAG_DELETE_ON_CLOSE);
    }
    match options.open(path) {
        Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION) => Ok(None),
        result => result.map(Some),
    }
}
