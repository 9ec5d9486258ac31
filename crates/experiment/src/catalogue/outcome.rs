//! Summarizes the run of a variant with its default seed for reports, regardless of its expectations.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::{Level, StalenessBound, State};

use super::Case;
use super::expectation::{check_levels, levels_in};
use crate::check::Limits;

/// The result of running a variant with its default seed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The verdict.
    pub decision: VerdictKind,
    /// The kind of anomaly, if there is one.
    pub kind: Option<AnomalyKind>,
    /// The levels below linearizability that hold.
    pub holds: Vec<Level>,
    /// The levels that could not be decided within the budget.
    pub undecided: Vec<Level>,
    /// The smallest k for which the history is k-atomic, or `None` if there is no such k or it is unknown.
    pub k: Option<u64>,
    /// Whether the replicas converged after healing, or `None` if the scenario does not heal.
    pub converged: Option<bool>,
    /// Whether an operation succeeded after healing, or `None` if the scenario does not heal.
    pub progressed: Option<bool>,
}

/// Runs a variant with its default seed and checks every consistency level.
pub fn outcome(case: &Case<'_>, limits: Limits, interrupted: &AtomicBool) -> Outcome {
    let result = case.experiment.run(case.variant.seed, limits, interrupted);
    let level_results = check_levels(case, &result, limits, interrupted);

    let final_state = result.run.rest.as_ref();
    Outcome {
        decision: result.verdict_kind(),
        kind: case.experiment.explain(&result).map(|explanation| explanation.kind),
        holds: levels_in(&level_results, State::Holds),
        undecided: levels_in(&level_results, State::Undecided),
        k: match level_results.k_atomicity {
            StalenessBound::Least { value, .. } => Some(value),
            StalenessBound::Never(_) | StalenessBound::Undecided { .. } | StalenessBound::NotDefined(_) => {
                None
            }
        },
        converged: final_state.and_then(anachron_sim::FinalState::convergence),
        progressed: final_state.map(|state| state.progressed),
    }
}
