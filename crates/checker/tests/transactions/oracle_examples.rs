//! Tests of the oracle and the generator themselves. None of them calls the checker.

use std::collections::BTreeMap;

use anachron_checker::testing::{TestRng, format_history};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Step, Value};

use crate::generator::random_history;
use crate::oracle::{LEVELS, holds};

/// Adjacent levels, as (stronger, weaker).
const IMPLICATIONS: [(&str, &str); 24] = [
    ("session-read-uncommitted", "read-uncommitted"),
    ("strong-read-uncommitted", "session-read-uncommitted"),
    ("read-committed", "read-uncommitted"),
    ("session-read-committed", "read-committed"),
    ("session-read-committed", "session-read-uncommitted"),
    ("strong-read-committed", "session-read-committed"),
    ("strong-read-committed", "strong-read-uncommitted"),
    ("monotonic-atomic-view", "read-committed"),
    ("read-atomic", "monotonic-atomic-view"),
    ("parallel-snapshot-isolation", "read-atomic"),
    ("snapshot-isolation", "parallel-snapshot-isolation"),
    ("serializable", "snapshot-isolation"),
    ("session-read-atomic", "read-atomic"),
    ("session-read-atomic", "session-read-committed"),
    ("causal", "session-read-atomic"),
    ("prefix", "causal"),
    ("session-snapshot-isolation", "prefix"),
    ("session-snapshot-isolation", "snapshot-isolation"),
    ("session-serializable", "session-snapshot-isolation"),
    ("session-serializable", "serializable"),
    ("strong-snapshot-isolation", "session-snapshot-isolation"),
    ("strong-snapshot-isolation", "strong-read-committed"),
    ("strict-serializable", "strong-snapshot-isolation"),
    ("strict-serializable", "session-serializable"),
];

fn implies(stronger: &str, weaker: &str) -> bool {
    stronger == weaker || IMPLICATIONS.iter().any(|&(from, to)| from == stronger && implies(to, weaker))
}

/// Parses `null`, `7` or `[1;2]`.
fn parse_value(text: &str) -> Value {
    match text.strip_prefix('[').and_then(|text| text.strip_suffix(']')) {
        Some(elements) => elements.split_terminator(';').map(parse_value).collect(),
        None if text == "null" => Value::Null,
        None => Value::Integer(text.parse().expect("an integer")),
    }
}

/// Parses a transaction such as `c0 1..2 failed: r x null, w x 1, append y 2`.
///
/// By default a transaction is ok, has a separate client, and is called and returns at time 0.
fn parse_record(index: usize, line: &str) -> Record {
    let (header, body) = line.split_once(": ").unwrap_or(("", line));
    let parse_step = |text: &str| match text.split(' ').collect::<Vec<_>>()[..] {
        ["r", key, value] => (Step::Read(key.into()), parse_value(value)),
        ["w", key, value] => (Step::Write(key.into(), parse_value(value)), Value::Null),
        ["append", key, value] => (Step::Append(key.into(), parse_value(value)), Value::Null),
        _ => panic!("invalid step `{text}`"),
    };
    let (steps, results): (Vec<_>, Vec<_>) = body.split(", ").map(parse_step).unzip();
    let mut record = Record {
        client: ClientId::from_index(10 + index),
        key: Key(0),
        operation: Operation::Transaction(steps.into()),
        call: Timestamp(0),
        end: Some(Timestamp(0)),
        outcome: Outcome::Ok(Reply::Value(results.into_iter().collect())),
    };
    let time = |text: &str| Timestamp(text.parse().expect("a timestamp"));
    for word in header.split_whitespace() {
        match (word, word.split_once("..")) {
            ("failed", _) => record.outcome = Outcome::Failed,
            ("unknown", _) => record.outcome = Outcome::Unknown,
            (_, Some((call, end))) => (record.call, record.end) = (time(call), Some(time(end))),
            (client, None) => record.client = ClientId(client[1..].parse().expect("a client")),
        }
    }
    record
}

/// Asserts that a history violates exactly the levels that imply one of `weakest`.
#[track_caller]
fn assert_violates(lines: &[&str], weakest: &[&str]) {
    assert!(weakest.iter().all(|level| LEVELS.contains(level)), "unknown level in {weakest:?}");
    let records = lines.iter().enumerate().map(|(index, line)| parse_record(index, line)).collect();
    let history = History { records, ..History::default() };
    for level in LEVELS {
        let expected = !weakest.iter().any(|violated| implies(level, violated));
        assert_eq!(holds(&history, &Value::Null, level), expected, "{level} on {lines:?}");
    }
}

