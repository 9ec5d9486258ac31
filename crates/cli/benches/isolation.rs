//! Measures `anachron check --expect LEVEL` from file to verdict, in CPU seconds.
//!
//! If the environment variable `AWDIT` is the path of the AWDIT checker, that checker is also timed on the
//! history of the first table.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // the benchmark starts processes and writes files

mod cpu;

use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anachron_checker::testing::Mvcc;
use anachron_history::History;
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

/// A description, the number of transactions, the level to check, and the store's settings.
type Case = (&'static str, usize, &'static str, fn(&mut Mvcc));

/// Returns the mean CPU time of a command over about one CPU second, and its exit code.
fn measure(command: &mut Command) -> (f64, i32) {
    let (start, mut runs) = (cpu::children_cpu_seconds(), 0.0);
    loop {
        let status =
            command.stdout(Stdio::null()).stderr(Stdio::null()).status().expect("the program starts");
        runs += 1.0;
        if cpu::children_cpu_seconds() - start >= 1.0 {
            return ((cpu::children_cpu_seconds() - start) / runs, status.code().unwrap_or(-1));
        }
    }
}

fn check(file: &Path, level: &str) -> (f64, i32) {
    measure(Command::new(env!("CARGO_BIN_EXE_anachron")).arg("check").arg(file).args(["--expect", level]))
}

/// Formats the committed transactions in the text format of Plume and AWDIT.
fn to_plume_text(history: &History) -> String {
    let mut text = String::new();
    for (id, record) in history.iter() {
        let (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) =
            (&record.operation, &record.outcome)
        else {
            continue;
        };
        for (step, result) in steps.iter().zip(results.iter()) {
            let kind = if matches!(step, Step::Read(_)) { 'r' } else { 'w' };
            let value = if let Value::Integer(value) = step.value().unwrap_or(result) { *value } else { 0 };
            writeln!(text, "{kind}({},{value},{},{})", step.register(), record.client.0, id.0)
                .expect("writing to a String cannot fail");
        }
    }
    text
}

fn write_json_lines(file: &Path, history: &History) {
    let mut bytes = Vec::new();
    anachron_formats::write_json_lines(history, &mut bytes).expect("writing to memory");
    std::fs::write(file, bytes).expect("a writable directory");
}

fn main() {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let (json, text) = (directory.join("isolation.jsonl"), directory.join("isolation.txt"));
    let history = Mvcc::new(100_000).history(7);
    write_json_lines(&json, &history);
    std::fs::write(&text, to_plume_text(&history)).expect("a writable directory");
    println!("| Level | JSON Lines | Text | AWDIT, text | Ratio, text |\n|---|--:|--:|--:|--:|");
    for level in ["read-committed", "read-atomic", "causal"] {
        let ((from_json, json_code), (from_text, text_code)) = (check(&json, level), check(&text, level));
        assert_eq!((json_code, text_code), (0, 0), "{level} holds");
        let awdit_seconds = std::env::var_os("AWDIT")
            .map(|awdit| measure(Command::new(awdit).args(["check", "-i", level]).arg(&text)).0);
        let awdit_cells = awdit_seconds.map_or("not run | ".to_owned(), |seconds| {
            format!("{seconds:.3} s | {:.2}", from_text / seconds)
        });
        println!("| {level} | {from_json:.3} s | {from_text:.3} s | {awdit_cells} |");
    }

    println!("\n| History | Transactions | Level | Result | CPU time |\n|---|--:|---|---|--:|");
    let cases: [Case; 8] = [
        ("snapshots", 100_000, "snapshot-isolation", |_| {}),
        ("snapshots", 100_000, "serializable", |_| {}),
        ("snapshots, 5% timeouts", 100_000, "snapshot-isolation", |store| store.unknown_permille = 50),
        ("snapshots, 5% timeouts", 100_000, "causal", |store| store.unknown_permille = 50),
        ("stale snapshots", 100_000, "snapshot-isolation", |store| store.lag = 30),
        ("snapshots, no clock", 10_000, "snapshot-isolation", |store| store.has_clock = false),
        ("serializable", 100_000, "strict-serializable", |store| store.validates_reads = true),
        ("serializable, no clock", 10_000, "serializable", |store| {
            (store.validates_reads, store.has_clock) = (true, false);
        }),
    ];
    for (name, transactions, level, configure) in cases {
        let mut store = Mvcc::new(transactions);
        configure(&mut store);
        write_json_lines(&json, &store.history(7));
        let (time, code) = check(&json, level);
        let result = match code {
            0 => "holds",
            1 => "violated",
            _ => "undecided",
        };
        println!("| {name} | {transactions} | {level} | {result} | {time:.2} s |");
    }
}
