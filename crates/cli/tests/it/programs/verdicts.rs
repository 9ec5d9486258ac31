//! A seed of `anachron test` has one verdict: alone, in a range, when replayed and after shrinking.

use anachron::programs::Workload;
use serde_json::{Value as Json, json};

use super::{PYTHON, run_or_skip};
use crate::harness::{TestCommand, TestDir, TestOutput};

const SLOW_TEST: &str = "--nodes 1 --time-limit 5 --rate 10";

fn directory() -> TestDir {
    let dir = TestDir::new();
    dir.write("node.py", include_str!("../../data/programs/single.py"));
    dir
}

fn test(dir: &TestDir, workload: &str, flags: &str, bugs: &str) -> TestCommand {
    let command =
        dir.anachron(&format!("test -w {workload} --no-store --threads 1 {flags} --bin")).arg(&PYTHON);
    ["--", "-S", "node.py", workload]
        .into_iter()
        .chain(bugs.split_whitespace())
        .fold(command, TestCommand::arg)
}

fn record(output: &TestOutput, kind: &str) -> Json {
    output.json_objects().into_iter().find(|object| object["kind"] == kind).expect(&output.stdout)
}

/// Asserts that every way to reach seed 3 gives the same finding, and that the shrunk file passes without the bugs.
fn assert_one_finding(dir: &TestDir, workload: &str, flags: &str, bugs: &str, code: i32) {
    let run = |more: &str| test(dir, workload, &format!("{flags} {more}"), bugs);
    let Some(single) = run_or_skip(run("--seed 3 --output jsonl")) else { return };
    let single = record(&single.assert_code(code), "test");
    assert!(single["cause"].is_string(), "{single}");
    let range = run("--seeds 3..5 --shrink small.json").run().assert_code(code);
    assert!(range.stdout.contains(single["fingerprint"].as_str().unwrap()), "{}", range.stdout);
    let commands: Vec<&str> =
        range.stdout.lines().filter_map(|line| line.strip_prefix("Replay: anachron ")).collect();
    assert_eq!(commands.len(), 2, "{workload}: {}", range.stderr);
    for command in &commands {
        let output = dir.anachron(&command.replace(" -- ", " --output jsonl -- ")).run().assert_code(code);
        let cause = if command.starts_with("run") {
            record(&output, "run")["anomaly"].as_str().unwrap().replace('-', " ").into()
        } else {
            record(&output, "test")["cause"].clone()
        };
        assert_eq!(cause, single["cause"], "{command}");
    }
    assert!(dir.read("small.json").matches("\"f\"").count() <= 4, "{}", dir.read("small.json"));
    dir.anachron(commands[1].strip_suffix(bugs).unwrap()).run().assert_code(0);
}

#[test]
fn a_rerun_with_fewer_operations_hides_no_failure() {
    let (dir, flags) = (directory(), format!("{SLOW_TEST} --seeds 5..8 --keep-going"));
    let Some(correct) = run_or_skip(test(&dir, "lin-kv", &flags, "slow")) else { return };
    correct.assert_code(0);
    for bugs in ["slow no-cas", "slow mute-cas"] {
        test(&dir, "lin-kv", &flags, bugs)
            .run()
            .assert_code(6)
            .assert_stdout_has("liveness failure: cas (3 runs");
    }
    test(&dir, "g-set", &flags, "slow").run().assert_code(0).assert_stdout_has("excused in 3 runs");
    test(&dir, "g-set", &flags, "slow forgets").run().assert_code(1);
}

#[test]
fn a_seed_has_the_same_faults_alone_and_in_a_range() {
    let dir = directory();
    let run = |seeds| {
        let flags = format!("--nodes 1 --time-limit 10 --nemesis kill --output jsonl {seeds}");
        run_or_skip(test(&dir, "lin-kv", &flags, "")).map(|output| {
            // A search also has the notices of its totals.
            let mut record = record(&output, "test");
            record["notices"].take();
            record
        })
    };
    let Some(single) = run("--seed 0") else { return };
    assert!(single["replay"].as_str().unwrap().contains("--generator swarm --seed 0"), "{single}");
    assert_eq!(run("--seed-count 1"), Some(single));
}

#[test]
fn a_search_can_be_sharded_and_resumed() {
    let dir = directory();
    let run = |flags: &str| test(&dir, "echo", &format!("--nodes 1 --time-limit 1 {flags}"), "forgets");
    let Some(first) = run_or_skip(run("--seed-count 3 --time 1ms --out all.jsonl")) else { return };
    first.assert_code(1).assert_stdout_has("out of time after 1 of 3 seeds");
    let resumed =
        run("--resume all.jsonl").run().assert_code(1).assert_stdout_has("(3 runs, starting with seed 0)");
    assert!(!resumed.find_line("Replay: ").contains("all.jsonl"));
    for shard in [1, 2] {
        run(&format!("--seed-count 3 --shard {shard}/2 --out {shard}.jsonl")).run().assert_code(0);
    }
    dir.anachron("merge 1.jsonl 2.jsonl --out merged.jsonl").run().assert_code(1);
    assert_eq!(dir.read("merged.jsonl"), dir.read("all.jsonl"));
    dir.write("node.py", dir.read("node.py") + "# edited");
    run("--resume all.jsonl").run().assert_code(2);
}

mod slow {
    use super::*;

    #[test]
    fn every_workload_has_one_finding() {
        for workload in Workload::ALL {
            let flags = "--nodes 1 --time-limit 1 --rate 12 --key-count 1 --consistency-models strong-session-serializable";
            assert_one_finding(&directory(), workload.name(), flags, "forgets", 1);
        }
    }

    #[test]
    fn liveness_and_availability_failures_have_one_finding() {
        let dir = directory();
        assert_one_finding(&dir, "lin-kv", SLOW_TEST, "slow no-cas", 6);
        let operations =
            [json!({"at": "1s", "f": "write", "arg": 1}), json!({"at": "2s", "f": "cas", "arg": [1, 2]})];
        let mut scenario = json!({
            "strategy": "program", "model": "cas-register", "cluster": {"nodes": 1}, "duration": "4s", "recovery": {"heal": false},
            "clients": (["A", "B", "C"].map(|name| json!({"name": name, "node": "n1", "operations": operations}))),
        });
        dir.write("given.json", scenario.to_string());
        assert_one_finding(&dir, "lin-kv", "--scenario given.json --availability total", "no-cas", 6);
        let interval = json!({"clients": ["C"], "from": "1s", "by": "3s", "completes": "all"});
        scenario["expect"] = json!({"verdict": "linearizable", "available": [interval]});
        dir.write("given.json", scenario.to_string());
        assert_one_finding(&dir, "lin-kv", "--scenario given.json", "no-cas", 6);
    }
}
