//! Explains how two workers came to hold one lock: the grant, its expiry or loss, the takeover, and any late write.

use anachron_node::{Datum, Property, StepFact};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Value};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::decisions::Decision;
use super::statement::faults::Forgotten;
use crate::trace_index::{Fate, Message, Observation, Step, virtual_time};

/// A period in which a worker holds a lock for an operation. Steps are indices into the trace's steps.
struct Tenure {
    id: OperationId,
    worker: NodeId,
    token: Option<i64>,
    /// The step in which the worker asked for the grant.
    requested: usize,
    /// The step in which it learned that it had the lock.
    granted: usize,
    /// The records of the grant and its renewals.
    records: Vec<Value>,
}

impl Tenure {
    /// Returns whether some node considers the tenure expired in one of these steps.
    fn expires_in(&self, steps: &[Step<'_>]) -> bool {
        steps
            .iter()
            .flat_map(Step::facts)
            .any(|fact| matches!(fact, StepFact::LockExpired(record, _) if self.records.contains(&record)))
    }

    fn owns(&self, grant: Option<&Datum>) -> bool {
        matches!(grant, Some(Datum::Value(record)) if self.records.contains(record))
    }
}

impl<'a> Chain<'a> {
    /// Returns the tenure under which a worker acted for an operation in the step at index `last`.
    fn tenure(&self, id: OperationId, worker: NodeId, last: usize) -> Option<Tenure> {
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
        let is_write = |message: &Message<'_>| {
            message.summary.carries.iter().any(|(property, _)| *property == Property::Value(key))
        };
        let writes = trace.steps_of(resource, ..=observation.step).filter_map(|(index, step)| {
            let message = trace.delivered_in(step).filter(|message| is_write(message))?;
            let is_stored = step.has(|event| matches!(event, anachron_trace::EventKind::Appended { .. }));
            Some((
                index,
                message,
                *message
                    .operations
                    .first()
                    .filter(|id| is_stored && id.index() < trace.history.records.len())?,
            ))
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
        let name = self.name(resource);
        let accepted = |tenure: &Tenure, message| {
            let text = format!(
                "{name} accepted {} from {}{}",
                self.short_label(tenure.id),
                self.name(tenure.worker),
                token(tenure)
            );
            Clause::new(text, self.faults_on(message))
        };
        let basis = format!(
            "{} had read the value at {}, so this erased {}",
            self.name(culprit.worker),
            self.phrases.time(trace.steps[read].at),
            self.short_label(victim.id)
        );
        let unchecked = culprit.token.is_some() && trace.fact(resource, Property::Fence(key), step).is_none();
        let late = accepted(&culprit, message)
            .and(Some(basis))
            .and(unchecked.then(|| format!("{name} does not check tokens")));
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
        self.add(
            Priority::Background,
            observation.step,
            self.response(observation.id, observation.node, observation.step),
        );
        Some(())
    }

    /// Describes a step in which the resource receives a write under a lease that has expired and been taken over.
    pub(super) fn late_write(&self, index: usize) -> Option<Decision<'a>> {
        let (trace, step) = (self.trace, &self.trace.steps[index]);
        if step.after.role != "resource" {
            return None;
        }
        let message = trace.delivered_in(step)?;
        let id = *message.operations.first()?;
        let key = trace.history.records.get(id.index())?.key;
        message.summary.carries.iter().find(|(property, _)| *property == Property::Value(key))?;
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
        if step.has(|event| matches!(event, anachron_trace::EventKind::Appended { .. })) {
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
            let source = if grantors.is_empty() || trace.has_log {
                String::new()
            } else {
                format!(" from {}", self.phrases.nodes(&grantors))
            };
            let text = format!(
                "{} obtained the lock{source} for {}{}",
                self.name(tenure.worker),
                self.owned_label(tenure.id),
                token(tenure)
            );
            let overlap = if tenure.id == second.id { self.unreleased(first, second.granted) } else { None };
            self.add(Priority::Response, tenure.granted, Clause::from(text).and(overlap));
        }
        let label = format!("the grant to {}", self.name(first.worker));
        let has_expired = self.add_expiry(key, first, second);
        // Once its time to live has passed, a grant would have expired on every node, whatever else happened to it.
        let age = trace.steps[second.granted].at.since(trace.steps[first.requested].at);
        let mut facts = trace.steps[first.requested..=second.granted].iter().flat_map(Step::facts);
        let is_overdue =
            has_expired && facts.any(|fact| matches!(fact, StepFact::LockExpired(_, ttl) if ttl <= age));
        if has_expired {
            self.lock_effects.insert("an expired lease");
        }
        if trace.history.record(first.id).client == trace.history.record(second.id).client {
            self.lock_effects.insert("a second grant to the same client");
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
                    self.lock_effects.insert("a grant that a restart erased");
                    self.add(
                        Priority::Replication,
                        boot,
                        self.restart_without(node, boot, Forgotten::Grant(first.worker), first.requested),
                    );
                }
                Some((index, step))
                    if !step.facts().any(|fact| matches!(fact, StepFact::LockExpired(..))) =>
                {
                    let Some(sender) = trace.delivered_in(step).and_then(Message::sender) else { continue };
                    self.add(
                        Priority::Replication,
                        index,
                        format!(
                            "{} removed {label} on a message from {}",
                            self.name(node),
                            self.name(sender)
                        ),
                    );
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
            let text = format!("{} had not stored {label}", self.phrases.nodes(&unaware));
            self.add(
                Priority::Replication,
                second.requested,
                Clause::from(text).and(self.obstruction(first.requested, second.granted, is_grant)),
            );
        }
        if let Some(election) = self
            .election(second.granted, |_| !has_expired)
            .filter(|(leader, _)| leader.at > trace.leaders[0].at)
        {
            self.add_election(election, None);
        }
    }

