//! Enumerates the candidate initial values of an object, up to equivalence.
//!
//! ```text
//! read → 50, cas 50→51, read → 51      candidates: 50, and one value that no operation mentions
//! ```
//!
//! An object with an unknown initial value is linearizable if some value explains its operations. It is not
//! linearizable if every candidate has a counterexample.
//!
//! # Proof
//!
//! Take a linearization from any initial value.
//!
//! *Registers and keys*: if no operation observes the initial value, a value that no operation mentions works
//! equally well. It must be a string, so that appends are legal. Otherwise some operation observes it,
//! possibly with suffixes appended, before the first operation that replaces it. That observer was called
//! before any replacing operation returned, and the initial value is the observed value without those
//! suffixes.
//!
//! *Lists*: the initial list is a prefix of the shortest list that was read, and the rest was appended.
//!
//! *Counters*: an observed value is the initial value plus a subset of the increments. The subset includes
//! all that returned before the observer's call, and none that were called after its return. Without an
//! observer, any initial value will do from which no order of the increments overflows. If there is no such
//! value, the candidates cannot be determined.
//!
//! *Semaphores*: if there are as many permits as are ever requested, no acquire has to wait. A smaller
//! positive number allows no additional behaviour. Zero is not a candidate, because it removes the upper
//! limit and so would make every unmatched release legal.

use std::collections::VecDeque;

use anachron_history::{Record, Timestamp};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::unobserved::may_mutate;
use crate::{CheckOptions, Model};

/// The maximum number of candidates.
const MAX_CANDIDATES: usize = 4_096;

/// Returns the candidate initial values, most likely first. Returns `None` if there are too many or they
/// cannot be determined, or if the model's initial state is fixed or has a value for each register.
pub(crate) fn initial_candidates(object: &ObjectRecords<'_>, options: &CheckOptions) -> Option<Vec<Value>> {
    let records: Vec<&Record> =
        object.iter().map(|(_, record)| record).filter(|record| record.outcome != Outcome::Failed).collect();
    let candidates = match options.model {
        Model::Register | Model::CasRegister | Model::KeyValue => register_candidates(&records),
        Model::List => Some(list_candidates(&records)),
        Model::Counter => counter_candidates(&records),
        Model::Semaphore => {
            let requested = records.iter().map(|record| match record.operation {
                Operation::AcquirePermits(permits) => permits,
                _ => 0,
            });
            // Use at least one permit, because a semaphore that starts with none is unbounded.
            Some(vec![Value::Integer(requested.fold(0, i64::saturating_add).max(1))])
        }
        Model::MultiRegister
        | Model::Transactions
        | Model::Mutex
        | Model::OwnedLock
        | Model::ReentrantLock
        | Model::FencingLock
        | Model::LeaderRegister
        | Model::Queue
        | Model::Stack
        | Model::PriorityQueue
        | Model::Deque
        | Model::Set
        | Model::Multiset => None,
    };
    candidates.filter(|values| values.len() <= MAX_CANDIDATES)
}

/// Returns the value that a successful read returned, or that a compare-and-set observed if it may have
/// swapped.
fn observed_value(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(value))) => Some(value),
        (Operation::CompareAndSet { .. }, Outcome::Ok(Reply::Answer(false))) => None,
        (Operation::CompareAndSet { expected, .. }, _) => Some(expected),
        _ => None,
    }
}

