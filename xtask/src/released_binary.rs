//! Compares the results of the current binary with those of the last release's.
//!
//! `cargo xtask test "last release's binary"` builds the last release, and runs 1,000 journeys and all its scenarios with both
//! binaries. Exit codes and JSON values must be the same, apart from text for people. List a correction, with the wrong result
//! that it corrects, in `crates/cli/tests/it/journeys/released.rs`.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use crate::releases::{LAST_RELEASE, extract};
use crate::skips::record_skip;
use crate::step::run_command;
use crate::{binary, cargo, cargo_tests, target_dir};

/// The environment variable that names the release's binary. If the user has set it, the release is not built.
const PROGRAM_VAR: &str = "ANACHRON_RELEASED_PROGRAM";

/// The last release.
#[derive(Clone)]
pub(crate) struct Release {
    /// The directory that holds its files.
    pub(crate) files: PathBuf,
    pub(crate) program: PathBuf,
}

/// Runs the tests in `crates/cli/tests/it/journeys/released.rs`.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let Some(Release { files, program }) = prepare(root)? else { return Ok(()) };

    let mut test = cargo_tests::test_workspace(root);
    test.args(["--tests", "--", "--nocapture", "results_of_the_last_release"]);
    test.env(cargo_tests::ALL_CASES_VAR, "1")
        .env(binary::PROGRAM_VAR, binary::find_or_build_optimized(root)?);
    test.env(PROGRAM_VAR, program).env("ANACHRON_RELEASED_SCENARIOS", files.join("scenarios"));
    cargo_tests::run_tests(&mut test)
}

/// Extracts and builds the last release, once for all steps. Records a skip if the checkout does not contain it.
pub(crate) fn prepare(root: &Path) -> Result<Option<Release>, String> {
    static PREPARED: OnceLock<Release> = OnceLock::new();
    if let Some(release) = PREPARED.get() {
        return Ok(Some(release.clone()));
    }
    let files = target_dir(root).join("last-release");
    if !extract(root, LAST_RELEASE, &files)? {
        record_skip(&format!("last release's binary: this checkout does not contain commit {LAST_RELEASE}"));
        return Ok(None);
    }
    let program = find_or_build(root, &files, PROGRAM_VAR)?;
    Ok(Some(PREPARED.get_or_init(|| Release { files, program }).clone()))
}

/// Returns the binary that an environment `variable` names, or else builds the optimized one of the files in `workspace`.
pub(crate) fn find_or_build(root: &Path, workspace: &Path, variable: &str) -> Result<PathBuf, String> {
    if let Some(path) = env::var_os(variable) {
        return Ok(root.join(path));
    }
    let target = workspace.join("target");
    run_command(
        cargo(workspace).args(["build", "--quiet", "--release", "--locked", "--target-dir"]).arg(&target),
    )?;
    Ok(target.join("release").join(binary::file_name()))
}
