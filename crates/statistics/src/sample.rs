//! A compact histogram for the mean and percentiles of durations or counts over many runs.
//!
//! The buckets are the narrowest of which at most 2,048 are in use, but their relative width never exceeds 1/128. A small
//! sample is therefore exact, and a narrow distribution has narrow buckets however far it is from zero. The width depends
//! only on the set of values, not on the order in which they are added or merged.
//!
//! A percentile's confidence interval is derived from the interval for the proportion of values at or below
//! the percentile (Woodruff 1952), clustered by run. For one run, let `c` be the cumulative count up to a
//! bucket and `n` the total count. The interval needs the sums of `c²` and `c · n` over runs. Each bucket
//! stores the amount by which these sums exceed those for the previous bucket. Because `c` changes only at
//! buckets that contain some of the run's values, adding a run updates only those buckets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::bucket::{Bucket, Precision};
use crate::{Estimate, Ratio, Z, t_quantile, to_f64};

/// A histogram of the values from many runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sample {
    /// The ratio of the values' sum to their count.
    pub mean: Ratio,
    /// The non-empty buckets by index, in increasing order of value.
    buckets: BTreeMap<u64, Bucket>,
    /// The precision of the buckets. A file omits it if it is the lowest.
    #[serde(default, skip_serializing_if = "Precision::is_lowest")]
    precision: Precision,
}

impl Default for Sample {
    fn default() -> Self {
        Self { mean: Ratio::default(), buckets: BTreeMap::new(), precision: Precision::HIGHEST }
    }
}

/// The number of buckets above which the precision is lowered.
const MAX_BUCKETS: usize = 2048;

impl Sample {
    /// Adds one run's values, sorting them in place.
    pub fn add(&mut self, values: &mut [u64]) {
        values.sort_unstable();
        let sum: u128 = values.iter().map(|&value| u128::from(value)).sum();
        self.mean.add(u64::try_from(sum).unwrap_or(u64::MAX), values.len() as u64);
        let (total, mut before) = (values.len() as u128, 0_u128);
        let mut rest = &*values;
        while let Some(&min) = rest.first() {
            let index = self.precision.index(min);
            let (_, limit) = self.precision.bounds(index);
            let group;
            (group, rest) = rest.split_at(rest.iter().take_while(|&&value| value <= limit).count());
            let cumulative = before + group.len() as u128;
            let bucket = Bucket {
                count: group.len() as u64,
                sum: group.iter().map(|&value| u128::from(value)).sum(),
                square: cumulative * cumulative - before * before,
                product: (cumulative - before) * total,
                extremes: group.last().map(|&max| (min, max)),
            };
            self.buckets.entry(index).or_default().merge(&bucket);
            self.limit_size();
            before = cumulative;
        }
    }

    /// Adds the values from other runs.
    pub fn merge(&mut self, other: &Self) {
        self.mean.merge(&other.mean);
        if other.precision < self.precision {
            self.set_precision(other.precision);
        }
        self.add_buckets(&other.buckets, other.precision);
        self.limit_size();
    }

    /// Adds buckets whose precision is at least that of this histogram.
    fn add_buckets(&mut self, buckets: &BTreeMap<u64, Bucket>, precision: Precision) {
        for (&index, bucket) in buckets {
            self.buckets.entry(self.precision.index(precision.bounds(index).0)).or_default().merge(bucket);
        }
    }

    fn set_precision(&mut self, lower: Precision) {
        let buckets = std::mem::take(&mut self.buckets);
        let old = std::mem::replace(&mut self.precision, lower);
        self.add_buckets(&buckets, old);
    }

    #[inline]
    fn limit_size(&mut self) {
        if self.buckets.len() > MAX_BUCKETS && !self.precision.is_lowest() {
            let values: Vec<u64> = self.buckets.keys().map(|&index| self.precision.bounds(index).0).collect();
            self.set_precision(self.precision.lower_to_fit(&values, MAX_BUCKETS));
        }
    }

