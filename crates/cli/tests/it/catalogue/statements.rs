//! `catalogue` tests all that a file says: its seeds, and its expectations beside known failures and `checks`.

use serde_json::{Value as Json, json};

use crate::harness::{TestDir, TestOutput};

fn catalogue(scenario: &Json, options: &str) -> TestOutput {
    TestDir::new()
        .write("s.json", scenario.to_string())
        .anachron(&format!("catalogue s.json {options}"))
        .run()
}

/// Returns `base` with the fields of `other`.
fn with(mut base: Json, other: &Json) -> Json {
    base.as_object_mut().expect("an object").extend(other.as_object().expect("an object").clone());
    base
}

/// Returns a scenario whose read at a follower is stale only if replication takes over 25 ms.
fn race(reads: &str) -> Json {
    json!({
        "engine": 4, "duration": "300ms",
        "strategy": {"name": "single-leader", "options": {"reads": reads}},
        "clients": [
            {"name": "A", "node": "n1", "operations": [{"at": "20ms", "f": "write", "arg": 1}]},
            {"name": "B", "node": {"leader": ["n2", "n1"]}, "operations": [{"at": "50ms", "f": "read"}]},
        ],
    })
}

/// Returns each way in which a seed can decide the [`race`].
fn sources_of_randomness() -> Vec<Json> {
    let delay = json!({"exponential": {"mean": "8ms"}});
    let slow = |extra: &Json| json!({"from": "n1", "to": "n2", "extra": extra});
    let late = json!({"uniform": {"low": "15ms", "high": "200ms"}});
    let workload = json!({"operations": 4, "think_time": {"exponential": {"mean": "10ms"}}});
    vec![
        json!({"cluster": {"network": {"latency": delay, "clients": {"latency": "1ms"}}}}),
        json!({"cluster": {"network": {"jitter": delay, "clients": {"latency": "1ms"}}}}),
        json!({"faults": [{"at": "1ms", "until": "90ms", "slow-link": slow(&delay)}]}),
        json!({"faults": [{"at": late, "lasting": "60ms", "slow-link": slow(&json!("40ms"))}],
            "allow_idle": {"slow n1 → n2": "It may start after the write."}}),
        json!({"fault_plan": {"kinds": {"partition": {"every": "300ms", "lasting": "60ms"}}}, "allow_idle": {"partition": "Luck"}}),
        json!({"cluster": {"network": {"latency": "3ms", "clients": {"latency": "100us"}}},
            "clients": [{"name": "c", "count": 2, "node": "round-robin", "workload": workload}]}),
    ]
}

#[test]
fn random_scenario_cannot_pass_by_a_lucky_seed() {
    for randomness in sources_of_randomness() {
        let dir = TestDir::new();
        dir.write("s.json", with(race("any"), &randomness).to_string());
        dir.anachron("catalogue s.json --max-seeds 1").run().assert_code(0);
        let output = dir.anachron("catalogue s.json").run().assert_code(1).assert_stdout_has("(100 seeds of");
        let (_, replay) = output.stdout.split_once("Replay: anachron ").expect("a replay command");
        dir.anachron(replay.lines().next().expect("a line")).run().assert_code(1);

        catalogue(&with(race("leader"), &randomness), "--max-seeds 30")
            .assert_code(0)
            .assert_stdout_has("30 runs");
    }
}

#[test]
fn only_a_random_variant_that_expects_to_pass_gets_a_sample() {
    let sources = sources_of_randomness();
    let (timing, workload) = (with(race("leader"), &sources[0]), with(race("leader"), &sources[5]));
    let range = json!({"verdict": "linearizable", "seeds": {"from": 5, "to": 8}});
    for (scenario, runs) in [
        (race("leader"), 1),
        (timing.clone(), 100),
        (with(timing, &json!({"seed": 7})), 1),
        (with(workload.clone(), &json!({"seed": 7})), 100),
        (with(workload.clone(), &json!({"seed": 700})), 100),
        (with(workload.clone(), &json!({"expect": range})), 4),
        (with(workload, &json!({"checks": {"against": "expect"}})), 1),
    ] {
        let summary =
            catalogue(&scenario, "--output jsonl").assert_code(0).json_objects().pop().expect("a summary");
        assert_eq!(summary["runs"], runs, "{scenario}");
    }
}

