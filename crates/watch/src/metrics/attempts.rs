//! Logs each request of a client, with the side of a partition that its node was on.

use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Side;
use super::reachability::Reachability;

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
    /// For each node, its side and a position in `attempts` before which the `side_until` of its attempts is final.
    sides: Vec<(Option<Side>, usize)>,
}

impl AttemptLog {
    pub(super) fn new(nodes: usize, reachability: &Reachability) -> Self {
        let sides = (0..nodes).map(|node| (reachability.side(node), 0)).collect();
        Self { attempts: Vec::new(), first_attempts: Vec::new(), sides }
    }

    /// Logs a request, and returns the side that it was sent to.
    pub(super) fn add(&mut self, sent: VirtualTime, operation: OperationId, node: NodeId) -> Option<Side> {
        if operation.index() >= self.first_attempts.len() {
            self.first_attempts.resize(operation.index() + 1, self.attempts.len());
        }

        let side = self.sides.get(node.index()).and_then(|(side, _)| *side);
        self.attempts.push(Attempt { operation, node, sent, side, side_until: None });
        side
    }

    /// Handles a change of the links that are down.
    pub(super) fn update_sides(&mut self, now: VirtualTime, reachability: &Reachability) {
        for (node, (side, earlier_attempts)) in self.sides.iter_mut().enumerate() {
            if *side == reachability.side(node) {
                continue;
            }

            *side = reachability.side(node);

            // One fault may end as the next begins, so a change can be undone within the same instant.
            let start = std::mem::replace(earlier_attempts, self.attempts.len());
            for (position, attempt) in self.attempts.iter_mut().enumerate().skip(start) {
                if attempt.node.index() == node && attempt.side_until.is_none_or(|until| until == now) {
                    attempt.side_until = (attempt.side != *side).then_some(now);
                    *earlier_attempts = position.min(*earlier_attempts);
                }
            }
        }
    }

    /// Returns whether a request for an operation was sent to a node.
    pub(super) fn has_asked(&self, operation: OperationId, node: NodeId) -> bool {
        let Some(&first) = self.first_attempts.get(operation.index()) else { return false };
        self.attempts[first..].iter().any(|attempt| attempt.operation == operation && attempt.node == node)
    }
}
