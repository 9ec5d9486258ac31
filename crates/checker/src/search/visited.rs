//! The set of configurations that a search has visited.
//!
//! ```text
//! same linearized operations and state:   used {} dominates used {w(1)}, so the latter is not explored
//! ```
//!
//! Each key is a slice of words and maps to the multisets of used pending operations that were visited with
//! it. If two configurations differ only in this multiset, the one with a subset *dominates*, because it can
//! make every move that the other can. A configuration is explored only if no entry under its key dominates
//! it. Entries that become dominated later stay in the list, which is harmless.

use super::used_sets::UsedSets;
use crate::memory::{Memory, bytes};
use crate::table::{IndexTable, hash_words};

const NONE: u32 = u32::MAX;

/// A set of configurations with dominance checks.
#[derive(Debug)]
pub(super) struct Visited {
    width: usize,
    keys: Vec<u64>,
    /// For each key, the head of its linked list in `nodes`.
    heads: Vec<u32>,
    /// Linked-list nodes, as (set ID, next node) pairs.
    nodes: Vec<(u32, u32)>,
    table: IndexTable,
}

impl Visited {
    /// Creates an empty set for keys of `width` words.
    pub(super) fn new(width: usize) -> Self {
        Self { width, keys: Vec::new(), heads: Vec::new(), nodes: Vec::new(), table: IndexTable::default() }
    }

    fn key_matches(keys: &[u64], width: usize, index: u32, key: &[u64]) -> bool {
        let start = index as usize * width;
        keys[start..start + width] == *key
    }

    fn is_dominated(&self, index: u32, used: u32, sets: &UsedSets, dominance: bool) -> bool {
        let mut node = self.heads[index as usize];
        while node != NONE {
            let (set, next) = self.nodes[node as usize];
            if set == used || (dominance && sets.is_subset(set, used)) {
                return true;
            }
            node = next;
        }
        false
    }

    /// Returns whether this configuration has been visited. If `dominance` is set, a configuration that
    /// dominates it also counts.
    pub(super) fn contains(&self, key: &[u64], used: u32, sets: &UsedSets, dominance: bool) -> bool {
        self.table
            .find(hash_words(key), |index| Self::key_matches(&self.keys, self.width, index, key))
            .is_some_and(|index| self.is_dominated(index, used, sets, dominance))
    }

    /// Inserts a configuration. Returns `false` if the set already [contains](Self::contains) it, or if the
    /// memory limit is reached.
    pub(super) fn insert(
        &mut self,
        key: &[u64],
        used: u32,
        sets: &UsedSets,
        dominance: bool,
        memory: &Memory,
    ) -> bool {
        let reserved = memory.reserve(&mut self.keys, self.width)
            && memory.reserve(&mut self.heads, 1)
            && memory.reserve(&mut self.nodes, 1)
            && self.table.reserve_one(memory);
        if !reserved {
            return false;
        }
        let next = u32::try_from(self.heads.len()).expect("fewer than 2^32 configurations");
        let (keys, width) = (&self.keys, self.width);
        let (index, existed) = self
            .table
            .find_or_insert(hash_words(key), next, |index| Self::key_matches(keys, width, index, key));
        if !existed {
            self.keys.extend_from_slice(key);
            self.heads.push(NONE);
        } else if self.is_dominated(index, used, sets, dominance) {
            return false;
        }
        let head = &mut self.heads[index as usize];
        self.nodes.push((used, *head));
        *head = u32::try_from(self.nodes.len() - 1).expect("fewer than 2^32 configurations");
        true
    }

    pub(super) fn bytes(&self) -> usize {
        bytes(&self.keys) + bytes(&self.heads) + bytes(&self.nodes) + self.table.bytes()
    }
}
