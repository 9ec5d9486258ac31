//! Compares the incremental checker with the batch checker, on verdicts and on when violations become
//! certain.

#![allow(clippy::disallowed_methods)] // tests may read their size from the environment

use anachron_history::{History, Record};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::{Finding, OnlineChecker, StreamOperation, UndecidedReason};
use crate::testing::{self, Shape, TestRng};
use crate::{Budget, CheckOptions, Limit, Model, VerdictKind, check};

/// A call or end, with its time and operation index. At equal times, calls are processed first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Event {
    Call(i64, usize),
    End(i64, usize),
}

fn events(history: &History) -> Vec<Event> {
    let mut events: Vec<(i64, Event)> = Vec::new();
    for (index, record) in history.records.iter().enumerate() {
        events.push((record.call.0, Event::Call(record.call.0, index)));
        if let Some(end) = record.end {
            events.push((end.0, Event::End(end.0, index)));
        }
    }
    events.sort();
    events.into_iter().map(|(_, event)| event).collect()
}

/// Returns the history as known before `now`. Operations that have not returned by then have an unknown
/// outcome.
fn known_before(history: &History, now: i64) -> History {
    let known = |record: &Record| {
        let mut record = record.clone();
        if record.end.is_some_and(|end| end.0 >= now) {
            record.end = None;
            record.outcome = Outcome::Unknown;
        }
        record
    };
    let records = history.records.iter().filter(|record| record.call.0 < now).map(known).collect();
    History { records, ..history.clone() }
}

fn batch_verdict(history: &History, options: &CheckOptions) -> VerdictKind {
    check(history, options).expect("supported operations").kind()
}

/// The error for a check whose budget ran out. This can happen because elements that have not been observed
/// may be in any order, and each order is a configuration. The tests limit how often it happens.
#[derive(Debug)]
struct Undecided;

fn is_violation(findings: &[Finding]) -> Result<bool, Undecided> {
    match findings {
        [] => Ok(false),
        findings if findings.iter().any(|finding| matches!(finding, Finding::Violation(_))) => Ok(true),
        [Finding::Undecided(_, UndecidedReason::Spent(Limit::Configurations)), ..] => Err(Undecided),
        other => panic!("{other:?}"),
    }
}

/// Converts the record at `index`, including its result.
fn stream_operation(history: &History, index: usize) -> StreamOperation {
    let record = &history.records[index];
    let result = match (&record.outcome, record.end) {
        (Outcome::Ok(reply), Some(end)) => Some((end.0, reply.clone())),
        _ => None,
    };
    let client = history.client_name(record.client).into();
    StreamOperation {
        mark: index as u64,
        client,
        operation: record.operation.clone(),
        call: record.call.0,
        answer: result,
    }
}

fn record_event(online: &mut OnlineChecker, history: &History, event: Event) {
    let (Event::Call(_, index) | Event::End(_, index)) = event;
    let record = &history.records[index];
    match event {
        Event::Call(..) => {
            online
                .record_call(record.key, StreamOperation { answer: None, ..stream_operation(history, index) })
                .expect("a valid operation");
        }
        Event::End(end, _) => {
            online
                .record_end(record.key, index as u64, end, record.outcome.clone())
                .expect("a valid outcome");
        }
    }
}

/// Records calls and returns in time order, with a look-ahead at each timestamp. Returns the first time at
/// which a violation is reported (`i64::MAX` for the end of the stream), or `None` if there is no violation.
fn run_by_event(
    history: &History,
    options: &CheckOptions,
    rng: &mut TestRng,
) -> Result<Option<i64>, Undecided> {
    let mut online = OnlineChecker::new(options, 1 << 30);
    let mut last = i64::MIN;
    let budget = &mut Budget::default().configurations(20_000);
    for event in events(history) {
        let (Event::Call(now, _) | Event::End(now, _)) = event;
        if now > last {
            // Transactions are checked in batches unless a check is forced. For other models, force one at
            // random so that windows of all lengths occur.
            let force = options.model == Model::Transactions || rng.permille(300);
            if force && is_violation(&online.advance_now(now, budget))? {
                return Ok(Some(now));
            }
            if is_violation(&online.advance(now, budget))? || online.look_ahead(budget).is_some() {
                return Ok(Some(now));
            }
            last = now;
        }
        record_event(&mut online, history, event);
    }
    Ok(is_violation(&online.finish(budget))?.then_some(i64::MAX))
}

