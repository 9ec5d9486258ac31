//! Promotion and election of a new leader (DDIA §5, Handling node outages), and fencing of the old one (§8,
//! The leader and the lock; Fencing tokens).

use std::collections::VecDeque;

use anachron_node::{Context, IgnoredCommand, Position, StepFact};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::replication::Progress;
use super::{
    AfterPromotion, Command, Entry, EntryId, Epoch, Failover, Index, InjectedBug, LeaderState, Message,
    Record, Role, SingleLeader, Timer,
};
use crate::common::votes::VoteRefusal;

/// The number of suspicion timeouts without responses from a majority after which a leader steps down.
/// Otherwise a leader that can send but not receive would block the cluster. The leader waits for several
/// timeouts because a response may wait for a slow disk.
const CHECK_QUORUM_TIMEOUTS: u64 = 4;

// Becoming leader.
impl SingleLeader {
    /// Promotes this node at an operator's request. With automatic failover, this only starts an election.
    pub(super) fn promote(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_leader() {
            cx.ignore_command(IgnoredCommand::Because("the node is already the leader"));
            return cx.note(|| "is already the leader".to_owned());
        }
        if matches!(self.config.failover, Failover::Automatic { .. }) {
            return self.start_election(cx);
        }
        let number = self.latest_epoch + 1;
        self.become_leader(Epoch { number, leader: cx.me(), incarnation: 1 }, cx);

        if let Role::Leader(leader) = &mut self.role
            && self.config.after_promotion == AfterPromotion::ServeAlone
        {
            leader.async_fallback = true;
            self.advance_commit(cx);
        }
    }

    /// Starts a pre-vote, to check that this node could win before it increments the epoch number (Ongaro's
    /// dissertation, section 9.6). Otherwise a poorly connected node could repeatedly depose a healthy
    /// leader.
    pub(super) fn start_pre_vote(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_leader() {
            return;
        }
        self.leader = None;
        self.role = Role::PreCandidate { votes: [cx.me()].into() };
        let (number, last) = (self.latest_epoch + 1, self.log.last());
        for peer in cx.peers() {
            cx.send(peer, Message::PreVoteRequest { number, last });
        }
        self.reset_suspicion_timer(cx);
        self.maybe_start_election(cx);
    }

    /// Handles a pre-vote request. It is granted if the epoch number is new, the candidate's log is up to
    /// date and this node has no live leader.
    pub(super) fn on_pre_vote_request(
        &mut self,
        from: NodeId,
        number: u64,
        last: EntryId,
        cx: &mut Context<'_, Self>,
    ) {
        let is_behind = last < self.log.last() && !self.has_bug(InjectedBug::PromoteAny);
        let granted = number > self.latest_epoch && !is_behind && !self.has_live_leader(cx);
        if !granted {
            let refusal = match (number > self.latest_epoch, is_behind) {
                (false, _) => VoteRefusal::Outdated,
                (true, true) => VoteRefusal::NewerLog,
                (true, false) => VoteRefusal::for_leader(self.is_leader(), self.leader.is_some()),
            };
            cx.reasons(|_| [refusal.fact()]);
        }
        let number = if granted { number } else { self.latest_epoch };
        cx.send_after_sync(cx.appended(), from, Message::PreVote { number, granted });
    }

    /// Returns whether this node is the leader, or has heard from one within the suspicion timeout minus one
    /// heartbeat interval. Always true unless failover is automatic.
    fn has_live_leader(&self, cx: &Context<'_, Self>) -> bool {
        let Failover::Automatic { heartbeat_interval, suspicion_timeout } = self.config.failover else {
            return true;
        };
        let is_recent = |time: VirtualTime| cx.now().since(time) + heartbeat_interval < suspicion_timeout;
        self.is_leader() || self.last_leader_contact.is_some_and(is_recent)
    }

    /// Handles a pre-vote response.
    pub(super) fn on_pre_vote(
        &mut self,
        from: NodeId,
        number: u64,
        granted: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::PreCandidate { votes } = &mut self.role else { return };
        if granted && number == self.latest_epoch + 1 {
            votes.insert(from);
            self.maybe_start_election(cx);
        } else if number > self.latest_epoch {
            // Catch up, so that the next pre-vote uses an epoch number that is new to the other nodes.
            self.save_vote(number, None, cx);
        }
    }

    fn maybe_start_election(&mut self, cx: &mut Context<'_, Self>) {
        if matches!(&self.role, Role::PreCandidate { votes } if votes.len() > cx.nodes() / 2) {
            self.start_election(cx);
        }
    }

    /// Starts an election for the next epoch.
    pub(super) fn start_election(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_leader() {
            return;
        }
        let me = cx.me();
        let number = self.latest_epoch + 1;
        self.save_vote(number, Some(me), cx);
        self.leader = None;
        self.role = Role::Candidate { votes: [me].into() };
        let last = self.log.last();
        cx.note(|| format!("starts an election for epoch {number}"));
        // The self-vote must be durable before any request is sent. Otherwise this node could vote again
        // after a restart.
        for peer in cx.peers() {
            cx.send_after_sync(cx.appended(), peer, Message::VoteRequest { number, last });
        }
        self.reset_suspicion_timer(cx);
        self.maybe_become_leader(cx);
    }

