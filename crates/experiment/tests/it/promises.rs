//! Tests the checks of what weak configurations promise, and the metrics of their versions.

use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_experiment::campaign::{Generator, Runner, find};
use anachron_experiment::metrics::MetricValue;
use anachron_node::Random;
use anachron_scenario::Scenario;
use anachron_trace::Fingerprint;
use serde_json::{Value as Json, json};

use crate::single_threaded;

/// An ID that turns the checks on, because it is that of a campaign's case.
const CHECKED: &str = "campaign-promises";

fn experiment(file: &Json) -> Option<Experiment> {
    let scenario = Scenario::parse(&file.to_string()).unwrap();
    Experiment::new(&scenario, &scenario.variants[0]).ok()
}

/// Returns a scenario with deletes, lost and duplicated messages, slow disks, partitions and crashes.
fn stormy(id: &str, strategy: &Json) -> Json {
    json!({
        "id": id,
        "engine": 4,
        "model": "key-value",
        "duration": "1500ms",
        "strategy": strategy,
        "cluster": {
            "nodes": 5,
            "network": {"latency": "1ms", "jitter": "8ms", "drop": 0.05, "duplicate": 0.2},
            "disk": {"sync": "4ms", "nodes": {"n1": {"sync": "25ms"}}},
        },
        "clients": [{"name": "c", "count": 4, "node": "round-robin", "timeout": "120ms", "workload": {
            "operations": 25, "keys": 2, "mix": {"read": 3, "write": 2, "delete": 2}, "think_time": "30ms",
        }}],
        "fault_plan": {"kinds": {
            "partition": {"every": "600ms", "lasting": "200ms"},
            "crash": {"every": "300ms", "lasting": "40ms"},
        }},
    })
}

/// Returns the invariants that a seed violates, and its fingerprint.
fn run(experiment: &Experiment, seed: u64) -> (Vec<&'static str>, Fingerprint) {
    let result = experiment.run(seed, single_threaded(), &AtomicBool::new(false));
    (result.invariant_violations().map(|violation| violation.invariant).collect(), result.run.fingerprint)
}

#[test]
fn each_check_catches_a_bug_and_passes_its_correct_twin() {
    let repairing = |repair| json!({"r": 3, "w": 3, "read_repair": repair});
    for (name, options, bug, invariant) in [
        ("leaderless", json!({"w": 3}), "leaderless-ack-before-sync", "Write Quorum"),
        ("leaderless", json!({"n": 3, "w": 2, "hint_after": "10ms"}), "dynamo-sloppy-quorum", "Write Quorum"),
        ("leaderless", json!({"r": 3}), "leaderless-duplicate-reply-counted", "Read Quorum"),
        ("leaderless", repairing("background"), "leaderless-repair-only-if-absent", "Read Repair"),
        ("leaderless", repairing("blocking"), "leaderless-repair-only-if-absent", "Read Repair"),
        (
            "leaderless",
            json!({"read_repair": "all-replicas"}),
            "leaderless-repair-only-if-absent",
            "Read Repair",
        ),
        ("leaderless", repairing("background"), "leaderless-repair-before-sync", "Version Durability"),
        ("leaderless", json!({}), "leaderless-context-ignored", "Causal Supersession"),
        ("leaderless", json!({}), "siblings-concurrent-dropped", "Version Retention"),
        ("lamport", json!({}), "abd-store-without-compare", "Version Retention"),
        ("lamport", json!({"tombstone_grace": "20ms"}), "tombstone-gc-early", "Tombstone Purge"),
        ("lamport", json!({}), "lamport-not-merged-on-receive", "Clock Condition"),
        ("multi-leader", json!({}), "lamport-not-merged-on-receive", "Clock Condition"),
        ("multi-leader", json!({"conflicts": "dotted"}), "siblings-concurrent-dropped", "Version Retention"),
    ] {
        let prepare = |id, bugs: &[&str]| {
            experiment(&stormy(id, &json!({"name": name, "options": options, "injected_bugs": bugs})))
                .unwrap()
        };
        let broken = prepare(CHECKED, &[bug]);
        let seed = (0..30).find(|&seed| run(&broken, seed).0.contains(&invariant));
        let seed = seed.unwrap_or_else(|| panic!("{invariant} misses {bug} with {options}"));

        assert_eq!(run(&prepare(CHECKED, &[]), seed).0, [""; 0], "{options}");
        let (violated, fingerprint) = run(&prepare("unchecked", &[bug]), seed);
        assert!(!violated.contains(&invariant), "only a campaign's cases check {invariant}");
        assert_eq!(fingerprint, run(&broken, seed).1, "the checks must not change the run");
    }
}

