//! Measures end-to-end throughput: Raft with 5 nodes and 200 operations for 10 simulated seconds, including
//! the check.
//!
//! `cargo bench -p anachron-experiment --bench raft_runs` prints runs per second of CPU time on one core. It
//! also prints a breakdown of instructions, counted by valgrind, which does not depend on the load of the
//! machine.

// The library may not use processes, clocks or the environment, but a benchmark needs them.
#![allow(clippy::disallowed_methods)]

mod common;

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anachron_experiment::Experiment;
use anachron_experiment::check::Limits;
use anachron_scenario::Scenario;
use common::cpu_seconds;

const BASE_SCENARIO: &str = r#"{
  "id": "raft-bench", "title": "Raft benchmark", "setup": "-", "result": "-", "source": "-",
  "model": "register", "duration": "10s", "recovery": {"heal": false},
  "cluster": {"nodes": 5, "network": {"latency": {"uniform": {"low": "1ms", "high": "10ms"}}}},
  "clients": [{"name": "c", "count": 5, "node": {"leader": ["n1", "n2", "n3", "n4", "n5"]}, "timeout": "500ms",
    "retry": {"attempts": 20, "backoff": "50ms", "after_timeout": "same-request"},
    "workload": {"operations": 40, "mix": {"read": 1, "write": 1}, "think_time": {"uniform": {"low": "100ms", "high": "300ms"}}}}],
  "variants": [{"name": "raft", "title": "-", "strategy": {"name": "raft"}, "expect": {"verdict": "linearizable"}}]
}"#;

const FAULT_PLAN: &str = r#"
  "fault_plan": {"from": "500ms", "until": "9s", "max_down": 2, "kinds": {
    "isolate": {"every": "2s", "lasting": "500ms"},
    "crash": {"every": "3s", "lasting": "500ms"},
    "lossy": {"every": "3s", "lasting": "1s", "drop": "1/20"}}},
  "variants":"#;

/// A substring of the scenario and its replacement.
type Change<'a> = (&'a str, &'a str);

