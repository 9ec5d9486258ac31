//! Lints, type-checks and tests the Python package. The tests cover data frames, real servers, a Dask cluster and
//! the notebook in `docs/`.
//!
//! This step requires Python 3.11 or later with `venv`, and installs the libraries in a virtual environment
//! under `target/`. Unless `ANACHRON_INSTALL=1`, it is skipped if Python or the package index is unavailable.
//! Tests that need etcd, Redis or PostgreSQL are skipped if those are missing.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::cargo_tests::ALL_CASES_VAR;
use crate::skips::record_skip;
use crate::step::{Counts, run_command};
use crate::tools::Tool;
use crate::{binary, target_dir, tools};

const TEST_TOOLS: [Tool; 6] = [
    (&["etcd"], "etcd-server"),
    (&["redis-server"], "redis-server"),
    (&["redis-sentinel"], "redis-sentinel"),
    (&["postgres", "pg_ctlcluster"], "postgresql"),
    // Used to give each server its own network namespace.
    (&["ip"], "iproute2"),
    (&["nft"], "nftables"),
];

/// Runs the step without the tests that are marked as `long`.
pub(crate) fn run(root: &Path, counts: &mut Counts) -> Result<(), String> {
    run_with(root, counts, &["-m", "not long"], &[])
}

/// Runs the step with all tests, and all of their cases.
pub(crate) fn run_all_cases(root: &Path, counts: &mut Counts) -> Result<(), String> {
    run_with(root, counts, &[], &[(ALL_CASES_VAR, "1")])
}

fn run_with(
    root: &Path,
    counts: &mut Counts,
    filter: &[&str],
    variables: &[(&str, &str)],
) -> Result<(), String> {
    let installed = tools::create_venv(&target_dir(root).join("python")).and_then(|scripts| {
        let requirements = root.join("python/tests/requirements.txt");
        run_command(tools::pip_install(&scripts).arg("-r").arg(requirements)).map(|()| scripts)
    });
    let scripts = match installed {
        Ok(scripts) => scripts,
        Err(error) if tools::may_install() => return Err(error),
        Err(error) => {
            counts.skip(&format!("Python tests: {error}"));
            return Ok(());
        }
    };
    let python = |arguments: &[&str]| {
        let mut command = Command::new(scripts.join("python"));
        command.current_dir(root).args(arguments);
        command
    };
    // Installs the servers and network tools if `ANACHRON_INSTALL=1`. The tests report any that are missing.
    tools::ensure_installed(&TEST_TOOLS);
    run_command(&mut python(&["-m", "ruff", "check", "--quiet"]))?;
    run_command(&mut python(&["-m", "ruff", "format", "--quiet", "--check"]))?;
    run_command(&mut python(&["-m", "mypy"]))?;
    let output = python(&["-m", "pytest", "--quiet", "--durations=15", "--junit-xml"])
        .arg(target_dir(root).join("python/junit.xml"))
        .args(filter)
        .envs(variables.iter().copied())
        .env(binary::PROGRAM_VAR, binary::find_or_build(root)?)
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("cannot run `pytest`: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    println!("{stdout}");
    *counts += parse_summary(&stdout);
    stdout.lines().filter_map(|line| line.strip_prefix("SKIPPED ")).for_each(record_skip);
    if output.status.success() { Ok(()) } else { Err("the Python tests did not pass".to_owned()) }
}

/// Runs the notebook in `docs/` and saves its output, using the virtual environment that [`run`] created.
pub(crate) fn update_notebook(root: &Path, _: &mut Counts) -> Result<(), String> {
    let mut pytest = Command::new(target_dir(root).join("python/bin/python"));
    pytest.current_dir(root).args(["-m", "pytest", "--quiet", "-k", "notebook"]).env("UPDATE_EXPECT", "1");
    run_command(pytest.env(binary::PROGRAM_VAR, binary::find_or_build(root)?))
}

/// Parses the numbers of passed, failed and skipped tests from pytest's last line:
/// `1 failed, 28 passed, 1 skipped in 21.04s`.
fn parse_summary(stdout: &str) -> Counts {
    let words: Vec<&str> = stdout.lines().last().unwrap_or_default().split([' ', ',', '=']).collect();
    let number_before = |label: &str| {
        let index = words.iter().position(|word| word.starts_with(label));
        let number = index.and_then(|at| words[..at].iter().rev().find_map(|word| word.parse().ok()));
        number.unwrap_or(0)
    };
    Counts {
        passed: number_before("passed"),
        failed: number_before("failed") + number_before("error"),
        skipped: number_before("skipped"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_pytest_summary() {
        let counts = |passed, failed, skipped| Counts { passed, failed, skipped };
        assert_eq!(parse_summary("...F\n1 failed, 28 passed, 2 skipped in 21.04s\n"), counts(28, 1, 2));
        assert_eq!(parse_summary("29 passed in 87.51s (0:01:27)\n"), counts(29, 0, 0));
        assert_eq!(parse_summary("1 error in 2.64s"), counts(0, 1, 0));
    }
}
