//! Verifies that some reads need more writes of a value than can have happened.
//!
//! ```text
//! w(1) ├──┤   r→3 ├──┤   r→1 ├──┤   r→3 ├──┤      not linearizable, if only one write of 3 overlaps the two pairs
//! ```
//!
//! A *condition* is the values that the counterexample's last operation observed in one or a few registers. A *reader* is an
//! unchanged operation of the counterexample that observed them all. Its *separator* is the last-called operation of the
//! counterexample that precedes it and after which one of the registers has another value. Its *window* lasts from the
//! separator's call, or else from the start of the history, to its own return. Writes are counted in the entire history,
//! and the initial state may have any value.
//!
//! # Proof
//!
//! Take a linearization. A reader's *source* is the last operation before it that made the condition true, or else the
//! initial state. Such an operation changes one of the registers to its value, and leaves no other value in any of them.
//! The source lies between the separator and the reader, so it overlaps the window. Two readers have different sources if
//! the condition is false somewhere between them. This is the case if:
//! - the first precedes the separator of the second;
//! - the first replaces a value and precedes the second; or
//! - both replace a value.
//!
//! Only readers of which each pair meets one of these requirements are counted. There must be as many possible sources.
//! An unsupported operation, such as an append, voids the proof if it overlaps a window. Elsewhere it cannot be a source.

use anachron_history::{Record, Timestamp};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, OperationForm};
use crate::{CheckOptions, Model};

static NULL: Value = Value::Null;

/// The most registers in a condition.
const MAX_CONDITION: usize = 3;
/// If the last operation observed more registers than this, only conditions on one register are tried.
pub(crate) const MAX_COMBINED: usize = 8;

/// A register's name, which is empty if the object is a single register, and its value.
type Assignment<'h> = (&'h str, &'h Value);

/// Readers that outnumber their possible sources.
pub(crate) struct Shortage<'h> {
    pub(crate) condition: Vec<Assignment<'h>>,
    /// Each reader with its separator, in return order.
    pub(crate) readers: Vec<(OperationId, Option<OperationId>)>,
    /// The readers after which the condition is false.
    pub(crate) replacing: Vec<OperationId>,
    pub(crate) writers: Vec<OperationId>,
    /// Whether the initial state is another possible source.
    pub(crate) is_initial: bool,
}

/// What an operation does to one register, if it takes effect.
#[derive(Default)]
struct Effect<'h> {
    found: Option<&'h Value>,
    not_found: Option<&'h Value>,
    written: Option<&'h Value>,
}

/// Replaces the empty list with null, because a transaction's read does not distinguish them.
fn canonical(value: &Value) -> &Value {
    if matches!(value, Value::List(list) if list.is_empty()) { &NULL } else { value }
}

/// Returns `None` for an operation that this rule does not support.
fn effect<'h>(record: &'h Record, register: &str) -> Option<Effect<'h>> {
    let result = if let Outcome::Ok(Reply::Value(value)) = &record.outcome { Some(value) } else { None };
    let results: &[Value] = if let Some(Value::List(results)) = result { results } else { &[] };
    let mut effect = Effect::default();
    match &record.operation {
        Operation::Read => effect.found = result,
        Operation::Write(value) => effect.written = Some(value),
        Operation::Delete => effect.written = Some(&NULL),
        Operation::CompareAndSet { expected, .. } if record.outcome == Outcome::Ok(Reply::Answer(false)) => {
            effect.not_found = Some(expected);
        }
        Operation::CompareAndSet { expected, new } => {
            (effect.found, effect.written) = (Some(expected), Some(new));
        }
        Operation::MultiRead(names) => {
            effect.found = names.iter().position(|name| **name == *register).and_then(|at| results.get(at));
        }
        Operation::MultiWrite(pairs) => {
            effect.written = pairs.iter().rfind(|(name, _)| **name == *register).map(|(_, value)| value);
        }
        Operation::Transaction(steps) => {
            for (index, step) in steps.iter().enumerate().filter(|(_, step)| **step.register() == *register) {
                match step {
                    Step::Read(_) if effect.written.is_none() => {
                        effect.found = results.get(index).map(canonical);
                    }
                    Step::Read(_) => {}
                    Step::Write(_, value) => effect.written = Some(canonical(value)),
                    Step::Append(..) => return None,
                }
            }
        }
        _ => return None,
    }
    Some(effect)
}

/// How an operation relates to a condition, if it takes effect.
struct Role {
    observes: bool,
    /// Whether the condition is false after it.
    leaves_other: bool,
    /// Whether it can change one of the registers to its value.
    changes: bool,
}

