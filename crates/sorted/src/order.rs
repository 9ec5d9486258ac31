//! Replacements for [`slice::sort_by`] and its relatives that generate little code.

use std::cmp::Ordering;

/// The length up to which sorting in place is quicker than allocating.
const MAX_INSERTION_SORT: usize = 8;

/// Sorts a slice by a key. The sort is stable.
///
/// ```
/// let mut names = ["Cleo", "Al", "Bo"];
/// anachron_sorted::by_key(&mut names, |name| name.len());
/// assert_eq!(names, ["Al", "Bo", "Cleo"]);
/// ```
///
/// The standard library's sort is monomorphized for every key function. Here the sorting algorithm is
/// compiled only once, because it sorts indices through a `dyn` comparator. It takes about twice as long, so
/// prefer [`by_cached_key`] on hot paths.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by_any(items, &|left, right| key(left).cmp(&key(right)));
}

/// Sorts a slice in ascending order. The sort is stable, and compiled only once, like [`by_key`].
#[inline(never)]
pub fn ascending<T: Ord>(items: &mut [T]) {
    sort(items, T::cmp);
}

/// Sorts a slice with a comparator. The sort is stable, and compiled only once, like [`by_key`].
pub fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    by_any(items, &compare);
}

/// Lets all comparators of a type share one copy of [`sort`].
#[inline(never)]
fn by_any<T>(items: &mut [T], compare: &dyn Fn(&T, &T) -> Ordering) {
    sort(items, compare);
}

fn sort<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    if items.len() <= MAX_INSERTION_SORT {
        return insertion_sort(items, compare);
    }
    let positions = sorted_positions(items.len(), &|left, right| compare(&items[left], &items[right]));
    permute(items, positions);
}

/// Sorts a slice by a key, which is computed once per item unless the slice is short. The sort is stable.
///
/// The algorithm is compiled once for each type of key. With a key such as an integer or a timestamp, which many callers
/// share, this is about as fast as [`slice::sort_by_key`].
pub fn by_cached_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    if items.len() <= MAX_INSERTION_SORT {
        return insertion_sort(items, |left, right| key(left).cmp(&key(right)));
    }
    let mut keyed = Vec::with_capacity(items.len());
    for item in &*items {
        keyed.push((key(item), keyed.len()));
    }
    permute(items, positions_by_key(keyed));
}

fn insertion_sort<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    for mut index in 1..items.len() {
        while index > 0 && compare(&items[index - 1], &items[index]).is_gt() {
            items.swap(index - 1, index);
            index -= 1;
        }
    }
}

/// Moves each item to its position. An empty vector leaves the items in place.
#[inline(never)]
fn permute<T>(items: &mut [T], mut positions: Vec<usize>) {
    for index in 0..positions.len() {
        while positions[index] != index {
            let position = positions[index];
            items.swap(index, position);
            positions.swap(index, position);
        }
    }
}

/// Like [`sorted_positions`], given each item's key and index.
#[inline(never)]
fn positions_by_key<K: Ord>(mut keyed: Vec<(K, usize)>) -> Vec<usize> {
    if keyed.is_sorted() {
        return Vec::new();
    }
    keyed.sort_by(|left, right| left.0.cmp(&right.0));
    let mut positions = vec![0; keyed.len()];
    for (position, (_, item)) in keyed.iter().enumerate() {
        positions[*item] = position;
    }
    positions
}

/// Returns each item's position in sorted order, or an empty vector if the items are already sorted.
#[inline(never)]
fn sorted_positions(length: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..length).all(|index| compare(index - 1, index).is_le()) {
        return Vec::new();
    }
    let mut order: Vec<usize> = (0..length).collect();
    order.sort_by(|&left, &right| compare(left, right));
    let mut positions = vec![0; length];
    for (position, &item) in order.iter().enumerate() {
        positions[item] = position;
    }
    positions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_std_sort() {
        let mut state = 1_u64;
        for length in 0..200 {
            let items: Vec<(u64, usize)> = (0..length)
                .map(|number| {
                    state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                    ((state >> 33) % 20, number)
                })
                .collect();
            let (mut actual, mut cached, mut expected) = (items.clone(), items.clone(), items);
            by_key(&mut actual, |&(key, _)| key);
            by_cached_key(&mut cached, |&(key, _)| key);
            expected.sort_by_key(|&(key, _)| key);
            assert_eq!((&actual, &cached), (&expected, &expected));
            by_cached_key(&mut cached, |&(key, _)| key);
            assert_eq!(cached, expected);
        }
    }
}
