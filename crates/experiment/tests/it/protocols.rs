//! Tests single rules of the built-in strategies, each with a small scenario.

use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_experiment::watch::InvariantMonitor;
use anachron_scenario::{Change, Scenario};
use anachron_sim::Run;
use anachron_trace::EventKind;
use anachron_vocabulary::{Outcome, Reply, Value};
use serde_json::{Value as Json, json};

/// Prepares a scenario for engine 4, with assignments as for `--set`.
fn experiment(file: &Json, assignments: &[&str]) -> Experiment {
    let mut file = file.clone();
    file["engine"] = json!(4);
    for assignment in assignments {
        let (path, value) = assignment.split_once('=').expect(assignment);
        Change::new(path, value).apply(&mut file).expect(assignment);
    }
    let scenario = Scenario::parse(&file.to_string()).expect("a valid scenario");
    Experiment::new(&scenario, &scenario.variants[0]).expect("valid options")
}

fn run(file: &Json, assignments: &[&str]) -> Run {
    let experiment = experiment(file, assignments);
    experiment.strategy.run(&experiment.environment(1))
}

/// Returns the number of notes in the trace of a run that contain `part`.
fn count_notes(file: &Json, assignments: &[&str], part: &str) -> usize {
    let experiment = experiment(file, assignments);
    let (_, events) = experiment.strategy.run_observed(&experiment.environment(1));
    events
        .iter()
        .filter(|event| matches!(&event.what, EventKind::Note { text, .. } if text.contains(part)))
        .count()
}

/// Returns the value that the operation at `index` of the history has read.
fn result(run: &Run, index: usize) -> Value {
    match &run.history.records[index].outcome {
        Outcome::Ok(Reply::Value(value)) => value.clone(),
        other => panic!("operation {index} has the outcome {other:?}"),
    }
}

fn converges(run: &Run) -> bool {
    run.rest.as_ref().expect("the run heals").converged
}

fn all_succeed(run: &Run) -> bool {
    run.history.records.iter().all(|record| matches!(record.outcome, Outcome::Ok(_)))
}

fn list(elements: &[i64]) -> Value {
    elements.iter().copied().map(Value::Integer).collect()
}

#[test]
fn crash_loses_an_acknowledged_write_only_during_the_replication_delay() {
    let file = json!({
        "strategy": {"name": "single-leader", "options": {"failover": "automatic", "replication_delay": "400ms"}},
        "clients": [{"name": "A", "timeout": "500ms", "operations": [
            {"at": "10ms", "f": "write", "arg": 5}, {"at": "200ms", "f": "write", "arg": 10}, {"at": "2s", "f": "read"}]}],
        "faults": [{"at": "595ms", "crash": "n1"}],
    });
    assert_eq!(result(&run(&file, &[]), 2), 5.into());
    assert_eq!(result(&run(&file, &["faults.0.at=605ms"]), 2), 10.into());
    assert_eq!(result(&run(&file, &["strategy.options.replication_delay=0ms"]), 2), 10.into());
    let waiting = run(&file, &["strategy.options.replication=semi-synchronous"]);
    assert_eq!(waiting.history.records[1].outcome, Outcome::Unknown);
}

#[test]
fn only_causal_delivery_waits_for_another_sender() {
    let file = json!({
        "strategy": {"name": "total-order", "options": {"delivery": "fifo", "resend_interval": "500ms"}},
        "model": "list",
        "clients": [{"name": "A", "operations": [
            {"at": "10ms", "f": "append", "arg": 1, "node": "n1"}, {"at": "30ms", "f": "append", "arg": 2, "node": "n2"},
            {"at": "200ms", "f": "read", "node": "n3"}]}],
        "faults": [{"at": "0ms", "slow-link": {"from": "n1", "to": "n3", "extra": "80ms"}}],
    });
    assert_eq!(result(&run(&file, &[]), 2), list(&[2, 1]));
    assert_eq!(result(&run(&file, &["strategy.options.delivery=causal"]), 2), list(&[1, 2]));
}

