//! A multimap from small integers to values, stored in two flat arrays.

/// Values grouped by a dense index, in insertion order within each group.
pub(super) struct Groups<T> {
    starts: Vec<u32>,
    values: Vec<T>,
}

impl<T: Copy + Default> Groups<T> {
    /// Groups `(index, value)` pairs by a counting sort. Every index must be below `groups`.
    pub(super) fn new(groups: usize, pairs: impl Iterator<Item = (u32, T)> + Clone) -> Self {
        let mut starts = vec![0_u32; groups + 2];
        pairs.clone().for_each(|(group, _)| starts[group as usize + 2] += 1);
        for group in 2..starts.len() {
            starts[group] += starts[group - 1];
        }
        let mut values = vec![T::default(); starts[groups + 1] as usize];
        pairs.for_each(|(group, value)| {
            let next = &mut starts[group as usize + 1];
            values[*next as usize] = value;
            *next += 1;
        });
        starts.pop();
        Self { starts, values }
    }

    #[inline]
    pub(super) fn get(&self, group: u32) -> &[T] {
        &self.values[self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize]
    }

    /// Returns the number of groups.
    pub(super) fn len(&self) -> usize {
        self.starts.len() - 1
    }
}
