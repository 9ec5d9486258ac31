//! Runs the Rust tests, and counts their results.
//!
//! `cargo nextest` is used if it is installed, because it keeps all cores busy.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, IsTerminal, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::{env, fs, thread};

use crate::skips::record_skip;
use crate::step::{Counts, command_line, run_command};
use crate::tools::succeeds;
use crate::{binary, cargo, list_entries};

/// The names of the tests in the slow tier and in the release tier. All others are in the quick tier.
const SLOW_TESTS: &str = include_str!("../slow-tests.txt");
const RELEASE_TESTS: &str = include_str!("../release-tests.txt");

/// The environment variable that makes randomized tests and browser tests run all of their cases (see
/// `crates/checker/src/testing.rs` and `crates/page/web/test/sample.mjs`).
pub(crate) const ALL_CASES_VAR: &str = "ANACHRON_ALL_CASES";

/// Runs the tests that are on neither list. They share the build of the README's first command.
pub(crate) fn run_quick(root: &Path, counts: &mut Counts) -> Result<(), String> {
    run_tests(workspace_tests(root, "quick").args(skip(SLOW_TESTS)).args(skip(RELEASE_TESTS)), counts)
}

/// Runs the quick tests of the crates that must behave the same on every platform.
pub(crate) fn run_portable(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let mut command = cargo(root);
    command.args(["test", "--locked", "--no-fail-fast", "--quiet", "--tests"]);
    for name in ["checker", "formats", "history", "replication", "sim", "syntax"] {
        command.args(["--package", &format!("anachron-{name}")]);
    }
    run_tests(command.arg("--").args(skip(SLOW_TESTS)).args(skip(RELEASE_TESTS)), counts)
}

/// Runs the doctests, which nextest does not support.
pub(crate) fn run_doctests(root: &Path, counts: &mut Counts) -> Result<(), String> {
    run_tests(libtest(root).arg("--doc"), counts)
}

/// Runs the tests that are listed as slow.
pub(crate) fn run_slow(root: &Path, counts: &mut Counts) -> Result<(), String> {
    run_tests(workspace_tests(root, "test").args(list_entries(SLOW_TESTS)).args(skip(RELEASE_TESTS)), counts)
}

/// Runs all tests with all of their random cases. Most command-line tests run the optimized binary.
pub(crate) fn run_release(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let binary = binary::find_or_build_optimized(root)?;
    run_tests(workspace_tests(root, "test").env(ALL_CASES_VAR, "1").env(binary::PROGRAM_VAR, binary), counts)
}

/// Regenerates the golden files by running `cargo test` with `extra_args`.
pub(crate) fn bless(root: &Path, extra_args: &[&str]) -> Result<(), String> {
    run_command(libtest(root).env("UPDATE_EXPECT", "1").args(extra_args))
}

/// Returns the arguments that exclude the tests on a list.
fn skip(list: &str) -> impl Iterator<Item = &str> {
    list_entries(list).flat_map(|name| ["--skip", name])
}

/// Returns a command that runs the unit and integration tests. Further arguments are filters.
fn workspace_tests(root: &Path, profile: &str) -> Command {
    let has_nextest = succeeds(cargo(root).args(["nextest", "--version"]));
    let mut command = if has_nextest { nextest(root) } else { libtest(root) };
    command.args([if has_nextest { "--cargo-profile" } else { "--profile" }, profile, "--tests", "--"]);
    command
}

fn nextest(root: &Path) -> Command {
    let mut command = cargo(root);
    command.args(["nextest", "run", "--workspace", "--locked", "--no-fail-fast"]);
    command
}

fn libtest(root: &Path) -> Command {
    let mut command = cargo(root);
    command.args(["test", "--workspace", "--locked", "--no-fail-fast", "--quiet"]);
    command
}

/// Runs a test command, streaming its output and adding the results to `counts`.
pub(crate) fn run_tests(command: &mut Command, counts: &mut Counts) -> Result<(), String> {
    if io::stdout().is_terminal() {
        command.env("CARGO_TERM_COLOR", "always");
    }
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    // Tests that skip themselves add a line to this file (see `crates/test-support`).
    let skip_file = env::temp_dir().join(format!("anachron-skipped-{}", std::process::id()));
    command.env("ANACHRON_SKIPPED", &skip_file);
    let mut child =
        command.spawn().map_err(|error| format!("cannot run `{}`: {error}", command_line(command)))?;
    let totals = Arc::new(Mutex::new(Counts::default()));
    let (out, err) = (child.stdout.take().expect("piped"), child.stderr.take().expect("piped"));
    let readers = [
        forward_output(out, io::stdout(), totals.clone()),
        forward_output(err, io::stderr(), totals.clone()),
    ];
    let status = child.wait().map_err(|error| error.to_string())?;
    for reader in readers {
        reader.join().expect("the reader thread does not panic");
    }
    let skips = fs::read_to_string(&skip_file).unwrap_or_default();
    let _ = fs::remove_file(&skip_file);
    let (totals, reasons) = subtract_skips(*totals.lock().expect("no reader panicked"), &skips);
    *counts += totals;
    for reason in reasons {
        record_skip(&reason);
    }
    if status.success() { Ok(()) } else { Err(format!("the tests did not pass ({status})")) }
}