    /// Handles a candidate's vote request.
    pub(super) fn on_vote_request(
        &mut self,
        from: NodeId,
        number: u64,
        last: EntryId,
        cx: &mut Context<'_, Self>,
    ) {
        if self.is_leader() && !self.config.leaders_step_down() {
            return;
        }
        if number > self.latest_epoch {
            self.save_vote(number, None, cx);
            self.step_down(cx);
        }
        let denied = Message::Vote { number: self.latest_epoch, granted: false };
        if number < self.latest_epoch || self.voted_for.is_some_and(|candidate| candidate != from) {
            cx.fact(|| {
                if number < self.latest_epoch { VoteRefusal::Outdated } else { VoteRefusal::AlreadyVoted }
                    .fact()
            });
            return cx.send_after_sync(cx.appended(), from, denied);
        }
        let local_last = self.log.last();
        if last < local_last && !self.has_bug(InjectedBug::PromoteAny) {
            cx.fact(|| VoteRefusal::NewerLog.fact());
            cx.note(|| {
                format!(
                    "denies its vote to {from}, whose log ends at {last:?}, behind its own at {local_last:?}"
                )
            });
            return cx.send_after_sync(cx.appended(), from, denied);
        }
        if self.voted_for.is_none() {
            self.save_vote(number, Some(from), cx);
        }
        self.reset_suspicion_timer(cx);
        cx.send_after_sync(cx.appended(), from, Message::Vote { number, granted: true });
    }

    /// Handles a vote response.
    pub(super) fn on_vote(&mut self, from: NodeId, number: u64, granted: bool, cx: &mut Context<'_, Self>) {
        if number > self.latest_epoch {
            self.save_vote(number, None, cx);
            self.step_down(cx);
        }
        if number == self.latest_epoch
            && granted
            && let Role::Candidate { votes } = &mut self.role
        {
            votes.insert(from);
            self.maybe_become_leader(cx);
        }
    }

    fn maybe_become_leader(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Candidate { votes } = &self.role else { return };
        if votes.len() > cx.nodes() / 2 {
            let number = self.latest_epoch;
            self.become_leader(Epoch { number, leader: cx.me(), incarnation: 1 }, cx);
        }
    }

    /// Becomes leader of `epoch`: persists the epoch, appends a no-op and replicates it to all followers.
    pub(super) fn become_leader(&mut self, epoch: Epoch, cx: &mut Context<'_, Self>) {
        assert!(epoch > self.epoch, "a new epoch must be newer than the current one");
        let end = self.log.end();
        cx.note(|| format!("becomes leader of epoch {epoch} with {} log entries", end.0));
        self.merge_truncated_writes(cx);
        self.enter_epoch(epoch);
        let epoch_position = cx.append(Record::Follow(epoch));
        let epoch_start = self.append(Entry { epoch, command: Command::Opening }, cx);
        let followers = cx.peers().map(|peer| (peer, Progress::new(end, false, cx.now()))).collect();
        self.install_leader_state(LeaderState::new(epoch_start, epoch_position, followers), cx);
        self.ship_to_all(cx);
        self.advance_commit(cx);
    }

    /// Becomes leader of the initial epoch. A no-op is unnecessary, because every node knows the epoch and
    /// the log is empty.
    pub(super) fn become_initial_leader(&mut self, cx: &mut Context<'_, Self>) {
        // Persist the epoch anyway, so that a restart starts a new incarnation.
        let epoch_position = cx.append(Record::Follow(self.epoch));
        let followers = cx.peers().map(|peer| (peer, Progress::new(Index::ZERO, true, cx.now()))).collect();
        self.install_leader_state(LeaderState::new(Index::ZERO, epoch_position, followers), cx);
    }

    fn install_leader_state(&mut self, leader: LeaderState, cx: &mut Context<'_, Self>) {
        self.leader = Some(cx.me());
        self.role = Role::Leader(Box::new(leader));
        if let Failover::Automatic { heartbeat_interval, .. } = self.config.failover {
            cx.cancel_timer(Timer::Suspicion);
            cx.set_timer(Timer::Heartbeat, heartbeat_interval);
        }
    }

    /// Sends heartbeats, or steps down if a majority has stopped responding.
    pub(super) fn on_heartbeat_timer(&mut self, cx: &mut Context<'_, Self>) {
        let (Role::Leader(leader), Failover::Automatic { heartbeat_interval, suspicion_timeout }) =
            (&self.role, self.config.failover)
        else {
            return;
        };
        let timeout = VirtualDuration(suspicion_timeout.0.saturating_mul(CHECK_QUORUM_TIMEOUTS));
        let since = VirtualTime(cx.now().0.saturating_sub(timeout.0));
        let responsive = leader.followers.values().filter(|follower| follower.has_responded_since(since));
        // The leader itself completes the majority.
        if responsive.count() < cx.nodes() / 2 && self.config.leaders_step_down() {
            cx.note(|| "has lost contact with a majority".to_owned());
            return self.step_down(cx);
        }
        cx.set_timer(Timer::Heartbeat, heartbeat_interval);
        self.send_heartbeats(cx);
    }
}

