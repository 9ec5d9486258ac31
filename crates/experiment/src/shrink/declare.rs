//! Completes a shrunk scenario so that it passes `catalogue --strict` for as long as it fails in the same way.

use std::sync::atomic::AtomicBool;

use anachron_scenario::{ExpectedVerdict, Scenario};

use crate::Experiment;
use crate::assess::{Assessment, Assessor};
use crate::catalogue::{Case, verify_default_seed};
use crate::check::Limits;
use crate::strategy::StrategyEntry;
use crate::strategy::obligations::lists_invariant;
use crate::watch::invariant_title;

/// Adds the `known_failures` and `allow_idle` that a shrunk scenario needs. Neither keeps `run` from failing.
#[doc(hidden)]
pub fn declare_results(strategies: &[StrategyEntry], scenario: &mut Scenario, limits: Limits) {
    for (index, variant) in scenario.variants.clone().iter().enumerate() {
        let Ok(experiment) = Experiment::with_strategies(strategies, scenario, variant) else { continue };
        let case = Case { variant, experiment };
        let verification = verify_default_seed(&case, limits);
        for warning in verification.coverage.warnings() {
            scenario.allow_idle(&warning.name, "Shrinking kept it.");
        }

        // An expected anomaly already states the failure. Any other expectation is also met once the bug is gone.
        let is_stated = variant.expect.verdict == ExpectedVerdict::NotLinearizable
            && case.experiment.requirements.is_none()
            && verification.is_met()
            && verification.warnings.is_empty();
        if index == 0 && !is_stated {
            let never_interrupted = AtomicBool::new(false);
            let run = Assessor::new(&case.experiment, limits, &never_interrupted)
                .run(&case.experiment, variant.seed);
            declare_failure(scenario, &run.assessment);
        }
    }
}

/// Records the failure of the first variant's run, if it has one, in `known_failures`, and its other violated invariants in
/// `expect`. The cause stays unexpected, so `run` still fails.
#[doc(hidden)]
pub fn declare_failure(scenario: &mut Scenario, assessment: &Assessment) {
    let Some(cause) = assessment.cause().filter(|_| assessment.has_failed()) else { return };
    let variant = &mut scenario.variants[0];
    for finding in assessment.findings().iter().filter(|finding| finding.is_violation()) {
        if finding.rule != cause.rule && !lists_invariant(&variant.expect, finding.rule) {
            variant.expect.breaks.push(invariant_title(finding.rule).to_owned());
        }
    }

    let known = (variant.name.clone(), invariant_title(cause.rule).to_owned());
    scenario.set_known_failures([known].into());
}
