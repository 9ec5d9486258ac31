//! A string interner for the names of keys and clients, which numbers them in order of first appearance.
//!
//! A history may have millions of keys, so this is a custom hash table with open addressing and linear
//! probing, and all names are stored in one buffer. The hash is unseeded for determinism. To resist
//! deliberate collisions, a name that finds no free slot within `PROBE_LIMIT` probes goes to an ordered
//! map. A lookup therefore costs at most that many probes plus O(log n).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// The number of slots that a lookup probes before it falls back to the ordered map.
const PROBE_LIMIT: usize = 32;

/// A table with fewer slots is kept sparse, because a collision costs more than the rest of a lookup.
const SMALL_TABLE: usize = 8_192;

/// Integers below this bound, which grows with the table, are found without hashing.
const MIN_INTEGERS: usize = 4_096;

/// A two-way mapping between names and dense numbers starting at 0.
#[derive(Clone, Default)]
pub struct Names {
    /// All names, concatenated.
    text: String,
    /// The end offset of each name in `text`. A name starts where the previous one ends.
    ends: Vec<usize>,
    /// The hash table. Its length is zero or a power of two, and it is at most half full.
    slots: Vec<Slot>,
    /// Names that found no free slot within the probe limit.
    overflow: BTreeMap<Arc<str>, u32>,
    /// The number of the name of each small integer, or [`FREE`] if it has not been looked up as an integer.
    integers: Vec<u32>,
}

/// A hash table slot. An empty slot has the number [`FREE`].
#[derive(Clone, Copy, Debug)]
struct Slot {
    /// The low 32 bits of the name's hash, which rule out most mismatches without comparing text.
    hash: u32,
    number: u32,
}

const FREE: u32 = u32::MAX;

impl Names {
    /// Returns the number of `name`, assigning the next number if it is new.
    ///
    /// # Panics
    /// If there are more than `u32::MAX - 1` names.
    #[inline]
    pub fn intern(&mut self, name: &str) -> u32 {
        let hash = hash(name.as_bytes());
        self.look_up(name, hash).unwrap_or_else(|| self.add(name, hash))
    }

    #[cold]
    fn add(&mut self, name: &str, hash: u64) -> u32 {
        let number = u32::try_from(self.ends.len()).expect("fewer than 2^32 names");
        assert!(number != FREE, "too many names to intern");
        self.text.push_str(name);
        self.ends.push(self.text.len());
        let slots_per_name = if self.slots.len() < SMALL_TABLE { 8 } else { 2 };
        if self.ends.len() * slots_per_name > self.slots.len() {
            self.grow();
        } else {
            self.insert(number, hash);
        }
        number
    }

    /// Like [`Self::intern`], for the name that is the decimal form of `number`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub fn intern_integer(&mut self, number: i64) -> u32 {
        match usize::try_from(number).ok().and_then(|index| self.integers.get(index)) {
            Some(&known) if known != FREE => known,
            _ => self.intern_digits(number),
        }
    }

    #[inline(never)]
    fn intern_digits(&mut self, number: i64) -> u32 {
        let mut text = [b'-'; 20];
        let mut start = text.len();
        let mut rest = number.unsigned_abs();
        while rest > 0 || start == text.len() {
            start -= 1;
            text[start] = b"0123456789"[(rest % 10) as usize];
            rest /= 10;
        }
        let interned = self
            .intern(std::str::from_utf8(&text[start - usize::from(number < 0)..]).expect("digits are ASCII"));

        if let Ok(index) = usize::try_from(number)
            && index < MIN_INTEGERS + self.slots.len()
        {
            self.integers.resize(self.integers.len().max(index + 1), FREE);
            self.integers[index] = interned;
        }
        interned
    }

    /// Returns the number of `name`, if it has been interned.
    #[inline]
    pub fn find(&self, name: &str) -> Option<u32> {
        self.look_up(name, hash(name.as_bytes()))
    }

    /// Returns the name with this number.
    ///
    /// # Panics
    /// If no name has this number.
    #[inline]
    pub fn name(&self, number: u32) -> &str {
        let index = number as usize;
        let start = if index == 0 { 0 } else { self.ends[index - 1] };
        &self.text[start..self.ends[index]]
    }

    /// Returns the number of names.
    #[inline]
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns the approximate memory use in bytes.
    #[inline]
    pub fn bytes(&self) -> usize {
        self.text.len()
            + size_of_val(&self.ends[..])
            + size_of_val(&self.slots[..])
            + size_of_val(&self.integers[..])
    }

    /// Returns whether the table is empty.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Iterates over the names in the order of their numbers.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        let mut start = 0;
        self.ends.iter().map(move |&end| &self.text[std::mem::replace(&mut start, end)..end])
    }

    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    fn look_up(&self, name: &str, hash: u64) -> Option<u32> {
        if self.slots.is_empty() {
            return None;
        }
        for index in self.probes(hash) {
            let slot = self.slots[index];
            if slot.number == FREE {
                return None;
            }
            if slot.hash == low_bits(hash) && is_same(self.name(slot.number), name) {
                return Some(slot.number);
            }
        }
        self.overflow.get(name).copied()
    }

    /// Returns the probe sequence for a hash.
    fn probes(&self, hash: u64) -> impl Iterator<Item = usize> + use<> {
        let mask = self.slots.len() - 1;
        // The high bits select the slot and the low bits are stored in it, so the two are independent.
        let start = usize::try_from(hash >> 32).unwrap_or(usize::MAX) & mask;
        (0..PROBE_LIMIT.min(mask + 1)).map(move |step| (start + step) & mask)
    }

    fn insert(&mut self, number: u32, hash: u64) {
        match self.probes(hash).find(|&index| self.slots[index].number == FREE) {
            Some(index) => self.slots[index] = Slot { hash: low_bits(hash), number },
            None => {
                self.overflow.insert(self.name(number).into(), number);
            }
        }
    }

    /// Doubles the table, to at least 16 slots, and rehashes every name.
    fn grow(&mut self) {
        let length = (self.slots.len() * 2).max(16);
        self.slots.clear();
        self.slots.resize(length, Slot { hash: 0, number: FREE });
        self.overflow.clear();
        for index in 0..self.ends.len() {
            let number = u32::try_from(index).expect("fewer than 2^32 names");
            self.insert(number, hash(self.name(number).as_bytes()));
        }
    }
}

