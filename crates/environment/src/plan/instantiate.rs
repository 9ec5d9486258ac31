//! Gives one occurrence of a recurring fault its targets.

use anachron_vocabulary::{Endpoint, NodeId};

use super::{RecurringFault, Scope, Topology};
use crate::sampling::SampledTargets;
use crate::targets::TargetsMut;
use crate::{Fault, FaultKind};

/// Something that has at most one fault of an entry at a time.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Cluster,
    Node(NodeId),
    Link(NodeId, NodeId),
    /// An index into [`Topology::regions`].
    Region(u32),
}

impl Unit {
    /// Returns a number that distinguishes the unit from others of its type, if there can be others.
    pub(super) fn number(self) -> Option<u32> {
        match self {
            Self::Cluster => None,
            Self::Node(node) => Some(node.0.into()),
            Self::Link(first, second) => Some(u32::from(first.0) << 16 | u32::from(second.0)),
            Self::Region(index) => Some(index),
        }
    }
}

impl RecurringFault {
    fn may_target(&self, node: NodeId) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node))
    }

    /// Returns the units that fail independently of each other.
    pub(super) fn units(&self, topology: &Topology<'_>) -> Vec<Unit> {
        let nodes = (0..topology.nodes).map(NodeId);
        match self.scope {
            Scope::Any | Scope::Leader | Scope::Clients => vec![Unit::Cluster],
            Scope::PerNode => nodes.filter(|&node| self.may_target(node)).map(Unit::Node).collect(),
            Scope::PerLink => nodes
                .flat_map(|second| (0..second.0).map(move |first| (NodeId(first), second)))
                .filter(|&(first, second)| self.may_target(first) || self.may_target(second))
                .map(|(first, second)| Unit::Link(first, second))
                .collect(),
            Scope::PerRegion => (0..)
                .zip(&topology.regions)
                .filter(|(_, members)| nodes_among(members).any(|node| self.may_target(node)))
                .map(|(index, _)| Unit::Region(index))
                .collect(),
        }
    }

    /// Builds a fault on a unit. It has no parts if there is nothing to target.
    pub(super) fn instantiate(&self, unit: Unit, targets: &SampledTargets, topology: &Topology<'_>) -> Fault {
        let on_node = |node| self.kind.instantiate(&targets.with_first(node));
        match unit {
            Unit::Node(node) => on_node(node),
            Unit::Link(first, second) => {
                let fault = self.kind.instantiate(targets);
                Fault::together([with_link(fault.clone(), first, second), with_link(fault, second, first)])
            }
            Unit::Region(index) => {
                let members = topology.regions[index as usize];
                match self.kind {
                    FaultKind::Isolate => Fault::Isolate { alone: members.to_vec() },
                    _ => Fault::together(nodes_among(members).map(on_node)),
                }
            }
            Unit::Cluster => match self.scope {
                Scope::Leader => Fault::AtLeader(targets.sorted_nodes().into_iter().map(on_node).collect()),
                Scope::Clients => self.kind.instantiate_on_clients(targets),
                _ => targets.find(|node| self.may_target(node)).map_or(Fault::Together(Vec::new()), on_node),
            },
        }
    }
}

/// Moves a fault to one directed link.
fn with_link(mut fault: Fault, sender: NodeId, receiver: NodeId) -> Fault {
    if let TargetsMut::Links([from, to]) = fault.targets_mut() {
        *from = vec![Endpoint::Node(sender)];
        *to = vec![Endpoint::Node(receiver)];
    }
    fault
}

fn nodes_among(members: &[Endpoint]) -> impl Iterator<Item = NodeId> {
    members.iter().filter_map(|member| if let Endpoint::Node(node) = member { Some(*node) } else { None })
}
