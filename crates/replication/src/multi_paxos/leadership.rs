//! Leader election and preemption (Lamport 2001, section 3; "Paxos Made Moderately Complex", section 3.3).
//!
//! Paxos is safe with any number of leaders, but leaders that keep preempting each other make no progress. A
//! node therefore starts an election only after a randomized timeout without a heartbeat, and it steps down
//! and waits when it sees a higher ballot. Partial partitions are handled in `connectivity.rs`.
//!
//! The paper's adaptive timeouts (section 3.3) are not implemented. Randomized timeouts are sufficient for
//! the delays of a simulated network.

use anachron_node::{Answer, Context, Refusal, StepFact};
use anachron_vocabulary::NodeId;

use super::commander::LeaderState;
use super::injected_bugs::InjectedBug;
use super::messages::Message;
use super::{Ballot, MultiPaxos, Role, Slot, Timer};

impl MultiPaxos {
    /// Restarts the election timer with a new random timeout.
    pub(super) fn reset_election_timer(&self, cx: &mut Context<'_, Self>) {
        let (min, max) = (self.config.election_timeout_min, self.config.election_timeout_max);
        let timeout = cx.random().between(min, max);
        cx.set_timer(Timer::Election, timeout);
    }

    /// Handles an election timeout: no leader has been heard from, or the last election failed.
    pub(super) fn on_election_timeout(&mut self, cx: &mut Context<'_, Self>) {
        // A leader's timer is not set, but a script may fire it: a proposer can start a higher ballot at any time.
        if matches!(self.role, Role::Leader(_)) {
            return self.start_phase_1(cx);
        }
        // The initial leader can skip the pre-vote for the first ballot, because there is no leader to
        // disrupt.
        let is_bootstrap_leader =
            self.acceptor.promised() == Ballot::ZERO && self.config.initial_leader == Some(cx.me());
        if self.config.check_quorum && !is_bootstrap_leader {
            self.start_pre_vote(cx);
        } else {
            self.start_phase_1(cx);
        }
    }

    /// Switches to the leader role after a majority has promised `ballot`. `next_slot` is the first slot
    /// after all those known to be in use.
    pub(super) fn start_leading(&mut self, ballot: Ballot, next_slot: Slot, cx: &mut Context<'_, Self>) {
        self.leader = Some(cx.me());
        self.role = Role::Leader(Box::new(LeaderState::new(ballot, next_slot, vec![cx.now(); cx.nodes()])));
        cx.cancel_timer(Timer::Election);
        self.send_heartbeats(cx);
    }

    /// Checks the quorum, resends proposals and sends heartbeats.
    pub(super) fn on_heartbeat_timer(&mut self, cx: &mut Context<'_, Self>) {
        self.check_quorum(cx);
        if matches!(self.role, Role::Leader(_)) {
            self.resend_proposals(cx);
            self.send_heartbeats(cx);
        }
    }

    fn send_heartbeats(&self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let (ballot, chosen) = (leader_state.ballot, self.log.chosen_up_to());
        for peer in cx.peers() {
            cx.send(peer, Message::Heartbeat { ballot, chosen });
        }
        cx.set_timer(Timer::Heartbeat, self.config.heartbeat_interval);
    }

    /// Handles a heartbeat from a leader that knows all slots up to `chosen` to be decided.
    pub(super) fn on_heartbeat(
        &mut self,
        leader: NodeId,
        ballot: Ballot,
        chosen: Slot,
        cx: &mut Context<'_, Self>,
    ) {
        let promised = self.acceptor.promised();
        if ballot < promised {
            cx.fact(|| StepFact::OutdatedTerm);
            // This node will reject the sender's proposals, so tell the sender immediately that it has been
            // preempted.
            return cx.send(leader, Message::Preempted { ballot: promised });
        }
        self.follow_leader(leader, ballot, cx);
        if self.config.check_quorum {
            cx.send(leader, Message::Following { ballot });
        }
        self.request_missing(leader, chosen, cx);
    }

    /// Records that `from` has responded to this node as the leader of `ballot`.
    pub(super) fn record_response(&mut self, from: NodeId, ballot: Ballot, cx: &Context<'_, Self>) {
        if let Role::Leader(leader_state) = &mut self.role
            && ballot == leader_state.ballot
        {
            leader_state.last_response[from.index()] = cx.now();
        }
    }

    /// Follows `leader`, whose ballot is at least as high as this node's promise.
    pub(super) fn follow_leader(&mut self, leader: NodeId, ballot: Ballot, cx: &mut Context<'_, Self>) {
        self.observe_ballot(ballot, Some(leader), cx);
        if matches!(self.role, Role::PreCandidate(_)) {
            self.role = Role::Follower;
        }
        self.last_leader_contact = Some(cx.now());
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            cx.note(|| format!("follows {leader} in ballot {ballot}"));
        }
        self.reset_election_timer(cx);
    }

    /// Handles a rejection from an acceptor that has promised a higher ballot.
    pub(super) fn on_preempted(&mut self, ballot: Ballot, cx: &mut Context<'_, Self>) {
        self.observe_ballot(ballot, None, cx);
    }

    /// Records `ballot` as seen, and steps down if this node is a candidate or leader with a lower ballot.
    /// `leader` is the new leader, if known.
    pub(super) fn observe_ballot(
        &mut self,
        ballot: Ballot,
        leader: Option<NodeId>,
        cx: &mut Context<'_, Self>,
    ) {
        self.highest_seen = self.highest_seen.max(ballot);
        let current = match &self.role {
            Role::Follower | Role::PreCandidate(_) => return,
            Role::Candidate(scout) => scout.ballot,
            Role::Leader(leader_state) => leader_state.ballot,
        };
        if current >= ballot {
            return;
        }
        if matches!(self.role, Role::Leader(_)) {
            cx.note(|| format!("steps down: ballot {current} is preempted by {ballot}"));
        }
        self.step_down(leader, cx);
    }

    /// Becomes a follower. A leader responds with *unknown* to its pending requests, because they may still
    /// be chosen, and records `leader` as its successor.
    pub(super) fn step_down(&mut self, leader: Option<NodeId>, cx: &mut Context<'_, Self>) {
        if let Role::Leader(leader_state) = std::mem::replace(&mut self.role, Role::Follower) {
            let response = if self.has_bug(InjectedBug::UnknownReportedAsFail) {
                Answer::Refused(Refusal::NotLeader { leader })
            } else {
                Answer::Unknown
            };
            for id in leader_state.waiters.into_values() {
                cx.reply(id, response.clone());
            }
            self.leader = leader;
            cx.cancel_timer(Timer::Heartbeat);
            self.reset_election_timer(cx);
        }
    }
}
