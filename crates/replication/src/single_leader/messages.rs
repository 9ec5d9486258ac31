//! The messages, timers and journal records of single-leader replication.

use std::sync::Arc;

use anachron_node::Summary;
use anachron_vocabulary::NodeId;

use super::log::display_entries;
use super::{Entry, EntryId, Epoch, Index};

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Log entries from the leader, or a heartbeat if there are none.
    Append {
        /// The leader's epoch.
        epoch: Epoch,
        /// The entry before `entries`. A follower that is missing it rejects the message.
        previous: EntryId,
        /// The entries after `previous`, possibly none.
        entries: Arc<[Entry]>,
        /// The last index of the leader's log.
        end: Index,
    },
    /// A follower acknowledges the log up to `upto` (on disk or in memory, depending on `Durability`).
    Appended {
        /// The leader's epoch.
        epoch: Epoch,
        /// The index up to which the follower's log is known to match the leader's.
        upto: Index,
    },
    /// A follower rejects an `Append` because it is missing the previous entry or has a conflicting one.
    Lacking {
        /// The leader's epoch.
        epoch: Epoch,
        /// The conflict hint: the index after which the leader should resend entries.
        perhaps: Index,
    },
    /// Rejects a message from an old epoch and reports the newer one.
    Fenced {
        /// The highest epoch number that the sender has seen.
        number: u64,
        /// The epoch that the sender leads or follows.
        follows: Epoch,
    },
    /// Asks whether the receiver would vote for the sender. The request changes no epoch or vote.
    PreVoteRequest {
        /// The epoch number that the sender would lead.
        number: u64,
        /// The sender's last log entry.
        last: EntryId,
    },
    /// The response to `PreVoteRequest`.
    PreVote {
        /// The requested epoch number if granted, otherwise the highest that the voter has seen.
        number: u64,
        /// Whether the pre-vote is granted.
        granted: bool,
    },
    /// A candidate asks for a vote.
    VoteRequest {
        /// The epoch number that the candidate would lead.
        number: u64,
        /// The candidate's last log entry.
        last: EntryId,
    },
    /// The response to `VoteRequest`.
    Vote {
        /// The requested epoch number, or a newer one that the voter has seen.
        number: u64,
        /// Whether the vote is granted.
        granted: bool,
    },
}

impl Message {
    /// Summarizes the message for the trace.
    pub(super) fn summary(&self) -> Summary {
        let summary = Summary::from_debug(self);
        match self {
            Self::Append { epoch, previous, entries, .. } => {
                summary.term(epoch.number).entries(display_entries(previous.index, entries))
            }
            Self::Appended { epoch, upto: index } | Self::Lacking { epoch, perhaps: index } => {
                summary.term(epoch.number).with("up to", index.0)
            }
            Self::Fenced { number, .. } => summary.term(*number),
            Self::PreVoteRequest { number, last } | Self::VoteRequest { number, last } => {
                summary.term(*number).with("last entry", last.index.0)
            }
            Self::PreVote { number, granted } | Self::Vote { number, granted } => {
                summary.term(*number).with("granted", *granted)
            }
        }
    }
}

/// A node's timers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer {
    /// The leader resends unacknowledged entries.
    Resend,
    /// The leader sends heartbeats (automatic failover).
    Heartbeat,
    /// A node suspects that the leader has failed (automatic failover).
    Suspicion,
    /// The leader falls back to asynchronous replication (only with an injected bug).
    Fallback,
}

/// A journal record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    /// An entry was added to the log.
    Entry(Entry),
    /// All entries after this index were removed.
    Truncate(Index),
    /// The truncated writes were reapplied on top of the log.
    Merge,
    /// The node follows or leads this epoch.
    Follow(Epoch),
    /// The node has seen this epoch number, and may have voted in it.
    Vote {
        /// The epoch number.
        number: u64,
        /// The candidate that it voted for, if any.
        candidate: Option<NodeId>,
    },
}
