//! Works backwards from the results of a counterexample to the updates that they missed.

use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use super::chain::{Chain, Clause};
use super::statement::{Statement, proven_copies};
use super::{Involved, Priority};
use crate::phrases::list;
use crate::timeline::TimelineInput;
use crate::trace_index::{Fate, Observation, TraceIndex, virtual_time};

/// The number of recent updates that are examined if the counterexample has no missed one.
const MAX_CANDIDATES: usize = 20;

/// Indexes the trace up to the last response of the counterexample. Returns `None` if there is no trace or counterexample.
pub(super) fn index<'a>(input: &TimelineInput<'a>) -> Option<TraceIndex<'a>> {
    let wrong = input.marks.wrong.filter(|_| !input.events.is_empty())?;
    let ends =
        input.marks.numbered.iter().chain([&wrong]).filter_map(|&id| input.history.record(id).returned());
    let until = virtual_time(ends.max()?.0);
    Some(TraceIndex::new(input.history, input.events, input.nodes, input.marks.numbered.to_vec(), until))
}

/// An update that a result should have reflected.
#[derive(Clone, Copy)]
pub(super) struct Miss {
    pub(super) update: OperationId,
    /// The operation whose response made the update visible: the update itself, or a read of it.
    witness: OperationId,
}

impl<'a> Chain<'a> {
    pub(super) fn add_violation(&mut self) {
        let (trace, numbered) = (self.trace, self.input.marks.numbered);
        let observations = self.observations();
        let Some(last) = observations.first() else { return };
        if !self.add_lock_conflict(last) && !self.add_transaction_conflict(&observations) {
            self.add_misses(&observations);
        }
        for &id in numbered.iter().rev().take(MAX_CANDIDATES) {
            self.reserve_detours(id);
        }
        if !trace.has_state {
            let served: Vec<_> =
                numbered.iter().filter_map(|&id| trace.messages.served_by(trace.history, id)).collect();
            let since = served.iter().map(|served| served.received_at).min().unwrap_or(trace.until);
            self.add_nearby_faults(&served.iter().map(|served| served.node).collect::<Vec<_>>(), since);
        }
    }

    /// Returns the operations of the counterexample whose results depend on the state, latest first.
    fn observations(&self) -> Vec<Observation> {
        let observes = |&&id: &&OperationId| {
            let record = self.trace.history.record(id);
            let is_blind = matches!(
                record.operation,
                Operation::Write(_)
                    | Operation::Delete
                    | Operation::Append(_)
                    | Operation::Enqueue(_)
                    | Operation::Push(_)
            );
            matches!(record.outcome, Outcome::Ok(_)) && !is_blind
        };
        let numbered = self.input.marks.numbered.iter().rev().filter(observes).take(MAX_CANDIDATES);
        let mut observations: Vec<_> = numbered.filter_map(|&id| self.trace.observation(id)).collect();
        anachron_sorted::by_key(&mut observations, |observation| std::cmp::Reverse(observation.step));
        observations
    }

    pub(super) fn involved(&self) -> Option<Involved> {
        let (trace, observation) = (self.trace, self.trace.observation(self.input.marks.wrong?)?);
        let with_node = |id| Some((id, trace.messages.served_by(trace.history, id)?.node));
        let miss = self.miss(&observation);
        let origin = miss.filter(|miss| miss.witness != miss.update).map(|miss| miss.update);
        Some(Involved {
            wrong: observation.id,
            node: observation.node,
            missed: miss.and_then(|miss| with_node(miss.witness)),
            origin: origin.or_else(|| trace.origin(&observation)).and_then(with_node),
        })
    }

    /// Returns whether an operation certainly changed the state.
    pub(super) fn took_effect(&self, id: OperationId) -> bool {
        let record = self.trace.history.record(id);
        !record.operation.is_read()
            && matches!(&record.outcome, Outcome::Ok(reply) if *reply != Reply::Answer(false))
    }

    /// Returns whether none of the copies behind a result had applied an update.
    pub(super) fn lacks(&self, observation: &Observation, update: OperationId) -> bool {
        let update = self.trace.update(update);
        observation.copies.iter().all(|&(node, step)| {
            !matches!(
                update.fate(node, step),
                Fate::Held | Fate::Unknown | Fate::Overwritten { .. } | Fate::Outranked { .. }
            )
        })
    }

