//! Aggregates the metrics of many runs and derives statistics from them.

use std::collections::BTreeMap;

use anachron_statistics::{Estimate, Pair, Ratio, Sample};
use serde::{Deserialize, Serialize};

use super::{MetricValue, Metrics, distribution_name, matches_prefix};

/// The aggregated metrics of many runs, by name.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Sums(BTreeMap<String, Sum>);

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Sum {
    Share(Ratio),
    Ratio(Ratio),
    Times(Sample),
    Counts(Sample),
}

/// The unit of a statistic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// A proportion, from 0 to 1.
    Share,
    /// Nanoseconds.
    Time,
    /// A count, or a ratio of counts such as messages per operation.
    Count,
}

/// A statistic over many runs.
#[derive(Clone, PartialEq, Debug)]
pub struct Statistic {
    /// The name of the metric, with a suffix if it is a distribution: `latency.read.ok.p99`.
    pub name: String,
    /// The unit.
    pub unit: Unit,
    /// The estimated value.
    pub estimate: Estimate,
}

/// The statistics that are reported for a distribution.
pub(super) const DISTRIBUTION_STATISTICS: [&str; 6] = ["mean", "p50", "p90", "p99", "p99.9", "max"];

/// Computes one of the [`DISTRIBUTION_STATISTICS`].
fn compute_statistic(sample: &Sample, name: &str) -> Option<Estimate> {
    match name {
        "mean" => sample.mean(),
        "p50" => sample.quantile(0.5),
        "p90" => sample.quantile(0.9),
        "p99" => sample.quantile(0.99),
        "p99.9" => sample.quantile(0.999),
        _ => sample.max().map(|value| Estimate { value, interval: None }),
    }
}

impl Sum {
    fn new(value: &MetricValue) -> Self {
        match value {
            MetricValue::Share { .. } => Self::Share(Ratio::default()),
            MetricValue::Ratio { .. } => Self::Ratio(Ratio::default()),
            MetricValue::Times(_) => Self::Times(Sample::default()),
            MetricValue::Counts(_) => Self::Counts(Sample::default()),
        }
    }

    fn merge(&mut self, other: &Self) {
        match (self, other) {
            (Self::Share(sum), Self::Share(other)) | (Self::Ratio(sum), Self::Ratio(other)) => {
                sum.merge(other);
            }
            (Self::Times(sum), Self::Times(other)) | (Self::Counts(sum), Self::Counts(other)) => {
                sum.merge(other);
            }
            // A metric's name determines its kind, so the kinds differ only if a sweep file was edited by
            // hand.
            _ => {}
        }
    }

    /// Returns the totals behind the proportion, ratio or mean, and the function that estimates it.
    fn ratio(&self) -> (&Ratio, fn(&Ratio) -> Option<Estimate>) {
        match self {
            Self::Share(sum) => (sum, Ratio::proportion),
            Self::Ratio(sum) => (sum, Ratio::ratio),
            Self::Times(sum) | Self::Counts(sum) => (&sum.mean, Ratio::ratio),
        }
    }

    fn unit(&self) -> Unit {
        match self {
            Self::Share(_) => Unit::Share,
            Self::Times(_) => Unit::Time,
            Self::Ratio(_) | Self::Counts(_) => Unit::Count,
        }
    }
}

impl Sums {
    /// Adds the metrics of one run.
    pub fn add(&mut self, metrics: &Metrics) {
        for (name, value) in &metrics.0 {
            if !self.0.contains_key(name) {
                self.0.insert(name.clone(), Sum::new(value));
            }
            let sum = self.0.get_mut(name).expect("inserted above");
            match (sum, value) {
                (Sum::Share(sum), MetricValue::Share { hits: total, of: denominator })
                | (Sum::Ratio(sum), MetricValue::Ratio { total, of: denominator }) => {
                    sum.add(*total, *denominator);
                }
                (Sum::Times(sum), MetricValue::Times(values))
                | (Sum::Counts(sum), MetricValue::Counts(values)) => {
                    sum.add(&mut values.clone());
                }
                _ => unreachable!("a metric has the same kind in every run"),
            }
        }
    }

