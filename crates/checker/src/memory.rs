//! Memory accounting for a search.
//!
//! A search calls [`Memory::reserve`] before it grows a collection, so that growing it cannot exceed the
//! limit. Reaching the limit, or a failed allocation, gives an undecided verdict instead of aborting the
//! process.
//!
//! The old and new allocations coexist while a collection grows. For example, with 60 MB of 100 MB in use, a
//! 30 MB table cannot double, because that needs another 60 MB.
//!
//! After a failed reservation the search's results are incomplete, so it must stop before drawing any
//! conclusion.

use std::cell::Cell;
use std::collections::BinaryHeap;
use std::rc::Rc;

/// The memory limit and current usage, shared by a search and its state machine.
#[derive(Debug)]
pub(crate) struct Memory {
    limit: usize,
    used: Cell<usize>,
    is_exhausted: Cell<bool>,
}

/// A collection that grows by reallocating.
pub(crate) trait Growable {
    /// The size of one entry in bytes.
    const ENTRY_SIZE: usize;
    fn len(&self) -> usize;
    fn capacity(&self) -> usize;
    /// Reserves space for exactly `additional` more entries, and returns whether the allocation succeeded.
    fn reserve(&mut self, additional: usize) -> bool;
}

impl<T> Growable for Vec<T> {
    const ENTRY_SIZE: usize = size_of::<T>();

    #[inline]
    fn len(&self) -> usize {
        self.len()
    }

    #[inline]
    fn capacity(&self) -> usize {
        self.capacity()
    }

    fn reserve(&mut self, additional: usize) -> bool {
        self.try_reserve_exact(additional).is_ok()
    }
}

impl<T: Ord> Growable for BinaryHeap<T> {
    const ENTRY_SIZE: usize = size_of::<T>();

    #[inline]
    fn len(&self) -> usize {
        self.len()
    }

    #[inline]
    fn capacity(&self) -> usize {
        self.capacity()
    }

    fn reserve(&mut self, additional: usize) -> bool {
        self.try_reserve_exact(additional).is_ok()
    }
}

/// An estimate of the allocator's overhead per allocation, in bytes.
pub(crate) const ALLOCATION_OVERHEAD: usize = 16;

/// Returns the allocated size of a collection in bytes, including unused capacity.
pub(crate) fn bytes<C: Growable>(collection: &C) -> usize {
    collection.capacity() * C::ENTRY_SIZE
}

impl Memory {
    /// Creates a tracker with a limit in bytes.
    pub(crate) fn new(limit: usize) -> Rc<Self> {
        Rc::new(Self { limit, used: Cell::new(0), is_exhausted: Cell::new(false) })
    }

    /// Returns the number of bytes that remain within the limit.
    pub(crate) fn available(&self) -> usize {
        self.limit.saturating_sub(self.used.get())
    }

    /// Returns whether an allocation has failed or been denied since the last call to
    /// [`Self::clear_exhausted`].
    #[inline]
    pub(crate) fn is_exhausted(&self) -> bool {
        self.is_exhausted.get()
    }

    /// Clears the exhausted flag, after memory has been released.
    pub(crate) fn clear_exhausted(&self) {
        self.is_exhausted.set(false);
    }

    /// Adds `bytes` to the usage and returns `true`, or sets the exhausted flag and returns `false` if that
    /// would exceed the limit.
    pub(crate) fn charge(&self, bytes: usize) -> bool {
        let used = self.used.get().saturating_add(bytes);
        if used > self.limit {
            self.is_exhausted.set(true);
            return false;
        }
        self.used.set(used);
        true
    }

    pub(crate) fn release(&self, bytes: usize) {
        self.used.set(self.used.get().saturating_sub(bytes));
    }

    /// Reserves space for `additional` more entries, and returns whether that succeeded.
    #[inline]
    pub(crate) fn reserve<C: Growable>(&self, collection: &mut C, additional: usize) -> bool {
        collection.capacity() - collection.len() >= additional || self.grow(collection, additional)
    }

    #[cold]
    fn grow<C: Growable>(&self, collection: &mut C, additional: usize) -> bool {
        let (length, before) = (collection.len(), collection.capacity());
        let available = self.limit.saturating_sub(self.used.get()) / C::ENTRY_SIZE.max(1);
        // Near the limit, grow by less than double, but by at least an eighth so that copying stays amortized
        // O(1).
        let min_capacity = (length + additional).max(before + before / 8);
        let after = (2 * before).max(length + additional).max(4).min(available).max(min_capacity);
        self.reallocate(before * C::ENTRY_SIZE, after * C::ENTRY_SIZE, || collection.reserve(after - length))
    }

    /// Accounts for a reallocation from `before` to `after` bytes, during which both allocations exist.
    /// Returns whether the limit allowed it and `grow` succeeded.
    pub(crate) fn reallocate(&self, before: usize, after: usize, grow: impl FnOnce() -> bool) -> bool {
        if !self.charge(after) {
            return false;
        }
        let has_grown = grow();
        self.release(if has_grown { before } else { after });
        self.is_exhausted.set(self.is_exhausted() || !has_grown);
        has_grown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fills a vector until a reservation fails. Returns the vector and the peak usage in bytes.
    fn fill(memory: &Memory) -> (Vec<u64>, usize) {
        let (mut values, mut peak) = (Vec::new(), 0);
        loop {
            let before = bytes(&values);
            if !memory.reserve(&mut values, 1) {
                return (values, peak);
            }
            let after = bytes(&values);
            peak = peak.max(if after > before { before + after } else { after });
            values.push(0);
        }
    }

    #[test]
    fn limit_covers_old_and_new_allocations() {
        let memory = Memory::new(10_000);
        let (values, peak) = fill(&memory);
        assert!(peak <= 10_000 && peak > 9_000, "{peak}");
        assert_eq!(values.len(), values.capacity(), "only a full vector fails to reserve");
        assert!(memory.is_exhausted());
    }

    #[test]
    fn released_memory_can_be_reused() {
        let memory = Memory::new(10_000);
        let (values, _) = fill(&memory);
        memory.release(bytes(&values));
        memory.clear_exhausted();
        assert_eq!(fill(&memory).0.len(), values.len());
    }

    #[test]
    fn failed_allocation_is_not_charged() {
        let memory = Memory::new(usize::MAX);
        assert!(!memory.reserve(&mut vec![0_u8], isize::MAX.unsigned_abs()));
        assert!(memory.is_exhausted() && memory.used.get() == 0);
    }
}
