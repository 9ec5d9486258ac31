//! Decides whether a verdict is a pass, and turns the reader's notes into notices.
//!
//! A file, a stream and a certificate reach their verdicts in different ways, but must be held to an expectation by the same
//! rule. The notices from here go into the [`Account`] of the history, of which the exit code and all outputs are functions.
//!
//! ```
//! # use anachron_history_check as anachron;
//! use anachron::check::{Checker, Expected, VerdictKind};
//!
//! let checker = Checker::new().expected(Expected::Verdict(VerdictKind::NotLinearizable, None));
//! let report = checker.check_str(r#"{"client": 0, "operation": "read", "result": null, "call": 0, "return": 1}"#)?;
//! let notices = &report.account("h.jsonl").subjects[0].notices;
//! assert_eq!(notices[0].text, "expectation `not-linearizable` is not met: linearizable");
//! # Ok::<(), anachron::check::Error>(())
//! ```

use std::fmt;

use anachron_formats::Note;
use anachron_report::notice::{Account, Failure, Notice, Shown, Subject};

use super::input::is_shown;
use super::{AnomalyKind, Guarantee, Verdict, VerdictKind};

/// The result that counts as a pass. `Display` formats it as the value of `--expect`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Expected {
    /// A verdict on linearizability and, optionally, the anomaly of a violation.
    Verdict(VerdictKind, Option<AnomalyKind>),
    /// A guarantee that must hold instead of linearizability.
    Guarantee(Guarantee),
}

impl fmt::Display for Expected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Verdict(kind, None) => f.write_str(kind.name()),
            Self::Verdict(kind, Some(anomaly)) => write!(f, "{}:{}", kind.name(), anomaly.name()),
            Self::Guarantee(guarantee) => guarantee.fmt(f),
        }
    }
}

/// Returns the notice that states a result, which `summary` describes. A pass needs none.
pub(crate) fn verdict_notice(
    expected: Option<Expected>,
    verdict: Verdict,
    anomaly: Option<AnomalyKind>,
    summary: &str,
) -> Option<Notice> {
    let is_met = match expected {
        Some(Expected::Verdict(kind, wanted)) => {
            verdict == kind.into() && (wanted.is_none() || wanted == anomaly)
        }
        _ => verdict == Verdict::Pass,
    };
    let unmet = |failure, expected, state| {
        Notice::failure(
            failure,
            "unmet-expectation",
            format!("expectation `{expected}` is {state}: {summary}"),
        )
    };
    let notice = match (verdict, expected) {
        (Verdict::Pass, _) if is_met => return None,
        _ if is_met => Notice::note("expected-result", format!("as expected, {summary}")),
        (Verdict::Empty, _) => Notice::failure(Failure::Empty, "empty", summary),
        (Verdict::Undecided, None) => Notice::failure(Failure::Undecided, "undecided", summary),
        (Verdict::Undecided, Some(expected)) => unmet(Failure::Undecided, expected, "undecided"),
        (_, None) => Notice::failure(Failure::Violation, "violation", summary),
        (_, Some(expected)) => unmet(Failure::Violation, expected, "not met"),
    };

    // The text of a result states its verdict or its guarantee, but not that another verdict was expected.
    let is_surprise = !is_met && verdict != Verdict::Empty && matches!(expected, Some(Expected::Verdict(..)));
    Some(if is_surprise { notice } else { notice.shown(Shown::InResult) })
}

/// Returns an account whose only subject is the history in `file`. In JUnit, each file is a suite with one case.
pub fn history_account(file: &str, summary: &str, notices: Vec<Notice>) -> Account {
    Account::of("", Subject::new(file, summary, notices).within(file, file))
}

/// Converts the notes on how a file was read.
pub(crate) fn reader_notices(notes: &[Note]) -> Vec<Notice> {
    let convert = |note: &Note| match note {
        Note::UnmatchedRule(_) => Notice::warning("unmatched-rule", note.to_string()),
        Note::UnknownErrors(_) => Notice::note("unknown-errors", note.to_string()),
        _ if note.is_truncation() => Notice::note("truncated", note.to_string()),
        _ => Notice::note("reading", note.to_string()),
    };
    notes.iter().filter(|note| is_shown(note)).map(convert).collect()
}

/// Returns the text of a notice and its hints, with a semicolon before each hint.
pub(super) fn join_hints(notice: &Notice) -> String {
    notice.hint.lines().fold(notice.text.clone(), |text, hint| text + "; " + hint)
}
