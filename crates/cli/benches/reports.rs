//! Measures what `--report` adds to `anachron run` and `anachron check`:
//! `cargo bench -p anachron-cli --bench reports [-- [--max N] [--keep DIR] [FAMILY ...]]`.
//!
//! Each row has the CPU time (user and system) and peak memory of a command without and with `--report`, from 10³
//! operations up to `--max` (10⁶ by default). The command with `--report` may take three times as long, plus 0.2 s. The
//! benchmark fails if a row exceeds that limit.
//!
//! `--keep` saves the inputs and reports in a directory, for `crates/page/web/bench/time-to-open.mjs`. Set
//! `ANACHRON_PROGRAM` to measure a binary other than the one that Cargo built.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // the benchmark starts processes and writes files

mod cpu;
mod usage;

use std::fs::{self, File};
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anachron_checker::Model;
use anachron_checker::testing::{Mvcc, Shape, initial, inject_violation, linearizable};
use anachron_formats::write_json_lines;
use usage::{Usage, measure};

/// The families: Raft under partitions, and histories of one register, 1,000 registers and transactions.
const FAMILIES: [&str; 4] = ["run", "register", "keys", "transactions"];

/// Short commands are repeated for this long, because CPU time has a resolution of 10 ms.
const MIN_CPU_SECONDS: f64 = 0.3;

fn main() -> io::Result<ExitCode> {
    let mut arguments = std::env::args().skip(1).filter(|argument| argument != "--bench");
    let (mut max_operations, mut keep, mut names) = (1_000_000, None, Vec::new());
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().expect("an option has a value");
        match argument.as_str() {
            "--max" => max_operations = value().replace('_', "").parse().expect("a number of operations"),
            "--keep" => keep = Some(PathBuf::from(value())),
            _ => names.push(argument),
        }
    }
    let temporary = std::env::temp_dir().join(format!("anachron-reports-{}", std::process::id()));
    let dir = keep.as_ref().unwrap_or(&temporary);
    fs::create_dir_all(dir)?;
    println!(
        "| input | operations | verdict | without | with `--report` | limit | report |\n|---|--:|---|--:|--:|--:|--:|"
    );
    let mut is_within_limits = true;
    for family in
        FAMILIES.into_iter().filter(|&family| names.is_empty() || names.iter().any(|name| name == family))
    {
        for operations in
            [1_000, 10_000, 100_000, 1_000_000].into_iter().filter(|&size| size <= max_operations)
        {
            for is_violated in [false, true] {
                is_within_limits &= print_row(family, operations, is_violated, dir)?;
            }
        }
    }
    if keep.is_none() {
        fs::remove_dir_all(dir)?;
    }
    Ok(if is_within_limits { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Measures one input and prints its row. Returns whether the report is within its limit.
fn print_row(family: &str, operations: usize, is_violated: bool, dir: &Path) -> io::Result<bool> {
    let verdict = if is_violated { "violation" } else { "pass" };
    let input = dir.join(format!("{family}-{operations}-{verdict}.json"));
    let report = input.with_extension("html");
    let mut command = write_input(family, operations, is_violated, &input)?;
    let without = mean_usage(&mut command)?;
    let with = mean_usage(command.arg("--report").arg(&report))?;
    assert_eq!([without.code, with.code], [Some(i32::from(is_violated)); 2], "{command:?}");
    let limit = 3.0 * without.cpu_seconds + 0.2;
    let is_within_limit = with.cpu_seconds <= limit;
    let cell = |usage: Usage| format!("{:.3} s, {:.0} MB", usage.cpu_seconds, usage.peak_megabytes);
    println!(
        "| {family} | {operations} | {verdict} | {} | {} | {limit:.2} s{} | {} kB |",
        cell(without),
        cell(with),
        if is_within_limit { "" } else { ", exceeded" },
        fs::metadata(report)?.len() / 1_000,
    );
    Ok(is_within_limit)
}

fn mean_usage(command: &mut Command) -> io::Result<Usage> {
    let (mut total, mut runs) = (measure(command)?, 1.0);
    while total.cpu_seconds < MIN_CPU_SECONDS {
        let usage = measure(command)?;
        total.cpu_seconds += usage.cpu_seconds;
        total.peak_megabytes = total.peak_megabytes.max(usage.peak_megabytes);
        runs += 1.0;
    }
    Ok(Usage { cpu_seconds: total.cpu_seconds / runs, ..total })
}

/// Writes a scenario or history, and returns the command that runs or checks it.
fn write_input(family: &str, operations: usize, is_violated: bool, file: &Path) -> io::Result<Command> {
    let program = std::env::var_os("ANACHRON_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_anachron").into());
    let mut command = Command::new(program);
    command.arg(if family == "run" { "run" } else { "check" }).arg(file).args(["--budget", "1h"]);
    let history = match family {
        "run" => {
            fs::write(file, scenario(operations))?;
            command.args(["--variant", if is_violated { "leader-memory" } else { "read-index" }]);
            return Ok(command);
        }
        // Snapshot isolation allows write skew unless commits validate their reads.
        "transactions" => {
            let mut store = Mvcc::new(operations);
            store.validates_reads = !is_violated;
            store.history(7)
        }
        _ => {
            let (model, keys) =
                (Model::Register, if family == "keys" { 1_000.min(operations as u64 / 10) } else { 1 });
            let shape =
                Shape { model, operations, concurrency: 10, values: 0, keys, unknown_permille: 0, seed: 1 };
            let mut history = linearizable(&shape);
            if is_violated {
                // Concurrent operations may explain any one of the changed results.
                for seed in 0..5 {
                    inject_violation(&mut history, seed);
                }
            }
            command.args(["--initial", &initial(model).to_string()]);
            history
        }
    };
    write_json_lines(&history, BufWriter::new(File::create(file)?))?;
    Ok(command)
}

/// Returns a scenario with three variants, in which five clients use Raft while one node at a time is isolated.
fn scenario(operations: usize) -> String {
    let (per_client, seconds) = (operations / 5, operations / 150 + 2);
    let variant = |reads: &str, verdict: &str| {
        format!(
            r#"{{"name": "{reads}", "strategy": {{"name": "raft", "options": {{"reads": "{reads}"}}}},
            "expect": {{"verdict": "{verdict}"}}}}"#
        )
    };
    format!(
        r#"{{"id": "reports", "title": "Reads in Raft", "model": "register", "initial": 0, "duration": "{seconds}s",
        "cluster": {{"nodes": 3, "network": {{"latency": {{"uniform": {{"low": "1ms", "high": "10ms"}}}}}}}},
        "clients": [{{"name": "c", "count": 5, "node": {{"leader": "nodes"}}, "timeout": "100ms",
            "retry": {{"attempts": 10, "backoff": "20ms", "after_timeout": "same-request"}},
            "workload": {{"operations": {per_client}, "mix": {{"read": 4, "write": 1}}, "think_time": "20ms"}}}}],
        "fault_plan": {{"from": "500ms", "until": "{}s", "max_down": 1,
            "kinds": {{"isolate": {{"every": "400ms", "lasting": "400ms"}}}}}},
        "variants": [{}, {}, {}]}}"#,
        seconds - 1,
        variant("read-index", "linearizable"),
        variant("lease", "linearizable"),
        variant("leader-memory", "not-linearizable"),
    )
}
