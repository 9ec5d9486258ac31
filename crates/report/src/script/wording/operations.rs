//! Puts the statements about the clients' operations into words.

use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply};

use crate::phrases::list;
use crate::script::operations::refusal;
use crate::script::statement::{Attempt, Holders, Obstacle, Spread, Stage, Wait};
use crate::script::{Interval, StepAccount, states};
use crate::text::sanitize;
use crate::trace_index::{Message, virtual_time};

impl Interval<'_> {
    /// Sets the result and the obstacle of an account, and returns the clause that states them.
    pub(in crate::script) fn say_attempt(
        &self,
        record: &Record,
        attempt: &Attempt<'_>,
        account: &mut StepAccount,
    ) -> String {
        match attempt {
            Attempt::NothingToRetry => {
                "has nothing to retry".clone_into(&mut account.result);
                format!("{} has no open request", self.phrases.client(record.client))
            }
            Attempt::Succeeded { server, reply } => {
                let server = self.phrases.node(*server);
                account.result = self.result(record, reply);
                match participle(record, reply) {
                    Some(participle) => format!("{participle} by {server}"),
                    None => format!("{server} {}", account.result),
                }
            }
            Attempt::Refused { response, reason } => {
                let server = self.phrases.endpoint(response.from);
                "is refused".clone_into(&mut account.result);
                account.obstacle = Some(format!("{server} answers \"{reason}\""));
                format!("{server} refuses: {reason}")
            }
            Attempt::Open { request, obstacle } => {
                account.result = self.later_result(record).unwrap_or_else(|| "stays open".to_owned());
                account.obstacle = self.say_obstacle(request, obstacle);
                match &account.obstacle {
                    Some(obstacle) => format!("stays open: {obstacle}"),
                    None => format!("stays open: {} has not responded", self.phrases.endpoint(request.to)),
                }
            }
        }
    }

    fn say_obstacle(&self, request: &Message<'_>, obstacle: &Obstacle<'_>) -> Option<String> {
        Some(match obstacle {
            Obstacle::Outage(input) => self.say_outage(input),
            Obstacle::Partition => {
                format!("the partition separates the client from {}", self.phrases.endpoint(request.to))
            }
            Obstacle::Response(response) => {
                let is_in_flight = !self.contains(response.ended());
                let predicate = if is_in_flight && refusal(response).is_some() {
                    "has replied with a refusal"
                } else if is_in_flight {
                    "has replied"
                } else if response.arrived().is_some() {
                    "cannot tell the outcome"
                } else {
                    "has replied, but the reply is lost"
                };
                format!("{} {predicate}", self.phrases.endpoint(response.from))
            }
            Obstacle::Stated(wait) => self.say_wait(wait),
            Obstacle::Unknown => return None,
        })
    }

    /// Describes a wait, as `n1 waits for n2 or n3 (down), as a majority must log the operation first`.
    fn say_wait(&self, Wait { input, nodes, needed, reason }: &Wait<'_>) -> String {
        let mut names = Vec::new();
        for &node in nodes.iter().filter(|node| node.index() < self.trace.nodes().len()) {
            let outage =
                self.outage(node).map(|input| if input.after.down { " (down)" } else { " (paused)" });
            names.push(format!("{}{}", self.phrases.node(node), outage.unwrap_or_default()));
        }

        let awaited = match *needed {
            _ if names.is_empty() => String::new(),
            needed if needed >= names.len() => format!(" for {}", list(&names)),
            1 if names.len() == 2 => format!(" for {}", names.join(" or ")),
            needed => format!(" for {needed} of {}", list(&names)),
        };
        format!("{} waits{awaited}, as {}", self.phrases.actor(input), sanitize(reason, self.phrases.style))
    }

    /// Returns a clause for each stage at which some node has an update. The first also has the update's version.
    pub(in crate::script) fn say_spread(&self, spread: &Spread<'_>) -> Vec<String> {
        let mut version = spread.version.map(|clock| states::version(&self.phrases, clock));
        let Some(holders) = &spread.holders else { return Vec::from_iter(version) };

        let mut clauses = Vec::new();
        for Holders { stage, inputs } in holders {
            let words = match stage {
                Stage::Accepted => "accepted by",
                Stage::Logged => "logged on",
                Stage::Stored => "stored on",
                Stage::Sibling => "a sibling on",
            };
            let nodes: Vec<_> = inputs.iter().filter_map(|input| input.node()).collect();
            let suffix = version.take().map(|version| format!(" with {version}")).unwrap_or_default();
            clauses.push(format!("{words} {}{suffix}", self.nodes(&nodes)));
        }
        clauses.extend(version.map(|version| format!("has {version}, and no node stores it")));
        clauses
    }

    pub(super) fn say_ended(&self, record: &Record) -> String {
        let result = match &record.outcome {
            Outcome::Ok(reply) => self.result(record, reply),
            Outcome::Failed => "is refused".to_owned(),
            Outcome::Unknown => "ends with an unknown outcome".to_owned(),
        };
        format!("step {} {result}", self.calling_step(record))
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
        let number = self.number_at(end);
        match &record.outcome {
            Outcome::Ok(reply) => Some(format!("{} only in step {number}", self.result(record, reply))),
            Outcome::Failed => Some(format!("is refused in step {number}")),
            Outcome::Unknown => None,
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