    /// Returns the updates that a response shows to have taken effect.
    fn witnessed(&self, witness: &Observation) -> Vec<OperationId> {
        let (trace, record) = (self.trace, self.trace.history.record(witness.id));
        if self.took_effect(witness.id) {
            return vec![witness.id];
        }
        if let Some(origin) = trace.origin(witness) {
            return vec![origin];
        }
        let is_held = |&id: &OperationId| {
            let (other, update) = (trace.history.record(id), trace.update(id));
            id != witness.id
                && other.key == record.key
                && !other.operation.is_read()
                && witness.copies.iter().any(|&(node, step)| update.fate(node, step) == Fate::Held)
        };
        self.input.marks.numbered.iter().rev().take(MAX_CANDIDATES).copied().filter(is_held).collect()
    }

    /// Returns the update of the counterexample that a result fails to reflect, preferring one that its copies lacked.
    pub(super) fn miss(&self, observation: &Observation) -> Option<Miss> {
        self.miss_among(observation, self.input.marks.numbered)
    }

    fn miss_among(&self, observation: &Observation, witnesses: &[OperationId]) -> Option<Miss> {
        let (trace, origin) = (self.trace, self.trace.origin(observation));
        let record = |id| trace.history.record(id);
        let own = record(observation.id);
        // Two updates whose results exclude each other need not be ordered in real time.
        let is_earlier = |witness: &Observation| {
            record(witness.id).precedes(own) || !own.operation.is_read() && witness.step < observation.step
        };
        let witnesses = witnesses
            .iter()
            .rev()
            .take(MAX_CANDIDATES)
            .filter_map(|&id| trace.observation(id))
            .filter(is_earlier);
        let misses = witnesses.flat_map(|witness| {
            self.witnessed(&witness).into_iter().map(move |update| Miss { update, witness: witness.id })
        });
        let is_missed = |&Miss { update, witness }: &Miss| {
            let is_held =
                |&(node, step): &(NodeId, usize)| trace.update(update).fate(node, step) == Fate::Held;
            origin.is_none_or(|origin| origin != update && !record(witness).precedes(record(origin)))
                && update != observation.id
                && super::transactions::can_affect(record(update), own)
                && (trace.clock_of(update).is_some() || !observation.copies.iter().all(is_held))
        };
        misses.filter(is_missed).max_by_key(|miss| {
            (self.lacks(observation, miss.update), miss.update == miss.witness, record(miss.witness).end)
        })
    }

    /// Returns a recent update from outside the counterexample that the copies behind a result lacked.
    fn unlisted_miss(&self, observation: &Observation) -> Option<Miss> {
        let (history, own) = (self.trace.history, self.trace.history.record(observation.id));
        let earlier = history
            .iter()
            .filter(|&(id, record)| record.key == own.key && record.precedes(own) && self.took_effect(id));
        let earlier: Vec<OperationId> = earlier.map(|(id, _)| id).collect();
        self.miss_among(observation, &earlier).filter(|miss| self.lacks(observation, miss.update))
    }

