//! Tracks which nodes have which writes.

use std::cmp::Ordering;

use anachron_history::Record;
use anachron_node::Datum;
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use super::{Message, MissingReason, TraceIndex, compare, virtual_time};

impl<'a> TraceIndex<'a> {
    /// Returns the value or element that an operation writes.
    pub(crate) fn written(&self, id: OperationId) -> Option<&'a Value> {
        crate::contradiction::written_value(&self.history.record(id).operation)
    }

    /// Returns the index of an operation in a node's log, whether or not it is committed.
    pub(crate) fn log_index(&self, node: NodeId, id: OperationId, at: VirtualTime) -> Option<u64> {
        let state = self.nodes.get(node.index())?;
        state.log.index(id, at).or_else(|| state.accepted.index(id, at))
    }

    /// Returns whether a write is in a node's log or in its stored value.
    pub(crate) fn has_write(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.log_index(node, id, at).is_some() || self.has_applied(node, id, at)
    }

    /// Returns whether the value that a node stores includes a write.
    pub(crate) fn has_applied(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.includes(self.value(node, self.history.record(id).key, at), id)
    }

    /// Returns whether a stored value includes a write.
    pub(crate) fn includes(&self, stored: Option<&Datum>, id: OperationId) -> bool {
        let (Some(stored), Some(written)) = (stored, self.written(id)) else { return false };
        let includes = |value: &Value| {
            value == written || matches!(value, Value::List(elements) if elements.contains(written))
        };
        stored.values().into_iter().any(includes)
    }

    /// Returns the times at which a node's log or value changed and then included a write.
    fn times_with_write(&self, node: NodeId, id: OperationId) -> impl Iterator<Item = VirtualTime> {
        let logs = self.nodes.get(node.index()).into_iter().flat_map(|state| [&state.log, &state.accepted]);
        let logged = logs.flat_map(move |log| log.changes(id)).filter(|(_, indices)| !indices.is_empty());
        let values = self.values(node, self.history.record(id).key);
        let applied =
            values.filter(move |&(at, stored)| self.includes(stored, id) && self.has_write(node, id, at));
        logged.map(|(at, _)| at).chain(applied.map(|(at, _)| at))
    }

    /// Returns whether a node had a write at any time up to `at`.
    pub(crate) fn had_write(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.times_with_write(node, id).any(|since| since <= at)
    }

    /// Returns whether a node has a write at some time after `at`.
    pub(crate) fn has_write_later(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.times_with_write(node, id).any(|since| since > at) || self.has_write(node, id, VirtualTime::MAX)
    }

    /// Returns whether a write has reached a node, from another node or in a request that it did not reject.
    pub(crate) fn has_received(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        let client = self.history.record(id).client;
        let rejects = |(from, reply): (NodeId, &Message<'_>)| from == node && reply.summary.kind == "refused";
        let accepted = self.messages.requests(client, id).any(|(to, arrived)| to == node && arrived <= at)
            && !self.messages.replies(client, id).any(rejects);
        let update = self.update(id);
        let delivers = |message: &Message<'_>| {
            message.receiving_peer() == Some(node)
                && update.is_carried_by(message)
                && message.arrived().is_some_and(|arrived| arrived <= at)
        };
        accepted || self.messages.all.iter().any(delivers)
    }

    /// Returns whether a node has a write to the same key that is newer than, or concurrent with, this one.
    pub(crate) fn is_superseded(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        let write = self.history.record(id);
        let clock = self.clock_of(id);
        let is_newer = match (self.value(node, write.key, at), clock) {
            (Some(Datum::Versions(versions)), Some(clock)) => {
                versions.iter().any(|version| compare(&version.clock, clock) == Some(Ordering::Greater))
            }
            _ => false,
        };
        let competes = |&other: &OperationId| {
            let record = self.history.record(other);
            other != id
                && record.key == write.key
                && self.written(other).is_some()
                && self.has_write(node, other, at)
                && !record.precedes(write)
        };
        is_newer || self.operations.iter().any(competes)
    }

    /// Returns the nodes that have a write.
    pub(crate) fn holders(&self, id: OperationId, at: VirtualTime) -> Vec<NodeId> {
        self.nodes().filter(|&node| self.has_write(node, id, at)).collect()
    }

    /// Returns the writes that were acknowledged by `at` and that no later acknowledged write has replaced.
    pub(crate) fn acknowledged(&self, at: VirtualTime) -> Vec<OperationId> {
        let record = |id: OperationId| self.history.record(id);
        let is_acknowledged = |&id: &OperationId| {
            let record = record(id);
            !record.operation.is_read()
                && matches!(record.outcome, Outcome::Ok(ref reply) if *reply != Reply::Answer(false))
                && record.returned().is_some_and(|end| virtual_time(end.0) <= at)
        };
        let mut writes: Vec<OperationId> = self.operations.iter().copied().filter(is_acknowledged).collect();

        // For each key, the write that was called last among those that replace the value.
        let mut latest = vec![None; self.history.keys.len()];
        for Record { key, operation, call, .. } in writes.iter().map(|&id| record(id)) {
            if !matches!(
                operation,
                Operation::Append(_) | Operation::Add(_) | Operation::Enqueue(_) | Operation::Push(_)
            ) {
                latest[key.index()] = latest[key.index()].max(Some(*call));
            }
        }
        writes.retain(|&id| latest[record(id).key.index()] <= record(id).returned());
        writes
    }

    /// Returns whether some node had a write, but none has it from `at` on.
    pub(crate) fn is_lost(&self, id: OperationId, at: VirtualTime) -> bool {
        self.nodes().any(|node| self.had_write(node, id, at))
            && !self.nodes().any(|node| self.has_write(node, id, at) || self.has_write_later(node, id, at))
            && !self.nodes().any(|node| self.logs_deliveries(node) && self.has_on_disk(node, id, usize::MAX))
    }

    /// Returns an acknowledged write that one of `nodes` had, and that no node has from `at` on.
    pub(crate) fn lost_everywhere(&self, nodes: &[NodeId], at: VirtualTime) -> Option<OperationId> {
        let is_lost = |&id: &OperationId| {
            nodes.iter().any(|&node| self.had_write(node, id, at)) && self.is_lost(id, at)
        };
        self.acknowledged(at).into_iter().find(is_lost)
    }

    /// Returns an acknowledged write that a node had before a crash, but not after its restart at `at`.
    pub(crate) fn write_lost_in_crash(&self, node: NodeId, at: VirtualTime) -> Option<OperationId> {
        let is_lost = |&id: &OperationId| {
            self.is_replica(node) && self.why_missing(node, id, at) == Some(MissingReason::Lost)
        };
        self.acknowledged(at).into_iter().find(is_lost)
    }

    /// Returns an acknowledged write that only `nodes` have, and that no message sent by time `at` ever
    /// delivers to another node. Returns `None` if `nodes` is the entire cluster.
    pub(crate) fn write_stored_only_on(&self, nodes: &[NodeId], at: VirtualTime) -> Option<OperationId> {
        let is_only_copy = |&id: &OperationId| {
            let update = self.update(id);
            let reaches_other_node = |message: &Message<'_>| {
                message.sent <= at
                    && message.arrived().is_some()
                    && update.is_carried_by(message)
                    && message.receiving_peer().is_some_and(|node| !nodes.contains(&node))
            };
            let holders = self.holders(id, at);
            self.written(id).is_some()
                && !holders.is_empty()
                && holders.iter().all(|node| nodes.contains(node))
                && !self.messages.all.iter().any(reaches_other_node)
        };
        self.acknowledged(at).into_iter().find(is_only_copy).filter(|_| nodes.len() < self.nodes.len())
    }
}
