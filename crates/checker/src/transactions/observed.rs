//! A history reduced to the terms in which isolation levels are defined: the versions of each key, and the
//! version that each read returned.
//!
//! A *version* is the final state in which a committed transaction leaves a key. Reads of a list also reveal
//! the order of its versions. The version order of a register is unknown.

use std::ops::Range;

use super::groups::Groups;
use super::index::{Key, NONE, Status, Transaction};
use crate::table::to_u32;

/// The version of a key before the first write.
pub(super) const INITIAL: u32 = u32::MAX;

#[derive(Clone, Copy, Debug)]
pub(super) struct Version {
    pub(super) transaction: u32,
    pub(super) key: u32,
    /// The index in the key's [`Observed::list_orders`] entry, or `NONE` if no read reveals it.
    pub(super) position: u32,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Read {
    pub(super) transaction: u32,
    pub(super) key: u32,
    pub(super) step: u32,
    /// An index into [`Observed::versions`], or [`INITIAL`].
    pub(super) version: u32,
}

/// A history in which every external read has exactly one source. A read is *external* if it observes the
/// writes of other transactions or the initial value, rather than its own transaction's write.
///
/// Transactions that did not take effect are present, but have neither versions nor reads.
#[derive(Clone, Debug)]
pub(super) struct Observed<'h> {
    pub(super) transactions: Vec<Transaction>,
    pub(super) keys: Vec<Key<'h>>,
    /// All versions, sorted by transaction and then by key.
    pub(super) versions: Vec<Version>,
    /// The external reads, sorted by transaction and then by step.
    pub(super) reads: Vec<Read>,
    /// For each list, the versions in its longest read, in order. All its other versions follow these. Empty
    /// for a register.
    pub(super) list_orders: Vec<Vec<u32>>,
    version_offsets: Vec<u32>,
    read_offsets: Vec<u32>,
}

impl<'h> Observed<'h> {
    pub(super) fn new(
        transactions: Vec<Transaction>,
        keys: Vec<Key<'h>>,
        mut versions: Vec<Version>,
        reads: Vec<Read>,
        list_orders: Vec<Vec<u32>>,
    ) -> Self {
        for (&version, position) in list_orders.iter().flat_map(|order| order.iter().zip(0..)) {
            versions[version as usize].position = position;
        }
        let version_offsets = offsets(transactions.len(), versions.iter().map(|version| version.transaction));
        let read_offsets = offsets(transactions.len(), reads.iter().map(|read| read.transaction));
        Self { transactions, keys, versions, reads, list_orders, version_offsets, read_offsets }
    }

    /// Returns the number of transactions.
    pub(super) fn len(&self) -> u32 {
        to_u32(self.transactions.len())
    }

    /// Returns the total number of transactions, reads and versions, as an estimate of the work that a check
    /// needs.
    pub(super) fn size(&self) -> usize {
        self.transactions.len() + self.reads.len() + self.versions.len()
    }

    #[inline]
    pub(super) fn version(&self, version: u32) -> Version {
        self.versions[version as usize]
    }

    #[inline]
    pub(super) fn versions_of(&self, transaction: u32) -> Range<u32> {
        self.version_offsets[transaction as usize]..self.version_offsets[transaction as usize + 1]
    }

    #[inline]
    pub(super) fn reads_of(&self, transaction: u32) -> &[Read] {
        let transaction = transaction as usize;
        &self.reads[self.read_offsets[transaction] as usize..self.read_offsets[transaction + 1] as usize]
    }

    /// Returns the version of `key` that a transaction wrote, if any.
    #[inline]
    pub(super) fn version_of(&self, transaction: u32, key: u32) -> Option<u32> {
        let Range { start, end } = self.versions_of(transaction);
        let offset =
            self.versions[start as usize..end as usize].binary_search_by_key(&key, |version| version.key);
        offset.ok().map(|offset| start + to_u32(offset))
    }

    /// Returns the transaction that wrote a version, or `None` for the initial version.
    #[inline]
    pub(super) fn writer(&self, version: u32) -> Option<u32> {
        (version != INITIAL).then(|| self.version(version).transaction)
    }

    #[inline]
    pub(super) fn is_list(&self, key: u32) -> bool {
        self.keys[key as usize].is_list
    }

    /// Returns whether a transaction is known to have committed, or wrote something that was read.
    pub(super) fn took_effect(&self, transaction: u32) -> bool {
        self.is_acknowledged(transaction) || !self.versions_of(transaction).is_empty()
    }

    /// Returns whether the client learned of the commit. Only such transactions precede others in session or
    /// real-time order.
    #[inline]
    pub(super) fn is_acknowledged(&self, transaction: u32) -> bool {
        self.transactions[transaction as usize].status == Status::Committed
    }

