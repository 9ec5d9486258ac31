//! Records how the nodes' roles, updates and voters change during a run, for the checks of progress and for drills.

use std::sync::atomic::AtomicBool;

use anachron_node::Voters;
use anachron_sim::{Environment, PANIC_INVARIANT, Run};
use anachron_trace::{Audit, Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::Experiment;

/// The changes of a run. Each list is in order of time.
pub(super) struct Timeline {
    pub(super) nodes: Vec<Node>,
    /// The latest leader's sets of voters, of which joint consensus has two.
    pub(super) leader_voters: Voters,
    pub(super) panic: Option<NodePanic>,
    /// The last time at which a node changed its role or its term.
    pub(super) last_role_change: VirtualTime,
    /// The time before which voters are not recorded, because reading them after every step is costly.
    voters_since: VirtualTime,
}

/// A panic in a replica.
pub(super) struct NodePanic {
    pub(super) time: VirtualTime,
    pub(super) node: NodeId,
    pub(super) message: String,
}

/// The changes of one node.
#[derive(Clone, Default)]
pub(super) struct Node {
    /// Its latest role and term.
    role: (&'static str, u64),
    /// Each change of the term in which it leads, if any.
    pub(super) leader_terms: Vec<(VirtualTime, Option<u64>)>,
    /// Each change of the number of updates that it has applied.
    pub(super) applied: Vec<(VirtualTime, u64)>,
    /// The voters in force at the node after each step.
    voters: Vec<(VirtualTime, Voters)>,
}

impl Timeline {
    /// Simulates a run, and returns it with its changes.
    pub(super) fn record(
        experiment: &Experiment,
        mut environment: Environment,
        voters_since: VirtualTime,
    ) -> (Run, Self) {
        // Those checks do not affect the run, and a timeline ignores what they report.
        environment.settings.check_obligations = false;
        let mut timeline = Self {
            nodes: vec![Node::default(); environment.nodes.into()],
            leader_voters: Vec::new(),
            panic: None,
            last_role_change: VirtualTime::ZERO,
            voters_since,
        };
        (experiment.strategy.simulate(&environment, &mut timeline, &AtomicBool::new(false)), timeline)
    }
}

impl Node {
    /// Returns the term in which the node leads at present.
    fn leader_term(&self) -> Option<u64> {
        self.leader_terms.last()?.1
    }

    /// Returns whether the node leads just before `time`.
    pub(super) fn leads(&self, time: VirtualTime) -> bool {
        matches!(value_before(&self.leader_terms, time), Some(Some(_)))
    }

    /// Returns whether exactly the `expected` voters are in force just before `time`.
    pub(super) fn has_voters(&self, time: VirtualTime, expected: &[NodeId]) -> bool {
        let Some([voters]) = value_before(&self.voters, time).map(Vec::as_slice) else { return false };
        are_same_voters(expected, voters)
    }

    /// Returns the number of updates that the node has applied up to and including `time`.
    pub(super) fn applied_by(&self, time: VirtualTime) -> u64 {
        let changes = &self.applied[..self.applied.partition_point(|&(at, _)| at <= time)];
        changes.last().map_or(0, |&(_, count)| count)
    }
}

fn value_before<T>(changes: &[(VirtualTime, T)], time: VirtualTime) -> Option<&T> {
    changes.iter().rfind(|(at, _)| *at < time).map(|(_, value)| value)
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
            EventKind::Role { node, role, term, leads, .. } => {
                let node = &mut self.nodes[node.index()];
                if std::mem::replace(&mut node.role, (role, term)) != (role, term) {
                    self.last_role_change = event.time;
                }
                let leader_term = leads.then_some(term);
                if node.leader_term() != leader_term {
                    node.leader_terms.push((event.time, leader_term));
                }
            }
            EventKind::Applied { node, changes, .. } => {
                self.nodes[node.index()].applied.push((event.time, changes));
            }
            EventKind::Broken { node, invariant: PANIC_INVARIANT, text, .. } => {
                self.panic = Some(NodePanic { time: event.time, node, message: text });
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
        if node.leader_term().is_some() {
            self.leader_voters = audit.log.voters_in_force();
        }
    }
}
