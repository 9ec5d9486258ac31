//! Aggregates the metrics of many runs and derives statistics from them.

use std::collections::BTreeMap;

use anachron_statistics::{Estimate, Estimator, Pair, Ratio, Sample, Survival, event_rate};
use serde::{Deserialize, Serialize};

use super::{MetricValue, Metrics, distribution_name, matches_prefix};

/// The aggregated metrics of many runs, by name.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Sums(BTreeMap<String, Sum>);

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[allow(clippy::large_enum_variant)] // a row has few sums, and most are histograms
enum Sum {
    Share(Ratio),
    Ratio(Ratio),
    Times(Sample),
    Counts(Sample),
    TimeToEvent(Survival),
    /// The events and the nanoseconds.
    HourlyRate(Ratio),
    /// The runs with a negative value, which replace those with other values.
    Negative(Ratio),
}

const NANOS_PER_HOUR: f64 = 3.6e12;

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

/// The percentiles that are reported for a distribution unless others are named.
const PERCENTILES: [&str; 4] = ["p50", "p90", "p99", "p99.9"];

/// Splits a name such as `election.p95` into its distribution and a quantile between 0 and 1.
pub(super) fn split_percentile(name: &str) -> Option<(&str, f64)> {
    let (metric, digits) = name.rsplit_once(".p")?;
    let is_decimal =
        digits.split('.').all(|part| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()));
    let percent: f64 = digits.parse().ok()?;
    (is_decimal && percent > 0.0 && percent < 100.0).then_some((metric, percent / 100.0))
}

/// Returns the names of a metric's statistics that `wanted` selects: the mean, the percentiles in order, and the maximum.
pub fn selected_statistics(metric: &str, is_distribution: bool, wanted: &[String]) -> Vec<String> {
    let wants_all = wanted.iter().any(|wanted| matches_prefix(metric, wanted));
    if !is_distribution {
        return wants_all.then(|| metric.to_owned()).into_iter().collect();
    }
    let explicit =
        wanted.iter().filter(|name| name.starts_with(metric) && distribution_name(name) == Some(metric));
    let mut names: Vec<String> = explicit.cloned().collect();
    if wants_all {
        names.extend(PERCENTILES.iter().chain(&["mean", "max"]).map(|suffix| format!("{metric}.{suffix}")));
    }
    let rank = |name: &str| match &name[metric.len()..] {
        ".mean" => 0.0,
        _ => split_percentile(name).map_or(1.0, |(_, quantile)| quantile),
    };
    anachron_sorted::by(&mut names, |a, b| rank(a).total_cmp(&rank(b)).then_with(|| a.cmp(b)));
    names.dedup();
    names
}

impl Sum {
    fn new(value: &MetricValue) -> Self {
        match value {
            MetricValue::Share { .. } => Self::Share(Ratio::default()),
            MetricValue::Ratio { .. } => Self::Ratio(Ratio::default()),
            MetricValue::Times(_) => Self::Times(Sample::default()),
            MetricValue::Counts(_) => Self::Counts(Sample::default()),
            MetricValue::TimeToEvent { .. } => Self::TimeToEvent(Survival::default()),
            MetricValue::HourlyRate { .. } => Self::HourlyRate(Ratio::default()),
            MetricValue::Negative => Self::Negative(Ratio::default()),
        }
    }

    fn merge(&mut self, other: &Self) {
        match (self, other) {
            (Self::Share(sum), Self::Share(other))
            | (Self::Ratio(sum), Self::Ratio(other))
            | (Self::HourlyRate(sum), Self::HourlyRate(other))
            | (Self::Negative(sum), Self::Negative(other)) => sum.merge(other),
            (Self::TimeToEvent(sum), Self::TimeToEvent(other)) => sum.merge(other),
            (sum, Self::Negative(_)) => *sum = other.clone(),
            (Self::Times(sum), Self::Times(other)) | (Self::Counts(sum), Self::Counts(other)) => {
                sum.merge(other);
            }
            // A metric's name determines its kind, so the kinds differ only after a negative value, or if a sweep file was
            // edited by hand.
            _ => {}
        }
    }

