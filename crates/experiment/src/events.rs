//! Builds the faults and the operator's commands of generated scenarios.

use anachron_scenario::Scenario;
use anachron_sim::{Fault, OperatorAction, ScheduledFault, UnsyncedTail};
use anachron_vocabulary::{NodeId, OperatorCommand, VirtualTime};

/// Returns a crash that loses all unsynced data, but not the disk.
pub(crate) fn crash(node: NodeId) -> Fault {
    Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: false }
}

/// Returns the label that a fault has unless its scenario gives it another.
pub(crate) fn default_label(fault: &Fault, scenario: &Scenario) -> String {
    fault.label(&|endpoint| scenario.endpoint_name(endpoint).to_owned())
}

/// Returns a scheduled fault without a label.
pub(crate) fn scheduled(fault: Fault, at: VirtualTime, until: Option<VirtualTime>) -> ScheduledFault {
    ScheduledFault { at, until, fault, label: String::new() }
}

/// Appends a fault with its default label.
pub(crate) fn schedule(scenario: &mut Scenario, fault: Fault, at: VirtualTime, until: Option<VirtualTime>) {
    let label = default_label(&fault, scenario);
    scenario.faults.push(ScheduledFault { at, until, fault, label });
}

/// Makes the operator promote a node.
pub(crate) fn promote(scenario: &mut Scenario, node: NodeId, at: VirtualTime) {
    scenario.operator.push(OperatorAction { at, node, command: OperatorCommand::Promote });
}

/// Makes the operator send a command to every node, because any of them may be the leader.
pub(crate) fn broadcast(scenario: &mut Scenario, command: &OperatorCommand, at: VirtualTime) {
    scenario.operator.extend(scenario.node_ids().map(|node| OperatorAction {
        at,
        node,
        command: command.clone(),
    }));
}
