//! Runs one variant of a scenario and explains the result, as `anachron run` and `anachron shrink` do.
//!
//! ```
//! use std::sync::atomic::AtomicBool;
//!
//! use anachron::runs::{Runner, Severity};
//! use anachron::scenarios::Source;
//!
//! let source = Source::load("lost-acked-write-on-failover")?;
//! let interrupt = AtomicBool::new(false);
//!
//! let report = Runner::new(&source, source.variant(None)?)?.run(&interrupt)?;
//! assert_eq!(report.status(), Severity::Violation);
//! assert!(report.to_string().starts_with("✗ NOT LINEARIZABLE: stale read"));
//!
//! let fixed = Runner::new(&source, source.variant(Some("raft"))?)?.run(&interrupt)?;
//! assert_eq!(fixed.status(), Severity::Pass);
//! # Ok::<(), anachron::runs::Error>(())
//! ```
//!
//! Use [`Report::status`] to decide whether a run passed. A linearizable history is not enough: the run may have violated an
//! invariant, lost liveness, or completed no operation at all.

pub use anachron_run::{
    Advice, Coverage, CoverageWarning, CustomMetric, Error, Fingerprint, Html, Layout, MAX_OTHER_VARIANTS,
    Reduction, Report, Runner, ScriptError, Severity, ShrinkError, ShrinkOptions, Shrunk, Size,
    StrategyChange, Suggestion, WrittenScript, failures_json, invariant_title, strategy_line,
};
#[doc(hidden)] // only for the command line
pub use anachron_scenario::SAVED_SCRIPT;
