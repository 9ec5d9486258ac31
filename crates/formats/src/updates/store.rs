//! Rewrites that depend on how a history uses its store: entity tags, batches, map sizes and numeric keys.

use std::collections::BTreeMap;

use anachron_history::{History, Record, returns_element};
use anachron_sorted::SortedSet;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::{Entry, as_command, is_ok};
use crate::details::{Flag, Role, as_bool};
use crate::disambiguate::inserted_element;

fn result(record: &Record) -> Option<&Value> {
    if let Outcome::Ok(Reply::Value(value)) = &record.outcome { Some(value) } else { None }
}

/// Adds to each `If-Match` condition the value that its tag identifies.
///
/// # Errors
/// If an update succeeded with a tag that no operation returned.
pub(super) fn resolve_tags(history: &mut History, entries: &BTreeMap<usize, Entry>) -> ParseResult<()> {
    let mut values: BTreeMap<(Key, Value), Value> = BTreeMap::new();
    for record in &history.records {
        let command = record.operation.as_command().filter(|command| command.returns == Returns::Tag);
        let (value, tag) = match (command.map(|command| &command.base), result(record)) {
            (Some(Operation::Write(value)), Some(tag)) => (value.clone(), tag),
            (Some(Operation::Read), Some(Value::List(pair))) => (pair[0].clone(), &pair[1]),
            _ => continue,
        };
        let known = values.entry((record.key, tag.clone())).or_insert_with(|| value.clone());
        if *known != value {
            *known = Value::Null;
        }
    }
    for (&index, entry) in entries {
        let Some(detail) = entry.find(Role::IfMatch) else { continue };
        let record = &mut history.records[index];
        let mut command = as_command(record);
        let Guard::Tag { tag, value } = &mut command.guard else { continue };
        match values.get(&(record.key, tag.clone())) {
            Some(known) => *value = known.clone(),
            None if values.is_empty()
                || is_ok(record) && record.outcome != Outcome::Ok(Reply::Answer(false)) =>
            {
                return Err(RawError::expected(
                    detail.at,
                    "an ETag that a read or write of this key returned",
                )
                .found(format!("{} in the field {}", quoted(&tag.to_string()), quoted(&detail.path)))
                .note("record the ETag of every response, and name its field with `--names etag=FIELD`"));
            }
            None => {}
        }
        record.operation = command.into();
    }
    Ok(())
}

/// Makes the deletes that reported nothing return `true`, if others reported that their key was not found.
pub(super) fn mark_effective_deletes(history: &mut History, entries: &BTreeMap<usize, Entry>) {
    let flags = entries.values().filter_map(|entry| as_bool(&entry.find(Role::Flag(Flag::Removed))?.value));
    if flags.max() != Some(false) {
        return;
    }
    for record in
        history.records.iter_mut().filter(|record| record.operation == Operation::Delete && is_ok(record))
    {
        record.operation = Command { returns: Returns::Existed, ..Command::new(Operation::Delete) }.into();
        record.outcome = Outcome::Ok(Reply::Answer(true));
    }
}

#[inline]
pub(super) fn batch(operation: &Operation) -> Option<&[Value]> {
    let argument =
        if let Operation::Append(value) = operation { value } else { inserted_element(operation)? };
    if let Value::List(elements) = argument { Some(elements) } else { None }
}

/// Returns whether a list argument is a batch: clients observe elements of such lists, but never a list as one
/// element.
pub(super) fn has_batches(history: &History) -> bool {
    let mut batches = history.records.iter().filter_map(|record| batch(&record.operation)).peekable();
    if batches.peek().is_none() {
        return false;
    }
    let observed = || {
        history.records.iter().flat_map(|record| match (&record.operation, result(record)) {
            (Operation::Read | Operation::Drain, Some(Value::List(elements))) => &**elements,
            (operation, Some(element)) if returns_element(operation) && *element != Value::Null => {
                std::slice::from_ref(element)
            }
            _ => &[],
        })
    };
    let elements: SortedSet<&Value> = batches.flatten().collect();
    !observed().any(|element| matches!(element, Value::List(_)))
        && observed().any(|element| elements.contains(element))
}

pub(super) fn mark_batches(history: &mut History) {
    for record in &mut history.records {
        let command = as_command(record);
        if batch(&command.base).is_some() {
            record.operation = Command { is_batch: true, ..command }.into();
        }
    }
}

fn is_key_operation(command: &Command) -> bool {
    matches!(
        command.base,
        Operation::Read
            | Operation::Write(_)
            | Operation::Delete
            | Operation::Append(_)
            | Operation::Increment(_)
    )
}

