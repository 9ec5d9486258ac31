//! The account of what a run has exercised, and the defaults of engine 4. `python/tests/test_generated.py` tests both on random
//! scenarios.

use serde_json::{Value as Json, json};

use crate::harness::{TestDir, TestOutput, anachron};

/// Returns a directory with `s.json`: Raft under a random workload, unless `fields` replace them.
fn scenario(fields: &Json) -> TestDir {
    let mut file = json!({
        "strategy": "raft",
        "clients": [{"name": "c", "count": 2, "workload": {"operations": 25, "think_time": "30ms"}}],
    });
    file.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    let dir = TestDir::new();
    dir.write("s.json", file.to_string());
    dir
}

/// A failover that loses a write, and whose only read goes to the dead leader.
fn failover() -> TestDir {
    scenario(&json!({
        "strategy": {"name": "single-leader", "options": {"failover": "automatic"}},
        "clients": [
            {"name": "A", "operations": [{"at": "50ms", "f": "write", "arg": 1}, {"at": "120ms", "f": "write", "arg": 2}]},
            {"name": "B", "operations": [{"at": "2s", "f": "read"}]},
        ],
        "faults": [{"at": "100ms", "partition": [["n1"], ["n2", "n3"]]}, {"at": "150ms", "crash": "n1"}],
    }))
}

fn record(output: &TestOutput, kind: &str) -> Json {
    output.json_objects().into_iter().find(|object| object["kind"] == kind).unwrap()
}

#[test]
fn account_travels_through_shards_junit_and_allow_idle() {
    let dir = failover();
    for shard in 1..=2 {
        dir.anachron(&format!("sweep s.json --seed-count 4 --strict --shard {shard}/2 --out {shard}.jsonl"))
            .run()
            .assert_code(0);
    }
    let merged = dir.anachron("merge 1.jsonl 2.jsonl --out merged.jsonl --strict").run();
    merged.assert_code(5).assert_stderr_has("no `read` succeeded in 4 of 4 runs");
    dir.anachron("sweep s.json --seed-count 4 --out whole.jsonl").run().assert_code(0);
    assert_eq!(dir.read("merged.jsonl"), dir.read("whole.jsonl"));
    dir.anachron("catalogue s.json --junit r.xml").run().assert_code(5);
    assert!(dir.read("r.xml").contains("no `read` succeeded"));
    for command in ["run s.json", "sweep s.json --resume merged.jsonl"] {
        dir.anachron(&format!("{command} --strict --set allow_idle.read=intended")).run().assert_code(0);
    }
    let reads = r#"clients.B.operations=[{"at":"70ms","f":"read"},{"at":"2s","f":"read"}]"#;
    dir.anachron("run s.json --set").arg(reads).run().assert_stderr_has("no `read` succeeded after a fault");
}

