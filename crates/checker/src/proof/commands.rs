//! Verifies counterexamples of objects with [`Command`]s.
//!
//! ```text
//! write b → previous a,  delete → true,  size → 0      commands
//! cas a→b → true,        delete                        relaxation
//! ```
//!
//! The *relaxation* of an object replaces each command with a plain operation, or omits it if it changes no value.
//! A counterexample is valid if it is one for the relaxation, if it satisfies the rule in `lengths`, or if it omits no earlier update and has no
//! linearization.
//!
//! # Proof
//!
//! In every state in which a command is legal, its replacement is legal and results in the same value. The exception
//! is a command of unknown outcome whose condition does not hold, which a linearization can omit. A linearization of
//! the object therefore gives one of its relaxation.

use anachron_history::{History, Record};
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::lengths::is_length_counterexample;
use super::records::{ObjectRecords, included_ids};
use super::replay::ReplayState;
use super::search::{SearchResult, find_linearization};
use super::unobserved::may_mutate;
use super::{
    Counterexample, Flaw, OperationForm, Start, verify_for_each_initial, verify_ids, verify_with_effort,
};
use crate::{CheckOptions, Model};

/// An object's operations, with plain operations in place of its commands.
pub(crate) struct Relaxation {
    /// The operations, without the names of clients and keys.
    pub(crate) history: History,
    /// The ID of each operation in the original history, in ascending order.
    pub(crate) ids: Vec<OperationId>,
    pub(crate) model: Model,
}

impl Relaxation {
    /// Relaxes the records, which must be sorted by ID. Returns `None` if a command has no plain replacement.
    pub(crate) fn new<'h>(
        records: impl Iterator<Item = (OperationId, &'h Record)>,
        model: Model,
    ) -> Option<Self> {
        let model = if model == Model::Register { Model::CasRegister } else { model };
        let mut relaxation = Self { history: History::default(), ids: Vec::new(), model };
        for (id, record) in records.filter(|(_, record)| record.outcome != Outcome::Failed) {
            let (operation, outcome) = match record.operation.as_command() {
                Some(command) => relax(command.clone(), &record.outcome, model)?,
                None => (record.operation.clone(), record.outcome.clone()),
            };
            if outcome != Outcome::Failed {
                relaxation.history.records.push(Record { operation, outcome, ..*record });
                relaxation.ids.push(id);
            }
        }
        Some(relaxation)
    }

    /// Translates a counterexample's IDs. That of an omitted operation becomes invalid.
    fn translate(&self, counterexample: &Counterexample) -> Counterexample {
        counterexample
            .with_ids(|id| OperationId::from_index(self.ids.binary_search(&id).unwrap_or(self.ids.len())))
    }
}

/// Returns the replacement of a command, which is a failed operation if the command is omitted.
fn relax(command: Command, outcome: &Outcome, model: Model) -> Option<(Operation, Outcome)> {
    let Command { base, is_batch: false, guard, returns, entry: None } = command else { return None };
    let read = |value: &Value| (Operation::Read, Outcome::Ok(Reply::Value(value.clone())));
    let omitted = (Operation::Read, Outcome::Failed);
    let reply = if let Outcome::Ok(reply) = outcome { Some(reply) } else { None };
    let with_reply = |new: Reply| reply.map_or(Outcome::Unknown, |_| Outcome::Ok(new));
    let before = match (&base, returns, reply) {
        (_, Returns::Existed, Some(Reply::Answer(false))) => Some(Value::Null),
        (Operation::Read, Returns::Tag, Some(Reply::Value(Value::List(pair)))) => pair.first().cloned(),
        (Operation::Read, Returns::Plain, Some(Reply::Value(Value::Null))) if model == Model::Counter => {
            Some(0.into())
        }
        (Operation::Increment(amount), _, Some(Reply::Value(Value::Integer(count)))) if count != amount => {
            Some(count.checked_sub(*amount)?.into())
        }
        (_, Returns::Previous, Some(Reply::Value(previous)))
            if model != Model::List && *previous != "".into() =>
        {
            Some(previous.clone())
        }
        _ => None,
    };
    let required = match &guard {
        Guard::Always | Guard::Present | Guard::Tag { value: Value::Null, .. } => None,
        Guard::Absent => Some(Value::Null),
        Guard::Equals(value) | Guard::Tag { value, .. } => Some(value.clone()),
    };
    let applies = match (&guard, &before, reply, returns) {
        _ if base == Operation::Read => false,
        (Guard::Always, ..)
        | (_, None, None | Some(Reply::Done), _)
        | (_, None, Some(Reply::Value(_)), Returns::Tag | Returns::Size) => true,
        (Guard::Present, Some(before), ..) => *before != Value::Null,
        (Guard::Absent | Guard::Equals(_), Some(_), ..) => before == required,
        (_, None, Some(Reply::Answer(applied)), Returns::Plain) => *applied,
        _ => return None,
    };
    if !applies {
        return Some(match (before, guard, required) {
            (Some(before), ..) => read(&before),
            (None, Guard::Present, _) => read(&Value::Null),
            (None, Guard::Absent | Guard::Equals(_), Some(expected)) => {
                let new = base.arguments().pop().unwrap_or_default();
                (Operation::CompareAndSet { expected, new }, with_reply(Reply::Answer(false)))
            }
            _ => omitted,
        });
    }
    let base = match (base, reply) {
        (Operation::Increment(_), Some(Reply::Value(count))) => Operation::Write(count.clone()),
        (Operation::Increment(_), _) => return None,
        (base, _) => base,
    };
    let (expected, new) = match (base, before.or(required)) {
        (Operation::Delete, Some(Value::Null)) if reply.is_some() => return Some(read(&Value::Null)),
        (Operation::Delete, Some(before)) => (before, Value::Null),
        (Operation::Write(new), Some(before)) => (before, new),
        (Operation::Append(Value::Text(suffix)), Some(Value::Text(text))) => {
            (Value::Text(text.clone()), Value::Text([text, suffix].concat().into()))
        }
        (base, _) => return Some((base, with_reply(Reply::Done))),
    };
    Some((Operation::CompareAndSet { expected, new }, with_reply(Reply::Answer(true))))
}

