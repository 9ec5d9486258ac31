//! The faults that the full generator adds to a swarm schedule: process kills and the loss of a disk.

use anachron_scenario::Scenario;
use anachron_sim::{Distribution, Fault, ScheduledFault, UnsyncedTail};
use anachron_strategies::rng::Rng;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::events::default_label;
use crate::swarm::Swarm;

/// Kills processes that have unsynced records, and cuts their power soon after they restart. This exposes a
/// node that acts on recovered records without syncing them.
pub(super) fn add_kills(scenario: &mut Scenario, swarm: &Swarm, rng: &mut Rng) {
    let mut nodes: Vec<NodeId> = scenario.node_ids().collect();
    if usize::from(swarm.max_crashed) < nodes.len() {
        // The schedule has already chosen the nodes that may crash. A crash at time zero only delays a boot.
        let faults = || scenario.faults.iter().filter(|scheduled| scheduled.at > VirtualTime::ZERO);
        nodes.retain(|&node| faults().any(|scheduled| crashes(&scheduled.fault, node)));
    }
    let mut start = swarm.window.start + rng.millis(10, 300);
    while !nodes.is_empty() {
        let killed = start + rng.millis(10, 80);
        let restarted = killed + rng.millis(1, 8);
        let power_lost = restarted + rng.millis(15, 250);
        let end = power_lost + rng.millis(1, 30);
        if end > swarm.window.end {
            break;
        }
        for node in if rng.percent(35) { nodes.clone() } else { vec![rng.pick(&nodes)] } {
            // No sync completes before the kill and, in half of the cases, before the power loss.
            let slow_until = rng.pick(&[killed, power_lost]);
            let extra = Distribution::Constant(slow_until.since(start));
            push(scenario, Fault::SlowDisk { node, extra }, [start, slow_until]);
            push(scenario, Fault::Kill { node }, [killed, restarted]);
            replace_crashes(scenario, node, false, [power_lost, end]);
        }
        start = end + rng.millis(60, 900);
    }
}

/// Makes one node rejoin with an empty disk. It happens only once, because a replacement may take arbitrarily
/// long to catch up.
pub(super) fn add_disk_loss(scenario: &mut Scenario, swarm: &Swarm, rng: &mut Rng) {
    let at = swarm.window.start + rng.up_to(swarm.window.end.since(swarm.window.start));
    let until = (at + rng.millis(1, 300)).min(swarm.window.end);
    if at < until && swarm.targets > 1 && swarm.max_crashed >= swarm.targets {
        replace_crashes(scenario, rng.node(swarm.targets), true, [at, until]);
    }
}

/// Adds a power loss in place of any overlapping crashes of the node, which a scenario file does not allow.
fn replace_crashes(scenario: &mut Scenario, node: NodeId, wipe: bool, [at, until]: [VirtualTime; 2]) {
    let overlaps = |other: &ScheduledFault| other.at < until && other.until.is_none_or(|end| at < end);
    scenario.faults.retain(|other| !(overlaps(other) && crashes(&other.fault, node)));
    push(scenario, Fault::Crash { node, tail: UnsyncedTail::Lose, wipe }, [at, until]);
}

/// Returns whether a fault may crash `node` as soon as it starts.
fn crashes(fault: &Fault, node: NodeId) -> bool {
    fault.any_part(&|part| part.downed_node() == Some(node))
}

/// Inserts a fault in time order.
fn push(scenario: &mut Scenario, fault: Fault, [at, until]: [VirtualTime; 2]) {
    let label = default_label(&fault, scenario);
    let index = scenario.faults.partition_point(|other| other.at <= at);
    scenario.faults.insert(index, ScheduledFault { at, until: Some(until), fault, label });
}
