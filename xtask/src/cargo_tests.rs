//! Builds and runs the Rust tests.
//!
//! A slow test is in a module named `slow`. The profile `ci` runs it, and the unoptimized builds leave it out.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::{self, Command};
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs};

use crate::skips::record_skip;
use crate::step::run_command;
use crate::{binary, cargo, nested_build, tools};

/// The environment variable that makes tests run all of their cases instead of a sample.
pub(crate) const ALL_CASES_VAR: &str = "ANACHRON_ALL_CASES";

/// The arguments of `cargo test` that leave out the slow tests, and print a dot for each other one. `.config/nextest.toml` has the
/// same filter.
const WITHOUT_SLOW_TESTS: [&str; 4] = ["--", "--quiet", "--skip", "slow::"];

/// Tests the core crates and a few whole commands, on the build of the README's first command.
pub(crate) fn run_quick(root: &Path) -> Result<(), String> {
    let mut command = test_packages(root, &["checker", "sim", "replication", "strategies", "cli"]);
    run_tests(command.args(["--profile", "quick", "--no-default-features"]).args(WITHOUT_SLOW_TESTS))
}

/// Tests the crates that must behave the same on every platform.
pub(crate) fn run_portable(root: &Path) -> Result<(), String> {
    let mut command = test_packages(root, &["checker", "formats", "history", "replication", "sim", "syntax"]);
    run_tests(command.args(WITHOUT_SLOW_TESTS))
}

/// Builds the binary and all tests. For the binary alone, Cargo would select other features, and compile the crates again.
pub(crate) fn build(root: &Path) -> Result<(), String> {
    run_command(test_workspace(root).args(["--tests", "--no-run"]))
}

/// Runs every unit and integration test.
pub(crate) fn run_all(root: &Path) -> Result<(), String> {
    run_tests(&mut nextest(root)?)
}

/// Runs every test with all of its cases. Most command-line tests run the optimized binary.
pub(crate) fn run_all_cases(root: &Path) -> Result<(), String> {
    let binary = binary::find_or_build_optimized(root)?;
    run_tests(nextest(root)?.env(ALL_CASES_VAR, "1").env(binary::PROGRAM_VAR, binary))
}

/// Runs the doctests, which nextest does not support.
pub(crate) fn run_doctests(root: &Path) -> Result<(), String> {
    run_tests(test_workspace(root).arg("--doc"))
}

/// Regenerates the golden files by running `cargo test` with `extra_args`.
pub(crate) fn bless(root: &Path, extra_args: &[&str]) -> Result<(), String> {
    if extra_args.is_empty() {
        // A sample of the seeds cannot write the reports of `matrix`.
        let mut matrix = test_workspace(root);
        matrix.env("UPDATE_EXPECT", "1").env(ALL_CASES_VAR, "1");
        run_command(matrix.args(["--tests", "reports_are_up_to_date"]))?;
    }
    run_command(test_workspace(root).env("UPDATE_EXPECT", "1").args(extra_args))
}

/// Returns a `cargo test` command for the whole workspace, in the profile `ci`.
pub(crate) fn test_workspace(root: &Path) -> Command {
    let mut command = cargo(root);
    command.args(["test", "--workspace", "--profile", "ci", "--locked", "--no-fail-fast", "--quiet"]);
    command
}

/// Returns a `cargo test` command for the unit and integration tests of some crates.
fn test_packages(root: &Path, names: &[&str]) -> Command {
    let mut command = cargo(root);
    command.args(["test", "--tests", "--locked", "--no-fail-fast"]);
    for name in names {
        command.args(["--package", &format!("anachron-{name}")]);
    }
    command
}

/// Returns a command that runs the workspace's tests with nextest, which keeps all cores busy.
fn nextest(root: &Path) -> Result<Command, String> {
    let nextest = tools::find_or_install(root, "cargo-nextest", &["cargo-nextest"])?
        .ok_or("`cargo nextest` not found\nhint: run `cargo install --locked cargo-nextest`")?;
    let mut command = nested_build(root, nextest);
    command.args(["nextest", "run", "--workspace", "--tests", "--locked"]);
    command.args(["--profile", "ci", "--cargo-profile", "ci"]);
    Ok(command)
}

/// Runs a test command, and records the tests that skipped themselves.
pub(crate) fn run_tests(command: &mut Command) -> Result<(), String> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    // Such tests add a line to this file (see `crates/test-support`).
    let name = format!("anachron-skipped-{}-{}", process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
    let skip_file = env::temp_dir().join(name);
    let result = run_command(command.env("ANACHRON_SKIPPED", &skip_file));

    for message in skip_messages(&fs::read_to_string(&skip_file).unwrap_or_default()) {
        record_skip(&message);
    }
    let _ = fs::remove_file(&skip_file);
    result
}

/// Returns one message for each reason. Each line of `skips` identifies a test and, after a tab, gives a reason.
fn skip_messages(skips: &str) -> Vec<String> {
    let mut tests_by_reason: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (test, reason) in skips.lines().map(|line| line.split_once('\t').unwrap_or((line, line))) {
        tests_by_reason.entry(reason).or_default().insert(test);
    }
    let messages = tests_by_reason.iter().map(|(reason, tests)| {
        format!("{} {}: {reason}", tests.len(), if tests.len() == 1 { "test" } else { "tests" })
    });
    messages.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_tests_are_counted_by_reason() {
        let skips = "7 a\tno go\n7 a\tno go\n7 a\tno node\n7 b\tno go\n8 a\tno go\n";
        assert_eq!(skip_messages(skips), ["3 tests: no go", "1 test: no node"]);
    }
}
