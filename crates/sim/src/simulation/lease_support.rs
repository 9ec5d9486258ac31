//! Checks that no node votes while a leader's lease may rely on it (Ongaro 2014, section 6.4.1).
//!
//! Such a vote shows in a history only if the candidate also wins, and acknowledges a write before the old leader serves a read.

use anachron_node::{Claim, Datum, Property, Summary};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

/// The latest heartbeat that each node has accepted.
pub(super) struct LeaseSupport {
    /// The type of the message that renews a lease.
    heartbeat: &'static str,
    /// The true time for which even the fastest clock keeps its node from voting.
    duration: VirtualDuration,
    accepted: Vec<Option<Heartbeat>>,
    /// The terms whose leaders have given up their leases.
    surrendered_terms: Vec<u64>,
}

#[derive(Clone, Copy)]
struct Heartbeat {
    leader: NodeId,
    term: u64,
    arrived: VirtualTime,
}

impl LeaseSupport {
    pub(super) fn new(heartbeat: &'static str, duration: VirtualDuration, nodes: usize) -> Self {
        Self { heartbeat, duration, accepted: vec![None; nodes], surrendered_terms: Vec::new() }
    }

    /// Records that the leader of a term hands over, after which nothing relies on its heartbeats.
    pub(super) fn on_transfer(&mut self, term: u64) {
        self.surrendered_terms.push(term);
    }

    /// Records a message that reaches a node whose term is `own_term`.
    pub(super) fn on_message(
        &mut self,
        (from, to): (NodeId, NodeId),
        message: &Summary,
        own_term: u64,
        now: VirtualTime,
    ) {
        // A heartbeat of an earlier term is rejected. A crash may undo the first one of a later term before it is acknowledged.
        if message.kind == self.heartbeat
            && message.carries.contains(&(Property::Term, Datum::Number(own_term)))
        {
            self.accepted[to.index()] = Some(Heartbeat { leader: from, term: own_term, arrived: now });
        }
    }

    /// Describes what is wrong if a node sends a message with this claim.
    pub(super) fn violation(&self, node: NodeId, claim: Claim, now: VirtualTime) -> Option<String> {
        let (term, candidate) = match claim {
            Claim::Votes { term, candidate } => (term, candidate.to_string()),
            Claim::Stands { term } => (term, "itself".to_owned()),
            _ => return None,
        };
        let heartbeat = self.accepted[node.index()]?;
        let elapsed = now.since(heartbeat.arrived);
        if term <= heartbeat.term
            || elapsed >= self.duration
            || self.surrendered_terms.contains(&heartbeat.term)
        {
            return None;
        }

        Some(format!(
            "votes for {candidate} in term {term} only {elapsed} after a heartbeat of {} in term {}, whose lease may rely on it for {}",
            heartbeat.leader, heartbeat.term, self.duration
        ))
    }
}
