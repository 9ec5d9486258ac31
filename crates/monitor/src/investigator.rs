//! Collects the evidence for a failure while its run is repeated.

use anachron_node::{AuditedBallot, Call, Claim, Property};
use anachron_trace::{Audit, Clue, Event, Investigation, Observer, TraceLevel, TracedCall};
use anachron_vocabulary::{Key, NodeId, VirtualTime};

use crate::InvariantMonitor;
use crate::state::{ClusterState, Observation};

/// The number of earlier claims that are cited for a claim that violates an invariant.
const MAX_CITED_CLAIMS: usize = 4;

/// The number of characters that are kept of a call's message or record.
const MAX_SUBJECT_LENGTH: usize = 400;

/// An observer that produces an [`Investigation`].
#[derive(Default)]
pub struct Investigator {
    /// The invariant whose first violation is sought, until it has been found.
    invariant: Option<&'static str>,
    monitor: InvariantMonitor,
    since: VirtualTime,
    now: VirtualTime,
    step: u64,
    /// The claims so far, each with its sender and its step.
    claims: Vec<(Claim, NodeId, u64)>,
    result: Investigation,
}

impl Investigator {
    /// Creates an observer for the `traced` interval of a run, or for all of it. It finds the evidence for a violation of `invariant`
    /// only if it sees the run from the start.
    pub fn new(invariant: Option<&'static str>, traced: Option<(VirtualTime, VirtualTime)>) -> Self {
        let since = traced.map_or(VirtualTime::ZERO, |(since, _)| since);
        let invariant = invariant.filter(|_| since == VirtualTime::ZERO);
        Self {
            invariant,
            since,
            result: Investigation { traced, ..Investigation::default() },
            ..Self::default()
        }
    }

    /// Returns what was found.
    pub fn finish(self) -> Investigation {
        self.result
    }

    /// Passes a node's action to the monitor, and returns whether it is the violation that is sought.
    fn check(&mut self, node: NodeId, action: impl FnOnce(&mut InvariantMonitor)) -> bool {
        let Some(invariant) = self.invariant else { return false };
        action(&mut self.monitor);
        let Some((_, clues)) = self.monitor.clues.iter().find(|(name, _)| *name == invariant) else {
            return false;
        };
        self.result.clues.push(Clue::Step(node, self.step));
        self.result.clues.extend(clues);
        self.invariant = None;
        true
    }

    /// Cites the latest different claims on the same topics as a claim, each in the step that first made it.
    fn cite_claims(&mut self, claim: &Claim, sender: NodeId) {
        let topics = topics_of(claim, sender);
        let mut cited: Vec<(Claim, NodeId)> = Vec::new();
        for &(other, node, _) in self.claims.iter().rev() {
            let is_related = topics_of(&other, node).iter().any(|topic| topics.contains(topic));
            if is_related && cited.len() < MAX_CITED_CLAIMS && !cited.contains(&(other, node)) {
                cited.push((other, node));
            }
        }
        for (claim, sender) in cited {
            let first = self.claims.iter().find(|&&(other, node, _)| (other, node) == (claim, sender));
            self.result.clues.extend(first.map(|&(.., step)| Clue::Step(sender, step)));
        }
    }
}

impl Observer for Investigator {
    fn attention(&self) -> TraceLevel {
        let is_over = self.result.traced.is_some_and(|(_, until)| self.now > until);
        if is_over { TraceLevel::Nothing } else { TraceLevel::Everything }
    }

    fn since(&self) -> VirtualTime {
        self.since
    }

    fn observe(&mut self, event: Event) {
        use anachron_trace::EventKind::{Applied, Broken, Crashed, Role};
        (self.now, self.step) = (event.time, event.step);
        if let Applied { node, .. } | Broken { node, .. } | Crashed { node, .. } | Role { node, .. } =
            event.what
        {
            self.check(node, |monitor| monitor.on_event(&event));
        }
    }

    fn hear(&mut self, time: VirtualTime, sender: NodeId, claim: Claim) {
        if self.check(sender, |monitor| monitor.hear(time, sender, claim)) {
            self.cite_claims(&claim, sender);
        } else if self.invariant.is_some() {
            self.claims.push((claim, sender, self.step));
        }
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        self.check(audit.node, |monitor| monitor.audit(audit));
    }

    fn wants_calls(&self) -> bool {
        true
    }

    fn on_call(&mut self, node: NodeId, mut call: Call) {
        if let Some((length, _)) = call.subject.char_indices().nth(MAX_SUBJECT_LENGTH) {
            call.subject.truncate(length);
            call.subject.shrink_to_fit();
        }
        self.result.calls.push(TracedCall { step: self.step, node, call });
    }

