//! Normal operation (section 4.1). The primary assigns each request an operation number and sends it to the
//! backups, which append requests in order. A request is committed once a majority stores it and all earlier
//! ones.
//!
//! Backups learn the commit number from the next `Prepare` or from a periodic `Commit` message, which is also
//! the primary's heartbeat. With each heartbeat, uncommitted requests are resent to the backups that have not
//! acknowledged them.

use anachron_node::{Context, Refusal, Request, StepFact};
use anachron_vocabulary::NodeId;

use crate::common::{RequestStatus, execute, waits};

use super::config::Reads;
use super::injected_bugs::InjectedBug;
use super::messages::Message;
use super::{Timer, ViewNumber, Viewstamped};

impl Viewstamped {
    pub(super) fn on_request(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if request.operation.is_read() && self.config.reads == Reads::Local && !self.is_inactive() {
            return cx.reply(request.id, self.store.observe(request.key, &request.operation));
        }
        if !self.is_primary() {
            let primary = self.primary();
            let leader = (self.is_normal() && primary != cx.me()).then_some(primary);
            return cx.refuse(request.id, Refusal::NotLeader { leader });
        }
        if !self.has_bug(InjectedBug::NoDedup) {
            match self.sessions.status(request.id) {
                RequestStatus::New => {}
                RequestStatus::Before(response) => return cx.reply(request.id, response),
                RequestStatus::Outdated => return,
            }
            // If the request is already in the log, respond when it is executed.
            if let Some(offset) = self.log[self.executed..].iter().position(|logged| logged.id == request.id)
            {
                self.waiters.insert(self.executed + offset + 1, request.id);
                return;
            }
        }
        self.log.push(request.clone());
        let op = self.log.len();
        self.waiters.insert(op, request.id);
        self.acked_ops[self.me.index()] = op;
        let prepare = Message::Prepare { view: self.view, op, request, commit: self.commit_number };
        self.multicast(&prepare, cx);
        self.maybe_commit(cx);
    }

    /// Initializes the primary's state at the start of its view.
    pub(super) fn become_primary(&mut self, cx: &mut Context<'_, Self>) {
        self.acked_ops = vec![0; self.nodes];
        self.acked_ops[self.me.index()] = self.log.len();
        self.last_response = vec![cx.now(); self.nodes];
        cx.cancel_timer(Timer::ViewChange);
        cx.set_timer(Timer::Heartbeat, self.config.heartbeat_interval);
        let view = self.view;
        cx.note(|| format!("becomes primary of view {view}"));
    }

    /// Appends the primary's request, or starts a state transfer if there is a gap.
    pub(super) fn on_prepare(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        (op, request): (usize, Request),
        commit: usize,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.is_backup_in(view) {
            return self.catch_up_with_view(from, view, cx);
        }
        self.record_primary_contact(cx);
        if op > self.log.len() + 1 {
            cx.fact(|| StepFact::LogMismatch);
            return self.request_state(from, self.log.len(), cx);
        }
        if op == self.log.len() + 1 {
            self.log.push(request);
        }
        self.send(from, Message::PrepareOk { view, op: self.log.len() }, cx);
        self.commit_up_to(commit, cx);
    }

    /// Handles a backup's acknowledgement of all operations up to `op`.
    pub(super) fn on_prepare_ok(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        op: usize,
        cx: &mut Context<'_, Self>,
    ) {
        if view == self.view && self.is_primary() {
            self.last_response[from.index()] = cx.now();
            let acked = &mut self.acked_ops[from.index()];
            *acked = (*acked).max(op);
            self.maybe_commit(cx);
        }
    }

    /// Commits the operations that a majority stores.
    pub(super) fn maybe_commit(&mut self, cx: &mut Context<'_, Self>) {
        let mut acked_ops = self.acked_ops.clone();
        anachron_sorted::by(&mut acked_ops, |a, b| b.cmp(a));
        let quorum_op = acked_ops[self.majority() - 1];
        self.commit_up_to(quorum_op, cx);
    }

    /// Says which backups each open request waits for.
    #[cold]
    pub(super) fn waits(&self, cx: &Context<'_, Self>) -> Vec<StepFact> {
        let facts = self.waiters.iter().filter_map(|(&op, &request)| {
            let has_logged = |peer: NodeId| self.acked_ops[peer.index()] >= op;
            waits::for_quorum(request, self.majority() - 1, cx.peers(), has_logged, waits::MAJORITY_LOGS)
        });
        facts.collect()
    }

    /// Handles the primary's heartbeat and commit number.
    pub(super) fn on_commit(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        commit: usize,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.is_backup_in(view) {
            return self.catch_up_with_view(from, view, cx);
        }
        self.record_primary_contact(cx);
        if self.config.check_quorum {
            // The primary needs a response for its quorum check.
            self.send(from, Message::PrepareOk { view, op: self.log.len() }, cx);
        }
        if commit > self.log.len() {
            self.request_state(from, self.log.len(), cx);
        }
        self.commit_up_to(commit, cx);
    }

    /// Checks the quorum, resends uncommitted requests to the backups that have not acknowledged them, and
    /// sends heartbeats.
    pub(super) fn on_heartbeat_timer(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_primary() {
            self.check_quorum(cx);
        }
        if !self.is_primary() {
            return;
        }
        let (view, commit) = (self.view, self.commit_number);
        for peer in cx.peers() {
            for op in commit.max(self.acked_ops[peer.index()]) + 1..=self.log.len() {
                let request = self.log[op - 1].clone();
                self.send(peer, Message::Prepare { view, op, request, commit }, cx);
            }
        }
        self.multicast(&Message::Commit { view, commit }, cx);
        cx.set_timer(Timer::Heartbeat, self.config.heartbeat_interval);
    }

    /// Advances the commit number to `commit`, or to the end of the log if that is lower, and executes the
    /// committed operations.
    pub(super) fn commit_up_to(&mut self, commit: usize, cx: &mut Context<'_, Self>) {
        let commit = commit.min(self.log.len());
        if commit <= self.commit_number {
            return;
        }
        self.commit_number = commit;
        cx.note(|| format!("advances its commit number to {commit}"));
        let deduplicate = !self.has_bug(InjectedBug::NoDedup);
        while self.executed < self.commit_number {
            let request = &self.log[self.executed];
            let response = execute(&mut self.store, &mut self.sessions, request, deduplicate);
            self.executed += 1;
            if let (Some(id), Some(response)) = (self.waiters.remove(&self.executed), response) {
                cx.reply(id, response);
            }
        }
    }

    fn is_backup_in(&self, view: ViewNumber) -> bool {
        view == self.view && self.is_normal() && !self.is_primary()
    }
}
