//! Log replication (Raft, section 5.3).
//!
//! Each `AppendEntries` identifies the entry that precedes its new entries. A follower whose entry at that
//! index is missing or different rejects the request, and reports the first index of the conflicting term.
//! The leader can then back up one term at a time rather than one entry at a time. By induction, two logs
//! that share an entry are identical up to that entry (Log Matching).
//!
//! Unless entries are pipelined (`pipelining.rs`), at most one batch is in flight to each follower, and newer
//! entries wait for the next batch. Entries that are not acknowledged within a heartbeat interval are resent
//! with the next message. A follower that has been sent nothing for an interval gets a heartbeat, so a lost
//! message costs one interval. A follower that needs compacted entries is sent a snapshot instead
//! (`snapshot.rs`).
//!
//! A follower responds to the leader of its term even if they are not in each other's configuration
//! (dissertation, section 4.1). Configurations determine quorums and recipients, not which messages are
//! accepted. Byte-based flow control is not implemented.

use anachron_node::{Context, StepFact};
use anachron_vocabulary::NodeId;

use super::injected_bugs::InjectedBug;
use super::log::{Entries, Entry, Index, Term};
use super::messages::{AppendEntries, AppendOutcome, Message, Round};
use super::{Raft, Role, Timer};

impl Raft {
    /// Sends new entries to every follower that has none in flight, or to which they can be pipelined.
    pub(super) fn replicate_to_all(&mut self, cx: &mut Context<'_, Self>) {
        self.for_each_follower(cx, Self::replicate_to);
    }

    /// Calls `action` for every member except this node. `action` must not change the membership.
    #[inline]
    fn for_each_follower(
        &mut self,
        cx: &mut Context<'_, Self>,
        mut action: impl FnMut(&mut Self, NodeId, &mut Context<'_, Self>),
    ) {
        let mut position = 0;
        while let Some(&member) = self.configurations.current().members().get(position) {
            if member != cx.me() {
                action(self, member, cx);
            }
            position += 1;
        }
    }

    /// Checks the quorum and aborts an expired leadership transfer. If this node is still the leader, starts
    /// a lease renewal, sends `AppendEntries` to each follower that has been sent nothing for a heartbeat
    /// interval, and sets the timer for the next such deadline.
    pub(super) fn on_heartbeat_timer(&mut self, cx: &mut Context<'_, Self>) {
        self.check_quorum(cx);
        self.abort_expired_transfer(cx);
        if !self.is_leader() {
            return;
        }
        self.begin_lease_renewal(cx);
        let (interval, now) = (self.config.heartbeat_interval, cx.now());
        let mut next_deadline = now + interval;
        self.for_each_follower(cx, |raft, peer, cx| {
            let Role::Leader(leader_state) = &raft.role else { return };
            let deadline = leader_state.progress[peer.index()].last_message + interval;
            if deadline <= now {
                raft.send_append(peer, cx);
            } else {
                next_deadline = next_deadline.min(deadline);
            }
        });
        cx.set_timer(Timer::Heartbeat, next_deadline.since(now));
    }

    /// Sends `AppendEntries` to every follower, with entries if there are any to send.
    pub(super) fn broadcast_append(&mut self, cx: &mut Context<'_, Self>) {
        self.for_each_follower(cx, Self::send_append);
    }

    /// Sends entries to `peer` if it is missing some and none are in flight, or if they can be pipelined.
    fn replicate_to(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let progress = &leader_state.progress[peer.index()];
        let waits_for_snapshot = progress.next_index <= self.log.base()
            && !progress.can_send_snapshot(cx.now(), self.config.election_timeout_max);
        let is_busy =
            waits_for_snapshot || progress.has_entries_in_flight(cx.now(), self.config.heartbeat_interval);
        if !is_busy && progress.next_index <= self.log.last_index() {
            self.send_append(peer, cx);
        } else if self.is_pipelined && !waits_for_snapshot {
            self.pipeline_to(peer, cx);
        }
    }

    /// Sends `peer` the next batch of entries, a snapshot if they have been compacted, or a heartbeat if
    /// there is nothing to send yet.
    pub(super) fn send_append(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let progress = &mut leader_state.progress[peer.index()];
        progress.last_message = cx.now();
        let mut previous_index = progress.next_index.previous();
        let needs_snapshot = previous_index < self.log.base();
        if needs_snapshot {
            if progress.can_send_snapshot(cx.now(), self.config.election_timeout_max) {
                return self.send_snapshot(peer, cx);
            }
            // Send a heartbeat at the earliest index whose term is still known.
            previous_index = self.log.base();
        }
        let is_busy =
            needs_snapshot || progress.has_entries_in_flight(cx.now(), self.config.heartbeat_interval);
        let entries = if is_busy || progress.next_index > self.log.last_index() {
            Entries::default()
        } else {
            let limit = self.config.entries_per_message;
            let count = self.log.tail(previous_index).len().min(limit);
            if leader_state.batch.0 != progress.next_index || leader_state.batch.1.len() != count {
                leader_state.batch = (progress.next_index, self.log.batch(progress.next_index, limit));
            }
            (progress.sent, progress.sent_at) = (previous_index.plus(count), cx.now());
            leader_state.batch.1.clone()
        };
        let previous_term = self.log.term_at(previous_index).expect("the leader has the previous entry");
        let append = AppendEntries {
            term: self.term,
            previous_index,
            previous_term,
            entries,
            commit: self.commit_index,
            round: leader_state.round,
        };
        cx.send(peer, Message::AppendEntries(append));
    }

    /// Handles `AppendEntries`. `on_message` has already adopted any higher term, so the request's term is at
    /// most ours.
    pub(super) fn on_append_entries(
        &mut self,
        from: NodeId,
        append: &AppendEntries,
        cx: &mut Context<'_, Self>,
    ) {
        let outcome = if append.term < self.term {
            cx.fact(|| StepFact::OutdatedTerm);
            AppendOutcome::StaleTerm
        } else if self.is_leader() {
            self.report_second_leader(from, cx);
            return;
        } else {
            self.follow_leader(from, cx);
            self.check_and_append(append, cx)
        };
        let sync_up_to = match outcome {
            AppendOutcome::Matched { index } if !self.has_bug(InjectedBug::AckBeforeFsync) => index,
            _ => Index::ZERO,
        };
        let reply = Message::AppendReply { term: self.term, round: append.round, outcome };
        self.send_when_durable(from, sync_up_to, reply, cx);
    }

    pub(super) fn report_second_leader(&self, from: NodeId, cx: &mut Context<'_, Self>) {
        let term = self.term;
        cx.report_violation(
            "Election Safety",
            format!("receives a message from {from}, a second leader in term {term}"),
        );
    }

    /// Accepts `leader` as the leader of the current term, and restarts the election timer and leader
    /// stickiness (`check_quorum.rs`).
    #[inline(always)]
    #[allow(clippy::inline_always)] // on the hot path of nearly every step
    pub(super) fn follow_leader(&mut self, leader: NodeId, cx: &mut Context<'_, Self>) {
        if self.has_bug(InjectedBug::VoteClearedOnStepdown) && matches!(self.role, Role::Candidate { .. }) {
            self.clear_vote();
        }
        if !matches!(self.role, Role::Follower) {
            self.role = Role::Follower;
        }
        self.last_leader_contact = Some(cx.now());
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            let term = self.term;
            cx.note(|| format!("follows {leader} in term {term}"));
        }
        self.reset_election_timer(cx);
    }

