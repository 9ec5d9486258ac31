//! State transfer (section 5.2): a node that has missed messages without crashing fetches the missing
//! operations.
//!
//! Within its view, the node requests the rest of the log. For a later view, it requests everything after its
//! commit number, because its uncommitted operations may not have survived the view change.
//!
//! The node enters the later view and replaces its log only when the response arrives. Otherwise, a backup
//! could learn of view 1, truncate its log and record view 1 as its last normal view. If the primary of view
//! 1 then failed, view 2 would prefer that truncated log to one that contains committed operations.

use anachron_node::{Context, StepFact};
use anachron_vocabulary::NodeId;

use super::messages::{Message, Requests, State};
use super::{ViewNumber, Viewstamped};

impl Viewstamped {
    /// Handles a message from the primary of a view in which this node is not a backup, possibly because it
    /// missed the view change. Requests that view's log, unless the view is outdated.
    pub(super) fn catch_up_with_view(
        &mut self,
        primary: NodeId,
        view: ViewNumber,
        cx: &mut Context<'_, Self>,
    ) {
        if view < self.view {
            cx.fact(|| StepFact::OutdatedTerm);
        }
        self.notify_stale_sender(primary, view, cx);
        if view > self.view || view == self.view && !self.is_normal() {
            let message = Message::GetState { view, op: self.commit_number };
            self.send(primary, message, cx);
        }
    }

    /// Requests the operations after `op` in the current view.
    pub(super) fn request_state(&self, node: NodeId, op: usize, cx: &mut Context<'_, Self>) {
        self.send(node, Message::GetState { view: self.view, op }, cx);
    }

    /// Sends the requested suffix of the log, if this node is in normal operation in the same view.
    pub(super) fn on_get_state(&self, from: NodeId, view: ViewNumber, op: usize, cx: &mut Context<'_, Self>) {
        if view == self.view && self.is_normal() && op <= self.log.len() {
            let state = State { log: Requests::new(&self.log[op..]), commit: self.commit_number };
            self.send(from, Message::NewState { view, after: op, state }, cx);
        }
    }

    /// Handles the suffix of the log of `view` that follows operation `after`.
    pub(super) fn on_new_state(
        &mut self,
        view: ViewNumber,
        after: usize,
        state: &State,
        cx: &mut Context<'_, Self>,
    ) {
        let last = after + state.log.len();
        if view == self.view && self.is_normal() {
            if after <= self.log.len() && last > self.log.len() && !self.is_primary() {
                self.log.extend_from_slice(&state.log[self.log.len() - after..]);
                self.send(self.primary(), Message::PrepareOk { view, op: self.log.len() }, cx);
                self.commit_up_to(state.commit, cx);
            }
        } else if view >= self.view && after <= self.commit_number && last >= self.commit_number {
            let mut log = self.log[..self.commit_number].to_vec();
            log.extend_from_slice(&state.log[self.commit_number - after..]);
            self.step_down(Some(view.primary(self.nodes)), cx);
            self.save_view(view, cx);
            self.adopt_log(&State { log: Requests::new(&log), commit: state.commit }, cx);
            self.record_primary_contact(cx);
            cx.note(|| format!("completes state transfer as a backup in view {view}"));
            self.acknowledge_all(cx);
        }
    }
}
