//! Builds the account of one run: what is wrong with it, and what qualifies its verdict.
//!
//! ```text
//! run failover --variant raft --expect not-linearizable
//!   ─▶ failure `unmet-expectation`: expected `not-linearizable`, but the verdict is `linearizable`
//! ```

use anachron_experiment::assess::{Expectation, LINEARIZABILITY, Policy, Severity};
use anachron_experiment::{Coverage, CoverageWarning};
use anachron_history_check::check::{AnomalyKind, VerdictKind};
use anachron_report::Style;
use anachron_report::notice::{Account, Failure, Level, Notice, Shown, Subject};
use anachron_run_output::notices;
use anachron_vocabulary::VirtualTime;

use super::coverage::coverage_notes;
use super::notes::notes;
use super::{Layout, Report, analysis, census};

/// Implements [`Report::account`].
pub(super) fn account(
    report: &Report<'_>,
    expectation: Option<Expectation>,
    is_strict: bool,
    shown: Option<Layout>,
    style: Style,
) -> Account {
    let warnings =
        shown.map_or_else(|| report.warnings(), |layout| report.warnings_after_text(layout.nearby, style));
    let verdict = describe(report.run.verdict(), report.anomaly());
    let mut subject = Subject::new(&report.variant().name, &verdict, failure_notices(report, expectation));
    subject.notices.extend(warning_notices(&report.coverage, &warnings, Policy::RUN.expecting(expectation)));

    // The text of the run has these in places of their own.
    let promise = analysis::unkept_promise(report).map(|text| Notice::note("no-promise", text));
    let aftermath =
        analysis::unrequired_failures(report).into_iter().map(|text| Notice::note("after-healing", text));
    let loss =
        census::lost_write_sentence(report, Style::default()).map(|text| Notice::note("lost-write", text));
    let notes = promise.into_iter().chain(loss).chain(aftermath).chain(notes(report, Style::default()));
    let notes =
        notes.chain(listed_violations(report)).chain(coverage_notes(report)).chain(truncation_note(report));
    subject.notices.extend(notes.map(|note| note.shown(Shown::InResult)));
    let mut account = Account::of(&report.source().scenario.id, subject);
    account.strict = is_strict.then_some(Failure::Empty);
    account
}

/// Like [`account`], without an expectation or remedies.
pub(super) fn plain_account(report: &Report<'_>) -> Account {
    account(report, None, false, None, Style::default())
}

/// Returns the findings, of which the worst has the weight of the run's status.
fn failure_notices(report: &Report<'_>, expectation: Option<Expectation>) -> Vec<Notice> {
    let result = report.severity_of_findings(Policy::RUN.expecting(expectation));

    // An expectation alone decides about the verdict.
    let mut found =
        notices::of_findings(&report.run.trial.assessment, result, expectation.map(|_| LINEARIZABILITY));
    found.splice(..0, expectation.and_then(|expected| unmet_expectation(report, expected, result)));

    // The verdict can fail a run without being a finding, for example if it is undecided under a mode that permits anomalies.
    if let Some(failure) = notices::failure(result)
        && found.iter().all(|notice| notice.level != Level::Failure(failure))
    {
        let text = format!("the verdict is `{}`", describe(report.run.verdict(), report.anomaly()));
        found.insert(0, Notice::failure(failure, "verdict", text).shown(Shown::InResult));
    }
    found
}

/// Returns a failure if the verdict is not the expected one, and that is what makes the run's `result` a violation.
fn unmet_expectation(report: &Report<'_>, expected: Expectation, result: Severity) -> Option<Notice> {
    let (verdict, anomaly) = (report.run.verdict(), report.anomaly());
    if result != Severity::Violation || expected.severity(verdict, anomaly) != Severity::Violation {
        return None;
    }
    let text = format!(
        "expected `{}`, but found `{}`",
        describe(expected.verdict, expected.anomaly),
        describe(verdict, anomaly)
    );
    Some(Notice::failure(Failure::Violation, "unmet-expectation", text))
}

/// Returns a note for each violated invariant that the variant lists, and that therefore does not fail the run.
fn listed_violations(report: &Report<'_>) -> impl Iterator<Item = Notice> {
    let violations = report.run.trial.expected_violations.iter();
    violations
        .map(|violation| Notice::note("expected-violation", format!("{violation}, as the scenario expects")))
}

/// Says that the trace was truncated, if it was.
pub(super) fn truncation_note(report: &Report<'_>) -> Option<Notice> {
    report.traced_interval().map(|(from, until)| {
        let start = if from == VirtualTime::ZERO { "up".to_owned() } else { format!("from {from}") };
        let text = format!(
            "The trace was truncated: it is complete {start} to {until}, and otherwise records only faults, crashes, \
             pauses and role changes. The verdict covers the entire run"
        );
        Notice::note("truncated-trace", text).with_hint("`--trace <FILE>` keeps as much as fits in memory")
    })
}

/// Returns a verdict as `--expect` spells it, such as `not-linearizable:stale-read`.
fn describe(verdict: VerdictKind, anomaly: Option<AnomalyKind>) -> String {
    anomaly
        .map_or_else(|| verdict.name().to_owned(), |anomaly| format!("{}:{}", verdict.name(), anomaly.name()))
}

/// Converts the warnings of a run. Of the idle faults with the same name and remedy, a terminal shows only the first by default.
pub fn warning_notices(coverage: &Coverage, warnings: &[CoverageWarning], policy: Policy) -> Vec<Notice> {
    let convert = |(index, warning): (usize, &CoverageWarning)| {
        let is_alike = |other: &CoverageWarning| other.name == warning.name && other.hint == warning.hint;
        let is_repeated = warning.is_about_idle_fault() && warnings[..index].iter().any(is_alike);
        let shown = if is_repeated { Shown::IfVerbose } else { Shown::Always };
        notices::of_warning(coverage, warning, policy).shown(shown)
    };
    warnings.iter().enumerate().map(convert).collect()
}