    fn add_misses(&mut self, observations: &[Observation]) {
        let (trace, last) = (self.trace, &observations[0]);
        let misses =
            observations.iter().filter_map(|observation| Some((observation, self.miss(observation)?)));
        let mut misses: Vec<_> = misses.collect();
        anachron_sorted::by_key(&mut misses, |(observation, miss)| !self.lacks(observation, miss.update));
        let is_lacking =
            misses.first().is_some_and(|(observation, miss)| self.lacks(observation, miss.update));
        // If two results contradict each other, each has missed the update that the other one saw.
        let first = misses.first().map(|(_, miss)| miss.update);
        let is_logged = |observation: &Observation| {
            first
                .and_then(|id| trace.log_index(observation.node, id, trace.steps[observation.step].at))
                .is_some()
        };
        let second = misses.iter().find(|(observation, miss)| {
            Some(miss.update) != first
                && trace.origin(observation) == first
                && (!is_lacking || self.lacks(observation, miss.update) || !is_logged(observation))
        });
        let mut chosen: Vec<_> = misses.first().into_iter().chain(second).copied().collect();
        let is_explained = self.add_failed_origin(last)
            || !is_lacking && (self.add_siblings(last) || self.add_duplicates(last));
        if chosen.is_empty() && !is_explained {
            chosen.extend(
                observations
                    .iter()
                    .find_map(|observation| Some((observation, self.unlisted_miss(observation)?))),
            );
        }
        if chosen.is_empty()
            && !is_explained
            && let [later, earlier, ..] = observations
            && let Some(lines) = self.opposite_orders(earlier, later)
        {
            for (step, text) in lines {
                self.add(Priority::Replication, step, text);
            }
            self.add_response(earlier);
        }
        // If nothing else explains the result, the step that last changed the copy is the place to look.
        if chosen.is_empty()
            && self.lines.is_empty()
            && let Some(change) = Statement::last_change(trace, last)
        {
            self.add(Priority::Replication, change.step(), change);
        }
        for (rank, (observation, Miss { update, witness })) in chosen.into_iter().enumerate() {
            self.add_response(observation);
            // An earlier update may have built on the same gap, and so have made this result possible.
            let sequel = misses.iter().find(|(other, miss)| {
                miss.update == update && other.step < observation.step && self.took_effect(other.id)
            });
            if let Some((sequel, _)) = sequel {
                self.add_response(sequel);
            }
            let Some(witness) = trace.observation(witness) else { continue };
            if witness.id == update {
                self.add_acknowledgement(
                    if rank == 0 { Priority::Acknowledgement } else { Priority::Background },
                    &witness,
                );
            } else {
                self.add_response(&witness);
            }
            self.follow(update, &witness, observation);
            self.add_hidden_removal(&witness, observation);
            self.add_hidden_sibling(&witness);
            self.add_hidden_sibling(observation);
        }
        self.add_response(last);
        // An earlier read of the same value shows that it was visible before it was overwritten.
        let origin = trace.origin(last).filter(|_| !is_lacking);
        if let Some(earlier) =
            observations[1..].iter().find(|earlier| origin.is_some() && trace.origin(earlier) == origin)
        {
            self.add_response(earlier);
        }
    }

    /// Describes the first two appends that the nodes behind two reads of a list applied in opposite orders.
    fn opposite_orders(&self, first: &Observation, second: &Observation) -> Option<[(usize, String); 2]> {
        let history = self.trace.history;
        let elements = |read: &Observation| match &history.record(read.id).outcome {
            Outcome::Ok(Reply::Value(Value::List(elements))) => Some(elements),
            _ => None,
        };
        let (left, right) =
            elements(first)?.iter().zip(elements(second)?.iter()).find(|(left, right)| left != right)?;
        let applied = |read: &Observation, element: &Value| {
            let append = Operation::Append(element.clone());
            let (id, _) = history.iter().find(|(_, record)| {
                record.key == history.record(read.id).key && record.operation == append
            })?;
            let fates = self.trace.update(id).fates(read.node, read.step);
            fates.iter().find(|(_, fate)| *fate == Fate::Held).map(|&(step, _)| (step, self.short_label(id)))
        };
        let line = |read: &Observation, early: &Value, late: &Value| {
            let (step, early) = applied(read, early)?;
            let (late_step, late) = applied(read, late)?;
            let time = self.phrases.time(self.trace.steps[late_step].at);
            (step < late_step).then(|| {
                (step, format!("{} applied {early} first, and {late} only at {time}", self.name(read.node)))
            })
        };
        Some([line(first, left, right)?, line(second, right, left)?])
    }

    /// Adds a removal of unknown outcome that had taken effect for one removal's result, but not for a later result.
    fn add_hidden_removal(&mut self, witness: &Observation, observation: &Observation) {
        let (trace, own) = (self.trace, self.trace.history.record(witness.id));
        if !matches!(own.operation, Operation::Dequeue | Operation::Pop) {
            return;
        }
        let unknown = trace.history.iter().filter(|(_, record)| {
            record.key == own.key && record.operation == own.operation && record.outcome == Outcome::Unknown
        });
        let hidden = unknown.map(|(id, _)| id).find(|&id| {
            trace.update(id).fate(witness.node, witness.step) == Fate::Held && self.lacks(observation, id)
        });
        if let Some(id) = hidden {
            let text = format!(
                "{} had already executed {}, whose client got no result",
                self.name(witness.node),
                self.short_label(id)
            );
            self.add(Priority::Replication, witness.step, text);
            self.follow(id, witness, observation);
        }
    }

