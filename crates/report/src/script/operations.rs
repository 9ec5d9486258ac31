//! Says what became of the clients' operations in a step, and why one stays open.

use anachron_environment::script::StepAction;
use anachron_history::Record;
use anachron_node::{Datum, Property, StepFact};
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{NodeId, OperationId, Outcome, Reply};

use super::statement::{Attempt, Obstacle, Spread, Statement, Wait};
use super::{Interval, StepAccount};
use crate::ReportInput;
use crate::phrases::carried;
use crate::trace_index::{Delivery, Message, virtual_time};

impl<'a> Interval<'a> {
    /// Returns the operation that the step calls or retries.
    pub(super) fn operation(&self) -> Option<(OperationId, &'a Record)> {
        let (StepAction::Call(attempt) | StepAction::Retry(attempt)) = self.step.action else { return None };
        let records = &self.trace.history.records;
        let called = records.partition_point(|record| virtual_time(record.call.0) < self.step.end);
        let index = records[..called].iter().rposition(|record| record.client == attempt.client)?;
        Some((OperationId::from_index(index), &records[index]))
    }

    /// Returns the number of the step in which an operation was called.
    pub(super) fn calling_step(&self, record: &Record) -> usize {
        self.number_at(virtual_time(record.call.0))
    }

    fn has_ended_here(&self, record: &Record) -> bool {
        record.end.is_some_and(|end| self.contains(virtual_time(end.0)))
    }

    pub(super) fn describe_operations(&self, input: &ReportInput<'_>, account: &mut StepAccount) {
        let own = self.operation();
        if let Some((id, record)) = own {
            account.is_read = Some(record.operation.is_read());
            let attempt = self.attempt(id, record);
            let clause = self.say_attempt(record, &attempt, account);
            account.clauses.push(self.label(input, id).unwrap_or_default() + &clause);
            if !matches!(attempt, Attempt::NothingToRetry) {
                account.clauses.extend(self.say_spread(&self.spread(id, record)));
            }
        }

        for (id, record) in self.trace.history.iter() {
            if own.is_some_and(|(own, _)| own == id) || !self.has_ended_here(record) {
                continue;
            }
            let number = self.calling_step(record);
            let action = self.script.steps[..number].last().map(|step| &step.action);
            if !matches!(action, Some(StepAction::Call(attempt)) if attempt.client == record.client) {
                // No step calls the release that stands for the expiry of a lease.
                continue;
            }
            account.clauses.push(self.say(&Statement::Ended(record)));
        }
    }

    /// Returns the label by which a counterexample and its cause refer to an operation, such as `op2 ✗: `.
    fn label(&self, input: &ReportInput<'_>, id: OperationId) -> Option<String> {
        let marks = input.marks();
        let style = self.phrases.style;
        let wrong = marks.wrong?;
        let number = marks.numbered.iter().position(|&other| other == id).map(|index| style.mark(index + 1));
        let is_anomalous = wrong == id || input.named_reads_back_in_time().last() == Some(&id);
        let verdict = is_anomalous.then(|| style.verdict(false).to_string());
        let parts: Vec<String> = number.into_iter().chain(verdict).collect();
        (!parts.is_empty()).then(|| format!("{}: ", parts.join(" ")))
    }

    fn attempt(&self, id: OperationId, record: &'a Record) -> Attempt<'a> {
        let messages = || self.sent().iter().rev().filter(|message| message.operations.contains(&id));
        let request = messages().find(|message| matches!(message.from, Endpoint::Client(_)));
        let Some((request, Endpoint::Node(receiver))) = request.map(|request| (request, request.to)) else {
            return Attempt::NothingToRetry;
        };
        let response =
            messages().find(|message| matches!(message.to, Endpoint::Client(_)) && message.id > request.id);

        if let (Outcome::Ok(reply), true) = (&record.outcome, self.has_ended_here(record)) {
            Attempt::Succeeded { server: response.and_then(Message::sender).unwrap_or(receiver), reply }
        } else if let Some(response) = response
            && self.contains(response.ended())
            && let Some(reason) = refusal(response)
        {
            Attempt::Refused { response, reason }
        } else {
            Attempt::Open { request, obstacle: self.obstacle(id, receiver, request, response) }
        }
    }

    fn spread(&self, id: OperationId, record: &Record) -> Spread<'a> {
        let stamp = self.trace.stamps_of(id).rfind(|stamp| self.contains(self.trace.steps[stamp.step].at));
        let is_update = !record.operation.is_read()
            && !matches!(record.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false)));
        Spread {
            version: stamp.map(|stamp| &stamp.version.clock),
            holders: is_update.then(|| self.holders(id, record)),
        }
    }

    /// Returns the wait that a node has stated for an operation at the end of the step.
    fn stated_wait(&self, node: NodeId, id: OperationId) -> Option<Wait<'a>> {
        let input = self.latest_input(node)?;
        // A retry may have a second place in a log, but the first is committed first.
        input.facts().find_map(|fact| match fact {
            StepFact::Waits { request, nodes, needed, reason }
                if self.trace.requests.get(&request) == Some(&id) =>
            {
                Some(Wait { input, nodes, needed: needed.into(), reason })
            }
            _ => None,
        })
    }

    /// Follows an operation from the node that has received it to the last node that holds it up.
    fn last_wait(&self, receiver: NodeId, id: OperationId) -> Option<Wait<'a>> {
        let mut wait = self.stated_wait(receiver, id)?;
        let mut visited = vec![receiver];
        while let [next] = wait.nodes[..]
            && !visited.contains(&next)
            && let Some(further) = self.stated_wait(next, id)
        {
            visited.push(next);
            wait = further;
        }
        Some(wait)
    }

    /// Returns why a request has no result.
    fn obstacle(
        &self,
        id: OperationId,
        receiver: NodeId,
        request: &Message<'_>,
        response: Option<&'a Message<'a>>,
    ) -> Obstacle<'a> {
        if let Some(input) = self.outage(receiver) {
            return Obstacle::Outage(input);
        }
        if let Delivery::Lost { reason: Loss::Cut, .. } = request.delivery {
            return Obstacle::Partition;
        }
        if let Some(response) = response {
            return Obstacle::Response(response);
        }
        self.last_wait(receiver, id).map_or(Obstacle::Unknown, Obstacle::Stated)
    }
}

/// Returns the reason in a rejection.
pub(super) fn refusal<'a>(reply: &Message<'a>) -> Option<&'a str> {
    if let Datum::Text(reason) = carried(reply, Property::Own("reason"))? { Some(reason) } else { None }
}