impl LeaderState {
    fn new(epoch_start: Index, epoch_position: Position, followers: SortedMap<NodeId, Progress>) -> Self {
        Self {
            epoch_start,
            epoch_position,
            followers,
            commit_index: Index::ZERO,
            pending_writes: VecDeque::new(),
            delayed: VecDeque::new(),
            pending_reads: Vec::new(),
            resend_timer_set: false,
            async_fallback: false,
        }
    }
}

// Stepping down and following another leader.
impl SingleLeader {
    /// Decides whether to accept a message from a leader. If so, follows the sender and returns `true`. A
    /// sender with a stale epoch is sent `Fenced`.
    pub(super) fn accept_leader(&mut self, from: NodeId, epoch: Epoch, cx: &mut Context<'_, Self>) -> bool {
        let outdated =
            epoch < self.epoch || (self.config.fencing_enabled() && epoch.number < self.latest_epoch);
        if outdated {
            cx.fact(|| StepFact::OutdatedTerm);
            cx.note(|| format!("rejects a message from the stale epoch {epoch}"));
            let fenced = Message::Fenced { number: self.latest_epoch, follows: self.epoch };
            cx.send_after_sync(cx.appended(), from, fenced);
            return false;
        }
        if self.is_leader() && !self.config.leaders_step_down() {
            cx.note(|| {
                format!("is not fenced: ignores {from}, the leader of epoch {epoch}, and continues as leader")
            });
            return false;
        }
        if epoch > self.epoch {
            cx.append(Record::Follow(epoch));
            self.leader = Some(from);
            self.step_down(cx);
            self.enter_epoch(epoch);
            cx.note(|| format!("follows {from} in epoch {epoch}"));
        }
        if !self.is_leader() {
            self.role = Role::Follower;
        }
        self.leader = Some(from);
        self.last_leader_contact = Some(cx.now());
        self.reset_suspicion_timer(cx);
        true
    }

    /// Handles the rejection of a message because of a newer epoch.
    pub(super) fn on_fenced(&mut self, number: u64, follows: Epoch, cx: &mut Context<'_, Self>) {
        if number <= self.latest_epoch && follows <= self.epoch {
            return;
        }
        if self.is_leader() && !self.config.leaders_step_down() {
            return cx.note(|| format!("is not fenced: learns of epoch {number} but continues as leader"));
        }
        if number > self.latest_epoch {
            self.save_vote(number, None, cx);
        }
        self.step_down(cx);
        if follows.number == self.latest_epoch && follows.leader != cx.me() {
            self.leader = Some(follows.leader);
        }
    }

    /// Becomes a follower. A leader also cancels its timers, rejects its pending reads and responds with
    /// *unknown* to its pending writes.
    fn step_down(&mut self, cx: &mut Context<'_, Self>) {
        if self.leader == Some(cx.me()) {
            self.leader = None;
        }
        if let Role::Leader(leader) = &self.role {
            if leader.resend_timer_set {
                cx.cancel_timer(Timer::Resend);
            }
            if matches!(self.config.failover, Failover::Automatic { .. }) {
                cx.cancel_timer(Timer::Heartbeat);
            }
            if self.has_bug(InjectedBug::SemiSyncTimeoutFallback) {
                cx.cancel_timer(Timer::Fallback);
            }
            let epoch = self.epoch;
            cx.note(|| format!("steps down as leader of epoch {epoch}"));
            self.fail_pending_requests(cx);
            self.reset_suspicion_timer(cx);
        }
        self.role = Role::Follower;
    }

    /// Moves to `epoch`. If its number is new, this counts as a vote for its leader, so no other candidate
    /// gets this node's vote.
    pub(super) fn enter_epoch(&mut self, epoch: Epoch) {
        self.epoch = epoch;
        if epoch.number > self.latest_epoch {
            self.latest_epoch = epoch.number;
            self.voted_for = Some(epoch.leader);
        }
    }

    /// Sets the latest epoch number and this node's vote in it, and appends both to the journal. Messages
    /// that depend on them must wait for a sync.
    fn save_vote(&mut self, number: u64, candidate: Option<NodeId>, cx: &mut Context<'_, Self>) {
        assert!(number >= self.latest_epoch, "the epoch number must not decrease");
        self.latest_epoch = number;
        self.voted_for = candidate;
        cx.append(Record::Vote { number, candidate });
    }

    /// Restarts the randomized suspicion timer if failover is automatic.
    pub(super) fn reset_suspicion_timer(&mut self, cx: &mut Context<'_, Self>) {
        if let Failover::Automatic { suspicion_timeout, .. } = self.config.failover {
            let longest = suspicion_timeout + VirtualDuration(suspicion_timeout.0 / 2);
            let timeout = cx.random().between(suspicion_timeout, longest);
            cx.set_timer(Timer::Suspicion, timeout);
        }
    }
}
