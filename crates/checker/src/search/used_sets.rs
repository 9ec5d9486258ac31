//! Multisets of the pending operations that a configuration has used, counted by [class](crate::machine).
//!
//! ```text
//! pending: w(1) w(1) w(2)     used: {}, {w(1)}, {w(1), w(1)}, {w(2)}, ...
//! ```
//!
//! These counts are the only part of a configuration that grows with the number of pending operations. They
//! are interned, so a configuration stores a single ID.
//!
//! *Dominance*: if two configurations differ only in these counts, one that has used no more of any class
//! *dominates* the other, because it has at least the same operations available. The search drops the
//! dominated one.

use crate::memory::Memory;
use crate::table::{IndexTable, PairMap, mix};

/// An interner for multisets of pending classes. ID 0 is the empty set.
#[derive(Debug)]
pub(super) struct UsedSets {
    /// The (class, count) pairs of all sets, concatenated. Each set is sorted by class.
    entries: Vec<(u32, u32)>,
    /// The end of each set in `entries`.
    ends: Vec<usize>,
    /// The number of operations in each set.
    totals: Vec<u32>,
    table: IndexTable,
    /// The cached results of [`with`](Self::with), by set and class.
    successors: PairMap,
}

impl UsedSets {
    pub(super) fn new() -> Self {
        let mut sets = Self {
            entries: Vec::new(),
            ends: Vec::new(),
            totals: Vec::new(),
            table: IndexTable::default(),
            successors: PairMap::default(),
        };
        let empty = sets.intern(&[]);
        assert_eq!(empty, 0, "the empty set has ID 0");
        sets
    }

    fn entries_of(&self, set: u32) -> &[(u32, u32)] {
        let set = set as usize;
        let start = if set == 0 { 0 } else { self.ends[set - 1] };
        &self.entries[start..self.ends[set]]
    }

    fn intern(&mut self, wanted: &[(u32, u32)]) -> u32 {
        let hash = wanted
            .iter()
            .fold(0, |hash, &(class, count)| mix(hash, (u64::from(class) << 32) | u64::from(count)));
        let next = u32::try_from(self.ends.len()).expect("fewer than 2^32 sets");
        let (entries, ends) = (&self.entries, &self.ends);
        let (set, existed) = self.table.find_or_insert(hash, next, |set| {
            let set = set as usize;
            let start = if set == 0 { 0 } else { ends[set - 1] };
            entries[start..ends[set]] == *wanted
        });
        if !existed {
            self.entries.extend_from_slice(wanted);
            self.ends.push(self.entries.len());
            self.totals.push(wanted.iter().map(|&(_, count)| count).sum());
        }
        set
    }

    /// Returns the number of operations of `class` in the set.
    #[inline]
    pub(super) fn count(&self, set: u32, class: u32) -> u32 {
        let entries = self.entries_of(set);
        entries.binary_search_by_key(&class, |&(class, _)| class).map_or(0, |position| entries[position].1)
    }

    /// Returns the number of operations in the set.
    #[inline]
    pub(super) fn total(&self, set: u32) -> u32 {
        self.totals[set as usize]
    }

    /// Returns the set with one more operation of `class`, or `set` itself if the memory limit is reached.
    pub(super) fn with(&mut self, set: u32, class: u32, memory: &Memory) -> u32 {
        if let Some(successor) = self.successors.get(set, class) {
            return successor;
        }
        let mut entries = self.entries_of(set).to_vec();
        let reserved = memory.reserve(&mut self.entries, entries.len() + 1)
            && memory.reserve(&mut self.ends, 1)
            && memory.reserve(&mut self.totals, 1)
            && self.table.reserve_one(memory)
            && self.successors.reserve_one(memory);
        if !reserved {
            return set;
        }
        match entries.binary_search_by_key(&class, |&(class, _)| class) {
            Ok(position) => entries[position].1 += 1,
            Err(position) => entries.insert(position, (class, 1)),
        }
        let successor = self.intern(&entries);
        self.successors.insert(set, class, successor);
        successor
    }

    /// Returns whether `first` is a sub-multiset of `second`.
    pub(super) fn is_subset(&self, first: u32, second: u32) -> bool {
        if first == second || first == 0 {
            return true;
        }
        if self.total(first) > self.total(second) {
            return false;
        }
        let mut rest = self.entries_of(second);
        self.entries_of(first).iter().all(|&(class, count)| {
            let position = rest.iter().position(|other| other.0 >= class).unwrap_or(rest.len());
            rest = &rest[position..];
            rest.first().is_some_and(|other| other.0 == class && other.1 >= count)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subset_compares_counts_per_class() {
        let (mut sets, memory) = (UsedSets::new(), Memory::new(usize::MAX));
        let mut multiset =
            |classes: &[u32]| classes.iter().fold(0, |set, &class| sets.with(set, class, &memory));
        let (a, ab, ba, aab, b, c) = (
            multiset(&[1]),
            multiset(&[1, 2]),
            multiset(&[2, 1]),
            multiset(&[1, 2, 1]),
            multiset(&[2]),
            multiset(&[3]),
        );
        assert_eq!(ab, ba);
        for (first, second, expected) in [
            (0, a, true),
            (a, ab, true),
            (b, ab, true),
            (ab, aab, true),
            (aab, ab, false),
            (c, aab, false),
            (a, b, false),
        ] {
            assert_eq!(sets.is_subset(first, second), expected, "{first} {second}");
        }
        assert_eq!((sets.count(aab, 1), sets.count(aab, 3), sets.total(aab)), (2, 0, 3));
    }
}
