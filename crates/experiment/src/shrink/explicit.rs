//! Converts a run's random operations and faults into scripted ones.
//!
//! Operations keep their call times and faults keep their targets, so the run does not change. The remaining
//! randomness, such as latencies and election timeouts, comes from separate random streams that the
//! conversion does not affect.

use std::sync::atomic::AtomicBool;

use anachron_scenario::{Scenario, ScheduledFault, ScriptedOperation, Variant};
use anachron_sim::plan::FaultPlan;
use anachron_sim::{ClientPlan, Environment, Fault, NodeChoice, Run, Workload};
use anachron_vocabulary::{Clause, Interactive, NodeId, Operation, VirtualDuration, VirtualTime};

use super::edit;
use crate::events::default_label;
use crate::{Experiment, ExperimentError};

/// Returns a scenario that scripts the random operations and faults of one run. It has only this variant,
/// with this seed.
///
/// The same events occur. The fingerprint is also unchanged, unless scripted faults were interleaved with
/// random ones, which renumbers the faults.
///
/// # Errors
/// Fails if the variant cannot be run.
pub fn make_explicit(scenario: &Scenario, variant: &Variant, seed: u64) -> Result<Scenario, ExperimentError> {
    let experiment = Experiment::new(scenario, variant)?;
    let run = experiment.run_unobserved(seed, &AtomicBool::new(false));
    Ok(from_run(scenario, variant, &experiment, seed, &run))
}

/// Like [`make_explicit`], for a run that has already been simulated.
pub(crate) fn from_run(
    scenario: &Scenario,
    variant: &Variant,
    experiment: &Experiment,
    seed: u64,
    run: &Run,
) -> Scenario {
    let mut explicit = scenario.clone();
    explicit.clients = scenario.clients_for(variant);
    explicit.operator = scenario.operator_for(variant).to_vec();
    explicit.variants = vec![Variant { seed, node_choices: Vec::new(), operator: None, ..variant.clone() }];
    explicit.known_failures.clear();
    explicit.fault_plan = FaultPlan::default();
    let faults = run.settled_faults.clone().unwrap_or_else(|| experiment.environment(seed).faults);
    explicit.faults = effective_faults(faults, scenario);
    let first_nodes = first_nodes(&experiment.world, run);
    for (index, client) in explicit.clients.iter_mut().enumerate() {
        if let Workload::Generated(_) = client.workload {
            let records = run.history.records.iter().zip(&first_nodes);
            let records = records.filter(|(record, _)| record.client.index() == index);
            let script = records.map(|(record, &node)| ScriptedOperation {
                at: call_time(record.call.0, scenario.duration),
                key: record.key,
                operation: to_request(&record.operation),
                node,
            });
            client.workload = Workload::Script(script.collect());
        }
    }
    edit::without_idle_clients(&explicit)
}

/// Returns the time at which a script calls an operation. A client that recovers just as the workload ends calls one more, whereas
/// a scripted operation must be due before the end.
fn call_time(nanos: i64, duration: VirtualDuration) -> VirtualTime {
    let time = u64::try_from(nanos).unwrap_or(0);
    VirtualTime(if time < duration.0 {
        time
    } else {
        duration.0.saturating_sub(VirtualDuration::micros(1).0)
    })
}

/// Returns the node to which each operation of a run was first sent, if a scripted client would choose another. That is so for
/// the streams of a client that take the nodes in turn together.
fn first_nodes(environment: &Environment, run: &Run) -> Vec<Option<NodeId>> {
    let mut first_nodes = vec![None; run.history.records.len()];
    if !environment.settings.benchmark {
        return first_nodes;
    }
    for streams in ClientPlan::group_by_process(&environment.clients) {
        let client = &environment.clients[streams[0].index()];
        let (NodeChoice::RoundRobin(nodes), Some(_)) = (&client.choice, client.workload.rate()) else {
            continue;
        };
        let operations = run.history.records.iter().zip(&mut first_nodes);
        let own = operations.filter(|(record, _)| streams.contains(&record.client));
        for ((_, first_node), &node) in own.zip(nodes.iter().cycle()) {
            *first_node = Some(node);
        }
    }
    first_nodes
}

/// Returns the request that repeats a recorded operation. A transaction becomes a plan with the same steps,
/// so its reads are executed again.
fn to_request(operation: &Operation) -> Operation {
    match operation {
        Operation::Transaction(steps) => {
            Operation::Interactive(Interactive::Plan(steps.iter().cloned().map(Clause::Take).collect()))
        }
        other => other.clone(),
    }
}

/// Returns the faults that took effect, in time order. A fault that consists of several single-node parts is
/// split into one fault per node, and overlapping crashes are merged.
pub(crate) fn effective_faults(faults: Vec<ScheduledFault>, scenario: &Scenario) -> Vec<ScheduledFault> {
    let end = VirtualTime(scenario.duration.0);
    let mut effective = Vec::new();
    for ScheduledFault { at, until, mut fault, label } in faults {
        // Skip faults that never took effect, such as one that targets the leader when there is none, or one on the
        // link between a node and the leader when they are the same.
        if at >= end
            || matches!(fault, Fault::AtLeader(_) | Fault::AtRandom { .. })
            || fault
                .parts()
                .iter()
                .all(|part| part.links().is_some_and(|[from, to]| from.len() == 1 && from == to))
        {
            continue;
        }
        let until = until.filter(|until| *until <= end);
        if let Fault::Partition { groups } = &mut fault {
            for group in groups {
                anachron_sorted::ascending(group);
            }
        }
        // Split the fault by node: each node may have its own parameters, but a fault in a scenario file has
        // only one set.
        let is_separable = |part: &Fault| !matches!(part, Fault::Kill { .. }) && part.endpoints().len() == 1;
        if fault.parts().iter().count() > 1 && fault.parts().iter().all(is_separable) {
            let parts = fault.parts().iter().map(Fault::clone);
            effective.extend(parts.map(|fault| ScheduledFault {
                at,
                until,
                label: default_label(&fault, scenario),
                fault,
            }));
        } else {
            effective.push(ScheduledFault { at, until, fault, label });
        }
    }
    anachron_sorted::by_key(&mut effective, |fault| fault.at);
    merge_overlapping_crashes(effective)
}

/// Merges overlapping crashes of the same node, which a scenario file does not allow. They arise when a fault
/// that targets the leader picks a node that another fault also crashes. A crash that wipes the disk is never
/// merged into an earlier one.
fn merge_overlapping_crashes(faults: Vec<ScheduledFault>) -> Vec<ScheduledFault> {
    let mut merged: Vec<ScheduledFault> = Vec::new();
    for later in faults {
        let Fault::Crash { node, wipe: false, .. } = later.fault else {
            merged.push(later);
            continue;
        };
        let is_down = |earlier: &&mut ScheduledFault| {
            matches!(earlier.fault, Fault::Crash { node: other, .. } if other == node)
                && earlier.until.is_none_or(|until| later.at < until)
        };
        match merged.iter_mut().find(is_down) {
            Some(earlier) => {
                earlier.until = earlier.until.zip(later.until).map(|(first, second)| first.max(second));
            }
            None => merged.push(later),
        }
    }
    merged
}
