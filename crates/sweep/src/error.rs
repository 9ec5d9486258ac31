//! Errors from planning, running and merging sweeps.

use std::ops::Range;
use std::path::PathBuf;

use anachron_files as output;
use anachron_files::display_path;
use anachron_loader as scenarios;
use anachron_loader::did_you_mean;
use anachron_sweep_output::{Error as ResultsError, Mismatch};
use anachron_vocabulary::Diagnostic;

/// An error from planning, running or merging a sweep.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// The scenario, a variant or a change is invalid.
    #[error(transparent)]
    Scenario(#[from] scenarios::Error),
    /// The results cannot be read, written, selected or plotted.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// The seed range contains no seeds.
    #[error("the seed range {0:?} is empty{why}", why = if .0.start > .0.end { ": it ends before it starts" } else { "" })]
    EmptySeedRange(Range<u64>),
    /// Two varied parameters have the same path.
    #[error("`{0}` is varied more than once")]
    DuplicateParameter(String),
    /// A parameter without values does not name one of the scenario's lists of settings.
    #[error("{}", self.diagnostic())]
    UnknownSettings { name: String, available: Vec<String> },
    /// The scenario has no metric with this name.
    #[error("{}", self.diagnostic())]
    UnknownMetric { name: String, available: Vec<String> },
    /// No strategy has a mode with this name.
    #[error("{}", self.diagnostic())]
    UnknownMode { name: String, available: Vec<&'static str> },
    /// A custom metric or another option is invalid.
    #[error("{0}")]
    Syntax(Diagnostic),
    /// The scenario's model is not a register or a key-value store, which a comparison requires.
    #[error("`compare` does not support the `{0}` model")]
    UnsupportedModel(anachron_scenario::Model),
    /// Every mode was skipped, each for the given reason.
    #[error("none of the selected modes can run `{scenario}`")]
    NoModes { scenario: String, skipped: Vec<(&'static str, String)> },

    /// The file to resume is from a different sweep.
    #[error("cannot resume `{}`: {mismatch}", display_path(path))]
    ResumeMismatch { path: PathBuf, mismatch: Mismatch },
    /// The file to resume has no last seed, and nothing else would end the search.
    #[error("cannot resume `{}` without a limit: its search was given only a time", display_path(.0))]
    Endless(PathBuf),
    /// The file to resume has no intact checkpoint.
    #[error("cannot resume `{}`: {reason}", display_path(path))]
    ResumeCorrupted { path: PathBuf, reason: String },
    /// Overwriting the output file would lose data. The inner error describes what the file holds.
    #[error(transparent)]
    Occupied(Box<Error>),
    /// The file holds a different sweep.
    #[error("`{}` contains a different sweep: {mismatch}", display_path(path))]
    DifferentSweep { path: PathBuf, mismatch: Mismatch },
    /// The file holds this sweep, but not all of its seeds.
    #[error("`{}` contains an unfinished sweep", display_path(.0))]
    Unfinished(PathBuf),

    /// A file cannot be merged with `first`, the file with the lowest seeds.
    #[error("cannot merge `{}`: {problem}", display_path(path))]
    Merge { path: PathBuf, first: PathBuf, problem: MergeProblem },
    /// The files to merge leave a gap.
    #[error("{}", self.diagnostic())]
    MissingSeeds(Range<u64>),
    /// The list of files to merge is empty.
    #[error("no files to merge")]
    NothingToMerge,
    /// Merging cannot convert CSV to JSON Lines.
    #[error("{}", self.diagnostic())]
    OutputFormat(PathBuf),

    /// A campaign cannot run this mode, for example because the strategy rejects its cluster size.
    #[error("cannot test mode `{mode}`: {reason}")]
    UnsupportedMode { mode: &'static str, reason: String },
}

impl Error {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Scenario(error) => error.diagnostic(),
            Self::Results(error) => error.diagnostic(),
            Self::Syntax(problem) => problem.clone(),
            Self::UnknownSettings { name, available } => Diagnostic::new(format!(
                "the scenario's `settings` field has no list named `{}`",
                display_path(name.as_ref())
            ))
            .with_hints(did_you_mean(name, available)),
            Self::UnknownMetric { name, available } => Diagnostic::new(format!(
                "this scenario has no metric named `{}`",
                display_path(name.as_ref())
            ))
            .with_hints(did_you_mean(name, available)),
            Self::UnknownMode { name, available } => {
                Diagnostic::new(format!("unknown mode `{}`", display_path(name.as_ref())))
                    .with_hints(did_you_mean(name, available))
            }
            Self::MissingSeeds(seeds) => Diagnostic::new(format!("seeds {seeds:?} are missing"))
                .with_hint("add the file that covers them"),
            Self::OutputFormat(path) => Diagnostic::new(format!(
                "the output file `{}` has a different format from the input files",
                display_path(path)
            ))
            .with_hint("give it the same extension as the input files"),
            _ => self.to_string().into(),
        }
    }
}

impl From<scenarios::MissingGenerator> for Error {
    fn from(missing: scenarios::MissingGenerator) -> Self {
        Self::Scenario(missing.into())
    }
}

impl From<output::Error> for Error {
    fn from(error: output::Error) -> Self {
        Self::Results(error.into())
    }
}

impl Error {
    pub(super) fn occupied(self) -> Self {
        Self::Occupied(Box::new(self))
    }
}

/// The reason why a file cannot be merged.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the variants
pub enum MergeProblem {
    #[error("{0}")]
    Corrupted(String),
    #[error(transparent)]
    Mismatch(Mismatch),
    #[error("its format differs from that of `{}`\nhint: the files must be all JSON Lines or all CSV", display_path(.0))]
    Format(PathBuf),
    #[error("it is not a shard of the same sweep as `{}`", display_path(.0))]
    Shards(PathBuf),
    #[error("the sweep is unfinished")]
    Unfinished,
    #[error("the sweep stopped before its last seed")]
    StoppedEarly,
    #[error("its seeds overlap those of another file, starting at seed {0}")]
    Overlap(u64),
    #[error("it is from {0}, whose runs cannot be compared with those of the other files")]
    Build(String),
}
