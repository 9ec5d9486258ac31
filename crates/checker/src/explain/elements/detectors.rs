//! Detectors for collections and lists.
//!
//! [`ElementFact::holds`] checks every proposed fact before it is reported.

use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Value};

use super::{
    all_removed_fact, implies_presence, inserted_element, inserts_of, may_contain_initially,
    must_be_removed_first, observed_count, observed_presence, read_elements, removed_element,
};
use crate::explain::appends::diverging_reads;
use crate::explain::candidate::{Candidate, ids_of, step_after};
use crate::explain::fact::{ElementFact, Fact};
use crate::explain::kind::AnomalyKind;
use crate::explain::render::{Renderer, format_occurrences};
use crate::explain::subject::Subject;
use crate::operations::element_of;
use crate::{Budget, CounterexampleOperation, Model};

/// Returns the distinct elements that the counterexample involves.
pub(crate) fn involved_elements(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
) -> Vec<Value> {
    let mut elements = suspicious_elements(subject, counterexample);
    for op in counterexample {
        elements.extend(inserted_element(subject, op.id).cloned());
        elements.extend(removed_element(subject, op.id).cloned());
        if let Operation::Contains(element) | Operation::Remove(element) | Operation::Add(element) =
            &subject.record(op.id).operation
        {
            elements.push(element.clone());
        }
    }
    anachron_sorted::by(&mut elements, Ord::cmp);
    elements.dedup();
    elements
}

/// Returns the elements that the counterexample's reads returned, except those that cannot be at fault: every read has them
/// once, and the only operation on them is an insertion that started in time. Each element costs the detectors a scan.
fn suspicious_elements(subject: &Subject<'_>, counterexample: &[CounterexampleOperation]) -> Vec<Value> {
    let mut reads = Vec::new();
    let mut sightings = Vec::new();
    for op in counterexample {
        if let Some(elements) = read_elements(subject, op.id) {
            reads.push(op.id);
            sightings.extend(elements.into_iter().map(|element| (element, op.id)));
        }
    }
    if sightings.is_empty() {
        return Vec::new();
    }
    let accesses =
        SortedMap::grouped(subject.non_failed().filter_map(|id| Some((element_of(subject.record(id))?, id))));
    let mut readers = SortedMap::grouped(sightings);
    readers.retain(|element, readers| match accesses.get(element).map(Vec::as_slice) {
        Some(&[insert]) if *readers == reads && inserted_element(subject, insert).is_some() => {
            reads.iter().any(|&read| subject.precedes(read, insert))
        }
        _ => true,
    });
    readers.into_keys().collect()
}

/// Returns an explanation step that consists of one fact.
pub(super) fn element_step(fact: ElementFact) -> Vec<Fact> {
    vec![Fact::Element(fact)]
}

