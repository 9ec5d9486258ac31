//! Formats the counts of a sweep as a table. By default, it has only the columns in which something has happened:
//!
//! ```text
//! variant  seeds  violations  per 1,000 (95%)  first seed
//! lamport  100    94          940 (875–972)    0
//! raft     100    0           0 (0–37)         –
//! ```
//!
//! The [full](Layout::is_full) table has all columns, under short headings that a legend explains.

use anachron_experiment::assess::Severity;
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::paragraph;

use super::Layout;
use super::tables::{dash, decided_runs, failed, format_table, key_columns};
use crate::sweeps::{Results, Row};

/// A column with a cell for each row of the sweep.
pub(super) struct Column {
    pub heading: &'static str,
    pub cells: Vec<String>,
    /// What the heading means, or an empty string if that is obvious.
    meaning: &'static str,
    /// Whether it counts some runs with a problem.
    pub is_unusual: bool,
}

/// Returns the columns to show.
#[allow(clippy::redundant_closure_for_method_calls)] // A method's path has a fixed lifetime.
pub(super) fn columns(results: &Results, layout: Layout, style: Style) -> Vec<Column> {
    let (dash, cross) = (dash(style), if style.ascii { "X" } else { "✗" });
    let text = |heading, meaning, cell: &dyn Fn(Row<'_>) -> String| Column {
        heading,
        cells: results.rows().map(cell).collect(),
        meaning,
        is_unusual: false,
    };
    let runs = |heading, meaning, count: fn(Row<'_>) -> u64| Column {
        is_unusual: results.rows().any(|row| count(row) > 0),
        ..text(heading, meaning, &|row| thousands(count(row)))
    };
    let [violations, undecided] = if layout.is_full {
        [(cross, "runs that are not linearizable"), ("?", "undecided runs")]
    } else {
        [("violations", ""), ("undecided", "")]
    };
    let seeds = text("seeds", "", &|row| thousands(row.summary().seeds));
    let violations = runs(violations.0, violations.1, |row| row.not_linearizable());
    let undecided = runs(undecided.0, undecided.1, |row| row.undecided());
    let is_shown = |column: &Column| layout.is_full || column.is_unusual;

    // A campaign or a chaos sweep separates the anomalies that a strategy allows from its bugs.
    if results.shows_modes || results.header.chaos.is_some() {
        let broken = runs("broken", "violates its own guarantee", |row| row.broken());
        let problems = [violations, undecided, broken].into_iter().filter(is_shown);
        return [seeds].into_iter().chain(problems).chain([text("result", "", &guarantee_result)]).collect();
    }

    let has_violations = violations.is_unusual;
    let mut columns = vec![seeds, violations, text("per 1,000 (95%)", "", &|row| rate(row, dash))];
    columns.extend(Some(undecided).filter(is_shown));
    let first = |row: Row<'_>| row.summary().first_violation.map_or(dash.to_owned(), |seed| seed.to_string());
    if layout.is_full {
        let size =
            |row: Row<'_>| row.summary().smallest_core.map_or(dash.to_owned(), |size| size.to_string());
        columns.push(text("first", "first seed with a violation", &first));
        columns.push(text("size", "operations in the smallest counterexample", &size));
    } else if has_violations {
        columns.push(text("first seed", "", &first));
    }

    let mut diverged =
        runs("diverged", "runs whose replicas did not converge after all faults ended", |row| {
            row.summary().diverged
        });
    for (row, cell) in results.rows().zip(&mut diverged.cells) {
        if row.summary().diverged == 0 && row.coverage().is_convergence_unknown {
            dash.clone_into(cell);
        }
    }
    let stuck = runs("stuck", "runs in which no operation completed after all faults ended", |row| {
        row.summary().stuck
    });
    let others = runs(
        "other failures",
        "runs with an invariant, liveness or convergence failure, or without successful operations",
        failed,
    );
    columns.extend([diverged, stuck, others].into_iter().filter(is_shown));
    columns
}

/// Returns the violations per 1,000 decided runs. Identical runs are not a random sample, so they have no rate.
fn rate(row: Row<'_>, dash: &str) -> String {
    let summary = row.summary();
    if decided_runs(summary) == 0 || summary.all_runs_identical() {
        return dash.to_owned();
    }
    wilson(summary.violations, decided_runs(summary)).per_thousand(dash)
}

fn guarantee_result(row: Row<'_>) -> String {
    let outside = row.coverage().runs_outside_fault_model();
    let results = [
        (row.broken() > 0, "broke its own guarantee"),
        (row.undecided() > 0, "undecided"),
        (outside > 0, &format!("{} outside the fault model", count(outside, "run"))),
        (row.not_linearizable() > 0, "not linearizable, as expected"),
        (row.summary().seeds == 0 || row.severity() != Severity::Pass, "too little tested"),
    ];
    results.into_iter().find_map(|(applies, text)| applies.then_some(text)).unwrap_or("passed").to_owned()
}

/// Appends the columns to the lines of a table.
pub(super) fn append(cells: &mut [Vec<String>], columns: &[&Column]) {
    for column in columns {
        cells[0].push(column.heading.to_owned());
        cells[1..].iter_mut().zip(&column.cells).for_each(|(line, cell)| line.push(cell.clone()));
    }
}

/// Returns an entry of a legend for each heading that needs one.
pub(super) fn legend(columns: &[Column]) -> Vec<String> {
    let explained = columns.iter().filter(|column| !column.meaning.is_empty());
    explained.map(|column| format!("{}: {}", column.heading, column.meaning)).collect()
}

/// Returns the table with its legend.
pub(super) fn table(results: &Results, columns: &[Column], layout: Layout, style: Style) -> String {
    let format = |columns: &[&Column]| {
        let mut cells = key_columns(results, if results.shows_modes { "mode" } else { "variant" }, layout);
        let keys = cells[0].len();
        append(&mut cells, columns);
        format_table(&cells, keys, layout, style)
    };
    let mut shown: Vec<&Column> = columns.iter().collect();
    let mut text = format(&shown);

    // The headings may take two lines. Any more mean that the table is too wide, so it does without its columns of zeros.
    if !layout.has_long_tables && text.lines().count() > results.rows().len() + 2 {
        let zeros = shown.extract_if(2.., |column| column.cells.iter().all(|cell| cell == "0"));
        let zeros: Vec<&str> = zeros.map(|column| column.heading).collect();
        if !zeros.is_empty() {
            text = format(&shown) + &paragraph("", &format!("(0 in every row: {})", zeros.join(", ")), style);
        }
    }

    let legend = legend(columns).join("; ");
    if legend.is_empty() { text } else { text + &paragraph("", &format!("({legend})"), style) }
}
