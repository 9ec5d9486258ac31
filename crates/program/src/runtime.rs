//! Runs node programs, written in any language, as replicas in the simulator.
//!
//! Nodes use Maelstrom's protocol: one JSON object per line on standard input and output. Each runs
//! unmodified under its own [supervisor](anachron_supervisor), so a run is reproducible from its seed.
//!
//! | Topic | Location |
//! |---|---|
//! | Running a cluster | `simulation.rs` |
//! | The adapter from a process to a replica | `node.rs`; `node/setup.rs` for `init` and `topology` |
//! | Running without a supervisor | `lockstep.rs` in virtual time, `live.rs` in real time, and `child.rs` for both |
//! | Client requests and responses | `client.rs`, `workload.rs` and `schema.rs`; `consumer.rs` for `kafka` |
//! | Sending only integers as keys and values | `integers.rs` |
//! | Mirroring a node's writes and syncs in the simulator's journal, for disk faults | `disks.rs` |
//! | Services available to nodes | `service.rs` |
//! | Counting and recording messages | `journal.rs` |
//! | Log lines, tracebacks and sanitizer reports | `stderr.rs` |
//! | Detecting message storms | `storm.rs` |
//! | Generating operations and faults | `test.rs`, `generator.rs` and `test/faults.rs` |
//! | Tracking the faults that are active | `disruption.rs` |
//! | Converting between tests and scenario files | `scenario.rs` |
//! | Workload-specific checkers | `check.rs`; the `checker` crate for `lin-kv` and transactions |
//! | Finding the messages that lead to a counterexample | `awaited.rs`, `causality.rs` and `propagation.rs` |
//! | Exporting a history for `anachron check` | `export.rs` |
//!
//! # Differences from Maelstrom
//!
//! The reference is Maelstrom on Jepsen 0.3.7 and Elle 0.2.2. After a *definite* error, an operation did not take effect. After
//! any other error or a timeout, its result is *indefinite*: it may have taken effect. A *node error* is an unexpected exit or a
//! violation of the protocol. Each of these files lists its differences:
//!
//! | Topic | Location |
//! |---|---|
//! | The process and its setup | `environment.rs`, `node/setup.rs` |
//! | Messages, the network and services | `message.rs`, `node/routing.rs`, `service.rs` |
//! | Partitions | `test/faults.rs` |
//! | Clients and their requests | `test.rs`, `test/backlog.rs`, `generator.rs`, `consumer.rs` |
//! | Checkers | `check.rs`, `check/liveness.rs`, `check/logs.rs`; `check/write_order.rs` for transactions |
//! | Options and stored results | `validation.rs` and `store.rs` at the crate's root |

mod awaited;
mod causality;
mod check;
mod child;
mod client;
mod consumer;
mod disks;
mod disruption;
mod environment;
mod export;
mod generator;
mod integers;
mod journal;
mod json;
mod last_lines;
mod live;
mod lockstep;
mod log_limit;
mod message;
mod node;
mod process;
mod propagation;
mod scenario;
mod schema;
mod service;
mod shared_state;
mod simulation;
mod stderr;
mod storm;
mod test;
mod topology;
mod workload;

pub(crate) use anachron_program_output::{JournalEntry, MessageCounts};
pub(crate) use anachron_supervisor::{StartError, check_support};
pub(crate) use awaited::awaited_messages;
pub(crate) use causality::causal_messages;
pub(crate) use check::{
    Finding, LIVENESS, Liveness, OperationStats, SetStats, check_history, check_liveness, check_write_order,
    lacks_final_reads, operation_stats, set_stats,
};
pub(crate) use environment::NodeEnvironment;
pub(crate) use export::write_history;
pub(crate) use integers::{Substitutes, integer_keys};
pub(crate) use journal::{first_difference, with_service_messages};
pub(crate) use live::Recording;
pub(crate) use node::{IDLE_INVARIANT, NO_VIRTUAL_TIME_HINT, Program, START_INVARIANT};
pub(crate) use scenario::{final_reads_start, from_file_form, to_file_form};
pub(crate) use shared_state::{ProgramConfig, SharedState};
pub(crate) use simulation::{RunOptions, simulate_with};
pub(crate) use stderr::{Diagnostic, DiagnosticKind, LogLine};
pub(crate) use storm::loop_warning;
pub use test::Nemesis;
pub(crate) use test::{Test, variant};
pub use topology::Topology;
pub use workload::Workload;