    /// Returns the number of values.
    pub fn count(&self) -> u64 {
        u64::try_from(self.mean.of).expect("the count fits in u64")
    }

    /// Estimates the mean.
    pub fn mean(&self) -> Option<Estimate> {
        self.mean.ratio()
    }

    /// Returns the maximum.
    pub fn max(&self) -> Option<f64> {
        self.buckets.last_key_value().map(|(_, bucket)| bucket.value_at(to_f64(bucket.count.into())))
    }

    /// Returns the empirical distribution function: each bucket's mean, with the proportion of values up to
    /// and including that bucket.
    pub fn cdf(&self) -> Vec<(f64, f64)> {
        let mut cumulative = 0;
        let step = |bucket: &Bucket| {
            cumulative += u128::from(bucket.count);
            (bucket.mean(), to_f64(cumulative) / to_f64(self.mean.of))
        };
        self.buckets.values().map(step).collect()
    }

    /// Returns the mean and the number of the values in each bucket, in increasing order.
    pub(crate) fn groups(&self) -> impl Iterator<Item = (f64, f64)> {
        self.buckets.values().map(|bucket| (bucket.mean(), to_f64(bucket.count.into())))
    }

    /// Estimates the `q`-quantile, or returns `None` if there are no values.
    ///
    /// There is no interval if there is only one run or all values are equal. The interval includes the whole of the buckets
    /// at its ends. If too few values lie beyond the quantile to bound it, the upper bound is infinite, or the lower one zero.
    pub fn quantile(&self, q: f64) -> Option<Estimate> {
        // The maximum of n values exceeds the quantile with probability `1 − qⁿ`. That reaches 97.5% when
        // `(1 − q) · n` is about this large.
        const MIN_TAIL_COUNT: f64 = 3.69;
        let (index, value) = self.quantile_bucket(q)?;
        let cumulative = self.sums_up_to(index);
        let varies =
            self.buckets.len() > 1 || self.buckets[&index].extremes.is_some_and(|(min, max)| min < max);
        let interval = (self.mean.runs > 1 && varies).then(|| {
            let effective_size = self.effective_sample_size(cumulative);
            // The number of values below the true quantile is binomial. Half a value is the correction for continuity.
            let margin = Z * (q * (1.0 - q) / effective_size).sqrt() + 0.5 / effective_size;
            let (low, high) = (q - margin, q + margin);
            let is_bounded = |tail: f64| tail * effective_size >= MIN_TAIL_COUNT;
            let extremes = |q| {
                let index = self.quantile_bucket(q).map_or(index, |(index, _)| index);
                self.buckets[&index].extremes.unwrap_or_else(|| self.precision.bounds(index))
            };
            (
                if q >= 0.5 || is_bounded(q) { to_f64(extremes(low).0.into()) } else { 0.0 },
                if is_bounded(1.0 - q) { to_f64(extremes(high).1.into()) } else { f64::INFINITY },
            )
        });
        Some(Estimate { value, interval })
    }

    /// Returns whether the tail beyond the `q`-quantile consists of too few bursts to trust that quantile's interval.
    ///
    /// Such a sample usually lacks the rare long bursts, so it underestimates both the quantile and its variance.
    pub fn has_few_tail_bursts(&self, q: f64) -> bool {
        const MIN_BURSTS: f64 = 30.0;
        const MAX_DESIGN_EFFECT: f64 = 1.5;
        const TAIL_START: f64 = 0.9;
        let size_at = |q| Some(self.effective_sample_size(self.sums_up_to(self.quantile_bucket(q)?.0)));
        let Some((effective_size, tail_size)) = size_at(q).zip(size_at(TAIL_START)) else { return false };
        let bursts = ((1.0 - q) * effective_size).min(to_f64(self.mean.runs.into()));
        // The few values beyond a far quantile may happen not to show the dependence that the whole tail has.
        let is_dependent = to_f64(self.mean.of) > MAX_DESIGN_EFFECT * effective_size.min(tail_size);
        q >= TAIL_START && bursts < MIN_BURSTS && is_dependent
    }

