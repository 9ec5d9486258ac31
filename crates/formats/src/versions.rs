//! Rewrites a versioned key as a register that stores a value and its version.
//!
//! ```text
//! put a if version 0 → ok, read → a, version 1      original
//! cas null→[a,1] → true,   read → [a,1]             rewritten
//! ```
//!
//! A put succeeds if the key has the expected version, which is initially 0, and increments the version.
//! Versions therefore never repeat, and the value at each version is one that a read returned or a put wrote.
//!
//! A client that retries a put may receive the result "maybe": the put either took effect or found another
//! version. In both cases the key no longer has the expected version when the put returns. Such a put becomes
//! two concurrent compare-and-sets: one with an unknown outcome, which may also take effect later, and one
//! that returned `false`. If a read returns a value that only this put can have stored, the put counts as
//! successful instead.

use std::collections::BTreeMap;

use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::Note;
use super::details::is_zero_value;

/// The description of reads that cannot be checked.
pub(super) const AMBIGUOUS_READS: &str = "unversioned reads of a value that was written more than once";

/// The value of each key at each version.
type ValuesByVersion = SortedMap<(Key, i64), Value>;

/// For each key and value, the version that each put of that value creates, unless the put is known to have
/// failed.
type VersionsByValue = BTreeMap<(Key, Value), Vec<i64>>;

/// Rewrites the operations on versioned keys. `puts` lists the record indices of the puts, each of which the
/// parser has stored as a compare-and-set whose expected value is a version.
pub(super) fn rewrite_versions(history: &mut History, puts: &[usize]) -> Vec<Note> {
    let mut is_put = vec![false; history.records.len()];
    for &index in puts {
        is_put[index] = true;
    }
    let (mut confirmed, mut possible) = (ValuesByVersion::new(), ValuesByVersion::new());
    let mut written = VersionsByValue::new();
    for (record, is_put) in history.records.iter().zip(&is_put) {
        match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(result))) => {
                if let Some((value, Some(version))) = split_versioned(result) {
                    confirmed.entry((record.key, version)).or_insert(value.clone());
                }
            }
            (Operation::CompareAndSet { expected: Value::Integer(version), new }, outcome) if *is_put => {
                let next_version = (record.key, version.saturating_add(1));
                match outcome {
                    Outcome::Ok(Reply::Answer(true)) => {
                        confirmed.entry(next_version).or_insert(new.clone());
                    }
                    Outcome::Ok(Reply::Answer(false)) | Outcome::Failed => continue,
                    _ => _ = possible.entry(next_version).or_insert(new.clone()),
                }
                written.entry((record.key, new.clone())).or_default().push(next_version.1);
            }
            _ => {}
        }
    }
    confirm_unversioned_reads(history, &written, &mut confirmed);
    let state = |key: Key, version: i64| {
        if version == 0 {
            return Value::Null;
        }
        let value = confirmed.get(&(key, version)).or_else(|| possible.get(&(key, version)));
        Value::from_iter([value.cloned().unwrap_or_default(), version.into()])
    };
    let mut mismatches: Vec<Record> = Vec::new();
    let mut ambiguous_reads = 0;
    for (record, is_put) in history.records.iter_mut().zip(is_put) {
        let key = record.key;
        match (&mut record.operation, &mut record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(result))) => match split_versioned(result) {
                // Go encodes a missing value as the zero value of its type.
                Some((value, Some(0))) if is_zero_value(value) => {
                    *result = Value::Null;
                }
                Some((_, Some(_))) => {}
                // Infer a missing version from the value, if only one version had that value.
                unversioned => {
                    let value = unversioned.map_or(&*result, |(value, _)| value).clone();
                    match candidate_versions(key, &value, &written, &confirmed)[..] {
                        [version] => *result = state(key, version),
                        [] => *result = value,
                        _ => {
                            ambiguous_reads += 1;
                            record.outcome = Outcome::Unknown;
                        }
                    }
                }
            },
            (Operation::CompareAndSet { expected, new }, outcome) if is_put => {
                let Value::Integer(version) = *expected else { continue };
                let next_version = (key, version.saturating_add(1));
                if *outcome == Outcome::Ok(Reply::Done) && confirmed.get(&next_version) == Some(&*new) {
                    let versions = written.get(&(key, new.clone())).into_iter().flatten();
                    if versions.filter(|version| **version == next_version.1).count() == 1 {
                        *outcome = Outcome::Ok(Reply::Answer(true));
                    }
                }
                *expected = state(key, version);
                // If no client confirmed the value at the next version, give every put that may have created
                // it the same value, so that later puts can expect that value whichever one took effect.
                let value = if confirmed.contains_key(&next_version) {
                    Some(&*new)
                } else {
                    possible.get(&next_version)
                };
                *new = Value::from_iter([value.unwrap_or(new).clone(), next_version.1.into()]);
                if *outcome == Outcome::Ok(Reply::Done) {
                    let expected_state = expected.clone();
                    let mismatch =
                        Operation::CompareAndSet { expected: expected_state.clone(), new: expected_state };
                    let returned_false = Outcome::Ok(Reply::Answer(false));
                    *outcome = Outcome::Unknown;
                    mismatches.push(Record {
                        operation: mismatch,
                        outcome: returned_false,
                        ..record.clone()
                    });
                }
            }
            _ => {}
        }
    }
    let split = push_mismatches(history, mismatches);

    let left_out =
        (ambiguous_reads > 0).then_some(Note::LeftOut { count: ambiguous_reads, what: AMBIGUOUS_READS });
    std::iter::once(Note::PutIfVersion).chain(split).chain(left_out).collect()
}