#[test]
fn fault_without_a_target_is_not_drawn() {
    let dir = scenario(&json!({"faults": [{"at": "50ms", "lasting": "200ms", "crash": "leader"}]}));
    assert!(!dir.anachron("run s.json --full -v").run().stdout.contains("leader down"));
    dir.anachron("run s.json --full -v --set engine=4 --trace t.jsonl")
        .run()
        .assert_stdout_has("leader down");
    let events: Vec<Json> =
        dir.read("t.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let last =
        |what: &str| events.iter().rfind(|event| event["what"] == what).unwrap()["at_ns"].as_u64().unwrap();
    assert_eq!(last("booted") - last("crashed"), 200_000_000, "a postponed fault keeps its duration");
}

#[test]
fn injected_bug_is_tested_by_a_run_without_it() {
    let dir = scenario(&json!({}));
    for (mix, acted) in [("read", 1), ("write", 0)] {
        let command = format!(
            "run s.json --output jsonl --inject-bug raft-read-leader-memory --set clients.c.workload.mix.{mix}=1"
        );
        assert_eq!(
            record(&dir.anachron(&command).run(), "run")["coverage"]["injected_bugs"][0]["acted"],
            acted
        );
    }
}

#[test]
fn healthy_cluster_is_not_accused() {
    let dir = scenario(&json!({
        "recovery": {"heal": false},
        "clients": [{"name": "A", "operations": [{"at": "500ms", "f": "write", "arg": 1}, {"at": "2s", "f": "write", "arg": 2, "node": "n1"}]}],
        "faults": [{"at": "1s", "crash": "n1"}],
    }));
    dir.anachron("run s.json").run().assert_code(0);
    dir.anachron("run s.json --set faults.0.crash=nodes").run().assert_code(6);
    let dir = scenario(
        &json!({"operator": [{"at": "500ms", "remove": "n3"}], "expect": {"verdict": "linearizable", "converges": true}}),
    );
    dir.anachron("sweep s.json --seed-count 5 --strict").run().assert_code(0);
}

#[test]
fn compare_keeps_commands_and_marks_rows_that_missed_a_fault() {
    let command =
        "compare lost-acked-write-on-failover single-leader-asynchronous --seed-count 3 --output jsonl";
    assert_eq!(record(&anachron(command).run(), "sweep")["violations"], 3);
    let dir = scenario(&json!({"faults": [{"at": "300ms", "crash": "leader"}]}));
    let output = dir.anachron("compare s.json abd raft --seed-count 2 --width 140").run().assert_code(0);
    output.assert_stdout_has("abd* ").assert_stdout_has("raft-log ").assert_stdout_has("raft-lease ");
    let dir = scenario(&json!({
        "strategy": {"name": "single-leader", "options": {"initial_leader": "n3", "reads": "any"}},
        "operator": [{"at": "300ms", "promote": "n3"}],
    }));
    let output =
        dir.anachron("compare s.json single-leader-synchronous raft-log --seed-count 1 --width 140").run();
    let output = output.assert_stderr_has("overrides the scenario's option `reads`");
    output.assert_stderr_has(
        "the command `promote n3` at 300 ms had no effect: the node is already the leader",
    );
}

#[test]
fn final_reads_and_retried_reads_each_expose_a_lost_write() {
    let dir = failover();
    for (changes, code) in [
        ("engine=3", 0),
        ("engine=4", 1),
        ("simulation.final_reads=true", 1),
        ("simulation.retry_reads=true", 1),
        ("engine=4 --set simulation.final_reads=false --set simulation.retry_reads=false", 0),
        ("engine=4 --set strategy.options.replication=semi-synchronous", 0),
        ("engine=5", 2),
    ] {
        dir.anachron(&format!("run s.json --set {changes}")).run().assert_code(code);
    }
}

#[test]
fn final_reads_find_a_lost_update_in_every_readable_model() {
    for (model, update) in
        [("list", "append"), ("set", "add"), ("counter", "increment"), ("queue", "enqueue")]
    {
        let dir = scenario(&json!({
            "engine": 4,
            "model": model,
            "strategy": {"name": "single-leader", "options": {"failover": "automatic"}},
            "clients": [{"name": "A", "operations": [{"at": "120ms", "f": update, "arg": 1}]}],
            "faults": [{"at": "100ms", "partition": [["n1"], ["n2", "n3"]]}],
        }));
        dir.anachron("run s.json").run().assert_code(1);
        dir.anachron("shrink s.json --max-runs 20 --out small.json").run().assert_code(0);
        dir.anachron("run small.json").run().assert_code(1);
        dir.anachron("run s.json --set faults.0.at=200ms").run().assert_code(0);
    }
}

#[test]
fn settings_survive_shrinking_and_replay() {
    let dir = failover();
    dir.anachron("shrink s.json --set engine=4 --set simulation.retry_reads=false --out small.json")
        .run()
        .assert_code(0);
    let small: Json = serde_json::from_str(&dir.read("small.json")).unwrap();
    assert_eq!((&small["engine"], &small["simulation"]), (&json!(4), &json!({"retry_reads": false})));
    let output = dir.anachron("run small.json --report r.html --self-check").run().assert_code(1);
    let replay = output.stdout.lines().find_map(|line| line.strip_prefix("Replay: anachron ")).unwrap();
    assert!(replay.contains("--engine 4"), "{replay}");
    dir.anachron(replay).run().assert_code(1);
}

#[test]
fn final_reads_survive_lossy_client_links_and_warn_if_they_fail() {
    let dir =
        scenario(&json!({"engine": 4, "model": "queue", "cluster": {"network": {"clients": {"drop": 0.3}}}}));
    let reads = record(&dir.anachron("run s.json --output jsonl").run().assert_code(0), "run")["coverage"]["final_reads"].clone();
    assert!(reads["called"].as_u64() > Some(10) && reads["called"] == reads["succeeded"], "{reads}");
    // A chain whose round trips are longer than its timeouts serves no reads.
    let dir =
        scenario(&json!({"engine": 4, "strategy": "chain", "cluster": {"network": {"latency": "50ms"}}}));
    dir.anachron("run s.json --set clients.c.timeout=500ms")
        .run()
        .assert_stderr_has("`final_reads` did not succeed");
    anachron("sweep --strategy chain,raft --latency 150ms --faults none --seeds 2 --strict")
        .run()
        .assert_code(0);
}

mod slow {
    use super::*;

    #[test]
    fn each_warning_fails_strict_until_its_remedy_is_applied() {
        let mut remedies = 0;
        let slow = json!({"from": "nodes", "to": "nodes", "messages": "AppendEntry", "extra": "9ms"});
        for (fields, warning, remedy) in [
            (
                json!({"faults": [{"at": "50ms", "lasting": "50ms", "crash": "leader"}]}),
                "no leader",
                "engine=4",
            ),
            (
                json!({"strategy": "abd", "faults": [{"at": "50ms", "crash": "leader"}]}),
                "has no leader",
                "faults.0.crash=n1",
            ),
            (
                json!({"faults": [{"at": "5s", "crash": "n1"}]}),
                "last operation had ended",
                "faults.0.at=500ms",
            ),
            (
                json!({"faults": [{"at": {"acknowledged": 99}, "crash": "n1"}]}),
                "too few writes",
                "faults.0.at.acknowledged=9",
            ),
            (
                json!({"faults": [{"at": "0ms", "slow-messages": slow}]}),
                "`AppendEntries`",
                "faults.0.slow-messages.messages=AppendEntries",
            ),
            (
                json!({"faults": [{"at": "0ms", "until": "900ms", "partition": [["n1"], ["n2"]]}], "strategy": "abd"}),
                "n3 in no group",
                "faults.0.partition.1.0=rest",
            ),
            (
                json!({"fault_plan": {"kinds": {"crash": {"every": "1000h", "lasting": "50ms"}}}}),
                "generated none",
                "fault_plan.kinds.crash.every=100ms",
            ),
            (
                json!({"operator": [{"at": "10ms", "remove": "n3"}]}),
                "did not reach a leader",
                "operator.0.at=600ms",
            ),
            (
                json!({"operator": [{"at": "600ms", "remove": "n3"}], "strategy": "single-leader"}),
                "does not support",
                "strategy=raft",
            ),
            (
                json!({"strategy": {"name": "single-leader", "options": {"followers": 2}}}),
                "option `followers` has no effect",
                "strategy.options.replication=semi-synchronous",
            ),
        ] {
            let dir = scenario(&fields);
            let output =
                dir.anachron("run s.json").env("SHELL", "sh").run().assert_code(0).assert_stderr_has(warning);
            remedies += crate::nearby::follow_remedies(&dir, &output);
            let catalogue = dir.anachron("catalogue s.json").run().assert_code(5).stdout;
            assert!(
                catalogue.split_whitespace().collect::<Vec<_>>().join(" ").contains(warning),
                "{catalogue}"
            );
            for command in ["run s.json --strict", "sweep s.json --seed-count 3 --strict"] {
                dir.anachron(command).run().assert_code(5);
                dir.anachron(&format!("{command} --set {remedy}"))
                    .run()
                    .assert_code(0)
                    .assert_stdout_has("Exercised: ");
            }
        }
        assert_eq!(remedies, 7, "two warnings need no search, and one needs another strategy");
    }
}