/// Returns `None` for an operation that this rule does not support.
fn role(record: &Record, condition: &[Assignment<'_>]) -> Option<Role> {
    let mut role = Role { observes: true, leaves_other: false, changes: false };
    for &(register, value) in condition {
        let Effect { found, not_found, written } = effect(record, register)?;
        role.observes &= found == Some(value);
        role.leaves_other |= not_found == Some(value) || written.or(found).is_some_and(|left| left != value);
        role.changes |= written == Some(value) && found != written;
    }
    Some(role)
}

/// Returns the conditions that consist of these assignments, smallest first.
fn conditions<'h>(observed: &[Assignment<'h>]) -> Vec<Vec<Assignment<'h>>> {
    if observed.len() > MAX_COMBINED {
        return observed.iter().map(|&assignment| vec![assignment]).collect();
    }
    let members = |set: u32| observed.iter().zip(0..).filter(move |(_, bit)| set >> bit & 1 == 1);
    let subsets = (1..1 << observed.len()).map(|set| members(set).map(|(&member, _)| member).collect());
    let mut conditions: Vec<Vec<_>> =
        subsets.filter(|subset: &Vec<_>| subset.len() <= MAX_CONDITION).collect();
    anachron_sorted::by_key(&mut conditions, Vec::len);
    conditions
}

/// Returns the shortage that a counterexample proves, if any. Its operations must be distinct and belong to the object.
pub(crate) fn find_shortage<'h>(
    object: &ObjectRecords<'h>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> Option<Shortage<'h>> {
    let is_required = |entry: &CounterexampleOperation| {
        entry.kept != OperationForm::AsUnknown && object.record(entry.id).returned().is_some()
    };
    if object.has_commands || !operations.iter().all(is_required) {
        return None;
    }
    let mut by_return = operations.to_vec();
    anachron_sorted::by_key(&mut by_return, |entry| (object.record(entry.id).returned(), entry.id));
    let last = object.record(by_return.last()?.id);
    let registers: Vec<&str> = match (options.model, &last.operation) {
        (Model::Register | Model::CasRegister | Model::KeyValue, _) => vec![""],
        (Model::MultiRegister, Operation::MultiRead(names)) => names.iter().map(|name| &**name).collect(),
        (Model::Transactions, Operation::Transaction(steps)) => {
            steps.iter().map(|step| &**step.register()).collect()
        }
        _ => return None,
    };
    let mut seen = SortedSet::new();
    let distinct = registers.into_iter().filter(|&name| seen.insert(name));
    let observed: Vec<_> = distinct.filter_map(|name| Some((name, effect(last, name)?.found?))).collect();
    conditions(&observed).into_iter().find_map(|condition| count(object, &by_return, condition))
}

/// Returns the shortage of writes for one condition, if there is one.
fn count<'h>(
    object: &ObjectRecords<'h>,
    by_return: &[CounterexampleOperation],
    condition: Vec<Assignment<'h>>,
) -> Option<Shortage<'h>> {
    // For each operation so far that leaves the condition false: its return, and the last call up to it.
    let mut separators: Vec<(Timestamp, (Timestamp, OperationId))> = Vec::new();
    let mut readers = Vec::new();
    let mut replacing = Vec::new();
    let mut windows: Vec<(Option<Timestamp>, Timestamp)> = Vec::new();
    // The last return of a counted reader that keeps the condition true, and of one that does not.
    let mut last_keeping = None;
    let mut last_replacing = None;
    for entry in by_return {
        let record = object.record(entry.id);
        let returned = record.returned()?;
        let Role { observes, leaves_other, .. } = role(record, &condition)?;
        if observes && entry.kept == OperationForm::AsItWas {
            let preceding = &separators[..separators.partition_point(|&(end, _)| end < record.call)];
            let (start, separator) = preceding.last().map(|&(_, latest)| latest).unzip();
            if (last_keeping.is_none() || last_keeping < start)
                && (leaves_other || last_replacing < Some(record.call))
            {
                readers.push((entry.id, separator));
                replacing.extend(leaves_other.then_some(entry.id));
                windows.push((start, returned));
                *(if leaves_other { &mut last_replacing } else { &mut last_keeping }) = Some(returned);
            }
        }
        if leaves_other {
            let own = (record.call, entry.id);
            separators.push((returned, separators.last().map_or(own, |&(_, latest)| latest.max(own))));
        }
    }
    // Give each window the earliest start of those that end no earlier, which leaves their union unchanged.
    for index in (1..windows.len()).rev() {
        windows[index - 1].0 = windows[index - 1].0.min(windows[index].0);
    }
    let is_initial = windows.first()?.0.is_none();
    let mut writers = Vec::new();
    let is_short = |writers: &[OperationId]| readers.len() > writers.len() + usize::from(is_initial);
    for (id, record) in object.iter().filter(|(_, record)| record.outcome != Outcome::Failed) {
        if let Some(&(start, _)) = windows.get(windows.partition_point(|&(_, end)| end < record.call))
            && record.returned().is_none_or(|returned| Some(returned) >= start)
            && let Role { changes: true, leaves_other: false, .. } = role(record, &condition)?
        {
            writers.push(id);
            if !is_short(&writers) {
                return None;
            }
        }
    }
    is_short(&writers).then_some(Shortage { condition, readers, replacing, writers, is_initial })
}
