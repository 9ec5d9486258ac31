//! An ordered set backed by a sorted vector.

use std::borrow::Borrow;
use std::{fmt, slice, vec};

use crate::order;

/// A set stored as a sorted vector.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SortedSet<T> {
    items: Vec<T>,
}

impl<T> SortedSet<T> {
    /// Creates an empty set.
    pub const fn new() -> Self {
        Self { items: Vec::new() }
    }

    /// Returns the number of items.
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Removes all items.
    pub fn clear(&mut self) {
        self.items.clear();
    }

    /// Returns the smallest item.
    pub fn first(&self) -> Option<&T> {
        self.items.first()
    }

    /// Returns the largest item.
    pub fn last(&self) -> Option<&T> {
        self.items.last()
    }

    /// Iterates over the items in order.
    pub fn iter(&self) -> slice::Iter<'_, T> {
        self.items.iter()
    }

    /// Retains only the items for which `keep` returns `true`.
    pub fn retain(&mut self, keep: impl FnMut(&T) -> bool) {
        self.items.retain(keep);
    }
}

impl<T: Ord> SortedSet<T> {
    /// Returns the item's index, or the index at which to insert it.
    fn search<Q: Ord + ?Sized>(&self, item: &Q) -> Result<usize, usize>
    where
        T: Borrow<Q>,
    {
        self.items.binary_search_by(|probe| probe.borrow().cmp(item))
    }

    /// Returns the stored item that equals `item`.
    pub fn get<Q: Ord + ?Sized>(&self, item: &Q) -> Option<&T>
    where
        T: Borrow<Q>,
    {
        self.search(item).ok().map(|index| &self.items[index])
    }

    /// Returns whether the set contains an item.
    pub fn contains<Q: Ord + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.search(item).is_ok()
    }

    /// Inserts an item and returns whether it was new.
    pub fn insert(&mut self, item: T) -> bool {
        let position = self.search(&item);
        if let Err(index) = position {
            self.items.insert(index, item);
        }
        position.is_err()
    }

    /// Removes an item and returns whether it was present.
    pub fn remove<Q: Ord + ?Sized>(&mut self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.search(item).map(|index| self.items.remove(index)).is_ok()
    }
}

impl<T> Default for SortedSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: fmt::Debug> fmt::Debug for SortedSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self).finish()
    }
}

impl<T: Ord> Extend<T> for SortedSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        items.into_iter().for_each(|item| {
            self.insert(item);
        });
    }
}

impl<T: Ord> FromIterator<T> for SortedSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut items: Vec<T> = items.into_iter().collect();
        order::ascending(&mut items);
        items.dedup();
        Self { items }
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for SortedSet<T> {
    fn from(items: [T; N]) -> Self {
        items.into_iter().collect()
    }
}

impl<T> IntoIterator for SortedSet<T> {
    type Item = T;
    type IntoIter = vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.items.into_iter()
    }
}

impl<'a, T> IntoIterator for &'a SortedSet<T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.items.iter()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn matches_btree_set() {
        let (mut actual, mut expected) = (SortedSet::new(), BTreeSet::new());
        for step in 0..500_u32 {
            let item = step * 7919 % 31;
            if step % 3 == 0 {
                assert_eq!(actual.remove(&item), expected.remove(&item));
            } else {
                assert_eq!(actual.insert(item), expected.insert(item));
            }
            assert!(actual.iter().eq(&expected), "{actual:?} is not {expected:?}");
            assert_eq!(actual.contains(&(item / 2)), expected.contains(&(item / 2)));
        }
        actual.retain(|item| item % 2 == 0);
        expected.retain(|item| item % 2 == 0);
        assert_eq!(format!("{actual:?}"), format!("{expected:?}"));
    }
}
