//! Explains an update that took effect twice because its client retried it.

use anachron_vocabulary::{OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::results::Execution;
use crate::trace_index::Observation;

impl Chain<'_> {
    /// Adds the latest update of the counterexample that a consulted node has committed twice. Returns whether there is one.
    pub(super) fn add_duplicates(&mut self, observation: &Observation) -> bool {
        let (trace, (node, step)) = (self.trace, observation.copies[0]);
        let key = trace.history.record(observation.id).key;
        let duplicate = |id: OperationId| {
            let (_, log) = trace.logs().nth(node.index())?;
            let changes = log.changes(id).take_while(|&(at, _)| at <= trace.steps[step].at);
            let mut entries: Vec<(u64, VirtualTime)> =
                changes.flat_map(|(at, indices)| indices.iter().map(move |&index| (index, at))).collect();
            entries.retain(|&(index, _)| {
                index <= trace.steps[step].after.commit_index
                    && !log.discarded.iter().any(|gone| (gone.1, gone.2) == (id, index))
            });
            anachron_sorted::ascending(&mut entries);
            entries.dedup_by_key(|(index, _)| *index);
            (entries.len() > 1).then_some((id, entries))
        };
        let updates =
            trace.history.iter().filter(|(_, record)| record.key == key && !record.operation.is_read());
        let is_listed = |id| self.input.marks.numbered.contains(&id);
        let origin = trace.origin(observation);
        let found = updates
            .filter(|&(id, _)| origin.is_none_or(|origin| origin == id))
            .filter_map(|(id, _)| duplicate(id))
            .max_by_key(|(id, _)| (is_listed(*id), *id));
        let Some((id, entries)) = found else {
            return false;
        };
        let indices = entries.iter().map(|&(index, _)| index).collect();
        self.add_at(Priority::Replication, entries[1].1, Execution::Duplicated { node, id, indices });
        self.add_retry(id);
        true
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
        let on_own = |is_result| {
            self.obstruction(first, retry, |message| {
                message.operations.contains(&id) && message.is_result() == is_result
            })
        };
        let reason = on_own(true).or_else(|| self.outage(node, first, retry)).or_else(|| on_own(false));
        let statement = Execution::Retried(id, &trace.steps[first]);
        self.add(Priority::Replication, retry, Clause::from(statement).and(reason));
    }
}