    /// Clears the vote, which must normally last for the entire term. Only for
    /// `raft-vote-cleared-on-stepdown`.
    fn clear_vote(&mut self) {
        self.voted_for = None;
        self.vote_is_saved = false;
    }

    /// Runs the consistency check and, if it passes, appends the entries and advances the commit index.
    fn check_and_append(&mut self, append: &AppendEntries, cx: &mut Context<'_, Self>) -> AppendOutcome {
        let base = self.log.base();
        if append.previous_index < base {
            return self.append_after_base(append, cx);
        }
        let previous_index = append.previous_index;
        let local_term = self.log.term_at(previous_index);
        if local_term != Some(append.previous_term) {
            if self.has_bug(InjectedBug::VoteClearedOnStepdown) {
                self.clear_vote();
            }
            let (term, first) = local_term.map_or((Term(0), self.log.last_index().next()), |term| {
                (term, self.log.first_of_term_at(previous_index))
            });
            cx.fact(|| StepFact::LogMismatch);
            return AppendOutcome::Conflict { previous_index, term, first };
        }
        if !append.entries.is_empty() || self.has_bug(InjectedBug::TruncateOnAnyAppend) {
            self.merge_entries(previous_index, &append.entries, cx);
        }
        // The request proves only that the logs match up to here. Later entries may be left over from another
        // leader.
        let verified = previous_index.plus(append.entries.len());
        self.update_follower_commit(append.commit, verified, cx);
        let index = if self.has_bug(InjectedBug::AckOwnLastIndex) { self.log.last_index() } else { verified };
        AppendOutcome::Matched { index }
    }

