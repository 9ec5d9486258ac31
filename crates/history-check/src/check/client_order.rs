//! Keeps the order of a client's operations where one is called at the timestamp at which the previous one returned.
//!
//! Intervals are closed, so the checker takes two such operations for concurrent. If its linearization reverses them, their object is
//! checked again, in up to three ways:
//!
//! 1. With finer timestamps that order the operations of all clients. That orders some of different clients too, so only a pass counts.
//! 2. With finer timestamps for one client. That is exact for this client, so a violation counts, and has a counterexample.
//! 3. By a search that keeps each client's order, which is exact but slow.

use anachron_checker::levels::{State, keeps_process_order};
use anachron_checker::{CheckOptions, HistoryVerdict, Verdict, VerdictKind, partition};
use anachron_formats::Parsed;
use anachron_history::{History, Record, TimeUnit, Timestamp};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Key, OperationId, Outcome};

use super::analysis::Deadline;
use crate::stream::memory::can_copy;

use super::report::Conclusion;

/// The maximum number of clients whose order is tested individually.
const MAX_CLIENTS_TESTED: usize = 8;

/// Two operations of one client, in the order in which it issued them.
type Pair = [OperationId; 2];

/// What the order of the clients does to a pass.
pub(super) enum ClientOrder {
    /// Nothing. The verdict has linearizations that keep the order, if other ones were found.
    Kept(Option<HistoryVerdict>),
    /// The history has a violation once this client's timestamps are [separated](separate).
    ViolatedBy(ClientId),
    /// Only the orders of several clients together rule out every linearization of this object.
    Violated(Key),
    Undecided(Key),
}

/// Returns whether the timestamps of a history may hide the order of a client's operations.
pub(super) fn may_be_hidden(parsed: &Parsed) -> bool {
    !parsed.facts.has_invented_clients && !has_only_gaps(&parsed.history)
}

/// Decides whether a history that has passed with `verdict` still does so in the order of its clients.
pub(super) fn check(
    parsed: &Parsed,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
) -> ClientOrder {
    let history = &parsed.history;
    if !may_be_hidden(parsed) {
        return ClientOrder::Kept(None);
    }
    let (reversed, unordered) = reversed_pairs(history, verdict);
    let Some(first) = reversed.first() else { return ClientOrder::Kept(None) };
    if !can_copy(history, deadline.memory()) {
        return ClientOrder::Undecided(history.record(first[0]).key);
    }

    // For each object with a reversed pair: the clients of those pairs, and its operations.
    let mut objects: SortedMap<Key, (SortedSet<ClientId>, Vec<OperationId>)> = SortedMap::new();
    for record in reversed.iter().map(|pair| history.record(pair[0])) {
        objects.entry(record.key).or_default().0.insert(record.client);
    }
    for (id, record) in history.iter() {
        objects.get_mut(&record.key).into_iter().for_each(|(_, ids)| ids.push(id));
    }

    let (mut kept, mut hard) = (verdict.clone(), Vec::new());
    for part in &mut kept.parts {
        let Some((clients, ids)) = objects.get(&part.key) else { continue };
        let check_with = |is_ordered: &dyn Fn(ClientId) -> bool| {
            let mut object = select(history, ids, &unordered);
            separate_records(&mut object.records, is_ordered);
            let object = partition(&object, options).ok()?.pop()?;
            Some(deadline.with_remaining(|budget| object.check(budget)).verdict)
        };
        if let Some(Verdict::Linearizable(mut order)) = check_with(&|_| true) {
            order.0.iter_mut().for_each(|id| *id = ids[id.index()]);
            part.verdict = Verdict::Linearizable(order);
            continue;
        }
        for &client in clients.iter().take(MAX_CLIENTS_TESTED) {
            if check_with(&|other| other == client)
                .is_some_and(|verdict| verdict.kind() == VerdictKind::NotLinearizable)
            {
                return ClientOrder::ViolatedBy(client);
            }
        }
        hard.push((part.key, ids));
    }

    for (key, ids) in hard {
        let object = select(history, ids, &unordered);
        let search =
            |parts: Vec<_>| deadline.with_remaining(|budget| keeps_process_order(&object, &parts, budget));
        match partition(&object, options).map(search) {
            Ok(State::Holds) => {}
            Ok(State::Violated) => return ClientOrder::Violated(key),
            _ => return ClientOrder::Undecided(key),
        }
    }
    ClientOrder::Kept(Some(kept))
}

