//! Turns the counts in a sweep's first table into shares of its runs, so that they can be plotted like metrics.

use anachron_report::number::wilson;

use super::{Estimate, Statistic, Unit};
use crate::text::failed;
use crate::{Criterion, Results, Row};

pub(crate) const VIOLATIONS: &str = "violations";
pub(crate) const BROKEN_GUARANTEES: &str = "broken-guarantees";
const UNEXPECTED: &str = "unexpected";
const FAILED: &str = "failed";
const UNDECIDED: &str = "undecided";

/// The reasons other than a violation for which a sweep does not pass.
pub(crate) const PROBLEMS: [&str; 4] = [BROKEN_GUARANTEES, UNEXPECTED, FAILED, UNDECIDED];

/// Returns the number of runs that a name counts and the number that it could count, if the row has that count.
fn runs(row: Row<'_>, name: &str) -> Option<(u64, u64)> {
    let summary = row.summary();
    let decided = summary.seeds - summary.undecided;
    Some(match name {
        VIOLATIONS => (row.not_linearizable(), decided),
        BROKEN_GUARANTEES => {
            let is_campaign = row.header().criterion == Criterion::Guarantees;
            (
                row.broken_guarantees().or(is_campaign.then_some(summary.violations + summary.unsound))?,
                decided,
            )
        }
        UNEXPECTED if row.header().expect.is_some() => (row.unexpected(), summary.seeds),
        FAILED => (failed(row), summary.seeds),
        UNDECIDED => (row.undecided(), summary.seeds),
        "diverged" if summary.diverged == 0 && row.coverage().is_convergence_unknown => (0, 0),
        "diverged" => (summary.diverged, summary.seeds),
        "stuck" => (summary.stuck, summary.seeds),
        _ => return None,
    })
}

/// Returns whether the sweep has a count with this name.
pub(super) fn exists(results: &Results, name: &str) -> bool {
    results.rows().any(|row| runs(row, name).is_some())
}

/// Returns whether a count is positive in some row.
pub(crate) fn has_occurred(results: &Results, name: &str) -> bool {
    results.rows().filter_map(|row| runs(row, name)).any(|(hits, _)| hits > 0)
}

/// Returns the [`PROBLEMS`] that have occurred.
pub(crate) fn problems(results: &Results) -> Vec<&'static str> {
    let mut problems: Vec<&str> = PROBLEMS.into_iter().filter(|name| has_occurred(results, name)).collect();
    // The runs that broke a guarantee include those with a run failure.
    if problems.contains(&BROKEN_GUARANTEES) {
        problems.retain(|name| *name != FAILED);
    }
    problems
}

/// Returns the share for each name that is a count, unless the sweep has collected a metric with that name.
pub(crate) fn statistics(row: Row<'_>, names: &[String]) -> Vec<Statistic> {
    let of_name = |name: &String| {
        let (hits, total) = runs(row, name)?;
        share(row, name.clone(), hits, total)
    };
    names.iter().filter(|name| !row.header().metrics.contains(name)).filter_map(of_name).collect()
}

/// Returns `hits` of `total` runs as a statistic, unless `total` is zero.
pub(super) fn share(row: Row<'_>, name: String, hits: u64, total: u64) -> Option<Statistic> {
    let rate = (total > 0).then(|| wilson(hits.min(total), total))?;
    let interval = (!row.summary().all_runs_identical()).then_some((rate.low, rate.high));
    Some(Statistic { name, unit: Unit::Share, estimate: Estimate { value: rate.estimate, interval } })
}
