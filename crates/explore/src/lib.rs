//! A bounded model checker. It runs the real replica code under every interleaving of deliveries, calls,
//! timeouts and crashes.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```text
//! ABD, 3 nodes, 6 operations   → no reachable state has a violation
//! ABD without write-back       → a stale read after 9 steps, the shortest path to one
//! ```
//!
//! This crate is used by `anachron-experiment`, which builds a [`Plan`] from a scenario, checks responses,
//! and converts a path back into a scenario.
//!
//! 1. [`Cluster`] computes the transitions of individual nodes. Only `erased.rs` knows the replica type.
//! 2. `state_space.rs` generates the successors of a global state, which is a short list of integers.
//! 3. Two reductions apply. Dead messages, whose delivery cannot change anything, are dropped
//!    (`dead_messages.rs`), and only one order of two commuting deliveries is explored (`sleep.rs`).
//! 4. [`Search`] visits all states breadth first.
//! 5. `monitors.rs` runs the simulator's checks of invariants along the paths.
//!
//! # Limitations
//! Randomness is not explored: timeouts and nonces are fixed for each incarnation of a node. A crash always
//! loses all unsynced data.

mod cached_checker;
mod cluster;
mod dead_messages;
mod election;
mod erased;
mod id_map;
mod monitors;
mod nodes;
mod observations;
mod path;
mod plan;
mod report;
mod search;
mod sleep;
mod state_space;
mod steps;
mod table;

pub use cluster::{Cluster, Setup};
pub use erased::DebugFn;
pub use nodes::{Counts, Input, MessageId, NodeSummary, Nodes, StateId, Step};
pub use observations::Observations;
pub use plan::{Bounds, Call, Clocks, Incident, MAX_INCIDENTS, Plan, ResponseChecker};
pub use report::{Outcome, PathStep, Progress, Reached, Report, Violation};
pub use search::Search;
