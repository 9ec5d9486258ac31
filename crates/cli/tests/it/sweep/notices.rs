//! The notices of a sweep, which its terminal, JSON, files and merges all have.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput, anachron};

/// Returns the notices of the summaries among some records.
fn notices(records: &[Json]) -> Vec<Json> {
    let summaries = records.iter().filter(|record| record["kind"] == "sweep");
    summaries.flat_map(|summary| summary["notices"].as_array().unwrap().clone()).collect()
}

fn codes(output: &TestOutput) -> BTreeSet<String> {
    notices(&output.json_objects()).iter().map(|notice| notice["code"].as_str().unwrap().to_owned()).collect()
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn every_output_has_the_notices_of_each_row() {
    for (sweep, code) in [
        ("--strategy abd --chaos --faults none --seed-count 3", "absent-faults"),
        ("--strategy raft --faults client-pause --seed-count 5", "no-leader-change"),
        ("--strategy raft --clock-skew 5ms --faults none --seed-count 12", "not-exercised"),
    ] {
        let dir = TestDir::new();
        let terminal = dir.anachron(&format!("sweep {sweep} -v --out s.jsonl --junit s.xml")).run();
        let saved: Vec<Json> = dir.read("s.jsonl").lines().map(|line| line.parse().unwrap()).collect();
        let saved = notices(&saved);
        assert!(saved.iter().any(|notice| notice["code"] == code), "{sweep}: {saved:?}");

        let merged = dir.anachron("merge s.jsonl --output jsonl --out s.csv").run();
        assert_eq!(notices(&merged.json_objects()), saved, "{sweep}");
        assert!(dir.read("s.csv").ends_with(&format!(",{}\n", saved.len())), "{sweep}");
        for notice in &saved {
            let text = notice["text"].as_str().unwrap();
            assert!(
                words(&format!("{}{}", terminal.stdout, terminal.stderr)).contains(text),
                "{sweep}: {text}"
            );
            assert!(dir.read("s.xml").contains(text), "{sweep}: {text}");
        }
    }
}

#[test]
fn a_sweep_that_ran_out_of_time_is_unfinished_but_passes() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy raft --faults none --seed-count 100000000 --time 300ms --strict";
    let output = dir.anachron(&format!("{sweep} --output jsonl --junit s.xml")).run().assert_code(0);
    assert_eq!(output.json_objects().last().unwrap()["unfinished"], true);
    assert!(dir.read("s.xml").contains("out of time after"));
}

#[test]
fn what_was_not_tested_follows_from_the_runs() {
    let search =
        |flags: &str| anachron(&format!("sweep --strategy raft --chaos {flags} --output jsonl")).run();
    let absent = |flags: &str| {
        let notices = notices(&search(flags).json_objects());
        let note = notices.iter().find(|notice| notice["code"] == "absent-faults").unwrap();
        note["text"].as_str().unwrap().rsplit(": ").next().unwrap().to_owned()
    };
    assert_eq!(absent("--faults none --seed-count 2"), "partitions, crashes, pauses, clock jumps");
    assert_eq!(absent("--faults crash,pause --seed-count 6"), "partitions, clock jumps");

    let failover =
        anachron("sweep --strategy raft --faults leader-isolate --seed-count 5 --output jsonl").run();
    assert!(!codes(&failover).contains("no-leader-change"));
}

#[test]
fn the_terminal_has_three_notes_on_what_was_not_tested() {
    let notes = |flags: &str| {
        let output = anachron(&format!(
            "sweep --strategy raft,leaderless-majorities,lamport --chaos --seed-count 1 {flags}"
        ))
        .run();
        output.stderr.lines().filter(|line| line.starts_with("note: ") && line.contains("because")).count()
    };
    assert_eq!(notes(""), 3);
    assert!(notes("-v") > 3);
}
