//! Formats an account for CI systems: as a JUnit file, as annotations and as a summary in Markdown.

use super::markdown::{code_block, escape_cell, header, row};
use super::{Account, Notice, Subject};
use crate::Style;
use crate::junit::{self, Case, Outcome, Suite};

impl Account {
    /// Returns a JUnit document with a test case for each subject. Consecutive subjects of one group form a suite.
    ///
    /// Some CI systems show only the content of a failure, and not its message, so the content has all notices of the case.
    /// A case that passes has them in its standard output, after its summary.
    pub fn junit(&self, name: &str) -> String {
        let mut suites: Vec<Suite> = Vec::new();
        let mut outputs = Vec::new();
        for subject in &self.subjects {
            let names = [&subject.group, &self.title];
            let suite = names.into_iter().find(|name| !name.is_empty()).unwrap_or(&subject.name);
            let (case, output) = self.test_case(subject);
            match suites.last_mut().filter(|last| last.name == *suite) {
                Some(last) => last.cases.push(case),
                None => suites.push(Suite { name: suite.clone(), cases: vec![case] }),
            }
            outputs.push(output);
        }
        junit::document_with_outputs(name, &suites, &outputs)
    }

    /// Returns the test case of a subject, and its standard output.
    fn test_case(&self, subject: &Subject) -> (Case, String) {
        let notices = subject.notices.iter().chain(&self.notices);
        let text = notices.clone().map(Notice::in_full).collect::<Vec<_>>().join("\n");

        // Of several equal maxima, `max_by_key` returns the last.
        let worst = notices.rev().max_by_key(|notice| notice.level);
        let failure = worst.and_then(|notice| Some((self.failure_at(notice.level)?, notice.text.clone())));
        let (outcome, output) = match failure {
            Some((failure, message)) if failure.is_conclusive() => {
                (Outcome::Failed(message, text), String::new())
            }
            Some((_, message)) => (Outcome::Error(message, text), String::new()),
            None => (Outcome::Passed, format!("{}\n{text}", subject.summary).trim().to_owned()),
        };
        (Case { name: subject.name.clone(), file: subject.file.clone(), outcome }, output)
    }

    /// Returns each distinct notice, the most important first, under a title that names its subjects or else the account.
    pub fn annotations(&self) -> Vec<(String, &Notice)> {
        let mut annotations = self.distinct();
        annotations.sort_by_key(|(_, notice)| std::cmp::Reverse(notice.level));
        for (title, _) in annotations.iter_mut().filter(|(subjects, _)| subjects.is_empty()) {
            title.clone_from(&self.title);
        }
        annotations
    }

    /// Returns the headline, a table of the notices, their details and a table of the subjects, in Markdown.
    pub fn markdown(&self) -> String {
        self.markdown_parts().concat()
    }

    /// Returns the [`markdown`](Self::markdown) in parts, after any of which it can end.
    pub fn markdown_parts(&self) -> Vec<String> {
        let style = Style::default();
        let separator = if self.title.is_empty() { "" } else { ": " };
        let heading = format!("{}{separator}{}", self.title, self.headline(style));
        let mut parts = vec![format!("### {}\n\n", escape_cell(&heading))];

        let annotations = self.annotations();
        if !annotations.is_empty() {
            parts.push(header(&["About", "Notice"]));
            for (title, notice) in &annotations {
                let lines: Vec<String> = notice.lines().lines().map(escape_cell).collect();
                parts.push(row(&[&escape_cell(title), &lines.join("<br>")]));
            }
            parts.push("\n".to_owned());
        }

        // A cell collapses spaces, which would move the operations of a timeline.
        for (title, notice) in annotations.iter().filter(|(_, notice)| !notice.details.trim().is_empty()) {
            let about = if title.is_empty() { &notice.text } else { title };
            parts.push(format!("Details of {}:\n\n{}\n", escape_cell(about), code_block(&notice.details)));
        }

        parts.push(header(&["", "Subject", "Result"]));
        for subject in &self.subjects {
            let level = subject.notices.iter().chain(&self.notices).map(|notice| notice.level).max();
            parts.push(row(&[
                self.mark(level, style),
                &escape_cell(&subject.label()),
                &escape_cell(&subject.summary),
            ]));
        }
        parts.push("\n".to_owned());
        parts
    }
}
