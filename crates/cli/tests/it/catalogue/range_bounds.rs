//! `expect.seeds.metrics` bounds a rate or a percentile over a range of seeds. A sweep of those seeds is the oracle.

use serde_json::{Value as Json, json};

use crate::harness::{TestDir, TestOutput};

/// Returns a scenario whose read is stale if replication takes over about 10 ms, which it does not with the variant's own seed.
fn race(expect: &Json) -> Json {
    let delay = json!({"exponential": {"mean": "4ms"}});
    json!({
        "engine": 4, "strategy": "lamport", "expect": expect,
        "cluster": {"nodes": 2, "network": {"latency": delay, "clients": {"latency": delay}}},
        "clients": [
            {"name": "W", "node": "n1", "operations": [{"at": "10ms", "f": "write", "arg": 1}]},
            {"name": "R", "node": "n2", "operations": [{"at": "16ms", "f": "read"}]},
        ],
    })
}

fn catalogue(expect: &Json, options: &str) -> TestOutput {
    TestDir::new()
        .write("s.json", race(expect).to_string())
        .anachron(&format!("catalogue s.json --width 400 {options}"))
        .run()
}

fn bounded(metric: &str, bounds: &Json) -> Json {
    json!({"verdict": "linearizable", "seeds": {"from": 0, "to": 200, "occurs": "within", "metrics": {metric: bounds}}})
}

/// Returns the value of a metric in a sweep of the same seeds.
fn swept(metric: &str) -> f64 {
    let dir = TestDir::new();
    dir.write("s.json", race(&json!({"verdict": "linearizable"})).to_string());
    let records = dir
        .anachron(&format!("sweep s.json --seeds 0..200 --metric {metric} --output jsonl"))
        .run()
        .json_objects();
    records.iter().find_map(|record| record["measures"][metric]["value"].as_f64()).expect("a value")
}

#[test]
fn a_rate_is_bounded_over_the_whole_range() {
    let percent = (swept("violations") * 200.0).round() / 2.0;
    assert!((1.0..50.0).contains(&percent), "{percent}");
    let [below, exact, above] = [-0.1, 0.0, 0.1].map(|offset| format!("{:.1}%", percent + offset));

    for options in ["--threads 1", "--threads 3 --max-seeds 2"] {
        catalogue(&bounded("violations", &json!({"min": exact, "max": exact})), options)
            .assert_code(0)
            .assert_stdout_has("201 runs");
        for (bounds, replay_code) in [(json!({"max": below}), 1), (json!({"min": above}), 0)] {
            let output = catalogue(&bounded("violations", &bounds), options)
                .assert_code(1)
                .assert_stdout_has(&format!("over the seeds 0..200, found {percent}%"));
            // The run that is shown errs in the same direction as the rate.
            let (_, replay) = output.stdout.split_once("Replay: anachron ").expect("a replay command");
            let dir = TestDir::new();
            dir.write("s.json", race(&bounded("violations", &bounds)).to_string());
            dir.anachron(replay.lines().next().expect("a line")).run().assert_code(replay_code);
        }
    }
}

#[test]
fn a_fractional_bound_on_a_share_of_runs_is_about_the_range() {
    let rate = swept("violations");
    for (max, code) in [(rate + 0.001, 0), (rate - 0.001, 1)] {
        let seeds = json!({"from": 0, "to": 200, "occurs": "within"});
        let metrics = json!({"violations": {"max": format!("{max:.3}")}});
        catalogue(&json!({"verdict": "linearizable", "seeds": seeds, "metrics": metrics}), "")
            .assert_code(code);
    }
}

#[test]
fn a_percentile_is_bounded_over_the_whole_range() {
    let metric = "latency.read.ok.p90";
    let milliseconds = swept(metric);
    for (offset, code) in [(0.001, 0), (-0.001, 1)] {
        catalogue(&bounded(metric, &json!({"max": format!("{:.6}ms", milliseconds + offset)})), "")
            .assert_code(code);
    }
}

#[test]
fn a_bound_that_cannot_be_tested_does_not_pass() {
    catalogue(&bounded("latency.read.failed.p90", &json!({"max": "1s"})), "")
        .assert_code(1)
        .assert_stdout_has("samples");
    catalogue(&bounded("violatoins", &json!({"max": "5%"})), "").assert_code(2);
    catalogue(&bounded("violations", &json!({"max": 5})), "").assert_code(2);
    catalogue(&bounded("violations", &json!({})), "").assert_code(2);
}

#[test]
fn a_bound_on_violations_excuses_no_other_failure() {
    let recurring = |uptime, lasting| json!({"uptime": uptime, "lasting": lasting});
    let verify = |bugs: &[&str], metrics: Json| {
        let scenario = json!({
            "engine": 4, "duration": "2s", "seed": 0, "recovery": {"settle": "2s"},
            "strategy": {"name": "raft", "options": {"reads": "read-index", "snapshot_after": 20, "initial_leader": "n1"}, "injected_bugs": bugs},
            "clients": [{"name": "c", "count": 3, "node": "round-robin", "retry": {"attempts": 16}, "timeout": "100ms",
                "workload": {"operations": 20, "think_time": {"exponential": {"mean": "45ms"}}}}],
            "fault_plan": {"kinds": {"partition": recurring("450ms", "400ms")}, "at_leader": {"crash": recurring("500ms", "200ms")}},
            "expect": {"verdict": "linearizable", "seeds": {"from": 0, "to": 30, "occurs": "within", "metrics": metrics}},
        });
        TestDir::new().write("s.json", scenario.to_string()).anachron("catalogue s.json").run()
    };
    let (bug, half) = (["raft-apply-on-append"], json!({"max": "50%"}));

    verify(&[], json!({"violations": half})).assert_code(0);
    verify(&bug, json!({"violations": half})).assert_code(6);
    verify(&bug, json!({"violations": half, "broken-invariants": half})).assert_code(0);
}

#[test]
fn a_time_to_the_first_anomaly_has_no_lower_bound() {
    let output = catalogue(&bounded("first-anomaly.p50", &json!({"min": "100ms"})), "").assert_code(2);
    assert!(output.stderr.contains("give `anomaly-rate` a `max`"), "{}", output.stderr);
}
