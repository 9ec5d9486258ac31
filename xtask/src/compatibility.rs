//! Checks that Rust programs outside the workspace, including those written for the last release, still compile.
//!
//! `cargo semver-checks` compares the public API of every crate with [`RELEASE`]. By default it rebuilds the
//! dependencies for each crate, so this module generates the rustdoc JSON for it, once per workspace.
//!
//! This module also lints the repository's separate workspaces, and tests the examples that are outside the main
//! workspace.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cargo_tests::run_tests;
use crate::step::{Counts, run_command};
use crate::{cargo, target_dir, tools};

/// The commit of the last release, whose API must keep working.
const RELEASE: &str = "8f4f13f";

/// The version of `cargo-semver-checks` that CI installs. It must support the toolchain's rustdoc format.
const SEMVER_CHECKS_VERSION: &str = "0.51.0";

/// Fails if the public API of any crate has a breaking change since the last release.
pub(crate) fn check_semver(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let work_dir = target_dir(root).join("semver");
    let Some(tool) = find_semver_checks(root, &work_dir)? else {
        counts.skip("API compatibility: run `cargo install --locked cargo-semver-checks`");
        return Ok(());
    };
    let Some(release) = export_release(root, &work_dir)? else {
        counts.skip(&format!("API compatibility: this checkout does not contain commit {RELEASE}"));
        return Ok(());
    };
    let baseline = rustdoc_json(&release, &work_dir.join("baseline"))?;
    let current = rustdoc_json(root, &work_dir.join("current"))?;
    let mut broken = Vec::new();
    for name in libraries(&release)? {
        let file = format!("{name}.json");
        let mut command = Command::new(&tool);
        command.args(["semver-checks", "--quiet", "--release-type", "minor"]);
        command
            .arg("--baseline-rustdoc")
            .arg(baseline.join(&file))
            .arg("--current-rustdoc")
            .arg(current.join(&file));
        match run_command(&mut command) {
            Ok(()) => counts.passed += 1,
            Err(_) => broken.push(name),
        }
    }
    counts.failed += broken.len() as u64;
    if broken.is_empty() { Ok(()) } else { Err(format!("breaking changes in {}", broken.join(", "))) }
}

