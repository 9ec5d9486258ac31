//! The leader: follower progress, the high watermark and the in-sync set (Kafka's documentation, 4.7
//! Replication; KIP-497).
//!
//! The high watermark is the highest index that *every replica that might be in sync* has stored. While a
//! proposal to change the in-sync set is pending, the leader waits for the union of the old and new sets. A
//! replica that is being removed may still be elected, and one that is being added may have been elected
//! already.

use std::collections::VecDeque;
use std::sync::Arc;

use anachron_node::{Context, Request, StepFact};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::NodeId;

use super::super::{EntryId, Epoch, Index, PendingWrite};
use super::member::{Member, Takeover};
use super::{InSync, InjectedBug, Message, Timer};
use crate::common::waits;

/// The state that only a leader has.
#[derive(Debug)]
pub(super) struct LeaderState {
    /// The end of the log when the epoch began. Reads wait for the high watermark to reach it, because
    /// earlier leaders may have acknowledged entries up to it.
    pub(super) epoch_start: Index,
    followers: SortedMap<NodeId, Progress>,
    /// The in-sync set that was proposed to the controller, based on the current version.
    proposed: Option<Arc<[NodeId]>>,
    /// The writes that are waiting to commit, oldest first.
    pub(super) pending_writes: VecDeque<PendingWrite>,
    /// The waiting reads, oldest first, each with its *ticket*: the sequence number that the controller must
    /// confirm, or zero if no confirmation is needed.
    pub(super) pending_reads: VecDeque<(u64, Request)>,
    /// The last ticket sent to the controller.
    pub(super) requested_ticket: u64,
    /// The last ticket that the controller has confirmed.
    pub(super) confirmed_ticket: u64,
    /// Whether the timer for resending requests to the controller (`Timer::Ask`) is set.
    resend_timer_set: bool,
}

/// The leader's view of a follower's progress in this epoch.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    /// The last index that the follower has stored.
    match_index: Index,
    /// The end of the follower's log in its pending fetch, if it has one.
    pending_fetch: Option<Index>,
    /// The high watermark that the follower knows or was last sent.
    high_watermark: Index,
    /// The index that a lagging follower must reach before `Timer::Lag` fires: the end of the log when the
    /// timer was set.
    catch_up_target: Option<Index>,
}

// Becoming leader and stepping down.
impl Member {
    pub(super) fn become_leader(&mut self, cx: &mut Context<'_, InSync>) {
        let controller = self.controller;
        let replicas = cx.peers().filter(|&node| node != controller);
        let start = self.log.end();
        let epoch = self.configuration.epoch;
        cx.note(|| format!("becomes leader of epoch {epoch} with {} log entries", start.0));
        cx.cancel_timer(Timer::Fetch);
        if self.config.syncs_before_ack() {
            self.takeover =
                Some(Takeover { position: self.configuration_position, committed: self.committed() });
        }
        self.leader_state = Some(Box::new(LeaderState {
            epoch_start: start,
            followers: replicas.map(|node| (node, Progress::default())).collect(),
            proposed: None,
            pending_writes: VecDeque::new(),
            pending_reads: VecDeque::new(),
            requested_ticket: 0,
            confirmed_ticket: 0,
            resend_timer_set: false,
        }));
        self.update_lag_timers(cx);
        self.advance_high_watermark(cx);
    }

    pub(super) fn step_down(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = self.leader_state.take() else { return };
        cx.note(|| "steps down".to_owned());
        cx.cancel_timer(Timer::Ask);
        for (&follower, progress) in &leader.followers {
            if progress.catch_up_target.is_some() {
                cx.cancel_timer(Timer::Lag(follower));
            }
        }
        self.fail_pending_requests(*leader, cx);
    }
}

