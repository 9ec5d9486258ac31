//! Estimates and confidence intervals from sums that can be merged across runs, threads and machines.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```
//! use anachron_statistics::{Ratio, Sample, wilson};
//!
//! assert!(wilson(0, 20).high > 0.16);              // 20 passing runs do not rule out a 16% failure rate
//! let (mut stale, mut latency) = (Ratio::default(), Sample::default());
//! for run in 0..100 {
//!     stale.add(run % 2, 50);                      // 0 or 1 stale reads out of 50
//!     latency.add(&mut vec![1_000_000; 50]);       // one run's latencies, in nanoseconds
//! }
//! assert_eq!(stale.proportion().unwrap().value, 0.01);
//! assert_eq!(latency.quantile(0.99).unwrap().value, 1e6);
//! ```
//!
//! - **The run is the sampling unit.** Observations within a run, such as operations or elections, are
//!   correlated: 50 reads from one run carry less information than 50 runs. All intervals are 95% intervals,
//!   clustered by run.
//! - **Sums are integers**, so merging shards gives exactly the same result as counting everything together.
//!
//! Results are the same on every platform, because `sqrt` is correctly rounded everywhere.

mod bucket;
mod pair;
mod ratio;
mod sample;
mod survival;

pub use pair::Pair;
pub use ratio::{Estimator, Rate, Ratio, wilson};
pub use sample::Sample;
pub use survival::{Survival, SurvivalStep, event_rate};

/// The 97.5% quantile of the standard normal distribution.
const Z: f64 = 1.959_963_984_540_054;

/// A point estimate and its 95% confidence interval.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Estimate {
    /// The point estimate.
    pub value: f64,
    /// The bounds of the interval, or `None` if there is too little data or no variation to estimate them
    /// from. An unknown upper bound is infinite.
    pub interval: Option<(f64, f64)>,
}

impl Estimate {
    /// Removes the interval. Use this if all runs are identical, where an interval would wrongly suggest
    /// sampling error.
    #[must_use]
    pub fn without_interval(self) -> Self {
        Self { interval: None, ..self }
    }

    /// Estimates `self - other`, given the correlation of the two estimates (Zou and Donner 2008).
    ///
    /// An estimate without an interval is treated as a constant. If neither has one, nor does the result.
    #[must_use]
    pub fn minus(self, other: Self, correlation: f64) -> Self {
        let value = self.value - other.value;
        let bounds = |estimate: Self| estimate.interval.unwrap_or((estimate.value, estimate.value));
        let ((a_low, a_high), (b_low, b_high)) = (bounds(self), bounds(other));
        let margin = |a: f64, b: f64| {
            if a.is_infinite() || b.is_infinite() {
                return f64::INFINITY;
            }
            (a * a - 2.0 * correlation * a * b + b * b).max(0.0).sqrt()
        };
        let low = value - margin(self.value - a_low, b_high - other.value);
        let high = value + margin(a_high - self.value, other.value - b_low);
        Self { value, interval: self.interval.or(other.interval).map(|_| (low, high)) }
    }
}

/// Returns the 97.5% quantile of Student's t distribution for a whole number of degrees of freedom, to within 0.2%.
///
/// From three degrees on, it uses the first terms of the asymptotic expansion (Abramowitz and Stegun, 26.7.5).
fn t_quantile(degrees: f64) -> f64 {
    /// `tan(0.475 π)`, because the distribution is Cauchy's.
    const ONE_DEGREE: f64 = 12.706_204_736_174_7;
    /// `0.95 · √(2 / (1 − 0.95²))`.
    const TWO_DEGREES: f64 = 4.302_652_729_749_46;
    if degrees < 3.0 {
        return if degrees < 2.0 { ONE_DEGREE } else { TWO_DEGREES };
    }

    let (z, d) = (Z, degrees);
    let z3 = z * z * z;
    let z5 = z3 * z * z;
    let z7 = z5 * z * z;
    let z9 = z7 * z * z;
    z + (z3 + z) / (4.0 * d)
        + (5.0 * z5 + 16.0 * z3 + 3.0 * z) / (96.0 * d * d)
        + (3.0 * z7 + 19.0 * z5 + 17.0 * z3 - 15.0 * z) / (384.0 * d * d * d)
        + (79.0 * z9 + 776.0 * z7 + 1482.0 * z5 - 1920.0 * z3 - 945.0 * z) / (92_160.0 * d * d * d * d)
}

#[allow(clippy::cast_precision_loss)] // only ratios of sums are reported, and with few digits
fn to_f64(sum: u128) -> f64 {
    sum as f64
}

/// Serializes a `u128` as a JSON number if it fits in a `u64`, and as a decimal string otherwise.
mod serde_u128 {
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

    #[derive(Deserialize)]
    #[serde(untagged)]
    enum NumberOrString {
        Number(u64),
        Text(String),
    }

    #[allow(clippy::trivially_copy_pass_by_ref)] // serde requires this signature
    pub(crate) fn serialize<S: Serializer>(sum: &u128, serializer: S) -> Result<S::Ok, S::Error> {
        match u64::try_from(*sum) {
            Ok(number) => number.serialize(serializer),
            Err(_) => sum.to_string().serialize(serializer),
        }
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u128, D::Error> {
        match NumberOrString::deserialize(deserializer)? {
            NumberOrString::Number(number) => Ok(number.into()),
            NumberOrString::Text(text) => text.parse().map_err(D::Error::custom),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn t_quantile_matches_tables() {
        for (degrees, quantile, tolerance) in [
            (1.0, 12.706, 0.001),
            (2.0, 4.303, 0.001),
            (3.0, 3.182, 0.006),
            (4.0, 2.776, 0.002),
            (5.0, 2.571, 0.001),
            (10.0, 2.228, 0.001),
            (30.0, 2.042, 0.001),
            (1e9, 1.960, 0.001),
        ] {
            let actual = t_quantile(degrees);
            assert!((actual - quantile).abs() < tolerance, "{degrees} degrees: {actual}");
        }
    }
}
