//! Formats a history's results in the hierarchy of consistency levels, one level per line.
//!
//! "Not linearizable" does not say how far a history is from being linearizable. This table shows which
//! weaker levels hold and which are violated, with the evidence for each.
//!
//! The four statuses differ in symbol, text and colour. This module only does layout; titles and evidence
//! come from the checker.

use std::fmt::Write as _;

use crate::style::{Ink, Style};
use crate::text::{pad, sanitize, truncate, width, wrap};

/// A reason or a line of evidence is truncated to this many columns.
const MAX_LINE_WIDTH: usize = 480;
/// The maximum number of lines of evidence per level.
const MAX_EVIDENCE_LINES: usize = 12;

const INFALLIBLE_WRITE: &str = "writing to a String cannot fail";

/// The status of a consistency level.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LevelStatus {
    /// The level holds.
    Holds,
    /// The level is violated.
    Broken,
    /// The check exceeded its budget.
    Undecided,
    /// The level is not defined for this kind of history.
    NotDefined,
}

impl LevelStatus {
    fn symbol(self, style: Style) -> &'static str {
        let glyphs = style.glyphs();
        match self {
            Self::Holds => glyphs.pass,
            Self::Broken => glyphs.fail,
            Self::Undecided => "?",
            Self::NotDefined => glyphs.dash,
        }
    }

    fn label(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Broken => "violated",
            Self::Undecided => "undecided",
            Self::NotDefined => "not defined",
        }
    }

    fn ink(self) -> Ink {
        match self {
            Self::Holds => Ink::Success,
            Self::Broken => Ink::Violation,
            Self::Undecided => Ink::Unknown,
            Self::NotDefined => Ink::Dim,
        }
    }
}

/// The result for one level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LevelRow<'a> {
    /// The level's display name.
    pub title: &'a str,
    /// The level's status.
    pub standing: LevelStatus,
    /// A brief reason for the status. May be empty.
    pub said: String,
    /// The lines of evidence. Lines that start with a space are indented one step further.
    pub evidence: Vec<String>,
}

/// Formats the levels in the given order.
pub fn format_levels(rows: &[LevelRow<'_>], style: Style) -> String {
    // Levels that are undefined for the same reason share a sentence.
    let is_undefined = |row: &&LevelRow<'_>| row.standing == LevelStatus::NotDefined;
    let undefined: Vec<_> = rows.iter().filter(is_undefined).collect();
    let mut reasons = undefined.iter().map(|row| &row.said);
    let shared = reasons.find(|&reason| undefined.iter().filter(|row| row.said == *reason).count() > 3);
    let (omitted, rows): (Vec<_>, Vec<_>) =
        rows.iter().partition(|row| is_undefined(row) && Some(&row.said) == shared);
    let title_width = rows.iter().map(|row| width(row.title)).max().unwrap_or(0);
    let symbol_width = if style.ascii { 2 } else { 1 };
    let mut out = String::new();
    for row in rows {
        let status = row.standing;
        let label = if row.said.is_empty() { status.label() } else { &pad(status.label(), 11) };
        let prefix = format!(
            "  {} {}  {label}",
            pad(status.symbol(style), symbol_width),
            pad(&sanitize(row.title, style), title_width)
        );
        // If fewer than 24 columns remain beside the status, the reason goes below it.
        let reason_column =
            Some(width(&prefix) + 2).filter(|reason_column| reason_column + 24 <= style.columns());
        let indent = reason_column.unwrap_or(8);
        let reason = truncate(&sanitize(&row.said, style), MAX_LINE_WIDTH, style);
        let mut reason_lines = wrap(&reason, style.columns().saturating_sub(indent).max(24)).into_iter();
        let first =
            if reason_column.is_some() { reason_lines.next().unwrap_or_default() } else { String::new() };
        let painted = style.paint(status.ink(), prefix.trim_end());
        let gap = if reason_column.is_some() { prefix.len() - prefix.trim_end().len() + 2 } else { 0 };
        out.push_str(format!("{painted}{:gap$}{first}", "").trim_end());
        out.push('\n');
        for line in reason_lines.filter(|line| !line.is_empty()) {
            writeln!(out, "{:indent$}{line}", "").expect(INFALLIBLE_WRITE);
        }
        for line in row.evidence.iter().take(MAX_EVIDENCE_LINES) {
            let indent = if line.starts_with(' ') { 10 } else { 8 };
            let text = truncate(&sanitize(line.trim(), style), MAX_LINE_WIDTH, style);
            for (number, wrapped) in
                wrap(&text, style.columns().saturating_sub(indent + 2).max(24)).iter().enumerate()
            {
                let indent = indent + if number > 0 { 2 } else { 0 };
                writeln!(out, "{}{}", " ".repeat(indent), style.paint(Ink::Dim, wrapped))
                    .expect(INFALLIBLE_WRITE);
            }
        }
        if row.evidence.len() > MAX_EVIDENCE_LINES {
            let more = row.evidence.len() - MAX_EVIDENCE_LINES;
            let notice = format!("{} and {more} more (see `--output jsonl`)", style.glyphs().ellipsis);
            writeln!(out, "        {}", style.paint(Ink::Dim, &notice)).expect(INFALLIBLE_WRITE);
        }
    }
    if let Some(reason) = shared {
        let lead = format!("  {} ", pad(LevelStatus::NotDefined.symbol(style), symbol_width));
        out += &crate::text::paragraph(
            &lead,
            &format!("{} other levels: not defined; {reason}", omitted.len()),
            style,
        );
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_are_distinct_in_every_style() {
        let row = |status| LevelRow {
            title: "sequential",
            standing: status,
            said: String::new(),
            evidence: Vec::new(),
        };
        let statuses =
            [LevelStatus::Holds, LevelStatus::Broken, LevelStatus::Undecided, LevelStatus::NotDefined];
        for style in [Style::default(), Style { ascii: true, ..Style::default() }] {
            let lines = statuses.map(|status| format_levels(&[row(status)], style));
            for (number, line) in lines.iter().enumerate() {
                assert!(!lines[..number].contains(line), "{line}");
                assert_eq!(line.lines().count(), 1);
                assert!(!style.ascii || line.is_ascii(), "{line}");
            }
        }
    }

    #[test]
    fn long_evidence_is_truncated_with_notice() {
        let evidence: Vec<String> = (0..30).map(|number| format!("  step {number}")).collect();
        let row =
            LevelRow { title: "PRAM", standing: LevelStatus::Broken, said: "a cycle".to_owned(), evidence };
        let text = format_levels(&[row], Style::default());
        assert_eq!(text.matches("step").count(), MAX_EVIDENCE_LINES);
        assert!(text.ends_with("… and 18 more (see `--output jsonl`)\n"), "{text}");
    }
}
