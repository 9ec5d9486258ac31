//! States the overall result of a sweep.

use std::cmp::Reverse;

use anachron_findings::Severity;
use anachron_report::Style;
use anachron_report::notice::Account;
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;

use crate::{Criterion, Results, Row};

/// Returns the headline of the sweep's `account`, followed by the injected bugs.
pub fn verdict(results: &Results, account: &Account, style: Style) -> String {
    format!("{}\n{}", account.headline(style), injected_bugs(results, style))
}

/// Returns the overall result in a few words.
pub(crate) fn summary<'a>(results: &'a Results) -> String {
    let sum = |count: fn(Row<'a>) -> u64| results.rows().map(count).sum::<u64>();
    let (total, has_expectation) = (results.runs(), results.expectation().is_some());
    let runs = count(total, "run");
    // Tests and campaigns, whose runs have causes, may require other models than linearizability.
    let violation = if results.rows().all(|row| row.causes().is_empty() || row.broken_guarantees().is_some())
    {
        "NOT LINEARIZABLE"
    } else {
        "Consistency violation"
    };
    // Report the first problem in this list that occurred. With `--expect`, a violation counts only if it is
    // unexpected.
    let counted = |problem: &str, times: u64| {
        (times > 0).then(|| format!("{problem} in {} of {runs}", thousands(times)))
    };
    let stated =
        |problem: &str, has: fn(Row<'a>) -> bool| results.rows().any(has).then(|| problem.to_owned());
    let cut_short = counted(
        "Step limit reached",
        sum(|row| if row.severity() == Severity::Undecided { row.summary().cut_off } else { 0 }),
    );
    let problems = [
        counted("Unexpected verdict", sum(Row::unexpected)),
        counted(violation, if has_expectation { 0 } else { sum(|row| row.summary().violations) }),
        stated("False statement in the script", |row| !row.coverage().false_statements().is_empty()),
        counted("Invariant, liveness or convergence failure", sum(|row| row.summary().unsound)),
        counted("Guarantee broken", sum(|row| row.broken_guarantees().unwrap_or(0))),
        counted("Undecided", sum(if has_expectation { Row::unconfirmed } else { Row::undecided })),
        cut_short.clone(),
        stated("INCONCLUSIVE: no run replaced a lost leader", Row::lacks_failover),
        counted(
            "INCONCLUSIVE: none of the listed faults occurred",
            sum(|row| if row.coverage().has_reached_no_fault() { row.summary().seeds } else { 0 }),
        ),
        counted(
            "No successful operations",
            sum(|row| if row.has_few_empty_runs() { 0 } else { row.summary().nothing_observed }),
        ),
    ];
    let outside = sum(|row| row.coverage().runs_outside_fault_model());
    let summary = if total == 0 {
        "No runs completed".to_owned()
    } else if results.criterion() == Criterion::Guarantees {
        let worst = results.rows().min_by_key(|row| Reverse(row.severity())).expect("there is a row");
        match worst.severity() {
            Severity::Pass => format!("No guarantee violated in {runs}"),
            Severity::Empty => format!("{} was not tested: {}", worst.label(), worst.reason_untested()),
            Severity::Undecided => counted("Undecided", sum(Row::undecided))
                .or(cut_short)
                .unwrap_or_else(|| "Undecided".to_owned()),
            Severity::Failure | Severity::Violation => {
                format!("Guarantees violated in {} of {runs}", thousands(sum(Row::broken)))
            }
        }
    } else if let Some(problem) = problems.into_iter().flatten().next() {
        problem
    } else if has_expectation {
        format!("Expected verdict in {} of {runs}", thousands(total))
    } else {
        format!("No violations in {runs}")
    };
    let summary = if results.header.is_partial { format!("UNFINISHED: {summary}") } else { summary };
    match outside {
        0 => summary,
        _ => format!("{summary} ({} outside the fault model)", count(outside, "run")),
    }
}

/// Returns a paragraph that names the injected bugs, which is empty if there are none.
pub fn injected_bugs(results: &Results, style: Style) -> String {
    if let Some(bug) = results.header.campaign.as_ref().and_then(|modes| modes.bug.as_deref()) {
        return paragraph("Injected bug: ", bug, style);
    }
    match results.injected_bugs() {
        [] => String::new(),
        [bug] => paragraph("Injected bug: ", bug, style),
        bugs => paragraph("Injected bugs: ", &bugs.join(", "), style),
    }
}
