//! Decides which directories of a root become overlays, and lists the steps that mount them.
//!
//! An unprivileged user cannot make an overlay of a directory that has mounts below it. Such a directory, and the top of every
//! root, is therefore an ordinary directory among the host's changes, and each of its subdirectories is treated separately.

use std::ffi::OsString;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anachron_sorted::SortedSet;

use super::namespace::Step;
use super::{DATA_MOUNT, under};

/// The directories whose contents never come from the source.
const RESERVED: [&str; 5] = ["/anachron", "/dev", "/proc", "/run", "/sys"];

const DEVICES: [&str; 5] = ["full", "null", "random", "urandom", "zero"];

pub(super) enum Kind {
    /// A directory with these permissions.
    Directory(u32),
    /// Like `Directory`, with an overlay of the source mounted on it.
    Overlay {
        mode: u32,
        is_optional: bool,
    },
    Symlink(PathBuf),
    /// A regular file, which is copied when a program first uses it.
    File,
}

/// The real directories that a root shows.
pub(super) struct Layout {
    source: PathBuf,
    /// The real path of the test's directory, and its path in the root.
    test: [PathBuf; 2],
    /// The entries that are outside the overlays, by their paths in the root. Each directory precedes its entries.
    pub(super) entries: Vec<(PathBuf, Kind)>,
}

/// Returns the permissions of a host's copy of a directory. The host's user owns it, and may change it as root could.
pub(super) fn directory_mode(original: &Metadata) -> u32 {
    original.mode() & 0o1777 | 0o700
}

/// Returns the entries of a directory in order, or none if it cannot be read.
pub(super) fn sorted_entries(directory: &Path) -> SortedSet<OsString> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.file_name()).collect()
}

fn mount_points() -> io::Result<SortedSet<PathBuf>> {
    // A backslash and three octal digits stand for a space, a tab, a newline or a backslash.
    let unescape = |field: &[u8]| {
        let mut parts = field.split(|byte| *byte == b'\\');
        let mut path = parts.next().unwrap_or_default().to_vec();
        for (digits, rest) in parts.filter_map(<[u8]>::split_first_chunk::<3>) {
            path.push(digits.iter().fold(0, |value, digit| value << 3 | digit & 7));
            path.extend(rest);
        }
        PathBuf::from(OsString::from_vec(path))
    };
    let table = fs::read("/proc/self/mountinfo")?;
    let fields =
        table.split(|byte| *byte == b'\n').filter_map(|line| line.split(|byte| *byte == b' ').nth(4));
    Ok(fields.map(unescape).collect())
}

impl Layout {
    pub(super) fn new(source: &Path, test: [&Path; 2]) -> io::Result<Self> {
        let (mounts, top) = (mount_points()?, Path::new("/"));
        let mut layout =
            Self { source: source.to_owned(), test: test.map(Path::to_owned), entries: Vec::new() };
        let fixed = RESERVED.into_iter().chain([DATA_MOUNT]);
        layout.entries.extend(fixed.map(|path| (path.into(), Kind::Directory(0o755))));
        for path in sorted_entries(source).into_iter().map(|name| top.join(name)) {
            if !RESERVED.iter().any(|reserved| path == Path::new(reserved)) {
                layout.add(path, &mounts)?;
            }
        }
        if test[0] != test[1] {
            layout.add(test[1].to_owned(), &mounts)?;
        }
        for (path, mode) in [("/etc", 0o755), ("/tmp", 0o1777)] {
            if !layout.entries.iter().any(|(other, _)| other == Path::new(path)) {
                layout.entries.push((path.into(), Kind::Directory(mode)));
            }
        }
        Ok(layout)
    }

