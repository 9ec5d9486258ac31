//! Checks that every node that may take over holds all committed entries, for the simulator and the model checker alike.
//!
//! ```text
//! n1 has committed index 5, and the controller would promote n2, whose log ends at index 4   → n2 is at fault
//! ```

use anachron_vocabulary::NodeId;

/// What the nodes have reported for the check of [`Replica::may_promote`](anachron_node::Replica::may_promote).
#[derive(Clone, Hash, Debug)]
pub struct Successors {
    /// The highest commit index, once a node has reported the length of its log.
    pub(super) committed: Option<u64>,
    log_lengths: Vec<Option<u64>>,
    /// For each node, the nodes that it would let take over.
    pub(super) allowed: Vec<Vec<NodeId>>,
}

impl Successors {
    /// Starts the check of a cluster.
    pub fn new(nodes: usize) -> Self {
        Self { committed: None, log_lengths: vec![None; nodes], allowed: vec![Vec::new(); nodes] }
    }

    /// Records that a node is down, and so promotes no other.
    pub fn on_crash(&mut self, node: NodeId) {
        self.allowed[node.index()].clear();
    }

    /// Records a node's state after a step. `log` is the length of its log and its commit index, if it reports a length.
    pub fn on_step(&mut self, node: NodeId, log: Option<(u64, u64)>, allowed: impl Iterator<Item = NodeId>) {
        self.log_lengths[node.index()] = log.map(|(length, _)| length);
        self.committed = self.committed.max(log.map(|(_, commit)| commit));
        if self.committed.is_some() {
            self.allowed[node.index()].clear();
            self.allowed[node.index()].extend(allowed);
        }
    }

    /// Returns a node that may take over without every committed entry, and what it lacks.
    pub fn violation(&self) -> Option<(NodeId, String)> {
        let committed = self.committed?;
        self.allowed.iter().flatten().find_map(|&successor| {
            let length = self.log_lengths[successor.index()].filter(|&length| length < committed)?;
            let text = format!(
                "may take over with a log that ends at index {length}, but index {committed} is committed"
            );
            Some((successor, text))
        })
    }
}