/// Returns the result of a custom model's `verdict` in the order of the clients, unless that is the same. `check` decides
/// the operations with other timestamps.
pub(super) fn check_custom(
    history: &History,
    verdict: &HistoryVerdict,
    mut check: impl FnMut(History) -> Option<VerdictKind>,
) -> Option<Conclusion> {
    let (reversed, unordered) = reversed_pairs(history, verdict);
    if reversed.is_empty() || verdict.kind() != VerdictKind::Linearizable {
        return None;
    }
    let mut check_with = |is_ordered: &dyn Fn(ClientId) -> bool| {
        // The model may combine keys into one object.
        let mut finer = history.clone();
        finer.records.iter_mut().for_each(|record| record.key = Key(0));
        separate_records(&mut finer.records, is_ordered);
        finer.records.iter_mut().zip(&history.records).for_each(|(record, old)| record.key = old.key);
        check(finer)
    };
    if check_with(&|client| !unordered.contains(&client)) == Some(VerdictKind::Linearizable) {
        return None;
    }
    let clients: SortedSet<ClientId> = reversed.iter().map(|pair| history.record(pair[0]).client).collect();
    let is_violated =
        |&client: &ClientId| check_with(&|other| other == client) == Some(VerdictKind::NotLinearizable);
    let is_violation = clients.iter().take(MAX_CLIENTS_TESTED).any(is_violated);
    Some(Conclusion::client_order(
        if is_violation { super::Verdict::Violation } else { super::Verdict::Undecided },
        "",
    ))
}

/// Copies some operations. Each one of an `unordered` client gets a client of its own.
fn select(history: &History, ids: &[OperationId], unordered: &SortedSet<ClientId>) -> History {
    let mut selection = History { clients: history.clients.clone(), ..History::default() };
    for &id in ids {
        let mut record = history.record(id).clone();
        if unordered.contains(&record.client) {
            record.client = ClientId(selection.clients.intern(&format!("\0{}", id.0)));
        }
        selection.records.push(record);
    }
    selection
}

/// Returns the clients that are not sequential, because their operations overlap or the file does not name them.
fn unordered_clients(history: &History) -> SortedSet<ClientId> {
    let mut ids: Vec<OperationId> = history.iter().map(|(id, _)| id).collect();
    anachron_sorted::by_cached_key(&mut ids, |&id| (history.record(id).client, issue_order(history, id)));
    let pairs = ids.windows(2).map(|pair| (history.record(pair[0]), history.record(pair[1])));
    let overlaps =
        pairs.filter(|(first, second)| first.client == second.client && first.returned() > Some(second.call));
    overlaps.map(|(first, _)| first.client).chain(history.clients.find("").map(ClientId)).collect()
}