/// Returns a scenario whose only leader crashes after a write and a read.
fn stall(known: &Json, expect: &Json) -> Json {
    let operations = json!([
        {"at": "10ms", "f": "write", "arg": 1}, {"at": "50ms", "f": "read"}, {"at": "500ms", "f": "write", "arg": 2},
    ]);
    json!({
        "engine": 4, "duration": "2s", "known_failures": {"v": known},
        "clients": [{"name": "A", "node": "n1", "operations": operations}],
        "faults": [{"at": "100ms", "crash": "n1"}],
        "variants": [{"name": "v", "strategy": "single-leader", "expect": expect}],
    })
}

/// Returns pairs of expectations for a linearizable run with a write at 10 ms. The first of each is false, and the second true.
fn false_and_true_expectations() -> Vec<(Json, Json)> {
    let latency = |bound: &str| json!({"metrics": {"latency.write.ok.max": {"max": bound}}});
    let available =
        |completes: &str| json!({"available": [{"from": "5ms", "by": "40ms", "completes": completes}]});
    let pairs = [
        (json!({"verdict": "not-linearizable"}), json!({})),
        (json!({"verdict": "not-linearizable", "anomaly": "stale-read", "progresses": true}), json!({})),
        (latency("1ns"), latency("1s")),
        (available("none"), available("all")),
        (json!({"converges": false}), json!({"converges": true})),
        (json!({"progresses": false}), json!({"progresses": true})),
        (json!({"violates": ["Election Safety"]}), json!({"violates": []})),
    ];
    let complete = |fields: &Json| with(json!({"verdict": "linearizable"}), fields);
    pairs.iter().map(|(wrong, right)| (complete(wrong), complete(right))).collect()
}

#[test]
fn known_failure_excuses_no_expectation() {
    for (wrong, right) in false_and_true_expectations() {
        catalogue(&stall(&json!("silent"), &wrong), "").assert_code(1);
        catalogue(&stall(&json!("silent"), &right), "").assert_code(0);
    }
}

#[test]
fn known_failure_excuses_no_other_run_failure() {
    let lost = json!({"verdict": "linearizable", "retains": [9]});
    let output = catalogue(&stall(&json!("silent"), &lost), "").assert_code(6);
    output.assert_stdout_has(r#"["silent","vanished"]"#);
    catalogue(&stall(&json!(["silent", "vanished"]), &lost), "").assert_code(0);

    // Each failure in the list must occur.
    catalogue(&stall(&json!(["silent", "vanished"]), &json!({"verdict": "linearizable"})), "")
        .assert_code(1)
        .assert_stdout_has("the known failure `vanished`");
}

#[test]
fn known_invariant_excuses_no_anomaly() {
    let text = anachron::scenarios::built_in("figure-8-overwrite").expect("a shipped scenario").text;
    let mut scenario: Json = serde_json::from_str(text).expect("JSON");
    let name = scenario["variants"][0]["name"].as_str().expect("a name").to_owned();
    scenario["variants"].as_array_mut().expect("variants").truncate(1);
    scenario["claims"] = json!({});
    scenario["known_failures"] = json!({name: ["Leader Completeness", "State Machine Safety"]});
    for (verdict, code) in [("linearizable", 1), ("not-linearizable", 0)] {
        scenario["variants"][0]["expect"] = json!({"verdict": verdict});
        catalogue(&scenario, "").assert_code(code);
    }
}

#[test]
fn known_failure_must_name_a_variant() {
    let scenario = with(race("leader"), &json!({"known_failures": {"raft": "stuck"}}));
    catalogue(&scenario, "").assert_code(2).assert_stderr_has("no variant has the name `raft`");
}

#[test]
fn expectation_beside_checks_is_tested() {
    let operations = json!([{"at": "10ms", "f": "write", "arg": 1}, {"at": "50ms", "f": "read"}]);
    let raft = json!({"name": "raft", "options": {"initial_leader": "n1"}});
    for checks in
        [json!({"mode": "raft-log", "faults_end": "0ms"}), json!({"against": "mode", "mode": "raft-log"})]
    {
        let case = json!({
            "engine": 4, "strategy": raft, "checks": checks, "clients": [{"name": "A", "operations": operations}],
        });
        for (wrong, right) in false_and_true_expectations() {
            catalogue(&with(case.clone(), &json!({"expect": wrong})), "").assert_code(1);
            catalogue(&with(case.clone(), &json!({"expect": right})), "").assert_code(0);
        }
    }
}