#[test]
fn random_options_keep_their_promises() {
    let leaderless = json!({
        "versions": ["lamport", "wall-clock", "hybrid", "version-vector", "server-vector", "client-vector", "dotted"],
        "context": ["coordinator", "client", "carried"],
        "n": [2, 3, 5],
        "r": [1, "quorum", "all"],
        "w": [1, "quorum", "all"],
        "quorums": ["strict", "sloppy"],
        "hint_after": [null, "10ms", "40ms"],
        "read_repair": ["never", "background", "all-replicas", "blocking"],
        "gossip_interval": [null, "60ms"],
        "tombstone_grace": [null, "5ms", "40ms"],
        "request_timeout": [null, "50ms"],
        "resend_interval": ["15ms", "100ms"],
    });
    let multi_leader = json!({
        "conflicts": ["lamport", "wall-clock", "hybrid", "version-vector", "dotted", "last-applied"],
        "topology": ["all-to-all", "star", "circle"],
        "delivery": ["arrival", "fifo", "causal"],
    });

    let mut random = Random::new(1, 0);
    let mut runs = 0;
    for (name, choices, seeds) in [("leaderless", leaderless, 0..150), ("multi-leader", multi_leader, 0..20)]
    {
        for seed in seeds {
            let mut options = serde_json::Map::new();
            for (option, values) in choices.as_object().unwrap() {
                let count = values.as_array().unwrap().len() as u64;
                options.insert(option.clone(), values[usize::try_from(random.below(count)).unwrap()].clone());
            }
            options.retain(|_, value| !value.is_null());

            // Sloppy quorums need hints.
            let strategy = json!({"name": name, "options": options});
            let Some(experiment) = experiment(&stormy(CHECKED, &strategy)) else { continue };
            assert_eq!(run(&experiment, seed).0, [""; 0], "seed {seed} of {strategy}");
            runs += 1;
        }
    }
    assert!(runs >= 130, "only {runs} combinations were valid");
}

#[test]
fn every_generator_runs_the_declared_checks() {
    let (entry, mode) = find("leaderless-siblings").unwrap();
    for generator in [Generator::Classic, Generator::Swarm, Generator::Full, Generator::Chaos] {
        let runner = Runner::new(entry, mode, Some("leaderless-context-ignored"), generator).unwrap();
        let is_caught = |seed| run(&runner.case(seed).experiment, seed).0.contains(&"Causal Supersession");
        assert!((0..10).any(is_caught), "{generator:?}");
    }
}

fn largest(file: &Json, metric: &str) -> Option<u64> {
    let experiment = experiment(file).unwrap();
    let result = experiment.run(0, single_threaded(), &AtomicBool::new(false));
    let mut metrics = experiment.metrics_with_groups(&result, &[metric.to_owned()]);
    let MetricValue::Counts(counts) = metrics.0.remove(metric)? else { panic!("{metric} is a count") };
    counts.into_iter().max()
}

/// Two clients take turns to write and then read, 101 times in all (Almeida et al., DAIS 2014).
#[test]
fn only_vectors_without_dots_let_siblings_explode() {
    let client = |name, first: usize| {
        let turns = (first..101).step_by(2).flat_map(|turn| {
            let at = |offset| format!("{}ms", 20 * turn + offset);
            [
                json!({"at": at(1), "f": "write", "key": "x", "arg": turn}),
                json!({"at": at(11), "f": "read", "key": "x"}),
            ]
        });
        json!({"name": name, "node": "n1", "operations": turns.collect::<Vec<_>>()})
    };
    for (versions, siblings) in [("server-vector", 101), ("dotted", 2), ("version-vector", 1)] {
        let strategy = json!({"name": "leaderless", "options": {"versions": versions, "context": "carried"}});
        let file = json!({"id": CHECKED, "strategy": strategy, "clients": [client("A", 0), client("B", 1)]});
        assert_eq!(largest(&file, "siblings"), Some(siblings), "{versions}");
        assert_eq!(run(&experiment(&file).unwrap(), 0).0, [""; 0], "{versions}");
    }
}

/// A timestamp is a counter and a node. A vector is its length, and a node, a disk and a counter for each entry.
#[test]
fn vectors_grow_with_the_cluster_and_timestamps_do_not() {
    for nodes in [2, 5, 12] {
        let workload = json!({"operations": 30, "keys": 1, "mix": {"write": 1}, "think_time": "10ms"});
        let bytes = |strategy: Json| {
            let clients = json!([{"name": "c", "node": "round-robin", "workload": workload}]);
            largest(
                &json!({"strategy": strategy, "cluster": {"nodes": nodes}, "clients": clients}),
                "version-bytes",
            )
        };
        assert_eq!(bytes(json!("lamport")), Some(2));
        assert_eq!(
            bytes(json!({"name": "leaderless", "options": {"versions": "version-vector"}})),
            Some(1 + 3 * nodes)
        );
        assert_eq!(
            bytes(json!({"name": "multi-leader", "options": {"conflicts": "version-vector"}})),
            Some(1 + 3 * nodes)
        );
        assert_eq!(bytes(json!("raft")), None);
    }
}
