//! Renders the run of a cluster as text, JSON Lines and logs.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```text
//! Run ─┬─ Analysis ─▶ text: the failures, the verdict, the faults and the coverage
//!      └─ Details ──▶ the `cluster` record
//! ```
//!
//! Every function is pure, and the crate cannot reach the simulator. `anachron-cluster` computes the input beforehand.

pub mod counts;
mod coverage;
mod input;
mod json;
mod log;
mod text;

pub use coverage::Coverage;
pub use input::{Analysis, Details, HistoryResult, InjectedFault, PowerLoss, Run};
pub use json::json_summary;
pub use log::{merged_log, printable, seconds};
pub use text::text;
