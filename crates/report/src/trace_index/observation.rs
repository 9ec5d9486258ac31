//! Finds the copies from which the result of an operation was taken, and the update that had written it.

use anachron_node::{Datum, Property, StepFact, Version};
use anachron_vocabulary::{Key, NodeId, OperationId, Outcome, Reply, Value};

use super::{Fate, Message, TraceIndex, versions};

/// How the nodes produced the result of an operation. Steps are indices into [`TraceIndex::steps`].
pub(crate) struct Observation {
    pub(crate) id: OperationId,
    /// The node that responded.
    pub(crate) node: NodeId,
    /// The step in which it responded.
    pub(crate) step: usize,
    /// The nodes whose copies were consulted, each with the step in which it was. Never empty.
    pub(crate) copies: Vec<(NodeId, usize)>,
    pub(crate) basis: Basis,
}

/// How the copies behind a result are known.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Basis {
    /// The protocol has named them.
    Stated,
    /// They follow from the values and the messages, if the summaries are complete.
    Inferred,
}

impl<'a> TraceIndex<'a> {
    /// Returns the value that an operation returned.
    pub(crate) fn result(&self, id: OperationId) -> Option<&'a Value> {
        if let Outcome::Ok(Reply::Value(value)) = &self.history.record(id).outcome {
            Some(value)
        } else {
            None
        }
    }

    /// Returns how an operation got its result, if the trace has the response.
    pub(crate) fn observation(&self, id: OperationId) -> Option<Observation> {
        let (record, served) = (self.history.record(id), self.messages.served_by(self.history, id)?);
        let mut replies = self.messages.replies(record.client, id);
        let (node, reply) =
            replies.find(|(node, reply)| *node == served.node && Some(reply.sent) == served.responded_at)?;
        let step = self.step_index(reply.position);
        let is_snapshot = |message: &Message<'_>| message.summary.kind == "snapshot";
        let (copies, basis) = if self.messages.for_operation(id).any(is_snapshot) {
            let replies = self.messages.replies(record.client, id).filter(|(_, other)| {
                other.is_result() && other.carries_data() && other.is_delivered_by(reply.step)
            });
            let copy = replies.last().map(|(node, reply)| (node, self.step_index(reply.position)));
            (Vec::from_iter(copy), Basis::Stated)
        } else if record.operation.is_read() {
            self.copies_read(id, node, step)
        } else {
            (Vec::new(), Basis::Inferred)
        };
        Some(Observation {
            id,
            node,
            step,
            copies: if copies.is_empty() { vec![(node, step)] } else { copies },
            basis,
        })
    }

    /// Returns the steps up to `last` in which a node received a message about an operation.
    pub(crate) fn receipts(
        &self,
        id: OperationId,
        node: NodeId,
        last: usize,
    ) -> impl DoubleEndedIterator<Item = (usize, &Message<'a>)> {
        let received =
            self.steps_of(node, ..=last).filter_map(|(index, step)| Some((index, self.delivered_in(step)?)));
        received.filter(move |(_, message)| message.operations.contains(&id))
    }

    /// Returns the copies behind a read to which `node` responded in `step`. Empty if it read its own copy in that step.
    fn copies_read(&self, id: OperationId, node: NodeId, step: usize) -> (Vec<(NodeId, usize)>, Basis) {
        let boot =
            self.steps_of(node, ..=step).rfind(|(_, step)| step.is_boot()).map_or(0, |(index, _)| index);
        let receipts = || self.receipts(id, node, step).filter(|&(index, _)| index >= boot);
        // A retry of the same request joins the first attempt.
        let latest = receipts()
            .rfind(|(_, message)| message.sender().is_none())
            .map(|(_, message)| &message.summary.requests);
        let attempt = || receipts().filter(|(_, message)| Some(&message.summary.requests) == latest);
        let own = attempt().find(|(_, message)| message.sender().is_none()).map(|(index, _)| (node, index));
        let remote = |answer: &Message<'_>| {
            let (sender, sent) = (answer.sender()?, self.step_index(answer.position));
            Some((sender, self.receipts(id, sender, sent).next_back().map_or(sent, |(index, _)| index)))
        };
        let quorum =
            attempt().rev().flat_map(|(index, _)| self.steps[index].facts()).find_map(|fact| match fact {
                StepFact::ReadQuorum(nodes) => Some(nodes),
                _ => None,
            });
        if let Some(mut nodes) = quorum {
            anachron_sorted::ascending(&mut nodes);
            let answer = |other| attempt().find(|(_, message)| message.sender() == Some(other));
            let copies = nodes
                .into_iter()
                .filter_map(|other| if other == node { own } else { remote(answer(other)?.1) });
            return (copies.collect(), Basis::Stated);
        }
        let Some(result) = self.result(id) else { return (Vec::new(), Basis::Inferred) };
        let stored = |step| self.fact(node, Property::Value(self.history.record(id).key), step);
        let has_result = |step| stored(step).is_some_and(|datum| datum.values().contains(&result));
        if has_result(step) {
            return (Vec::new(), Basis::Inferred);
        }
        let forwarded = receipts()
            .filter(|(_, message)| message.carries(result))
            .find_map(|(_, message)| remote(message));
        // A node may read its copy when the request arrives, and respond after a sync.
        let earlier =
            own.filter(|&(_, index)| has_result(index) || stored(index).is_none() && stored(step).is_some());
        let copy = forwarded.or(earlier).or_else(|| self.answering_copy(id, node, step));
        (Vec::from_iter(copy), Basis::Inferred)
    }

    /// Returns the copy of the only peer that can have supplied a result, if the responding node's own copy cannot have.
    fn answering_copy(&self, id: OperationId, node: NodeId, step: usize) -> Option<(NodeId, usize)> {
        if self.trusts_summaries || self.agrees_with_result(id, node, step) {
            return None;
        }

        let answers = self.possible_answers(id, node, step).into_iter();
        let mut copies: Vec<(NodeId, usize)> = answers
            .filter_map(|(_, answer)| Some((answer.sender()?, self.step_index(answer.position))))
            .collect();
        if copies.iter().any(|&(peer, sent)| self.agrees_with_result(id, peer, sent)) {
            copies.retain(|&(peer, sent)| self.agrees_with_result(id, peer, sent));
        }

        let &(peer, sent) = copies.first()?;
        copies.iter().all(|&(other, _)| other == peer).then_some((peer, sent))
    }

    /// Returns whether a node's copy after a step can have given an operation its result.
    pub(crate) fn agrees_with_result(&self, id: OperationId, node: NodeId, step: usize) -> bool {
        let (Some(result), key) = (self.result(id), self.history.record(id).key) else { return true };
        match self.fact(node, Property::Value(key), step) {
            Some(stored) => stored.values().contains(&result),
            // A node that stores nothing has the initial value, which the trace does not show.
            None => !self
                .history
                .iter()
                .any(|(other, record)| record.key == key && self.written(other) == Some(result)),
        }
    }

    /// Returns what the consulted copies stored.
    pub(crate) fn stored(&self, observation: &Observation) -> impl Iterator<Item = Option<&'a Datum>> {
        let property = Property::Value(self.history.record(observation.id).key);
        observation.copies.iter().map(move |&(node, step)| self.fact(node, property, step))
    }

    /// Returns the version whose value an operation returned. A tombstone counts if the operation returned no stored value.
    pub(crate) fn returned_version(&self, observation: &Observation) -> Option<&'a Version> {
        let result = self.result(observation.id)?;
        let with_value = |value| {
            let stored = self.stored(observation).flat_map(versions);
            stored.filter(|version| version.value.as_ref() == value).max_by_key(|version| &version.clock)
        };
        with_value(Some(result)).or_else(|| with_value(None).filter(|_| !matches!(result, Value::List(_))))
    }

    /// Returns the update whose value a read returned.
    pub(crate) fn origin(&self, observation: &Observation) -> Option<OperationId> {
        let record = self.history.record(observation.id);
        if let Some(stamp) =
            self.returned_version(observation).and_then(|version| self.stamp(record.key, version))
        {
            return Some(stamp.update);
        }
        let result = self.result(observation.id).filter(|_| record.operation.is_read())?;
        self.writer(observation.id, result, observation.copies[0])
    }

    /// Returns the update from which a node has a value in a step, for the key of operation `id`.
    pub(crate) fn writer(
        &self,
        id: OperationId,
        value: &Value,
        (node, step): (NodeId, usize),
    ) -> Option<OperationId> {
        let (key, at) = (self.history.record(id).key, self.steps[step].at);
        let candidates = self.history.iter().filter(|(other, record)| {
            record.key == key
                && self.written(*other) == Some(value)
                && super::virtual_time(record.call.0) <= at
        });
        let candidates: Vec<OperationId> = candidates.map(|(other, _)| other).collect();
        // A compare-and-set that reports a mismatch should have stored nothing, but only the trace can show that.
        if candidates
            .iter()
            .any(|&other| self.history.record(other).outcome == Outcome::Ok(Reply::Answer(false)))
        {
            return self.last_writer(&candidates, key, (node, step));
        }
        if let [only] = candidates[..] {
            // A node that stores nothing has the initial value, which an update may also have written.
            let is_unwritten = self.has_state
                && self.fact(node, Property::Value(key), step).is_none()
                && self.update(only).fate(node, step) == Fate::Absent;
            return (!is_unwritten).then_some(only);
        }
        let applied =
            candidates.into_iter().filter_map(|other| Some((self.log_index(node, other, at)?, other)));
        applied
            .filter(|&(index, _)| index <= self.steps[step].after.commit_index)
            .max()
            .map(|(_, other)| other)
    }

    /// Returns the only candidate that a node received or committed in the step that last changed its value of a key.
    fn last_writer(
        &self,
        candidates: &[OperationId],
        key: Key,
        (node, step): (NodeId, usize),
    ) -> Option<OperationId> {
        let mut steps = self.steps[..=step].iter().filter(|step| step.node() == Some(node));
        let change = steps.rfind(|step| step.change(Property::Value(key)).is_some())?;
        let message = change.delivered().and_then(|id| self.messages.get(id));
        let is_handled = |&&id: &&OperationId| match self.log_index(node, id, change.at) {
            Some(index) => change.before.commit_index < index && index <= change.after.commit_index,
            None => message.is_some_and(|message| message.operations.contains(&id)),
        };
        let mut handled = candidates.iter().filter(is_handled);
        handled.next().copied().filter(|_| handled.next().is_none())
    }
}
