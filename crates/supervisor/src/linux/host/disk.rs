//! A host's disk: a real directory, the changes to it that a power loss may undo, and reproducible metadata.
//!
//! # Injected errors
//!
//! On a full disk, a call fails with `ENOSPC` if it creates a file, or extends one beyond its last page and the space that
//! `fallocate` has reserved. A write stores the part that fits, and returns a short count.
//!
//! A failing sync returns `EIO`, and only to its caller. As on ext4, XFS and Btrfs, the pages are marked clean, so no later sync
//! makes them durable unless they are written again. They stay dirty if another file descriptor has unsynced writes to the file.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use super::directory_log::{DirectoryLog, EntryChange};
use super::real_files::{force_open, proc_fd_path, relock_directories, remove_tree, unlock_directories};
use super::unsynced::{Change, Descriptor, UnsyncedFile, WHOLE_FILE};
use crate::{Clocks, LostChange};

/// The age at which Linux writes a change back without a sync, by default.
const WRITEBACK_AGE_NS: u64 = 30_000_000_000;

/// The interval between checks for changes that are old enough to be written back.
const WRITEBACK_INTERVAL_NS: u64 = 1_000_000_000;

/// The interval between searches for writes through mappings, whose age counts from when they are found.
const MAPPING_SCAN_INTERVAL_NS: u64 = 5_000_000_000;

/// Determines which unsynced changes survive a power loss. The surviving changes are chosen separately for each file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PowerLossMode {
    /// No unsynced change survives.
    LoseAll,
    /// The changes up to a random point survive.
    Prefix,
    /// The changes up to a random point survive, as do the first sectors of the next write.
    Torn,
    /// The changes up to a random point survive, except for writes to a random subset of the file's existing pages.
    AnyPages,
    /// All changes but the last survive.
    AllButLast,
}

impl PowerLossMode {
    /// Returns how many of `count` changes survive.
    pub(super) fn sample_prefix(self, count: usize, random: &mut ChaCha8Rng) -> usize {
        match self {
            Self::LoseAll => 0,
            Self::AllButLast => count.saturating_sub(1),
            _ => (random.next_u64() % (count as u64 + 1)) as usize,
        }
    }
}

/// The faults that affect a disk while its host is running.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct DiskFaults {
    /// Whether creating a file, or writing or allocating past its last page, fails with `ENOSPC`.
    pub is_full: bool,
    /// Whether syncs fail with `EIO`. Their pages are marked clean, so a later sync does not write them.
    pub fails_syncs: bool,
    /// Whether syncs succeed without making anything durable.
    pub ignores_syncs: bool,
    /// The time that is added to each sync, in nanoseconds.
    pub extra_sync_ns: u64,
}

/// The sequence number and monotonic time of a change.
#[derive(Clone, Copy)]
pub(super) struct Timestamp {
    pub(super) sequence: u64,
    pub(super) time: u64,
}

/// The metadata that replaces a file's real inode number and times.
#[derive(Clone, Copy)]
pub(super) struct Inode {
    pub(super) number: u64,
    /// The times of the last access, modification and status change, each in seconds and nanoseconds. As with `noatime`,
    /// reads do not count as accesses.
    pub(super) times: [[u64; 2]; 3],
    /// The offset up to which `fallocate` has reserved space.
    pub(super) reserved: u64,
}

/// The data that a sync makes durable.
pub(super) enum SyncScope {
    Everything,
    /// Ranges of files, by real inode.
    Ranges(Vec<(u64, Range<u64>)>),
}

/// A sync that has started. It covers only the changes that precede its start.
pub(super) struct StartedSync {
    scope: SyncScope,
    start: Timestamp,
}