#[test]
fn commuting_updates_converge_without_a_total_order() {
    let recurring = json!({"every": "200ms", "lasting": "100ms"});
    let file = json!({
        "strategy": {"name": "total-order"},
        "model": "counter",
        "duration": "1s",
        "cluster": {"network": {"drop": 0.1, "duplicate": 0.1, "reorder": 0.3}},
        "clients": [{"name": "c", "count": 3, "node": "round-robin", "retry": {"after_timeout": "same-request"},
            "workload": {"operations": 30, "think_time": "5ms"}}],
        "fault_plan": {"kinds": {"crash": recurring, "partition": recurring}},
    });
    for delivery in ["strategy.options.delivery=fifo", "strategy.options.delivery=causal"] {
        let experiment = experiment(&file, &[delivery]);
        for seed in 0..20 {
            assert!(
                converges(&experiment.strategy.run(&experiment.environment(seed))),
                "{delivery}, seed {seed}"
            );
        }
    }
}

#[test]
fn carried_context_supersedes_exactly_what_the_client_has_read() {
    let file = json!({
        "strategy": {"name": "leaderless", "options": {"context": "carried", "r": "all", "w": "all"}},
        "clients": [{"name": "A", "retry": {"attempts": 1}, "operations": [
            {"at": "50ms", "f": "write", "node": "n1", "arg": 1}, {"at": "100ms", "f": "read", "node": "n1"},
            {"at": "300ms", "f": "write", "node": "n2", "arg": 2}, {"at": "400ms", "f": "read", "node": "n1"}]}],
    });
    assert_eq!(result(&run(&file, &[]), 3), 2.into());
    let restart = r#"faults=[{"at": "200ms", "lasting": "10ms", "crash": "nodes"}]"#;
    assert_eq!(result(&run(&file, &[restart]), 3), 2.into());
    assert_eq!(result(&run(&file, &["strategy.options.context=client"]), 3), list(&[1, 2]));
    let lost_response = r#"faults=[{"at": "103ms", "lasting": "50ms", "cut": {"from": "n1", "to": "A"}}]"#;
    assert_eq!(result(&run(&file, &[lost_response, "clients.A.operations.2.node=n1"]), 3), list(&[1, 2]));
}

#[test]
fn read_repair_covers_late_responses_on_request() {
    let file = json!({
        "strategy": {"name": "leaderless", "options": {"r": 2, "w": 2, "read_repair": "all-replicas"}},
        "clients": [{"name": "A", "node": "n1", "operations": [{"at": "50ms", "f": "write", "arg": 1}, {"at": "300ms", "f": "read"}]}],
        "faults": [{"at": "10ms", "crash": "n3", "lasting": "200ms"}],
    });
    assert!(converges(&run(&file, &[])));
    // Here the late responses are the newer ones.
    assert!(converges(&run(&file, &["strategy.options.r=1", "clients.A.operations.1.node=n3"])));
    assert!(!converges(&run(&file, &["strategy.options.read_repair=background"])));
}

#[test]
fn last_in_sync_replica_with_an_empty_disk_violates_an_invariant() {
    let file = json!({
        "model": "list",
        "strategy": {"name": "in-sync-replicas", "options": {"shrink_rule": "kafka"}},
        "clients": [
            {"name": "A", "timeout": "1s", "operations": [
                {"at": "50ms", "f": "append", "arg": 1}, {"at": "200ms", "f": "append", "arg": 2}, {"at": "3000ms", "f": "read"}]},
        ],
        "faults": [
            {"at": "100ms", "until": "1500ms", "isolate": "n2"},
            {"at": "1200ms", "lasting": "600ms", "crash": {"nodes": "n1", "wipe": true}},
        ],
    });
    let experiment = experiment(&file, &[]);
    let mut monitor = InvariantMonitor::default();
    let run = experiment.strategy.simulate(&experiment.environment(1), &mut monitor, &AtomicBool::new(false));
    assert!(
        monitor.into_violations(true).iter().any(|violation| violation.invariant == "Leader Completeness")
    );
    assert_eq!(result(&run, 2), Value::Null);
}

