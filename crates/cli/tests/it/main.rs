//! End-to-end tests that run the `anachron` binary.
//!
//! Human-readable output is compared with `tests/golden/*.txt` (see [`harness`]). Behaviour that scripts rely
//! on (exit codes, JSON Lines, quoting, signals) has explicit assertions.

mod budget;
mod campaign;
mod catalogue;
mod census;
mod certificates;
mod chaos;
mod check;
mod ci;
mod claims;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod cluster;
mod course;
#[cfg(target_os = "linux")]
mod crash_safety;
mod equal_timestamps;
mod exercised;
mod exit_codes;
mod explanations;
mod explore;
mod faults;
mod first_scenario;
mod flags;
mod formats;
mod guarantees;
mod harness;
mod help;
mod hostile_input;
mod input_paths;
#[cfg(unix)]
mod journeys;
mod json_lines;
mod large_files;
#[cfg(target_os = "linux")]
mod late_lines;
mod lecture;
mod levels;
mod locks;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod maelstrom;
mod mappings;
mod matrix;
#[cfg(target_os = "linux")]
mod memory_limits;
mod models;
#[cfg(target_os = "linux")]
mod nearby;
mod notes;
#[cfg(target_os = "linux")]
mod output_files;
#[cfg(target_os = "linux")]
mod own_files;
mod parses;
#[cfg(target_os = "linux")]
mod persistence;
mod plain_register;
mod platforms;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;
mod readings;
mod reports;
mod run;
#[cfg(unix)]
mod serve;
mod shell;
mod shrink;
#[cfg(target_os = "linux")]
mod signals;
mod small_failures;
mod stale_results;
mod statements;
mod steps;
#[cfg(target_os = "linux")]
mod strategy_options;
mod streaming;
mod sweep;
#[cfg(target_os = "linux")]
mod sweep_results;
mod syntaxes;
mod terminal;
mod textbook;
mod transactions;
#[cfg(unix)]
mod untrusted;
mod verdicts;
