//! Checks results that the models do not represent: the versions of values, and rejected lock requests.
//!
//! An implausible result becomes [`Facts::unchecked`](super::Facts::unchecked). It prevents a pass, but does not hide a violation that the
//! model can prove and explain.

use std::collections::BTreeMap;

use anachron_history::{History, Record, Timestamp};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_syntax::error::quoted;
use anachron_vocabulary::{Diagnostic, Key, Operation, Outcome, Reply, Value};

use super::details::Detail;
use super::disambiguate::{is_acquire, is_release};
use super::naming::option;
use super::verb::Verb;

/// Returns the value that an operation wrote or may have written.
fn written(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (_, Outcome::Failed | Outcome::Ok(Reply::Answer(false))) => None,
        (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _) => Some(value),
        _ => None,
    }
}

/// The operations that returned a version, by key, version, whether they only observed it, call time and record index.
type Versions<'a> = BTreeMap<(Key, i64, bool, Timestamp, usize), (Verb, &'a Detail)>;

/// Checks the versions that operations returned. Each item has a record index, its verb and its version. With `is_counted`,
/// each update must add exactly 1, and wrong versions also yield the history as counters.
pub(super) fn check_versions<'a>(
    history: &History,
    operations: impl Iterator<Item = (usize, Verb, Option<&'a Detail>)>,
    is_counted: bool,
) -> Option<(Diagnostic, Vec<Record>)> {
    let mut sorted = Versions::new();
    for (index, verb, detail) in operations {
        if let Some(detail @ Detail { value: Value::Integer(version), .. }) = detail {
            let record = &history.records[index];
            sorted.insert(
                (record.key, *version, written(record).is_none(), record.call, index),
                (verb, detail),
            );
        }
    }
    let index = find_misordered(history, &sorted)
        .or_else(|| find_skipped(history, &sorted).filter(|_| is_counted))?;
    let (&(_, version, ..), &(verb, detail)) =
        sorted.iter().find(|((.., other), _)| *other == index).expect("the operation has a version");
    let (client, path) = (quoted(history.client_name(history.records[index].client)), &detail.path);
    let unchecked = Diagnostic::new(format!(
        "the version {version} in the field {} of client {client}'s `{verb}` (operation {index}) contradicts the other \
         versions of its key",
        quoted(path)
    ))
    .with_hint(format!(
        "this is a bug in the store if every write must increase the version; otherwise pass {}",
        option("ignore", path)
    ));
    Some((unchecked, is_counted.then(|| version_counters(history, &sorted)).flatten().unwrap_or_default()))
}

/// Returns the history with each update as an increment of the version, and each read as a read of it.
fn version_counters(history: &History, sorted: &Versions<'_>) -> Option<Vec<Record>> {
    let versions: SortedMap<usize, i64> =
        sorted.keys().map(|&(_, version, .., index)| (index, version)).collect();
    let convert = |(index, record): (usize, &Record)| {
        let version = versions
            .get(&index)
            .copied()
            .or(finds_nothing(record).then_some(0))
            .map(|version| Outcome::Ok(Reply::Value(version.into())));
        let (operation, outcome) = match (&record.operation, written(record), &record.outcome) {
            (
                Operation::Read | Operation::Write(_) | Operation::CompareAndSet { .. },
                None,
                Outcome::Ok(_),
            ) => (Operation::Read, version.unwrap_or(Outcome::Unknown)),
            (Operation::Read, None, outcome) => (Operation::Read, outcome.clone()),
            (Operation::Write(_) | Operation::CompareAndSet { .. }, _, Outcome::Ok(_)) => {
                (Operation::Increment(1), version.unwrap_or(Outcome::Ok(Reply::Done)))
            }
            (Operation::Write(_) | Operation::CompareAndSet { .. }, _, outcome) => {
                (Operation::Increment(1), outcome.clone())
            }
            // A delete may restart the versions.
            _ => return None,
        };
        Some(Record { operation, outcome, ..*record })
    };
    history.records.iter().enumerate().map(convert).collect()
}

/// Returns whether a read found no value, which is version 0.
fn finds_nothing(record: &Record) -> bool {
    record.operation == Operation::Read && record.outcome == Outcome::Ok(Reply::Value(Value::Null))
}

/// Finds an operation whose version exceeds the number of updates that can have preceded it.
fn find_skipped(history: &History, sorted: &Versions<'_>) -> Option<usize> {
    sorted.first_key_value()?;
    let versioned: SortedSet<usize> = sorted.keys().map(|&(.., index)| index).collect();
    let mut others: Vec<(Key, Timestamp)> = Vec::new();
    for (index, record) in history.records.iter().enumerate() {
        others.extend(
            (written(record).is_some() && !versioned.contains(&index)).then_some((record.key, record.call)),
        );
    }
    anachron_sorted::ascending(&mut others);
    let absent: SortedSet<Key> =
        history.records.iter().filter(|record| finds_nothing(record)).map(|record| record.key).collect();
    let mut updates: BTreeMap<Key, i64> = BTreeMap::new();
    let skipped = sorted.keys().find(|&&(key, version, is_observer, _, index)| {
        // A key that was never seen to be absent may have started at any version.
        let start = if absent.contains(&key) { 0 } else { version.saturating_sub(i64::from(!is_observer)) };
        let known = updates.entry(key).or_insert(start);
        *known = known.saturating_add(i64::from(!is_observer));
        let end = history.records[index].end.unwrap_or(Timestamp(i64::MAX));
        let possible = others.partition_point(|&other| other <= (key, end))
            - others.partition_point(|&(other, _)| other < key);
        usize::try_from(version.saturating_sub(*known)).is_ok_and(|missing| missing > possible)
    });
    skipped.map(|&(.., index)| index)
}

/// Finds an operation that prevents the order of the versions from respecting real time and explaining the values.
fn find_misordered(history: &History, sorted: &Versions<'_>) -> Option<usize> {
    sorted.first_key_value()?;
    let versioned: SortedSet<usize> = sorted.keys().map(|&(.., index)| index).collect();
    let stored = |is_versioned: bool| -> SortedSet<(Key, &Value)> {
        let records =
            history.records.iter().enumerate().filter(|(index, _)| versioned.contains(index) == is_versioned);
        records.filter_map(|(_, record)| Some((record.key, written(record)?))).collect()
    };
    let (with_version, without_version) = (stored(true), stored(false));
    // For each key: the latest call so far, and the latest version whose value is known.
    let mut latest_calls: BTreeMap<Key, (Timestamp, usize)> = BTreeMap::new();
    let mut states: BTreeMap<Key, (i64, &Value)> = BTreeMap::new();
    for (&(key, version, is_observer, call, index), &(verb, _)) in sorted {
        let record = &history.records[index];
        let latest = latest_calls.entry(key).or_insert((call, index));
        *latest = (call, index).max(*latest);
        if record.returned().is_some_and(|returned| returned < latest.0) {
            // That operation returned a lower version after this one had completed.
            return Some(latest.1);
        }
        let mut is_valid = true;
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
            return Some(index);
        }
    }
    None
}

/// Checks that another request may have held or contended for the lock during each of the `rejected` acquires.
pub(super) fn check_rejections(history: &History, rejected: &[usize]) -> Option<Diagnostic> {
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
    let problem = Diagnostic::new(format!(
        "the result of client {client}'s `acquire` (operation {index}) is a rejection, but no other request held \
         or wanted the lock"
    ));
    Some(
        problem
            .with_hint("if the lock may reject requests while it is free, pass `--names ignore=rejections`"),
    )
}
