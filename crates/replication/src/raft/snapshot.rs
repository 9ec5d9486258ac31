//! Snapshots and log compaction (Raft, section 7; dissertation, chapter 5).
//!
//! Each node independently takes a snapshot once it has applied enough entries, appends it to the journal and
//! discards the entries that it covers. A snapshot contains the store, the client sessions (without which
//! retries would be executed again; dissertation, section 6.3), the configuration, and the last included
//! index and term. These form a single record, because a crash between two records would cause entries to be
//! applied twice.
//!
//! A leader that has compacted the entries that a follower needs sends its snapshot instead
//! (`InstallSnapshot`, Figure 13). The follower installs it only if necessary:
//! - If it has already committed the snapshot's last index, it keeps its log. A delayed snapshot must not
//!   discard entries that have since been acknowledged.
//! - If its log contains the snapshot's last entry, it commits up to that entry and keeps the later ones.
//! - Otherwise its log conflicts or is too short, and the snapshot replaces it.
//!
//! Snapshots are large, so at most one is in flight to each follower, and none is sent to an unresponsive
//! follower. An unacknowledged snapshot is resent with limited backoff, because the leader cannot
//! distinguish a lost snapshot from a slow one. The leader takes no new snapshot until the follower has caught up or
//! stops responding. Otherwise it could compact the entries that follow the snapshot, and the follower would need
//! one snapshot after another.
//!
//! Chunking and copy-on-write are not implemented. The journal is never shortened, whereas a real
//! implementation would delete the records before the snapshot.

use std::fmt;
use std::sync::Arc;

use anachron_node::Context;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::common::{Sessions, Store};

use super::injected_bugs::InjectedBug;
use super::leader_state::Progress;
use super::log::{Index, Term};
use super::membership::{Configuration, Configurations};
use super::messages::{AppendOutcome, Message, Round};
use super::persistence::Record;
use super::{Raft, Role};

/// The longest wait before a snapshot is resent, in maximum election timeouts.
const MAX_RESEND_TIMEOUTS: u64 = 2;

/// The result of applying the log up to and including `last_index`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The last index included in the snapshot (`lastIncludedIndex`).
    pub last_index: Index,
    /// The term of that entry (`lastIncludedTerm`).
    pub last_term: Term,
    /// The configuration as of `last_index`.
    pub(super) configuration: Arc<Configuration>,
    pub(super) store: Store,
    pub(super) sessions: Sessions,
}

/// A snapshot in flight to a follower.
#[derive(Clone, Copy, Debug)]
pub(super) struct SnapshotTransfer {
    /// The last index included in the snapshot.
    pub(super) last_index: Index,
    /// When the snapshot is considered lost, by the leader's clock.
    deadline: VirtualTime,
    /// The timeout of this attempt, which doubles with each retry up to a limit.
    timeout: VirtualDuration,
}

impl Progress {
    /// Returns whether the follower has responded within `timeout` and has no snapshot in flight.
    pub(super) fn can_send_snapshot(&self, now: VirtualTime, timeout: VirtualDuration) -> bool {
        now < self.last_response + timeout && !self.has_snapshot_in_flight(now)
    }

    /// Returns whether the follower has been sent a snapshot that is unacknowledged and has not timed out.
    fn has_snapshot_in_flight(&self, now: VirtualTime) -> bool {
        self.pending_snapshot.is_some_and(|transfer| now < transfer.deadline)
    }
}

/// Formats only the last index and term, to keep traces short.
impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Snapshot(up to {} of term {})", self.last_index, self.last_term)
    }
}

impl Raft {
    /// Takes a snapshot if enough entries have been applied since the last one and no follower is being
    /// restored from it. Called at the end of a step.
    #[inline(never)]
    pub(super) fn compact_log(&mut self, cx: &mut Context<'_, Self>) {
        let Some(threshold) = self.config.snapshot_after else { return };
        // With `raft-apply-on-append`, wait until the applied entries are committed, because a snapshot
        // cannot be rolled back.
        let too_early = self.last_applied > self.commit_index;
        if too_early || self.last_applied.0 - self.log.base().0 < threshold || self.is_restoring_follower(cx)
        {
            return;
        }
        let last_index = self.last_applied;
        // An injected bug may have truncated applied entries, in which case no valid snapshot can be taken.
        let Some(last_term) = self.log.term_at(last_index) else { return };
        let with_sessions = !self.has_bug(InjectedBug::SnapshotWithoutSessions);
        let snapshot = Arc::new(Snapshot {
            last_index,
            last_term,
            configuration: Arc::clone(self.configurations.at(last_index)),
            store: self.store.clone(),
            sessions: if with_sessions { self.sessions.clone() } else { Sessions::default() },
        });
        if self.has_bug(InjectedBug::AppliedIndexNotAtomic) {
            self.write_partial_snapshot(&snapshot, cx);
        }
        // Nothing waits for this record to be synced: the new base is durable as soon as the entries that it
        // replaces are (`Log::compact`).
        cx.append(Record::Snapshot(Arc::clone(&snapshot)));
        self.log.compact(last_index);
        self.configurations.compact(last_index);
        self.snapshot = Some(snapshot);
        cx.note(|| format!("takes a snapshot at index {last_index} and compacts its log"));
    }

