//! Generated workloads have the configured size and mix, and depend only on the client's own random stream.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sim::{
    ClientPlan, Control, Distribution, Environment, Generated, OperationKind, Retry, Run, Values, Workload,
    simulate,
};
use anachron_trace::NoopObserver;
use anachron_vocabulary::{Key, NodeId, Operation, Outcome, Value};

use crate::common::store::{Settings, Store};
use crate::common::{at, client, cluster, constant, ms, no_retry, uniform};

use OperationKind::{Append, CompareAndSet, Lock, Read, Write};

fn generated(operations: u32, mix: &[(u32, OperationKind)], values: Values) -> Generated {
    Generated {
        rate: None,
        repeats_mix: false,
        start: at(5),
        operations,
        think_time: uniform(0, 2),
        keys: vec![(3, Key(0)), (1, Key(1))],
        mix: mix.to_vec(),
        values,
    }
}

fn clients(count: u32, workload: &Generated) -> Vec<ClientPlan> {
    (0..count).map(|k| client(&format!("c{k}"), Workload::Generated(workload.clone()))).collect()
}

fn run(env: &Environment) -> Run {
    let run = simulate::<Store>(env, &Settings::default(), &mut NoopObserver, Control::default());
    run.history.validate().expect("a well-formed history");
    run
}

fn long_env(clients: Vec<ClientPlan>) -> Environment {
    Environment { clients, duration: ms(60_000), ..cluster(1) }
}

fn written_value(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Write(value) | Operation::Append(value) | Operation::CompareAndSet { new: value, .. } => {
            Some(value)
        }
        _ => None,
    }
}

fn fraction(records: &[Record], predicate: impl Fn(&Record) -> bool) -> f64 {
    let count = u32::try_from(records.iter().filter(|record| predicate(record)).count())
        .expect("the count fits in a u32");
    f64::from(count) / f64::from(u32::try_from(records.len()).expect("the count fits in a u32"))
}

#[test]
fn workload_matches_configuration() {
    let mix = [(1, Read), (2, Write), (3, CompareAndSet), (4, Append)];
    let run = run(&long_env(clients(4, &generated(1_000, &mix, Values::Unique))));
    let records = &run.history.records;
    assert_eq!(records.len(), 4_000);
    for number in 0..4 {
        assert_eq!(records.iter().filter(|record| record.client.0 == number).count(), 1_000);
    }
    for (name, expected) in [("read", 0.1), ("write", 0.2), ("cas", 0.3), ("append", 0.4)] {
        let actual = fraction(records, |record| record.operation.name() == name);
        assert!((actual - expected).abs() < 0.03, "{name}: {actual}");
    }
    let actual = fraction(records, |record| record.key == Key(0));
    assert!((actual - 0.75).abs() < 0.03, "the first key: {actual}");
    let mut seen = BTreeSet::new();
    for value in records.iter().filter_map(|record| written_value(&record.operation)) {
        assert!(seen.insert(value.clone()), "{value} is written twice");
    }
    assert!(records.iter().all(|record| record.call.0 >= 5_000_000));
    assert!(records.iter().all(|record| matches!(record.outcome, Outcome::Ok(_))));
}

#[test]
fn zero_weight_is_never_sampled() {
    let mut workload = generated(500, &[(0, Read), (1, Write), (0, Lock)], Values::Below(3));
    workload.keys = vec![(0, Key(0)), (5, Key(1))];
    let run = run(&long_env(clients(1, &workload)));
    assert_eq!(run.history.records.len(), 500);
    for record in &run.history.records {
        assert!(matches!(record.operation, Operation::Write(_)) && record.key == Key(1), "{record:?}");
    }
}

#[test]
fn bounded_values_are_uniform() {
    let run =
        run(&long_env(clients(2, &generated(2_000, &[(1, Write), (1, CompareAndSet)], Values::Below(4)))));
    let mut counts: BTreeMap<Value, f64> = BTreeMap::new();
    for value in run.history.records.iter().filter_map(|record| written_value(&record.operation)) {
        *counts.entry(value.clone()).or_default() += 1.0;
    }
    assert_eq!(counts.keys().cloned().collect::<Vec<_>>(), (0..4).map(Value::Integer).collect::<Vec<_>>());
    // With three degrees of freedom, the chi-square statistic exceeds 16.3 with probability 0.001.
    let chi_square: f64 = counts.values().map(|count| (count - 1_000.0) * (count - 1_000.0) / 1_000.0).sum();
    assert!(chi_square < 16.3, "{counts:?}");
}

