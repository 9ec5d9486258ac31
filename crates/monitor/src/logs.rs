//! Invariants of replicated logs: log matching, match indices, commits and membership changes.

use std::collections::BTreeSet;

use anachron_vocabulary::NodeId;

use super::ballots::is_majority;
use super::invariant::{Breach, Invariant};
use super::state::{ClusterState, Observation, ObservationKind};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Log Matching",
        says: "If two logs contain an entry with the same index and term, they are identical up to that index.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
        applies_to: &[ObservationKind::Appended],
        check: check_log_matching,
    },
    Invariant {
        name: "Match index is held",
        says: "A leader's matchIndex for a follower covers only entries that the follower has stored durably.",
        source: "Ongaro and Ousterhout 2014, Figure 2 (matchIndex)",
        applies_to: &[ObservationKind::Matched, ObservationKind::Truncated],
        check: check_match_index,
    },
    Invariant {
        name: "Committed means on enough disks",
        says: "An entry is committed only after a majority of the voters has stored it durably. Joint \
            consensus requires a majority of both configurations.",
        source: "Ongaro and Ousterhout 2014, sections 5.3 and 6",
        applies_to: &[ObservationKind::Committed],
        check: check_commit_durability,
    },
    Invariant {
        name: "One configuration change at a time",
        says: "A leader starts a membership change only after the previous change and an entry from its own \
            term are committed.",
        source: "Ongaro 2014, section 4.1; Ongaro 2015, \"bug in single-server membership changes\"",
        applies_to: &[ObservationKind::Appended],
        check: check_one_change_at_a_time,
    },
    Invariant {
        name: "The latest configuration counts",
        says: "A node uses the latest configuration in its log, whether or not it is committed, and reverts \
            to the previous one if that entry is truncated.",
        source: "Ongaro and Ousterhout 2014, section 6",
        applies_to: &[ObservationKind::Reconfigured],
        check: check_latest_configuration,
    },
    Invariant {
        name: "Snapshot Validity",
        says: "A snapshot covers only committed entries, and has the term and the configuration that the \
            committed log has at its last index.",
        source: "Ongaro and Ousterhout 2014, section 7",
        applies_to: &[ObservationKind::Snapshot],
        check: check_snapshot,
    },
];

fn check_snapshot(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Snapshot { node, index, term, voters } = *observation else { return None };
    let describe = |detail: &str| {
        Breach::new(node, format!("{}'s snapshot at index {index} {detail}", cluster.name(node)))
    };
    // The node may have committed entries in this step. Commit durability checks those.
    let committed = cluster.last_committed.map_or(0, |last| last.index).max(cluster.node(node).commit_index);
    if index > committed {
        return Some(describe(&format!("covers uncommitted entries (commit index: {committed})")));
    }
    let committed_term = cluster.committed_term(index)?;
    if term != committed_term {
        return Some(describe(&format!(
            "has term {term}, but the committed entry has term {committed_term}"
        )));
    }
    let sorted = |voters: &anachron_node::Voters| {
        voters.iter().map(|set| set.iter().copied().collect()).collect::<BTreeSet<BTreeSet<NodeId>>>()
    };
    for &change in cluster.configuration_indices.iter().rev().filter(|&&change| change <= index) {
        if let Some(expected) = &cluster.entries.get(&(change, cluster.committed_term(change)?))?.0.voters {
            return (sorted(expected) != sorted(voters?))
                .then(|| describe(&format!("differs from the configuration committed at index {change}")));
        }
    }
    None
}

fn check_log_matching(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Appended { node, index, entry } = *observation else { return None };
    let (first, holder, since) = cluster.entries.get(&(index, entry.term))?;
    let entries_differ = first.digest != entry.digest;
    if !entries_differ && first.previous_term == entry.previous_term {
        return None;
    }
    let is_same_node = *holder == node;
    let subject = *holder;
    let [holder, node] = [*holder, node].map(|node| cluster.name(node));
    Some(if is_same_node {
        let difference = if entries_differ { "another entry there" } else { "different entries before it" };
        Breach::new(
            subject,
            format!(
                "{node} stored an entry at index {index} in term {} at {since}, and now has {difference}",
                entry.term
            ),
        )
    } else if entries_differ {
        Breach::new(
            subject,
            format!("{holder} and {node} have different entries at index {index} in term {}", entry.term),
        )
    } else {
        Breach::new(
            subject,
            format!(
                "{holder} and {node} have the same entry at index {index} (term {}), but their logs differ before it",
                entry.term
            ),
        )
    })
}

