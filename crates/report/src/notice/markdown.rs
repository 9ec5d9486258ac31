//! Helpers for Markdown reports.

/// Formats a table row.
pub fn row(cells: &[&str]) -> String {
    format!("| {} |\n", cells.join(" | "))
}

/// Formats a table's header and the separator below it.
pub fn header(cells: &[&str]) -> String {
    format!("{}|{}\n", row(cells), "-|".repeat(cells.len()))
}

/// Escapes untrusted text for a table cell, so that it has no markup and no line breaks.
pub fn escape_cell(text: &str) -> String {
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

#[cfg(test)]
mod tests {
    #[test]
    fn an_escaped_cell_has_no_markup() {
        let escaped = super::escape_cell("a|b\n<img> `c` _d_ [e](f)");
        assert_eq!(escaped, "a\\|b &lt;img\\> \\`c\\` \\_d\\_ \\[e\\](f)");
    }
}
