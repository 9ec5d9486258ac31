//! Phrases for operations and their results: `A writes 10`, `C1 acquires the lock`.

use anachron_history::Record;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::{Phrases, list};
use crate::trace_index::MissingReason;

impl Phrases<'_> {
    /// Returns the label of a request message: `write 10`, `1→2?`.
    pub(crate) fn request_label(&self, record: &Record) -> String {
        match &record.operation {
            Operation::Read if self.multiple_keys => format!("read {}", self.object(record.key, "register")),
            Operation::Write(value) => format!("write {}", self.keyed_value(record.key, value)),
            Operation::CompareAndSet { .. } => format!("{}?", self.log_label(&record.operation)),
            Operation::Acquire => "lock?".to_owned(),
            Operation::Release => "unlock".to_owned(),
            Operation::Transaction(_) => "commit".to_owned(),
            other => format!("{}{}", other.name(), other.format_arguments(|argument| self.value(argument))),
        }
    }

    /// Returns the label of an operation in a log: `10`, `1→2`, `+1`.
    pub(crate) fn log_label(&self, operation: &Operation) -> String {
        let arrow = self.style.glyphs().arrow;
        match operation {
            Operation::Write(value)
            | Operation::Append(value)
            | Operation::Enqueue(value)
            | Operation::Claim(value) => self.value(value),
            Operation::CompareAndSet { expected, new } => {
                format!("{}{arrow}{}", self.value(expected), self.value(new))
            }
            Operation::Increment(amount) => format!("{amount:+}"),
            Operation::Add(value) => format!("+{}", self.value(value)),
            Operation::Remove(value) => format!("−{}", self.value(value)),
            Operation::Acquire => "lock".to_owned(),
            Operation::Release => "unlock".to_owned(),
            Operation::Dequeue => "dequeue".to_owned(),
            Operation::Transaction(steps) => {
                let writes = steps.iter().filter_map(|step| {
                    Some(format!("{}={}", self.shorten(step.register()), self.value(step.value()?)))
                });
                writes.collect::<Vec<_>>().join(", ")
            }
            other => other.name().to_owned(),
        }
    }

    /// Returns the phrase that follows "A asks n1": `to write 10`, `for the lock`. The infinitive is not used
    /// where it would suggest that the node, not the client, acquires something.
    pub(crate) fn request(&self, record: &Record) -> String {
        let object = |kind| self.object(record.key, kind);
        match &record.operation {
            Operation::Acquire => format!("for {}", object("lock")),
            Operation::Release | Operation::ReleaseToken(_) => format!("to release {}", object("lock")),
            Operation::Dequeue => format!("for the next element of {}", object("queue")),
            Operation::Claim(_) => format!("for leadership of {}", object("database")),
            Operation::Resign(_) => format!("to revoke leadership of {}", object("database")),
            _ => format!("to {}", self.infinitive(record)),
        }
    }

    /// Returns an operation's infinitive, without `to`: `write 10`, `acquire the lock`.
    pub(crate) fn infinitive(&self, record: &Record) -> String {
        let object = |kind| self.object(record.key, kind);
        match &record.operation {
            Operation::Read => format!("read {}", object("register")),
            Operation::Write(value) => format!("write {}", self.keyed_value(record.key, value)),
            Operation::CompareAndSet { expected, new } => {
                format!("change {} from {} to {}", object("register"), self.value(expected), self.value(new))
            }
            Operation::Append(value) => format!("append {}", self.value(value)),
            Operation::Acquire => format!("acquire {}", object("lock")),
            Operation::Release | Operation::ReleaseToken(_) => format!("release {}", object("lock")),
            Operation::Enqueue(value) => format!("add {} to {}", self.value(value), object("queue")),
            Operation::Dequeue => format!("dequeue from {}", object("queue")),
            Operation::Add(value) => format!("add {} to {}", self.value(value), object("set")),
            Operation::Remove(value) => format!("remove {} from {}", self.value(value), object("set")),
            Operation::Contains(value) => format!("look for {} in {}", self.value(value), object("set")),
            Operation::Increment(amount) => format!("add {amount} to {}", object("counter")),
            Operation::Delete => format!("delete {}", object("register")),
            Operation::Claim(value) if object("database") == "leader" => {
                format!("make {} the leader", self.value(value))
            }
            Operation::Claim(_) => format!("claim leadership of {}", object("database")),
            Operation::Resign(_) => format!("give up leadership of {}", object("database")),
            Operation::Transaction(_) => "commit a transaction".to_owned(),
            other => format!("call {}", other.name().replace('-', " ")),
        }
    }

    /// Describes an operation and its result: `A writes 10`, `C2 dequeues 1 from the queue`. `from` is empty
    /// or names the source of a read, as in ` from n2`.
    pub(crate) fn operation(&self, id: OperationId, from: &str) -> String {
        let record = self.history.record(id);
        format!("{} {}", self.client(record.client), self.predicate(record, from))
    }

    /// Describes an operation and its result without the client: `writes 10`.
    pub(crate) fn predicate(&self, record: &Record, from: &str) -> String {
        let object = |kind| self.object(record.key, kind);
        let (result, succeeded) = match &record.outcome {
            Outcome::Ok(Reply::Value(value)) => (Some(value), true),
            Outcome::Ok(Reply::Answer(flag)) => (None, *flag),
            _ => (None, true),
        };
        match (&record.operation, result) {
            (Operation::Read, Some(Value::Null)) if object("register") == "leader" => {
                format!("finds no leader{}", from.replacen(" from ", " at ", 1))
            }
            (Operation::Read, Some(Value::Null)) => {
                format!("finds {} empty{}", object("register"), from.replacen(" from ", " at ", 1))
            }
            (Operation::Read, Some(value)) => format!("reads {}{from}", self.keyed_value(record.key, value)),
            (Operation::CompareAndSet { expected, .. }, _) if !succeeded => {
                format!("finds that {} is not {}", object("register"), self.value(expected))
            }
            (Operation::Acquire, _) => format!("acquires {}", object("lock")),
            (Operation::Dequeue, Some(Value::Null)) => format!("finds {} empty", object("queue")),
            (Operation::Dequeue, Some(value)) => {
                format!("dequeues {} from {}", self.value(value), object("queue"))
            }
            (Operation::Add(value), _) if !succeeded => {
                format!("finds that {} is already in {}", self.value(value), object("set"))
            }
            (Operation::Remove(value), _) if !succeeded => {
                format!("finds no {} to remove from {}", self.value(value), object("set"))
            }
            (Operation::Contains(value), _) => {
                let not = if succeeded { "" } else { "not " };
                format!("learns{from} that {} is {not}in {}", self.value(value), object("set"))
            }
            (Operation::Increment(amount), Some(sum)) => {
                format!("adds {amount} to {} and gets {}", object("counter"), self.value(sum))
            }
            (Operation::Claim(value), _)
                if *value == Value::from(self.history.client_name(record.client)) =>
            {
                format!(
                    "{} {}",
                    if succeeded { "becomes leader of" } else { "fails to become leader of" },
                    object("database")
                )
            }
            (Operation::Claim(value), _) if !succeeded => {
                format!("fails to make {} leader", self.value(value))
            }
            (Operation::Resign(value), _) if !succeeded => {
                let is_self = *value == Value::from(self.history.client_name(record.client));
                let subject = if is_self { "it".to_owned() } else { self.value(value) };
                format!("learns that {subject} is not the leader of {}", object("database"))
            }
            (Operation::Transaction(steps), result) => self.transaction(steps, result) + from,
            (_, Some(value)) if record.operation.is_read() => format!("reads {}{from}", self.value(value)),
            _ if !succeeded => format!("fails to {}", self.infinitive(record)),
            _ => third_person(&self.infinitive(record)),
        }
    }

    /// Describes the result of a write without implying when it took effect: `1 is written`,
    /// `x changed from 0 to 1`.
    pub(crate) fn write_result(&self, record: &Record) -> Option<String> {
        let object = self.object(record.key, "register");
        Some(match (&record.operation, &record.outcome) {
            (Operation::Write(value), Outcome::Ok(_)) => {
                format!("{} is written", self.keyed_value(record.key, value))
            }
            (Operation::CompareAndSet { expected, new }, Outcome::Ok(Reply::Answer(true))) => {
                format!("{object} changed from {} to {}", self.value(expected), self.value(new))
            }
            (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) => {
                format!("{object} is not {}", self.value(expected))
            }
            (Operation::Increment(_), Outcome::Ok(Reply::Value(sum))) => {
                format!("{} is {}", self.object(record.key, "counter"), self.value(sum))
            }
            _ => return None,
        })
    }

    /// Describes a transaction: `reads bob=on and writes alice=off`.
    fn transaction(&self, steps: &[Step], result: Option<&Value>) -> String {
        let results = if let Some(Value::List(results)) = result { &**results } else { &[] };
        let assignment =
            |step: &Step, value: &Value| format!("{}={}", self.shorten(step.register()), self.value(value));
        let reads: Vec<String> = steps
            .iter()
            .zip(results)
            .filter(|(step, _)| matches!(step, Step::Read(_)))
            .map(|(step, value)| assignment(step, value))
            .collect();
        let written: Vec<String> =
            steps.iter().filter_map(|step| Some(assignment(step, step.value()?))).collect();
        match (reads.is_empty(), written.is_empty()) {
            (true, _) => format!("writes {}", list(&written)),
            (false, true) => format!("reads {}", list(&reads)),
            (false, false) => format!("reads {} and writes {}", list(&reads), list(&written)),
        }
    }

    /// Describes a write that a node is missing, in the present tense: `has not yet received 10`,
    /// `does not know that C1 holds the lock`.
    pub(crate) fn missing_write_present_tense(&self, id: OperationId, reason: MissingReason) -> String {
        self.missing_phrase(
            id,
            reason.present_tense(),
            ["does not know that", "holds", "is the leader"],
            "the lock",
        )
    }

    /// Describes a write that a node was missing, in the past tense and for a sentence that has already named
    /// the lock: `had not yet received 10`, `did not know that C1 held it`.
    pub(crate) fn missing_write_past_tense(&self, id: OperationId, reason: MissingReason) -> String {
        self.missing_phrase(id, reason.past_tense(), ["did not know that", "held", "was the leader"], "it")
    }

    fn missing_phrase(
        &self,
        id: OperationId,
        verb: &str,
        [unaware, holds, leads]: [&str; 3],
        lock: &str,
    ) -> String {
        let record = self.history.record(id);
        let client = self.client(record.client);
        match &record.operation {
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => {
                format!("{verb} {}", self.keyed_value(record.key, value))
            }
            Operation::Append(value) | Operation::Enqueue(value) | Operation::Add(value) => {
                format!("{verb} {}", self.value(value))
            }
            Operation::Acquire => format!("{unaware} {client} {holds} {lock}"),
            Operation::Release => format!("{unaware} {client} released {lock}"),
            Operation::Dequeue => match &record.outcome {
                Outcome::Ok(Reply::Value(value)) if *value != Value::Null => {
                    format!("{unaware} {client} dequeued {}", self.value(value))
                }
                _ => format!("{verb} {client}'s update"),
            },
            Operation::Remove(value) => format!("{unaware} {} was removed", self.value(value)),
            Operation::Claim(value) => format!("{unaware} {} {leads}", self.value(value)),
            _ => format!("{verb} {client}'s update"),
        }
    }
}

/// Conjugates the leading verb: `write 10` becomes `writes 10`.
fn third_person(phrase: &str) -> String {
    let (verb, rest) = phrase.split_once(' ').unwrap_or((phrase, ""));
    let ending = if verb.ends_with(['h', 's', 'o']) { "es" } else { "s" };
    format!("{verb}{ending} {rest}").trim_end().to_owned()
}
