//! The injectable bugs for which [`InjectedBug`](super::InjectedBug) has no variant.

use super::{Config, ReadRepair};
use crate::common::injected_bugs;

injected_bugs! {
    AckBeforeSync: "leaderless-ack-before-sync",
        "Dynamo §6.1; analogous to raft-ack-before-fsync",
        "A replica acknowledges a write before it has synced it, so fewer than w nodes may have it after a crash.";
    DuplicateReplyCounted: "leaderless-duplicate-reply-counted",
        "Dynamo §4.5: r is a number of nodes",
        "A read counts a duplicated reply twice, so it hears from fewer than r nodes.";
    RepairOnlyIfAbsent: "leaderless-repair-only-if-absent",
        "Dynamo §5: read repair updates the nodes that returned stale versions",
        "Read repair treats a replica as up to date if it returned any version of the key, however old.";
    ContextIgnored: "leaderless-context-ignored",
        "Dynamo §4.4: a write passes the context of the versions that it replaces",
        "A write gets an empty causal context, so the versions that it has seen remain as its siblings.";
}

impl InjectedBug {
    /// Returns whether a configuration executes the bug's code. Any other must leave it out, because an
    /// [`Extension`](super::Extension) changes a run's fingerprint.
    pub fn can_act(self, config: &Config, has_vectors: bool) -> bool {
        match self {
            Self::AckBeforeSync => true,
            Self::DuplicateReplyCounted => config.read_quorum > 1,
            Self::RepairOnlyIfAbsent => config.read_repair != ReadRepair::Never,
            Self::ContextIgnored => has_vectors,
        }
    }
}
