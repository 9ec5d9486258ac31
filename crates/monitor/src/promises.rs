//! Obligations that follow from a node's claims, whatever its protocol.
//!
//! They assume that no disk loses synced data, so they count only in a scenario that asks for them.

use anachron_node::Claim;

use super::invariant::{Breach, Invariant};
use super::state::{ClusterState, Observation, ObservationKind};

/// The role of a node that is asking its peers for the state that it has lost, and takes no part in the protocol.
pub(super) const RECOVERING: &str = "recovering";

pub(super) const INVARIANTS: [Invariant; 2] = [
    Invariant {
        name: "Promise Durability",
        says: "A node never restarts in a term below one in which it has voted, promised or acknowledged.",
        source: "Ongaro and Ousterhout 2014, Figure 2 (persistent state); Michael et al. 2017",
        applies_to: &[ObservationKind::Term],
        check: check_promise_durability,
    },
    Invariant {
        name: "Takeover Completeness",
        says: "The log of a leader reaches every index that was committed in an earlier term.",
        source: "Junqueira, Reed and Serafini 2011 (primary integrity); Liskov and Cowling 2012, section 8.1",
        applies_to: &[ObservationKind::Claim],
        check: check_takeover_completeness,
    },
];

/// Returns whether an invariant counts only in a scenario that asks for the obligations of its replicas.
pub fn is_promise(invariant: &str) -> bool {
    INVARIANTS.iter().any(|promise| promise.name == invariant)
}

/// Returns the term below which a claim forbids its sender to act.
pub(super) fn promised_term(claim: &Claim) -> Option<u64> {
    match *claim {
        Claim::Stands { term } | Claim::Votes { term, .. } | Claim::Holds { term, .. } => Some(term),
        Claim::Promises { ballot } | Claim::Accepts { ballot, .. } => Some(ballot.0),
        _ => None,
    }
}

fn check_promise_durability(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Term { node, term } = *observation else { return None };
    let promised = cluster.node(node).promised_before_crash;
    (term < promised).then(|| {
        Breach::new(
            node,
            format!(
                "{} is in term {term} after a restart, but had made a promise in term {promised}",
                cluster.name(node)
            ),
        )
    })
}

fn check_takeover_completeness(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Holds { term, up_to } } = *observation else { return None };
    let leader = cluster.node(node);
    if !leader.is_leader || leader.term != term {
        return None;
    }
    let mut commits = cluster.commits_by_term.iter();
    let (earlier, committed) = commits.find(|&(&earlier, &committed)| earlier < term && committed > up_to)?;
    Some(Breach::new(
        node,
        format!(
            "{} leads term {term} with a log that ends at index {up_to}, but index {committed} was committed in term {earlier}",
            cluster.name(node)
        ),
    ))
}

#[cfg(test)]
mod tests {
    use anachron_trace::{Event, EventKind, Observer};
    use anachron_vocabulary::{NodeId, VirtualTime};

    use super::*;
    use crate::InvariantMonitor;

    const NODE: NodeId = NodeId(0);

    fn observe(monitor: &mut InvariantMonitor, what: EventKind) {
        monitor.observe(Event { time: VirtualTime::ZERO, step: 0, what });
    }

    fn enter(monitor: &mut InvariantMonitor, role: &'static str, term: u64) {
        observe(monitor, EventKind::Role { node: NODE, role, term, commit: 0, leads: role == "leader" });
    }

    fn broken(monitor: InvariantMonitor) -> Vec<&'static str> {
        assert!(monitor.clone().into_violations(true).is_empty());
        monitor
            .into_violations_and_broken_promises(true)
            .iter()
            .map(|violation| violation.invariant)
            .collect()
    }

    #[test]
    fn a_node_must_restart_in_the_term_of_its_promise() {
        for (role, term, is_broken) in [("follower", 2, true), ("follower", 3, false), (RECOVERING, 0, false)]
        {
            let mut monitor = InvariantMonitor::default();
            enter(&mut monitor, "follower", 3);
            monitor.hear(VirtualTime::ZERO, NODE, Claim::Holds { term: 3, up_to: 1 });
            // It has promised nothing in this term.
            enter(&mut monitor, "follower", 4);

            observe(&mut monitor, EventKind::Crashed { node: NODE, lost_records: 1 });
            enter(&mut monitor, role, term);
            assert_eq!(broken(monitor), Vec::from_iter(is_broken.then_some("Promise Durability")));
        }
    }

    #[test]
    fn a_new_leader_must_have_what_was_committed() {
        for (role, up_to, is_broken) in [("leader", 4, true), ("leader", 5, false), ("follower", 4, false)] {
            let mut monitor = InvariantMonitor::default();
            monitor.hear(VirtualTime::ZERO, NodeId(2), Claim::Holds { term: 1, up_to: 5 });
            monitor.hear(VirtualTime::ZERO, NodeId(1), Claim::Commits { term: 1, up_to: 5, holders: 3 });

            enter(&mut monitor, role, 2);
            monitor.hear(VirtualTime::ZERO, NODE, Claim::Holds { term: 2, up_to });
            assert_eq!(broken(monitor), Vec::from_iter(is_broken.then_some("Takeover Completeness")));
        }
    }
}
