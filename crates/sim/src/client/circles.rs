//! Leads a client out of a circle of outdated redirects, such as one between two nodes that have left the cluster.
//!
//! A circle is normal during a failover, and ends with the election. A client therefore leaves it only if it outlasts an election,
//! or if the operation would otherwise run out of attempts before it has tried every node.

use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

/// How long a client follows a circle while it has attempts to spare.
const PATIENCE: VirtualDuration = VirtualDuration::millis(500);

/// An attempt that was rejected or timed out.
#[derive(Clone, Copy)]
pub(super) struct Failure {
    pub(super) target: Option<NodeId>,
    pub(super) at: VirtualTime,
    pub(super) attempts_left: u32,
}

/// A client's failures since it last got a result, or had tried every node.
#[derive(Default)]
pub(super) struct Failures(Vec<Failure>);

impl Failures {
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Records a failure, and returns the index of the node to try next. That is `next`, unless it continues a circle for too long.
    pub(super) fn steer(&mut self, failure: Failure, nodes: &[NodeId], next: usize) -> usize {
        self.0.push(failure);
        let failures_at =
            |index: usize| self.0.iter().filter(move |failure| failure.target == Some(nodes[index]));
        let untried: Vec<usize> =
            (0..nodes.len()).filter(|&index| failures_at(index).next().is_none()).collect();
        let Some(&way_out) = untried.first() else {
            self.clear();
            return next;
        };
        let Some(first_return) = failures_at(next).nth(1) else { return next };
        let is_urgent = u64::from(failure.attempts_left) <= untried.len() as u64;
        if is_urgent || failure.at.since(first_return.at) >= PATIENCE { way_out } else { next }
    }
}
