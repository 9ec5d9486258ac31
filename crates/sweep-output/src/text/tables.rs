//! Names the rows of a sweep, in tables and in sentences.

use anachron_report::Style;
use anachron_report::text::{sanitize, split_table};

use crate::header::Case;
use crate::records::unquoted;
use crate::{Results, Row, Summary};

/// Returns the columns that name the rows: a line of headings, followed by a line for each row. The first column has
/// the variant, and each further one a varied field.
pub(super) fn key_columns(results: &Results, first_heading: &str) -> Vec<Vec<String>> {
    let mut lines = vec![vec![first_heading.to_owned()]];
    let header = &results.header;
    for path in header.parameters() {
        let prefix = if crate::varied_faults::is_mean(header, path) { "mean " } else { "" };
        lines[0].push(prefix.to_owned() + &sanitize(header.cases[0].short_path(path), Style::default()));
    }
    for case in &header.cases {
        let variant = Case { extra_nodes: case.extra_nodes, ..Case::new(&case.variant) }.label();
        let values = case.parameters.values().map(|value| sanitize(&unquoted(value), Style::default()));
        lines.push([variant].into_iter().chain(values).collect());
    }
    lines
}

/// Names some rows in a sentence. If fields are varied, a variant or a value stands for all of its rows.
pub(crate) fn name_rows(results: &Results, rows: &[Row<'_>]) -> String {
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

pub(crate) fn dash(style: Style) -> &'static str {
    if style.ascii { "-" } else { "–" }
}

/// Returns the number of failed runs, without a few in which the faults merely blocked every operation.
pub(crate) fn failed(row: Row<'_>) -> u64 {
    if row.has_few_empty_runs() { row.summary().unsound } else { row.failed() }
}

/// Formats a table whose first `keys` columns name its lines.
pub(super) fn format_table(cells: &[Vec<String>], keys: usize, style: Style) -> String {
    let columns = cells[0].len();
    split_table(cells, keys, std::slice::from_ref(&(keys..columns)), style)
}

pub(super) fn decided_runs(summary: &Summary) -> u64 {
    summary.seeds - summary.undecided
}
