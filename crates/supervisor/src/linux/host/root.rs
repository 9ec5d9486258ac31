//! A host's private, writable view of a directory, such as an unpacked container image or the machine's `/`.
//!
//! The host's programs run in a mount namespace, in which overlayfs combines three layers:
//!
//! | Layer | Contents |
//! |---|---|
//! | Changes | The files that the host has created or changed. They are part of its [disk](super::disk), so faults affect them. |
//! | Shadows | An empty copy of each directory of the source that a program has named |
//! | Source | The original directory, which is never written |
//!
//! In a user namespace, overlayfs cannot copy up what belongs to another user. A shadow gives a directory an owner that it can
//! copy, and is created just before the kernel first looks the directory up. The supervisor copies files itself. It does both for
//! every user, so that a run does not depend on who owns the source.
//!
//! Paths here are those that programs see, and have no symbolic links, unless they are called real.
//!
//! # What a host sees
//!
//! | Path | Contents | Lifetime of changes |
//! |---|---|---|
//! | `$DATA` | Empty at first | As on a disk |
//! | `/run` | The top two levels of the root's directories and symbolic links, without files | Until a power loss |
//! | `/dev` | `null`, `zero`, `full`, `random`, `urandom`, `fd`, the standard streams and an empty `shm` | Until a power loss |
//! | `/proc`, `/sys` | Simulated | |
//! | `$CLUSTER_DIR` | A view of the test's directory, which in an image is at `/anachron/test` | As on a disk |
//! | Everything else, including `/tmp` | A view of the root. The files in `/etc` that name hosts and users describe the cluster. | As on a disk |
//!
//! Disk faults and aimed crashes therefore also apply to paths such as `/var/lib`. A wiped disk returns the root to its original
//! state, `cache_setup` includes the changes to it, and `--data` saves them in `HOST.root`.
//!
//! The host's user owns every file and may write to every directory. Unchanged files have fixed inode numbers and are dated 1
//! January 2000, and the seed orders directories, so a run does not depend on where the root is or who has unpacked it. The
//! exceptions are:
//!
//! - A Python source file beside a `__pycache__` keeps its time.
//! - A file that you cannot read is empty once a host changes it, and so is a directory that you cannot enter. With `"/"`, runs
//!   can therefore differ between users.
//! - With `"/"`, a listing of `/tmp` shows only what the host has changed there. The machine's files can still be opened.
//!
//! # Differences from a container
//!
//! As in a container, renaming one of the root's original directories fails with `EXDEV`, and a change to an original file does
//! not reach its other hard links. Unlike in a container, each top-level directory is a separate mount, so a rename or hard link
//! between two of them also fails with `EXDEV`. Removing an original directory is durable at once, together with all earlier
//! creations, deletions and renames.
//!
//! The first change to an original file replaces it with a copy. Descriptors that were opened read-only before that keep the
//! original and its locks, so `touch` a lock file that an image supplies in `setup`. A mount below the root that overlayfs does
//! not support, such as FAT, appears empty.

mod layout;
mod namespace;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use rustix::fs::{XattrFlags, lgetxattr, lsetxattr};

use super::directory_log::EntryChange;
use super::disk::{Disk, Inode};
use super::listing::hash_name;
use super::paths::{MAX_LINKS, Place};
use super::real_files::{entry_metadata, proc_fd_path, remove_tree, unlock_directories};
use super::{Host, HostState};
use layout::{Kind, Layout, directory_mode, is_searchable, sorted_entries};
use namespace::Namespace;
pub(crate) use namespace::Step;

/// The directory on which `$DATA` is mounted.
pub(super) const DATA_MOUNT: &str = "/anachron/data";

/// The time of every file that the host has not changed: 1 January 2000.
pub(super) const SOURCE_TIME: [u64; 2] = [946_684_800, 0];

/// The mode of an empty file that stands for one of the source, until a program uses it.
const PLACEHOLDER: u32 = libc::S_IFREG | libc::S_ISVTX;

/// The attribute of a directory that hides those of the lower layers.
const OPAQUE: &str = "user.overlay.opaque";

/// The files that the kernel opens without a program having named them.
const IMPLICIT_FILES: [&str; 2] = ["/lib64/ld-linux-x86-64.so.2", "/lib/ld-musl-x86_64.so.1"];

const DEVICE_LINKS: [(&str, &str); 4] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
];

/// Returns the path of `path` inside `directory`, even if it is absolute.
pub(super) fn under(directory: &Path, path: &Path) -> PathBuf {
    directory.components().chain(path.components().filter(|part| *part != Component::RootDir)).collect()
}

