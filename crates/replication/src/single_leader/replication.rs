//! Log shipping and the acknowledgement of writes (DDIA §5, Synchronous versus asynchronous replication).
//!
//! The leader pipelines entries to each follower without waiting for responses. Each message identifies the
//! entry that precedes its entries, so a follower appends entries in order even if messages are reordered. A
//! follower truncates its log only on an actual conflict, so delayed and duplicated messages are harmless.

use std::sync::Arc;

use anachron_node::{Context, StepFact};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::{Durability, Entry, EntryId, Epoch, Index, InjectedBug, Message, Role, SingleLeader, Timer};
use crate::common::waits;

/// The number of rejections that a leader answers with several messages, until the follower has caught up. If the network
/// reorders them, each causes further rejections, so without a limit their number would grow exponentially.
const MAX_BULK_RESENDS: u8 = 16;

/// The number of resend intervals for which a follower must reject entries that it had acknowledged before they count as lost.
const LOSS_INTERVALS: u64 = 2;

/// The leader's view of a follower's progress.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// The last index sent. At least `match_index`.
    sent: Index,
    /// The last index acknowledged.
    match_index: Index,
    /// Whether the follower has acknowledged a message in this epoch. Always true in the initial epoch, which
    /// every node already knows.
    has_acked: bool,
    /// The local time of the follower's last response, initially the start of the epoch.
    last_response: VirtualTime,
    /// The number of rejections answered with several messages. At the limit, each response gets one message.
    bulk_resends: u8,
    /// The local time since which the follower has only rejected entries that it had acknowledged.
    lacking_since: Option<VirtualTime>,
}

impl Progress {
    /// Creates the progress of a follower whose log is optimistically assumed to match the leader's up to
    /// `end`.
    pub(super) fn new(end: Index, has_acked: bool, now: VirtualTime) -> Self {
        Self {
            sent: end,
            match_index: Index::ZERO,
            has_acked,
            last_response: now,
            bulk_resends: 0,
            lacking_since: None,
        }
    }

    /// Returns whether the follower has responded at or after `time`.
    pub(super) fn has_responded_since(&self, time: VirtualTime) -> bool {
        self.last_response >= time
    }
}