#[test]
fn compare_and_set_can_succeed_with_unique_values() {
    let run =
        run(&long_env(clients(1, &generated(1_000, &[(1, Write), (1, CompareAndSet)], Values::Unique))));
    let swapped = fraction(&run.history.records, |record| {
        record.outcome == Outcome::Ok(anachron_vocabulary::Reply::Answer(true))
    });
    let compared = fraction(&run.history.records, |record| record.operation.name() == "cas");
    assert!(compared > 0.4 && swapped > 0.0, "{swapped} of {compared}");
}

#[test]
fn acquires_and_releases_alternate() {
    let mut workload = generated(60, &[(1, Lock)], Values::Unique);
    workload.keys = vec![(1, Key(0))];
    let mut env = long_env(clients(3, &workload));
    for plan in &mut env.clients {
        plan.retry = Retry { lock_retry_interval: Some(ms(2)), ..no_retry() };
    }
    let run = run(&env);
    assert_eq!(run.history.records.len(), 180);
    let mut held: BTreeMap<u32, bool> = BTreeMap::new();
    let mut hold_intervals: Vec<(i64, i64)> = Vec::new();
    let mut acquired_at: BTreeMap<u32, i64> = BTreeMap::new();
    for record in &run.history.records {
        assert!(matches!(record.outcome, Outcome::Ok(_)), "{record:?}");
        let holds = held.entry(record.client.0).or_default();
        let end = record.end.expect("the operation returned").0;
        if *holds {
            assert_eq!(record.operation, Operation::Release);
            hold_intervals.push((acquired_at[&record.client.0], record.call.0));
        } else {
            assert_eq!(record.operation, Operation::Acquire);
            acquired_at.insert(record.client.0, end);
        }
        *holds = !*holds;
    }
    // Mutual exclusion: the intervals from an acquire's return to the matching release's call do not overlap.
    hold_intervals.sort_unstable();
    assert!(hold_intervals.windows(2).all(|pair| pair[0].1 <= pair[1].0), "{hold_intervals:?}");
}

#[test]
fn think_time_separates_return_and_next_call() {
    let mut workload = generated(200, &[(1, Read)], Values::Unique);
    workload.think_time = constant(7);
    let run = run(&long_env(clients(1, &workload)));
    assert_eq!(run.history.records[0].call.0, 12_000_000);
    for pair in run.history.records.windows(2) {
        assert_eq!(pair[1].call.0 - pair[0].end.expect("the operation returned").0, 7_000_001);
    }
}

/// Returns the operations that a client invokes.
fn client_operations(run: &Run, client: u32) -> Vec<(Key, Operation)> {
    let operation =
        |record: &Record| (record.client.0 == client).then(|| (record.key, record.operation.clone()));
    run.history.records.iter().filter_map(operation).collect()
}

#[test]
fn operations_are_independent_of_network_and_other_clients() {
    let workload = generated(50, &[(1, Read), (1, Write), (1, CompareAndSet)], Values::Below(9));
    let baseline = long_env(clients(2, &workload));
    let expected = client_operations(&run(&baseline), 0);
    let mut extra_client = baseline.clone();
    extra_client
        .clients
        .extend(clients(1, &workload).into_iter().map(|plan| ClientPlan { name: "more".to_owned(), ..plan }));
    let mut lossy = baseline.clone();
    lossy.client_network.drop = crate::common::ratio(1, 3);
    lossy.clients[0].retry = Retry {
        backoff: Distribution::Exponential { mean: ms(3) },
        ..crate::common::retry(3, anachron_sim::AfterTimeout::NewRequest)
    };
    let mut sticky = baseline.clone();
    sticky.clients[0].choice = anachron_sim::NodeChoice::Sticky(vec![NodeId(0)]);
    for env in [extra_client, lossy, sticky] {
        assert_eq!(client_operations(&run(&env), 0), expected);
    }
    let other_seed = Environment { seed: 2, ..baseline };
    assert_ne!(client_operations(&run(&other_seed), 0), expected);
}

#[test]
fn extra_samples_do_not_shift_later_operations() {
    // A compare-and-set samples one more value than a write. That must not change the keys, kinds or think
    // times of later operations.
    let generate = |kind| {
        let run = run(&long_env(clients(1, &generated(200, &[(1, kind), (1, Read)], Values::Below(9)))));
        let shape = |record: &Record| (record.key, record.operation.is_read(), record.call);
        run.history.records.iter().map(shape).collect::<Vec<_>>()
    };
    assert_eq!(generate(Write), generate(CompareAndSet));
}
