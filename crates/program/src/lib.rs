//! Tests node programs that speak Maelstrom's protocol.
//!
//! The module `anachron::programs` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Running programs as replicas, and the differences from Maelstrom | `runtime.rs` |
//! | The settings of a test | `test.rs`, `validation.rs` |
//! | Running and checking one seed | `run.rs`, `assessment.rs` |
//! | The input of `anachron-program-output`, and the HTML report | `report.rs`, `liveness.rs`, `html.rs` |
//! | Many seeds, and shrinking | `search.rs`, `shrink.rs` |
//! | A program as a strategy of the other commands | `strategy.rs` |
//! | Grading | `suite.rs` |
//! | Saved runs, and their web server | `store.rs`, `server.rs` |

mod account;
mod arguments;
mod assessment;
mod availability;
mod caveats;
mod html;
mod invariants;
mod liveness;
mod logs;
mod program;
mod progress;
mod recording;
mod report;
mod run;
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), allow(dead_code))]
// only a supervisor needs some parts
mod runtime;
mod search;
mod server;
mod shrink;
mod store;
mod strategy;
pub mod suite;
mod swarm;
mod table;
mod test;
mod timing;
mod validation;

use std::path::PathBuf;

pub use anachron_experiment::campaign::Generator;
use anachron_files::display_path;
pub use anachron_program_output::ConsistencyModel;
use anachron_vocabulary::Diagnostic;
pub use anachron_vocabulary::Ratio;
pub use program::Program;
pub use progress::Progress;
pub use run::TestRun;
pub use search::SearchError;
pub use server::Server;
pub use test::{Latency, Test};

pub use crate::runtime::{Nemesis, Topology, Workload};

/// An error that prevents a program from being tested. A failed test is a [`TestRun`], not an error.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The path does not exist.
    #[error("program `{}` not found", display_path(.0))]
    NotFound(PathBuf),
    /// The path is a directory.
    #[error("cannot run `{}`: it is a directory", display_path(.0))]
    Directory(PathBuf),
    /// The program cannot be started.
    #[error("{}", self.diagnostic())]
    Start {
        /// The path as it was given.
        path: PathBuf,
        /// The cause, which may be followed by a hint.
        reason: Diagnostic,
    },
    /// The program needs the supervisor, which is unavailable or was not selected.
    #[error("{}", self.diagnostic())]
    Unsupported {
        /// The path as it was given.
        path: PathBuf,
        /// The cause, followed by a hint.
        reason: Diagnostic,
    },
    /// The settings or the scenario cannot be used with this program or workload.
    #[error("{0}")]
    Invalid(Diagnostic),
    /// A live test has clock or pause faults.
    #[error("clock and pause faults require virtual time, so a live test cannot inject them")]
    NeedsVirtualTime,
    /// The range of seeds is empty.
    #[error("no seeds were run")]
    NoSeeds,
    /// The interrupt flag was set.
    #[error("interrupted")]
    Interrupted,
}

impl Error {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Start { path, reason } | Self::Unsupported { path, reason } => {
                reason.clone().within(format_args!("cannot run `{}`", display_path(path)))
            }
            Self::Invalid(problem) => problem.clone(),
            _ => self.to_string().into(),
        }
    }
}
