//! Compares the beam search with the naive search.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::{SearchResult, search};
use crate::machine::compile_object;
use crate::proof::verify_linearization;
use crate::testing::{self, Shape, TestRng};
use crate::{Budget, CheckOptions, Limit, Linearization, Model, naive, partition};

const MODELS: [Model; 5] = [Model::Counter, Model::Set, Model::Queue, Model::Stack, Model::Deque];

/// Runs the beam search alone, and verifies any linearization that it finds.
fn run(history: &History, model: Model, budget: &mut Budget<'_>) -> Option<SearchResult> {
    let options = CheckOptions::new(model);
    let subhistory = partition(history, &options).expect("operations of the model").pop()?;
    let (machine, operations) = compile_object(&subhistory);
    let (result, _) = search(&subhistory, &machine, &operations, u32::MAX, budget)?;
    if let SearchResult::Linearizable(order) = &result {
        let verified = verify_linearization(history, &options, Key(0), &Linearization(order.clone()));
        assert_eq!(verified, Ok(()), "{model} {order:?}\n{}", testing::format_history(history));
    }
    Some(result)
}

fn remove_peeks(history: &mut History) {
    history.records.retain(|record| !matches!(record.operation, Operation::Peek | Operation::PeekAt(_)));
}

/// Generates a linearizable history in which the given share of increments, adds and removes return no result.
fn generate(shape: &Shape, blind_permille: u64) -> History {
    let (mut history, mut rng) = (testing::linearizable(shape), TestRng::new(shape.seed));
    remove_peeks(&mut history);
    for record in &mut history.records {
        let is_update =
            matches!(record.operation, Operation::Increment(_) | Operation::Add(_) | Operation::Remove(_));
        if is_update && record.returned().is_some() && rng.permille(blind_permille) {
            record.outcome = Outcome::Ok(Reply::Done);
        }
    }
    history
}

/// Generates a linearizable history with many equal timestamps, and disturbs a few of its operations.
fn near_miss(model: Model, rng: &mut TestRng) -> History {
    let shape = Shape {
        model,
        operations: 6 + rng.index(8),
        concurrency: 2 + rng.index(3),
        values: rng.choose(&[0, 2, 3]),
        keys: 1,
        unknown_permille: rng.choose(&[0, 100, 250]),
        seed: rng.next_u64(),
    };
    let (mut history, tick) = (generate(&shape, rng.choose(&[500, 1000])), rng.choose(&[1, 4]));
    if rng.permille(300) {
        testing::inject_violation(&mut history, shape.seed);
    }
    for record in &mut history.records {
        let shift = if rng.permille(200) { rng.below_i64(60) } else { 30 };
        let adjust = |time: Timestamp| Timestamp((time.0 + shift) / tick);
        (record.call, record.end) = (adjust(record.call), record.end.map(adjust));
    }
    history
}

#[test]
fn agrees_with_the_naive_search() {
    let mut rng = TestRng::new(7);
    for model in MODELS {
        let mut verdicts = [0; 2];
        for case in 0..testing::cases(15_000) {
            let mut history = if case % 3 == 0 {
                testing::random_history(model, &mut rng)
            } else {
                near_miss(model, &mut rng)
            };
            remove_peeks(&mut history);
            let Some(result) = run(&history, model, &mut Budget::default()) else { continue };
            let passes = matches!(result, SearchResult::Linearizable(_));
            // `run` has verified a linearization, so only a violation needs confirming.
            if !passes {
                assert!(matches!(result, SearchResult::NotLinearizable { .. }), "{result:?}");
                let order = naive::linearization(&history, &CheckOptions::new(model));
                assert_eq!(order, None, "{model}\n{}", testing::format_history(&history));
            }
            verdicts[usize::from(passes)] += 1;
        }
        assert!(verdicts.iter().all(|&count| count > 150), "{model}: {verdicts:?}");
    }
}

/// Adds a peek to a share of the dequeues. It has the same result and slightly earlier times, so it is often legal.
fn add_peeks(history: &mut History, permille: u64, rng: &mut TestRng) {
    for index in 0..history.records.len() {
        let dequeue = history.records[index].clone();
        if dequeue.operation != Operation::Dequeue || !rng.permille(permille) {
            continue;
        }
        let call = Timestamp(dequeue.call.0 - rng.below_i64(12));
        let end = dequeue.end.map(|end| Timestamp(end.0 - rng.below_i64(6)).max(call));
        history.records.push(Record { operation: Operation::Peek, call, end, ..dequeue.clone() });
        // The element that was seen may also be taken by a dequeue that timed out.
        if rng.permille(150) {
            history.records[index] = Record { outcome: Outcome::Unknown, end: None, ..dequeue };
        }
    }
}

/// Generates the history of an account with deposits and withdrawals of up to 100, whose updates return no result.
fn account(shape: &Shape) -> History {
    let mut history = generate(shape, 1000);
    let mut rng = TestRng::new(shape.seed);
    let order =
        crate::check(&history, &CheckOptions::new(Model::Counter)).expect("a counter").parts.remove(0);
    let crate::Verdict::Linearizable(Linearization(order)) = order.verdict else { panic!("{shape:?}") };

    let mut balance = 0;
    for id in order {
        let record = &mut history.records[id.index()];
        if let Operation::Increment(amount) = &mut record.operation {
            *amount = rng.choose(&[-1, 1]) * (1 + rng.below_i64(100));
            balance += *amount;
        } else if record.returned().is_some() {
            record.outcome = Outcome::Ok(Reply::Value(Value::Integer(balance)));
        }
    }
    history
}

