//! Dependencies between transactions, each justified by what the transactions read and wrote.
//!
//! ```text
//! op2 → op1 (rw): op2 read x=null, without op1's append of 1 to x.
//! ```
//!
//! A [`Dependency`] is a claim about the history alone. [`Dependency::holds`] checks it against the history,
//! independently of the dependency graph.

use anachron_history::{History, Record};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::index::session_key;

/// The reason that one transaction precedes another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DependencyKind {
    /// Write-read dependency: the later transaction read a value that the earlier one wrote.
    Read {
        /// The key.
        register: String,
        /// The value that was written and read.
        value: Value,
    },
    /// Anti-dependency: the earlier transaction read the key without observing the later one's write.
    Missed {
        /// The key.
        register: String,
        /// The value that the later transaction wrote.
        value: Value,
    },
    /// Write-write dependency: a read of a list contains the earlier transaction's element, and the later
    /// one's element follows it or is absent.
    Appended {
        /// The key of the list.
        register: String,
        /// The element that the earlier transaction appended.
        first: Value,
        /// The element that the later transaction appended.
        second: Value,
        /// The transaction that read the list.
        reader: OperationId,
    },
    /// Inferred write-write dependency: both transactions wrote the key, and a transaction that follows the
    /// earlier one read the later one's value.
    WasReplaced {
        /// The key.
        register: String,
        /// The value that the later transaction wrote.
        value: Value,
        /// The transaction that read the value.
        reader: OperationId,
    },
    /// Inferred anti-dependency: the earlier transaction read a value, and the later one wrote the key after
    /// that value's writer did.
    WasThere {
        /// The key.
        register: String,
        /// The value that the earlier transaction read.
        value: Value,
        /// The transaction that wrote the value.
        writer: OperationId,
    },
    /// Session order: the same client completed the earlier transaction before it called the later one.
    Session,
    /// Real-time order: the earlier transaction returned before the later one was called.
    Time,
}

/// A claim that one transaction precedes another in every valid order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dependency {
    /// The transaction that comes first.
    pub earlier: OperationId,
    /// The transaction that comes second.
    pub later: OperationId,
    /// The reason for the dependency.
    pub shown: DependencyKind,
}

/// Returns the steps of a transaction, each with its result if known.
pub(crate) fn steps(record: &Record) -> impl Iterator<Item = (&Step, Option<&Value>)> {
    let steps = if let Operation::Transaction(steps) = &record.operation { &**steps } else { &[] };
    let results = match &record.outcome {
        Outcome::Ok(Reply::Value(Value::List(results))) => &**results,
        _ => &[],
    };
    steps.iter().enumerate().map(|(index, step)| (step, results.get(index)))
}

/// Returns the values that a transaction read from `register`, in program order.
pub(crate) fn read_values<'h>(record: &'h Record, register: &'h str) -> impl Iterator<Item = &'h Value> {
    let is_read = move |step: &Step| matches!(step, Step::Read(name) if **name == *register);
    steps(record).filter(move |(step, _)| is_read(step)).filter_map(|(_, result)| result)
}

/// Returns the values that a transaction wrote or appended to `register`, in program order.
pub(crate) fn writes<'h>(record: &'h Record, register: &'h str) -> impl Iterator<Item = &'h Value> {
    steps(record).filter(move |(step, _)| **step.register() == *register).filter_map(|(step, _)| step.value())
}

/// Views a value as a slice: the elements of a list, a single scalar, or nothing for null.
pub(crate) fn as_elements(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::List(elements) => elements,
        other => std::slice::from_ref(other),
    }
}

/// Returns whether the transaction read a list that contains `first`, with no `second` before it.
fn read_in_order(record: &Record, register: &str, first: &Value, second: &Value) -> bool {
    read_values(record, register).any(|read| {
        let position = |value: &Value| as_elements(read).iter().position(|element| element == value);
        position(first)
            .is_some_and(|first_index| position(second).is_none_or(|second_index| first_index < second_index))
    })
}

/// Returns whether the transaction wrote or appended `value` and did not fail.
fn wrote(record: &Record, register: &str, value: &Value) -> bool {
    record.outcome != Outcome::Failed && writes(record, register).any(|written| written == value)
}

