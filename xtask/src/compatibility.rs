//! Checks the Rust programs outside the workspace: the separate workspaces, and programs written for a release.

use std::path::Path;
use std::process::Command;

use crate::cargo_tests::run_tests;
use crate::semver::LAST_RELEASE;
use crate::step::{Counts, command_line, run_command};
use crate::tools::succeeds;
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
    separate_workspaces().try_for_each(|workspace| lint(root, workspace, counts))
}

/// Lints the separate workspaces whose Rust files changed since the last release, or all of them if Git cannot tell.
///
/// The others use only the released API, and the release tier lints them too.
pub(crate) fn lint_changed_workspaces(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let is_changed = |workspace: &&str| {
        let mut git = Command::new("git");
        git.current_dir(root).args(["diff", "--quiet", LAST_RELEASE, "--", &format!("{workspace}/*.rs")]);
        let nested = separate_workspaces().filter(|other| other.starts_with(&format!("{workspace}/")));
        git.args(nested.map(|other| format!(":!{other}")));
        !succeeds(&mut git)
    };
    separate_workspaces().filter(is_changed).try_for_each(|workspace| lint(root, workspace, counts))
}

fn separate_workspaces() -> impl Iterator<Item = &'static str> {
    TOOL_WORKSPACES.into_iter().chain(EXAMPLE_WORKSPACES)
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

/// Compiles the library with each optional feature, tests the `raft-rs` and `omnipaxos` examples, and runs the
/// programs that were written for a release.
pub(crate) fn check_dependents(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let cargo_command =
        |subcommand: &str, dir: &str| external_cargo(root, subcommand, &root.join(dir).join("Cargo.toml"));
    // The default features are covered by the examples below.
    check_features(root, &["", "html,serde", "programs", "clusters", "site"], counts)?;
    for example in EXAMPLE_WORKSPACES {
        run_tests(&mut cargo_command("test", example), counts)?;
    }
    run_released_programs(root, counts)
}

/// Runs the programs that were written for a release, because one that compiles can still panic.
pub(crate) fn run_released_programs(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let manifest = root.join("xtask/released-programs/Cargo.toml");
    // These programs use deprecated names on purpose, so Cargo's warnings are shown only if it fails.
    output_of(external_cargo(root, "build", &manifest).args(["--workspace", "--all-targets"]))?;
    // Whether a racy data structure misbehaves depends on the machine's scheduler.
    output_of(external_cargo(root, "test", &manifest).args([
        "--workspace",
        "--tests",
        "--",
        "--skip",
        "racy",
    ]))?;
    for ReleasedRun { program, arguments, expected } in RELEASED_RUNS {
        let mut command = Command::new(target_dir(root).join("dependents/debug").join(program));
        let output =
            output_of(command.current_dir(root).env("PANICS", "1").args(arguments.split_whitespace()))?;
        if !output.contains(expected) {
            return Err(format!("`{program} {arguments}` did not print `{expected}`:\n{output}"));
        }
        counts.passed += 1;
    }
    Ok(())
}

/// A command of a released program, and part of its output.
struct ReleasedRun {
    program: &'static str,
    arguments: &'static str,
    expected: &'static str,
}

const RELEASED_RUNS: &[ReleasedRun] = &[
    ReleasedRun { program: "environment", arguments: "", expected: "leader-saturation: 5 nodes" },
    ReleasedRun {
        program: "raftkv",
        arguments: "sweep scenarios/lamport-1-5-1.json - 3",
        expected: "0 of 3",
    },
    ReleasedRun {
        program: "raftkv",
        arguments: "run scenarios/lost-acked-write-on-failover.json -",
        expected: "\nrun ",
    },
];

/// Returns the standard output of a command that must succeed.
fn output_of(command: &mut Command) -> Result<String, String> {
    let line = command_line(command);
    let output = command.output().map_err(|error| format!("cannot run `{line}`: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    if !output.status.success() {
        return Err(format!("`{line}` failed:\n{stdout}{}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok(stdout.into_owned())
}
