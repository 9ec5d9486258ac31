//! The handling of client requests (DDIA §5, Leaders and followers).

use anachron_node::{Answer, Context, Refusal, Request};

use super::{Command, Entry, PendingWrite, Reads, Role, SingleLeader};

impl SingleLeader {
    /// Handles a client's request. The leader accepts writes and followers redirect them. `Config::reads`
    /// determines which nodes serve reads.
    pub(super) fn handle_request(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if request.operation.is_read() && self.config.reads == Reads::Any {
            return cx.reply(request.id, self.state.read(&request));
        }
        let Role::Leader(leader) = &mut self.role else {
            return cx.refuse(request.id, Refusal::NotLeader { leader: self.leader });
        };
        if request.operation.is_read() {
            // Until the epoch's no-op commits, the leader may have uncommitted writes that no other node has.
            // A read could return such a write, which would then be lost if this node failed.
            if leader.commit_index >= leader.epoch_start {
                cx.reply(request.id, self.state.read(&request));
            } else {
                leader.pending_reads.push(request);
            }
            return;
        }
        // A retry also goes through the log. It is deduplicated when it is applied, so its response never
        // precedes the original's.
        let id = request.id;
        let index = self.append(Entry { epoch: self.epoch, command: Command::Client(request) }, cx);
        let Role::Leader(leader) = &mut self.role else { unreachable!("appending does not change the role") };
        leader.pending_writes.push_back(PendingWrite { index, id, response: None });
        self.start_fallback_timer(cx);
        self.delay_shipping(index, cx.now());
        self.ship_to_all(cx);
        self.advance_commit(cx);
    }

    /// Fails the pending requests of a leader that is stepping down. Writes have an unknown outcome, because
    /// the next leader may keep them. Reads have no effect, so they are rejected.
    pub(super) fn fail_pending_requests(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        for write in leader.pending_writes.drain(..) {
            cx.reply(write.id, Answer::Unknown);
        }
        for read in leader.pending_reads.drain(..) {
            cx.refuse(read.id, Refusal::NotLeader { leader: self.leader });
        }
    }
}
