//! Client reads, and the read modes that bypass the log.
//!
//! For a *read-index* read (dissertation, section 6.4), the leader records its commit index, confirms its
//! leadership with a round of heartbeats, waits until that index is applied, and reads its state machine.
//! There are two pitfalls, each with an injected bug:
//! - A new leader does not yet know the commit index. However, every entry committed by an earlier leader
//!   precedes the new leader's no-op, so it uses a read index no lower than the index of that no-op.
//! - Only heartbeats sent after the read arrived can confirm it. Requests and replies carry a round number,
//!   and a read waits until a majority has acknowledged its round or a later one.
//!
//! *Lease reads* skip the heartbeat round (`lease.rs`). *Follower reads* get a read index from the leader and
//! are served locally (`follower_reads.rs`).
//!
//! Two non-linearizable modes exist for comparison. With `Reads::LeaderMemory`, the leader skips the round,
//! so a partitioned and deposed leader serves stale reads. With `Reads::Local`, any lagging node can serve
//! stale reads.

use anachron_node::{Context, Refusal, Request};
use anachron_vocabulary::NodeId;

use crate::common::Nonce;

use super::config::Reads;
use super::injected_bugs::InjectedBug;
use super::leader_state::LeaderState;
use super::log::Index;
use super::messages::{Message, Round};
use super::{Raft, Role};

/// The requester of a read index.
#[derive(Debug)]
pub(super) enum ReadRequester {
    /// A client of this node.
    Client(Request),
    /// Another node, for a follower read. `ticket` is the ID of its `ReadIndex` request.
    Node { node: NodeId, ticket: Nonce },
}

/// A read that the leader cannot serve yet.
#[derive(Debug)]
pub(super) struct PendingRead {
    pub(super) requester: ReadRequester,
    /// The read index, which the serving node must apply first.
    pub(super) index: Index,
    /// The round that a majority must acknowledge first.
    pub(super) round: Round,
}

impl LeaderState {
    /// Returns the latest round that `node` has acknowledged. For the leader itself, this is the current
    /// round.
    pub(super) fn acked_round(&self, node: NodeId, me: NodeId) -> Round {
        if node == me { self.round } else { self.progress[node.index()].round }
    }
}

impl Raft {
    /// Handles a client read according to the configured read mode.
    pub(super) fn read(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let is_leader = self.is_leader();
        match self.config.effective_reads() {
            Reads::Local => self.serve_local_read(&request, cx),
            Reads::FollowerReadIndex if !is_leader => self.request_read_index(request, cx),
            _ if !is_leader => cx.refuse(request.id, Refusal::NotLeader { leader: self.leader }),
            Reads::ThroughLog => self.propose(request, cx),
            Reads::LeaderMemory => self.serve_local_read(&request, cx),
            Reads::Lease if self.holds_lease(cx) => {
                self.state_lease_read(cx);
                self.serve_local_read(&request, cx);
            }
            Reads::Lease => {
                cx.note(|| "has no valid lease and confirms its leadership with a majority".to_owned());
                self.start_read_index(ReadRequester::Client(request), cx);
            }
            Reads::ReadIndex | Reads::FollowerReadIndex => {
                self.start_read_index(ReadRequester::Client(request), cx);
            }
        }
    }

    /// Serves a read from the current state of the state machine.
    pub(super) fn serve_local_read(&mut self, request: &Request, cx: &mut Context<'_, Self>) {
        let response = self.store.apply(request.id.client, request.key, &request.operation);
        cx.reply(request.id, response);
    }

    /// Records the read index and starts a heartbeat round.
    pub(super) fn start_read_index(&mut self, requester: ReadRequester, cx: &mut Context<'_, Self>) {
        let ignore_term_start = self.has_bug(InjectedBug::ReadIndexWithoutNoop);
        let reuse_round = self.has_bug(InjectedBug::ReadIndexReusedContext);
        let lease_time = self.lease_clock_if_enabled(cx);
        let Role::Leader(leader_state) = &mut self.role else { unreachable!("this node is the leader") };
        let index = if ignore_term_start {
            self.commit_index
        } else {
            self.commit_index.max(leader_state.term_start)
        };
        let joins_old_round = reuse_round && leader_state.round > Round(0);
        let round =
            if joins_old_round { leader_state.round } else { Self::begin_round(leader_state, lease_time) };
        leader_state.reads.push_back(PendingRead { requester, index, round });
        self.broadcast_append(cx);
    }