#[derive(Default)]
pub(super) struct Disk {
    root: PathBuf,
    pub(super) faults: DiskFaults,
    /// The monotonic time at which a call last failed because of `faults`.
    pub(super) last_error: Option<u64>,
    /// Whether every change is durable immediately.
    pub(super) is_write_through: bool,
    /// Whether a file's new length can become durable before its data.
    pub(super) has_writeback_journal: bool,
    /// The changes that power losses have undone.
    pub(super) lost_changes: Vec<LostChange>,
    /// The recent accesses to files, or `None` if they are not traced.
    pub(super) accesses: Option<Vec<(&'static str, PathBuf)>>,
    pub(super) now: Clocks,
    /// The virtual metadata of each real inode.
    inodes: BTreeMap<u64, Inode>,
    /// The files with unsynced changes, by virtual inode number.
    unsynced: BTreeMap<u64, UnsyncedFile>,
    log: DirectoryLog,
    sequence: u64,
    next_writeback: u64,
    next_mapping_scan: u64,
    /// The real inode of a file that the kernel may be truncating, and that change.
    expected_truncation: Option<(u64, Change)>,
    /// Whether the expected change to a directory cannot be undone, so that it commits the log.
    pub(super) expects_commit: bool,
    /// The first failure to track a change, after which a power loss cannot be simulated.
    tracking_error: Option<io::Error>,
}

impl Disk {
    pub(super) fn new(root: PathBuf, backups: PathBuf) -> Self {
        Self { root, log: DirectoryLog::new(backups), ..Self::default() }
    }

    /// Returns the real directory.
    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    fn next_timestamp(&mut self) -> Timestamp {
        self.sequence += 1;
        Timestamp { sequence: self.sequence, time: self.now.monotonic }
    }

    /// Returns the virtual metadata of a real inode.
    pub(super) fn inode(&mut self, real: u64) -> &mut Inode {
        let times = [self.file_time(); 3];
        self.inodes.entry(real).or_insert_with(|| {
            self.sequence += 1;
            Inode { number: self.sequence + 1, times, reserved: 0 }
        })
    }

    /// Returns the virtual time of the last change to a real inode's data, if it has one yet.
    pub(super) fn modification_time(&self, real: u64) -> Option<[u64; 2]> {
        Some(self.inodes.get(&real)?.times[1])
    }

    /// Replaces the virtual metadata of a real inode.
    pub(super) fn set_inode(&mut self, real: u64, inode: Inode) {
        self.inodes.insert(real, inode);
    }

    /// Returns the wall clock in seconds and nanoseconds.
    pub(super) fn file_time(&self) -> [u64; 2] {
        [self.now.wall / 1_000_000_000, self.now.wall % 1_000_000_000]
    }

    fn mark_modified(&mut self, real: u64) {
        let now = self.file_time();
        self.inode(real).times[1..].fill(now);
    }

    /// Discards the metadata of a deleted file whose real inode has been reused.
    pub(super) fn forget_inode(&mut self, real: u64) {
        self.inodes.remove(&real);
    }

    /// Returns the link count that programs see for a file, which excludes the directory log's backups.
    pub(super) fn link_count(&self, stat: &libc::stat) -> u64 {
        stat.st_nlink.saturating_sub(self.log.backups_of(stat.st_ino))
    }

    /// Writes to a file. `bytes` must not be empty.
    pub(super) fn write(
        &mut self,
        file: &File,
        stat: &libc::stat,
        offset: u64,
        bytes: &[u8],
    ) -> io::Result<()> {
        let (range, size) = (offset..offset + bytes.len() as u64, stat.st_size.cast_unsigned());
        let change =
            self.track(&proc_fd_path(file), stat.st_ino, |file, now| file.prepare_write(now, range, size));
        file.write_all_at(bytes, offset)?;
        self.trace_file("write", file);
        self.record(stat.st_ino, change);
        Ok(())
    }

    /// Records the descriptor of the latest write to a file.
    pub(super) fn record_writer(&mut self, inode: u64, writer: Descriptor) {
        let number = self.inode(inode).number;
        if let Some(file) = self.unsynced.get_mut(&number) {
            file.record_writer(writer);
        }
    }

    /// Sets the length of a file.
    pub(super) fn resize(&mut self, file: &File, stat: &libc::stat, size: u64) -> io::Result<()> {
        let change = self.track(&proc_fd_path(file), stat.st_ino, |file, now| file.prepare_resize(now, size));
        file.set_len(size)?;
        self.trace_file("resize", file);
        if size <= stat.st_size.cast_unsigned() {
            self.inode(stat.st_ino).reserved = 0;
        }
        self.record(stat.st_ino, change);
        Ok(())
    }

    /// Prepares for an `open` with `O_TRUNC` that the kernel is about to attempt.
    pub(super) fn expect_truncation(&mut self, path: &Path, stat: &libc::stat) {
        if stat.st_size == 0 || self.is_write_through {
            return self.mark_modified(stat.st_ino);
        }
        let change = self.track(path, stat.st_ino, |file, now| file.prepare_resize(now, 0));
        self.expected_truncation = change.map(|change| (stat.st_ino, change));
    }