/// Moves the tests that skipped themselves from `passed` to `skipped`, and returns one message per reason.
///
/// Each line of `skips` identifies a test and, after a tab, gives a reason.
fn subtract_skips(totals: Counts, skips: &str) -> (Counts, Vec<String>) {
    let mut tests_by_reason: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (test, reason) in skips.lines().map(|line| line.split_once('\t').unwrap_or((line, line))) {
        tests_by_reason.entry(reason).or_default().insert(test);
    }
    let skipped = tests_by_reason.values().flatten().collect::<BTreeSet<_>>().len() as u64;
    let messages = tests_by_reason.iter().map(|(reason, tests)| {
        format!("{} {}: {reason}", tests.len(), if tests.len() == 1 { "test" } else { "tests" })
    });
    let passed = totals.passed.saturating_sub(skipped);
    (Counts { passed, failed: totals.failed, skipped: totals.skipped + skipped }, messages.collect())
}

/// Copies lines from `from` to `to` on a new thread, and adds the counts in summary lines to `totals`.
fn forward_output(
    from: impl Read + Send + 'static,
    mut to: impl Write + Send + 'static,
    totals: Arc<Mutex<Counts>>,
) -> thread::JoinHandle<()> {
    thread::spawn(move || {
        let mut line = Vec::new();
        let mut from = BufReader::new(from);
        while from.read_until(b'\n', &mut line).is_ok_and(|read| read > 0) {
            if let Some(counts) = parse_summary(&String::from_utf8_lossy(&line)) {
                *totals.lock().expect("no reader panicked") += counts;
            }
            // Ignore write errors, so that the tests continue if the pipe is closed (`| head`).
            let _ = to.write_all(&line).and_then(|()| to.flush());
            line.clear();
        }
    })
}

/// Parses a summary line of libtest (`test result: ok. 3 passed; 0 failed; …`) or nextest (`Summary [ 1.2s] 4
/// tests run: 3 passed, 1 failed, 0 skipped`).
fn parse_summary(line: &str) -> Option<Counts> {
    let line = strip_ansi(line);
    // Nextest indents the output of a failed test, whose own summary must not count again.
    let is_libtest = line.starts_with("test result:");
    let line = line.trim();
    let is_summary = is_libtest
        || (line.starts_with("Summary [") && (line.contains("tests run:") || line.contains("test run:")));
    if !is_summary {
        return None;
    }
    let number_before = |word: &str| {
        let words: Vec<&str> = line.split([' ', ',', ';']).filter(|part| !part.is_empty()).collect();
        let index = words.iter().position(|part| *part == word)?;
        words.get(index.checked_sub(1)?)?.parse().ok()
    };
    Some(Counts {
        passed: number_before("passed").unwrap_or(0),
        failed: number_before("failed").unwrap_or(0) + number_before("timed").unwrap_or(0),
        // Nextest's "skipped" is not used, because it includes the slow tests that the quick tier filters out.
        skipped: number_before("ignored").unwrap_or(0),
    })
}

fn strip_ansi(line: &str) -> String {
    let mut out = String::new();
    let mut characters = line.chars();
    while let Some(c) = characters.next() {
        if c == '\u{1b}' {
            characters.by_ref().find(char::is_ascii_alphabetic);
        } else {
            out.push(c);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn append_sources(dir: &Path, sources: &mut String) {
        for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() && !path.ends_with("target") && !path.ends_with("node_modules") {
                append_sources(&path, sources);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                sources.push_str(&fs::read_to_string(&path).unwrap());
            }
        }
    }

    #[test]
    fn every_listed_slow_test_exists() {
        let mut sources = String::new();
        for dir in ["crates", "examples"] {
            append_sources(&crate::workspace_root().join(dir), &mut sources);
        }
        let functions: BTreeSet<&str> =
            sources.lines().filter_map(|line| line.trim().strip_prefix("fn ")?.split('(').next()).collect();
        let exists = |name: &&str| functions.contains(name.rsplit("::").next().unwrap());
        let missing: Vec<&str> = [SLOW_TESTS, RELEASE_TESTS]
            .into_iter()
            .flat_map(list_entries)
            .filter(|name| !exists(name))
            .collect();
        assert!(missing.is_empty(), "the lists in xtask/ name tests that do not exist: {missing:?}");
    }

    #[test]
    fn skipped_tests_do_not_count_as_passed() {
        let skips = "7 a\tno go\n7 a\tno go\n7 a\tno node\n7 b\tno go\n8 a\tno go\n";
        let (counts, reasons) = subtract_skips(Counts { passed: 10, failed: 1, skipped: 0 }, skips);
        assert_eq!(counts, Counts { passed: 7, failed: 1, skipped: 3 });
        assert_eq!(reasons, ["3 tests: no go", "1 test: no node"]);
    }

    #[test]
    fn parses_libtest_and_nextest_summaries() {
        let counts = |passed, failed| Some(Counts { passed, failed, skipped: 0 });
        assert_eq!(
            parse_summary("test result: ok. 31 passed; 2 failed; 0 ignored; 0 measured; finished in 0.04s\n"),
            counts(31, 2)
        );
        assert_eq!(
            parse_summary(
                "\u{1b}[32;1m     Summary\u{1b}[0m [   1.204s] \u{1b}[1m12\u{1b}[0m tests run: \u{1b}[1m11\u{1b}[0m passed, \u{1b}[1m1\u{1b}[0m failed, 0 skipped\n"
            ),
            counts(11, 1)
        );
        assert_eq!(parse_summary("     Summary [   0.100s] 1 test run: 1 passed, 0 skipped"), counts(1, 0));
        assert_eq!(parse_summary("    test result: FAILED. 0 passed; 1 failed; 0 ignored"), None);
        assert_eq!(parse_summary("test result_is_passed ... ok"), None);
    }
}
