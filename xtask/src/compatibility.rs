//! Checks the code that depends on the workspace from outside: the separate workspaces, and the library with each set of features.

use std::path::Path;
use std::process::Command;

use crate::cargo_tests::run_tests;
use crate::skips::record_skip;
use crate::step::run_command;
use crate::{cargo, engine, portability, target_dir};

/// The separate workspaces that have tests: the examples that test other projects' libraries, and the benchmark of checkers.
const TESTED_WORKSPACES: [&str; 3] = ["examples/raft-rs", "examples/omnipaxos", "comparisons/checkers"];

/// The other separate workspaces: further benchmarks, the fuzz targets and the WebAssembly module.
const OTHER_WORKSPACES: [&str; 5] =
    ["comparisons/checkers/end-to-end", "comparisons/protocols", "comparisons/simulators", "fuzz", "wasm"];

/// A toolchain for machines where rustup has not installed the WebAssembly target.
const WASM_TOOLCHAIN: [&str; 3] =
    ["rust-std-wasm32-unknown-unknown=1.96.0", "rust-std-x86_64-unknown-linux-gnu=1.96.0", "rust=1.96.0"];

/// Returns a Cargo command for a program outside the workspace.
///
/// All such programs use one target directory and the same settings, so that they can share dependencies.
fn external_cargo(root: &Path, subcommand: &str, manifest: &Path) -> Command {
    let mut command = cargo(root);
    command.args([subcommand, "--quiet", "--manifest-path"]).arg(manifest);
    command.arg("--target-dir").arg(target_dir(root).join("dependents"));
    command.env("CARGO_PROFILE_DEV_DEBUG", "false");
    command
}

/// Lints all separate workspaces.
pub(crate) fn lint_workspaces(root: &Path) -> Result<(), String> {
    TESTED_WORKSPACES.into_iter().chain(OTHER_WORKSPACES).try_for_each(|workspace| lint(root, workspace))
}

fn lint(root: &Path, workspace: &str) -> Result<(), String> {
    let manifest = root.join(workspace).join("Cargo.toml");
    run_command(cargo(root).args(["fmt", "--check", "--manifest-path"]).arg(&manifest))?;
    let mut clippy = external_cargo(root, "clippy", &manifest);
    // Cargo looks for `.cargo/config.toml` in the working directory, and madsim needs a flag from there.
    clippy.current_dir(root.join(workspace)).args(["--config", "profile.dev.opt-level=0"]);
    clippy.args(["--config", r#"profile.dev.package."*".opt-level=0"#]);
    // Nothing is linked, so libFuzzer's C++ sources need not be compiled.
    clippy.env("CUSTOM_LIBFUZZER_PATH", "unused/libfuzzer.a");
    run_command(clippy.args(["--locked", "--all-targets", "--", "-D", "warnings"]))?;
    Ok(())
}

/// Compiles the library with each set of features. A workspace build enables all of them, for the CLI crate.
pub(crate) fn check_features(root: &Path, sets: &[&str]) -> Result<(), String> {
    for features in sets {
        let mut command = external_cargo(root, "check", &root.join("crates/anachron/Cargo.toml"));
        run_command(command.args(["--locked", "--no-default-features", "--features", features]))?;
    }
    Ok(())
}

/// Runs the tests of the separate workspaces.
pub(crate) fn test_workspaces(root: &Path) -> Result<(), String> {
    for workspace in TESTED_WORKSPACES {
        run_tests(external_cargo(root, "test", &root.join(workspace).join("Cargo.toml")).arg("--locked"))?;
    }
    Ok(())
}

/// Compiles the source of the WebAssembly module for its own target, where some crates have other code.
pub(crate) fn check_wasm(root: &Path) -> Result<(), String> {
    let Some(sysroot) = portability::toolchain_from(root, engine::TARGET, &WASM_TOOLCHAIN)? else {
        record_skip(&format!("WebAssembly crate: run `rustup target add {}`", engine::TARGET));
        return Ok(());
    };
    let mut command = external_cargo(root, "check", &root.join("wasm/Cargo.toml"));
    run_command(
        command.args(["--locked", "--target", engine::TARGET]).env("RUSTC", portability::rustc(&sysroot)),
    )
}
