//! Verifies that some reads need more writes of a value than can have happened.
//!
//! ```text
//! w(1) ├──┤   r→3 ├──┤   r→1 ├──┤   r→3 ├──┤      not linearizable, if only one write of 3 overlaps the two pairs
//! ```
//!
//! The value is one that the counterexample's last operation observed in some register. A *reader* is an unchanged
//! operation of the counterexample that observed it. Its *separator* is the last-called operation of the counterexample
//! that precedes it and after which the register has another value. Its *window* lasts from the separator's call, or
//! else from the start of the history, to its own return. Writes are counted in the entire history, and the
//! initial state may have any value.
//!
//! # Proof
//!
//! Take a linearization. A reader's *source* is the last operation before it that changed the register to the value, or
//! else the initial state. The source lies between the separator and the reader, so it overlaps the window. Two readers
//! have different sources if the register has another value somewhere between them. This is the case if:
//! - the first precedes the separator of the second;
//! - the first replaces the value and precedes the second; or
//! - both replace the value.
//!
//! Only readers of which each pair meets one of these conditions are counted. There must be as many possible sources.

use anachron_history::{Record, Timestamp};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, OperationForm};
use crate::{CheckOptions, Model};

static NULL: Value = Value::Null;

/// Readers that outnumber their possible sources.
pub(crate) struct Shortage<'h> {
    /// The register's name, which is empty if the object is a single register.
    pub(crate) register: &'h str,
    pub(crate) value: &'h Value,
    /// Each reader with its separator, in return order.
    pub(crate) readers: Vec<(OperationId, Option<OperationId>)>,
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
    registers.into_iter().find_map(|name| count(object, &by_return, name, effect(last, name)?.found?))
}

fn count<'h>(
    object: &ObjectRecords<'h>,
    by_return: &[CounterexampleOperation],
    register: &'h str,
    value: &'h Value,
) -> Option<Shortage<'h>> {
    // For each operation so far that leaves another value: its return, and the last call up to it.
    let mut separators: Vec<(Timestamp, (Timestamp, OperationId))> = Vec::new();
    let mut readers = Vec::new();
    let mut windows: Vec<(Option<Timestamp>, Timestamp)> = Vec::new();
    // The last return of a counted reader that keeps the value, and of one that replaces it.
    let mut last_keeping = None;
    let mut last_replacing = None;
    for entry in by_return {
        let record = object.record(entry.id);
        let returned = record.returned()?;
        let Effect { found, not_found, written } = effect(record, register)?;
        let leaves_other = not_found == Some(value) || written.or(found).is_some_and(|left| left != value);
        if found == Some(value) && entry.kept == OperationForm::AsItWas {
            let preceding = &separators[..separators.partition_point(|&(end, _)| end < record.call)];
            let (start, separator) = preceding.last().map(|&(_, latest)| latest).unzip();
            if (last_keeping.is_none() || last_keeping < start)
                && (leaves_other || last_replacing < Some(record.call))
            {
                readers.push((entry.id, separator));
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
    let first_start = windows.first()?.0;
    let mut writers = Vec::new();
    for (id, record) in object.iter().filter(|(_, record)| record.outcome != Outcome::Failed) {
        let Effect { found, written, .. } = effect(record, register)?;
        if written == Some(value)
            && found != written
            && let Some(&(start, _)) = windows.get(windows.partition_point(|&(_, end)| end < record.call))
            && record.returned().is_none_or(|returned| Some(returned) >= start)
        {
            writers.push(id);
        }
    }
    let is_initial = first_start.is_none();
    let is_short = readers.len() > writers.len() + usize::from(is_initial);
    is_short.then_some(Shortage { register, value, readers, writers, is_initial })
}
