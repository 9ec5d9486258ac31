//! The changes to one file that are not durable yet.
//!
//! The real file always has the latest contents. Each change records what it replaces, so that a power loss can undo all of
//! them and then redo those that survive.
//!
//! Writes through a mapping are not system calls. They are found by comparing pages with a copy, so syncing a file that has
//! been mapped for writing reads the synced range, except for its holes. Any other sync reads nothing.

use std::cmp::Ordering;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::Path;

use anachron_sorted::SortedSet;
use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use super::disk::{PowerLossMode, Timestamp};
use super::real_files::{PAGE, force_open, proc_fd_path, read, read_data};
use crate::LostChange;

/// The unit that a disk writes atomically.
pub(super) const SECTOR: u64 = 512;

/// A range that includes every byte of any file.
pub(super) const WHOLE_FILE: Range<u64> = 0..1 << 63;

static ZERO_PAGE: [u8; PAGE as usize] = [0; PAGE as usize];

/// The real ID of a process, and one of its file descriptors.
pub(super) type Descriptor = (u32, i32);

pub(super) enum Change {
    /// `old_bytes` is shorter than `range` if the write extends the file.
    Write { range: Range<u64>, old_bytes: Vec<u8> },
    /// `removed` holds the offset and bytes of each chunk that a truncation has cut off.
    Resize { size: u64, removed: Vec<(u64, Vec<u8>)> },
}

impl Change {
    /// Returns the part of a write that lies within `bounds`.
    fn clip(&self, bounds: Range<u64>) -> Option<Self> {
        let Self::Write { range, old_bytes } = self else { return None };
        let part = range.start.max(bounds.start)..range.end.min(bounds.end);
        let index = |offset: u64| old_bytes.len().min((offset - range.start) as usize);
        (!part.is_empty()).then(|| Self::Write {
            old_bytes: old_bytes[index(part.start)..index(part.end)].to_vec(),
            range: part,
        })
    }
}

/// A file with changes that a power loss may undo.
pub(super) struct UnsyncedFile {
    /// Read-only, because a file that is open for writing cannot be executed.
    file: File,
    durable_size: u64,
    changes: VecDeque<(Timestamp, Change)>,
    /// The pages as of the recorded changes, by offset. Missing pages are zero. `None` unless the file has had a shared
    /// writable mapping.
    copy: Option<BTreeMap<u64, Vec<u8>>>,
    /// The durable contents of the pages that a failed sync has marked clean, by offset.
    abandoned: BTreeMap<u64, Vec<u8>>,
    /// The descriptors that have written since the file last had no unsynced changes.
    writers: SortedSet<Descriptor>,
}

fn whole_pages(range: &Range<u64>) -> Range<u64> {
    range.start / PAGE * PAGE..range.end.next_multiple_of(PAGE)
}

/// Removes the pages that overlap `range`.
fn forget_pages(pages: &mut BTreeMap<u64, Vec<u8>>, range: Range<u64>) {
    pages.retain(|offset, _| *offset + PAGE <= range.start || range.end <= *offset);
}

/// Returns the union of `ranges`, in order.
fn merge(mut ranges: Vec<Range<u64>>) -> Vec<Range<u64>> {
    ranges.retain(|range| !range.is_empty());
    anachron_sorted::by_key(&mut ranges, |range| range.start);
    ranges.dedup_by(|next, previous| {
        let touches = next.start <= previous.end;
        if touches {
            previous.end = previous.end.max(next.end);
        }
        touches
    });
    ranges
}

impl UnsyncedFile {
    pub(super) fn new(file: File) -> io::Result<Self> {
        let durable_size = file.metadata()?.len();
        Ok(Self {
            durable_size,
            file,
            changes: VecDeque::new(),
            copy: None,
            abandoned: BTreeMap::new(),
            writers: SortedSet::new(),
        })
    }

    pub(super) fn record_writer(&mut self, writer: Descriptor) {
        if self.changes.len() <= 1 {
            self.writers.clear();
        }
        self.writers.insert(writer);
    }

