//! A node's disk, modelled as a journal of records with a durable prefix.
//!
//! The records have a strategy-specific type and are stored with the replicas. A [`Journal`] tracks their
//! durability and decides which are lost.

use anachron_node::{Position, Random};
use anachron_vocabulary::NodeId;

use crate::UnsyncedTail;

/// Type-erased access to a node's records.
pub(crate) trait Records {
    /// Keeps only the first `len` records.
    fn truncate(&mut self, len: usize);

    /// Calls `keep` once per record, in order, and removes the records for which it returns false.
    fn retain(&mut self, keep: &mut dyn FnMut() -> bool);
}

impl<Record> Records for Vec<Record> {
    fn truncate(&mut self, len: usize) {
        self.truncate(len);
    }

    fn retain(&mut self, keep: &mut dyn FnMut() -> bool) {
        self.retain(|_| keep());
    }
}

/// A change to a node's journal, for replicas whose data is in files that must change likewise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DiskEvent {
    /// A sync is about to be reported as complete.
    Sync {
        /// False during a `lying-sync`.
        is_durable: bool,
    },
    /// Whether the node now crashes at its next write.
    CrashOnWrite(bool),
    /// The node has lost power.
    PowerLoss(UnsyncedTail),
    /// The disk has been erased.
    Wipe,
    /// Unnoticed corruption has cut the journal short.
    Truncation,
}

/// Receives each [`DiskEvent`] as it happens.
pub type DiskListener<'a> = &'a dyn Fn(NodeId, DiskEvent);

/// The durability state of one node's records.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    /// The number of records.
    count: usize,
    /// The number of records that are guaranteed to survive a crash. At most `count`.
    durable: usize,
    /// The number of records lost so far. It is added to positions so that they are never reused.
    lost: u64,
    /// Whether a partially written record follows the readable ones.
    torn_tail: bool,
    /// The indices of corrupted records, and whether a booting node detects each.
    corrupted: Vec<(usize, Corruption)>,
}

/// Whether a booting node detects a corrupted record by its checksum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Corruption {
    /// The node detects the corruption and fails to start.
    Detected,
    /// The node treats the record as missing. See [`GapPolicy`].
    Undetected,
}

/// How recovery handles a missing record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum GapPolicy {
    /// The journal ends at the gap.
    Truncate,
    /// Records after the gap are kept.
    Skip,
}

impl Journal {
    /// Returns the position after the last record.
    pub(crate) fn appended(&self) -> Position {
        Position(self.count as u64 + self.lost)
    }

    /// Returns the position after the last durable record.
    pub(crate) fn durable(&self) -> Position {
        Position(self.durable as u64 + self.lost)
    }

    /// Returns the number of records that a crash can lose.
    pub(crate) fn unsynced(&self) -> usize {
        self.count - self.durable
    }

    /// Returns the number of records that are durable or precede `position`.
    pub(crate) fn count_up_to(&self, position: Position) -> usize {
        let count =
            usize::try_from(position.0.saturating_sub(self.lost)).expect("the journal fits in memory");
        self.durable.max(count)
    }

    /// Counts a newly appended record.
    pub(crate) fn append(&mut self) {
        self.count += 1;
    }

    /// Marks all records up to `position` as durable.
    pub(crate) fn make_durable(&mut self, position: Position) {
        self.durable = self.count_up_to(position).min(self.count);
    }

    /// Handles a process kill, which leaves every record intact and makes none durable.
    pub(crate) fn kill(&mut self) {
        self.torn_tail = false;
    }

    /// Discards the records that are lost in a crash and returns their number. `tail` determines which
    /// unsynced records survive. With `wipe`, all records are lost, including durable ones.
    pub(crate) fn crash(
        &mut self,
        records: &mut dyn Records,
        tail: UnsyncedTail,
        wipe: bool,
        gap_policy: GapPolicy,
        random: &mut Random,
    ) -> u64 {
        let unsynced = self.count - self.durable;
        let kept = match tail {
            _ if wipe => 0,
            UnsyncedTail::AllButOne => {
                let failed_index = random.below(unsynced.max(1) as u64);
                return self.keep_subset(records, gap_policy, random, |_, index| index != failed_index);
            }
            UnsyncedTail::Any => {
                // Each record survives with the same probability: 0, 1/4, 1/2, 3/4 or 1.
                let survival_quarters = random.below(5);
                return self.keep_subset(records, gap_policy, random, |random, _| {
                    random.below(4) < survival_quarters
                });
            }
            UnsyncedTail::Lose => 0,
            UnsyncedTail::Keep => unsynced,
            UnsyncedTail::AllButLast => unsynced.saturating_sub(1),
            UnsyncedTail::Prefix | UnsyncedTail::Torn => usize::try_from(random.below(unsynced as u64 + 1))
                .expect("the length of the unsynced tail fits in usize"),
        };
        let kept = if wipe { 0 } else { self.durable + kept };
        let lost = self.count - kept;
        records.truncate(kept);
        self.count = kept;
        self.durable = kept;
        self.lost += lost as u64;
        self.torn_tail = tail == UnsyncedTail::Torn && lost > 0 && !wipe;
        self.corrupted.retain(|&(record, _)| record < kept);
        lost as u64
    }

