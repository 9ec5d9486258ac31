//! The events, verdict and errors of a stream.

use std::{fmt, io};

use anachron_report::notice::{Account, Notice, Shown};
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;
use anachron_vocabulary::Diagnostic;

use crate::check::account::{history_account, verdict_notice};
use crate::check::ignored::IgnoredFields;
use crate::check::report::Conclusion;
use crate::check::{self, Expected, Report, Style, Verdict, VerdictKind};

/// An event that occurs while a stream is being checked.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// More lines have been checked.
    Progress(Progress),
    /// A violation that a timed-out operation could still explain if it is logged later.
    Provisional(Violation),
    /// A provisional violation has been withdrawn.
    #[non_exhaustive]
    Retracted {
        /// The key of the object that had the violation.
        key: String,
        /// The violation's [`line`](Violation::line).
        line: u64,
    },
    /// A violation that no further input can explain. This is the last event.
    Violation(Violation),
    /// The checker gave up on one object, and continues with the other objects.
    ///
    /// If there is no memory for more keys, one event for the first new key also stands for all later ones.
    #[non_exhaustive]
    Undecided {
        /// The key of the undecided object.
        key: String,
        /// A sentence that names the object, the line and the reason.
        message: String,
    },
    /// A line prevents an incremental check, so the input will be checked like a file, provided that it fits in the buffer.
    Buffering(LineError),
    /// A note on how the input was interpreted.
    Note(String),
}

/// The progress of a stream's check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Progress {
    /// The number of lines checked so far.
    pub lines: u64,
    /// The number of operations in those lines.
    pub operations: u64,
    /// The timestamp before which every operation has been read, if there is one. Timed-out operations may still arrive late.
    pub checked_until: Option<i64>,
}

/// A violation in a stream. `Display` gives the reason and lists the operations.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Violation {
    /// The key of the object that has the violation.
    pub key: String,
    /// The line of the operation at whose return no linearization remained.
    pub line: u64,
    /// The lines of the operations that are involved, other than failed ones.
    pub lines: Vec<u64>,
    /// The number of lines that had been read when the violation was found.
    pub found_after: u64,
    pub(super) reason: String,
    /// A marker and a description for each operation that is listed after the reason.
    pub(super) operations: Vec<(&'static str, String)>,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)?;
        self.operations.iter().try_for_each(|(marker, operation)| write!(f, "\n{marker}{operation}"))
    }
}

/// The result of checking a stream. `Display` prints it as `anachron check -` does.
#[must_use = "call `assert` or read `verdict` to act on the result"]
#[non_exhaustive]
pub struct Summary {
    /// The verdict. An interrupted check is undecided.
    pub verdict: Verdict,
    /// How much of the input was checked.
    pub progress: Progress,
    /// The full report if the input was buffered, or a report on an excerpt that is enough to show the violation.
    pub report: Option<Report>,
    /// The violation, unless `report` covers the input from its first line.
    pub violation: Option<Violation>,
    /// One sentence for each of the first 40 undecided objects, followed by a summary of any others.
    pub undecided: Vec<String>,
    /// Whether the incremental check was interrupted.
    pub interrupted: bool,
    /// The first line of the rendered summary, if there is neither a violation nor a report.
    headline: Option<String>,
    /// The ignored fields, if there is no report.
    pub(super) ignored: IgnoredFields,
    /// The notices on how the input was read, if there is no report.
    pub(super) notes: Vec<Notice>,
    pub(super) expected: Option<Expected>,
}

impl Summary {
    fn new(verdict: Verdict, progress: Progress, headline: Option<String>) -> Self {
        Self {
            verdict,
            progress,
            report: None,
            violation: None,
            undecided: Vec::new(),
            interrupted: false,
            headline,
            ignored: IgnoredFields::default(),
            notes: Vec::new(),
            expected: None,
        }
    }

    pub(super) fn from_file_report(report: Report, text: &[u8]) -> Self {
        let lines = text.split_inclusive(|&byte| byte == b'\n').count() as u64;
        let operations = report.history().records.len() as u64;
        let summary = Self::new(report.verdict(), Progress { lines, operations, checked_until: None }, None);
        Self { report: Some(report), ..summary }
    }

    pub(super) fn with_violation(
        progress: Progress,
        violation: Option<Violation>,
        report: Option<Report>,
    ) -> Self {
        Self { report, violation, ..Self::new(Verdict::Violation, progress, None) }
    }