fn register_candidates(records: &[&Record]) -> Option<Vec<Value>> {
    let replaces_value =
        |record: &&Record| may_mutate(record) && !matches!(record.operation, Operation::Append(_));
    let first_replacement: Option<Timestamp> =
        records.iter().copied().filter(replaces_value).filter_map(Record::returned).min();
    let suffixes: SortedSet<&str> = records
        .iter()
        .copied()
        .filter_map(|record| match &record.operation {
            Operation::Append(Value::Text(suffix)) if !suffix.is_empty() => Some(&**suffix),
            _ => None,
        })
        .collect();
    let mut early: Vec<&Record> = records
        .iter()
        .copied()
        .filter(|record| first_replacement.is_none_or(|first_replacement| record.call <= first_replacement))
        .collect();
    anachron_sorted::by_key(&mut early, |record| record.call);
    let mut values: Vec<Value> = Vec::new();
    let mut seen: SortedSet<Value> = SortedSet::new();
    let mut queue: VecDeque<Value> = early.into_iter().filter_map(observed_value).cloned().collect();
    while let Some(value) = queue.pop_front() {
        if !seen.insert(value.clone()) {
            continue;
        }
        if let Value::Text(text) = &value {
            queue.extend(suffixes.iter().filter_map(|suffix| text.strip_suffix(suffix)).map(Value::from));
            // Appending to null is equivalent to appending to the empty string.
            if text.is_empty() && !suffixes.is_empty() {
                queue.push_back(Value::Null);
            }
        }
        values.push(value);
        if values.len() > MAX_CANDIDATES {
            return None;
        }
    }
    let mentioned = records
        .iter()
        .flat_map(|record| record.operation.arguments().into_iter().chain(observed_value(record).cloned()));
    let longest = mentioned.map(|value| value.to_string().len()).max().unwrap_or(0);
    // A fresh string: it is longer than every mentioned value, so appends cannot turn it into any of them.
    values.push(Value::Text("?".repeat(longest + 1).into()));
    Some(values)
}

fn list_candidates(records: &[&Record]) -> Vec<Value> {
    let appended: SortedSet<&Value> = records
        .iter()
        .copied()
        .filter_map(
            |record| if let Operation::Append(element) = &record.operation { Some(element) } else { None },
        )
        .collect();
    let reads = records.iter().filter_map(|record| match observed_value(record) {
        Some(Value::List(elements)) => Some(&**elements),
        Some(_) => Some(&[][..]),
        None => None,
    });
    let shortest = reads.min_by_key(|elements| elements.len()).unwrap_or(&[]);
    let suffix_len = shortest.iter().rev().take_while(|element| appended.contains(element)).count();
    let min_len = shortest.len() - suffix_len;
    (min_len..=shortest.len()).map(|length| shortest[..length].iter().cloned().collect()).collect()
}

fn counter_candidates(records: &[&Record]) -> Option<Vec<Value>> {
    let amount =
        |record: &Record| if let Operation::Increment(amount) = record.operation { amount } else { 0 };
    // The counter's value just before the operation.
    let before = |record: &Record| match &record.outcome {
        Outcome::Ok(Reply::Value(Value::Integer(observed))) => {
            Some(i128::from(*observed) - i128::from(amount(record)))
        }
        _ => None,
    };
    let Some((observer, count)) = records
        .iter()
        .filter_map(|&record| Some((record, before(record)?)))
        .min_by_key(|(record, _)| record.returned())
    else {
        let amounts = || records.iter().map(|&record| i128::from(amount(record)));
        let lowest = i128::from(i64::MIN) - amounts().filter(|&amount| amount < 0).sum::<i128>();
        let highest = i128::from(i64::MAX) - amounts().filter(|&amount| amount > 0).sum::<i128>();
        let initial = (lowest <= highest).then(|| 0_i128.clamp(lowest, highest))?;
        return Some(vec![Value::Integer(i64::try_from(initial).ok()?)]);
    };
    let mut sums = SortedSet::from([0_i128]);
    for record in records
        .iter()
        .copied()
        .filter(|record| !std::ptr::eq(*record, observer) && !observer.precedes(record))
    {
        let amount = i128::from(amount(record));
        let shifted = sums.iter().map(|sum| sum + amount);
        if record.precedes(observer) {
            sums = shifted.collect();
        } else {
            let shifted: Vec<i128> = shifted.collect();
            sums.extend(shifted);
        }
        if sums.len() > MAX_CANDIDATES {
            return None;
        }
    }
    Some(sums.iter().filter_map(|sum| i64::try_from(count - sum).ok()).map(Value::Integer).collect())
}