pub(super) fn is_opaque(real: &Path) -> bool {
    lgetxattr(real, OPAQUE, &mut [0; 1][..]).is_ok()
}

pub(super) fn make_opaque(real: &Path) -> io::Result<()> {
    Ok(lsetxattr(real, OPAQUE, b"y", XattrFlags::empty())?)
}

/// Returns the metadata of an unchanged file. Its number is above those of the disk's own files.
pub(super) fn source_inode(path: &Path) -> Inode {
    let number = 1 << 48 | hash_name(0, path.as_os_str().as_bytes()) >> 16;
    Inode { number, times: [SOURCE_TIME; 3], reserved: 0 }
}

fn create_directory(real: &Path, mode: u32) -> io::Result<()> {
    fs::create_dir(real)?;
    fs::set_permissions(real, Permissions::from_mode(mode))
}

/// Copies a regular file's contents and permissions. A file that this user cannot read gives an empty one.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut copy = File::create(to)?;
    match File::open(from) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
        original => _ = io::copy(&mut original?, &mut copy)?,
    }
    copy.set_permissions(fs::metadata(from)?.permissions())
}

pub(super) struct Root {
    layout: Layout,
    /// The real directory of the changes.
    pub(super) changes: PathBuf,
    /// The real directory that a mount needs for itself.
    scratch: PathBuf,
    /// Whether `changes` has the entries of the layout.
    pub(super) is_populated: bool,
    mount: Option<Mount>,
    /// The number of mounts so far.
    generation: u64,
}

/// A mounted root, which lasts until the host reboots.
struct Mount {
    namespace: Namespace,
    /// The real paths through which the supervisor reaches the root and the shadows. It must not follow a symbolic link below
    /// them, which would lead to the machine's files.
    view: PathBuf,
    shadows: PathBuf,
    /// The directories that have a shadow.
    directories: RefCell<BTreeSet<PathBuf>>,
}

impl Host {
    /// Gives the host's programs a private, writable view of the directory `source` as their root. `test` holds the real path
    /// of a further directory and its path in the root, which must be below `/anachron` unless the two are equal.
    ///
    /// The files that they change are part of the disk, and are kept in the new directory `changes`, on the same file system.
    ///
    /// # Errors
    /// Fails if a directory cannot be read or created.
    pub fn set_root(&self, source: &Path, test: [&Path; 2], changes: &Path) -> io::Result<()> {
        let host = &mut *self.lock();
        create_directory(changes, 0o755)?;
        host.root = Some(Root {
            layout: Layout::new(source, test)?,
            changes: changes.canonicalize()?,
            scratch: host.system_directories.with_file_name("root"),
            is_populated: false,
            mount: None,
            generation: 0,
        });
        Ok(())
    }

    /// Unmounts the root, if there is one, and leaves only what programs have changed or used in its directory. No program may
    /// start afterwards.
    pub fn close_root(&self) {
        let host = &mut *self.lock();
        host.usage = host.real_usage();
        host.root = None;
    }
}

impl HostState {
    /// Makes a command start in `$DATA`, and inside the root if there is one.
    pub(crate) fn enter(&mut self, command: &mut Command) -> io::Result<()> {
        command.current_dir(self.disk.root());
        let files =
            self.root.iter().filter(|root| !root.is_populated).flat_map(|root| self.root_configuration(root));
        let files: Vec<_> = files.collect();
        let Some(root) = &mut self.root else { return Ok(()) };
        if !std::mem::replace(&mut root.is_populated, true) {
            root.populate(&files, &mut self.disk)?;
        }
        if root.mount.is_none() {
            root.mount(self.disk.root())?;
        }
        root.mount.iter().for_each(|mount| mount.namespace.enter(command, DATA_MOUNT.as_ref()));
        Ok(())
    }

    /// Returns the files in `/etc` that describe the host. The source's users and groups follow the host's own.
    fn root_configuration(&self, root: &Root) -> Vec<(&'static str, String)> {
        let complete = |path: &'static str| {
            let mut text = self.configuration_file(path.as_ref())?;
            let original = root.layout.source_of(path.as_ref());
            if matches!(path, "/etc/passwd" | "/etc/group") && !original.is_symlink() {
                let lines = fs::read_to_string(original).unwrap_or_default();
                text.extend(lines.split_inclusive('\n').filter(|line| !line.starts_with("root:")));
            }
            Some((path, text))
        };
        super::system::CONFIGURATION_FILES.into_iter().filter_map(complete).collect()
    }

    /// Returns the path that `/proc` gives for the executable of `/bin/sh`.
    pub(crate) fn shell(&self) -> Option<PathBuf> {
        let shell = Path::new("/bin/sh");
        self.root.as_ref().map_or_else(|| shell.canonicalize().ok(), |root| Some(root.follow(shell)))
    }
}

