//! Translates the paths that a program uses into real ones.
//!
//! A host's directory has a different real path in every run, and servers put paths into their logs, files and messages.
//! Programs therefore see it as [`DATA_DIRECTORY`], which goes through a file descriptor that all of them hold. Each component
//! of that path appears to be an ordinary directory.

use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Component, Path, PathBuf};

use nix::errno::Errno;

use super::dispatch::Context;
use super::real_files::{proc_fd_path, to_errno};
use super::system::SystemEntry;
use super::{DATA_DIRECTORY, HostState};
use crate::linux::arguments::{CWD, Fd};

/// The kernel's limit on the symbolic links in one path.
const MAX_LINKS: u32 = 40;

/// Whether a call follows a symbolic link in the last component of its path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LastLink {
    Follow,
    Keep,
}

/// The symbolic links that the rest of a lookup may follow.
struct Links {
    left: u32,
    follows_outside: bool,
}

/// The file system that a path belongs to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Disk,
    /// A stand-in for a file in `/dev/shm` or for a socket outside the disk. It lasts until the host reboots.
    Private,
    /// The simulated `/proc` or `/sys`.
    System,
    Outside,
}

/// A resolved path.
pub(super) struct Location {
    /// The absolute path, which is real except in [`Place::System`].
    pub(super) path: PathBuf,
    pub(super) place: Place,
    /// Whether the kernel would resolve the program's path differently.
    pub(super) is_redirected: bool,
}

/// Returns whether a path can only name a directory.
pub(super) fn names_directory(path: &Path) -> bool {
    let bytes = path.as_os_str().as_bytes();
    bytes.ends_with(b"/") || bytes.ends_with(b"/.") || bytes == b"."
}

impl Context<'_> {
    /// Resolves a path argument. A relative path starts at the file descriptor `base`.
    pub(super) fn locate(&self, base: Fd, path: &Path, last: LastLink) -> Result<Location, Errno> {
        self.locate_with(base, path, last, Links { left: MAX_LINKS, follows_outside: false })
    }

    /// Like [`locate`](Self::locate), but also finds a file that is reached through a symbolic link from outside the disk. That is
    /// slower, and matters only if the file is about to change.
    pub(super) fn locate_for_change(&self, base: Fd, path: &Path, last: LastLink) -> Result<Location, Errno> {
        let location = self.locate(base, path, last)?;
        if location.place != Place::Outside {
            return Ok(location);
        }
        let linked = self.locate_with(base, path, last, Links { left: MAX_LINKS, follows_outside: true });
        Ok(linked.ok().filter(|linked| linked.place == Place::Disk).unwrap_or(location))
    }

    fn locate_with(
        &self,
        base: Fd,
        path: &Path,
        last: LastLink,
        mut links: Links,
    ) -> Result<Location, Errno> {
        let thread = self.call.thread;
        let start = match base {
            _ if path.as_os_str().is_empty() => return Err(Errno::ENOENT),
            _ if path.is_absolute() => PathBuf::new(),
            CWD => fs::read_link(format!("/proc/{thread}/cwd")).map_err(to_errno)?,
            Fd(fd) => fs::read_link(format!("/proc/{thread}/fd/{fd}")).map_err(|_| Errno::EBADF)?,
        };
        let mut location = self.host.locate_real(start);
        self.resolve(&mut location, path, last, &mut links)?;
        let Location { path, is_redirected, .. } = location;
        let mut location = self.host.locate_real(self.host.private_path(&path).unwrap_or(path));
        location.is_redirected |= is_redirected;
        Ok(location)
    }

    /// Appends `path` to a location, following the symbolic links on the host's disk and in `/proc`.
    fn resolve(
        &self,
        at: &mut Location,
        mut path: &Path,
        last: LastLink,
        links: &mut Links,
    ) -> Result<(), Errno> {
        let root = self.host.disk.root();
        if let Some(rest) = path.strip_prefix(DATA_DIRECTORY).ok().filter(|rest| !rest.as_os_str().is_empty())
        {
            (at.path, path) = (root.to_owned(), rest);
        }
        let mut components = path.components().peekable();
        while let Some(component) = components.next() {
            let is_last = components.peek().is_none();
            match component {
                Component::CurDir => continue,
                Component::ParentDir => {
                    if at.path.starts_with(root) && !fs::metadata(&at.path).map_err(to_errno)?.is_dir() {
                        return Err(Errno::ENOTDIR);
                    }
                    at.path.pop();
                    continue;
                }
                component => at.path.push(component),
            }
            if at.path.as_os_str() == DATA_DIRECTORY {
                root.clone_into(&mut at.path);
                at.is_redirected |= is_last;
            } else if is_last && last == LastLink::Keep {
                break;
            } else if at.path.as_os_str() == "/dev/fd" {
                at.path = "/proc/self/fd".into();
            } else if at.path.as_os_str().as_bytes().starts_with(b"/proc/") {
                at.is_redirected |= !at.path.starts_with("/proc/self");
                if let Some(SystemEntry::Link(link)) = self.system_entry(&at.path)
                    && let Ok(target) = fs::read_link(link)
                    && target.is_absolute()
                    && target.exists()
                {
                    at.path = target;
                }
            } else if (links.follows_outside || self.host.has_symlinks && at.path.starts_with(root))
                && let Ok(target) = fs::read_link(&at.path)
            {
                links.left = links.left.checked_sub(1).ok_or(Errno::ELOOP)?;
                at.path.pop();
                self.resolve(at, &target, LastLink::Follow, links)?;
                // The kernel follows a link to the root of the disk in the same way.
                at.is_redirected &= at.path != root;
            }
        }
        Ok(())
    }
}

impl HostState {
    /// Classifies a real path.
    fn locate_real(&self, path: PathBuf) -> Location {
        let (place, is_redirected) = if path.starts_with(self.disk.root()) {
            (Place::Disk, false)
        } else if path.starts_with(&self.private_files) {
            (Place::Private, true)
        } else if let Ok(rest) = path.strip_prefix(&self.system_directories) {
            return Location { path: Path::new("/").join(rest), place: Place::System, is_redirected: true };
        } else if path.starts_with("/proc") || path.starts_with("/sys") {
            (Place::System, false)
        } else {
            (Place::Outside, false)
        };
        Location { path, place, is_redirected }
    }

    /// Returns the location of an open file. A pipe or a socket has a description instead of a path.
    pub(super) fn locate_file(&self, file: &File) -> Location {
        self.locate_real(fs::read_link(proc_fd_path(file)).unwrap_or_default())
    }

    /// Returns whether an open file is on the host's disk.
    pub(super) fn is_on_disk(&self, file: &File) -> bool {
        self.locate_file(file).place == Place::Disk
    }

    /// Returns the private file that stands in for `path`, if there is one.
    fn private_path(&self, path: &Path) -> Option<PathBuf> {
        if path.parent()? == Path::new("/dev/shm") {
            return Some(self.private_files.join(path.file_name()?));
        }
        self.unix_names.file(path)
    }

    /// Translates a real path into the path that programs see.
    pub(super) fn virtual_path(&self, real: PathBuf) -> PathBuf {
        [
            (self.disk.root(), DATA_DIRECTORY),
            (&self.private_files, "/dev/shm"),
            (&self.system_directories, "/"),
        ]
        .into_iter()
        .find_map(|(from, to)| Some(Path::new(to).iter().chain(real.strip_prefix(from).ok()?).collect()))
        .unwrap_or(real)
    }
}
