//! Requires the replicas of a linearizable strategy to converge in a scenario that has no expectation about it.

use std::sync::atomic::AtomicBool;

use anachron_scenario::{Against, Scenario, Variant, parse_duration};
use anachron_sim::{Distribution, Fault, Run};
use anachron_trace::NoopObserver;
use anachron_vocabulary::{Ratio, VirtualDuration};
use serde_json::Value as Json;

use crate::Experiment;
use crate::strategy::mode::Convergence;
use crate::strategy::{Declared, StrategyEntry};

/// The time that replicas get in addition to ten times `recovery.settle`, so that a slow recovery is not a failure.
const EXTRA_SETTLE: VirtualDuration = VirtualDuration::secs(30);

/// The longest delay or timeout for which that time is certainly enough.
const MAX_DELAY: VirtualDuration = VirtualDuration::secs(1);

/// Returns whether a variant promises convergence, in a scenario that examines the state after recovery.
pub(crate) fn is_implied(
    entry: &StrategyEntry,
    declared: Declared,
    scenario: &Scenario,
    variant: &Variant,
) -> bool {
    // Recovery does not end the network's own message loss.
    let max_loss = Ratio::new(1, 3).expect("a third is a probability");
    let network = &scenario.cluster.network;
    let mut links = network.exceptions.values().chain([&network.between_nodes]);
    let has_own_checks = variant.expect.converges.is_some() || scenario.checked_against() != Against::Expect;
    !has_own_checks
        && !variant.expect.is_anomaly()
        && scenario.simulation_settings().final_reads
        && links.all(|link| link.drop.is_less_than(max_loss) && !is_long(&link.latency))
        && scenario.cluster.disks.iter().all(|disk| !is_long(&disk.sync) && !is_long(&disk.write))
        && !variant.strategy.options.values().any(is_long_timeout)
        && entry.modes.iter().all(|mode| mode.at_rest == Convergence::AllAgree)
        && declared
            .promises(scenario, variant)
            .is_some_and(|promises| promises.linearizable && promises.catches_up)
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
    if environment.faults.iter().any(|scheduled| may_outlast_recovery(&scheduled.fault)) {
        return false;
    }
    if let Some(probes) = &mut environment.afterwards {
        probes.settle = probes.settle.saturating_mul(10) + EXTRA_SETTLE;
    }
    let longer = experiment.strategy.run_until(&environment, &mut NoopObserver, interrupted);
    let Some(later) = longer.rest else { return false };
    state.converged = later.converged;
    state.contents = later.contents;
    !state.converged
}

/// Returns whether work that a fault has delayed may still be pending long after its end.
fn may_outlast_recovery(fault: &Fault) -> bool {
    match fault {
        Fault::Together(parts) | Fault::AtLeader(parts) => parts.iter().any(may_outlast_recovery),
        Fault::AtRandom { fault, .. } | Fault::Acknowledged { fault, .. } => may_outlast_recovery(fault),
        Fault::Slow { extra, .. } | Fault::SlowMessages { extra, .. } | Fault::SlowDisk { extra, .. } => {
            is_long(extra)
        }
        Fault::Busy { .. } => true,
        _ => false,
    }
}

fn is_long(delay: &Distribution) -> bool {
    // Either end of the random numbers may select the tail.
    let ends = [u64::MAX / 1_000, u64::MAX - u64::MAX / 1_000];
    ends.iter().any(|&first| ends.iter().any(|&second| delay.sample([first, second]) > MAX_DELAY))
}

fn is_long_timeout(option: &Json) -> bool {
    match option {
        Json::Array(range) => range.iter().any(is_long_timeout),
        Json::String(text) => parse_duration(text).is_ok_and(|timeout| timeout > MAX_DELAY),
        _ => false,
    }
}
