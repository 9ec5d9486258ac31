//! Checks facts about collection elements that were removed too often, went missing or were reordered.
//!
//! ```text
//! enqueue a ├──┤   enqueue b ├──┤   dequeue → b ├──┤     reordered: a should have come first
//! ```
//!
//! Most violations of a collection involve one or two elements, and contradict one of these rules:
//! - An element is not removed more often than it was inserted.
//! - An element is present from its insertion until its removal.
//! - The collection's model determines which of two present elements is removed first.
//! - A read of a list returns its elements in append order, and a list never loses an element.
//!
//! The operations that may have inserted or removed an element are taken from the entire history. A dequeue,
//! pop or extract-min with an unknown outcome may have removed any element.
//!
//! The `detectors` submodule builds explanations from these facts.

pub(crate) mod detectors;

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::checks::{count_distinct, same_set};
use super::fact::{ElementFact, Fact};
use super::subject::Subject;
use crate::Model;
use crate::object::elements;
use crate::operations::{element_to_insert, removes_next, result_of};

/// Returns the element that an operation inserts if it takes effect. An add that returned false inserts none.
pub(crate) fn inserted_element<'a>(subject: &Subject<'a>, id: OperationId) -> Option<&'a Value> {
    let record = subject.record(id);
    if record.outcome == Outcome::Ok(Reply::Answer(false)) {
        return None;
    }
    element_to_insert(&record.operation)
}

/// Returns whether the operation may have removed the element.
pub(crate) fn may_remove(subject: &Subject<'_>, id: OperationId, element: &Value) -> bool {
    let record = subject.record(id);
    match (&record.operation, &record.outcome) {
        (_, Outcome::Failed) => false,
        (Operation::Remove(removed), outcome) => {
            removed == element && *outcome != Outcome::Ok(Reply::Answer(false))
        }
        (operation, Outcome::Ok(Reply::Value(removed))) if removes_next(operation) => removed == element,
        (operation, _) => removes_next(operation),
    }
}

/// Returns the elements that a read of the entire collection returned.
pub(crate) fn read_elements(subject: &Subject<'_>, id: OperationId) -> Option<Vec<Value>> {
    let record = subject.record(id);
    if record.operation == Operation::Read { elements(result_of(record)?) } else { None }
}

/// Returns the element that the operation removed, according to its result.
pub(crate) fn removed_element<'a>(subject: &Subject<'a>, id: OperationId) -> Option<&'a Value> {
    let record = subject.record(id);
    match (&record.operation, &record.outcome) {
        (operation, Outcome::Ok(Reply::Value(element))) if removes_next(operation) => {
            (*element != Value::Null).then_some(element)
        }
        (Operation::Remove(element), Outcome::Ok(Reply::Answer(true))) => Some(element),
        _ => None,
    }
}

/// Returns `Some(true)` if the operation observed the element as present, `Some(false)` if it observed it as
/// absent, and `None` if it implies neither.
fn observed_presence(subject: &Subject<'_>, id: OperationId, element: &Value) -> Option<bool> {
    let record = subject.record(id);
    let Outcome::Ok(reply) = &record.outcome else { return None };
    match (&record.operation, reply) {
        (operation, Reply::Value(Value::Null)) if removes_next(operation) => Some(false),
        (operation, Reply::Value(removed)) if removes_next(operation) => (removed == element).then_some(true),
        (Operation::Contains(argument) | Operation::Remove(argument), Reply::Answer(result)) => {
            (argument == element).then_some(*result)
        }
        (Operation::Add(argument), Reply::Answer(result)) if subject.model() == Model::Set => {
            (argument == element).then_some(!result)
        }
        _ => read_elements(subject, id).map(|contents| contents.contains(element)),
    }
}

/// Returns the number of copies of the element that the operation observed.
fn observed_count(subject: &Subject<'_>, id: OperationId, element: &Value) -> usize {
    match read_elements(subject, id) {
        Some(contents) => contents.iter().filter(|other| *other == element).count(),
        None => usize::from(observed_presence(subject, id, element) == Some(true)),
    }
}

