//! Chain replication's messages, timers and journal records.

use std::sync::Arc;

use anachron_node::{Claim, Datum, Property, Request, Summary};
use anachron_vocabulary::{Key, NodeId};

use super::history::State;
use super::{Configuration, Epoch};
use crate::common::{Nonce, digest};

/// A message between nodes.
#[derive(Clone, Hash, Debug)]
pub enum Message {
    /// A periodic heartbeat, sent to every peer.
    Heartbeat {
        /// The newest epoch that the sender knows of.
        epoch: Epoch,
        /// Whether the sender is a member with complete state.
        complete: bool,
        /// The nodes that the sender has recently heard from.
        hears: Arc<[NodeId]>,
    },
    /// Announces the newest configuration.
    Configure(Configuration),
    /// An update forwarded to the head.
    Submit {
        /// The sender's epoch.
        epoch: Epoch,
        /// The client's update.
        request: Request,
    },
    /// Updates sent to the successor.
    Forward {
        /// The sender's epoch.
        epoch: Epoch,
        /// The sequence number of the first update.
        first: u64,
        /// Consecutive updates.
        updates: Arc<[Request]>,
    },
    /// An acknowledgement that originates at the tail and travels towards the head.
    Acknowledge {
        /// The sender's epoch.
        epoch: Epoch,
        /// The sequence number of the last committed update.
        upto: u64,
    },
    /// A state transfer to a joining successor.
    Transfer {
        /// The sender's epoch.
        epoch: Epoch,
        /// The committed state.
        state: Arc<State>,
        /// The pending updates that follow `state`.
        updates: Arc<[Request]>,
    },
    /// A read forwarded to the tail.
    Read {
        /// The sender's epoch.
        epoch: Epoch,
        /// The client's read.
        request: Request,
    },
    /// Asks the master to confirm that the sender's epoch is current, before a read is served.
    Confirm {
        /// The sender's epoch.
        epoch: Epoch,
        /// The sender's ID for the read.
        ticket: Nonce,
    },
    /// The response to `Confirm`: the epoch was current when the request arrived.
    Confirmed {
        /// The epoch.
        epoch: Epoch,
        /// The ID of the read.
        ticket: Nonce,
    },
    /// CRAQ: requests the committed version of a dirty object from the tail.
    VersionQuery {
        /// The sender's epoch.
        epoch: Epoch,
        /// The sender's ID for the read.
        ticket: Nonce,
        /// The object.
        key: Key,
    },
    /// The response to `VersionQuery`.
    Version {
        /// The sender's epoch.
        epoch: Epoch,
        /// The ID of the read.
        ticket: Nonce,
        /// The sequence number of the last committed update, which determines the version of every object.
        upto: u64,
    },
}

impl Message {
    /// Reports the message's claims to the invariant monitor: within an epoch, a sequence number identifies
    /// one update.
    pub(super) fn claims(&self, claim: &mut dyn FnMut(Claim)) {
        if let Self::Forward { epoch, first, updates } = self {
            for (number, update) in (*first..).zip(updates.iter()) {
                claim(Claim::Names { name: digest(&(epoch, number)), what: digest(update) });
            }
        }
        if let Self::Configure(configuration) = self {
            claim(Claim::Holds { term: configuration.epoch.0, up_to: 0 });
        }
    }

    /// Returns a summary for traces.
    pub(super) fn summary(&self) -> Summary {
        let summary = Summary::from_debug(self);
        let log_entries = |first: u64, requests: &[Request]| {
            let updates: Vec<_> = requests.iter().map(|request| Datum::request(0, request)).collect();
            (first..).zip(updates)
        };
        match self {
            Self::Heartbeat { epoch, .. } | Self::Confirm { epoch, .. } | Self::Confirmed { epoch, .. } => {
                summary.term(epoch.0)
            }
            Self::Configure(configuration) => {
                summary.term(configuration.epoch.0).with(Property::Members, configuration.chain.to_vec())
            }
            Self::Submit { epoch, request } | Self::Read { epoch, request } => {
                summary.term(epoch.0).about(request.id)
            }
            Self::Forward { epoch, first, updates: requests } => {
                summary.term(epoch.0).entries(log_entries(*first, requests))
            }
            Self::Transfer { epoch, state, updates: requests } => {
                summary.term(epoch.0).entries(log_entries(state.number + 1, requests))
            }
            Self::Acknowledge { epoch, upto } | Self::Version { epoch, upto, .. } => {
                summary.term(epoch.0).with(Property::Committed, *upto)
            }
            Self::VersionQuery { epoch, .. } => summary.term(epoch.0),
        }
    }
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when a node should send heartbeats.
    Heartbeat,
    /// Fires when the master should check the chain and send heartbeats.
    Check,
    /// Fires when unanswered messages should be resent.
    Resend,
}

/// A journal record.
#[derive(Clone, Hash, Debug)]
pub enum Record {
    /// A new configuration.
    Configured(Configuration),
    /// The next update.
    Update(Request),
    /// A state transfer, which replaces all earlier updates.
    Transferred {
        /// The committed state.
        state: Arc<State>,
        /// The pending updates that follow `state`.
        updates: Arc<[Request]>,
    },
}
