//! What a node tells the simulator about its versions, and what its configuration promises for them.

use anachron_node::{
    AuditedVersion, CausalContext, Context, Precision, Repair, RequestId, Supersession, VersionFact,
    VersionRules,
};
use anachron_vocabulary::{Key, NodeId};

use super::read_repair::MAX_ANSWERED_READS;
use super::{InjectedBug, Leaderless, Message, Quorums, ReadRepair, VersionsOf};
use crate::common::{Actors, VersionKind, Versioning, Versions};

impl<V: Versions> Message<V> {
    /// Returns the versions in the message, each with its key if the message names one.
    fn audited(&self) -> Vec<(Option<Key>, AuditedVersion)> {
        let mut audited = Vec::new();
        self.visit_versions(&mut |key, versions| versions.audit(&mut |version| audited.push((key, version))));
        audited
    }

    /// Returns the read that this message responds to.
    fn reply_to(&self) -> Option<RequestId> {
        if let Self::Found { id, .. } = self { Some(*id) } else { None }
    }

    /// Describes the arrival of this message.
    pub(super) fn received(&self, from: NodeId) -> VersionFact {
        let versions = self.audited().into_iter().map(|(_, version)| version).collect();
        VersionFact::Received { from, reply_to: self.reply_to(), versions }
    }
}

impl<V: Versioning> Leaderless<V> {
    /// Returns what the options promise for an operation. An injected bug leaves that unchanged.
    pub(super) fn rules(&self, key: Key, supersedes_stored: bool) -> VersionRules {
        let context = match (supersedes_stored, self.extension.clients_carry_context) {
            (true, _) => CausalContext::Stored,
            (false, false) => CausalContext::ReadHere,
            (false, true) => CausalContext::LastRead,
        };
        let precision = match V::KIND {
            _ if self.config.actors == Actors::Clients => Precision::OrdersClient,
            _ if self.extension.keeps_unseen_values => Precision::KeepsUnseenValues,
            VersionKind::Vector if !supersedes_stored => Precision::OrdersCoordinator,
            _ => Precision::Exact,
        };
        let supersession = match V::KIND {
            VersionKind::Other => Supersession::Arbitrary,
            VersionKind::WallClock if !self.has_bug(InjectedBug::WallClock) => Supersession::WallClock,
            VersionKind::WallClock | VersionKind::LogicalClock => Supersession::LogicalClock,
            VersionKind::Vector | VersionKind::Dotted => Supersession::Causal(context, precision),
        };
        let repair = match self.config.read_repair {
            ReadRepair::Never => Repair::Never,
            ReadRepair::Background if self.extension.repairs_late_responses => {
                Repair::LateReplies(MAX_ANSWERED_READS)
            }
            ReadRepair::Background => Repair::Quorum,
            ReadRepair::Blocking => Repair::Blocking,
        };
        VersionRules {
            supersession,
            replicas: self.ring.preferred_replicas(key).collect(),
            is_sloppy: self.config.quorums == Quorums::Sloppy,
            read_quorum: self.config.read_quorum.into(),
            write_quorum: self.config.write_quorum.into(),
            repair,
            purges: self.config.tombstone_grace.is_some(),
        }
    }

    /// Describes the registers and the hints.
    pub(super) fn stored_versions(&self) -> VersionFact {
        let mut stored = Vec::new();
        let registers = self.registers.written().map(|(key, versions)| (key, None, versions));
        let hints = self.hints.iter().map(|(replica, key, versions)| (key, Some(replica), versions));
        for (key, home, versions) in registers.chain(hints) {
            versions.audit(&mut |version| stored.push((key, home, version)));
        }
        VersionFact::Stores(stored)
    }

    /// States what a step has sent and stored.
    pub(super) fn audit_step(&self, cx: &mut Context<'_, Self>) {
        cx.version_facts_of_sends(|to, after, message: &Message<VersionsOf<V>>| {
            let request = if let Message::Store { id, .. } = message { Some(*id) } else { None };
            VersionFact::Sent {
                to,
                request,
                reply_to: message.reply_to(),
                after,
                versions: message.audited(),
            }
        });
        if self.pending.has_appended(cx.appended()) {
            cx.version_fact(|| self.stored_versions());
        }
    }
}