    /// Returns the totals behind the proportion, ratio or mean, and its estimator.
    fn ratio(&self) -> (&Ratio, Estimator) {
        match self {
            Self::Share(sum) => (sum, Estimator::Proportion),
            Self::Times(sum) | Self::Counts(sum) => (&sum.mean, Estimator::Ratio),
            Self::Ratio(sum)
            | Self::TimeToEvent(Survival { exposure: sum, .. })
            | Self::HourlyRate(sum)
            | Self::Negative(sum) => (sum, Estimator::Ratio),
        }
    }

    /// Estimates one of the [`selected_statistics`].
    fn estimate(&self, statistic: &str) -> Option<Estimate> {
        if let Self::Times(sample) | Self::Counts(sample) = self {
            if let Some((_, quantile)) = split_percentile(statistic) {
                return sample.quantile(quantile);
            }
            if statistic.strip_suffix(".max").is_some() {
                return sample.max().map(|value| Estimate { value, interval: None });
            }
        }
        match self {
            Self::TimeToEvent(survival) => match split_percentile(statistic) {
                Some((_, quantile)) => survival.quantile(quantile),
                None if statistic.strip_suffix(".mean").is_some() => survival.mean(),
                None => survival.max().map(|value| Estimate { value, interval: None }),
            },
            Self::HourlyRate(exposure) => hourly_rate(exposure),
            Self::Negative(_) => None,
            _ => {
                let (ratio, estimator) = self.ratio();
                estimator.estimate(ratio)
            }
        }
    }

    fn unit(&self) -> Unit {
        match self {
            Self::Share(_) => Unit::Share,
            Self::Times(_) | Self::TimeToEvent(_) => Unit::Time,
            Self::Ratio(_) | Self::Counts(_) | Self::HourlyRate(_) | Self::Negative(_) => Unit::Count,
        }
    }

    fn is_distribution(&self) -> bool {
        matches!(self, Self::Times(_) | Self::Counts(_) | Self::TimeToEvent(_))
    }

    /// Returns whether the sums of a [`Pair`] suit its estimate. They do not suit the rate of a rare event.
    fn can_be_paired(&self) -> bool {
        !matches!(self, Self::TimeToEvent(_) | Self::HourlyRate(_) | Self::Negative(_))
    }
}

fn hourly_rate(exposure: &Ratio) -> Option<Estimate> {
    let Estimate { value, interval } = event_rate(exposure)?;
    let interval = interval.map(|(low, high)| (low * NANOS_PER_HOUR, high * NANOS_PER_HOUR));
    Some(Estimate { value: value * NANOS_PER_HOUR, interval })
}

