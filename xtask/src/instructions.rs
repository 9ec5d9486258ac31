//! Fails if a common command executes more instructions than it did in the last release.
//!
//! A timed test would be flaky, but Valgrind counts nearly the same number of instructions on every run. Both binaries run each
//! command in the files of the last release, and the step prints a line such as:
//!
//! ```text
//! sweep --strategy raft --chaos --seed-count 100: 1200 million instructions, -56.0%
//! ```

use std::path::Path;
use std::process::Command;

use crate::released_binary::{self, Release};
use crate::skips::record_skip;
use crate::step::command_line;
use crate::tools::succeeds;

/// The largest increase that passes.
const MAX_GROWTH_PERCENT: u64 = 5;

/// The commands that record the histories for [`COMMANDS`].
const PREPARATIONS: [&str; 2] = [
    "run --strategy raft --model cas-register --operations 20000 --keys 4 --history linearizable.jsonl",
    "run --strategy lamport --operations 30000 --keys 4 --history violation.jsonl",
];

/// Each of these takes long enough that starting the process is a small part of it. JSON has no shrunk example, whose cost depends
/// on which seed happens to fail first.
const COMMANDS: [&str; 8] = [
    "sweep --strategy single-leader,lamport,version-vectors,raft --seed-count 50",
    "sweep --strategy single-leader --chaos --seed-count 100 --output jsonl",
    "sweep --strategy lamport --chaos --seed-count 100 --output jsonl",
    "sweep --strategy version-vectors --chaos --seed-count 100 --output jsonl",
    "sweep --strategy raft --chaos --seed-count 100 --output jsonl",
    "catalogue scenarios/weakenings --max-seeds 2",
    "check linearizable.jsonl",
    "check violation.jsonl",
];

pub(crate) fn check(root: &Path) -> Result<(), String> {
    if !succeeds(Command::new("valgrind").arg("--version")) {
        record_skip("instruction counts: install `valgrind`");
        return Ok(());
    }
    let Some(Release { files, program }) = released_binary::prepare(root)? else { return Ok(()) };
    // The binary of the archive has another profile, which would hide a regression of a few per cent.
    let current = released_binary::find_or_build(root, root, crate::binary::PROGRAM_VAR)?;
    for arguments in PREPARATIONS {
        run(Command::new(&program), arguments, &files)?;
    }

    let mut slower = Vec::new();
    for arguments in COMMANDS {
        let before = count(&program, arguments, &files)?;
        let after = count(&current, arguments, &files)?;
        #[allow(clippy::cast_precision_loss)] // It is only displayed.
        let growth = (after as f64 / before as f64 - 1.0) * 100.0;
        println!("   {arguments}: {} million instructions, {growth:+.1}%", after / 1_000_000);
        if is_regression(before, after) {
            slower.push(arguments);
        }
    }
    if slower.is_empty() {
        Ok(())
    } else {
        Err(format!("slower than the last release: `{}`", slower.join("`, `")))
    }
}

fn is_regression(before: u64, after: u64) -> bool {
    after * 100 >= before * (100 + MAX_GROWTH_PERCENT)
}

/// Returns the number of instructions that a command executes on one thread.
fn count(program: &Path, arguments: &str, directory: &Path) -> Result<u64, String> {
    let mut valgrind = Command::new("valgrind");
    // The program may execute itself again, to configure its allocator.
    valgrind
        .args(["--tool=callgrind", "--trace-children=yes", "--callgrind-out-file=callgrind.out"])
        .arg(program);
    let log = run(valgrind, &format!("{arguments} --threads 1"), directory)?;
    parse_count(&log).ok_or_else(|| format!("Valgrind has printed no count for `{arguments}`:\n{log}"))
}

/// Returns the standard error of a command that reaches a verdict. One that ends with an error would only seem fast.
fn run(mut command: Command, arguments: &str, directory: &Path) -> Result<String, String> {
    let line = command_line(command.args(arguments.split(' ')).current_dir(directory));
    let output = command.output().map_err(|error| format!("cannot run `{line}`: {error}"))?;
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    if matches!(output.status.code(), Some(0 | 1)) {
        Ok(log)
    } else {
        Err(format!("`{line}` failed:\n{log}"))
    }
}

fn parse_count(log: &str) -> Option<u64> {
    log.lines().rev().find_map(|line| line.split_once("== Collected : ")?.1.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_per_cent_more_instructions_fail() {
        let results = [400, 1_000, 1_049, 1_050, 2_000].map(|after| is_regression(1_000, after));
        assert_eq!(results, [false, false, false, true, true]);
    }

    #[test]
    fn the_count_is_read_from_the_log_of_valgrind() {
        let log = "note: 3 seeds\n==71== Events    : Ir\n==71== Collected : 391523751\n==71== \n==71== I   refs:      391,523,751\n";
        assert_eq!(parse_count(log), Some(391_523_751));
        assert_eq!(parse_count("valgrind: anachron: command not found\n"), None);
    }

    #[cfg(unix)]
    #[test]
    fn a_command_without_a_verdict_is_an_error() {
        let directory = Path::new(".");
        assert!(run(Command::new("test"), "1 -eq 2", directory).is_ok());
        assert!(run(Command::new("test"), "1 -eq word", directory).is_err());
    }
}
