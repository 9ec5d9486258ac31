//! Compares the faults that the user has named with those that a mode tolerates.

use anachron_sim::Fault;
use anachron_strategies::Mode;
use anachron_strategies::mode::{Clocks, Crashes};
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::Experiment;

/// Returns why a run is outside a mode's fault model, if it is. `is_persistent` says whether nodes keep anything on disk.
pub(in crate::campaign) fn find_excess(
    mode: &Mode,
    experiment: &Experiment,
    seed: u64,
    is_persistent: bool,
) -> Option<String> {
    // Only the seed's environment has the faults of a plan.
    let environment = experiment.environment(seed);

    // A crash at time zero only delays a boot.
    let has_crash = |node: NodeId| {
        let mut faults = environment.faults.iter().filter(|scheduled| scheduled.at > VirtualTime::ZERO);
        faults.any(|scheduled| {
            !matches!(scheduled.fault, Fault::AtLeader(_))
                && scheduled.fault.any_part(&|part| part.crash_target() == Some(node))
        })
    };
    let has_fault = |is_match: &dyn Fn(&Fault) -> bool| {
        environment.faults.iter().any(|scheduled| scheduled.fault.any_part(is_match))
    };

    let servers = usize::from(environment.nodes).saturating_sub(mode.cluster.names(0).len());
    let crashed = (0..servers).map(NodeId::from_index).filter(|&node| has_crash(node)).count();
    if mode.crashes == Crashes::MinorityRestarts && 2 * crashed >= servers {
        return Some(format!("{crashed} of {servers} nodes crash, but the mode tolerates only a minority"));
    }
    if !is_persistent && crashed > 0 {
        return Some("a node restarts, but the program keeps nothing in `ANACHRON_DISK`".to_owned());
    }

    let is_wipe = |part: &Fault| matches!(part, Fault::Crash { wipe: true, .. });
    if has_fault(&|part| part.loses_synced_data() && !is_wipe(part)) {
        return Some("a disk loses synced data".to_owned());
    }
    if has_fault(&is_wipe) && !experiment.strategy.tolerates_disk_loss() {
        return Some("a disk is erased".to_owned());
    }

    let Clocks::DriftWithin(bound) = mode.clocks else { return None };
    has_fault(&|part| part.exceeds_drift(bound))
        .then(|| format!("a clock drifts by more than the {bound} ppm that the mode tolerates"))
}
