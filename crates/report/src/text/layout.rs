//! Lays out paragraphs and tables within the terminal width. A table that does not fit becomes a list.
//!
//! ```text
//! variant       seeds  ✗   per 1,000 (95%)    asynchronous
//! asynchronous  20     20  1000 (839–1000)      seeds 20   ✗ 20
//!                                               per 1,000 (95%) 1000 (839–1000)
//! ```

use crate::{Style, text};

/// Formats the prefix `lead` followed by `body`, which is sanitized and wrapped with a hanging indent. If
/// `lead` leaves too little room, `body` starts on the next line.
pub fn paragraph(lead: &str, body: &str, style: Style) -> String {
    let indent = " ".repeat(text::width(lead));
    if indent.len() + 20 > style.width && !lead.trim().is_empty() {
        return format!("{}\n{}", lead.trim_end(), paragraph("    ", body, style));
    }
    let columns = style.width.saturating_sub(indent.len()).clamp(20, 100);
    let lines = text::wrap(&text::sanitize(body, style), columns);
    format!("{lead}{}\n", lines.join(&format!("\n{indent}")))
}

/// Aligns rows in columns. The first row is the header, and only its cells may wrap. A table that is still too
/// wide is formatted as a list.
pub fn table<const COLUMNS: usize>(rows: &[[String; COLUMNS]], style: Style) -> String {
    let Some((header, body)) = rows.split_first() else { return String::new() };
    let widest = |column: usize| body.iter().map(|row| text::width(&row[column])).max().unwrap_or(0);
    let unwrapped = |column: usize| text::width(&header[column]).max(widest(column));
    let wrapped = |column: usize| {
        let widest_word = header[column].split(' ').map(text::width).max().unwrap_or(0);
        widest_word.max(widest(column))
    };
    let layouts: [([usize; COLUMNS], usize); 3] = [
        (std::array::from_fn(unwrapped), 2),
        (std::array::from_fn(wrapped), 2),
        (std::array::from_fn(wrapped), 1),
    ];
    let fits = |(widths, gap): &&([usize; COLUMNS], usize)| {
        widths.iter().sum::<usize>() + gap * (COLUMNS - 1) <= style.width
    };
    match layouts.iter().find(fits) {
        Some((widths, gap)) => as_columns(header, body, widths, *gap),
        None => as_list(header, body, style),
    }
}

fn as_columns<const COLUMNS: usize>(
    header: &[String; COLUMNS],
    body: &[[String; COLUMNS]],
    widths: &[usize; COLUMNS],
    gap: usize,
) -> String {
    let header_lines: [Vec<String>; COLUMNS] =
        std::array::from_fn(|column| text::wrap(&header[column], widths[column]));
    let height = header_lines.iter().map(Vec::len).max().unwrap_or(0);
    let header_rows = (0..height)
        .map(|line| header_lines.each_ref().map(|cell| cell.get(line).cloned().unwrap_or_default()));
    let lines = header_rows.chain(body.iter().cloned()).map(|row| {
        let cells: Vec<String> =
            row.iter().zip(widths).map(|(cell, &width)| text::pad(cell, width)).collect();
        cells.join(&" ".repeat(gap)).trim_end().to_owned() + "\n"
    });
    lines.collect()
}

/// Formats the first cell of each row as a heading, and labels the other cells with their headers.
fn as_list<const COLUMNS: usize>(
    header: &[String; COLUMNS],
    body: &[[String; COLUMNS]],
    style: Style,
) -> String {
    let mut out = String::new();
    for row in body {
        out += &paragraph("", &row[0], style);
        let mut line = String::new();
        for (head, cell) in header.iter().zip(row).skip(1) {
            let field = format!("{head} {cell}");
            if !line.is_empty() && text::width(&line) + 3 + text::width(&field) > style.width {
                out += &paragraph("  ", line.trim_start(), style);
                line.clear();
            }
            line = format!("{line}   {field}");
        }
        out += &paragraph("  ", line.trim_start(), style);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_fits_the_width() {
        let rows = [["variant", "seeds", "per 1,000 (95%)"], ["raft-lease", "1,000", "0 (0–3.8)"]];
        let rows = rows.map(|row| row.map(str::to_owned));
        let at = |width| table(&rows, Style { width, ..Style::default() });
        assert_eq!(at(80), "variant     seeds  per 1,000 (95%)\nraft-lease  1,000  0 (0–3.8)\n");
        assert_eq!(
            at(30),
            "variant     seeds  per 1,000\n                   (95%)\nraft-lease  1,000  0 (0–3.8)\n"
        );
        assert_eq!(
            at(26),
            "variant    seeds per 1,000\n                 (95%)\nraft-lease 1,000 0 (0–3.8)\n"
        );
        assert_eq!(at(25), "raft-lease\n  seeds 1,000\n  per 1,000 (95%) 0\n  (0–3.8)\n");
    }
}
