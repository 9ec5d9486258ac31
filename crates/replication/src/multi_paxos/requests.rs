//! Client requests.
//!
//! The leader immediately proposes each request for the next free slot, without waiting for earlier slots
//! (Lamport 2001, section 3). A read takes a slot like any other command, which places it in the total order.
//! A node that is not the leader rejects requests without proposing them. The exception to both rules is
//! `Reads::Local`, under which any node serves reads from its local state.

use anachron_node::{Context, Refusal, Request};

use crate::common::RequestStatus;

use super::config::Reads;
use super::injected_bugs::InjectedBug;
use super::{Command, MultiPaxos, Role};

impl MultiPaxos {
    pub(super) fn on_request(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if request.operation.is_read() && self.can_read_locally() {
            return cx.reply(request.id, self.store.observe(request.key, &request.operation));
        }
        if !matches!(self.role, Role::Leader(_)) {
            let leader = self.leader.filter(|&leader| leader != cx.me());
            return cx.refuse(request.id, Refusal::NotLeader { leader });
        }
        if !self.has_bug(InjectedBug::NoDedup) {
            match self.sessions.status(request.id) {
                RequestStatus::New => {}
                // The request was executed and is therefore chosen, so the response is valid even if this
                // leader has been preempted.
                RequestStatus::Before(response) => return cx.reply(request.id, response),
                RequestStatus::Outdated => return,
            }
        }
        let Role::Leader(leader_state) = &mut self.role else { return };
        let slot = leader_state.allocate_slot();
        leader_state.waiters.insert(slot, request.id);
        self.propose(slot, Command::Client(request), cx);
    }

    fn can_read_locally(&self) -> bool {
        self.config.reads == Reads::Local
            || self.has_bug(InjectedBug::ReadSkipsRound) && matches!(self.role, Role::Leader(_))
    }
}