    /// Persists the new store with the index and sessions of the previous snapshot. Only for
    /// `raft-applied-index-not-atomic`.
    fn write_partial_snapshot(&self, new: &Snapshot, cx: &mut Context<'_, Self>) {
        let (sessions, configuration) = match &self.snapshot {
            Some(old) => (old.sessions.clone(), Arc::clone(&old.configuration)),
            None => (Sessions::default(), Arc::clone(self.configurations.at(Index::ZERO))),
        };
        let last_index = self.log.base();
        let last_term = self.log.term_at(last_index).expect("the term of the base is kept");
        let store = new.store.clone();
        cx.append(Record::Snapshot(Arc::new(Snapshot {
            last_index,
            last_term,
            configuration,
            store,
            sessions,
        })));
    }

    /// Returns whether this node is the leader and a follower still needs the entries after its snapshot.
    fn is_restoring_follower(&self, cx: &Context<'_, Self>) -> bool {
        let Role::Leader(leader_state) = &self.role else { return false };
        leader_state.progress.iter().any(|progress| {
            let is_responsive = cx.now() < progress.last_response + self.config.election_timeout_max;
            // Entries that are already on their way need not be kept.
            let needs_entries = progress.pending_snapshot.is_some() || progress.sent < self.last_applied;
            progress.has_snapshot_in_flight(cx.now())
                || progress.is_restoring && is_responsive && needs_entries
        })
    }

    /// Sends the snapshot to a follower that needs compacted entries.
    pub(super) fn send_snapshot(&mut self, peer: NodeId, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let snapshot = Arc::clone(self.snapshot.as_ref().expect("a compacted log has a snapshot"));
        let progress = &mut leader_state.progress[peer.index()];
        let last_index = snapshot.last_index;
        let timeout = match progress.pending_snapshot {
            Some(lost) => (lost.timeout + lost.timeout)
                .min(self.config.election_timeout_max.saturating_mul(MAX_RESEND_TIMEOUTS)),
            None => self.config.election_timeout_max,
        };
        progress.is_restoring = true;
        progress.pending_snapshot =
            Some(SnapshotTransfer { last_index, deadline: cx.now() + timeout, timeout });
        cx.note(|| {
            format!(
                "sends {peer} a snapshot at index {last_index} because the entries that {peer} needs have been compacted"
            )
        });
        cx.send(peer, Message::InstallSnapshot { term: self.term, round: leader_state.round, snapshot });
    }

    /// Handles `InstallSnapshot`. `on_message` has already adopted any higher term, so the request's term is
    /// at most ours.
    pub(super) fn on_install_snapshot(
        &mut self,
        from: NodeId,
        (term, round): (Term, Round),
        snapshot: &Arc<Snapshot>,
        cx: &mut Context<'_, Self>,
    ) {
        let index = snapshot.last_index;
        let outcome = if term < self.term {
            AppendOutcome::StaleTerm
        } else if self.is_leader() {
            self.report_second_leader(from, cx);
            return;
        } else {
            self.follow_leader(from, cx);
            if self.should_install(snapshot) {
                self.install(snapshot, cx);
            } else {
                self.update_follower_commit(index, index, cx);
            }
            AppendOutcome::Matched { index }
        };
        let sync_up_to = if matches!(outcome, AppendOutcome::StaleTerm) { Index::ZERO } else { index };
        self.send_when_durable(
            from,
            sync_up_to,
            Message::AppendReply { term: self.term, round, outcome },
            cx,
        );
    }

    /// Returns whether the snapshot must replace the log.
    fn should_install(&self, snapshot: &Snapshot) -> bool {
        if self.has_bug(InjectedBug::OldSnapshotTruncates) {
            return true;
        }
        snapshot.last_index > self.commit_index
            && self.log.term_at(snapshot.last_index) != Some(snapshot.last_term)
    }

    /// Replaces the log and the state machine with a snapshot.
    fn install(&mut self, snapshot: &Arc<Snapshot>, cx: &mut Context<'_, Self>) {
        self.save_vote(cx);
        let position = cx.append(Record::Snapshot(Arc::clone(snapshot)));
        let index = snapshot.last_index;
        if index < self.commit_index {
            let commit = self.commit_index;
            cx.report_violation(
                "Leader Completeness",
                format!("installs a snapshot at index {index}, below its commit index {commit}"),
            );
        }
        self.log.reset(index, snapshot.last_term, position);
        self.configurations =
            Configurations::new(index, Arc::clone(&snapshot.configuration), self.config.weakenings);
        self.store = snapshot.store.clone();
        self.sessions = snapshot.sessions.clone();
        self.snapshot = Some(Arc::clone(snapshot));
        (self.commit_index, self.last_applied) = (index, index);
        self.defer_unapplied_configurations();
        cx.note(|| format!("replaces its log with a snapshot at index {index}"));
    }
}