    pub(super) fn has_only_writer(&self, writer: Descriptor) -> bool {
        self.writers.iter().all(|other| *other == writer)
    }

    pub(super) fn last_change(&self) -> Option<Timestamp> {
        self.changes.back().map(|(timestamp, _)| *timestamp)
    }

    /// Returns whether the file has no unsynced changes and has not been mapped or is gone for good, so that it does not need
    /// tracking.
    pub(super) fn is_clean(&self) -> bool {
        self.changes.is_empty()
            && self.abandoned.is_empty()
            && (self.copy.is_none() || self.file.metadata().is_ok_and(|file| file.nlink() == 0))
    }

    pub(super) fn is_empty(&self) -> io::Result<bool> {
        Ok(self.file.metadata()?.len() == 0)
    }

    /// Saves what a write to a file of `size` bytes is about to replace.
    pub(super) fn prepare_write(
        &mut self,
        now: Timestamp,
        range: Range<u64>,
        size: u64,
    ) -> io::Result<Change> {
        self.record_mapped_writes(now, &range)?;
        Ok(Change::Write { old_bytes: read(&self.file, range.start..range.end.min(size))?, range })
    }

    /// Saves what a change of length is about to remove.
    pub(super) fn prepare_resize(&mut self, now: Timestamp, size: u64) -> io::Result<Change> {
        let (tail, mut removed) = (size..WHOLE_FILE.end, Vec::new());
        self.record_mapped_writes(now, &tail)?;
        read_data(&self.file, tail, |offset, bytes| removed.push((offset, bytes)))?;
        Ok(Change::Resize { size, removed })
    }

    /// Records a prepared change that has happened.
    pub(super) fn record(&mut self, now: Timestamp, change: Change) -> io::Result<()> {
        match (&change, &mut self.copy) {
            (_, None) => {}
            (Change::Write { range, .. }, _) => self.update_copy(range, None)?,
            (Change::Resize { size, .. }, Some(copy)) => {
                copy.split_off(size);
                if let Some(page) = copy.get_mut(&(size / PAGE * PAGE)) {
                    page[(size % PAGE) as usize..].fill(0);
                }
            }
        }
        self.changes.push_back((now, change));
        Ok(())
    }

    /// Starts to look for writes through a mapping.
    pub(super) fn track_mapping(&mut self) -> io::Result<()> {
        if self.copy.is_none() {
            self.copy = Some(BTreeMap::new());
            self.update_copy(&WHOLE_FILE, None)?;
        }
        Ok(())
    }

    /// Records a write for each page of `range` that has been changed through a mapping.
    pub(super) fn record_mapped_writes(&mut self, now: Timestamp, range: &Range<u64>) -> io::Result<()> {
        self.update_copy(range, Some(now))
    }

    /// Updates the copy of the pages of `range`. Given a timestamp, records each difference as a write.
    fn update_copy(&mut self, range: &Range<u64>, now: Option<Timestamp>) -> io::Result<()> {
        let Some(copy) = &mut self.copy else { return Ok(()) };
        read_data(&self.file, whole_pages(range), |start, bytes| {
            for (new, offset) in bytes.chunks(PAGE as usize).zip((start..).step_by(PAGE as usize)) {
                let old = &copy.get(&offset).map_or(&ZERO_PAGE[..], Vec::as_slice)[..new.len()];
                if old != new {
                    let range = offset..offset + new.len() as u64;
                    self.changes
                        .extend(now.map(|now| (now, Change::Write { range, old_bytes: old.to_vec() })));
                    copy.insert(offset, [new, &ZERO_PAGE[new.len()..]].concat());
                }
            }
        })
    }

