//! A host's disk: a real directory, the changes to it that a power loss may undo, and reproducible metadata.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use super::directory_log::{DirectoryLog, EntryChange};
use super::unsynced::UnsyncedFile;
use crate::Clocks;

/// The age at which Linux writes a change back without a sync, by default.
const WRITEBACK_AGE_NS: u64 = 30_000_000_000;

/// The interval between checks for changes that are old enough to be written back.
const WRITEBACK_INTERVAL_NS: u64 = 1_000_000_000;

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
}

impl PowerLossMode {
    /// Returns how many of `count` changes survive.
    pub(super) fn sample_prefix(self, count: usize, random: &mut ChaCha8Rng) -> usize {
        if self == Self::LoseAll { 0 } else { (random.next_u64() % (count as u64 + 1)) as usize }
    }
}

/// The faults that affect a disk while its host is running.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct DiskFaults {
    /// Whether creating a file, or writing or allocating past the end of one, fails with `ENOSPC`.
    pub is_full: bool,
    /// Whether syncs fail with `EIO`.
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
    /// The wall clock at the last change.
    pub(super) modified: u64,
}

pub(super) struct Disk {
    root: PathBuf,
    pub(super) faults: DiskFaults,
    /// The monotonic time at which a call last failed because of `faults`.
    pub(super) last_error: Option<u64>,
    /// Whether every change is durable immediately.
    pub(super) is_write_through: bool,
    pub(super) now: Clocks,
    /// The virtual metadata of each real inode.
    inodes: BTreeMap<u64, Inode>,
    /// The files with unsynced changes, by virtual inode number.
    unsynced: BTreeMap<u64, UnsyncedFile>,
    log: DirectoryLog,
    sequence: u64,
    next_writeback: u64,
}

impl Disk {
    pub(super) fn new(root: PathBuf, backups: PathBuf) -> Self {
        Self {
            root,
            faults: DiskFaults::default(),
            last_error: None,
            is_write_through: false,
            now: Clocks { monotonic: 0, wall: 0 },
            inodes: BTreeMap::new(),
            unsynced: BTreeMap::new(),
            log: DirectoryLog::new(backups),
            sequence: 0,
            next_writeback: 0,
        }
    }

    /// Returns the real directory.
    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn next_timestamp(&mut self) -> Timestamp {
        self.sequence += 1;
        Timestamp { sequence: self.sequence, time: self.now.monotonic }
    }

    /// Returns the virtual metadata of a real inode.
    pub(super) fn inode(&mut self, real: u64) -> &mut Inode {
        self.inodes.entry(real).or_insert_with(|| {
            self.sequence += 1;
            Inode { number: self.sequence + 1, modified: self.now.wall }
        })
    }

    /// Discards the metadata of a deleted file whose real inode has been reused.
    pub(super) fn forget_inode(&mut self, real: u64) {
        self.inodes.remove(&real);
    }

    /// Returns the link count that programs see for a file, which excludes the directory log's backups.
    pub(super) fn link_count(&self, stat: &libc::stat) -> u64 {
        stat.st_nlink.saturating_sub(self.log.backups_of(stat.st_ino))
    }

    /// Records a write or resize that is about to happen to the file at the real `path`.
    ///
    /// `length` is the number of bytes written at `offset`, or `None` if the file is resized to `offset`.
    pub(super) fn record_change(&mut self, path: &Path, stat: &libc::stat, offset: u64, length: Option<u64>) {
        self.inode(stat.st_ino).modified = self.now.wall;
        let timestamp = self.next_timestamp();
        if let Some(file) = self.track(path, stat) {
            // A change that cannot be recorded is durable immediately, as it may also be on a real disk.
            let _ = file.record(timestamp, offset, length, stat.st_size.cast_unsigned());
        }
    }

    /// Records that a file is about to get a shared writable mapping.
    pub(super) fn record_mapping(&mut self, path: &Path, stat: &libc::stat) {
        let now = self.now.monotonic;
        if let Some(file) = self.track(path, stat) {
            let _ = file.track_mapping(now);
        }
    }

    /// Returns the unsynced changes of a file, and starts to track the file if necessary. Returns `None` if the disk is
    /// write-through or the file cannot be opened.
    fn track(&mut self, path: &Path, stat: &libc::stat) -> Option<&mut UnsyncedFile> {
        if self.is_write_through {
            return None;
        }
        let number = self.inode(stat.st_ino).number;
        Some(match self.unsynced.entry(number) {
            Entry::Occupied(entry) => entry.into_mut(),
            // The file is opened again, because a duplicate would share the program's locks and flags.
            Entry::Vacant(entry) => {
                entry.insert(UnsyncedFile::new(File::options().read(true).write(true).open(path).ok()?))
            }
        })
    }