    /// Adds the nodes that considered the first tenure expired, and why its worker had not renewed it. Returns whether any did.
    fn add_expiry(&mut self, key: Key, first: &Tenure, second: &Tenure) -> bool {
        let (trace, worker) = (self.trace, self.name(first.worker));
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
            let text = format!(
                "{} considered {worker}'s lease of {} expired after only {}",
                self.name(node),
                self.duration(ttl),
                self.duration(age)
            );
            let clock =
                self.clock_rate(node, &period, true).or_else(|| self.clock_rate(first.worker, &period, true));
            self.add(Priority::Replication, step, Clause::from(text).and(clock));
        }
        anachron_sorted::ascending(&mut punctual);
        // A node of Redlock notices an expiry only when it is next asked for the lock.
        let groups = punctual.chunk_by(|a, b| trace.steps[b.0].at.since(trace.steps[a.0].at).0 < a.3 / 10);
        for (rank, group) in groups.enumerate() {
            let (step, _, renewed, ttl) = group[group.len() - 1];
            let mut nodes: Vec<NodeId> = group.iter().map(|&(_, node, ..)| node).collect();
            anachron_sorted::ascending(&mut nodes);
            let text = format!(
                "{} considered {worker}'s lease of {} expired",
                self.phrases.nodes(&nodes),
                self.duration(ttl)
            );
            let is_late =
                trace.steps[step].at.since(trace.steps[renewed].at).0 > ttl + ttl / 2 && !trace.has_log;
            let delay = is_late.then(|| "a server notices an expiry only when it is next asked".to_owned());
            let reason = (rank == 0).then(|| self.lapse(key, first, renewed, step, ttl));
            self.add(Priority::Replication, step, Clause::from(text).and(reason).and(delay));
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
        let time = self.phrases.time(start);
        let text = match tenure.token {
            None => {
                format!("it was requested at {time}, and Redlock never renews a lock")
            }
            Some(_) if renewed == tenure.requested => {
                format!("it was requested at {time}, and not renewed after that")
            }
            Some(_) => format!("its last renewal was requested at {time}"),
        };
        Clause::from(text).and(client.or_else(outage).or_else(hindrance))
    }

    /// Names an operation with its client, since one worker may serve several.
    fn owned_label(&self, id: OperationId) -> String {
        if self.input.marks.numbered.contains(&id) {
            format!(
                "{}'s {}",
                self.phrases.client(self.trace.history.record(id).client),
                self.short_label(id)
            )
        } else {
            self.short_label(id)
        }
    }

    /// Says that the client of an acquire had not called a release by a step, if it had not.
    fn unreleased(&self, tenure: &Tenure, step: usize) -> Option<String> {
        let acquire = self.trace.history.record(tenure.id);
        let has_released = self.trace.history.records[tenure.id.index()..].iter().any(|record| {
            (record.client, record.key, &record.operation)
                == (acquire.client, acquire.key, &Operation::Release)
                && virtual_time(record.call.0) <= self.trace.steps[step].at
        });
        (acquire.operation == Operation::Acquire && !has_released)
            .then(|| format!("{} had not released it", self.phrases.client(acquire.client)))
    }

    /// Says that a release was called too late for a lease that was never renewed, if it was.
    fn overrun(&self, tenure: &Tenure, release: OperationId) -> Option<String> {
        let (trace, record) = (self.trace, self.trace.history.record(release));
        let ttl =
            trace.steps[tenure.requested..].iter().flat_map(Step::facts).find_map(|fact| match fact {
                StepFact::LockExpired(grant, ttl) if grant == tenure.records[0] => Some(ttl),
                _ => None,
            })?;
        let age = virtual_time(record.call.0).since(trace.steps[tenure.requested].at);
        (tenure.token.is_none() && age.0 >= ttl.0 / 100 * 95).then(|| {
            let margin = if age < ttl {
                ", and a worker ends a lease slightly early to allow for clock drift"
            } else {
                ""
            };
            format!(
                "{} called it {} after the lock was requested{margin}",
                self.phrases.client(record.client),
                self.duration(age.0)
            )
        })
    }

    /// Adds the rejection of a holder's attempt to release its lock, which leaves it a holder in the history.
    fn add_failed_release(&mut self, tenure: &Tenure) {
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
            let reason = if has_restarted {
                " after a restart"
            } else if has_expired {
                " after the lease had run out"
            } else {
                ""
            };
            let text = format!(
                "{}{reason}, so {} still holds the lock in the history",
                self.response(response.id, response.node, response.step),
                self.phrases.client(acquire.client)
            );
            self.add(Priority::Rejection, response.step, Clause::from(text).and(overrun));
        }
    }
}

fn token(tenure: &Tenure) -> String {
    tenure.token.map(|token| format!(", with token {token}")).unwrap_or_default()
}
