//! Splits each drain of a queue into individual dequeues.
//!
//! ```text
//! drain → [4, 5]      dequeue → 4, dequeue → 5, dequeue → null
//! ```
//!
//! A client drains a queue by dequeuing until it is empty, and other clients may dequeue in between. Treating
//! a drain as atomic would report a false violation for two concurrent drains.
//!
//! If no other operation on the queue is called or returns during the drain, its dequeues are sequential, and
//! later timestamps are shifted to make room for them. Otherwise the dequeues are concurrent, each with its
//! own client, so their order is not checked.
//!
//! A drain of unknown outcome may have removed any elements that no other operation removed.

use anachron_history::{History, Record, Timestamp};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use crate::object::elements;

/// Splits every drain, and returns whether there were any.
pub(super) fn split(history: &mut History) -> bool {
    let is_drain = |record: &Record| record.operation == Operation::Drain;
    let drains: Vec<usize> =
        (0..history.records.len()).filter(|&index| is_drain(&history.records[index])).collect();
    if drains.is_empty() {
        return false;
    }
    let drains: Vec<Drain> = {
        let times_by_key = event_times(history);
        let remaining = remaining_elements(history);
        drains.into_iter().filter_map(|index| Drain::new(history, index, &times_by_key, &remaining)).collect()
    };
    shift_timestamps(history, &drains);
    for drain in &drains {
        drain.split(history);
    }
    true
}

/// Returns the sorted call and return times of each queue's operations, excluding failed ones.
fn event_times(history: &History) -> SortedMap<Key, Vec<i64>> {
    let mut times_by_key: SortedMap<Key, Vec<i64>> = SortedMap::new();
    for record in history.records.iter().filter(|record| record.outcome != Outcome::Failed) {
        let times = [Some(record.call), record.returned()];
        times_by_key.entry(record.key).or_default().extend(times.into_iter().flatten().map(|time| time.0));
    }
    for times in times_by_key.values_mut() {
        times.sort_unstable();
    }
    times_by_key
}

/// A drain to be split.
struct Drain {
    index: usize,
    /// The result of each dequeue. All entries are `None` if the drain did not succeed.
    results: Vec<Option<Value>>,
    /// Whether the drain succeeded, and no other operation on the queue was called or returned during it.
    is_isolated: bool,
    call: i64,
    /// The extra time that the drain needs to give each dequeue its own timestamp.
    extra_time: i64,
}

impl Drain {
    fn new(
        history: &History,
        index: usize,
        times_by_key: &SortedMap<Key, Vec<i64>>,
        remaining: &SortedMap<Key, usize>,
    ) -> Option<Self> {
        let record = &history.records[index];
        let call = record.call.0;
        let (results, end) = match &record.outcome {
            Outcome::Ok(Reply::Value(result)) => {
                // Leave a result that is not a list for `partition` to reject.
                let removed = elements(result)?.into_iter().chain([Value::Null]);
                (removed.map(Some).collect(), record.end?.0)
            }
            Outcome::Unknown => (vec![None; remaining[&record.key]], i64::MAX),
            _ => (vec![None], i64::MAX),
        };
        let events_during = times_by_key.get(&record.key).map_or(0, |times| {
            times.partition_point(|&time| time <= end) - times.partition_point(|&time| time < call)
        });
        let needed = i64::try_from(results.len()).ok()? - 1;
        let extra_time = needed.saturating_sub(end.saturating_sub(call)).max(0);
        let is_isolated = events_during == 2 && end < i64::MAX / 2;
        Some(Self { index, results, is_isolated, call, extra_time: if is_isolated { extra_time } else { 0 } })
    }

    fn split(&self, history: &mut History) {
        let drain = history.records[self.index].clone();
        let client = history.client_name(drain.client).to_owned();
        for (number, result) in (0..).zip(&self.results) {
            let mut record = Record { operation: Operation::Dequeue, ..drain.clone() };
            if let Some(result) = result {
                record.outcome = Outcome::Ok(Reply::Value(result.clone()));
            }
            if self.is_isolated {
                record.call = Timestamp(drain.call.0 + number);
                record.end = Some(record.call);
            } else if number > 0 {
                let name = format!("{client}, take {}", number + 1);
                record.client = ClientId(history.clients.intern(&name));
            }
            if number == 0 {
                history.records[self.index] = record;
            } else {
                history.records.push(record);
            }
        }
    }
}

/// Returns the number of each queue's elements that may have been enqueued and are not known to be removed. The result is
/// at least 1, so that a drain of unknown outcome becomes at least one dequeue.
fn remaining_elements(history: &History) -> SortedMap<Key, usize> {
    let queues = SortedMap::grouped(history.records.iter().map(|record| (record.key, record)));
    queues.iter().map(|(&key, records)| (key, count_remaining(records))).collect()
}