    /// Handles a request that starts before the log's base. Compacted entries are committed and therefore
    /// match the leader's, so only the entries after the base are compared.
    fn append_after_base(&mut self, append: &AppendEntries, cx: &mut Context<'_, Self>) -> AppendOutcome {
        let base = self.log.base();
        let verified = append.previous_index.plus(append.entries.len());
        if verified > base {
            let compacted =
                usize::try_from(base.0 - append.previous_index.0).expect("less than the number of entries");
            self.merge_entries(base, &append.entries[compacted..], cx);
        }
        self.update_follower_commit(append.commit, verified, cx);
        AppendOutcome::Matched { index: verified }
    }

    /// Merges `entries`, which follow index `previous`, into the log. Truncates only at the first conflict,
    /// because a delayed request must not remove later entries that have been acknowledged.
    fn merge_entries(&mut self, previous: Index, entries: &[Entry], cx: &mut Context<'_, Self>) {
        if self.has_bug(InjectedBug::TruncateOnAnyAppend) && previous < self.log.last_index() {
            self.truncate_log(previous, cx);
        }
        let matches = |(offset, entry): (usize, &Entry)| {
            self.log.term_at(previous.plus(offset + 1)) == Some(entry.term)
        };
        let Some(first_new) = entries.iter().enumerate().position(|item| !matches(item)) else { return };
        let mut leftover = Vec::new();
        let keep = previous.plus(first_new);
        if keep < self.log.last_index() {
            if self.has_bug(InjectedBug::KeepConflictingTail) {
                leftover.extend_from_slice(self.log.tail(previous.plus(entries.len())));
            }
            self.truncate_log(keep, cx);
        }
        for entry in entries[first_new..].iter().chain(&leftover) {
            self.append_entry(entry.clone(), cx);
        }
    }

    /// Handles a follower's response. Responses from earlier terms, or to requests from earlier terms, are
    /// ignored. A higher term has already made this node step down.
    pub(super) fn on_append_reply(
        &mut self,
        from: NodeId,
        term: Term,
        (round, outcome): (Round, AppendOutcome),
        cx: &mut Context<'_, Self>,
    ) {
        let last_index = self.log.last_index();
        let Role::Leader(leader_state) = &mut self.role else { return };
        if term < self.term {
            return;
        }
        // `StaleTerm` means that the request was sent in an earlier term. Rounds restart at zero in each
        // term, so the echoed round confirms nothing about this one.
        let is_stale = outcome == AppendOutcome::StaleTerm;
        if is_stale && !self.config.weakenings.contains(InjectedBug::StaleReplyCounts) {
            return;
        }
        if round > leader_state.round {
            cx.report_violation(
                "no answer before its round",
                format!("receives a response from {from} for a heartbeat round that has not started"),
            );
        }
        let progress = &mut leader_state.progress[from.index()];
        progress.round = progress.round.max(round);
        progress.last_response = cx.now();
        self.extend_lease(cx);
        let Role::Leader(leader_state) = &mut self.role else { return };
        let progress = &mut leader_state.progress[from.index()];
        match outcome {
            AppendOutcome::Matched { index } => {
                let (index, is_promoting) = (index.min(last_index), !leader_state.promotions.is_empty());
                progress.next_index = progress.next_index.max(index.next());
                if progress.pending_snapshot.is_some_and(|transfer| index >= transfer.last_index) {
                    progress.pending_snapshot = None;
                }
                if index >= self.last_applied {
                    progress.restoring_since = None;
                }
                if index > progress.match_index {
                    progress.match_index = index;
                    if self.is_pipelined {
                        // The entries that are still in flight get a new timeout.
                        (progress.is_probing, progress.sent_at) = (false, cx.now());
                    }
                    leader_state.match_version += 1;
                    self.maybe_commit(cx);
                }
                self.replicate_to(from, cx);
                if is_promoting {
                    self.check_catch_up(from, cx);
                }
            }
            AppendOutcome::Conflict { previous_index, .. }
                if self.is_pipelined && progress.has_gap_before(previous_index) =>
            {
                (progress.is_probing, progress.sent) = (true, progress.match_index);
                self.send_append(from, cx);
            }
            AppendOutcome::Conflict { previous_index, term, first } => {
                // Ignore rejections of any index other than the one currently being probed.
                if previous_index == progress.next_index.previous() && previous_index > Index::ZERO {
                    // If the leader also has entries from the follower's conflicting term, resume after the
                    // last of them. Otherwise skip that entire term.
                    let last_of_term = self.log.last_with_term_at_most(term, previous_index);
                    let has_term = term > Term(0) && self.log.term_at(last_of_term) == Some(term);
                    let hint = if has_term { last_of_term.next() } else { first };
                    progress.next_index = hint.min(previous_index).max(Index(1));
                    progress.sent = progress.next_index.previous();
                    self.send_append(from, cx);
                }
            }
            AppendOutcome::StaleTerm => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::super::testing::{TestNode, append, config_with_bug, journal, matched};
    use super::*;
    use anachron_vocabulary::VirtualDuration;

    fn follower(config: Config, term: u64, terms: &[u64]) -> TestNode {
        TestNode::new(3, config, journal(term, terms))
    }

    /// Returns how many round trips the leader of term 8 in Figure 7 needs to repair a follower whose log has
    /// these terms.
    fn round_trips_to_repair(terms: &[u64]) -> usize {
        let leader_terms = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
        let mut leader = TestNode::new(3, Config::original(), journal(7, &leader_terms));
        leader.elect();
        let mut follower = follower(Config::original(), 7, terms);
        leader.fire_timer(Timer::Heartbeat);
        for exchange in 1.. {
            let (_, message) =
                leader.take_sent().into_iter().find(|(to, _)| *to == NodeId(1)).expect("a message");
            follower.receive(0, message);
            follower.sync();
            let (_, reply) = follower.take_sent().pop().expect("a reply");
            let done = matches!(&reply, Message::AppendReply { outcome: AppendOutcome::Matched { .. }, .. });
            leader.receive(1, reply);
            if done {
                assert_eq!(follower.raft.log().entries(), leader.raft.log().entries());
                return exchange;
            }
        }
        unreachable!("the loop ends by returning")
    }

    #[test]
    fn figure_7_followers_are_repaired_term_by_term() {
        assert_eq!(round_trips_to_repair(&[1, 1, 1, 4, 4, 5, 5, 6, 6]), 2, "(a) one entry missing");
        assert_eq!(round_trips_to_repair(&[1, 1, 1, 4]), 2, "(b) many missing");
        assert_eq!(round_trips_to_repair(&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6]), 1, "(c) one extra entry");
        assert_eq!(round_trips_to_repair(&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7]), 1, "(d) two extra entries");
        assert_eq!(round_trips_to_repair(&[1, 1, 1, 4, 4, 4, 4]), 3, "(e) both missing and extra entries");
        assert_eq!(round_trips_to_repair(&[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]), 3, "(f) two conflicting terms");
        assert_eq!(round_trips_to_repair(&[]), 2, "an empty log");
    }

