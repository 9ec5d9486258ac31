//! Compares `BulkChecker` and `Prefilter` with the full check.

use anachron_formats::{LineReader, ParsedLine, write_json_lines};
use anachron_history::{CompactEffect, History, Names};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::*;
use crate::stream::{Finding, OnlineChecker, StreamOperation};
use crate::testing::{
    Shape, TestRng, initial, inject_duplicate, inject_false_failure, inject_violation, linearizable,
};
use crate::{Budget, CheckOptions, VerdictKind, check};

fn encode(value: &Value) -> u64 {
    match value {
        Value::Null => 0,
        Value::Integer(number) => 1 + number.cast_unsigned(),
        other => panic!("{other} is never generated"),
    }
}

fn check_in_bulk(history: &History, model: Model) -> BulkVerdict {
    let mut bulk = BulkChecker::new(model, encode(&initial(model)), usize::MAX).expect("a supported model");
    for record in &history.records {
        let effect = match (&record.operation, &record.outcome) {
            (_, Outcome::Failed) | (Operation::Read, Outcome::Unknown) => CompactEffect::Nothing,
            (Operation::Write(value), _) => CompactEffect::Write(encode(value)),
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => CompactEffect::Read(encode(value)),
            (Operation::Enqueue(value), _) => CompactEffect::Enqueue(encode(value)),
            (Operation::Dequeue, Outcome::Ok(Reply::Value(Value::Null)) | Outcome::Unknown) => {
                CompactEffect::FoundEmpty
            }
            (Operation::Dequeue, Outcome::Ok(Reply::Value(value))) => CompactEffect::Dequeue(encode(value)),
            other => panic!("{other:?} is never generated"),
        };
        let returned = record.returned().map(|returned| returned.0);
        bulk.add(&[CompactOperation { key: record.key.0, effect, call: record.call.0, returned }]);
    }
    bulk.finish()
}

/// Checks operations on one object, each given as an effect, a call and a return.
fn check_operations(model: Model, operations: &[(CompactEffect, i64, i64)]) -> BulkVerdict {
    let mut bulk = BulkChecker::new(model, 0, usize::MAX).expect("a supported model");
    for &(effect, call, returned) in operations {
        bulk.add(&[CompactOperation { key: 0, effect, call, returned: Some(returned) }]);
    }
    bulk.finish()
}

/// Returns the operations on `object` that write or return one of `values`.
fn project(history: &History, object: u32, values: &[u64]) -> History {
    let mut projection = history.clone();
    projection.records.retain(|record| match (&record.operation, &record.outcome) {
        (Operation::Write(value) | Operation::Enqueue(value), _) | (_, Outcome::Ok(Reply::Value(value))) => {
            record.key.0 == object && values.contains(&encode(value))
        }
        _ => false,
    });
    projection
}

#[test]
fn bulk_verdict_matches_full_check() {
    let mut rng = TestRng::new(1);
    let (mut passes, mut violations, mut undecided) = (0, 0, 0);
    for seed in 0..4_000 {
        let model = rng.choose(&[Model::Register, Model::Queue]);
        let shape = Shape {
            model,
            operations: 4 + rng.index(30),
            concurrency: 2 + rng.index(4),
            values: rng.choose(&[0, 0, 0, 6]),
            keys: rng.choose(&[1, 3]),
            unknown_permille: rng.choose(&[0, 0, 150]),
            seed,
        };
        let mut history = linearizable(&shape);
        match rng.below(5) {
            0 => drop(inject_violation(&mut history, seed)),
            1 => drop(inject_false_failure(&mut history, seed)),
            2 => drop(inject_duplicate(&mut history, seed)),
            _ => {}
        }
        let options = CheckOptions::new(model).initial(initial(model));
        let full_check = |history: &History| check(history, &options).expect("supported operations").kind();
        match check_in_bulk(&history, model) {
            BulkVerdict::Linearizable => {
                assert_eq!(
                    full_check(&history),
                    VerdictKind::Linearizable,
                    "{shape:?} {:?}",
                    history.records
                );
                passes += 1;
            }
            BulkVerdict::Clash { object, values } => {
                let excerpt = project(&history, object, &values);
                assert_eq!(
                    full_check(&excerpt),
                    VerdictKind::NotLinearizable,
                    "{shape:?} {:?}",
                    excerpt.records
                );
                assert_eq!(
                    full_check(&history),
                    VerdictKind::NotLinearizable,
                    "{shape:?} {:?}",
                    history.records
                );
                violations += 1;
            }
            BulkVerdict::Unsaid => undecided += 1,
        }
    }
    assert!(passes > 1_000 && violations > 300 && undecided < 1_800, "{passes}, {violations}, {undecided}");
}

