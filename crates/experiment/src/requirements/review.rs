//! The parts of a scenario's `checks` that apply however it is run, and what a search has noted about it.
//!
//! For example, a saved case checks the replicas' obligations under `run` as it did in its campaign. Only the campaign fills in the
//! fields from `is_drawn` on. `assess/promised/review.rs` turns all of them into notes on a run.

use std::sync::Arc;

use anachron_findings::coverage::{Agenda, SearchNote};
use anachron_scenario::{Checks, Scenario, Variant};
use anachron_strategies::Declared;
use anachron_strategies::obligations::includes_obligations;
use anachron_strategies::separate_tests::SeparateTests;

use crate::watch::{InvariantMonitor, InvariantViolation};

/// The name of the warning that a run has more faults than its strategy tolerates.
pub(crate) const FAULT_MODEL: &str = "fault-model";

/// The parts of a scenario's `checks` that concern every way of running it.
#[derive(Clone, Default)]
#[allow(clippy::struct_excessive_bools)] // they are independent
pub(crate) struct Review {
    pub(crate) checks: Option<Checks>,
    includes_obligations: bool,
    /// Whether the scenario accepts runs that are outside the fault model.
    pub(crate) accepts_excess: bool,
    /// Whether the options allow operations to stall for good.
    pub(crate) may_stall: bool,
    pub(crate) tests: SeparateTests,
    /// Whether a search has drawn the scenario.
    pub(crate) is_drawn: bool,
    /// The notes on the search that the run belongs to.
    pub(crate) notes: Arc<[SearchNote]>,
    /// The states that follow from how the scenario was drawn, and whether it reaches each.
    pub(crate) states: Vec<(&'static str, bool)>,
    /// The situations and checks of that search.
    pub(crate) agenda: Option<Agenda>,
}

impl Review {
    pub(crate) fn new(declared: Declared, scenario: &Scenario, variant: &Variant) -> Self {
        let checks = scenario.option_checks().cloned();
        let is_outside = checks.as_ref().is_some_and(|checks| checks.outside_fault_model.is_some());
        let accepts_excess = is_outside && scenario.allow_idle.contains_key(FAULT_MODEL);
        let may_stall = checks.is_some()
            && declared.promises(scenario, variant).is_some_and(|promises| !promises.recovers);
        let includes_obligations = includes_obligations(scenario);
        let tests = SeparateTests::choose(declared, scenario, variant);
        Self { checks, includes_obligations, accepts_excess, may_stall, tests, ..Self::default() }
    }

    /// Returns the violations that count in this scenario.
    pub(crate) fn violations(
        &self,
        monitor: InvariantMonitor,
        keeps_commits: bool,
    ) -> Vec<InvariantViolation> {
        if self.includes_obligations {
            monitor.into_violations_and_broken_promises(keeps_commits)
        } else {
            monitor.into_violations(keeps_commits)
        }
    }
}
