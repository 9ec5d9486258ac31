//! Verifies the omissions of a counterexample for a collection, which may omit all operations on an element.
//!
//! ```text
//! enqueue a, enqueue b, enqueue c, dequeue → b, dequeue → a     counterexample: all but enqueue c
//! ```
//!
//! A counterexample for a queue, stack, priority queue, deque, multiset or list concerns the elements that
//! its operations mention. It may omit:
//! - *Observers*: reads, membership tests, peeks, and removals that found the collection empty.
//! - *Operations on other elements*.
//! - *Late operations*, which were called after all required operations had returned. An append to a list is
//!   late if it was called after all required reads that contain its element had returned.
//! - *Removals of unknown outcome*, if they are late, or if other operations removed the counterexample's
//!   elements as many times as they may have been inserted.
//!
//! An element that appears only in the results of reads is taken into account if every omitted update of that
//! element is late. Otherwise it is removed from those results.
//!
//! # Proof
//!
//! Take a linearization and truncate it after the last required operation. Delete all operations on an
//! element, and delete the element from every read result. The other elements are still removed in the same
//! order, and a collection that was empty is still empty. In a list, only a read that contains an element
//! depends on its append, and every read after the append contains the element. If no such read remains,
//! only other appends follow, and they are legal in any state. A removal of unknown outcome cannot have
//! removed an element of the counterexample, because that element would be removed once too often.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::{ObjectRecords, included_ids, read_elements};
use super::{CounterexampleOperation, Flaw, OperationForm};
use crate::{CheckOptions, Model};

/// How an operation accesses the elements of a collection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Access<'h> {
    /// Inserts this element.
    Insert(&'h Value),
    /// Removes or looks up this element.
    RemoveOrQuery(&'h Value),
    /// May have removed any element.
    RemoveAny,
    /// Concerns no single element: a full read, or an observation that the collection is empty.
    None,
}

fn access(record: &Record) -> Access<'_> {
    match (&record.operation, &record.outcome) {
        (
            Operation::Enqueue(element)
            | Operation::Push(element)
            | Operation::Insert(element)
            | Operation::Add(element)
            | Operation::Append(element)
            | Operation::PushAt(_, element),
            _,
        ) => Access::Insert(element),
        (Operation::Remove(element) | Operation::Contains(element), _) => Access::RemoveOrQuery(element),
        (Operation::Peek | Operation::PeekAt(_), Outcome::Ok(Reply::Value(element)))
            if *element != Value::Null =>
        {
            Access::RemoveOrQuery(element)
        }
        (Operation::Dequeue | Operation::Pop | Operation::ExtractMin | Operation::PopAt(_), outcome) => {
            match outcome {
                Outcome::Ok(Reply::Value(Value::Null)) => Access::None,
                Outcome::Ok(Reply::Value(element)) => Access::RemoveOrQuery(element),
                _ => Access::RemoveAny,
            }
        }
        _ => Access::None,
    }
}

/// Returns whether the operation may have changed the object.
fn may_mutate(record: &Record) -> bool {
    let is_query =
        matches!(record.operation, Operation::Contains(_) | Operation::Peek | Operation::PeekAt(_))
            || matches!(
                (&record.operation, &record.outcome),
                (Operation::Remove(_), Outcome::Ok(Reply::Answer(false)))
            );
    !is_query && access(record) != Access::None
}

/// Verifies that every omitted operation may be omitted. Returns the elements to which full reads are
/// restricted.
pub(super) fn verify_omissions(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> Result<SortedSet<Value>, Flaw> {
    let is_list = options.model == Model::List;
    let included = included_ids(operations);
    let mut mentioned: BTreeSet<&Value> = BTreeSet::new();
    let required: Vec<&Record> = operations
        .iter()
        .filter(|entry| entry.kept != OperationForm::AsUnknown)
        .map(|entry| object.record(entry.id))
        .collect();
    for operation in operations {
        if let Access::Insert(element) | Access::RemoveOrQuery(element) = access(object.record(operation.id))
        {
            mentioned.insert(element);
        }
    }
    let reads: Vec<&[Value]> = required.iter().filter_map(|record| read_elements(record)).collect();
    let initial = match &options.initial {
        Value::List(initial) if is_list && !reads.is_empty() => &**initial,
        _ => &[],
    };
    let seen = reads.iter().copied().flatten().chain(initial);
    let mut relevant: BTreeSet<&Value> = anachron_sorted::insert_all(mentioned.iter().copied().chain(seen));
    let not_failed = || object.iter().filter(|(_, record)| record.outcome != Outcome::Failed);
    // For each element of the counterexample, its possible insertions minus its definite removals.
    let mut balance: BTreeMap<&Value, i64> = BTreeMap::new();
    for (_, record) in not_failed() {
        match access(record) {
            Access::Insert(element) if mentioned.contains(element) => {
                *balance.entry(element).or_insert(0) += 1;
            }
            Access::RemoveOrQuery(element) if mentioned.contains(element) && may_mutate(record) => {
                *balance.entry(element).or_insert(0) -= i64::from(matches!(record.outcome, Outcome::Ok(_)));
            }
            _ => {}
        }
    }
    let any_remaining = balance.values().any(|&count| count > 0);
    let contents: Vec<Option<SortedSet<&Value>>> =
        required.iter().map(|record| Some(read_elements(record)?.iter().collect())).collect();
    for (id, mutator) in not_failed().filter(|(id, record)| !included.contains(id) && may_mutate(record)) {
        let may_precede_required = |element: Option<&Value>| {
            required.iter().zip(&contents).any(|(record, list)| {
                let depends =
                    !is_list || list.as_ref().is_some_and(|list| element.is_none_or(|e| list.contains(&e)));
                depends && !record.precedes(mutator)
            })
        };
        match access(mutator) {
            Access::RemoveAny if any_remaining && may_precede_required(None) => return Err(Flaw::Needed(id)),
            Access::Insert(element) | Access::RemoveOrQuery(element)
                if relevant.contains(element) && may_precede_required(Some(element)) =>
            {
                if mentioned.contains(element) {
                    return Err(Flaw::Needed(id));
                }
                relevant.remove(element);
            }
            _ => {}
        }
    }
    Ok(relevant.into_iter().cloned().collect())
}
