//! Renders a simulated run as text and as JSON Lines.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```text
//! Run (what was recorded) ───────────┐
//! Analysis (what replays have shown) ┴─▶ text: the verdict, the failures, the timeline, the counterexample and its cause
//! ```
//!
//! Every function is pure, and the crate cannot reach the simulator. `anachron-run` computes the [`Analysis`] beforehand.

mod comparison;
mod input;
mod json;
pub mod notices;
mod operations;
mod script;
mod statistics;
mod text;

pub use comparison::Comparison;
pub use input::{
    Analysis, Background, Body, BrokenGuarantee, Failures, Layout, Run, ScriptRun, TimedRun, WeakerMode,
};
pub use json::json_details;
pub use operations::{messages_text, unsuccessful_operations, unsuccessful_summary};
pub use script::{script_cause_text, script_listing};
pub use statistics::{AfterHealing, Statistics, statistics_text};
pub use text::{summary, text};
