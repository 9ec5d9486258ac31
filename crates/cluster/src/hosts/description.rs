//! What a cluster file describes: the hosts, the workload and each seed's faults. Nothing here runs a program.
//!
//! Each module imports only those in later rows.
//!
//! | Topic | Location |
//! |---|---|
//! | The commands and environment of each host, and files for shrunk runs | `hosts.rs`, `write.rs` |
//! | Plans that continue an earlier run | `branch.rs` |
//! | The file's top-level fields | `file.rs` |
//! | Random faults | `generator.rs`, then `corruption.rs` and `aim.rs` |
//! | `faults`, `[actions]` and `schedule` | `fault_settings.rs`, `schedule.rs` |
//! | `[servers]` and `[clients]` | `servers.rs`, `workload.rs` |
//! | `[known]` | `known.rs` |
//! | `root`, and the starting date and timeouts | `root.rs`, `times.rs` |
//! | The faults of one run | `plan.rs` |
//! | Error messages | `errors.rs` |

mod aim;
mod branch;
mod corruption;
mod episode;
mod errors;
mod fault_settings;
mod file;
mod generator;
mod hosts;
mod known;
mod plan;
mod requests;
mod root;
mod schedule;
mod servers;
mod times;
mod workload;
mod write;

pub(crate) use branch::{Brancher, Trunk};
pub(crate) use episode::Episode;
pub(crate) use file::ClusterFile;
pub(crate) use plan::{Plan, damage_name};
pub(crate) use workload::{ClientModel, Initial};
