//! Records how the nodes' roles, updates and voters change during a run, for the checks of progress and for drills.

use anachron_node::Voters;
use anachron_sim::PANIC_INVARIANT;
use anachron_trace::{Audit, Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualTime};

/// The changes of a run. Each list is in order of time.
pub(super) struct Timeline {
    pub(super) nodes: Vec<Node>,
    /// The latest leader's sets of voters, of which joint consensus has two.
    pub(super) voters: Voters,
    /// The time at which a node panicked, the node, and the message.
    pub(super) panic: Option<(VirtualTime, NodeId, String)>,
    /// The time before which voters are not recorded, because reading them after every step is costly.
    voters_since: VirtualTime,
}

#[derive(Clone, Default)]
pub(super) struct Node {
    /// Each change of the term in which it leads, if any.
    pub(super) offices: Vec<(VirtualTime, Option<u64>)>,
    /// Each change of the number of updates that it has applied.
    pub(super) applied: Vec<(VirtualTime, u64)>,
    pub(super) voters: Vec<(VirtualTime, Voters)>,
}

impl Timeline {
    pub(super) fn new(nodes: u16, voters_since: VirtualTime) -> Self {
        Self { nodes: vec![Node::default(); nodes.into()], voters: Vec::new(), panic: None, voters_since }
    }
}

impl Node {
    fn office(&self) -> Option<u64> {
        self.offices.last()?.1
    }
}

/// Returns whether two lists have the same voters, in any order.
pub(super) fn are_same_voters(expected: &[NodeId], actual: &[NodeId]) -> bool {
    expected.len() == actual.len() && expected.iter().all(|voter| actual.contains(voter))
}

impl Observer for Timeline {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn wants_faults(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        match event.what {
            EventKind::Role { node, term, leads, .. } => {
                let node = &mut self.nodes[node.index()];
                let office = leads.then_some(term);
                if node.office() != office {
                    node.offices.push((event.time, office));
                }
            }
            EventKind::Applied { node, changes, .. } => {
                self.nodes[node.index()].applied.push((event.time, changes));
            }
            EventKind::Broken { node, invariant: PANIC_INVARIANT, text } => {
                self.panic = Some((event.time, node, text));
            }
            _ => {}
        }
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        if audit.time < self.voters_since {
            return;
        }
        let node = &mut self.nodes[audit.node.index()];
        node.voters.push((audit.time, audit.log.voters_in_force()));
        if node.office().is_some() {
            self.voters = audit.log.voters_in_force();
        }
    }
}