/// Returns an [`ElementFact::AllTaken`] fact if every copy of the element is known to have been removed.
fn all_removed_fact(subject: &Subject<'_>, element: &Value) -> Option<Fact> {
    let removals = subject.non_failed().filter(|&id| removed_element(subject, id) == Some(element)).collect();
    let inserts = inserts_of(subject, element, None);
    let fact = Fact::Element(ElementFact::AllTaken { element: element.clone(), inserts, takers: removals });
    fact.holds(subject, &[]).then_some(fact)
}

/// Returns whether the element is definitely present just after the operation, or definitely absent if
/// `present` is false.
fn implies_presence(subject: &Subject<'_>, id: OperationId, element: &Value, present: bool) -> bool {
    let record = subject.record(id);
    if !subject.is_ok(id) {
        return false;
    }
    match &record.operation {
        Operation::Contains(_) | Operation::Read => observed_presence(subject, id, element) == Some(present),
        Operation::Remove(removed) => !present && subject.model() == Model::Set && removed == element,
        _ => present && inserted_element(subject, id) == Some(element),
    }
}

/// Returns whether the element may be in the initial contents, which only a list can have.
fn may_contain_initially(subject: &Subject<'_>, element: &Value) -> bool {
    subject.model() == Model::List
        && elements(subject.initial()).is_none_or(|initial| initial.contains(element))
}

/// Returns the possible insertions of the element, except those that started after `until` returned.
fn inserts_of(subject: &Subject<'_>, element: &Value, until: Option<OperationId>) -> Vec<OperationId> {
    let started_in_time = |id: &OperationId| until.is_none_or(|until| !subject.precedes(until, *id));
    subject
        .non_failed()
        .filter(|&id| inserted_element(subject, id) == Some(element))
        .filter(started_in_time)
        .collect()
}

/// Returns whether the element `present` must be removed before the operation `at` can remove the element
/// `removed`. `insert` is the insertion of `present`, and `inserts` are the possible insertions of `removed`.
fn must_be_removed_first(
    subject: &Subject<'_>,
    (insert, present): (OperationId, &Value),
    (at, removed): (OperationId, &Value),
    inserts: &[OperationId],
) -> bool {
    match subject.model() {
        Model::Queue => inserts.iter().all(|&other| subject.precedes(insert, other)),
        Model::Stack => {
            subject.precedes(insert, at) && inserts.iter().rev().all(|&other| subject.precedes(other, insert))
        }
        Model::Deque => {
            let Operation::PopAt(end) = subject.record(at).operation else { return false };
            let is_near = |id: OperationId| matches!(subject.record(id).operation, Operation::PushAt(other, _) if other == end);
            if is_near(insert) {
                subject.precedes(insert, at)
                    && inserts.iter().all(|&other| !is_near(other) || subject.precedes(other, insert))
            } else {
                inserts.iter().all(|&other| !is_near(other) && subject.precedes(insert, other))
            }
        }
        Model::PriorityQueue => subject.precedes(insert, at) && present < removed,
        _ => false,
    }
}

