//! Errors from planning, running, reading and merging sweeps.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anachron_files as output;
use anachron_files::display_path;
use anachron_loader as scenarios;
use anachron_loader::did_you_mean;
use anachron_vocabulary::Diagnostic;

/// An error from planning, running, reading or merging a sweep.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// The scenario, a variant or a change is invalid.
    #[error(transparent)]
    Scenario(#[from] scenarios::Error),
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
    /// A saved sweep has no metric with this name.
    #[error("{}", self.diagnostic())]
    MetricNotCollected { name: String, available: Vec<String> },
    /// No strategy has a mode with this name.
    #[error("{}", self.diagnostic())]
    UnknownMode { name: String, available: Vec<&'static str> },
    /// A custom metric or the expected verdict cannot be parsed.
    #[error("{0}")]
    Syntax(Diagnostic),
    /// The baseline selects a value of a field that is not varied.
    #[error("the baseline `{baseline}` refers to a field that is not varied")]
    BaselineNotVaried { baseline: String, path: String },
    /// No row matches the baseline.
    #[error("the baseline `{0}` is not part of this sweep")]
    BaselineNotFound(String),
    /// The scenario's model is not a register or a key-value store, which a comparison requires.
    #[error("`compare` does not support the `{0}` model")]
    UnsupportedModel(anachron_scenario::Model),
    /// Every mode was skipped, each for the given reason.
    #[error("none of the selected modes can run `{scenario}`")]
    NoModes { scenario: String, skipped: Vec<(&'static str, String)> },

    /// A file cannot be read.
    #[error("cannot read `{}`: {error}", display_path(path))]
    Read { path: PathBuf, error: io::Error },
    /// The file does not exist or is empty.
    #[error("the sweep file `{}` is missing or empty", display_path(.0))]
    NotFound(PathBuf),
    /// The file's extension is not that of a sweep file.
    #[error("{}", self.diagnostic())]
    Extension(PathBuf),
    /// A CSV file has no state file next to it.
    #[error("{}", self.diagnostic())]
    StateMissing(PathBuf),
    /// The file does not start with the header of a sweep.
    #[error("{}: not a sweep file", display_path(.0))]
    NotASweep(PathBuf),
    /// The file is corrupted, inconsistent, or from a later release.
    #[error("{}", self.diagnostic())]
    Invalid { path: PathBuf, reason: Diagnostic },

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

    /// An output file cannot be written.
    #[error(transparent)]
    Output(#[from] output::Error),
    /// Writing the sweep file failed during the sweep. It can be resumed from its last checkpoint.
    #[error(transparent)]
    Resumable(output::Error),
    /// The file's extension is not that of a supported image format.
    #[error("{}", self.diagnostic())]
    ImageFormat(PathBuf),
    /// The SVG converter is not installed.
    #[error("{}", self.diagnostic())]
    ConverterMissing(PathBuf),
    /// The SVG converter failed.
    #[error("`rsvg-convert` failed: {0}")]
    Converter(String),
    /// A campaign cannot run this mode, for example because the strategy rejects its cluster size.
    #[error("cannot test mode `{mode}`: {reason}")]
    UnsupportedMode { mode: &'static str, reason: String },
}

impl Error {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Scenario(error) => error.diagnostic(),
            Self::Syntax(problem) => problem.clone(),
            Self::Invalid { path, reason } => reason.clone().within(display_path(path)),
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
            Self::MetricNotCollected { name, available } => {
                Diagnostic::new(format!("the sweep did not collect `{}`", display_path(name.as_ref())))
                    .with_hints(did_you_mean(name, available))
                    .with_hint(format!("it has {}", list_metrics(available)))
            }
            Self::UnknownMode { name, available } => {
                Diagnostic::new(format!("unknown mode `{}`", display_path(name.as_ref())))
                    .with_hints(did_you_mean(name, available))
            }
            Self::Extension(path) => {
                Diagnostic::new(format!("unsupported extension for the sweep file `{}`", display_path(path)))
                    .with_hint("use a name that ends in .jsonl or .csv")
            }
            Self::StateMissing(path) => {
                let (file, state) = (display_path(path), display_path(&output::sweep_state_path(path)));
                Diagnostic::new(format!(
                    "`{file}` is not a sweep file, or its state file `{state}` is missing"
                ))
                .with_hint("keep a sweep's CSV file and its state file together")
            }
            Self::MissingSeeds(seeds) => Diagnostic::new(format!("seeds {seeds:?} are missing"))
                .with_hint("add the file that covers them"),
            Self::OutputFormat(path) => Diagnostic::new(format!(
                "the output file `{}` has a different format from the input files",
                display_path(path)
            ))
            .with_hint("give it the same extension as the input files"),
            Self::ImageFormat(path) => {
                Diagnostic::new(format!("unsupported image format for `{}`", display_path(path)))
                    .with_hint("use the extension .svg, .pdf or .png")
            }
            Self::ConverterMissing(path) => Diagnostic::new(format!(
                "cannot write `{}`: PDF and PNG output requires `rsvg-convert`",
                display_path(path)
            ))
            .with_hint("install librsvg2-bin (Debian) or librsvg (Homebrew, conda-forge)")
            .with_hint("SVG output needs no other tools; use the extension .svg"),
            _ => self.to_string().into(),
        }
    }
}

impl From<scenarios::MissingGenerator> for Error {
    fn from(missing: scenarios::MissingGenerator) -> Self {
        Self::Scenario(missing.into())
    }
}

impl Error {
    pub(super) fn reading(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |error| Self::Read { path: path.to_owned(), error }
    }

    pub(super) fn occupied(self) -> Self {
        Self::Occupied(Box::new(self))
    }
}

/// The first difference between a sweep file and the sweep that it was compared with.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the variants
pub enum Mismatch {
    #[error("it was created by engine version {found}, not {expected}")]
    Engine { found: u32, expected: u32 },
    #[error("it was created by {}, not {}", host_simulation(*found), host_simulation(*expected))]
    HostSimulation { found: Option<u32>, expected: Option<u32> },
    #[error("it was created with a different version of `{}`", display_path(.0.as_ref()))]
    Program(String),
    #[error(
        "seed {0} gives a different run or result, so a strategy, a program or this build has changed, or is not deterministic"
    )]
    Run(u64),
    #[error("it was created with different settings, options or programs")]
    Settings,
    #[error("it was created from a different scenario (`{id}`, hash {hash})")]
    Scenario { id: String, hash: String },
    #[error("it has different variants or parameter values")]
    Rows,
    #[error("it has different injected bugs ({})", if .0.is_empty() { "none".to_owned() } else { .0.join(", ") })]
    InjectedBugs(Vec<String>),
    #[error("it has different custom metrics")]
    CustomMetrics,
    #[error("it has different metrics")]
    Metrics,
    #[error("it has a different baseline")]
    Baseline,
    #[error("it has a different expected verdict")]
    Expectation,
    #[error("it has a different stop condition")]
    StopAt,
    #[error("only one of the sweeps records every run")]
    EveryRun,
    #[error("it covers seeds {0:?}")]
    Seeds(Range<u64>),
    #[error("it was created by a release with other definitions of these metrics: {}", .0.join(", "))]
    Definitions(Vec<String>),
    #[error("it was created {}", .0.map_or("without `--chaos`".to_owned(), |version| format!("with `--chaos={version}`")))]
    Chaos(Option<u32>),
    #[error("only one of them is from a build in which `crash-all` crashes every node")]
    CrashAll,
    #[error("it was created with other contents of the varied delay files")]
    DelayFiles,
    #[error("it was created by {}", if *is_campaign { "a campaign" } else { "a sweep" })]
    Command { is_campaign: bool },
}

fn list_metrics(names: &[String]) -> String {
    const MAX_LISTED: usize = 30;
    match names.len() {
        0 => "no metrics".to_owned(),
        1..=MAX_LISTED => names.join(", "),
        count => format!("{} and {} more", names[..MAX_LISTED].join(", "), count - MAX_LISTED),
    }
}

fn host_simulation(version: Option<u32>) -> String {
    version
        .map_or("an unversioned host simulation".to_owned(), |version| format!("host simulation {version}"))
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
