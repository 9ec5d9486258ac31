//! Invariants of elections: who votes, who leads, and what a leader has.

use anachron_node::Claim;
use anachron_vocabulary::NodeId;

use super::ballots::is_majority;
use super::invariant::Invariant;
use super::known::{Known, Seen, Topic};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Election Safety",
        says: "There is at most one leader per term, epoch, view or ballot.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
        about: &[Topic::Leads],
        breach: two_leaders,
    },
    Invariant {
        name: "One vote a term",
        says: "A node votes for at most one candidate per term, even across restarts. A candidate's vote for itself counts.",
        source: "Ongaro and Ousterhout 2014, section 5.2",
        about: &[Topic::Said],
        breach: two_votes,
    },
    Invariant {
        name: "Elected by a majority",
        says: "The leader of a term, view or ballot has votes or promises from a majority of distinct nodes.",
        source: "Ongaro and Ousterhout 2014, section 5.2; Lamport 2001, section 2.2",
        about: &[Topic::Leads, Topic::Said],
        breach: elected_by_too_few,
    },
    Invariant {
        name: "Leader Completeness",
        says: "A committed entry is present in the log of the leader of every later term.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
        about: &[Topic::Leads, Topic::Committed],
        breach: incomplete_leader,
    },
];

fn two_leaders(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Leads { node, role, term } = *seen else { return None };
    let first = *known.offices.get(&(role, term)).filter(|first| **first != node)?;
    Some(format!("{} and {} both became {role} in term {term}", known.name(first), known.name(node)))
}

fn two_votes(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim } = *seen else { return None };
    let (term, candidate) = match *claim {
        Claim::Votes { term, candidate } => (term, candidate),
        Claim::Stands { term } => (term, node),
        _ => return None,
    };
    let first = *known.votes.get(&(node, term)).filter(|first| **first != candidate)?;
    let [voter, first, candidate] = [node, first, candidate].map(|node| known.name(node));
    Some(format!("{voter} votes for {candidate} in term {term} after voting for {first}"))
}

fn elected_by_too_few(known: &Known, seen: &Seen<'_>) -> Option<String> {
    match *seen {
        // Not every strategy tells of votes. Once it leads, the members may change.
        Seen::Leads { node, role, term }
            if !known.votes.is_empty() && !known.offices.contains_key(&(role, term)) =>
        {
            let voted = |voter: &&NodeId| **voter == node || known.votes.get(&(**voter, term)) == Some(&node);
            let is_short = |set: &&Vec<NodeId>| !is_majority(set.iter().filter(voted).count(), set.len());
            let set = known.node(node).log.voters().iter().find(is_short)?;
            let behind: Vec<NodeId> = set.iter().filter(voted).copied().collect();
            let [behind, set] = [&behind, set].map(|nodes| known.names(nodes));
            Some(format!(
                "{} becomes leader of term {term} without a majority (votes: {behind}; voters: {set})",
                known.name(node)
            ))
        }
        Seen::Said { node, claim: &Claim::Proposes { ballot, acceptors, .. } } => {
            // The first view of all needs no election.
            let promised = known.promised.get(&ballot)?;
            let others = promised.iter().filter(|other| **other != node).count();
            (!is_majority(others + 1, acceptors)).then(|| {
                format!(
                    "{} proposes in ballot {} with promises from only {} of {acceptors} acceptors",
                    known.name(node),
                    ballot.0,
                    others + 1
                )
            })
        }
        _ => None,
    }
}

fn incomplete_leader(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let lacks = |node, place, term| {
        (!known.node(node).log.has(place, term)).then(|| {
            format!(
                "{} is leader, but its log is missing the committed entry at index {place} (term {term})",
                known.name(node)
            )
        })
    };
    match *seen {
        Seen::Leads { node, term, .. } => {
            let decided = known.decided.filter(|decided| decided.in_term < term)?;
            lacks(node, decided.place, decided.term)
        }
        Seen::Committed { node, place } => {
            let committer = known.node(node);
            let entry_term = committer.log.term(place)?;
            let mut later = known.nodes().filter(|(_, other)| other.leads && other.term > committer.term);
            later.find_map(|(leader, _)| lacks(leader, place, entry_term))
        }
        _ => None,
    }
}