/// Records complete operations, roughly in call or return order, with the tightest valid watermark. Returns
/// whether the stream is linearizable.
///
/// If there are only reads, writes and deletes, also asserts that a reported violation is certain, and that
/// the zone test reports it without delay.
fn run_by_operation(history: &History, options: &CheckOptions, rng: &mut TestRng) -> Result<bool, Undecided> {
    let mut order: Vec<usize> = (0..history.records.len())
        .filter(|&index| history.records[index].outcome != Outcome::Failed)
        .collect();
    let jitter = rng.choose(&[1, 5, 50]);
    let by_end = rng.permille(500);
    order.sort_by_cached_key(|&index| {
        let record = &history.records[index];
        let time = if by_end { record.end.unwrap_or(record.call) } else { record.call };
        time.0.saturating_add(rng.below_i64(jitter))
    });
    let is_read_or_write = |record: &Record| {
        matches!(record.operation, Operation::Read | Operation::Write(_) | Operation::Delete)
    };
    let is_read_write_only = history.records.iter().all(is_read_or_write);
    let mut online = OnlineChecker::new(options, 1 << 30);
    let budget = &mut Budget::default().configurations(20_000);
    for (position, &index) in order.iter().enumerate() {
        online
            .record_operation(history.records[index].key, stream_operation(history, index))
            .expect("nothing is late");
        let next_call = order[position + 1..].iter().map(|&later| history.records[later].call.0).min();
        let Some(watermark) = next_call else { break };
        let findings = match rng.below(3) {
            0 => online.advance_now(watermark, budget),
            1 => online.advance(watermark, budget),
            _ => continue,
        };
        let reported = is_violation(&findings)?;
        let must_be_prompt = is_read_write_only && online.zone_checked_count() == online.objects.len();
        if reported || must_be_prompt {
            let records =
                order[..=position].iter().map(|&earlier| history.records[earlier].clone()).collect();
            let settled = known_before(&History { records, ..history.clone() }, watermark);
            let certain =
                !is_read_write_only || batch_verdict(&settled, options) == VerdictKind::NotLinearizable;
            assert_eq!(reported, certain, "before {watermark}\n{}", testing::format_history(history));
        }
        if reported {
            return Ok(false);
        }
    }
    Ok(!is_violation(&online.finish(budget))?)
}

fn small_history(model: Model, rng: &mut TestRng) -> History {
    if rng.permille(400) {
        return testing::random_history(model, rng);
    }
    let shape = Shape {
        model,
        operations: 2 + rng.index(12),
        concurrency: 1 + rng.index(4),
        values: rng.below(4),
        keys: 1 + rng.below(2),
        unknown_permille: rng.choose(&[0, 100, 400]),
        seed: rng.next_u64(),
    };
    let mut history = testing::linearizable(&shape);
    if rng.permille(600) {
        testing::inject_violation(&mut history, rng.next_u64());
    }
    history
}

/// Returns the base number of histories to test per model: `ANACHRON_HISTORIES`, or 250 by default.
fn histories_per_model() -> u64 {
    let setting = std::env::var("ANACHRON_HISTORIES").ok();
    setting.map_or(250, |number| number.parse().expect("ANACHRON_HISTORIES is a number"))
}

/// Checks a long, linearizable stream and returns periodic samples of the memory use and the number of
/// configurations.
fn sample_memory(model: Model, values: u64, concurrency: usize, operations: usize) -> Vec<(usize, usize)> {
    let shape = Shape { model, operations, concurrency, values, keys: 1, unknown_permille: 0, seed: 11 };
    let history = testing::linearizable(&shape);
    let options = CheckOptions::new(model).initial(testing::initial(model));
    let mut online = OnlineChecker::new(&options, 1 << 30);
    let budget = &mut Budget::default();
    let mut samples = Vec::new();
    let mut processed = 0;
    for event in events(&history) {
        let (Event::Call(now, _) | Event::End(now, _)) = event;
        record_event(&mut online, &history, event);
        assert_eq!(online.advance(now, budget), Vec::new());
        processed += 1;
        if processed % (operations / 5) == 0 {
            samples.push((online.bytes(), online.configurations()));
        }
    }
    assert_eq!(online.finish(budget), Vec::new());
    samples
}

/// Returns the length of a long stream: `ANACHRON_OPERATIONS`, or 50,000 by default.
fn stream_length() -> usize {
    let setting = std::env::var("ANACHRON_OPERATIONS").ok();
    setting.map_or(50_000, |number| number.parse().expect("ANACHRON_OPERATIONS is a number"))
}

