//! Explains how two workers came to hold one lock: the grant, its expiry or loss, the takeover, and any late write.

use anachron_node::{Datum, Property, StepFact};
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Value};

use super::chain::{Chain, Clause};
use super::statement::Statement;
use super::statement::decisions::Decision;
use super::statement::faults::Forgotten;
use super::statement::locks::Lock;
use super::tenure::Tenure;
use super::{CauseKind, Priority};
use crate::phrases::carried;
use crate::trace_index::{Fate, Message, Observation, Step, virtual_time};

impl<'a> Chain<'a> {
    /// Explains a violation in a system of workers and leases. Returns `false` if the counterexample involves no two tenures.
    pub(super) fn add_lock_conflict(&mut self, observation: &Observation) -> bool {
        let (trace, record) = (self.trace, self.trace.history.record(observation.id));
        if !trace.steps.iter().any(|step| step.change(Property::Grant(record.key)).is_some()) {
            return false;
        }
        let acquires =
            self.input.marks.numbered.iter().filter(|&&id| {
                trace.history.record(id).operation == Operation::Acquire && self.took_effect(id)
            });
        let responses = acquires.filter_map(|&id| trace.observation(id));
        let mut tenures: Vec<_> =
            responses.filter_map(|response| self.tenure(response.id, response.node, response.step)).collect();
        anachron_sorted::by_key(&mut tenures, |tenure| tenure.granted);
        if let [.., first, second] = &tenures[..] {
            self.add_takeover(record.key, first, second);
            self.add_failed_release(first);
            return true;
        }
        self.add_lost_update(observation).is_some()
    }

