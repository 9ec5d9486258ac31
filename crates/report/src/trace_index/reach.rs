//! Bounds how far the news of an operation can have spread.
//!
//! A summary may leave out what its message carries, so its silence proves nothing. What does prove that a node has not heard of an
//! operation is that no chain of messages leads there from a node that received the request.

use anachron_vocabulary::{NodeId, OperationId};

use super::{Fate, Message, TraceIndex, virtual_time};

impl<'a> TraceIndex<'a> {
    /// Returns whether the trace covers an operation from its first request. That of a long run may begin later.
    pub(crate) fn is_traced(&self, id: OperationId) -> bool {
        let called = virtual_time(self.history.record(id).call.0);
        self.messages.all.first().is_some_and(|first| first.sent <= called)
    }

    /// Returns the nodes that an update had certainly reached by a step, or `None` if the trace cannot show that.
    pub(crate) fn reached(&self, id: OperationId, step: usize) -> Option<Vec<NodeId>> {
        let update = self.update(id);
        let nodes = self.nodes().filter(|&node| update.fate(node, step) != Fate::Absent);
        (self.has_payloads && self.is_traced(id)).then(|| nodes.collect())
    }

    /// Returns whether a message can have told its receiver about an operation that its sender knew of.
    fn may_concern(&self, message: &Message<'_>, id: OperationId) -> bool {
        let is_described = !message.summary.requests.is_empty() || !message.summary.carries.is_empty();
        message.operations.contains(&id) || !(self.trusts_summaries && is_described)
    }

    /// Returns the steps up to `last` in which a node received a message that can have been about an operation.
    fn spread(
        &self,
        id: OperationId,
        last: usize,
        may_concern: impl Fn(&Message<'_>) -> bool,
    ) -> Vec<(usize, NodeId, &Message<'a>)> {
        let record = self.history.record(id);
        let first = self.steps.partition_point(|step| step.at < virtual_time(record.call.0));
        let replies = self.messages.replies(record.client, id);
        let refusing: Vec<NodeId> =
            replies.filter(|(_, reply)| reply.summary.kind == "refused").map(|(node, _)| node).collect();

        // For each node, the position in the trace from which it may know of the operation.
        let mut informed_since = vec![usize::MAX; self.nodes.len()];
        let mut receipts = Vec::new();
        for (index, step) in self.steps.iter().enumerate().skip(first).take_while(|&(index, _)| index <= last)
        {
            let Some((node, message)) = step.node().zip(self.delivered_in(step)) else { continue };
            let is_named = message.operations.contains(&id);
            let informs = match message.sender() {
                Some(sender) => {
                    is_named || informed_since[sender.index()] <= message.position && may_concern(message)
                }
                // Only a strategy whose summaries are complete shows that it has passed nothing on before a refusal.
                None => is_named && !(self.trusts_summaries && refusing.contains(&node)),
            };

            if informs {
                informed_since[node.index()] = informed_since[node.index()].min(step.start);
                receipts.push((index, node, message));
            }
        }
        receipts
    }

    /// Returns the nodes that can have heard of an operation by the step at index `last`. A node may be listed more than once.
    pub(crate) fn possibly_informed(&self, id: OperationId, last: usize) -> Vec<NodeId> {
        let receipts = self.spread(id, last, |message| self.may_concern(message, id));
        receipts.into_iter().map(|(_, node, _)| node).collect()
    }

    /// Returns the steps up to `last` in which a node received a peer's message that can have carried the result of an operation.
    /// It does not rely on a summary that names no request.
    pub(crate) fn possible_answers(
        &self,
        id: OperationId,
        node: NodeId,
        last: usize,
    ) -> Vec<(usize, &Message<'a>)> {
        let receipts = self.spread(id, last, |message| message.operations.is_empty()).into_iter();
        let answers =
            receipts.filter(|&(_, receiver, message)| receiver == node && message.sender().is_some());
        answers.map(|(index, _, message)| (index, message)).collect()
    }
}
