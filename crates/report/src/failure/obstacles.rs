//! Finds what a request was waiting for: an election that cannot reach a majority, or a lock that is never released.

use std::collections::BTreeMap;

use anachron_node::{Datum, Property};
use anachron_sorted::SortedSet;
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, VirtualTime};

use crate::phrases::{Phrases, list};
use crate::trace_index::{Delivery, Message, grants_vote, virtual_time};

/// The maximum number of locks that are listed.
const MAX_LOCKS: usize = 2;

/// Describes what blocks a request that was called at `since`, each with the time at which it begins.
pub(super) fn find(phrases: &Phrases<'_>, since: VirtualTime) -> Vec<(VirtualTime, String)> {
    held_locks(phrases, since).into_iter().take(MAX_LOCKS).chain(missing_majority(phrases, since)).collect()
}

/// Describes the first election after `since`, if the cluster had no leader then and the candidate reached too few nodes.
fn missing_majority(phrases: &Phrases<'_>, since: VirtualTime) -> Option<(VirtualTime, String)> {
    let (trace, all) = (phrases.trace, &phrases.trace.messages.all);
    let asks = |message: &Message<'_>| {
        message.sent >= since && message.summary.kind.contains("Vote") && grants_vote(message).is_none()
    };
    let first = all.iter().position(asks)?;
    let requests: Vec<_> = trace.messages.broadcast(first).map(|index| &all[index]).collect();
    let lost = requests.iter().filter(|request| {
        matches!(request.delivery, Delivery::Lost { reason: Loss::Cut | Loss::ReceiverDown, .. })
    });
    let unreachable: Vec<_> = lost.filter_map(|request| request.receiving_peer()).collect();
    let (voters, at) = (requests.len() + 1, all[first].sent);
    let is_leaderless = trace.nodes().all(|node| !trace.status(node, at).is_active_leader());
    let text = format!(
        "{} cannot take over: automatic failover needs a majority, {} of the {voters} nodes, but it cannot reach {}",
        phrases.endpoint(all[first].from),
        voters / 2 + 1,
        phrases.nodes(&unreachable)
    );
    (is_leaderless && 2 * unreachable.len() >= voters).then_some((at, text))
}

/// Describes each lock of the history that is held from before `since` to the end of the trace, and who wanted it meanwhile.
fn held_locks(phrases: &Phrases<'_>, since: VirtualTime) -> Vec<(VirtualTime, String)> {
    let (trace, history) = (phrases.trace, phrases.history);
    let client =
        |datum: Option<&Datum>| if let Datum::Holder(holder) = datum? { Some(holder.client) } else { None };
    let mut holders: BTreeMap<Key, _> = BTreeMap::new();
    for node in trace.nodes().filter(|&node| !trace.status(node, VirtualTime::MAX).down) {
        for (property, datum) in trace.facts(node) {
            let (Property::Holder(key), Some(holder)) = (property, client(Some(datum))) else { continue };
            let grant = trace.steps_of(node, ..).rfind(|(_, step)| {
                step.changes
                    .iter()
                    .any(|&(other, before, _)| other == property && client(before) != Some(holder))
            });
            let grant = grant.filter(|(_, step)| step.at <= since && key.index() < history.keys.len());
            holders.extend(grant.map(|(_, step)| (key, (step.at, holder))));
        }
    }
    // A node that lags may not know that the lock has changed hands.
    holders.retain(|&key, &mut (at, _)| {
        !history.records.iter().any(|record| {
            (record.key, &record.operation) == (key, &Operation::Acquire)
                && matches!(record.outcome, Outcome::Ok(Reply::Done | Reply::Answer(true)))
                && (at..=trace.until).contains(&virtual_time(record.call.0))
        })
    });
    let describe = |(key, (at, holder)): (Key, (VirtualTime, _))| {
        let holder = phrases.session(holder);
        let attempts = history.records.iter().filter(|record| {
            (record.key, &record.operation) == (key, &Operation::Acquire)
                && !matches!(record.outcome, Outcome::Ok(_))
                && virtual_time(record.call.0) <= trace.until
                && record.end.is_none_or(|end| virtual_time(end.0) > at)
        });
        let clients: SortedSet<_> = attempts.map(|record| record.client).collect();
        let names = clients.into_iter().map(|client| phrases.endpoint(Endpoint::Client(client)));
        let waiting = match list(&names.filter(|name| *name != holder).collect::<Vec<_>>()) {
            names if names.is_empty() => names,
            names => format!(", so {names} cannot acquire it"),
        };
        (at, format!("{holder} holds {} from now on{waiting}", phrases.object(key, "lock")))
    };
    holders.into_iter().map(describe).collect()
}
