//! Leader stickiness and check-quorum (dissertation, sections 4.2.3 and 6.2).
//!
//! The `check_quorum` option enables both rules, because stickiness alone can block elections:
//! - *Leader stickiness*: a node that has heard from a leader within the minimum election timeout grants no
//!   votes, does not adopt a candidate's term and does not start an election. A removed or partially
//!   partitioned node therefore cannot depose the leader. Leases rely on this rule (`lease.rs`), so it must
//!   survive a crash: a restarted node behaves as if it had heard from a leader at boot.
//! - *Check-quorum*: a leader steps down if no majority has responded within the maximum election timeout.
//!   Otherwise the followers that still receive its heartbeats could block the election of a better-connected
//!   leader.
//!
//! Stickiness does not apply to a candidate that the leader chose in a leadership transfer (`transfer.rs`).
//! Nor does it apply to an election forced by an operator, unless lease reads are enabled.

use anachron_node::Context;
use anachron_vocabulary::NodeId;

use super::injected_bugs::InjectedBug;
use super::{Raft, Role};

impl Raft {
    /// Returns whether this node is the leader or has heard from one within the minimum election timeout.
    pub(super) fn has_recent_leader_contact(&self, cx: &Context<'_, Self>) -> bool {
        let timeout = self.config.election_timeout_min;
        self.is_leader() || self.last_leader_contact.is_some_and(|contact| cx.now() < contact + timeout)
    }

    /// Returns whether leader stickiness currently prevents this node from voting or starting an election.
    pub(super) fn leader_stickiness_applies(&self, cx: &Context<'_, Self>) -> bool {
        self.config.leader_stickiness_enabled() && self.has_recent_leader_contact(cx)
    }

    /// Restores leader stickiness after a restart, because this node may have extended the leader's lease by
    /// acknowledging a message just before it crashed.
    pub(super) fn restore_leader_stickiness(&mut self, cx: &Context<'_, Self>) {
        if self.config.leader_stickiness_enabled() && !self.has_bug(InjectedBug::RestartedVoterIgnoresLease) {
            self.last_leader_contact = Some(cx.now());
        }
    }

    /// Steps down if no majority has responded within the maximum election timeout.
    pub(super) fn check_quorum(&mut self, cx: &mut Context<'_, Self>) {
        if !self.config.check_quorum_enabled() {
            return;
        }
        let Role::Leader(leader_state) = &self.role else { return };
        let (me, now) = (cx.me(), cx.now());
        let last_response = |node: NodeId| {
            let progress = &leader_state.progress[node.index()];
            // A new member has had no chance to respond.
            if node == me { now } else { progress.last_response.max(progress.member_since) }
        };
        let timeout = self.config.election_timeout_max;
        if !self.configurations.quorum_satisfies(|node| last_response(node) + timeout > now) {
            let last_quorum_contact = self.configurations.quorum_value(last_response);
            cx.note(|| format!("has had no contact with a majority for {}", now.since(last_quorum_contact)));
            self.step_down(cx);
        }
    }

    /// Steps down without changing the term, which then has no leader.
    pub(super) fn step_down(&mut self, cx: &mut Context<'_, Self>) {
        self.stop_leading(None, cx);
        self.role = Role::Follower;
        self.leader = None;
        self.last_leader_contact = None;
    }
}
