//! Formats the counts of a sweep as a table, and names its rows.

use anachron_experiment::assess::Severity;
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::{paragraph, sanitize, split_table};

use super::{Layout, paragraphs};
use crate::sweeps::header::Case;
use crate::sweeps::records::unquoted;
use crate::sweeps::{Results, Row, Summary};

/// The columns of counts: their headings, a line for each row of the sweep, and a legend.
type Counts = (Vec<Vec<String>>, String);

/// Returns the columns that name the rows: a line of headings, followed by a line for each row. The first column has
/// the variant, and each further one a varied field.
pub(super) fn key_columns(results: &Results, first_heading: &str, layout: Layout) -> Vec<Vec<String>> {
    let mut lines = vec![vec![first_heading.to_owned()]];
    if layout.has_long_tables {
        lines.extend(results.rows().map(|row| vec![row.label()]));
        return lines;
    }
    let header = &results.header;
    lines[0]
        .extend(header.parameters().map(|path| sanitize(header.cases[0].short_path(path), Style::default())));
    for case in &header.cases {
        let variant = Case { extra_nodes: case.extra_nodes, ..Case::new(&case.variant) }.label();
        let values = case.parameters.values().map(|value| sanitize(&unquoted(value), Style::default()));
        lines.push([variant].into_iter().chain(values).collect());
    }
    lines
}

/// Collects the items that have the same key, in the order in which the keys first occur.
pub(super) fn group_rows<K: PartialEq, T>(items: impl Iterator<Item = (K, T)>) -> Vec<(K, Vec<T>)> {
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for (key, item) in items {
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, items)) => items.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}

/// Names some rows in a sentence. If fields are varied, a variant or a value stands for all of its rows.
pub(super) fn name_rows(results: &Results, rows: &[Row<'_>]) -> String {
    let is_varied = results.rows().len() > results.variants().len();
    if is_varied && rows.len() == results.rows().len() {
        return "all rows".to_owned();
    }
    for (path, value) in rows.first().into_iter().flat_map(|row| row.parameters()) {
        let with_value = results.rows().filter(|row| row.parameters()[path] == *value);
        if rows.len() > 1 && with_value.map(|row| row.index).eq(rows.iter().map(|row| row.index)) {
            let name = format!("all rows with {}={}", rows[0].case().short_path(path), unquoted(value));
            return sanitize(&name, Style::default());
        }
    }
    let mut names = Vec::new();
    for own in rows.chunk_by(|a, b| a.variant() == b.variant()) {
        let variant = own[0].variant();
        if is_varied && own.len() == results.rows().filter(|row| row.variant() == variant).count() {
            names.push(Case::new(variant).label());
        } else {
            names.extend(own.iter().map(|row| row.label()));
        }
    }
    names.join(", ")
}

pub fn dash(style: Style) -> &'static str {
    if style.ascii { "-" } else { "–" }
}

/// Returns the number of failed runs, without a few in which the faults merely blocked every operation.
pub(in crate::sweeps) fn failed(row: Row<'_>) -> u64 {
    if row.has_few_empty_runs() { row.summary().unsound } else { row.failed() }
}

/// Returns the counts of a campaign or a chaos sweep, which separate the anomalies that a strategy allows from its bugs.
fn guarantee_counts(results: &Results, style: Style) -> Counts {
    let cross = if style.ascii { "X" } else { "✗" };
    let mut cells = vec![["seeds", cross, "?", "broken", "result"].map(str::to_owned).to_vec()];
    for row in results.rows() {
        let seeds = row.summary().seeds;
        let outside = row.coverage().runs_outside_fault_model();
        let results = [
            (row.broken() > 0, "broke its own guarantee"),
            (row.undecided() > 0, "undecided"),
            (outside > 0, &format!("{} outside the fault model", count(outside, "run"))),
            (row.not_linearizable() > 0, "not linearizable, as expected"),
            (seeds == 0 || row.severity() != Severity::Pass, "too little tested"),
        ];
        let result =
            results.into_iter().find_map(|(applies, text)| applies.then_some(text)).unwrap_or("passed");
        let [seeds, violations, undecided, broken] =
            [seeds, row.not_linearizable(), row.undecided(), row.broken()].map(thousands);
        cells.push(vec![seeds, violations, undecided, broken, result.to_owned()]);
    }
    let legend = format!("({cross}: not linearizable; ?: undecided; broken: violates its own guarantee)");
    (cells, legend)
}