impl Root {
    fn populate(&self, files: &[(&str, String)], disk: &mut Disk) -> io::Result<()> {
        let mut adopt = |path: &Path| {
            let real = fs::symlink_metadata(under(&self.changes, path))?;
            disk.set_inode(real.ino(), source_inode(path));
            io::Result::Ok(())
        };
        let is_replaced = |path: &Path| files.iter().any(|(other, _)| path == Path::new(other));
        for (path, kind) in self.layout.entries.iter().filter(|(path, _)| !is_replaced(path)) {
            let real = under(&self.changes, path);
            match kind {
                Kind::Directory(mode) | Kind::Overlay { mode, .. } => create_directory(&real, *mode)?,
                Kind::Symlink(target) => symlink(target, real)?,
                Kind::File => File::create_new(real)?.set_permissions(Permissions::from_mode(PLACEHOLDER))?,
            }
            adopt(path)?;
        }
        for (path, text) in files.iter().filter(|_| !self.changes.join("etc").is_symlink()) {
            let real = under(&self.changes, path.as_ref());
            fs::write(&real, text)?;
            fs::set_permissions(real, Permissions::from_mode(0o644))?;
            adopt(path.as_ref())?;
        }
        adopt("/".as_ref())
    }

    fn mount(&mut self, data: &Path) -> io::Result<()> {
        self.unmount()?;
        fs::create_dir(&self.scratch)?;
        let namespace = Namespace::create(self.layout.steps(&self.changes, data, &self.scratch)?)?;
        let (view, shadows) = (proc_fd_path(&namespace.root), proc_fd_path(&namespace.directory));
        self.mount = Some(Mount { namespace, view, shadows, directories: RefCell::default() });
        self.generation += 1;
        for path in ["/dev", "/run"] {
            fs::set_permissions(self.view(path.as_ref()), Permissions::from_mode(0o755))?;
        }
        create_directory(&self.view("/dev/shm".as_ref()), 0o1777)?;
        DEVICE_LINKS.into_iter().try_for_each(|(path, target)| symlink(target, self.view(path.as_ref())))?;
        self.copy_directories("/run".as_ref(), 2)?;
        for path in IMPLICIT_FILES.into_iter().chain(["/bin/sh"]) {
            self.fill(&under(&self.changes, &self.follow(path.as_ref())))?;
        }
        Ok(())
    }

    /// Copies the directories and symbolic links of the source, as a boot would create them. Its other files belong to servers
    /// that are not running on this host.
    fn copy_directories(&self, directory: &Path, depth: u32) -> io::Result<()> {
        let source = self.layout.source_of(directory);
        for name in sorted_entries(&source).into_iter().filter(|_| depth > 0 && !source.is_symlink()) {
            let (original, path) = (source.join(&name), directory.join(&name));
            if let Ok(target) = fs::read_link(&original) {
                symlink(target, self.view(&path))?;
            } else if let Some(metadata) = entry_metadata(&original).filter(fs::Metadata::is_dir) {
                create_directory(&self.view(&path), directory_mode(&metadata))?;
                self.copy_directories(&path, depth - 1)?;
            }
        }
        Ok(())
    }

    /// Discards `/run`, `/dev/shm` and whatever the kernel has cached of the changes. No program may be running.
    pub(super) fn unmount(&mut self) -> io::Result<()> {
        self.mount = None;
        if self.scratch.exists() { remove_tree(&self.scratch) } else { Ok(()) }
    }

    /// Discards all changes. No program may be running.
    pub(super) fn erase(&mut self) -> io::Result<()> {
        self.unmount()?;
        remove_tree(&self.changes)?;
        self.is_populated = false;
        create_directory(&self.changes, 0o755)
    }

    /// Returns the real path through which the supervisor sees a file as programs do.
    pub(super) fn view(&self, path: &Path) -> PathBuf {
        let real = under(self.mount.as_ref().map_or(&self.changes, |mount| &mount.view), path);
        // The top of the view is itself a link.
        if path.parent().is_none() { real.join(".") } else { real }
    }

