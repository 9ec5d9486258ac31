//! A failure comes with a small example and one cause, which shrinking keeps in a file that passes `catalogue`.

use serde_json::{Value as Json, json};

use crate::harness::{TestDir, anachron, saved_case};

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn shrunk_files_pass_the_strict_catalogue_and_still_fail() {
    let mut files = Vec::new();
    for flags in [
        "multi-leader-wall-clock --clock-skew 50ms --faults none --seed 17100",
        "raft --inject-bug raft-apply-on-append --seed 24103 case.json",
        "chain --inject-bug chain-ack-at-head --seed 1",
        "raft --inject-bug raft-vote-not-persisted --chaos --seed 4",
        "single-leader --chaos --seed 2",
        "transactions-local-snapshots --seed 14400",
        "redlock --model mutex --seed 3",
    ] {
        let dir = TestDir::new();
        dir.write("case.json", include_str!("../data/cases/round-robin-raft.json"));
        dir.anachron(&format!("shrink --strategy {flags} --max-runs 150 --threads 1 -o s.json"))
            .run()
            .assert_code(0);
        dir.anachron("catalogue s.json --strict").run().assert_code(0).assert_stdout_has("all passed\n");
        let code = if flags.contains("vote-not-persisted") { 6 } else { 1 };
        dir.anachron("run s.json --output jsonl").run().assert_code(code);
        files.push(dir.read("s.json"));
    }
    assert_eq!(files.len(), 7);
    assert!(files.iter().any(|file| file.contains("allow_idle")));
}

#[test]
fn catalogue_requires_a_known_failure() {
    let dir = TestDir::new();
    dir.anachron("shrink swarm-raft-read-index-4+raft-no-no-op --seed 4 --max-runs 10 -o s.json")
        .run()
        .assert_code(0);
    dir.anachron("run s.json --output jsonl").run().assert_code(6);
    dir.anachron("catalogue s.json --strict").run().assert_code(0);
    let mut fixed = anachron::Scenario::parse(&dir.read("s.json")).unwrap();
    fixed.variants[0].strategy.weakenings.clear();
    dir.write("s.json", fixed.to_json().unwrap());
    dir.anachron("catalogue s.json").run().assert_code(1).assert_stdout_has("`known_failures`");
}

#[test]
fn shrinking_keeps_the_cause_and_the_roles_of_lock_nodes() {
    let dir = TestDir::new();
    dir.anachron("shrink --clock-skew 50ms --seed 30112 --max-runs 300 -o s.json")
        .arg(&saved_case("redlock-mutex"))
        .run()
        .assert_code(0);
    dir.anachron("run s.json --width 500").run().assert_stdout_has("restarted without the grant to w");
    let file: Json = serde_json::from_str(&dir.read("s.json")).unwrap();
    let servers = &file["variants"][0]["strategy"]["options"]["lock_nodes"];
    assert_eq!(file.pointer(&format!("/cluster/nodes/{servers}")).unwrap(), "resource");
    assert!(file["cluster"]["nodes"].as_array().unwrap().len() < 7);
}

#[test]
fn a_changed_cause_is_reported() {
    anachron("shrink --seed 0 --any-cause")
        .arg(&saved_case("round-robin-lamport"))
        .run()
        .assert_stderr_has("due to a partition, and is now an update that had not arrived, due to a crash");
}

#[test]
fn the_commands_after_a_sweep_save_its_example() {
    let dir = TestDir::new();
    let sweep = dir.anachron("sweep --strategy lamport,raft --seed 3 --width 500 -v").run().assert_code(1);
    let example = unwrapped(sweep.stdout.split_once("Example:").unwrap().1.split_once("Save:").unwrap().0);
    assert!(example.contains("A writes X=") && example.contains("expect "), "{example}");
    assert_eq!(sweep.stdout.matches("Example:").count(), 1);
    dir.anachron(&sweep.find_line("Save: ").replace("Save: anachron", "")).run().assert_code(0);
    let file = dir.read("small-lamport-3.steps");
    assert!(file.lines().filter(|line| !line.starts_with('#')).all(|line| example.contains(line)), "{file}");
    assert!(!dir.anachron("run small-lamport-3.steps").run().assert_code(1).stdout.contains("Example:"));

    let replay = sweep.find_line("Replay: ").replace("Replay: anachron run", "");
    let run = dir.anachron(&format!("run {replay} --width 500")).run();
    assert!(unwrapped(&run.stdout).contains(&example));
    assert!(!run.stdout.contains("Non-monotonic") && !run.stdout.contains("different violation"));
    dir.anachron(&format!("shrink {replay} --max-runs 1")).run().assert_code(0);
    dir.anachron(&format!("shrink {replay} --loss 0.1")).run().assert_code(4);
}

