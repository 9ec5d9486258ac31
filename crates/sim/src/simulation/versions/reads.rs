//! The replies that a read has heard, and the repairs that it owes.

use std::collections::BTreeMap;

use anachron_environment::Repair;
use anachron_node::{AuditedVersion, Request, RequestId};
use anachron_vocabulary::{Key, NodeId};

use super::lineage::VersionIndex;
use super::{Acknowledgement, Breach, READ_QUORUM, READ_REPAIR, REPLY_COMPLETENESS, VersionAudit};

/// A read that its coordinator is serving, or has answered and may still repair for.
pub(super) struct OpenRead {
    key: Key,
    /// What each node has returned in its first reply, and any repairs that it has been sent since.
    replies: BTreeMap<NodeId, Vec<VersionIndex>>,
    /// The result and the late replies, with the number of reads that the coordinator had answered before.
    result: Option<(Vec<VersionIndex>, usize)>,
}

impl VersionAudit {
    pub(super) fn on_read_started(&mut self, node: NodeId, request: &Request) {
        let key = request.key;
        self.keys.entry(key).or_default();
        self.read_keys.insert(request.id, key);
        let state = &mut self.nodes[node.index()];
        let mut replies = BTreeMap::new();
        if self.rules.counts_towards_quorum(node, key) {
            replies.insert(node, state.storage.register(key).to_vec());
        }
        state.reads.insert(request.id, OpenRead { key, replies, result: None });
    }

    /// Checks that a reply to a read accounts for every version that its sender stores, including tombstones and hints.
    ///
    /// Quorums overlap so that some reply has the latest acknowledged write. A reply that leaves out a version defeats that overlap,
    /// although the coordinator has merged the replies of a full quorum. Leaving out a tombstone brings a deleted value back.
    pub(super) fn check_reply(
        &self,
        node: NodeId,
        id: RequestId,
        versions: &[AuditedVersion],
    ) -> Result<(), Breach> {
        let Some(&key) = self.read_keys.get(&id) else { return Ok(()) };
        let history = &self.keys[&key];
        let stored = self.nodes[node.index()].storage.versions(key);
        let Some(missing) = history.find_missing(&history.lineage.find_all(versions), &stored) else {
            return Ok(());
        };

        let write = history.lineage.request(missing);
        Err((REPLY_COMPLETENESS, format!("replies to a read of {key:?} without {write:?}, which it stores")))
    }

    pub(super) fn on_reply(
        &mut self,
        node: NodeId,
        from: NodeId,
        id: RequestId,
        versions: &[AuditedVersion],
    ) {
        let state = &mut self.nodes[node.index()];
        let Some(read) = state.reads.get_mut(&id).filter(|read| !read.replies.contains_key(&from)) else {
            return;
        };
        let versions = self.keys[&read.key].lineage.find_all(versions);
        if let Some((result, answered_before)) = &mut read.result {
            let is_awaited = matches!(self.rules.repair, Repair::LateReplies(limit) if state.answered - *answered_before < limit);
            if !is_awaited || !self.rules.is_replica(from, read.key) {
                state.reads.remove(&id);
                return;
            }
            result.extend(&versions);
            state.repairing.push(id);
        }
        if self.rules.counts_towards_quorum(from, read.key) {
            read.replies.insert(from, versions);
        }
    }

    /// Checks that the result of a read includes the replies of a quorum.
    pub(super) fn on_read(
        &mut self,
        node: NodeId,
        id: RequestId,
        versions: &[AuditedVersion],
    ) -> Result<(), Breach> {
        let state = &mut self.nodes[node.index()];
        let Some(mut read) = state.reads.remove(&id) else { return Ok(()) };
        let (key, history) = (read.key, &self.keys[&read.key]);
        let result = history.lineage.find_all(versions);
        history.check_siblings("reads", &result)?;

        let needed = self.rules.read_quorum;
        let count =
            read.replies.values().filter(|reply| history.find_missing(&result, reply).is_none()).count();
        if count < needed {
            let text = format!(
                "serves a read of {key:?} from the replies of only {count} of the required {needed} nodes"
            );
            return Err((READ_QUORUM, text));
        }

        let seen = state.contexts.entry((id.client, key)).or_default();
        let superseded = history.lineage.superseded(&[&seen[..], &result[..]].concat());
        seen.retain(|index| !superseded.contains(index) && !result.contains(index));
        seen.extend(&result);
        self.results.entry(id).or_default().push(result.clone());

        match self.rules.repair {
            Repair::Never => {}
            Repair::Blocking => {
                state.unacknowledged.insert(id, Acknowledgement { key, versions: result, is_read: true });
            }
            Repair::Quorum | Repair::LateReplies(_) => {
                read.result = Some((result, state.answered));
                state.answered += 1;
                state.reads.insert(id, read);
                state.repairing.push(id);
            }
        }
        Ok(())
    }

    pub(super) fn on_repair(&mut self, node: NodeId, to: NodeId, id: RequestId, versions: &[AuditedVersion]) {
        if let Some(read) = self.nodes[node.index()].reads.get_mut(&id)
            && let Some(reply) = read.replies.get_mut(&to)
        {
            reply.extend(self.keys[&read.key].lineage.find_all(versions));
        }
    }

    /// Checks that the step which has answered a read, or handled a late reply to it, has repaired each stale node that replied.
    pub(super) fn check_repairs(&mut self, node: NodeId, id: RequestId) -> Result<(), Breach> {
        let state = &mut self.nodes[node.index()];
        let Some(OpenRead { key, replies, result: Some((result, _)) }) = state.reads.get(&id) else {
            return Ok(());
        };
        let history = &self.keys[key];
        let rules = self.rules;

        for (&replica, reply) in replies {
            // A coordinator that is only a fallback may not have been part of the quorum.
            if replica == node && !rules.is_replica(node, *key) {
                continue;
            }
            let known = if replica == node { state.storage.register(*key) } else { reply };
            if let Some(missing) = history.find_missing(known, result) {
                let write = history.lineage.request(missing);
                return Err((
                    READ_REPAIR,
                    format!("reads {write:?}, but does not repair {replica:?}, which lacks it"),
                ));
            }
        }

        // A purge cancels the repairs that could undo it.
        let awaits_replies =
            matches!(rules.repair, Repair::LateReplies(_)) && rules.tombstone_grace.is_none();
        if !awaits_replies || rules.replicas_of(*key).all(|replica| replies.contains_key(&replica)) {
            state.reads.remove(&id);
        }
        Ok(())
    }
}
