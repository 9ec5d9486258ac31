//! Selects the metrics that a sweep or a run collects, and computes them for a single run.

use std::sync::atomic::AtomicBool;

use anachron_experiment::metrics::{Selection, Sums, built_in_metrics, expand_groups, statistic_names};
use anachron_experiment::{Experiment, RunResult};
use anachron_sorted::SortedSet;

use super::Error;

/// Validates and expands the requested metrics. `all` selects every metric, and custom metrics are always included.
///
/// # Errors
/// Fails if the experiment has no metric with one of the names.
pub fn select(experiment: &Experiment, requested: &[String]) -> Result<Vec<String>, Error> {
    select_for_rows(&[experiment], requested)
}

/// Like [`select`], for the rows of a sweep. A name must be valid in one of them.
pub(super) fn select_for_rows(rows: &[&Experiment], requested: &[String]) -> Result<Vec<String>, Error> {
    let experiment = rows[0];
    let literal_error = experiment.own.iter().find_map(|custom| custom.literal_error(rows));
    if let Some(message) =
        literal_error.or_else(|| rows.iter().find_map(|row| row.measurement_error(requested)))
    {
        return Err(Error::Syntax(message));
    }
    let built_in = built_in_metrics().iter().map(|metric| metric.name.to_owned());
    let mut selected = requested.to_vec();
    if requested.iter().any(|name| name == "all") {
        selected = built_in.clone().chain(experiment.own.iter().map(|custom| custom.name.clone())).collect();
        let covered = statistic_names(experiment, &selected);
        let adds_statistics = |name: &&String| {
            statistic_names(experiment, std::slice::from_ref(name)).iter().any(|name| !covered.contains(name))
        };
        selected.extend(requested.iter().filter(adds_statistics).cloned());
    }
    for custom in &experiment.own {
        // A name has the form `[GROUP:]METRIC[.STATISTIC]`.
        let selects_this_metric = |name: &String| {
            name.rsplit(':').next().and_then(|name| name.split('.').next()) == Some(&custom.name)
        };
        if !selected.iter().any(selects_this_metric) {
            selected.push(custom.default_statistic());
        }
    }
    if let Some(name) = selected
        .iter()
        .find(|&name| rows.iter().all(|row| statistic_names(row, std::slice::from_ref(name)).is_empty()))
    {
        let available = statistic_names(experiment, &built_in.collect::<Vec<_>>());
        return Err(Error::UnknownMetric { name: name.clone(), available });
    }
    Ok(union(rows, |row| expand_groups(row, &selected)))
}

/// Returns the names of the first row, followed by those that only later rows have, such as the metrics of further nodes.
pub(super) fn union(rows: &[&Experiment], names_of: impl Fn(&Experiment) -> Vec<String>) -> Vec<String> {
    let mut names = names_of(rows[0]);
    let mut seen: SortedSet<String> = names.iter().cloned().collect();
    names.extend(rows[1..].iter().flat_map(|row| names_of(row)).filter(|name| seen.insert(name.clone())));
    names
}

/// Computes the selected metrics for one run, with its caveats and threshold. The run is repeated if a metric needs its trace.
pub fn sums_of_run(
    experiment: &Experiment,
    run: &RunResult,
    selected: &[String],
    interrupted: &AtomicBool,
) -> Sums {
    let mut sums = Sums::default();
    sums.add(&Selection::with_context(experiment, selected).compute(experiment, run, interrupted));
    sums
}
