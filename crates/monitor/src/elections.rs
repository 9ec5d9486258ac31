//! Invariants of leader election.

use anachron_node::Claim;
use anachron_vocabulary::NodeId;

use super::ballots::is_majority;
use super::invariant::{Breach, Invariant};
use super::state::{ClusterState, Observation, ObservationKind};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Election Safety",
        says: "There is at most one leader per term, epoch, view or ballot.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
        applies_to: &[ObservationKind::Leader],
        check: check_election_safety,
    },
    Invariant {
        name: "One vote a term",
        says: "A node votes for at most one candidate per term, even across restarts. A candidate's vote for itself counts.",
        source: "Ongaro and Ousterhout 2014, section 5.2",
        applies_to: &[ObservationKind::Claim],
        check: check_one_vote_per_term,
    },
    Invariant {
        name: "Elected by a majority",
        says: "The leader of a term, view or ballot has votes or promises from a majority of distinct nodes.",
        source: "Ongaro and Ousterhout 2014, section 5.2; Lamport 2001, section 2.2",
        applies_to: &[ObservationKind::Leader, ObservationKind::Claim],
        check: check_election_quorum,
    },
    Invariant {
        name: "Leader Completeness",
        says: "A committed entry is present in the log of the leader of every later term.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
        applies_to: &[ObservationKind::Leader, ObservationKind::Committed],
        check: check_leader_completeness,
    },
];

fn check_election_safety(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Leader { node, role, term } = *observation else { return None };
    let first = *cluster.leaders.get(&(role, term)).filter(|first| **first != node)?;
    Some(Breach::new(
        first,
        format!("{} and {} both became {role} in term {term}", cluster.name(first), cluster.name(node)),
    ))
}

fn check_one_vote_per_term(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let Observation::Claim { node, claim } = *observation else { return None };
    let (term, candidate) = match *claim {
        Claim::Votes { term, candidate } => (term, candidate),
        Claim::Stands { term } => (term, node),
        _ => return None,
    };
    let first = *cluster.votes.get(&(node, term)).filter(|first| **first != candidate)?;
    let [voter, first, candidate] = [node, first, candidate].map(|node| cluster.name(node));
    Some(Breach::new(node, format!("{voter} votes for {candidate} in term {term} after voting for {first}")))
}

fn check_election_quorum(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    match *observation {
        // Skip strategies that do not report votes. Check only at the start of a leadership, because the
        // membership may change later.
        Observation::Leader { node, role, term }
            if !cluster.votes.is_empty() && !cluster.leaders.contains_key(&(role, term)) =>
        {
            let voted =
                |voter: &&NodeId| **voter == node || cluster.votes.get(&(**voter, term)) == Some(&node);
            let lacks_majority =
                |set: &&Vec<NodeId>| !is_majority(set.iter().filter(voted).count(), set.len());
            let set = cluster.node(node).log.voters().iter().find(lacks_majority)?;
            let supporters: Vec<NodeId> = set.iter().filter(voted).copied().collect();
            let [supporters, set] = [&supporters, set].map(|nodes| cluster.format_names(nodes));
            Some(Breach::new(
                node,
                format!(
                    "{} becomes leader of term {term} without a majority (votes: {supporters}; voters: {set})",
                    cluster.name(node)
                ),
            ))
        }
        Observation::Claim { node, claim: &Claim::Proposes { ballot, acceptors, .. } } => {
            // The initial view has no election, and so no promises.
            let promised = cluster.promised.get(&ballot)?;
            let others = promised.iter().filter(|other| **other != node).count();
            (!is_majority(others + 1, acceptors)).then(|| {
                Breach::new(
                    node,
                    format!(
                        "{} proposes in ballot {} with promises from only {} of {acceptors} acceptors",
                        cluster.name(node),
                        ballot.0,
                        others + 1
                    ),
                )
            })
        }
        _ => None,
    }
}

fn check_leader_completeness(cluster: &ClusterState, observation: &Observation<'_>) -> Option<Breach> {
    let check_has_entry =
        |node, index, term| {
            (!cluster.node(node).log.contains(index, term)).then(|| {
            Breach::new(node, format!(
                "{} is leader, but its log is missing the committed entry at index {index} (term {term})",
                cluster.name(node)
            ))
        })
        };
    match *observation {
        Observation::Leader { node, term, .. } => {
            let committed = cluster.last_committed.filter(|committed| committed.commit_term < term)?;
            check_has_entry(node, committed.index, committed.term)
        }
        Observation::Committed { node, index } => {
            let committer = cluster.node(node);
            let entry_term = committer.log.term(index)?;
            let mut later_leaders =
                cluster.nodes().filter(|(_, other)| other.is_leader && other.term > committer.term);
            later_leaders.find_map(|(leader, _)| check_has_entry(leader, index, entry_term))
        }
        _ => None,
    }
}