fn check_match_index(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let describe = |leader: NodeId, follower: NodeId, index: u64, detail: &str| {
        let subject = leader;
        let [leader, follower] = [leader, follower].map(|node| cluster.name(node));
        Some(Breach::new(
            subject,
            format!("{leader}'s matchIndex for {follower} is {index}, but {follower}{detail}"),
        ))
    };
    match *observation {
        // A follower that has moved to a later term need not keep the old leader's entries.
        Observation::Matched { leader, follower, index } => {
            let (leader_state, follower_state) = (cluster.node(leader), cluster.node(follower));
            // The leader's term at `index` is unknown if the entry is in its snapshot, which is accepted, or
            // beyond the end of its log, which is a violation.
            let is_stored = match leader_state.log.term(index) {
                Some(term) => follower_state.log.is_durable(index, term),
                None => index <= leader_state.log.last_index(),
            };
            if follower_state.term > leader_state.term || is_stored {
                return None;
            }
            let last = follower_state.log.durable.min(follower_state.log.last_index());
            let detail = if last < index {
                format!("'s durable log ends at index {last}")
            } else {
                " has a different entry at that index".to_owned()
            };
            describe(leader, follower, index, &detail)
        }
        Observation::Truncated { node, last_kept } => {
            let term = cluster.node(node).term;
            let follower_log = &cluster.node(node).log;
            let lost_match = |leader: &super::state::NodeState| {
                let matched = leader.match_index.get(node.index()).copied().unwrap_or(0);
                let is_missing =
                    leader.log.term(matched).is_some_and(|term| !follower_log.contains(matched, term));
                (leader.is_leader && leader.term == term && matched > last_kept && is_missing)
                    .then_some(matched)
            };
            let (leader, matched) =
                cluster.nodes().find_map(|(leader, state)| Some((leader, lost_match(state)?)))?;
            describe(leader, node, matched, &format!(" truncates its log after index {last_kept}"))
        }
        _ => None,
    }
}

fn check_commit_durability(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Committed { node, index } = *observation else { return None };
    if cluster.last_committed.is_some_and(|last| last.index >= index) {
        return None;
    }
    let log = &cluster.node(node).log;
    let term = log.term(index)?;
    let is_durable_on = |voter: &NodeId| cluster.node(*voter).log.is_durable(index, term);
    let lacks_majority = |voters: &&Vec<NodeId>| {
        !is_majority(voters.iter().filter(|voter| is_durable_on(voter)).count(), voters.len())
    };
    let find_failing_set = |voters: &'_ anachron_node::Voters| voters.iter().find(lacks_majority).cloned();
    // The commit is a violation only if it lacks a majority in every configuration that may have made it.
    let mut failing_sets = log.commit_configurations(index).map(find_failing_set);
    let voters = failing_sets.next()??;
    if failing_sets.any(|failing| failing.is_none()) {
        return None;
    }
    let holders: Vec<NodeId> = voters.iter().copied().filter(|voter| is_durable_on(voter)).collect();
    let durable_on = if holders.is_empty() { "none".to_owned() } else { cluster.format_names(&holders) };
    Some(Breach::new(
        node,
        format!(
            "{} commits index {index} before a majority has stored it (durable on: {durable_on}; voters: {})",
            cluster.name(node),
            cluster.format_names(&voters)
        ),
    ))
}

fn check_one_change_at_a_time(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Appended { node, index, entry } = *observation else { return None };
    let leader = cluster.node(node);
    if entry.voters.is_none() || !leader.is_leader || entry.term != leader.term {
        return None;
    }
    let previous = leader.log.previous_configuration_index(index);
    let name = cluster.name(node);
    if previous > leader.commit_index {
        return Some(Breach::new(
            node,
            format!(
                "{name} appends a membership change at index {index} before the change at index {previous} is committed"
            ),
        ));
    }
    // The commit index may refer to an entry that was appended in this step and is not in the shadow log yet.
    // Such an entry is at `index` or later, so it belongs to the current term.
    let is_commit_from_earlier_term =
        leader.log.term(leader.commit_index).is_some_and(|term| term != leader.term);
    is_commit_from_earlier_term.then(|| {
        Breach::new(
            node,
            format!(
                "{name} starts a membership change before it has committed an entry in term {}",
                leader.term
            ),
        )
    })
}

fn check_latest_configuration(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Reconfigured { node, in_use } = *observation else { return None };
    let latest = cluster.node(node).log.voters();
    let describe = |voters: &[Vec<NodeId>]| {
        voters.iter().map(|set| cluster.format_names(set)).collect::<Vec<_>>().join(" joint with ")
    };
    (latest != in_use).then(|| {
        Breach::new(
            node,
            format!(
                "{} uses the configuration {}, but the latest configuration in its log is {}",
                cluster.name(node),
                describe(in_use),
                describe(latest)
            ),
        )
    })
}
