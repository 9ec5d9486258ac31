//! Ratios of two counts over many runs, such as stale reads per read or messages per operation.

use serde::{Deserialize, Serialize};

use crate::{Estimate, Z, serde_u128, t_quantile, to_f64};

/// A proportion and its 95% Wilson interval, all between 0 and 1.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rate {
    /// `hits / trials`, or 0 if there are no trials.
    pub estimate: f64,
    /// The lower bound of the interval.
    pub low: f64,
    /// The upper bound of the interval.
    pub high: f64,
}

/// Returns the proportion `hits / trials` with its 95% Wilson interval. With no trials, the interval is 0 to
/// 1. For one to three hits or misses, the interval is widened by the method of Brown, Cai and DasGupta (2001).
///
/// # Panics
/// Panics if there are more hits than trials.
pub fn wilson(hits: u64, trials: u64) -> Rate {
    assert!(hits <= trials, "the number of hits ({hits}) exceeds the number of trials ({trials})");
    if trials == 0 {
        return Rate { estimate: 0.0, low: 0.0, high: 1.0 };
    }
    let (hits, trials) = (to_f64(hits.into()), to_f64(trials.into()));
    let (low, high) = modified_score_interval(hits, trials);
    Rate { estimate: hits / trials, low, high }
}

/// Returns Wilson's interval, widened towards 0 for a few hits and towards 1 for a few misses.
///
/// The plain interval of one hit excludes rates at which 16% of samples have a hit, so it covers those only 84% of the time.
fn modified_score_interval(hits: f64, trials: f64) -> (f64, f64) {
    /// Each count, with the Poisson mean at which 5% of samples reach it.
    const POISSON_BOUNDS: [(f64, f64); 3] = [(1.0, 0.051_293), (2.0, 0.355_362), (3.0, 0.817_691)];
    let poisson_bound = |count: f64| {
        POISSON_BOUNDS.iter().find(|(few, _)| (count - few).abs() < 0.5).map(|(_, mean)| mean / trials)
    };

    let (low, high) = score_interval(hits / trials, trials);
    (
        poisson_bound(hits).map_or(low, |bound| low.min(bound)),
        poisson_bound(trials - hits).map_or(high, |bound| high.max(1.0 - bound)),
    )
}

/// Returns Wilson's score interval (E. B. Wilson 1927) for a proportion observed in `n` independent trials.
pub(crate) fn score_interval(estimate: f64, n: f64) -> (f64, f64) {
    let denominator = 1.0 + Z * Z / n;
    let centre = (estimate + Z * Z / (2.0 * n)) / denominator;
    let half_width = Z * (estimate * (1.0 - estimate) / n + Z * Z / (4.0 * n * n)).sqrt() / denominator;
    // At the extremes the bound is exactly 0 or 1, but floating-point arithmetic may be off by an ulp.
    let low = if estimate <= 0.0 { 0.0 } else { (centre - half_width).max(0.0) };
    let high = if estimate >= 1.0 { 1.0 } else { (centre + half_width).min(1.0) };
    (low, high)
}

/// The way in which a [`Ratio`] is estimated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Estimator {
    /// As [`Ratio::proportion`] does.
    Proportion,
    /// As [`Ratio::ratio`] does.
    Ratio,
}

impl Estimator {
    /// Estimates a ratio, or returns `None` if it has no runs.
    pub fn estimate(self, ratio: &Ratio) -> Option<Estimate> {
        match self {
            Self::Proportion => ratio.proportion(),
            Self::Ratio => ratio.ratio(),
        }
    }
}

/// A ratio estimator: a numerator (`total`) and a denominator (`of`), each summed over runs.
///
/// Its variance comes from the Taylor linearization for cluster samples (Cochran 1977, section 6.3), which
/// uses the variance of `total − ratio · of` across runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Ratio {
    /// The number of runs with a nonzero denominator.
    pub runs: u64,
    /// The sum of the numerators.
    #[serde(with = "serde_u128")]
    pub total: u128,
    /// The sum of the denominators.
    #[serde(with = "serde_u128")]
    pub of: u128,
    /// The sum of the squared numerators.
    #[serde(with = "serde_u128")]
    pub(crate) total_total: u128,
    /// The sum of the products of numerator and denominator.
    #[serde(with = "serde_u128")]
    pub(crate) total_of: u128,
    /// The sum of the squared denominators.
    #[serde(with = "serde_u128")]
    pub(crate) of_of: u128,
}

