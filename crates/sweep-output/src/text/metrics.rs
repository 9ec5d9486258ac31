//! Formats the metrics of a sweep as a table.
//!
//! ```text
//! variant  loss  stale-reads   violations
//! raft     0     0 %           0
//! lamport  0     14 % (10–20)  19
//! ```
//!
//! The table has a line for each statistic instead if the sweep has only one row, if it has a metric for each of several groups or
//! periods, or if the columns do not [fit](super::fit). Differences appear only if the user has chosen a baseline.

use std::collections::BTreeSet;

use anachron_findings::metrics::ANOMALY_RATE;
use anachron_page::grid::Section;
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::{sanitize, split_table};

use super::fit::{Cell, fit, flatten};
use super::tables::{dash, decided_runs, key_columns, name_rows};
use super::{Layout, counts, paragraphs};
use crate::metrics::{Estimate, Statistic, Unit, missing};
use crate::{Results, Row, Summary, grouping, metrics};

/// The statistics that are shown of a distribution that is selected as a whole.
const ABRIDGED: [&str; 3] = [".mean", ".p50", ".p99"];

/// The mark of a percentile whose interval is doubtful.
const DOUBTFUL: char = '*';

/// The cells of one statistic or count, with an entry for each row of the sweep. An entry is empty if the row lacks it.
#[derive(Clone, Default)]
struct Column {
    name: String,
    values: Vec<Cell>,
    /// The differences from the baseline. The list is empty unless they were requested.
    differences: Vec<Cell>,
    /// Whether it is shown only because its distribution is selected as a whole.
    is_implied: bool,
    /// Whether some value has the mark [`DOUBTFUL`].
    has_doubts: bool,
}

/// Returns the section of the HTML report, with one line for each statistic of each row. It is empty if there are no metrics.
pub fn metrics_section(results: &Results, style: Style) -> Section {
    let columns = columns(results, Layout::default(), style);
    let table = if columns.is_empty() { Vec::new() } else { flatten(&long_cells(results, &columns, style)) };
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
    let mut columns = columns(results, layout, style);
    let mut notes = notes(results, &columns);
    if columns.is_empty() {
        let table =
            if counts.is_empty() { String::new() } else { counts::table(results, counts, style) + "\n" };
        return table + &paragraphs(&notes, style);
    }

    let mut legend = counts::legend(counts);
    if columns.iter().any(|column| column.name == ANOMALY_RATE) {
        legend.push(format!("{ANOMALY_RATE}: first anomalies per simulated hour"));
    }
    let is_wide = results.rows().len() > 1 && !is_broken_down(results);
    let wide = if is_wide { fit(&wide_cells(results, &columns, counts, layout, style), style) } else { None };
    let table = if let Some(table) = wide {
        if columns.iter().any(|column| has_text(&column.differences)) {
            legend.insert(0, format!("differences are from {}", baseline(results)));
        }
        legend.insert(0, "with 95% confidence intervals".to_owned());
        table
    } else {
        columns.extend(counts.iter().map(|column| count_lines(results, column)));
        let cells = long_cells(results, &columns, style);
        // With every column as a key, a table that is too wide becomes a list.
        fit(&cells, style).unwrap_or_else(|| split_table(&flatten(&cells), cells[0].len(), &[], style))
    };

    if !legend.is_empty() {
        notes.insert(0, format!("({})", legend.join("; ")));
    }
    table + &paragraphs(&notes, style)
}

/// Converts a count of runs for a table whose lines do not say what their numbers count.
fn count_lines(results: &Results, column: &counts::Column) -> Column {
    let cell = |(row, runs): (Row<'_>, &String)| {
        Cell::new(format!("{runs} of {}", count(row.summary().seeds, "run")))
    };
    let values = results.rows().zip(&column.cells).map(cell).collect();
    Column { name: column.heading.to_owned(), values, ..Column::default() }
}

fn value_with_interval(unit: Unit, estimate: Estimate, layout: Layout, style: Style) -> Cell {
    let format = if layout.is_full { metrics::format_parts } else { metrics::rounded_parts };
    let [value, interval] = format(unit, estimate, dash(style));
    Cell { value, interval }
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

/// Returns whether a statistic is shown for several groups or periods, such as `regions:` or `every-1s:`.
fn is_broken_down(results: &Results) -> bool {
    let mut seen = BTreeSet::new();
    let mut grouped = results.statistic_names().iter().filter_map(|name| name.rsplit_once(':'));
    !grouped.all(|(_, statistic)| seen.insert(statistic))
}

fn has_text(cells: &[Cell]) -> bool {
    cells.iter().any(|cell| !cell.is_empty())
}

/// Returns the statistics to show, except for those that no row has. A metric that some runs lack is followed by their count.
fn columns(results: &Results, layout: Layout, style: Style) -> Vec<Column> {
    let statistics = statistic_columns(results, layout, style);
    let mut columns = Vec::new();
    for group in statistics.chunk_by(|a, b| missing::metric_of(&a.name) == missing::metric_of(&b.name)) {
        columns.extend(group.iter().filter(|column| has_text(&column.values)).cloned());
        columns.extend(runs_column(results, missing::metric_of(&group[0].name)));
    }
    columns
}

/// Returns the numbers of runs that have a value of a metric, unless all have one.
fn runs_column(results: &Results, metric: &str) -> Option<Column> {
    results.rows().find_map(|row| missing::runs_if_incomplete(row, metric))?;
    let cell = |row: Row<'_>| {
        let runs = missing::runs_with_value(row, metric)?;
        Some(Cell::new(format!("{} of {}", thousands(runs), thousands(row.summary().seeds))))
    };
    let values = results.rows().map(|row| cell(row).unwrap_or_default()).collect();
    Some(Column { name: format!("runs with {metric}"), values, ..Column::default() })
}

