//! Formats the metrics of a sweep as a table.
//!
//! ```text
//! variant  loss  stale-reads   difference        violations
//! raft     0     0 %                             0
//! lamport  0     14 % (10–20)  14 points (8–20)  19
//! ```
//!
//! A sweep with only one row, or with a metric for each of several groups or periods, has a line for each statistic instead.

use std::collections::BTreeSet;
use std::ops::Range;

use anachron_findings::metrics::distribution_name;
use anachron_page::grid::Section;
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::{sanitize, split_table};

use super::tables::{dash, decided_runs, format_table, key_columns, name_rows};
use super::{Layout, counts, paragraphs};
use crate::metrics::{Estimate, Statistic, Unit};
use crate::{Results, Row, Summary, grouping, metrics};

/// The statistics that are shown of a distribution that is selected as a whole.
const ABRIDGED: [&str; 3] = [".mean", ".p50", ".p99"];

/// The mark of a percentile whose interval is doubtful.
const DOUBTFUL: char = '*';

/// The cells of one statistic, with an entry for each row of the sweep. An entry is empty if the row lacks it.
struct Column<'a> {
    name: &'a str,
    values: Vec<String>,
    differences: Vec<String>,
    /// Whether it is shown only because its distribution is selected as a whole.
    is_implied: bool,
}

/// Returns the section of the HTML report, with one line for each statistic of each row. It is empty if there are no metrics.
pub fn metrics_section(results: &Results, style: Style) -> Section {
    let layout = Layout::default();
    let columns = columns(results, layout, style);
    let table = if columns.is_empty() { Vec::new() } else { long_cells(results, &columns, style) };
    Section { title: "Metrics".to_owned(), table, paragraphs: notes(results, &columns) }
}

/// Returns the table and its notes for the terminal. It also shows the `counts`.
pub(super) fn metrics_text(
    results: &Results,
    counts: &[counts::Column],
    layout: Layout,
    style: Style,
) -> String {
    if layout.omits_metrics {
        return String::new();
    }
    let columns = columns(results, layout, style);
    let mut notes = notes(results, &columns);
    let is_long = is_broken_down(&columns) || results.rows().len() == 1;
    if !is_long && !columns.is_empty() {
        let mut legend = vec!["with 95% confidence intervals".to_owned()];
        if columns.iter().any(|column| has_text(&column.differences)) {
            legend.push(format!("differences are from {}", baseline(results)));
        }
        legend.extend(counts::legend(counts));
        notes.insert(0, format!("({})", legend.join("; ")));
        return wide_table(keys(results), &columns, counts, layout, style) + &paragraphs(&notes, style);
    }

    let mut text = String::new();
    if !counts.is_empty() {
        text = counts::table(results, counts, style) + "\n";
    }
    if !columns.is_empty() {
        let keys = 1 + keys(results)[0].len();
        text += &format_table(&long_cells(results, &columns, style), keys, style);
    }
    text + &paragraphs(&notes, style)
}

fn value_with_interval(unit: Unit, estimate: Estimate, layout: Layout, style: Style) -> String {
    if layout.is_full {
        return metrics::format(unit, estimate, dash(style));
    }
    let [_, text] = metrics::format_rounded(unit, estimate, dash(style));
    text
}

/// Returns the columns that name the rows. The name of the only variant would just widen the table.
fn keys(results: &Results) -> Vec<Vec<String>> {
    let mut keys = key_columns(results, "variant");
    if results.variants().len() == 1 && keys[0].len() > 1 {
        for line in &mut keys {
            line.remove(0);
        }
    }
    keys
}

/// Returns the label of a row, without the name of the only variant.
fn short_label(results: &Results, row: Row<'_>) -> String {
    match row.label().split_once(' ') {
        Some((_, fields))
            if results.variants().len() == 1 && fields.split(' ').all(|field| field.contains('=')) =>
        {
            fields.to_owned()
        }
        _ => row.label(),
    }
}

