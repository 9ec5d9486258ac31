//! Errors from loading and configuring a scenario.

use std::fmt::Display;
use std::io;
use std::path::PathBuf;

use anachron_report::number::count;
use anachron_report::{Style, text};
use anachron_scenario::ScenarioError;

use super::did_you_mean;

/// An error from loading or configuring a scenario.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// The name is neither a built-in scenario nor a file.
    #[error("scenario `{}` not found{}", escape(name), suggestion.as_ref().map(|hint| format!("\nhint: {hint}")).unwrap_or_default())]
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
    #[error("{}", errors.iter().map(|error| format_error(name, error)).collect::<Vec<_>>().join("\n"))]
    Invalid { name: String, errors: Vec<ScenarioError> },
    /// A change to one of the scenario's fields cannot be applied, or makes the scenario invalid.
    #[error("cannot set `{}`: {}", escape(change), escape_keeping_hints(reason))]
    Change { change: String, reason: String },
    /// The scenario has no variant with this name.
    #[error(
        "scenario `{scenario}` has no variant `{}`{}\nhint: available variants: {}",
        escape(name), did_you_mean(name, available), available.join(", ")
    )]
    UnknownVariant { scenario: String, name: String, available: Vec<String> },
    /// The variant's strategy has no injectable bug with this name.
    #[error(
        "strategy `{strategy}` has no injectable bug named `{}`{}",
        escape(name),
        did_you_mean(name, available)
    )]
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
    #[error("directory `{}` not found\nhint: to filter the built-in scenarios, omit the final slash", escape(path.display()))]
    NoDirectory { path: PathBuf },
    /// A directory has no scenario files.
    #[error("no scenario files in `{}`\nhint: a scenario file's name ends in `.json` or `.steps`\nhint: an existing path is never a filter; to select a built-in scenario, give its full name", escape(path.display()))]
    NoScenarios { path: PathBuf },
    /// The strategies or faults of some [`Flags`](super::Flags) are unknown, or cannot be combined.
    #[error("{}", escape_keeping_hints(.0))]
    Flag(String),
    /// The runs were drawn by a generator that this build does not have.
    #[error(transparent)]
    Generator(#[from] super::MissingGenerator),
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

/// Formats an error with its file, line, column and field path, followed by its message.
pub(super) fn format_error(
    file: &str,
    ScenarioError { line, column, path, message, .. }: &ScenarioError,
) -> String {
    // The path of the whole file, which is all that a script has, would say nothing.
    let field = if path == "." { String::new() } else { format!(" {path}") };
    format!("{file}:{line}:{column}{field}: {message}")
}

fn escape(input: impl Display) -> String {
    text::sanitize(&input.to_string(), Style::default())
}

/// Escapes a message, except for the line feeds that start a hint. Any other line feed comes from the input.
fn escape_keeping_hints(message: &str) -> String {
    message.split("\nhint: ").map(escape).collect::<Vec<_>>().join("\nhint: ")
}
