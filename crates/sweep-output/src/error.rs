//! Errors from reading, writing, selecting and plotting the results of a sweep.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anachron_files as output;
use anachron_files::display_path;
use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_scenario::did_you_mean;
use anachron_vocabulary::Diagnostic;

/// An error from reading, writing, selecting or plotting the results of a sweep.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// No row has the selected variant.
    #[error("{}", self.diagnostic())]
    UnknownVariant { scenario: String, name: String, available: Vec<String> },
    /// The expected verdict, a selection of rows or the style of a plot is invalid.
    #[error("{0}")]
    Syntax(Diagnostic),
    /// A saved sweep has no metric with this name.
    #[error("{}", self.diagnostic())]
    MetricNotCollected { name: String, available: Vec<String> },
    /// The baseline selects a value of a field that is not varied.
    #[error("the baseline `{baseline}` refers to a field that is not varied")]
    BaselineNotVaried { baseline: String, path: String },
    /// No row matches the baseline.
    #[error("the baseline `{0}` is not part of this sweep")]
    BaselineNotFound(String),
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
}

impl Error {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Syntax(problem) => problem.clone(),
            Self::UnknownVariant { scenario, name, available } => Diagnostic::new(format!(
                "scenario `{scenario}` has no variant `{}`",
                sanitize(name, Style::default())
            ))
            .with_hints(did_you_mean(name, available))
            .with_hint(format!("available variants: {}", available.join(", "))),
            Self::Invalid { path, reason } => reason.clone().within(display_path(path)),
            Self::MetricNotCollected { name, available } => {
                Diagnostic::new(format!("the sweep did not collect `{}`", display_path(name.as_ref())))
                    .with_hints(did_you_mean(name, available))
                    .with_hint(format!("it has {}", list_metrics(available)))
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

    /// Returns a function that converts an error from reading a file.
    pub fn reading(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |error| Self::Read { path: path.to_owned(), error }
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
    #[error("it was created {}", .0.map_or("without `--chaos`".to_owned(), |version| format!("with version {version} of `--chaos`")))]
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
