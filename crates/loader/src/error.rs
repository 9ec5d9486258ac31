//! Errors from loading and configuring a scenario.

use std::fmt::Display;
use std::io;
use std::path::PathBuf;

use anachron_report::number::count;
use anachron_report::{Style, text};
use anachron_scenario::ScenarioError;
use anachron_vocabulary::Diagnostic;

use super::did_you_mean;

/// An error from loading or configuring a scenario.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// The name is neither a built-in scenario nor a file.
    #[error("{}", self.diagnostic())]
    NotFound { name: String, suggestion: Option<Suggestion> },
    /// The scenario or one of its delay files cannot be read.
    #[error("cannot read `{}`: {source}", escape(path.display()))]
    Read { path: PathBuf, source: io::Error },
    /// The file is not valid UTF-8.
    #[error("{name}:{line}:{column}: invalid UTF-8")]
    Encoding { name: String, line: usize, column: usize },
    /// A line of a delay file is not a duration.
    #[error("{}:{line}: {reason}", escape(path.display()))]
    Delay { path: PathBuf, line: usize, reason: String },
    /// The scenario or the selected variant is invalid. `errors` is not empty.
    #[error("{}", self.diagnostic())]
    Invalid { name: String, errors: Vec<ScenarioError> },
    /// A change to one of the scenario's fields cannot be applied, or makes the scenario invalid.
    #[error("{}", self.diagnostic())]
    Change { change: String, reason: Diagnostic },
    /// The scenario has no variant with this name.
    #[error("{}", self.diagnostic())]
    UnknownVariant { scenario: String, name: String, available: Vec<String> },
    /// The variant's strategy has no injectable bug with this name.
    #[error("{}", self.diagnostic())]
    UnknownBug { strategy: String, name: String, available: Vec<&'static str> },
    /// The variant's nodes are an external program, and none was given.
    #[error("scenario `{name}` requires a node program")]
    ProgramRequired { name: String },
    /// The histories of `runs` concurrent runs would not fit in memory.
    #[error(
        "not enough memory for {} of {}: {} MiB needed",
        if *runs == 1 { "a run".to_owned() } else { format!("{runs} concurrent runs") },
        count(*operations as u64, "operation"), bytes >> 20
    )]
    OutOfMemory { runs: usize, operations: usize, bytes: usize },
    /// A path that ends in a separator is not a directory.
    #[error("{}", self.diagnostic())]
    NoDirectory { path: PathBuf },
    /// A directory has no scenario files.
    #[error("{}", self.diagnostic())]
    NoScenarios { path: PathBuf },
    /// The strategies or faults of some [`Flags`](super::Flags) are unknown, or cannot be combined.
    #[error("{}", self.diagnostic())]
    Flag(Diagnostic),
    /// The runs were drawn by a generator that this build does not have.
    #[error(transparent)]
    Generator(#[from] super::MissingGenerator),
}

impl Error {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::NotFound { name, suggestion } => {
                Diagnostic::new(format!("scenario `{}` not found", escape(name)))
                    .with_hints(suggestion.as_ref().map(ToString::to_string))
            }
            Self::Invalid { name, errors } => {
                let located = errors.iter().map(|error| locate_error(name, error));
                located.reduce(|all, next| all.followed_by("\n").followed_by(next)).unwrap_or_default()
            }
            Self::Change { change, reason } => {
                reason.map(|text| escape(text)).within(format_args!("cannot set `{}`", escape(change)))
            }
            Self::UnknownVariant { scenario, name, available } => {
                Diagnostic::new(format!("scenario `{scenario}` has no variant `{}`", escape(name)))
                    .with_hints(did_you_mean(name, available))
                    .with_hint(format!("available variants: {}", available.join(", ")))
            }
            Self::UnknownBug { strategy, name, available } => Diagnostic::new(format!(
                "strategy `{strategy}` has no injectable bug named `{}`",
                escape(name)
            ))
            .with_hints(did_you_mean(name, available)),
            Self::NoDirectory { path } => {
                Diagnostic::new(format!("directory `{}` not found", escape(path.display())))
                    .with_hint("to filter the built-in scenarios, omit the final slash")
            }
            Self::NoScenarios { path } => Diagnostic::new(format!(
                "no scenario files in `{}`",
                escape(path.display())
            ))
            .with_hint("a scenario file's name ends in `.json` or `.steps`")
            .with_hint(
                "an existing path is never a filter; to select a built-in scenario, give its full name",
            ),
            Self::Flag(problem) => problem.map(|text| escape(text)),
            Self::Generator(missing) => missing.diagnostic(),
            Self::Read { .. }
            | Self::Encoding { .. }
            | Self::Delay { .. }
            | Self::ProgramRequired { .. }
            | Self::OutOfMemory { .. } => self.to_string().into(),
        }
    }
}

/// A suggestion for an unknown scenario name.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Suggestion {
    /// A file with that name plus `.json`.
    File(PathBuf),
    /// The anomaly with that name.
    Anomaly(&'static str),
    /// The strategy with that name.
    Strategy(&'static str),
    /// A built-in scenario with a similar name.
    Scenario(&'static str),
}

impl Display for Suggestion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::File(path) => write!(f, "did you mean the file `{}`?", escape(path.display())),
            Self::Anomaly(name) => write!(f, "`{name}` is an anomaly"),
            Self::Strategy(name) => write!(f, "`{name}` is a strategy"),
            Self::Scenario(id) => write!(f, "did you mean `{id}`?"),
        }
    }
}

/// Puts an error's file, line, column and field path before its message.
pub(super) fn locate_error(
    file: &str,
    ScenarioError { line, column, path, diagnostic, .. }: &ScenarioError,
) -> Diagnostic {
    // The path of the whole file, which is all that a script has, would say nothing.
    let field = if path == "." { String::new() } else { format!(" {path}") };
    diagnostic.clone().within(format_args!("{file}:{line}:{column}{field}"))
}

fn escape(input: impl Display) -> String {
    text::sanitize(&input.to_string(), Style::default())
}
