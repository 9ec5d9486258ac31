//! The replica role: storing the newest versions, and updating the logical clock with those received.

use anachron_node::{Context, RequestId, StepFact};
use anachron_vocabulary::{Key, NodeId};

use super::{ExtraBug, InjectedBug, Leaderless, Message, Record, VersionsOf};
use crate::common::{Actor, StorePolicy, Versioning, Versions};

impl<V: Versioning> Leaderless<V> {
    /// Handles a write or read repair from a coordinator.
    pub(super) fn on_store(
        &mut self,
        from: NodeId,
        id: RequestId,
        key: Key,
        versions: &VersionsOf<V>,
        cx: &mut Context<'_, Self>,
    ) {
        self.receive(key, versions, cx);
        let stored = Message::Stored { id, mark: versions.mark() };
        if self.has_extra_bug(ExtraBug::AckBeforeSync) {
            cx.send(from, stored);
        } else {
            cx.send_after_sync(cx.appended(), from, stored);
        }
    }

    /// Handles a read from a coordinator. The response includes any hints for the key, and waits for a sync
    /// because a crash could lose unsynced versions.
    pub(super) fn on_query(&mut self, from: NodeId, id: RequestId, key: Key, cx: &mut Context<'_, Self>) {
        cx.send_after_sync(
            cx.appended(),
            from,
            Message::Found { id, versions: self.versions_with_hints(key) },
        );
    }

    pub(super) fn versions_with_hints(&self, key: Key) -> VersionsOf<V> {
        let mut versions = self.registers.get(key).clone();
        for hint in self.hints.for_key(key) {
            versions.merge(hint, self.config.order());
        }
        versions
    }

    /// Observes and stores versions received from another node.
    pub(super) fn receive(&mut self, key: Key, versions: &VersionsOf<V>, cx: &mut Context<'_, Self>) {
        self.observe(versions);
        self.store(key, versions, cx);
    }

    /// Advances the logical clock, if there is one, so that later writes are ordered after `versions`
    /// (Lamport 1978, rule IR2).
    pub(super) fn observe(&mut self, versions: &VersionsOf<V>) {
        if !self.has_bug(InjectedBug::LamportNotMergedOnReceive) {
            self.versioning.observe(versions);
        }
    }

    /// Merges `versions` into the local register, and appends the result to the journal if it has changed.
    pub(super) fn store(&mut self, key: Key, versions: &VersionsOf<V>, cx: &mut Context<'_, Self>) {
        if self.registers.store(key, versions, self.config.store_policy()) {
            let stored = self.registers.get(key).clone();
            if stored != *versions {
                cx.note(|| format!("stores {stored:?}"));
            }
            self.append(Record::Holds { key, versions: stored }, cx);
            self.track_tombstone(key, cx);
        } else if self.registers.get(key).mark() != versions.mark() {
            let stored = self.registers.get(key);
            // A version that is already one of the siblings is a duplicate, and not older.
            cx.reasons(|_| {
                let is_known = versions.contents().iter().any(|content| stored.contents().contains(content));
                (!is_known).then_some(StepFact::OlderVersion)
            });
            cx.note(|| format!("discards {versions:?} in favour of {stored:?}"));
        }
    }

    /// Appends a record to the journal, preceded by the disk ID if that has not been persisted yet.
    pub(super) fn append(&mut self, record: Record<VersionsOf<V>>, cx: &mut Context<'_, Self>) {
        if let Some(id) = self.disk.take_unwritten() {
            cx.append(Record::Disk(id));
        }
        cx.append(record);
    }

    /// Replays a journal record. Versions are stored unconditionally, because they were compared before they
    /// were journaled. The clock advances so that it never reissues a timestamp.
    pub(super) fn replay(&mut self, record: &Record<VersionsOf<V>>, me: NodeId) {
        match record {
            Record::Holds { key, versions } => {
                self.registers.store(*key, versions, StorePolicy::Always);
                self.versioning.recall(versions, me);
                self.observe(versions);
            }
            Record::Disk(_) => {}
            Record::Hint { home: replica, key, versions } => {
                self.hints.insert(*replica, *key, versions, self.config.order());
                self.observe(versions);
                // A crash can keep the hint for one of this node's writes and lose the write, whose dot must not be reused.
                let actor = Actor::Node { node: me, disk: self.disk.id() };
                if versions.seen().get(actor)
                    > self.registers.get(*key).seen().get(actor).max(self.counter_floor)
                {
                    self.registers.store(*key, versions, self.config.store_policy());
                }
            }
            Record::HintEnded { home: replica, key } => self.hints.remove(*replica, *key),
            Record::Purged { key, versions } => self.remove_register(*key, versions, me),
        }
    }
}