/// Returns whether a statistic is shown for several groups or periods, such as `regions:` or `every-1s:`.
fn is_broken_down(columns: &[Column<'_>]) -> bool {
    let mut seen = BTreeSet::new();
    !columns
        .iter()
        .filter_map(|column| column.name.rsplit_once(':'))
        .all(|(_, statistic)| seen.insert(statistic))
}

fn has_text(cells: &[String]) -> bool {
    cells.iter().any(|cell| !cell.is_empty())
}

/// Returns the statistics to show, except for those that no row has.
fn columns(results: &Results, layout: Layout, style: Style) -> Vec<Column<'_>> {
    let names = results.statistic_names();
    let mut columns: Vec<Column<'_>> = Vec::new();
    for name in names {
        let is_implied =
            metrics::whole_distribution(name, names).is_some() && !results.header.metrics.contains(name);
        if !is_implied || ABRIDGED.iter().any(|suffix| name.ends_with(suffix)) {
            columns.push(Column { name, values: Vec::new(), differences: Vec::new(), is_implied });
        }
    }

    for row in results.rows() {
        let statistics = [row.displayed_statistics(), metrics::counts::statistics(row, names)].concat();
        let doubtful = row.tally().metrics.doubtful_percentiles(&results.header.metrics);
        for column in &mut columns {
            let statistic = statistics.iter().find(|statistic| statistic.name == column.name);
            let value = statistic.map(|statistic| {
                let mut value = value_with_interval(statistic.unit, statistic.estimate, layout, style);
                let is_doubtful = statistic.estimate.interval.is_some() && doubtful.contains(&statistic.name);
                value.extend(is_doubtful.then_some(DOUBTFUL));
                value
            });
            column.values.push(value.unwrap_or_default());
            column
                .differences
                .push(statistic.and_then(|it| difference(row, it, layout, style)).unwrap_or_default());
        }
    }
    columns.retain(|column| has_text(&column.values));
    columns
}

/// Formats the difference from the baseline. Between two constant shares, it has no interval.
fn difference(row: Row<'_>, statistic: &Statistic, layout: Layout, style: Style) -> Option<String> {
    let mut estimate = row.difference(&statistic.name)?;
    let [own, other] =
        [row, row.baseline()?].map(|row| row.tally().metrics.is_constant_share(&statistic.name));
    if own && other {
        estimate = estimate.without_interval();
    }
    Some(metrics::in_points(&value_with_interval(statistic.unit, estimate, layout, style)))
}

/// Names the row, or the rows, that the others are compared with.
fn baseline(results: &Results) -> String {
    match results.baseline() {
        [] => results.rows().next().map(|row| short_label(results, row)).unwrap_or_default(),
        parts => parts.iter().map(|part| without_path_prefix(part)).collect::<Vec<_>>().join(" "),
    }
}

