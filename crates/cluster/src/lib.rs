//! Tests unmodified servers and their clients on simulated hosts.
//!
//! The module `anachron::cluster` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Servers and clients in the simulator | `hosts.rs` |
//! | One run and its verdict | `run.rs` |
//! | Checking the client's history | `history.rs` |
//! | Searching and shrinking | `search.rs`, `shrink.rs` |
//! | Reconstructing a trace | `trace.rs` |
//! | The input of `anachron-cluster-output`, and the HTML report | `output.rs`, `html.rs` |

mod account;
mod assertions;
mod coverage;
mod debug;
mod diagnostics;
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
// only a supervisor needs some parts
mod hosts;

mod history;
mod html;
mod identity;
mod known;
mod output;
mod python;
mod run;
mod search;
mod shrink;
mod trace;

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use std::{fs, io};

pub use anachron_cluster_output::Coverage;
use anachron_files::display_path;
use anachron_files::sha256::sha256;
use anachron_history_check::check::{Guarantee, Limits, Naming};
use anachron_scenario::{Scenario, ScenarioError};
use anachron_sweep as sweeps;
use anachron_sweep::{Programs, Repeatability, Sweep};
use anachron_vocabulary::Diagnostic;
pub use run::ClusterRun;
pub use search::GuidedRuns;
pub use shrink::Shrunk;

use crate::hosts::HostSpec;
use crate::hosts::description::ClusterFile;

/// An error that prevents a cluster from being tested. A failed test is a [`ClusterRun`], not an error.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The cluster file cannot be read.
    #[error("cannot read `{}`: {source}", display_path(path))]
    Read {
        /// The path as it was given.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The cluster file has these errors.
    #[error("{}", .0.iter().map(|error| format!("line {}: {}", error.line, error.diagnostic)).collect::<Vec<_>>().join("\n"))]
    File(Vec<ScenarioError>),
    /// An option or the client's history is invalid, Python is missing, or a run cannot be shrunk.
    #[error("{0}")]
    Invalid(Diagnostic),
    /// A server does not start, or the client does not work.
    #[error("{message}")]
    BrokenTest {
        /// The problem, the last lines of the relevant logs, and possibly a hint.
        message: String,
        /// The complete logs of all hosts.
        log: String,
    },
    /// This machine cannot run programs in virtual time, or cannot mount a root. The message has the cause, and continues with hints.
    #[error("{0}")]
    Unsupported(String),
    /// The simulation failed, for example because a resource ran out.
    #[error("cannot simulate the cluster: {0}")]
    Simulation(#[from] io::Error),
    /// The interrupt flag was set.
    #[error("interrupted")]
    Interrupted,
}

/// Tests whether this machine can simulate clusters.
///
/// # Errors
/// Returns [`Error::Unsupported`] with the cause and a way forward.
pub fn check_support() -> Result<(), Error> {
    crate::hosts::check_support().map_err(|error| Error::Unsupported(error.to_string()))
}

/// The options of one run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct RunOptions {
    /// Stops the run at this time, measured from the start of the workload, when the client prints its first line.
    pub until: Option<Duration>,
    /// A new or empty directory in which each host's disk remains after the run. By default, the disks are deleted.
    pub data: Option<PathBuf>,
    /// Whether to keep the packets for [`ClusterRun::write_capture`].
    pub captures_packets: bool,
    /// Whether to keep the system calls for [`ClusterRun::write_calls`].
    pub traces_calls: bool,
    /// Whether to return a run that has broken before its first operation, so that its trace can be written, instead of the error.
    /// [`ClusterRun::boot_error`] then has the error.
    pub keeps_failed_boot: bool,
    /// Whether to record the files that the servers use, for a guided search.
    traces_files: bool,
}

/// A cluster file that is ready to run.
#[derive(Clone, Debug)]
pub struct Cluster {
    path: PathBuf,
    file: ClusterFile,
    /// The interpreter for a Python client.
    python: Option<PathBuf>,
    limits: Limits,
    names: Naming,
}

