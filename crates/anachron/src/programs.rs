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

pub use anachron_program::{
    ConsistencyModel, Error, Generator, Latency, Nemesis, Program, Progress, Ratio, SearchError, Server,
    Test, TestRun, Topology, Workload, suite,
};