    /// Returns the path of a file that has a real path in the view or among the changes.
    pub(super) fn path_of(&self, real: &Path) -> Option<PathBuf> {
        let mut tops = self.mount.iter().map(|mount| &mount.view).chain([&self.changes]);
        tops.find_map(|top| Some(under("/".as_ref(), real.strip_prefix(top).ok()?)))
    }

    /// Returns the real path of a file's original, which may not exist.
    pub(super) fn source_of(&self, path: &Path) -> PathBuf {
        self.layout.source_of(path)
    }

    /// Returns the real path and the place of a file that is outside `$DATA`, `/proc` and `/sys`.
    pub(super) fn locate(&self, path: &Path) -> (PathBuf, Place) {
        let changed = under(&self.changes, path);
        if path.starts_with("/dev") || path.starts_with("/run") {
            (self.view(path), Place::Memory)
        } else if entry_metadata(&changed).is_some() {
            (changed, Place::Disk)
        } else {
            (self.view(path), Place::Source)
        }
    }

    /// Prepares for the kernel to look a path up, after its parent. Returns the target if it is a symbolic link.
    pub(super) fn visit(&self, path: &Path) -> Option<PathBuf> {
        let mount = self.mount.as_ref()?;
        if !mount.directories.borrow().contains(path)
            && let source = self.source_of(path)
            && let Some(original) = entry_metadata(&source).filter(fs::Metadata::is_dir)
        {
            mount.directories.borrow_mut().insert(path.to_owned());
            let shadow = under(&mount.shadows, path);
            // After a failure, the program gets an error if it changes the directory.
            if create_directory(&shadow, directory_mode(&original)).is_ok() && !is_searchable(&source) {
                let _ = make_opaque(&shadow);
            }
        }
        fs::read_link(self.view(path)).ok()
    }

    /// Returns the real path of the file that a placeholder stands for, given the real path, mode and length of any file.
    pub(super) fn original_of(&self, real: &Path, mode: u32, length: u64) -> Option<PathBuf> {
        let path = (mode == PLACEHOLDER && length == 0).then(|| self.path_of(real)).flatten()?;
        let mut entries = self.layout.entries.iter();
        entries
            .any(|(other, kind)| *other == path && matches!(kind, Kind::File))
            .then(|| self.source_of(&path))
    }

    /// Gives the file at a real path its contents, if it is a placeholder.
    pub(super) fn fill(&self, real: &Path) -> io::Result<()> {
        let original = entry_metadata(real).and_then(|file| self.original_of(real, file.mode(), file.len()));
        original.map_or(Ok(()), |original| {
            fs::set_permissions(real, Permissions::from_mode(0o600))?;
            copy_file(&original, real)
        })
    }

    /// Visits every component of an absolute path that may have symbolic links, and returns the path without them.
    fn follow(&self, path: &Path) -> PathBuf {
        let (mut done, mut rest, mut links) = (PathBuf::new(), path.to_owned(), 0);
        while links <= MAX_LINKS
            && let mut parts = rest.components()
            && let Some(part) = parts.next()
        {
            let next = if part == Component::ParentDir {
                done.parent().unwrap_or(&done).to_owned()
            } else {
                done.join(part)
            };
            if let Some(target) = self.visit(&next) {
                (rest, links) = (target.join(parts), links + 1);
            } else {
                (done, rest) = (next.components().collect(), parts.collect());
            }
        }
        done
    }

    /// Adds a file of the source and its ancestors to the changes. Does nothing for a missing or special file.
    pub(super) fn copy_up(&self, path: &Path, disk: &mut Disk) -> io::Result<()> {
        let (view, changed) = (self.view(path), under(&self.changes, path));
        let Some(parent) = path.parent().filter(|_| entry_metadata(&changed).is_none()) else {
            return Ok(());
        };
        self.copy_up(parent, disk)?;
        let Ok(original) = fs::symlink_metadata(&view) else { return Ok(()) };
        let copy = view.with_file_name(".anachron-copy");
        if original.is_dir() {
            // This makes overlayfs copy the shadow.
            fs::set_permissions(&view, original.permissions())?;
        } else if original.is_symlink() {
            symlink(fs::read_link(&view)?, &copy).and_then(|()| fs::rename(copy, view))?;
        } else if original.is_file() {
            copy_file(&view, &copy).and_then(|()| fs::rename(copy, view))?;
        } else {
            return Ok(());
        }
        disk.set_inode(fs::symlink_metadata(changed)?.ino(), self.inode(path, original.mtime()));
        Ok(())
    }