    /// Makes the oldest changes durable, as long as they satisfy `is_due`: all changes of length, and the writes to the pages
    /// of `range`. Returns the sequence number of the last one that changes the durable length, or 0.
    pub(super) fn commit(&mut self, range: &Range<u64>, is_due: impl Fn(Timestamp) -> bool) -> u64 {
        let (pages, mut last_resize) = (whole_pages(range), 0);
        let mut remaining: Vec<(Timestamp, Change)> = Vec::new();
        while let Some((timestamp, change)) = self.changes.pop_front_if(|(timestamp, _)| is_due(*timestamp)) {
            match &change {
                &Change::Resize { size, .. } => {
                    forget_pages(&mut self.abandoned, size.next_multiple_of(PAGE)..WHOLE_FILE.end);
                    (self.durable_size, last_resize) = (size, timestamp.sequence);
                    remaining = remaining
                        .iter()
                        .filter_map(|(time, write)| Some((*time, write.clip(0..size)?)))
                        .collect();
                }
                Change::Write { range, .. } if range.end <= pages.start => {
                    remaining.push((timestamp, change));
                }
                Change::Write { range, .. } => {
                    // A write beyond the pages has also added them to the file.
                    if range.end.min(pages.end) > self.durable_size {
                        (self.durable_size, last_resize) = (range.end.min(pages.end), timestamp.sequence);
                    }
                    if pages.end <= range.start {
                        remaining.push((timestamp, change));
                        continue;
                    }
                    forget_pages(&mut self.abandoned, range.start.max(pages.start)..range.end.min(pages.end));
                    let parts = [change.clip(0..pages.start), change.clip(pages.end..u64::MAX)];
                    remaining.extend(parts.into_iter().flatten().map(|part| (timestamp, part)));
                }
            }
        }
        for entry in remaining.into_iter().rev() {
            self.changes.push_front(entry);
        }
        last_resize
    }

    /// Like [`commit`](Self::commit), but the pages keep their durable contents until they are written again.
    pub(super) fn abandon(
        &mut self,
        range: &Range<u64>,
        is_due: impl Fn(Timestamp) -> bool,
    ) -> io::Result<u64> {
        let mut durable = BTreeMap::new();
        for (_, change) in self.changes.iter().take_while(|(timestamp, _)| is_due(*timestamp)) {
            let Some(Change::Write { range, .. }) = change.clip(whole_pages(range)) else { continue };
            for offset in whole_pages(&range).step_by(PAGE as usize) {
                if let Entry::Vacant(entry) = durable.entry(offset) {
                    entry.insert(self.durable_page(offset)?);
                }
            }
        }
        let last_resize = self.commit(range, is_due);
        self.abandoned.extend(durable);
        Ok(last_resize)
    }

    /// Returns what the page at `offset` would hold if the unsynced changes of length became durable without the writes.
    fn durable_page(&self, offset: u64) -> io::Result<Vec<u8>> {
        let mut page = read(&self.file, offset..offset + PAGE)?;
        page.resize(PAGE as usize, 0);
        let mut end = offset + PAGE;
        for (_, change) in self.changes.iter().rev() {
            if let Change::Resize { size, .. } = change {
                end = end.min(*size).max(offset);
            } else if let Some(Change::Write { range, mut old_bytes }) = change.clip(offset..end) {
                old_bytes.resize((range.end - range.start) as usize, 0);
                page[(range.start - offset) as usize..][..old_bytes.len()].copy_from_slice(&old_bytes);
            }
        }
        if let Some(older) = self.abandoned.get(&offset) {
            let length = (end - offset) as usize;
            page[..length].copy_from_slice(&older[..length]);
        }
        Ok(page)
    }

