//! Finds violations by scanning the history, without a search.
//!
//! | Object | Violation |
//! |---|---|
//! | Fencing lock | Two grants with the same token, or a smaller token granted after a larger one |
//! | Counter | See `counters` |
//! | Queue, stack, priority queue, deque | An element removed more often than it can have been inserted |
//! | List | A read that has an element too often or lacks an acknowledged one; two elements in different orders |
//!
//! The scans propose candidates, and the certificate verifier accepts or rejects the smallest few. A scan
//! takes O(n log n) time, except that the counter scan can be quadratic if operations overlap heavily. For
//! lists, n is the total length of the reads.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::proposals::strongest_form;
use crate::operations::{element_of, removes_next, token};
use crate::{Budget, Counterexample, CounterexampleOperation, Model, OperationForm, Start, Subhistory};

/// The maximum number of candidates passed to the verifier.
const MAX_CANDIDATES: usize = 8;

/// Returns candidate counterexamples, smallest first.
pub(super) fn find_candidates(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Vec<Counterexample> {
    let mut candidates = match subhistory.model {
        Model::FencingLock => scan_tokens(subhistory),
        Model::Counter => super::counters::scan(subhistory, budget),
        Model::Queue | Model::Stack | Model::PriorityQueue | Model::Deque => scan_removals(subhistory),
        Model::List => scan_list(subhistory, budget),
        _ => Vec::new(),
    };
    anachron_sorted::by_key(&mut candidates, |candidate| candidate.operations.len());
    candidates.truncate(MAX_CANDIDATES);
    candidates
}

pub(super) fn build_candidate(
    start: Start,
    operations: impl IntoIterator<Item = (OperationId, OperationForm)>,
) -> Counterexample {
    let operations =
        operations.into_iter().map(|(id, form)| CounterexampleOperation { id, kept: form }).collect();
    Counterexample { operations, start, ..Counterexample::default() }
}

pub(super) fn records<'a, 'h>(
    subhistory: &'a Subhistory<'h>,
) -> impl Iterator<Item = (OperationId, &'h Record)> + 'a {
    subhistory.ids.iter().map(|&id| (id, subhistory.history.record(id)))
}

pub(super) fn return_time(record: &Record) -> i64 {
    record.returned().map_or(i64::MAX, |end| end.0)
}

/// Finds two grants or two releases with the same fencing token, and pairs of operations whose real-time
/// order contradicts their tokens.
fn scan_tokens(subhistory: &Subhistory<'_>) -> Vec<Counterexample> {
    let mut ranked: Vec<((i64, bool), OperationId, &Record)> =
        records(subhistory).filter_map(|(id, record)| Some((token(record)?, id, record))).collect();
    anachron_sorted::by_key(&mut ranked, |&(rank, id, record)| (rank, record.call, id));
    let pair = |a: OperationId, b: OperationId| {
        build_candidate(Start::Any, [(a, OperationForm::AsItWas), (b, OperationForm::AsItWas)])
    };
    let mut candidates: Vec<Counterexample> = ranked
        .windows(2)
        .filter(|window| window[0].0 == window[1].0)
        .take(MAX_CANDIDATES)
        .map(|window| pair(window[0].1, window[1].1))
        .collect();
    // Scan from the largest token down, tracking the earliest return among the operations that must come
    // later: those with a larger token and, for a grant, the release of its token.
    let mut earliest_return: Option<(i64, OperationId)> = None;
    for &(_, id, record) in ranked.iter().rev() {
        if let Some((end, greater)) = earliest_return
            && end < record.call.0
        {
            candidates.push(pair(greater, id));
        }
        let current = (return_time(record), id);
        earliest_return = Some(earliest_return.map_or(current, |earliest| earliest.min(current)));
    }
    candidates
}

/// Finds elements that were removed more often than they can have been inserted by that time.
fn scan_removals(subhistory: &Subhistory<'_>) -> Vec<Counterexample> {
    let by_element =
        SortedMap::grouped(records(subhistory).filter_map(|(id, record)| Some((element_of(record)?, id))));
    let is_removal = |id: &OperationId| removes_next(&subhistory.history.record(*id).operation);
    let call = |id: &OperationId| subhistory.history.record(*id).call.0;
    let end = |id: &OperationId| return_time(subhistory.history.record(*id));
    let mut candidates = Vec::new();
    for ids in by_element.into_values() {
        let (mut removes, inserts): (Vec<OperationId>, Vec<OperationId>) =
            ids.into_iter().partition(is_removal);
        anachron_sorted::by_key(&mut removes, |id| (end(id), *id));
        let calls = sorted_calls(subhistory, &inserts);
        for (index, remove) in removes.iter().enumerate() {
            if calls.partition_point(|&call| call <= end(remove)) <= index {
                let possible_inserts = inserts.iter().copied().filter(|insert| call(insert) <= end(remove));
                let required = removes[..=index].iter().map(|&id| (id, OperationForm::AsItWas));
                candidates.push(build_candidate(
                    Start::Initial,
                    required.chain(possible_inserts.map(|id| (id, OperationForm::AsUnknown))),
                ));
                break;
            }
        }
    }
    candidates
}

fn sorted_calls(subhistory: &Subhistory<'_>, ids: &[OperationId]) -> Vec<i64> {
    let mut calls: Vec<i64> = ids.iter().map(|&id| subhistory.history.record(id).call.0).collect();
    calls.sort_unstable();
    calls
}

/// Counts how often each element occurs.
fn occurrences(elements: &[Value]) -> BTreeMap<&Value, usize> {
    let mut counts = BTreeMap::new();
    for element in elements {
        *counts.entry(element).or_insert(0) += 1;
    }
    counts
}

/// A successful read of a list.
struct ListRead<'h> {
    id: OperationId,
    record: &'h Record,
    elements: &'h [Value],
}

/// Finds list reads that have too many or too few copies of an element, list two elements against the
/// real-time order of their appends, or contradict another read.
fn scan_list(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Vec<Counterexample> {
    let mut reads: Vec<ListRead<'_>> = records(subhistory)
        .filter_map(|(id, record)| match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(Value::List(elements)))) => {
                Some(ListRead { id, record, elements })
            }
            (Operation::Read, Outcome::Ok(Reply::Value(_))) => Some(ListRead { id, record, elements: &[] }),
            _ => None,
        })
        .collect();
    anachron_sorted::by_key(&mut reads, |read| (read.elements.len(), read.record.call, read.id));
    let appends =
        SortedMap::grouped(records(subhistory).filter_map(|(id, record)| match &record.operation {
            Operation::Append(element) => Some((element, id)),
            _ => None,
        }));
    let initial: &[Value] = match &subhistory.initial {
        Value::List(initial) => initial,
        _ => &[],
    };
    let appends_of = |element: &Value| appends.get(element).map_or(&[][..], Vec::as_slice);
    let calls: SortedMap<&Value, Vec<i64>> =
        appends.iter().map(|(element, ids)| (*element, sorted_calls(subhistory, ids))).collect();
    let initial_counts = occurrences(initial);
    let mut suspects = inconsistent_reads(&reads);
    for read in &reads {
        if budget.stopped() {
            return Vec::new();
        }
        let counts = LazyCell::new(|| occurrences(read.elements));
        let mut seen: BTreeSet<&Value> = BTreeSet::new();
        // Scan backwards, tracking the earliest return among the appends of later elements. An append that
        // was called after that return is out of order.
        let mut earliest: Option<(i64, &Value)> = None;
        for element in read.elements.iter().rev() {
            let possible_appends = calls
                .get(element)
                .map_or(0, |calls| calls.partition_point(|&call| call <= return_time(read.record)));
            let may_be_excess = !seen.insert(element) || possible_appends == 0;
            if may_be_excess && counts[element] > possible_appends + initial_counts.get(element).unwrap_or(&0)
            {
                suspects.push((vec![read.id], vec![element]));
                break;
            }
            if let [append] = appends_of(element) {
                let append = subhistory.history.record(*append);
                if let Some((end, later)) = earliest
                    && end < append.call.0
                {
                    suspects.push((vec![read.id], vec![element, later]));
                    break;
                }
                let current = (return_time(append), element);
                earliest = Some(earliest.map_or(current, |earliest| earliest.min(current)));
            }
        }
    }
    // Find reads that are missing an acknowledged append, or have too few copies of its element. Start with
    // the shortest reads, which are the most likely to be missing one.
    let mut acknowledged: Vec<(i64, &Value, usize)> = Vec::new();
    for (element, ids) in &appends {
        let mut ends: Vec<i64> = ids.iter().map(|id| return_time(subhistory.history.record(*id))).collect();
        anachron_sorted::ascending(&mut ends);
        acknowledged.extend(ends.into_iter().zip(1..).map(|(end, copies)| (end, *element, copies)));
    }
    anachron_sorted::ascending(&mut acknowledged);
    for read in &reads {
        let before = acknowledged.partition_point(|&(end, ..)| end < read.record.call.0);
        if before + initial.len() <= read.elements.len() && suspects.len() > MAX_CANDIDATES {
            continue;
        }
        if budget.stopped() {
            return Vec::new();
        }
        let counts = occurrences(read.elements);
        let lacks = |(_, element, copies): &&(i64, &Value, usize)| {
            counts.get(element).is_none_or(|count| count < copies)
        };
        if let Some((_, missing, _)) = acknowledged[..before].iter().rev().find(lacks) {
            suspects.push((vec![read.id], vec![missing]));
        }
    }
    suspects.truncate(4 * MAX_CANDIDATES);
    suspects
        .into_iter()
        .map(|(reads, elements)| {
            let appends = elements.iter().flat_map(|element| appends_of(element));
            let with_form = |&id: &OperationId| (id, strongest_form(id, subhistory.history.record(id)).kept);
            build_candidate(Start::Initial, reads.iter().chain(appends).map(with_form))
        })
        .collect()
}

