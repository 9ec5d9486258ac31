//! Fits the figures of a sweep into one table. If it is too wide, each interval moves below its value, and long headings wrap:
//!
//! ```text
//! variant  latency.write.  stale-reads
//!          ok.mean
//! raft     8.25 ms         0 %
//!          (8.19–8.31)
//! ```

use anachron_report::Style;
use anachron_report::text::{fitting_table, width};

/// The text of a cell, in two parts that may go on separate lines.
#[derive(Clone, Default)]
pub(super) struct Cell {
    pub value: String,
    /// The confidence interval with its parentheses, or an empty string.
    pub interval: String,
}

impl Cell {
    pub(super) fn new(value: impl Into<String>) -> Self {
        Self { value: value.into(), interval: String::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.value.is_empty()
    }

    fn on_one_line(&self) -> String {
        if self.interval.is_empty() {
            self.value.clone()
        } else {
            format!("{} {}", self.value, self.interval)
        }
    }
}

/// Returns the texts of a table, with one line for each of its lines.
pub(super) fn flatten(cells: &[Vec<Cell>]) -> Vec<Vec<String>> {
    cells.iter().map(|line| line.iter().map(Cell::on_one_line).collect()).collect()
}

/// Formats a table whose first line has the headings, in the most spacious layout that fits. Returns `None` if none does.
pub(super) fn fit(cells: &[Vec<Cell>], style: Style) -> Option<String> {
    let flat = flatten(cells);
    if let Some(table) = fitting_table(&flat, style) {
        return Some(table);
    }

    let mut body: Vec<Vec<String>> = Vec::new();
    for line in &cells[1..] {
        body.push(line.iter().map(|cell| cell.value.clone()).collect());
        if line.iter().any(|cell| !cell.interval.is_empty()) {
            body.push(line.iter().map(|cell| cell.interval.clone()).collect());
        }
    }
    let with_headings = |headings: &[Vec<String>]| fitting_table(&[headings, &body].concat(), style);
    with_headings(&flat[..1]).or_else(|| with_headings(&wrap_headings(&flat[0], &body)))
}

/// Returns the lines of the headings, each of which is broken after dots and at spaces to the width of its column.
fn wrap_headings(headings: &[String], body: &[Vec<String>]) -> Vec<Vec<String>> {
    let mut lines: Vec<Vec<String>> = Vec::new();
    for (column, heading) in headings.iter().enumerate() {
        let pieces = split_heading(heading);
        let texts = body.iter().map(|line| &*line[column]).chain(pieces.iter().map(|piece| piece.trim_end()));
        let limit = texts.map(width).max().unwrap_or(0);

        let mut wrapped: Vec<String> = Vec::new();
        for piece in pieces {
            match wrapped.last_mut() {
                Some(last) if width(last) + width(piece.trim_end()) <= limit => last.push_str(&piece),
                _ => wrapped.push(piece),
            }
        }
        lines.resize(lines.len().max(wrapped.len()), vec![String::new(); headings.len()]);
        for (line, text) in lines.iter_mut().zip(wrapped) {
            text.trim_end().clone_into(&mut line[column]);
        }
    }
    lines
}

/// Splits a heading after its dots and spaces, but not within a number such as that of `p99.9` or `1s..2s:`.
fn split_heading(heading: &str) -> Vec<String> {
    let mut pieces: Vec<String> = Vec::new();
    for piece in heading.split_inclusive(['.', ' ']) {
        match pieces.last_mut() {
            Some(last) if !piece.starts_with(char::is_alphabetic) => last.push_str(piece),
            _ => pieces.push(piece.to_owned()),
        }
    }
    pieces
}
