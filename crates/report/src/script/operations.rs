//! Says what became of the clients' operations in a step, and why one stays open.

use anachron_history::Record;
use anachron_node::{Datum, Property};
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{NodeId, OperationId, Outcome, Reply};
use anachron_world::script::StepAction;

use super::statement::{Attempt, Obstacle, Spread, Statement};
use super::{Interval, StepAccount};
use crate::ReportInput;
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
        let position = marks.numbered.iter().position(|&other| other == id)?;
        let sign = if marks.wrong? == id { format!(" {}", style.verdict(false)) } else { String::new() };
        Some(format!("{}{sign}: ", style.mark(position + 1)))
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

    /// Returns the open update that a node must commit before the operation `id`.
    fn earlier_update(&self, node: NodeId, id: OperationId) -> Option<&'a Record> {
        let (trace, at) = (self.trace, self.after());
        let status = trace.status(node, at);
        let own_index = trace.log_index(node, id, at);
        // A leader's log may show no entry that follows a gap.
        let takes_next_index = status.is_leader && !trace.history.record(id).operation.is_read();
        let is_ahead = |other: OperationId| match trace.log_index(node, other, at) {
            Some(index) => {
                index > status.commit_index && own_index.map_or(takes_next_index, |own| index < own)
            }
            // A total order broadcast shows no message until it delivers it.
            None => trace.logs_deliveries(node) && trace.has_on_disk(node, other, self.last_input()),
        };

        let mut earlier = trace.history.iter().take(id.index());
        let (_, record) = earlier.find(|&(other, record)| !record.operation.is_read() && is_ahead(other))?;
        Some(record)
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

        let latest = self.trace.nodes().filter_map(|node| self.latest_input(node));
        let reached: Vec<_> = latest.filter(|input| self.contains(input.at)).collect();
        let total = self.trace.nodes().len();
        let has_majority = 2 * reached.len() > total;
        let stuck = self.sent_where(|message| {
            message.receiving_peer().is_some() && !message.arrived().is_some_and(|at| self.contains(at))
        });

        let mut replies = stuck.clone();
        replies.retain(|message| message.receiving_peer() == Some(receiver));
        let lacks_majority = self.traits.needs_majority && !has_majority;

        if has_majority && let Some(record) = self.earlier_update(receiver, id) {
            Obstacle::EarlierUpdate(record)
        } else if !replies.is_empty() && !lacks_majority {
            Obstacle::Missing(replies)
        } else if stuck.is_empty() || reached.len() == total || self.traits.needs_majority && has_majority {
            Obstacle::Unknown
        } else if self.trace.has_log && !self.traits.needs_majority {
            Obstacle::Undelivered(stuck)
        } else {
            Obstacle::FewNodes(reached)
        }
    }
}

/// Returns the reason in a rejection.
fn refusal<'a>(reply: &Message<'a>) -> Option<&'a str> {
    reply.summary.carries.iter().find_map(|(property, datum)| match (property, datum) {
        (Property::Own("reason"), Datum::Text(reason)) => Some(&**reason),
        _ => None,
    })
}
