//! Invariants of replicated logs: what entries are, what a leader believes of other logs, and when an entry is committed.

use anachron_vocabulary::NodeId;

use super::invariant::Invariant;
use super::known::{Known, Seen, Topic};

pub(super) const INVARIANTS: &[Invariant] = &[
    Invariant {
        name: "Log Matching",
        says: "If two logs contain an entry with the same index and term, they are identical up to that index.",
        source: "Ongaro and Ousterhout 2014, Figure 3",
        about: &[Topic::Logged],
        breach: different_logs,
    },
    Invariant {
        name: "Match index is held",
        says: "A leader's matchIndex for a follower covers only entries that the follower has stored durably.",
        source: "Ongaro and Ousterhout 2014, Figure 2 (matchIndex)",
        about: &[Topic::Matched, Topic::Dropped],
        breach: not_held,
    },
    Invariant {
        name: "Committed means on enough disks",
        says: "An entry is committed only after a majority of the voters has stored it durably. Joint \
            consensus requires a majority of both configurations.",
        source: "Ongaro and Ousterhout 2014, sections 5.3 and 6",
        about: &[Topic::Committed],
        breach: too_few_disks,
    },
    Invariant {
        name: "One configuration change at a time",
        says: "A leader starts a membership change only after the previous change and an entry from its own \
            term are committed.",
        source: "Ongaro 2014, section 4.1; Ongaro 2015, \"bug in single-server membership changes\"",
        about: &[Topic::Logged],
        breach: change_too_early,
    },
    Invariant {
        name: "The latest configuration counts",
        says: "A node uses the latest configuration in its log, whether or not it is committed, and reverts \
            to the previous one if that entry is truncated.",
        source: "Ongaro and Ousterhout 2014, section 6",
        about: &[Topic::Configured],
        breach: other_configuration,
    },
];

fn different_logs(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Logged { node, place, entry } = *seen else { return None };
    let (first, holder) = known.entries.get(&(place, entry.term))?;
    let is_other = first.digest != entry.digest;
    if !is_other && first.previous_term == entry.previous_term {
        return None;
    }
    let [holder, node] = [*holder, node].map(|node| known.name(node));
    Some(if is_other {
        format!("{holder} and {node} have different entries at index {place} in term {}", entry.term)
    } else {
        format!(
            "{holder} and {node} have the same entry at index {place} (term {}), but their logs differ before it",
            entry.term
        )
    })
}

fn not_held(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let told = |leader: NodeId, follower: NodeId, place: u64, has: &str| {
        let [leader, follower] = [leader, follower].map(|node| known.name(node));
        Some(format!("{leader}'s matchIndex for {follower} is {place}, but {follower}{has}"))
    };
    match *seen {
        // A node that has gone on to a later term owes the old leader nothing.
        Seen::Matched { leader, follower, place } => {
            let (leads, follows) = (known.node(leader), known.node(follower));
            // The entries that a snapshot stands for are not known here, and no follower has more than the leader.
            let is_held = match leads.log.term(place) {
                Some(term) => follows.log.keeps(place, term),
                None => place <= leads.log.last(),
            };
            if follows.term > leads.term || is_held {
                return None;
            }
            let last = follows.log.durable.min(follows.log.last());
            let has = if last < place {
                format!("'s durable log ends at index {last}")
            } else {
                " has a different entry at that index".to_owned()
            };
            told(leader, follower, place, &has)
        }
        Seen::Dropped { node, keep } => {
            let term = known.node(node).term;
            let follows = &known.node(node).log;
            let counts = |leader: &super::known::KnownNode| {
                let matched = leader.matched.get(node.index()).copied().unwrap_or(0);
                let is_gone = leader.log.term(matched).is_some_and(|term| !follows.has(matched, term));
                (leader.leads && leader.term == term && matched > keep && is_gone).then_some(matched)
            };
            let (leader, matched) =
                known.nodes().find_map(|(leader, known)| Some((leader, counts(known)?)))?;
            told(leader, node, matched, &format!(" truncates its log after index {keep}"))
        }
        _ => None,
    }
}

fn too_few_disks(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Committed { node, place } = *seen else { return None };
    if known.decided.is_some_and(|decided| decided.place >= place) {
        return None;
    }
    let log = &known.node(node).log;
    let term = log.term(place)?;
    let has = |voter: &NodeId| known.node(*voter).log.keeps(place, term);
    let is_short =
        |voters: &&Vec<NodeId>| voters.iter().filter(|voter| has(voter)).count() * 2 <= voters.len();
    let short = |voters: &'_ anachron_node::Voters| voters.iter().find(is_short).cloned();
    let mut deciding = log.deciding(place).map(short);
    let short = deciding.next()??;
    if deciding.any(|short| short.is_none()) {
        return None;
    }
    let holders: Vec<NodeId> = short.iter().copied().filter(|voter| has(voter)).collect();
    let on = if holders.is_empty() { "none".to_owned() } else { known.names(&holders) };
    Some(format!(
        "{} commits index {place} before a majority has stored it (durable on: {on}; voters: {})",
        known.name(node),
        known.names(&short)
    ))
}

fn change_too_early(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Logged { node, place, entry } = *seen else { return None };
    let leader = known.node(node);
    if entry.voters.is_none() || !leader.leads || entry.term != leader.term {
        return None;
    }
    let before = leader.log.configured_before(place);
    let name = known.name(node);
    if before > leader.committed {
        return Some(format!(
            "{name} appends a membership change at index {place} before the change at index {before} is committed"
        ));
    }
    // What was committed in this very step may not be known yet: then it came after this entry, in the same term.
    let is_of_old_term = leader.log.term(leader.committed).is_some_and(|term| term != leader.term);
    is_of_old_term.then(|| {
        format!("{name} starts a membership change before it has committed an entry in term {}", leader.term)
    })
}

fn other_configuration(known: &Known, seen: &Seen<'_>) -> Option<String> {
    let Seen::Configured { node, in_force } = *seen else { return None };
    let latest = known.node(node).log.voters();
    let told = |voters: &[Vec<NodeId>]| {
        voters.iter().map(|set| known.names(set)).collect::<Vec<_>>().join(" joint with ")
    };
    (latest != in_force).then(|| {
        format!(
            "{} uses the configuration {}, but the latest configuration in its log is {}",
            known.name(node),
            told(in_force),
            told(latest)
        )
    })
}