/// Makes all keys entries of one object, if a `size` without a key counts them.
pub(super) fn merge_into_map(history: &mut History) {
    let Some(unnamed) = history.keys.find("").map(Key) else { return };
    let fits = |record: &Record| {
        let command = as_command(record);
        is_key_operation(&command) && (record.key == unnamed) == (command.name() == "size")
    };
    if history.keys.len() == 1 || !history.records.iter().all(fits) {
        return;
    }
    for record in &mut history.records {
        let entry = (record.key != unnamed).then(|| history.keys.name(record.key.0).into());
        (record.operation, record.key) = (Command { entry, ..as_command(record) }.into(), Key(0));
    }
    history.keys = std::iter::once("").collect();
}

/// Turns increments into commands on a key, if the history also replaces values. Such stores often return numbers
/// as strings, so those become integers.
pub(super) fn combine_writes_and_increments(history: &mut History) {
    let records = &mut history.records;
    let amount = |operation: &Operation| match operation {
        Operation::Increment(amount) | Operation::Add(Value::Integer(amount)) => Some(*amount),
        _ => None,
    };
    let replaces =
        |record: &Record| matches!(as_command(record).base, Operation::Write(_) | Operation::Delete);
    let fits = |record: &Record| match record.operation {
        Operation::Add(_) => {
            amount(&record.operation).is_some() && !matches!(record.outcome, Outcome::Ok(Reply::Answer(_)))
        }
        _ => is_key_operation(&as_command(record)) && !matches!(result(record), Some(Value::List(_))),
    };
    if !records.iter().any(|record| amount(&record.operation).is_some())
        || !records.iter().any(replaces)
        || !records.iter().all(fits)
    {
        return;
    }
    let mut is_numeric = vec![false; history.keys.len()];
    for record in records.iter() {
        is_numeric[record.key.index()] |= amount(&record.operation).is_some();
    }
    // An increment of a string with appends stays unsupported.
    for record in records.iter().filter(|record| matches!(as_command(record).base, Operation::Append(_))) {
        is_numeric[record.key.index()] = false;
    }
    for record in records.iter_mut().filter(|record| is_numeric[record.key.index()]) {
        if let Some(amount) = amount(&record.operation) {
            record.operation = Command::new(Operation::Increment(amount)).into();
        }
        map_values(record, |value| {
            if let Value::Text(text) = value
                && let Ok(number) = text.parse::<i64>()
                && number.to_string() == **text
            {
                *value = number.into();
            }
        });
    }
}

/// Applies `change` to each stored value that a record writes, expects or returns.
pub(crate) fn map_values(record: &mut Record, change: impl Fn(&mut Value)) {
    let mut returns_tag = false;
    if let Some(mut command) = record.operation.as_command().cloned() {
        if let Operation::Write(value) = &mut command.base {
            change(value);
        }
        if let Guard::Equals(value) | Guard::Tag { value, .. } = &mut command.guard {
            change(value);
        }
        returns_tag = command.returns == Returns::Tag;
        record.operation = command.into();
    }
    match &mut record.operation {
        Operation::Write(value)
        | Operation::Enqueue(value)
        | Operation::Push(value)
        | Operation::PushAt(_, value)
        | Operation::Insert(value) => change(value),
        Operation::CompareAndSet { expected, new } => [expected, new].into_iter().for_each(&change),
        _ => {}
    }
    if let (Outcome::Ok(Reply::Value(value)), false) = (&mut record.outcome, returns_tag) {
        change(value);
    }
}

/// Returns 0 if keys are both written and incremented, and nothing suggests that a key can be absent.
pub(crate) fn implied_zero(history: &History) -> Option<Value> {
    let mut commands = history.records.iter().filter_map(|record| record.operation.as_command());
    commands.find(|command| matches!(command.base, Operation::Increment(_)) && command.entry.is_none())?;
    let is_numeric = |record: &Record| {
        let Command { base, guard, returns, .. } = as_command(record);
        matches!(base, Operation::Read | Operation::Write(Value::Integer(_)) | Operation::Increment(_))
            && matches!(guard, Guard::Always | Guard::Equals(Value::Integer(_)))
            && returns != Returns::Existed
            && result(record) != Some(&Value::Null)
    };
    let observes_zero = |record: &Record| {
        result(record) == Some(&Value::Integer(0))
            || as_command(record).guard == Guard::Equals(0.into())
                && record.outcome != Outcome::Ok(Reply::Answer(false))
    };
    (history.records.iter().all(is_numeric) && history.records.iter().any(observes_zero))
        .then_some(Value::Integer(0))
}

/// Reads Go's `""` as an absent key, if the history has commands and never writes that string.
pub(crate) fn empty_strings_to_null(history: &mut History) {
    let (records, empty) = (&mut history.records, Value::from(""));
    if records.iter().any(|record| record.operation.is_command())
        && records.iter().all(|record| as_command(record).argument() != empty)
    {
        replace_with_null(records, &empty);
    }
}

/// Replaces a stored value with `null` wherever a record writes, expects or returns it.
pub(crate) fn replace_with_null<'r>(records: impl IntoIterator<Item = &'r mut Record>, zero: &Value) {
    for record in records {
        map_values(record, |value| {
            if value == zero {
                *value = Value::Null;
            }
        });
    }
}