#[test]
fn client_escapes_a_circle_of_removed_nodes() {
    let file = json!({
        "cluster": {"nodes": 5},
        "strategy": {"name": "raft", "options": {"initial_leader": "n1"}},
        "clients": [{"name": "c", "count": 2, "workload": {"operations": 60, "think_time": "40ms"}}],
        "duration": "3s",
        "operator": [{"at": "500ms", "remove": "n2"}, {"at": "1s", "remove": "n1"}],
        "faults": [{"at": "1500ms", "lasting": "100ms", "crash": "n1"}],
    });
    let one_write = r#"clients=[{"name": "A", "operations": [{"at": "2s", "f": "write", "arg": 1}]}]"#;
    assert!(all_succeed(&run(&file, &[one_write])));
    let run = run(&file, &[]);
    assert_eq!(run.asked.locked_out, []);
    assert!(run.rest.expect("the run heals").progressed);
}

#[test]
fn raft_promotes_two_learners_that_catch_up_together() {
    let file = json!({
        "cluster": {"nodes": 5},
        "strategy": {"name": "raft", "options": {"voters": ["n1", "n2", "n3"], "initial_leader": "n1"}},
        "clients": [{"name": "c", "count": 2, "workload": {"operations": 60, "think_time": "40ms"}}],
        "duration": "3s",
        "faults": [{"at": "0ms", "crash": ["n4", "n5"], "lasting": "1s"}, {"at": "2s", "crash": ["n2", "n3"]}],
        "operator": [{"at": "500ms", "add_voter": "n4"}, {"at": "700ms", "add_voter": "n5"}],
    });
    assert!(all_succeed(&run(&file, &[])));
}

#[test]
fn reordered_batches_cause_no_message_storm() {
    let file = json!({
        "strategy": {"name": "single-leader", "options": {"entries_per_message": 1}},
        "cluster": {"network": {"latency": {"exponential": {"mean": "4ms"}}, "fifo": false}},
        "clients": [{"name": "A", "workload": {"operations": 40, "think_time": "1ms", "mix": {"write": 1}}}],
        "duration": "1s",
        "faults": [{"at": "0ms", "until": "800ms", "isolate": "n3"}],
    });
    let run = run(&file, &[]);
    assert!(converges(&run) && run.statistics.sent < 5_000, "{:?}", run.statistics);
}

#[test]
fn follower_that_loses_acknowledged_entries_catches_up() {
    let file = json!({
        "strategy": {"name": "single-leader", "options": {"reads": "any"}},
        "clients": [
            {"name": "A", "node": "n1", "operations": [
                {"at": "50ms", "f": "write", "arg": 1}, {"at": "1000ms", "f": "write", "arg": 2}]},
            {"name": "B", "node": "n3", "operations": [{"at": "10000ms", "f": "read"}]},
        ],
        "faults": [{"at": "300ms", "lasting": "200ms", "crash": {"nodes": "n3", "wipe": true}}],
    });
    for failover in ["strategy.options.failover=manual", "strategy.options.failover=automatic"] {
        let run = run(&file, &[failover]);
        assert_eq!(result(&run, 2), 2.into());
        assert!(converges(&run));
    }
}

