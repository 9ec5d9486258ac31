//! A differential test of the online checker against brute force on the complete history.

use anachron_checker::stream::{Finding, OnlineChecker, StreamOperation};
use anachron_checker::{Budget, CheckOptions, Model, Object};
use anachron_history::{History, Record};
use anachron_vocabulary::{Key, Outcome};

use crate::brute_force::is_linearizable;
use crate::small_history::SmallHistory;

const MEMORY_LIMIT: usize = 1 << 28;

/// Asserts that the online checker finds a violation if and only if brute force does. The first byte selects
/// the form of the stream: separate calls and returns, or complete operations in order of return.
pub(crate) fn online(bytes: &[u8]) {
    let (as_events, bytes) = match bytes {
        [first, rest @ ..] => (first % 2 == 0, rest),
        [] => (true, bytes),
    };
    let SmallHistory { model, initial, history } = SmallHistory::new(&Model::ALL, 7, bytes);
    let options = CheckOptions::new(model).initial(initial.clone());
    let mut online = OnlineChecker::new(&options, MEMORY_LIMIT);
    let violated =
        if as_events { check_events(&mut online, &history) } else { check_operations(&mut online, &history) };
    let oracle = is_linearizable(&Object { model, initial }, &history);
    assert_eq!(violated, !oracle, "{model}: {history:#?}");
}

/// Returns whether `findings` include a violation. Panics on an undecided result, since the stream is tiny.
fn has_violation(findings: &[Finding]) -> bool {
    findings.iter().any(|finding| match finding {
        Finding::Violation(_) => true,
        Finding::Undecided(_, reason) => panic!("a stream this small must be decided: {reason:?}"),
    })
}

/// Converts a record to a stream operation with the given ID.
fn stream_operation(id: usize, record: &Record) -> StreamOperation {
    let response = match (&record.outcome, record.end) {
        (Outcome::Ok(reply), Some(end)) => Some((end.0, reply.clone())),
        _ => None,
    };
    StreamOperation {
        mark: id as u64,
        client: "".into(),
        operation: record.operation.clone(),
        call: record.call.0,
        answer: response,
    }
}

/// Feeds the history to the checker as separate calls and returns. Returns whether it finds a violation.
fn check_events(online: &mut OnlineChecker, history: &History) -> bool {
    // Calls sort before returns at equal times, which makes the operations concurrent, as in the history.
    let mut events = Vec::new();
    for (index, record) in history.records.iter().enumerate() {
        events.push((record.call.0, false, index));
        events.extend(record.end.map(|end| (end.0, true, index)));
    }
    events.sort_unstable();
    for (time, is_return, index) in events {
        let record = &history.records[index];
        let result = if is_return {
            online.record_end(Key(0), index as u64, time, record.outcome.clone())
        } else {
            online.record_call(Key(0), StreamOperation { answer: None, ..stream_operation(index, record) })
        };
        assert_eq!(result, Ok(()), "the event is accepted");
        let budget = &mut Budget::default();
        if has_violation(&online.advance_now(time, budget)) || online.look_ahead(budget).is_some() {
            return true;
        }
    }
    has_violation(&online.finish(&mut Budget::default()))
}

/// Feeds the history to the checker as complete operations. Returns whether it finds a violation.
fn check_operations(online: &mut OnlineChecker, history: &History) -> bool {
    let mut order: Vec<usize> = (0..history.records.len()).collect();
    order.sort_by_key(|&index| (history.records[index].end, index));
    for (position, &index) in order.iter().enumerate() {
        let record = &history.records[index];
        let result = if record.outcome == Outcome::Failed {
            online.validate(&record.operation, &record.outcome)
        } else {
            online.record_operation(Key(0), stream_operation(position, record))
        };
        assert_eq!(result, Ok(()), "the operation is accepted");
        // The watermark is the earliest call among the remaining operations.
        let remaining_calls = order[position + 1..].iter().map(|&index| history.records[index].call.0);
        let watermark = remaining_calls.min().unwrap_or(i64::MAX);
        if has_violation(&online.advance_now(watermark, &mut Budget::default())) {
            return true;
        }
    }
    has_violation(&online.finish(&mut Budget::default()))
}
