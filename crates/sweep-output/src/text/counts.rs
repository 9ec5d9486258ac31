//! Formats the counts of a sweep as a table. By default, it has only the columns in which something has happened:
//!
//! ```text
//! variant  seeds  violations  share (95% CI)  first seed
//! lamport  100    94          94 % (88–97)    0
//! raft     100    0           0 % (0–4)       –
//! ```
//!
//! The [full](Layout::is_full) table has all columns, under short headings that a legend explains.

use anachron_findings::Severity;
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::paragraph;

use super::Layout;
use super::tables::{dash, decided_runs, failed, format_table, key_columns};
use crate::metrics::{Estimate, Unit};
use crate::{Results, Row, metrics};

/// A column with a cell for each row of the sweep.
#[derive(Clone)]
pub(super) struct Column {
    pub heading: &'static str,
    pub cells: Vec<String>,
    /// What the heading means, or an empty string if that is obvious.
    meaning: &'static str,
    /// Whether it counts some runs with a problem.
    pub is_unusual: bool,
}

impl Column {
    pub(super) fn of_text(
        results: &Results,
        heading: &'static str,
        cell: impl Fn(Row<'_>) -> String,
    ) -> Self {
        Self { heading, cells: results.rows().map(cell).collect(), meaning: "", is_unusual: false }
    }

    /// Creates a column that counts the runs with some problem.
    pub(super) fn of_runs<'a>(results: &'a Results, heading: &'static str, runs: fn(Row<'a>) -> u64) -> Self {
        let cells = results.rows().map(|row| thousands(runs(row))).collect();
        Self { heading, cells, meaning: "", is_unusual: results.rows().any(|row| runs(row) > 0) }
    }

    pub(super) fn meaning(self, meaning: &'static str) -> Self {
        Self { meaning, ..self }
    }
}

/// Returns the columns to show.
pub(super) fn columns(results: &Results, layout: Layout, style: Style) -> Vec<Column> {
    let mut violations = Column::of_runs(results, "violations", Row::not_linearizable);
    let mut undecided = Column::of_runs(results, "undecided", Row::undecided);
    if layout.is_full {
        let cross = if style.ascii { "X" } else { "✗" };
        violations = Column { heading: cross, ..violations }.meaning("runs that are not linearizable");
        undecided = Column { heading: "?", ..undecided }.meaning("undecided runs");
    }
    let is_shown = |column: &Column| layout.is_full || column.is_unusual;
    let mut columns = vec![Column::of_text(results, "seeds", |row| thousands(row.summary().seeds))];

    // A campaign or a chaos sweep separates the anomalies that a strategy allows from its bugs.
    if results.shows_modes || results.header.chaos.is_some() {
        let broken = Column::of_runs(results, "broken", Row::broken).meaning("violates its own guarantee");
        columns.extend([violations, undecided, broken].into_iter().filter(is_shown));
        columns.push(Column::of_text(results, "result", guarantee_result));
        return columns;
    }

    let has_violations = violations.is_unusual;
    columns.extend([
        violations,
        Column::of_text(results, "share (95% CI)", |row| violation_share(row, layout, style)),
    ]);
    columns.extend(Some(undecided).filter(is_shown));
    if layout.is_full || has_violations {
        columns.extend(example_columns(results, layout, dash(style)));
    }
    columns.extend(failure_columns(results, dash(style)).into_iter().filter(is_shown));
    columns
}

/// Returns the columns that lead to an example of a violation.
fn example_columns(results: &Results, layout: Layout, dash: &str) -> Vec<Column> {
    let first = |row: Row<'_>| row.summary().first_violation.map_or(dash.to_owned(), |seed| seed.to_string());
    if !layout.is_full {
        return vec![Column::of_text(results, "first seed", first)];
    }
    let size = |row: Row<'_>| row.summary().smallest_core.map_or(dash.to_owned(), |size| size.to_string());
    vec![
        Column::of_text(results, "first", first).meaning("first seed with a violation"),
        Column::of_text(results, "size", size).meaning("operations in the smallest counterexample"),
    ]
}

/// Returns the columns of the failures that a history does not show.
fn failure_columns(results: &Results, dash: &str) -> [Column; 3] {
    let mut diverged = Column::of_runs(results, "diverged", |row| row.summary().diverged);
    for (row, cell) in results.rows().zip(&mut diverged.cells) {
        if row.summary().diverged == 0 && row.coverage().is_convergence_unknown {
            dash.clone_into(cell);
        }
    }
    [
        diverged.meaning("runs whose replicas did not converge after all faults ended"),
        Column::of_runs(results, "stuck", |row| row.summary().stuck)
            .meaning("runs in which no operation completed after all faults ended"),
        Column::of_runs(results, "other failures", failed).meaning(
            "runs with an invariant, liveness or convergence failure, or without successful operations",
        ),
    ]
}

/// Returns the share of the decided runs that have a violation. Identical runs are not a random sample, so they have none.
fn violation_share(row: Row<'_>, layout: Layout, style: Style) -> String {
    let summary = row.summary();
    if decided_runs(summary) == 0 || summary.all_runs_identical() {
        return dash(style).to_owned();
    }
    let rate = wilson(summary.violations, decided_runs(summary));
    let share = Estimate { value: rate.estimate, interval: Some((rate.low, rate.high)) };
    if layout.is_full {
        return metrics::format(Unit::Share, share, dash(style));
    }
    let [_, text] = metrics::format_rounded(Unit::Share, share, dash(style));
    text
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
pub(super) fn append(cells: &mut [Vec<String>], columns: &[Column]) {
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
pub(super) fn table(results: &Results, columns: &[Column], style: Style) -> String {
    let format = |columns: &[Column]| {
        let mut cells = key_columns(results, if results.shows_modes { "mode" } else { "variant" });
        let keys = cells[0].len();
        append(&mut cells, columns);
        format_table(&cells, keys, style)
    };
    let mut shown = columns.to_vec();
    let mut text = format(&shown);

    // The headings may take two lines. Any more mean that the table is too wide, so it does without its columns of zeros.
    if text.lines().count() > results.rows().len() + 2 {
        let zeros = shown.extract_if(2.., |column| column.cells.iter().all(|cell| cell == "0"));
        let zeros: Vec<&str> = zeros.map(|column| column.heading).collect();
        if !zeros.is_empty() {
            text = format(&shown) + &paragraph("", &format!("(0 in every row: {})", zeros.join(", ")), style);
        }
    }

    let legend = legend(columns).join("; ");
    if legend.is_empty() { text } else { text + &paragraph("", &format!("({legend})"), style) }
}
