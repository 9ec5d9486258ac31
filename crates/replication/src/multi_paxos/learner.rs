//! The learner, which records chosen values, executes them in slot order and responds to waiting clients (the
//! *replica* in "Paxos Made Moderately Complex", section 2).
//!
//! The leader broadcasts each decision. A node that misses one notices the gap from the next heartbeat and
//! requests the missing decisions. Any node may respond, because chosen values never change.

use anachron_node::{Answer, Context};
use anachron_vocabulary::NodeId;

use crate::common::execute;

use super::injected_bugs::InjectedBug;
use super::log::LearnResult;
use super::messages::{Chosen, Message};
use super::{Command, MultiPaxos, Record, Role, Slot};

impl MultiPaxos {
    /// Records that `command` is chosen for `slot`. The decision is appended to the journal to speed up
    /// recovery, but no sync is needed, because a lost decision can be learned again.
    pub(super) fn learn(&mut self, slot: Slot, command: Command, cx: &mut Context<'_, Self>) {
        match self.log.learn(slot, &command) {
            LearnResult::New => {}
            LearnResult::Known => return,
            LearnResult::Conflict => {
                return cx.report_violation(
                    "one value per slot",
                    format!("learns that a different value was chosen for slot {slot}"),
                );
            }
        }
        cx.append(Record::Decision(Chosen { slot, command }));
        self.acceptor.discard_accepted(slot);
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.finish_slot(slot);
        }
    }

    /// Returns the decisions that this node knows, starting at slot `from`.
    pub(super) fn chosen_from(&self, from: Slot) -> Vec<Chosen> {
        let chosen = self.log.all().range(from..);
        chosen.map(|(&slot, command)| Chosen { slot, command: command.clone() }).collect()
    }

    /// Executes newly chosen commands in slot order. Called at the end of every step.
    pub(super) fn execute_chosen(&mut self, cx: &mut Context<'_, Self>) {
        let previously_executed = self.executed;
        while let Some(command) = self.log.chosen(self.executed.next()) {
            self.executed = self.executed.next();
            let response = match command {
                Command::NoOp | Command::Submitted(_) => None,
                Command::Client(request) => {
                    let deduplicate = !self.config.weakenings.contains(InjectedBug::NoDedup);
                    execute(&mut self.store, &mut self.sessions, request, deduplicate)
                }
            };
            let id = command.request_id();
            if let Role::Leader(leader_state) = &mut self.role
                && let Some(waiter) = leader_state.waiters.remove(&self.executed)
            {
                // If a different value was chosen for this slot, the client's request may still be chosen for
                // another slot.
                let response = if id == Some(waiter) { response } else { Some(Answer::Unknown) };
                if let Some(response) = response {
                    cx.reply(waiter, response);
                }
            }
        }
        if self.executed > previously_executed {
            let executed = self.executed;
            cx.note(|| format!("learns that all slots up to {executed} are chosen"));
        }
    }

    /// Requests any missing decisions from `node`, which knows all slots up to `chosen` to be decided.
    pub(super) fn request_missing(&self, node: NodeId, chosen: Slot, cx: &mut Context<'_, Self>) {
        if self.log.first_unchosen() <= chosen {
            cx.send(node, Message::Missing { from: self.log.first_unchosen() });
        }
    }

    /// Sends `node` the known decisions starting at slot `from`, up to `decisions_per_message` of them.
    pub(super) fn on_missing(&self, node: NodeId, from: Slot, cx: &mut Context<'_, Self>) {
        let mut chosen = self.chosen_from(from);
        chosen.truncate(self.config.decisions_per_message);
        if !chosen.is_empty() {
            let up_to = self.log.chosen_up_to();
            cx.send(node, Message::Decisions { chosen: chosen.into(), up_to });
        }
    }

    /// Learns the requested decisions, and requests more if they advanced the log.
    pub(super) fn on_decisions(
        &mut self,
        node: NodeId,
        chosen: &[Chosen],
        up_to: Slot,
        cx: &mut Context<'_, Self>,
    ) {
        let previous_first_unchosen = self.log.first_unchosen();
        for Chosen { slot, command } in chosen {
            self.learn(*slot, command.clone(), cx);
        }
        if self.log.first_unchosen() > previous_first_unchosen {
            self.request_missing(node, up_to, cx);
        }
    }
}
