//! Test data that several crates use, and helpers for tests that cannot run on every machine.
//!
//! Rust's test harness cannot skip a test at run time, so a test that returns early would count as passed. Such
//! a test calls [`report_skip`], and `cargo xtask test` counts it as skipped instead.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::{env, process, thread};

/// Reports that the current test, or a part of it, cannot run here. Prints the reason and, if
/// `ANACHRON_SKIPPED` is set, appends a line to the file that the variable names.
pub fn report_skip(reason: &str) {
    println!("skipped: {reason}");
    let Some(path) = env::var_os("ANACHRON_SKIPPED") else { return };
    // The harness names each thread after its test. A single write call prevents the lines of concurrent
    // tests from interleaving.
    let thread = thread::current();
    let reason = reason.lines().next().unwrap_or_default();
    let line = format!("{} {}\t{reason}\n", process::id(), thread.name().unwrap_or_default());
    let file = File::options().append(true).create(true).open(path);
    file.and_then(|mut file| file.write_all(line.as_bytes())).expect("the list of skipped tests is writable");
}

/// Returns whether tests run all of their cases, as in the release tier, instead of a sample.
#[must_use]
pub fn runs_all_cases() -> bool {
    env::var_os("ANACHRON_ALL_CASES").is_some()
}

/// Returns the size or the cases that a test uses: `all` in the release tier, and otherwise `sample`.
pub fn cases<T>(sample: T, all: T) -> T {
    if runs_all_cases() { all } else { sample }
}

/// Returns `../shared`, the directory of third-party test data next to the repository.
///
/// If it does not exist, reports the current test as skipped and returns `None`.
pub fn shared_dir() -> Option<PathBuf> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared");
    if !dir.is_dir() {
        report_skip("`../shared` not found");
        return None;
    }
    Some(dir)
}

/// The reference catalogue of anomalies, as a JSON array. `data/README.md` describes its fields.
pub const REFERENCE_CATALOGUE: &str = include_str!("../data/anomalies.json");
