//! Writes the results of `anachron check` as JUnit XML, with one test case per history.

use std::io::Write as _;
use std::path::Path;

use anachron_report::junit::{Case, Outcome, Suite, document_with_output};

use crate::exit::{CliError, Exit};
use crate::output_target::OutputTarget;

/// The test cases so far, and the standard output of each.
#[derive(Default)]
pub(super) struct Cases(Vec<(Case, Option<String>)>);

impl Cases {
    /// Adds the result for one history. `exit` is its exit code, and `text` describes it.
    pub(super) fn push(&mut self, path: &Path, exit: Exit, text: &str, ignored_fields: &[String]) {
        let message = text.lines().next().unwrap_or_default().to_owned();
        let outcome = match exit {
            Exit::Success => Outcome::Passed,
            Exit::Violation => Outcome::Failed(message, text.to_owned()),
            _ => Outcome::Error(message, text.to_owned()),
        };
        let output =
            (!ignored_fields.is_empty()).then(|| format!("Ignored fields: {}", ignored_fields.join(", ")));
        let file = path.display().to_string();
        self.0.push((Case { name: file.clone(), file, outcome }, output));
    }

    pub(super) fn write(&self, target: OutputTarget) -> Result<(), CliError> {
        let suite = |(case, _): &(Case, _)| Suite { name: case.file.clone(), cases: vec![case.clone()] };
        let suites: Vec<Suite> = self.0.iter().map(suite).collect();
        let output = |case: &Case| self.0.iter().find(|(other, _)| other.name == case.name)?.1.clone();
        target
            .write(|file| file.write_all(document_with_output("anachron check", &suites, &output).as_bytes()))
    }
}