// The leader's side.
impl SingleLeader {
    /// Sends each follower the entries that it has not been sent yet.
    pub(super) fn ship_to_all(&mut self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            self.ship(peer, false, cx);
        }
        self.update_resend_timer(cx);
    }

    /// Sends a follower the entries that it has not been sent yet. With `force`, sends a message even if
    /// there are none.
    fn ship(&mut self, to: NodeId, force: bool, cx: &mut Context<'_, Self>) {
        let end = self.shippable_end();
        let Role::Leader(leader) = &mut self.role else { return };
        let progress = leader.followers.get_mut(&to).expect("every peer is a follower");
        let mut sent = progress.sent;
        progress.sent = sent.max(end);
        let mut must_send = force;
        while sent < end || must_send {
            must_send = false;
            sent = self.send_batch(to, sent, cx);
        }
    }

    /// Sends a follower one message with the entries that follow `after`, and returns the last index in it.
    fn send_batch(&self, to: NodeId, after: Index, cx: &mut Context<'_, Self>) -> Index {
        let Role::Leader(leader) = &self.role else { unreachable!("only a leader ships its log") };
        let end = self.shippable_end();
        let unsent = usize::try_from(end.0.saturating_sub(after.0)).unwrap_or(usize::MAX);
        let entries = self.log.entries_after(after, unsent.min(self.config.entries_per_message));
        let previous = self.log.entry_id(after).expect("a leader's log only grows");
        let last = Index(after.0 + entries.len() as u64);
        // With `SyncThenAcknowledge`, sync the entries before shipping them, so that a leader cannot
        // restart behind its own followers. Otherwise wait only for the epoch record to be synced.
        let position = match self.config.durability {
            Durability::SyncThenAcknowledge => cx.appended(),
            Durability::AcknowledgeThenSync => leader.epoch_position,
        };
        cx.send_after_sync(position, to, Message::Append { epoch: self.epoch, previous, entries, end });
        last
    }

    /// Keeps the `Resend` timer set while any follower may be missing entries.
    fn update_resend_timer(&mut self, cx: &mut Context<'_, Self>) {
        let end = self.shippable_end();
        let Role::Leader(leader) = &mut self.role else { return };
        let needs_resend =
            leader.followers.values().any(|follower| !follower.has_acked || follower.match_index < end);
        if needs_resend && !leader.resend_timer_set {
            cx.set_timer(Timer::Resend, self.config.resend_interval);
        } else if !needs_resend && leader.resend_timer_set {
            cx.cancel_timer(Timer::Resend);
        }
        leader.resend_timer_set = needs_resend;
    }

    /// Resends unacknowledged entries. A follower that has acknowledged nothing in this epoch is instead
    /// probed with an `Append` that follows the last entry sent to it.
    pub(super) fn resend(&mut self, cx: &mut Context<'_, Self>) {
        let end = self.shippable_end();
        let Role::Leader(leader) = &mut self.role else { return };
        leader.resend_timer_set = false;
        let mut lagging = Vec::new();
        for (&peer, follower) in &mut leader.followers {
            if !follower.has_acked {
                lagging.push(peer);
            } else if follower.match_index < end {
                follower.sent = follower.match_index;
                lagging.push(peer);
            }
        }
        for peer in lagging {
            self.ship(peer, true, cx);
        }
        self.update_resend_timer(cx);
    }

    /// Sends a heartbeat to every follower.
    pub(super) fn send_heartbeats(&mut self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            self.ship(peer, true, cx);
        }
        self.update_resend_timer(cx);
    }

    /// Handles a follower's acknowledgement of the log up to `upto`.
    pub(super) fn on_appended(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        upto: Index,
        cx: &mut Context<'_, Self>,
    ) {
        if epoch != self.epoch {
            return;
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let follower = leader.followers.get_mut(&from).expect("every peer is a follower");
        if upto > self.log.end() {
            // A leader whose disk has lost the start of an epoch leads that epoch again.
            let text = format!("has lost entry {}, which {from} acknowledges in the same epoch", upto.0);
            return cx.report_violation("Leader Append-Only", text);
        }
        follower.has_acked = true;
        follower.last_response = cx.now();
        if upto >= follower.match_index {
            follower.lacking_since = None;
        }
        let has_advanced = upto > follower.match_index;
        follower.match_index = follower.match_index.max(upto);
        follower.sent = follower.sent.max(follower.match_index);
        if follower.match_index == follower.sent {
            follower.bulk_resends = 0;
        } else if has_advanced && follower.bulk_resends == MAX_BULK_RESENDS {
            self.send_batch(from, upto, cx);
        }
        self.ship(from, false, cx);
        self.update_resend_timer(cx);
        self.advance_commit(cx);
    }

    /// Handles a follower's rejection by resending from where the logs may match.
    pub(super) fn on_append_rejected(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        hint: Index,
        cx: &mut Context<'_, Self>,
    ) {
        if epoch != self.epoch {
            return;
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let follower = leader.followers.get_mut(&from).expect("every peer is a follower");
        follower.last_response = cx.now();
        // A rejection of acknowledged entries is usually just delayed. If they keep coming, the follower has lost the entries.
        if hint < follower.match_index {
            let since = *follower.lacking_since.get_or_insert(cx.now());
            if cx.now().since(since) >= self.config.resend_interval.saturating_mul(LOSS_INTERVALS) {
                cx.note(|| format!("resends the entries after {}, which {from} has lost", hint.0));
                *follower = Progress::new(follower.sent, false, cx.now());
            }
        }
        // Back up only if the hint is within the unacknowledged range. Otherwise treat the rejection as
        // outdated.
        if hint >= follower.match_index && hint < follower.sent {
            if follower.bulk_resends == MAX_BULK_RESENDS {
                self.send_batch(from, hint, cx);
                return;
            }
            follower.bulk_resends +=
                u8::from(follower.sent.0 - hint.0 > self.config.entries_per_message as u64);
            follower.sent = hint;
            self.ship(from, true, cx);
            self.update_resend_timer(cx);
        }
    }

    /// Returns the last index that this node has stored: on disk or in memory, depending on `Durability`.
    fn local_stored_index(&self) -> Index {
        if self.syncs_before_ack() { self.durable.last_index() } else { self.log.end() }
    }

    /// Commits and applies the entries that enough nodes have stored, and responds to the waiting clients.
    pub(super) fn advance_commit(&mut self, cx: &mut Context<'_, Self>) {
        let stored_locally = self.local_stored_index();
        let end = self.log.end();
        let visible_early = self.has_bug(InjectedBug::VisibleBeforeReplicaAck);
        let Role::Leader(leader) = &mut self.role else { return };

        let mut match_indices: Vec<Index> =
            leader.followers.values().map(|follower| follower.match_index).collect();
        anachron_sorted::by(&mut match_indices, |a, b| b.cmp(a));
        // At least `required_acks` followers have stored the log up to this index.
        let stored_by_followers =
            if self.required_acks == 0 { end } else { match_indices[self.required_acks - 1] };
        if leader.async_fallback && stored_by_followers == end {
            leader.async_fallback = false;
            cx.note(|| "resumes waiting for its followers, which have caught up".to_owned());
        }
        let replicated =
            if leader.async_fallback { stored_locally } else { stored_locally.min(stored_by_followers) };
        leader.commit_index = leader.commit_index.max(replicated);

        let visible = if visible_early { end } else { leader.commit_index };
        while self.state.applied() < visible {
            let response = self.state.apply_next(&self.log);
            let applied = self.state.applied();
            if let Some(write) = leader.pending_writes.iter_mut().find(|write| write.index == applied) {
                write.response = response;
            }
        }
        while leader.pending_writes.front().is_some_and(|write| write.index <= leader.commit_index) {
            let write = leader.pending_writes.pop_front().expect("the queue is not empty");
            // No response means that the client has moved on to a later request.
            if let Some(response) = write.response {
                cx.reply(write.id, response);
            }
        }
        if leader.commit_index >= leader.epoch_start {
            for read in leader.pending_reads.drain(..) {
                cx.reply(read.id, self.state.read(&read));
            }
        }
        if leader.pending_writes.is_empty()
            && self.config.weakenings.contains(InjectedBug::SemiSyncTimeoutFallback)
        {
            cx.cancel_timer(Timer::Fallback);
        }
    }

    /// Says which followers [`advance_commit`](Self::advance_commit) waits for, for each open request.
    #[cold]
    pub(super) fn waits(&self, cx: &Context<'_, Self>) -> Vec<StepFact> {
        let Role::Leader(leader) = &self.role else { return Vec::new() };
        let write_reason = if self.required_acks == leader.followers.len() {
            "every follower must log the operation first".to_owned()
        } else {
            format!("{} of its followers must log the operation first", self.required_acks)
        };
        let read_reason = "a new leader must replicate its log before it serves a read";

        let writes = leader.pending_writes.iter().map(|write| (write.id, write.index, &*write_reason));
        let reads = leader.pending_reads.iter().map(|read| (read.id, leader.epoch_start, read_reason));
        let facts = writes.chain(reads).filter_map(|(request, index, reason)| {
            let has_logged = |peer| leader.followers[&peer].match_index >= index;
            waits::for_quorum(request, self.required_acks, cx.peers(), has_logged, reason)
        });
        facts.collect()
    }

    /// Starts the fallback timer when a write becomes the only pending write. Used only with
    /// `SemiSyncTimeoutFallback`.
    pub(super) fn start_fallback_timer(&mut self, cx: &mut Context<'_, Self>) {
        if !self.has_bug(InjectedBug::SemiSyncTimeoutFallback) || self.required_acks == 0 {
            return;
        }
        let Role::Leader(leader) = &self.role else { return };
        if leader.pending_writes.len() == 1 && !leader.async_fallback {
            cx.set_timer(Timer::Fallback, self.config.fallback_timeout);
        }
    }

    /// Falls back to asynchronous replication after a timeout. Used only with `SemiSyncTimeoutFallback`.
    pub(super) fn fall_back_to_async(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.async_fallback = true;
        cx.note(|| {
            "times out waiting for its followers and falls back to asynchronous replication".to_owned()
        });
        self.advance_commit(cx);
    }
}

// The follower's side.
impl SingleLeader {
    /// Handles log entries or a heartbeat from a leader.
    pub(super) fn on_append(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        previous: EntryId,
        entries: &Arc<[Entry]>,
        end: Index,
        cx: &mut Context<'_, Self>,
    ) {
        assert_eq!(from, epoch.leader, "only a leader ships its log");
        if !self.accept_leader(from, epoch, cx) {
            return;
        }
        if !self.log.contains(previous) {
            cx.fact(|| StepFact::LogMismatch);
            let hint = self.log.conflict_hint(previous.index);
            return cx.send(from, Message::Lacking { epoch, perhaps: hint });
        }
        let mut matched = previous.index;
        for entry in entries.iter() {
            let index = matched.next();
            match self.log.get(index) {
                Some(existing) if existing.epoch == entry.epoch => {}
                Some(_) => {
                    self.truncate_conflicting(matched, cx);
                    self.append(entry.clone(), cx);
                }
                None => {
                    self.append(entry.clone(), cx);
                }
            }
            matched = index;
        }
        self.state.apply_up_to(matched, &self.log);
        if matched == end {
            self.merge_truncated_writes(cx);
        }
        let acknowledgement = Message::Appended { epoch, upto: matched };
        if self.syncs_before_ack() {
            cx.send_after_sync(cx.appended(), from, acknowledgement);
        } else {
            cx.send(from, acknowledgement);
        }
    }
}
