//! The messages, timers and journal records of multi-leader replication.

use std::sync::Arc;

use anachron_node::{Claim, Clock, Property, Summary};

use super::Update;
use crate::common::{Nonce, VersionVector, Versions, digest};

/// A message between leaders.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message<V> {
    /// Updates that the receiver may be missing.
    Updates {
        /// The sender's status.
        have: Have,
        /// The updates.
        updates: Arc<[Update<V>]>,
    },
    /// A probe for the receiver's status.
    Ask {
        /// The sender's status.
        have: Have,
        /// The probe ID.
        question: Nonce,
    },
    /// The response to `Updates` or `Ask`.
    Confirm {
        /// The sender's status.
        have: Have,
        /// The probe ID, in a response to `Ask`. It proves that the status is more recent than the probe.
        question: Option<Nonce>,
    },
}

impl<V: Versions> Message<V> {
    /// Reports the message's claims to the invariant monitor.
    pub(super) fn claims(&self, claim: &mut dyn FnMut(Claim)) {
        if let Self::Updates { updates, .. } = self {
            for Update { dot, key, versions, .. } in updates.iter() {
                claim(Claim::Names { name: digest(dot), what: digest(&(key, versions)) });
            }
        }
    }

    /// Summarizes the message for the trace.
    pub(super) fn summary(&self) -> Summary {
        let (Self::Updates { have: status, .. }
        | Self::Ask { have: status, .. }
        | Self::Confirm { have: status, .. }) = self;
        let summary =
            Summary::from_debug(self).with(Property::Vector, Clock::Vector(status.complete.counts()));
        let Self::Updates { updates, .. } = self else { return summary };
        let with_update = |summary: Summary, update: &Update<V>| {
            summary.with(Property::Value(update.key), update.versions.shown())
        };
        updates.iter().fold(summary, with_update)
    }
}

/// A leader's status: the updates that it has persisted.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Have {
    /// The ID of the leader's incarnation. The status of an earlier incarnation may be out of date,
    /// because a restart may lose the disk.
    pub life: Nonce,
    /// For each origin, the counter up to which the leader has every update.
    pub complete: VersionVector,
}

/// A leader's timers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer {
    /// Resend the updates and probes that neighbours have not acknowledged.
    Resend,
}

/// A journal record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record<V> {
    /// An update was added to the log.
    Has(Update<V>),
    /// The ID of this disk, which replaced one that was lost.
    Disk(Nonce),
}
