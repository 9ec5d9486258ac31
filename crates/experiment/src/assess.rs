//! Defines what it means for a run to fail, whether it ran a strategy, a node program or a cluster.
//!
//! ```text
//! seed ─▶ Assessor ─▶ Assessment ─┬▶ judge ─▶ severity ─▶ status, exit code
//!                                 ├▶ cause ─▶ groups of failures
//!                                 └▶ symptoms ─▶ what shrinking preserves
//! ```
//!
//! This module is shared between Anachron's crates, and is not a stable interface.

mod assessor;
mod checked_run;
mod convergence;
mod driver;
pub(crate) mod failures;
mod loss;
mod members;
mod observer;
mod promised;
mod recovery;
mod simulation;
mod statements;
mod states;

pub use crate::requirements::{Promised, Requirements};
pub use anachron_findings::{
    Assessment, DETERMINISM, Evidence, Excused, Expectation, Finding, Findings, Kind, LINEARIZABILITY,
    Policy, Problem, Severity, TEST_ERROR, UNANSWERED, Unanswered, judge,
};
pub use assessor::{AssessedRun, Assessor, Explain, Observed, Recording, Variants, judge_run};
pub use driver::{Retry, SeedSearch, Subject, assess_with_retry};
pub use failures::{find_unanswered, unexpected_failures};
pub(crate) use members::{removed_nodes, removes};
pub use promised::DRILL;
pub(crate) use promised::{Backlog, failed_drill};
