//! A command parses its scenario once, however often it changes and runs it.

use anachron::scenarios::built_in;

use crate::harness::{TestDir, TestOutput};

const FAILOVER: &str = "lost-acked-write-on-failover";
const SCRIPT: &str = "lecture-7-failover";

/// What a command has printed, and how often it has read a scenario.
struct Counted {
    stdout: String,
    parsed: u32,
    resolved: u32,
}

impl Counted {
    fn of(TestOutput { stdout, stderr, .. }: TestOutput) -> Self {
        let counts = stderr
            .lines()
            .find_map(|line| line.strip_prefix("scenarios parsed and resolved: ")?.split_once(' '));
        let [parsed, resolved] =
            <[&str; 2]>::from(counts.expect(&stderr)).map(|count| count.parse().unwrap());
        Self { stdout, parsed, resolved }
    }
}

fn count(dir: &TestDir, command: &str, code: i32) -> Counted {
    Counted::of(dir.anachron(command).env("ANACHRON_TEST_COUNT_PARSES", "1").run().assert_code(code))
}

#[test]
fn a_command_parses_its_scenario_once() {
    let dir = TestDir::new();
    dir.write("own.json", built_in(FAILOVER).expect("a built-in scenario").text);
    for (command, code) in [
        (format!("run {FAILOVER}"), 1),
        (format!("run {FAILOVER} --output jsonl"), 1),
        (format!("run {FAILOVER} --variant raft --output jsonl"), 0),
        (format!("run {FAILOVER} --set duration=300ms --nodes 5"), 1),
        (format!("run {FAILOVER} --inject-bug sl-promote-any"), 1),
        ("run own.json --set duration=300ms".to_owned(), 1),
        (format!("run {SCRIPT}"), 1),
        (format!("run {SCRIPT} --output jsonl"), 1),
        (format!("run {FAILOVER} --report report.html"), 1),
        (format!("run {SCRIPT} --report script.html"), 1),
        (format!("sweep {FAILOVER} --variant raft --chaos --seed-count 3 --report sweep.html"), 0),
        (format!("compare {FAILOVER} --strategy raft --seed-count 2"), 0),
        (format!("sweep {FAILOVER} --seed-count 3"), 1),
        (format!("sweep {FAILOVER} --seed-count 3 --vary latency=1ms,2ms,3ms --out sweep.jsonl"), 1),
        (format!("shrink {FAILOVER}"), 0),
        (format!("catalogue {FAILOVER} --max-seeds 2"), 0),
        (format!("catalogue {SCRIPT}"), 0),
    ] {
        assert_eq!(count(&dir, &command, code).parsed, 1, "{command}");
    }
}

#[test]
fn flags_and_generators_build_their_scenarios_without_any_text() {
    let dir = TestDir::new();
    for command in [
        "run --strategy abd --chaos --seed 3 --report report.html",
        "sweep --strategy abd,raft --chaos --seed-count 4",
        "campaign abd --seed-count 3",
        "compare --strategy abd --faults none --seed-count 2",
        "list strategies",
    ] {
        let output = dir.anachron(command).env("ANACHRON_TEST_COUNT_PARSES", "1").run();
        assert_eq!(Counted::of(output).parsed, 0, "{command}");
    }
}

#[test]
fn nearby_failures_and_examples_of_violations_parse_nothing() {
    let dir = TestDir::new();
    let nearby = count(&dir, &format!("run {FAILOVER} --variant semi-synchronous"), 0);
    assert!(nearby.stdout.contains("Nearby:"), "{}", nearby.stdout);
    assert_eq!(nearby.parsed, 1);

    // Flags build their scenario without any text.
    let weak = count(&dir, "run --strategy version-vectors --faults none --operations 2 --clients 1", 0);
    assert!(weak.stdout.contains("version-vector-3-1-siblings"), "{}", weak.stdout);
    assert_eq!(weak.parsed, 0);
}

#[test]
fn only_a_change_by_path_resolves_a_scenario_again() {
    let dir = TestDir::new();
    let resolved = |options| count(&dir, &format!("run {FAILOVER} --output jsonl {options}"), 1).resolved;
    let unchanged = resolved("");
    assert_eq!(resolved("--inject-bug sl-promote-any"), unchanged);
    assert_eq!(resolved("--set duration=300ms --set seed=2 --nodes 5"), unchanged + 1);
}

#[test]
fn every_scenario_is_counted() {
    let dir = TestDir::new();
    assert_eq!(count(&dir, &format!("catalogue {FAILOVER} {SCRIPT} --max-seeds 1"), 0).parsed, 2);
    assert!(count(&dir, "list", 0).parsed > 60);
}