/// Verifies a counterexample from the initial value in `options`.
pub(super) fn verify(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    counterexample: &Counterexample,
    effort: usize,
) -> Result<(), Flaw> {
    let operations = &counterexample.operations;
    verify_ids(object, operations.iter().map(|entry| entry.id))?;
    if (options.model, counterexample.start) == (Model::KeyValue, Start::Any)
        && is_length_counterexample(object, operations)
    {
        return Ok(());
    }
    if let Some(relaxation) = Relaxation::new(object.iter(), options.model) {
        let options = CheckOptions { model: relaxation.model, ..options.clone() };
        let records = ObjectRecords::for_key(&relaxation.history, object.key);
        if let result @ (Ok(()) | Err(Flaw::TooBig)) =
            verify_with_effort(&records, &options, &relaxation.translate(counterexample), effort)
        {
            return result;
        }
    }
    if counterexample.start != Start::Initial {
        return Err(Flaw::NoWindow);
    }
    let mut end = None;
    for entry in operations.iter().filter(|entry| entry.kept != OperationForm::AsUnknown) {
        let record = object.record(entry.id);
        if entry.kept == OperationForm::AsWrite || !matches!(record.outcome, Outcome::Ok(_)) {
            return Err(Flaw::NotOk(entry.id));
        }
        end = end.max(record.returned());
    }
    let included = included_ids(operations);
    if let Some((id, _)) = object
        .iter()
        .find(|(id, record)| Some(record.call) <= end && may_mutate(record) && !included.contains(id))
    {
        return Err(Flaw::Needed(id));
    }
    match find_linearization(object, ReplayState::new(options), operations, None, effort) {
        SearchResult::NotLinearizable => Ok(()),
        SearchResult::Linearizable(order) => Err(Flaw::Linearizable(order)),
        SearchResult::LimitExceeded => Err(Flaw::TooBig),
    }
}

/// Verifies that the relaxation has a counterexample for each relevant initial value.
pub(super) fn verify_any_initial(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    counterexamples: &[(&Value, &Counterexample)],
) -> Result<(), Flaw> {
    let relaxation = Relaxation::new(object.iter(), options.model).ok_or(Flaw::TooBig)?;
    let translated: Vec<Counterexample> =
        counterexamples.iter().map(|(_, original)| relaxation.translate(original)).collect();
    let pairs: Vec<_> = counterexamples.iter().map(|(value, _)| *value).zip(&translated).collect();
    let options = CheckOptions { model: relaxation.model, ..options.clone() };
    verify_for_each_initial(&ObjectRecords::for_key(&relaxation.history, object.key), &options, &pairs)
}

/// Returns whether a record is a command that left the value and its known tag unchanged.
pub(super) fn is_read_only(record: &Record) -> bool {
    record.operation.as_command().is_some_and(|&Command { ref base, returns, .. }| {
        let returned_false = record.outcome == Outcome::Ok(Reply::Answer(false));
        match base {
            Operation::Read => returns != Returns::Tag || record.outcome == Outcome::Unknown,
            Operation::Delete => returned_false,
            _ => returned_false && returns != Returns::Existed,
        }
    })
}
