//! Hash tables and a bit matrix over small integers. None of them has a random seed or can be iterated.
//!
//! The tables use linear probing because `hashbrown` is slower here: it cannot prefetch a batch of slots, and it does not keep
//! pairs with the same first number in one cache line.

/// The SplitMix64 finalizer (Steele, Lea and Flood 2014).
#[inline]
pub(crate) fn mix64(word: u64) -> u64 {
    let mut word = word.wrapping_add(0x9E37_79B9_7F4A_7C15);
    word = (word ^ (word >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    word ^ (word >> 31)
}

/// Returns the slot at which probing for `hash` starts.
#[inline]
#[allow(clippy::cast_possible_truncation)] // the mask discards the truncated bits anyway
fn slot(hash: u64, mask: usize) -> usize {
    (hash >> 16) as usize & mask
}

/// A set of state hashes.
pub(crate) struct Visited {
    /// Zero marks an empty slot.
    slots: Vec<u64>,
    len: usize,
}

impl Visited {
    pub(crate) fn new() -> Self {
        Self { slots: vec![0; 1 << 12], len: 0 }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn bytes(&self) -> usize {
        self.slots.len() * size_of::<u64>()
    }

    /// Loads the slots of many hashes so that their cache misses overlap. Otherwise every insertion would
    /// stall on its own cache miss.
    pub(crate) fn prefetch(&self, hashes: impl Iterator<Item = u64>) {
        let mask = self.slots.len() - 1;
        std::hint::black_box(hashes.fold(0, |acc, hash| acc ^ self.slots[slot(hash, mask)]));
    }

    /// Inserts a hash. Returns whether it was new.
    #[inline]
    pub(crate) fn insert(&mut self, hash: u64) -> bool {
        let hash = hash.max(1);
        let mask = self.slots.len() - 1;
        let mut index = slot(hash, mask);
        loop {
            match self.slots[index] {
                0 => break,
                stored if stored == hash => return false,
                _ => index = (index + 1) & mask,
            }
        }
        self.slots[index] = hash;
        self.len += 1;
        if self.len * 8 > self.slots.len() * 5 {
            self.grow();
        }
        true
    }

    #[cold]
    fn grow(&mut self) {
        let size = self.slots.len() * 2;
        for hash in std::mem::replace(&mut self.slots, vec![0; size]) {
            if hash != 0 {
                let mut index = slot(hash, size - 1);
                while self.slots[index] != 0 {
                    index = (index + 1) & (size - 1);
                }
                self.slots[index] = hash;
            }
        }
    }
}

/// A hash map from pairs of integers to integers. The second integer of a key must not be zero.
#[derive(Default)]
pub(crate) struct PairMap {
    slots: Vec<(u64, u32)>,
    len: usize,
}

impl PairMap {
    fn key(first: u32, second: u32) -> u64 {
        debug_assert!(second != 0, "key zero marks an empty slot");
        u64::from(first) << 32 | u64::from(second)
    }

    /// Hashes a key. Keys with the same first integer map to nearby slots, because they are usually looked up
    /// in succession.
    #[inline]
    fn hash(key: u64) -> u64 {
        (key >> 32).wrapping_mul(0x9E37_79B9_7F4A_7C15).wrapping_add(key << 16)
    }

    #[inline]
    pub(crate) fn get(&self, first: u32, second: u32) -> Option<u32> {
        let key = Self::key(first, second);
        let mask = self.slots.len().checked_sub(1)?;
        let mut index = slot(Self::hash(key), mask);
        loop {
            match self.slots[index] {
                (0, _) => return None,
                (stored, value) if stored == key => return Some(value),
                _ => index = (index + 1) & mask,
            }
        }
    }

    /// Inserts a value, replacing any previous one.
    pub(crate) fn set(&mut self, first: u32, second: u32, value: u32) {
        if self.len * 2 >= self.slots.len() {
            let size = (self.slots.len() * 2).max(64);
            let old = std::mem::replace(&mut self.slots, vec![(0, 0); size]);
            old.into_iter().filter(|(key, _)| *key != 0).for_each(|(key, value)| {
                self.put(key, value);
            });
        }
        self.len += usize::from(self.put(Self::key(first, second), value));
    }

    /// Inserts without growing the table. Returns whether the key was new.
    fn put(&mut self, key: u64, value: u32) -> bool {
        let mask = self.slots.len() - 1;
        let mut index = slot(Self::hash(key), mask);
        while self.slots[index].0 != 0 && self.slots[index].0 != key {
            index = (index + 1) & mask;
        }
        let is_new = self.slots[index].0 == 0;
        self.slots[index] = (key, value);
        is_new
    }
}

/// A growable bit matrix, indexed by row (`first`) and column (`second`).
#[derive(Default)]
pub(crate) struct BitMatrix {
    words: Vec<u64>,
    /// The number of words per row.
    width: usize,
}

impl BitMatrix {
    #[inline]
    #[allow(clippy::needless_bitwise_bool)] // `&&` would branch
    pub(crate) fn contains(&self, first: u32, second: u32) -> bool {
        let word_offset = second as usize / 64;
        let word = self.words.get(first as usize * self.width + word_offset).copied().unwrap_or(0);
        (word_offset < self.width) & (word >> (second % 64) & 1 == 1)
    }

    pub(crate) fn insert(&mut self, first: u32, second: u32) {
        let (row, word_offset) = (first as usize, second as usize / 64);
        if word_offset >= self.width {
            let width = (word_offset + 1).next_power_of_two();
            let mut wider = Vec::new();
            for row in self.words.chunks(self.width.max(1)) {
                wider.extend_from_slice(row);
                wider.resize(wider.len() + width - row.len(), 0);
            }
            *self = Self { words: wider, width };
        }
        self.words.resize(self.words.len().max((row + 1) * self.width), 0);
        self.words[row * self.width + word_offset] |= 1 << (second % 64);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn hash_tables_match_btree_collections() {
        let (mut seen, mut set) = (Visited::new(), BTreeSet::new());
        let (mut pairs, mut map) = (PairMap::default(), BTreeMap::new());
        for step in 0..40_000_u64 {
            let random = mix64(step);
            // Use a small range so that duplicates are common.
            let hash = mix64(random % 9_000);
            assert_eq!(seen.insert(hash), set.insert(hash));
            let [first, second, value] =
                [random >> 8 & 0x3F, (random >> 16 & 0x7F) + 1, random >> 32 & 0xFFFF]
                    .map(|bits| u32::try_from(bits).expect("the masked value fits in 32 bits"));
            assert_eq!(pairs.get(first, second), map.get(&(first, second)).copied());
            pairs.set(first, second, value);
            map.insert((first, second), value);
        }
        assert_eq!((seen.len(), pairs.len), (set.len(), map.len()));
        assert!(map.iter().all(|(&(first, second), &value)| pairs.get(first, second) == Some(value)));
    }

    #[test]
    fn bit_matrix_keeps_bits_when_growing() {
        let (mut matrix, mut set) = (BitMatrix::default(), BTreeSet::new());
        for step in 1..3_000_u64 {
            let [first, second] = [mix64(step) % 40, (mix64(step) >> 32) % step]
                .map(|bits| u32::try_from(bits).expect("the remainder fits in 32 bits"));
            matrix.insert(first, second);
            set.insert((first, second));
        }
        let all = (0..50).flat_map(|first| (0..5_000).map(move |second| (first, second)));
        assert_eq!(
            all.filter(|&(first, second)| matrix.contains(first, second)).collect::<BTreeSet<_>>(),
            set
        );
    }
}