/// Creates a successful operation.
fn operation(id: u64, operation: Operation, call: i64, end: i64, reply: Reply) -> StreamOperation {
    StreamOperation { mark: id, client: "c".into(), operation, call, answer: Some((end, reply)) }
}

fn write(id: u64, value: i64, call: i64, end: i64) -> StreamOperation {
    operation(id, Operation::Write(value.into()), call, end, Reply::Done)
}

fn read(id: u64, value: i64, call: i64, end: i64) -> StreamOperation {
    operation(id, Operation::Read, call, end, Reply::Value(value.into()))
}

/// Ten values are written repeatedly, but never while they can still be read, so the zone test applies
/// throughout. The final read returns a value that was overwritten recently, overwritten longer ago, or never
/// written.
#[test]
fn discarded_value_can_be_written_again() {
    let options = CheckOptions::new(Model::Register);
    for (staleness, expected_ids) in
        [(1, vec![9994, 9996, 10_000]), (5, vec![9986, 9988, 10_000]), (-1, vec![])]
    {
        let mut online = OnlineChecker::new(&options, 1 << 30);
        let budget = &mut Budget::default();
        for round in 0..5000_i64 {
            let (id, time) = (u64::try_from(2 * round).expect("the number is small"), 10 * round);
            online.record_operation(Key(0), write(id, round % 10, time, time + 1)).expect("valid");
            online.record_operation(Key(0), read(id + 1, round % 10, time + 2, time + 3)).expect("valid");
            assert_eq!(online.advance_now(time + 4, budget), Vec::new());
            assert_eq!(online.zone_checked_count(), 1);
        }
        let value = if staleness < 0 { 77 } else { (4999 - staleness - 1) % 10 };
        online.record_operation(Key(0), read(10_000, value, 60_000, 60_001)).expect("valid");
        let findings = online.advance_now(60_002, budget);
        let [Finding::Violation(violation)] = &findings[..] else { panic!("{findings:?}") };
        assert_eq!(violation.at, 10_000);
        let witnesses: Vec<u64> = violation.window.iter().map(|op| op.mark).collect();
        if expected_ids.is_empty() {
            assert!(matches!(violation.why, super::ViolationKind::Forgotten { .. }), "{violation:?}");
        } else {
            assert!(expected_ids.iter().all(|id| witnesses.contains(id)), "{witnesses:?}");
            assert_eq!(violation.why, super::ViolationKind::Alone);
        }
    }
}

/// After a compare-and-set, the search continues from the state of the zone test and still detects stale
/// reads.
#[test]
fn zone_test_falls_back_to_search() {
    let options = CheckOptions::new(Model::CasRegister);
    let swap = |id, call| {
        let cas = Operation::CompareAndSet { expected: 99.into(), new: 100.into() };
        operation(id, cas, call, call + 1, Reply::Answer(true))
    };
    for (value, is_valid) in [(100, true), (99, false), (50, false)] {
        let mut online = OnlineChecker::new(&options, 1 << 30);
        let budget = &mut Budget::default();
        for round in 0..100_i64 {
            let id = u64::try_from(round).expect("the number is small");
            online.record_operation(Key(0), write(id, round, 10 * round, 10 * round + 1)).expect("valid");
            assert_eq!(online.advance_now(10 * round + 2, budget), Vec::new());
        }
        assert_eq!(online.zone_checked_count(), 1);
        online.record_operation(Key(0), swap(100, 1000)).expect("valid");
        online.record_operation(Key(0), read(101, value, 1010, 1011)).expect("valid");
        let findings = online.finish(budget);
        assert_eq!(online.zone_checked_count(), 0);
        assert_eq!(findings.is_empty(), is_valid, "{value}: {findings:?}");
    }
}

/// `i64::MAX` is a valid timestamp, although it is also the watermark of a finished stream.
#[test]
fn detects_violation_at_max_timestamp() {
    for model in [Model::Register, Model::Queue] {
        let observer = if model == Model::Queue { Operation::Dequeue } else { Operation::Read };
        let mut online = OnlineChecker::new(&CheckOptions::new(model), 1 << 30);
        let budget = &mut Budget::default();
        let garbage_read = operation(0, observer, i64::MAX, i64::MAX, Reply::Value(Value::Integer(7)));
        online.record_operation(Key(0), garbage_read).expect("valid");
        assert_eq!(online.advance_now(i64::MAX, budget), Vec::new(), "the value may still be written");
        assert!(matches!(online.finish(budget)[..], [Finding::Violation(_)]), "{model}");
    }
}

