//! Checks results that the models do not represent: the versions of values, and rejected lock requests.
//!
//! An implausible result becomes a [`Note::Unchecked`]. It prevents a pass, but does not hide a violation that the
//! model can prove and explain.

use std::collections::BTreeMap;

use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::Note;
use super::details::Detail;
use super::disambiguate::{is_acquire, is_release};
use super::error::quoted;
use super::verb::Verb;
use crate::{History, Record, Timestamp};

/// Returns the value that an operation wrote or may have written.
fn written(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (_, Outcome::Failed | Outcome::Ok(Reply::Answer(false))) => None,
        (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _) => Some(value),
        _ => None,
    }
}

/// Checks that ordering each key's operations by the versions that they returned respects real time and explains
/// their values. Each item has a record index, its verb and its version.
pub(super) fn check_versions<'a>(
    history: &History,
    operations: impl Iterator<Item = (usize, Verb, Option<&'a Detail>)>,
) -> Option<Note> {
    let mut sorted = BTreeMap::new();
    for (index, verb, detail) in operations {
        if let Some(detail @ Detail { value: Value::Integer(version), .. }) = detail {
            let record = &history.records[index];
            sorted.insert(
                (record.key, *version, written(record).is_none(), record.call, index),
                (verb, detail),
            );
        }
    }
    sorted.first_key_value()?;
    let versioned: SortedSet<usize> = sorted.keys().map(|&(.., index)| index).collect();
    let stored = |is_versioned: bool| -> SortedSet<(Key, &Value)> {
        let records =
            history.records.iter().enumerate().filter(|(index, _)| versioned.contains(index) == is_versioned);
        records.filter_map(|(_, record)| Some((record.key, written(record)?))).collect()
    };
    let (with_version, without_version) = (stored(true), stored(false));
    // For each key: the latest call so far, and the latest version whose value is known.
    let mut latest_calls: BTreeMap<Key, Timestamp> = BTreeMap::new();
    let mut states: BTreeMap<Key, (i64, &Value)> = BTreeMap::new();
    for (&(key, version, is_observer, call, index), &(verb, detail)) in &sorted {
        let record = &history.records[index];
        let latest = latest_calls.entry(key).or_insert(call);
        *latest = call.max(*latest);
        let mut is_valid = record.returned().is_none_or(|returned| returned >= *latest);
        let read = if let Outcome::Ok(Reply::Value(value)) = &record.outcome { Some(value) } else { None };
        if let Some(value) = written(record).or(read) {
            is_valid &= match states.insert(key, (version, value)) {
                Some((previous, known)) if previous == version => is_observer && known == value,
                _ => {
                    !is_observer
                        || without_version.contains(&(key, value))
                        || !with_version.contains(&(key, value))
                }
            };
        }
        if let (Verb::WriteIfVersion, Operation::CompareAndSet { expected, .. }) = (verb, &record.operation) {
            is_valid &= is_observer || *expected == version.saturating_sub(1).into();
        }
        if !is_valid {
            let (client, path) = (quoted(history.client_name(record.client)), &detail.path);
            return Some(Note::Unchecked(format!(
                "the version {version} in the field {} of client {client}'s `{verb}` (operation {index}) \
                 contradicts the other versions of its key\nhint: this is a bug in the store if every write \
                 must increase the version; otherwise pass `--names ignore={path}`",
                quoted(path)
            )));
        }
    }
    None
}

/// Checks that another request may have held or contended for the lock during each of the `rejected` acquires.
pub(super) fn check_rejections(history: &History, rejected: &[usize]) -> Option<Note> {
    rejected.first()?;
    // For each lock, the times from which a request may hold it, and those at which one certainly does not.
    let mut locks: BTreeMap<Key, [Vec<Timestamp>; 2]> = BTreeMap::new();
    for record in &history.records {
        let [starts, ends] = locks.entry(record.key).or_default();
        match (&record.operation, &record.outcome) {
            // Requests for several permits cannot be counted like this.
            (Operation::AcquirePermits(2..) | Operation::ReleasePermits(2..), _) => return None,
            (operation, outcome) if is_acquire(operation) => {
                starts.push(record.call);
                ends.extend(record.end.filter(|_| *outcome == Outcome::Failed));
            }
            (operation, Outcome::Ok(_)) if is_release(operation) => ends.extend(record.end),
            _ => {}
        }
    }
    locks.values_mut().flatten().for_each(|times| times.sort_unstable());
    let index = rejected.iter().find(|&&index| {
        let record = &history.records[index];
        let [starts, ends] = &locks[&record.key];
        let others = starts.partition_point(|&start| Some(start) <= record.end).saturating_sub(1);
        others <= ends.partition_point(|&end| end < record.call)
    })?;
    let client = quoted(history.client_name(history.records[*index].client));
    Some(Note::Unchecked(format!(
        "the result of client {client}'s `acquire` (operation {index}) is a rejection, but no other request held \
         or wanted the lock\nhint: if the lock may reject requests while it is free, pass `--names \
         ignore=rejections`"
    )))
}
