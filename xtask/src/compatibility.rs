//! Checks the code that depends on the workspace from outside: the separate workspaces, and the library with each set of features.

use std::path::Path;
use std::process::Command;

use crate::cargo_tests::run_tests;
use crate::step::{Counts, run_command};
use crate::{cargo, target_dir};

/// The separate workspaces of the comparison benchmarks, the fuzz targets and the WebAssembly module.
const TOOL_WORKSPACES: [&str; 6] = [
    "comparisons/checkers",
    "comparisons/checkers/end-to-end",
    "comparisons/protocols",
    "comparisons/simulators",
    "fuzz",
    "wasm",
];

/// The separate workspaces that test other projects' libraries.
const EXAMPLE_WORKSPACES: [&str; 2] = ["examples/raft-rs", "examples/omnipaxos"];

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
pub(crate) fn lint_all_workspaces(root: &Path, counts: &mut Counts) -> Result<(), String> {
    TOOL_WORKSPACES
        .into_iter()
        .chain(EXAMPLE_WORKSPACES)
        .try_for_each(|workspace| lint(root, workspace, counts))
}

fn lint(root: &Path, workspace: &str, counts: &mut Counts) -> Result<(), String> {
    let manifest = root.join(workspace).join("Cargo.toml");
    run_command(cargo(root).args(["fmt", "--check", "--manifest-path"]).arg(&manifest))?;
    let mut clippy = external_cargo(root, "clippy", &manifest);
    // Cargo looks for `.cargo/config.toml` in the working directory, and madsim needs a flag from there.
    clippy.current_dir(root.join(workspace)).args(["--config", "profile.dev.opt-level=0"]);
    clippy.args(["--config", r#"profile.dev.package."*".opt-level=0"#]);
    // Nothing is linked, so libFuzzer's C++ sources need not be compiled.
    clippy.env("CUSTOM_LIBFUZZER_PATH", "unused/libfuzzer.a");
    run_command(clippy.args(["--locked", "--all-targets", "--", "-D", "warnings"]))?;
    counts.passed += 1;
    Ok(())
}

/// Compiles the library with each set of features. A workspace build enables all of them, for the CLI crate.
pub(crate) fn check_features(root: &Path, sets: &[&str], counts: &mut Counts) -> Result<(), String> {
    for features in sets {
        let mut command = external_cargo(root, "check", &root.join("crates/anachron/Cargo.toml"));
        run_command(command.args(["--locked", "--no-default-features", "--features", features]))?;
        counts.passed += 1;
    }
    Ok(())
}

/// Compiles the library with each optional feature, and tests the `raft-rs` and `omnipaxos` examples.
pub(crate) fn check_dependents(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let cargo_command =
        |subcommand: &str, dir: &str| external_cargo(root, subcommand, &root.join(dir).join("Cargo.toml"));
    // The default features are covered by the examples below.
    check_features(root, &["", "html,serde", "artefacts", "programs", "clusters", "site"], counts)?;
    for example in EXAMPLE_WORKSPACES {
        run_tests(&mut cargo_command("test", example), counts)?;
    }
    Ok(())
}