    /// Merges in the metrics that `other` has aggregated from other runs.
    pub fn merge(&mut self, other: &Self) {
        for (name, other) in &other.0 {
            match self.0.get_mut(name) {
                Some(sum) => sum.merge(other),
                None => drop(self.0.insert(name.clone(), other.clone())),
            }
        }
    }

    /// Returns the empirical cumulative distribution function of a metric, or `None` if it is missing or not
    /// a distribution.
    pub fn cdf(&self, name: &str) -> Option<Vec<(f64, f64)>> {
        match self.0.get(name)? {
            Sum::Times(sample) | Sum::Counts(sample) => Some(sample.cdf()),
            Sum::Share(_) | Sum::Ratio(_) => None,
        }
    }

    /// Returns the statistics whose names equal or start with an entry of `wanted`, such as `latency`,
    /// `latency.read` or `latency.read.ok.p99`. They are sorted by metric name.
    pub fn statistics(&self, wanted: &[String]) -> Vec<Statistic> {
        let all = self.0.iter().flat_map(|(name, sum)| match sum {
            Sum::Times(sample) | Sum::Counts(sample) => {
                let statistics = DISTRIBUTION_STATISTICS.map(|suffix| {
                    (format!("{name}.{suffix}"), sum.unit(), compute_statistic(sample, suffix))
                });
                statistics.to_vec()
            }
            Sum::Share(_) | Sum::Ratio(_) => {
                let (ratio, estimate) = sum.ratio();
                vec![(name.clone(), sum.unit(), estimate(ratio))]
            }
        });
        all.filter(|(name, ..)| wanted.iter().any(|wanted| matches_prefix(name, wanted)))
            .filter_map(|(name, unit, estimate)| Some(Statistic { name, unit, estimate: estimate? }))
            .collect()
    }
}

/// A seed-by-seed comparison of two rows of a sweep, for each proportion, ratio and mean.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Pairs(BTreeMap<String, Pair>);

impl Pairs {
    /// Adds the metrics of both rows for one seed.
    pub fn add(&mut self, left: &Metrics, right: &Metrics) {
        for (name, value) in &left.0 {
            if let Some(right) = right.0.get(name) {
                self.0.entry(name.clone()).or_default().add(value.ratio(), right.ratio());
            }
        }
    }

    /// Merges in the comparisons that `other` has aggregated from other seeds.
    pub fn merge(&mut self, other: &Self) {
        for (name, other) in &other.0 {
            self.0.entry(name.clone()).or_default().merge(other);
        }
    }

    /// Estimates a statistic of `left` minus the same statistic of `right`.
    ///
    /// For a percentile, the confidence interval ignores that the runs are paired by seed, so it is usually
    /// wider than necessary.
    pub fn difference(&self, statistic: &str, left: &Sums, right: &Sums) -> Option<Estimate> {
        if let Some(name) = distribution_name(statistic).filter(|_| statistic.strip_suffix(".mean").is_none())
        {
            let estimate = |sums: &Sums| match sums.0.get(name)? {
                Sum::Times(sample) | Sum::Counts(sample) => {
                    compute_statistic(sample, &statistic[name.len() + 1..])
                }
                Sum::Share(_) | Sum::Ratio(_) => None,
            };
            return self.0.get(name).and_then(|_| Some(estimate(left)?.minus(estimate(right)?, 0.0)));
        }
        let name = statistic.strip_suffix(".mean").unwrap_or(statistic);
        let ((left, estimate), (right, _)) = (left.0.get(name)?.ratio(), right.0.get(name)?.ratio());
        self.0.get(name)?.difference(left, right, estimate)
    }
}

impl MetricValue {
    /// Returns the numerator and denominator of the proportion, ratio or mean.
    fn ratio(&self) -> (u64, u64) {
        match self {
            Self::Share { hits: total, of: denominator } | Self::Ratio { total, of: denominator } => {
                (*total, *denominator)
            }
            Self::Times(values) | Self::Counts(values) => (values.iter().sum(), values.len() as u64),
        }
    }
}
