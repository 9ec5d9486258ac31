//! A node program as a strategy: in the built-in scenarios, sweeps, comparisons, campaigns and the catalogue.

use serde_json::Value as Json;

use super::{PYTHON, run_or_skip, source_path};
use crate::harness::{TestCommand, TestDir, TestOutput, runs_all_cases};

/// A short random workload whose only variant is a built-in strategy.
const WORKLOAD: &str = r#"{
    "engine": 4, "strategy": "abd", "duration": "300ms", "recovery": {"settle": "300ms"},
    "clients": [{"name": "A", "count": 2, "node": "round-robin", "workload": {"operations": 15, "think_time": "2ms"}}]
}"#;

fn directory() -> TestDir {
    let dir = TestDir::new();
    let raft = source_path("../../../../../examples/nodes/raft.py");
    dir.write("raft.py", std::fs::read(raft).unwrap());
    dir.write("workload.json", WORKLOAD);
    dir
}

fn with_python(command: TestCommand, arguments: &str) -> TestCommand {
    arguments.split_whitespace().fold(command.arg("--bin").arg(&PYTHON).arg("--").arg("-S"), TestCommand::arg)
}

/// Runs a command on `raft.py`, which also supports lockstep.
fn raft(dir: &TestDir, command: &str, arguments: &str) -> TestOutput {
    with_python(dir.anachron(command), &format!("raft.py {arguments}")).run()
}

fn records(output: &TestOutput, kind: &str) -> Vec<Json> {
    output.json_objects().into_iter().filter(|record| record["kind"] == kind).collect()
}

fn replay(dir: &TestDir, output: &TestOutput) -> TestOutput {
    let (_, rest) = output.stdout.split_once("anachron run ").expect("a replay command");
    dir.anachron(&format!("run {}", rest.lines().next().unwrap())).run()
}

#[test]
fn sweep_varies_an_argument_beside_a_built_in_variant() {
    let dir = directory();
    let command =
        "sweep workload.json --seed-count 2 --vary local-reads=false,true --metric completed --out all.jsonl";
    let output = raft(&dir, command, "--local-reads").assert_code(1);
    replay(&dir, &output).assert_code(1);
    let rows = records(&dir.anachron("merge all.jsonl --out copy.jsonl --output jsonl").run(), "sweep");
    let violations: Vec<_> =
        rows.iter().map(|row| (row["variant"].as_str().unwrap(), row["violations"] != 0)).collect();
    assert_eq!(violations, [("default", false), ("default", false), ("program", false), ("program", true)]);
    assert!(rows[2]["differences"]["completed"].is_object());
}

#[test]
fn saved_results_identify_the_program() {
    let dir = directory();
    let shard =
        |number| format!("sweep workload.json --seed-count 2 --shard {number}/2 --resume {number}.jsonl");
    raft(&dir, &shard(1), "").assert_code(0);
    raft(&dir, &shard(1), "--forget-votes").assert_code(2);
    dir.write("raft.py", dir.read("raft.py") + "# changed\n");
    raft(&dir, &shard(2), "").assert_code(0);
    dir.anachron("merge 1.jsonl 2.jsonl --out all.jsonl").run().assert_code(2).assert_stderr_has("raft.py");
}