/// The write of 1 is read and overwritten while it is open. After the fallback to the search, it can neither
/// fail nor take effect again.
#[test]
fn fallback_remembers_that_an_open_write_took_effect() {
    for (final_read, outcome, is_linearizable) in [
        (None, Outcome::Ok(Reply::Done), true),
        (Some(3), Outcome::Unknown, true),
        (Some(1), Outcome::Ok(Reply::Done), false),
        (None, Outcome::Failed, false),
    ] {
        let mut online = OnlineChecker::new(&CheckOptions::new(Model::Register), 1 << 30);
        online.record_call(Key(0), StreamOperation { answer: None, ..write(0, 1, 1, 50) }).expect("valid");
        let complete = [read(1, 1, 2, 3), write(2, 2, 4, 5), write(3, 3, 6, 7), write(4, 3, 30, 31)];
        for op in complete.into_iter().chain(final_read.map(|value| read(5, value, 40, 41))) {
            online.record_operation(Key(0), op).expect("valid");
        }
        let budget = &mut Budget::default();
        let mut findings = online.advance_now(45, budget);
        assert_eq!(online.zone_checked_count(), 0);
        online.record_end(Key(0), 0, 50, outcome).expect("valid");
        findings.extend(online.finish(budget));
        assert_eq!(findings.is_empty(), is_linearizable, "{final_read:?}: {findings:?}");
    }
}

#[test]
fn objects_start_with_their_own_initial_values() {
    for model in [Model::Register, Model::Counter] {
        let own_initial = [(Key(1), 7.into())].into();
        let options = CheckOptions { own_initial, ..CheckOptions::new(model).initial(0.into()) };
        let mut online = OnlineChecker::new(&options, 1 << 30);
        online.record_operation(Key(0), read(0, 0, 0, 1)).expect("valid");
        online.record_operation(Key(1), read(1, 7, 2, 3)).expect("valid");
        assert_eq!(online.finish(&mut Budget::default()), Vec::new(), "{model}");
    }
}

