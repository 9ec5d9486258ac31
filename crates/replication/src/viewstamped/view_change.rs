//! View change (section 4.2): when the primary stops responding, the next node takes over.
//!
//! A node enters the new view and announces it, and from then on participates in no earlier view. Once a
//! majority has entered, each node sends its log to the new primary. Among the logs of a majority, the
//! primary selects the one from the latest *normal* view, breaking ties by length. That log contains every
//! committed operation: a majority stored the operation, so at least one of the senders has it, and any node
//! that was normal in a later view received the operation from that view's primary.
//!
//! Simply selecting the longest log is unsafe:
//! 1. n1, the primary of view 0, logs A and B, which no other node receives.
//! 2. n2 and n3 move to view 1 and commit C.
//! 3. n1 learns of view 2 without having seen view 1.
//! 4. n3, the primary of view 2, selects n1's log because it is longer than its own, so C is lost.

use anachron_node::{Answer, Context, Refusal};
use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;

use crate::common::Quorum;

use super::injected_bugs::InjectedBug;
use super::messages::{Message, State};
use super::persistence::Record;
use super::{Status, Timer, ViewNumber, Viewstamped};

/// A view change in progress.
#[derive(Debug)]
pub(super) struct ViewChange {
    /// The nodes that have entered the view.
    entered: Quorum,
    /// Whether this node has sent its log.
    log_is_sent: bool,
    /// On the new primary, the logs received, each with its last normal view.
    logs: SortedMap<NodeId, (ViewNumber, State)>,
}

impl Viewstamped {
    /// Enters `view` and starts a view change. The node no longer participates in earlier views.
    pub(super) fn enter_view(&mut self, view: ViewNumber, cx: &mut Context<'_, Self>) {
        assert!(view > self.view, "view numbers must increase");
        cx.note(|| format!("enters view {view}"));
        self.step_down(None, cx);
        self.save_view(view, cx);
        let mut entered = Quorum::new(self.majority());
        entered.insert(self.me);
        self.status = Status::ViewChange(ViewChange { entered, log_is_sent: false, logs: SortedMap::new() });
        (self.last_primary_contact, self.pre_vote) = (None, None);
        self.reset_view_change_timer(cx);
        self.multicast(&Message::StartViewChange { view }, cx);
        self.maybe_send_do_view_change(cx);
    }

    /// Sets the current view and persists it. Messages in that view wait for the sync.
    pub(super) fn save_view(&mut self, view: ViewNumber, cx: &mut Context<'_, Self>) {
        if view == self.view {
            return;
        }
        self.view = view;
        if !self.has_bug(InjectedBug::AmnesiacReplicaCounts) {
            self.view_position = cx.append(Record::View(view));
            cx.sync();
        }
    }

    /// Steps down if this node is the primary. It responds with *unknown* to its pending requests, because
    /// they may still be committed.
    pub(super) fn step_down(&mut self, successor: Option<NodeId>, cx: &mut Context<'_, Self>) {
        if !self.is_primary() {
            return;
        }
        let response = if self.has_bug(InjectedBug::UnknownReportedAsFail) {
            Answer::Refused(Refusal::NotLeader { leader: successor })
        } else {
            Answer::Unknown
        };
        for id in std::mem::take(&mut self.waiters).into_values() {
            cx.reply(id, response.clone());
        }
        cx.cancel_timer(Timer::Heartbeat);
    }

    /// Handles another node's announcement that it has entered `view`.
    pub(super) fn on_start_view_change(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        cx: &mut Context<'_, Self>,
    ) {
        if view > self.view {
            self.enter_view(view, cx);
        }
        if view == self.view
            && let Status::ViewChange(change) = &mut self.status
        {
            change.entered.insert(from);
            self.maybe_send_do_view_change(cx);
        }
    }

