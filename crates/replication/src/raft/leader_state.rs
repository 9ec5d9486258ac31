//! A leader's volatile state: follower progress, pending requests, the lease, and any leadership transfer or
//! membership change in progress (Raft, Figure 2, "volatile state on leaders").

use std::collections::VecDeque;

use anachron_node::RequestId;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::lease::Lease;
use super::log::{Entries, Index};
use super::messages::Round;
use super::reads::PendingRead;
use super::reconfiguration::Promotion;
use super::snapshot::SnapshotTransfer;
use super::transfer::Transfer;

/// The state that a leader discards when it steps down.
#[derive(Debug)]
pub(super) struct LeaderState {
    /// Indexed by node, including non-members. The leader's own element is unused.
    pub(super) progress: Vec<Progress>,
    /// Incremented whenever a follower's match index increases, so that the invariant monitor can detect
    /// changes cheaply.
    pub(super) match_version: u64,
    /// The index of the no-op that started the term.
    pub(super) term_start: Index,
    /// The current heartbeat round.
    pub(super) round: Round,
    /// Reads waiting for their round to be confirmed or their index to be applied, oldest first.
    pub(super) reads: VecDeque<PendingRead>,
    pub(super) lease: Lease,
    /// The leadership transfer in progress.
    pub(super) transfer: Option<Transfer>,
    /// The promotions in progress, in each of which a learner catches up to become a voter.
    pub(super) promotions: Vec<Promotion>,
    /// Whether the leader may have to act once the latest configuration commits, by leaving joint consensus
    /// or by stepping down if it has been removed.
    pub(super) config_change_pending: bool,
    /// The first index and entries of the last batch sent, cached because most followers need the same batch.
    pub(super) batch: (Index, Entries),
}

/// The replication progress of one follower.
///
/// While entries are in flight, `sent >= next_index`. Normally `next_index > match_index`, but a delayed
/// rejection can lower `next_index` until the follower acknowledges those entries again.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// The index of the next entry to send (`nextIndex`).
    pub(super) next_index: Index,
    /// The highest index known to be durable on the follower (`matchIndex`).
    pub(super) match_index: Index,
    /// The index of the last entry sent. The entries from `next_index` to this one are unacknowledged.
    pub(super) sent: Index,
    /// When the retransmission timeout of the unacknowledged entries started.
    pub(super) sent_at: VirtualTime,
    /// Whether the follower has rejected a pipelined request, and has accepted no new entries since.
    pub(super) is_probing: bool,
    /// The latest round that the follower has acknowledged.
    pub(super) round: Round,
    /// When the follower last responded, by the leader's clock. Initially the time of the election.
    pub(super) last_response: VirtualTime,
    /// When the leader was elected or, if later, when it added the follower to the cluster.
    pub(super) member_since: VirtualTime,
    /// When the leader last sent the follower `AppendEntries` (including a heartbeat) or a snapshot.
    pub(super) last_message: VirtualTime,
    /// The snapshot in flight to the follower.
    pub(super) pending_snapshot: Option<SnapshotTransfer>,
    /// Whether the follower has been sent a snapshot, and has not caught up with the applied entries since.
    pub(super) is_restoring: bool,
}

/// A client request that is waiting for its entry to be applied.
#[derive(Debug)]
pub(super) struct Waiter {
    pub(super) index: Index,
    pub(super) id: RequestId,
    /// Whether the request is a write, append, acquire or release. Used only by
    /// `raft-old-waiter-acked-in-new-term`, which acknowledges these with `Reply::Done`.
    pub(super) returns_done: bool,
}

impl LeaderState {
    /// Creates the state of a new leader. Each follower's next index starts just after the leader's last
    /// entry.
    pub(super) fn new(nodes: usize, term_start: Index, now: VirtualTime) -> Self {
        let last = term_start.previous();
        let (next_index, match_index, round) = (term_start, Index::ZERO, Round(0));
        let (sent, sent_at, last_response, last_message) = (last, now, now, now);
        let initial = Progress {
            next_index,
            match_index,
            sent,
            sent_at,
            is_probing: false,
            round,
            last_response,
            member_since: now,
            last_message,
            pending_snapshot: None,
            is_restoring: false,
        };
        Self {
            progress: vec![initial; nodes],
            match_version: 1,
            term_start,
            round: Round(0),
            reads: VecDeque::new(),
            lease: Lease::default(),
            transfer: None,
            promotions: Vec::new(),
            config_change_pending: true,
            batch: (Index::ZERO, Entries::default()),
        }
    }

    /// Returns whether there is a read, leadership transfer, promotion or configuration change to advance at
    /// the end of a step.
    pub(super) fn has_pending_work(&self) -> bool {
        let is_changing =
            self.transfer.is_some() || !self.promotions.is_empty() || self.config_change_pending;
        is_changing || !self.reads.is_empty()
    }
}

impl Progress {
    /// Returns whether unacknowledged entries were sent less than `timeout` ago.
    pub(super) fn has_entries_in_flight(&self, now: VirtualTime, timeout: VirtualDuration) -> bool {
        self.sent >= self.next_index && now < self.sent_at + timeout
    }
}