    /// Keeps the unsynced records that `survives` selects, and returns the number lost. With
    /// [`GapPolicy::Truncate`], all records after the first lost one are lost too. Survivors remain unsynced.
    fn keep_subset(
        &mut self,
        records: &mut dyn Records,
        gap_policy: GapPolicy,
        random: &mut Random,
        mut survives: impl FnMut(&mut Random, u64) -> bool,
    ) -> u64 {
        let (before, synced) = (self.count, self.durable);
        let kept: Vec<bool> = (0..(before - synced) as u64).map(|index| survives(random, index)).collect();
        let is_half_written = random.below(2) == 0;
        let gap = kept.iter().position(|&kept| !kept);
        let has_survivor_after_gap = gap.is_some_and(|gap| kept[gap..].contains(&true));
        match (gap_policy, gap) {
            (_, None) => {}
            (GapPolicy::Truncate, Some(gap)) => {
                self.count = synced + gap;
                records.truncate(self.count);
            }
            (GapPolicy::Skip, Some(_)) => {
                self.count = synced + kept.iter().filter(|&&kept| kept).count();
                let mut kept = std::iter::repeat_n(true, synced).chain(kept);
                records.retain(&mut || kept.next() == Some(true));
            }
        }
        let lost = (before - self.count) as u64;
        self.lost += lost;
        self.torn_tail =
            lost > 0 && (is_half_written || (gap_policy == GapPolicy::Truncate && has_survivor_after_gap));
        lost
    }

    /// Corrupts a random durable record, if there is one.
    pub(crate) fn corrupt(&mut self, corruption: Corruption, random: &mut Random) {
        if self.durable > 0 {
            let record =
                usize::try_from(random.below(self.durable as u64)).expect("the journal fits in memory");
            self.corrupted.push((record, corruption));
        }
    }

    /// Returns whether any record is corrupted.
    pub(crate) fn is_corrupted(&self) -> bool {
        !self.corrupted.is_empty()
    }

    /// Repairs one record with the given kind of corruption, if any remains.
    pub(crate) fn repair(&mut self, corruption: Corruption) {
        if let Some(index) = self.corrupted.iter().position(|&(_, other)| other == corruption) {
            self.corrupted.remove(index);
        }
    }

    /// Reads the journal at boot. Returns false if corruption is detected.
    ///
    /// A record with undetected corruption is discarded. With [`GapPolicy::Truncate`], so are all later
    /// records.
    pub(crate) fn open(&mut self, records: &mut dyn Records, gap_policy: GapPolicy) -> bool {
        if self.corrupted.iter().any(|&(_, corruption)| corruption == Corruption::Detected) {
            return false;
        }
        let mut undetected: Vec<usize> =
            std::mem::take(&mut self.corrupted).into_iter().map(|(index, _)| index).collect();
        undetected.sort_unstable();
        undetected.dedup();
        let Some(&first) = undetected.first() else { return true };
        let before = self.count;
        match gap_policy {
            GapPolicy::Truncate => {
                self.count = first;
                records.truncate(first);
                self.durable = first;
                self.torn_tail = true;
            }
            GapPolicy::Skip => {
                let mut indices = 0..;
                records.retain(&mut || {
                    indices.next().is_some_and(|index| undetected.binary_search(&index).is_err())
                });
                self.count -= undetected.len();
                self.durable -= undetected.len();
            }
        }
        self.lost += (before - self.count) as u64;
        true
    }

