//! Lays out paragraphs and tables within the terminal width. A table that does not fit becomes a list.
//!
//! ```text
//! variant       seeds  ✗   share (95% CI)    asynchronous
//! asynchronous  20     20  100 % (84–100)      seeds 20   ✗ 20
//!                                              share (95% CI) 100 % (84–100)
//! ```

use std::ops::Range;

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
    let rows: Vec<Vec<String>> = rows.iter().map(Vec::from).collect();
    let Some((header, body)) = rows.split_first() else { return String::new() };
    fit_columns(header, body, style).unwrap_or_else(|| as_list(header, body, style))
}

/// Like [`table`], but returns `None` if the table is too wide.
pub fn fitting_table(rows: &[Vec<String>], style: Style) -> Option<String> {
    let (header, body) = rows.split_first()?;
    fit_columns(header, body, style)
}

/// Like [`table`], but continues a table that is too wide below itself, so that each row stays on one line.
///
/// Every part repeats the first `keys` columns, and omits the rows for which it has only empty cells. `groups` lists
/// the other columns, and a group is divided only if it does not fit on its own.
pub fn split_table(rows: &[Vec<String>], keys: usize, groups: &[Range<usize>], style: Style) -> String {
    let Some((header, body)) = rows.split_first() else { return String::new() };
    let widths: Vec<usize> = (0..header.len()).map(|column| min_width(header, body, column) + 2).collect();
    let key_width: usize = widths[..keys].iter().sum();
    let fits = |columns: Range<usize>| key_width + widths[columns].iter().sum::<usize>() <= style.width + 2;
    if let Some(whole) = fit_columns(header, body, style) {
        return whole;
    }
    // Beside such long keys, each part would have room for hardly any columns.
    if 3 * key_width > 2 * style.width {
        return as_list(header, body, style);
    }

    let mut parts: Vec<Range<usize>> = Vec::new();
    for group in groups {
        for column in group.clone() {
            let end = if column == group.start { group.end } else { column + 1 };
            match parts.last_mut() {
                Some(part) if fits(part.start..end) => part.end = column + 1,
                _ => parts.push(column..column + 1),
            }
        }
    }
    let format_part = |part: Range<usize>| {
        let select = |row: &Vec<String>| [&row[..keys], &row[part.clone()]].concat();
        let filled = body.iter().filter(|row| row[part.clone()].iter().any(|cell| !cell.is_empty()));
        let (header, body) = (select(header), filled.map(select).collect::<Vec<_>>());
        fit_columns(&header, &body, style).unwrap_or_else(|| as_list(&header, &body, style))
    };
    parts.into_iter().map(format_part).collect::<Vec<_>>().join("\n")
}

/// Returns the width of a column whose header is wrapped.
fn min_width(header: &[String], body: &[Vec<String>], column: usize) -> usize {
    let cells = body.iter().map(|row| row[column].as_str());
    cells.chain(header[column].split(' ')).map(text::width).max().unwrap_or(0)
}

/// Formats a table in the most spacious layout that fits, if one does.
fn fit_columns(header: &[String], body: &[Vec<String>], style: Style) -> Option<String> {
    let wrapped: Vec<usize> = (0..header.len()).map(|column| min_width(header, body, column)).collect();
    let unwrapped: Vec<usize> =
        header.iter().zip(&wrapped).map(|(cell, &width)| text::width(cell).max(width)).collect();
    let fits = |(widths, gap): &(&Vec<usize>, usize)| {
        widths.iter().sum::<usize>() + gap * header.len().saturating_sub(1) <= style.width
    };
    let (widths, gap) = [(&unwrapped, 2), (&wrapped, 2), (&wrapped, 1)].into_iter().find(fits)?;
    Some(as_columns(header, body, widths, gap))
}

fn as_columns(header: &[String], body: &[Vec<String>], widths: &[usize], gap: usize) -> String {
    let header_lines: Vec<Vec<String>> =
        header.iter().zip(widths).map(|(cell, &width)| text::wrap(cell, width)).collect();
    let height = header_lines.iter().map(Vec::len).max().unwrap_or(0);
    let header_rows = (0..height).map(|line| {
        header_lines.iter().map(|cell| cell.get(line).cloned().unwrap_or_default()).collect::<Vec<_>>()
    });
    let lines = header_rows.chain(body.iter().cloned()).map(|row| {
        let cells: Vec<String> =
            row.iter().zip(widths).map(|(cell, &width)| text::pad(cell, width)).collect();
        cells.join(&" ".repeat(gap)).trim_end().to_owned() + "\n"
    });
    lines.collect()
}

/// Formats the first cell of each row as a heading, and labels the other cells with their headers.
fn as_list(header: &[String], body: &[Vec<String>], style: Style) -> String {
    let mut out = String::new();
    for row in body {
        out += &paragraph("", &row[0], style);
        let mut line = String::new();
        for (head, cell) in header.iter().zip(row).skip(1).filter(|(_, cell)| !cell.is_empty()) {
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
    fn wide_table_continues_below() {
        let rows = [["key", "first", "second", "third"], ["a", "1", "2", "3"], ["b", "4", "", ""]];
        let rows = rows.map(|row| row.map(str::to_owned).to_vec());
        let at = |width| split_table(&rows, 1, &[1..2, 2..4], Style { width, ..Style::default() });
        assert_eq!(at(25), "key  first  second  third\na    1      2       3\nb    4\n");
        assert_eq!(at(20), "key  first\na    1\nb    4\n\nkey  second  third\na    2       3\n");
        assert_eq!(at(12).matches("key").count(), 3);
    }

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
