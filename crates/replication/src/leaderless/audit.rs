//! What a node tells the simulator about its versions.

use anachron_node::{AuditedVersion, Context, RequestId, VersionFact};
use anachron_vocabulary::{Key, NodeId};

use super::{Leaderless, Message, VersionsOf};
use crate::common::{Versioning, Versions};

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
