//! Tests a program that speaks Maelstrom's protocol, in any language, as `anachron test` does.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use anachron::programs::{Nemesis, Program, Test, Workload};
//!
//! Test::new(Program::new("python3")?.arg("node.py"), Workload::LinKv)
//!     .nodes(3)
//!     .rate(50.0)
//!     .duration(Duration::from_secs(10))
//!     .nemesis(Nemesis::Partition)
//!     .assert(0..20); // panics with "✗ NOT LINEARIZABLE: stale read", a timeline and the seed
//! # Ok::<(), anachron::programs::Error>(())
//! ```
//!
//! Each node is an unmodified process that runs in virtual time, so a seed determines the run. This requires x86-64 Linux;
//! elsewhere, the program must support [lockstep](Program::lockstep), or run with [`Test::live`]. A scenario file never names a program, so loading one cannot execute anything.
//!
//! [`Program::add_to`] makes a program one more strategy of a scenario, for sweeps and comparisons. To award points for several tests, see [`suite`].

mod account;
mod arguments;
mod assessment;
mod availability;
mod caveats;
mod consistency;
mod html;
mod invariants;
mod json;
mod liveness;
mod logs;
mod program;
mod progress;
mod recording;
mod report;
mod run;
mod search;
mod server;
mod shrink;
mod statistics;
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
pub use anachron_program::{Nemesis, Topology, Workload};
pub use anachron_vocabulary::Ratio;
pub use consistency::ConsistencyModel;
pub use program::Program;
pub use progress::Progress;
pub use run::TestRun;
pub use search::SearchError;
pub use server::Server;
pub use test::{Latency, Test};

use crate::output::display_path;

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
    #[error("cannot run `{}`: {reason}", display_path(path))]
    Start {
        /// The path as it was given.
        path: PathBuf,
        /// The cause, which may be followed by a hint.
        reason: String,
    },
    /// The program needs the supervisor, which is unavailable or was not selected.
    #[error("cannot run `{}`: {reason}", display_path(path))]
    Unsupported {
        /// The path as it was given.
        path: PathBuf,
        /// The cause, followed by a hint.
        reason: String,
    },
    /// The settings or the scenario cannot be used with this program or workload.
    #[error("{0}")]
    Invalid(String),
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
