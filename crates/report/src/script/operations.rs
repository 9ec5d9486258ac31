//! Says what became of the clients' operations in a step, and why one stays open.

use anachron_history::Record;
use anachron_node::{Datum, Property};
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply};
use anachron_world::script::StepAction;

use super::{Interval, StepAccount, states};
use crate::ReportInput;
use crate::trace_index::{Delivery, Message, virtual_time};

impl Interval<'_> {
    /// Returns the operation that the step calls or retries.
    pub(super) fn operation(&self) -> Option<(OperationId, &Record)> {
        let (StepAction::Call(attempt) | StepAction::Retry(attempt)) = self.step.action else { return None };
        let records = &self.trace.history.records;
        let called = records.partition_point(|record| virtual_time(record.call.0) < self.step.end);
        let index = records[..called].iter().rposition(|record| record.client == attempt.client)?;
        Some((OperationId::from_index(index), &records[index]))
    }

    fn has_ended_here(&self, record: &Record) -> bool {
        record.end.is_some_and(|end| self.contains(virtual_time(end.0)))
    }

    pub(super) fn describe_operations(&self, input: &ReportInput<'_>, account: &mut StepAccount) {
        let own = self.operation();
        if let Some((id, record)) = own {
            account.is_read = Some(record.operation.is_read());
            self.describe_own(id, record, account);

            // A counterexample and its cause refer to operations by their labels.
            let marks = input.marks();
            let position =
                marks.numbered.iter().position(|&other| other == id).filter(|_| marks.wrong.is_some());
            if let (Some(position), Some(clause)) = (position, account.clauses.first_mut()) {
                let style = self.phrases.style;
                let sign = if marks.wrong == Some(id) {
                    format!(" {}", style.verdict(false))
                } else {
                    String::new()
                };
                *clause = format!("{}{sign}: {clause}", style.mark(position + 1));
            }
        }

        for (id, record) in self.trace.history.iter() {
            if own.is_some_and(|(own, _)| own == id) || !self.has_ended_here(record) {
                continue;
            }
            let number = self.script.steps.partition_point(|step| step.at <= virtual_time(record.call.0));
            let action = self.script.steps[..number].last().map(|step| &step.action);
            if !matches!(action, Some(StepAction::Call(attempt)) if attempt.client == record.client) {
                // No step calls the release that stands for the expiry of a lease.
                continue;
            }
            let result = match &record.outcome {
                Outcome::Ok(reply) => self.result(record, reply),
                Outcome::Failed => "is refused".to_owned(),
                Outcome::Unknown => "ends with an unknown outcome".to_owned(),
            };
            account.clauses.push(format!("step {number} {result}"));
        }
    }

    /// Describes a success, as `returns 5` or `is acknowledged`.
    fn result(&self, record: &Record, reply: &Reply) -> String {
        match (participle(record, reply), reply) {
            (None, Reply::Value(value)) => format!("returns {}", states::whole_value(&self.phrases, value)),
            (None, Reply::Answer(answer)) => format!("returns {answer}"),
            (participle, _) => format!("is {}", participle.unwrap_or_default()),
        }
    }

    /// Describes the result that a later step gives to an open operation, if one does.
    fn later_result(&self, record: &Record) -> Option<String> {
        let end = virtual_time(record.end?.0);
        let number = self.script.steps.partition_point(|step| step.at <= end);
        match &record.outcome {
            Outcome::Ok(reply) => Some(format!("{} only in step {number}", self.result(record, reply))),
            Outcome::Failed => Some(format!("is refused in step {number}")),
            Outcome::Unknown => None,
        }
    }

    fn describe_own(&self, id: OperationId, record: &Record, account: &mut StepAccount) {
        let messages = || self.sent().iter().rev().filter(|message| message.operations.contains(&id));
        let request = messages().find(|message| matches!(message.from, Endpoint::Client(_)));
        let Some((request, Endpoint::Node(receiver))) = request.map(|request| (request, request.to)) else {
            "has nothing to retry".clone_into(&mut account.result);
            return account
                .clauses
                .push(format!("{} has no open request", self.phrases.client(record.client)));
        };
        let reply =
            messages().find(|message| matches!(message.to, Endpoint::Client(_)) && message.id > request.id);
        let server = self.phrases.node(reply.and_then(Message::sender).unwrap_or(receiver));

        let clause = if let (Outcome::Ok(reply), true) = (&record.outcome, self.has_ended_here(record)) {
            account.result = self.result(record, reply);
            match participle(record, reply) {
                Some(participle) => format!("{participle} by {server}"),
                None => format!("{server} {}", account.result),
            }
        } else if let Some(reason) = reply.filter(|reply| self.contains(reply.ended())).and_then(refusal) {
            "is refused".clone_into(&mut account.result);
            account.obstacle = Some(format!("{server} says that {reason}"));
            let is_optional = self.traits.can_read_anywhere && record.operation.is_read();
            format!(
                "{server} refuses: {reason}{}",
                if is_optional { " (see the option `reads=any`)" } else { "" }
            )
        } else {
            account.result = self.later_result(record).unwrap_or_else(|| "stays open".to_owned());
            let obstacle = self.obstacle(id, receiver, request, reply);
            format!("stays open: {}", account.obstacle.insert(obstacle))
        };

        let stamp = self.trace.stamps_of(id).rfind(|stamp| self.contains(self.trace.steps[stamp.step].at));
        let version = stamp.map(|stamp| states::version(&self.phrases, &stamp.version.clock));
        account.clauses.push(clause);

        let is_update = !record.operation.is_read()
            && !matches!(record.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false)));
        if !is_update {
            return account.clauses.extend(version);
        }

        let mut holders = self.holders(id, record);
        match (holders.first_mut(), version) {
            (Some(first), Some(version)) => *first = format!("{first} with {version}"),
            (None, Some(version)) => holders.push(format!("has {version}, and no node stores it")),
            (_, None) => {}
        }
        account.clauses.extend(holders);
    }

    /// Returns the number of the step whose open update a node must commit before the operation `id`.
    fn earlier_update(&self, node: NodeId, id: OperationId) -> Option<usize> {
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
        Some(self.script.steps.partition_point(|step| step.at <= virtual_time(record.call.0)))
    }

    /// Returns why a request has no result.
    fn obstacle(
        &self,
        id: OperationId,
        receiver: NodeId,
        request: &Message<'_>,
        reply: Option<&Message<'_>>,
    ) -> String {
        let name = self.phrases.node(receiver);
        if let Some(outage) = self.outage(receiver) {
            return outage;
        }
        if let Delivery::Lost { reason: Loss::Cut, .. } = request.delivery {
            return format!("the partition separates the client from {name}");
        }
        match reply {
            Some(reply) if !self.contains(reply.ended()) => return format!("{name} has replied"),
            Some(_) => return format!("{name} cannot tell the outcome"),
            None => {}
        }

        let has_input = |node| self.inputs().iter().any(|input| input.node() == Some(node));
        let reached = self.trace.nodes().filter(|&node| has_input(node)).count();
        let total = self.trace.nodes().len();
        let is_stuck = |message: &Message<'_>| !message.arrived().is_some_and(|at| self.contains(at));
        let stuck =
            self.sent().iter().filter(|message| is_stuck(message)).filter_map(Message::receiving_peer);
        let unreached: Vec<NodeId> =
            self.trace.nodes().filter(|&node| stuck.clone().any(|other| other == node)).collect();
        let has_majority = 2 * reached > total;
        if has_majority && let Some(number) = self.earlier_update(receiver, id) {
            format!("{name} has yet to commit the update of step {number}")
        } else if unreached.is_empty() || reached == total || self.traits.needs_majority && has_majority {
            format!("{name} needs an earlier message or a `wait`")
        } else if self.traits.needs_majority {
            format!("{name} lacks a majority ({reached} of {total} nodes)")
        } else if self.trace.has_log {
            format!("it has not reached {}", self.nodes(&unreached))
        } else {
            format!("{name} reaches only {reached} of {total} nodes")
        }
    }
}

/// Describes a success that returns nothing to the client but a grant or an acknowledgement.
fn participle(record: &Record, reply: &Reply) -> Option<String> {
    match (&record.operation, reply) {
        (Operation::Acquire, Reply::Value(token)) => Some(format!("granted with token {token}")),
        (Operation::Acquire, _) => Some("granted".to_owned()),
        (_, Reply::Done) => Some("acknowledged".to_owned()),
        _ => None,
    }
}

/// Returns the reason in a rejection.
fn refusal<'a>(reply: &Message<'a>) -> Option<&'a str> {
    reply.summary.carries.iter().find_map(|(property, datum)| match (property, datum) {
        (Property::Own("reason"), Datum::Text(reason)) => Some(&**reason),
        _ => None,
    })
}
