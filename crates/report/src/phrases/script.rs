//! Gives values and clients the names that a script uses, before a sentence is built from them.
//!
//! A history calls a missing value `null`, and prefixes a client that has the name of a node. A script says `nothing` and `Eve`.

use std::borrow::Cow;

use anachron_history::Record;
use anachron_vocabulary::{ClientId, Operation, OperationId, Outcome, Reply, Step, Value};

use super::Phrases;

/// A script's word for a missing value.
const NOTHING: &str = "nothing";

/// Returns a value that prints as a script writes it. Different values stay different.
pub(crate) fn script_value(value: &Value) -> Value {
    match value {
        Value::Null => Value::Literal(NOTHING.into()),
        Value::Text(text) if **text == *NOTHING => Value::Literal(format!("\"{NOTHING}\"").into()),
        Value::List(elements) => elements.iter().map(script_value).collect(),
        other => other.clone(),
    }
}

/// Returns a record whose values print as a script writes them.
pub(crate) fn script_record(record: &Record) -> Record {
    let operation = match &record.operation {
        Operation::Write(value) => Operation::Write(script_value(value)),
        Operation::CompareAndSet { expected, new } => {
            Operation::CompareAndSet { expected: script_value(expected), new: script_value(new) }
        }
        Operation::Transaction(steps) => Operation::Transaction(steps.iter().map(script_step).collect()),
        other => other.clone(),
    };
    let outcome = match &record.outcome {
        Outcome::Ok(Reply::Value(value)) => Outcome::Ok(Reply::Value(script_value(value))),
        other => other.clone(),
    };
    Record { operation, outcome, ..record.clone() }
}

fn script_step(step: &Step) -> Step {
    match step {
        Step::Write(register, value) => Step::Write(register.clone(), script_value(value)),
        other => other.clone(),
    }
}

impl<'a> Phrases<'a> {
    fn has_script(&self) -> bool {
        !self.trace.script_steps.is_empty()
    }

    /// Returns a value as the run's script writes it, if the run has one.
    pub(crate) fn worded<'v>(&self, value: &'v Value) -> Cow<'v, Value> {
        if self.has_script() { Cow::Owned(script_value(value)) } else { Cow::Borrowed(value) }
    }

    /// Like [`Self::worded`], for the values of a record.
    pub(crate) fn worded_record<'r>(&self, record: &'r Record) -> Cow<'r, Record> {
        if self.has_script() { Cow::Owned(script_record(record)) } else { Cow::Borrowed(record) }
    }

    /// Returns the worded record of an operation.
    pub(crate) fn record(&self, id: OperationId) -> Cow<'a, Record> {
        self.worded_record(self.history.record(id))
    }

    /// Returns `client Eve` for a script's client that has the name of a node.
    pub(crate) fn namesake(&self, client: ClientId) -> Option<String> {
        let name = self.trace.script_clients.get(client.index())?;
        (name != self.history.client_name(client)).then(|| format!("client {}", self.shorten(name)))
    }
}
