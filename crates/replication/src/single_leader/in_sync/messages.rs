//! The messages, timers and journal records of in-sync replication.

use std::sync::Arc;

use anachron_node::{Property, Summary};
use anachron_vocabulary::NodeId;

use super::super::log::display_entries;
use super::super::{Entry, EntryId, Epoch, Index};
use super::Configuration;

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// A follower requests the entries after the end of its log, which also reports its progress.
    Fetch {
        /// The epoch that the follower is in.
        epoch: Epoch,
        /// The follower's last entry (on disk or in memory, depending on `Durability`).
        end: EntryId,
        /// The follower's high watermark (KIP-1166), so that the leader can respond with a newer one even if
        /// there are no new entries.
        high_watermark: Index,
    },
    /// The response to `Fetch`, which the leader delays until it has new entries or a new high watermark.
    Fetched {
        /// The leader's epoch.
        epoch: Epoch,
        /// The follower's last entry at the time of the fetch.
        previous: EntryId,
        /// The entries after `previous`, possibly none.
        entries: Arc<[Entry]>,
        /// The leader's high watermark.
        high_watermark: Index,
    },
    /// The response to a `Fetch` whose last entry is not in the leader's log.
    Diverging {
        /// The leader's epoch.
        epoch: Epoch,
        /// The follower's last entry at the time of the fetch. If its log has changed since then, the
        /// follower must ignore this response.
        previous: EntryId,
        /// The leader's last entry from the epoch of `previous` or an earlier epoch (KIP-101, in the form of
        /// KIP-595).
        ends: EntryId,
    },
    /// A replica's heartbeat to the controller.
    Heartbeat {
        /// The number of times that the sender has booted (Kafka's *broker epoch*).
        incarnation: u32,
        /// The version of the sender's newest configuration.
        version: u64,
        /// The nodes that the sender has recently heard from.
        hears: Arc<[NodeId]>,
    },
    /// A heartbeat to a replica, from the controller or another replica.
    Alive {
        /// The nodes that the sender has recently heard from.
        hears: Arc<[NodeId]>,
    },
    /// The controller's latest configuration.
    Configure(Configuration),
    /// A leader proposes a new in-sync set (KIP-497's *AlterPartition*).
    Propose {
        /// The configuration version that the proposal is based on.
        version: u64,
        /// The proposed in-sync set.
        in_sync: Arc<[NodeId]>,
    },
    /// A leader asks the controller to confirm its leadership, for all reads with sequence numbers up to
    /// `ticket`.
    Confirm {
        /// The leader's epoch.
        epoch: Epoch,
        /// The sequence number of the latest read.
        ticket: u64,
    },
    /// The controller confirms that the receiver was the leader when its `Confirm` arrived.
    Confirmed {
        /// The leader's epoch.
        epoch: Epoch,
        /// The ticket from the request.
        ticket: u64,
    },
}

impl Message {
    /// Summarizes the message for the trace.
    pub(super) fn summary(&self) -> Summary {
        let summary = Summary::from_debug(self);
        match self {
            Self::Fetch { epoch, end, high_watermark } => summary
                .term(epoch.number)
                .with("last entry", end.index.0)
                .with(Property::Committed, high_watermark.0),
            Self::Fetched { epoch, previous, entries, high_watermark } => summary
                .term(epoch.number)
                .with(Property::Committed, high_watermark.0)
                .entries(display_entries(previous.index, entries)),
            Self::Diverging { epoch, ends, .. } => {
                summary.term(epoch.number).with("agree up to", ends.index.0)
            }
            Self::Configure(configuration) => summary
                .term(configuration.epoch.number)
                .with(Property::InSync, configuration.in_sync.to_vec()),
            Self::Propose { in_sync, .. } => summary.with(Property::InSync, in_sync.to_vec()),
            Self::Confirm { epoch, .. } | Self::Confirmed { epoch, .. } => summary.term(epoch.number),
            Self::Heartbeat { .. } | Self::Alive { .. } => summary,
        }
    }
}

/// A node's timers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer {
    /// A node sends its heartbeats.
    Heartbeat,
    /// A follower resends its fetch.
    Fetch,
    /// A leader resends its requests to the controller.
    Ask,
    /// A leader proposes removing this follower from the in-sync set.
    Lag(NodeId),
    /// The controller marks this replica as failed.
    Session(NodeId),
}

/// A journal record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    /// The replica booted.
    Started,
    /// The controller chose this configuration, or a replica received it.
    Configured(Configuration),
    /// An entry was added to the log.
    Entry(Entry),
    /// All entries after this index were removed.
    Truncate(Index),
    /// The log is committed up to this index. Nothing waits for this record, which only provides the initial
    /// high watermark after a restart.
    HighWatermark(Index),
}
