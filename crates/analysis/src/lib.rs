//! Finds out why a simulated run went as it did, and returns that as plain data.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```text
//! ScenarioRun ─▶ replays ─▶ cause, failure ─▶ `run-output` (text, JSON Lines) and `page` (HTML, SVG)
//! ```
//!
//! The functions here may repeat a run, and the renderers cannot. The commands and the WebAssembly module both use this crate,
//! so they describe a run identically.

mod causes;
pub mod census;
pub mod fix;
pub mod investigation;
mod replays;
mod scenario_run;
pub mod suggestion;
pub mod views;

pub use causes::{Replayer, SHORT_TRACE_EVENTS};
pub use replays::tested_cause;
pub use scenario_run::{ScenarioRun, node_names, strategy_line};