fn statistic_columns(results: &Results, layout: Layout, style: Style) -> Vec<Column> {
    let names = results.statistic_names();
    let mut columns = Vec::new();
    for name in names {
        let is_implied =
            metrics::whole_distribution(name, names).is_some() && !results.header.metrics.contains(name);
        if !is_implied || ABRIDGED.iter().any(|suffix| name.ends_with(suffix)) {
            columns.push(Column { name: name.clone(), is_implied, ..Column::default() });
        }
    }

    for row in results.rows() {
        let statistics = [row.displayed_statistics(), metrics::counts::statistics(row, names)].concat();
        let doubtful = row.tally().metrics.doubtful_percentiles(&results.header.metrics);
        for column in &mut columns {
            let statistic = statistics.iter().find(|statistic| statistic.name == column.name);
            let value = statistic.map(|it| value_with_interval(it.unit, it.estimate, layout, style));
            let mut value = value.unwrap_or_default();
            if !value.interval.is_empty() && doubtful.contains(&column.name) {
                value.interval.push(DOUBTFUL);
                column.has_doubts = true;
            }
            column.values.push(value);

            if !results.baseline().is_empty() {
                let difference = statistic.and_then(|it| difference(row, it, layout, style));
                column.differences.push(difference.unwrap_or_default());
            }
        }
    }
    columns
}

/// Formats the difference from the baseline. Between two constant shares, it has no interval.
fn difference(row: Row<'_>, statistic: &Statistic, layout: Layout, style: Style) -> Option<Cell> {
    let mut estimate = row.difference(&statistic.name)?;
    let [own, other] =
        [row, row.baseline()?].map(|row| row.tally().metrics.is_constant_share(&statistic.name));
    if own && other {
        estimate = estimate.without_interval();
    }
    let cell = value_with_interval(statistic.unit, estimate, layout, style);
    Some(Cell { value: metrics::in_points(&cell.value), ..cell })
}

/// Names the row, or the rows, that the others are compared with.
fn baseline(results: &Results) -> String {
    results.baseline().iter().map(|part| without_path_prefix(part)).collect::<Vec<_>>().join(" ")
}

/// Returns the cells of a table with one line per row. A value that a row lacks is a dash.
fn wide_cells(
    results: &Results,
    columns: &[Column],
    counts: &[counts::Column],
    layout: Layout,
    style: Style,
) -> Vec<Vec<Cell>> {
    let mut cells: Vec<Vec<Cell>> =
        keys(results).into_iter().map(|line| line.into_iter().map(Cell::new).collect()).collect();
    let mut push_column = |heading: &str, values: Vec<Cell>| {
        cells[0].push(Cell::new(sanitize(heading, style)));
        cells[1..].iter_mut().zip(values).for_each(|(line, cell)| line.push(cell));
    };

    for column in columns {
        let or_dash = |cell: &Cell| if cell.is_empty() { Cell::new(dash(style)) } else { cell.clone() };
        push_column(&column.name, column.values.iter().map(or_dash).collect());

        // Percentiles are not paired by seed, so their differences are shown only if they are named.
        let is_compared = !column.is_implied || column.name.strip_suffix(".mean").is_some();
        if is_compared && has_text(&column.differences) {
            let is_obvious = columns.len() == 1 && !layout.is_full;
            let heading =
                if is_obvious { "difference".to_owned() } else { format!("difference in {}", column.name) };
            push_column(&heading, column.differences.clone());
        }
    }
    for column in counts {
        push_column(column.heading, column.cells.iter().map(Cell::new).collect());
    }
    cells
}

/// Returns the cells of a table with one line for each statistic of each row.
fn long_cells(results: &Results, columns: &[Column], style: Style) -> Vec<Vec<Cell>> {
    let keys = keys(results);
    let has_differences = columns.iter().any(|column| has_text(&column.differences));
    let line = |first: &str, key: &[String], value: Cell, difference: Cell| {
        let mut line = vec![Cell::new(sanitize(first, style))];
        line.extend(key.iter().map(Cell::new));
        line.push(value);
        line.extend(has_differences.then_some(difference));
        line
    };

    let difference_heading = sanitize(&format!("difference from {}", baseline(results)), style);
    let mut cells =
        vec![line("metric", &keys[0], Cell::new("value (95% CI)"), Cell::new(difference_heading))];
    for column in columns {
        for (index, value) in column.values.iter().enumerate().filter(|(_, value)| !value.is_empty()) {
            let difference = column.differences.get(index).cloned().unwrap_or_default();
            cells.push(line(&column.name, &keys[index + 1], value.clone(), difference));
        }
    }
    cells
}

/// Returns the paragraphs that qualify the table.
fn notes(results: &Results, columns: &[Column]) -> Vec<String> {
    let names = results.statistic_names();
    if columns.is_empty() {
        let note = "None of the selected metrics has a value in these runs.";
        return if names.is_empty() { Vec::new() } else { vec![note.to_owned()] };
    }
    let has_doubts = columns.iter().any(|column| column.has_doubts);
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
