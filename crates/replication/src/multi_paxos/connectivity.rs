//! Pre-vote and check-quorum, which keep the leader *quorum-connected* (Ng, Haridi and Carbone 2023,
//! "Omni-Paxos"). Raft has the same two rules (Ongaro 2014, sections 9.6 and 6.2).
//!
//! The Paxos papers do not specify when a node starts phase 1. A timeout alone can fail in two ways:
//! - A node that cannot hear from the leader preempts it, and the two keep preempting each other. A single
//!   failed link is enough to cause this.
//! - A leader that can send but not receive is never replaced.
//!
//! The `check_quorum` setting therefore enables two rules:
//! - *Pre-vote*: a node that has lost contact with the leader starts phase 1 only if a majority has lost
//!   contact too. A pre-vote is not a promise.
//! - *Check-quorum*: a leader steps down if no majority has responded within the maximum election timeout.
//!   Its heartbeats stop, so the other nodes time out.
//!
//! Together, they ensure a stable leader as long as some node has two-way connectivity with a majority. Any
//! such node can lead, because phase 1 gives it the values that it is missing.

use anachron_node::Context;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::common::votes::VoteRefusal;
use crate::common::{Quorum, majority};

use super::messages::Message;
use super::{Ballot, MultiPaxos, Role};

/// The state of a pre-vote.
#[derive(Debug)]
pub(super) struct PreVoteState {
    /// The ballot that this node would use in phase 1. No node has promised it yet.
    ballot: Ballot,
    votes: Quorum,
}

impl MultiPaxos {
    /// Starts a pre-vote. In a single-node cluster, it succeeds immediately.
    pub(super) fn start_pre_vote(&mut self, cx: &mut Context<'_, Self>) {
        let ballot = self.next_ballot(cx.me());
        let mut votes = Quorum::new(majority(cx.nodes()));
        votes.insert(cx.me());
        self.role = Role::PreCandidate(PreVoteState { ballot, votes });
        self.leader = None;
        cx.note(|| "starts a pre-vote".to_owned());
        self.reset_election_timer(cx);
        for peer in cx.peers() {
            cx.send(peer, Message::RequestPreVote { ballot });
        }
        self.maybe_start_phase_1(cx);
    }

    /// Grants a pre-vote unless this node has a live leader.
    pub(super) fn on_request_pre_vote(&self, from: NodeId, ballot: Ballot, cx: &mut Context<'_, Self>) {
        let granted = !self.has_live_leader(cx.now());
        if !granted {
            cx.reasons(|_| {
                [VoteRefusal::for_leader(self.leader_ballot().is_some(), self.leader.is_some()).fact()]
            });
        }
        cx.send(from, Message::PreVote { ballot, granted });
    }

    /// Handles the response to a pre-vote request.
    pub(super) fn on_pre_vote(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        granted: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::PreCandidate(pre_vote) = &mut self.role else { return };
        if granted && ballot == pre_vote.ballot {
            pre_vote.votes.insert(from);
            self.maybe_start_phase_1(cx);
        }
    }

    fn maybe_start_phase_1(&mut self, cx: &mut Context<'_, Self>) {
        if matches!(&self.role, Role::PreCandidate(pre_vote) if pre_vote.votes.is_reached()) {
            self.start_phase_1(cx);
        }
    }

    /// Returns whether this node is the leader or has recently heard from one.
    fn has_live_leader(&self, now: VirtualTime) -> bool {
        let timeout = self.config.election_timeout_min;
        matches!(self.role, Role::Leader(_))
            || self.last_leader_contact.is_some_and(|contact| now < contact + timeout)
    }

    /// Steps down if check-quorum is enabled, this node is the leader and no majority has responded
    /// recently.
    pub(super) fn check_quorum(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let (me, now, timeout) = (cx.me(), cx.now(), self.config.election_timeout_max);
        let is_responsive = |(index, last_response): (usize, &VirtualTime)| {
            index == me.index() || now < *last_response + timeout
        };
        let responsive =
            leader_state.last_response.iter().enumerate().filter(|&entry| is_responsive(entry)).count();
        if self.config.check_quorum && responsive < majority(cx.nodes()) {
            cx.note(|| format!("steps down after {timeout} without contact with a majority"));
            self.step_down(None, cx);
        }
    }
}
