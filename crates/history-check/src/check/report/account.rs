//! States a report as an account, so that JUnit, JSON and the exit code say what the text says.
//!
//! ```text
//! h.jsonl: not linearizable: stale-read
//!   failure  violation   not linearizable: stale-read
//!   note     truncated   ignored the truncated last line (line 9)
//! ```

use anachron_report::notice::{Account, Notice, Shown};

use super::{Report, Verdict};
use crate::check::Expected;
use crate::check::account::{history_account, verdict_notice};
use crate::check::analysis::Verification;

impl Report {
    /// Returns the result with all its notices. `file` identifies the history.
    ///
    /// There is a failure among them unless the verdict is a pass, or is what [`Checker::expected`] asks for.
    ///
    /// [`Checker::expected`]: crate::check::Checker::expected
    pub fn account(&self, file: &str) -> Account {
        let verification = self.verification().map(Verification::messages).unwrap_or_default();
        let mut notices = Vec::from_iter(self.result_notice());
        notices.extend(self.ignored.notice());
        notices.extend(self.notes.iter().cloned());
        notices.extend(verification.into_iter().map(|message| Notice::note("verification", message)));
        let hints = self.hints().iter();
        notices.extend(hints.map(|hint| Notice::note("possible-cause", hint).shown(Shown::InResult)));
        history_account(file, &self.summary(), notices)
    }

    /// Returns the result in a few words, if its verdict alone would mislead: it has a warning, or another
    /// verdict was expected.
    pub(super) fn qualified_summary(&self) -> Option<String> {
        if let Some(unmet) = self.result_notice().filter(|notice| notice.shown != Shown::InResult) {
            return Some(unmet.text);
        }
        let warnings = self.account("").warning_clause();
        (!warnings.is_empty()).then(|| self.summary() + &warnings)
    }

    /// Returns the verdict in a few words.
    fn summary(&self) -> String {
        let verdict = match (self.verdict(), self.task.checker.guarantee) {
            _ if let Some(conclusion) = &self.conclusion => conclusion.summary.to_owned(),
            (Verdict::Undecided, _) if self.is_only_sequential() => {
                "sequentially consistent, but without times".to_owned()
            }
            (Verdict::Pass, Some(guarantee)) => format!("`{guarantee}` holds"),
            (Verdict::Violation, Some(guarantee)) => format!("`{guarantee}` is violated"),
            (Verdict::Undecided, Some(guarantee)) => format!("`{guarantee}` is undecided"),
            _ if self.has_constant_total() => "constant total".to_owned(),
            _ if self.is_only_sequential() => "sequentially consistent".to_owned(),
            _ => self.linearizability().to_string(),
        };
        // An explanation may have a more specific title than its kind, as that of a sibling read does.
        let explanation = self.findings.explanation.as_ref().filter(|_| self.guarantee().is_none());
        let title =
            self.anomaly().map(|kind| explanation.map_or(kind.title(), |explanation| explanation.title()));
        let anomaly = title.map_or_else(String::new, |title| format!(": {}", title.to_lowercase()));
        verdict + &anomaly
    }

    fn result_notice(&self) -> Option<Notice> {
        let expected = self.task.checker.expected;
        let verdict = match (self.verdict(), expected) {
            // An anomaly that was not identified in time may or may not be the expected one.
            (Verdict::Violation, Some(Expected::Verdict(_, Some(_)))) if self.anomaly().is_none() => {
                Verdict::Undecided
            }
            (verdict, _) => verdict,
        };
        verdict_notice(expected, verdict, self.anomaly(), &self.summary())
    }
}
