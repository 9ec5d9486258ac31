//! Finds violations by scanning the history, without a search.
//!
//! | Object | Violation |
//! |---|---|
//! | Fencing lock | Two grants with the same token, or a smaller token granted after a larger one |
//! | Counter | Two observations that differ by more or less than the increments between them allow |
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

use super::proposals::element_of;
use crate::{Budget, Counterexample, CounterexampleOperation, Model, OperationForm, Start, Subhistory};

/// The number of earlier observations that each observation of a counter is compared with.
const LOOKBACK: usize = 8;
/// The maximum number of candidates passed to the verifier.
const MAX_CANDIDATES: usize = 8;

/// Returns candidate counterexamples, smallest first.
pub(super) fn find_candidates(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Vec<Counterexample> {
    let mut candidates = match subhistory.model {
        Model::FencingLock => scan_tokens(subhistory),
        Model::Counter => scan_counter(subhistory, budget),
        Model::Queue | Model::Stack | Model::PriorityQueue | Model::Deque => scan_removals(subhistory),
        Model::List => scan_list(subhistory, budget),
        _ => Vec::new(),
    };
    anachron_sorted::by_key(&mut candidates, |candidate| candidate.operations.len());
    candidates.truncate(MAX_CANDIDATES);
    candidates
}

fn build_candidate(
    start: Start,
    operations: impl IntoIterator<Item = (OperationId, OperationForm)>,
) -> Counterexample {
    let operations =
        operations.into_iter().map(|(id, form)| CounterexampleOperation { id, kept: form }).collect();
    Counterexample { operations, start, ..Counterexample::default() }
}

fn records<'a, 'h>(subhistory: &'a Subhistory<'h>) -> impl Iterator<Item = (OperationId, &'h Record)> + 'a {
    subhistory.ids.iter().map(|&id| (id, subhistory.history.record(id)))
}

fn return_time(record: &Record) -> i64 {
    record.returned().map_or(i64::MAX, |end| end.0)
}

/// Finds two grants or two releases with the same fencing token, and pairs of operations whose real-time
/// order contradicts their tokens.
fn scan_tokens(subhistory: &Subhistory<'_>) -> Vec<Counterexample> {
    let mut ranked: Vec<((i64, bool), OperationId, &Record)> = records(subhistory)
        .filter_map(|(id, record)| match (&record.operation, &record.outcome) {
            (Operation::Acquire, Outcome::Ok(Reply::Value(Value::Integer(token)))) => {
                Some(((*token, false), id, record))
            }
            (Operation::ReleaseToken(token), Outcome::Ok(_)) => Some(((*token, true), id, record)),
            _ => None,
        })
        .collect();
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

/// An observation of the counter, with its value before and after the operation.
struct Observation {
    id: OperationId,
    call: i64,
    returned: i64,
    before: i128,
    after: i128,
}

struct Increment {
    id: OperationId,
    call: i64,
    returned: i64,
    amount: i128,
}

/// Returns `(sums, counts)` for each prefix of `increments`, starting with the empty one. Index 0 of each
/// array covers the positive amounts, and index 1 the negative ones.
fn running_totals(increments: &[Increment]) -> Vec<([i128; 2], [usize; 2])> {
    let (mut sums, mut counts) = ([0; 2], [0; 2]);
    let mut totals = vec![(sums, counts)];
    for increment in increments {
        let sign_index = usize::from(increment.amount < 0);
        sums[sign_index] += increment.amount;
        counts[sign_index] += 1;
        totals.push((sums, counts));
    }
    totals
}

/// Returns the latest return time in each non-empty prefix of `increments`.
fn latest_returns(increments: &[Increment]) -> Vec<i64> {
    let running_maximum = |latest: &mut i64, increment: &Increment| {
        *latest = increment.returned.max(*latest);
        Some(*latest)
    };
    increments.iter().scan(i64::MIN, running_maximum).collect()
}

/// Returns a counter's observations sorted by return time, and its nonzero increments sorted by call time.
fn counter_operations(subhistory: &Subhistory<'_>) -> (Vec<Observation>, Vec<Increment>) {
    let (mut observations, mut increments) = (Vec::new(), Vec::new());
    for (id, record) in records(subhistory) {
        let (call, returned) = (record.call.0, return_time(record));
        let result = match &record.outcome {
            Outcome::Ok(Reply::Value(Value::Integer(count))) => Some(i128::from(*count)),
            _ => None,
        };
        let amount = match &record.operation {
            Operation::Increment(amount) => i128::from(*amount),
            _ => 0,
        };
        observations.extend(result.map(|after| Observation {
            id,
            call,
            returned,
            before: after - amount,
            after,
        }));
        if amount != 0 {
            increments.push(Increment { id, call, returned, amount });
        }
    }
    anachron_sorted::by_key(&mut observations, |item| (item.returned, item.id));
    anachron_sorted::by_key(&mut increments, |increment| (increment.call, increment.id));
    (observations, increments)
}

/// Finds two observations, or one and the initial value, whose difference the increments between them cannot
/// explain.
fn scan_counter(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Vec<Counterexample> {
    let (observations, increments) = counter_operations(subhistory);
    // Increments of unknown outcome overlap everything after their call, so prefix sums account for them.
    let is_pending = |increment: &Increment| subhistory.history.record(increment.id).returned().is_none();
    let (pending, increments): (Vec<Increment>, Vec<Increment>) =
        increments.into_iter().partition(is_pending);
    let pending_totals = running_totals(&pending);
    let latest_returns = latest_returns(&increments);
    let initial = match subhistory.initial {
        Value::Integer(count) => i128::from(count),
        _ => 0,
    };
    let mut candidates: Vec<Counterexample> = Vec::new();
    let mut min_size = usize::MAX;
    for (step, last) in observations.iter().enumerate() {
        if budget.poll_at(step).is_err() {
            break;
        }
        let called = pending.partition_point(|increment| increment.call <= last.returned);
        let before = observations.partition_point(|first| first.returned < last.call);
        let predecessors = observations[..before].iter().rev().take(LOOKBACK).map(Some);
        // For early observations, also compare with the initial value.
        let from_initial = (before < LOOKBACK).then_some(None);
        for first in predecessors.chain(from_initial) {
            let (first_call, first_return) = first.map_or((i64::MIN, i64::MIN), |f| (f.call, f.returned));
            let change = last.before - first.map_or(initial, |first| first.after);
            let end = increments.partition_point(|increment| increment.call <= last.returned);
            let (mut sums, pending_counts) = pending_totals[called];
            let mut counted: [Vec<OperationId>; 2] = [Vec::new(), Vec::new()];
            let mut definite: Vec<&Increment> = Vec::new();
            for position in (0..end).rev() {
                if latest_returns[position] < first_call {
                    break;
                }
                let other = &increments[position];
                if other.returned < first_call
                    || other.id == last.id
                    || first.is_some_and(|f| f.id == other.id)
                {
                    continue;
                }
                let sign_index = usize::from(other.amount < 0);
                sums[sign_index] += other.amount;
                counted[sign_index].push(other.id);
                if other.returned < last.call && other.call > first_return {
                    definite.push(other);
                }
            }
            for (sign_index, ids) in counted.into_iter().enumerate() {
                // The amount by which the observed change exceeds what the increments of this sign can
                // explain. Each increment of the opposite sign that definitely lies between the two
                // observations adds to the excess.
                let excess = if sign_index == 0 { change - sums[0] } else { sums[1] - change };
                let mut opposite: Vec<&&Increment> = definite
                    .iter()
                    .filter(|increment| usize::from(increment.amount < 0) != sign_index)
                    .collect();
                anachron_sorted::by_key(&mut opposite, |increment| {
                    (std::cmp::Reverse(increment.amount.abs()), increment.id)
                });
                let mut excess = excess;
                let mut opposite_ids = Vec::new();
                for extra in opposite {
                    if excess > 0 {
                        break;
                    }
                    excess += extra.amount.abs();
                    opposite_ids.push(extra.id);
                }
                let size = ids.len()
                    + pending_counts[sign_index]
                    + opposite_ids.len()
                    + 1
                    + usize::from(first.is_some());
                if excess > 0 && size < min_size {
                    min_size = size;
                    let possible_pending = pending[..called]
                        .iter()
                        .filter(|increment| usize::from(increment.amount < 0) == sign_index);
                    let mut ids: Vec<OperationId> =
                        ids.into_iter().chain(possible_pending.map(|increment| increment.id)).collect();
                    anachron_sorted::by_key(&mut ids, |&id| {
                        std::cmp::Reverse((subhistory.history.record(id).call, id))
                    });
                    let endpoints = first.map(|first| first.id).into_iter().chain([last.id]);
                    let required = endpoints.chain(opposite_ids).map(|id| (id, OperationForm::AsItWas));
                    let start = if first.is_some() { Start::Any } else { Start::Initial };
                    candidates.push(build_candidate(
                        start,
                        required.chain(ids.into_iter().map(|id| (id, OperationForm::AsUnknown))),
                    ));
                }
            }
        }
    }
    candidates
}

/// Finds elements that were removed more often than they can have been inserted by that time.
fn scan_removals(subhistory: &Subhistory<'_>) -> Vec<Counterexample> {
    let by_element =
        SortedMap::grouped(records(subhistory).filter_map(|(id, record)| Some((element_of(record)?, id))));
    let is_removal = |id: &OperationId| {
        let operation = &subhistory.history.record(*id).operation;
        matches!(operation, Operation::Dequeue | Operation::Pop | Operation::ExtractMin | Operation::PopAt(_))
    };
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
        ends.sort_unstable();
        acknowledged.extend(ends.into_iter().zip(1..).map(|(end, copies)| (end, *element, copies)));
    }
    acknowledged.sort_unstable();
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
            let with_form = |&id: &OperationId| {
                let ok = matches!(subhistory.history.record(id).outcome, Outcome::Ok(_));
                (id, if ok { OperationForm::AsItWas } else { OperationForm::AsUnknown })
            };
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