    /// Returns the index of the bucket that contains the `q`-quantile, and an estimate of that quantile.
    fn quantile_bucket(&self, q: f64) -> Option<(u64, f64)> {
        let mut rank = (q.min(1.0) * to_f64(self.mean.of) * (1.0 - 1e-12)).ceil().max(1.0);
        for (&index, bucket) in &self.buckets {
            let count = to_f64(bucket.count.into());
            if rank <= count {
                return Some((index, bucket.value_at(rank)));
            }
            rank -= count;
        }
        None
    }

    /// Adds up `count`, `square` and `product` over the buckets up to and including `last`. `sum` stays zero.
    fn sums_up_to(&self, last: u64) -> Bucket {
        let mut sums = Bucket::default();
        for bucket in self.buckets.range(..=last).map(|(_, bucket)| bucket) {
            sums.count += bucket.count;
            sums.square += bucket.square;
            sums.product += bucket.product;
        }
        sums
    }

    /// Returns the effective sample size for the proportion of values up to a bucket: the number of
    /// independent values that would give the same variance. If the variance is zero, that size is unknown
    /// and each run counts as one value.
    fn effective_sample_size(&self, cumulative: Bucket) -> f64 {
        let (total, runs) = (to_f64(self.mean.of), to_f64(self.mean.runs.into()));
        if self.mean.has_one_trial_per_run() {
            return total;
        }
        let proportion = to_f64(cumulative.count.into()) / total;
        let squares = to_f64(cumulative.square) - 2.0 * proportion * to_f64(cumulative.product)
            + proportion * proportion * to_f64(self.mean.of_of);
        let variance = squares * self.mean.bessel_correction() / total / total;
        let trial_variance = proportion * (1.0 - proportion);
        let effective_size = if variance > 0.0 && trial_variance > 0.0 {
            (trial_variance / variance).min(total)
        } else {
            runs.min(total)
        };
        let t_adjustment = Z / t_quantile(runs - 1.0);
        effective_size * t_adjustment * t_adjustment
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A deterministic linear congruential generator.
    struct Lcg(u64);

    impl Lcg {
        fn below(&mut self, bound: u64) -> u64 {
            self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (self.0 >> 33) % bound
        }
    }

    #[test]
    fn buckets_are_ordered_and_narrow() {
        let bucket_index = |value| Precision::default().index(value);
        let values = (0..600)
            .chain((9..64).flat_map(|bits| [(1 << bits) - 1, 1 << bits, (1 << bits) + (1 << (bits - 1))]));
        let values: Vec<u64> = values.collect();
        for pair in values.windows(2).filter(|pair| pair[0] <= pair[1]) {
            assert!(bucket_index(pair[0]) <= bucket_index(pair[1]), "{pair:?}");
            assert!(
                pair[1] - pair[0] <= pair[0] / 100 || bucket_index(pair[0]) < bucket_index(pair[1]),
                "{pair:?}"
            );
        }
    }

    #[test]
    fn percentiles_match_sorted_values() {
        let (mut sample, mut values, mut rng) = (Sample::default(), Vec::new(), Lcg(7));
        for _ in 0..200 {
            let mut run: Vec<u64> = (0..50).map(|_| 1000 + rng.below(1000) * rng.below(1000)).collect();
            values.extend(run.iter().copied());
            sample.add(&mut run);
        }
        values.sort_unstable();
        for q in [0.5, 0.9, 0.99, 0.999] {
            #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
            let exact = to_f64(values[(q * 10_000.0) as usize - 1].into());
            let estimate = sample.quantile(q).expect("values");
            assert!((estimate.value / exact - 1.0).abs() < 0.01, "{q}: {} and {exact}", estimate.value);
            let (low, high) = estimate.interval.expect("an interval");
            assert!(
                low <= estimate.value && estimate.value <= high && high < 1.3 * exact,
                "{q}: {estimate:?}"
            );
        }
    }

    #[test]
    fn constant_is_exact_and_sparse_tail_is_unbounded() {
        let mut sample = Sample::default();
        (0..30).for_each(|_| sample.add(&mut [4_000_001, 4_000_001]));
        assert_eq!(sample.quantile(0.5), Some(Estimate { value: 4_000_001.0, interval: None }));
        sample.add(&mut [4_000_001, 5_000_000]);
        let (_, high) = sample.quantile(0.999).and_then(|estimate| estimate.interval).expect("an interval");
        assert!(high.is_infinite());
        assert_eq!(Sample::default().quantile(0.5), None);
    }

    /// About 95% of intervals contain the true value, even though the values within a run are highly
    /// correlated.
    #[test]
    fn intervals_have_nominal_coverage_with_clustered_runs() {
        let (mut rng, mut median_covered, mut mean_covered) = (Lcg(1), 0, 0);
        for _ in 0..400 {
            let mut sample = Sample::default();
            for _ in 0..100 {
                let run_offset = rng.below(100_000);
                sample.add(&mut (0..20).map(|_| run_offset + rng.below(5000)).collect::<Vec<_>>());
            }
            let covers = |estimate: Option<Estimate>, truth: f64| {
                let (low, high) = estimate.and_then(|estimate| estimate.interval).expect("an interval");
                u32::from(low <= truth && truth <= high)
            };
            median_covered += covers(sample.quantile(0.5), 52_500.0);
            mean_covered += covers(sample.mean(), 52_500.0);
        }
        assert!(
            (368..=396).contains(&median_covered) && (368..=396).contains(&mean_covered),
            "{median_covered} and {mean_covered} of 400"
        );
    }

    #[test]
    fn precision_does_not_depend_on_sharding() {
        let mut rng = Lcg(3);
        let mut whole = Sample::default();
        let mut shards = [Sample::default(), Sample::default(), Sample::default()];
        for (shard, runs) in shards.iter_mut().zip([1, 60, 200]) {
            for _ in 0..runs {
                let mut run: Vec<u64> = (0..50).map(|_| 300_000_000 + rng.below(runs * 50_000)).collect();
                whole.add(&mut run);
                shard.add(&mut run);
            }
        }
        assert!(shards[0].precision > shards[1].precision && shards[1].precision > whole.precision);
        for order in [[0, 1, 2], [2, 0, 1]] {
            let mut merged = Sample::default();
            for shard in order {
                merged.merge(&shards[shard]);
            }
            assert_eq!(merged, whole);
        }
        assert!(whole.buckets.len() <= MAX_BUCKETS);
    }

    #[test]
    fn interval_of_a_released_histogram_spans_its_bucket() {
        // 99 runs measured 1,001, which is in the bucket from 1,000 to 1,003, and one measured 2.
        let text = r#"{"mean":{"runs":100,"total":99101,"of":100,"total_total":99198103,"total_of":99101,"of_of":100},"buckets":{"2":[1,2,1,1],"506":[99,99099,99,99]}}"#;
        let sample: Sample = serde_json::from_str(text).expect("a sample");
        assert_eq!(sample.quantile(0.5), Some(Estimate { value: 1001.0, interval: Some((1000.0, 1003.0)) }));
        assert_eq!(serde_json::to_string(&sample).expect("JSON"), text);
    }

    #[test]
    fn merges_exactly_and_round_trips() {
        let (mut combined, mut first, mut second) = (Sample::default(), Sample::default(), Sample::default());
        for run in 0..50_u64 {
            let values: Vec<u64> = (0..run).map(|nth| run * nth * 1_000_000_000).collect();
            combined.add(&mut values.clone());
            if run < 20 { first.add(&mut values.clone()) } else { second.add(&mut values.clone()) }
        }
        second.merge(&first);
        assert_eq!(combined, second);
        let text = serde_json::to_string(&combined).expect("JSON");
        assert_eq!(serde_json::from_str::<Sample>(&text).expect("a sample"), combined);
    }
}