    /// Adds a write to the resource that was computed from a value which another worker had replaced in the meantime.
    fn add_lost_update(&mut self, observation: &Observation) -> Option<()> {
        let (trace, key) = (self.trace, self.trace.history.record(observation.id).key);
        let resource = trace.nodes().find(|&node| {
            trace.status_after(node, observation.step).role == "resource"
                || trace.values(node, key).any(|(_, value)| value.is_some())
        })?;
        let writes = trace.steps_of(resource, ..=observation.step).filter_map(|(index, step)| {
            let (message, id) = self.write_in(step)?;
            let is_stored = trace.history.record(id).key == key
                && step.has(|event| matches!(event, EventKind::Appended { .. }));
            is_stored.then_some((index, message, id))
        });
        let writes: Vec<_> = writes.collect();
        let mut conflicts =
            writes.iter().zip(writes.iter().skip(1)).filter_map(|(&lost, &late @ (_, message, id))| {
                let (_, answer) = trace
                    .receipts(id, message.sender()?, trace.step_index(message.position))
                    .rfind(|(_, answer)| answer.sender() == Some(resource))?;
                let (read, _) =
                    trace.receipts(id, resource, trace.step_index(answer.position)).next_back()?;
                (read < lost.0).then_some((read, lost, late))
            });
        let missed =
            self.miss(observation).map(|miss| trace.update(miss.update).fate(resource, observation.step));
        let (read, lost, (step, message, id)) = conflicts
            .rfind(|(_, _, late)| !matches!(missed, Some(Fate::Overwritten { step }) if step != late.0))?;
        let tenure = |message: &Message<'_>, id| {
            self.tenure(id, message.sender()?, trace.step_index(message.position))
        };
        let (victim, culprit) = (tenure(lost.1, lost.2)?, tenure(message, id)?);
        let (first, second) =
            if culprit.granted < victim.granted { (&culprit, &victim) } else { (&victim, &culprit) };
        self.add_takeover(key, first, second);
        let accepted = |tenure: &Tenure, message| {
            Clause::new(Lock::Accepted(tenure.clone(), message), self.faults_on(message))
        };
        let basis = Lock::Erased { write: message, read: &trace.steps[read], victim: victim.id };
        let unchecked = culprit.token.is_some() && trace.fact(resource, Property::Fence(key), step).is_none();
        let late = accepted(&culprit, message)
            .and(Some(basis))
            .and(unchecked.then_some(Lock::TokensUnchecked(&trace.steps[step])));
        self.add(Priority::Replication, lost.0, accepted(&victim, lost.1));
        self.add(Priority::Replication, step, late);
        let mut boots = trace.steps_of(resource, read..step).filter(|(_, step)| step.is_boot());
        if let Some((boot, _)) = boots.find(|(_, step)| step.change(Property::Fence(key)) == Some(None)) {
            self.add(
                Priority::Replication,
                boot,
                self.restart_without(resource, boot, Forgotten::HighestToken, read),
            );
        }
        self.add(Priority::Background, observation.step, Statement::bare_response(observation));
        Some(())
    }

    /// Returns the message that a step handles and its operation, if the message has a value for that operation's key.
    fn write_in(&self, step: &Step<'_>) -> Option<(&'a Message<'a>, OperationId)> {
        let message = self.trace.delivered_in(step)?;
        let id = *message.operations.first()?;
        carried(message, Property::Value(self.trace.history.records.get(id.index())?.key))
            .map(|_| (message, id))
    }

    /// Describes a step in which the resource receives a write under a lease that has expired and been taken over.
    pub(super) fn late_write(&self, index: usize) -> Option<Decision<'a>> {
        let (trace, step) = (self.trace, &self.trace.steps[index]);
        if step.after.role != "resource" {
            return None;
        }
        let (message, id) = self.write_in(step)?;
        let key = trace.history.record(id).key;
        let tenure = self.tenure(id, message.sender()?, trace.step_index(message.position))?;
        // A worker's attempt to take over a lease fails if a renewal arrives first, so only a later grant is proof.
        let takes_over = |other: &Step<'_>| {
            other.node() != Some(tenure.worker)
                && matches!(other.change(Property::Holder(key)), Some(Some(Datum::Holder(holder))) if holder.until.is_some())
        };
        let since = &trace.steps[tenure.granted..index];
        if !tenure.expires_in(since) || !since.iter().any(takes_over) {
            return None;
        }
        let resource = step.node()?;
        if step.has(|event| matches!(event, EventKind::Appended { .. })) {
            return Some(Decision::AcceptsLateWrite(message));
        }
        let &Datum::Value(Value::Integer(highest)) = trace.fact(resource, Property::Fence(key), index)?
        else {
            return None;
        };
        let token = tenure.token.filter(|&token| token < highest)?;
        Some(Decision::RejectsLateWrite { message, token, highest })
    }

    /// Adds two grants of a lock, and what became of the first at each node that allowed the second.
    fn add_takeover(&mut self, key: Key, first: &Tenure, second: &Tenure) {
        let (trace, property) = (self.trace, Property::Grant(key));
        let stored_in = |tenure: &Tenure, node| {
            let mut steps = trace.steps_of(node, tenure.requested..tenure.granted);
            steps.find(|(_, step)| tenure.owns(step.change(property).flatten())).map(|(index, _)| index)
        };
        for tenure in [first, second] {
            let grantors: Vec<NodeId> =
                trace.nodes().filter(|&node| stored_in(tenure, node).is_some()).collect();
            let grant = Lock::Obtained(tenure.clone(), grantors);
            let overlap = if tenure.id == second.id { self.unreleased(first, second.granted) } else { None };
            self.add(Priority::Response, tenure.granted, Clause::from(grant).and(overlap));
        }
        let has_expired = self.add_expiry(key, first, second);
        // Once its time to live has passed, a grant would have expired on every node, whatever else happened to it.
        let age = trace.steps[second.granted].at.since(trace.steps[first.requested].at);
        let mut facts = trace.steps[first.requested..=second.granted].iter().flat_map(Step::facts);
        let is_overdue =
            has_expired && facts.any(|fact| matches!(fact, StepFact::LockExpired(_, ttl) if ttl <= age));
        if has_expired {
            self.lock_effects.insert(CauseKind::ExpiredLease);
        }
        if trace.history.record(first.id).client == trace.history.record(second.id).client {
            self.lock_effects.insert(CauseKind::SecondGrant);
        }
        let mut unaware = Vec::new();
        for (node, last) in trace.nodes().filter_map(|node| Some((node, stored_in(second, node)?))) {
            let mut changes = trace.steps_of(node, first.requested..=last);
            match changes.rfind(|(_, step)| {
                step.changes.iter().any(|&(other, before, _)| other == property && first.owns(before))
            }) {
                _ if has_expired && trace.has_log => {}
                Some((_, step)) if is_overdue && step.is_boot() => {}
                Some((boot, step)) if step.is_boot() => {
                    self.lock_effects.insert(CauseKind::ErasedGrant);
                    self.add(
                        Priority::Replication,
                        boot,
                        self.restart_without(node, boot, Forgotten::Grant(first.worker), first.requested),
                    );
                }
                Some((index, step))
                    if !step.facts().any(|fact| matches!(fact, StepFact::LockExpired(..))) =>
                {
                    if let Some(message) =
                        trace.delivered_in(step).filter(|message| message.sender().is_some())
                    {
                        self.add(Priority::Replication, index, Lock::GrantRemoved(first.worker, message));
                    }
                }
                Some(_) => {}
                None => unaware.push(node),
            }
        }
        if !unaware.is_empty() && !is_overdue {
            let is_grant = |message: &Message<'_>| {
                message.receiving_peer().is_some_and(|to| unaware.contains(&to))
                    && if trace.has_log {
                        message.carries_data()
                    } else {
                        message.sender() == Some(first.worker)
                    }
            };
            let reason = self.obstruction(first.requested, second.granted, is_grant);
            let statement = Lock::GrantUnstored(first.worker, unaware);
            self.add(Priority::Replication, second.requested, Clause::from(statement).and(reason));
        }
        if let Some(election) = self
            .election(second.granted, |_| !has_expired)
            .filter(|(leader, _)| leader.at > trace.leaders[0].at)
        {
            self.add_election(election, None);
        }
    }

    /// Says that the client of an acquire had not called a release by a step, if it had not.
    pub(super) fn unreleased(&self, tenure: &Tenure, step: usize) -> Option<Lock<'a>> {
        let acquire = self.trace.history.record(tenure.id);
        let has_released = self.trace.history.records[tenure.id.index()..].iter().any(|record| {
            (record.client, record.key, &record.operation)
                == (acquire.client, acquire.key, &Operation::Release)
                && virtual_time(record.call.0) <= self.trace.steps[step].at
        });
        (acquire.operation == Operation::Acquire && !has_released).then_some(Lock::Unreleased(acquire))
    }
}
