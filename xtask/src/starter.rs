//! Tests the crate that `anachron new --crate` writes, exactly as a user gets it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::step::{command_output, run_command};
use crate::{binary, cargo, target_dir};

const NAME: &str = "my-store";

/// Type-checks the command and the test of the crate. `crates/anachron/tests/strategy.rs` runs its replica.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let (directory, _) = create(root)?;
    let mut command = starter_cargo(root, &directory);
    run_command(command.args(["check", "--quiet", "--locked", "--all-targets"]))
}

/// Runs the Cargo commands that `new --crate` prints, which optimize the library.
pub(crate) fn run_printed_commands(root: &Path) -> Result<(), String> {
    let (directory, output) = create(root)?;
    let commands: Vec<&str> = output.lines().filter_map(|line| line.trim().strip_prefix("cargo ")).collect();
    if commands.is_empty() {
        return Err(format!("`anachron new --crate` printed no command:\n{output}"));
    }
    for arguments in commands {
        run_command(starter_cargo(root, &directory).args(arguments.split(' ')))?;
    }
    Ok(())
}

/// Writes the crate, and returns its directory and what the command printed.
fn create(root: &Path) -> Result<(PathBuf, String), String> {
    let mut new = Command::new(binary::find_or_build(root)?);
    let directory = target_dir(root).join(NAME);
    let _ = fs::remove_dir_all(&directory);
    let output = command_output(new.current_dir(root).arg("new").arg(&directory).arg("--crate"))?;
    Ok((directory, output))
}

/// Returns a Cargo command in the crate's directory, whose build outlives that directory.
fn starter_cargo(root: &Path, directory: &Path) -> Command {
    let mut command = cargo(directory);
    command.env("CARGO_TARGET_DIR", target_dir(root).join("starter"));
    command
}