#[test]
fn serial_histories_satisfy_every_level() {
    assert_violates(&["c0 0..1: w x 1, r x 1", "c1 2..3: r x 1, w x 2", "c0 4..5: r x 2, r y null"], &[]);
    assert_violates(&["r x null, r y [], append x 1", "r x [1], append x 2, r x [1;2]"], &[]);
}

#[test]
fn dirty_writes_and_impossible_values_violate_read_uncommitted() {
    let violated = &["read-uncommitted"];
    assert_violates(&["append x 1, append y 1", "append x 2, append y 2", "r x [1;2], r y [2;1]"], violated);
    assert_violates(&["w x 1, r x 9"], violated);
    assert_violates(&["append x 1", "r x [1;1]"], violated);
    assert_violates(&["append x 1, append x 2", "r x [2;1]"], violated);
    assert_violates(&["append x 1", "append x 2", "r x [1]", "r x [2]"], violated);
}

#[test]
fn dirty_reads_violate_read_committed() {
    let violated = &["read-committed"];
    assert_violates(&["failed: w x 1", "r x 1"], violated);
    assert_violates(&["failed: w x 1", "w x 2, r x 1"], violated);
    assert_violates(&["failed: append x 1", "append x 2", "r x [1;2]"], violated);
    assert_violates(&["w x 1, w x 2", "r x null, r x 1"], violated);
    assert_violates(&["append x 1, append x 2", "r x [1]"], violated);
    assert_violates(&["w x 1, r y 1", "w y 1, r x 1"], violated);
    assert_violates(&["r x 1, w x 1"], violated);
}

#[test]
fn fractured_read_level_depends_on_read_order() {
    assert_violates(&["w x 1, w y 1", "r x 1, r y null"], &["monotonic-atomic-view"]);
    assert_violates(&["w x 1, w y 1", "r y null, r x 1"], &["read-atomic"]);
    assert_violates(
        &["append x 1, append y 1", "append x 2", "r x [1;2], r y []"],
        &["monotonic-atomic-view"],
    );
    assert_violates(&["append x 1, append y 1", "append x 2", "r y [], r x [1;2]"], &["read-atomic"]);
    assert_violates(&["w x 1, w y 1", "r x 1, w x 2, w y 2", "r x 1, r y 2"], &["read-atomic"]);
}

#[test]
fn internal_inconsistency_violates_read_atomic() {
    assert_violates(&["w x 1", "r x null, r x 1"], &["read-atomic"]);
    assert_violates(&["w x 1, r x null"], &["read-atomic"]);
    assert_violates(&["w x 1, w x 2, r x 1"], &["read-atomic"]);
    assert_violates(&["append x 1, append x 2, r x [1]"], &["read-atomic"]);
}

#[test]
fn causality_violation() {
    assert_violates(
        &["w x 1", "r x 1, w y 1", "r y 1, r x null"],
        &["causal", "parallel-snapshot-isolation"],
    );
    assert_violates(&["c0: w x 1", "c0: w y 1", "r y 1, r x null"], &["causal"]);
}

#[test]
fn lost_update() {
    assert_violates(&["r x null, w x 1", "r x null, w x 2"], &["parallel-snapshot-isolation"]);
    assert_violates(&["r x [], append x 1", "r x [], append x 2"], &["parallel-snapshot-isolation"]);
}

#[test]
fn long_fork() {
    assert_violates(
        &["w x 1", "w y 1", "r x 1, r y null", "r x null, r y 1"],
        &["prefix", "snapshot-isolation"],
    );
}

#[test]
fn write_skew() {
    assert_violates(&["r x null, r y null, w x 1", "r x null, r y null, w y 1"], &["serializable"]);
}

#[test]
fn session_order_holds_with_equal_timestamps() {
    assert_violates(&["c0: w x 1", "c0: r x null"], &["session-read-atomic"]);
    assert_violates(&["c0 1..2: r x null", "c0 0..1: w x 1"], &["session-read-atomic"]);
    assert_violates(&["c0: r x 1", "c0: w x 1"], &["session-read-committed"]);
    assert_violates(&["c0: append x 1", "c0: append x 2", "r x [2;1]"], &["session-read-uncommitted"]);
}

