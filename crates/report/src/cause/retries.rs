//! Explains an update that took effect twice because its client retried it.

use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::results::Execution;
use crate::trace_index::{Message, Observation};

/// A position at which a log held an update.
struct Entry {
    index: u64,
    logged: VirtualTime,
}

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
            .map(|(id, _)| (id, self.committed_entries(id, node, trace.steps[step].at)))
            .filter(|(_, entries)| entries.len() > 1);
        let preferred = duplicates.max_by_key(|(id, _)| (self.input.marks.numbered.contains(id), *id));
        let Some((id, entries)) = preferred else { return false };

        let indices = entries.iter().map(|entry| entry.index).collect();
        self.add_at(Priority::Replication, entries[1].logged, Execution::Duplicated { node, id, indices });
        self.add_retry(id);
        true
    }

    /// Returns the entries with an update that a node had committed by `until`, in the order of its log.
    fn committed_entries(&self, id: OperationId, node: NodeId, until: VirtualTime) -> Vec<Entry> {
        let Some((_, log)) = self.trace.logs().nth(node.index()) else { return Vec::new() };
        let changes: Vec<_> = log.changes(id).take_while(|&(at, _)| at <= until).collect();
        let is_discarded =
            |index: u64| log.discarded.iter().any(|&(_, other, at)| (other, at) == (id, index));

        // An entry that a crash has removed counts only if the commit index had reached it by then.
        let mut entries = Vec::new();
        let mut committed = Vec::new();
        for (position, &(logged, indices)) in changes.iter().enumerate() {
            let held_until = changes.get(position + 1).map_or(until, |&(next, _)| next);
            let commit_index = self.trace.status(node, held_until).commit_index;
            entries.extend(indices.iter().map(|&index| Entry { index, logged }));
            committed.extend(indices.iter().filter(|&&index| index <= commit_index && !is_discarded(index)));
        }

        entries.retain(|entry| committed.contains(&entry.index));
        anachron_sorted::by_key(&mut entries, |entry| (entry.index, entry.logged));
        entries.dedup_by_key(|entry| entry.index);
        entries
    }

    /// Adds the reason why a client repeated a request that a node had accepted.
    pub(super) fn add_retry(&mut self, id: OperationId) {
        let trace = self.trace;
        let requests = || trace.messages.for_operation(id).filter(|message| message.sender().is_none());
        let is_refusal =
            |message| trace.messages.get(message).is_some_and(|reply| reply.summary.kind == "refused");
        let accepted = trace
            .nodes()
            .flat_map(|node| trace.receipts(id, node, usize::MAX).map(move |(step, _)| (step, node)));
        let Some((first, node)) =
            accepted.filter(|&(step, _)| !trace.steps[step].sent().any(is_refusal)).min()
        else {
            return;
        };
        let Some(retry) =
            requests().map(|request| trace.step_index(request.position)).find(|&step| step > first)
        else {
            return;
        };

        let is_own = |message: &Message<'_>| message.operations.contains(&id);
        let reason = self
            .obstruction(first, retry, |message| is_own(message) && message.is_result())
            .or_else(|| self.outage(node, first, retry))
            .or_else(|| self.obstruction(first, retry, |message| is_own(message) && !message.is_result()));
        let statement = Execution::Retried(id, &trace.steps[first]);
        self.add(Priority::Replication, retry, Clause::from(statement).and(reason));
    }
}
