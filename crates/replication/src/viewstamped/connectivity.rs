//! Pre-vote and check-quorum, which replace a primary only if it has lost contact with a majority.
//!
//! In the paper (section 4.2), a node starts a view change whenever it times out on the primary. A single
//! failed link can then cause endless view changes, and a primary that can send but not receive is never
//! replaced. The `check_quorum` setting therefore enables two rules from Raft (Ongaro 2014, sections 9.6 and
//! 6.2):
//! - *Pre-vote*: a node that has lost contact with the primary starts a view change only if a majority has
//!   lost contact too.
//! - *Check-quorum*: if no majority has responded within the maximum timeout, the primary itself starts a
//!   view change, and every node that receives the announcement joins in.
//!
//! A node that has entered a later view on its own cannot take part while the other nodes remain in the old
//! view. It therefore responds to messages from an earlier view by announcing its current view.
//!
//! Together, these rules ensure progress for a fully connected majority, regardless of the other links.
//! Weaker connectivity is not enough: a view starts only once a majority of nodes have each learned that a
//! majority has entered it, and primaries rotate in a fixed order.

use anachron_node::Context;
use anachron_vocabulary::NodeId;

use crate::common::Quorum;
use crate::common::votes::VoteRefusal;

use super::messages::Message;
use super::{Status, ViewNumber, Viewstamped};

/// The state of a pre-vote.
#[derive(Debug)]
pub(super) struct PreVoteState {
    /// The view that this node would enter.
    view: ViewNumber,
    votes: Quorum,
}

impl Viewstamped {
    /// Handles a timeout: the primary has not been heard from, or a view change has stalled.
    pub(super) fn on_view_change_timeout(&mut self, cx: &mut Context<'_, Self>) {
        let view = self.view.next();
        if !self.config.check_quorum {
            return self.enter_view(view, cx);
        }
        let mut votes = Quorum::new(self.majority());
        votes.insert(self.me);
        self.pre_vote = Some(PreVoteState { view, votes });
        cx.note(|| format!("starts a pre-vote for view {view}"));
        self.reset_view_change_timer(cx);
        self.multicast(&Message::RequestPreVote { view }, cx);
        self.maybe_enter_view(cx);
    }

    /// Grants a pre-vote unless this node is the primary or has recently heard from the primary. If this node
    /// has already reached `view`, it announces its current view instead.
    pub(super) fn on_request_pre_vote(&self, from: NodeId, view: ViewNumber, cx: &mut Context<'_, Self>) {
        if view <= self.view {
            return self.send(from, Message::StartViewChange { view: self.view }, cx);
        }
        let timeout = self.config.view_change_timeout_min;
        let has_live_primary = self.last_primary_contact.is_some_and(|contact| cx.now() < contact + timeout);
        let granted = !has_live_primary && !self.is_primary();
        if !granted {
            cx.reasons(|_| [VoteRefusal::for_leader(self.is_primary(), self.is_normal()).fact()]);
        }
        self.send(from, Message::PreVote { view, granted }, cx);
    }

    /// Handles the response to a pre-vote request.
    pub(super) fn on_pre_vote(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        granted: bool,
        cx: &mut Context<'_, Self>,
    ) {
        if let Some(pre_vote) = self.pre_vote.as_mut().filter(|pre_vote| granted && pre_vote.view == view) {
            pre_vote.votes.insert(from);
            self.maybe_enter_view(cx);
        }
    }

    fn maybe_enter_view(&mut self, cx: &mut Context<'_, Self>) {
        let won = self.pre_vote.as_ref().filter(|pre_vote| pre_vote.votes.is_reached());
        if let Some(view) = won.map(|pre_vote| pre_vote.view) {
            self.enter_view(view, cx);
        }
    }

    /// Records a message from the current primary, which cancels any pre-vote and restarts the timer.
    pub(super) fn record_primary_contact(&mut self, cx: &mut Context<'_, Self>) {
        self.last_primary_contact = Some(cx.now());
        self.pre_vote = None;
        self.reset_view_change_timer(cx);
    }

    /// Announces the current view to a node that has sent a message in an earlier one, if `check_quorum` is
    /// enabled.
    pub(super) fn notify_stale_sender(&self, from: NodeId, view: ViewNumber, cx: &mut Context<'_, Self>) {
        if self.config.check_quorum && view < self.view {
            self.send(from, Message::StartViewChange { view: self.view }, cx);
        }
    }

    /// Starts a view change if `check_quorum` is enabled and no majority has responded to this primary
    /// recently.
    pub(super) fn check_quorum(&mut self, cx: &mut Context<'_, Self>) {
        let (now, timeout) = (cx.now(), self.config.view_change_timeout_max);
        let is_responsive =
            |index: usize| index == self.me.index() || now < self.last_response[index] + timeout;
        let responsive = (0..self.nodes).filter(|&index| is_responsive(index)).count();
        if self.config.check_quorum && matches!(self.status, Status::Normal) && responsive < self.majority() {
            cx.note(|| format!("has had no contact with a majority for {timeout}"));
            self.enter_view(self.view.next(), cx);
        }
    }
}
