//! The anomalies of a register, as patterns of results.
//!
//! An operation *observes* a value if it is a read that returned it, or a successful compare-and-set that expected it. The *sources*
//! of an observation are the initial value, if it is equal, and the other writes of that value that had started by its return.
//!
//! | Kind | Pattern |
//! |-|-|
//! | Garbage read | An observation has no source, and nothing writes its value. |
//! | Future read | An observation has no source, but a later operation writes its value. |
//! | Stale read | Before an observation started, a write had returned or been read that started after all its sources had returned. |
//! | Flip-flop | Three reads in turn return A, B and A. The last has only one source, or all its sources returned before the second started. |
//! | Conflicting updates | More compare-and-sets replaced a value than it has writes, counting the initial value as one. |
//! | Spurious failure | A compare-and-set failed although the register had its expected value earlier, and nothing can have changed that since. |

use anachron_history::Record;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::Model;
use crate::explain::{AnomalyKind, Subject};

/// The time of the initial value, and the return time of an operation whose outcome is unknown.
const START: i64 = i64::MIN;
const NEVER: i64 = i64::MAX;

/// Returns whether an object has only the operations that the patterns cover.
pub(super) fn is_register(subject: &Subject<'_>) -> bool {
    let is_covered = |id| {
        matches!(
            subject.record(id).operation,
            Operation::Read | Operation::Write(_) | Operation::CompareAndSet { .. } | Operation::Delete
        )
    };
    matches!(subject.model(), Model::Register | Model::CasRegister | Model::KeyValue)
        && subject.non_failed().all(is_covered)
}

/// Returns the kinds whose pattern occurs.
pub(super) fn anomalies(subject: &Subject<'_>) -> Vec<AnomalyKind> {
    let register = Register::new(subject);
    let unsourced = || register.observations.iter().filter(|observation| observation.sources == 0);
    let is_written = |observation: &Observation<'_>| register.writers.contains_key(observation.value);
    let found = [
        (AnomalyKind::Phantom, !unsourced().all(is_written)),
        (AnomalyKind::FromTheFuture, unsourced().any(is_written)),
        (AnomalyKind::StaleRead, register.has_stale_read()),
        (AnomalyKind::FlipFlop, register.has_flip_flop()),
        (AnomalyKind::DoubleWinner, register.has_conflicting_updates()),
        (AnomalyKind::FalseRefusal, subject.non_failed().any(|id| is_spurious_failure(subject, id))),
    ];
    found.into_iter().filter(|&(_, occurs)| occurs).map(|(kind, _)| kind).collect()
}

/// Returns the value that an operation stores, unless it is known to have changed nothing.
pub(super) fn written_value(record: &Record) -> Option<&Value> {
    static DELETED: Value = Value::Null;
    match &record.operation {
        _ if matches!(record.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false))) => None,
        Operation::Write(value) => Some(value),
        Operation::CompareAndSet { expected, new } if expected != new => Some(new),
        Operation::Delete => Some(&DELETED),
        _ => None,
    }
}

pub(super) fn return_time(record: &Record) -> i64 {
    record.returned().map_or(NEVER, |time| time.0)
}

/// An operation that has observed a value.
struct Observation<'a> {
    record: &'a Record,
    value: &'a Value,
    /// The number of sources.
    sources: usize,
    /// The earliest call of a source.
    first_call: i64,
    /// The latest return of a source.
    last_return: i64,
}

struct Register<'a> {
    subject: &'a Subject<'a>,
    /// The operations that may have written each value.
    writers: SortedMap<&'a Value, Vec<OperationId>>,
    /// In order of return.
    observations: Vec<Observation<'a>>,
}

