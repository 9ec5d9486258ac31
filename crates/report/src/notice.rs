//! The account of a command's result, of which every output is a function.
//!
//! A user may read only the JUnit file, or only the JSON. A command therefore states each failure and each remark once, as a
//! [`Notice`] in its [`Account`], and the renderers show all notices without knowing what any of them means.
//!
//! ```
//! use anachron_report::Style;
//! use anachron_report::notice::{Account, Failure, Notice, Subject};
//!
//! let idle = Notice::warning("idle-fault", "no partition occurred").with_hint("run for longer");
//! let mut account = Account::of("failover", Subject::new("raft", "No violations in 100 runs", [idle]));
//! assert_eq!(account.headline(Style::default()), "✓ No violations in 100 runs, with 1 warning");
//! assert!(account.junit("anachron sweep").contains("no partition occurred"));
//!
//! account.strict = Some(Failure::Empty);
//! assert_eq!(account.failure(), Some(Failure::Empty));
//! ```
//!
//! The headline, the exit code, the remarks on standard error, the JSON field `notices`, JUnit, GitHub's annotations and step
//! summary, the HTML report and Python's results all derive from the account. A warning is exactly what `--strict` rejects.
//!
//! # Add a warning or a note
//!
//! Add a [`Notice`] where the account is built, in the `account.rs` of `history-check`, `run`, `sweep-output` or `studies-output`.
//! Every
//! output then shows it. A remark about the command line goes to `Output::notify` in `cli`. Choose a warning only if `--strict`
//! must reject the result, because a new warning changes exit codes. Never print a remark directly; `xtask/tests/remarks.rs`
//! rejects that. Add a command that provokes the notice to `crates/cli/tests/it/journeys/outputs.rs`.

mod ci;
pub mod markdown;
mod terminal;

use std::path::PathBuf;

use serde_json::{Value as Json, json};

/// The kinds of result that are not a pass. Each has its own exit code, and later variants take precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Failure {
    /// There was nothing to check.
    Empty,
    /// A check reached no verdict.
    Undecided,
    /// A run broke an invariant or another requirement, but its history is consistent.
    Run,
    /// A history is not consistent, or an expectation was not met.
    Violation,
    /// A replay differs from the original run.
    Diverged,
    /// An input cannot be used.
    Invalid,
    /// Anachron itself failed, for example for lack of memory.
    Internal,
}

impl Failure {
    /// Returns whether something was found to be wrong, as opposed to there being no result.
    pub(crate) fn is_conclusive(self) -> bool {
        matches!(self, Self::Run | Self::Violation | Self::Diverged)
    }
}

/// The weight of a notice. Later variants take precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Level {
    /// A remark that never changes the exit code.
    Note,
    /// A reason to doubt a pass, which `--strict` rejects.
    Warning,
    /// A reason why the command does not pass.
    Failure(Failure),
}

impl Level {
    /// Returns the name of the level in every output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Note => "note",
            Self::Warning => "warning",
            Self::Failure(_) => "failure",
        }
    }
}

/// Where a terminal shows a notice. Files and JSON always have it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Shown {
    /// On standard error.
    Always,
    /// On standard error, but only with `-v`.
    IfVerbose,
    /// In the text of the result, which explains it at length.
    InResult,
}

/// A position in an input file. Lines and columns start at 1.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Location {
    /// The path, relative to the working directory.
    pub file: PathBuf,
    /// The line.
    pub line: usize,
    /// The column.
    pub column: usize,
}

/// A failure, a warning or a note.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Notice {
    /// A stable name for programs, in kebab case. No renderer depends on its value.
    pub code: String,
    /// The weight.
    pub level: Level,
    /// What is the case, in one line and without a prefix such as `warning:`.
    pub text: String,
    /// What to do about it. Each line is one hint, without a prefix. It may be empty.
    pub hint: String,
    /// Further lines for readers who do not see the terminal, such as a counterexample or a replay command. It may be empty.
    pub details: String,
    /// The part of an input that the notice is about.
    pub location: Option<Location>,
    /// Where a terminal shows the notice.
    pub shown: Shown,
}

impl Notice {
    /// Creates a notice that a terminal always shows on standard error.
    pub fn new(level: Level, code: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            code: code.into(),
            level,
            text: text.into(),
            hint: String::new(),
            details: String::new(),
            location: None,
            shown: Shown::Always,
        }
    }

    /// Creates a note.
    pub fn note(code: impl Into<String>, text: impl Into<String>) -> Self {
        Self::new(Level::Note, code, text)
    }

    /// Creates a warning.
    pub fn warning(code: impl Into<String>, text: impl Into<String>) -> Self {
        Self::new(Level::Warning, code, text)
    }

    /// Creates a failure.
    pub fn failure(failure: Failure, code: impl Into<String>, text: impl Into<String>) -> Self {
        Self::new(Level::Failure(failure), code, text)
    }

    /// Adds a hint.
    #[must_use]
    pub fn with_hint(self, hint: impl Into<String>) -> Self {
        let separator = if self.hint.is_empty() { "" } else { "\n" };
        Self { hint: self.hint + separator + &hint.into(), ..self }
    }

    /// Sets the location.
    #[must_use]
    pub fn at(self, file: impl Into<PathBuf>, line: usize, column: usize) -> Self {
        Self { location: Some(Location { file: file.into(), line, column }), ..self }
    }

    /// Sets the details.
    #[must_use]
    pub fn with_details(self, details: impl Into<String>) -> Self {
        Self { details: details.into(), ..self }
    }

    /// Sets where a terminal shows the notice.
    #[must_use]
    pub fn shown(self, shown: Shown) -> Self {
        Self { shown, ..self }
    }

    /// Returns the notice as an element of the JSON field `notices`.
    fn to_json(&self, subject: Option<&Subject>) -> Json {
        json!({
            "code": self.code,
            "level": self.level.name(),
            "subject": subject.map(Subject::label),
            "text": self.text,
            "hint": (!self.hint.is_empty()).then_some(&self.hint),
        })
    }
}