fn count_remaining(records: &[&Record]) -> usize {
    let (mut inserted, mut removed) = (0_usize, 0);
    for record in records {
        match (&record.operation, &record.outcome) {
            (Operation::Enqueue(_), outcome) => inserted += usize::from(*outcome != Outcome::Failed),
            (Operation::Dequeue, Outcome::Ok(Reply::Value(element))) => {
                removed += usize::from(*element != Value::Null);
            }
            (Operation::Drain, Outcome::Ok(Reply::Value(result))) => {
                removed += elements(result).map_or(0, |drained| drained.len());
            }
            _ => {}
        }
    }
    inserted.saturating_sub(removed).max(1)
}

/// Delays every timestamp after a drain's call by the extra time that the drain needs. This preserves the
/// order of the timestamps.
fn shift_timestamps(history: &mut History, drains: &[Drain]) {
    let mut shifts: Vec<(i64, i64)> = drains
        .iter()
        .filter(|drain| drain.extra_time > 0)
        .map(|drain| (drain.call, drain.extra_time))
        .collect();
    if shifts.is_empty() {
        return;
    }
    anachron_sorted::ascending(&mut shifts);
    let mut sum = 0;
    for (_, shift) in &mut shifts {
        sum += *shift;
        *shift = sum;
    }
    let shifted = |time: Timestamp| {
        let before = shifts.partition_point(|&(call, _)| call < time.0);
        Timestamp(time.0.saturating_add(if before == 0 { 0 } else { shifts[before - 1].1 }))
    };
    for record in &mut history.records {
        record.call = shifted(record.call);
        record.end = record.end.map(shifted);
    }
}

#[cfg(test)]
mod tests {
    use anachron_formats::parse;

    use super::*;
    use crate::{CheckOptions, Model, VerdictKind, check};

    /// Splits and checks a history given as `(client, call, return, operation)` tuples.
    fn split_and_check(lines: &[(u32, i64, i64, &str)]) -> VerdictKind {
        let line = |(client, call, end, operation): &(u32, i64, i64, &str)| {
            format!("{{\"client\":{client},{operation},\"call\":{call},\"return\":{end}}}\n")
        };
        let text: String = lines.iter().map(line).collect();
        let mut history = parse(text.as_bytes(), None).expect("valid history").history;
        assert!(split(&mut history));
        history.validate().expect("history is valid after splitting");
        check(&history, &CheckOptions::new(Model::Queue)).expect("operations match the model").kind()
    }

    const ENQUEUE_1: (u32, i64, i64, &str) = (0, 0, 1, r#""f":"enqueue","arg":1"#);
    const ENQUEUE_2: (u32, i64, i64, &str) = (0, 2, 3, r#""f":"enqueue","arg":2"#);

    #[test]
    fn drain_removes_all_elements_in_order() {
        let drained = |result: &'static str| {
            split_and_check(&[
                ENQUEUE_1,
                ENQUEUE_2,
                (1, 4, 5, result),
                (1, 6, 7, r#""f":"dequeue","ret":null"#),
            ])
        };
        assert_eq!(drained(r#""f":"drain","ret":[1,2]"#), VerdictKind::Linearizable);
        assert_eq!(drained(r#""f":"drain","ret":[2,1]"#), VerdictKind::NotLinearizable);
        assert_eq!(drained(r#""f":"drain","ret":[1]"#), VerdictKind::NotLinearizable);
        assert_eq!(drained(r#""f":"drain","ret":[]"#), VerdictKind::NotLinearizable);
    }

    #[test]
    fn concurrent_drains_share_elements() {
        let drains = |first: &'static str, second: &'static str| {
            split_and_check(&[ENQUEUE_1, ENQUEUE_2, (1, 4, 9, first), (2, 5, 8, second)])
        };
        let (both, only_first, only_second) =
            (r#""f":"drain","ret":[1,2]"#, r#""f":"drain","ret":[1]"#, r#""f":"drain","ret":[2]"#);
        assert_eq!(drains(only_first, only_second), VerdictKind::Linearizable);
        assert_eq!(drains(only_first, r#""f":"drain","ret":[]"#), VerdictKind::NotLinearizable);
        assert_eq!(drains(both, only_first), VerdictKind::NotLinearizable);
    }

    #[test]
    fn unknown_drain_may_remove_elements() {
        let unknown_drain = r#""f":"drain","outcome":"unknown""#;
        assert_eq!(
            split_and_check(&[
                ENQUEUE_1,
                ENQUEUE_2,
                (1, 4, 5, unknown_drain),
                (2, 6, 7, r#""f":"dequeue","ret":2"#)
            ]),
            VerdictKind::Linearizable
        );
    }
}