/// Messages dominate the run time, so some scenarios send fewer of them.
const LEASE: Change<'static> = (r#"{"name": "raft"}"#, r#"{"name": "raft", "options": {"reads": "lease"}}"#);
const THREE_NODES: [Change<'static>; 2] = [(r#""nodes": 5"#, r#""nodes": 3"#), (r#", "n4", "n5""#, "")];
const HALF_DURATION: [Change<'static>; 2] =
    [(r#""duration": "10s""#, r#""duration": "5s""#), (r#""operations": 40"#, r#""operations": 20"#)];
const SCENARIOS: [(&str, &[Change<'static>]); 5] = [
    ("no faults", &[]),
    ("random faults", &[("\"variants\":", FAULT_PLAN)]),
    ("no faults, lease reads", &[LEASE]),
    ("no faults, 3 nodes", &THREE_NODES),
    ("no faults, 3 nodes, 5 s", &[THREE_NODES[0], THREE_NODES[1], HALF_DURATION[0], HALF_DURATION[1]]),
];

/// The profile categories. A function belongs to the first one whose patterns all occur in its name.
const CATEGORIES: [(&str, &[&str]); 19] = [
    ("memory", &["drop_in_place"]),
    ("memory", &["alloc"]),
    ("memory", &["free"]),
    ("memory", &["mem", "_unaligned"]),
    ("fingerprint", &["hash", "Hash"]),
    ("checker", &["anachron_checker"]),
    ("invariant monitor", &["anachron_monitor"]),
    ("invariant monitor", &["AuditedLog"]),
    ("invariant monitor", &["RunObserver"]),
    ("random numbers", &["chacha"]),
    ("random numbers", &["anachron_node", "random"]),
    ("queue", &["anachron_sim", "queue"]),
    ("network", &["anachron_sim", "network"]),
    ("network", &["anachron_environment"]),
    ("clients", &["anachron_sim", "client"]),
    ("event loop", &["anachron_sim", "simulation"]),
    ("event loop", &["anachron_sim", "replicas"]),
    ("replica", &["anachron_replication"]),
    ("", &[]),
];

/// The argument that this benchmark passes to itself under valgrind.
const PROFILE_ARG: &str = "profile";
const PROFILE_RUNS: u64 = 20;

/// Runs a few seeds under valgrind and prints the share of instructions in each category.
#[allow(clippy::cast_precision_loss)] // Only for display.
fn print_profile() {
    let program = std::env::current_exe().expect("the path of the benchmark is available");
    let file = std::env::temp_dir().join(format!("anachron-profile-{}", std::process::id()));
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=callgrind", "--quiet"]).arg(format!("--callgrind-out-file={}", file.display()));
    let exit_status = valgrind.arg(program).arg(PROFILE_ARG).status();
    let callgrind_output = std::fs::read_to_string(&file).unwrap_or_default();
    let _ = std::fs::remove_file(&file);
    if !exit_status.is_ok_and(|status| status.success()) {
        println!("install valgrind for an instruction profile");
        return;
    }
    let totals = instructions_by_category(&callgrind_output);
    let total: u64 = totals.values().sum();
    println!("instructions per run: {:.2} million", total as f64 / PROFILE_RUNS as f64 / 1e6);
    let mut totals: Vec<_> = totals.into_iter().collect();
    totals.sort_by_key(|&(_, count)| std::cmp::Reverse(count));
    for (name, count) in totals {
        let name = if name.is_empty() { "other" } else { name };
        println!("{:>5.1} %  {name}", count as f64 * 100.0 / total as f64);
    }
}

/// Sums the instructions in a callgrind file by category.
///
/// The file has lines `fn=(number) name`, where the name appears only the first time, followed by costs as
/// `line count`. The cost after a `calls=` line belongs to the callee, which has its own lines.
fn instructions_by_category(callgrind_output: &str) -> BTreeMap<&'static str, u64> {
    let (mut names, mut totals) = (BTreeMap::new(), BTreeMap::new());
    let (mut current, mut is_call) = ("", false);
    for line in callgrind_output.lines() {
        let (starts_function, function) = match line.split_once("fn=(") {
            Some(("", function)) => (true, Some(function)),
            Some(("c", function)) => (false, Some(function)),
            _ => (false, None),
        };
        if let Some((number, name)) = function.and_then(|function| function.split_once(')')) {
            let categorize = |name: &str| {
                let found = CATEGORIES
                    .iter()
                    .find(|(_, patterns)| patterns.iter().all(|pattern| name.contains(pattern)));
                found.map_or("", |(category, _)| category)
            };
            let category = names.entry(number.to_owned()).or_insert_with(|| categorize(name));
            if starts_function {
                current = *category;
            }
        } else if line.starts_with("calls=") {
            is_call = true;
        } else if line.starts_with(|first: char| first.is_ascii_digit() || "+-*".contains(first))
            && !std::mem::take(&mut is_call)
        {
            let count = line.split(' ').nth(1).and_then(|count| count.parse::<u64>().ok());
            *totals.entry(current).or_insert(0) += count.unwrap_or(0);
        }
    }
    totals
}

#[allow(clippy::cast_precision_loss)] // Only for display.
fn main() {
    if std::env::args().nth(1).as_deref() == Some(PROFILE_ARG) {
        let scenario = Scenario::parse(BASE_SCENARIO).unwrap_or_else(|errors| panic!("{errors}"));
        let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("the strategy is known");
        let limits = Limits { threads: NonZeroUsize::MIN, ..Limits::default() };
        let never_interrupted = AtomicBool::new(false);
        for seed in 0..PROFILE_RUNS {
            std::hint::black_box(experiment.run(seed, limits, &never_interrupted));
        }
        return;
    }
    let start = Instant::now();
    println!(
        "{:<30}  runs   runs/s   runs/s, without checking     messages/run     operations/run   violations",
        "scenario"
    );
    for (name, changes) in SCENARIOS {
        let text = changes.iter().fold(BASE_SCENARIO.to_owned(), |text, (old, new)| {
            assert!(text.contains(old), "the scenario does not contain {old}");
            text.replace(old, new)
        });
        let scenario = Scenario::parse(&text).unwrap_or_else(|errors| panic!("{errors}"));
        let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("the strategy is known");
        let limits = Limits { threads: NonZeroUsize::MIN, ..Limits::default() };
        let never_interrupted = AtomicBool::new(false);
        let runs = 1_000_u64;
        let (mut messages, mut operations, mut violations) = (0, 0, 0);
        let before = cpu_seconds(start);
        for seed in 0..runs {
            let result = experiment.run(seed, limits, &never_interrupted);
            messages += result.run.statistics.sent;
            operations += result.run.history.records.len();
            violations += usize::from(result.verdict.violation().is_some());
        }
        let total_seconds = cpu_seconds(start) - before;
        let before = cpu_seconds(start);
        for seed in 0..runs {
            std::hint::black_box(experiment.strategy.run(&experiment.environment(seed)));
        }
        let simulation_seconds = cpu_seconds(start) - before;
        println!(
            "{name:<30}  {runs:>4}  {:>6.0}  {:>25.0}  {:>15}  {:>17}  {violations:>10}",
            runs as f64 / total_seconds,
            runs as f64 / simulation_seconds,
            messages / runs,
            operations as u64 / runs,
        );
    }
    print_profile();
}