    fn on_broken_promise(&mut self, node: NodeId, made: u64, broken: u64) {
        if self.result.clues.first() == Some(&Clue::Step(node, self.step)) {
            self.result.broken_promise = Some((node, made, broken));
        }
    }

    fn on_convergence_check(&mut self, time: VirtualTime) {
        self.result.convergence_check = Some(time);
    }
}

/// What a claim is about. Only claims with a common topic can contradict or support each other.
#[derive(PartialEq)]
enum Topic {
    Vote { voter: NodeId, term: u64 },
    HighestBallot(NodeId),
    Election(AuditedBallot),
    Slot(u64),
    Log,
    Version(u64),
    Fence(Key),
    Token(Key, i64),
}

fn topics_of(claim: &Claim, sender: NodeId) -> Vec<Topic> {
    match *claim {
        Claim::Stands { term } | Claim::Votes { term, .. } => vec![Topic::Vote { voter: sender, term }],
        Claim::Promises { ballot } => vec![Topic::HighestBallot(sender), Topic::Election(ballot)],
        Claim::Proposes { ballot, place, .. } => vec![Topic::Slot(place), Topic::Election(ballot)],
        Claim::Accepts { place, .. } => vec![Topic::Slot(place), Topic::HighestBallot(sender)],
        Claim::Counts { place, .. } | Claim::Chosen { place, .. } => vec![Topic::Slot(place)],
        Claim::Holds { .. } | Claim::Commits { .. } => vec![Topic::Log],
        Claim::Names { name, .. } => vec![Topic::Version(name)],
        Claim::Admits { key, .. } => vec![Topic::Fence(key)],
        Claim::Locks { lock, token, .. } => vec![Topic::Token(lock, token)],
    }
}

/// Returns the state that an observation conflicts with, given that it violates an invariant.
#[cold]
pub(super) fn clues(cluster: &ClusterState, observation: &Observation<'_>) -> Vec<Clue> {
    let entry = |node, index| Clue::State(node, Property::Entry(index));
    let mut clues = Vec::new();
    match *observation {
        Observation::Leader { node, role, term } => {
            clues.extend(cluster.leaders.get(&(role, term)).map(|&first| Clue::Leadership(first, term)));
            let log = &cluster.node(node).log;
            if let Some(missing) = cluster.last_committed.filter(|last| !log.contains(last.index, last.term))
            {
                clues.extend([Clue::Commit(missing.index), entry(node, missing.index)]);
            }
        }
        Observation::Appended { node, index, entry: new } => {
            if let Some((first, holder, _)) = cluster.entries.get(&(index, new.term)) {
                let index = if first.digest == new.digest { index - 1 } else { index };
                clues.extend([entry(node, index), entry(*holder, index)]);
            } else {
                clues.push(entry(node, cluster.node(node).log.previous_configuration_index(index)));
            }
        }
        Observation::Truncated { node, last_kept } => {
            clues.push(entry(node, last_kept + 1));
            let leaders = cluster.nodes().filter(|(_, other)| other.is_leader);
            clues.extend(leaders.map(|(leader, _)| Clue::State(leader, Property::Matched(node))));
        }
        Observation::Snapshot { node, index, .. } => clues.extend([entry(node, index), Clue::Commit(index)]),
        Observation::Reconfigured { node, .. } => clues.push(Clue::State(node, Property::Members)),
        Observation::Matched { leader, follower, index } => {
            clues.extend([entry(follower, index), entry(leader, index)]);
        }
        Observation::Committed { node, index } => {
            clues.push(entry(node, index));
            for (other, state) in cluster.nodes().filter(|&(other, _)| other != node) {
                if state.is_leader && state.term > cluster.node(node).term {
                    clues.extend([Clue::Leadership(other, state.term), entry(other, index)]);
                } else if cluster
                    .node(node)
                    .match_index
                    .get(other.index())
                    .is_some_and(|&up_to| up_to >= index)
                {
                    clues.extend([Clue::State(node, Property::Matched(other)), entry(other, index)]);
                }
            }
        }
        Observation::CommitDecreased { before, .. } => clues.push(Clue::Commit(before)),
        Observation::Applied { node, update_count, .. } => {
            let first = cluster.applied.get(&update_count).map(|&(_, first)| first);
            clues.extend(first.into_iter().chain([node]).map(|node| Clue::Applied(node, update_count)));
        }
        Observation::Term { node, .. } => clues.push(Clue::State(node, Property::Term)),
        Observation::HoldsLease { node, .. } => {
            clues.push(Clue::State(node, Property::Lease));
            clues.extend(cluster.latest_leader.map(|(term, leader)| Clue::Leadership(leader, term)));
        }
        // The monitor does not know the steps of earlier claims.
        Observation::Claim { .. } => {}
    }
    clues
}
