//! Checks the guarantees below linearizability that a cluster file can expect of registers and queues.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use anachron_checker::levels::{LevelResult, classify_with_verdict};
use anachron_checker::{Budget, HistoryVerdict};
use anachron_history::{History, Record};
use anachron_report::number::count;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use crate::check::analysis::Deadline;
use crate::check::{AnomalyKind, ConsistencyLevel, Limits, Report, Verdict};

/// The maximum number of messages that the evidence lists.
const MAX_LISTED: usize = 10;

/// The result of checking a guarantee, which replaces the verdict on linearizability.
#[derive(Clone, Debug)]
pub(super) struct Guarantee {
    pub(super) title: &'static str,
    pub(super) verdict: Verdict,
    pub(super) anomaly: Option<AnomalyKind>,
    /// The lines that explain a violation, or why there is no verdict.
    pub(super) evidence: Vec<String>,
}

/// Checks a level of the registers in `report`.
///
/// # Errors
/// Fails if the level is not defined for the history.
pub(super) fn check_level(
    report: &Report,
    level: ConsistencyLevel,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Result<Guarantee, String> {
    use ConsistencyLevel::{DeltaAtomicity, KAtomicity, Sequential};
    let (deadline, no_verdict) = (Deadline::start(limits, interrupted), HistoryVerdict { parts: Vec::new() });
    let result = |verdict, evidence| Ok(Guarantee { title: level.title(), verdict, anomaly: None, evidence });
    if report.verdict() == Verdict::Pass {
        return result(Verdict::Pass, Vec::new());
    }
    let input = report.report_input(&no_verdict);
    if input.judgement.parts.is_empty() {
        return result(Verdict::Undecided, Vec::new());
    }
    // The levels that need a search would use up the time limit.
    let is_skipped = Cell::new(false);
    let mut begin =
        |next| is_skipped.set(next != level && matches!(next, Sequential | KAtomicity | DeltaAtomicity));
    let mut stop = || is_skipped.get() || deadline.has_passed();
    let mut budget = Budget::with_stop(&mut stop).memory(deadline.memory());
    let results =
        classify_with_verdict(input.history, input.options, input.judgement.clone(), &mut budget, &mut begin)
            .map_err(|error| error.to_string())?;
    match results.result(level) {
        Some(LevelResult::Holds(_)) => result(Verdict::Pass, Vec::new()),
        Some(LevelResult::Violated(evidence)) => result(
            Verdict::Violation,
            evidence.describe(input.history).to_string().lines().map(str::to_owned).collect(),
        ),
        Some(LevelResult::NotDefined(reason)) => Err(format!(
            "{} is not defined for the history: {reason}\nhint: use only reads, and writes of unique values",
            level.title()
        )),
        _ => result(Verdict::Undecided, vec!["The checker reached its time or memory limit.".to_owned()]),
    }
}

/// Checks that queues neither invent nor lose messages. Messages may be repeated, reordered and hidden for a while.
///
/// A queue must have been drained: its last successful dequeue finds it empty. Each dequeue whose outcome is unknown may
/// have consumed one message, so a loss is certain only if more messages are missing than there are such dequeues.
pub(super) fn check_at_least_once(history: &History) -> Guarantee {
    let mut queues = BTreeMap::<Key, Vec<&Record>>::new();
    for record in history.records.iter().filter(|record| record.outcome != Outcome::Failed) {
        queues.entry(record.key).or_default().push(record);
    }
    let check = |(&key, records): (&Key, &Vec<&Record>)| check_queue(history.key_name(key), records);
    let problem = queues.iter().filter_map(check).min_by_key(|(anomaly, _)| anomaly.is_none());
    let (verdict, anomaly, evidence) = match problem {
        None => (Verdict::Pass, None, Vec::new()),
        Some((None, reason)) => (Verdict::Undecided, None, vec![reason]),
        Some((anomaly, evidence)) => (Verdict::Violation, anomaly, vec![evidence]),
    };
    Guarantee { title: "at-least-once delivery", verdict, anomaly, evidence }
}

/// Describes a violation, with its anomaly, or the reason why one cannot be ruled out.
fn check_queue(name: &str, records: &[&Record]) -> Option<(Option<AnomalyKind>, String)> {
    let queue = if name.is_empty() { "the queue".to_owned() } else { format!("queue {name}") };
    let (mut enqueues, mut dequeues, mut unknown) = (BTreeMap::<&Value, Vec<&Record>>::new(), Vec::new(), 0);
    for &record in records {
        match (&record.operation, &record.outcome) {
            (Operation::Enqueue(message), _) => enqueues.entry(message).or_default().push(record),
            (Operation::Dequeue, Outcome::Ok(Reply::Value(message))) => dequeues.push((message, record)),
            (Operation::Dequeue, _) => unknown += 1,
            (Operation::Drain, _) => {
                return Some((None, format!("A drain of {queue} has an unknown outcome.")));
            }
            _ => {}
        }
    }
    let mut delivered = BTreeSet::new();
    for &(message, dequeue) in dequeues.iter().filter(|(message, _)| **message != Value::Null) {
        if enqueues.get(message).into_iter().flatten().all(|enqueue| dequeue.precedes(enqueue)) {
            let text = format!("A client received {message} from {queue}, but no client had enqueued it.");
            return Some((Some(AnomalyKind::Phantom), text));
        }
        delivered.insert(message);
    }
    let acknowledged = enqueues.iter().filter_map(|(&message, enqueues)| {
        Some((message, *enqueues.iter().find(|enqueue| enqueue.returned().is_some())?))
    });
    let missing: Vec<_> = acknowledged.filter(|(message, _)| !delivered.contains(message)).collect();
    if missing.len() <= unknown {
        return None;
    }
    // The queue was not drained if it still delivered a message after it was last found empty.
    let drained = dequeues
        .iter()
        .max_by_key(|(_, dequeue)| dequeue.call)
        .filter(|(message, _)| **message == Value::Null);
    let lost =
        missing.iter().filter(|(_, enqueue)| drained.is_some_and(|(_, empty)| enqueue.precedes(empty)));
    let lost: Vec<String> = lost.map(|(message, _)| message.to_string()).collect();
    if lost.len() <= unknown {
        return Some((
            None,
            format!("The clients did not drain {queue}, so it may still hold the missing messages."),
        ));
    }
    let more = if lost.len() > MAX_LISTED { ", ..." } else { "" };
    let excuse =
        (unknown > 0).then(|| format!(" Dequeues with an unknown outcome explain at most {unknown}."));
    let text = format!(
        "The clients drained {queue}, but never received {}: {}{more}.{}",
        count(lost.len() as u64, "acknowledged message"),
        lost[..lost.len().min(MAX_LISTED)].join(", "),
        excuse.unwrap_or_default()
    );
    Some((Some(AnomalyKind::Vanished), text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::{Input, ReadOptions};

    /// Checks sequential operations: `+1` enqueues, `-1` dequeues, `-` finds nothing, and `?` and `!` mark an unknown
    /// outcome and a failure.
    fn check(operations: &str) -> (Verdict, Option<AnomalyKind>) {
        let line = |(index, word): (usize, &str)| {
            let value = word.trim_matches(['+', '-', '?', '!']).parse::<i64>().ok();
            let (f, field) = if word.starts_with('+') { ("enqueue", "arg") } else { ("dequeue", "ret") };
            let outcome = if word.ends_with('?') {
                "unknown"
            } else if word.ends_with('!') {
                "fail"
            } else {
                "ok"
            };
            let (call, end) = (2 * index, 2 * index + 1);
            serde_json::json!({ "client": index, "f": f, field: value, "outcome": outcome, "call": call, "return": end }).to_string() + "\n"
        };
        let text: String = operations.split(' ').enumerate().map(line).collect();
        let result =
            check_at_least_once(Input::parse(text.as_bytes(), &ReadOptions::default()).unwrap().history());
        (result.verdict, result.anomaly)
    }

    #[test]
    fn at_least_once_allows_everything_but_lost_and_invented_messages() {
        for passing in ["+1 +2 - -2 -1 -2", "+1? -", "+1? -1 -", "+1 -? -", "+1! -"] {
            assert_eq!(check(passing), (Verdict::Pass, None), "{passing}");
        }
        for lost in ["+1 -", "+1 +2 -? -", "+1 -! -"] {
            assert_eq!(check(lost), (Verdict::Violation, Some(AnomalyKind::Vanished)), "{lost}");
        }
        for invented in ["+1 -2", "+1! -1", "-1 +1"] {
            assert_eq!(check(invented), (Verdict::Violation, Some(AnomalyKind::Phantom)), "{invented}");
        }
        for undrained in ["- +1", "+1 +2 - -2"] {
            assert_eq!(check(undrained), (Verdict::Undecided, None), "{undrained}");
        }
    }
}
