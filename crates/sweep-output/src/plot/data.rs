//! The data files that accompany a plot. Times are in milliseconds, and shares are from 0 to 1.
//!
//! The selected statistics come first. Other kinds of failure and the steps of distributions follow them, in further
//! lines and columns.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::series::{Window, over_time};
use super::{distinct, problem_names, selected_names, sort_by_parameters};
use crate::header::Case;
use crate::metrics::{Statistic, Unit, counts, missing};
use crate::records::{
    case_cells, cell, csv_line, escape_formula, statistic_values, value_columns, with_metric_columns,
};
use crate::{Results, Row, metrics};

/// Returns the collected statistics of a row, and the counts among `names`.
fn statistics(row: Row<'_>, names: &[String]) -> Vec<Statistic> {
    [row.statistics(), counts::statistics(row, names)].concat()
}

/// A step of a cumulative distribution.
struct Step {
    value: f64,
    /// The share of the values that are at most as large.
    share: f64,
    /// The interval of that share. Only a survival curve has one.
    interval: Option<(f64, f64)>,
}

/// Returns the steps of a distribution. Those of a survival curve have the share of the runs that have had the event.
fn steps(row: Row<'_>, (metric, unit): &(String, Unit)) -> Vec<Step> {
    let divisor = if *unit == Unit::Time { 1e6 } else { 1.0 };
    if let Some(survival) = row.tally().metrics.survival(metric) {
        let has_intervals = !row.summary().all_runs_identical();
        let steps = survival.curve().into_iter().map(|step| Step {
            value: step.time / divisor,
            share: 1.0 - step.share,
            interval: has_intervals.then_some((1.0 - step.interval.1, 1.0 - step.interval.0)),
        });
        return steps.collect();
    }
    let steps = missing::cumulative_shares(row, metric).into_iter().flatten();
    steps.map(|(value, share)| Step { value: value / divisor, share, interval: None }).collect()
}

fn is_survival_curve(results: &Results, metric: &str) -> bool {
    results.rows().any(|row| row.tally().metrics.survival(metric).is_some())
}

/// Returns a CSV table with one line per row and statistic, and one per step of each distribution.
pub(super) fn csv(results: &Results, distributions: &[(String, Unit)]) -> String {
    let columns = ["value", "low", "high", "cumulative_share", "cumulative_low", "cumulative_high"];
    let columns = match distributions {
        [] => &columns[..3],
        _ if distributions.iter().any(|(metric, _)| is_survival_curve(results, metric)) => &columns[..],
        _ => &columns[..4],
    };
    let header_row = ["measure", "variant"].into_iter().chain(results.header.parameters());
    let mut text = csv_line(header_row.chain(columns.iter().copied())) + "\n";
    let mut add = |measure: &str, row: Row<'_>, values: [Option<f64>; 6]| {
        let names = [measure.to_owned()].into_iter().chain(case_cells(&results.header, row.case()));
        text += &csv_line(names.chain(values.into_iter().take(columns.len()).map(cell)));
        text.push('\n');
    };

    let (selected, problems) = (selected_names(results), problem_names(results));
    let selected = results.rows().map(|row| (row, statistics(row, &selected)));
    let problems = results.rows().map(|row| (row, counts::statistics(row, &problems)));
    for (row, statistics) in selected.chain(problems) {
        for statistic in statistics {
            let [value, low, high] = metrics::export_values(&statistic);
            add(&statistic.name, row, [value, low, high, None, None, None]);
        }
    }
    for distribution in distributions {
        for row in results.rows() {
            for Step { value, share, interval } in steps(row, distribution) {
                let (low, high) = interval.unzip();
                add(
                    &format!("{}.cdf", distribution.0),
                    row,
                    [Some(value), None, None, Some(share), low, high],
                );
            }
        }
    }
    text
}

/// Returns a tab-separated table for pgfplots or pandas, with one line per combination of parameter values or, if nothing is
/// varied, per variant. Each distribution has two further columns, and a survival curve four, with one line per step. Missing values are `nan`.
pub(super) fn tsv(results: &Results, distributions: &[(String, Unit)]) -> String {
    let selected = selected_names(results);
    let series = over_time(&selected);
    if series.iter().map(|(_, windows)| windows.len()).sum::<usize>() == selected.len() {
        return tsv_over_time(results, &series);
    }
    let (mut names, mut columns) = statistic_columns(results, &selected);
    for distribution in distributions {
        for row in results.rows() {
            let name = format!("{}:{}.cdf", row.label(), distribution.0);
            let steps = steps(row, distribution);
            let mut add = |suffix: &str, cell: fn(&Step) -> Option<f64>| {
                names.push(format!("{name}{suffix}"));
                columns.push(steps.iter().map(|step| number(cell(step))).collect());
            };
            add("", |step| Some(step.value));
            add("_share", |step| Some(step.share));
            if is_survival_curve(results, &distribution.0) {
                add("_share_low", |step| Some(step.interval?.0));
                add("_share_high", |step| Some(step.interval?.1));
            }
        }
    }

    let height = columns.iter().map(Vec::len).max().unwrap_or(0);
    let cells =
        |index: usize| columns.iter().map(move |column| column.get(index).cloned().unwrap_or(number(None)));
    line(names.into_iter()) + &(0..height).map(|index| line(cells(index))).collect::<String>()
}

