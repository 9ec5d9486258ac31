//! The anomalies of a register, by trying every tuple of operations. It shares no code with the checker.
//!
//! Garbage, future and stale reads are the ways in which a read can break Lamport's regular register, or cause his new-old
//! inversion (On Interprocess Communication, 1986). A flip-flop is three reads in turn that contradict the lemma of Gibbons and Korach
//! (1997) that a write's value is current during one interval.

use std::collections::BTreeSet;

use anachron_checker::explain::AnomalyKind;
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

fn before(earlier: &Record, later: &Record) -> bool {
    matches!(earlier.outcome, Outcome::Ok(_)) && earlier.end.unwrap() < later.call
}

fn read(record: &Record) -> Option<&Value> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(value))) => Some(value),
        _ => None,
    }
}

/// Returns the expected value of a compare-and-set that has this result.
fn compared(record: &Record, result: bool) -> Option<&Value> {
    let Operation::CompareAndSet { expected, .. } = &record.operation else { return None };
    (record.outcome == Outcome::Ok(Reply::Answer(result))).then_some(expected)
}

fn seen(record: &Record) -> Option<&Value> {
    read(record).or(compared(record, true))
}

fn written(record: &Record) -> Option<&Value> {
    match &record.operation {
        Operation::Write(value) => Some(value),
        Operation::CompareAndSet { expected, new }
            if expected != new && compared(record, false).is_none() =>
        {
            Some(new)
        }
        _ => None,
    }
}

/// Returns the kinds in a history of registers that start as null.
pub(super) fn anomalies(history: &History) -> BTreeSet<AnomalyKind> {
    let keys: BTreeSet<Key> = history.records.iter().map(|record| record.key).collect();
    let mut kinds = BTreeSet::new();
    for key in keys {
        let initial = Record {
            client: ClientId(0),
            key,
            operation: Operation::Write(Value::Null),
            call: Timestamp(-1),
            end: Some(Timestamp(-1)),
            outcome: Outcome::Ok(Reply::Done),
        };
        let records =
            history.records.iter().filter(|record| record.key == key && record.outcome != Outcome::Failed);
        add_anomalies(&records.chain([&initial]).collect::<Vec<_>>(), &mut kinds);
    }
    kinds
}

fn add_anomalies(all: &[&Record], kinds: &mut BTreeSet<AnomalyKind>) {
    let writes = |value| all.iter().copied().filter(move |write| written(write) == Some(value));
    let sources = |observer: &Record| -> Vec<&Record> {
        let is_source = |write: &&Record| written(write) == seen(observer) && !before(observer, write);
        all.iter().copied().filter(is_source).collect()
    };

    for &last in all {
        if let Some(expected) = compared(last, false) {
            let has_value = |witness: &Record| written(witness).or(read(witness)) == Some(expected);
            let mut witnesses = all.iter().filter(|witness| has_value(witness) && before(witness, last));
            let changes =
                || all.iter().filter(|change| written(change).is_some_and(|value| value != expected));
            if witnesses
                .any(|witness| changes().all(|change| before(change, witness) || before(last, change)))
            {
                kinds.insert(AnomalyKind::FalseRefusal);
            }
        }

        let Some(value) = seen(last) else { continue };
        let winners =
            all.iter().filter(|other| compared(other, true) == Some(value) && written(other).is_some());
        if writes(value).count() > 0 && winners.count() > writes(value).count() {
            kinds.insert(AnomalyKind::DoubleWinner);
        }

        let own = sources(last);
        if own.is_empty() {
            kinds.insert(if writes(value).count() == 0 {
                AnomalyKind::Phantom
            } else {
                AnomalyKind::FromTheFuture
            });
            continue;
        }
        let is_newer = |write: &Record| own.iter().all(|source| before(source, write));
        for &middle in all.iter().filter(|middle| before(middle, last)) {
            let of_middle = if seen(middle).is_some() { sources(middle) } else { Vec::new() };
            let has_read_newer = !of_middle.is_empty() && of_middle.iter().all(|write| is_newer(write));
            if written(middle).is_some() && is_newer(middle) || has_read_newer {
                kinds.insert(AnomalyKind::StaleRead);
            }

            let is_change = read(last).is_some() && read(middle).is_some_and(|other| other != value);
            let has_first = all.iter().any(|first| read(first) == Some(value) && before(first, middle));
            if is_change && has_first && (own.len() == 1 || is_newer(middle)) {
                kinds.insert(AnomalyKind::FlipFlop);
            }
        }
    }
}