/// Compares two names. For short ones, calling `memcmp` costs more than the comparison.
#[inline]
pub fn is_same(a: &str, b: &str) -> bool {
    if a.len() > 8 { a == b } else { a.len() == b.len() && pack(a.as_bytes()) == pack(b.as_bytes()) }
}

/// Combines up to eight bytes without a loop. Different strings of the same length give different results.
#[inline]
fn pack(bytes: &[u8]) -> u64 {
    match (bytes.first_chunk().zip(bytes.last_chunk()), bytes.len()) {
        (Some((&first, &last)), _) => {
            u64::from(u32::from_le_bytes(first)) << 32 | u64::from(u32::from_le_bytes(last))
        }
        (None, 0) => 0,
        (None, length) => u32::from_le_bytes([bytes[0], bytes[length / 2], bytes[length - 1], 0]).into(),
    }
}

impl fmt::Debug for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<S: AsRef<str>> FromIterator<S> for Names {
    fn from_iter<I: IntoIterator<Item = S>>(names: I) -> Self {
        let mut table = Self::default();
        for name in names {
            table.intern(name.as_ref());
        }
        table
    }
}

#[allow(clippy::cast_possible_truncation)] // truncation is intended
fn low_bits(hash: u64) -> u32 {
    hash as u32
}

/// Hashes eight bytes at a time with wyhash's mixing step (xor, multiply, fold), then mixes in the length.
#[inline]
pub fn hash(bytes: &[u8]) -> u64 {
    fn mix(state: u64, word: u64) -> u64 {
        let product = u128::from(state ^ word ^ 0xa076_1d64_78bd_642f) * 0xe703_7ed1_a0b4_28db_u128;
        #[allow(clippy::cast_possible_truncation)] // the two halves are folded together
        let folded = (product >> 64) as u64 ^ product as u64;
        folded
    }
    let mut state = 0;
    let mut chunks = bytes.chunks_exact(8);
    for chunk in &mut chunks {
        state = mix(state, u64::from_le_bytes(chunk.try_into().expect("eight bytes")));
    }
    mix(mix(state, pack(chunks.remainder())), bytes.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assigns_dense_numbers_and_round_trips() {
        let names: Names = ["x", "", "y", "x", "longer than eight bytes", ""].into_iter().collect();
        assert_eq!(names.iter().collect::<Vec<_>>(), ["x", "", "y", "longer than eight bytes"]);
        assert_eq!((names.find(""), names.find("y"), names.find("z")), (Some(1), Some(2), None));
        assert_eq!((names.len(), names.name(3)), (4, "longer than eight bytes"));
        assert!(Names::default().is_empty() && Names::default().find("x").is_none());
    }

    #[test]
    fn matches_btree_map() {
        let mut names = Names::default();
        let mut model: BTreeMap<String, u32> = BTreeMap::new();
        for step in 0..50_000_u32 {
            let name = format!("k{}", step.wrapping_mul(2_654_435_761) % 20_011);
            let next = u32::try_from(model.len()).expect("the count fits in a u32");
            let expected = *model.entry(name.clone()).or_insert(next);
            assert_eq!(names.intern(&name), expected, "{name}");
        }
        assert_eq!(names.len(), model.len());
        for (name, number) in &model {
            assert_eq!((names.find(name), names.name(*number)), (Some(*number), name.as_str()));
        }
    }

    /// Colliding names must not make lookups linear. Beyond the probe limit, they go to the overflow map.
    #[test]
    fn finds_colliding_names() {
        let mut names = Names::default();
        let colliding: Vec<String> = (0..400_000_u32)
            .map(|n| format!("n{n}"))
            .filter(|name| (hash(name.as_bytes()) >> 32).trailing_zeros() >= 11)
            .take(100)
            .collect();
        assert_eq!(colliding.len(), 100);
        for (expected, name) in colliding.iter().enumerate() {
            assert_eq!(names.intern(name) as usize, expected);
        }
        assert!(!names.overflow.is_empty());
        for (expected, name) in colliding.iter().enumerate() {
            assert_eq!(names.find(name).map(|number| number as usize), Some(expected));
            assert_eq!(names.intern(name) as usize, expected);
        }
    }
}
