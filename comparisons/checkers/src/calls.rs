//! Converts a history to the intermediate form from which the third-party checkers' inputs are built.
//!
//! The conversion is not timed. It omits failed operations, which had no effect, and reads with an unknown outcome,
//! which are consistent with any linearization.

use std::collections::BTreeMap;

use anachron_history::History;
use anachron_vocabulary::{Outcome, Value};

use crate::sequential::{SequentialModel, ValueInterner};

/// An operation that may have taken effect.
#[derive(Clone, Debug)]
pub struct Call<S: SequentialModel> {
    /// The key of the object.
    pub key: u32,
    /// The client that invoked the operation.
    pub client: u32,
    /// The operation and its arguments.
    pub operation: S::Operation,
    /// The result, or `None` if the outcome is unknown.
    pub reply: Option<S::Reply>,
    /// The time of the call.
    pub call_time: i64,
    /// The time of the return, or `None` if the outcome is unknown.
    pub return_time: Option<i64>,
}

/// Converts a history to calls, preserving its order. Returns `None` if `S` does not support one of the operations.
pub fn convert_history<S: SequentialModel>(history: &History, initial: &Value) -> Option<Vec<Call<S>>> {
    let mut values = ValueInterner::new(initial.clone());
    let is_relevant = |outcome: &Outcome, is_read: bool| match outcome {
        Outcome::Ok(_) => true,
        Outcome::Unknown => !is_read,
        Outcome::Failed => false,
    };
    let records = history.records.iter();
    records
        .filter(|record| is_relevant(&record.outcome, record.operation.is_read()))
        .map(|record| {
            let (operation, reply) = S::translate(&mut values, &record.operation, &record.outcome)?;
            Some(Call {
                key: record.key.0,
                client: record.client.0,
                operation,
                reply,
                call_time: record.call.0,
                return_time: record.returned().map(|time| time.0),
            })
        })
        .collect()
}

/// Groups calls by key.
pub fn split_by_key<S: SequentialModel>(calls: Vec<Call<S>>) -> Vec<Vec<Call<S>>> {
    let mut calls_by_key: BTreeMap<u32, Vec<Call<S>>> = BTreeMap::new();
    for call in calls {
        calls_by_key.entry(call.key).or_default().push(call);
    }
    calls_by_key.into_values().collect()
}

/// A call or return event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    /// The call of the operation with this index.
    Call(usize),
    /// The return of the operation with this index.
    Return(usize),
}

/// Returns the call and return events in time order, each with its thread ID.
///
/// A thread has at most one pending operation. If a client makes a call while its previous operation is pending, the
/// client continues on a new thread. This happens if the previous operation timed out, or if it returns at the instant
/// of the new call. At equal times, calls precede returns, so operations that meet at an instant are concurrent. An
/// operation with an unknown outcome has no return event.
pub fn to_events<S: SequentialModel>(calls: &[Call<S>]) -> Vec<(usize, Event)> {
    let mut events: Vec<(i64, bool, Event)> = Vec::with_capacity(2 * calls.len());
    for (index, call) in calls.iter().enumerate() {
        events.push((call.call_time, false, Event::Call(index)));
        events.extend(call.return_time.map(|return_time| (return_time, true, Event::Return(index))));
    }
    // The sort is stable, so simultaneous calls keep their order in the history.
    events.sort_by_key(|&(time, is_return, _)| (time, is_return));
    let mut thread_of_client: BTreeMap<u32, usize> = BTreeMap::new();
    let mut is_busy: Vec<bool> = Vec::new();
    let mut thread_of_call: Vec<usize> = vec![usize::MAX; calls.len()];
    events
        .into_iter()
        .map(|(_, _, event)| match event {
            Event::Call(index) => {
                let thread = thread_of_client.entry(calls[index].client).or_insert(usize::MAX);
                if is_busy.get(*thread).copied().unwrap_or(true) {
                    *thread = is_busy.len();
                    is_busy.push(false);
                }
                is_busy[*thread] = true;
                thread_of_call[index] = *thread;
                (*thread, event)
            }
            Event::Return(index) => {
                let thread = thread_of_call[index];
                is_busy[thread] = false;
                (thread, event)
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sequential::{Lock, LockOperation};

    fn call(client: u32, call_time: i64, return_time: Option<i64>) -> Call<Lock> {
        let operation = LockOperation::Acquire;
        Call { key: 0, client, operation, reply: return_time.map(|_| ()), call_time, return_time }
    }

    #[test]
    fn threads_have_at_most_one_pending_operation() {
        use Event::{Call, Return};
        // Client 0 makes its second call at the instant that its first returns. Client 1's first operation times out.
        let calls = [
            call(0, 0, Some(2)),
            call(1, 1, None),
            call(0, 2, Some(4)),
            call(1, 3, Some(5)),
            call(0, 6, Some(7)),
        ];
        assert_eq!(
            to_events(&calls),
            [
                (0, Call(0)),
                (1, Call(1)),
                (2, Call(2)),
                (0, Return(0)),
                (3, Call(3)),
                (2, Return(2)),
                (3, Return(3)),
                (2, Call(4)),
                (2, Return(4)),
            ]
        );
    }
}