/// Returns the counts of each row.
pub(super) fn summary_table(results: &Results, layout: Layout, style: Style) -> String {
    let first_heading = if results.shows_modes { "mode" } else { "variant" };
    let (counts, legend) = if results.shows_modes || results.header.chaos.is_some() {
        guarantee_counts(results, style)
    } else {
        verdict_counts(results, style)
    };
    let mut cells = key_columns(results, first_heading, layout);
    let keys = cells[0].len();
    cells.iter_mut().zip(counts).for_each(|(line, counts)| line.extend(counts));
    let table = format_table(&cells, keys, layout, style);

    // The headings may take two lines. Any more mean that the table is too wide, so it does without its columns of zeros.
    let is_zero = |column: &usize| cells[1..].iter().all(|line| line[*column] == "0");
    let zeros: Vec<usize> = (keys + 2..cells[0].len()).filter(is_zero).collect();
    if layout.has_long_tables || zeros.is_empty() || table.lines().count() <= cells.len() + 1 {
        return table + &paragraph("", &legend, style);
    }
    let omitted: Vec<&str> = zeros.iter().map(|&column| cells[0][column].as_str()).collect();
    let note = format!("(0 in every row: {})", omitted.join(", "));
    for line in &mut cells {
        for &column in zeros.iter().rev() {
            line.remove(column);
        }
    }
    format_table(&cells, keys, layout, style) + &paragraphs(&[note, legend], style)
}

/// Formats a table whose first `keys` columns name its lines.
pub(super) fn format_table(cells: &[Vec<String>], keys: usize, layout: Layout, style: Style) -> String {
    let columns = cells[0].len();
    let keys = if layout.has_long_tables { columns } else { keys };
    split_table(cells, keys, std::slice::from_ref(&(keys..columns)), style)
}

fn verdict_counts(results: &Results, style: Style) -> Counts {
    let (dash, cross) = (dash(style), if style.ascii { "X" } else { "✗" });
    let heading = ["seeds", cross, "per 1,000 (95%)", "?", "first", "size", "diverged", "stuck", "failed"];
    let mut cells = vec![heading.map(str::to_owned).to_vec()];
    for row in results.rows() {
        let summary = row.summary();
        // Identical runs are not a random sample, so they have no rate.
        let has_rate = decided_runs(summary) > 0 && !summary.all_runs_identical();
        cells.push(vec![
            thousands(summary.seeds),
            thousands(summary.violations),
            if has_rate {
                wilson(summary.violations, decided_runs(summary)).per_thousand(dash)
            } else {
                dash.to_owned()
            },
            thousands(summary.undecided),
            summary.first_violation.map_or(dash.to_owned(), |seed| seed.to_string()),
            summary.smallest_core.map_or(dash.to_owned(), |size| size.to_string()),
            if summary.diverged == 0 && row.coverage().is_convergence_unknown {
                dash.to_owned()
            } else {
                thousands(summary.diverged)
            },
            thousands(summary.stuck),
            thousands(failed(row)),
        ]);
    }
    let legend = format!(
        "({cross}: runs with a violation; 95%: confidence interval; ?: undecided runs; first: first seed with a \
         violation; size: operations in the smallest counterexample; diverged: runs whose replicas did not converge \
         after all faults ended; stuck: runs in which no operation completed after all faults ended; failed: runs \
         with an invariant, liveness or convergence failure, or without successful operations)"
    );
    (cells, legend)
}

pub(super) fn decided_runs(summary: &Summary) -> u64 {
    summary.seeds - summary.undecided
}
