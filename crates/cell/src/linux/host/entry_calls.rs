//! Handles the calls that create, remove or rename a directory entry.

use std::fs;
use std::path::{Path, PathBuf};

use nix::errno::Errno;

use super::HostState;
use super::directory_log::EntryChange;
use super::paths::{CWD, LastLink, Location};
use crate::linux::kernel::Syscall;
use crate::linux::syscalls::{CONTINUE, Decision, fail, succeed};

impl HostState {
    /// Handles one of the [directory entry calls](crate::linux::filter::ENTRY_CALLS).
    pub(super) fn change_directory_entry(&mut self, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args: [a, b, c, d, flags, _], .. } = *call;
        let locate = |base, address| self.locate_argument(thread, base, address, LastLink::Keep);
        // A link or a rename also has a source.
        let (source, Location { path, is_on_disk }) = match number {
            libc::SYS_link | libc::SYS_rename => (Some(locate(CWD, a)?), locate(CWD, b)?),
            libc::SYS_linkat | libc::SYS_renameat | libc::SYS_renameat2 => {
                (Some(locate(a, b)?), locate(c, d)?)
            }
            libc::SYS_mkdirat | libc::SYS_mknodat | libc::SYS_unlinkat => (None, locate(a, b)?),
            libc::SYS_symlinkat => (None, locate(b, c)?),
            libc::SYS_symlink => (None, locate(CWD, b)?),
            _ => (None, locate(CWD, a)?),
        };
        let is_removal = matches!(number, libc::SYS_unlink | libc::SYS_unlinkat | libc::SYS_rmdir);
        let is_rename = matches!(number, libc::SYS_rename | libc::SYS_renameat | libc::SYS_renameat2);
        let exists = fs::symlink_metadata(&path).is_ok();
        if let Some(private) = self.shared_memory_path(&path).filter(|_| is_removal || source.is_some()) {
            let result = match source.map(|source| self.shared_memory_path(&source.path)) {
                None => fs::remove_file(private),
                Some(Some(from)) if is_rename => fs::rename(from, private),
                Some(Some(from)) => fs::hard_link(from, private),
                Some(None) => return Ok(fail(Errno::EXDEV)),
            };
            return Ok(result.map_or_else(
                |error| fail(Errno::from_raw(error.raw_os_error().unwrap_or(libc::EIO))),
                |()| succeed(0),
            ));
        }
        match source {
            // The disk is a file system of its own, so that a power loss cannot affect files outside it.
            Some(source) if source.is_on_disk != is_on_disk => return Ok(fail(Errno::EXDEV)),
            _ if !is_on_disk => self.record_outside_access(&path, is_rename || exists == is_removal),
            Some(_) if number == libc::SYS_renameat2 && flags as u32 & !libc::RENAME_NOREPLACE != 0 => {
                return Ok(fail(
                    self.unsupported("`renameat2` flags other than `RENAME_NOREPLACE`", Errno::EINVAL),
                ));
            }
            Some(source) if is_rename => {
                self.disk.expect(EntryChange::Rename { from: source.path, to: path });
            }
            _ if is_removal => self.disk.expect(EntryChange::Remove(path)),
            _ if exists => {}
            _ => {
                self.has_symlinks |= matches!(number, libc::SYS_symlink | libc::SYS_symlinkat);
                return Ok(self.create(path));
            }
        }
        Ok(CONTINUE)
    }

    /// Handles a call that creates the entry at a real path.
    pub(super) fn create(&mut self, path: PathBuf) -> Decision {
        if self.disk.faults.is_full {
            return self.inject_error(Errno::ENOSPC);
        }
        self.disk.expect(EntryChange::Create(path));
        CONTINUE
    }

    /// Fails a call because of a disk fault.
    pub(super) fn inject_error(&mut self, error: Errno) -> Decision {
        self.disk.last_error = Some(self.disk.now.monotonic);
        fail(error)
    }

    /// Returns the private file that stands in for `path`, or `None` if `path` is not directly in `/dev/shm`.
    pub(super) fn shared_memory_path(&self, path: &Path) -> Option<PathBuf> {
        (path.parent()? == Path::new("/dev/shm")).then_some(self.shared_memory.join(path.file_name()?))
    }
}
