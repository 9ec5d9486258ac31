//! Read repair: a read sends its result to the replicas that returned stale versions (DDIA §5; Dynamo §5).

use anachron_node::{Context, RequestId};
use anachron_vocabulary::{Key, NodeId};

use super::{ExtraBug, InjectedBug, Leaderless, Message, VersionsOf};
use crate::common::{Versioning, Versions};

/// The number of reads whose late responses a coordinator awaits. A replica that is down never responds.
pub const MAX_ANSWERED_READS: usize = 256;

/// A read that was answered before every preferred replica had responded.
#[derive(Debug)]
pub(super) struct AnsweredRead<V> {
    id: RequestId,
    pub(super) key: Key,
    merged: V,
    /// The nodes that have responded, each of which has been repaired with `merged` if necessary.
    responders: Vec<NodeId>,
}

impl<V: Versioning> Leaderless<V> {
    /// Remembers an answered read, if late responses are repaired and one may still arrive.
    pub(super) fn await_late_responses(
        &mut self,
        id: RequestId,
        key: Key,
        merged: VersionsOf<V>,
        responses: &[(NodeId, VersionsOf<V>)],
    ) {
        if !self.extension.repairs_late_responses {
            return;
        }
        let responders: Vec<NodeId> = responses.iter().map(|(node, _)| *node).collect();
        if self.ring.preferred_replicas(key).any(|replica| !responders.contains(&replica)) {
            self.answered_reads.push_back(AnsweredRead { id, key, merged, responders });
        }
        if self.answered_reads.len() > MAX_ANSWERED_READS {
            self.answered_reads.pop_front();
        }
    }

    /// Handles a response to an answered read. It may be stale, or show that the earlier responses were.
    pub(super) fn repair_late_response(
        &mut self,
        from: NodeId,
        id: RequestId,
        versions: &VersionsOf<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let position =
            self.answered_reads.iter().position(|read| read.id == id && !read.responders.contains(&from));
        let Some(mut read) = position.and_then(|position| self.answered_reads.remove(position)) else {
            return;
        };
        let mut responses: Vec<_> = read.responders.iter().map(|&node| (node, read.merged.clone())).collect();
        responses.push((from, versions.clone()));
        read.merged.merge(versions, self.config.order());
        read.merged = self.without_buried_values(read.key, &read.merged);
        self.repair(id, read.key, &read.merged, &responses, cx);
        self.await_late_responses(id, read.key, read.merged, &responses);
    }

    /// Returns whether an injected bug takes a reply for up to date, whatever the other replies are.
    pub(super) fn overlooks_staleness(&self, key: Key, reply: &VersionsOf<V>) -> bool {
        self.has_extra_bug(ExtraBug::RepairOnlyIfAbsent) && reply != self.registers.unwritten(key)
    }

    /// Sends the merged result of a read to each replica whose response was missing part of it.
    pub(super) fn repair(
        &mut self,
        id: RequestId,
        key: Key,
        merged: &VersionsOf<V>,
        responses: &[(NodeId, VersionsOf<V>)],
        cx: &mut Context<'_, Self>,
    ) {
        let order = self.config.order();
        for (node, versions) in responses {
            if !versions.clone().merge(merged, order) || self.overlooks_staleness(key, versions) {
                continue;
            }
            cx.note(|| format!("sends {merged:?} to repair {node}, which has {versions:?}"));
            if *node == cx.me() {
                self.receive(key, merged, cx);
            } else {
                // The result may include a write that this node has versioned but not yet synced. If a crash
                // lost it, this node would reuse the version, and the receiver would mistake the next write
                // for the one that it already has.
                let repair = Message::Store { id, key, versions: merged.clone() };
                if self.has_bug(InjectedBug::RepairBeforeSync) {
                    cx.send(*node, repair);
                } else {
                    cx.send_after_sync(cx.appended(), *node, repair);
                }
            }
        }
    }
}
