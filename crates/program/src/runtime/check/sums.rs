//! The possible values of a counter when some increments may or may not have taken effect.
//!
//! ```text
//! acknowledged: 5, unknown: 1 and 10   →   5 to 6, 15 to 16
//! ```

/// Beyond this many ranges, every value between the minimum and maximum counts as possible. This never causes
/// a false alarm.
const MAX_RANGES: usize = 1 << 12;

/// The possible sums.
pub(super) struct Sums {
    /// Inclusive ranges, sorted and non-adjacent. Never empty.
    ranges: Vec<(i128, i128)>,
}

impl Sums {
    pub(super) fn new(acknowledged: i128, unknown: &[i64]) -> Self {
        let mut sums = Self { ranges: vec![(acknowledged, acknowledged)] };
        for &delta in unknown {
            sums.add_optional(delta.into());
        }
        sums
    }

    fn add_optional(&mut self, delta: i128) {
        let shifted: Vec<_> = self.ranges.iter().map(|(first, last)| (first + delta, last + delta)).collect();
        self.ranges.extend(shifted);
        anachron_sorted::ascending(&mut self.ranges);
        self.ranges.dedup_by(|(first, last), (_, end)| {
            let touches = *first <= *end + 1;
            if touches {
                *end = (*end).max(*last);
            }
            touches
        });
        if self.ranges.len() > MAX_RANGES {
            self.ranges = vec![self.bounds()];
        }
    }

    pub(super) fn contains(&self, sum: i64) -> bool {
        self.ranges.iter().any(|&(first, last)| (first..=last).contains(&sum.into()))
    }

    /// Returns the minimum and maximum sums.
    fn bounds(&self) -> (i128, i128) {
        (self.ranges[0].0, self.ranges[self.ranges.len() - 1].1)
    }

    pub(super) fn describe(&self, unknown_count: usize) -> String {
        match self.bounds() {
            (first, last) if first == last => format!("The expected sum is {first}."),
            (first, last) => format!(
                "The outcome is unknown for {unknown_count} of the increments, but no combination of outcomes gives \
                 that sum. The lowest possible sum is {first}, and the highest is {last}."
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_brute_force_subset_sums() {
        let unknown = [7, -3, 1, 20, 1, 0, -40];
        let sums = Sums::new(5, &unknown);
        let sum = |subset: usize| {
            let taken = unknown.iter().enumerate().filter(|(index, _)| subset >> index & 1 == 1);
            5 + taken.map(|(_, delta)| delta).sum::<i64>()
        };
        for value in -60..60 {
            let is_possible = (0..1 << unknown.len()).any(|subset| sum(subset) == value);
            assert_eq!(sums.contains(value), is_possible, "{value}");
        }
    }

    #[test]
    fn large_increments_use_bounded_space_without_overflow() {
        let sums = Sums::new(i64::MAX.into(), &[i64::MAX]);
        assert!(sums.contains(i64::MAX) && !sums.contains(-2));
        let powers: Vec<i64> = (1..39).map(|power| 3_i64.pow(power)).collect();
        let sums = Sums::new(0, &powers);
        assert!(
            sums.ranges.len() <= MAX_RANGES && sums.contains(powers[3] + powers[30]) && !sums.contains(-1)
        );
    }
}
