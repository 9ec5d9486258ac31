//! Checks random transactions under faults. With read validation they are strictly serializable, and each
//! weaker setting allows anomalies.
//!
//! `TRANSACTION_SEEDS=10000 cargo test --release -p anachron-experiment --test it transactions` runs more
//! seeds.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_experiment::Experiment;
use anachron_scenario::Scenario;
use anachron_vocabulary::{Operation, Outcome, Step};
use serde_json::{Value as Json, json};

use crate::single_threaded;

fn seeds() -> u64 {
    std::env::var("TRANSACTION_SEEDS").map_or(40, |text| text.parse().expect("TRANSACTION_SEEDS is a number"))
}

/// Returns an experiment with four clients, each with a preferred node, and random faults.
fn faulty_cluster(options: &Json) -> Experiment {
    let client = |number: usize| {
        let mut nodes = ["n1", "n2", "n3"];
        nodes.rotate_left(number % 3);
        json!({
            "name": format!("c{number}"), "node": {"leader": nodes},
            "timeout": "100ms", "retry": {"attempts": 30, "backoff": "10ms", "after_timeout": "same-request"},
            "workload": {"operations": 5, "keys": 2, "think_time": {"uniform": {"low": "0ms", "high": "40ms"}}, "start": "50ms"},
        })
    };
    let fault_rate = |every: &str| json!({"every": every, "lasting": "80ms"});
    let scenario_json = json!({
        "id": "drawn", "title": "-", "story": "-", "notice": "-", "source": "-", "model": "transactions", "duration": "2s",
        "cluster": {"nodes": 3, "network": {"latency": {"uniform": {"low": "1ms", "high": "10ms"}}}},
        "clients": (0..4).map(client).collect::<Vec<_>>(),
        "fault_plan": {"from": "50ms", "until": "800ms", "omit": "1/4", "kinds": {
            "partition": fault_rate("300ms"), "isolate": fault_rate("300ms"), "crash": fault_rate("300ms"), "pause": fault_rate("300ms"),
            "lossy": {"every": "400ms", "lasting": "200ms", "drop": "1/5"},
        }},
        "variants": [{"name": "v", "title": "-", "expect": {"verdict": "linearizable"},
            "strategy": {"name": "transactions", "options": options}}],
    });
    let scenario = Scenario::parse(&scenario_json.to_string()).unwrap_or_else(|errors| panic!("{errors}"));
    Experiment::new(&scenario, &scenario.variants[0]).expect("the options are valid")
}

/// Returns the number of runs that are not linearizable. Asserts that every run is decided, converges and
/// makes progress.
fn count_violations(options: &Json) -> u64 {
    let experiment = faulty_cluster(options);
    let never_interrupted = AtomicBool::new(false);
    let (mut violations, mut committed) = (0, 0);
    for seed in 0..seeds() {
        let result = experiment.run(seed, single_threaded(), &never_interrupted);
        let run = &result.run;
        let final_state = run.rest.as_ref().expect("the scenario heals");
        assert!(final_state.converged && final_state.progressed, "{options}, seed {seed}");
        assert_ne!(result.verdict_kind(), VerdictKind::Undecided, "{options}, seed {seed}");
        violations += u64::from(result.verdict_kind() == VerdictKind::NotLinearizable);
        let writes = |operation: &Operation| match operation {
            Operation::Transaction(steps) => steps.iter().any(|step| !matches!(step, Step::Read(_))),
            other => panic!("unexpected operation {other:?}"),
        };
        let succeeded = |outcome: &Outcome| matches!(outcome, Outcome::Ok(_));
        let records = run.history.records.iter();
        committed +=
            records.filter(|record| succeeded(&record.outcome) && writes(&record.operation)).count() as u64;
    }
    assert!(committed > 7 * seeds(), "{options}: {committed} commits are too few");
    violations
}

#[test]
fn read_validation_is_strictly_serializable() {
    for snapshots in ["latest", "local"] {
        assert_eq!(count_violations(&json!({"validate": "reads", "snapshots": snapshots})), 0);
    }
}

#[test]
fn weaker_validation_allows_anomalies() {
    let count = |validate: &str, snapshots: &str| {
        count_violations(&json!({"validate": validate, "snapshots": snapshots}))
    };
    let (write_skew, lost_updates, stale_snapshots) =
        (count("writes", "latest"), count("nothing", "latest"), count("writes", "local"));
    assert!(
        write_skew > 0 && lost_updates > write_skew && stale_snapshots > 0,
        "{write_skew} {lost_updates} {stale_snapshots}"
    );
}

#[test]
fn per_key_initial_values_are_rejected() {
    let scenario_json = json!({
        "id": "initial", "title": "-", "story": "-", "notice": "-", "source": "-", "model": "register",
        "initial": {"X": 5}, "duration": "2s", "cluster": {"nodes": 3},
        "clients": [{"name": "A", "node": "n1", "operations": [{"at": "500ms", "f": "read", "key": "X"}]}],
        "variants": [{"name": "v", "title": "-", "expect": {"verdict": "linearizable"},
            "strategy": {"name": "transactions", "options": {"initial_leader": "n1"}}}],
    });
    let scenario = Scenario::parse(&scenario_json.to_string()).unwrap_or_else(|errors| panic!("{errors}"));
    let error = Experiment::new(&scenario, &scenario.variants[0]).err().expect("the scenario is rejected");
    assert!(error.message().contains("a different initial value for each key"), "{error}");
}
