//! Invariants of Paxos ballots and Viewstamped Replication views, checked against the claims in messages.

use anachron_node::{AuditedBallot, Claim};
use anachron_vocabulary::NodeId;

use super::invariant::{Breach, Invariant};
use super::state::{ClusterState, NodeState, Observation, ObservationKind};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Ballots only rise",
        says: "An acceptor never promises or accepts a ballot lower than one that it has already promised or accepted.",
        source: "Lamport 2001, section 2.2 (P1a); van Renesse and Altinbuken 2015, section 3.1",
        applies_to: &[ObservationKind::Claim],
        check: check_ballot_monotonicity,
    },
    Invariant {
        name: "One value a ballot",
        says: "At most one value is proposed for a slot in each ballot or view.",
        source: "Lamport 2001, section 2.2",
        applies_to: &[ObservationKind::Claim],
        check: check_one_value_per_ballot,
    },
    Invariant {
        name: "What is chosen is proposed again",
        says: "Once a majority has accepted a value for a slot, every higher ballot proposes that value.",
        source: "Lamport 2001, section 2.2 (P2b)",
        applies_to: &[ObservationKind::Claim],
        check: check_chosen_value_preserved,
    },
    Invariant {
        name: "One ballot a quorum",
        says: "A value is chosen only when a majority has accepted it in the same ballot.",
        source: "Lamport 2001, section 2.2",
        applies_to: &[ObservationKind::Claim],
        check: check_single_ballot_quorum,
    },
    Invariant {
        name: "One value a place",
        says: "At most one value is chosen for each slot.",
        source: "Lamport 2001, section 2.1",
        applies_to: &[ObservationKind::Claim],
        check: check_one_value_per_slot,
    },
    Invariant {
        name: "Committed means held by enough",
        says: "A primary commits an operation only after a majority has acknowledged it, either in the \
            current view or in an earlier one.",
        source: "Liskov and Cowling 2012, section 4.1",
        applies_to: &[ObservationKind::Claim],
        check: check_commit_quorum,
    },
];

/// Returns whether `count` is more than half of `total`.
pub(super) fn is_majority(count: usize, total: usize) -> bool {
    count * 2 > total
}

fn check_ballot_monotonicity(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim } = *observation else { return None };
    let (ballot, verb) = match *claim {
        Claim::Promises { ballot } => (ballot, "promises"),
        Claim::Accepts { ballot, .. } => (ballot, "accepts a proposal in"),
        _ => return None,
    };
    let highest = cluster.node(node).highest_ballot.filter(|highest| ballot < *highest)?;
    let format_ballot = |(round, node)| format!("{round}.{}", cluster.name(node));
    Some(Breach::new(
        node,
        format!(
            "{} {verb} ballot {} after the higher ballot {}",
            cluster.name(node),
            format_ballot(ballot),
            format_ballot(highest)
        ),
    ))
}

fn check_one_value_per_ballot(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Proposes { ballot, place: slot, value, .. } } =
        *observation
    else {
        return None;
    };
    let first = *cluster.proposed.get(&(slot, ballot))?;
    (first != value).then(|| {
        Breach::new(
            node,
            format!("{} proposes two values for slot {slot} in ballot {}", cluster.name(node), ballot.0),
        )
    })
}

fn check_chosen_value_preserved(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Proposes { ballot, place: slot, value, acceptors } } =
        *observation
    else {
        return None;
    };
    let mut earlier = cluster.proposed.range((slot, (0, NodeId(0)))..(slot, ballot));
    // A proposer sends its proposal before its own acceptance is durable, so the value counts as chosen only
    // if the other acceptors form a majority.
    let is_chosen = |proposal: &(u64, AuditedBallot)| {
        let accepted = cluster.accepted.get(proposal).map_or(&[][..], Vec::as_slice);
        is_majority(accepted.iter().filter(|&&acceptor| acceptor != proposal.1.1).count(), acceptors)
    };
    let ((_, chosen_ballot), _) =
        earlier.find(|(proposal, proposed)| **proposed != value && is_chosen(proposal))?;
    Some(Breach::new(
        node,
        format!(
            "{} proposes a value for slot {slot} in ballot {} that differs from the value accepted by a majority in ballot {}",
            cluster.name(node),
            ballot.0,
            chosen_ballot.0
        ),
    ))
}

fn check_single_ballot_quorum(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let (node, slot, value, acceptors) = match *observation {
        Observation::Claim { node, claim: &Claim::Chosen { place: slot, value, acceptors } } => {
            (node, slot, value, acceptors)
        }
        // Check each acceptance as the proposer counts it. By the time the value is reported as chosen, a
        // real majority may have accepted it, which would hide the miscount.
        Observation::Claim { node, claim: &Claim::Counts { ballot, place: slot, acceptor } } => {
            let has_accepted = cluster
                .accepted
                .get(&(slot, ballot))
                .is_some_and(|accepted_by| accepted_by.contains(&acceptor));
            return (!has_accepted).then(|| {
                let [name, acceptor] = [node, acceptor].map(|node| cluster.name(node));
                Breach::new(
                    node,
                    format!(
                        "{name} counts {acceptor} towards the quorum for slot {slot} in ballot {}, but \
                    {acceptor} has not accepted that proposal",
                        ballot.0
                    ),
                )
            });
        }
        _ => return None,
    };
    // A protocol that claims only its decisions is checked only for their agreement.
    let claims_votes = !cluster.proposed.is_empty() || !cluster.accepted.is_empty();
    if !claims_votes || cluster.chosen.contains_key(&slot) {
        return None;
    }
    let lowest = (slot, (0, NodeId(0)));
    let proposals = cluster.proposed.range(lowest..).take_while(|((other_slot, _), _)| *other_slot == slot);
    let accept_count = proposals
        .filter(|(_, proposed)| **proposed == value)
        .map(|(proposal, _)| cluster.accepted.get(proposal).map_or(0, Vec::len))
        .max();
    let accept_count = accept_count.unwrap_or(0);
    (!is_majority(accept_count, acceptors)).then(|| {
        Breach::new(node, format!(
            "{} considers a value chosen for slot {slot}, but only {accept_count} of {acceptors} acceptors \
             accepted it in the same ballot",
            cluster.name(node)
        ))
    })
}

fn check_one_value_per_slot(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Chosen { place: slot, value, .. } } = *observation else {
        return None;
    };
    let first = *cluster.chosen.get(&slot)?;
    (first != value).then(|| {
        Breach::new(node, format!("{} reports a second chosen value for slot {slot}", cluster.name(node)))
    })
}

fn check_commit_quorum(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Commits { term, up_to, holders: replica_count } } =
        *observation
    else {
        return None;
    };
    if up_to <= cluster.claimed_commit {
        return None;
    }
    // Count acknowledgements within a single view, because a later view may have replaced the entry.
    let acks_in_view = |view: u64| {
        let has_acked = |(other, state): &(NodeId, &NodeState)| {
            *other == node || state.acknowledged.get(&view).is_some_and(|acked| *acked >= up_to)
        };
        cluster.nodes().filter(has_acked).count()
    };
    let views = cluster
        .nodes()
        .flat_map(|(_, state)| state.acknowledged.keys().copied().filter(|view| *view <= term));
    let ack_count = views.map(acks_in_view).max().unwrap_or(1);
    (!is_majority(ack_count, replica_count)).then(|| {
        Breach::new(node, format!(
            "{} commits up to operation {up_to} in view {term}, but only {ack_count} of {replica_count} replicas have acknowledged it",
            cluster.name(node)
        ))
    })
}
