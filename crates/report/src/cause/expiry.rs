//! Explains why a worker's lease ran out before the worker had renewed or released it.

use anachron_node::{Property, StepFact};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Value, VirtualDuration};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::Statement;
use super::statement::locks::{Lock, Preceding};
use super::tenure::Tenure;
use crate::trace_index::{Message, Observation, Step, virtual_time};

/// Expiries share a line if less than the time to live, divided by this, lies between them.
const SHARED_LINE_DIVISOR: u64 = 10;

/// A step in which a node considered a lease expired. Steps are indices into the trace's steps.
struct Expiry {
    node: NodeId,
    step: usize,
    /// The step in which the worker had requested the expired grant or renewal.
    requested: usize,
    ttl: VirtualDuration,
}

impl<'a> Chain<'a> {
    /// Adds the nodes that considered the first tenure expired, and why its worker had not renewed it. Returns whether any did.
    pub(super) fn add_expiry(&mut self, key: Key, first: &Tenure, second: &Tenure) -> bool {
        let expiries = self.trace.nodes().filter_map(|node| self.last_expiry(node, first, second.granted));
        let (early, mut punctual): (Vec<Expiry>, Vec<Expiry>) =
            expiries.partition(|expiry| self.time_between(expiry.requested, expiry.step) < expiry.ttl);

        for expiry in &early {
            self.add_early_expiry(expiry, first.worker);
        }
        anachron_sorted::by_key(&mut punctual, |expiry| expiry.step);
        self.add_punctual_expiries(key, first, &punctual);
        !early.is_empty() || !punctual.is_empty()
    }

    fn time_between(&self, first: usize, last: usize) -> VirtualDuration {
        self.trace.steps[last].at.since(self.trace.steps[first].at)
    }

    /// Returns the latest step up to `last` in which a node considered a tenure expired.
    fn last_expiry(&self, node: NodeId, tenure: &Tenure, last: usize) -> Option<Expiry> {
        for (index, step) in self.trace.steps_of(node, tenure.requested..=last).rev() {
            for fact in step.facts() {
                if let StepFact::LockExpired(record, ttl) = fact
                    && tenure.records.contains(&record)
                {
                    let request = self.requests_before(tenure, index).find(|(_, other)| *other == record);
                    let requested = request.map_or(tenure.requested, |(step, _)| step);
                    return Some(Expiry { node, step: index, requested, ttl });
                }
            }
        }
        None
    }

    /// Returns the steps before `end` that requested a tenure's grant or a renewal, each with the requested record.
    fn requests_before(&self, tenure: &Tenure, end: usize) -> impl Iterator<Item = (usize, Value)> {
        self.trace.steps_of(tenure.worker, tenure.requested..end).flat_map(move |(index, step)| {
            step.facts().filter_map(move |fact| match fact {
                StepFact::LockRequested(_, record) if tenure.records.contains(&record) => {
                    Some((index, record))
                }
                _ => None,
            })
        })
    }

    /// Adds an expiry that came before the time to live had passed, with any clock that ran at the wrong rate.
    fn add_early_expiry(&mut self, expiry: &Expiry, worker: NodeId) {
        let step = &self.trace.steps[expiry.step];
        let period = self.trace.steps[expiry.requested].at..=step.at;
        let clock =
            self.clock_rate(expiry.node, &period, true).or_else(|| self.clock_rate(worker, &period, true));

        let age = self.time_between(expiry.requested, expiry.step);
        let statement = Lock::ExpiredEarly { step, worker, ttl: expiry.ttl, age };
        self.add(Priority::Replication, expiry.step, Clause::from(statement).and(clock));
    }

    /// Adds a line for each group of expiries that are close in time. The first line also has the reason.
    fn add_punctual_expiries(&mut self, key: Key, tenure: &Tenure, expiries: &[Expiry]) {
        let are_close = |earlier: &Expiry, later: &Expiry| {
            self.time_between(earlier.step, later.step).0 < earlier.ttl.0 / SHARED_LINE_DIVISOR
        };
        let groups: Vec<&[Expiry]> = expiries.chunk_by(are_close).collect();

        for (position, group) in groups.into_iter().enumerate() {
            let latest = &group[group.len() - 1];
            let mut nodes: Vec<NodeId> = group.iter().map(|expiry| expiry.node).collect();
            anachron_sorted::ascending(&mut nodes);

            let mut clause = Clause::from(Lock::Expired { nodes, worker: tenure.worker, ttl: latest.ttl });
            if position == 0 {
                clause = clause.and(self.last_request(tenure, latest)).and(self.lapse(key, tenure, latest));
            }
            self.add(Priority::Replication, latest.step, clause);
        }
    }