    /// Serves this node's ready follower reads and, on the leader, the pending reads whose round is
    /// confirmed. A client's read also waits for its index to be applied, whereas a read index for another
    /// node needs only the confirmation. Rounds and indices never decrease, so reads are served in order,
    /// stopping at the first that is not ready. Called at the end of a step.
    #[inline(never)]
    pub(super) fn serve_ready_reads(&mut self, cx: &mut Context<'_, Self>) {
        self.serve_follower_reads(cx);
        let Role::Leader(leader_state) = &mut self.role else { return };
        while let Some(read) = leader_state.reads.front() {
            let is_local = matches!(read.requester, ReadRequester::Client(_));
            let is_confirmed =
                self.configurations.quorum_satisfies_with_bug(InjectedBug::LearnerConfirmsReads, |node| {
                    leader_state.acked_round(node, cx.me()) >= read.round
                });
            if !is_confirmed || is_local && self.last_applied < read.index {
                return;
            }
            let PendingRead { requester, index, .. } =
                leader_state.reads.pop_front().expect("the queue is not empty");
            match requester {
                ReadRequester::Client(request) => {
                    let response = self.store.apply(request.id.client, request.key, &request.operation);
                    cx.reply(request.id, response);
                }
                ReadRequester::Node { node, ticket } => {
                    cx.send(node, Message::ReadIndexReply { term: self.term, ticket, index: Some(index) });
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{TestNode, append, config_with_bug, journal, matched};
    use super::super::{AppendOutcome, Config, Message, Term};
    use super::*;
    use anachron_node::Answer;
    use anachron_vocabulary::{Operation, Reply, Value};

    fn matched_in_round(term: u64, index: u64, round: u64) -> Message {
        let outcome = AppendOutcome::Matched { index: Index(index) };
        Message::AppendReply { term: Term(term), round: Round(round), outcome }
    }

    fn read_response(serial: u64, value: impl Into<Value>) -> (u64, Answer) {
        (serial, Answer::Ok(Reply::Value(value.into())))
    }

    /// Returns a leader of term 1 whose register holds 5.
    fn leader(config: Config) -> TestNode {
        let mut node = TestNode::new(3, config, vec![]);
        node.elect();
        node.receive(1, matched(1, 1));
        node.request(1, Operation::Write(5.into()));
        node.sync();
        node.receive(1, matched(1, 2));
        assert_eq!(node.take_responses(), [(1, Answer::Ok(Reply::Done))]);
        node.take_sent();
        node
    }

    #[test]
    fn read_waits_for_round_started_after_it_arrived() {
        let mut node = leader(Config::original());
        node.request(2, Operation::Read);
        node.request(3, Operation::Read);
        assert_eq!(node.take_responses(), []);
        node.receive(1, matched_in_round(1, 2, 0));
        assert_eq!(node.take_responses(), [], "an acknowledgement from before the reads proves nothing");
        node.receive(2, matched_in_round(1, 2, 1));
        assert_eq!(node.take_responses(), [read_response(2, 5)], "the later read waits for its own round");
        node.receive(2, matched_in_round(1, 2, 2));
        assert_eq!(node.take_responses(), [read_response(3, 5)]);
    }

    #[test]
    fn conflict_reply_confirms_leadership() {
        let mut node = leader(Config::original());
        node.request(2, Operation::Read);
        let outcome = AppendOutcome::Conflict { previous_index: Index(2), term: Term(0), first: Index(1) };
        node.receive(2, Message::AppendReply { term: Term(1), round: Round(1), outcome });
        assert_eq!(node.take_responses(), [read_response(2, 5)]);
    }

    /// A `StaleTerm` reply carries the current term, but echoes a round from an earlier term.
    #[test]
    fn stale_term_reply_does_not_confirm_round() {
        let confirms = |config| {
            let mut node = leader(config);
            node.request(2, Operation::Read);
            let outcome = AppendOutcome::StaleTerm;
            node.receive(2, Message::AppendReply { term: Term(1), round: Round(50), outcome });
            node.take_responses().len() == 1
        };
        assert!(!confirms(Config::original()));
        assert!(confirms(config_with_bug(InjectedBug::StaleReplyCounts)));
    }

    #[test]
    fn isolated_leader_blocks_reads_and_rejects_them_when_deposed() {
        let mut node = leader(Config::original());
        node.request(2, Operation::Read);
        assert_eq!(node.take_responses(), []);
        node.receive(2, append(2, (2, 1), &[2], 2));
        let rejected = Answer::Refused(Refusal::NotLeader { leader: Some(NodeId(2)) });
        assert_eq!(node.take_responses(), [(2, rejected)]);

        for config in [
            Config { reads: Reads::LeaderMemory, ..Config::original() },
            config_with_bug(InjectedBug::ReadLeaderMemory),
        ] {
            let mut node = leader(config);
            node.request(2, Operation::Read);
            assert_eq!(
                node.take_responses(),
                [read_response(2, 5)],
                "the read is served without confirmation"
            );
        }
    }

    #[test]
    fn new_leader_serves_reads_only_after_no_op_commits() {
        let response_counts = |config| {
            let mut node = TestNode::new(3, config, journal(3, &[1, 1]));
            node.elect();
            node.request(1, Operation::Read);
            node.receive(1, matched_in_round(4, 2, 1));
            let early = node.take_responses().len();
            node.receive(1, matched_in_round(4, 3, 1));
            (early, node.take_responses().len())
        };
        assert_eq!(response_counts(Config::original()), (0, 1));
        assert_eq!(response_counts(config_with_bug(InjectedBug::ReadIndexWithoutNoop)), (1, 0));
    }

    #[test]
    fn read_through_log_appends_entry() {
        let mut node = leader(Config { reads: Reads::ThroughLog, ..Config::original() });
        node.request(2, Operation::Read);
        node.sync();
        assert_eq!((node.raft.log().last_index(), node.take_responses()), (Index(3), vec![]));
        node.receive(2, matched(1, 3));
        assert_eq!(node.take_responses(), [read_response(2, 5)]);
    }

    #[test]
    fn follower_rejects_requests_with_leader_hint() {
        let mut node = TestNode::new(3, Config::original(), vec![]);
        node.receive(2, append(1, (0, 0), &[1], 0));
        for (serial, operation) in [(1, Operation::Read), (2, Operation::Acquire)] {
            node.request(serial, operation);
            let rejected = Answer::Refused(Refusal::NotLeader { leader: Some(NodeId(2)) });
            assert_eq!(node.take_responses(), [(serial, rejected)]);
        }
        assert_eq!(node.terms(), [1], "nothing was appended");
    }
}
