//! Tests whether a history is linearizable only because a client's consecutive operations share a timestamp.
//!
//! Intervals are closed, so if a client calls an operation at the very timestamp at which its previous operation
//! returned, the two count as concurrent. If the linearization reverses such a pair on one object, the history is checked
//! again with finer timestamps, which is fast but can be inconclusive, and then by a search that keeps each client's order.

use anachron_checker::levels::State;
use anachron_checker::{CheckOptions, HistoryVerdict, Model, Verdict, VerdictKind, partition};
use anachron_history::{History, Record, Timestamp};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Key, OperationId, Outcome};

use super::analysis::{Deadline, OptionalChecks};
use super::dependence::OtherReading;

/// The maximum number of clients whose order is tested individually.
const MAX_CLIENTS_TESTED: usize = 8;

/// Two operations of one client, in the order in which it issued them.
type Pair = [OperationId; 2];

/// Returns two operations of a client on one object that the linearization reverses, unless a linearization
/// that keeps each client's order is found.
pub(super) fn find_reversal(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
) -> Option<(Pair, OtherReading)> {
    if options.model == Model::Transactions
        || verdict.kind() != VerdictKind::Linearizable
        || has_only_gaps(history)
    {
        return None;
    }
    let reversed = reversed_pairs(history, verdict);
    reversed.first()?;
    let checks = deadline.optional_checks("checking the order of operations with equal timestamps");
    let check = |only_client: Option<ClientId>| {
        checks.check(&refine_timestamps(checks.copyable(history)?, only_client), options)
    };
    if check(None).is_some_and(|strict| strict.kind() == VerdictKind::Linearizable) {
        return None;
    }
    let client_of = |pair: &Pair| history.record(pair[0]).client;
    let clients: SortedSet<ClientId> = reversed.iter().map(client_of).collect();
    let confirmed = clients.into_iter().take(MAX_CLIENTS_TESTED).find_map(|client| {
        let exact = check(Some(client))?;
        let (_, counterexample) = exact.first_violation(history)?;
        let involved: SortedSet<OperationId> =
            counterexample.operations.iter().map(|operation| operation.id).collect();
        let pairs = reversed.iter().filter(|pair| client_of(pair) == client);
        pairs.min_by_key(|pair| pair.iter().filter(|id| !involved.contains(id)).count())
    });
    match confirmed {
        Some(&pair) => Some((pair, OtherReading::Violates)),
        None => search_objects(history, options, &reversed, &checks),
    }
}

/// Searches each object that has `reversed` pairs. Returns one of the pairs and the result for its object, unless every
/// object has a linearization that keeps its clients' orders.
fn search_objects(
    history: &History,
    options: &CheckOptions,
    reversed: &[Pair],
    checks: &OptionalChecks<'_>,
) -> Option<(Pair, OtherReading)> {
    let examples: SortedMap<Key, Pair> =
        reversed.iter().rev().map(|&pair| (history.record(pair[0]).key, pair)).collect();
    let mut undecided = None;
    for object in partition(history, options).ok()? {
        let Some(&example) = examples.get(&object.key()) else { continue };
        match checks.remaining().map_or(State::Undecided, |_| checks.keeps_process_order(history, &object)) {
            State::Holds => {}
            State::Violated => return Some((example, OtherReading::Violates)),
            _ => undecided = undecided.or(Some((example, OtherReading::Undecided))),
        }
    }
    undecided
}

/// Returns whether the history lists each client's operations in order, with a gap after each. Unlike the linearization, it
/// can be scanned without cache misses.
pub(super) fn has_only_gaps(history: &History) -> bool {
    let mut latest = vec![i64::MIN; history.clients.len()];
    for record in &history.records {
        let latest = &mut latest[record.client.0 as usize];
        if record.call.0 <= *latest {
            return false;
        }
        *latest = record.returned().unwrap_or(record.call).0;
    }
    true
}

/// Sort key for the order in which a client issued its operations.
fn issue_order(history: &History, id: OperationId) -> (Timestamp, Timestamp, OperationId) {
    let record = history.record(id);
    (record.call, record.returned().unwrap_or(Timestamp(i64::MAX)), id)
}

/// Returns the pairs of one client's operations that the linearization reverses, where the first returned at
/// the timestamp at which the second was called.
fn reversed_pairs(history: &History, verdict: &HistoryVerdict) -> Vec<Pair> {
    let mut pairs = Vec::new();
    // For each client, the most recently issued of its operations that the current object's linearization has reached.
    let mut latest: Vec<Option<OperationId>> = vec![None; history.clients.len()];
    for subhistory in &verdict.parts {
        let Verdict::Linearizable(order) = &subhistory.verdict else { continue };
        for &id in &order.0 {
            let record = history.record(id);
            let latest = &mut latest[record.client.0 as usize];
            match latest.filter(|&placed| history.record(placed).key == subhistory.key) {
                Some(placed) if issue_order(history, id) < issue_order(history, placed) => {
                    if record.returned() == Some(history.record(placed).call) {
                        pairs.push([id, placed]);
                    }
                }
                _ => *latest = Some(id),
            }
        }
    }
    pairs
}

/// Splits each timestamp into ticks, so that a return precedes the same client's next call on the same
/// object.
///
/// With `only_client`, exactly that client's order is added to the real-time order. With `None`, every
/// client's order is added, and some operations of different clients become ordered as well: a pass is then
/// conclusive, but a violation is not.
fn refine_timestamps(history: &History, only_client: Option<ClientId>) -> History {
    const TICKS: i64 = 1 << 31;
    let times = history.records.iter().flat_map(|record| [Some(record.call), record.end]);
    let mut times: Vec<Timestamp> = times.flatten().collect();
    anachron_sorted::ascending(&mut times);
    times.dedup();
    let at = |time: Timestamp, tick: i64| {
        let rank = i64::try_from(times.partition_point(|&other| other < time)).expect("a length fits in i64");
        Timestamp(rank * TICKS + tick)
    };
    let widen = |record: &Record| Record {
        call: at(record.call, 0),
        end: record.end.map(|end| at(end, TICKS - 1)),
        ..record.clone()
    };
    let mut records: Vec<Record> = history.records.iter().map(widen).collect();
    let is_ordered = |record: &Record| {
        record.outcome != Outcome::Failed && only_client.is_none_or(|client| client == record.client)
    };
    let mut ids: Vec<OperationId> =
        history.iter().filter(|(_, record)| is_ordered(record)).map(|(id, _)| id).collect();
    let session = |id: OperationId| (history.record(id).key, history.record(id).client);
    anachron_sorted::by_key(&mut ids, |&id| (session(id), issue_order(history, id)));
    // The last operation that returned, and the earliest tick that its return can be moved to.
    let mut previous: Option<(OperationId, i64)> = None;
    for id in ids {
        let record = history.record(id);
        let mut call_tick = 0;
        if let Some((before, tick)) = previous
            && session(before) == session(id)
            && history.record(before).returned() == Some(record.call)
        {
            call_tick = tick + 1;
            records[before.index()].end = Some(at(record.call, tick));
            records[id.index()].call = at(record.call, call_tick);
        }
        if let Some(returned) = record.returned() {
            previous = Some((id, if returned == record.call { call_tick } else { 0 }));
        }
    }
    History { records, ..History::default() }
}
