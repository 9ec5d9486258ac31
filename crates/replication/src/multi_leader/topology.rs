//! Replication topologies (DDIA chapter 5, Multi-Leader Replication Topologies, figure 5-8).

use anachron_vocabulary::NodeId;

/// The paths of updates between leaders.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Topology {
    /// Every leader sends its updates directly to every other. There is no single point of failure, but
    /// updates may overtake each other.
    #[default]
    AllToAll,
    /// A central leader forwards every update that it receives.
    Star {
        /// The central leader.
        hub: NodeId,
    },
    /// Every leader forwards to the next, and the last to the first. An update is not forwarded back to
    /// its origin.
    Circle,
}

impl Topology {
    /// Returns whether a leader immediately forwards other leaders' updates.
    pub(super) fn forwards(self) -> bool {
        self != Self::AllToAll
    }

    /// Returns whether `from` sends updates to `to`.
    fn has_link(self, from: NodeId, to: NodeId, nodes: usize) -> bool {
        from != to
            && match self {
                Self::AllToAll => true,
                Self::Star { hub } => from == hub || to == hub,
                Self::Circle => (from.index() + 1) % nodes == to.index(),
            }
    }

    /// Returns the leaders that `from` sends updates to.
    pub(super) fn targets(self, from: NodeId, nodes: usize) -> Vec<NodeId> {
        let all = (0..nodes).map(NodeId::from_index);
        all.filter(|&to| self.has_link(from, to, nodes)).collect()
    }

    /// Returns the leaders that are linked to `node` in either direction.
    pub(super) fn neighbours(self, node: NodeId, nodes: usize) -> Vec<NodeId> {
        let all = (0..nodes).map(NodeId::from_index);
        all.filter(|&other| self.has_link(node, other, nodes) || self.has_link(other, node, nodes)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_update_reaches_every_leader() {
        for nodes in 1..=6_usize {
            for topology in [Topology::AllToAll, Topology::Star { hub: NodeId(0) }, Topology::Circle] {
                for origin in (0..nodes).map(NodeId::from_index) {
                    let mut reached = BTreeSet::from([origin]);
                    let mut frontier = vec![origin];
                    while let Some(node) = frontier.pop() {
                        for to in topology.targets(node, nodes) {
                            assert!(topology.neighbours(to, nodes).contains(&node));
                            if (topology.forwards() || node == origin) && reached.insert(to) {
                                frontier.push(to);
                            }
                        }
                    }
                    assert_eq!(reached.len(), nodes, "{topology:?} from {origin}");
                }
            }
        }
    }

    #[test]
    fn star_and_circle_have_expected_links() {
        let star = Topology::Star { hub: NodeId(1) };
        assert_eq!(star.targets(NodeId(0), 3), [NodeId(1)]);
        assert_eq!(star.targets(NodeId(1), 3), [NodeId(0), NodeId(2)]);
        assert_eq!(Topology::Circle.targets(NodeId(2), 3), [NodeId(0)]);
        assert_eq!(Topology::Circle.neighbours(NodeId(2), 4), [NodeId(1), NodeId(3)]);
    }
}
