//! Says why one transaction comes before another, in terms of what they wrote and saw.
//!
//! ```text
//! ② read x → [], without ①'s 1: ② comes before ①.
//! ```
//!
//! A [`Dependency`] is a claim about the history alone. [`Dependency::holds`] checks it there, without the graph that it was
//! found in.

use anachron_history::{History, Record};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::index::session_key;

/// What shows that one transaction comes before another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Shown {
    /// The later one read this value, which the earlier one wrote.
    Read {
        /// The register.
        register: String,
        /// The value.
        value: Value,
    },
    /// The earlier one read the register before the later one wrote this value.
    Missed {
        /// The register.
        register: String,
        /// What the later one wrote.
        value: Value,
    },
    /// A third one read a list in which the earlier one's value stands before the later one's, or without the later one's.
    Appended {
        /// The list.
        register: String,
        /// What the earlier one appended.
        first: Value,
        /// What the later one appended.
        second: Value,
        /// The transaction that read the list.
        reader: OperationId,
    },
    /// The later one's value was read by a transaction that comes after the earlier one, which wrote the register as well.
    WasReplaced {
        /// The register.
        register: String,
        /// What was read.
        value: Value,
        /// The transaction that read it.
        reader: OperationId,
    },
    /// The earlier one read a value, and the later one wrote the register after whoever wrote that value.
    WasThere {
        /// The register.
        register: String,
        /// What was read.
        value: Value,
        /// The transaction that wrote it.
        writer: OperationId,
    },
    /// The same client had ended the earlier one before it began the later one.
    Session,
    /// The earlier one had returned before the later one was called.
    Time,
}

/// One transaction comes before another in every order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dependency {
    /// The one that comes first.
    pub earlier: OperationId,
    /// The one that comes later.
    pub later: OperationId,
    /// What shows it.
    pub shown: Shown,
}

/// The steps of a transaction, with what each was answered if that is known.
pub(crate) fn steps(record: &Record) -> impl Iterator<Item = (&Step, Option<&Value>)> {
    let steps = if let Operation::Transaction(steps) = &record.operation { &**steps } else { &[] };
    let answers = match &record.outcome {
        Outcome::Ok(Reply::Value(Value::List(answers))) => &**answers,
        _ => &[],
    };
    steps.iter().enumerate().map(|(place, step)| (step, answers.get(place)))
}

/// What a transaction read from a register, step by step.
pub(crate) fn answered<'h>(record: &'h Record, register: &'h str) -> impl Iterator<Item = &'h Value> {
    let is_read = move |step: &Step| matches!(step, Step::Read(name) if **name == *register);
    steps(record).filter(move |(step, _)| is_read(step)).filter_map(|(_, answer)| answer)
}

/// What a transaction wrote or appended to a register, step by step.
pub(crate) fn writes<'h>(record: &'h Record, register: &'h str) -> impl Iterator<Item = &'h Value> {
    steps(record).filter(move |(step, _)| **step.register() == *register).filter_map(|(step, _)| step.value())
}

/// The values that stand in a register: the elements of a list, or one, or none.
pub(crate) fn shown(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::List(elements) => elements,
        other => std::slice::from_ref(other),
    }
}

/// True if the transaction saw a list with the first element, and not with the second one before that.
fn saw_in_order(record: &Record, register: &str, one: &Value, other: &Value) -> bool {
    answered(record, register).any(|read| {
        let place = |value: &Value| shown(read).iter().position(|element| element == value);
        place(one).is_some_and(|one| place(other).is_none_or(|other| one < other))
    })
}

/// True if the transaction wrote or appended this value, and did not fail.
fn wrote(record: &Record, register: &str, value: &Value) -> bool {
    record.outcome != Outcome::Failed && writes(record, register).any(|written| written == value)
}

impl Dependency {
    /// Checks the claim. `earlier` are dependencies that were checked before.
    pub fn holds(&self, history: &History, earlier: &[Self]) -> bool {
        let (first, second) = (history.record(self.earlier), history.record(self.later));
        let comes_before = |one: OperationId, other: OperationId| is_before(earlier, one, other);
        match &self.shown {
            Shown::Read { register, value } => {
                wrote(first, register, value)
                    && answered(second, register).any(|read| shown(read).contains(value))
            }
            Shown::Missed { register, value } => {
                wrote(second, register, value)
                    && answered(first, register).any(|read| !shown(read).contains(value))
            }
            Shown::Appended { register, first: one, second: other, reader } => {
                wrote(first, register, one)
                    && wrote(second, register, other)
                    && saw_in_order(history.record(*reader), register, one, other)
            }
            Shown::WasReplaced { register, value, reader } => {
                wrote(second, register, value)
                    && writes(first, register).next().is_some()
                    && answered(history.record(*reader), register).next() == Some(value)
                    && comes_before(self.earlier, *reader)
            }
            Shown::WasThere { register, value, writer } => {
                wrote(history.record(*writer), register, value)
                    && writes(second, register).next().is_some()
                    && answered(first, register).next() == Some(value)
                    && comes_before(*writer, self.later)
            }
            Shown::Session => {
                first.client == second.client
                    && first.returned().is_some_and(|returned| returned <= second.call)
                    && session_key(history, self.earlier) < session_key(history, self.later)
            }
            Shown::Time => first.precedes(second),
        }
    }

    /// The transactions that the claim speaks of.
    pub fn operations(&self) -> Vec<OperationId> {
        let mut named = vec![self.earlier, self.later];
        match self.shown {
            Shown::Appended { reader: third, .. }
            | Shown::WasReplaced { reader: third, .. }
            | Shown::WasThere { writer: third, .. } => named.push(third),
            Shown::Read { .. } | Shown::Missed { .. } | Shown::Session | Shown::Time => {}
        }
        named
    }
}

/// True if these dependencies lead from one transaction to the other.
fn is_before(known: &[Dependency], one: OperationId, other: OperationId) -> bool {
    let mut reached = vec![one];
    let mut next = 0;
    while let Some(&at) = reached.get(next) {
        next += 1;
        for dependency in known.iter().filter(|dependency| dependency.earlier == at) {
            if dependency.later == other {
                return true;
            }
            if !reached.contains(&dependency.later) {
                reached.push(dependency.later);
            }
        }
    }
    false
}