    /// Records that a file is about to get a shared writable mapping.
    pub(super) fn record_mapping(&mut self, file: &File, inode: u64) {
        self.track(&proc_fd_path(file), inode, |file, _| file.track_mapping());
    }

    fn record(&mut self, inode: u64, change: Option<Change>) {
        self.mark_modified(inode);
        if let Some(change) = change {
            self.with_unsynced(inode, |file, now| file.record(now, change));
        }
    }

    /// Like [`with_unsynced`](Self::with_unsynced), but first starts to track the file unless the disk is write-through.
    fn track<T>(
        &mut self,
        path: &Path,
        inode: u64,
        action: impl FnOnce(&mut UnsyncedFile, Timestamp) -> io::Result<T>,
    ) -> Option<T> {
        let number = self.inode(inode).number;
        if !self.is_write_through
            && let Entry::Vacant(entry) = self.unsynced.entry(number)
        {
            match force_open(path, false).and_then(UnsyncedFile::new) {
                Ok(file) => _ = entry.insert(file),
                Err(error) => _ = self.tracking_error.get_or_insert(error),
            }
        }
        self.with_unsynced(inode, action)
    }

    /// Applies `action` to the unsynced changes of a real inode. Returns `None` if it is not tracked or the action fails.
    fn with_unsynced<T>(
        &mut self,
        inode: u64,
        action: impl FnOnce(&mut UnsyncedFile, Timestamp) -> io::Result<T>,
    ) -> Option<T> {
        let (number, now) = (self.inode(inode).number, self.next_timestamp());
        let result = action(self.unsynced.get_mut(&number)?, now);
        result.map_err(|error| self.tracking_error.get_or_insert(error)).ok()
    }

    fn record_all_mapped_writes(&mut self) {
        let now = self.next_timestamp();
        if let Err(error) =
            self.unsynced.values_mut().try_for_each(|file| file.record_mapped_writes(now, &WHOLE_FILE))
        {
            self.tracking_error.get_or_insert(error);
        }
    }

    /// Prepares for a change to a directory that the kernel is about to attempt.
    pub(super) fn expect(&mut self, change: EntryChange) {
        let timestamp = self.next_timestamp();
        self.trace_entry(&change);
        self.log.expect(change, timestamp);
    }

    /// Records the outcome of the last [expected](Self::expect) change. Call this when no thread is running.
    pub(super) fn confirm(&mut self) {
        if let Some((inode, change)) = self.expected_truncation.take()
            && self.with_unsynced(inode, |file, _| file.is_empty()) == Some(true)
        {
            self.inode(inode).reserved = 0;
            self.record(inode, Some(change));
        }
        let Some(record) = self.log.confirm() else { return };
        let (inodes, directories) = (record.inodes.clone(), record.change.paths().count());
        let is_new =
            |path: &Path| fs::symlink_metadata(path).is_ok_and(|new| new.is_dir() || new.nlink() == 1);
        // The file system may reuse the inode of a deleted file.
        if let (EntryChange::Create(path), Some(file)) = (&record.change, inodes.last())
            && is_new(path)
        {
            self.inodes.remove(file);
        }
        for (index, inode) in inodes.into_iter().enumerate() {
            self.inode(inode).times[2] = self.file_time();
            if index < directories {
                self.mark_modified(inode);
            }
        }
        if self.is_write_through || self.expects_commit {
            self.log.commit(|_| true);
        }
    }

    pub(super) fn start_sync(&mut self, scope: SyncScope) -> StartedSync {
        match &scope {
            SyncScope::Everything => self.record_all_mapped_writes(),
            SyncScope::Ranges(ranges) => {
                for (inode, range) in ranges {
                    self.with_unsynced(*inode, |file, now| file.record_mapped_writes(now, range));
                }
            }
        }
        StartedSync { scope, start: self.next_timestamp() }
    }