impl ElementFact {
    /// Returns whether the fact is true of the entire history or follows from the `earlier` facts.
    #[allow(clippy::too_many_lines)] // one match arm per fact
    pub(crate) fn holds(&self, subject: &Subject<'_>, earlier: &[Fact]) -> bool {
        let has_premise = |predicate: &dyn Fn(&Self) -> bool| {
            earlier.iter().any(|fact| matches!(fact, Fact::Element(fact) if predicate(fact)))
        };
        match self {
            Self::Inserts { element, inserts, until } => {
                !may_contain_initially(subject, element)
                    && same_set(inserts, inserts_of(subject, element, *until))
            }
            Self::TooOften { element, takers: observers, times, inserts } => {
                let is_removal = |id: &OperationId| removed_element(subject, *id) == Some(element);
                let actual: usize = observers.iter().map(|&id| observed_count(subject, id, element)).sum();
                let return_time = |id: OperationId| subject.record(id).returned();
                count_distinct(observers) == observers.len()
                    && (observers.len() == 1 || observers.iter().all(is_removal))
                    && observers.iter().all(|&id| subject.includes(id) && subject.is_ok(id))
                    && actual == *times
                    && times > inserts
                    && has_premise(&|fact| {
                        matches!(fact, Self::Inserts { element: e, inserts: i, until }
                            if e == element
                                && i.len() == *inserts
                                && until.is_none_or(|until| observers.iter().all(|&id| return_time(id) <= return_time(until))))
                    })
            }
            Self::AllTaken { element, inserts, takers: removals } => {
                subject.model() != Model::List
                    && count_distinct(removals) == inserts.len()
                    && removals
                        .iter()
                        .all(|&id| subject.includes(id) && removed_element(subject, id) == Some(element))
                    && same_set(inserts, inserts_of(subject, element, None))
            }
            Self::NoneBetween { element, removes, since, at } => {
                let all_removed =
                    has_premise(&|fact| matches!(fact, Self::AllTaken { element: e, .. } if e == element));
                let is_outside = |id: OperationId| {
                    id == *since || id == *at || subject.precedes(id, *since) || subject.precedes(*at, id)
                };
                subject.includes(*since)
                    && subject.includes(*at)
                    && subject
                        .non_failed()
                        .filter(|&id| {
                            if *removes {
                                may_remove(subject, id, element) && (subject.is_ok(id) || !all_removed)
                            } else {
                                inserted_element(subject, id) == Some(element)
                            }
                        })
                        .all(is_outside)
            }
            Self::MustBeInside { element, inside: present, since, at } => {
                implies_presence(subject, *since, element, *present)
                    && subject.precedes(*since, *at)
                    && observed_presence(subject, *at, element) == Some(!present)
                    && (*present || subject.model() == Model::Set)
                    && has_premise(&|fact| {
                        matches!(fact, Self::NoneBetween { element: e, removes, since: s, at: a }
                            if e == element && removes == present && s == since && a == at)
                    })
            }
            Self::Overtook { taken: removed, inside: present, insert, at } => {
                let inserts = inserts_of(subject, removed, Some(*at));
                must_be_removed_first(subject, (*insert, present), (*at, removed), &inserts)
                    && present != removed
                    && implies_presence(subject, *insert, present, true)
                    && removed_element(subject, *at) == Some(removed)
                    && has_premise(&|fact| {
                        matches!(fact, Self::NoneBetween { element: e, removes: true, since, at: a }
                            if e == present && since == insert && a == at)
                    })
                    && (subject.model() == Model::PriorityQueue
                        || has_premise(&|fact| {
                            matches!(fact, Self::Inserts { element, inserts: i, .. }
                                if element == removed && inserts.iter().all(|id| i.contains(id)))
                        }))
            }
            Self::Refused(add) => {
                subject.model() == Model::Multiset
                    && subject.includes(*add)
                    && matches!(subject.record(*add).operation, Operation::Add(_))
                    && subject.record(*add).outcome == Outcome::Ok(Reply::Answer(false))
            }
            Self::Lacks { append, read } => {
                subject.model() == Model::List
                    && subject.is_ok(*append)
                    && subject.precedes(*append, *read)
                    && inserted_element(subject, *append).is_some_and(|element| {
                        read_elements(subject, *read).is_some_and(|contents| !contents.contains(element))
                    })
            }
            Self::Disagree { first, second } => {
                let (Some(a), Some(b)) = (read_elements(subject, *first), read_elements(subject, *second))
                else {
                    return false;
                };
                subject.model() == Model::List
                    && !b.starts_with(&a)
                    && (subject.precedes(*first, *second) || !a.starts_with(&b))
            }
            Self::WrongOrder { read, first, second } => {
                let (Some(first_element), Some(second_element)) =
                    (inserted_element(subject, *first), inserted_element(subject, *second))
                else {
                    return false;
                };
                let is_only_append = |element: &Value, append: OperationId| {
                    has_premise(&|fact| {
                        matches!(fact, Self::Inserts { element: e, inserts, .. }
                            if e == element && *inserts == [append])
                    })
                };
                let position = |element: &Value| {
                    read_elements(subject, *read)
                        .and_then(|contents| contents.iter().position(|other| other == element))
                };
                subject.precedes(*first, *second)
                    && is_only_append(first_element, *first)
                    && is_only_append(second_element, *second)
                    && matches!((position(first_element), position(second_element)), (Some(first_index), Some(second_index)) if second_index < first_index)
            }
        }
    }
}
