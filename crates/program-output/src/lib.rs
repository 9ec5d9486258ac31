//! Renders one seed of a test of a node program as text and as JSON Lines.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```text
//! Run ─┬─ Analysis ────────────▶ text: the verdict, the failures, the timeline and the messages
//!      └─ Statistics, Summary ─▶ the `test` record
//! ```
//!
//! Every function is pure, and the crate cannot reach the simulator. `anachron-program` computes the input beforehand.

mod consistency;
mod input;
mod journal;
mod json;
mod liveness;
mod messages;
mod statistics;
mod text;
mod verdict;

pub use consistency::ConsistencyModel;
pub use input::{Analysis, Counterexample, Details, FailedRequest, NodeLine, Run, Statistics, Summary};
pub use journal::{Divergence, JournalEntry, MessageCounts, NetStats, PROTOCOL_FIELDS};
pub use json::json_summary;
pub use messages::{format_time, message_lines};
pub use statistics::statistics_text;
pub use text::{
    describe_low_availability, describe_time, header, omitted_findings, render_protocol_error, text,
};
pub use verdict::{Finding, Verdict, ViolatedModel};
