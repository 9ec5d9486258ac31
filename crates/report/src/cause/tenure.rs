//! Finds the period in which a worker held a lock for an operation.

use anachron_node::{Datum, Property, StepFact};
use anachron_vocabulary::{NodeId, Operation, OperationId, Value};

use super::chain::Chain;
use crate::trace_index::{Message, Step};

/// A period in which a worker holds a lock for an operation. Steps are indices into the trace's steps.
#[derive(Clone)]
pub(super) struct Tenure {
    pub(super) id: OperationId,
    pub(super) worker: NodeId,
    pub(super) token: Option<i64>,
    /// The step in which the worker asked for the grant.
    pub(super) requested: usize,
    /// The step in which it learned that it had the lock.
    pub(super) granted: usize,
    /// The records of the grant and its renewals.
    pub(super) records: Vec<Value>,
}

impl Tenure {
    /// Returns whether some node considers the tenure expired in one of these steps.
    pub(super) fn expires_in(&self, steps: &[Step<'_>]) -> bool {
        steps
            .iter()
            .flat_map(Step::facts)
            .any(|fact| matches!(fact, StepFact::LockExpired(record, _) if self.records.contains(&record)))
    }

    pub(super) fn owns(&self, grant: Option<&Datum>) -> bool {
        matches!(grant, Some(Datum::Value(record)) if self.records.contains(record))
    }
}

impl<'a> Chain<'a> {
    /// Returns the tenure under which a worker acted for an operation in the step at index `last`.
    pub(super) fn tenure(&self, id: OperationId, worker: NodeId, last: usize) -> Option<Tenure> {
        let (trace, property) = (self.trace, Property::Holder(self.trace.history.record(id).key));
        let client = trace.receipts(id, worker, last).next_back()?.1.summary.requests.first()?.client;
        let holder = |datum: Option<&'a Datum>| match datum {
            Some(Datum::Holder(holder)) if holder.client == client && holder.until.is_some() => Some(holder),
            _ => None,
        };
        let grant = |(index, step): (usize, &Step<'a>)| {
            let &(_, before, after) = step.changes.iter().find(|change| change.0 == property)?;
            let new = holder(after)?;
            holder(before).is_none_or(|old| old.token != new.token).then_some((index, new.token))
        };
        let is_acquire = trace.history.record(id).operation == Operation::Acquire;
        let since = if is_acquire { self.called(id).min(last) } else { 0 };
        // A worker shows only one holder at a time, so for another of its clients only its next message shows the grant.
        let hidden =
            |step| (step, trace.steps_of(worker, step..).find_map(grant).and_then(|(_, token)| token));
        let shown = trace.steps_of(worker, since..=last).rev().find_map(grant);
        let (granted, token) = if is_acquire {
            shown.unwrap_or_else(|| hidden(last))
        } else {
            self.first_access(id, worker, last).map(hidden).or(shown)?
        };
        let ended = trace.steps_of(worker, granted..).find(|(_, step)| step.change(property) == Some(None));
        let requests = trace.steps_of(worker, ..ended.map_or(usize::MAX, |(index, _)| index)).flat_map(
            |(index, step)| {
                step.facts().filter_map(move |fact| match fact {
                    StepFact::LockRequested(other, record) if other == client => Some((index, record)),
                    _ => None,
                })
            },
        );
        let mut requests: Vec<(usize, Value)> = requests.collect();
        requests.drain(..requests.iter().rposition(|&(index, _)| index < granted)?);
        let (requested, records) = (requests[0].0, requests.into_iter().map(|(_, record)| record).collect());
        Some(Tenure { id, worker, token, requested, granted, records })
    }

    /// Returns the latest step up to `last` in which a lock server's response let a worker read the resource for an update.
    fn first_access(&self, id: OperationId, worker: NodeId, last: usize) -> Option<usize> {
        let trace = self.trace;
        let resource = trace.nodes().find(|&node| trace.status_after(node, last).role == "resource")?;
        let requests = trace
            .messages
            .for_operation(id)
            .filter(|message| message.sender() == Some(worker) && message.receiving_peer() == Some(resource));
        requests
            .map(|message| trace.step_index(message.position))
            .filter(|&step| {
                let sender = trace.delivered_in(&trace.steps[step]).and_then(Message::sender);
                step <= last && sender.is_some_and(|sender| sender != resource)
            })
            .max()
    }
}
