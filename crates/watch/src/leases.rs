//! Invariants of leases and locks: one holder at a time.

use anachron_node::Claim;

use super::invariant::Invariant;
use super::known::{Known, Seen, Topic};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Leases don't overlap",
        says: "While a leader holds a read lease, no other node is the leader of a later term.",
        source: "Ongaro 2014, section 6.4.1; Gray and Cheriton 1989",
        about: &[Topic::ReadsAlone],
        breach: overlapping_leases,
    },
    Invariant {
        name: "One holder a token",
        says: "Each fencing token of a lock is issued to at most one worker.",
        source: "Kleppmann 2016, \"How to do distributed locking\"",
        about: &[Topic::Said],
        breach: shared_token,
    },
    Invariant {
        name: "Fences only rise",
        says: "Once a resource has accepted a fencing token, it never accepts a lower one.",
        source: "Kleppmann 2016, \"How to do distributed locking\"",
        about: &[Topic::Said],
        breach: falling_fence,
    },
];

fn overlapping_leases(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::ReadsAlone { node, term } = *seen else { return None };
    let (later, leader) = known.latest.filter(|(later, leader)| *later > term && *leader != node)?;
    let [node, leader] = [node, leader].map(|node| known.name(node));
    Some(format!("{node} holds a lease in term {term} while {leader} is the leader of term {later}"))
}

fn shared_token(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Locks { lock, token, client } } = *seen else { return None };
    let (holder, _) = *known.tokens.get(&(lock, token)).filter(|first| **first != (node, client))?;
    let [holder, node] = [holder, node].map(|node| known.name(node));
    Some(if holder == node {
        format!("{node} uses fencing token {token} for two different clients")
    } else {
        format!("{holder} and {node} both hold fencing token {token}")
    })
}

fn falling_fence(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Admits { key, token } } = *seen else { return None };
    let highest = *known.fences.get(&key).filter(|highest| token < **highest)?;
    Some(format!("{} accepts fencing token {token} after the higher token {highest}", known.name(node)))
}