#[test]
fn a_sweep_names_anomalies_as_a_run_does() {
    anachron("sweep --seed 10 -v")
        .arg(&saved_case("spurious-failure"))
        .run()
        .assert_stdout_has("spurious-failure 1");
}

#[test]
fn a_cause_cites_loss_and_injected_bugs() {
    let run = |case, flags| {
        anachron(&format!("run --loss 0.1 --width 500 --expect not-linearizable {flags}"))
            .arg(&saved_case(case))
            .run()
    };
    let loss = run("round-robin-lamport", "--faults none --seed 13100")
        .assert_stdout_has("[10% message loss]")
        .assert_stdout_has(
            "without the 10% message loss, op2 returns 2000001 and the history is linearizable",
        );
    assert!(!loss.stdout.contains("No fault"));
    run("round-robin-raft", "--inject-bug raft-readindex-without-noop --seed 23102")
        .assert_stdout_has("2026.6 ms  n3 first deviated")
        .assert_stdout_has("without the bug `raft-readindex-without-noop`, op3 returns 1000004");
}

#[test]
fn a_cause_cites_clock_offsets() {
    let scenario = json!({
        "strategy": {"name": "multi-leader", "options": {"conflicts": "wall-clock"}},
        "cluster": {"nodes": 2, "clocks": {"n1": {"offset": "500ms"}}},
        "clients": [
            {"name": "A", "node": "n1", "operations": [{"at": "0ms", "f": "write", "arg": 1}]},
            {"name": "B", "node": "n2", "operations": [{"at": "20ms", "f": "write", "arg": 2}, {"f": "read"}]},
        ],
    });
    anachron("run --width 500")
        .arg(&scenario.to_string())
        .run()
        .assert_stdout_has("ahead [configured clock skew]")
        .assert_stdout_has("without the configured clock skew, op3 returns 2");
}

#[test]
fn a_second_grant_to_one_worker_has_its_own_time() {
    let scenario = json!({
        "engine": 4, "model": "list",
        "strategy": {"name": "redlock", "options": {"lock_nodes": 3, "ttl": "150ms", "work_time": "30ms", "retry_delay": "100ms", "restart": "empty"}},
        "cluster": {"nodes": ["l1", "l2", "l3", "resource", "w3"]},
        "clients": [
            {"name": "B", "operations": [{"at": "10ms", "f": "append", "arg": 2}, {"f": "read"}]},
            {"name": "A", "operations": [{"at": "0ms", "f": "append", "arg": 1}]},
        ],
        "faults": [
            {"at": "0ms", "crash": {"nodes": "l3", "restart": "10ms"}},
            {"at": "10ms", "clock-step": {"nodes": "l2", "by": "136ms"}},
        ],
    });
    anachron("run --seed 2")
        .arg(&scenario.to_string())
        .run()
        .assert_stdout_has("23.1 ms  w3 obtained the lock");
}

mod slow {
    use super::*;

    #[test]
    fn a_sweep_prints_its_table_one_example_and_one_command() {
        let sweep =
            "sweep --strategy single-leader,lamport,version-vectors,raft --chaos --seed-count 2 --width 80";
        let output = anachron(sweep).run().assert_code(1).assert_stdout_has("Example: single-leader");
        let brief = &output.stdout;
        // The notes on what was not tested follow on standard error.
        assert!(brief.lines().count() <= 22 && output.rows() <= 34, "{brief}{}", output.stderr);
        assert!(brief.matches("anachron run").count() == 1, "{brief}");
        assert_eq!(&TestDir::new().anachron(&format!("{sweep} --plot p.svg")).run().stdout, brief);
        let verbose = anachron(&format!("{sweep} -v")).run().assert_stdout_has("Anomalies in lamport");
        assert!(brief.contains(verbose.find_line("Replay: ")), "{brief}");
    }
}