/// Returns the names and the cells of the columns that hold the parameters and the statistics.
fn statistic_columns(results: &Results, selected: &[String]) -> (Vec<String>, Vec<Vec<String>>) {
    let header = &results.header;
    let is_varied = header.parameters().next().is_some();
    let variants = results.variants();
    let mut cases: Vec<&Case> =
        header.cases.iter().filter(|case| !is_varied || case.variant == variants[0]).collect();
    sort_by_parameters(header, &mut cases);
    let key = |variant: &str, case: &Case| json!([variant, case.parameters]).to_string();
    let mut seen = BTreeSet::new();
    cases.retain(|case| seen.insert(key(&case.variant, case)));
    let rows: BTreeMap<String, Row<'_>> =
        results.rows().map(|row| (key(row.variant(), row.case()), row)).collect();

    let mut keys: Vec<String> =
        header.parameters().map(|path| cases[0].short_path(path).to_owned()).collect();
    keys.extend((!is_varied).then(|| "variant".to_owned()));
    let key_cell = |case, index| case_cells(header, case).nth(index + usize::from(is_varied));
    let mut columns: Vec<Vec<String>> = (0..keys.len())
        .map(|index| cases.iter().filter_map(|case| key_cell(case, index)).collect())
        .collect();

    // If fields are varied, each variant has its own columns. Otherwise it has its own line.
    let owners: Vec<Option<&str>> =
        if is_varied { variants.iter().copied().map(Some).collect() } else { vec![None] };
    let mut names = Vec::new();
    for group in [selected, &problem_names(results)] {
        for &owner in &owners {
            let values_at = |case: &&Case| {
                let row = rows.get(&key(owner.unwrap_or(&case.variant), case)).copied();
                statistic_values(group, &row.map(|row| statistics(row, group)).unwrap_or_default()).concat()
            };
            let lines: Vec<Vec<Option<f64>>> = cases.iter().map(values_at).collect();
            columns.extend(
                (0..3 * group.len()).map(|index| lines.iter().map(|line| number(line[index])).collect()),
            );
            names.extend(group.iter().flat_map(|name| match owner.filter(|_| owners.len() > 1) {
                None => value_columns(name),
                Some(variant) if selected == [name.as_str()] => value_columns(variant),
                Some(variant) => value_columns(&format!("{variant}:{name}")),
            }));
        }
    }
    (with_metric_columns(keys, names.into_iter()), columns)
}

/// Returns a table with one line per window, for a sweep that has only metrics over time.
fn tsv_over_time(results: &Results, series: &[(&str, Vec<Window<'_>>)]) -> String {
    let rows: Vec<_> = results.rows().map(|row| (row.label(), row.statistics())).collect();
    let names = rows.iter().flat_map(|(row, _)| {
        series.iter().flat_map(move |(name, _)| value_columns(&format!("{row}:{name}")))
    });
    let mut text = line(["start", "end"].map(str::to_owned).into_iter().chain(names));
    for window in distinct(series.iter().flat_map(|(_, windows)| windows).map(|(window, _)| window)) {
        let name_in = |windows: &[Window<'_>]| {
            windows.iter().find(|(other, _)| other == window).map_or("", |(_, name)| name).to_owned()
        };
        let names: Vec<String> = series.iter().map(|(_, windows)| name_in(windows)).collect();
        #[allow(clippy::cast_precision_loss)] // exact for the first 100 days
        let times = [window.start, window.end].map(|nanos| Some(nanos as f64 / 1e6));
        let values = rows.iter().flat_map(|(_, statistics)| statistic_values(&names, statistics)).flatten();
        text += &line(times.into_iter().chain(values).map(number));
    }
    text
}

fn number(value: Option<f64>) -> String {
    value.map_or_else(|| "nan".to_owned(), |value| value.to_string())
}

/// Formats a tab-separated line. Whitespace within a cell is replaced, because pgfplots splits at any
/// whitespace and has no quoting.
fn line(cells: impl Iterator<Item = String>) -> String {
    cells.map(|cell| escape_formula(&cell).replace(char::is_whitespace, "_")).collect::<Vec<_>>().join("\t")
        + "\n"
}