/// One of the things that a command has judged, such as a history, a variant or a row of a sweep. It is a test case in JUnit.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Subject {
    /// The group of subjects, such as a scenario, which is a test suite in JUnit. If it is empty, the suite has the account's title, or else the subject's name.
    pub group: String,
    /// The name, which is unique within the group.
    pub name: String,
    /// The file that defines the subject. It may be empty.
    pub file: String,
    /// The result in a few words, without a mark.
    pub summary: String,
    /// The notices that concern only this subject, the most important first.
    pub notices: Vec<Notice>,
}

impl Subject {
    /// Creates a subject without a group or a file.
    pub fn new(name: &str, summary: &str, notices: impl IntoIterator<Item = Notice>) -> Self {
        Self {
            name: name.into(),
            summary: summary.into(),
            notices: Vec::from_iter(notices),
            ..Self::default()
        }
    }

    /// Sets the group and the file.
    #[must_use]
    pub fn within(self, group: &str, file: &str) -> Self {
        Self { group: group.into(), file: file.into(), ..self }
    }

    /// Returns the name together with the group, unless that only repeats it.
    pub fn label(&self) -> String {
        if self.group.is_empty() || self.group == self.name {
            self.name.clone()
        } else {
            format!("{} / {}", self.group, self.name)
        }
    }
}

/// The result of a command.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Account {
    /// What the command ran, such as a scenario. If it is empty, each remark names its subject.
    pub title: String,
    /// The overall result in a few words. [`headline`](Self::headline) adds the mark and the number of warnings.
    pub summary: String,
    /// What was judged.
    pub subjects: Vec<Subject>,
    /// The notices that concern the whole command, and therefore every subject.
    pub notices: Vec<Notice>,
    /// With `--strict`, the failure that a warning causes if nothing else fails.
    pub strict: Option<Failure>,
}

impl Account {
    /// Creates an account without general notices, in which warnings do not fail.
    pub fn new(title: impl Into<String>, summary: impl Into<String>, subjects: Vec<Subject>) -> Self {
        Self { title: title.into(), summary: summary.into(), subjects, ..Self::default() }
    }

    /// Creates the account of a command that has judged one subject.
    pub fn of(title: &str, subject: Subject) -> Self {
        Self::new(title, subject.summary.clone(), vec![subject])
    }

    /// Returns every notice with its subject, starting with the general ones.
    pub fn all(&self) -> impl Iterator<Item = (Option<&Subject>, &Notice)> {
        self.notices_of(&self.subjects)
    }

    /// Returns the failure that decides the exit code, or `None` for a pass.
    pub fn failure(&self) -> Option<Failure> {
        self.failure_at(self.level()?)
    }

    /// Returns whether the command would pass without `--strict`, but does not.
    pub fn fails_only_by_warnings(&self) -> bool {
        self.strict.is_some() && self.level() == Some(Level::Warning)
    }

    /// Returns the value of the JSON field `notices`, for the subject with the given index or else for all.
    pub fn to_json(&self, subject: Option<usize>) -> Json {
        let subjects = subject.map_or(&self.subjects[..], |index| &self.subjects[index..=index]);
        self.notices_of(subjects).map(|(owner, notice)| notice.to_json(owner)).collect()
    }

    /// Returns the general notices, followed by those of `subjects`.
    fn notices_of<'a>(
        &'a self,
        subjects: &'a [Subject],
    ) -> impl Iterator<Item = (Option<&'a Subject>, &'a Notice)> {
        let general = self.notices.iter().map(|notice| (None, notice));
        let own = subjects
            .iter()
            .flat_map(|subject| subject.notices.iter().map(move |notice| (Some(subject), notice)));
        general.chain(own)
    }

    /// Returns the greatest level of any notice.
    fn level(&self) -> Option<Level> {
        self.all().map(|(_, notice)| notice.level).max()
    }

    /// Returns the failure that a notice of this level causes.
    pub fn failure_at(&self, level: Level) -> Option<Failure> {
        match level {
            Level::Note => None,
            Level::Warning => self.strict,
            Level::Failure(failure) => Some(failure),
        }
    }
}

#[cfg(test)]
mod tests;
