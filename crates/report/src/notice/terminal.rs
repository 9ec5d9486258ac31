//! Formats an account as text: its headline, and the remarks that follow a result.
//!
//! ```text
//! ✓ No violations in 200 runs, with 1 warning
//! warning: raft, abd: no partition occurred
//! hint: run for longer
//! ```

use std::collections::BTreeMap;

use anachron_vocabulary::Diagnostic;

use super::{Account, Level, Notice, Shown, Subject};
use crate::Style;
use crate::number::count;
use crate::text::paragraph;

/// The number of subjects that a remark names before it counts the others.
const MAX_NAMED_SUBJECTS: usize = 3;

impl Notice {
    /// Returns the notice with its level, followed by a line for each hint.
    pub fn lines(&self) -> String {
        self.diagnostic("").to_string()
    }

    /// Returns everything that the notice says: its [`lines`](Self::lines) and its details.
    pub fn in_full(&self) -> String {
        format!("{}\n{}", self.lines(), self.details).trim_end().to_owned()
    }

    /// Returns the notice with its level, and with the names of the subjects before the text unless they are empty.
    fn diagnostic(&self, subjects: &str) -> Diagnostic {
        // Like cargo, a terminal calls the reason for a failing exit code an error.
        let level = if let Level::Failure(_) = self.level { "error" } else { self.level.name() };
        let separator = if subjects.is_empty() { "" } else { ": " };
        let first = format!("{level}: {subjects}{separator}{}", self.text);
        Diagnostic::new(first).with_hints(self.hint.lines().map(str::to_owned))
    }
}

impl Account {
    /// Returns the overall result in one line, with its mark and the number of warnings.
    pub fn headline(&self, style: Style) -> String {
        let rejection = if self.fails_only_by_warnings() { ", which `--strict` rejects" } else { "" };
        format!("{} {}{}{rejection}", self.mark(self.level(), style), self.summary, self.warning_clause())
    }

    /// Returns the end of a headline that counts the distinct warnings. It is empty if there are none.
    pub fn warning_clause(&self) -> String {
        let warnings =
            self.distinct().iter().filter(|(_, notice)| notice.level == Level::Warning).count() as u64;
        if warnings == 0 { String::new() } else { format!(", with {}", count(warnings, "warning")) }
    }

    /// Completes the text of a result that starts with a verdict of its own, so that it never shows a bare pass.
    ///
    /// The verdict of a pass gets the number of warnings. A failure that the text does not explain, such as an unmet
    /// expectation, gets a headline above it.
    pub fn qualify(&self, text: &str, style: Style) -> String {
        let level = self.level();
        let mark = self.mark(level, style);
        let Some(Level::Failure(_)) = level else {
            let text = text.replacen('\n', &format!("{}\n", self.warning_clause()), 1);
            return if self.fails_only_by_warnings() {
                format!("{mark} REJECTED BY `--strict`\n{text}")
            } else {
                text
            };
        };

        let mut decisive = self.all().map(|(_, notice)| notice).filter(|notice| Some(notice.level) == level);
        match decisive.find(|notice| notice.shown != Shown::InResult) {
            Some(notice) => paragraph(&format!("{mark} FAILED: "), &notice.text, style) + text,
            None => text.to_owned(),
        }
    }

    /// Returns the [lines](Notice::lines) of each distinct notice that is shown in one of the given ways.
    pub fn remarks(&self, shown: &[Shown]) -> Vec<String> {
        self.diagnostics(shown).iter().map(ToString::to_string).collect()
    }

    /// Returns the [remarks](Self::remarks) with their hints apart.
    pub fn diagnostics(&self, shown: &[Shown]) -> Vec<Diagnostic> {
        let selected = self.distinct().into_iter().filter(|(_, notice)| shown.contains(&notice.shown));
        selected.map(|(subjects, notice)| notice.diagnostic(&subjects)).collect()
    }

    /// Returns the remarks for a file, which has room for those that a terminal shows only with `-v`.
    pub fn all_remarks(&self) -> String {
        self.remarks(&[Shown::Always, Shown::IfVerbose]).into_iter().map(|remark| remark + "\n").collect()
    }

    /// Returns the mark of a result whose greatest notice has the given level.
    pub(super) fn mark(&self, level: Option<Level>, style: Style) -> &'static str {
        match level.and_then(|level| self.failure_at(level)) {
            None if style.ascii => "ok",
            None => style.verdict(true),
            Some(failure) if failure.is_conclusive() => style.verdict(false),
            Some(_) => "?",
        }
    }

    /// Returns each distinct notice once, with the names of the subjects that have it, or an empty string if all do.
    pub(super) fn distinct(&self) -> Vec<(String, &Notice)> {
        let mut groups: Vec<(&Notice, Vec<&Subject>)> = Vec::new();
        let mut by_text: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (subject, notice) in self.all() {
            let similar = by_text.entry(&notice.text).or_default();
            if let Some(&index) = similar.iter().find(|&&index| groups[index].0 == notice) {
                groups[index].1.extend(subject);
            } else {
                similar.push(groups.len());
                groups.push((notice, Vec::from_iter(subject)));
            }
        }
        groups.into_iter().map(|(notice, subjects)| (self.name_subjects(&subjects), notice)).collect()
    }

    fn name_subjects(&self, subjects: &[&Subject]) -> String {
        if subjects.len() == self.subjects.len() && !self.title.is_empty() {
            return String::new();
        }
        let (first, others) = subjects.split_at(subjects.len().min(MAX_NAMED_SUBJECTS));
        let names = first.iter().map(|subject| subject.label()).collect::<Vec<_>>().join("; ");
        if others.is_empty() { names } else { format!("{names} and {} more", others.len()) }
    }
}