#[test]
fn empty_dequeue_requires_possibly_empty_queue() {
    let passes = |operations: &[_]| check_operations(Model::Queue, operations) == BulkVerdict::Linearizable;
    let (enqueue, dequeue) = ((CompactEffect::Enqueue(1), 0, 10), (CompactEffect::Dequeue(1), 20, 30));
    assert!(!passes(&[enqueue, dequeue, (CompactEffect::FoundEmpty, 12, 18)]));
    assert!(passes(&[enqueue, dequeue, (CompactEffect::FoundEmpty, 12, 20)]));
    assert!(!passes(&[
        enqueue,
        dequeue,
        (CompactEffect::Enqueue(2), 12, 19),
        (CompactEffect::FoundEmpty, 13, 25)
    ]));
    assert!(passes(&[
        enqueue,
        dequeue,
        (CompactEffect::Enqueue(2), 12, 20),
        (CompactEffect::FoundEmpty, 13, 25)
    ]));
}

#[test]
fn extreme_timestamps_do_not_hide_a_violation() {
    let register = |operations: &[_]| check_operations(Model::Register, operations);
    assert_eq!(register(&[(CompactEffect::Read(4), 0, i64::MAX)]), BulkVerdict::violation(0, vec![4]));
    let slow = [(CompactEffect::Write(4), 7, i64::MAX), (CompactEffect::Read(4), 0, i64::MAX)];
    assert_eq!(register(&slow), BulkVerdict::Linearizable);
    let stale = [(CompactEffect::Write(4), i64::MIN, i64::MIN), (CompactEffect::Read(0), 0, 1)];
    assert_ne!(register(&stale), BulkVerdict::Linearizable);
}

#[test]
fn verdict_is_inconclusive_at_memory_limit() {
    let mut bulk = BulkChecker::new(Model::Register, 0, 1_000).expect("a supported model");
    let writes: Vec<CompactOperation> = (1..100)
        .map(|value| CompactOperation {
            key: 0,
            effect: CompactEffect::Write(value),
            call: 0,
            returned: Some(1),
        })
        .collect();
    assert!(!bulk.add(&writes) && bulk.finish() == BulkVerdict::Unsaid);
}

#[test]
fn detects_stale_read_of_discarded_initial_value() {
    let operation = |effect, call| CompactOperation { key: 0, effect, call, returned: Some(call + 1) };
    let mut summary = Summary::new(Model::Register, 0, usize::MAX).expect("a supported model");
    assert!(summary.add(1, &operation(CompactEffect::Read(0), 0)));
    assert!(summary.add(2, &operation(CompactEffect::Write(4), 2)));
    assert!(summary.check(10) == BulkVerdict::Linearizable && summary.discard(10));
    assert_eq!(summary.lines(), [2]);
    assert!(summary.add(3, &operation(CompactEffect::Read(0), 10)));
    assert_eq!(summary.check(10), BulkVerdict::violation(0, vec![0, 4]));
}

