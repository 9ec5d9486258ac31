//! The preference list, which assigns keys to nodes (Dynamo §4.2, §4.3).
//!
//! Nodes form a ring in ID order. A key's *preferred replicas* are the `n` nodes starting at its position,
//! and the nodes after them are its *fallback replicas*. The position is the key's number modulo the cluster
//! size. Keys are not hashed, so the placement is easy to predict.

use anachron_vocabulary::{Key, NodeId};

/// Returns the first preferred replica of a key, in a cluster of `nodes` nodes.
pub fn first_replica(key: Key, nodes: usize) -> NodeId {
    Ring::new(nodes, None).preference_list(key).next().expect("a cluster has a node")
}

/// The ring of nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Ring {
    nodes: u32,
    replicas: u32,
}

impl Ring {
    /// Creates a ring with `replicas` copies of each key, or a copy on every node if `None`.
    pub(super) fn new(nodes: usize, replicas: Option<u16>) -> Self {
        let nodes = u32::try_from(nodes).expect("node ids have 16 bits");
        let replicas = replicas.map_or(nodes, u32::from);
        assert!((1..=nodes).contains(&replicas), "cannot place {replicas} replicas on {nodes} nodes");
        Self { nodes, replicas }
    }

    /// Returns all nodes in ring order, starting at the key's position.
    fn preference_list(self, key: Key) -> impl Iterator<Item = NodeId> {
        let start = key.0 % self.nodes;
        (0..self.nodes).map(move |step| NodeId::from_index(((start + step) % self.nodes) as usize))
    }

    /// Returns whether `node` is a preferred replica of `key`.
    pub(super) fn is_preferred(self, node: NodeId, key: Key) -> bool {
        let start = key.0 % self.nodes;
        (u32::from(node.0) + self.nodes - start) % self.nodes < self.replicas
    }

    pub(super) fn preferred_replicas(self, key: Key) -> impl Iterator<Item = NodeId> {
        self.preference_list(key).take(self.replicas as usize)
    }

    /// Returns the key's fallback replicas in order of preference.
    pub(super) fn fallback_replicas(self, key: Key) -> impl Iterator<Item = NodeId> {
        self.preference_list(key).skip(self.replicas as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_placed_on_n_consecutive_nodes() {
        let ring = Ring::new(5, Some(3));
        let ids = |nodes: Vec<NodeId>| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
        assert_eq!(ids(ring.preferred_replicas(Key(0)).collect()), [0, 1, 2]);
        assert_eq!(ids(ring.fallback_replicas(Key(0)).collect()), [3, 4]);
        assert_eq!(ids(ring.preferred_replicas(Key(9)).collect()), [4, 0, 1]);
        assert_eq!(ids(ring.fallback_replicas(Key(9)).collect()), [2, 3]);
        for key in (0..12).map(Key) {
            for node in (0..5).map(NodeId) {
                assert_eq!(
                    ring.is_preferred(node, key),
                    ring.preferred_replicas(key).any(|replica| replica == node)
                );
            }
        }
        assert_eq!(Ring::new(3, None).fallback_replicas(Key(7)).count(), 0);
    }
}
