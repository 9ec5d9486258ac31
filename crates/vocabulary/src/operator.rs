//! Administrative commands.

use std::fmt;

use crate::NodeId;

/// An administrative command that an operator sends to a node, outside the protocol.
///
/// Traces and timelines show its `Debug` form, such as `Promote`, `Transfer leadership to n2` or
/// `Add voter n4`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum OperatorCommand {
    /// Makes the node the leader immediately (a manual failover). Whether this is safe depends on the
    /// strategy.
    Promote,
    /// Transfers leadership gracefully.
    TransferLeadership {
        /// The new leader.
        to: NodeId,
    },
    /// Adds a learner, which receives all updates but does not vote.
    AddLearner {
        /// The new learner.
        node: NodeId,
    },
    /// Makes a node a voter.
    AddVoter {
        /// The new voter.
        node: NodeId,
    },
    /// Removes a voter or learner from the cluster.
    RemoveNode {
        /// The node to remove.
        node: NodeId,
    },
    /// Replaces the set of voters, adding and removing any number of nodes in one change.
    SetVoters {
        /// The new voters.
        voters: Vec<NodeId>,
    },
}

impl OperatorCommand {
    /// Returns the nodes that the command names as arguments.
    pub fn nodes(&self) -> &[NodeId] {
        match self {
            Self::Promote => &[],
            Self::TransferLeadership { to: node }
            | Self::AddLearner { node }
            | Self::AddVoter { node }
            | Self::RemoveNode { node } => std::slice::from_ref(node),
            Self::SetVoters { voters } => voters,
        }
    }

    /// Describes the command, given the names of its [nodes](Self::nodes).
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn describe(&self, nodes: &str) -> String {
        match self {
            Self::TransferLeadership { .. } => format!("transfer leadership to {nodes}"),
            Self::AddLearner { .. } => format!("add {nodes} as a learner"),
            Self::AddVoter { .. } => format!("add {nodes} as a voter"),
            Self::RemoveNode { .. } => format!("remove {nodes}"),
            Self::SetVoters { .. } => format!("make {nodes} the voters"),
            Self::Promote => "take over as leader".to_owned(),
        }
    }
}

impl fmt::Debug for OperatorCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Promote => f.write_str("Promote"),
            Self::TransferLeadership { to } => write!(f, "Transfer leadership to {to}"),
            Self::AddLearner { node } => write!(f, "Add learner {node}"),
            Self::AddVoter { node } => write!(f, "Add voter {node}"),
            Self::RemoveNode { node } => write!(f, "Remove {node}"),
            Self::SetVoters { voters } => {
                f.write_str("Set voters")?;
                voters.iter().try_for_each(|voter| write!(f, " {voter}"))
            }
        }
    }
}