/// Adds the compare-and-sets that returned `false`, one for each put whose result was "maybe". Each is
/// concurrent with the put that it came from, so it needs a separate client.
fn push_mismatches(history: &mut History, mismatches: Vec<Record>) -> Option<Note> {
    let puts = mismatches.len();
    let recorded_clients = history.clients.len();
    for mismatch in mismatches {
        let name = format!("{}, answer", history.client_name(mismatch.client));
        let client = ClientId(history.clients.intern(&name));
        history.records.push(Record { client, ..mismatch });
    }
    (puts > 0).then_some(Note::SplitPuts { puts, clients: history.clients.len() - recorded_clients })
}

/// Returns the versions at which `key` may have had `value`.
fn candidate_versions(
    key: Key,
    value: &Value,
    written: &VersionsByValue,
    confirmed: &ValuesByVersion,
) -> Vec<i64> {
    let known = confirmed.iter().filter(|((other_key, _), stored)| *other_key == key && *stored == value);
    let mut versions: Vec<i64> = known.map(|(&(_, version), _)| version).collect();
    // A read of `null` is explained by the initial state, so do not attribute it to an unconfirmed put.
    if *value != Value::Null {
        let attempted = written.get(&(key, value.clone())).into_iter().flatten();
        versions.extend(attempted.filter(|version| !confirmed.contains_key(&(key, **version))));
    }
    anachron_sorted::ascending(&mut versions);
    versions.dedup();
    versions
}

/// Confirms each value that a read returned without a version, if it can belong to only one version.
fn confirm_unversioned_reads(history: &History, written: &VersionsByValue, confirmed: &mut ValuesByVersion) {
    for record in history.records.iter().filter(|record| record.operation == Operation::Read) {
        let Outcome::Ok(Reply::Value(result)) = &record.outcome else { continue };
        let (value, None) = split_versioned(result).unwrap_or((result, None)) else { continue };
        if let [version] = candidate_versions(record.key, value, written, confirmed)[..] {
            confirmed.entry((record.key, version)).or_insert(value.clone());
        }
    }
}

/// Splits `[value, version]` into its two elements. The version is `None` if it is null.
fn split_versioned(result: &Value) -> Option<(&Value, Option<i64>)> {
    let Value::List(pair) = result else { return None };
    match &**pair {
        [value, Value::Integer(version)] => Some((value, Some(*version))),
        [value, Value::Null] => Some((value, None)),
        _ => None,
    }
}
