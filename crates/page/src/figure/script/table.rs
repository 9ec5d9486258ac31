//! Draws the nodes' state: a row for each node, with its log in a column per index, its values and its role.

use std::ops::Range;

use anachron_report::script::diagram::{NodeState, StateTable};

use crate::figure::canvas::{BOLD_FACTOR, Canvas, DIM, INK, PAPER, ROW_HEIGHT, TINT, Text, fit, text_width};

/// The colours that tell terms apart. Each entry also shows its term.
const TERMS: [&str; 8] =
    ["#dbe9f6", "#fde3c0", "#d7efd3", "#f7d6e0", "#e4dcf4", "#f8f1b8", "#cdeeee", "#e6dccf"];
const MIN_CELL_WIDTH: f64 = 22.0;
/// The narrowest space beside a log in which a node's role is written. Otherwise it goes below the log.
const MIN_TEXT_WIDTH: f64 = 130.0;
const TEXT_SIZE: f64 = 12.0;

/// Draws the table between two horizontal positions, and returns its bottom.
pub(super) fn draw(canvas: &mut Canvas, table: &StateTable, [left, right]: [f64; 2], mut y: f64) -> f64 {
    let names = table.nodes.iter().map(|node| text_width(&node.name) * BOLD_FACTOR);
    let start = left + names.fold(34.0, f64::max).min((right - left) / 3.0) + 8.0;
    let widths: Vec<f64> =
        (0..table.indices.len()).map(|column| column_width(table, column).min(right - start)).collect();

    let blocks = blocks(&widths, right - start);
    for (number, columns) in (1..).zip(&blocks) {
        let mut edges = vec![start];
        for width in &widths[columns.clone()] {
            edges.push(edges[edges.len() - 1] + width);
        }
        if !columns.is_empty() {
            y += 14.0;
            canvas.text(left, y - 3.0, Text::plain("index", DIM).sized(TEXT_SIZE));
        }
        for (index, edges) in table.indices[columns.clone()].iter().zip(edges.windows(2)) {
            let index = index.to_string();
            canvas.centred(edges[0].midpoint(edges[1]), y - 3.0, Text::plain(&index, DIM).sized(TEXT_SIZE));
        }

        for node in &table.nodes {
            canvas.text(
                left,
                y + 16.0,
                Text::bold(&fit(&node.name, (start - left - 4.0) / BOLD_FACTOR), INK),
            );
            draw_cells(canvas, node, columns.clone(), &edges, y);
            let mut bottom = y + ROW_HEIGHT;
            if number == blocks.len() {
                let end = edges[edges.len() - 1] + if columns.is_empty() { 0.0 } else { 8.0 };
                let (x, top) = if right - end >= MIN_TEXT_WIDTH { (end, y) } else { (start, bottom - 3.0) };
                bottom = bottom.max(draw_text(canvas, node, [x, right], top) + 4.0);
            }
            y = bottom + 2.0;
        }
    }
    y + 4.0
}

fn column_width(table: &StateTable, column: usize) -> f64 {
    let cells = table.nodes.iter().filter_map(|node| node.cells[column].as_ref());
    let index = text_width(&table.indices[column].to_string());
    cells.map(|cell| text_width(&cell.text) + 8.0).fold(MIN_CELL_WIDTH.max(index), f64::max)
}

/// Splits the columns into ranges that fit in `room`. Without columns, there is one empty range.
fn blocks(widths: &[f64], room: f64) -> Vec<Range<usize>> {
    let mut blocks = Vec::new();
    let mut first = 0;
    let mut used = 0.0;
    for (column, width) in widths.iter().enumerate() {
        if used + width > room && column > first {
            blocks.push(first..column);
            first = column;
            used = 0.0;
        }
        used += width;
    }
    blocks.push(first..widths.len());
    blocks
}

fn draw_cells(canvas: &mut Canvas, node: &NodeState, columns: Range<usize>, edges: &[f64], top: f64) {
    for (cell, edges) in node.cells[columns].iter().zip(edges.windows(2)) {
        let Some(cell) = cell else { continue };
        let fill = match cell.term.checked_sub(1) {
            _ if cell.is_proposal => PAPER,
            Some(term) => TERMS[usize::try_from(term).unwrap_or(0) % TERMS.len()],
            None => TINT,
        };
        canvas.bar([edges[0], edges[1]], top, fill, DIM, cell.is_proposal);
        let text = fit(&cell.text, edges[1] - edges[0] - 4.0);
        canvas.centred(edges[0].midpoint(edges[1]), top + 16.0, Text::plain(&text, INK));
    }
}

/// Draws a node's values and its role, in one line if they fit, and returns their bottom.
fn draw_text(canvas: &mut Canvas, node: &NodeState, [left, right]: [f64; 2], top: f64) -> f64 {
    let values = Text::bold(&node.values, INK);
    let is_blank = node.role.is_empty() && node.values.is_empty() && node.cells.is_empty();
    let role = Text::plain(if is_blank { "no data" } else { &node.role }, DIM).sized(TEXT_SIZE);
    let bottom = canvas.paragraph([left, right], top, values);
    let beside = left + values.width() + if node.values.is_empty() { 0.0 } else { 8.0 };
    if beside + role.width() <= right {
        return bottom.max(canvas.paragraph([beside, right], top + 1.0, role));
    }
    canvas.paragraph([left, right], bottom, role)
}
