//! Grades a node program with a test suite, as `anachron grade` does.
//!
//! ```no_run
//! use std::sync::atomic::AtomicBool;
//!
//! # mod anachron { pub use anachron_program as programs; }
//! use anachron::programs::Program;
//! use anachron::programs::suite::{Grader, Suite};
//!
//! let suite = Suite::load("assignments/abd/suite.json")?;
//! let program = Program::new("python3").map(|python| python.arg("abd.py"));
//! let grades = Grader::new(&suite).run(program, &AtomicBool::new(false))?;
//! println!("{} of {} points", grades.score(), suite.points());
//! std::fs::write("results.json", grades.gradescope())?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A suite file lists cases. Each is a [`Test`] with a number of seeds and a number of points, which it awards if every seed
//! passes. The format has no field for a program or its arguments, so loading a suite cannot execute anything.

mod fields;
mod grader;
mod grades;
mod parse;
mod traceback;

use std::io;
use std::path::{Path, PathBuf};

use anachron_files::display_path;
use anachron_loader::did_you_mean;
use anachron_report::number::count;
use anachron_report::{Style, verdict};
use anachron_vocabulary::Diagnostic;
pub use grader::{Grader, Grading};
pub use grades::{Grade, Grades};

use super::Test;

/// An error that prevents grading. A program that fails or cannot start is not an error: it fails its cases.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SuiteError {
    /// The suite file cannot be read.
    #[error("cannot read `{}`: {source}", display_path(path))]
    Read {
        /// The path as it was given.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The suite is invalid. Holds one message for each problem, which may be followed by hints.
    #[error("{}", .0.join("\n"))]
    Invalid(Vec<String>),
    /// The suite has no case with this name.
    #[error("{}", unknown_case(name, available))]
    UnknownCase {
        /// The name as it was given.
        name: String,
        /// The names of the suite's cases.
        available: Vec<String>,
    },
    /// The program needs the supervisor, which is unavailable or was not selected.
    #[error("{0}")]
    Unsupported(String),
}

fn unknown_case(name: &str, available: &[String]) -> Diagnostic {
    Diagnostic::new(format!("the suite has no case `{}`", name.escape_debug()))
        .with_hints(did_you_mean(name, available))
        .with_hint(format!("its cases are {}", available.join(", ")))
}

/// A list of tests, each worth some points.
#[derive(Clone, Debug)]
pub struct Suite {
    path: PathBuf,
    title: String,
    /// Never empty.
    cases: Vec<Case>,
}

#[derive(Clone, Debug)]
struct Case {
    name: String,
    title: Option<String>,
    points: u64,
    seeds: u64,
    /// The test, with a placeholder for its program.
    test: Test,
    /// The options of `anachron test` that select the same test, each with a leading space.
    options: String,
    /// The scenario file, if the case has one.
    file: Option<PathBuf>,
    hint: Option<String>,
    /// Replaces `hint` if the run lacks liveness or availability, but no response was incorrect.
    liveness_hint: Option<String>,
    /// One of Gradescope's visibility settings.
    visibility: Option<&'static str>,
}

impl Suite {
    /// Loads a suite file and the scenarios that it refers to.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is invalid. The error lists every problem found.
    pub fn load(path: impl AsRef<Path>) -> Result<Self, SuiteError> {
        let path = path.as_ref();
        let text = anachron_files::text_file::read(path)
            .map_err(|source| SuiteError::Read { path: path.to_owned(), source })?;
        parse::parse(&text, path).map_err(SuiteError::Invalid)
    }

    /// Keeps only the cases with these names, in the suite's order. Without names, it keeps every case.
    ///
    /// # Errors
    /// Fails if a name is unknown.
    pub fn select(mut self, names: &[impl AsRef<str>]) -> Result<Self, SuiteError> {
        let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
        if let Some(name) = names.iter().find(|name| self.case_names().all(|known| known != **name)) {
            let available = self.case_names().map(str::to_owned).collect();
            return Err(SuiteError::UnknownCase { name: (*name).to_owned(), available });
        }
        self.cases.retain(|case| names.is_empty() || names.contains(&&*case.name));
        Ok(self)
    }

    /// Returns the names of the cases, in order.
    pub fn case_names(&self) -> impl Iterator<Item = &str> {
        self.cases.iter().map(|case| &*case.name)
    }

    /// Returns the maximum score.
    pub fn points(&self) -> u64 {
        self.cases.iter().map(|case| case.points).sum()
    }

    /// Returns the paths of the suite file and of its scenario files.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        self.cases.iter().filter_map(|case| case.file.as_deref()).chain([&*self.path])
    }

    /// Renders a line with the title and the numbers of cases and points.
    pub fn header(&self, style: Style) -> String {
        let parts =
            [self.title.clone(), count(self.cases.len() as u64, "case"), count(self.points(), "point")];
        verdict::footer(&parts, style)
    }
}