#[test]
fn real_time_order_is_strict() {
    assert_violates(&["0..1: w x 1", "1..2: r x null"], &[]);
    assert_violates(&["0..1: w x 1", "2..3: r x null"], &["strong-snapshot-isolation"]);
    assert_violates(&["0..1: r x 1", "2..3: w x 1"], &["strong-read-committed"]);
    assert_violates(
        &["0..1: append x 1", "2..3: append x 2", "0..4: r x [2;1]"],
        &["strong-read-uncommitted"],
    );
}

#[test]
fn unknown_transactions_commit_later_or_never() {
    assert_violates(&["c0 0..1 unknown: w x 1", "c0 2..3: r x null", "c0 4..5: r x 1"], &[]);
    assert_violates(&["unknown: r x 9, w x 1", "r x null, w x 2"], &[]);
    assert_violates(&["unknown: w x 1, w y 1", "r y null, r x 1"], &["read-atomic"]);
    assert_violates(&["0..1: r x 1", "2..3 unknown: w x 1"], &["strong-read-committed"]);
}

#[test]
fn repeated_values_need_only_one_valid_attribution() {
    assert_violates(&["failed: w x 1", "w x 1", "r x 1"], &[]);
    assert_violates(&["w x 1, w y 1", "w x 1", "r x 1, r y null"], &[]);
    assert_violates(&["0..1: w x 1", "2..3: w x null", "4..5: r x null"], &[]);
    assert_violates(&["append x 1", "append x 1", "r x [1;1]"], &[]);
}

const SAMPLES: u64 = 10_000;

fn samples() -> impl Iterator<Item = (History, Value)> {
    (0..SAMPLES).map(|seed| random_history(&mut TestRng::new(seed)))
}

/// One step of a history, with its context.
struct Access<'a> {
    id: usize,
    position: usize,
    record: &'a Record,
    step: &'a Step,
    /// The result, if this is a read of an ok transaction.
    result: Option<&'a Value>,
}

impl Access<'_> {
    /// Returns the elements of a list read, or the value of a register read.
    fn values_read(&self) -> &[Value] {
        match self.result {
            Some(Value::List(elements)) => elements,
            Some(value) => std::slice::from_ref(value),
            None => &[],
        }
    }

    fn reads_from(&self, write: &Self) -> bool {
        write.step.value().is_some_and(|value| self.values_read().contains(value))
    }

    fn precedes_in_transaction(&self, other: &Self) -> bool {
        self.id == other.id && self.position < other.position
    }
}

fn accesses(history: &History) -> Vec<Access<'_>> {
    let mut accesses = Vec::new();
    for (id, record) in history.records.iter().enumerate() {
        let Operation::Transaction(steps) = &record.operation else { panic!("not a transaction") };
        for (position, step) in steps.iter().enumerate() {
            let result = match (step, &record.outcome) {
                (Step::Read(_), Outcome::Ok(Reply::Value(Value::List(results)))) => Some(&results[position]),
                _ => None,
            };
            accesses.push(Access { id, position, record, step, result });
        }
    }
    accesses
}

