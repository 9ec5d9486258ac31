//! Counts the runs that have a value of a metric, so that no figure leaves out the others silently.
//!
//! This applies to custom metrics, to lost writes, and to the built-in metrics that have one value per run. The others pool their operations or
//! elections, so a run without any is not missing.

use anachron_findings::metrics::{distribution_name, split_window};
use anachron_report::notice::{Notice, Shown};
use anachron_report::number::{count, thousands};

use crate::Row;

/// The built-in metrics that have one value per run, but not in every run.
const ONE_PER_RUN: [&str; 2] = ["leaderless", "outage"];

/// The metrics of lost writes, which a run lacks if it cannot show whether it has lost any.
const LOSSES: [&str; 2] = ["anomalies.lost-write", "lost-writes"];

/// Returns the metric of a statistic, such as `A:outage` for `A:outage.p99`.
pub(crate) fn metric_of(statistic: &str) -> &str {
    distribution_name(statistic).unwrap_or(statistic)
}

/// Returns the number of a row's runs that have a value of a metric, if that is counted.
pub(crate) fn runs_with_value(row: Row<'_>, metric: &str) -> Option<u64> {
    let runs = row.tally().metrics.runs_with_value(metric)?;
    let name = metric.rsplit(':').next()?;
    let mut definitions = row.header().custom_metrics.iter().filter_map(|text| text.split_once('='));
    let is_custom = definitions.any(|(custom, _)| custom.trim() == name);
    let is_loss = LOSSES.contains(&name);

    // Without any value, any other built-in metric does not apply to the row, and a window lies after the workload.
    let is_counted = if runs == 0 {
        (is_custom || is_loss) && split_window(metric).is_none()
    } else {
        is_custom || is_loss || ONE_PER_RUN.contains(&name)
    };
    is_counted.then_some(runs)
}

/// Like [`runs_with_value`], but returns `None` if every run has a value.
pub(crate) fn runs_if_incomplete(row: Row<'_>, metric: &str) -> Option<u64> {
    runs_with_value(row, metric).filter(|&runs| runs < row.summary().seeds)
}

/// Returns the cumulative distribution of a metric. If some runs lack a value, it ends at the share of the others.
#[allow(clippy::cast_precision_loss)] // only for plots
pub(crate) fn cumulative_shares(row: Row<'_>, metric: &str) -> Option<Vec<(f64, f64)>> {
    let end = runs_if_incomplete(row, metric).map_or(1.0, |runs| runs as f64 / row.summary().seeds as f64);
    let steps = row.tally().metrics.cdf(metric)?;
    Some(steps.into_iter().map(|(value, share)| (value, share * end)).collect())
}

/// Returns a note for each metric that some runs lack. The table has the same counts, and also those of windows.
pub(crate) fn notes(row: Row<'_>) -> Vec<Notice> {
    let mut metrics: Vec<&str> = row.header().statistics.iter().map(|name| metric_of(name)).collect();
    metrics.dedup();
    metrics.retain(|metric| split_window(metric).is_none());

    let mut notes = Vec::new();
    for metric in metrics {
        let Some(runs) = runs_if_incomplete(row, metric) else { continue };
        let text = format!(
            "`{metric}` has a value in {} of {}, and its figures leave out the others",
            thousands(runs),
            count(row.summary().seeds, "run")
        );
        notes.push(Notice::note("missing-values", text).shown(Shown::IfVerbose));
    }
    notes
}
