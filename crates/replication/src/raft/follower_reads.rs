//! Follower reads (dissertation, section 6.4).
//!
//! A follower or learner that receives a read requests a read index from the leader. The leader determines
//! the index as it would for a client's read, including the heartbeat round. The follower waits until it has
//! applied that index and then serves the read from its own state, which takes load off the leader.
//!
//! Each request carries a nonce (its *ticket*) that is unique even across restarts. Otherwise a delayed
//! response to an old request could supply an index that is too low for a new read.
//!
//! Lost requests are not resent, because the client retries. Reads that are still waiting for an index are
//! rejected when the node learns of a new term, which is always safe.

use anachron_node::{Context, Refusal, Request};
use anachron_vocabulary::NodeId;

use crate::common::{Nonce, Nonces};

use super::Raft;
use super::injected_bugs::InjectedBug;
use super::log::Index;
use super::messages::Message;
use super::reads::ReadRequester;

/// A client read for which this node has requested a read index.
#[derive(Debug)]
pub(super) struct FollowerRead {
    ticket: Nonce,
    pub(super) request: Request,
    /// The read index, once the leader has responded.
    index: Option<Index>,
}

impl Raft {
    /// Requests a read index from the leader for a read received by a non-leader. Rejects the read if no
    /// leader is known.
    pub(super) fn request_read_index(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let Some(leader) = self.leader else {
            return cx.refuse(request.id, Refusal::NotLeader { leader: None });
        };
        // A client has at most one outstanding request, so drop any earlier read from it.
        self.follower_reads.retain(|read| read.request.id.client != request.id.client);
        let ticket = self.read_request_ids.get_or_insert_with(|| Nonces::new(cx.random())).fresh();
        self.follower_reads.push(FollowerRead { ticket, request, index: None });
        cx.send(leader, Message::ReadIndex { term: self.term, ticket });
    }

    /// Handles a `ReadIndex` request from another node.
    pub(super) fn on_read_index(&mut self, from: NodeId, ticket: Nonce, cx: &mut Context<'_, Self>) {
        if self.is_leader() {
            self.start_read_index(ReadRequester::Node { node: from, ticket }, cx);
        } else {
            cx.send(from, Message::ReadIndexReply { term: self.term, ticket, index: None });
        }
    }

    /// Handles a `ReadIndex` response. `index` is `None` if the responder is not the leader.
    pub(super) fn on_read_index_reply(
        &mut self,
        ticket: Nonce,
        index: Option<Index>,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(position) = self.follower_reads.iter().position(|read| read.ticket == ticket) else {
            return;
        };
        let no_wait = self.has_bug(InjectedBug::FollowerReadNoApplyWait);
        if let Some(index) = index {
            self.follower_reads[position].index = Some(if no_wait { Index::ZERO } else { index });
        } else {
            let read = self.follower_reads.remove(position);
            cx.refuse(read.request.id, Refusal::NotLeader { leader: None });
        }
    }

    /// Serves the follower reads whose read index has been applied.
    pub(super) fn serve_follower_reads(&mut self, cx: &mut Context<'_, Self>) {
        let mut position = 0;
        while position < self.follower_reads.len() {
            if self.follower_reads[position].index.is_some_and(|index| index <= self.last_applied) {
                let read = self.follower_reads.remove(position);
                self.serve_local_read(&read.request, cx);
            } else {
                position += 1;
            }
        }
    }

    /// Rejects the reads that are still waiting for a read index, after a suspected leader change. An index
    /// that has already been received remains valid for its read.
    pub(super) fn reject_reads_without_index(&mut self, leader: Option<NodeId>, cx: &mut Context<'_, Self>) {
        self.follower_reads.retain(|read| {
            let keep = read.index.is_some();
            if !keep {
                cx.refuse(read.request.id, Refusal::NotLeader { leader });
            }
            keep
        });
    }
}
