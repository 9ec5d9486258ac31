//! Invariants of ballots and views: what is promised, proposed, accepted and chosen, by what nodes tell each other.

use anachron_node::{AuditedBallot, Claim};
use anachron_vocabulary::NodeId;

use super::invariant::Invariant;
use super::known::{Known, KnownNode, Seen, Topic};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Ballots only rise",
        says: "An acceptor never promises or accepts a ballot lower than one that it has already promised or accepted.",
        source: "Lamport 2001, section 2.2 (P1a); van Renesse and Altinbuken 2015, section 3.1",
        about: &[Topic::Said],
        breach: falling_ballot,
    },
    Invariant {
        name: "One value a ballot",
        says: "At most one value is proposed for a slot in each ballot or view.",
        source: "Lamport 2001, section 2.2",
        about: &[Topic::Said],
        breach: two_values_proposed,
    },
    Invariant {
        name: "What is chosen is proposed again",
        says: "Once a majority has accepted a value for a slot, every higher ballot proposes that value.",
        source: "Lamport 2001, section 2.2 (P2b)",
        about: &[Topic::Said],
        breach: other_value_proposed,
    },
    Invariant {
        name: "One ballot a quorum",
        says: "A value is chosen only when a majority has accepted it in the same ballot.",
        source: "Lamport 2001, section 2.2",
        about: &[Topic::Said],
        breach: chosen_without_quorum,
    },
    Invariant {
        name: "One value a place",
        says: "At most one value is chosen for each slot.",
        source: "Lamport 2001, section 2.1",
        about: &[Topic::Said],
        breach: two_values_chosen,
    },
    Invariant {
        name: "Committed means held by enough",
        says: "A primary commits an operation only after a majority has acknowledged it, either in the \
            current view or in an earlier one.",
        source: "Liskov and Cowling 2012, section 4.1",
        about: &[Topic::Said],
        breach: held_by_too_few,
    },
];

/// More than half of so many.
pub(super) fn is_majority(some: usize, all: usize) -> bool {
    some * 2 > all
}

fn falling_ballot(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim } = *seen else { return None };
    let (ballot, does) = match *claim {
        Claim::Promises { ballot } => (ballot, "promises"),
        Claim::Accepts { ballot, .. } => (ballot, "accepts a proposal in"),
        _ => return None,
    };
    let highest = known.node(node).ballot.filter(|highest| ballot < *highest)?;
    let shown = |(round, node)| format!("{round}.{}", known.name(node));
    Some(format!(
        "{} {does} ballot {} after the higher ballot {}",
        known.name(node),
        shown(ballot),
        shown(highest)
    ))
}

fn two_values_proposed(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Proposes { ballot, place, value, .. } } = *seen else {
        return None;
    };
    let first = *known.proposed.get(&(place, ballot))?;
    (first != value)
        .then(|| format!("{} proposes two values for slot {place} in ballot {}", known.name(node), ballot.0))
}

fn other_value_proposed(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Proposes { ballot, place, value, acceptors } } = *seen else {
        return None;
    };
    let mut earlier = known.proposed.range((place, (0, NodeId(0)))..(place, ballot));
    // A proposer tells of its value before it has it on disk: others have to be enough.
    let is_chosen = |of: &(u64, AuditedBallot)| {
        let accepted = known.accepted.get(of).map_or(&[][..], Vec::as_slice);
        is_majority(accepted.iter().filter(|&&acceptor| acceptor != of.1.1).count(), acceptors)
    };
    let ((_, first), _) = earlier.find(|(of, proposed)| **proposed != value && is_chosen(of))?;
    Some(format!(
        "{} proposes a value for slot {place} in ballot {} that differs from the value accepted by a majority in ballot {}",
        known.name(node),
        ballot.0,
        first.0
    ))
}

fn chosen_without_quorum(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let (node, place, value, acceptors) = match *seen {
        Seen::Said { node, claim: &Claim::Chosen { place, value, acceptors } } => {
            (node, place, value, acceptors)
        }
        // Seen at the wrong step itself: the value may be chosen all the same a moment later.
        Seen::Said { node, claim: &Claim::Counts { ballot, place, acceptor } } => {
            let has_accepted =
                known.accepted.get(&(place, ballot)).is_some_and(|all| all.contains(&acceptor));
            return (!has_accepted).then(|| {
                let [node, acceptor] = [node, acceptor].map(|node| known.name(node));
                format!(
                    "{node} counts {acceptor} towards the quorum for slot {place} in ballot {}, but \
                    {acceptor} has not accepted that proposal",
                    ballot.0
                )
            });
        }
        _ => return None,
    };
    if known.chosen.contains_key(&place) {
        return None;
    }
    let lowest = (place, (0, NodeId(0)));
    let ballots = known.proposed.range(lowest..).take_while(|((of, _), _)| *of == place);
    let most = ballots
        .filter(|(_, proposed)| **proposed == value)
        .map(|(ballot, _)| known.accepted.get(ballot).map_or(0, Vec::len))
        .max();
    let most = most.unwrap_or(0);
    (!is_majority(most, acceptors)).then(|| {
        format!(
            "{} considers a value chosen for slot {place}, but only {most} of {acceptors} acceptors \
             accepted it in the same ballot",
            known.name(node)
        )
    })
}

fn two_values_chosen(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Chosen { place, value, .. } } = *seen else { return None };
    let first = *known.chosen.get(&place)?;
    (first != value).then(|| format!("{} reports a second chosen value for slot {place}", known.name(node)))
}

fn held_by_too_few(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Said { node, claim: &Claim::Commits { term, up_to, holders } } = *seen else { return None };
    if up_to <= known.said_committed {
        return None;
    }
    // All in one view: a later one may have put something else there.
    let in_view = |view: u64| {
        let holds = |(other, of): &(NodeId, &KnownNode)| {
            *other == node || of.held.get(&view).is_some_and(|held| *held >= up_to)
        };
        known.nodes().filter(holds).count()
    };
    let views = known.nodes().flat_map(|(_, of)| of.held.keys().copied().filter(|view| *view <= term));
    let held = views.map(in_view).max().unwrap_or(1);
    (!is_majority(held, holders)).then(|| {
        format!(
            "{} commits up to operation {up_to} in view {term}, but only {held} of {holders} replicas have acknowledged it",
            known.name(node)
        )
    })
}