#[test]
fn only_the_caller_passes_text_to_a_program() {
    let dir = directory();
    dir.write(
        "own.json",
        WORKLOAD.replace(r#""abd""#, r#"{"name": "program", "options": {"warm_up": "3s", "mode": "b"}}"#),
    );
    raft(&dir, "run own.json", "--mode a").assert_code(2).assert_stderr_has("only the numbers");
    raft(&dir, "run own.json --set strategy.options.mode=c", "--mode a").assert_code(0);
    dir.anachron("sweep own.json").run().assert_code(2).assert_stderr_has("specify it with `--bin`");
}

#[test]
fn a_run_checks_the_logs_that_nodes_report() {
    let dir = directory();
    dir.write(
        "raft.py",
        dir.read("raft.py").replace(r#"[entry["term"] for"#, r#"[entry["term"] * int(self.name[1]) for"#),
    );
    raft(&dir, "run workload.json", "").assert_code(6).assert_stdout_has("State Machine Safety");
}

#[test]
fn compare_takes_flags_and_a_program() {
    let dir = directory();
    let command = "compare --strategy abd,quorum --operations 5 --faults none --seed-count 1 --output jsonl";
    let rows = records(&raft(&dir, command, "").assert_code(0), "sweep");
    let names: Vec<_> = rows.iter().map(|row| row["variant"].as_str().unwrap()).collect();
    assert_eq!(names, ["abd", "lamport-majorities", "program"]);
    raft(&dir, "explore workload.json", "").assert_code(2).assert_stderr_has("cannot run a node program");
}

#[test]
fn an_unsupported_operation_names_the_remedy() {
    let dir = directory();
    let rejection = "        if request['type'] == 'cas':\n            return {'type': 'error', 'code': 10}\n        key = request";
    dir.write("raft.py", dir.read("raft.py").replace("        key = request", rejection));
    let command = "test --no-store --nodes 1 --time-limit 2 --rate 20";
    let Some(output) = run_or_skip(with_python(dir.anachron(command), "raft.py")) else { return };
    output.assert_code(6).assert_stdout_has("`--operations read,write`");
    raft(&dir, &format!("{command} --operations read,write"), "").assert_code(0);
}

#[test]
fn an_option_of_the_replaced_strategy_is_ignored_with_a_warning() {
    let dir = directory();
    dir.write("raft.json", WORKLOAD.replace("abd", "raft"));
    raft(&dir, "run raft.json --set strategy.options.pre_vote=false --set strategy.options.warm_up=4s", "")
        .assert_code(0)
        .assert_stderr_has("has no effect");
    raft(&dir, "run raft.json --set strategy.options.unknown=false", "").assert_code(2);
}

mod slow {
    use super::*;

    #[test]
    fn raft_goes_through_the_failover_whatever_its_timeouts() {
        let dir = directory();
        for seed in 0..if runs_all_cases() { 10 } else { 2 } {
            let timeout = ["0.3", "2"][seed % 2];
            let command = format!(
                "run lost-acked-write-on-failover --seed {seed} --strict --trace trace.jsonl --output jsonl"
            );
            let output = raft(&dir, &command, &format!("--election-timeout={timeout}")).assert_code(0);
            let outcomes: Vec<Json> =
                records(&output, "operation").iter().map(|record| record["outcome"].clone()).collect();
            assert_eq!(outcomes, ["ok"; 5]);
            let trace = dir.read("trace.jsonl");
            let events = trace.lines().map(|line| serde_json::from_str::<Json>(line).unwrap());
            let leaders: Vec<Json> = events.filter(|event| event["role"] == "leader").collect();
            assert_eq!(leaders[0]["node"], "n1");
            assert_eq!(leaders[0]["at_ns"], 0);
            assert!(leaders.iter().any(|event| event["node"] != "n1"));
        }
    }

    #[test]
    fn catalogue_catches_local_reads_and_skips_what_cannot_apply() {
        let dir = directory();
        let command = "catalogue tob-local-reads lock-granted-twice";
        raft(&dir, command, "").assert_code(0).assert_stderr_has("skipping `lock-granted-twice`");
        let failure = raft(&dir, command, "--local-reads").assert_code(1);
        replay(&dir, &failure).assert_code(1).assert_stdout_has("stale read");
    }

    #[test]
    fn arguments_are_passed_as_typed() {
        let dir = directory();
        let log = dir.path().join("log");
        let logger = format!(
            "import sys\nprint(sys.argv[-1], file=open({log:?}, 'a'), flush=True)\ndel sys.argv[-2:]\n"
        );
        dir.write("raft.py", logger + &dir.read("raft.py"));
        let typed = ["1.1", "1.10", "2.0", "1e3", "5%", "-0", "123456789012345678901", "7"];
        let command = format!(
            "sweep workload.json --variant program --seed 1 --vary version={} --out all.csv",
            typed.join(",")
        );
        let output = raft(&dir, &command, "--version 1").assert_code(0);
        for value in typed {
            assert!(dir.read("log").lines().any(|line| line == value), "{value}: {}", dir.read("log"));
            assert!(output.stdout.contains(value), "{value}: {}", output.stdout);
            // In CSV, a percentage is a fraction.
            assert!(
                dir.read("all.csv").contains(&format!("program,{},", value.replace("5%", "0.05"))),
                "{value}"
            );
        }

        let output =
            raft(&dir, "run workload.json --set strategy.options.version=3.50", "--version 1").assert_code(0);
        dir.write("log", "");
        let command = output.find_line("Replay: anachron ").replace('\'', "");
        dir.anachron(&command["Replay: anachron ".len()..]).run().assert_code(0);
        assert_eq!(dir.read("log").lines().last(), Some("3.50"));
    }

    #[test]
    fn test_and_run_agree_on_a_scenario_of_the_latest_engine() {
        let dir = directory();
        for (bug, code) in [("", 0), ("--local-reads", 1)] {
            let run = raft(&dir, "run workload.json --output jsonl", bug).assert_code(code);
            raft(&dir, "test --scenario workload.json --output jsonl", bug)
                .assert_code(code)
                .assert_stdout_has(records(&run, "run")[0]["fingerprint"].as_str().unwrap());
        }
    }

    #[test]
    fn campaigns_catch_local_reads() {
        let dir = directory();
        for command in ["campaign", "sweep --chaos"].into_iter().take(if runs_all_cases() { 2 } else { 1 }) {
            let failure =
                raft(&dir, &format!("{command} --seed-count 10 --fail-fast --threads 1"), "--local-reads")
                    .assert_code(1);
            if runs_all_cases() {
                replay(&dir, &failure).assert_code(1);
                raft(&dir, &format!("{command} --seed-count 10"), "").assert_code(0);
            }
        }
    }
}
