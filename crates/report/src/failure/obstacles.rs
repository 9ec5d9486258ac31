//! Finds what a request was waiting for: an election that cannot reach a majority, or a lock that is never released.

use std::collections::BTreeMap;

use anachron_node::{Datum, Property};
use anachron_trace::Loss;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, VirtualTime};

use super::statement::Circumstance;
use crate::phrases::Phrases;
use crate::trace_index::{Delivery, Message, grants_vote, virtual_time};

/// The maximum number of locks that are listed.
const MAX_LOCKS: usize = 2;

/// Describes what blocks a request that was called at `since`.
pub(super) fn find<'a>(phrases: &Phrases<'a>, since: VirtualTime) -> Vec<Circumstance<'a>> {
    held_locks(phrases, since).into_iter().take(MAX_LOCKS).chain(missing_majority(phrases, since)).collect()
}

/// Describes the first election after `since`, if the cluster had no leader then and the candidate reached too few nodes.
fn missing_majority<'a>(phrases: &Phrases<'a>, since: VirtualTime) -> Option<Circumstance<'a>> {
    let (trace, all) = (phrases.trace, &phrases.trace.messages.all);
    let asks = |message: &Message<'_>| {
        message.sent >= since && message.summary.kind.contains("Vote") && grants_vote(message).is_none()
    };
    let first = all.iter().position(asks)?;
    let requests: Vec<_> = trace.messages.broadcast(first).map(|index| &all[index]).collect();
    let lost = requests.iter().filter(|request| {
        matches!(request.delivery, Delivery::Lost { reason: Loss::Cut | Loss::ReceiverDown, .. })
    });
    let lost: Vec<_> = lost.copied().collect();
    let (voters, at) = (requests.len() + 1, all[first].sent);
    let is_leaderless = trace.nodes().all(|node| !trace.status(node, at).is_active_leader());
    (is_leaderless && 2 * lost.len() >= voters).then_some(Circumstance::NoMajority { requests, lost })
}

/// Describes each lock of the history that is held from before `since` to the end of the trace, and who wanted it meanwhile.
fn held_locks<'a>(phrases: &Phrases<'a>, since: VirtualTime) -> Vec<Circumstance<'a>> {
    let (trace, history) = (phrases.trace, phrases.history);
    // A lease may have expired although its worker still shows it.
    let client = |datum: Option<&Datum>| match datum? {
        Datum::Holder(holder) if holder.until.is_none() => Some(holder.client),
        _ => None,
    };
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
            holders.extend(grant.map(|(_, step)| (key, (step, holder))));
        }
    }
    // A node that lags may not know that the lock has changed hands.
    holders.retain(|&key, &mut (grant, _)| {
        !history.records.iter().any(|record| {
            (record.key, &record.operation) == (key, &Operation::Acquire)
                && matches!(record.outcome, Outcome::Ok(Reply::Done | Reply::Answer(true)))
                && (grant.at..=trace.until).contains(&virtual_time(record.call.0))
        })
    });
    let locks = holders.into_iter().map(|(key, (grant, holder))| {
        let attempts = history.records.iter().filter(|record| {
            (record.key, &record.operation) == (key, &Operation::Acquire)
                && !matches!(record.outcome, Outcome::Ok(_))
                && virtual_time(record.call.0) <= trace.until
                && record.end.is_none_or(|end| virtual_time(end.0) > grant.at)
        });
        Circumstance::HeldLock { key, holder, grant, attempts: attempts.collect() }
    });
    locks.collect()
}
