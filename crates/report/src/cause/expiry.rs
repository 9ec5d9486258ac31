//! Explains why a worker's lease ran out before the worker had renewed or released it.

use anachron_node::{Property, StepFact};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::Statement;
use super::statement::locks::Lock;
use super::tenure::Tenure;
use crate::trace_index::{Message, Step, virtual_time};

impl<'a> Chain<'a> {
    /// Adds the nodes that considered the first tenure expired, and why its worker had not renewed it. Returns whether any did.
    pub(super) fn add_expiry(&mut self, key: Key, first: &Tenure, second: &Tenure) -> bool {
        let (trace, worker) = (self.trace, first.worker);
        let expiry = |node| {
            trace.steps_of(node, first.requested..=second.granted).rev().find_map(|(index, step)| {
                step.facts().find_map(|fact| match fact {
                    StepFact::LockExpired(record, ttl) if first.records.contains(&record) => {
                        Some((node, index, record, ttl.0))
                    }
                    _ => None,
                })
            })
        };
        let (mut punctual, mut has_expired) = (Vec::new(), false);
        for (node, step, record, ttl) in trace.nodes().filter_map(expiry) {
            has_expired = true;
            let is_request =
                |fact: StepFact| matches!(fact, StepFact::LockRequested(_, other) if other == record);
            let renewal = trace
                .steps_of(first.worker, first.requested..step)
                .find(|(_, step)| step.facts().any(is_request));
            let renewed = renewal.map_or(first.requested, |(index, _)| index);
            let period = trace.steps[renewed].at..=trace.steps[step].at;
            let age = period.end().since(*period.start()).0;
            if age >= ttl {
                punctual.push((step, node, renewed, ttl));
                continue;
            }
            let early = Lock::ExpiredEarly { step: &trace.steps[step], worker, ttl, age };
            let clock =
                self.clock_rate(node, &period, true).or_else(|| self.clock_rate(first.worker, &period, true));
            self.add(Priority::Replication, step, Clause::from(early).and(clock));
        }
        anachron_sorted::ascending(&mut punctual);
        // A node of Redlock notices an expiry only when it is next asked for the lock.
        let groups = punctual.chunk_by(|a, b| trace.steps[b.0].at.since(trace.steps[a.0].at).0 < a.3 / 10);
        for (rank, group) in groups.enumerate() {
            let (step, _, renewed, ttl) = group[group.len() - 1];
            let mut nodes: Vec<NodeId> = group.iter().map(|&(_, node, ..)| node).collect();
            anachron_sorted::ascending(&mut nodes);
            let expired = Lock::Expired { nodes, worker, ttl };
            let is_late =
                trace.steps[step].at.since(trace.steps[renewed].at).0 > ttl + ttl / 2 && !trace.has_log;
            let delay = is_late.then_some(Lock::NoticedLate);
            let reason = (rank == 0).then(|| self.lapse(key, first, renewed, step, ttl));
            self.add(Priority::Replication, step, Clause::from(expired).and(reason).and(delay));
        }
        has_expired
    }

    /// Says why a lease that was last requested in step `renewed` had lapsed by step `noticed`.
    fn lapse(&self, key: Key, tenure: &Tenure, renewed: usize, noticed: usize, ttl: u64) -> Clause<'a> {
        let (trace, worker, start) = (self.trace, tenure.worker, self.trace.steps[renewed].at);
        let end = trace.steps.partition_point(|step| step.at.0 <= start.0 + ttl) - 1;
        let period = start..=trace.steps[end].at;
        let is_own = |message: &Message<'_>| {
            message
                .sender()
                .zip(message.receiving_peer())
                .is_some_and(|(from, to)| from == worker || to == worker)
        };
        let has_given_up = trace.fact(worker, Property::Holder(key), noticed).is_none();
        let client =
            self.client_outage(trace.history.record(tenure.id).client, &period).filter(|_| has_given_up);
        let outage = || self.outage(worker, renewed, end).and_then(|_| self.outage(worker, renewed, noticed));
        // Only a lease with a token is ever renewed.
        let hindrance = || {
            tenure.token.and_then(|_| {
                self.obstruction(renewed, noticed, is_own).or_else(|| self.clock_rate(worker, &period, false))
            })
        };
        let step = &trace.steps[renewed];
        let request = match tenure.token {
            None => Lock::Unrenewable(step),
            Some(_) if renewed == tenure.requested => Lock::Unrenewed(step),
            Some(_) => Lock::LastRenewal(step),
        };
        Clause::from(request).and(client.or_else(outage).or_else(hindrance))
    }

    /// Says that a release was called too late for a lease that was never renewed, if it was.
    fn overrun(&self, tenure: &Tenure, release: OperationId) -> Option<Lock<'a>> {
        let (trace, record) = (self.trace, self.trace.history.record(release));
        let ttl =
            trace.steps[tenure.requested..].iter().flat_map(Step::facts).find_map(|fact| match fact {
                StepFact::LockExpired(grant, ttl) if grant == tenure.records[0] => Some(ttl),
                _ => None,
            })?;
        let age = virtual_time(record.call.0).since(trace.steps[tenure.requested].at);
        (tenure.token.is_none() && age.0 >= ttl.0 / 100 * 95).then_some(Lock::Overrun {
            release: record,
            age: age.0,
            ttl: ttl.0,
        })
    }

    /// Adds the rejection of a holder's attempt to release its lock, which leaves it a holder in the history.
    pub(super) fn add_failed_release(&mut self, tenure: &Tenure) {
        let (trace, acquire) = (self.trace, self.trace.history.record(tenure.id));
        let next = trace.history.iter().find(|(id, record)| {
            *id > tenure.id && (record.client, record.key) == (acquire.client, acquire.key)
        });
        let failed = next.filter(|(_, record)| {
            record.operation == Operation::Release && record.outcome == Outcome::Failed
        });
        if let Some(response) = failed.and_then(|(id, _)| trace.observation(id)) {
            let (since, at) = (trace.steps[tenure.granted].at, trace.steps[response.step].at);
            let has_restarted = trace
                .restarts
                .iter()
                .any(|&(time, node)| node == tenure.worker && (since..=at).contains(&time));
            let overrun = self.overrun(tenure, response.id);
            let has_expired =
                overrun.is_some() || tenure.expires_in(&trace.steps[tenure.granted..=response.step]);
            let rejection = Lock::ReleaseRejected {
                response: Statement::bare_response(&response),
                acquire,
                has_restarted,
                has_expired,
            };
            self.add(Priority::Rejection, response.step, Clause::from(rejection).and(overrun));
        }
    }
}
