//! Tests unmodified servers, such as etcd, Redis or PostgreSQL, under faults and in virtual time, as `anachron cluster` does.
//!
//! ```no_run
//! use std::sync::atomic::AtomicBool;
//!
//! use anachron::cluster::{Cluster, RunOptions};
//! use anachron::runs::Severity;
//!
//! let mut cluster = Cluster::load("examples/clusters/etcd/cluster.toml")?;
//! cluster.set_variable("READS", "serializable")?;
//! let run = cluster.run(17, &RunOptions::default(), &AtomicBool::new(false))?;
//! assert_eq!(run.status(), Severity::Violation); // a stale read, which seed 17 reproduces
//! # Ok::<(), anachron::cluster::Error>(())
//! ```
//!
//! A cluster file contains shell commands, so load only files that you would run as a script. Simulating a cluster requires
//! Linux on x86-64.

pub use anachron_cluster::{
    Cluster, ClusterRun, Coverage, Error, GuidedRuns, RunOptions, Shrunk, check_support,
};
