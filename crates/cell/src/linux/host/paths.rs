//! Translates the paths that a program uses into real ones.
//!
//! A host's directory has a different real path in every run, and servers put paths into their logs, files and messages.
//! Programs therefore see it as [`DATA_DIRECTORY`], which goes through a file descriptor that all of them hold.

use std::ffi::OsString;
use std::fs;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::ffi::OsStringExt as _;
use std::path::{Component, Path, PathBuf};

use nix::errno::Errno;

use super::{DATA_DIRECTORY, HostState};
use crate::linux::memory;

/// The value of a directory argument that selects the working directory.
pub(super) const CWD: u64 = libc::AT_FDCWD as u64;

/// The kernel's limit on the symbolic links in one path.
const MAX_LINKS: u32 = 40;

/// Whether a call follows a symbolic link in the last component of its path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LastLink {
    Follow,
    Keep,
}

/// A real, absolute path.
pub(super) struct Location {
    pub(super) path: PathBuf,
    /// Whether the path is on the host's disk.
    pub(super) is_on_disk: bool,
}

pub(super) fn read_path(thread: u32, address: u64) -> Result<PathBuf, Errno> {
    Ok(OsString::from_vec(memory::read_c_string(thread, address)?).into())
}

/// Returns a path through which the supervisor can open one of its open files again.
pub(super) fn proc_fd_path(file: &OwnedFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

impl HostState {
    /// Resolves a path that `thread` has passed to a call. A relative path starts at the file descriptor `base`.
    pub(super) fn locate(&self, thread: u32, base: u64, path: &Path, last: LastLink) -> Location {
        let start = match base as i32 {
            _ if path.is_absolute() => PathBuf::new(),
            libc::AT_FDCWD => fs::read_link(format!("/proc/{thread}/cwd")).unwrap_or_default(),
            fd => fs::read_link(format!("/proc/{thread}/fd/{fd}")).unwrap_or_default(),
        };
        let path = self.resolve(start, path, last, &mut { MAX_LINKS });
        Location { is_on_disk: path.starts_with(self.disk.root()), path }
    }

    /// Appends `path` to `real`, following at most `links_left` symbolic links on the host's disk.
    fn resolve(&self, mut real: PathBuf, mut path: &Path, last: LastLink, links_left: &mut u32) -> PathBuf {
        if let Ok(rest) = path.strip_prefix(DATA_DIRECTORY) {
            (real, path) = (self.disk.root().to_owned(), rest);
        }
        let mut components = path.components().peekable();
        while let Some(component) = components.next() {
            match component {
                Component::CurDir => {}
                Component::ParentDir => drop(real.pop()),
                component => real.push(component),
            }
            let follows = last == LastLink::Follow || components.peek().is_some();
            if self.has_symlinks
                && follows
                && *links_left > 0
                && real.starts_with(self.disk.root())
                && let Ok(target) = fs::read_link(&real)
            {
                *links_left -= 1;
                real.pop();
                real = self.resolve(real, &target, LastLink::Follow, links_left);
            }
        }
        real
    }

    /// Like [`locate`](Self::locate), for the path at `address`.
    pub(super) fn locate_argument(
        &self,
        thread: u32,
        base: u64,
        address: u64,
        last: LastLink,
    ) -> Result<Location, Errno> {
        Ok(self.locate(thread, base, &read_path(thread, address)?, last))
    }

    /// Returns whether an open file is on the host's disk.
    pub(super) fn is_on_disk(&self, file: &OwnedFd) -> bool {
        fs::read_link(proc_fd_path(file)).is_ok_and(|path| path.starts_with(self.disk.root()))
    }

    /// Translates a real path on the host's disk into the path that programs see.
    pub(super) fn virtual_path(&self, real: &Path) -> Option<PathBuf> {
        let rest = real.strip_prefix(self.disk.root()).ok()?;
        Some(Path::new(DATA_DIRECTORY).components().chain(rest.components()).collect())
    }
}
