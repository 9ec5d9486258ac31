//! Elapsed time of `anachron check` against `--budget` on hard inputs: `cargo bench -p anachron-cli --bench budget`.
//!
//! Each row is a generated history, checked with text and with JSON output. The budget excludes the time to
//! read the file, which is measured by a command that fails as soon as it has parsed its input.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // the benchmark starts processes and writes files

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anachron_checker::Model;
use anachron_checker::testing::{Mvcc, Shape, initial, inject_violation, linearizable};
use anachron_formats::write_json_lines;
use anachron_history::History;
use serde_json::{Value, json};

const BUDGET_MS: u32 = 1_000;

/// Model, operations, clients, distinct values, timeouts per thousand operations, and extra flags. Each has one violation.
const FAMILIES: [(Model, usize, usize, u64, u64, &str); 16] = [
    (Model::Queue, 200, 1, 3, 0, ""),
    (Model::Stack, 200, 1, 3, 0, ""),
    (Model::Queue, 100_000, 1, 3, 0, ""),
    (Model::Stack, 2_000, 5, 3, 50, ""),
    (Model::PriorityQueue, 2_000, 1, 3, 0, ""),
    (Model::Set, 100_000, 5, 3, 50, ""),
    (Model::Counter, 100_000, 5, 3, 50, ""),
    (Model::Counter, 100_000, 5, 3, 50, "--verify"),
    (Model::Mutex, 100_000, 5, 3, 50, ""),
    (Model::List, 2_000, 5, 3, 50, ""),
    (Model::KeyValue, 100_000, 5, 3, 50, ""),
    (Model::CasRegister, 2_000, 60, 3, 60, "--verify"),
    (Model::Register, 100_000, 5, 0, 50, ""),
    (Model::Register, 100_000, 5, 0, 50, "--levels"),
    (Model::Register, 400_000, 5, 0, 50, ""),
    (Model::Transactions, 800, 5, 3, 50, "--levels"),
];

/// A history and the flags to check it with.
struct Case {
    name: String,
    text: Vec<u8>,
    flags: String,
}

fn json_lines(history: &History) -> Vec<u8> {
    let mut text = Vec::new();
    write_json_lines(history, &mut text).expect("writing to memory succeeds");
    text
}

fn generated_cases() -> impl Iterator<Item = Case> {
    FAMILIES.into_iter().map(|(model, operations, concurrency, values, unknown_permille, flags)| {
        let shape = Shape { model, operations, concurrency, values, keys: 1, unknown_permille, seed: 1 };
        let mut history = linearizable(&shape);
        inject_violation(&mut history, 1);
        let name = format!("{model}, {operations} operations {flags}");
        let mut flags = format!("{flags} --model {model}");
        if model.has_initial() {
            flags = format!("{flags} --initial {}", anachron_report::jsonl::json_value(&initial(model)));
        }
        Case { name, text: json_lines(&history), flags }
    })
}

/// Builds a serial history from transactions, each a list of steps with their results.
fn serial_case(name: &str, transactions: Vec<Vec<(Value, Value)>>) -> Case {
    let line = |(steps, number): (Vec<(Value, Value)>, i64)| {
        let (steps, results): (Vec<Value>, Vec<Value>) = steps.into_iter().unzip();
        json!({ "client": number % 5, "f": "txn", "arg": steps, "ret": results, "call": 2 * number, "return": 2 * number + 1 })
    };
    let lines: Vec<String> =
        transactions.into_iter().zip(0..).map(|transaction| line(transaction).to_string()).collect();
    Case { name: name.to_owned(), text: lines.join("\n").into_bytes(), flags: "--verify".to_owned() }
}

fn transaction_cases() -> Vec<Case> {
    let write = |kind: &str, value: i64| (json!([kind, "x", value]), Value::Null);
    let read = |value: Value| (json!(["r", "x", null]), value);
    let repeated = std::iter::once(vec![write("w", 1); 10_000]).chain(vec![vec![read(json!(1))]; 10_000]);
    let reread =
        (0..25_000).map(|value| write("w", value)).chain((0..25_000).map(|value| read(json!(value))));
    let appends = |count: i64| (0..count).map(|value| write("append", value)).collect::<Vec<_>>();
    let list = |count: i64| vec![read((0..count).collect())];
    let snapshots = json_lines(&Mvcc::new(100_000).history(1));
    vec![
        serial_case("one value written and read 10,000 times", repeated.collect()),
        serial_case("a transaction of 50,000 steps", vec![reread.collect()]),
        serial_case("20,000 appends, all read", vec![appends(20_000), list(20_000)]),
        serial_case("20,000 appends, half of them read", vec![appends(20_000), list(10_000)]),
        Case {
            name: "100,000 transactions --levels".to_owned(),
            text: snapshots,
            flags: "--levels".to_owned(),
        },
    ]
}

/// Runs the check. Returns its exit code and the elapsed milliseconds.
fn check(file: &Path, flags: &str) -> (i32, f64) {
    let program = std::env::var_os("ANACHRON_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_anachron").into());
    let mut command = Command::new(program);
    command
        .arg("check")
        .arg(file)
        .args(["--budget", &format!("{BUDGET_MS}ms")])
        .args(flags.split_whitespace());
    let start = Instant::now();
    let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status().expect("the command starts");
    (status.code().expect("an exit code"), start.elapsed().as_secs_f64() * 1e3)
}

fn main() {
    let file = std::env::temp_dir().join(format!("anachron-budget-{}.jsonl", std::process::id()));
    println!("| history | exit code | text, ms | JSON, ms | reading, ms |");
    println!("|-|-|-|-|-|");
    for Case { name, text, flags } in generated_cases().chain(transaction_cases()) {
        fs::write(&file, text).expect("a temporary file");
        // A semaphore requires `--initial`, so this command fails as soon as it has read the file.
        let (_, read_ms) = check(&file, "--model semaphore");
        let (code, text_ms) = check(&file, &flags);
        let (_, json_ms) = check(&file, &format!("{flags} --output jsonl"));
        println!("| {} | {code} | {text_ms:.0} | {json_ms:.0} | {read_ms:.0} |", name.trim_end());
    }
    let _ = fs::remove_file(file);
}
