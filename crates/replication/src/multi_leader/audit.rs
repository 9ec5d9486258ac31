//! What a leader tells the simulator about its versions.

use anachron_node::{Context, VersionFact};

use super::{Message, MultiLeader, VersionsOf};
use crate::common::{Versioning, Versions};

impl<V: Versioning> MultiLeader<V> {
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
