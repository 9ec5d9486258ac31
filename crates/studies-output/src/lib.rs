//! The results of the studies as plain data, and their text, JSON Lines, Markdown, SVG and HTML reports.
//!
//! The crate cannot simulate. Whatever needs a strategy, a scenario file or a run, such as the name of a mode or a replay
//! command, comes from `anachron-studies` as data.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The catalogue, its claims and its baseline | `catalogue.rs` |
//! | Campaigns | `campaign.rs` |
//! | Model checking | `explore.rs` |
//! | The guarantee matrix | `matrix.rs` |
//! | Injected bugs | `mutants.rs` |

pub mod campaign;
pub mod catalogue;
pub mod explore;
pub mod matrix;
pub mod mutants;

use anachron_findings::Severity;
use anachron_report::Style;

/// The overall result of a study. Later variants take precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Status {
    /// Every check passed.
    Pass,
    /// No operation succeeded, so nothing was checked.
    Empty,
    /// A limit was reached before there was a result.
    Undecided,
    /// The histories are as expected, but a run has an invariant, liveness or convergence failure. A campaign
    /// reports such a failure as a [`Violation`](Self::Violation) instead.
    Failure,
    /// A guarantee was violated or an expectation was not met.
    Violation,
    /// The study was interrupted.
    Interrupted,
}

impl Status {
    /// Returns the result of the runs, or `None` if the study was interrupted.
    fn severity(self) -> Option<Severity> {
        Some(match self {
            Self::Pass => Severity::Pass,
            Self::Empty => Severity::Empty,
            Self::Undecided => Severity::Undecided,
            Self::Failure => Severity::Failure,
            Self::Violation => Severity::Violation,
            Self::Interrupted => return None,
        })
    }
}

/// A result that can be displayed.
pub trait Render {
    /// Formats the result for a terminal. The text is empty if it is shown as part of a larger result.
    fn text(&self, _style: Style) -> String {
        String::new()
    }

    /// Formats the result as JSON Lines records, omitting any that an earlier `Event::Result` has already
    /// provided.
    fn json_lines(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Returns the symbol for a pass or a failure.
fn mark(passed: bool, style: Style) -> &'static str {
    if passed && style.ascii { "ok" } else { style.verdict(passed) }
}
