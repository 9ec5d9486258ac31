//! Compares the results of the current binary with those of the last release's.

use std::env;
use std::path::{Path, PathBuf};

use crate::semver::{LAST_RELEASE, extract};
use crate::step::{Counts, run_command};
use crate::{binary, cargo, cargo_tests, target_dir};

/// The environment variable that names the release's binary. If the user has set it, the release is not built.
const PROGRAM_VAR: &str = "ANACHRON_RELEASED_PROGRAM";

/// Runs the tests in `crates/cli/tests/it/journeys/released.rs`.
pub(crate) fn check(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let release = target_dir(root).join("last-release");
    if !extract(root, LAST_RELEASE, &release)? {
        counts.skip(&format!("last release's binary: this checkout does not contain commit {LAST_RELEASE}"));
        return Ok(());
    }
    let program = match env::var_os(PROGRAM_VAR) {
        Some(path) => root.join(path),
        None => build(&release)?,
    };

    let mut test = cargo(root);
    test.args(["test", "--quiet", "--locked", "--workspace", "--tests", "--"]);
    test.args(["--nocapture", "results_of_the_last_release"]);
    test.env(binary::PROGRAM_VAR, binary::find_or_build_optimized(root)?);
    test.env(PROGRAM_VAR, program).env("ANACHRON_RELEASED_SCENARIOS", release.join("scenarios"));
    cargo_tests::run_tests(&mut test, counts)
}

/// Builds the optimized binary of the files in `release`, and returns its path.
fn build(release: &Path) -> Result<PathBuf, String> {
    let target = release.join("target");
    run_command(
        cargo(release).args(["build", "--quiet", "--release", "--locked", "--target-dir"]).arg(&target),
    )?;
    Ok(target.join("release").join(binary::file_name()))
}
