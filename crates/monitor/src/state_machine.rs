//! State machine invariants: a single order of updates, unique versions and a monotonic commit index.

use anachron_node::Claim;

use super::invariant::{Breach, Invariant};
use super::promises;
use super::state::{ClusterState, Observation, ObservationKind};

/// The name of the commit index invariant, which only strategies that track a commit index guarantee. Some
/// strategies report their applied index instead, which can decrease without any data being lost.
pub(super) const COMMIT_MONOTONICITY: &str = "What is committed stays committed";

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "State Machine Safety",
        says: "All nodes apply the same updates in the same order.",
        source: "Ongaro and Ousterhout 2014, Figure 3; Défago, Schiper and Urbán 2004 (uniform total order); van Renesse and \
                 Schneider 2004, section 2.2",
        applies_to: &[ObservationKind::Applied],
        check: check_state_machine_safety,
    },
    Invariant {
        name: "One write a name",
        says: "A timestamp, dot or sequence number identifies exactly one write, even across restarts of \
            the node that assigned it.",
        source: "Lamport 1978 (timestamps are unique); Preguiça et al. 2010 (dots are unique)",
        applies_to: &[ObservationKind::Claim],
        check: check_version_uniqueness,
    },
    Invariant {
        name: COMMIT_MONOTONICITY,
        says: "A node's commit index never decreases while the node is running.",
        source: "Ongaro and Ousterhout 2014, Figure 2 (commitIndex)",
        applies_to: &[ObservationKind::CommitDecreased],
        check: check_commit_monotonicity,
    },
    promises::INVARIANTS[0],
    promises::INVARIANTS[1],
];

fn check_state_machine_safety(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Applied { node, update_count: count, digest } = *observation else { return None };
    let (first_digest, first) = *cluster.applied.get(&count)?;
    (first_digest != digest).then(|| {
        let is_same_node = first == node;
        let when =
            if count <= cluster.node(node).applied_before_crash { "before a restart" } else { "earlier" };
        let subject = first;
        let [first, node] = [first, node].map(|node| cluster.name(node));
        match count {
            1 if is_same_node => {
                Breach::new(subject, format!("{node} has applied another first update than it did {when}"))
            }
            _ if is_same_node => Breach::new(
                subject,
                format!("{node} has applied another sequence of {count} updates than it did {when}"),
            ),
            1 => Breach::new(subject, format!("{first} and {node} have applied different first updates")),
            _ => Breach::new(
                subject,
                format!("{first} and {node} have applied different sequences of {count} updates"),
            ),
        }
    })
}

fn check_version_uniqueness(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim: &Claim::Names { name: version, what: digest } } = *observation
    else {
        return None;
    };
    let (_, first) = *cluster.versions.get(&version).filter(|(first_digest, _)| *first_digest != digest)?;
    let [first_name, node_name] = [first, node].map(|node| cluster.name(node));
    Some(if first == node {
        Breach::new(
            first,
            format!("{node_name} reports two different values for the same version, slot or instance"),
        )
    } else {
        Breach::new(
            first,
            format!(
                "{first_name} and {node_name} report different values for the same version, slot or instance"
            ),
        )
    })
}

fn check_commit_monotonicity(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::CommitDecreased { node, before, commit } = *observation else { return None };
    Some(Breach::new(
        node,
        format!("{}'s commit index decreases from {before} to {commit}", cluster.name(node)),
    ))
}
