//! Paired comparison of two ratios that were measured with the same seeds.
//!
//! Variation that both runs of a seed share, such as its faults and delays, cancels out. The difference can
//! therefore be estimated more precisely than either ratio.

use serde::{Deserialize, Serialize};

use crate::{Estimate, Estimator, Ratio, Z, serde_u128, t_quantile, to_f64};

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

    /// Estimates `first - second` from their separate intervals and their correlation.
    /// Returns `None` if either ratio has no runs.
    pub fn difference(&self, first: &Ratio, second: &Ratio, estimator: Estimator) -> Option<Estimate> {
        let (a, b) = (estimator.estimate(first)?, estimator.estimate(second)?);
        let mut correlation = self.correlation(first, a.value, second, b.value);
        let is_of_runs = first.has_one_trial_per_run() && second.has_one_trial_per_run();
        if estimator == Estimator::Proportion && is_of_runs {
            correlation =
                with_continuity_correction(correlation, a.value, b.value, first.runs.min(second.runs));
        }

        let difference = subtract((first, a), (second, b), correlation);
        // Unlike a proportion, a mean has no limit on how much it may differ in the seeds that have not run.
        let is_unknown = estimator == Estimator::Ratio && self.has_equal_runs(first, second);
        Some(if is_unknown { difference.without_interval() } else { difference })
    }

    /// Returns whether both runs of every seed have the same numerator and denominator.
    fn has_equal_runs(&self, first: &Ratio, second: &Ratio) -> bool {
        first == second && self.total_total == first.total_total && self.of_of == first.of_of
    }

    /// Like [`difference`](Self::difference), for ratios whose cross products were not recorded.
    pub fn unpaired_difference(first: &Ratio, second: &Ratio, estimator: Estimator) -> Option<Estimate> {
        Some(subtract((first, estimator.estimate(first)?), (second, estimator.estimate(second)?), 0.0))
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

/// Lowers a positive correlation of two shares of runs, as in method 10 of Newcombe (1998, "Improved confidence intervals for the
/// difference between binomial proportions based on paired data").
///
/// Without this, rows that have differed in no seed would seem unable to differ.
fn with_continuity_correction(correlation: f64, first: f64, second: f64, runs: u64) -> f64 {
    if correlation <= 0.0 {
        return correlation;
    }
    let deviations = (first * (1.0 - first) * second * (1.0 - second)).sqrt();
    (correlation - 0.5 / (to_f64(runs.into()) * deviations)).max(0.0)
}

/// Subtracts the second estimate from the first.
fn subtract((first, a): (&Ratio, Estimate), (second, b): (&Ratio, Estimate), correlation: f64) -> Estimate {
    let difference = a.minus(b, correlation);

    // The interval of a constant proportion allows for unseen runs in which every trial differs. That is right if a
    // run has only one trial. Otherwise the other side shows by how much a run differs, which is usually far less.
    let has_many_trials = [first, second].iter().all(|ratio| ratio.of > u128::from(ratio.runs));
    let (constant, varying) = if first.is_constant() { (a, second) } else { (b, first) };
    match varying.variance() {
        Some(variance)
            if has_many_trials
                && first.is_constant() != second.is_constant()
                && constant.interval.is_some() =>
        {
            difference_from_constant(difference.value, variance, first.runs.min(second.runs))
        }
        _ => difference,
    }
}

/// Returns the paired t interval for the difference of two proportions, of which only one varies between runs.
///
/// A t interval is too narrow if few pairs differ. It is therefore widened by the share of differing pairs that a
/// sample of this size can miss (Wilson's upper bound for no hits), times the typical size of a difference. Pairs that
/// differ by the same amount then exclude zero from about seven on, much like the sign test.
fn difference_from_constant(value: f64, variance: f64, runs: u64) -> Estimate {
    let runs = to_f64(runs.into());
    let sampling_error = t_quantile(runs - 1.0) * variance.sqrt();
    let mean_square = runs * variance + value * value;
    let typical_size = (mean_square / value.abs()).min(1.0);
    let unseen = Z * Z / (runs + Z * Z) * typical_size;

    let margin = (sampling_error * sampling_error + unseen * unseen).sqrt();
    Estimate { value, interval: Some(((value - margin).max(-1.0), (value + margin).min(1.0))) }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        pair.difference(&first, &second, Estimator::Proportion).expect("there are runs")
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
    fn agrees_with_newcombes_published_intervals() {
        // Newcombe 1998, method 10.
        let (low, high) = paired_difference(20, 12, 2, 16).interval.expect("an interval");
        assert_eq!(format!("{low:.4} to {high:.4}"), "0.0562 to 0.3292");
        // The upper bound exceeds his 0.3404, because the interval of 48 in 50 is the modified one.
        let (low, high) = paired_difference(36, 12, 2, 0).interval.expect("an interval");
        assert!((low - 0.0569).abs() < 5e-5 && (0.3404..0.343).contains(&high), "{low} {high}");
    }

    #[test]
    fn rows_that_fail_together_may_still_differ() {
        let (low, high) = paired_difference(10, 0, 0, 10).interval.expect("an interval");
        assert_eq!(format!("{low:.2} to {high:.2}"), "-0.09 to 0.09");
        // The sign test gives p = 0.125 for four differing seeds.
        assert!(paired_difference(48, 4, 0, 48).interval.is_some_and(|(low, _)| low < 0.0));
    }

    #[test]
    fn few_pairs_give_wide_interval() {
        let (low, high) = paired_difference(0, 0, 0, 20).interval.expect("an interval");
        assert!(low < -0.16 && high > 0.16, "{low} {high}");
    }

    /// Returns the interval of the share of hits in runs of 40 trials, minus that of runs with `constant` hits.
    fn interval_against_constant(hits: &[u64], constant: u64) -> (f64, f64) {
        let (mut first, mut second, mut pair) = (Ratio::default(), Ratio::default(), Pair::default());
        for &hits in hits {
            first.add(hits, 40);
            second.add(constant, 40);
            pair.add((hits, 40), (constant, 40));
        }
        let bounds = |estimate: Option<Estimate>| estimate.and_then(|it| it.interval).expect("an interval");
        let (low, high) = bounds(pair.difference(&first, &second, Estimator::Proportion));
        let reversed = bounds(Pair::unpaired_difference(&second, &first, Estimator::Proportion));
        assert!((low + reversed.1).abs() < 1e-12 && (high + reversed.0).abs() < 1e-12, "{reversed:?}");
        (low, high)
    }

    #[test]
    fn constant_side_gives_the_paired_t_interval() {
        // 41 of 100 pairs differ by 2 in 40. Their mean is 2.05%, with a standard error of 0.247% and t = 1.984.
        for (constant, other, sign) in [(0, 2, 1.0), (40, 38, -1.0), (8, 10, 1.0)] {
            let hits: Vec<u64> = (0..100).map(|run| if run < 41 { other } else { constant }).collect();
            let (low, high) = interval_against_constant(&hits, constant);
            let (centre, margin) = (low.midpoint(high), (high - low) / 2.0);
            assert!((centre - sign * 0.0205).abs() < 1e-9, "{low} {high}");
            assert!((0.0049..0.0054).contains(&margin), "{low} {high}");
        }
    }

    /// The two-sided sign test needs six pairs that agree.
    #[test]
    fn few_differing_pairs_do_not_exclude_zero() {
        for differing in (1..=5).chain(8..20) {
            let hits: Vec<u64> = (0..100).map(|run| if run < differing { 3 } else { 0 }).collect();
            assert_eq!(interval_against_constant(&hits, 0).0 > 0.0, differing > 5, "{differing}");
            let (low, _) = paired_difference(0, differing, 0, 100 - differing).interval.expect("an interval");
            assert!(differing > 4 || low < 0.0, "{differing}");
        }
    }

    #[test]
    fn interval_against_a_constant_covers_the_true_difference() {
        let mut state = 1_u64;
        let mut below = |bound: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % bound
        };
        for (runs, percent) in [(100, 2), (100, 10), (100, 40), (20, 30), (20, 90), (400, 1)] {
            // An affected run has 1 to 7 hits, and so a mean share of 10%.
            let truth = to_f64(percent.into()) / 1000.0;
            let mut covered = 0;
            for _ in 0..1000 {
                let hits: Vec<u64> =
                    (0..runs).map(|_| if below(100) < percent { 1 + below(7) } else { 0 }).collect();
                let (low, high) = interval_against_constant(&hits, 0);
                covered += u32::from(low <= truth && truth <= high);
            }
            assert!(covered >= 930, "{runs} runs, {percent}% affected: {covered} of 1000");
        }
    }

    #[test]
    fn correlation_narrows_interval() {
        let paired = paired_difference(500, 20, 0, 480).interval.expect("an interval");
        assert!(paired.0 > 0.0 && paired.1 - paired.0 < 0.025, "{paired:?}");
        let independent = paired_difference(260, 260, 240, 240).interval.expect("an interval");
        assert!(independent.0 < 0.0 && independent.1 - independent.0 > 0.08, "{independent:?}");
    }
}
