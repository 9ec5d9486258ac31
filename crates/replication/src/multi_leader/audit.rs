//! What a leader tells the simulator about its versions, and what its configuration promises for them.

use anachron_node::{CausalContext, Context, Precision, Repair, Supersession, VersionFact, VersionRules};
use anachron_vocabulary::NodeId;

use super::{Conflicts, InjectedBug, Message, MultiLeader, VersionsOf};
use crate::common::{VersionKind, Versioning, Versions};

impl<V: Versioning> MultiLeader<V> {
    /// Returns what the options promise for an operation at the leader `me`, which is its only quorum.
    pub(super) fn rules(&self, me: NodeId) -> VersionRules {
        let supersession = match V::KIND {
            _ if self.config.conflicts == Conflicts::LastApplied => Supersession::Arbitrary,
            VersionKind::Other => Supersession::Arbitrary,
            VersionKind::WallClock if !self.has_bug(InjectedBug::WallClock) => Supersession::WallClock,
            VersionKind::WallClock | VersionKind::LogicalClock => Supersession::LogicalClock,
            VersionKind::Vector | VersionKind::Dotted => {
                Supersession::Causal(CausalContext::Stored, Precision::Exact)
            }
        };
        VersionRules {
            supersession,
            replicas: vec![me],
            is_sloppy: false,
            read_quorum: 1,
            write_quorum: 1,
            repair: Repair::Never,
            purges: false,
        }
    }

    /// Describes the registers.
    pub(super) fn stored_versions(&self) -> VersionFact {
        let mut stored = Vec::new();
        for (key, versions) in self.registers.written() {
            versions.audit(&mut |version| stored.push((key, None, version)));
        }
        VersionFact::Stores(stored)
    }

    /// States what a step has sent and stored.
    pub(super) fn audit_step(&self, cx: &mut Context<'_, Self>) {
        cx.version_facts_of_sends(|to, after, message: &Message<VersionsOf<V>>| {
            let mut versions = Vec::new();
            if let Message::Updates { updates, .. } = message {
                for update in updates.iter() {
                    update.versions.audit(&mut |version| versions.push((Some(update.key), version)));
                }
            }
            VersionFact::Sent { to, request: None, reply_to: None, after, versions }
        });
        if cx.appended() != self.position {
            cx.version_fact(|| self.stored_versions());
        }
    }
}
