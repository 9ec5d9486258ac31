//! Verifies that a string has more or fewer copies of a character than its appends allow.
//!
//! ```text
//! append "a" ├──┤  append "ab" ├──┤  append "a" ├──┤     r→"aab" ├──┤     one "a" is missing
//! ```
//!
//! Unlike `splits`, this argument works if suffixes repeat, or if the string can be split in several ways. The counterexample is the
//! read, and one append of the character.
//!
//! # Proof
//!
//! Suppose that only appends change the string until the read returns. In a linearization, the read then returns the initial value
//! and the suffixes of some appends. They include each one that precedes the read, and none that failed or that follows it.

use anachron_history::Record;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, OperationForm};
use crate::{CheckOptions, Model};

/// The copies of one character that a read returned, and the numbers that the appends allow.
#[derive(Clone, Copy, Default)]
pub(crate) struct Copies {
    pub(crate) read: usize,
    pub(crate) min: usize,
    pub(crate) max: usize,
}

/// Returns the characters of which a read has an impossible number, or `None` if the argument does not apply.
pub(crate) fn miscounted_characters(
    object: &ObjectRecords<'_>,
    initial: &Value,
    read: &Record,
) -> Option<SortedMap<char, Copies>> {
    let (Operation::Read, Outcome::Ok(Reply::Value(Value::Text(text)))) = (&read.operation, &read.outcome)
    else {
        return None;
    };
    let mut counts: SortedMap<char, Copies> = SortedMap::new();
    let mut add = |piece: &str, is_certain: bool| {
        for character in piece.chars() {
            let copies = counts.entry(character).or_default();
            copies.min += usize::from(is_certain);
            copies.max += 1;
        }
    };
    match initial {
        Value::Text(initial) => add(initial, true),
        Value::Null => {}
        _ => return None,
    }
    for (_, record) in object.iter() {
        match &record.operation {
            _ if record.outcome == Outcome::Failed || read.precedes(record) => {}
            Operation::Read => {}
            Operation::Append(Value::Text(suffix)) => add(suffix, record.precedes(read)),
            _ => return None,
        }
    }
    for character in text.chars() {
        counts.entry(character).or_default().read += 1;
    }
    counts.retain(|_, copies| !(copies.min..=copies.max).contains(&copies.read));
    Some(counts)
}

/// Returns the character that refutes a counterexample of an append and a read, if there is one.
pub(crate) fn find_miscount(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> Option<(char, Copies)> {
    let &[first, second] = operations else { return None };
    let is_read_first = object.record(first.id).operation == Operation::Read;
    let (read, append) = if is_read_first { (first, second) } else { (second, first) };
    let Operation::Append(Value::Text(suffix)) = &object.record(append.id).operation else { return None };
    if options.model != Model::KeyValue || read.kept != OperationForm::AsItWas {
        return None;
    }
    let mut miscounted = miscounted_characters(object, &options.initial, object.record(read.id))?;
    miscounted.retain(|character, copies| {
        suffix.contains(*character) && (copies.read > copies.max || append.kept == OperationForm::AsItWas)
    });
    miscounted.into_iter().min_by_key(|(_, copies)| copies.max)
}
