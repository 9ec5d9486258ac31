//! All sums that additions can give when each of some may have happened or not.
//!
//! ```text
//! 5 for certain, perhaps 1, perhaps 10   →   5 to 6, 15 to 16
//! ```

/// With more ranges than this, all between the least and the greatest sum counts as possible: no right answer is called wrong.
const RANGES_MAX: usize = 1 << 12;

/// The possible sums.
pub(super) struct Sums {
    /// The first and the last sum of each range, ascending and with gaps between them. Never empty.
    ranges: Vec<(i128, i128)>,
}

impl Sums {
    pub(super) fn of(certain: i128, doubtful: &[i64]) -> Self {
        let mut sums = Self { ranges: vec![(certain, certain)] };
        for &delta in doubtful {
            sums.perhaps_add(delta.into());
        }
        sums
    }

    fn perhaps_add(&mut self, delta: i128) {
        let moved: Vec<_> = self.ranges.iter().map(|(first, last)| (first + delta, last + delta)).collect();
        self.ranges.extend(moved);
        self.ranges.sort_unstable();
        self.ranges.dedup_by(|(first, last), (_, end)| {
            let touches = *first <= *end + 1;
            if touches {
                *end = (*end).max(*last);
            }
            touches
        });
        if self.ranges.len() > RANGES_MAX {
            self.ranges = vec![self.bounds()];
        }
    }

    pub(super) fn contain(&self, sum: i64) -> bool {
        self.ranges.iter().any(|&(first, last)| (first..=last).contains(&sum.into()))
    }

    /// The least and the greatest.
    fn bounds(&self) -> (i128, i128) {
        (self.ranges[0].0, self.ranges[self.ranges.len() - 1].1)
    }

    pub(super) fn told(&self, doubtful: usize) -> String {
        match self.bounds() {
            (first, last) if first == last => format!("The expected sum is {first}."),
            (first, last) => format!(
                "The possible sums range from {first} to {last}, because the outcome is unknown for {doubtful} of the increments."
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sums_are_those_of_all_subsets() {
        let doubtful = [7, -3, 1, 20, 1, 0, -40];
        let sums = Sums::of(5, &doubtful);
        let sum = |subset: usize| {
            let taken = doubtful.iter().enumerate().filter(|(place, _)| subset >> place & 1 == 1);
            5 + taken.map(|(_, delta)| delta).sum::<i64>()
        };
        for shown in -60..60 {
            let is_possible = (0..1 << doubtful.len()).any(|subset| sum(subset) == shown);
            assert_eq!(sums.contain(shown), is_possible, "{shown}");
        }
    }

    #[test]
    fn large_additions_take_little_room_and_do_not_wrap_around() {
        let sums = Sums::of(i64::MAX.into(), &[i64::MAX]);
        assert!(sums.contain(i64::MAX) && !sums.contain(-2));
        let powers: Vec<i64> = (1..39).map(|power| 3_i64.pow(power)).collect();
        let sums = Sums::of(0, &powers);
        assert!(sums.ranges.len() <= RANGES_MAX && sums.contain(powers[3] + powers[30]) && !sums.contain(-1));
    }
}
