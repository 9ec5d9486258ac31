//! ABD's messages, timers and journal records.

use anachron_node::{Claim, Property, RequestId, Summary};
use anachron_vocabulary::Key;

use crate::common::{LamportTimestamp, Timestamped, Versions};

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Phase 1: requests the register's current version.
    Query {
        /// The client request's ID.
        id: RequestId,
        /// The register.
        key: Key,
    },
    /// The response to `Query`.
    Found {
        /// The client request's ID.
        id: RequestId,
        /// The replica's current version.
        stamped: Timestamped,
    },
    /// Phase 2: asks the replica to store a version if it is newer than the replica's own. Carries either a new
    /// write or a read's write-back.
    Store {
        /// The client request's ID.
        id: RequestId,
        /// The register.
        key: Key,
        /// The version to store.
        stamped: Timestamped,
    },
    /// The response to `Store`: the replica has durably stored this version or a newer one.
    Stored {
        /// The client request's ID.
        id: RequestId,
        /// The timestamp of the acknowledged version. The request ID alone is ambiguous, because a coordinator that
        /// has restarted may store a different version when the client retries.
        stamp: LamportTimestamp,
    },
}

impl Message {
    /// Reports the message's claims to the invariant monitor.
    pub(super) fn claims(&self, claim: &mut dyn FnMut(Claim)) {
        if let Self::Found { stamped: version, .. } | Self::Store { stamped: version, .. } = self {
            version.claims(None, claim);
        }
    }

    /// Returns a summary for traces.
    pub(super) fn summary(&self) -> Summary {
        let summary = Summary::from_debug(self);
        match self {
            Self::Query { id, .. } | Self::Stored { id, .. } => summary.about(*id),
            Self::Found { id, stamped: version } => summary.about(*id).with("holds", version.shown()),
            Self::Store { id, key, stamped: version } => {
                summary.about(*id).with(Property::Value(*key), version.shown())
            }
        }
    }
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer {
    /// Fires when a coordinator should resend unanswered messages.
    Resend,
}

/// A journal record: the new version of a register.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Record {
    /// The register.
    pub key: Key,
    /// The version.
    pub stamped: Timestamped,
}