    pub(super) fn without_violation(verdict: Verdict, progress: Progress, undecided: Vec<String>) -> Self {
        let operations = count(progress.operations, "operation");
        let checked = |kind: VerdictKind| Some(format!("{kind}: {operations}, checked incrementally"));
        match verdict {
            Verdict::Empty => {
                let headline = format!("no successful operations: none of the {operations} can be checked");
                Self::new(verdict, progress, Some(headline))
            }
            Verdict::Pass => Self::new(verdict, progress, checked(VerdictKind::Linearizable)),
            _ => Self { undecided, ..Self::new(verdict, progress, checked(VerdictKind::Undecided)) },
        }
    }

    pub(super) fn concluded(conclusion: &Conclusion, progress: Progress) -> Self {
        Self::new(
            conclusion.verdict,
            progress,
            Some(format!("{}: {}", conclusion.summary, conclusion.reason)),
        )
    }

    pub(super) fn interrupted(progress: Progress, status: &str) -> Self {
        let headline = format!("interrupted after {}: {status}", count(progress.lines, "line"));
        Self { interrupted: true, ..Self::new(Verdict::Undecided, progress, Some(headline)) }
    }

    /// Returns the paths of the fields that the verdict does not cover. See [`Report::ignored_fields`].
    pub fn ignored_fields(&self) -> &[String] {
        &self.ignored().all
    }

    /// Returns the ignored fields that the mapping does not declare.
    pub fn undeclared_fields(&self) -> &[String] {
        self.ignored().undeclared()
    }

    fn ignored(&self) -> &IgnoredFields {
        self.report.as_ref().map_or(&self.ignored, |report| &report.ignored)
    }

    /// Returns the result with all its notices. See [`Report::account`].
    pub fn account(&self, file: &str) -> Account {
        if let Some(report) = &self.report {
            return report.account(file);
        }
        let summary = self.headline.clone().unwrap_or_else(|| VerdictKind::NotLinearizable.to_string());
        let undecided =
            self.undecided.iter().map(|text| Notice::note("undecided-object", text).shown(Shown::InResult));
        let mut notices = Vec::from_iter(verdict_notice(self.expected, self.verdict, None, &summary));
        notices.extend(self.ignored.notice().into_iter().chain(undecided).chain(self.notes.iter().cloned()));
        history_account(file, &summary, notices)
    }

    /// Panics with the summary's text unless `anachron check` would exit with 0. See [`Report::assert`].
    #[track_caller]
    pub fn assert(&self) {
        if let (Some(report), None) = (&self.report, &self.violation) {
            report.assert();
        }
        assert!(self.account("").failure().is_none(), "{self}");
    }

    /// Renders the part of the result that precedes the text of [`report`](Self::report).
    pub fn text(&self, style: Style) -> String {
        let mut text: String = self.headline.iter().flat_map(|headline| [headline, "\n"]).collect();
        if self.violation.is_none() {
            text += &self.ignored.text("  ", style);
        }
        text.extend(self.undecided.iter().map(|message| paragraph("  ", message, style)));
        match (&self.violation, &self.report) {
            (Some(violation), Some(report)) => {
                let message = format!(
                    "Found a violation in line {} after reading {}. Showing {} of {}.",
                    thousands(violation.line),
                    count(violation.found_after, "line"),
                    count(report.history().records.len() as u64, "operation"),
                    thousands(self.progress.operations),
                );
                text += &paragraph("", &message, style);
            }
            (Some(Violation { reason, operations, .. }), None) => {
                text += &paragraph("", &format!("NOT LINEARIZABLE: {reason}"), style);
                text.extend(operations.iter().map(|(marker, operation)| paragraph(marker, operation, style)));
                text += &self.ignored.text("  ", style);
            }
            (None, _) => {}
        }
        if self.report.is_some() { text } else { self.account("").qualify(&text, style) }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(Style::default()))?;
        self.report.iter().try_for_each(|report| write!(f, "{report}"))
    }
}

impl fmt::Debug for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Summary")
            .field("verdict", &self.verdict)
            .field("progress", &self.progress)
            .finish_non_exhaustive()
    }
}

/// The reason why a stream has no verdict. A violation is not an error.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The input cannot be read.
    #[error("cannot read the stream: {0}")]
    Read(#[from] io::Error),
    /// A line cannot be checked, and the input is corrupt or too large to check like a file.
    #[error(transparent)]
    Line(#[from] LineError),
    /// The buffered input cannot be checked like a file.
    #[error(transparent)]
    Check(#[from] check::Error),
}

/// A line that is malformed, unsupported or out of order.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}, column {column}: {diagnostic}")]
#[non_exhaustive]
pub struct LineError {
    /// The line number, starting at 1.
    pub line: u64,
    /// The column in characters, starting at 1.
    pub column: u64,
    /// The problem, and any hints.
    pub diagnostic: Diagnostic,
}

impl LineError {
    pub(super) fn new(line: u64, diagnostic: impl Into<Diagnostic>) -> Self {
        Self { line, column: 1, diagnostic: diagnostic.into() }
    }
}
