//! Reads a key with versions as a register that holds its value and version together.
//!
//! ```text
//! put a if version 0 → ok, read → a, version 1      what the file tells
//! cas null→[a,1] → true,   read → [a,1]             what it becomes
//! ```
//!
//! A put replaces the value if the key has the version that it names, which is 0 if there was no put yet; then the version grows by
//! one. So no version comes back, and the value at each is one that a read showed or a put left there.
//!
//! A put may answer that it was carried out *or* found another version, as a client does that asked twice. By its return the key
//! has another version in any case. So it becomes a compare-and-set of unknown outcome, which may take effect later too, and one
//! that was refused at the same time.

use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::Note;
use crate::{History, Record};

/// The value that a key has at each version, as far as anybody saw it or may have put it there.
type Values = SortedMap<(Key, i64), Value>;

/// Rewrites the operations on keys with versions. `puts` are the records of the puts: each a compare-and-set from a version.
pub(super) fn settle(history: &mut History, puts: &[usize]) -> Vec<Note> {
    let mut is_put = vec![false; history.records.len()];
    for &index in puts {
        is_put[index] = true;
    }
    let (mut seen, mut possible) = (Values::new(), Values::new());
    for (record, is_put) in history.records.iter().zip(&is_put) {
        match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(shown))) => {
                if let Some((value, Some(version))) = parts(shown) {
                    seen.entry((record.key, version)).or_insert(value.clone());
                }
            }
            (Operation::CompareAndSet { expected: Value::Integer(version), new }, outcome) if *is_put => {
                let after = (record.key, version.saturating_add(1));
                match outcome {
                    Outcome::Ok(Reply::Answer(true)) => _ = seen.entry(after).or_insert(new.clone()),
                    Outcome::Ok(Reply::Answer(false)) | Outcome::Failed => {}
                    _ => _ = possible.entry(after).or_insert(new.clone()),
                }
            }
            _ => {}
        }
    }
    let state = |key: Key, version: i64| {
        if version == 0 {
            return Value::Null;
        }
        let value = seen.get(&(key, version)).or_else(|| possible.get(&(key, version)));
        Value::from_iter([value.cloned().unwrap_or_default(), version.into()])
    };
    let mut refusals: Vec<Record> = Vec::new();
    let mut without_version = 0;
    for (record, is_put) in history.records.iter_mut().zip(is_put) {
        let key = record.key;
        match (&mut record.operation, &mut record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(shown))) => match parts(shown) {
                Some((_, Some(0))) => *shown = Value::Null,
                Some((_, Some(_))) => {}
                // Without a version, the value tells which it was, if it was there once.
                told => {
                    let value = told.map_or(&*shown, |(value, _)| value).clone();
                    let mut versions = seen.iter().filter(|((of, _), held)| *of == key && **held == value);
                    match (versions.next(), versions.next()) {
                        (Some((&(_, version), _)), None) => *shown = state(key, version),
                        (None, _) => *shown = value,
                        (Some(_), Some(_)) => {
                            without_version += 1;
                            record.outcome = Outcome::Unknown;
                        }
                    }
                }
            },
            (Operation::CompareAndSet { expected, new }, outcome) if is_put => {
                let Value::Integer(version) = *expected else { continue };
                let after = (key, version.saturating_add(1));
                *expected = state(key, version);
                // What nobody saw may be any of those that were put there.
                let value = if seen.contains_key(&after) { Some(&*new) } else { possible.get(&after) };
                *new = Value::from_iter([value.unwrap_or(new).clone(), after.1.into()]);
                if *outcome == Outcome::Ok(Reply::Done) {
                    let same = expected.clone();
                    let refused = Operation::CompareAndSet { expected: same.clone(), new: same };
                    let answer = Outcome::Ok(Reply::Answer(false));
                    *outcome = Outcome::Unknown;
                    refusals.push(Record { operation: refused, outcome: answer, ..record.clone() });
                }
            }
            _ => {}
        }
    }
    for refusal in refusals {
        let name = format!("{}, answer", history.client_name(refusal.client));
        let client = ClientId(history.clients.number(&name));
        history.records.push(Record { client, ..refusal });
    }
    let what = "unversioned reads of a value that was written more than once";
    let left_out = (without_version > 0).then_some(Note::LeftOut { count: without_version, what });
    std::iter::once(Note::PutIfVersion).chain(left_out).collect()
}

/// The value and the version of `[value, version]`.
fn parts(shown: &Value) -> Option<(&Value, Option<i64>)> {
    match shown {
        Value::List(pair) => match &**pair {
            [value, Value::Integer(version)] => Some((value, Some(*version))),
            [value, Value::Null] => Some((value, None)),
            _ => None,
        },
        _ => None,
    }
}
