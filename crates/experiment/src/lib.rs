//! Runs one scenario with a configured strategy, and collects its findings. It also generates the scenarios of campaigns
//! and `--chaos`, computes a run's metrics, and shrinks failures.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! The top-level modules form no cycle, which `xtask/tests/edges.rs` checks. Any of them may call a `migrate.rs` to read stored data.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Building an `Experiment`, and simulating it | `prepare.rs` and `run.rs` |
//! | Running and assessing a seed | `assess/assessor.rs` |
//! | The findings of a strategy's run | `assess/simulation.rs` |
//! | The requirements of a scenario's `checks` object | `requirements.rs`, and `assess/promised.rs`, which applies them |
//! | The result of a simulated run | `result.rs` |
//! | Retries, the order of seeds and the time budget | `assess/driver.rs` |
//! | What a run is asked to exercise | `checklist.rs` and `requirements/agenda.rs` |
//! | Random fault schedules | `swarm.rs` |
//! | Turning a seed into a scenario | `campaign.rs` |
//! | Generating a scenario by name, and the checks that the ID of an older file implies | `campaign/id.rs` and `campaign/migrate.rs` |
//! | Drawing a chaos run, and overriding it with the user's values | `campaign/chaos.rs` and `campaign/chaos/given.rs` |
//! | Ambushes, and the features of a strategy that they draw | `campaign/chaos/ambush.rs` and `campaign/chaos/features.rs` |
//! | What each kind of chaos run assumes about those values | `campaign/chaos/given/assumptions.rs` |
//! | `CHAOS_VERSION`, which must increase if a seed's scenario changes | `campaign/chaos.rs` |
//! | Fitting runs to a trial run | `campaign/trial.rs` |
//! | Selecting the metrics that a run computes | `metrics/selection.rs` |
//! | Simulating a run again to follow its unfinished requests | `metrics/continuation.rs` |
//! | The replays that test a cause | `rerun.rs` |
//! | What `catalogue` needs in a shrunk scenario | `shrink/declare.rs` |

pub mod assess;
pub mod campaign;
pub mod catalogue;
mod checklist;
pub mod cost;
pub mod determinism;
mod events;
pub mod explore;
mod lost_writes;
pub mod matrix;
mod measurement;
pub mod metrics;
pub mod mutants;
mod prepare;
pub mod reproduce;
mod requirements;
mod rerun;
mod result;
mod run;
pub mod shrink;
mod statements;
pub mod strategy_overview;
pub mod swarm;
pub mod sweep;
mod workload;

pub use anachron_budget::{check, clock, large_file, memory};
pub use anachron_findings::coverage::{CUT_SHORT, Coverage, CoverageWarning, Miss, Request, intern};
pub use anachron_monitor as watch;
pub use anachron_replication::leaderless::footprint;
pub use anachron_sim::{ENGINE, Ending, LATEST_ENGINE, PANIC_INVARIANT};
pub use result::RunResult;
pub use run::{Experiment, ExperimentError, find_anomaly};
