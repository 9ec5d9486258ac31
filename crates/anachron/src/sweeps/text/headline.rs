//! States the overall result of a sweep.

use std::cmp::Reverse;

use anachron_experiment::assess::Severity;
use anachron_report::Style;
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;

use crate::sweeps::{Criterion, Results, Row};

/// Returns the overall result in one line, followed by the injected bugs.
pub fn verdict(results: &Results, style: Style) -> String {
    let (mark, summary) = headline(results, style);
    format!("{mark} {summary}\n{}", injected_bugs(results, style))
}

/// Returns the mark of the overall result, such as `✓`, and its summary.
#[doc(hidden)]
pub fn headline<'a>(results: &'a Results, style: Style) -> (&'static str, String) {
    let sum = |count: fn(Row<'a>) -> u64| results.rows().map(count).sum::<u64>();
    let (total, has_expectation) = (results.runs(), results.expectation().is_some());
    let runs = count(total, "run");
    let (pass, fail) = if style.ascii { ("ok", "X") } else { ("✓", "✗") };
    // Tests and campaigns, whose runs have causes, may require other models than linearizability.
    let violation = if results.rows().all(|row| row.causes().is_empty() || row.broken_guarantees().is_some())
    {
        "NOT LINEARIZABLE"
    } else {
        "Consistency violation"
    };
    // Report the first problem in this list that occurred. With `--expect`, a violation counts only if it is
    // unexpected.
    let problems = [
        (fail, "Unexpected verdict", sum(Row::unexpected)),
        (fail, violation, if has_expectation { 0 } else { sum(|row| row.summary().violations) }),
        (fail, "Invariant, liveness or convergence failure", sum(|row| row.summary().unsound)),
        (fail, "Guarantee broken", sum(|row| row.broken_guarantees().unwrap_or(0))),
        ("?", "Undecided", sum(|row| row.summary().undecided)),
        (
            "?",
            "INCONCLUSIVE: none of the listed faults occurred",
            sum(|row| if row.coverage().has_reached_no_fault() { row.summary().seeds } else { 0 }),
        ),
        (
            "?",
            "No successful operations",
            sum(|row| if row.has_few_empty_runs() { 0 } else { row.summary().nothing_observed }),
        ),
    ];
    let outside = sum(|row| row.coverage().runs_outside_fault_model());
    let (mark, summary) = if total == 0 {
        ("?", "No runs completed".to_owned())
    } else if results.criterion() == Criterion::Guarantees {
        let worst = results.rows().min_by_key(|row| Reverse(row.severity())).expect("there is a row");
        match worst.severity() {
            Severity::Pass => (pass, format!("No guarantee violated in {runs}")),
            Severity::Empty => {
                ("?", format!("{} in {}, so it was not tested", reason_untested(worst), worst.label()))
            }
            Severity::Undecided => {
                ("?", format!("Undecided in {} of {runs}", thousands(sum(Row::undecided))))
            }
            Severity::Failure | Severity::Violation => {
                (fail, format!("Guarantees violated in {} of {runs}", thousands(sum(Row::broken))))
            }
        }
    } else if let Some((mark, problem, times)) = problems.into_iter().find(|(_, _, times)| *times > 0) {
        (mark, format!("{problem} in {} of {runs}", thousands(times)))
    } else if has_expectation {
        (pass, format!("Expected verdict in {} of {runs}", thousands(total)))
    } else {
        (pass, format!("No violations in {runs}"))
    };
    match outside {
        0 => (mark, summary),
        _ => (mark, format!("{summary} ({} outside the fault model)", count(outside, "run"))),
    }
}

/// Returns a paragraph that names the injected bugs, which is empty if there are none.
#[doc(hidden)]
pub fn injected_bugs(results: &Results, style: Style) -> String {
    if let Some(bug) = results.header.modes().and_then(|modes| modes.bug) {
        return paragraph("Injected bug: ", bug, style);
    }
    match results.injected_bugs() {
        [] => String::new(),
        [bug] => paragraph("Injected bug: ", bug, style),
        bugs => paragraph("Injected bugs: ", &bugs.join(", "), style),
    }
}

fn reason_untested(row: Row<'_>) -> &'static str {
    if row.tally().is_outside_fault_model() {
        "No guarantee applied"
    } else if row.coverage().has_reached_no_fault() {
        "None of the listed faults occurred"
    } else {
        "No operation succeeded"
    }
}
