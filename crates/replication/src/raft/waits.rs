//! Says what each open request waits for, by the conditions of `commit.rs`, `reads.rs` and `follower_reads.rs`.
//!
//! ```text
//! n1 waits for n2 or n3, as a majority must confirm that it still leads
//! ```

use anachron_node::{Context, RequestId, StepFact};
use anachron_vocabulary::NodeId;

use super::leader_state::LeaderState;
use super::log::{Command, Index};
use super::reads::ReadRequester;
use super::{Raft, Role};
use crate::common::{majority, waits};

const LOGS_IN_TURN: &str = "a majority must log the operation first, and a follower is sent it only after \
    acknowledging the earlier entries (unless `pipelining=true`)";

impl Raft {
    #[cold]
    pub(super) fn waits(&self, cx: &Context<'_, Self>) -> Vec<StepFact> {
        let mut facts = Vec::new();
        if let Role::Leader(leader_state) = &self.role {
            facts.extend(self.waits_of_entries(leader_state, cx.me()));
            facts.extend(self.waits_of_reads(leader_state, cx.me()));
        } else if let Some(leader) = self.leader {
            let reason = "a follower must catch up with a confirmed leader before it serves a read";
            facts.extend(
                self.follower_reads.iter().map(|read| waits::for_node(read.request.id, leader, reason)),
            );
        }
        facts
    }

    fn waits_of_entries(&self, leader_state: &LeaderState, me: NodeId) -> impl Iterator<Item = StepFact> {
        (self.commit_index.0 + 1..=self.log.last_index().0).map(Index).filter_map(move |index| {
            let request = match &self.log.get(index)?.command {
                Command::Client(request) => request.id,
                Command::Submitted(submission) => submission.request.id,
                Command::NoOp | Command::Configuration(_) => return None,
            };
            // A lagging follower is no obstacle if the others that were sent the entry make a majority.
            let voters = self.configuration().voters();
            let sent = voters
                .iter()
                .filter(|&&voter| voter == me || leader_state.progress[voter.index()].sent >= index);
            let is_held_back = !self.is_pipelined && sent.count() < majority(voters.len());
            let reason = if is_held_back { LOGS_IN_TURN } else { waits::MAJORITY_LOGS };
            self.wait_for_majority(request, me, |voter| self.matched(voter) >= index, reason)
        })
    }

    fn waits_of_reads(&self, leader_state: &LeaderState, me: NodeId) -> impl Iterator<Item = StepFact> {
        leader_state.reads.iter().filter_map(move |read| {
            let ReadRequester::Client(request) = &read.requester else { return None };
            let has_confirmed = |voter| leader_state.acked_round(voter, me) >= read.round;
            let reason = "a majority must confirm that it still leads";
            self.wait_for_majority(request.id, me, has_confirmed, reason).or_else(|| {
                let reason = "a majority must log the first entry of its term before it serves a read";
                self.wait_for_majority(request.id, me, |voter| self.matched(voter) >= read.index, reason)
            })
        })
    }

    fn wait_for_majority(
        &self,
        request: RequestId,
        me: NodeId,
        has_responded: impl Fn(NodeId) -> bool,
        reason: &str,
    ) -> Option<StepFact> {
        // One fact cannot state the two majorities of joint consensus.
        if !self.configuration().outgoing().is_empty() {
            return None;
        }
        let voters = self.configuration().voters();
        let has_responded = |voter| voter == me || has_responded(voter);
        waits::for_quorum(request, majority(voters.len()), voters.iter().copied(), has_responded, reason)
    }
}
