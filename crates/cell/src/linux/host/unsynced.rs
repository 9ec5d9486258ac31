//! The changes to one file that are not durable yet.
//!
//! The real file always has the latest contents. Each change records what it replaces, so that a power loss can undo all of
//! them and then redo those that survive.

use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng as _;

use super::disk::{PowerLossMode, Timestamp};

/// The unit that a disk writes atomically.
const SECTOR: u64 = 512;

/// The unit that the kernel writes back, in any order.
const PAGE: u64 = 4_096;

/// A write or a change of length.
struct Change {
    timestamp: Timestamp,
    offset: u64,
    /// The number of bytes written, or `None` if the file was resized to `offset`.
    length: Option<u64>,
    /// The bytes that the change overwrote or truncated, starting at `offset`.
    old_bytes: Vec<u8>,
    old_size: u64,
}

impl Change {
    /// Returns the sequence number if this changes the file's length, and otherwise 0.
    fn resize_sequence(&self) -> u64 {
        let resizes = self.length.is_none_or(|length| self.offset.saturating_add(length) > self.old_size);
        if resizes { self.timestamp.sequence } else { 0 }
    }
}

/// A file with changes that a power loss may undo.
pub(super) struct UnsyncedFile {
    file: File,
    changes: VecDeque<Change>,
    /// The file's contents when it was last checked for writes through a mapping, and the time of that check. `None` unless
    /// the file has had a shared writable mapping.
    snapshot: Option<(Vec<u8>, u64)>,
    /// The ranges that system calls have changed since the snapshot was taken.
    written: Vec<Range<u64>>,
}

impl UnsyncedFile {
    pub(super) fn new(file: File) -> Self {
        Self { file, changes: VecDeque::new(), snapshot: None, written: Vec::new() }
    }

    /// Returns whether the file has no unsynced changes and has not been mapped, so that it does not need tracking.
    pub(super) fn is_clean(&self) -> bool {
        self.changes.is_empty() && self.snapshot.is_none()
    }

    /// Records a change that is about to happen to a file of `old_size` bytes. See [`Change`] for the arguments.
    pub(super) fn record(
        &mut self,
        timestamp: Timestamp,
        offset: u64,
        length: Option<u64>,
        old_size: u64,
    ) -> io::Result<()> {
        let end = length.map_or(old_size, |length| offset.saturating_add(length).min(old_size));
        let old_bytes = self.read(offset, end.saturating_sub(offset))?;
        self.changes.push_back(Change { timestamp, offset, length, old_bytes, old_size });
        if self.snapshot.is_some() {
            self.written.push(offset..length.map_or(old_size, |length| offset.saturating_add(length)));
        }
        Ok(())
    }

    /// Starts to look for writes through a mapping, which are not system calls.
    pub(super) fn track_mapping(&mut self, now: u64) -> io::Result<()> {
        if self.snapshot.is_none() {
            self.snapshot = Some((self.read(0, self.file.metadata()?.len())?, now));
        }
        Ok(())
    }

    /// Returns the time since which writes through a mapping have not been recorded.
    pub(super) fn unrecorded_since(&self) -> Option<u64> {
        self.snapshot.as_ref().map(|(_, time)| *time)
    }

    /// Records a write for each page that differs from the snapshot.
    pub(super) fn record_mapped_writes(&mut self, timestamp: Timestamp) -> io::Result<()> {
        let Some((mut old, _)) = self.snapshot.take() else { return Ok(()) };
        let old_size = self.file.metadata()?.len();
        let new = self.read(0, old_size)?;
        old.resize(new.len(), 0);
        for Range { start, end } in self.written.drain(..) {
            let range = start.min(end).min(old_size) as usize..end.min(old_size) as usize;
            old[range.clone()].copy_from_slice(&new[range]);
        }
        let pages = old.chunks(PAGE as usize).zip(new.chunks(PAGE as usize));
        for ((old, _), offset) in pages.zip((0..).step_by(PAGE as usize)).filter(|((old, new), _)| old != new)
        {
            let length = Some(old.len() as u64);
            self.changes.push_back(Change { timestamp, offset, length, old_bytes: old.to_vec(), old_size });
        }
        self.snapshot = Some((new, timestamp.time));
        Ok(())
    }

    /// Makes the oldest changes durable, as long as they satisfy `is_durable`. Returns the sequence number of the last of them
    /// that changes the length, or 0.
    pub(super) fn commit(&mut self, is_durable: impl Fn(Timestamp) -> bool) -> u64 {
        let committed =
            std::iter::from_fn(|| self.changes.pop_front_if(|change| is_durable(change.timestamp)));
        committed.map(|change| change.resize_sequence()).max().unwrap_or(0)
    }

    /// Undoes the changes that do not survive a power loss. Returns the sequence number of the last surviving change of
    /// length, or 0.
    pub(super) fn lose_power(mut self, mode: PowerLossMode, random: &mut ChaCha8Rng) -> io::Result<u64> {
        let mut last_resize = 0;
        let kept = mode.sample_prefix(self.changes.len(), random);
        let mut undone = Vec::new();
        while let Some(change) = self.changes.pop_back() {
            let size = self.file.metadata()?.len();
            let length = change.length.unwrap_or(0).min(size.saturating_sub(change.offset));
            let new_bytes = self.read(change.offset, length)?;
            self.file.set_len(change.old_size)?;
            self.file.write_all_at(&change.old_bytes, change.offset)?;
            undone.push((change, new_bytes));
        }
        // A file system extends a file only after it has written the new pages, so only writes to existing pages can be lost
        // out of order.
        let (durable_pages, salt) = (self.file.metadata()?.len() / PAGE, random.next_u64() | 1);
        let is_lost = |page: u64| {
            mode == PowerLossMode::AnyPages
                && page < durable_pages
                && (page + 1).wrapping_mul(salt) >> 63 == 1
        };
        for (index, (change, bytes)) in undone.iter().rev().enumerate().take(kept + 1) {
            let mut end = change.offset + bytes.len() as u64;
            if index == kept {
                let is_torn = mode == PowerLossMode::Torn && !bytes.is_empty();
                end = if is_torn {
                    (change.offset + random.next_u64() % bytes.len() as u64) / SECTOR * SECTOR
                } else {
                    0
                };
            } else if change.length.is_none() {
                self.file.set_len(change.offset)?;
            }
            if index < kept || end > change.offset.max(change.old_size) {
                last_resize = last_resize.max(change.resize_sequence());
            }
            let mut offset = change.offset;
            while offset < end {
                let next = (offset + 1).next_multiple_of(PAGE).min(end);
                if !is_lost(offset / PAGE) {
                    let range = (offset - change.offset) as usize..(next - change.offset) as usize;
                    self.file.write_all_at(&bytes[range], offset)?;
                }
                offset = next;
            }
        }
        Ok(last_resize)
    }

    fn read(&self, offset: u64, length: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length as usize];
        self.file.read_exact_at(&mut bytes, offset)?;
        Ok(bytes)
    }
}
