//! Finds the nodes that an operator removes from a cluster, from which no check may expect anything.

use anachron_scenario::Scenario;
use anachron_sim::OperatorAction;
use anachron_vocabulary::{NodeId, OperatorCommand};

pub(crate) fn removes(action: &OperatorAction, node: NodeId) -> bool {
    match &action.command {
        OperatorCommand::RemoveNode { node: other } => *other == node,
        OperatorCommand::SetVoters { voters } => !voters.contains(&node),
        _ => false,
    }
}

/// Returns the nodes that an operator action removes from the cluster.
pub(crate) fn removed_nodes(scenario: &Scenario) -> Vec<NodeId> {
    scenario.node_ids().filter(|&node| scenario.operator.iter().any(|action| removes(action, node))).collect()
}