    fn add_acknowledgement(&mut self, priority: Priority, response: &Observation) {
        let acknowledgement = Statement::acknowledgement(self.trace, response);
        self.add(
            priority,
            response.step,
            Clause::from(acknowledgement)
                .and(self.inherited_entry(response))
                .and(self.configuration(response))
                .and(self.newer_leader(response)),
        );
    }

    /// Adds a response, and where its value came from.
    pub(super) fn add_response(&mut self, observation: &Observation) {
        let (trace, &Observation { id, node, step, .. }) = (self.trace, observation);
        let is_pending = |&origin: &OperationId| {
            let is_acknowledged = self.took_effect(origin)
                && trace.observation(origin).is_none_or(|response| response.step <= step);
            !is_acknowledged && trace.history.record(origin).outcome != Outcome::Failed
        };
        let origin = trace
            .origin(observation)
            .filter(|_| trace.has_state && trace.history.record(id).operation.is_read());
        let unacknowledged = origin.filter(is_pending).map(|_| "that update had not completed".to_owned());

        // If the source is unknown, the copies that might be it are evidence for or against that.
        let mut own_copy = None;
        if proven_copies(trace, observation).is_none() {
            own_copy = Statement::own_copy(trace, id, node, step);
            self.add_answer(observation);
        }

        let successor = self.newer_leader(observation);
        let configuration = successor.as_ref().and_then(|_| self.configuration(observation));
        let clause = Clause::from(Statement::response(trace, observation))
            .and(unacknowledged)
            .and(own_copy)
            .and(successor)
            .and(configuration)
            .and(self.lease(observation));
        self.add(Priority::Response, step, clause);
    }

    /// Adds the message from the peer that may have supplied a read's result.
    fn add_answer(&mut self, read: &Observation) {
        let Some(answer) = Statement::answer(self.trace, read) else { return };
        let copy = Statement::own_copy(self.trace, read.id, read.copies[0].0, answer.step());
        self.add(Priority::Replication, answer.step(), Clause::from(answer).and(copy));
    }

    /// Adds the rejection of an update whose value was returned all the same. Returns whether there is one.
    fn add_failed_origin(&mut self, observation: &Observation) -> bool {
        let trace = self.trace;
        let origin =
            trace.origin(observation).filter(|&id| trace.history.record(id).outcome == Outcome::Failed);
        let Some(origin) = origin else { return false };
        for (node, reply) in trace.messages.replies(trace.history.record(origin).client, origin) {
            let step = trace.step_index(reply.position);
            let Some(nodes) = trace.reached(origin, step).filter(|nodes| nodes.contains(&node)) else {
                continue;
            };
            let (name, nodes) = (self.name(node), self.phrases.nodes(&nodes));
            let text = format!(
                "{name} reported that {} had failed, although it had reached {nodes}",
                self.short_label(origin)
            );
            let is_own = |message: &crate::trace_index::Message<'_>| {
                message.operations.contains(&origin) && message.receiving_peer().is_some()
            };
            self.add(
                Priority::Acknowledgement,
                step,
                Clause::from(text).and(self.obstruction(0, step, is_own)),
            );
            break;
        }
        true
    }

    /// Adds the latest update of the counterexample that a consulted node has committed twice. Returns whether there is one.
    fn add_duplicates(&mut self, observation: &Observation) -> bool {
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
        let indices = list(&entries.iter().map(|(index, _)| index.to_string()).collect::<Vec<_>>());
        let text = format!(
            "{} logged {} again, and committed it at indices {indices}",
            self.name(node),
            self.short_label(id)
        );
        self.add_at(Priority::Replication, entries[1].1, text);
        self.add_retry(id);
        true
    }

    /// Adds the reason why a client repeated a request that a node had accepted.
    pub(super) fn add_retry(&mut self, id: OperationId) {
        let (trace, client) = (self.trace, self.trace.history.record(id).client);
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
        let text = format!(
            "{} retried {}, which {} had already received",
            self.phrases.client(client),
            self.short_label(id),
            self.name(node)
        );
        self.add(Priority::Replication, retry, Clause::from(text).and(reason));
    }
}
