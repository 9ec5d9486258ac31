//! Checks that queues neither invent nor lose messages. Messages may be repeated, reordered and hidden for a while.
//!
//! A queue must have been drained: its last successful dequeue finds it empty. Each dequeue whose outcome is unknown may
//! have consumed one message, so a loss is certain only if more messages are missing than there are such dequeues.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::GuaranteeResult;
use crate::explain::AnomalyKind;
use crate::levels::State;

/// The maximum number of messages that the evidence lists.
const MAX_LISTED: usize = 10;

pub(super) fn check(history: &History) -> GuaranteeResult {
    let mut queues = SortedMap::<Key, Vec<OperationId>>::new();
    for (id, record) in history.iter().filter(|(_, record)| record.outcome != Outcome::Failed) {
        queues.entry(record.key).or_default().push(id);
    }
    let problems = queues.iter().filter_map(|(&key, ids)| check_queue(history, key, ids));
    let worst = problems.min_by_key(|problem| problem.state != State::Violated);
    worst.unwrap_or_else(|| GuaranteeResult::new(State::Holds, ""))
}

/// Returns a violation, or the reason why one cannot be ruled out.
fn check_queue(history: &History, key: Key, ids: &[OperationId]) -> Option<GuaranteeResult> {
    let name = history.key_name(key);
    let queue = if name.is_empty() { "the queue".to_owned() } else { format!("queue {name}") };
    let precedes = |first, second| history.record(first).precedes(history.record(second));
    let (mut enqueues, mut dequeues, mut unknown) =
        (BTreeMap::<&Value, Vec<OperationId>>::new(), Vec::new(), 0);
    for &id in ids {
        let record = history.record(id);
        match (&record.operation, &record.outcome) {
            (Operation::Enqueue(message), _) => enqueues.entry(message).or_default().push(id),
            (Operation::Dequeue, Outcome::Ok(Reply::Value(message))) => dequeues.push((message, id)),
            (Operation::Dequeue, _) => unknown += 1,
            (Operation::Drain, _) => {
                let text = format!("A drain of {queue} has an unknown outcome.");
                return Some(GuaranteeResult::new(State::Undecided, &text));
            }
            _ => {}
        }
    }
    let mut delivered = BTreeSet::new();
    for &(message, dequeue) in dequeues.iter().filter(|(message, _)| **message != Value::Null) {
        if enqueues.get(message).into_iter().flatten().all(|&enqueue| precedes(dequeue, enqueue)) {
            let text = format!("A client received {message} from {queue}, but no client had enqueued it.");
            return Some(GuaranteeResult::violation(AnomalyKind::Phantom, vec![dequeue], &text));
        }
        delivered.insert(message);
    }
    let acknowledged = enqueues.iter().filter_map(|(&message, enqueues)| {
        Some((message, *enqueues.iter().find(|&&enqueue| history.record(enqueue).returned().is_some())?))
    });
    let mut missing: Vec<_> = acknowledged.filter(|(message, _)| !delivered.contains(message)).collect();
    if missing.len() <= unknown {
        return None;
    }
    // The queue was not drained if it still delivered a message after it was last found empty.
    let last = dequeues.iter().max_by_key(|&&(_, dequeue)| history.record(dequeue).call);
    let empty = last.filter(|(message, _)| **message == Value::Null).map(|&(_, dequeue)| dequeue);
    missing.retain(|&(_, enqueue)| empty.is_some_and(|empty| precedes(enqueue, empty)));
    if missing.len() <= unknown {
        let text = format!("The clients did not drain {queue}, so it may still hold the missing messages.");
        return Some(GuaranteeResult::new(State::Undecided, &text));
    }
    let listed: Vec<String> =
        missing.iter().take(MAX_LISTED).map(|(message, _)| message.to_string()).collect();
    let excuse =
        (unknown > 0).then(|| format!(" Dequeues with an unknown outcome explain at most {unknown}."));
    let text = format!(
        "The clients drained {queue}, but never received {} acknowledged message{}: {}{}.{}",
        missing.len(),
        if missing.len() == 1 { "" } else { "s" },
        listed.join(", "),
        if missing.len() > MAX_LISTED { ", ..." } else { "" },
        excuse.unwrap_or_default()
    );
    let operations = missing.iter().map(|&(_, enqueue)| enqueue).chain(empty).collect();
    Some(GuaranteeResult::violation(AnomalyKind::Vanished, operations, &text))
}