    fn maybe_send_do_view_change(&mut self, cx: &mut Context<'_, Self>) {
        let (view, last_normal, primary, me) = (self.view, self.last_normal, self.primary(), self.me);
        let Status::ViewChange(change) = &mut self.status else { return };
        if !change.entered.is_reached() || change.log_is_sent {
            return;
        }
        change.log_is_sent = true;
        let state = self.log_state();
        if primary == me {
            self.on_do_view_change(me, view, (last_normal, state), cx);
        } else {
            self.send(primary, Message::DoViewChange { view, last_normal, state }, cx);
        }
    }

    /// Collects a node's log on the new primary, and starts the view once it has a majority of logs.
    pub(super) fn on_do_view_change(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        log: (ViewNumber, State),
        cx: &mut Context<'_, Self>,
    ) {
        if view > self.view {
            self.enter_view(view, cx);
        }
        let (majority, me) = (self.majority(), self.me);
        if view != self.view || self.primary() != me {
            return;
        }
        let Status::ViewChange(change) = &mut self.status else { return };
        change.logs.insert(from, log);
        // Wait for the new primary's own log too, which is added once a majority has entered the view.
        if change.logs.len() < majority || !change.logs.contains_key(&me) {
            return;
        }
        let logs = std::mem::take(&mut change.logs);
        self.start_view(logs, cx);
    }

    /// Starts the view with the most up-to-date log from a majority.
    fn start_view(&mut self, logs: SortedMap<NodeId, (ViewNumber, State)>, cx: &mut Context<'_, Self>) {
        let commit = logs.values().map(|(_, state)| state.commit).max().unwrap_or(0);
        let longest_wins = self.has_bug(InjectedBug::DvcHighestOp);
        let best = logs.into_values().max_by_key(|(last_normal, state)| {
            let from_view = if longest_wins { ViewNumber(0) } else { *last_normal };
            (from_view, state.log.len())
        });
        let (_, state) = best.expect("a majority is not empty");
        self.adopt_log(&State { log: state.log, commit }, cx);
        self.become_primary(cx);
        let start = Message::StartView { view: self.view, state: self.log_state() };
        self.multicast(&start, cx);
        self.maybe_commit(cx);
    }

    /// Adopts the new primary's log and becomes a backup.
    pub(super) fn on_start_view(&mut self, view: ViewNumber, state: &State, cx: &mut Context<'_, Self>) {
        // Ignore a duplicate, because the log may have grown since the view started.
        if view < self.view || view == self.view && self.is_normal() {
            return;
        }
        self.step_down(Some(view.primary(self.nodes)), cx);
        self.save_view(view, cx);
        self.adopt_log(state, cx);
        self.record_primary_contact(cx);
        cx.note(|| format!("becomes a backup in view {view}"));
        self.acknowledge_all(cx);
    }

    /// Acknowledges the entire log to the primary, if it contains uncommitted operations.
    pub(super) fn acknowledge_all(&self, cx: &mut Context<'_, Self>) {
        if self.log.len() > self.commit_number {
            self.send(self.primary(), Message::PrepareOk { view: self.view, op: self.log.len() }, cx);
        }
    }

    /// Replaces the log and begins normal operation in the current view.
    pub(super) fn adopt_log(&mut self, state: &State, cx: &mut Context<'_, Self>) {
        if state.log.len() < self.commit_number
            || state.log[..self.commit_number] != self.log[..self.commit_number]
        {
            cx.report_violation(
                "committed operations survive view changes",
                "loses committed operations in a view change",
            );
        }
        self.log = state.log.to_vec();
        self.status = Status::Normal;
        self.last_normal = self.view;
        self.commit_number = self.commit_number.min(self.log.len());
        self.commit_up_to(state.commit, cx);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn primary_rotates_round_robin() {
        let primaries: Vec<u16> = (0..5).map(|view| ViewNumber(view).primary(3).0).collect();
        assert_eq!(primaries, [0, 1, 2, 0, 1]);
        assert_eq!(ViewNumber(3).next(), ViewNumber(4));
    }
}
