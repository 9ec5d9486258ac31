//! Leads a client out of a circle of outdated redirects, such as one between two nodes that have left the cluster.
//!
//! A circle is normal during a failover, and ends with the election. A client therefore leaves it only after a long time without
//! a result: either the circle has lasted that long, or the operation is about to run out of attempts before it has tried every node.

use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

/// A time that outlasts an ordinary failover.
const PATIENCE: VirtualDuration = VirtualDuration::secs(1);

/// An attempt that was rejected or timed out.
#[derive(Clone, Copy)]
pub(super) struct Failure {
    pub(super) target: Option<NodeId>,
    pub(super) at: VirtualTime,
    pub(super) attempts_left: u32,
}

/// A client's failures since it last got a result, or had tried every node.
#[derive(Default)]
pub(super) struct Failures {
    recent: Vec<Failure>,
    last_result: VirtualTime,
}

impl Failures {
    pub(super) fn on_result(&mut self, now: VirtualTime) {
        self.recent.clear();
        self.last_result = now;
    }

    /// Records a failure, and returns the index of the node to try next. That is `next`, unless it continues a circle for too long.
    pub(super) fn steer(&mut self, failure: Failure, nodes: &[NodeId], next: usize) -> usize {
        self.recent.push(failure);
        let failures_at =
            |index: usize| self.recent.iter().filter(move |failure| failure.target == Some(nodes[index]));
        let untried: Vec<usize> =
            (0..nodes.len()).filter(|&index| failures_at(index).next().is_none()).collect();
        let Some(&way_out) = untried.first() else {
            self.recent.clear();
            return next;
        };
        let Some(first_return) = failures_at(next).nth(1) else { return next };
        let is_urgent = u64::from(failure.attempts_left) <= untried.len() as u64;
        let since = if is_urgent { self.last_result } else { first_return.at };
        if failure.at.since(since) >= PATIENCE { way_out } else { next }
    }
}