    /// Returns the versions whose writes a read observed: one for a register, a prefix of the version order
    /// for a list, and none if it read the initial value.
    #[inline]
    pub(super) fn visible<'a>(&'a self, read: &'a Read) -> &'a [u32] {
        match read.version {
            INITIAL => &[],
            version => match self.version(version).position {
                NONE => std::slice::from_ref(&read.version),
                position => &self.list_orders[read.key as usize][..=position as usize],
            },
        }
    }

    /// Returns, for each key, the versions whose position in the version order no read reveals.
    pub(super) fn unordered_versions(&self) -> Groups<u32> {
        let unordered = self.versions.iter().zip(0..).filter(|(version, _)| version.position == NONE);
        Groups::new(self.keys.len(), unordered.map(|(version, number)| (version.key, number)))
    }

    /// Returns the subhistory of `members`, which must be sorted and distinct.
    ///
    /// Register reads of versions that non-members wrote are dropped, and the elements that non-members
    /// appended are removed from lists. Removing the same transactions from a valid execution leaves a valid
    /// execution at every level, so a subhistory that violates a level proves that the entire history does.
    pub(super) fn restrict(&self, members: &[u32]) -> Self {
        let reads = || members.iter().flat_map(|&member| self.reads_of(member));
        let versions = |member| self.versions_of(member).map(|version| (version, self.version(version)));
        let written_keys =
            members.iter().flat_map(|&member| versions(member)).map(|(_, version)| version.key);
        let keys = sorted_unique(written_keys);
        let key_index = |key: u32| keys.binary_search(&key).ok();

        let mut revealed_lengths = vec![0; keys.len()];
        for read in reads().filter(|read| self.is_list(read.key)) {
            if let Some(key) = key_index(read.key) {
                revealed_lengths[key] = revealed_lengths[key].max(self.visible(read).len());
            }
        }
        let is_revealed = |version: Version| {
            key_index(version.key).is_some_and(|key| (version.position as usize) < revealed_lengths[key])
        };
        let read_versions = sorted_unique(reads().map(|read| read.version));
        let is_read =
            |(number, version)| is_revealed(version) || read_versions.binary_search(&number).is_ok();

        let (mut retained, mut new_versions) = (Vec::new(), Vec::new());
        let mut list_orders = vec![Vec::new(); keys.len()];
        for (&member, transaction) in members.iter().zip(0..) {
            if !self.is_acknowledged(member) && !versions(member).any(is_read) {
                continue;
            }
            for (number, version) in versions(member) {
                let key = key_index(version.key).expect("a member wrote the key");
                if is_revealed(version) {
                    list_orders[key].push(to_u32(retained.len()));
                }
                retained.push(number);
                new_versions.push(Version { transaction, key: to_u32(key), position: NONE });
            }
        }
        let old_position = |version: &u32| self.version(retained[*version as usize]).position as usize;
        for order in &mut list_orders {
            anachron_sorted::by_cached_key(order, old_position);
        }

        let mut new_reads = Vec::new();
        for (&member, transaction) in members.iter().zip(0..) {
            for read in self.reads_of(member) {
                let Some(key) = key_index(read.key) else { continue };
                let version = if self.is_list(read.key) {
                    let (order, visible) = (&list_orders[key], self.visible(read).len());
                    let length = order.partition_point(|version| old_position(version) < visible);
                    match order[..length].last() {
                        // Without the removed elements, the list ends with the reader's own append, so the
                        // read is no longer external.
                        Some(&last) if new_versions[last as usize].transaction == transaction => continue,
                        last => last.copied().unwrap_or(INITIAL),
                    }
                } else if read.version == INITIAL {
                    INITIAL
                } else if let Ok(version) = retained.binary_search(&read.version) {
                    to_u32(version)
                } else {
                    continue;
                };
                new_reads.push(Read { transaction, key: to_u32(key), step: read.step, version });
            }
        }
        let transactions = members.iter().map(|&member| self.transactions[member as usize]).collect();
        let keys = keys.iter().map(|&key| self.keys[key as usize]).collect();
        Self::new(transactions, keys, new_versions, new_reads, list_orders)
    }
}

/// Collects numbers in ascending order, without duplicates.
pub(super) fn sorted_unique(numbers: impl IntoIterator<Item = u32>) -> Vec<u32> {
    let mut numbers: Vec<u32> = numbers.into_iter().collect();
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}

/// Returns where the items of each transaction start, followed by the total.
fn offsets(transactions: usize, owners: impl Iterator<Item = u32>) -> Vec<u32> {
    let mut offsets = vec![0; transactions + 1];
    owners.for_each(|owner| offsets[owner as usize + 1] += 1);
    for transaction in 0..transactions {
        offsets[transaction + 1] += offsets[transaction];
    }
    offsets
}
