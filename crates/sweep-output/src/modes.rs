//! What a sweep of modes records beyond any other sweep.

use anachron_findings::Coverage;
use serde::{Deserialize, Serialize};

use super::Row;

/// The name of a sweep of modes.
pub const CAMPAIGN: &str = "campaign";

/// The count of the seeds whose generated scenario the strategy rejected.
pub const FALLBACKS: &str = "fallbacks";

/// What a file records of a sweep of modes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RecordedModes {
    /// The name of the fault generator, which this build may not have.
    pub generator: String,
    /// The injected bug.
    pub bug: Option<String>,
}

impl Row<'_> {
    /// Returns the first seed that is not linearizable, unless the totals count some such runs without their seeds.
    pub(super) fn first_violation(self) -> Option<u64> {
        let summary = self.summary();
        let with_seeds = summary.kinds.values().fold(0, |sum: u64, &(runs, _)| sum.saturating_add(runs));
        if self.header().campaign.is_some() && with_seeds < summary.violations {
            None
        } else {
            summary.first_violation
        }
    }
}

/// Adds one warning for the descriptions of all untested models, if there are any.
pub fn warn_about_models(coverage: &mut Coverage, texts: &[String]) {
    if !texts.is_empty() {
        coverage.warn_about_search(
            "untested-models",
            &texts.join("; "),
            "reject the operations that it does not support",
        );
    }
}