#[test]
fn peeks_and_drains_are_not_single_removals() {
    let (one, all) = (Value::from(1), Value::from_iter([1.into()]));
    for (middle, result, last, is_linearizable) in [
        (Operation::Peek, one.clone(), one.clone(), true),
        (Operation::Peek, one.clone(), Value::Null, false),
        (Operation::Drain, all.clone(), Value::Null, true),
        (Operation::Drain, all, one, false),
    ] {
        let mut online = OnlineChecker::new(&CheckOptions::new(Model::Queue), 1 << 30);
        for op in [
            operation(0, Operation::Enqueue(1.into()), 0, 1, Reply::Done),
            operation(1, middle.clone(), 2, 3, Reply::Value(result)),
            operation(2, Operation::Dequeue, 4, 5, Reply::Value(last)),
        ] {
            online.record_operation(Key(0), op).expect("valid");
        }
        let findings = online.finish(&mut Budget::default());
        assert_eq!(findings.is_empty(), is_linearizable, "{middle:?}: {findings:?}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn verdict_matches_batch_checker() {
        let mut rng = TestRng::new(2017);
        for model in Model::ALL {
            let options = CheckOptions::new(model).initial(testing::initial(model));
            let (mut violations, mut passes, mut undecided) = (0, 0, 0);
            for _ in 0..4 * histories_per_model() {
                let history = small_history(model, &mut rng);
                let expected = batch_verdict(&history, &options) == VerdictKind::Linearizable;
                match run_by_operation(&history, &options, &mut rng) {
                    Ok(actual) => {
                        assert_eq!(actual, expected, "{model}\n{}", testing::format_history(&history));
                    }
                    Err(Undecided) => undecided += 1,
                }
                if expected { passes += 1 } else { violations += 1 }
            }
            assert!(undecided * 20 < violations + passes, "{model}: {undecided} undecided");
            assert!(violations > 50 && passes > 50, "{model}: {violations} violations, {passes} passes");
        }
    }

    #[test]
    fn violation_is_reported_as_soon_as_certain() {
        let mut rng = TestRng::new(5);
        for model in Model::ALL {
            let options = CheckOptions::new(model).initial(testing::initial(model));
            let mut violations = 0;
            for _ in 0..histories_per_model() {
                let history = small_history(model, &mut rng);
                let Ok(actual) = run_by_event(&history, &options, &mut rng) else { continue };
                let mut times: Vec<i64> = events(&history)
                    .iter()
                    .map(|&(Event::Call(now, _) | Event::End(now, _))| now)
                    .chain([i64::MAX])
                    .collect();
                times.dedup();
                let certain = |now: &i64| {
                    batch_verdict(&known_before(&history, *now), &options) == VerdictKind::NotLinearizable
                };
                let expected = times.into_iter().find(certain);
                assert_eq!(actual, expected, "{model}\n{}", testing::format_history(&history));
                violations += u64::from(actual.is_some());
            }
            assert!(violations > 20, "{model}: {violations} violations");
        }
    }

    /// Uses streams that are long enough for most operations to be discarded. Values are unique, or are reused
    /// before or after they are discarded.
    #[test]
    fn discarding_does_not_hide_violations() {
        for (model, seed) in
            [(Model::Register, 97), (Model::Queue, 98), (Model::Stack, 99), (Model::PriorityQueue, 100)]
        {
            let mut rng = TestRng::new(seed);
            let (mut violations, mut undecided, mut on_time) = (0, 0, 0);
            let is_register = model == Model::Register;
            let rounds = histories_per_model() * if is_register { 2 } else { 1 };
            for _ in 0..rounds {
                let shape = Shape {
                    model,
                    operations: 20 + rng.index(if is_register { 100 } else { 60 }),
                    concurrency: 1 + rng.index(6),
                    values: if is_register { rng.choose(&[0, 0, 20, 50]) } else { 0 },
                    keys: 1 + rng.below(2),
                    unknown_permille: rng.choose(&[0, 0, 50]),
                    seed: rng.next_u64(),
                };
                let mut history = testing::linearizable(&shape);
                if rng.permille(700) {
                    testing::inject_violation(&mut history, rng.next_u64());
                }
                let ended = history.records.iter_mut().filter(|record| is_register && record.end.is_some());
                for record in ended.filter(|_| rng.permille(20)) {
                    // A read of this operation's value may become a violation.
                    record.outcome = Outcome::Failed;
                }
                let options = CheckOptions::new(shape.model).initial(testing::initial(shape.model));
                let Ok(actual) = run_by_event(&history, &options, &mut rng) else {
                    undecided += 1;
                    continue;
                };
                let times =
                    events(&history).into_iter().map(|(Event::Call(now, _) | Event::End(now, _))| now);
                let mut times: Vec<i64> = times.chain([i64::MAX]).collect();
                times.dedup();
                let is_certain = |now: i64| {
                    batch_verdict(&known_before(&history, now), &options) != VerdictKind::Linearizable
                };
                // A violation stays certain, so binary search applies.
                let first = times.partition_point(|&now| !is_certain(now));
                let expected = times.get(first).copied();
                // If the specialized check is inconclusive, the search may have to wait for open operations.
                let is_delayed = !is_register && actual.is_some() && expected.is_some() && expected <= actual;
                assert!(
                    actual == expected || is_delayed,
                    "{model}: {expected:?}\n{}",
                    testing::format_history(&history)
                );
                on_time += u64::from(actual == expected);
                let Ok(is_linearizable) = run_by_operation(&history, &options, &mut rng) else {
                    undecided += 1;
                    continue;
                };
                assert_eq!(
                    is_linearizable,
                    actual.is_none(),
                    "{model}\n{}",
                    testing::format_history(&history)
                );
                violations += u64::from(actual.is_some());
            }
            assert!(
                violations * 4 > rounds && violations * 20 < rounds * 19,
                "{model}: {violations} of {rounds}"
            );
            assert!(undecided * 20 < rounds, "{model}: {undecided} of {rounds} undecided");
            assert!(on_time * 20 > rounds * 19, "{model}: {on_time} of {rounds} reported on time");
        }
    }

    #[test]
    fn memory_use_is_bounded() {
        for (model, values, concurrency, operations) in [
            (Model::Register, 0, 10, stream_length()),
            (Model::Register, 0, 50, stream_length()),
            (Model::CasRegister, 5, 10, 20_000),
            (Model::Mutex, 0, 5, 50_000),
            (Model::LeaderRegister, 3, 5, 50_000),
            (Model::Counter, 0, 4, 50_000),
            (Model::Set, 5, 10, 20_000),
            (Model::FencingLock, 0, 20, 20_000),
            (Model::Queue, 0, 20, stream_length()),
            (Model::Stack, 0, 5, stream_length()),
            (Model::PriorityQueue, 0, 20, stream_length()),
        ] {
            let samples = sample_memory(model, values, concurrency, operations);
            println!("{model}: bytes and configurations {samples:?}");
            assert!(samples.iter().all(|&(bytes, _)| bytes < 1 << 20), "{model}: {samples:?}");
        }
    }
}
