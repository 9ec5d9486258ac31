//! Completes a shrunk scenario so that it passes `catalogue` for as long as it fails in the same way.

use std::sync::atomic::AtomicBool;

use anachron_scenario::{ExpectedVerdict, Scenario, Variant};
use anachron_strategies::StrategyEntry;

use crate::Experiment;
use crate::assess::Assessor;
use crate::catalogue::{Case, declare_failure, declare_idle_parts, declare_outcomes, verify_default_seed};
use crate::check::Limits;

/// The reason in the entries of `allow_idle` that a shrunk scenario gets.
pub const KEPT_BY_SHRINKING: &str = "Shrinking kept it.";

/// Adds the `known_failures` and `allow_idle` that a shrunk scenario needs. Neither keeps `run` from failing.
pub fn declare_results(strategies: &[StrategyEntry], scenario: &mut Scenario, limits: Limits) {
    let prepare =
        &|scenario: &Scenario, variant: &Variant| Experiment::with_strategies(strategies, scenario, variant);
    let never_interrupted = AtomicBool::new(false);
    declare_idle_parts(prepare, scenario, limits, KEPT_BY_SHRINKING);

    let variant = &scenario.variants[0].clone();
    let Ok(experiment) = prepare(scenario, variant) else { return };
    let case = Case { variant, experiment };
    // An expected anomaly already states the failure. Any other expectation is also met once the bug is gone.
    let is_stated = variant.expect.verdict == ExpectedVerdict::NotLinearizable
        && case.experiment.requirements.is_none()
        && verify_default_seed(&case, limits).has_passed();
    if !is_stated {
        let run =
            Assessor::new(&case.experiment, limits, &never_interrupted).run(&case.experiment, variant.seed);
        declare_failure(scenario, 0, &run.result.assessment);
    }

    // The variant without the bug has yet to be tested as `catalogue` does. If it cannot run, `catalogue` reports that.
    if scenario.variants.len() > 1 {
        let _ = declare_outcomes(prepare, scenario, limits, &never_interrupted);
    }
}