/// Returns whether the history lists each client's operations in order, with a gap after each. Unlike the linearization, it
/// can be scanned without cache misses.
fn has_only_gaps(history: &History) -> bool {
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
/// the timestamp at which the second was called. The [`unordered_clients`] have no pairs, and are returned too.
fn reversed_pairs(history: &History, verdict: &HistoryVerdict) -> (Vec<Pair>, SortedSet<ClientId>) {
    let mut pairs = Vec::new();
    // For each client, the most recently issued of its operations that the current object's linearization has reached.
    let mut latest: Vec<Option<(Key, OperationId)>> = vec![None; history.clients.len()];
    for subhistory in &verdict.parts {
        let Verdict::Linearizable(order) = &subhistory.verdict else { continue };
        for &id in &order.0 {
            let record = history.record(id);
            let latest = &mut latest[record.client.0 as usize];
            match latest.filter(|&(object, _)| object == subhistory.key) {
                Some((_, placed)) if issue_order(history, id) < issue_order(history, placed) => {
                    if record.returned() == Some(history.record(placed).call) {
                        pairs.push([id, placed]);
                    }
                }
                _ => *latest = Some((subhistory.key, id)),
            }
        }
    }
    let unordered = if pairs.is_empty() { SortedSet::new() } else { unordered_clients(history) };
    pairs.retain(|pair| !unordered.contains(&history.record(pair[0]).client));
    (pairs, unordered)
}

/// Gives a client's operations finer timestamps, so that they show its order.
pub(super) fn separate(parsed: &mut Parsed, client: ClientId) {
    let Parsed { history, faults, .. } = parsed;
    match separate_records(&mut history.records, &|other| other == client) {
        Some(0) => {}
        Some(decimals) if history.time_decimals + decimals <= i64::MAX.ilog10() => {
            history.time_unit = TimeUnit::Unstated;
            history.time_decimals += decimals;
            for fault in faults {
                fault.at.0 = fault.at.0.saturating_mul(10_i64.pow(decimals));
            }
        }
        _ => {
            history.time_unit = TimeUnit::Unstated;
            history.time_decimals = 0;
            faults.clear();
        }
    }
}

/// Adds ticks to timestamps, so that the return of a client that `is_ordered` precedes its next call on the same object. Every other
/// return at that timestamp moves to its last tick, and so stays concurrent with both operations.
///
/// Returns the number of decimal places that make room for the ticks, or `None` if the times had to be replaced with their ranks.
fn separate_records(records: &mut [Record], is_ordered: &dyn Fn(ClientId) -> bool) -> Option<u32> {
    let mut sessions: Vec<usize> = (0..records.len()).collect();
    sessions.retain(|&index| records[index].outcome != Outcome::Failed && is_ordered(records[index].client));
    anachron_sorted::by_cached_key(&mut sessions, |&index| {
        let record = &records[index];
        (record.key, record.client, record.call, record.returned().unwrap_or(Timestamp(i64::MAX)), index)
    });

    // The tick of each call and of each return that precedes one, and the last tick of each timestamp that has several.
    let mut ticks: Vec<(i64, Option<i64>)> = vec![(0, None); records.len()];
    let mut last_ticks = std::collections::BTreeMap::new();
    let mut previous: Option<usize> = None;
    for index in sessions {
        let record = &records[index];
        if let Some(before) = previous
            && (records[before].key, records[before].client, records[before].returned())
                == (record.key, record.client, Some(record.call))
        {
            let tick = if records[before].call == record.call { ticks[before].0 } else { 0 };
            ticks[before].1 = Some(tick);
            ticks[index].0 = tick + 1;
            let last = last_ticks.entry(record.call).or_insert(0);
            *last = (tick + 1).max(*last);
        }
        previous = record.returned().map(|_| index).or(previous);
    }

    let mut times: Vec<Timestamp> =
        records.iter().flat_map(|record| [Some(record.call), record.end]).flatten().collect();
    anachron_sorted::ascending(&mut times);
    times.dedup();
    let rank = |time: Timestamp| times.partition_point(|&other| other < time);
    let most = last_ticks.values().copied().max().unwrap_or(1);
    let has_room = |(&time, &last): (&Timestamp, &i64)| {
        time.0.saturating_add(last) < times.get(rank(time) + 1).map_or(i64::MAX, |next| next.0)
    };
    let decimals = if last_ticks.iter().all(has_room) { 0 } else { most.ilog10() + 1 };
    let scale = 10_i64.pow(decimals);
    let fits = decimals == 0
        || times
            .iter()
            .all(|time| time.0.checked_mul(scale).and_then(|time| time.checked_add(most)).is_some());

    let at = |time: Timestamp, tick: i64| {
        let whole = if fits { time.0 } else { i64::try_from(rank(time)).expect("a length fits in i64") };
        Timestamp(whole * scale + tick)
    };
    for (record, (call_tick, end_tick)) in records.iter_mut().zip(ticks) {
        record.call = at(record.call, call_tick);
        record.end = record.end.map(|end| at(end, end_tick.or(last_ticks.get(&end).copied()).unwrap_or(0)));
    }
    fits.then_some(decimals)
}
