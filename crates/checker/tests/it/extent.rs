//! Compares the anomalous reads of registers with their definition, and shortened work with the full work.

use std::fmt::Write;

use anachron_checker::testing::{self, Shape, TestRng, format_history};
use anachron_checker::{
    Budget, CheckOptions, Model, VerdictKind, check, extent_within, first_anomalies, partition,
};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

/// Returns random reads and unique writes, many of whose timestamps are equal.
fn random_register(rng: &mut TestRng) -> History {
    let mut history = History::default();
    let key = Key(history.keys.intern(""));
    for index in 0..2 + rng.below_i64(12) {
        let client = ClientId(history.clients.intern(&index.to_string()));
        let call = index + rng.below_i64(3);
        let read = Some(index - rng.below_i64(4) + 1)
            .filter(|&value| value >= 0)
            .map_or(Value::Null, Value::Integer);
        let (operation, outcome) = match rng.index(7) {
            0 => (Operation::Write(Value::Integer(index)), Outcome::Unknown),
            1..=3 => (Operation::Write(Value::Integer(index)), Outcome::Ok(Reply::Done)),
            _ => (Operation::Read, Outcome::Ok(Reply::Value(read))),
        };
        let end = (outcome != Outcome::Unknown).then(|| Timestamp(call + rng.below_i64(4)));
        history.records.push(Record { client, key, operation, outcome, call: Timestamp(call), end });
    }
    history
}

#[test]
fn a_read_is_anomalous_if_it_contradicts_the_earlier_reads_that_are_not() {
    let options = CheckOptions::new(Model::Register);
    let mut rng = TestRng::new(1);
    let mut total = 0;
    for _ in 0..2_000 {
        let history = random_register(&mut rng);
        let (mut reads, writes): (Vec<_>, Vec<_>) =
            history.iter().partition(|(_, record)| record.operation.is_read());
        reads.sort_by_key(|&(id, record)| (record.end, record.call, id));
        let mut accepted = history.clone();
        accepted.records = writes.into_iter().map(|(_, record)| record.clone()).collect();
        let mut expected = Vec::new();
        for (id, read) in reads {
            accepted.records.push(read.clone());
            if check(&accepted, &options).unwrap().kind() == VerdictKind::NotLinearizable {
                accepted.records.pop();
                expected.push(id);
            }
        }
        total += expected.len();
        let verdict = check(&history, &options).unwrap();
        let found = first_anomalies(&history, &options, &verdict, usize::MAX, &mut Budget::default());
        assert_eq!(found, (expected, true), "{}", format_history(&history));
    }
    assert!(total > 1_000, "{total} anomalies");
}

/// Returns a history of four objects with several violations.
fn faulty_history(model: Model, seed: u64) -> History {
    let values = if seed.is_multiple_of(2) { 0 } else { 4 };
    let shape = Shape { model, operations: 120, concurrency: 4, values, keys: 4, unknown_permille: 30, seed };
    let mut history = testing::linearizable(&shape);
    for number in 0..8 {
        testing::inject_violation(&mut history, 8 * seed + number);
    }
    history
}

#[test]
fn a_count_that_is_cut_short_is_a_prefix_and_says_so() {
    let mut shortened = 0;
    for model in [Model::Register, Model::KeyValue] {
        let options = CheckOptions::new(model).initial(testing::initial(model));
        for seed in 0..40 {
            let history = faulty_history(model, seed);
            let verdict = check(&history, &options).unwrap();
            let (all, _) = first_anomalies(&history, &options, &verdict, usize::MAX, &mut Budget::default());

            let budget = &mut Budget::default().configurations(10 * seed);
            let (some, is_complete) = first_anomalies(&history, &options, &verdict, usize::MAX, budget);
            assert!(all.starts_with(&some) && (!is_complete || some == all), "{model}, seed {seed}");
            shortened += usize::from(some.len() < all.len());
        }
    }
    assert!((10..70).contains(&shortened), "{shortened} of 80 counts were cut short");
}

/// Returns a counter whose reads each miss the latest of the increments, of which `clients` at a time overlap.
fn lagging_counter(rounds: usize, clients: i64) -> History {
    let mut text = String::new();
    let mut total = 0;
    for time in (0..).step_by(10).take(rounds) {
        for client in 1..=clients {
            total += client;
            let times = format!(r#""call":{time},"return":{}"#, time + 2);
            writeln!(text, r#"{{"client":{client},"f":"increment","arg":{client},{times}}}"#).unwrap();
        }
        let times = format!(r#""call":{},"return":{}"#, time + 4, time + 6);
        writeln!(text, r#"{{"client":0,"f":"read","ret":{},{times}}}"#, total - 1).unwrap();
    }
    anachron_formats::parse(text.as_bytes(), None).unwrap().history
}

#[test]
fn an_exhaustive_count_has_no_fixed_limit() {
    let options = CheckOptions::new(Model::Counter);
    // A count that needs no backtracking is complete by default.
    for (rounds, clients, is_cheap) in [(800, 1, true), (40, 7, false)] {
        let history = lagging_counter(rounds, clients);
        let verdict = check(&history, &options).unwrap();
        let count = |is_exhaustive, steps| {
            let mut budget = Budget::default().configurations(steps);
            budget.set_exhaustive(is_exhaustive);
            let extent = extent_within(&history, &options, &verdict, &mut budget).unwrap();
            (extent.wrong, extent.complete)
        };
        assert_eq!(count(true, u64::MAX), (rounds, true), "{clients} clients");
        assert_eq!(count(false, u64::MAX).1, is_cheap, "{clients} clients");
        assert!(!count(true, 5_000).1, "{clients} clients");
    }
}

#[test]
fn only_later_violations_lose_their_minimal_counterexample() {
    let (mut kept, mut lost) = (0, 0);
    for model in [Model::Register, Model::CasRegister, Model::KeyValue] {
        let options = CheckOptions::new(model).initial(testing::initial(model));
        for seed in 0..30 {
            let history = faulty_history(model, seed);
            let verdict = check(&history, &options).unwrap();
            let Some((_, first)) = verdict.first_violation(&history) else { continue };
            let time = first.certain_at(&history).unwrap();

            let mut brief = verdict.clone();
            for (part, object) in brief.parts.iter_mut().zip(partition(&history, &options).unwrap()) {
                let result = object.check_given_violation(time, &mut Budget::default());
                assert_eq!(result.verdict.kind(), part.verdict.kind(), "{model}, seed {seed}");
                kept += usize::from(result == *part && result.verdict.kind() == VerdictKind::NotLinearizable);
                lost += usize::from(result != *part);
                *part = result;
            }
            assert_eq!(
                brief.first_violation(&history),
                verdict.first_violation(&history),
                "{model}, seed {seed}"
            );
        }
    }
    assert!(kept > 60 && lost > 60, "{kept} kept and {lost} lost");
}
