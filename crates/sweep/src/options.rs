//! The options of a sweep.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anachron_report::notice::Notice;
use serde_json::Value as Json;

use super::{Criterion, Limits, Shard, StopAt};

/// The options of a sweep. When a sweep is resumed, every unset option except for the limits is taken from its file.
/// The file's shard is used only if `seeds` is unset too.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The seeds to run. The default is `0..1000`, or all seeds if `time` is set and `shard` is not.
    pub seeds: Option<Range<u64>>,
    /// The time after which no further seed starts. A sweep that it ends can be resumed.
    pub time: Option<Duration>,
    /// The part of `seeds` to run. The default is all of them.
    pub shard: Option<Shard>,
    /// The variants to run. The default is all of them.
    pub variants: Vec<String>,
    /// The fields to vary. Every combination of values is run.
    pub parameters: Vec<Parameter>,
    /// Variants that run on a larger cluster than the others, each with the number of nodes to add. This gives a strategy
    /// with a dedicated master the same number of replicas as the rest.
    pub extra_nodes: Vec<(String, u16)>,
    /// Whether each seed also draws everything that the scenario does not name, as in [`Source::with_chaos`](anachron_loader::Source::with_chaos).
    pub chaos: bool,
    /// The bugs to inject into every variant.
    pub injected_bugs: Vec<String>,
    /// The verdict that counts as a pass, such as `not-linearizable:stale-read`. The default is `linearizable`.
    pub expect: Option<String>,
    /// The condition that ends the sweep before its last seed.
    pub stop_at: Option<StopAt>,
    /// The metrics to collect, by name or prefix, or `all`.
    pub metrics: Vec<String>,
    /// The metrics to collect in a new sweep that has neither `metrics` nor `custom_metrics`.
    pub default_metrics: Vec<String>,
    /// Definitions of custom metrics, such as `slow = took > 50ms`.
    pub custom_metrics: Vec<String>,
    /// Selects the row that each row is compared with. Each entry is a variant name or a `PATH=VALUE`. Anything
    /// left unspecified is taken from the row being compared. The default is the first row.
    pub baseline: Vec<String>,
    /// Whether the file records every run, not only the failures.
    pub every_run: bool,
    /// Where to save the results.
    pub storage: Storage,
    /// The number of threads, and the time and memory for checking.
    pub limits: Limits,
    /// Notes on how the sweep was set up. Its file keeps them, so that they qualify its results wherever those are read.
    pub notes: Vec<Notice>,
    /// What is required of each run. Only a chaos sweep can test guarantees.
    pub criterion: Criterion,
    /// The names of the warnings to accept, in addition to those in a scenario's `allow_idle`.
    pub accepted_warnings: Vec<String>,
    /// The commit of this build, if it is known.
    pub commit: Option<&'static str>,
}

/// The file in which a sweep saves its results. The extension, `.jsonl` or `.csv`, selects the format.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Storage {
    /// No file: the results are only returned to the caller.
    #[default]
    None,
    /// A file to create. If it exists and holds this sweep in full, nothing is run. Any other content is an
    /// error.
    Create(PathBuf),
    /// A file to overwrite.
    Replace(PathBuf),
    /// A file to continue, or to create if it does not exist. A range of seeds that ends later than the file's adds to it.
    Resume(PathBuf),
}

impl Storage {
    /// Returns the path of the file, if there is one.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::None => None,
            Self::Create(path) | Self::Replace(path) | Self::Resume(path) => Some(path),
        }
    }
}

/// A scenario field and the values to try for it.
#[derive(Clone, PartialEq, Debug)]
pub struct Parameter {
    pub(super) path: String,
    pub(super) values: Vec<Json>,
}

impl Parameter {
    /// Varies the field at `path`, which has the syntax of a [`Change`](anachron_loader::Change). Without values, `path` names a list in the scenario's
    /// `settings`, and every entry of that list is tried.
    pub fn new(path: &str, values: impl IntoIterator<Item = impl Into<Json>>) -> Self {
        Self { path: path.to_owned(), values: values.into_iter().map(Into::into).collect() }
    }
}
