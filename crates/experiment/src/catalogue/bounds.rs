//! Tests the bounds on metrics: those of `expect.metrics` on each run, and those of `expect.seeds.metrics` on all the runs together.
//!
//! A bound applies to the estimate, and not to its confidence interval, because the seeds are fixed.

use anachron_checker::VerdictKind;
use anachron_findings::Problem;
use anachron_findings::metrics::{Statistic, Sums, Unit};
use anachron_scenario::{Bounds, Expectation, Quantity, SeedRange};
use anachron_sorted::SortedMap;
use anachron_trace::Fingerprint;
use anachron_vocabulary::VirtualDuration;

use super::{Case, Mismatch};
use crate::metrics::bounds::{SHARES_OF_FAILURES, is_rate_of_runs, to_number};
use crate::{Experiment, RunResult};

/// Returns the bounds on all the runs of the expectation's range together.
pub(super) fn range_bounds(expect: &Expectation) -> Vec<&Bounds> {
    if expect.seeds.is_none() {
        return Vec::new();
    }
    expect
        .range_metrics
        .iter()
        .chain(expect.metrics.iter().filter(|bounds| is_rate_of_runs(bounds)))
        .collect()
}

/// Returns whether the range has a bound on how many of its runs may fail apart from their verdict.
pub(super) fn bounds_failures(expect: &Expectation) -> bool {
    range_bounds(expect).iter().any(|bounds| SHARES_OF_FAILURES.contains(&bounds.metric.as_str()))
}

/// Returns the expected and the actual value of each metric that is out of bounds in one run.
pub(super) fn check_run(
    expect: &Expectation,
    experiment: &Experiment,
    result: &RunResult,
) -> Vec<(String, String)> {
    let own: Vec<&Bounds> =
        expect.metrics.iter().filter(|bounds| expect.seeds.is_none() || !is_rate_of_runs(bounds)).collect();
    if own.is_empty() {
        return Vec::new();
    }
    let sums = measure(&own, experiment, result);
    own.iter().filter_map(|bounds| out_of_bounds(bounds, statistic(&sums, bounds).as_ref())).collect()
}

/// The metrics of some runs of a range, and the runs to show if they are out of bounds.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct RangeTotals {
    sums: Sums,
    first: Option<Example>,
    first_undecided: Option<Example>,
    /// For each metric, the first runs with its lowest and its highest value.
    extremes: SortedMap<String, [(f64, Example); 2]>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
struct Example {
    seed: u64,
    fingerprint: Fingerprint,
}

impl RangeTotals {
    /// Measures one run of the range.
    pub(super) fn of_run(case: &Case<'_>, result: &RunResult) -> Self {
        let all_bounds = range_bounds(&case.variant.expect);
        let sums = measure(&all_bounds, &case.experiment, result);
        let example = Example { seed: result.seed, fingerprint: result.run.fingerprint };
        let values = all_bounds.iter().filter_map(|bounds| statistic(&sums, bounds));
        let extremes = values.map(|value| (value.name, [(value.estimate.value, example); 2])).collect();
        let is_undecided = result.verdict_kind() == VerdictKind::Undecided || result.run.step_limit_reached;
        Self { sums, first: Some(example), first_undecided: is_undecided.then_some(example), extremes }
    }

    /// Adds the runs of later seeds.
    pub(super) fn merge(&mut self, later: Self) {
        self.sums.merge(&later.sums);
        self.first = self.first.or(later.first);
        self.first_undecided = self.first_undecided.or(later.first_undecided);
        for (metric, [lowest, highest]) in later.extremes {
            let extremes = self.extremes.entry(metric).or_insert([lowest, highest]);
            if lowest.0 < extremes[0].0 {
                extremes[0] = lowest;
            }
            if highest.0 > extremes[1].0 {
                extremes[1] = highest;
            }
        }
    }

    /// Returns the bounds that the whole range does not meet. If one of its runs is undecided, so are they all.
    pub(super) fn mismatches(&self, expect: &Expectation) -> Vec<Mismatch> {
        let Some((first, SeedRange { from, to, .. })) = self.first.zip(expect.seeds) else {
            return Vec::new();
        };
        let mismatch = |problem, expected: &str, found, Example { seed, fingerprint }| {
            let expected = format!("{expected} over the seeds {from}..{to}");
            Mismatch { field: "seeds", expected, found, problem, seed, fingerprint }
        };
        if let Some(example) = self.first_undecided {
            return vec![mismatch(
                Problem::Undecided,
                "the metrics of every run",
                "an undecided run".to_owned(),
                example,
            )];
        }

        let mut mismatches = Vec::new();
        for bounds in range_bounds(expect) {
            let statistic = statistic(&self.sums, bounds);
            let Some((expected, found)) = out_of_bounds(bounds, statistic.as_ref()) else { continue };
            let is_too_high =
                statistic.zip(bounds.max).is_some_and(|(found, max)| found.estimate.value > to_number(max));
            let example = self
                .extremes
                .get(&bounds.metric)
                .map_or(first, |extremes| extremes[usize::from(is_too_high)].1);
            mismatches.push(mismatch(Problem::FalseStatement, &expected, found, example));
        }
        mismatches
    }
}

fn measure(all_bounds: &[&Bounds], experiment: &Experiment, result: &RunResult) -> Sums {
    let names: Vec<String> = all_bounds.iter().map(|bounds| bounds.metric.clone()).collect();
    let mut sums = Sums::default();
    sums.add(&experiment.metrics_with_groups(result, &names));
    sums
}

fn statistic(sums: &Sums, Bounds { metric, .. }: &Bounds) -> Option<Statistic> {
    sums.statistics(std::slice::from_ref(metric)).into_iter().find(|statistic| statistic.name == *metric)
}

/// Returns the expected and actual value of a metric as text, if it is out of bounds or has no samples.
fn out_of_bounds(
    Bounds { metric, min, max }: &Bounds,
    statistic: Option<&Statistic>,
) -> Option<(String, String)> {
    let unit = statistic.map_or(Unit::Count, |statistic| statistic.unit);
    let format_bound = |bound: Quantity| match bound {
        Quantity::Time(duration) => duration.to_string(),
        Quantity::Millionths(_) => format_value(to_number(bound), unit),
    };
    let limits = [("at least", min), ("at most", max)];
    let expected: Vec<String> = limits
        .iter()
        .filter_map(|(label, bound)| Some(format!("{label} {}", format_bound((**bound)?))))
        .collect();
    let expected = format!("{metric} {}", expected.join(" and "));
    let Some(statistic) = statistic else { return Some((expected, "no samples".to_owned())) };

    let value = statistic.estimate.value;
    let is_within =
        min.is_none_or(|min| value >= to_number(min)) && max.is_none_or(|max| value <= to_number(max));
    (!is_within).then(|| (expected, format_value(value, unit)))
}

#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the value is only displayed
fn format_value(value: f64, unit: Unit) -> String {
    match unit {
        Unit::Time => VirtualDuration(value as u64).to_string(),
        // This has two more digits than a bound can have.
        Unit::Share => format!("{}%", (value * 1e8).round() / 1e6),
        Unit::Count => value.to_string(),
    }
}