    fn add(&mut self, path: PathBuf, mounts: &SortedSet<PathBuf>) -> io::Result<()> {
        let real = self.source_of(&path);
        let Ok(metadata) = fs::symlink_metadata(&real) else { return Ok(()) };
        if metadata.is_symlink() {
            self.entries.extend(fs::read_link(real).ok().map(|target| (path, Kind::Symlink(target))));
        } else if metadata.is_file() {
            self.entries.push((path, Kind::File));
        } else if metadata.is_dir() {
            let mode = directory_mode(&metadata);
            let has_mounts = mounts.iter().any(|mount| mount.starts_with(&real) && *mount != real);
            let is_empty =
                fs::read_dir(&real).map_or(!is_searchable(&real), |mut entries| entries.next().is_none());
            if has_mounts || is_empty {
                self.entries.push((path.clone(), Kind::Directory(mode)));
                sorted_entries(&real).into_iter().try_for_each(|name| self.add(path.join(name), mounts))?;
            } else {
                let is_optional = mounts.contains(&real) && !self.test[0].starts_with(&real);
                self.entries.push((path, Kind::Overlay { mode, is_optional }));
            }
        }
        Ok(())
    }

    /// Returns the real path of the original of a file in the root.
    pub(super) fn source_of(&self, path: &Path) -> PathBuf {
        let [real, inside] = &self.test;
        path.strip_prefix(inside).map_or_else(|_| under(&self.source, path), |rest| under(real, rest))
    }

    /// Returns whether a listing of `directory` omits the source's entries. The machine's `/tmp` changes all the time.
    pub(super) fn hides_entries(&self, directory: &Path) -> bool {
        directory == Path::new("/tmp") && self.source_of(directory) == directory && self.test[1] != directory
    }

    /// Returns the steps that mount the root, given the real directories for its changes and for `$DATA`, and an empty one.
    /// Creates the directories that they need in the latter. They end in the top of the layer of shadows.
    pub(super) fn steps(&self, changes: &Path, data: &Path, scratch: &Path) -> io::Result<Vec<Step>> {
        let [view, memory] = ["view", "memory"].map(|name| scratch.join(name));
        let shadows = memory.join("shadows");
        [&view, &memory].into_iter().try_for_each(fs::create_dir)?;
        let bind = |source: &Path, target: &str| Step::Bind {
            source: source.to_owned(),
            target: under(&view, target.as_ref()),
        };
        let mut steps = vec![Step::Tmpfs(memory.clone()), bind(changes, "/")];
        steps.extend(["shadows", "dev", "run"].map(|name| Step::CreateDirectory(memory.join(name))));
        for (index, (path, kind)) in self.entries.iter().enumerate() {
            if matches!(kind, Kind::Directory(_) | Kind::Overlay { .. }) {
                steps.push(Step::CreateDirectory(under(&shadows, path)));
            }
            if let Kind::Overlay { is_optional, .. } = *kind {
                let (source, work) = (self.source_of(path), scratch.join(index.to_string()));
                fs::create_dir(&work)?;
                let options =
                    overlay_options([&under(&shadows, path), &source, &under(changes, path), &work]);
                steps.push(Step::Overlay { source, target: under(&view, path), options, is_optional });
            }
        }
        steps.extend([
            bind(data, DATA_MOUNT),
            bind("/proc".as_ref(), "/proc"),
            bind(&memory.join("dev"), "/dev"),
            bind(&memory.join("run"), "/run"),
        ]);
        for path in DEVICES.map(|name| format!("/dev/{name}")) {
            steps.extend([Step::CreateFile(under(&view, path.as_ref())), bind(path.as_ref(), &path)]);
        }
        steps.extend([
            Step::ChangeDirectory(shadows),
            Step::Pivot([view.clone(), view.join("sys"), "/sys".into()]),
        ]);
        Ok(steps)
    }
}

/// Returns whether this process may look up names in a directory.
pub(super) fn is_searchable(directory: &Path) -> bool {
    fs::symlink_metadata(directory.join(".")).is_ok()
}

/// Returns the options of an overlay, given its two lower layers, its upper layer and its work directory.
fn overlay_options(paths: [&Path; 4]) -> Vec<u8> {
    // These fix the behaviour that the kernel's configuration would choose. Without `volatile`, unmounting syncs the real disk.
    let mut options = b"userxattr,index=off,xino=off,volatile".to_vec();
    for (prefix, path) in [",lowerdir=", ":", ",upperdir=", ",workdir="].into_iter().zip(paths) {
        options.extend(prefix.as_bytes());
        for byte in path.as_os_str().as_bytes() {
            options.extend(b",:\\".contains(byte).then_some(b'\\').into_iter().chain([*byte]));
        }
    }
    options
}
