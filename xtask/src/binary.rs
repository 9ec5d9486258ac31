//! Provides the `anachron` binary that the steps test.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use crate::step::run_command;
use crate::{cargo, cargo_tests, target_dir};

/// The environment variable that names the binary to test.
pub(crate) const PROGRAM_VAR: &str = "ANACHRON_PROGRAM";

static SELECTED: OnceLock<PathBuf> = OnceLock::new();

/// Makes later steps test the binary at `path`. [`PROGRAM_VAR`] takes
/// precedence.
pub(crate) fn select(path: PathBuf) {
    let _ = SELECTED.set(path);
}

/// Returns the binary that the user or an earlier step selected, if any.
fn selected() -> Option<PathBuf> {
    // Make the path absolute, because steps run the binary in other directories.
    let from_user = env::var_os(PROGRAM_VAR).and_then(|path| std::path::absolute(path).ok());
    from_user.or_else(|| SELECTED.get().cloned())
}

/// Returns the selected binary, or else builds the one that the Rust tests use.
pub(crate) fn find_or_build(root: &Path) -> Result<PathBuf, String> {
    if let Some(path) = selected() {
        return Ok(path);
    }
    cargo_tests::build(root)?;
    Ok(target_dir(root).join("ci").join(file_name()))
}

/// Returns the selected binary, or else builds the release binary.
pub(crate) fn find_or_build_optimized(root: &Path) -> Result<PathBuf, String> {
    if let Some(path) = selected() {
        return Ok(path);
    }
    run_command(cargo(root).args(["build", "--quiet", "--release", "--locked"]))?;
    Ok(target_dir(root).join("release").join(file_name()))
}

/// Returns the binary's file name on this platform.
pub(crate) fn file_name() -> String {
    format!("anachron{}", env::consts::EXE_SUFFIX)
}
