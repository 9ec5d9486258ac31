//! Finds the period in which a worker held a lock for an operation.

use anachron_node::{Datum, Holder, Property, StepFact};
use anachron_vocabulary::{ClientId, NodeId, Operation, OperationId, Value};

use super::chain::Chain;
use crate::trace_index::{Message, Step};

/// A period in which a worker holds a lock for an operation. Steps are indices into the trace's steps.
#[derive(Clone)]
pub(super) struct Tenure {
    pub(super) id: OperationId,
    pub(super) worker: NodeId,
    /// The fencing token, if the lock has tokens and the worker has shown this one.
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

/// A client's hold on a lock, as its worker shows it in a property.
#[derive(Clone, Copy)]
struct Holding {
    worker: NodeId,
    client: ClientId,
    property: Property,
}

/// The step in which a worker learned that it had a lock.
struct Grant {
    step: usize,
    token: Option<i64>,
}

impl Holding {
    fn lease(self, datum: Option<&Datum>) -> Option<&Holder> {
        match datum? {
            Datum::Holder(holder) if holder.client == self.client && holder.until.is_some() => Some(holder),
            _ => None,
        }
    }

    /// Returns the grant that a step shows. A renewal keeps its token, and is no grant.
    fn grant_in(self, (index, step): (usize, &Step<'_>)) -> Option<Grant> {
        let &(_, before, after) = step.changes.iter().find(|(property, ..)| *property == self.property)?;
        let token = self.lease(after)?.token;
        self.lease(before).is_none_or(|old| old.token != token).then_some(Grant { step: index, token })
    }
}

impl Chain<'_> {
    /// Returns the tenure under which a worker acted for an operation in the step at index `last`.
    pub(super) fn tenure(&self, id: OperationId, worker: NodeId, last: usize) -> Option<Tenure> {
        let (_, request) = self.trace.receipts(id, worker, last).next_back()?;
        let client = request.summary.requests.first()?.client;
        let holding =
            Holding { worker, client, property: Property::Holder(self.trace.history.record(id).key) };

        let Grant { step: granted, token } = self.find_grant(id, holding, last)?;
        let mut requests = self.lock_requests(holding, granted);
        let granted_request = requests.iter().rposition(|&(step, _)| step < granted)?;
        let (requested, _) = requests[granted_request];
        let records = requests.drain(granted_request..).map(|(_, record)| record).collect();
        Some(Tenure { id, worker, token, requested, granted, records })
    }

    /// Returns the grant under which a worker acted for an operation in the step at index `last`.
    fn find_grant(&self, id: OperationId, holding: Holding, last: usize) -> Option<Grant> {
        let (trace, worker) = (self.trace, holding.worker);
        let shown_since =
            |first: usize| trace.steps_of(worker, first..=last).rev().find_map(|step| holding.grant_in(step));

        // A worker shows one holder at a time, so it may act for another client before it shows that client's grant.
        let implied_by = |step: usize| {
            let later = trace.steps_of(worker, step..).find_map(|step| holding.grant_in(step));
            Grant { step, token: later.and_then(|grant| grant.token) }
        };

        if trace.history.record(id).operation == Operation::Acquire {
            shown_since(self.called(id).min(last)).or_else(|| Some(implied_by(last)))
        } else {
            self.latest_access(id, worker, last).map(implied_by).or_else(|| shown_since(0))
        }
    }

    /// Returns each record that a worker requested for a client, with its step, until it gave up the grant of step `granted`.
    fn lock_requests(&self, holding: Holding, granted: usize) -> Vec<(usize, Value)> {
        let mut later = self.trace.steps_of(holding.worker, granted..);
        let given_up = later.find(|(_, step)| step.change(holding.property) == Some(None));
        let end = given_up.map_or(usize::MAX, |(index, _)| index);

        let mut requests = Vec::new();
        for (index, step) in self.trace.steps_of(holding.worker, ..end) {
            requests.extend(step.facts().filter_map(|fact| match fact {
                StepFact::LockRequested(client, record) if client == holding.client => Some((index, record)),
                _ => None,
            }));
        }
        requests
    }

    /// Returns the latest step up to `last` in which a lock server's response let a worker read the resource for an update.
    fn latest_access(&self, id: OperationId, worker: NodeId, last: usize) -> Option<usize> {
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
