//! The binary through its only door: text in, text out.
//!
//! Every test runs the real `anachron`. What people read is held against `tests/golden/*.txt` (see [`harness`]); what
//! programs and shells rely on (exit codes, JSON Lines, quoting, signals) is checked for itself.

mod budget;
mod catalogue;
mod certificates;
mod check;
mod ci;
mod course;
mod equal_timestamps;
mod explore;
#[cfg(target_os = "linux")]
mod files;
mod first_scenario;
mod formats;
#[cfg(target_os = "linux")]
mod growing;
mod harness;
mod hostile;
mod input_paths;
mod json_lines;
#[cfg(target_os = "linux")]
mod kills;
mod large_files;
#[cfg(target_os = "linux")]
mod late_lines;
mod levels;
#[cfg(target_os = "linux")]
mod limits;
mod looks;
mod matrix;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;
mod questions;
#[cfg(target_os = "linux")]
mod results;
mod run;
mod shell;
mod shrink;
#[cfg(target_os = "linux")]
mod stored;
#[cfg(target_os = "linux")]
mod streams;
mod sweep;
mod transactions;
#[cfg(unix)]
mod untrusted;
mod words;