    /// Undoes the changes that do not survive a power loss. With `keeps_length`, a file that has grown keeps its length.
    ///
    /// Returns the sequence number of the last surviving change of length, or 0, and the changes that were lost.
    pub(super) fn lose_power(
        mut self,
        mode: PowerLossMode,
        keeps_length: bool,
        root: &Path,
        random: &mut ChaCha8Rng,
    ) -> io::Result<(u64, Vec<LostChange>)> {
        if self.changes.is_empty() && self.abandoned.is_empty() {
            return Ok((0, Vec::new()));
        }
        let path = fs::read_link(proc_fd_path(&self.file))?;
        let path = path.strip_prefix(root).unwrap_or(&path);
        let file = force_open(&proc_fd_path(&self.file), true)?;
        let (kept, latest_size) = (mode.sample_prefix(self.changes.len(), random), file.metadata()?.len());
        let written = self.undo(&file)?;
        // A file system extends a file only after it has written the new pages, so only writes to existing pages can be lost
        // out of order.
        let (mut size, mut last_resize, salt) = (self.durable_size, 0, random.next_u64() | 1);
        let mut existing_pages = if mode == PowerLossMode::AnyPages { size / PAGE } else { 0 };
        let (mut lost, mut lost_bytes) = (Vec::new(), Vec::new());
        for (index, ((timestamp, change), bytes)) in self.changes.iter().zip(written).enumerate() {
            let range = match change {
                Change::Write { range, .. } => range,
                &Change::Resize { size: new, .. } if index < kept => {
                    file.set_len(new)?;
                    forget_pages(&mut self.abandoned, new.next_multiple_of(PAGE)..WHOLE_FILE.end);
                    (size, last_resize, existing_pages) =
                        (new, timestamp.sequence, existing_pages.min(new / PAGE));
                    continue;
                }
                &Change::Resize { size, .. } => {
                    lost.push(LostChange::Resize(path.to_owned(), size));
                    continue;
                }
            };
            let start = range.start;
            let end = match index.cmp(&kept) {
                Ordering::Less => range.end,
                Ordering::Equal if mode == PowerLossMode::Torn => {
                    start.max((start + random.next_u64() % bytes.len() as u64) / SECTOR * SECTOR)
                }
                _ => start,
            };
            lost_bytes.push(end..range.end);
            if end > start.max(size) {
                (size, last_resize) = (end, timestamp.sequence);
            }
            let mut offset = start;
            while offset < end {
                let (page, next) = (offset / PAGE, (offset + 1).next_multiple_of(PAGE).min(end));
                if page >= existing_pages || (page + 1).wrapping_mul(salt) >> 63 == 0 {
                    file.write_all_at(&bytes[(offset - start) as usize..(next - start) as usize], offset)?;
                    self.abandoned.remove(&(page * PAGE));
                } else {
                    lost_bytes.push(offset..next);
                }
                offset = next;
            }
        }
        for (&offset, page) in self.abandoned.range(..size) {
            let length = PAGE.min(size - offset);
            file.write_all_at(&page[..length as usize], offset)?;
            lost_bytes.push(offset..offset + length);
        }
        if keeps_length && latest_size > size {
            file.set_len(latest_size)?;
            last_resize = self.last_change().map_or(last_resize, |timestamp| timestamp.sequence);
        }
        lost.extend(merge(lost_bytes).into_iter().map(|bytes| LostChange::Write(path.to_owned(), bytes)));
        // Nothing is missed from a file that had been deleted.
        Ok((
            last_resize,
            if path.as_os_str().as_encoded_bytes().ends_with(b" (deleted)") { Vec::new() } else { lost },
        ))
    }

    /// Restores the durable contents, and returns the bytes that each change had written.
    fn undo(&self, file: &File) -> io::Result<VecDeque<Vec<u8>>> {
        let mut written = VecDeque::new();
        for (_, change) in self.changes.iter().rev() {
            match change {
                Change::Write { range, old_bytes } => {
                    let pad = |mut bytes: Vec<u8>| {
                        bytes.resize((range.end - range.start) as usize, 0);
                        bytes
                    };
                    written.push_front(pad(read(file, range.clone())?));
                    file.write_all_at(&pad(old_bytes.clone()), range.start)?;
                }
                Change::Resize { removed, .. } => {
                    written.push_front(Vec::new());
                    removed.iter().try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))?;
                }
            }
        }
        file.set_len(self.durable_size)?;
        Ok(written)
    }
}