impl Dependency {
    /// Checks the claim against `history`, assuming the dependencies in `established`.
    pub fn holds(&self, history: &History, established: &[Self]) -> bool {
        self.holds_given_write_order(history, established)
            && match &self.shown {
                DependencyKind::Missed { register, value } => {
                    self.read_older_version(history, established, register, value)
                }
                _ => true,
            }
    }

    /// Returns whether the earlier transaction read a version of `register` that precedes the later one's write
    /// of `value`. A list without `value` always does, but a register may hold a newer value instead.
    fn read_older_version(
        &self,
        history: &History,
        established: &[Self],
        register: &str,
        value: &Value,
    ) -> bool {
        let later = history.record(self.later);
        let is_list =
            steps(later).any(|(step, _)| matches!(step, Step::Append(name, _) if **name == *register));
        let is_older = |read: &Value| {
            // The initial value has no writer.
            history.iter().filter(|(_, writer)| wrote(writer, register, read)).all(|(id, writer)| {
                id != self.later
                    && (writer.precedes(later)
                        || read_values(later, register).any(|seen| seen == read)
                        || has_path(established, id, self.later))
            })
        };
        is_list
            || read_values(history.record(self.earlier), register).any(|read| read != value && is_older(read))
    }

    /// Like [`holds`](Self::holds), but assumes that a missed write to a register follows the write that was
    /// read. An explanation may derive that order from a lemma, which a [`Dependency`] cannot express.
    pub(crate) fn holds_given_write_order(&self, history: &History, established: &[Self]) -> bool {
        let (first, second) = (history.record(self.earlier), history.record(self.later));
        let comes_before = |from: OperationId, to: OperationId| has_path(established, from, to);
        match &self.shown {
            DependencyKind::Read { register, value } => {
                wrote(first, register, value)
                    && read_values(second, register).any(|read| as_elements(read).contains(value))
            }
            DependencyKind::Missed { register, value } => {
                wrote(second, register, value)
                    && read_values(first, register).any(|read| !as_elements(read).contains(value))
            }
            DependencyKind::Appended { register, first: first_value, second: second_value, reader } => {
                wrote(first, register, first_value)
                    && wrote(second, register, second_value)
                    && read_in_order(history.record(*reader), register, first_value, second_value)
            }
            DependencyKind::WasReplaced { register, value, reader } => {
                wrote(second, register, value)
                    && writes(first, register).next().is_some()
                    && read_values(history.record(*reader), register).next() == Some(value)
                    && comes_before(self.earlier, *reader)
            }
            DependencyKind::WasThere { register, value, writer } => {
                wrote(history.record(*writer), register, value)
                    && writes(second, register).next().is_some()
                    && read_values(first, register).next() == Some(value)
                    && comes_before(*writer, self.later)
            }
            DependencyKind::Session => {
                first.client == second.client
                    && first.returned().is_some_and(|returned| returned <= second.call)
                    && session_key(history, self.earlier) < session_key(history, self.later)
            }
            DependencyKind::Time => first.precedes(second),
        }
    }

    /// Returns the transactions that the claim mentions.
    pub fn operations(&self) -> Vec<OperationId> {
        let mut ids = vec![self.earlier, self.later];
        match self.shown {
            DependencyKind::Appended { reader: third, .. }
            | DependencyKind::WasReplaced { reader: third, .. }
            | DependencyKind::WasThere { writer: third, .. } => ids.push(third),
            DependencyKind::Read { .. }
            | DependencyKind::Missed { .. }
            | DependencyKind::Session
            | DependencyKind::Time => {}
        }
        ids
    }
}

/// Returns whether `dependencies` contain a path from `from` to `to`.
fn has_path(dependencies: &[Dependency], from: OperationId, to: OperationId) -> bool {
    let mut reached = vec![from];
    let mut next = 0;
    while let Some(&current) = reached.get(next) {
        next += 1;
        for dependency in dependencies.iter().filter(|dependency| dependency.earlier == current) {
            if dependency.later == to {
                return true;
            }
            if !reached.contains(&dependency.later) {
                reached.push(dependency.later);
            }
        }
    }
    false
}
