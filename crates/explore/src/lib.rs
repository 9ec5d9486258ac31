//! Explores a small world: every order of deliveries, calls, time-outs and crashes, with the replicas' own code.
//!
//! ```text
//! ABD, 3 nodes, 6 operations   → nothing is wrong in any of its states
//! ABD without write-back       → a stale read after 9 steps, and there is no shorter way to one
//! ```
//!
//! Who calls it: `anachron-experiment`, which makes a [`Plan`] of a scenario, judges answers, and turns a path into a story.
//!
//! 1. [`Cluster`] computes the steps of single nodes, each once. Only `any.rs` knows the type of their replicas.
//! 2. `world.rs` finds which states of the world follow one. They are short lists of numbers.
//! 3. Spent messages, whose delivery would change nothing, are dropped on the way (`spent.rs`). Of two deliveries that commute, one
//!    order is enough (`sleep.rs`).
//! 4. [`Search`] goes through all states, the nearest first.
//!
//! # What is left out
//! Chance is fixed: time-outs and nonces are drawn once for each life of a node. A crash takes all that was not synced.

mod any;
mod cluster;
mod judged;
mod nodes;
mod numbers;
mod path;
mod plan;
mod report;
mod search;
mod sleep;
mod spent;
mod steps;
mod table;
mod world;

pub use any::Shown;
pub use cluster::{Cluster, Setup};
pub use nodes::{Counts, Glance, Input, MessageId, Nodes, StateId, Step};
pub use plan::{Bounds, Call, Clocks, Judge, Plan};
pub use report::{Moment, Outcome, Progress, Reached, Report, Wrong};
pub use search::Search;