/// A possible violation: one or two reads, and the elements on which they appear to be inconsistent.
type Suspect<'h> = (Vec<OperationId>, Vec<&'h Value>);

/// Finds pairs of reads where the shorter list is not a prefix of the longer one, or where the read of the
/// shorter list was called after the other read returned. `reads` must be sorted by length.
fn inconsistent_reads<'h>(reads: &[ListRead<'h>]) -> Vec<Suspect<'h>> {
    let mut suspects: Vec<Suspect<'h>> = Vec::new();
    for pair in reads.windows(2) {
        let (shorter, longer) = (&pair[0], &pair[1]);
        let fork = shorter.elements.iter().zip(longer.elements).find(|(a, b)| a != b);
        if let Some((a, b)) = fork {
            suspects.push((vec![shorter.id, longer.id], vec![a]));
            suspects.push((vec![shorter.id, longer.id], vec![b]));
            suspects.push((vec![shorter.id, longer.id], vec![a, b]));
        }
    }
    // Each read must extend the longest read that returned before its call.
    let mut by_call: Vec<&ListRead<'h>> = reads.iter().collect();
    anachron_sorted::by_key(&mut by_call, |read| (read.record.call, read.id));
    let mut by_return: Vec<&ListRead<'h>> = reads.iter().collect();
    anachron_sorted::by_key(&mut by_return, |read| (return_time(read.record), read.id));
    let (mut next, mut longest): (usize, Option<&ListRead<'h>>) = (0, None);
    for read in by_call {
        while by_return.get(next).is_some_and(|before| return_time(before.record) < read.record.call.0) {
            let before = by_return[next];
            if longest.is_none_or(|longest| longest.elements.len() < before.elements.len()) {
                longest = Some(before);
            }
            next += 1;
        }
        if let Some(longest) = longest
            && longest.elements.len() > read.elements.len()
        {
            let missing = &longest.elements[read.elements.len()];
            suspects.push((vec![longest.id, read.id], vec![missing]));
        }
    }
    suspects
}