impl Sums {
    /// Adds the metrics of one run.
    pub fn add(&mut self, metrics: &Metrics) {
        for (name, value) in &metrics.0 {
            let is_first_negative =
                *value == MetricValue::Negative && !matches!(self.0.get(name), Some(Sum::Negative(_)));
            if is_first_negative || !self.0.contains_key(name) {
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
                (Sum::TimeToEvent(sum), &MetricValue::TimeToEvent { time, has_occurred }) => {
                    if has_occurred {
                        sum.add_event(time);
                    } else {
                        sum.add_censored(time);
                    }
                }
                (Sum::HourlyRate(sum), &MetricValue::HourlyRate { events, time }) => sum.add(events, time),
                (Sum::Negative(sum), MetricValue::Negative) => sum.add(1, 1),
                (Sum::Negative(_), _) => {}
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
            _ => None,
        }
    }

    /// Returns the totals of a metric that is the time until an event.
    pub fn survival(&self, name: &str) -> Option<&Survival> {
        match self.0.get(name)? {
            Sum::TimeToEvent(survival) => Some(survival),
            _ => None,
        }
    }

    /// Returns the number of runs that have a value of a metric, unless a negative value has left that unknown.
    pub fn runs_with_value(&self, name: &str) -> Option<u64> {
        match self.0.get(name) {
            None => Some(0),
            Some(Sum::Negative(_)) => None,
            Some(sum) => Some(sum.ratio().0.runs),
        }
    }

    /// Returns the metrics that had a negative value in some run.
    pub fn negative_metrics(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, sum)| matches!(sum, Sum::Negative(_))).map(|(name, _)| &**name)
    }

    /// Returns whether a share is the same in every run. A share of runs is excluded, because its interval bounds the rate of rare runs.
    pub fn is_constant_share(&self, name: &str) -> bool {
        matches!(self.0.get(name), Some(Sum::Share(ratio)) if ratio.is_constant() && ratio.of > u128::from(ratio.runs))
    }

    /// Returns the statistics whose names equal or start with an entry of `wanted`, such as `latency`,
    /// `latency.read` or `latency.read.ok.p99`. They are sorted by metric name.
    pub fn statistics(&self, wanted: &[String]) -> Vec<Statistic> {
        let mut statistics = Vec::new();
        for (metric, sum) in &self.0 {
            for name in selected_statistics(metric, sum.is_distribution(), wanted) {
                statistics.extend(sum.estimate(&name).map(|estimate| Statistic {
                    name,
                    unit: sum.unit(),
                    estimate,
                }));
            }
        }
        statistics
    }

    /// Returns the percentiles whose intervals have both bounds, but rest on too few runs.
    pub fn doubtful_percentiles(&self, wanted: &[String]) -> Vec<String> {
        let mut names = Vec::new();
        for (metric, sum) in &self.0 {
            let (Sum::Times(sample) | Sum::Counts(sample)) = sum else { continue };
            for name in selected_statistics(metric, true, wanted) {
                if let Some((_, quantile)) = split_percentile(&name)
                    && let Some(Estimate { interval: Some((low, high)), .. }) = sample.quantile(quantile)
                    && low < high
                    && high.is_finite()
                    && sample.has_few_tail_bursts(quantile)
                {
                    names.push(name);
                }
            }
        }
        names
    }

    /// Estimates a statistic minus the same statistic of `other`, without pairing the runs by seed.
    pub fn unpaired_difference(&self, statistic: &str, other: &Self) -> Option<Estimate> {
        let name = distribution_name(statistic).unwrap_or(statistic);
        if name != statistic || !self.0.get(name)?.can_be_paired() || !other.0.get(name)?.can_be_paired() {
            let estimate = |sums: &Self| sums.0.get(name)?.estimate(statistic);
            return Some(estimate(self)?.minus(estimate(other)?, 0.0));
        }
        let (left, estimator) = self.0.get(statistic)?.ratio();
        Pair::unpaired_difference(left, other.0.get(statistic)?.ratio().0, estimator)
    }

    pub(super) fn ratios(&self) -> impl Iterator<Item = (&str, &Ratio)> {
        self.0.iter().map(|(name, sum)| (&**name, sum.ratio().0))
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
    /// For a percentile or a rare event, the confidence interval ignores that the runs are paired by seed, so it is usually
    /// wider than necessary.
    pub fn difference(&self, statistic: &str, left: &Sums, right: &Sums) -> Option<Estimate> {
        if let Some(name) = distribution_name(statistic).filter(|_| statistic.strip_suffix(".mean").is_none())
        {
            return self.0.get(name).and_then(|_| left.unpaired_difference(statistic, right));
        }
        let name = statistic.strip_suffix(".mean").unwrap_or(statistic);
        if !left.0.get(name)?.can_be_paired() || !right.0.get(name)?.can_be_paired() {
            return left.unpaired_difference(statistic, right);
        }
        let other = right.0.get(name)?;
        let ((left, estimator), (right, _)) = (left.0.get(name)?.ratio(), other.ratio());
        self.0.get(name)?.difference(left, right, estimator)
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
            Self::TimeToEvent { .. } | Self::HourlyRate { .. } | Self::Negative => (0, 0),
        }
    }
}
