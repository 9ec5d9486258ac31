//! Client requests: accepting writes, serving reads and sending responses.

use anachron_node::{Answer, Context, Refusal, Request};

use super::super::{Command, Entry, Epoch, PendingWrite};
use super::leader::LeaderState;
use super::member::Member;
use super::{InSync, InjectedBug, Message, Reads};

impl Member {
    /// Handles a client's request. The leader accepts writes and followers redirect them. `Config::reads`
    /// determines which nodes serve reads.
    pub(super) fn handle_request(&mut self, request: Request, cx: &mut Context<'_, InSync>) {
        if request.operation.is_read() && self.config.reads == Reads::Any {
            return self.serve_read(&request, cx);
        }
        let controller_reachable = self.can_reach(self.controller, cx);
        let all_in_sync_reachable = self.configuration.in_sync.iter().all(|&node| self.can_reach(node, cx));
        let Some(leader_state) = &mut self.leader_state else {
            let leader = self.configuration.leader().filter(|&leader| leader != cx.me());
            return cx.refuse(request.id, Refusal::NotLeader { leader });
        };
        // Reject a request that can complete only with the help of an unreachable controller.
        let needs_controller = if request.operation.is_read() {
            self.config.reads == Reads::Confirmed
        } else {
            !all_in_sync_reachable
        };
        if needs_controller && !controller_reachable {
            return cx.refuse(request.id, Refusal::NoQuorum);
        }
        if request.operation.is_read() {
            let ticket = if self.config.reads == Reads::Confirmed {
                leader_state.requested_ticket += 1;
                let (epoch, ticket) = (self.configuration.epoch, leader_state.requested_ticket);
                cx.send_after_sync(
                    self.configuration_position,
                    self.controller,
                    Message::Confirm { epoch, ticket },
                );
                ticket
            } else {
                0
            };
            leader_state.pending_reads.push_back((ticket, request));
            if ticket > 0 {
                self.schedule_resend(cx);
            }
            return self.respond_to_clients(cx);
        }
        if self.configuration.in_sync.len() < self.config.min_in_sync {
            return cx.refuse(request.id, Refusal::NoQuorum);
        }
        // A retry also goes through the log. It is deduplicated when it is applied, so its response never
        // precedes the original's.
        let id = request.id;
        let epoch = self.configuration.epoch;
        let index = self.append(Entry { epoch, command: Command::Client(request) }, cx);
        let leader_state = self.leader_state.as_mut().expect("appending does not change the role");
        leader_state.pending_writes.push_back(PendingWrite { index, id, response: None });
        self.update_lag_timers(cx);
        self.advance_high_watermark(cx);
    }

    /// Applies committed entries and responds to the waiting clients. Does nothing unless this node is the
    /// leader.
    pub(super) fn respond_to_clients(&mut self, cx: &mut Context<'_, InSync>) {
        let visible =
            if self.has_bug(InjectedBug::ReadUncommitted) { self.log.end() } else { self.high_watermark };
        let waits_for_epoch_start = !self.has_bug(InjectedBug::ReadBeforeEpochCommitted);
        let Some(leader_state) = &mut self.leader_state else { return };
        while self.state.applied() < visible {
            let response = self.state.apply_next(&self.log);
            let applied = self.state.applied();
            if let Some(write) = leader_state.pending_writes.iter_mut().find(|write| write.index == applied) {
                write.response = response;
            }
        }
        while leader_state.pending_writes.front().is_some_and(|write| write.index <= self.high_watermark) {
            let write = leader_state.pending_writes.pop_front().expect("the queue is not empty");
            // No response means that the client has moved on to a later request.
            if let Some(response) = write.response {
                cx.reply(write.id, response);
            }
        }
        if waits_for_epoch_start && self.high_watermark < leader_state.epoch_start {
            return;
        }
        while let Some(leader_state) = &mut self.leader_state
            && let Some((_, request)) = leader_state
                .pending_reads
                .pop_front_if(|(ticket, _)| *ticket <= leader_state.confirmed_ticket)
        {
            self.serve_read(&request, cx);
        }
    }

    /// Responds to a read with the local state, as soon as all of that state is committed.
    fn serve_read(&self, request: &Request, cx: &mut Context<'_, InSync>) {
        let answer = self.state.read(request);
        match self.takeover {
            Some(takeover) if takeover.committed < self.high_watermark => {
                cx.reply_after_sync(takeover.position, request.id, answer);
            }
            _ => cx.reply(request.id, answer),
        }
    }

    /// Handles the controller's confirmation that this node was still the leader when the request for
    /// `ticket` arrived.
    pub(super) fn on_confirmed(&mut self, epoch: Epoch, ticket: u64, cx: &mut Context<'_, InSync>) {
        let Some(leader_state) = &mut self.leader_state else { return };
        if epoch == self.configuration.epoch {
            leader_state.confirmed_ticket = leader_state.confirmed_ticket.max(ticket);
            self.respond_to_clients(cx);
        }
    }

    /// Responds to the pending requests of a leader that has stepped down. Writes have an unknown outcome,
    /// because the next leader may have them. Reads have no side effects, so they are rejected.
    pub(super) fn fail_pending_requests(&mut self, leader_state: LeaderState, cx: &mut Context<'_, InSync>) {
        for write in leader_state.pending_writes {
            cx.reply(write.id, Answer::Unknown);
        }
        let leader = self.configuration.leader().filter(|&leader| leader != cx.me());
        for (_, read) in leader_state.pending_reads {
            cx.refuse(read.id, Refusal::NotLeader { leader });
        }
    }
}
