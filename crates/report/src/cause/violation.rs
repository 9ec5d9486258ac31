//! Works backwards from the results of a counterexample to the updates that they missed.

use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Value};

use super::chain::Chain;
use super::statement::Statement;
use super::statement::results::Execution;
use super::{Involved, Priority};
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
        let numbered = self.input.marks.numbered;
        let observations = self.observations();
        let Some(last) = observations.first() else { return };
        if !self.add_lock_conflict(last) && !self.add_transaction_conflict(&observations) {
            self.add_misses(&observations);
        }
        for &id in numbered.iter().rev().take(MAX_CANDIDATES) {
            self.reserve_detours(id);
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
        let with_node = |id| Some((id, self.server(id)?));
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
            for (step, order) in lines {
                self.add(Priority::Replication, step, order);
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
    fn opposite_orders(
        &self,
        first: &Observation,
        second: &Observation,
    ) -> Option<[(usize, Execution<'a>); 2]> {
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
            fates.iter().find(|(_, fate)| *fate == Fate::Held).map(|&(step, _)| (step, id))
        };
        let line = |read: &Observation, early: &Value, late: &Value| {
            let (step, early) = applied(read, early)?;
            let (late_step, late) = applied(read, late)?;
            let order = Execution::InOrder { early, late, step: &self.trace.steps[late_step] };
            (step < late_step).then_some((step, order))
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
            self.add(Priority::Replication, witness.step, Execution::Unreported(witness.node, id));
            self.follow(id, witness, observation);
        }
    }
}