#[test]
fn stops_at_each_limit() {
    let shape = Shape {
        model: Model::Counter,
        operations: 2_000,
        concurrency: 10,
        values: 5,
        keys: 1,
        unknown_permille: 50,
        seed: 1,
    };
    let (history, mut stop) = (generate(&shape, 1000), || true);
    for (mut budget, expected) in [
        (Budget::default().configurations(100), Limit::Configurations),
        (Budget::default().memory(60_000), Limit::Memory),
        (Budget::with_stop(&mut stop), Limit::Stopped),
    ] {
        let result = run(&history, Model::Counter, &mut budget);
        assert!(
            matches!(result, Some(SearchResult::LimitReached { limit, .. }) if limit == expected),
            "{expected}"
        );
    }
}

#[test]
fn declines_a_counter_that_could_overflow() {
    let shape = Shape {
        model: Model::Counter,
        operations: 2,
        concurrency: 1,
        values: 0,
        keys: 1,
        unknown_permille: 0,
        seed: 1,
    };
    let mut history = generate(&shape, 0);
    for record in &mut history.records {
        record.operation = Operation::Increment(i64::MAX);
        record.outcome = Outcome::Ok(Reply::Value(Value::Integer(i64::MAX)));
    }
    assert_eq!(run(&history, Model::Counter, &mut Budget::default()), None);
}

mod slow {
    use super::*;

    #[test]
    fn queues_with_peeks_agree_with_the_naive_search() {
        let mut rng = TestRng::new(8);
        let mut verdicts = [0; 2];
        for case in 0..testing::cases(30_000) {
            let mut history = if case % 3 == 0 {
                testing::random_history(Model::Queue, &mut rng)
            } else {
                near_miss(Model::Queue, &mut rng)
            };
            for _ in 0..2 {
                add_peeks(&mut history, 400, &mut rng);
            }
            if !history
                .records
                .iter()
                .any(|record| record.operation == Operation::Peek && record.end.is_some())
            {
                continue;
            }

            let Some(result) = run(&history, Model::Queue, &mut Budget::default()) else { continue };
            let passes = matches!(result, SearchResult::Linearizable(_));
            // `run` has verified a linearization, so only a violation needs confirming.
            if !passes {
                assert!(matches!(result, SearchResult::NotLinearizable { .. }), "{result:?}");
                let order = naive::linearization(&history, &CheckOptions::new(Model::Queue));
                assert_eq!(order, None, "{}", testing::format_history(&history));
            }
            verdicts[usize::from(passes)] += 1;
        }
        assert!(verdicts.iter().all(|&count| count > 500), "{verdicts:?}");
    }

    #[test]
    fn accounts_agree_with_the_naive_search() {
        let mut verdicts = [0; 2];
        for seed in 0..testing::cases(3_000) {
            let shape = Shape {
                model: Model::Counter,
                operations: 14,
                concurrency: 8,
                values: 5,
                keys: 1,
                unknown_permille: 150,
                seed,
            };
            let mut history = account(&shape);
            let mut counts = history.records.iter_mut().filter_map(|record| match &mut record.outcome {
                Outcome::Ok(Reply::Value(Value::Integer(count))) => Some(count),
                _ => None,
            });
            if let Some(count) = counts.next_back() {
                *count += i64::from(seed % 2 == 0);
            }

            let result =
                run(&history, Model::Counter, &mut Budget::default()).expect("the count cannot overflow");
            let passes = naive::linearization(&history, &CheckOptions::new(Model::Counter)).is_some();
            assert_eq!(matches!(result, SearchResult::NotLinearizable { .. }), !passes, "{shape:?}");
            assert_eq!(matches!(result, SearchResult::Linearizable(_)), passes, "{shape:?}");
            verdicts[usize::from(passes)] += 1;
        }
        assert!(verdicts.iter().all(|&count| count > 20), "{verdicts:?}");
    }

    #[test]
    fn a_busy_account_is_linearized_in_few_steps() {
        for seed in 0..3 {
            let shape = Shape {
                model: Model::Counter,
                operations: 400,
                concurrency: 12,
                values: 5,
                keys: 1,
                unknown_permille: 50,
                seed,
            };
            let result =
                run(&account(&shape), Model::Counter, &mut Budget::default().configurations(400_000));
            assert!(matches!(result, Some(SearchResult::Linearizable(_))), "{shape:?}");
        }
    }

    /// These histories are wide enough to overflow the beam, so a pass that discards the only linearization must
    /// not count as exact.
    #[test]
    fn never_rejects_a_linearizable_history() {
        for model in MODELS {
            for seed in 0..testing::cases(200) {
                let shape = Shape {
                    model,
                    operations: 120,
                    concurrency: 12,
                    values: 2 + seed % 7,
                    keys: 1,
                    unknown_permille: seed % 3 * 30,
                    seed,
                };
                let result =
                    run(&generate(&shape, 900), model, &mut Budget::default().configurations(10_000));
                assert!(!matches!(result, Some(SearchResult::NotLinearizable { .. })), "{shape:?}");
            }
        }
    }
}
