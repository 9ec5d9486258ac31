//! Checks that no node votes while a leader's lease may rely on it (Ongaro 2014, section 6.4.1).
//!
//! Such a vote shows in a history only if the candidate also wins, and acknowledges a write before the old leader serves a read.
//!
//! A lease can rely on a heartbeat only if all of these hold, so any other vote is harmless:
//! - The voter has responded to the heartbeat. A crash may come first.
//! - The lease has not expired. It starts when the heartbeat is sent, however late that arrives.
//! - The sender still leads the heartbeat's term, and has not handed over.

use anachron_node::{Claim, Datum, Property};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::replicas::{MessageHandle, Replicas};

/// The heartbeats that the nodes have received and acknowledged.
pub(super) struct LeaseSupport {
    /// The type of the message that renews a lease.
    heartbeat: &'static str,
    /// The true time for which even the fastest clock keeps its node from voting.
    duration: VirtualDuration,
    /// The newest heartbeat that each node has received since it booted, and has yet to respond to.
    received: Vec<Option<Heartbeat>>,
    acknowledged: Vec<Option<Heartbeat>>,
    /// The terms whose leaders have given up their leases.
    surrendered_terms: Vec<u64>,
}

/// A heartbeat. Newer ones compare greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Heartbeat {
    term: u64,
    sent: VirtualTime,
    leader: NodeId,
}

impl LeaseSupport {
    pub(super) fn new(heartbeat: &'static str, duration: VirtualDuration, nodes: usize) -> Self {
        Self {
            heartbeat,
            duration,
            received: vec![None; nodes],
            acknowledged: vec![None; nodes],
            surrendered_terms: Vec::new(),
        }
    }

    /// Records that the leader of a term hands over, after which nothing relies on its heartbeats.
    pub(super) fn on_transfer(&mut self, term: u64) {
        self.surrendered_terms.push(term);
    }

    pub(super) fn on_boot(&mut self, node: NodeId) {
        self.received[node.index()] = None;
    }

    /// Records a message that a node is about to handle.
    pub(super) fn on_message(
        &mut self,
        replicas: &dyn Replicas,
        (from, to): (NodeId, NodeId),
        message: MessageHandle,
        sent: VirtualTime,
    ) {
        let Some(replica) = replicas.get(to) else { return };
        let term = replica.view().term;
        let summary = replicas.summary(message);

        // A heartbeat of an earlier term is rejected, and one of a later term may be.
        if summary.kind == self.heartbeat && summary.carries.contains(&(Property::Term, Datum::Number(term)))
        {
            let heartbeat = Heartbeat { term, sent, leader: from };
            self.received[to.index()] = self.received[to.index()].max(Some(heartbeat));
        }
    }

    /// Records that a node sends a message. Any message to the leader may acknowledge its heartbeat.
    pub(super) fn on_send(&mut self, from: NodeId, to: NodeId) {
        let heartbeat = self.received[from.index()].take_if(|heartbeat| heartbeat.leader == to);
        self.acknowledged[from.index()] = self.acknowledged[from.index()].max(heartbeat);
    }

    /// Describes what is wrong if a node sends a message with this claim.
    pub(super) fn violation(
        &self,
        replicas: &dyn Replicas,
        node: NodeId,
        claim: Claim,
        now: VirtualTime,
    ) -> Option<String> {
        let (term, candidate) = match claim {
            Claim::Votes { term, candidate } => (term, candidate.to_string()),
            Claim::Stands { term } => (term, "itself".to_owned()),
            _ => return None,
        };
        let heartbeat = self.acknowledged[node.index()]?;
        let elapsed = now.since(heartbeat.sent);
        if term <= heartbeat.term
            || elapsed >= self.duration
            || self.surrendered_terms.contains(&heartbeat.term)
        {
            return None;
        }

        // A leader loses its lease when it crashes or steps down.
        let leader = replicas.get(heartbeat.leader)?.view();
        if leader.term != heartbeat.term || !replicas.leader_roles().contains(&leader.role) {
            return None;
        }
        Some(format!(
            "votes for {candidate} in term {term} only {elapsed} after {} sent it a heartbeat. That node still leads term {}, \
             and its lease may rely on the heartbeat for {}",
            heartbeat.leader, heartbeat.term, self.duration
        ))
    }
}
