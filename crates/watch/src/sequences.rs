//! Invariants of what nodes apply and how they name it: one sequence of changes, and nothing taken back.

use anachron_node::Claim;

use super::invariant::Invariant;
use super::known::{Known, Seen, Topic};

/// The invariant that only strategies with a commit point of their own promise: some others show what they have applied, and
/// forget what they knew and not what they have.
pub(super) const COMMITTED_STAYS: &str = "What is committed stays committed";

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "State Machine Safety",
        says: "All nodes apply the same updates in the same order.",
        source: "Ongaro and Ousterhout 2014, Figure 3; Défago, Schiper and Urbán 2004 (uniform total order); van Renesse and \
                 Schneider 2004, section 2.2",
        about: &[Topic::Applied],
        breach: different_changes,
    },
    Invariant {
        name: "One write a name",
        says: "A timestamp, dot or sequence number identifies exactly one write, even across restarts of \
            the node that assigned it.",
        source: "Lamport 1978 (timestamps are unique); Preguiça et al. 2010 (dots are unique)",
        about: &[Topic::Said],
        breach: shared_name,
    },
    Invariant {
        name: COMMITTED_STAYS,
        says: "A node's commit index never decreases while the node is running.",
        source: "Ongaro and Ousterhout 2014, Figure 2 (commitIndex)",
        about: &[Topic::WentBack],
        breach: commit_went_back,
    },
];

fn different_changes(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Applied { node, changes, digest } = *seen else { return None };
    let (first_digest, first) = *known.applied.get(&changes)?;
    (first_digest != digest).then(|| {
        let [first, node] = [first, node].map(|node| known.name(node));
        format!("{first} and {node} have applied different sequences of {changes} updates")
    })
}

fn shared_name(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Names { name, what } } = *seen else { return None };
    let (_, first) = *known.named.get(&name).filter(|(first, _)| *first != what)?;
    let [first_name, node_name] = [first, node].map(|node| known.name(node));
    Some(if first == node {
        format!("{node_name} reports two different writes with the same version")
    } else {
        format!("{first_name} and {node_name} report different writes with the same version")
    })
}

fn commit_went_back(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::WentBack { node, before, commit } = *seen else { return None };
    Some(format!("{}'s commit index decreases from {before} to {commit}", known.name(node)))
}