    /// Returns the metadata that programs see for a file of the source, given its real time of modification.
    pub(super) fn inode(&self, path: &Path, real_time: i64) -> Inode {
        let mut inode = source_inode(path);
        // Python would otherwise discard the module's bytecode, and compile it at every start.
        if path.extension().is_some_and(|extension| extension == "py")
            && self.source_of(&path.with_file_name("__pycache__")).exists()
        {
            inode.times = [[real_time.cast_unsigned(), 0]; 3];
        }
        inode
    }

    /// Returns a number for a file in memory that differs from the real inodes of the disk, and from those of earlier mounts.
    pub(super) fn memory_inode(&self, real: u64, is_device: bool) -> u64 {
        1 << 63 | self.generation << 41 | u64::from(is_device) << 40 | real
    }

    /// Returns the inode number of an entry of a directory, or `None` if a listing omits it.
    pub(super) fn listed_inode(&self, directory: &Path, name: &OsStr, disk: &mut Disk) -> Option<u64> {
        let is_dots = name == "." || name == "..";
        let path = if is_dots { directory.to_owned() } else { directory.join(name) };
        let is_hidden = !is_dots && self.layout.hides_entries(directory);
        match self.locate(&path) {
            (_, Place::Source) => {
                // The source may contain the real directories of this run and of others, whose names are random.
                let is_run = name.as_bytes().starts_with(b"anachron-cluster-")
                    || !is_dots && self.changes.parent() == Some(&self.source_of(&path));
                (!is_hidden && !is_run).then(|| source_inode(&path).number)
            }
            _ if is_hidden && self.layout.entries.iter().any(|(other, _)| *other == path) => None,
            (real, place) => {
                let file = fs::symlink_metadata(real).ok()?;
                let is_memory = place == Place::Memory;
                Some(
                    disk.inode(if is_memory {
                        self.memory_inode(file.ino(), file.rdev() != 0)
                    } else {
                        file.ino()
                    })
                    .number,
                )
            }
        }
    }

    /// Returns whether a change removes or replaces a directory that the source also has. Overlayfs then forgets which of its
    /// entries were removed, so the change cannot be undone.
    pub(super) fn is_irreversible(&self, change: &EntryChange) -> bool {
        let has_original = |real: &Path| {
            let Some(path) = self.path_of(real) else { return false };
            entry_metadata(&self.view(&path)).is_some_and(|entry| entry.is_dir())
                && fs::symlink_metadata(self.source_of(&path)).is_ok()
                && !path.ancestors().skip(1).any(|parent| is_opaque(&under(&self.changes, parent)))
        };
        !matches!(change, EntryChange::Create(_)) && change.paths().any(has_original)
    }

    /// Returns whether two real paths are in the root, but in different mounts.
    pub(super) fn separates(&self, paths: [&Path; 2]) -> bool {
        let mount = |real| {
            let path = self.path_of(real)?;
            Some(
                self.layout
                    .entries
                    .iter()
                    .position(|(top, kind)| matches!(kind, Kind::Overlay { .. }) && path.starts_with(top)),
            )
        };
        matches!(paths.map(mount), [Some(first), Some(second)] if first != second)
    }

    /// Returns whether the entry at a real path is a directory that leads to a mount. The next mount needs it.
    pub(super) fn is_fixed(&self, real: &Path) -> bool {
        let is_directory = |kind: &Kind| matches!(kind, Kind::Directory(_) | Kind::Overlay { .. });
        let path = self.path_of(real);
        self.layout.entries.iter().any(|(other, kind)| Some(other) == path.as_ref() && is_directory(kind))
    }
}

impl Drop for Root {
    fn drop(&mut self) {
        // What remains is removed with the run's directory, or is kept for the user.
        let _ = self.unmount();
        let _ = unlock_directories(&self.changes);
        for (path, kind) in self.layout.entries.iter().rev() {
            let real = under(&self.changes, path);
            if real.parent().is_some_and(|parent| parent.canonicalize().is_ok_and(|plain| plain == parent)) {
                let is_unused = match kind {
                    Kind::Symlink(target) => fs::read_link(&real).is_ok_and(|current| current == *target),
                    _ => entry_metadata(&real)
                        .is_some_and(|file| file.mode() == PLACEHOLDER && file.len() == 0),
                };
                let _ = if is_unused { fs::remove_file(real) } else { fs::remove_dir(real) };
            }
        }
    }
}
