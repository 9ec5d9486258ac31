//! Logs each request of a client, with the side of a partition that its node was on.

use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Side;
use super::reachability::Reachability;

/// The number of attempts for which a log starts with room. Growing from nothing would add 0.5% to a short run.
const INITIAL_CAPACITY: usize = 512;

/// One request for an operation. A retry or a redirect adds another.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Attempt {
    /// The operation.
    pub operation: OperationId,
    /// The node that the request was sent to.
    pub node: NodeId,
    /// The time at which it was sent.
    pub sent: VirtualTime,
    /// The side of the node at that time, if there was a partition.
    pub side: Option<Side>,
    /// The time at which the side of the node next changed, which includes the start and the end of a partition.
    pub side_until: Option<VirtualTime>,
}

#[derive(Clone, Debug)]
pub(super) struct AttemptLog {
    /// The attempts, in the order in which they were sent.
    pub(super) attempts: Vec<Attempt>,
    /// For each operation, a position in `attempts` before which it has none.
    first_attempts: Vec<usize>,
    nodes: Vec<NodeState>,
}

#[derive(Clone, Debug)]
struct NodeState {
    side: Option<Side>,
    /// The positions of the attempts at this node whose `side_until` may still change.
    open_attempts: Vec<usize>,
}

impl AttemptLog {
    pub(super) fn new(nodes: usize, reachability: &Reachability) -> Self {
        let new_node = |node| NodeState {
            side: reachability.side(node),
            open_attempts: Vec::with_capacity(INITIAL_CAPACITY / nodes),
        };
        Self {
            attempts: Vec::with_capacity(INITIAL_CAPACITY),
            first_attempts: Vec::with_capacity(INITIAL_CAPACITY),
            nodes: (0..nodes).map(new_node).collect(),
        }
    }

    /// Logs a request, and returns the side that it was sent to.
    pub(super) fn add(&mut self, sent: VirtualTime, operation: OperationId, node: NodeId) -> Option<Side> {
        if operation.index() >= self.first_attempts.len() {
            self.first_attempts.resize(operation.index() + 1, self.attempts.len());
        }

        let mut side = None;
        if let Some(node) = self.nodes.get_mut(node.index()) {
            node.open_attempts.push(self.attempts.len());
            side = node.side;
        }
        self.attempts.push(Attempt { operation, node, sent, side, side_until: None });
        side
    }

    /// Handles a change of the links that are down.
    pub(super) fn update_sides(&mut self, now: VirtualTime, reachability: &Reachability) {
        for (index, node) in self.nodes.iter_mut().enumerate() {
            let side = reachability.side(index);
            if std::mem::replace(&mut node.side, side) == side {
                continue;
            }

            // One fault may end as the next begins, so a change can be undone within the same instant.
            node.open_attempts.retain(|&position| {
                let attempt = &mut self.attempts[position];
                let is_open = attempt.side_until.is_none_or(|until| until == now);
                if is_open {
                    attempt.side_until = (attempt.side != side).then_some(now);
                }
                is_open
            });
        }
    }

    /// Returns whether a request for an operation was sent to a node.
    pub(super) fn has_asked(&self, operation: OperationId, node: NodeId) -> bool {
        let Some(&first) = self.first_attempts.get(operation.index()) else { return false };
        self.attempts[first..].iter().any(|attempt| attempt.operation == operation && attempt.node == node)
    }
}