    /// Returns whether a partially written record follows the readable ones.
    pub(crate) fn has_torn_tail(&self) -> bool {
        self.torn_tail
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// A journal with its records.
    #[derive(Clone, Default)]
    struct TestDisk {
        journal: Journal,
        records: Vec<u8>,
    }

    impl TestDisk {
        fn append(&mut self, record: u8) {
            self.records.push(record);
            self.journal.append();
        }

        fn crash(
            &mut self,
            tail: UnsyncedTail,
            wipe: bool,
            gap_policy: GapPolicy,
            random: &mut Random,
        ) -> u64 {
            self.journal.crash(&mut self.records, tail, wipe, gap_policy, random)
        }

        fn open(&mut self, gap_policy: GapPolicy) -> bool {
            self.journal.open(&mut self.records, gap_policy)
        }
    }

    fn five_records() -> TestDisk {
        let mut disk = TestDisk::default();
        (1..=5).for_each(|record| disk.append(record));
        disk.journal.make_durable(Position(2));
        disk
    }

    #[test]
    fn crash_keeps_synced_records_and_configured_tail() {
        let mut random = Random::new(0, 0);
        let mut crash = |tail, wipe| {
            let mut disk = five_records();
            let lost = disk.crash(tail, wipe, GapPolicy::Truncate, &mut random);
            (disk.records, lost, disk.journal.has_torn_tail())
        };
        assert_eq!(crash(UnsyncedTail::Lose, false), (vec![1, 2], 3, false));
        assert_eq!(crash(UnsyncedTail::Keep, false), (vec![1, 2, 3, 4, 5], 0, false));
        assert_eq!(crash(UnsyncedTail::AllButLast, false), (vec![1, 2, 3, 4], 1, false));
        assert_eq!(crash(UnsyncedTail::Keep, true), (vec![], 5, false));
        let mut lengths = BTreeSet::new();
        for _ in 0..100 {
            let (records, lost, torn) = crash(UnsyncedTail::Torn, false);
            assert_eq!(records.len() as u64 + lost, 5);
            assert_eq!(torn, lost > 0);
            lengths.insert(records.len());
        }
        assert_eq!(lengths.into_iter().collect::<Vec<_>>(), vec![2, 3, 4, 5]);
    }

    #[test]
    fn positions_are_never_reused() {
        // A sync requested before a crash must not cover records appended after it.
        let mut disk = five_records();
        let before = disk.journal.appended();
        disk.crash(UnsyncedTail::Lose, false, GapPolicy::Truncate, &mut Random::new(0, 0));
        assert_eq!(disk.journal.appended(), before);
        disk.append(6);
        assert!(disk.journal.appended() > before);
        disk.journal.make_durable(before);
        disk.crash(UnsyncedTail::Lose, false, GapPolicy::Truncate, &mut Random::new(0, 0));
        assert_eq!(disk.records, [1, 2]);
    }

    #[test]
    fn any_unsynced_subset_survives_but_stays_unsynced() {
        let mut random = Random::new(0, 0);
        let mut survivors = [GapPolicy::Skip, GapPolicy::Truncate].map(|gap_policy| {
            let mut survivors = BTreeSet::new();
            for _ in 0..2_000 {
                let mut disk = five_records();
                let lost = disk.crash(UnsyncedTail::Any, false, gap_policy, &mut random);
                assert_eq!((disk.records.len() as u64 + lost, disk.journal.appended()), (5, Position(5)));
                assert_eq!(disk.journal.durable, 2);
                survivors.insert(disk.records.clone());
                let lost_later = disk.clone().crash(UnsyncedTail::Lose, false, gap_policy, &mut random);
                assert_eq!(lost_later + lost, 3, "unsynced survivors can still be lost");
                disk.journal.make_durable(disk.journal.appended());
                assert_eq!(disk.crash(UnsyncedTail::Lose, false, gap_policy, &mut random), 0);
            }
            survivors
        });
        assert_eq!(survivors[0].len(), 8, "every subset of three: {survivors:?}");
        assert_eq!(survivors[1].len(), 4, "every prefix of three: {survivors:?}");
        assert!(survivors[0].remove(&vec![1, 2, 4]), "records after a gap can survive");
    }

    #[test]
    fn failed_write_leaves_one_gap() {
        let mut random = Random::new(0, 0);
        let survivors = |gap_policy, random: &mut Random| {
            let mut disk = five_records();
            disk.crash(UnsyncedTail::AllButOne, false, gap_policy, random);
            disk.records
        };
        let skipped: BTreeSet<_> = (0..50).map(|_| survivors(GapPolicy::Skip, &mut random)).collect();
        assert_eq!(skipped, BTreeSet::from([vec![1, 2, 3, 4], vec![1, 2, 3, 5], vec![1, 2, 4, 5]]));
        let truncated: BTreeSet<_> = (0..50).map(|_| survivors(GapPolicy::Truncate, &mut random)).collect();
        assert_eq!(truncated, BTreeSet::from([vec![1, 2], vec![1, 2, 3], vec![1, 2, 3, 4]]));
    }

    #[test]
    fn corruption_blocks_boot_or_loses_records() {
        let mut random = Random::new(0, 0);
        let mut detected = five_records();
        detected.journal.corrupt(Corruption::Detected, &mut random);
        assert!(!detected.open(GapPolicy::Truncate));
        detected.journal.repair(Corruption::Detected);
        assert!(detected.open(GapPolicy::Truncate));
        assert_eq!(detected.records.len(), 5, "nothing is lost");
        let mut undetected = [GapPolicy::Truncate, GapPolicy::Skip].map(|gap_policy| {
            let survivors = (0..20).map(|_| {
                let mut disk = five_records();
                disk.journal.corrupt(Corruption::Undetected, &mut random);
                assert!(disk.open(gap_policy) && disk.open(gap_policy));
                assert_eq!(disk.journal.appended(), Position(5));
                disk.records
            });
            survivors.collect::<BTreeSet<_>>()
        });
        assert_eq!(undetected[0], BTreeSet::from([vec![], vec![1]]));
        assert!(undetected[1].remove(&vec![2, 3, 4, 5]) && undetected[1].remove(&vec![1, 3, 4, 5]));
        let mut empty = TestDisk::default();
        empty.journal.corrupt(Corruption::Detected, &mut random);
        assert!(empty.open(GapPolicy::Truncate), "there is no record to corrupt");
    }
}
