//! Mutual exclusion invariants for leases and fencing tokens.

use anachron_node::Claim;

use super::invariant::{Breach, Invariant};
use super::state::{ClusterState, Observation, ObservationKind};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Leases don't overlap",
        says: "While a leader holds a read lease, no other node is the leader of a later term.",
        source: "Ongaro 2014, section 6.4.1; Gray and Cheriton 1989",
        applies_to: &[ObservationKind::HoldsLease],
        check: check_lease_exclusivity,
    },
    Invariant {
        name: "One holder a token",
        says: "Each fencing token of a lock is issued to at most one worker.",
        source: "Kleppmann 2016, \"How to do distributed locking\"",
        applies_to: &[ObservationKind::Claim],
        check: check_token_uniqueness,
    },
    Invariant {
        name: "Fences only rise",
        says: "Once a resource has accepted a fencing token, it never accepts a lower one.",
        source: "Kleppmann 2016, \"How to do distributed locking\"",
        applies_to: &[ObservationKind::Claim],
        check: check_token_monotonicity,
    },
];

fn check_lease_exclusivity(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::HoldsLease { node, term } = *observation else { return None };
    let (later, leader) = cluster.latest_leader.filter(|(later, leader)| *later > term && *leader != node)?;
    let subject = node;
    let [node, leader] = [node, leader].map(|node| cluster.name(node));
    Some(Breach::new(
        subject,
        format!("{node} holds a lease in term {term} while {leader} is the leader of term {later}"),
    ))
}

fn check_token_uniqueness(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Locks { lock, token, client } } = *observation else {
        return None;
    };
    let (holder, _) = *cluster.token_holders.get(&(lock, token)).filter(|first| **first != (node, client))?;
    let subject = holder;
    let [holder, node] = [holder, node].map(|node| cluster.name(node));
    Some(if holder == node {
        Breach::new(subject, format!("{node} uses fencing token {token} for two different clients"))
    } else {
        Breach::new(subject, format!("{holder} and {node} both hold fencing token {token}"))
    })
}

fn check_token_monotonicity(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Admits { key, token } } = *observation else { return None };
    let highest = *cluster.highest_tokens.get(&key).filter(|highest| token < **highest)?;
    Some(Breach::new(
        node,
        format!("{} accepts fencing token {token} after the higher token {highest}", cluster.name(node)),
    ))
}
