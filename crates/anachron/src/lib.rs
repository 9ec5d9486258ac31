//! A linearizability checker and deterministic simulator for concurrent and distributed systems. This crate is the public API. It
//! re-exports the checking of histories, and adds the work of the other commands: reports of runs, sweeps with their tables, files and
//! plots, the catalogue and its baseline, tests of node programs and clusters, artefacts and the site.
//!
//! # Test concurrent code
//!
//! A [`Recorder`](record::Recorder) logs the operations of threads or async tasks. It checks them against a built-in model,
//! your own specification or an isolation level. A failed assertion prints a counterexample and writes an HTML report.
//!
//! ```
//! use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
//!
//! use anachron::check::{Checker, Model};
//! use anachron::record::Recorder;
//!
//! let register = AtomicU32::new(0);
//! let log = Recorder::new(Checker::new().model(Model::Register).initial(0));
//! std::thread::scope(|scope| {
//!     scope.spawn(|| log.write("x", 1, || register.store(1, SeqCst)));
//!     scope.spawn(|| log.read("x", || register.load(SeqCst)));
//! });
//! log.check().assert();
//! ```
//!
//! # Check a recorded history
//!
//! A [`Checker`](check::Checker) reads JSON Lines and the formats of Jepsen, Knossos and Porcupine, and gives the same verdict
//! as `anachron check`.
//!
//! ```
//! use anachron::check::{AnomalyKind, Checker, Verdict};
//!
//! let report = Checker::new().check_str(
//!     "{:process 0, :type :invoke, :f :write, :value 1}
//!      {:process 0, :type :ok,     :f :write, :value 1}
//!      {:process 1, :type :invoke, :f :read,  :value nil}
//!      {:process 1, :type :ok,     :f :read,  :value nil}",
//! )?;
//! assert_eq!(report.verdict(), Verdict::Violation);
//! assert_eq!(report.anomaly(), Some(AnomalyKind::StaleRead));
//! # Ok::<(), anachron::check::Error>(())
//! ```
//!
//! # Simulate a protocol
//!
//! [`run`] simulates a scenario with one seed, [`sweep`] tries many seeds, and [`shrink`] minimizes a failure. The same engine
//! version, scenario, variant and seed always produce the same run.
//!
//! ```
//! # #[cfg(feature = "simulation")] {
//! use anachron::{Model, Operation, VirtualTime, script};
//!
//! let mut scenario = anachron::scenario(Model::Register, 3, "raft");
//! let workload = script([(VirtualTime(1_000_000), Operation::Write(5.into())), (VirtualTime(9_000_000), Operation::Read)]);
//! scenario.clients.push(scenario.cluster.client("A", workload));
//! let run = anachron::run(&scenario, "raft", 1).unwrap();
//! assert!(run.is_linearizable());
//! assert_eq!(run.history().records.len(), 2);
//! # }
//! ```
//!
//! To test your own protocol under partitions, crashes and clock skew, implement [`Replica`](strategy::Replica) and call
//! [`strategy::campaign`] in a `#[test]`.
//!
//! # Features
//!
//! | Feature | Default | Provides |
//! |-|-|-|
//! | (none) | | [`check`], [`record`] and [`stream`] |
//! | `html` | yes | HTML reports |
//! | `simulation` | yes | The simulator: [`strategy`], [`scenarios`], [`runs`], [`sweeps`] and [`studies`] |
//! | `artefacts` | yes | [`artefact`], which packages and reproduces experiments |
//! | `programs` | no | `programs`, which tests Maelstrom-compatible nodes written in any language |
//! | `clusters` | no | `cluster`, which tests unmodified database servers |
//! | `site` | no | `site`, which builds the course website |
//! | `serde` | no | `Serialize` and `Deserialize` for requests, operations and values |
//!
//! If you only check histories, use `default-features = false, features = ["html"]` for a much shorter build.

/// Compiles the example in the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

/// Compiles the code in the manual, some of which runs the simulator.
#[cfg(all(doctest, feature = "simulation"))]
#[doc = include_str!("../../../docs/rust.md")]
struct Guide;

#[cfg(feature = "artefacts")]
pub mod artefact;
#[cfg(feature = "clusters")]
pub mod cluster;
#[cfg(feature = "simulation")]
pub mod output;
#[cfg(feature = "programs")]
pub mod programs;
#[cfg(feature = "simulation")]
pub mod runs;
#[cfg(feature = "simulation")]
pub mod scenarios;
#[cfg(feature = "site")]
pub mod site;
#[cfg(feature = "simulation")]
pub mod strategy;
#[cfg(feature = "simulation")]
pub mod studies;
#[cfg(feature = "simulation")]
pub mod sweeps;
pub mod types;

#[cfg(feature = "simulation")]
#[doc(hidden)] // only for `anachron-cli`
pub use anachron_files::text_file;
#[doc(inline)]
pub use anachron_history_check::{check, record, stream};
#[cfg(feature = "html")]
#[doc(hidden)] // only for `anachron-cli`
pub use anachron_page::timeline_svg;
#[cfg(feature = "simulation")]
pub use anachron_run::simulation::*;
pub use anachron_vocabulary::Diagnostic;

#[doc(hidden)] // only for `anachron-cli`
pub use anachron_history_check::memory;
