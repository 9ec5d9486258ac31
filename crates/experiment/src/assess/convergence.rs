//! Requires the replicas of a linearizable strategy to converge in a scenario that has no expectation about it.

use std::sync::atomic::AtomicBool;

use anachron_sim::plan::{FaultEffect, Magnitude};
use anachron_sim::{Fault, Run};
use anachron_trace::NoopObserver;
use anachron_vocabulary::VirtualDuration;

use crate::Experiment;
use crate::requirements::convergence::is_long;

/// The time that replicas get in addition to ten times `recovery.settle`, so that a slow recovery is not a failure.
const EXTRA_SETTLE: VirtualDuration = VirtualDuration::secs(30);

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
    if let Some(probes) = &mut environment.recovery {
        probes.settle = probes.settle.saturating_mul(10) + EXTRA_SETTLE;
    }
    let longer = experiment.strategy.simulate(&environment, &mut NoopObserver, interrupted);
    let Some(later) = longer.rest else { return false };
    state.converged = later.converged;
    state.contents = later.contents;
    !state.converged
}

/// Returns whether work that a fault has delayed may still be pending long after its end.
fn may_outlast_recovery(fault: &Fault) -> bool {
    fault.any_part(&|part| {
        part.effect() == Some(FaultEffect::Backlog)
            || matches!(part.magnitude(), Some(Magnitude::Delay(delay)) if is_long(delay))
    })
}