impl Ratio {
    /// Adds one run. Does nothing if the denominator is zero.
    pub fn add(&mut self, numerator: u64, denominator: u64) {
        if denominator == 0 {
            return;
        }
        let (numerator, denominator) = (u128::from(numerator), u128::from(denominator));
        self.runs += 1;
        self.total += numerator;
        self.of += denominator;
        self.total_total += numerator * numerator;
        self.total_of += numerator * denominator;
        self.of_of += denominator * denominator;
    }

    /// Adds the sums from other runs.
    pub fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        self.total += other.total;
        self.of += other.of;
        self.total_total += other.total_total;
        self.total_of += other.total_of;
        self.of_of += other.of_of;
    }

    fn value(&self) -> Option<f64> {
        (self.of > 0).then(|| to_f64(self.total) / to_f64(self.of))
    }

    /// Returns the variance of the ratio, or `None` if there are fewer than two runs.
    pub(crate) fn variance(&self) -> Option<f64> {
        let ratio = self.value()?;
        let squares = to_f64(self.total_total) - 2.0 * ratio * to_f64(self.total_of)
            + ratio * ratio * to_f64(self.of_of);
        // A residual this small is only rounding error from cancellation.
        let squares = if squares < 1e-12 * to_f64(self.total_total) { 0.0 } else { squares };
        (self.runs > 1).then(|| squares * self.bessel_correction() / to_f64(self.of) / to_f64(self.of))
    }

    /// Returns whether there are several runs, all with the same ratio.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn is_constant(&self) -> bool {
        self.variance().is_some_and(|variance| variance <= 0.0)
    }

    /// Returns Bessel's correction, `runs / (runs - 1)`.
    pub(crate) fn bessel_correction(&self) -> f64 {
        let runs = to_f64(self.runs.into());
        runs / (runs - 1.0).max(1.0)
    }

    /// Returns whether every run has exactly one trial. Only then does the sum of squares equal the sum.
    pub(crate) fn has_one_trial_per_run(&self) -> bool {
        self.of_of == self.of
    }

    /// Returns the upper confidence bound for a `mean` of values that cannot be negative, or `None` if they need not be skewed.
    ///
    /// Values that vary by over half their mean must have a long upper tail. A sample that lacks it underestimates both the mean and
    /// the variance, so a t interval ends too low. This bound adds the first Cornish–Fisher term (Johnson 1978). The sums have
    /// no third moment, so it takes the skewness of a gamma distribution, which is twice the coefficient of variation.
    fn skewed_upper_bound(&self, mean: f64, variance: f64) -> Option<f64> {
        const MAX_SYMMETRIC_VARIATION: f64 = 0.5;
        let runs = to_f64(self.runs.into());
        if (runs * variance).sqrt() <= MAX_SYMMETRIC_VARIATION * mean || mean <= 0.0 {
            return None;
        }
        let t = t_quantile(runs - 1.0);
        Some(mean + t * variance.sqrt() + (2.0 * t * t + 1.0) / 3.0 * variance / mean)
    }

    /// Estimates a ratio that may exceed 1, such as messages per operation. Returns `None` if there are no
    /// runs. The estimate has no interval if there is only one run, or if the ratio is the same in every run.
    pub fn ratio(&self) -> Option<Estimate> {
        let value = self.value()?;
        let interval = self.variance().filter(|variance| *variance > 0.0).map(|variance| {
            let half_width = t_quantile(to_f64(self.runs.into()) - 1.0) * variance.sqrt();
            let high = self.skewed_upper_bound(value, variance).unwrap_or(value + half_width);
            ((value - half_width).max(0.0), high)
        });
        Some(Estimate { value, interval })
    }

    /// Estimates a ratio that is a proportion: the denominator counts trials and the numerator counts hits.
    /// Returns `None` if there are no runs.
    ///
    /// With one trial per run, the interval is that of [`wilson`]. With more, it uses the effective
    /// sample size (Korn and Graubard 1998). If the variance is zero, that size is unknown and each run
    /// counts as one trial.
    pub fn proportion(&self) -> Option<Estimate> {
        let (value, runs) = (self.value()?, to_f64(self.runs.into()));
        if self.has_one_trial_per_run() {
            return Some(Estimate {
                value,
                interval: Some(modified_score_interval(to_f64(self.total), runs)),
            });
        }
        let interval = self.variance().map(|variance| {
            let trial_variance = value * (1.0 - value);
            let effective_size =
                if variance > 0.0 && trial_variance > 0.0 { trial_variance / variance } else { runs };
            let t_adjustment = Z / t_quantile(runs - 1.0);
            score_interval(value, effective_size.min(to_f64(self.of)) * t_adjustment * t_adjustment)
        });
        Some(Estimate { value, interval })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wilson_agrees_with_published_values() {
        // Newcombe 1998, table I (method 3): 81 of 263, 15 of 148, 0 of 20, 1 of 29.
        for (hits, trials, low, high) in [
            (81, 263, 0.2553, 0.3662),
            (15, 148, 0.0624, 0.1605),
            (0, 20, 0.0, 0.1611),
            // The lower bound of Brown, Cai and DasGupta, `−ln(0.95) / 29`, replaces 0.0061.
            (1, 29, 0.0018, 0.1718),
            (28, 29, 0.8282, 0.9982),
        ] {
            let rate = wilson(hits, trials);
            assert!((rate.low - low).abs() < 5e-5, "{hits} of {trials}: {rate:?}");
            assert!((rate.high - high).abs() < 5e-5, "{hits} of {trials}: {rate:?}");
        }
        assert_eq!(wilson(0, 0), Rate { estimate: 0.0, low: 0.0, high: 1.0 });
        assert!(wilson(20, 20).high >= 1.0 && wilson(20, 20).low > 0.8);
    }

    fn bounds(estimate: Option<Estimate>) -> (f64, f64) {
        estimate.and_then(|estimate| estimate.interval).expect("an interval")
    }

    #[test]
    fn one_trial_per_run_gives_wilson_interval() {
        let mut ratio = Ratio::default();
        (0..263).for_each(|run| ratio.add(u64::from(run < 81), 1));
        let expected = wilson(81, 263);
        assert_eq!(bounds(ratio.proportion()), (expected.low, expected.high));
    }

    /// Ten perfectly correlated trials count as one.
    #[test]
    fn proportion_uses_effective_sample_size() {
        let (mut correlated, mut balanced) = (Ratio::default(), Ratio::default());
        for run in 0..1000_u64 {
            correlated.add(if run.is_multiple_of(4) { 10 } else { 0 }, 10);
            // The number of hits differs by at most one between runs.
            balanced.add([2, 3][usize::try_from(run % 2).expect("0 or 1")], 10);
        }
        let expected = wilson(250, 1000);
        let (low, high) = bounds(correlated.proportion());
        assert!((low - expected.low).abs() < 1e-3 && (high - expected.high).abs() < 1e-3, "{low} {high}");
        let expected = wilson(2500, 10_000);
        let (low, high) = bounds(balanced.proportion());
        assert!((low - expected.low).abs() < 1e-4 && (high - expected.high).abs() < 1e-4, "{low} {high}");
    }

    #[test]
    fn zero_hits_in_few_runs_give_wide_interval() {
        let mut ratio = Ratio::default();
        (0..20).for_each(|_| ratio.add(0, 1000));
        let (low, high) = bounds(ratio.proportion());
        assert!(low == 0.0 && high > 0.16, "{low} {high}");
    }

    #[test]
    fn two_runs_give_the_t_interval_of_one_degree() {
        let mut count = Ratio::default();
        count.add(131, 1);
        count.add(142, 1);
        let (low, high) = bounds(count.ratio());
        assert_eq!(format!("{low:.0} to {high:.0}"), "67 to 206");
    }

    #[test]
    fn constant_ratio_has_no_interval() {
        let mut messages = Ratio::default();
        messages.add(300, 100);
        assert_eq!(messages.ratio(), Some(Estimate { value: 3.0, interval: None }));
        (0..9).for_each(|_| messages.add(300, 100));
        assert_eq!(messages.ratio(), Some(Estimate { value: 3.0, interval: None }));
        assert_eq!(Ratio::default().ratio(), None);
    }

    #[test]
    fn merges_exactly_and_round_trips() {
        let (mut combined, mut first, mut second) = (Ratio::default(), Ratio::default(), Ratio::default());
        for run in 0..100 {
            let (numerator, denominator) = (run * 1_000_000_007 % 5_000_000_000, run + 1);
            combined.add(numerator, denominator);
            if run < 37 { first.add(numerator, denominator) } else { second.add(numerator, denominator) }
        }
        first.merge(&second);
        assert_eq!(combined, first);
        let text = serde_json::to_string(&combined).expect("JSON");
        assert_eq!(serde_json::from_str::<Ratio>(&text).expect("a ratio"), combined);
    }
}