    /// Completes a sync by making its changes durable, unless the disk ignores syncs.
    pub(super) fn finish_sync(&mut self, StartedSync { scope, start }: &StartedSync) {
        let is_due = |timestamp: Timestamp| timestamp.sequence < start.sequence;
        match scope {
            _ if self.faults.ignores_syncs => {}
            SyncScope::Everything => self.commit(is_due),
            SyncScope::Ranges(ranges) => {
                for (inode, range) in ranges {
                    self.log.sync(*inode, *start);
                    let last_resize = self.with_unsynced(*inode, |file, _| Ok(file.commit(range, is_due)));
                    self.log.commit(|timestamp| Some(timestamp.sequence) < last_resize);
                }
            }
        }
    }

    /// Ends a sync that has failed. Its data stays in the cache but is never written, as on ext4, XFS and Btrfs (Rebello et
    /// al. 2020).
    ///
    /// Linux reports the error to every open file. Only `caller` gets it here, so pages that others have written stay dirty.
    pub(super) fn fail_sync(&mut self, StartedSync { scope, start }: &StartedSync, caller: Descriptor) {
        // `syncfs` is rarely the only sync of a file, so its pages stay dirty.
        let SyncScope::Ranges(ranges) = scope else { return };
        let is_due = |timestamp: Timestamp| timestamp.sequence < start.sequence;
        for (inode, range) in ranges {
            let last_resize = self.with_unsynced(*inode, |file, _| {
                if file.has_only_writer(caller) { file.abandon(range, is_due) } else { Ok(0) }
            });
            self.log.commit(|timestamp| Some(timestamp.sequence) < last_resize);
        }
    }

    /// Returns whether a file has been written in the last `nanoseconds`, and that change is not durable.
    pub(super) fn has_unsynced_change_within(&self, nanoseconds: u64) -> bool {
        let mut changes = self.unsynced.values().filter_map(UnsyncedFile::last_change);
        changes.any(|timestamp| timestamp.time + nanoseconds >= self.now.monotonic)
    }

    /// Leaves changes unsynced however old they are, until the next power loss.
    pub(super) fn suspend_write_back(&mut self) {
        self.next_writeback = u64::MAX;
    }

    /// Makes old changes durable, as the kernel does in the background.
    pub(super) fn write_back(&mut self) {
        self.confirm();
        let now = self.now.monotonic;
        if now < self.next_writeback {
            return;
        }
        self.next_writeback = now + WRITEBACK_INTERVAL_NS;
        if now >= self.next_mapping_scan {
            self.next_mapping_scan = now + MAPPING_SCAN_INTERVAL_NS;
            self.record_all_mapped_writes();
        }
        self.commit(|timestamp| timestamp.time + WRITEBACK_AGE_NS <= now);
    }

    fn commit(&mut self, is_durable: impl Fn(Timestamp) -> bool) {
        self.log.commit(&is_durable);
        self.unsynced.retain(|_, file| {
            file.commit(&WHOLE_FILE, &is_durable);
            !file.is_clean()
        });
    }

    /// Undoes the unsynced changes that do not survive. No program may be running.
    pub(super) fn lose_power(&mut self, mode: PowerLossMode, seed: u64) -> io::Result<()> {
        self.confirm();
        self.record_all_mapped_writes();
        if let Some(error) = self.tracking_error.take() {
            return Err(error);
        }
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        (self.next_writeback, self.next_mapping_scan) = (0, 0);
        for file in std::mem::take(&mut self.unsynced).into_values() {
            let keeps_length =
                self.has_writeback_journal && mode != PowerLossMode::LoseAll && random.next_u32() % 2 == 0;
            let (last_resize, lost) = file.lose_power(mode, keeps_length, &self.root, &mut random)?;
            self.lost_changes.extend(lost);
            self.log.commit(|timestamp| timestamp.sequence < last_resize);
        }
        let mut unlocked = unlock_directories(&self.root)?;
        let kept = mode.sample_prefix(self.log.len(), &mut random);
        self.lost_changes.extend(self.log.changes().skip(kept).map(|change| change.to_lost(&self.root)));
        for (directory, permissions) in self.log.roll_back(kept)? {
            self.inodes.remove(&directory.metadata()?.ino());
            unlocked.push((directory, permissions));
        }
        relock_directories(unlocked)
    }

    /// Deletes every file. No program may be running.
    pub(super) fn erase(&mut self) -> io::Result<()> {
        self.confirm();
        self.log.commit(|_| true);
        (self.unsynced, self.inodes) = (BTreeMap::new(), BTreeMap::new());
        remove_tree(&self.root)?;
        super::create_private_directory(&self.root)
    }
}
