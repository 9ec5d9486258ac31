//! Translates an operator's commands into configuration changes.

use anachron::strategy::OperatorCommand;
use raft::prelude::{ConfChangeSingle, ConfChangeType, ConfChangeV2, ConfState};

use crate::raft_id;

/// Returns the change that implements a command, or `None` if there is nothing to do. `RemoveNode` is ignored unless there
/// are more than two voters.
///
/// `raft` uses joint consensus for a change of more than one node.
pub fn conf_change(command: &OperatorCommand, current: &ConfState) -> Option<ConfChangeV2> {
    let is_voter = |id: &u64| current.voters.contains(id);
    let changes: Vec<(ConfChangeType, u64)> = match command {
        OperatorCommand::AddVoter { node } if !is_voter(&raft_id(*node)) => {
            vec![(ConfChangeType::AddNode, raft_id(*node))]
        }
        OperatorCommand::AddLearner { node } if !is_voter(&raft_id(*node)) => {
            vec![(ConfChangeType::AddLearnerNode, raft_id(*node))]
        }
        OperatorCommand::RemoveNode { node } if current.voters.len() > 2 => {
            vec![(ConfChangeType::RemoveNode, raft_id(*node))]
        }
        OperatorCommand::SetVoters { voters } => {
            let voters: Vec<u64> = voters.iter().copied().map(raft_id).collect();
            let added = voters.iter().filter(|id| !is_voter(id)).map(|&id| (ConfChangeType::AddNode, id));
            let removed = current.voters.iter().filter(|id| !voters.contains(id));
            added.chain(removed.map(|&id| (ConfChangeType::RemoveNode, id))).collect()
        }
        _ => Vec::new(),
    };
    let to_change =
        |&(change_type, node_id): &_| ConfChangeSingle { change_type, node_id, ..Default::default() };
    let changes: Vec<ConfChangeSingle> = changes.iter().map(to_change).collect();
    (!changes.is_empty()).then(|| ConfChangeV2 { changes: changes.into(), ..Default::default() })
}

/// Sorts the members, which `raft` lists in nondeterministic hash set order.
pub fn sorted(mut members: ConfState) -> ConfState {
    let ConfState { voters, learners, voters_outgoing, learners_next, .. } = &mut members;
    for ids in [voters, learners, voters_outgoing, learners_next] {
        ids.sort_unstable();
    }
    members
}
