//! The interpreter and the package that a Python client needs.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anachron_vocabulary::Diagnostic;

use super::Error;

/// The paths and contents of the Python package's modules, so that a Python client works without installing it.
pub(super) const PACKAGE: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/python.rs"));

/// Returns the path of the Python interpreter itself. The `python3` on `PATH` may be a wrapper script that starts slowly and
/// depends on the environment.
pub(super) fn find_interpreter() -> Result<PathBuf, Error> {
    let output = Command::new("python3")
        .args(["-c", "import sys; print(sys.executable)"])
        .stdin(Stdio::null())
        .output();
    match output.ok().filter(|output| output.status.success()) {
        Some(output) => Ok(String::from_utf8_lossy(&output.stdout).trim_end().into()),
        None => Err(Error::Invalid(
            Diagnostic::new("the clients need Python, but `python3` cannot be run")
                .with_hint("add it to `PATH`"),
        )),
    }
}
