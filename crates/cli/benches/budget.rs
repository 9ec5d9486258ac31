//! Elapsed time of `anachron check` against `--budget` on hard inputs: `cargo bench -p anachron-cli --bench budget`.
//!
//! Each row is a generated history with one violation. The limit is the budget, plus 10%, plus the time that the command spends
//! outside the check on the same file with the smallest budget.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // a bench is about processes and files

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anachron_checker::Model;
use anachron_checker::testing::{Shape, initial, linearizable, plant_violation};
use anachron_history::write_json_lines;

const BUDGET_MS: u32 = 1_000;

/// Model, operations, clients, distinct values, timeouts per thousand operations, and extra flags.
const FAMILIES: [(Model, usize, usize, u64, u64, &str); 14] = [
    (Model::Queue, 200, 1, 3, 0, ""),
    (Model::Stack, 200, 1, 3, 0, ""),
    (Model::Queue, 100_000, 1, 3, 0, ""),
    (Model::Stack, 2_000, 5, 3, 50, ""),
    (Model::PriorityQueue, 2_000, 1, 3, 0, ""),
    (Model::Set, 100_000, 5, 3, 50, ""),
    (Model::Counter, 100_000, 5, 3, 50, ""),
    (Model::Mutex, 100_000, 5, 3, 50, ""),
    (Model::List, 2_000, 5, 3, 50, ""),
    (Model::KeyValue, 100_000, 5, 3, 50, ""),
    (Model::CasRegister, 2_000, 60, 3, 60, "--verify"),
    (Model::Register, 100_000, 5, 0, 50, ""),
    (Model::Register, 100_000, 5, 0, 50, "--levels"),
    (Model::Register, 400_000, 5, 0, 50, ""),
];

/// Runs the check. Returns the verdict, the elapsed time and the reported time, both in milliseconds.
fn check(file: &Path, model: Model, budget_ms: u32, flags: &str) -> (String, f64, f64) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_anachron"));
    command.arg("check").arg(file).args(["--output", "jsonl", "--model", model.name()]);
    command.args(["--budget", &format!("{budget_ms}ms")]).args(flags.split_whitespace());
    if model.has_initial() {
        command.args(["--initial", &anachron_report::jsonl::json_value(&initial(model)).to_string()]);
    }
    let start = Instant::now();
    let output = command.stderr(Stdio::null()).output().expect("the command starts");
    let elapsed_ms = start.elapsed().as_secs_f64() * 1e3;
    let text = String::from_utf8_lossy(&output.stdout);
    let line =
        text.lines().rfind(|line| line.contains("\"check_ms\"")).expect("the command prints a verdict");
    let verdict: serde_json::Value = serde_json::from_str(line).expect("the output is JSON");
    let name = verdict["verdict"].as_str().expect("the verdict has a name").to_owned();
    (name, elapsed_ms, verdict["check_ms"].as_f64().expect("the verdict has a time"))
}

fn main() {
    let file = std::env::temp_dir().join(format!("anachron-budget-{}.jsonl", std::process::id()));
    println!(
        "| model | operations | flags | verdict | reported, ms | elapsed, ms | limit, ms | within limit |"
    );
    println!("|-|-|-|-|-|-|-|-|");
    for (model, operations, concurrency, values, unknown_permille, flags) in FAMILIES {
        let mut history = linearizable(&Shape {
            model,
            operations,
            concurrency,
            values,
            keys: 1,
            unknown_permille,
            seed: 1,
        });
        plant_violation(&mut history, 1);
        let mut text = Vec::new();
        write_json_lines(&history, &mut text).expect("writing to memory succeeds");
        fs::write(&file, text).expect("a temporary file");
        let (_, total_ms, check_ms) = check(&file, model, 1, "");
        let limit_ms = 1.1 * f64::from(BUDGET_MS) + total_ms - check_ms;
        let (verdict, elapsed_ms, reported_ms) = check(&file, model, BUDGET_MS, flags);
        let within = if elapsed_ms <= limit_ms { "yes" } else { "NO" };
        println!(
            "| {model} | {operations} | {flags} | {verdict} | {reported_ms:.0} | {elapsed_ms:.0} | {limit_ms:.0} | {within} |"
        );
    }
    let _ = fs::remove_file(file);
}
