//! Describes what the runs of a sweep have tested.

use anachron_findings::{Coverage, Severity};
use anachron_report::Style;
use anachron_report::number::count;
use anachron_report::text::paragraph;

use super::tables::failed;
use crate::coverage_text::coverage_lines;
use crate::{Criterion, Results, Row, coverage_text};

/// Returns a line for each passing row that says what it has exercised.
pub fn exercised(results: &Results, style: Style) -> String {
    // The rows of a varied field are there to be compared, so they are not added up.
    let is_campaign = results.criterion() == Criterion::Guarantees;
    if is_campaign && results.rows().all(|row| row.parameters().is_empty()) {
        return campaign_coverage(results);
    }
    let has_passed = |row: &Row<'_>| {
        if is_campaign {
            row.severity() == Severity::Pass
        } else {
            row.summary().violations + failed(*row) == 0
        }
    };
    let line = |row: Row<'_>| {
        let coverage = row.coverage();
        if row.broken_guarantees().is_some() {
            let operations = coverage.operations().map(|(_, _, succeeded)| succeeded).sum();
            let mut parts = vec![count(operations, "successful operation")];
            parts.extend(row.states().map(|(state, runs)| format!("{state} in {}", count(runs, "run"))));
            return paragraph("Exercised: ", &format!("{}: {}", row.label(), parts.join(", ")), style);
        }
        let scope = match row.summary().seeds.saturating_sub(coverage.runs()) {
            0 => String::new(),
            runs => format!(" (without {} that an earlier release saved)", count(runs, "run")),
        };
        paragraph("Exercised: ", &format!("{}: {}{scope}", row.label(), coverage.summary()), style)
    };
    results.rows().filter(|row| row.coverage().runs() > 0).filter(has_passed).map(line).collect()
}

/// Lists the states and the operations of all rows together.
fn campaign_coverage(results: &Results) -> String {
    // Coverage shows how thorough a passing campaign was, and would only distract from a failure.
    if results.status() >= Severity::Failure {
        return String::new();
    }
    let mut total = Coverage::default();
    results.rows().for_each(|row| total.merge(row.coverage()));

    // A state's percentage is relative to the runs of the rows to which that state applies.
    let applicable_runs = |state: &str| {
        let rows = results.rows().map(Row::coverage);
        rows.filter(|row| row.states().any(|(other, _)| other == state)).map(Coverage::runs).sum()
    };
    coverage_lines(total.states().map(|(state, runs)| (state, runs, applicable_runs(state))))
        + &coverage_text::operation_lines(&total)
}
