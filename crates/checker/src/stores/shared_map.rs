//! A map from small integers whose copies share most of their memory.
//!
//! A search keeps every state that it visits. With n keys, a modified copy of this map takes O(√n) time and memory.

use std::hash::{Hash, Hasher};
use std::rc::Rc;

use crate::table::hash_of;

/// Comparing two pointers to the same vector takes constant time, which is not so for slices.
type Chunk<T> = Rc<Vec<Option<T>>>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct SharedMap<T: Eq> {
    /// The exclusive or of the entries' hashes.
    hash: u64,
    width: usize,
    chunks: Rc<Vec<Chunk<T>>>,
}

impl<T: Clone + Eq + Hash> SharedMap<T> {
    /// Creates an empty map for keys below `len`.
    pub(super) fn new(len: usize) -> Self {
        let width = len.isqrt().max(1);
        let empty: Chunk<T> = vec![None; width].into();
        Self { hash: 0, width, chunks: vec![empty; len.div_ceil(width)].into() }
    }

    pub(super) fn get(&self, key: usize) -> Option<&T> {
        self.chunks[key / self.width][key % self.width].as_ref()
    }

    /// Inserts or removes a value, and returns the previous one.
    pub(super) fn set(&mut self, key: usize, value: Option<T>) -> Option<T> {
        if self.get(key) == value.as_ref() {
            return value;
        }
        let slot = &mut Rc::make_mut(&mut Rc::make_mut(&mut self.chunks)[key / self.width])[key % self.width];
        for value in slot.iter().chain(&value) {
            self.hash ^= hash_of(&(key, value));
        }
        std::mem::replace(slot, value)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, &T)> {
        let slots = self.chunks.iter().flat_map(|chunk| chunk.iter()).enumerate();
        slots.filter_map(|(key, value)| Some((key, value.as_ref()?)))
    }

    /// Returns the memory that this copy does not share, in bytes.
    pub(super) fn bytes(&self) -> usize {
        if Rc::strong_count(&self.chunks) > 1 {
            return 0;
        }
        let owned = self.chunks.iter().filter(|chunk| Rc::strong_count(chunk) == 1);
        size_of_val(self.chunks.as_slice()) + owned.map(|chunk| size_of_val(chunk.as_slice())).sum::<usize>()
    }
}

impl<T: Eq> Hash for SharedMap<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}