impl<'a> Register<'a> {
    fn new(subject: &'a Subject<'a>) -> Self {
        let values = subject.non_failed().filter_map(|id| Some((written_value(subject.record(id))?, id)));
        let writers: SortedMap<&Value, Vec<OperationId>> = SortedMap::grouped(values);

        let mut observations = Vec::new();
        for id in subject.non_failed() {
            let Some(value) = subject.observed_value(id) else { continue };
            let record = subject.record(id);
            let sources = writers.get(value).into_iter().flatten().map(|&writer| subject.record(writer));
            let started = sources.filter(|write| !record.precedes(write));
            let sources = started
                .map(|write| (write.call.0, return_time(write)))
                .chain((value == subject.initial()).then_some((START, START)));
            observations.push(Observation {
                record,
                value,
                sources: sources.clone().count(),
                first_call: sources.clone().map(|(call, _)| call).min().unwrap_or(START),
                last_return: sources.map(|(_, returned)| returned).max().unwrap_or(NEVER),
            });
        }
        anachron_sorted::by_key(&mut observations, |observation| return_time(observation.record));
        Self { subject, writers, observations }
    }

    fn has_stale_read(&self) -> bool {
        // Each pair says that by the first time, a write had taken effect that started no earlier than the second.
        let writes = self.writers.values().flatten().map(|&id| self.subject.record(id));
        let mut effects: Vec<(i64, i64)> = writes.map(|write| (return_time(write), write.call.0)).collect();
        effects.extend(self.observations.iter().map(|seen| (return_time(seen.record), seen.first_call)));
        anachron_sorted::ascending(&mut effects);

        let mut latest = START;
        for (_, call) in &mut effects {
            latest = latest.max(*call);
            *call = latest;
        }

        self.observations.iter().any(|observation| {
            let earlier = effects.partition_point(|&(time, _)| time < observation.record.call.0);
            effects[..earlier].last().is_some_and(|&(_, call)| observation.last_return < call)
        })
    }

    fn has_flip_flop(&self) -> bool {
        let reads: Vec<&Observation<'_>> =
            self.observations.iter().filter(|seen| seen.record.operation == Operation::Read).collect();
        let by_value: SortedMap<&Value, Vec<i64>> =
            SortedMap::grouped(reads.iter().map(|read| (read.value, return_time(read.record))));

        reads.iter().any(|third| {
            let first_return = by_value.get(third.value).map_or(NEVER, |returns| returns[0]);
            let since = if third.sources == 1 { first_return } else { first_return.max(third.last_return) };
            let later = &reads[reads.partition_point(|read| return_time(read.record) <= since)..];
            let mut between = later.iter().take_while(|second| second.record.precedes(third.record));
            between.any(|second| second.value != third.value && since < second.record.call.0)
        })
    }

    fn has_conflicting_updates(&self) -> bool {
        let updates = self.observations.iter().filter(|seen| written_value(seen.record).is_some());
        let by_value: SortedMap<&Value, Vec<()>> = SortedMap::grouped(updates.map(|seen| (seen.value, ())));
        by_value.iter().any(|(&value, winners)| {
            let writes = self.writers.get(value).map_or(0, Vec::len);
            (1..winners.len()).contains(&(writes + usize::from(value == self.subject.initial())))
        })
    }
}

fn is_spurious_failure(subject: &Subject<'_>, id: OperationId) -> bool {
    let failure = subject.record(id);
    let (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) =
        (&failure.operation, &failure.outcome)
    else {
        return false;
    };

    let earlier = subject.non_failed().filter(|&other| subject.precedes(other, id));
    let witnesses = earlier.map(|other| subject.record(other)).filter(|record| {
        let is_read = matches!(&record.outcome, Outcome::Ok(Reply::Value(value)) if value == expected);
        record.operation == Operation::Read && is_read || written_value(record) == Some(expected)
    });
    let initially = (expected == subject.initial()).then_some(START);
    let Some(since) = witnesses.map(|witness| witness.call.0).chain(initially).max() else { return false };

    let mut changes = subject
        .non_failed()
        .map(|other| subject.record(other))
        .filter(|record| written_value(record).is_some_and(|value| value != expected));
    changes.all(|change| return_time(change) < since || failure.precedes(change))
}