/// Finds `cargo-semver-checks`, or builds it if `ANACHRON_INSTALL=1`.
fn find_semver_checks(root: &Path, work_dir: &Path) -> Result<Option<PathBuf>, String> {
    let name = PathBuf::from("cargo-semver-checks");
    let local = work_dir.join("bin").join(&name);
    let is_installed = |tool: &PathBuf| Command::new(tool).arg("--version").output().is_ok();
    if let Some(tool) = [name, local.clone()].into_iter().find(is_installed) {
        return Ok(Some(tool));
    }
    if !tools::may_install() {
        return Ok(None);
    }
    // Build without optimizations, which would cost more compile time than they save at run time.
    let mut install = cargo(root);
    install.args([
        "install",
        "--quiet",
        "--locked",
        "--debug",
        "cargo-semver-checks",
        "--version",
        SEMVER_CHECKS_VERSION,
    ]);
    install.args(["--config", r#"profile.dev.package."*".opt-level=0"#]);
    run_command(install.arg("--root").arg(work_dir).env("CARGO_PROFILE_DEV_DEBUG", "false"))?;
    Ok(Some(local))
}

/// Extracts the files of the last release into `work_dir`. Returns `None` if the git history is not
/// available.
fn export_release(root: &Path, work_dir: &Path) -> Result<Option<PathBuf>, String> {
    let release = work_dir.join(RELEASE);
    if release.join("Cargo.toml").exists() {
        return Ok(Some(release));
    }
    fs::create_dir_all(&release)
        .map_err(|error| format!("cannot create `{}`: {error}", release.display()))?;
    let archive = work_dir.join("release.tar");
    let mut git = Command::new("git");
    git.current_dir(root).args(["archive", RELEASE, "--output"]).arg(&archive).stderr(Stdio::null());
    if run_command(&mut git).is_err() {
        return Ok(None);
    }
    run_command(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(&release))?;
    Ok(Some(release))
}

/// Generates rustdoc JSON for a workspace's libraries, and returns its directory.
fn rustdoc_json(workspace: &Path, target: &Path) -> Result<PathBuf, String> {
    let mut command = cargo(workspace);
    command
        .args(["doc", "--workspace", "--lib", "--no-deps", "--locked", "--quiet", "--target-dir"])
        .arg(target);
    // The same flags that `cargo semver-checks` uses.
    command.env("RUSTC_BOOTSTRAP", "1").env(
        "RUSTDOCFLAGS",
        "-Z unstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow",
    );
    run_command(&mut command)?;
    Ok(target.join("doc"))
}

/// Returns the names of the public library crates in a workspace's `crates/`.
fn libraries(workspace: &Path) -> Result<Vec<String>, String> {
    let entries =
        fs::read_dir(workspace.join("crates")).map_err(|error| format!("cannot list the crates: {error}"))?;
    let libraries = entries.flatten().filter(|entry| entry.path().join("src/lib.rs").exists());
    let mut names: Vec<String> = libraries
        .filter(|entry| entry.file_name() != "test-support")
        .map(|entry| match entry.file_name().to_string_lossy().as_ref() {
            "anachron" => "anachron".to_owned(),
            name => format!("anachron_{name}"),
        })
        .collect();
    names.sort();
    Ok(names)
}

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

/// Checks the formatting and lints of the separate workspaces: the comparison benchmarks, the fuzz targets and
/// the WebAssembly module.
pub(crate) fn check_separate_workspaces(root: &Path, counts: &mut Counts) -> Result<(), String> {
    for workspace in
        ["comparisons/checkers", "comparisons/checkers/end-to-end", "comparisons/simulators", "fuzz", "wasm"]
    {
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
    }
    Ok(())
}

/// Compiles the library with selected features, lints and tests the `raft-rs` and `omnipaxos` examples, and
/// compiles the programs that were written for the last release.
///
/// Unlike in a workspace build, Cargo does not unify their features with those of the CLI crate.
pub(crate) fn check_dependents(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let cargo_command = |subcommand: &str, manifest: &Path| external_cargo(root, subcommand, manifest);
    // The default features are covered by the examples below.
    for features in ["", "html,serde"] {
        let mut command = cargo_command("check", &root.join("crates/anachron/Cargo.toml"));
        run_command(command.args(["--locked", "--no-default-features", "--features", features]))?;
    }
    for example in ["raft-rs", "omnipaxos"] {
        let manifest = root.join("examples").join(example).join("Cargo.toml");
        run_command(cargo(root).args(["fmt", "--check", "--manifest-path"]).arg(&manifest))?;
        run_command(cargo_command("clippy", &manifest).args(["--all-targets", "--", "-D", "warnings"]))?;
        run_tests(&mut cargo_command("test", &manifest), counts)?;
    }

    let programs = root.join("../shared/inputs/library");
    if !programs.is_dir() {
        counts.skip("programs written for the last release: `../shared` not found");
        return Ok(());
    }
    let copy = target_dir(root).join("dependents/programs");
    let _ = fs::remove_dir_all(&copy);
    run_command(Command::new("cp").args(["-R", "-L"]).arg(&programs).arg(&copy))?;
    run_command(Command::new("chmod").args(["-R", "u+w"]).arg(&copy))?;
    let manifest = copy.join("Cargo.toml");
    let update_error = |error| format!("cannot update `{}`: {error}", manifest.display());
    let text =
        fs::read_to_string(&manifest).map_err(update_error)?.replace("CHECKOUT", &root.to_string_lossy());
    // Remove the programs' own profiles, so that they reuse the dependencies that were just checked.
    fs::write(&manifest, text.split("\n[profile").next().unwrap_or_default()).map_err(update_error)?;
    run_command(cargo_command("check", &manifest).args(["--workspace", "--all-targets"]))?;
    counts.passed += 1;
    Ok(())
}
