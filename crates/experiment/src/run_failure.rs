//! Failures that a linearizability verdict does not cover: invariant violations, liveness failures,
//! divergence and lost values.
//!
//! A history can be linearizable even though the cluster stopped responding early, or violated an invariant
//! without any client noticing. Such a run does not pass unless its scenario expects the failure.

use anachron_history::History;
use anachron_scenario::{Scenario, Variant};

use crate::Experiment;
pub use crate::assess::failures::Unanswered;
#[doc(hidden)]
pub use crate::assess::failures::unexpected_failures;
pub use crate::released::run_failure::*;

impl Unanswered {
    /// Finds the unanswered clients in a run of `variant`. The other variants are run only if some client
    /// received no response.
    pub fn find(scenario: &Scenario, variant: &Variant, history: &History) -> Self {
        Self::find_with(&Experiment::new, scenario, variant, history)
    }
}
