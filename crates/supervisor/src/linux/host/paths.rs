//! Translates the paths that a program uses into real ones.
//!
//! A host's directory has a different real path in every run, and servers put paths into their logs, files and messages.
//! Programs therefore see it as [`DATA_DIRECTORY`], which goes through a file descriptor that all of them hold. Each component
//! of that path appears to be an ordinary directory.
//!
//! On a host with a [root](super::root), the kernel's paths are those inside the root, and they are translated last.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Component, Path, PathBuf};

use nix::errno::Errno;
use nix::sys::stat::{fstat, lstat};

use super::dispatch::{Context, Outcome};
use super::file_calls::file_type;
use super::real_files::{proc_fd_path, to_errno};
use super::root::{DATA_MOUNT, under};
use super::system::SystemEntry;
use super::{DATA_DIRECTORY, HostState};
use crate::linux::arguments::{CWD, Fd, Pointer};
use crate::linux::syscalls::Decision;

/// The kernel's limit on the symbolic links in one path.
pub(super) const MAX_LINKS: u32 = 40;

/// The path to which the kernel resolves [`DATA_DIRECTORY`].
const DATA_LINK: &str = "/proc/self/fd/1000";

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
    /// `$DATA`, or the files of the root that the host has created or changed.
    Disk,
    /// The other files of the root, and its missing ones.
    Source,
    /// The `/dev` and `/run` of the root, which last until the host reboots.
    Memory,
    /// A stand-in for a file in `/dev/shm` or for a socket outside the disk. It lasts until the host reboots.
    Private,
    /// The simulated `/proc` or `/sys`.
    System,
    /// The machine's own files, or a file without a name.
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
        let location = self.locate_metadata(base, path, last)?;
        self.host.fill(&location).map(|()| location)
    }

    /// Like [`locate`](Self::locate), but the file may be an empty placeholder for one of the root.
    pub(super) fn locate_metadata(&self, base: Fd, path: &Path, last: LastLink) -> Result<Location, Errno> {
        self.locate_with(base, path, last, Links { left: MAX_LINKS, follows_outside: false })
    }

    /// Like [`locate`](Self::locate), for a file that is about to be changed or created. A file of the root moves to the disk.
    pub(super) fn locate_for_change(
        &mut self,
        base: Fd,
        path: &Path,
        last: LastLink,
    ) -> Result<Location, Errno> {
        let location = self.locate_through_links(base, path, last)?;
        self.host.move_to_disk(location)
    }

    /// Like [`locate`](Self::locate), but also finds a file that is reached through a symbolic link from outside the disk. That is
    /// slower, and matters only if the file is about to change.
    pub(super) fn locate_through_links(
        &self,
        base: Fd,
        path: &Path,
        last: LastLink,
    ) -> Result<Location, Errno> {
        let location = self.locate(base, path, last)?;
        if location.place != Place::Outside {
            return Ok(location);
        }
        let linked = self.locate_with(base, path, last, Links { left: MAX_LINKS, follows_outside: true });
        Ok(linked.ok().filter(|linked| linked.place == Place::Disk).unwrap_or(location))
    }

    /// Handles a call that the kernel can execute once the root is ready for its path.
    pub(crate) fn pass_path(&self, name: Pointer) -> Outcome {
        if self.host.root.is_some() {
            self.locate(CWD, &name.read_path()?, LastLink::Follow)?;
        }
        Ok(Decision::PassThrough)
    }

    /// Handles a call that changes an extended attribute. Overlayfs must not copy the file up by itself.
    pub(crate) fn change_attribute(&mut self, name: Pointer, follows: bool) -> Outcome {
        if self.host.root.is_some() {
            let last = if follows { LastLink::Follow } else { LastLink::Keep };
            if self.locate_for_change(CWD, &name.read_path()?, last)?.place == Place::System {
                return Err(Errno::EOPNOTSUPP);
            }
        }
        Ok(Decision::PassThrough)
    }

    /// Handles `execve`, for which the root must be ready for the program and its interpreter.
    pub(crate) fn execute_program(&self, name: Pointer) -> Outcome {
        if self.host.root.is_some()
            && let Location { path, place, .. } = self.locate(CWD, &name.read_path()?, LastLink::Follow)?
            && place != Place::System
        {
            let mut start = Vec::new();
            if file_type(&lstat(&path)?) == libc::S_IFREG
                && File::open(path).and_then(|file| file.take(256).read_to_end(&mut start)).is_ok()
                && let Some(line) = start.strip_prefix(b"#!")
                && let Some(interpreter) = line.trim_ascii_start().split(u8::is_ascii_whitespace).next()
            {
                self.locate(CWD, OsStr::from_bytes(interpreter).as_ref(), LastLink::Follow)?;
            }
        }
        Ok(Decision::Exec)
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
        let mut location = self.host.locate_resolved(self.host.private_path(&path).unwrap_or(path));
        location.is_redirected |= is_redirected;
        Ok(location)
    }

    /// Appends `path` to a location, following the symbolic links on the host's disk, in its root and in `/proc`.
    fn resolve(
        &self,
        at: &mut Location,
        mut path: &Path,
        last: LastLink,
        links: &mut Links,
    ) -> Result<(), Errno> {
        let root = self.host.data_path();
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
                    let is_checked = at.path.starts_with(root)
                        || self.host.root.is_some()
                            && !at.path.starts_with("/proc")
                            && !at.path.starts_with("/sys");
                    if is_checked && !fs::metadata(self.host.reach(&at.path)).map_err(to_errno)?.is_dir() {
                        return Err(Errno::ENOTDIR);
                    }
                    at.path.pop();
                    continue;
                }
                component => at.path.push(component),
            }
            let is_in_proc = at.path.as_os_str().as_bytes().starts_with(b"/proc/");
            let link_in_root =
                self.host.root.as_ref().filter(|_| !is_in_proc).map(|root| root.visit(&at.path));
            if at.path.as_os_str() == DATA_LINK {
                root.clone_into(&mut at.path);
                at.is_redirected |= is_last;
            } else if at.path.as_os_str() == "/dev/fd" {
                at.path = "/proc/self/fd".into();
                at.is_redirected |= is_last;
            } else if is_last && last == LastLink::Keep {
                break;
            } else if is_in_proc {
                at.is_redirected |= !at.path.starts_with("/proc/self");
                if let Some(SystemEntry::Link(link)) = self.system_entry(&at.path)
                    && let Ok(target) = fs::read_link(link)
                    && target.is_absolute()
                    && self.host.reach(&target).exists()
                {
                    at.path = target;
                }
            } else if let Some(target) = link_in_root.unwrap_or_else(|| {
                let is_followed =
                    links.follows_outside || self.host.has_symlinks && at.path.starts_with(root);
                is_followed.then(|| fs::read_link(&at.path).ok()).flatten()
            }) {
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

    /// Makes sure that a file is not just a placeholder.
    pub(super) fn fill(&self, location: &Location) -> Result<(), Errno> {
        let root = self.root.as_ref().filter(|_| location.place == Place::Disk);
        root.map_or(Ok(()), |root| root.fill(&location.path).map_err(to_errno))
    }

    /// Classifies a path that has no symbolic links, as the kernel would show it to a program.
    fn locate_resolved(&self, path: PathBuf) -> Location {
        let location = self.locate_real(path);
        let Some(root) = self.root.as_ref().filter(|_| location.place == Place::Outside) else {
            return location;
        };
        let (path, place) = match location.path.strip_prefix(DATA_MOUNT) {
            Ok(rest) => (under(self.disk.root(), rest), Place::Disk),
            Err(_) => root.locate(&location.path),
        };
        Location { path, place, ..location }
    }

    /// Classifies the path that `/proc` gives for an open or mapped file.
    pub(super) fn locate_open(&self, path: PathBuf) -> Location {
        let bytes = path.as_os_str().as_bytes();
        if path.is_relative() || bytes.starts_with(b"/memfd:") {
            return Location { path, place: Place::Outside, is_redirected: false };
        }
        let (is_deleted, location) = (bytes.ends_with(b" (deleted)"), self.locate_resolved(path));
        // Only a file on the disk can have been open for writing.
        if is_deleted && location.place == Place::Source {
            Location { place: Place::Disk, ..location }
        } else {
            location
        }
    }

    /// Returns the location of an open file, and its metadata with the inode under which the disk knows it.
    pub(super) fn describe_file(&self, file: &File) -> Result<(Location, libc::stat), Errno> {
        let (location, stat) = (self.locate_file(file), fstat(file)?);
        // Overlayfs invents the inodes of directories.
        let is_overlaid =
            self.root.is_some() && location.place == Place::Disk && file_type(&stat) == libc::S_IFDIR;
        let stat = if is_overlaid { lstat(&location.path).unwrap_or(stat) } else { stat };
        Ok((location, stat))
    }

    /// Copies a file of the root's source to the disk, or makes room there if it is missing. A special file stays where it is.
    pub(super) fn move_to_disk(&mut self, location: Location) -> Result<Location, Errno> {
        let inside = self.path_in_root(&location.path).filter(|_| location.place == Place::Source);
        let (Some(root), Some(path)) = (&self.root, inside) else { return Ok(location) };
        root.copy_up(&path, &mut self.disk).map_err(to_errno)?;
        let (real, place) = root.locate(&path);
        Ok(match lstat(&location.path) {
            Err(Errno::ENOENT) => {
                Location { path: under(&root.changes, &path), place: Place::Disk, ..location }
            }
            _ => Location { path: real, place, ..location },
        })
    }

    /// Like [`move_to_disk`](Self::move_to_disk), for a change to the file's name. Only its directory is copied.
    pub(super) fn move_name_to_disk(&mut self, location: Location) -> Result<Location, Errno> {
        let inside = self.path_in_root(&location.path).filter(|_| location.place == Place::Source);
        let (Some(root), Some(path)) = (&self.root, inside) else { return Ok(location) };
        root.copy_up(path.parent().unwrap_or(&path), &mut self.disk).map_err(to_errno)?;
        Ok(Location { path: under(&root.changes, &path), place: Place::Disk, ..location })
    }

    /// Returns the path that the kernel gives a program for `$DATA`.
    pub(super) fn data_path(&self) -> &Path {
        if self.root.is_some() { DATA_MOUNT.as_ref() } else { self.disk.root() }
    }

    /// Returns the path in the root for a real path outside `$DATA`, if the host has a root.
    pub(super) fn path_in_root(&self, real: &Path) -> Option<PathBuf> {
        self.root.as_ref()?.path_of(real)
    }

    /// Returns the real path of a file, given the path that the kernel gives a program for it.
    fn reach<'a>(&self, path: &'a Path) -> Cow<'a, Path> {
        self.root.as_ref().map_or(path.into(), |root| root.view(path).into())
    }

    /// Returns the real path through which a file must be opened or changed. Overlayfs would not notice a change to its layers.
    pub(super) fn view(&self, real: &Path) -> PathBuf {
        let in_data = real.strip_prefix(self.disk.root()).ok().map(|rest| under(self.data_path(), rest));
        in_data
            .or_else(|| self.path_in_root(real))
            .map_or_else(|| real.to_owned(), |path| self.reach(&path).into_owned())
    }

    /// Returns the location of an open file. A pipe or a socket has a description instead of a path.
    pub(super) fn locate_file(&self, file: &File) -> Location {
        self.locate_open(fs::read_link(proc_fd_path(file)).unwrap_or_default())
    }

    /// Returns whether an open file is on the host's disk.
    pub(super) fn is_on_disk(&self, file: &File) -> bool {
        self.locate_file(file).place == Place::Disk
    }

    /// Returns the private file that stands in for `path`, if there is one.
    fn private_path(&self, path: &Path) -> Option<PathBuf> {
        if self.root.is_some() {
            return None;
        } else if path.parent()? == Path::new("/dev/shm") {
            return Some(self.private_files.join(path.file_name()?));
        }
        self.unix_names.file(path)
    }

    /// Translates a real path into the path that programs see.
    pub(super) fn virtual_path(&self, real: PathBuf) -> PathBuf {
        let real = self.path_in_root(&real).unwrap_or(real);
        [
            (self.disk.root(), DATA_DIRECTORY),
            (self.data_path(), DATA_DIRECTORY),
            (&self.private_files, "/dev/shm"),
            (&self.system_directories, "/"),
        ]
        .into_iter()
        .find_map(|(from, to)| Some(Path::new(to).iter().chain(real.strip_prefix(from).ok()?).collect()))
        .unwrap_or(real)
    }
}
