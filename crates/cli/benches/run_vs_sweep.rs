//! Compares the cost of `anachron run`, which explains its result, with a one-seed `anachron sweep`:
//! `cargo bench -p anachron-cli --bench run_vs_sweep`.
//!
//! Clients read and write a register under Raft. Sizes range from 10³ to 10⁶ operations and up to 10,000
//! clients. Each row shows the CPU time (user and system) of both commands for the same seed, and their
//! ratio.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // the benchmark starts processes and writes files

mod cpu;

use std::fs;
use std::process::{Command, Stdio};

use cpu::children_cpu_seconds;

/// Operations, clients and repetitions. Short runs are repeated because CPU time has a resolution of 10 ms.
const SIZES: [(u32, u32, u32); 5] =
    [(1_000, 100, 30), (10_000, 100, 10), (100_000, 100, 3), (1_000_000, 100, 1), (100_000, 10_000, 3)];

fn scenario(operations: u32, clients: u32) -> String {
    let per_client = operations / clients;
    format!(
        r#"{{"id": "run-vs-sweep", "title": "t", "setup": "s", "result": "n", "source": "-", "model": "register", "duration": "{}s",
        "recovery": {{"heal": false}},
        "cluster": {{"nodes": 3, "network": {{"latency": {{"uniform": {{"low": "1ms", "high": "10ms"}}}}}}}},
        "clients": [{{"name": "c", "count": {clients}, "node": {{"leader": "nodes"}}, "timeout": "100ms",
            "retry": {{"attempts": 10, "backoff": "20ms", "after_timeout": "same-request"}},
            "workload": {{"operations": {per_client}, "mix": {{"read": 4, "write": 1}}, "think_time": "1ms"}}}}],
        "variants": [{{"name": "raft", "title": "t", "strategy": {{"name": "raft", "options": {{"reads": "lease"}}}},
            "expect": {{"verdict": "linearizable"}}}}]}}"#,
        2 + per_client / 40,
    )
}

fn main() {
    let file = std::env::temp_dir().join(format!("anachron-run-vs-sweep-{}.json", std::process::id()));
    println!("| operations | clients | `run`, CPU s | `sweep`, CPU s | ratio |\n|-|-|-|-|-|");
    for (operations, clients, runs) in SIZES {
        fs::write(&file, scenario(operations, clients)).expect("a temporary file");
        let seconds = |arguments: &[&str]| {
            let before = children_cpu_seconds();
            for _ in 0..runs {
                let mut command = Command::new(env!("CARGO_BIN_EXE_anachron"));
                command.arg(arguments[0]).arg(&file).args(&arguments[1..]);
                let status =
                    command.stdout(Stdio::null()).stderr(Stdio::null()).status().expect("the process starts");
                assert!(status.success(), "{command:?}: {status}");
            }
            (children_cpu_seconds() - before) / f64::from(runs)
        };
        let (run_seconds, sweep_seconds) =
            (seconds(&["run", "--seed", "0"]), seconds(&["sweep", "--seeds", "0..1"]));
        println!(
            "| {operations} | {clients} | {run_seconds:.3} | {sweep_seconds:.3} | {:.1} |",
            run_seconds / sweep_seconds
        );
    }
    let _ = fs::remove_file(file);
}
