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
use crate::step::run_command;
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

/// Runs the step with a sample of the cases.
pub(crate) fn run(root: &Path) -> Result<(), String> {
    run_with(root, &[])
}

/// Runs the step with all cases.
pub(crate) fn run_all_cases(root: &Path) -> Result<(), String> {
    run_with(root, &[(ALL_CASES_VAR, "1")])
}

fn run_with(root: &Path, variables: &[(&str, &str)]) -> Result<(), String> {
    let installed = tools::create_venv(&target_dir(root).join("python")).and_then(|scripts| {
        let requirements = root.join("python/tests/requirements.txt");
        run_command(tools::pip_install(&scripts).arg("-r").arg(requirements)).map(|()| scripts)
    });
    let scripts = match installed {
        Ok(scripts) => scripts,
        Err(error) if tools::may_install() => return Err(error),
        Err(error) => {
            record_skip(&format!("Python tests: {error}"));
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
        .envs(variables.iter().copied())
        .env(binary::PROGRAM_VAR, binary::find_or_build(root)?)
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("cannot run `pytest`: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    println!("{stdout}");
    stdout.lines().filter_map(|line| line.strip_prefix("SKIPPED ")).for_each(record_skip);
    if output.status.success() { Ok(()) } else { Err("the Python tests did not pass".to_owned()) }
}

/// Runs the notebook in `docs/` and saves its output, using the virtual environment that [`run`] created.
pub(crate) fn update_notebook(root: &Path) -> Result<(), String> {
    let mut pytest = Command::new(target_dir(root).join("python/bin/python"));
    pytest.current_dir(root).args(["-m", "pytest", "--quiet", "-k", "notebook"]).env("UPDATE_EXPECT", "1");
    run_command(pytest.env(binary::PROGRAM_VAR, binary::find_or_build(root)?))
}