#[test]
fn sloppy_write_replaces_a_dead_fallback() {
    let file = json!({
        "cluster": {"nodes": 6},
        "strategy": {"name": "leaderless", "options": {"n": 3, "r": 1, "w": 3, "quorums": "sloppy", "hint_after": "20ms"}},
        "clients": [{"name": "A", "node": "n1", "timeout": "1s", "operations": [{"at": "50ms", "f": "write", "arg": 1}]}],
        "faults": [{"at": "10ms", "crash": ["n3", "n4"], "lasting": "3s"}],
    });
    assert!(all_succeed(&run(&file, &[])));
    assert!(all_succeed(&run(&file, &[r#"faults.0.crash=["n2", "n3", "n4"]"#])));
    assert!(!all_succeed(&run(&file, &[r#"faults.0.crash=["n2", "n3", "n4", "n5"]"#])));
}

#[test]
fn sloppy_read_counts_a_coordinator_that_is_a_fallback() {
    let file = json!({
        "cluster": {"nodes": 5},
        "strategy": {"name": "leaderless", "options": {"n": 3, "r": 2, "w": 2, "quorums": "sloppy", "hint_after": "20ms"}},
        "clients": [
            {"name": "A", "node": "n4", "timeout": "1s", "operations": [
                {"at": "50ms", "f": "write", "arg": 1}, {"at": "500ms", "f": "read"}]},
        ],
        "faults": [{"at": "10ms", "until": "3s", "partition": [["n1", "n2", "n3"], ["n4", "n5"]]}],
    });
    assert_eq!(result(&run(&file, &[]), 1), 1.into());
    assert_eq!(result(&run(&file, &["strategy.options.read_repair=blocking"]), 1), 1.into());
}

#[test]
fn raft_leader_gives_new_voters_time_to_respond() {
    let file = json!({
        "cluster": {"nodes": 5, "network": {"latency": "15ms"}},
        "strategy": {"name": "raft", "options": {"voters": ["n1", "n2", "n3"], "initial_leader": "n1"}},
        "clients": [{"name": "c", "count": 2, "workload": {"operations": 60, "think_time": "40ms"}}],
        "duration": "3s",
        "operator": [{"at": "1s", "voters": ["n1", "n4", "n5"]}],
    });
    assert_eq!(count_notes(&file, &[], "no contact with a majority"), 0);
    let dead_voters = r#"faults=[{"at": "900ms", "crash": ["n4", "n5"]}]"#;
    assert_eq!(count_notes(&file, &[dead_voters], "no contact with a majority"), 1);
}

#[test]
fn raft_follower_catches_up_despite_slow_snapshots() {
    let file = json!({
        "strategy": {"name": "raft", "options": {"initial_leader": "n1", "snapshot_after": 10}},
        "clients": [{"name": "c", "workload": {"rate": 100, "mix": {"write": 1}}}],
        "duration": "5s",
        "faults": [
            {"at": "200ms", "lasting": "500ms", "crash": "n3"},
            {"at": "0ms", "slow-messages": {"from": "n1", "to": "n3", "messages": "InstallSnapshot", "extra": "1s"}},
        ],
    });
    for delay in [
        "faults.1.slow-messages.extra=400ms",
        "faults.1.slow-messages.extra=1s",
        "faults.1.slow-messages.extra=2s",
    ] {
        for order in ["cluster.network.fifo=true", "cluster.network.fifo=false"] {
            let installed =
                count_notes(&file, &[delay, order, "duration=9s"], "replaces its log with a snapshot");
            assert!((1..=2).contains(&installed), "{installed} snapshots with {delay} and {order}");
        }
    }
    // While no snapshot arrives, the leader keeps resending it at a steady rate.
    let never_arrives =
        ["faults.1.slow-messages.extra=60s", "cluster.network.fifo=false", "recovery.heal=false"];
    assert!(count_notes(&file, &never_arrives, "sends n3 a snapshot") >= 7);
}

#[test]
fn write_that_survives_only_as_a_hint_keeps_its_dot() {
    let file = json!({
        "strategy": {"name": "leaderless", "options": {"hint_after": "5ms"}},
        "cluster": {"nodes": 2, "disk": {"sync": "30ms"}},
        "clients": [
            {"name": "A", "node": "n1", "operations": [
                {"at": "10ms", "f": "write", "arg": 10}, {"at": "200ms", "f": "write", "arg": 200}, {"at": "600ms", "f": "write", "arg": 600}, {"at": "900ms", "f": "write", "arg": 900}]},
        ],
        "faults": [
            {"at": "20ms", "lasting": "5ms", "crash": "n1"},
            {"at": "620ms", "lasting": "5ms", "crash": {"nodes": "n1", "unsynced": "all-but-one"}},
        ],
    });
    let experiment = experiment(&file, &[]);
    for seed in 0..10 {
        let mut monitor = InvariantMonitor::default();
        let run = experiment.strategy.simulate(
            &experiment.environment(seed),
            &mut monitor,
            &AtomicBool::new(false),
        );
        assert_eq!(monitor.into_violations(false), [], "seed {seed}");
        assert!(converges(&run), "seed {seed}");
    }
}

#[test]
fn lease_renewals_do_not_suppress_resends_to_the_resource() {
    let file = json!({
        "strategy": {"name": "lease-lock", "options": {"ttl": "300ms", "resend_interval": "150ms"}},
        "cluster": {"nodes": 6},
        "clients": [{"name": "A", "node": "n5", "timeout": "1s", "operations": [{"at": "100ms", "f": "write", "arg": 1}]}],
        "faults": [{"at": "0ms", "until": "200ms", "isolate": "n4"}],
    });
    assert!(all_succeed(&run(&file, &[])));
}
