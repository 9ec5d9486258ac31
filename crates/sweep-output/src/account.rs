//! Builds the account of a sweep, with a subject for each row.
//!
//! The notices depend only on the saved totals and [notes](super::saved_notes), so a sweep, its file and a merge of its shards all have the same ones:
//!
//! ```text
//! totals of a row ─┬▶ a failure, if the row does not pass
//!                  ├▶ warnings, which `--strict` rejects
//!                  └▶ notes on its figures and on what it has not tested
//! ```

use anachron_findings::Severity;
use anachron_page::grid::{Finding, Grid};
use anachron_report::Style;
use anachron_report::notice::{Account, Failure, Level, Notice, Shown, Subject};
use anachron_report::text::sanitize;

use super::criterion::NO_FAILOVER;
use super::{Results, Row, metrics, text};

/// The number of notes on what was not tested that a terminal shows without `-v`.
const MAX_UNTESTED_SHOWN: usize = 3;

impl Results {
    /// Returns the account of the sweep. If `is_strict`, a warning fails it.
    pub fn account(&self, is_strict: bool) -> Account {
        let mut subjects: Vec<Subject> = self.rows().map(Row::subject).collect();
        let minor = self.minor_untested();
        let notices = subjects.iter_mut().flat_map(|subject| &mut subject.notices);
        notices.filter(|notice| minor.contains(notice)).for_each(|notice| notice.shown = Shown::IfVerbose);

        let mut account = Account::new(self.scenario(), text::summary(self), subjects);
        account.notices = self.saved_notes();
        if self.is_interrupted() {
            account.notices.push(failure(Failure::Undecided, "interrupted", "the sweep was interrupted"));
        } else if self.runs() == 0 {
            account.notices.push(failure(Failure::Empty, "no-runs", "no run completed"));
        }
        // Only the merged results show whether something was idle too often.
        account.strict = (is_strict && !self.is_shard()).then_some(Failure::Empty);
        account
    }

    /// Like [`account`](Self::account), but each failure also has its causes and replay commands from the `grid` of its report.
    pub fn detailed_account(&self, is_strict: bool, grid: &Grid) -> Account {
        let mut account = self.account(is_strict);
        // GitLab keeps only one test case of each name, and a job may run several sweeps of a scenario.
        account.title = self.name_with_flags();
        for (subject, shown) in account.subjects.iter_mut().zip(&grid.subjects) {
            let mut lines = Vec::new();
            for Finding { cause, text, command, .. } in
                grid.findings.iter().filter(|finding| finding.label == subject.name)
            {
                lines.push(format!("{cause} in {text}"));
                lines.extend(command.iter().map(|command| format!("  Replay: {command}")));
            }
            lines.push(shown.hint.clone());
            if let Some(failure) = subject.notices.iter_mut().find(|notice| notice.level > Level::Warning) {
                failure.details = lines.join("\n");
            }
        }
        account
    }

    /// Returns the notes on what was not tested that a terminal has no room for. It prefers the first note of each row, then the
    /// second of each, and so on.
    fn minor_untested(&self) -> Vec<Notice> {
        let mut ranked: Vec<(usize, Notice)> =
            self.rows().flat_map(|row| row.untested().into_iter().enumerate()).collect();
        anachron_sorted::by_key(&mut ranked, |(rank, _)| *rank);

        let mut selected = Vec::new();
        for (_, notice) in ranked {
            if notice.shown == Shown::Always && !selected.contains(&notice) {
                selected.push(notice);
            }
        }
        selected.split_off(selected.len().min(MAX_UNTESTED_SHOWN))
    }
}

impl Row<'_> {
    /// Returns the row with all its notices.
    pub(super) fn subject(self) -> Subject {
        let negative = metrics::negative_value_failures(&self.tally().metrics);
        let mut notices =
            [Vec::from_iter(self.failure()), negative, self.warnings(), self.notes(), self.untested()]
                .concat();
        // The totals may come from an untrusted file.
        for notice in &mut notices {
            notice.text = sanitize(&notice.text, Style::default());
            notice.hint = sanitize(&notice.hint, Style::default());
        }
        Subject::new(&self.label(), &self.totals(), notices)
    }

    /// Returns the field `notices` of the row's summary, which also has the notes on the whole sweep.
    pub fn notices_json(self) -> serde_json::Value {
        let mut account = Account::of("", self.subject());
        account.notices = self.results.saved_notes();
        account.to_json(None)
    }

    fn failure(self) -> Option<Notice> {
        Some(match self.severity() {
            Severity::Pass => return None,
            Severity::Empty if self.lacks_failover() => {
                let remedy = self.coverage().failover_hint.as_deref().unwrap_or_default();
                Notice::failure(Failure::Empty, NO_FAILOVER, self.reason_untested())
                    .with_hint(format!("{remedy}; or accept `{NO_FAILOVER}` in `allow_idle`"))
            }
            Severity::Empty => failure(Failure::Empty, "nothing-tested", self.reason_untested()),
            Severity::Undecided => failure(Failure::Undecided, "undecided", self.totals()),
            Severity::Failure => failure(Failure::Run, "run-failure", self.totals()),
            Severity::Violation => failure(Failure::Violation, "violation", self.totals()),
        })
    }

    /// Returns whether the row shows nothing about failover, because nobody has promoted a node.
    pub(super) fn lacks_failover(self) -> bool {
        self.tally().lacks_failover(self.header())
    }

    /// Returns why the row has tested too little to pass.
    pub(super) fn reason_untested(self) -> &'static str {
        if self.tally().is_outside_fault_model() {
            "no guarantee applied, because every run was outside the fault model"
        } else if self.lacks_failover() {
            "failover is manual, and no run replaced a lost leader"
        } else if self.coverage().has_reached_no_fault() {
            "none of the listed faults occurred"
        } else {
            "too many runs had no successful operation"
        }
    }
}

/// Creates a failure that the headline and the table state.
fn failure(failure: Failure, code: &str, text: impl Into<String>) -> Notice {
    Notice::failure(failure, code, text).shown(Shown::InResult)
}