    /// Prepares for a change to a directory that the kernel is about to attempt.
    pub(super) fn expect(&mut self, change: EntryChange) {
        let timestamp = self.next_timestamp();
        self.log.expect(change, timestamp);
    }

    /// Records the outcome of the last [expected](Self::expect) change. Call this when no thread is running.
    pub(super) fn confirm(&mut self) {
        let Some(record) = self.log.confirm() else { return };
        let (inodes, is_creation) = (record.inodes.clone(), matches!(record.change, EntryChange::Create(_)));
        let is_new =
            |path: &Path| fs::symlink_metadata(path).is_ok_and(|new| new.is_dir() || new.nlink() == 1);
        // The file system may reuse the inode of a deleted file.
        if let (EntryChange::Create(path), Some(file)) = (&record.change, inodes.last())
            && is_new(path)
        {
            self.inodes.remove(file);
        }
        for &inode in &inodes[..if is_creation { inodes.len() } else { inodes.len().min(1) }] {
            self.inode(inode).modified = self.now.wall;
        }
        if self.is_write_through {
            self.log.commit(|_| true);
        }
    }

    /// Starts a sync of a real inode, or of all files. Returns the argument for [`finish_sync`](Self::finish_sync).
    pub(super) fn start_sync(&mut self, inode: Option<u64>) -> Timestamp {
        let (timestamp, number) = (self.next_timestamp(), inode.map(|inode| self.inode(inode).number));
        for (_, file) in
            self.unsynced.iter_mut().filter(|(key, _)| number.is_none_or(|number| number == **key))
        {
            let _ = file.record_mapped_writes(timestamp);
        }
        self.next_timestamp()
    }

    /// Completes a sync by making the changes that preceded its start durable, unless the disk ignores syncs.
    pub(super) fn finish_sync(&mut self, inode: Option<u64>, start: Timestamp) {
        let is_durable = |timestamp: Timestamp| timestamp.sequence < start.sequence;
        match inode {
            _ if self.faults.ignores_syncs => {}
            None => self.commit(is_durable),
            Some(inode) => {
                self.log.sync(inode, start);
                let number = self.inode(inode).number;
                if let Some(file) = self.unsynced.get_mut(&number) {
                    let last_resize = file.commit(is_durable);
                    self.log.commit(|timestamp| timestamp.sequence < last_resize);
                }
            }
        }
    }

    /// Makes old changes durable, as the kernel does in the background.
    pub(super) fn write_back(&mut self) {
        let now = self.now.monotonic;
        if now < self.next_writeback {
            return;
        }
        self.next_writeback = now + WRITEBACK_INTERVAL_NS;
        let (timestamp, is_old) = (self.next_timestamp(), |time: u64| time + WRITEBACK_AGE_NS <= now);
        for file in self.unsynced.values_mut().filter(|file| file.unrecorded_since().is_some_and(is_old)) {
            let _ = file.record_mapped_writes(timestamp);
            file.commit(|_| true);
        }
        self.commit(|timestamp| is_old(timestamp.time));
    }

    fn commit(&mut self, is_durable: impl Fn(Timestamp) -> bool) {
        self.log.commit(&is_durable);
        self.unsynced.retain(|_, file| {
            file.commit(&is_durable);
            !file.is_clean()
        });
    }

    /// Undoes the unsynced changes that do not survive. No program may be running.
    pub(super) fn lose_power(&mut self, mode: PowerLossMode, seed: u64) -> io::Result<()> {
        self.confirm();
        let (mut random, timestamp) = (ChaCha8Rng::seed_from_u64(seed), self.next_timestamp());
        self.next_writeback = 0;
        for mut file in std::mem::take(&mut self.unsynced).into_values() {
            file.record_mapped_writes(timestamp)?;
            let last_resize = file.lose_power(mode, &mut random)?;
            self.log.commit(|timestamp| timestamp.sequence < last_resize);
        }
        for inode in self.log.roll_back(mode.sample_prefix(self.log.len(), &mut random))? {
            self.inodes.remove(&inode);
        }
        Ok(())
    }

    /// Deletes every file. No program may be running.
    pub(super) fn erase(&mut self) -> io::Result<()> {
        self.confirm();
        self.log.commit(|_| true);
        (self.unsynced, self.inodes) = (BTreeMap::new(), BTreeMap::new());
        fs::remove_dir_all(&self.root)?;
        super::create_private_directory(&self.root)
    }
}
