//! Phrases for operations and their results: `A writes 10`, `C1 acquires the lock`.

use anachron_history::Record;
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Step, Value};

use super::{Phrases, list};
use crate::trace_index::MissingReason;

/// Where the result of a read came from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReadSource {
    pub(crate) node: NodeId,
    /// The node that only passed the result on, if one did.
    pub(crate) forwarder: Option<NodeId>,
}

impl Phrases<'_> {
    /// Returns ` from n2` or ` through n1 from n2`, or an empty string if the source is unknown.
    pub(crate) fn source(&self, source: Option<ReadSource>, preposition: &str) -> String {
        let Some(ReadSource { node, forwarder }) = source else { return String::new() };
        let through = forwarder.map(|forwarder| format!(" through {}", self.node(forwarder)));
        format!("{} {preposition} {}", through.unwrap_or_default(), self.node(node))
    }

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
        let (verb, complement) = self.verb_and_complement(record);
        format!("{verb} {complement}")
    }

    /// Returns the two parts of an operation's infinitive. The third person of each verb ends in a plain `s`.
    fn verb_and_complement(&self, record: &Record) -> (&'static str, String) {
        let object = |kind| self.object(record.key, kind);
        match &record.operation {
            Operation::Read => ("read", object("register")),
            Operation::Write(value) => ("write", self.keyed_value(record.key, value)),
            Operation::CompareAndSet { expected, new } => (
                "change",
                format!("{} from {} to {}", object("register"), self.value(expected), self.value(new)),
            ),
            Operation::Append(value) => ("append", self.value(value)),
            Operation::Acquire => ("acquire", object("lock")),
            Operation::Release | Operation::ReleaseToken(_) => ("release", object("lock")),
            Operation::Enqueue(value) => ("add", format!("{} to {}", self.value(value), object("queue"))),
            Operation::Dequeue => ("dequeue", format!("from {}", object("queue"))),
            Operation::Add(value) => ("add", format!("{} to {}", self.value(value), object("set"))),
            Operation::Remove(value) => ("remove", format!("{} from {}", self.value(value), object("set"))),
            Operation::Contains(value) => ("look", format!("for {} in {}", self.value(value), object("set"))),
            Operation::Increment(amount) => ("add", format!("{amount} to {}", object("counter"))),
            Operation::Delete => ("delete", object("register")),
            Operation::Claim(value) if object("database") == "leader" => {
                ("make", format!("{} the leader", self.value(value)))
            }
            Operation::Claim(_) => ("claim", format!("leadership of {}", object("database"))),
            Operation::Resign(_) => ("give", format!("up leadership of {}", object("database"))),
            Operation::Transaction(_) => ("commit", "a transaction".to_owned()),
            other => ("call", other.name().replace('-', " ")),
        }
    }

    /// Describes an operation and its result: `A writes 10`, `C2 dequeues 1 from the queue`.
    pub(crate) fn operation(&self, id: OperationId, source: Option<ReadSource>) -> String {
        let record = self.history.record(id);
        format!("{} {}", self.client(record.client), self.predicate(record, source))
    }

    /// Describes an operation and its result without the client: `writes 10`.
    pub(crate) fn predicate(&self, record: &Record, source: Option<ReadSource>) -> String {
        let object = |kind| self.object(record.key, kind);
        let [from, at] = ["from", "at"].map(|preposition| self.source(source, preposition));
        let (result, succeeded) = match &record.outcome {
            Outcome::Ok(Reply::Value(value)) => (Some(value), true),
            Outcome::Ok(Reply::Answer(flag)) => (None, *flag),
            _ => (None, true),
        };
        match (&record.operation, result) {
            (Operation::Read, Some(Value::Null)) if object("register") == "leader" => {
                format!("finds no leader{at}")
            }
            (Operation::Read, Some(Value::Null)) => {
                format!("finds {} empty{at}", object("register"))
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
            (Operation::Transaction(steps), result) => self.transaction(steps, result) + &from,
            (_, Some(value)) if record.operation.is_read() => format!("reads {}{from}", self.value(value)),
            _ if !succeeded => format!("fails to {}", self.infinitive(record)),
            _ => {
                let (verb, complement) = self.verb_and_complement(record);
                format!("{verb}s {complement}")
            }
        }
    }

    /// Returns what follows `reads` in the description of an operation that only reads: `10`, `x=1 and y=2`.
    pub(crate) fn value_read(&self, record: &Record) -> Option<String> {
        let Outcome::Ok(Reply::Value(value)) = &record.outcome else { return None };
        match &record.operation {
            operation if !operation.is_read() => None,
            Operation::Read => (*value != Value::Null).then(|| self.keyed_value(record.key, value)),
            Operation::Transaction(steps) => Some(list(&self.transaction_reads(steps, Some(value)))),
            _ => Some(self.value(value)),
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

    fn assignment(&self, step: &Step, value: &Value) -> String {
        format!("{}={}", self.shorten(step.register()), self.value(value))
    }

    fn transaction_reads(&self, steps: &[Step], result: Option<&Value>) -> Vec<String> {
        let results = if let Some(Value::List(results)) = result { &**results } else { &[] };
        let reads = steps.iter().zip(results).filter(|(step, _)| matches!(step, Step::Read(_)));
        reads.map(|(step, value)| self.assignment(step, value)).collect()
    }

    /// Describes a transaction: `reads bob=on and writes alice=off`.
    fn transaction(&self, steps: &[Step], result: Option<&Value>) -> String {
        let reads = self.transaction_reads(steps, result);
        let written: Vec<String> =
            steps.iter().filter_map(|step| Some(self.assignment(step, step.value()?))).collect();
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
