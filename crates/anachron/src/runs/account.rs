//! Builds the account of one run: what is wrong with it, and what qualifies its verdict.
//!
//! ```text
//! run failover --variant raft --expect not-linearizable
//!   ─▶ failure `unmet-expectation`: expected `not-linearizable`, but the verdict is `linearizable`
//! ```

use anachron_experiment::assess::{Expectation, LINEARIZABILITY, Policy, Severity};
use anachron_experiment::{Coverage, CoverageWarning};
use anachron_page::notices;
use anachron_report::Style;
use anachron_report::notice::{Account, Failure, Level, Notice, Shown, Subject};
use anachron_vocabulary::VirtualTime;

use super::{Layout, Report};
use crate::check::{AnomalyKind, VerdictKind};

impl Report<'_> {
    /// Returns the account of the run, which decides whether it passes. If `is_strict`, a warning fails it.
    ///
    /// `shown` is the layout of the run's text, if a person reads that. The warnings then get remedies, which take further runs.
    pub fn account(
        &self,
        expectation: Option<Expectation>,
        is_strict: bool,
        shown: Option<Layout>,
        style: Style,
    ) -> Account {
        let warnings =
            shown.map_or_else(|| self.warnings(), |layout| self.warnings_after_text(layout.nearby, style));
        let verdict = describe(self.run.verdict(), self.anomaly());
        let mut subject = Subject::new(&self.variant().name, &verdict, self.failure_notices(expectation));
        subject.notices.extend(warning_notices(
            &self.coverage,
            &warnings,
            Policy::RUN.expecting(expectation),
        ));

        // The text of the run has these in places of their own.
        let promise = self.unkept_promise().map(|text| Notice::note("no-promise", text));
        let aftermath =
            self.unrequired_failures().into_iter().map(|text| Notice::note("after-healing", text));
        let notes = promise.into_iter().chain(aftermath).chain(self.notes(Style::default()));
        let notes =
            notes.chain(self.listed_violations()).chain(self.coverage_notes()).chain(self.truncation_note());
        subject.notices.extend(notes.map(|note| note.shown(Shown::InResult)));
        let mut account = Account::of(&self.source().scenario.id, subject);
        account.strict = is_strict.then_some(Failure::Empty);
        account
    }

    /// Like [`account`](Self::account), without an expectation or remedies.
    pub(super) fn plain_account(&self) -> Account {
        self.account(None, false, None, Style::default())
    }

    /// Returns the findings, of which the worst has the weight of the run's status.
    fn failure_notices(&self, expectation: Option<Expectation>) -> Vec<Notice> {
        let result = self.severity_of_findings(Policy::RUN.expecting(expectation));

        // An expectation alone decides about the verdict.
        let mut found =
            notices::of_findings(&self.run.trial.assessment, result, expectation.map(|_| LINEARIZABILITY));
        found.splice(..0, expectation.and_then(|expected| self.unmet_expectation(expected, result)));

        // The verdict can fail a run without being a finding, for example if it is undecided under a mode that permits anomalies.
        if let Some(failure) = notices::failure(result)
            && found.iter().all(|notice| notice.level != Level::Failure(failure))
        {
            let text = format!("the verdict is `{}`", describe(self.run.verdict(), self.anomaly()));
            found.insert(0, Notice::failure(failure, "verdict", text).shown(Shown::InResult));
        }
        found
    }

    /// Returns a failure if the verdict is not the expected one, and that is what makes the run's `result` a violation.
    fn unmet_expectation(&self, expected: Expectation, result: Severity) -> Option<Notice> {
        let (verdict, anomaly) = (self.run.verdict(), self.anomaly());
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
    fn listed_violations(&self) -> impl Iterator<Item = Notice> {
        let violations = self.run.trial.expected_violations.iter();
        violations.map(|violation| {
            Notice::note("expected-violation", format!("{violation}, as the scenario expects"))
        })
    }

    /// Says that the trace was truncated, if it was.
    pub(super) fn truncation_note(&self) -> Option<Notice> {
        self.traced_interval().map(|(from, until)| {
            let start = if from == VirtualTime::ZERO { "up".to_owned() } else { format!("from {from}") };
            let text = format!(
                "The trace was truncated: it is complete {start} to {until}, and otherwise records only faults, crashes, \
                 pauses and role changes. The verdict covers the entire run"
            );
            Notice::note("truncated-trace", text).with_hint("`--trace <FILE>` keeps as much as fits in memory")
        })
    }
}

/// Returns a verdict as `--expect` spells it, such as `not-linearizable:stale-read`.
fn describe(verdict: VerdictKind, anomaly: Option<AnomalyKind>) -> String {
    anomaly
        .map_or_else(|| verdict.name().to_owned(), |anomaly| format!("{}:{}", verdict.name(), anomaly.name()))
}

/// Converts the warnings of a run. Of the idle faults with the same name and remedy, a terminal shows only the first by default.
pub(crate) fn warning_notices(
    coverage: &Coverage,
    warnings: &[CoverageWarning],
    policy: Policy,
) -> Vec<Notice> {
    let convert = |(index, warning): (usize, &CoverageWarning)| {
        let is_alike = |other: &CoverageWarning| other.name == warning.name && other.hint == warning.hint;
        let is_repeated = warning.is_about_idle_fault() && warnings[..index].iter().any(is_alike);
        let shown = if is_repeated { Shown::IfVerbose } else { Shown::Always };
        notices::of_warning(coverage, warning, policy).shown(shown)
    };
    warnings.iter().enumerate().map(convert).collect()
}