/// Runs the prefilter, then [`OnlineChecker`] from the prefilter's checkpoint onwards. Returns the line of
/// that checkpoint, the online checker's verdict, and whether the prefilter passed.
fn check_stream(text: &[u8], options: &CheckOptions, lag: usize) -> (u64, VerdictKind, bool) {
    let mut prefilter =
        Prefilter::with_thresholds(options, lag, usize::MAX, 2_000, 5).expect("a supported model");
    let mut chunks = text.chunks(700);
    let passes = chunks.by_ref().all(|chunk| prefilter.feed(chunk)) && prefilter.passes_at_end();
    let Checkpoint { line, numbers, shown: retained, forgotten_before, progress, text } =
        prefilter.into_checkpoint();

    let (mut reader, mut keys) = (LineReader::default(), Names::default());
    let mut add = |online: &mut OnlineChecker, line_number: u64, line: &[u8]| {
        let Ok(ParsedLine::Operation { client, key, operation, call, end, outcome }) =
            reader.read(line.trim_ascii())
        else {
            panic!("line {line_number} is not an operation")
        };
        let result = match outcome {
            Outcome::Ok(reply) => Some((end.expect("a return time"), reply)),
            Outcome::Unknown => None,
            Outcome::Failed => return,
        };
        let operation =
            StreamOperation { mark: line_number, client: client.into(), operation, call, answer: result };
        online.record_operation(Key(keys.intern(&key)), operation).expect("the line is not late");
    };
    let mut online = OnlineChecker::new(options, usize::MAX);
    numbers.into_iter().zip(retained.iter()).for_each(|(number, line)| add(&mut online, number, line));
    if let Some(time) = forgotten_before {
        online.forget_before(time);
    }
    let budget = &mut Budget::default().configurations(20_000);
    assert_eq!(online.advance(progress.watermark, budget), [], "a checkpoint has no violation");
    let rest = [&text.text[..], &chunks.collect::<Vec<_>>().concat()].concat();
    for (number, line) in (line + 1..).zip(rest.trim_ascii_end().split(|&byte| byte == b'\n')) {
        add(&mut online, number, line);
    }
    let verdict = match online.finish(budget).first() {
        None => VerdictKind::Linearizable,
        Some(Finding::Violation(_)) => VerdictKind::NotLinearizable,
        Some(Finding::Undecided(..)) => VerdictKind::Undecided,
    };
    assert!(
        !passes || verdict == VerdictKind::Linearizable,
        "the prefilter passed a stream that the online checker did not"
    );
    (line, verdict, passes)
}

mod slow {
    use super::*;

    #[test]
    fn prefiltered_stream_matches_full_check() {
        let mut rng = TestRng::new(1);
        let (mut checkpointed, mut violations, mut passes) = ([0; 2], [0; 2], 0);
        for seed in 0..800 {
            let model = rng.choose(&[Model::Register, Model::Queue]);
            let shape = Shape {
                model,
                operations: 50 + rng.index(400),
                concurrency: 2 + rng.index(6),
                // Searching a queue with duplicate elements can take very long.
                values: if model == Model::Queue { 0 } else { rng.choose(&[0, 0, 0, 40]) },
                keys: rng.choose(&[1, 1, 4]),
                unknown_permille: rng.choose(&[0, 0, 30]),
                seed,
            };
            let mut history = linearizable(&shape);
            match rng.below(if model == Model::Queue { 6 } else { 2 }) {
                0 => drop(inject_violation(&mut history, seed)),
                1 if model == Model::Queue => drop(inject_false_failure(&mut history, seed)),
                2 => drop(inject_duplicate(&mut history, seed)),
                _ => {}
            }
            // Log the operations in call order or in return order.
            let lag = rng.choose(&[0, 100]);
            let mut logged = history.clone();
            logged.records.sort_by_key(|record| match record.end {
                _ if lag == 0 => record.call.0,
                end => end.map_or(i64::MAX, |end| end.0),
            });
            let mut text = Vec::new();
            write_json_lines(&logged, &mut text).expect("writing to a Vec cannot fail");
            let options = CheckOptions::new(model).initial(initial(model));
            let expected = check(&history, &options).expect("supported operations").kind();
            let (handover, actual, has_passed) = check_stream(&text, &options, lag);
            assert!(
                actual == expected || model == Model::Queue && actual == VerdictKind::Undecided,
                "{actual} instead of {expected}: {shape:?}, lag {lag}, handover at line {handover}"
            );
            passes += u64::from(has_passed);
            let index = usize::from(model == Model::Queue);
            checkpointed[index] += u64::from(handover > 0);
            violations[index] += u64::from(handover > 0 && actual == VerdictKind::NotLinearizable);
        }
        assert!(
            checkpointed.iter().all(|&count| count > 200)
                && violations.iter().all(|&count| count > 50)
                && passes > 200,
            "{checkpointed:?} with a checkpoint, {violations:?} of them violations, {passes} passes"
        );
    }
}
