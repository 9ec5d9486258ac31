//! The creations, deletions and renames that are not durable yet.
//!
//! As in the journals of ext4 and XFS, they become durable in order. Syncing a file or directory commits the log up to the
//! last change that involves it, and a power loss keeps a prefix of the rest. A file's length is in the same journal, so a
//! durable change of length commits everything before it.
//!
//! The kernel performs each change. The log [expects](DirectoryLog::expect) it beforehand, and afterwards
//! [checks](DirectoryLog::confirm) whether it happened.

use std::collections::VecDeque;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::sys::stat::{Mode, SFlag, mknod};

use super::disk::Timestamp;
use super::real_files::{entry_metadata, is_whiteout};
use crate::LostChange;

/// A change to a directory entry. The paths are real, not virtual.
pub(super) enum EntryChange {
    Create(PathBuf),
    Remove(PathBuf),
    Rename { from: PathBuf, to: PathBuf },
}

impl EntryChange {
    pub(super) fn paths(&self) -> impl Iterator<Item = &Path> {
        let (first, second) = match self {
            Self::Create(path) | Self::Remove(path) => (path, None),
            Self::Rename { from, to } => (from, Some(to)),
        };
        std::iter::once(first).chain(second).map(PathBuf::as_path)
    }

    /// Describes the loss of this change on the disk at `root`.
    pub(super) fn to_lost(&self, root: &Path) -> LostChange {
        let relative = |path: &Path| path.strip_prefix(root).unwrap_or(path).to_owned();
        match self {
            Self::Create(path) => LostChange::Creation(relative(path)),
            Self::Remove(path) => LostChange::Removal(relative(path)),
            Self::Rename { from, to } => LostChange::Rename(relative(from), relative(to)),
        }
    }
}

/// The entry that a change has removed or replaced.
enum Displaced {
    Nothing,
    /// The path of a file's backup, and its real inode.
    File(PathBuf, u64),
    EmptyDirectory(fs::Permissions),
    /// The mark that hides a name of the root's source.
    Whiteout,
}

impl Displaced {
    fn restore(&self, path: &Path) -> io::Result<()> {
        match self {
            Self::Nothing => Ok(()),
            Self::File(backup, _) => fs::rename(backup, path),
            Self::EmptyDirectory(_) => super::create_private_directory(path),
            Self::Whiteout => Ok(mknod(path, SFlag::S_IFCHR, Mode::empty(), 0)?),
        }
    }
}

impl Drop for Displaced {
    fn drop(&mut self) {
        if let Self::File(backup, _) = self {
            // The backup is gone if it has been restored.
            let _ = fs::remove_file(backup);
        }
    }
}

/// A change, with what is needed to undo it.
pub(super) struct Record {
    pub(super) change: EntryChange,
    /// The real inodes of the parent directories, followed by that of the file if it was created or renamed.
    pub(super) inodes: Vec<u64>,
    timestamp: Timestamp,
    displaced: Displaced,
}

#[derive(Default)]
pub(super) struct DirectoryLog {
    /// The directory that holds displaced files.
    backups: PathBuf,
    records: VecDeque<Record>,
    expected: Option<Record>,
}

impl DirectoryLog {
    pub(super) fn new(backups: PathBuf) -> Self {
        Self { backups, records: VecDeque::new(), expected: None }
    }

    /// Prepares for a change that the kernel is about to attempt, and backs up the entry that it would displace. Ignores the
    /// creation of an existing entry, and the removal or renaming of a missing one.
    pub(super) fn expect(&mut self, change: EntryChange, timestamp: Timestamp) {
        let (subject, target) = match &change {
            EntryChange::Create(path) | EntryChange::Remove(path) => (path, path),
            EntryChange::Rename { from, to } => (from, to),
        };
        if entry_metadata(subject).is_some() == matches!(change, EntryChange::Create(_)) {
            return;
        }
        let backup = self.backups.join(timestamp.sequence.to_string());
        let displaced = match fs::symlink_metadata(target) {
            Ok(metadata) if is_whiteout(&metadata) => Displaced::Whiteout,
            Ok(metadata) if metadata.is_dir() => Displaced::EmptyDirectory(metadata.permissions()),
            Ok(metadata) if fs::hard_link(target, &backup).is_ok() => Displaced::File(backup, metadata.ino()),
            _ => Displaced::Nothing,
        };
        self.expected = Some(Record { change, inodes: Vec::new(), timestamp, displaced });
    }

    /// Appends the expected change to the log and returns it, if it has happened.
    pub(super) fn confirm(&mut self) -> Option<&Record> {
        let mut record = self.expected.take()?;
        let file = match &record.change {
            EntryChange::Create(path) => Some(entry_metadata(path)?),
            EntryChange::Remove(path) | EntryChange::Rename { from: path, .. }
                if entry_metadata(path).is_some() =>
            {
                return None;
            }
            EntryChange::Remove(_) => None,
            EntryChange::Rename { to, .. } => entry_metadata(to),
        };
        let directories = record.change.paths().filter_map(|path| fs::metadata(path.parent()?).ok());
        record.inodes = directories.chain(file).map(|metadata| metadata.ino()).collect();
        self.records.push_back(record);
        self.records.back()
    }

    /// Commits the log up to the last change before `until` that involves `inode`, a real inode number.
    pub(super) fn sync(&mut self, inode: u64, until: Timestamp) {
        let is_needed =
            |record: &Record| record.timestamp.sequence < until.sequence && record.inodes.contains(&inode);
        if let Some(last) = self.records.iter().rposition(is_needed) {
            self.records.drain(..=last);
        }
    }

    /// Makes the oldest changes durable, as long as they satisfy `is_durable`.
    pub(super) fn commit(&mut self, is_durable: impl Fn(Timestamp) -> bool) {
        while self.records.pop_front_if(|record| is_durable(record.timestamp)).is_some() {}
    }

    /// Returns the number of hard links to `inode`, a real inode number, that the log holds as backups.
    pub(super) fn backups_of(&self, inode: u64) -> u64 {
        let is_backup =
            |record: &&Record| matches!(record.displaced, Displaced::File(_, original) if original == inode);
        self.records.iter().filter(is_backup).count() as u64
    }

    pub(super) fn changes(&self) -> impl Iterator<Item = &EntryChange> {
        self.records.iter().map(|record| &record.change)
    }

    pub(super) fn len(&self) -> usize {
        self.records.len()
    }

    /// Undoes all changes but the first `kept`, and empties the log. Returns the removed directories that it has
    /// recreated, with the permissions that the caller must give them.
    pub(super) fn roll_back(&mut self, kept: usize) -> io::Result<Vec<(fs::File, fs::Permissions)>> {
        let mut created = Vec::new();
        for Record { change, displaced, .. } in std::mem::take(&mut self.records).iter().skip(kept).rev() {
            let result = match change {
                EntryChange::Create(path)
                    if entry_metadata(path).is_some_and(|metadata| metadata.is_dir()) =>
                {
                    fs::remove_dir_all(path).and_then(|()| displaced.restore(path))
                }
                EntryChange::Create(path) => fs::remove_file(path).and_then(|()| displaced.restore(path)),
                EntryChange::Remove(path) => displaced.restore(path),
                EntryChange::Rename { from, to } => fs::rename(to, from).and_then(|()| displaced.restore(to)),
            };
            if let (Displaced::EmptyDirectory(permissions), Some(path)) = (displaced, change.paths().last()) {
                created.extend(fs::File::open(path).map(|directory| (directory, permissions.clone())));
            }
            // The path is missing if a program has reached the disk in a way that is not tracked.
            result
                .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
        }
        Ok(created)
    }
}
