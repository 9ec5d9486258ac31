//! CPU time of the small example that `anachron run` prints after a failure: `cargo bench -p anachron-cli --bench examples -- SEEDS`.
//!
//! Each of the README's strategies runs with `--chaos` and 1,000 seeds, unless another number is given. A sweep finds the seeds
//! that fail, because only those get an example. An example's time is that of the command, less that of the same run with
//! `--output jsonl`, which has no example. It includes the rest of the text, so it is an upper bound.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // the benchmark starts processes

mod cpu;

use std::process::{Command, ExitCode, Output};

use cpu::children_cpu_seconds;
use serde_json::Value;

/// The strategies, and a setting that gives runs with hundreds of faults.
const SUBJECTS: [&str; 5] =
    ["single-leader", "lamport", "version-vectors", "raft", "lamport --clock-skew 200ms"];

const MAX_CPU_SECONDS: f64 = 1.0;

fn anachron(arguments: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_anachron"))
        .args(arguments.split(' '))
        .output()
        .expect("the process starts")
}

/// Returns the output of a command and its CPU seconds.
fn timed(arguments: &str) -> (Output, f64) {
    let before = children_cpu_seconds();
    let output = anachron(arguments);
    (output, children_cpu_seconds() - before)
}

fn failing_seeds(subject: &str, seeds: u64) -> Vec<u64> {
    let sweep = anachron(&format!("sweep --strategy {subject} --chaos --seed-count {seeds} --output jsonl"));
    let records = serde_json::Deserializer::from_slice(&sweep.stdout).into_iter::<Value>();
    let runs: Vec<Value> =
        records.map(|record| record.expect("JSON")).filter(|record| record["kind"] == "seed").collect();
    assert_eq!(runs.len() as u64, seeds, "{}", String::from_utf8_lossy(&sweep.stderr));
    runs.iter().filter(|run| has_failed(run)).map(|run| run["seed"].as_u64().expect("a seed")).collect()
}

fn has_failed(run: &Value) -> bool {
    run["verdict"] == "not-linearizable"
        || run["troubles"].as_array().is_some_and(|troubles| !troubles.is_empty())
}

fn main() -> ExitCode {
    let seeds = std::env::args().find_map(|argument| argument.parse().ok()).unwrap_or(1_000);
    let mut exit = ExitCode::SUCCESS;
    println!(
        "| strategy | failing seeds | examples | mean, CPU s | slowest, CPU s | its seed |\n|-|-|-|-|-|-|"
    );
    for subject in SUBJECTS {
        let mut times = Vec::new();
        let mut examples = 0;
        for seed in failing_seeds(subject, seeds) {
            let command = format!("run --strategy {subject} --chaos --seed {seed}");
            let (run, with_example) = timed(&command);
            let (_, without_example) = timed(&format!("{command} --output jsonl"));
            times.push((with_example - without_example, seed));
            examples += u32::from(String::from_utf8_lossy(&run.stdout).contains("\nExample: "));
        }

        let Some(&(slowest, seed)) = times.iter().max_by(|a, b| a.0.total_cmp(&b.0)) else {
            println!("| {subject} | 0 | 0 | – | – | – |");
            continue;
        };
        let failures = u32::try_from(times.len()).expect("fewer than 2^32 seeds");
        let mean = times.iter().map(|(seconds, _)| seconds).sum::<f64>() / f64::from(failures);
        println!("| {subject} | {failures} | {examples} | {mean:.2} | {slowest:.2} | {seed} |");
        if slowest > MAX_CPU_SECONDS {
            exit = ExitCode::FAILURE;
        }
    }
    exit
}
