//! Formats the results of a sweep for CI systems, with a test case for each row.

use anachron_experiment::assess::Severity;
use anachron_page::grid::{Finding, Grid};
use anachron_report::junit::{Case, Outcome};

use crate::studies::markdown::{escape_cell, header, row};
use crate::sweeps::{Results, Row, Warning};

impl Results {
    /// Returns a test case for each row of the sweep's [`grid`](Self::grid). If `is_strict`, a warning is an error.
    #[doc(hidden)]
    pub fn test_cases(&self, grid: &Grid, is_strict: bool) -> Vec<Case> {
        let cases = self.rows().map(|row| {
            let name = row.label();
            let mut lines = Vec::new();
            for Finding { cause, text, command, .. } in
                grid.findings.iter().filter(|finding| finding.label == name)
            {
                lines.push(format!("{cause} in {text}"));
                lines.extend(command.iter().map(|command| format!("  Replay: {command}")));
            }
            let hint = &grid.subjects[row.index].hint;
            if !lines.is_empty() && !hint.is_empty() {
                lines.push(hint.clone());
            }
            let warnings = row.warning_lines();
            lines.extend_from_slice(&warnings);
            let details = lines.join("\n");
            let outcome = match (row.severity(), warnings.into_iter().next()) {
                (Severity::Violation | Severity::Failure, _) => Outcome::Failed(row.totals(), details),
                (Severity::Pass, Some(warning)) if is_strict => Outcome::Error(warning, details),
                (Severity::Pass, _) => Outcome::Passed,
                _ => Outcome::Error(format!("inconclusive: {}", row.totals()), details),
            };
            Case { name, file: String::new(), outcome }
        });
        cases.collect()
    }

    /// Formats the sweep's [`grid`](Self::grid) as Markdown: a table of rows, and one of findings with their replay commands.
    #[doc(hidden)]
    pub fn markdown(&self, grid: &Grid) -> String {
        let mut text = format!("### {}: {}\n\n", escape_cell(&grid.title), escape_cell(&grid.headline));
        text += &header(&["Variant", "Result"]);
        for own in self.rows() {
            let result = [vec![own.totals()], own.warning_lines()].concat().join("; ");
            text += &row(&[&escape_cell(&own.label()), &escape_cell(&result)]);
        }
        if !grid.findings.is_empty() {
            text.extend(["\n", &header(&["Variant", "Cause", "Runs", "Replay"])]);
            for Finding { label, cause, text: runs, command, .. } in &grid.findings {
                let cells: [&str; 4] = [label, cause, runs, command.as_deref().unwrap_or_default()];
                text += &row(&[&cells.map(escape_cell).join(" | ")]);
            }
            text.extend(["\n", &escape_cell(&grid.subjects[0].hint), "\n"]);
        }
        text + "\n"
    }
}

impl Row<'_> {
    /// Returns the reasons why `--strict` rejects the row.
    fn warning_lines(self) -> Vec<String> {
        let line = |Warning { text, hint }| {
            if hint.is_empty() { format!("warning: {text}") } else { format!("warning: {text}; {hint}") }
        };
        self.warnings().into_iter().chain(self.strict_warnings()).map(line).collect()
    }
}
