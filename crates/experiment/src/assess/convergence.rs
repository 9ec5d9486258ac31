//! Requires the replicas of a linearizable strategy to converge in a scenario that has no expectation about it.

use std::sync::atomic::AtomicBool;

use anachron_scenario::{Scenario, Variant};
use anachron_sim::Run;
use anachron_trace::NoopObserver;
use anachron_vocabulary::{Ratio, VirtualDuration};

use crate::Experiment;
use crate::campaign::is_case_id;
use crate::strategy::mode::Convergence;
use crate::strategy::{StrategyEntry, promises};

/// The time that replicas get in addition to ten times `recovery.settle`, so that a slow recovery is not a failure.
const EXTRA_SETTLE: VirtualDuration = VirtualDuration::secs(30);

/// Returns whether a variant promises convergence, in a scenario that examines the state after recovery.
pub(crate) fn is_implied(entry: &StrategyEntry, scenario: &Scenario, variant: &Variant) -> bool {
    // Recovery does not end the network's own message loss.
    let max_loss = Ratio::new(1, 3).expect("a third is a probability");
    let network = &scenario.cluster.network;
    let mut links = network.exceptions.values().chain([&network.between_nodes]);
    let has_own_checks =
        variant.expect.converges.is_some() || is_case_id(&scenario.id) || scenario.checks().is_some();
    !has_own_checks
        && !variant.expect.is_anomaly()
        && scenario.simulation_settings().final_reads
        && links.all(|link| link.drop.is_less_than(max_loss))
        && entry.modes.iter().all(|mode| mode.at_rest == Convergence::AllAgree)
        && promises(scenario, variant).is_some_and(|promises| promises.linearizable && promises.catches_up)
}

/// Returns whether the replicas still differ after a much longer recovery, and records that in the run.
pub(crate) fn never_converges(
    experiment: &Experiment,
    seed: u64,
    run: &mut Run,
    interrupted: &AtomicBool,
) -> bool {
    // A cluster that makes no progress is reported for that.
    let Some(state) = run.rest.as_mut().filter(|state| state.progressed && !state.converged) else {
        return false;
    };
    let mut environment = experiment.environment(seed);
    if let Some(probes) = &mut environment.afterwards {
        probes.settle = probes.settle.saturating_mul(10) + EXTRA_SETTLE;
    }
    let longer = experiment.strategy.run_until(&environment, &mut NoopObserver, interrupted);
    let Some(later) = longer.rest else { return false };
    state.converged = later.converged;
    state.contents = later.contents;
    !state.converged
}
