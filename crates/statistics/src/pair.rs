//! Paired comparison of two ratios that were measured with the same seeds.
//!
//! Variation that both runs of a seed share, such as its faults and delays, cancels out. The difference can
//! therefore be estimated more precisely than either ratio.

use serde::{Deserialize, Serialize};

use crate::{Estimate, Ratio, serde_u128, to_f64};

/// The cross products of two ratios' numerators (`total`) and denominators (`of`), summed over seeds. For
/// example, `total_of` sums the first ratio's numerator times the second's denominator.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Pair {
    #[serde(with = "serde_u128")]
    total_total: u128,
    #[serde(with = "serde_u128")]
    total_of: u128,
    #[serde(with = "serde_u128")]
    of_total: u128,
    #[serde(with = "serde_u128")]
    of_of: u128,
}

impl Pair {
    /// Adds one seed, given the numerator and denominator from each of its two runs.
    pub fn add(&mut self, first: (u64, u64), second: (u64, u64)) {
        let product = |left: u64, right: u64| u128::from(left) * u128::from(right);
        self.total_total += product(first.0, second.0);
        self.total_of += product(first.0, second.1);
        self.of_total += product(first.1, second.0);
        self.of_of += product(first.1, second.1);
    }

    /// Adds the sums from other seeds.
    pub fn merge(&mut self, other: &Self) {
        self.total_total += other.total_total;
        self.total_of += other.total_of;
        self.of_total += other.of_total;
        self.of_of += other.of_of;
    }

    /// Estimates `first - second` from their separate intervals and their correlation. `estimate`
    /// is [`Ratio::proportion`] or [`Ratio::ratio`]. Returns `None` if either ratio has no runs.
    pub fn difference(
        &self,
        first: &Ratio,
        second: &Ratio,
        estimate: fn(&Ratio) -> Option<Estimate>,
    ) -> Option<Estimate> {
        let (a, b) = (estimate(first)?, estimate(second)?);
        Some(a.minus(b, self.correlation(first, a.value, second, b.value)))
    }

    /// Returns the correlation of the two ratio estimates, or 0 if either variance is zero or unknown.
    fn correlation(&self, first: &Ratio, first_value: f64, second: &Ratio, second_value: f64) -> f64 {
        let products = to_f64(self.total_total)
            - second_value * to_f64(self.total_of)
            - first_value * to_f64(self.of_total)
            + first_value * second_value * to_f64(self.of_of);
        let covariance = products * first.bessel_correction() / to_f64(first.of) / to_f64(second.of);
        let scale = first.variance().zip(second.variance()).map_or(0.0, |(a, b)| (a * b).sqrt());
        if scale > 0.0 { (covariance / scale).clamp(-1.0, 1.0) } else { 0.0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Z;

    /// Estimates the difference from a 2×2 table: the numbers of seeds that failed in both runs, only the
    /// first, only the second, and neither.
    fn paired_difference(both: u32, only_first: u32, only_second: u32, neither: u32) -> Estimate {
        let (mut first, mut second, mut pair) = (Ratio::default(), Ratio::default(), Pair::default());
        let rows = [(1, 1, both), (1, 0, only_first), (0, 1, only_second), (0, 0, neither)];
        for (a, b, times) in rows {
            for _ in 0..times {
                first.add(a, 1);
                second.add(b, 1);
                pair.add((a, 1), (b, 1));
            }
        }
        pair.difference(&first, &second, Ratio::proportion).expect("there are runs")
    }

    /// With many pairs, the interval approaches the Wald interval, which depends only on the discordant
    /// pairs.
    #[test]
    fn large_sample_matches_wald_interval() {
        let estimate = paired_difference(5000, 600, 400, 4000);
        let (low, high) = estimate.interval.expect("an interval");
        let half_width = Z * (1000.0_f64 - 4.0).sqrt() / 10_000.0;
        assert!((estimate.value - 0.02).abs() < 1e-12);
        assert!(
            (high - estimate.value - half_width).abs() < 1e-4
                && (estimate.value - low - half_width).abs() < 1e-4,
            "{low} {high}"
        );
    }

    #[test]
    fn few_pairs_give_wide_interval() {
        let (low, high) = paired_difference(0, 0, 0, 20).interval.expect("an interval");
        assert!(low < -0.16 && high > 0.16, "{low} {high}");
    }

    #[test]
    fn correlation_narrows_interval() {
        let paired = paired_difference(500, 20, 0, 480).interval.expect("an interval");
        assert!(paired.0 > 0.0 && paired.1 - paired.0 < 0.025, "{paired:?}");
        let independent = paired_difference(260, 260, 240, 240).interval.expect("an interval");
        assert!(independent.0 < 0.0 && independent.1 - independent.0 > 0.08, "{independent:?}");
    }
}