// The high watermark.
impl Member {
    /// Handles a follower's fetch, which also reports its progress.
    pub(super) fn on_fetch(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        end: EntryId,
        high_watermark: Index,
        cx: &mut Context<'_, InSync>,
    ) {
        let Some(leader) = self.leader_state.as_mut().filter(|_| epoch == self.configuration.epoch) else {
            return;
        };
        let progress = leader.followers.get_mut(&from).expect("every other replica is a follower");
        if !self.log.contains(end) {
            let epoch_end = self.log.epoch_end(end.epoch);
            return cx.send_after_sync(
                self.configuration_position,
                from,
                Message::Diverging { epoch, previous: end, ends: epoch_end },
            );
        }
        progress.match_index = progress.match_index.max(end.index);
        progress.high_watermark = high_watermark;
        // A duplicated or reordered fetch must not replace a later one.
        progress.pending_fetch = progress.pending_fetch.max(Some(end.index));
        self.update_lag_timers(cx);
        self.maybe_expand_in_sync(from, cx);
        self.advance_high_watermark(cx);
        self.respond_to_fetches(cx);
    }

    /// Responds to each pending fetch for which there are new entries or a new high watermark.
    pub(super) fn respond_to_fetches(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &mut self.leader_state else { return };
        for (&follower, progress) in &mut leader.followers {
            let Some(follower_end) = progress.pending_fetch else { continue };
            if follower_end >= self.log.end() && progress.high_watermark >= self.high_watermark {
                continue;
            }
            progress.pending_fetch = None;
            progress.high_watermark = self.high_watermark;
            let fetched = Message::Fetched {
                epoch: self.configuration.epoch,
                previous: self.log.entry_id(follower_end).expect("a leader's log only grows"),
                entries: self.log.entries_after(follower_end, self.config.entries_per_message),
                high_watermark: self.high_watermark,
            };
            cx.send_after_sync(self.configuration_position, follower, fetched);
        }
    }

    /// Returns the replicas that must store an entry before it is committed.
    fn required_replicas(&self, leader: &LeaderState) -> SortedSet<NodeId> {
        let confirmed: SortedSet<NodeId> = self.configuration.in_sync.iter().copied().collect();
        match &leader.proposed {
            None => confirmed,
            Some(proposed) if self.has_bug(InjectedBug::MinimalInSync) => {
                confirmed.into_iter().filter(|node| proposed.contains(node)).collect()
            }
            Some(proposed) => confirmed.into_iter().chain(proposed.iter().copied()).collect(),
        }
    }

    /// Says what each open request waits for.
    #[cold]
    pub(super) fn waits(&self, cx: &Context<'_, InSync>) -> Vec<StepFact> {
        let Some(leader) = &self.leader_state else { return Vec::new() };
        let required = self.required_replicas(leader);
        let for_replicas = |request, index, reason| {
            let has_logged = |node| node == cx.me() || leader.followers[&node].match_index >= index;
            waits::for_quorum(request, required.len(), required.iter().copied(), has_logged, reason)
        };

        let writes = leader.pending_writes.iter().filter_map(|write| {
            for_replicas(write.id, write.index, "every in-sync replica must log the operation first")
        });
        let reads = leader.pending_reads.iter().filter_map(|(ticket, read)| {
            if *ticket > leader.confirmed_ticket {
                return Some(waits::for_node(
                    read.id,
                    self.controller,
                    "the controller must confirm that it still leads",
                ));
            }
            for_replicas(
                read.id,
                leader.epoch_start,
                "a new leader must replicate its log before it serves a read",
            )
        });
        writes.chain(reads).collect()
    }

    /// Advances the high watermark if possible, and responds to the waiting clients and followers.
    pub(super) fn advance_high_watermark(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &self.leader_state else { return };
        let local = if self.config.syncs_before_ack() { self.durable.last_index() } else { self.log.end() };
        if self.configuration.in_sync.len() >= self.config.min_in_sync {
            let required = self.required_replicas(leader);
            let others = leader.followers.iter().filter(|(node, _)| required.contains(node));
            let replicated =
                others.map(|(_, progress)| progress.match_index).chain([local]).min().unwrap_or(local);
            if replicated > self.high_watermark {
                self.raise_high_watermark(replicated, cx);
            }
        }
        self.respond_to_clients(cx);
        self.respond_to_fetches(cx);
    }
}

// The in-sync set.
impl Member {
    /// Handles a new version of the in-sync set, which also resolves any pending proposal.
    pub(super) fn on_in_sync_changed(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &mut self.leader_state else { return };
        leader.proposed = None;
        self.update_lag_timers(cx);
        self.advance_high_watermark(cx);
    }

