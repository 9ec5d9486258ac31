//! The results of runs as plain data, and the one function that decides whether they pass.
//!
//! A strategy, a node program and a cluster are checked differently, but all their checks give these types. The crate cannot
//! simulate, so a renderer may depend on it.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | What is wrong with a run | `assessment.rs` and `evidence.rs` |
//! | What counts as a pass | `judge.rs` |
//! | What runs have exercised | `coverage.rs` |
//! | What runs have measured | `metrics.rs` |
//! | The counts of a range of seeds | `summary.rs` |
//! | The groups of a campaign's failures | `cause.rs` |
//! | Findings as JSON | `records.rs` |

mod assessment;
mod cause;
pub mod coverage;
mod evidence;
mod judge;
pub mod metrics;
pub mod records;
mod summary;

pub use assessment::{
    Assessment, DETERMINISM, Excused, Finding, Kind, LINEARIZABILITY, TEST_ERROR, UNANSWERED,
};
pub use cause::Cause;
pub use coverage::{CUT_SHORT, Coverage, CoverageWarning, intern};
pub use evidence::{Evidence, Unanswered};
pub use judge::{Expectation, Findings, Policy, Problem, Severity, judge};
pub use summary::{SameRun, Summary};
