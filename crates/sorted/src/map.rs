//! An ordered map backed by a sorted vector.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::ops::{Bound, Index, RangeBounds};
use std::{fmt, iter, slice, vec};

use crate::order;

/// A map stored as a vector of key-value pairs, sorted by key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SortedMap<K, V> {
    entries: Vec<(K, V)>,
}

/// An occupied or vacant entry in a [`SortedMap`].
#[derive(Debug)]
pub struct Entry<'a, K, V> {
    entries: &'a mut Vec<(K, V)>,
    key: K,
    /// The key's index, or the index at which to insert it.
    position: Result<usize, usize>,
}

type Pairs<'a, K, V> = iter::Map<slice::Iter<'a, (K, V)>, fn(&'a (K, V)) -> (&'a K, &'a V)>;
type PairsMut<'a, K, V> = iter::Map<slice::IterMut<'a, (K, V)>, fn(&'a mut (K, V)) -> (&'a K, &'a mut V)>;

impl<K, V> SortedMap<K, V> {
    /// Creates an empty map.
    pub const fn new() -> Self {
        Self { entries: Vec::new() }
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.entries.clear();
    }

    /// Returns the entry with the smallest key.
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.entries.first().map(|(key, value)| (key, value))
    }

    /// Returns the entry with the largest key.
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        self.entries.last().map(|(key, value)| (key, value))
    }

    /// Removes and returns the entry with the smallest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        (!self.entries.is_empty()).then(|| self.entries.remove(0))
    }

    /// Iterates over the entries in key order.
    pub fn iter(&self) -> Pairs<'_, K, V> {
        self.entries.iter().map(|(key, value)| (key, value))
    }

    /// Iterates over the entries in key order, with mutable values.
    pub fn iter_mut(&mut self) -> PairsMut<'_, K, V> {
        self.entries.iter_mut().map(|(key, value)| (&*key, value))
    }

    /// Iterates over the keys in order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.entries.iter().map(|(key, _)| key)
    }

    /// Iterates over the values in key order.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.entries.iter().map(|(_, value)| value)
    }

    /// Iterates mutably over the values in key order.
    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> + ExactSizeIterator {
        self.entries.iter_mut().map(|(_, value)| value)
    }

    /// Consumes the map and returns its keys in order.
    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> + ExactSizeIterator {
        self.entries.into_iter().map(|(key, _)| key)
    }

    /// Consumes the map and returns its values in key order.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> + ExactSizeIterator {
        self.entries.into_iter().map(|(_, value)| value)
    }

    /// Retains only the entries for which `keep` returns `true`.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.entries.retain_mut(|(key, value)| keep(key, value));
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// Returns the key's index, or the index at which to insert it. Checks the last entry first, because keys
    /// usually arrive in order.
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        match self.entries.last().map(|(last, _)| last.borrow().cmp(key)) {
            None | Some(Ordering::Less) => Err(self.entries.len()),
            Some(Ordering::Equal) => Ok(self.entries.len() - 1),
            Some(Ordering::Greater) => self.entries.binary_search_by(|(probe, _)| probe.borrow().cmp(key)),
        }
    }

    /// Returns the value for a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|index| &self.entries[index].1)
    }

    /// Returns a mutable reference to the value for a key.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|index| &mut self.entries[index].1)
    }

    /// Returns whether the map contains a key.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    /// Inserts a value and returns the key's previous value, if any.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(index) => Some(std::mem::replace(&mut self.entries[index].1, value)),
            Err(index) => {
                self.entries.insert(index, (key, value));
                None
            }
        }
    }

    /// Removes a key and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|index| self.entries.remove(index).1)
    }

    /// Returns a key's entry, which can be used to insert a value if the key is missing.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        let position = self.search(&key);
        Entry { entries: &mut self.entries, key, position }
    }

    /// Iterates over the entries whose keys are in a range.
    pub fn range(&self, keys: impl RangeBounds<K>) -> Pairs<'_, K, V> {
        let start = match keys.start_bound() {
            Bound::Included(first) => self.entries.partition_point(|(key, _)| key < first),
            Bound::Excluded(before) => self.entries.partition_point(|(key, _)| key <= before),
            Bound::Unbounded => 0,
        };
        let end = match keys.end_bound() {
            Bound::Included(last) => self.entries.partition_point(|(key, _)| key <= last),
            Bound::Excluded(after) => self.entries.partition_point(|(key, _)| key < after),
            Bound::Unbounded => self.entries.len(),
        };
        self.entries[start..end.max(start)].iter().map(|(key, value)| (key, value))
    }

    /// Groups values by key, preserving their order within each group.
    ///
    /// ```
    /// use anachron_sorted::SortedMap;
    ///
    /// let by_length = SortedMap::grouped(["to", "be", "or", "not"].map(|word| (word.len(), word)));
    /// assert_eq!(by_length[&2], ["to", "be", "or"]);
    /// ```
    pub fn grouped(entries: impl IntoIterator<Item = (K, V)>) -> SortedMap<K, Vec<V>> {
        let mut entries: Vec<(K, V)> = entries.into_iter().collect();
        order::by(&mut entries, |(left, _), (right, _)| left.cmp(right));
        let mut groups: Vec<(K, Vec<V>)> = Vec::new();
        for (key, value) in entries {
            match groups.last_mut().filter(|(last, _)| *last == key) {
                Some((_, values)) => values.push(value),
                None => groups.push((key, vec![value])),
            }
        }
        SortedMap { entries: groups }
    }

    /// Removes and returns all entries whose keys are at least `key`.
    #[must_use]
    pub fn split_off(&mut self, key: &K) -> Self {
        let (Ok(index) | Err(index)) = self.search(key);
        Self { entries: self.entries.split_off(index) }
    }
}

