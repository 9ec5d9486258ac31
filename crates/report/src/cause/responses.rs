//! Describes the responses of a counterexample, and what the responding nodes knew.

use anachron_vocabulary::{OperationId, Outcome};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::results::Execution;
use super::statement::{Statement, proven_copies};
use crate::trace_index::Observation;

impl Chain<'_> {
    pub(super) fn add_acknowledgement(&mut self, priority: Priority, response: &Observation) {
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
        let unacknowledged = origin.filter(is_pending).map(|_| Execution::Incomplete);

        // If the source is unknown, the copies that might be it are evidence for or against that.
        let mut own_copy = None;
        if proven_copies(trace, observation).is_none() {
            own_copy = self.about(id, node).own_copy(step);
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
        let copy = self.about(read.id, read.copies[0].0).own_copy(answer.step());
        self.add(Priority::Replication, answer.step(), Clause::from(answer).and(copy));
    }

    /// Adds the rejection of an update whose value was returned all the same. Returns whether there is one.
    pub(super) fn add_failed_origin(&mut self, observation: &Observation) -> bool {
        let trace = self.trace;
        let origin =
            trace.origin(observation).filter(|&id| trace.history.record(id).outcome == Outcome::Failed);
        let Some(origin) = origin else { return false };
        for (node, reply) in trace.messages.replies(trace.history.record(origin).client, origin) {
            let step = trace.step_index(reply.position);
            let Some(nodes) = trace.reached(origin, step).filter(|nodes| nodes.contains(&node)) else {
                continue;
            };
            let failure = Execution::FailedAfterReaching { id: origin, reply, nodes };
            let is_own = |message: &crate::trace_index::Message<'_>| {
                message.operations.contains(&origin) && message.receiving_peer().is_some()
            };
            self.add(
                Priority::Acknowledgement,
                step,
                Clause::from(failure).and(self.obstruction(0, step, is_own)),
            );
            break;
        }
        true
    }
}
