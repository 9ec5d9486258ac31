//! Accesses the real files behind a disk in the same way for every user, whatever their permissions.

use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd as _};
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};

/// The unit that the kernel writes back, in any order.
pub(super) const PAGE: u64 = 4_096;

/// The most bytes that are read at a time.
const CHUNK: u64 = 16 * PAGE;

#[allow(clippy::needless_pass_by_value, reason = "for use with `map_err`")]
pub(super) fn to_errno(error: io::Error) -> Errno {
    Errno::from_raw(error.raw_os_error().unwrap_or(libc::EIO))
}

/// Returns a path through which the supervisor can open one of its open files again.
pub(super) fn proc_fd_path(file: impl AsFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_fd().as_raw_fd()).into()
}

/// Opens a file even if its mode forbids that. Unlike a duplicate, the result does not share the program's locks and flags.
pub(super) fn force_open(path: &Path, is_writable: bool) -> io::Result<File> {
    let open = || File::options().read(true).write(is_writable).open(path);
    match open() {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            let permissions = fs::metadata(path)?.permissions();
            fs::set_permissions(path, Permissions::from_mode(0o600))?;
            let file = open();
            fs::set_permissions(path, permissions).and(file)
        }
        result => result,
    }
}

/// Gives the owner full access to every directory in a tree. Returns those that lacked it, with their old permissions.
pub(super) fn unlock_directories(root: &Path) -> io::Result<Vec<(File, Permissions)>> {
    let (mut unlocked, mut pending) = (Vec::new(), vec![root.to_owned()]);
    while let Some(directory) = pending.pop() {
        let permissions = fs::metadata(&directory)?.permissions();
        if permissions.mode() & 0o700 != 0o700 {
            fs::set_permissions(&directory, Permissions::from_mode(0o700))?;
            unlocked.push((File::open(&directory)?, permissions));
        }
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                pending.push(entry.path());
            }
        }
    }
    Ok(unlocked)
}

/// Restores the permissions that [`unlock_directories`] has changed.
pub(super) fn relock_directories(unlocked: Vec<(File, Permissions)>) -> io::Result<()> {
    unlocked.into_iter().try_for_each(|(directory, permissions)| directory.set_permissions(permissions))
}

/// Removes a directory, whatever the permissions of those below it.
pub(super) fn remove_tree(root: &Path) -> io::Result<()> {
    unlock_directories(root)?;
    fs::remove_dir_all(root)
}

/// Returns whether a file is the device with which overlayfs marks a removed name.
pub(super) fn is_whiteout(metadata: &Metadata) -> bool {
    metadata.file_type().is_char_device() && metadata.rdev() == 0
}

/// Returns the metadata of a directory entry, unless it is missing or a whiteout.
pub(super) fn entry_metadata(path: &Path) -> Option<Metadata> {
    fs::symlink_metadata(path).ok().filter(|metadata| !is_whiteout(metadata))
}

/// Reads a range of a file, which stops early at the end of the file.
pub(super) fn read(file: &File, range: Range<u64>) -> io::Result<Vec<u8>> {
    let (mut bytes, mut done) = (vec![0; range.end.saturating_sub(range.start) as usize], 0);
    while done < bytes.len() {
        match file.read_at(&mut bytes[done..], range.start + done as u64)? {
            0 => bytes.truncate(done),
            count => done += count,
        }
    }
    Ok(bytes)
}

/// Passes the offset and bytes of each chunk of `range` to `visit`, except for chunks that lie in holes. Every chunk but
/// the first starts at a page boundary.
pub(super) fn read_data(
    file: &File,
    range: Range<u64>,
    mut visit: impl FnMut(u64, Vec<u8>),
) -> io::Result<()> {
    let mut next = range.start;
    while next < range.end {
        if range.end - next > CHUNK {
            match lseek(file, next.cast_signed(), Whence::SeekData) {
                Ok(data) => next = next.max(data.cast_unsigned() / PAGE * PAGE),
                Err(Errno::ENXIO) => break,
                Err(_) => {}
            }
        }
        let end = (next / PAGE * PAGE + CHUNK).min(range.end);
        let bytes = read(file, next..end)?;
        if bytes.is_empty() {
            break;
        }
        visit(next, bytes);
        next = end;
    }
    Ok(())
}