    #[test]
    fn delayed_append_keeps_matching_entries() {
        let mut node = follower(Config::original(), 2, &[1, 2, 2]);
        node.receive(1, append(2, (1, 1), &[2], 0));
        assert_eq!(node.terms(), [1, 2, 2]);
        assert_eq!(
            node.take_append_outcome(),
            Some(AppendOutcome::Matched { index: Index(2) }),
            "only the verified prefix is acknowledged"
        );
        node.receive(1, append(2, (1, 1), &[], 0));
        assert_eq!(node.take_append_outcome(), Some(AppendOutcome::Matched { index: Index(1) }));

        let mut node = follower(config_with_bug(InjectedBug::TruncateOnAnyAppend), 2, &[1, 2, 2]);
        node.receive(1, append(2, (1, 1), &[2], 0));
        assert_eq!(node.terms(), [1, 2]);

        let mut node = follower(config_with_bug(InjectedBug::AckOwnLastIndex), 2, &[1, 2, 2]);
        node.receive(1, append(2, (1, 1), &[2], 0));
        assert_eq!(node.take_append_outcome(), Some(AppendOutcome::Matched { index: Index(3) }));
    }

    #[test]
    fn conflict_truncates_all_following_entries() {
        let mut node = follower(Config::original(), 2, &[1, 2, 2, 2]);
        node.receive(1, append(3, (1, 1), &[3], 0));
        assert_eq!(node.terms(), [1, 3]);
        let record_count = node.journal.len();
        node.restart(record_count);
        assert_eq!(node.terms(), [1, 3], "the truncation survives a restart");

        let mut node = follower(config_with_bug(InjectedBug::KeepConflictingTail), 2, &[1, 2, 2, 2]);
        node.receive(1, append(3, (1, 1), &[3], 0));
        assert_eq!(node.terms(), [1, 3, 2, 2]);
    }