impl Cluster {
    /// Reads a cluster file.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is invalid, or if its client needs Python and no interpreter is found.
    pub fn load(path: impl AsRef<Path>) -> Result<Self, Error> {
        let path = path.as_ref();
        let unreadable = |source| Error::Read { path: path.to_owned(), source };
        let text = fs::read_to_string(path).map_err(unreadable)?;
        let absolute = std::path::absolute(path).map_err(unreadable)?;
        let file = ClusterFile::parse(&text, absolute.parent().unwrap_or(&absolute)).map_err(Error::File)?;
        let python = file.needs_python().then(python::find_interpreter).transpose()?;
        Ok(Self { path: path.to_owned(), file, python, limits: Limits::default(), names: Naming::default() })
    }

    /// Overrides a variable in the file's `env` table.
    ///
    /// # Errors
    /// Fails if the table has no such variable, because a misspelled name would silently test the wrong configuration.
    pub fn set_variable(&mut self, name: &str, value: &str) -> Result<(), Error> {
        self.file.set_variable(name, value).map_err(|names| {
            let hint = if names.is_empty() {
                "add an `[env]` table with a default value".to_owned()
            } else {
                format!("the variables are: {}", names.join(", "))
            };
            Error::Invalid(
                Diagnostic::new(format!("`{}` has no variable `{name}`", display_path(&self.path)))
                    .with_hint(hint),
            )
        })
    }

    /// Overrides the guarantee that the file expects.
    ///
    /// # Errors
    /// Fails if the guarantee does not apply to the file's model, or if its client prints no history.
    pub fn set_guarantee(&mut self, guarantee: Guarantee) -> Result<(), Error> {
        self.file.set_guarantee(guarantee).map_err(Error::Invalid)
    }

    /// Adds rules to the mapping with which the client's history is read.
    pub fn add_mapping(&mut self, rules: &Naming) {
        self.names = std::mem::take(&mut self.names).merge(rules);
    }

    /// Sets the limits for checking a history, and the number of threads for shrinking.
    pub fn set_limits(&mut self, limits: Limits) {
        self.limits = limits;
    }

    /// Returns the seed that the file specifies, or 0.
    pub fn default_seed(&self) -> u64 {
        self.file.seed.unwrap_or(0)
    }

    /// Runs one seed and checks its history.
    ///
    /// # Errors
    /// Fails if the cluster does not start, if the client breaks before it has printed an operation, or on an interrupt.
    pub fn run(
        &self,
        seed: u64,
        options: &RunOptions,
        interrupted: &AtomicBool,
    ) -> Result<ClusterRun, Error> {
        ClusterRun::new(self, self.file.plan(seed), seed, options, interrupted)
    }

    /// Plans a sweep, which runs seeds in parallel and can be saved, sharded and merged like a scenario's sweep.
    ///
    /// The options that select variants, parameters and metrics do not apply. A seed for which [`run`](Self::run) returns an
    /// error counts as a run failure. The first seed is [repeated](ClusterRun::repeat), and so is each failing one unless it ends
    /// the sweep.
    ///
    /// # Errors
    /// Fails if an option is invalid, or if the sweep file is unusable or belongs to another sweep.
    pub fn sweep(&self, options: &sweeps::Options) -> Result<Sweep, sweeps::Error> {
        Ok(self.search(options, false, None)?.0)
    }

    /// Plans a sweep that has one row and no runner yet.
    fn empty_sweep(
        &self,
        row: &str,
        digest: &str,
        options: &sweeps::Options,
    ) -> Result<Sweep, sweeps::Error> {
        let directory = self.file.directory.clone();
        let programs = Programs { directory, scripts: None, repeatability: Repeatability::Required };
        Sweep::with_rows((&self.name(), digest), &[row], &[&self.path], Some(&programs), options)
    }

    /// Returns the file's name without its extension or, for `cluster.toml`, the name of its directory.
    fn name(&self) -> String {
        let stem = self.path.file_stem().filter(|stem| *stem != "cluster");
        stem.or(self.file.directory.file_name()).unwrap_or("cluster".as_ref()).to_string_lossy().into_owned()
    }

    /// Returns a hash of the file's settings, its variables and its Python client.
    fn digest(&self) -> String {
        let client = self.file.python_file().and_then(|path| fs::read_to_string(path).ok());
        sha256((self.file.canonical_text() + &client.unwrap_or_default()).as_bytes())
    }

    fn hosts(&self, scenario: &Scenario, seed: u64) -> Vec<HostSpec> {
        self.file.hosts(self.python.as_deref(), python::PACKAGE, scenario.duration, seed)
    }
}
