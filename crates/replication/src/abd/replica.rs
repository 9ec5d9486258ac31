//! The replica role, which responds to queries, stores newer versions and replays the journal after a restart.
//! A response is sent only once the version that it refers to is durable.

use anachron_node::{Context, RequestId, StepFact};
use anachron_vocabulary::{Key, NodeId};

use super::{Abd, InjectedBug, Message, Record};
use crate::common::{StorePolicy, Timestamped};

impl Abd {
    /// Phase 1: responds with the register's current version once it is durable.
    ///
    /// Without the sync, n1 could issue the timestamp 1@n1, reveal it to a reader at n3, lose it in a crash,
    /// and then issue 1@n1 again for a different write.
    pub(super) fn on_query(&mut self, from: NodeId, id: RequestId, key: Key, cx: &mut Context<'_, Self>) {
        let reply = Message::Found { id, stamped: self.registers.get(key).clone() };
        if self.has_bug(InjectedBug::FoundBeforeSync) {
            cx.send(from, reply);
        } else {
            cx.send_after_sync(cx.appended(), from, reply);
        }
    }

    /// Phase 2: stores a version if it is newer, and acknowledges it either way.
    pub(super) fn on_store(
        &mut self,
        from: NodeId,
        id: RequestId,
        key: Key,
        version: &Timestamped,
        cx: &mut Context<'_, Self>,
    ) {
        self.store(key, version, cx);
        // Wait for the sync even if the version was already stored, because that copy may not be durable yet.
        cx.send_after_sync(cx.appended(), from, Message::Stored { id, stamp: version.stamp });
    }

    /// Stores a version if it is newer than the current one.
    pub(super) fn store(&mut self, key: Key, version: &Timestamped, cx: &mut Context<'_, Self>) {
        if self.registers.store(key, version, self.config.store_policy()) {
            cx.note(|| format!("stores {version:?}"));
            cx.append(Record { key, stamped: version.clone() });
        } else if self.registers.get(key).stamp > version.stamp {
            cx.reasons(|_| [StepFact::OlderVersion]);
        }
    }

    /// Replays a journal record. The version was newer when it was recorded, so it is stored unconditionally.
    /// The clock advances so that this node never reuses a timestamp.
    pub(super) fn replay(&mut self, record: &Record, me: NodeId) {
        self.registers.store(record.key, &record.stamped, StorePolicy::Always);
        if record.stamped.stamp.node == me || !self.has_bug(InjectedBug::WriterSkipsQuery) {
            self.clock.observe(record.stamped.stamp);
        }
    }
}