/// Returns each feature that the generator should produce, and whether `history` has it. Long forks, lost
/// updates, write skew and stale or torn snapshots are covered by the separation of levels.
fn features(history: &History, initial: &Value) -> Vec<(&'static str, bool)> {
    let records = &history.records;
    let accesses = accesses(history);
    let any = |test: &dyn Fn(&Access<'_>) -> bool| accesses.iter().any(test);
    let on_same_key = |a: &Access<'_>, test: &dyn Fn(&Access<'_>) -> bool| {
        any(&|b| a.step.register() == b.step.register() && test(b))
    };
    let any_pair =
        |test: &dyn Fn(&Access<'_>, &Access<'_>) -> bool| any(&|a| on_same_key(a, &|b| test(a, b)));
    let is_write = |a: &Access<'_>| a.step.value().is_some();
    let is_failed = |a: &Access<'_>| a.record.outcome == Outcome::Failed;
    let repeats = |a: &Access<'_>, b: &Access<'_>| a.id != b.id && is_write(a) && a.step == b.step;
    let only_source = |read: &Access<'_>, write: &Access<'_>| {
        read.reads_from(write) && !on_same_key(write, &|other| repeats(write, other))
    };
    let is_overwritten = |a: &Access<'_>| {
        matches!(a.step, Step::Write(..)) && on_same_key(a, &|b| a.precedes_in_transaction(b) && is_write(b))
    };
    let is_unwritten = |read: &Access<'_>, value: &Value| {
        value != initial && !on_same_key(read, &|write| write.step.value() == Some(value))
    };
    let has_duplicate = |list: &[Value]| (1..list.len()).any(|index| list[..index].contains(&list[index]));
    let is_swapped =
        |a: &[Value], b: &[Value]| matches!((a, b), ([p, q, ..], [r, s, ..]) if p != q && (p, q) == (s, r));
    let touches = |a: &Record, b: &Record| a.client == b.client && a.call < b.call && a.end == Some(b.call);
    let is_prefilled = accesses.iter().all(|a| on_same_key(a, &|b| b.id == 0 && is_write(b)));
    vec![
        ("one transaction", records.len() == 1),
        ("six transactions", records.len() == 6),
        ("initial value 0", *initial == Value::Integer(0)),
        ("registers and lists", any(&|a| a.step.name() == "w") && any(&|a| a.step.name() == "append")),
        ("repeated value", any_pair(&repeats)),
        ("write of the initial value", any(&|a| a.step.value() == Some(initial))),
        ("retried write", any_pair(&|a, b| repeats(a, b) && is_failed(a) && !is_failed(b))),
        ("touching timestamps", records.iter().any(|a| records.iter().any(|b| touches(a, b)))),
        ("all timestamps 0", records.len() > 2 && records.iter().all(|a| a.end == Some(Timestamp(0)))),
        ("pre-filled rows", records.len() > 2 && is_prefilled),
        ("repeated read", any_pair(&|a, b| a.precedes_in_transaction(b) && a.result.and(b.result).is_some())),
        ("read after own write", any_pair(&|a, b| a.precedes_in_transaction(b) && b.reads_from(a))),
        (
            "read of an unknown write",
            any_pair(&|a, b| only_source(a, b) && b.record.outcome == Outcome::Unknown),
        ),
        ("aborted read", any_pair(&|a, b| only_source(a, b) && is_failed(b))),
        ("intermediate read", any_pair(&|a, b| a.id != b.id && only_source(a, b) && is_overwritten(b))),
        ("future read", any_pair(&|a, b| a.precedes_in_transaction(b) && only_source(a, b))),
        ("never-written value", any(&|a| a.values_read().iter().any(|value| is_unwritten(a, value)))),
        ("duplicated element", any(&|a| has_duplicate(a.values_read())) && !any_pair(&repeats)),
        ("reordered elements", any_pair(&|a, b| is_swapped(a.values_read(), b.values_read()))),
    ]
}

#[test]
fn random_histories_are_well_formed_and_have_every_feature() {
    let mut counts = BTreeMap::new();
    for (history, initial) in samples() {
        assert_eq!(history.validate(), Ok(()), "{}", format_history(&history));
        assert!((1..=6).contains(&history.records.len()));
        for (feature, is_present) in features(&history, &initial) {
            *counts.entry(feature).or_insert(0) += u64::from(is_present);
        }
    }
    for (feature, count) in counts {
        println!("{count:5} of {SAMPLES} histories have: {feature}");
        assert!(count >= SAMPLES / 2000, "only {count} histories have: {feature}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn random_histories_respect_and_separate_adjacent_levels() {
        let mut separations = [0; IMPLICATIONS.len()];
        for (history, initial) in samples() {
            let verdicts = BTreeMap::from(LEVELS.map(|level| (level, holds(&history, &initial, level))));
            for ((stronger, weaker), count) in IMPLICATIONS.into_iter().zip(&mut separations) {
                assert!(
                    verdicts[weaker] || !verdicts[stronger],
                    "{stronger} without {weaker}:\n{}",
                    format_history(&history)
                );
                *count += u64::from(verdicts[weaker] && !verdicts[stronger]);
            }
        }
        for ((stronger, weaker), count) in IMPLICATIONS.into_iter().zip(separations) {
            println!("{count:5} of {SAMPLES} histories satisfy {weaker} but not {stronger}");
            assert!(count >= SAMPLES / 500, "only {count} histories separate {stronger} from {weaker}");
        }
    }
}