    #[test]
    fn entries_are_acknowledged_only_when_durable() {
        let mut node = follower(Config::original(), 2, &[1]);
        node.receive(1, append(2, (1, 1), &[2], 0));
        assert_eq!(node.take_append_outcome(), None);
        node.receive(1, append(2, (1, 1), &[], 0));
        assert_eq!(
            node.take_append_outcome(),
            Some(AppendOutcome::Matched { index: Index(1) }),
            "entry 1 is durable"
        );
        node.sync();
        assert_eq!(node.take_append_outcome(), Some(AppendOutcome::Matched { index: Index(2) }));

        let mut node = follower(config_with_bug(InjectedBug::AckBeforeFsync), 2, &[1]);
        node.receive(1, append(2, (1, 1), &[2], 0));
        assert_eq!(node.take_append_outcome(), Some(AppendOutcome::Matched { index: Index(2) }));
    }

    #[test]
    fn append_from_stale_leader_is_rejected() {
        let mut node = follower(Config::original(), 5, &[1]);
        node.receive(1, append(4, (0, 0), &[4, 4], 2));
        assert_eq!(node.take_append_outcome(), Some(AppendOutcome::StaleTerm));
        assert_eq!((node.terms(), node.raft.commit_index()), (vec![1], Index::ZERO));
    }

    /// Takes the sent messages, and returns the number of entries in each one addressed to `NodeId(1)`.
    fn batch_sizes(node: &mut TestNode) -> Vec<usize> {
        let sent = node.take_sent();
        let to_follower = sent.iter().filter(|(to, _)| *to == NodeId(1));
        to_follower
            .map(|(_, message)| match message {
                Message::AppendEntries(append) => append.entries.len(),
                other => panic!("expected AppendEntries, got {other:?}"),
            })
            .collect()
    }

    #[test]
    fn entries_are_batched_while_others_are_in_flight() {
        let mut node = TestNode::new(3, Config::original(), vec![]);
        node.elect();
        for serial in 1..=3 {
            node.request(serial, anachron_vocabulary::Operation::Acquire);
        }
        assert_eq!(batch_sizes(&mut node), [0; 0], "the no-op is still in flight");
        node.receive(1, matched(1, 1));
        assert_eq!(batch_sizes(&mut node), [3]);
        node.receive(1, matched(1, 1));
        assert_eq!(batch_sizes(&mut node), [0; 0], "a duplicated response sends nothing");
        node.fire_timer(Timer::Heartbeat);
        assert_eq!(batch_sizes(&mut node), [3], "resent after a heartbeat interval");
    }

    #[test]
    fn lost_entries_are_resent_despite_frequent_heartbeats() {
        let mut node = TestNode::new(3, Config::original(), vec![]);
        node.elect();
        let interval = Config::original().heartbeat_interval;
        let mut sizes = Vec::new();
        for serial in 1..=4 {
            node.advance(VirtualDuration(interval.0 / 2));
            node.request(serial, anachron_vocabulary::Operation::Read);
            sizes.extend(batch_sizes(&mut node));
        }
        assert_eq!(sizes, [0, 1, 0, 1], "the no-op is resent once per interval");
    }

    #[test]
    fn heartbeat_is_skipped_after_recent_message() {
        let mut node = TestNode::new(3, Config::original(), vec![]);
        node.elect();
        node.receive(1, matched(1, 1));
        let interval = Config::original().heartbeat_interval;
        node.advance(VirtualDuration(interval.0 / 2));
        node.request(1, anachron_vocabulary::Operation::Read);
        assert_eq!(batch_sizes(&mut node), [0]);
        node.step(Raft::on_heartbeat_timer);
        assert_eq!(batch_sizes(&mut node), [0; 0], "the last message was sent within the interval");
        node.fire_timer(Timer::Heartbeat);
        assert_eq!(batch_sizes(&mut node), [0]);
    }

    #[test]
    fn batch_respects_entries_per_message() {
        let config = Config { entries_per_message: 2, ..Config::original() };
        let mut node = TestNode::new(3, config, journal(1, &[1, 1, 1, 1]));
        node.elect();
        let short = AppendOutcome::Conflict { previous_index: Index(4), term: Term(0), first: Index(1) };
        node.receive(1, Message::AppendReply { term: Term(2), round: Round(0), outcome: short });
        assert_eq!(batch_sizes(&mut node), [2]);
        node.receive(1, matched(2, 2));
        assert_eq!(batch_sizes(&mut node), [2]);
        node.receive(1, matched(2, 4));
        assert_eq!(batch_sizes(&mut node), [1]);
    }

    #[test]
    fn outdated_conflict_reply_is_ignored() {
        let mut node = TestNode::new(3, Config::original(), journal(1, &[1, 1]));
        node.elect();
        let old = AppendOutcome::Conflict { previous_index: Index(1), term: Term(0), first: Index(1) };
        node.receive(1, Message::AppendReply { term: Term(2), round: Round(0), outcome: old });
        assert_eq!(batch_sizes(&mut node), [0; 0]);
    }
}