/// Formats a table with one line per row. It keeps the columns of a metric together.
fn wide_table(
    mut cells: Vec<Vec<String>>,
    columns: &[Column<'_>],
    counts: &[counts::Column],
    layout: Layout,
    style: Style,
) -> String {
    let keys = cells[0].len();
    let mut groups: Vec<Range<usize>> = Vec::new();
    let metric = |column: &Column<'_>| distribution_name(column.name).unwrap_or(column.name).to_owned();
    for group in columns.chunk_by(|a, b| metric(a) == metric(b)) {
        let start = cells[0].len();
        for column in group {
            push_column(&mut cells, sanitize(column.name, style), &column.values);
            // Percentiles are not paired by seed, so their differences are shown only on request.
            let is_compared = !column.is_implied || column.name.strip_suffix(".mean").is_some();
            if is_compared && has_text(&column.differences) {
                let is_obvious = columns.len() == 1 && !layout.is_full;
                let heading = if is_obvious {
                    "difference".to_owned()
                } else {
                    format!("difference in {}", column.name)
                };
                push_column(&mut cells, sanitize(&heading, style), &column.differences);
            }
        }
        groups.push(start..cells[0].len());
    }
    let start = cells[0].len();
    counts::append(&mut cells, counts);
    groups.push(start..cells[0].len());
    split_table(&cells, keys, &groups, style)
}

fn push_column(cells: &mut [Vec<String>], heading: String, values: &[String]) {
    for (line, cell) in cells.iter_mut().zip([heading].iter().chain(values)) {
        line.push(cell.clone());
    }
}

/// Returns the cells of a table with one line for each statistic of each row.
fn long_cells(results: &Results, columns: &[Column<'_>], style: Style) -> Vec<Vec<String>> {
    let keys = keys(results);
    let line = |first: &str, key: &[String], value: &str, difference: &str| {
        let mut line = [&[sanitize(first, style)], key, &[value.to_owned()]].concat();
        line.extend((results.rows().len() > 1).then(|| sanitize(difference, style)));
        line
    };
    let mut cells =
        vec![line("metric", &keys[0], "value (95% CI)", &format!("difference from {}", baseline(results)))];
    for column in columns {
        for ((key, value), difference) in keys[1..].iter().zip(&column.values).zip(&column.differences) {
            if !value.is_empty() {
                cells.push(line(column.name, key, value, difference));
            }
        }
    }
    cells
}

/// Returns the paragraphs that qualify the table.
fn notes(results: &Results, columns: &[Column<'_>]) -> Vec<String> {
    let names = results.statistic_names();
    if columns.is_empty() {
        let note = "None of the selected metrics has a value in these runs.";
        return if names.is_empty() { Vec::new() } else { vec![note.to_owned()] };
    }
    let has_doubts = columns.iter().flat_map(|column| &column.values).any(|value| value.ends_with(DOUBTFUL));
    let doubts = has_doubts.then(|| {
        format!(
            "{DOUBTFUL}: too few runs for this percentile: high values come in bursts, so the interval may be too low; \
             run more seeds"
        )
    });
    let has_violations_metric = names.iter().any(|name| name.ends_with("violations"));
    let mut hidden = results.rows().filter(|_| !has_violations_metric).filter_map(hidden_difference);
    let advice = hidden.next().map(|example| {
        let others = match hidden.count() as u64 {
            0 => String::new(),
            rows => format!(" The same goes for {}.", count(rows, "other row")),
        };
        format!(
            "{example} Too few runs have stale reads for `stale-reads` to show this difference; use \
             `--metric violations` instead.{others}"
        )
    });
    doubts.into_iter().chain(thresholds(results)).chain(advice).collect()
}

/// States the threshold of `available` once, or once for each value if the sweep varies it.
fn thresholds(results: &Results) -> Vec<String> {
    if let Some(max_wait) = results.shared_max_wait() {
        return vec![metrics::describe_max_wait(max_wait)];
    }
    let rows = results.rows().filter_map(|row| Some((row.max_wait()?, row)));
    let describe = |(max_wait, rows): (_, Vec<_>)| {
        format!("{}: {}", name_rows(results, &rows), metrics::describe_max_wait(max_wait))
    };
    grouping::group(rows).into_iter().map(describe).collect()
}

/// Shortens `cluster.network.latency=1.5ms` to `latency=1.5ms`.
fn without_path_prefix(baseline: &str) -> &str {
    let path = baseline.split('=').next().unwrap_or_default();
    path.rfind('.').map_or(baseline, |dot| &baseline[dot + 1..])
}

/// Returns a sentence if the violation rate differs significantly from the baseline but the fraction of stale
/// reads does not. The sample consists of runs, not reads, so a few runs with many stale reads make the
/// confidence interval of that fraction very wide.
fn hidden_difference(row: Row<'_>) -> Option<String> {
    let (baseline, (low, high)) = (row.baseline()?, row.difference("stale-reads")?.interval?);
    let [rate, baseline_rate] =
        [row, baseline].map(|row| wilson(row.summary().violations, decided_runs(row.summary())));
    let rates_differ = rate.low > baseline_rate.high || baseline_rate.low > rate.high;
    let fraction = |summary: &Summary| {
        format!("{} of {}", thousands(summary.violations), thousands(decided_runs(summary)))
    };
    (rates_differ && (low..=high).contains(&0.0)).then(|| {
        format!(
            "{}: {} runs have a violation, compared with {} for {}.",
            row.label(),
            fraction(row.summary()),
            fraction(baseline.summary()),
            baseline.label()
        )
    })
}
