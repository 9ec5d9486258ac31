//! What a repetition of a failing run finds out beyond its events.

use anachron_node::{Call, Property};
use anachron_vocabulary::{NodeId, VirtualTime};

/// The evidence for a failure, and the replicas' calls.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Investigation {
    /// What conflicts in the violation of an invariant. The first clue is the step that completes the violation.
    pub clues: Vec<Clue>,
    /// If the violation is a broken promise: the node, the step that made the promise, and the step that broke it.
    pub broken_promise: Option<(NodeId, u64, u64)>,
    /// The calls in the traced part of the run, in order.
    pub calls: Vec<TracedCall>,
    /// The time at which the replicas' values were compared.
    pub convergence_check: Option<VirtualTime>,
    /// The time at which the clients stopped, and the faults began to heal.
    pub workload_end: Option<VirtualTime>,
    /// The interval that is traced in full, or `None` if the whole run is.
    pub traced: Option<(VirtualTime, VirtualTime)>,
}

impl Investigation {
    /// Returns the calls that a node made in a simulation step.
    pub fn calls_in(&self, node: NodeId, step: u64) -> impl Iterator<Item = &Call> {
        let later = &self.calls[self.calls.partition_point(|traced| traced.step < step)..];
        let in_step = later.iter().take_while(move |traced| traced.step == step);
        in_step.filter(move |traced| traced.node == node).map(|traced| &traced.call)
    }
}

/// A call, with the step that made it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TracedCall {
    /// The number of the simulation step.
    pub step: u64,
    /// The node that took the step.
    pub node: NodeId,
    /// The call.
    pub call: Call,
}

/// One side of a conflict, as it was when the conflict arose.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Clue {
    /// What a node did in the simulation step with this number, such as making a promise.
    Step(NodeId, u64),
    /// A part of a node's state, or its absence.
    State(NodeId, Property),
    /// A node's leadership of this term.
    Leadership(NodeId, u64),
    /// The first commit of this log index.
    Commit(u64),
    /// A node's state machine after this number of updates.
    Applied(NodeId, u64),
}
