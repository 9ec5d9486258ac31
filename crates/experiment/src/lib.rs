//! Runs scenarios and checks their histories. Also provides sweeps, shrinking and model checking.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Running and assessing a seed, and what counts as a pass | `assess/assessor.rs` and `assess/policy.rs` |
//! | The findings of a strategy's run | `assess/simulation.rs` |
//! | The requirements of a scenario's `checks` object | `assess/requirements.rs` and `assess/promised.rs` |
//! | The released result types, which are built from an assessment | `released.rs` |
//! | Retries, the order of seeds and the time budget | `assess/driver.rs` |
//! | What runs have exercised | `coverage.rs` |
//! | Checking independent objects in parallel | `check.rs` |
//! | Random fault schedules | `swarm.rs` |
//! | Turning a seed into a scenario | `campaign.rs` |
//! | Generating a scenario by name, and the checks that the ID of an older file implies | `campaign/id.rs` |
//! | Drawing a chaos run, and overriding it with the user's values | `campaign/chaos.rs` and `campaign/chaos/given.rs` |
//! | Ambushes, and the features of a strategy that they draw | `campaign/chaos/ambush.rs` and `strategy/feature.rs` |
//! | What each kind of chaos run assumes about those values | `campaign/chaos/given/assumptions.rs` |
//! | The weights of each version of chaos. Increase `CHAOS_VERSION` to change a seed's scenario. | `campaign/chaos/version.rs` |
//! | Fitting runs to a strategy's declaration and to a trial run | `strategy/declared.rs` and `campaign/trial.rs` |
//! | Selecting the metrics that a run computes | `metrics/selection.rs` |
//! | Simulating a run again to follow its unfinished requests | `metrics/continuation.rs` |
//! | The replays that test a cause | `rerun.rs` |
//! | What `catalogue` needs in a shrunk scenario | `shrink/declare.rs` |

#[cfg(feature = "simulation")]
#[doc(hidden)]
pub mod assess;
#[cfg(feature = "simulation")]
mod built_in;
#[cfg(feature = "simulation")]
pub mod campaign;
#[cfg(feature = "simulation")]
pub mod catalogue;
pub mod check;
#[doc(hidden)]
pub mod clock;
#[cfg(feature = "simulation")]
pub mod cost;
#[cfg(feature = "simulation")]
mod coverage;
#[cfg(feature = "simulation")]
pub mod determinism;
#[cfg(feature = "simulation")]
pub mod explore;
pub mod large_file;
#[cfg(feature = "simulation")]
pub mod matrix;
pub mod memory;
#[cfg(feature = "simulation")]
pub mod metrics;
#[cfg(feature = "simulation")]
pub mod mutants;
#[cfg(feature = "simulation")]
mod released;
#[cfg(feature = "simulation")]
mod renamed;
#[cfg(feature = "simulation")]
pub mod reproduce;
#[cfg(feature = "simulation")]
mod rerun;
#[cfg(feature = "simulation")]
mod run;
#[cfg(feature = "simulation")]
pub mod run_failure;
#[cfg(feature = "simulation")]
pub mod shrink;
#[cfg(feature = "simulation")]
pub mod strategy;
#[cfg(feature = "simulation")]
pub mod strategy_overview;
#[cfg(feature = "simulation")]
pub mod swarm;
#[cfg(feature = "simulation")]
pub mod sweep;

#[cfg(feature = "simulation")]
pub use anachron_replication::leaderless::footprint;
#[cfg(feature = "simulation")]
pub use anachron_sim::{ENGINE, Ending, LATEST_ENGINE, PANIC_INVARIANT};
#[cfg(feature = "simulation")]
pub use anachron_watch as watch;
#[cfg(feature = "simulation")]
#[doc(hidden)]
pub use coverage::intern;
#[cfg(feature = "simulation")]
#[doc(hidden)]
pub use coverage::{CUT_SHORT, Miss, Request};
#[cfg(feature = "simulation")]
pub use coverage::{Coverage, CoverageWarning};
#[cfg(feature = "simulation")]
pub use released::run_result::RunResult;
#[cfg(feature = "simulation")]
#[doc(hidden)]
pub use renamed::lower;
#[cfg(feature = "simulation")]
pub use renamed::root::*;
#[cfg(feature = "simulation")]
#[doc(hidden)]
pub use run::find_anomaly;
#[cfg(feature = "simulation")]
pub use run::{Experiment, ExperimentError};