impl<'a, K, V> Entry<'a, K, V> {
    /// Returns the entry's value, inserting `value` if the entry is vacant.
    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    /// Returns the entry's value, inserting the result of calling `value` if the entry is vacant.
    pub fn or_insert_with(self, value: impl FnOnce() -> V) -> &'a mut V {
        let Self { entries, key, position } = self;
        let (Ok(index) | Err(index)) = position;
        if position.is_err() {
            entries.insert(index, (key, value()));
        }
        &mut entries[index].1
    }

    /// Returns the entry's value, inserting the default if the entry is vacant.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("key not found")
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        entries.into_iter().for_each(|(key, value)| {
            self.insert(key, value);
        });
    }
}

/// If a key is repeated, the last value wins.
impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        Self::from_unsorted(entries.into_iter().collect())
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// Builds a map. Unlike its caller, this is not compiled again for each type of iterator.
    #[inline(never)]
    fn from_unsorted(mut entries: Vec<(K, V)>) -> Self {
        order::by(&mut entries, |(left, _), (right, _)| left.cmp(right));
        entries.dedup_by(|later, earlier| {
            let is_same = later.0 == earlier.0;
            if is_same {
                std::mem::swap(&mut later.1, &mut earlier.1);
            }
            is_same
        });
        Self { entries }
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.entries.into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Pairs<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = PairsMut<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Generates pseudorandom numbers from a small range, so that keys repeat.
    fn numbers(mut state: u64) -> impl Iterator<Item = u64> {
        iter::repeat_with(move || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % 12
        })
    }

    #[test]
    fn matches_btree_map() {
        for seed in 0..200 {
            let mut numbers = numbers(seed);
            let (mut actual, mut expected) = (SortedMap::new(), BTreeMap::new());
            for step in 0..60 {
                let key = numbers.next().expect("the iterator is infinite");
                match numbers.next().expect("the iterator is infinite") {
                    0..=4 => assert_eq!(actual.insert(key, step), expected.insert(key, step)),
                    5 | 6 => assert_eq!(actual.remove(&key), expected.remove(&key)),
                    7 => *actual.entry(key).or_default() = *expected.entry(key).or_default(),
                    8 => assert_eq!(actual.pop_first(), expected.pop_first()),
                    9 => assert!(actual.split_off(&key).iter().eq(&expected.split_off(&key))),
                    _ => assert!(actual.range(key..9).eq(expected.range(key.min(9)..9))),
                }
                assert!(actual.iter().eq(&expected), "{actual:?} is not {expected:?}");
                assert_eq!(actual.get(&key), expected.get(&key));
                assert_eq!(actual.last_key_value(), expected.last_key_value());
                assert!(actual.range(..=key).eq(expected.range(..=key)));
            }
            assert_eq!(format!("{actual:?}"), format!("{expected:?}"));
        }
    }

    #[test]
    fn collects_like_btree_map() {
        for seed in 0..200 {
            let entries =
                || numbers(seed).take(usize::try_from(seed).expect("the seed fits in usize") % 30).zip(0..);
            let (actual, expected): (SortedMap<_, _>, BTreeMap<_, _>) =
                (entries().collect(), entries().collect());
            assert!(actual.iter().eq(&expected), "{actual:?} is not {expected:?}");
            let mut groups: BTreeMap<u64, Vec<i32>> = BTreeMap::new();
            entries().for_each(|(key, value)| groups.entry(key).or_default().push(value));
            assert!(SortedMap::grouped(entries()).iter().eq(&groups));
        }
    }
}