/// Returns one explanation step per operation, sorted by call time. If the previous operation returned before
/// a step's operation started, the step also states that.
pub(crate) fn operation_steps(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Vec<Fact>> {
    let mut ids = ids.to_vec();
    anachron_sorted::by_key(&mut ids, |&id| subject.call_order(id));
    ids.dedup();
    let previous = std::iter::once(None).chain(ids.iter().copied().map(Some));
    previous.zip(&ids).map(|(previous, &id)| step_after(subject, previous, id)).collect()
}

/// The maximum number of insertions described individually.
pub(super) const MAX_LISTED: usize = 6;

/// Finds elements observed more often than they were inserted: garbage reads, future reads, duplicate
/// deliveries and duplicate appends.
pub(crate) fn find_excess_copies(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let ok_ops = subject.ok_by_return(&ids_of(counterexample));
    let mut candidates = Vec::new();
    for value in involved_elements(subject, counterexample) {
        if budget.stopped() {
            break;
        }
        let removals: Vec<OperationId> =
            ok_ops.iter().copied().filter(|&id| removed_element(subject, id) == Some(&value)).collect();
        let singles = ok_ops.iter().map(|&id| vec![id]);
        let groups = (1..=removals.len()).skip(1).map(|count| removals[..count].to_vec());
        let all_inserts = inserts_of(subject, &value, None);
        for group in singles.chain(groups).take_while(|_| !budget.stopped()) {
            let observed: usize = group.iter().map(|&id| observed_count(subject, id, &value)).sum();
            let last = *group.last().expect("groups are non-empty");
            let prior_inserts: Vec<OperationId> =
                all_inserts.iter().copied().filter(|&id| !subject.precedes(last, id)).collect();
            if observed <= prior_inserts.len() || may_contain_initially(subject, &value) {
                continue;
            }
            let until = (prior_inserts.len() < all_inserts.len()).then_some(last);
            let kind = match (all_inserts.len(), prior_inserts.len(), subject.model()) {
                (0, _, _) => AnomalyKind::Phantom,
                (_, 0, _) => AnomalyKind::FromTheFuture,
                (_, _, Model::List) => AnomalyKind::DuplicateAppend,
                _ => AnomalyKind::DeliveredTwice,
            };
            let action = renderer.operation(last);
            let headline = match kind {
                AnomalyKind::Phantom if !subject.failed_insertions(&value).is_empty() => {
                    format!("{action}, but no attempt to insert {value} succeeded")
                }
                AnomalyKind::Phantom => format!("{action}, but {value} was never inserted"),
                AnomalyKind::FromTheFuture => format!("{action} before any insertion of {value} had started"),
                _ if group.len() > 1 => {
                    format!(
                        "{action}; in total, {value} was removed {} but inserted only {}",
                        format_occurrences(observed),
                        format_occurrences(prior_inserts.len())
                    )
                }
                _ => format!(
                    "{action}, which contains {value} {}, but it was inserted only {}",
                    format_occurrences(observed),
                    format_occurrences(prior_inserts.len())
                ),
            };
            let mut listed = group.clone();
            if prior_inserts.len() <= MAX_LISTED {
                listed.extend(&prior_inserts);
            }
            let mut sentences = operation_steps(subject, &listed);
            let inserts = prior_inserts.len();
            sentences.push(element_step(ElementFact::Inserts {
                element: value.clone(),
                inserts: prior_inserts,
                until,
            }));
            sentences.push(element_step(ElementFact::TooOften {
                element: value.clone(),
                takers: group,
                times: observed,
                inserts,
            }));
            candidates.push(Candidate { kind, headline, sentences });
            break;
        }
    }
    // Prefer shorter explanations.
    anachron_sorted::by_key(&mut candidates, |candidate| candidate.sentences.len());
    candidates
}

/// Finds an add to a multiset that returned false.
pub(crate) fn find_rejected_add(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let rejected =
        subject.ok_by_return(ids).into_iter().find(|&add| ElementFact::Refused(add).holds(subject, &[]));
    let to_candidate = |add: OperationId| Candidate {
        kind: AnomalyKind::FalseRefusal,
        headline: format!("{}, but a multiset accepts duplicates", renderer.operation(add)),
        sentences: vec![vec![Fact::Did(add)], element_step(ElementFact::Refused(add))],
    };
    rejected.map(to_candidate).into_iter().collect()
}

/// Returns the steps that state `fact`, an [`ElementFact::NoneBetween`], and any premise that it needs.
/// Returns `None` if it cannot be established.
fn none_between_steps(subject: &Subject<'_>, fact: ElementFact) -> Option<Vec<Vec<Fact>>> {
    if fact.holds(subject, &[]) {
        return Some(vec![element_step(fact)]);
    }
    let ElementFact::NoneBetween { element: value, removes: true, .. } = &fact else { return None };
    let all_removed = all_removed_fact(subject, value)?;
    fact.holds(subject, std::slice::from_ref(&all_removed))
        .then(|| vec![vec![all_removed], element_step(fact)])
}

/// Finds a missing element, or a stale read of an element that was absent from a set.
pub(crate) fn find_missing_element(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let ok_ops = subject.ok_by_return(&ids_of(counterexample));
    for value in involved_elements(subject, counterexample) {
        if budget.stopped() {
            break;
        }
        for (&at, present) in ok_ops.iter().flat_map(|at| [(at, true), (at, false)]) {
            if observed_presence(subject, at, &value) != Some(!present) || subject.model() == Model::List {
                continue;
            }
            for &since in ok_ops.iter().filter(|&&since| implies_presence(subject, since, &value, present)) {
                if budget.stopped() {
                    return Vec::new();
                }
                let none_between =
                    ElementFact::NoneBetween { element: value.clone(), removes: present, since, at };
                let conclusion =
                    ElementFact::MustBeInside { element: value.clone(), inside: present, since, at };
                let facts = [Fact::Element(none_between.clone())];
                if !conclusion.holds(subject, &facts) {
                    continue;
                }
                let Some(steps) = none_between_steps(subject, none_between) else { continue };
                let action = renderer.operation(at);
                let (kind, headline) = if present {
                    (
                        AnomalyKind::Vanished,
                        format!("{action}, but {} still contained {value}", renderer.object()),
                    )
                } else {
                    (
                        AnomalyKind::StaleRead,
                        format!("{action}, but {} no longer contained {value}", renderer.object()),
                    )
                };
                let mut sentences = operation_steps(subject, &[since, at]);
                sentences.extend(steps);
                sentences.push(element_step(conclusion));
                return vec![Candidate { kind, headline, sentences }];
            }
        }
    }
    Vec::new()
}

/// Finds the removal of an element while another, which had to be removed first, was still present.
pub(crate) fn find_reordering(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let ok_ops = subject.ok_by_return(&ids_of(counterexample));
    for &at in &ok_ops {
        let Some(removed) = removed_element(subject, at) else { continue };
        if budget.stopped() {
            break;
        }
        let inserts = inserts_of(subject, removed, Some(at));
        let until = (inserts.len() < inserts_of(subject, removed, None).len()).then_some(at);
        for &insert in &ok_ops {
            let Some(present) = inserted_element(subject, insert).filter(|present| *present != removed)
            else {
                continue;
            };
            if !must_be_removed_first(subject, (insert, present), (at, removed), &inserts) {
                continue;
            }
            if budget.stopped() {
                return Vec::new();
            }
            let none_between =
                ElementFact::NoneBetween { element: present.clone(), removes: true, since: insert, at };
            let Some(steps) = none_between_steps(subject, none_between.clone()) else { continue };
            let insertions =
                ElementFact::Inserts { element: removed.clone(), inserts: inserts.clone(), until };
            let conclusion =
                ElementFact::Overtook { taken: removed.clone(), inside: present.clone(), insert, at };
            let facts = [Fact::Element(none_between.clone()), Fact::Element(insertions.clone())];
            if !conclusion.holds(subject, &facts) {
                continue;
            }
            let mut listed = vec![insert, at];
            if inserts.len() <= MAX_LISTED {
                listed.extend(&inserts);
            }
            let later_removal = ok_ops
                .iter()
                .find(|&&id| removed_element(subject, id) == Some(present) && subject.precedes(at, id));
            listed.extend(later_removal);
            let mut sentences = operation_steps(subject, &listed);
            if subject.model() != Model::PriorityQueue {
                sentences.push(element_step(insertions));
            }
            sentences.extend(steps);
            sentences.push(element_step(conclusion));
            let headline =
                format!("{}, but {present} should have been removed first", renderer.operation(at));
            return vec![Candidate { kind: AnomalyKind::OutOfOrder, headline, sentences }];
        }
    }
    Vec::new()
}

/// Finds list anomalies: lost appends, incompatible orders, stale reads and reordered elements.
pub(crate) fn find_list_anomaly(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let ok_ops = subject.ok_by_return(&ids_of(counterexample));
    let reads: Vec<OperationId> =
        ok_ops.iter().copied().filter(|&id| read_elements(subject, id).is_some()).collect();
    let appends: Vec<OperationId> =
        counterexample.iter().map(|op| op.id).filter(|&id| inserted_element(subject, id).is_some()).collect();
    for &read in &reads {
        for &append in appends.iter().take_while(|_| !budget.stopped()) {
            let missing = ElementFact::Lacks { append, read };
            if missing.holds(subject, &[]) {
                let element = inserted_element(subject, append).expect("an append has an element");
                let headline = format!(
                    "{}, which is missing the acknowledged append of {element}",
                    renderer.operation(read)
                );
                let mut sentences = operation_steps(subject, &[append, read]);
                sentences.push(element_step(missing));
                let seen = read_elements(subject, read).unwrap_or_default();
                let has_element = |other| {
                    read_elements(subject, other)
                        .is_some_and(|list| list.contains(element) && list.starts_with(&seen))
                };
                return vec![Candidate {
                    kind: subject.missed_append(read, has_element),
                    headline,
                    sentences,
                }];
            }
        }
    }
    for &second in &reads {
        for &first in reads.iter().filter(|&&first| first != second).take_while(|_| !budget.stopped()) {
            let disagree = ElementFact::Disagree { first, second };
            if !disagree.holds(subject, &[]) {
                continue;
            }
            let shrank = read_elements(subject, first).is_some_and(|first| {
                read_elements(subject, second).is_some_and(|second| first.starts_with(&second))
            });
            let (kind, headline) = diverging_reads(&renderer, first, second, shrank);
            let mut sentences = operation_steps(subject, &[first, second]);
            sentences.push(element_step(disagree));
            return vec![Candidate { kind, headline, sentences }];
        }
    }
    for (&read, &first) in reads.iter().flat_map(|read| appends.iter().map(move |first| (read, first))) {
        for &second in appends.iter().filter(|&&second| subject.precedes(first, second)) {
            if budget.stopped() {
                return Vec::new();
            }
            let only_append = |append: OperationId| {
                let element = inserted_element(subject, append).expect("an append has an element").clone();
                Fact::Element(ElementFact::Inserts { element, inserts: vec![append], until: None })
            };
            let facts = [only_append(first), only_append(second)];
            let wrong_order = ElementFact::WrongOrder { read, first, second };
            if wrong_order.holds(subject, &facts) {
                let headline = format!(
                    "{}, which contradicts the real-time order of the appends",
                    renderer.operation(read)
                );
                let mut sentences = operation_steps(subject, &[first, second, read]);
                sentences.push(facts.to_vec());
                sentences.push(element_step(wrong_order));
                return vec![Candidate { kind: AnomalyKind::OutOfOrder, headline, sentences }];
            }
        }
    }
    Vec::new()
}