    /// States when an expired record was requested, unless its worker had requested a later one.
    fn last_request(&self, tenure: &Tenure, expiry: &Expiry) -> Option<Lock<'a>> {
        let (last, _) = self.requests_before(tenure, expiry.step).last()?;
        let step = &self.trace.steps[last];
        let statement =
            if last == tenure.requested { Lock::Unrenewed(step) } else { Lock::LastRenewal(step) };
        (last == expiry.requested).then_some(statement)
    }

    /// Returns a fault that kept a worker from renewing or releasing a lease in time.
    fn lapse(&self, key: Key, tenure: &Tenure, expiry: &Expiry) -> Option<Clause<'a>> {
        let (trace, worker) = (self.trace, tenure.worker);
        let start = trace.steps[expiry.requested].at;
        let last_valid = trace.steps.partition_point(|step| step.at <= start + expiry.ttl) - 1;
        let period = start..=trace.steps[last_valid].at;

        let has_given_up = trace.fact(worker, Property::Holder(key), expiry.step).is_none();
        let client = trace.history.record(tenure.id).client;
        if has_given_up && let Some(outage) = self.client_outage(client, &period) {
            return Some(outage);
        }
        // An outage counts only if it began while the lease was valid, but may have lasted longer.
        if self.outage(worker, expiry.requested, last_valid).is_some()
            && let Some(outage) = self.outage(worker, expiry.requested, expiry.step)
        {
            return Some(outage);
        }

        // The remaining faults only hinder a renewal, which a lock without tokens may never attempt.
        tenure.token?;
        let involves_worker = |message: &Message<'_>| {
            let ends = message.sender().zip(message.receiving_peer());
            ends.is_some_and(|(from, to)| from == worker || to == worker)
        };
        self.obstruction(expiry.requested, expiry.step, involves_worker)
            .or_else(|| self.clock_rate(worker, &period, false))
    }

    /// Adds the rejection of a holder's attempt to release its lock, which leaves it a holder in the history.
    pub(super) fn add_failed_release(&mut self, tenure: &Tenure) {
        let (history, acquire) = (self.trace.history, self.trace.history.record(tenure.id));
        let next = history.iter().find(|(id, record)| {
            *id > tenure.id && (record.client, record.key) == (acquire.client, acquire.key)
        });
        let failed = next.filter(|(_, record)| {
            record.operation == Operation::Release && record.outcome == Outcome::Failed
        });
        let Some(response) = failed.and_then(|(id, _)| self.trace.observation(id)) else { return };

        let rejection = Lock::ReleaseRejected {
            response: Statement::bare_response(&response),
            acquire,
            preceding: self.event_before(tenure, &response),
        };
        let overrun = self.overrun(tenure, response.id);
        self.add(Priority::Rejection, response.step, Clause::from(rejection).and(overrun));
    }

    /// Returns an event between the grant of a tenure and the rejection of its release that may have ended it.
    fn event_before(&self, tenure: &Tenure, rejection: &Observation) -> Option<Preceding> {
        let steps = &self.trace.steps[tenure.granted..=rejection.step];
        let is_restart = |step: &Step<'_>| step.is_boot() && step.node() == Some(tenure.worker);

        if rejection.node == tenure.worker && steps.iter().any(is_restart) {
            Some(Preceding::Restart)
        } else {
            tenure.expires_in(steps).then_some(Preceding::Expiry)
        }
    }

    /// States that a release was called after the time to live of a lease that was never renewed, if it was.
    fn overrun(&self, tenure: &Tenure, release: OperationId) -> Option<Lock<'a>> {
        let [grant] = &tenure.records[..] else { return None };
        let steps = &self.trace.steps[tenure.requested..];
        let ttl = steps.iter().flat_map(Step::facts).find_map(|fact| match fact {
            StepFact::LockExpired(record, ttl) if record == *grant => Some(ttl),
            _ => None,
        })?;

        let release = self.trace.history.record(release);
        let age = virtual_time(release.call.0).since(steps[0].at);
        (age >= ttl).then_some(Lock::Overrun { release, age })
    }
}
