//! Runs the lecture, a sweep and the catalogue with the binary. These tests need no optional feature, so the README's test command
//! includes them.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value as Json;

/// Runs a command, asserts its exit code, and returns its records of one kind.
#[track_caller]
fn records(directory: &Path, arguments: &str, exit_code: i32, kind: &str) -> Vec<Json> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_anachron"));
    command.current_dir(directory).env_clear().args(arguments.split(' ')).args(["--output", "jsonl"]);
    let output = command.output().expect("the binary starts");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(exit_code), "anachron {arguments}\n{stdout}{stderr}");

    let records = stdout.lines().map(|line| serde_json::from_str::<Json>(line).expect("a JSON record"));
    records.filter(|record| record["kind"] == kind).collect()
}

#[test]
fn the_failover_loses_a_write_unless_it_runs_under_raft() {
    let dir = tempfile::tempdir().unwrap();
    let failover = records(dir.path(), "run lecture-7-failover", 1, "run");
    assert_eq!(failover[0]["verdict"], "not-linearizable");
    assert_eq!(failover[0]["anomaly"], "stale-read");

    let fixed = records(dir.path(), "run lecture-7-failover --strategy raft", 0, "run");
    assert_eq!(fixed[0]["verdict"], "linearizable");
}

#[test]
fn a_sweep_finds_violations_under_lamport_clocks_and_none_under_raft() {
    let dir = tempfile::tempdir().unwrap();
    let rows = records(dir.path(), "sweep --strategy lamport,raft --faults partition --seeds 10", 1, "sweep");
    let violations: Vec<u64> = rows.iter().map(|row| row["violations"].as_u64().expect("a count")).collect();
    assert!(matches!(violations[..], [(1..), 0]), "{violations:?}");
}

#[test]
fn the_catalogue_verifies_every_example_of_the_lecture() {
    let dir = tempfile::tempdir().unwrap();
    let results = records(dir.path(), "catalogue lecture", 0, "expectation");
    assert!(results.len() >= 20 && results.iter().all(|result| result["result"] == "met"), "{results:?}");
}

#[test]
fn every_built_in_scenario_meets_its_expectations() {
    let dir = tempfile::tempdir().unwrap();
    let totals = records(dir.path(), "catalogue --max-seeds 1", 0, "catalogue");
    assert!(totals[0]["variants"].as_u64() > Some(300), "{totals:?}");
    assert_eq!(totals[0]["met"], totals[0]["variants"]);
}

#[test]
fn the_catalogue_fails_a_script_whose_expectation_is_false() {
    let dir = tempfile::tempdir().unwrap();
    let steps = "strategy single-leader\nA writes X=5\nA writes X=10 reaching n1\ncrash n1\npromote n2\nB reads X at n2\n";
    for (expectation, exit_code) in [("stale-read", 0), ("linearizable", 1)] {
        fs::write(dir.path().join("read.steps"), format!("{steps}expect {expectation}\n")).unwrap();
        assert_eq!(records(dir.path(), "catalogue read.steps", exit_code, "expectation").len(), 1);
    }
}
