//! Helpers for Markdown reports.

use crate::Style;
use crate::text::sanitize;

/// Formats a table row.
pub fn row(cells: &[&str]) -> String {
    format!("| {} |\n", cells.join(" | "))
}

/// Formats a table's header and the separator below it.
pub fn header(cells: &[&str]) -> String {
    format!("{}|{}\n", row(cells), "-|".repeat(cells.len()))
}

/// Escapes untrusted text for a table cell, so that it has no markup and no line breaks.
pub(crate) fn escape_cell(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '<' => out.push_str("&lt;"),
            '&' => out.push_str("&amp;"),
            c if c.is_control() => out.push(' '),
            c if c.is_ascii_punctuation() && !".,:;'/=()%\"?+-".contains(c) => out.extend(['\\', c]),
            c => out.push(c),
        }
    }
    out
}

/// Formats untrusted text as a code block. Its fence is longer than any run of backticks in the text, which cannot close it.
pub(super) fn code_block(text: &str) -> String {
    let longest_run = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest_run.max(2) + 1);
    let lines: Vec<String> = text.trim_end().lines().map(|line| sanitize(line, Style::default())).collect();
    format!("{fence}text\n{}\n{fence}\n", lines.join("\n"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_code_block_keeps_its_spaces_and_cannot_be_closed() {
        assert_eq!(super::code_block("a   b\n"), "```text\na   b\n```\n");
        assert_eq!(super::code_block("```\n<img>"), "````text\n```\n<img>\n````\n");
    }

    #[test]
    fn an_escaped_cell_has_no_markup() {
        let escaped = super::escape_cell("a|b\n<img> `c` _d_ [e](f)");
        assert_eq!(escaped, "a\\|b &lt;img\\> \\`c\\` \\_d\\_ \\[e\\](f)");
    }
}
