//! Explains an update that took effect twice because its client retried it.

use std::collections::BTreeMap;

use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::results::Execution;
use crate::trace_index::{Message, Observation};

impl Chain<'_> {
    /// Adds the latest update of the counterexample that a consulted node has committed twice. Returns whether there is one.
    pub(super) fn add_duplicates(&mut self, observation: &Observation) -> bool {
        let (trace, (node, step)) = (self.trace, observation.copies[0]);
        let key = trace.history.record(observation.id).key;
        let origin = trace.origin(observation);
        let updates = trace.history.iter().filter(|&(id, record)| {
            record.key == key && !record.operation.is_read() && origin.is_none_or(|origin| origin == id)
        });

        let duplicates = updates
            .map(|(id, _)| (id, self.committed_entries(id, node, step)))
            .filter(|(_, entries)| entries.len() > 1);
        let preferred = duplicates.max_by_key(|(id, _)| (self.input.marks.numbered.contains(id), *id));
        let Some((id, entries)) = preferred else { return false };

        let (indices, logged): (Vec<u64>, Vec<VirtualTime>) = entries.into_iter().unzip();
        self.add_at(Priority::Replication, logged[1], Execution::Duplicated { node, id, indices });
        self.add_retry(id);
        true
    }

    /// Returns the indices at which a node had committed an update by the step `last`, each with the time at which it was logged.
    fn committed_entries(&self, id: OperationId, node: NodeId, last: usize) -> BTreeMap<u64, VirtualTime> {
        let trace = self.trace;
        let Some((_, log)) = trace.logs().nth(node.index()) else { return BTreeMap::new() };
        let changes: Vec<_> = log.changes(id).take_while(|&(at, _)| at <= trace.steps[last].at).collect();

        let mut entries = BTreeMap::new();
        for (position, &(logged, indices)) in changes.iter().enumerate() {
            // The next change may remove an entry, which counts only if it was committed before that.
            let status = match changes.get(position + 1) {
                Some(&(next, _)) => trace.status(node, VirtualTime(next.0 - 1)),
                None => trace.steps[last].after,
            };
            for &index in indices.iter().filter(|&&index| index <= status.commit_index) {
                entries.entry(index).or_insert(logged);
            }
        }
        entries
    }

    /// Adds the reason why a client repeated a request that a node had accepted.
    pub(super) fn add_retry(&mut self, id: OperationId) {
        let trace = self.trace;
        let Some((first, node)) = self.first_acceptance(id) else { return };
        let Some(retry) = self.next_request(id, first) else { return };

        let is_own = |message: &Message<'_>| message.operations.contains(&id);
        let reason = self
            .obstruction(first, retry, |message| is_own(message) && message.is_result())
            .or_else(|| self.outage(node, first, retry))
            .or_else(|| self.obstruction(first, retry, |message| is_own(message) && !message.is_result()));
        let statement = Execution::Retried(id, &trace.steps[first]);
        self.add(Priority::Replication, retry, Clause::from(statement).and(reason));
    }

    /// Returns the first step in which a node received an operation without refusing it, and that node.
    fn first_acceptance(&self, id: OperationId) -> Option<(usize, NodeId)> {
        let trace = self.trace;
        let is_refusal =
            |message| trace.messages.get(message).is_some_and(|reply| reply.summary.kind == "refused");
        let receipts = trace
            .nodes()
            .flat_map(|node| trace.receipts(id, node, usize::MAX).map(move |(step, _)| (step, node)));
        receipts.filter(|&(step, _)| !trace.steps[step].sent().any(is_refusal)).min()
    }

    /// Returns the first step after `previous` in which a client sent a request for an operation.
    fn next_request(&self, id: OperationId, previous: usize) -> Option<usize> {
        let requests = self.trace.messages.for_operation(id).filter(|message| message.sender().is_none());
        requests.map(|request| self.trace.step_index(request.position)).find(|&step| step > previous)
    }
}
