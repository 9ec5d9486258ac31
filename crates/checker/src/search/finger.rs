//! A binary search that starts from its previous result.

use std::cell::Cell;

/// The last result of searching one sorted slice.
///
/// Consecutive configurations are close in time. A search that gallops from the last result therefore takes a step or two, whereas
/// one over a long history's whole list misses the cache.
#[derive(Clone, Debug, Default)]
pub(super) struct Finger(Cell<usize>);

impl Finger {
    /// Returns the same as [`slice::partition_point`]. Every call must pass the same `items`.
    #[inline]
    pub(super) fn partition_point<T>(&self, items: &[T], is_before: impl Fn(&T) -> bool) -> usize {
        let (mut low, mut high, mut step) = (self.0.get(), self.0.get(), 1);
        while items.get(high).is_some_and(&is_before) {
            (low, high, step) = (high + 1, items.len().min(high + step), 2 * step);
        }
        while low > 0 && !is_before(&items[low - 1]) {
            (low, high, step) = (low.saturating_sub(step), low - 1, 2 * step);
        }
        if low < high {
            low += items[low..high].partition_point(is_before);
        }
        self.0.set(low);
        low
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_does_not_depend_on_the_previous_one() {
        for length in 0..40 {
            let (items, finger) = ((0..length).collect::<Vec<_>>(), Finger::default());
            for bound in (0..=length).flat_map(|from| (0..=length).flat_map(move |to| [from, to])) {
                assert_eq!(finger.partition_point(&items, |&item| item < bound), bound);
            }
        }
    }
}
