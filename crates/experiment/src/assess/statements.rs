//! Tests what a script states about its whole run: a violated invariant, or a guarantee below linearizability.
//!
//! The simulator tests the other statements. It cannot test these, because it knows neither the monitor nor the checker.

use std::sync::atomic::AtomicBool;

use anachron_checker::levels::{Level, State};
use anachron_scenario::Claim;
use anachron_strategies::obligations::is_same_invariant;
use anachron_trace::{StepFinding, StepProblem};

use crate::check::Limits;
use crate::{Experiment, RunResult};

impl Experiment {
    /// Returns a finding for each such statement that does not hold.
    pub(super) fn false_claims(
        &self,
        result: &RunResult,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> Vec<StepFinding> {
        let mut findings = Vec::new();
        for stated in self.world.settings.script.iter().flat_map(|script| &script.expectations) {
            let found = match &stated.claim {
                Claim::Violated(name)
                    if !result
                        .invariant_violations()
                        .any(|found| is_same_invariant(found.invariant, name)) =>
                {
                    "the run violates no such invariant"
                }
                Claim::Guarantee(name) => {
                    let level = Level::from_name(name).expect("the checker has every level of a scenario");
                    match self.check_level(level, result, limits, interrupted) {
                        State::Holds => continue,
                        State::Violated => "the history violates that guarantee",
                        State::Undecided => "the checker has reached its limits before deciding that",
                        State::NotDefined => "that guarantee is not defined for this history",
                    }
                }
                _ => continue,
            };
            let problem = StepProblem::Differs { found: found.to_owned() };
            findings.push(StepFinding { step: stated.step, line: stated.line, problem });
        }
        findings
    }

    /// Returns whether a script states that this run violates an invariant.
    pub(crate) fn states_violation_of(&self, invariant: &str) -> bool {
        let mut claims = self.checklist.binding_claims();
        claims.any(|claim| matches!(claim, Claim::Violated(name) if is_same_invariant(name, invariant)))
    }

    /// Returns whether a script states a guarantee in place of this run's verdict.
    pub(crate) fn states_only_guarantee(&self) -> bool {
        self.world.settings.script.as_ref().is_some_and(|script| !script.states_verdict)
            && self.checklist.binding_claims().any(|claim| matches!(claim, Claim::Guarantee(_)))
    }
}
