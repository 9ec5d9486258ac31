//! The pre-vote phase of elections (dissertation, section 9.6).
//!
//! Without pre-vote, a partitioned node keeps incrementing its term, and deposes a healthy leader when it
//! rejoins. A node that can send but not receive would do so indefinitely. With pre-vote, a node first checks
//! whether it could win the next term, without incrementing its own term. It starts an election only if a
//! majority agrees.
//!
//! A node grants a pre-vote if it would vote for the candidate in that term and has not heard from a leader
//! within the minimum election timeout. A pre-vote is not binding, so a node may grant several.

use anachron_node::Context;
use anachron_vocabulary::NodeId;

use super::injected_bugs::InjectedBug;
use super::log::Term;
use super::messages::{Candidate, Message};
use super::{Raft, Role};
use crate::common::votes::VoteRefusal;

impl Raft {
    /// Requests pre-votes for the next term from the other voters. A sole voter starts its election
    /// immediately.
    pub(super) fn start_pre_vote(&mut self, cx: &mut Context<'_, Self>) {
        let next_term = self.term.next();
        self.role = Role::PreCandidate { votes: vec![cx.me()] };
        self.leader = None;
        self.reject_reads_without_index(None, cx);
        cx.note(|| format!("starts a pre-vote for term {next_term}"));
        self.reset_election_timer(cx);
        for peer in self.other_voters(cx) {
            cx.send(peer, Message::RequestPreVote(self.candidate(next_term)));
        }
        self.maybe_start_election(cx);
    }

    /// Handles a pre-vote request.
    pub(super) fn on_request_pre_vote(
        &mut self,
        from: NodeId,
        candidate: Candidate,
        cx: &mut Context<'_, Self>,
    ) {
        let next_term = candidate.term;
        let granted = next_term > self.term && self.is_up_to_date(candidate) && !self.has_live_leader(cx);
        if !granted {
            cx.fact(|| match (next_term > self.term, self.is_up_to_date(candidate)) {
                (false, _) => VoteRefusal::Outdated.fact(),
                (_, false) => VoteRefusal::NewerLog.fact(),
                _ => VoteRefusal::for_leader(self.is_leader(), self.leader.is_some()).fact(),
            });
        }
        // A pre-vote is not binding, so only the term in the response has to be durable.
        self.send_when_durable(
            from,
            super::Index::ZERO,
            Message::PreVote { term: self.term, next_term, granted },
            cx,
        );
    }

    /// Returns whether this node should deny pre-votes because it has a live leader.
    fn has_live_leader(&self, cx: &Context<'_, Self>) -> bool {
        self.has_recent_leader_contact(cx) && !self.has_bug(InjectedBug::VoteAgainstLease)
    }

    /// Handles a pre-vote response. `on_message` has already adopted any higher term.
    pub(super) fn on_pre_vote(
        &mut self,
        from: NodeId,
        next_term: Term,
        granted: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let requested_term = self.term.next();
        let Role::PreCandidate { votes } = &mut self.role else { return };
        if granted && next_term == requested_term && !votes.contains(&from) {
            votes.push(from);
            self.maybe_start_election(cx);
        }
    }

    fn maybe_start_election(&mut self, cx: &mut Context<'_, Self>) {
        let Role::PreCandidate { votes } = &self.role else { return };
        if self.configurations.is_quorum(votes) {
            self.start_election(Message::RequestVote, cx);
        }
    }
}