    /// Gives each lagging in-sync follower one lag timeout to reach the current end of the log.
    pub(super) fn update_lag_timers(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &mut self.leader_state else { return };
        let end = self.log.end();
        for (&follower, progress) in &mut leader.followers {
            let is_lagging = self.configuration.is_in_sync(follower) && progress.match_index < end;
            match progress.catch_up_target {
                Some(target) if is_lagging && progress.match_index < target => {}
                Some(_) if !is_lagging => {
                    progress.catch_up_target = None;
                    cx.cancel_timer(Timer::Lag(follower));
                }
                _ if is_lagging => {
                    progress.catch_up_target = Some(end);
                    cx.set_timer(Timer::Lag(follower), self.config.lag_timeout);
                }
                _ => {}
            }
        }
    }

    /// Proposes removing a follower that did not catch up in time, unless another proposal is pending.
    pub(super) fn on_lag_timeout(&mut self, follower: NodeId, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &mut self.leader_state else { return };
        let progress = leader.followers.get_mut(&follower).expect("every other replica is a follower");
        progress.catch_up_target = None;
        if leader.proposed.is_none() && self.configuration.is_in_sync(follower) {
            // Also remove any other unreachable followers, which would time out next.
            let keep = |node: &NodeId| *node != follower && self.can_reach(*node, cx);
            let rest = self.configuration.in_sync.iter().copied().filter(keep).collect();
            cx.note(|| format!("proposes removing {follower} from the in-sync set because it is lagging"));
            self.propose(rest, cx);
        }
        self.update_lag_timers(cx);
    }

    /// Proposes adding a follower to the in-sync set once it has reached both the high watermark and the
    /// start of this epoch.
    fn maybe_expand_in_sync(&mut self, follower: NodeId, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &self.leader_state else { return };
        let match_index = leader.followers[&follower].match_index;
        // The follower must be connected to the leader, or it would only delay commits. It must also be
        // connected to the controller, which would otherwise not admit it.
        let is_connected =
            self.can_reach(follower, cx) && self.detector.are_connected(self.controller, follower, cx.now());
        let is_eligible =
            match_index >= self.high_watermark && match_index >= leader.epoch_start && is_connected;
        if is_eligible && leader.proposed.is_none() && !self.configuration.is_in_sync(follower) {
            let mut expanded = self.configuration.in_sync.to_vec();
            expanded.push(follower);
            anachron_sorted::ascending(&mut expanded);
            cx.note(|| format!("proposes adding {follower} to the in-sync set because it has caught up"));
            self.propose(expanded.into(), cx);
        }
    }

    fn propose(&mut self, in_sync: Arc<[NodeId]>, cx: &mut Context<'_, InSync>) {
        let version = self.configuration.version;
        let leader = self.leader_state.as_mut().expect("only a leader proposes");
        leader.proposed = Some(Arc::clone(&in_sync));
        cx.send_after_sync(
            self.configuration_position,
            self.controller,
            Message::Propose { version, in_sync },
        );
        self.schedule_resend(cx);
        self.advance_high_watermark(cx);
    }

    /// Sets the timer for resending requests to the controller, unless it is already set.
    pub(super) fn schedule_resend(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &mut self.leader_state else { return };
        if !leader.resend_timer_set {
            leader.resend_timer_set = true;
            cx.set_timer(Timer::Ask, self.config.fetch_interval);
        }
    }

    /// Resends the outstanding requests to the controller.
    pub(super) fn resend_to_controller(&mut self, cx: &mut Context<'_, InSync>) {
        let Some(leader) = &mut self.leader_state else { return };
        leader.resend_timer_set = false;
        let (version, epoch) = (self.configuration.version, self.configuration.epoch);
        let proposal = leader.proposed.clone().map(|in_sync| Message::Propose { version, in_sync });
        let has_unconfirmed_reads =
            leader.requested_ticket > leader.confirmed_ticket && !leader.pending_reads.is_empty();
        let confirmation =
            has_unconfirmed_reads.then_some(Message::Confirm { epoch, ticket: leader.requested_ticket });
        let mut sent_any = false;
        for message in proposal.into_iter().chain(confirmation) {
            cx.send_after_sync(self.configuration_position, self.controller, message);
            sent_any = true;
        }
        if sent_any {
            self.schedule_resend(cx);
        }
    }
}
