//! A replacement for [`slice::sort_by_key`] that generates little code.

use std::cmp::Ordering;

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
/// avoid it on hot paths.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    sort_by(items, |left, right| key(left).cmp(&key(right)));
}

/// Sorts a slice with a comparator. The sort is stable.
pub(crate) fn sort_by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    let mut positions = sorted_positions(items.len(), &|left, right| compare(&items[left], &items[right]));
    for index in 0..positions.len() {
        while positions[index] != index {
            let position = positions[index];
            items.swap(index, position);
            positions.swap(index, position);
        }
    }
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
            let (mut actual, mut expected) = (items.clone(), items);
            by_key(&mut actual, |&(key, _)| key);
            expected.sort_by_key(|&(key, _)| key);
            assert_eq!(actual, expected);
        }
    }
}
