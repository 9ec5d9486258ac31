//! Builds the binary for Windows and for Arm Linux, and tests it under Wine and QEMU.
//!
//! Each is an unoptimized build with the profile `quick`, from a clone without symbolic links.

mod comparison;
mod windows;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::skips::record_skip;
use crate::step::{command_output, run_command};
use crate::tools::Tool;
use crate::{cargo, fingerprints, portability, target_dir, tools};
use comparison::Comparison;

pub(crate) use windows::check as check_windows;

const ARM: &str = "aarch64-unknown-linux-gnu";
const ARM_LINKER: &str = "aarch64-linux-gnu-gcc";
const ARM_TOOLS: [Tool; 2] =
    [(&["qemu-aarch64"], "qemu-user"), (&[ARM_LINKER], "gcc-aarch64-linux-gnu libc6-dev-arm64-cross")];

/// QEMU is slow, so it replays only one in this many of the pinned runs.
const ARM_SAMPLE_INTERVAL: usize = 8;

/// The way to run a binary that was built for some platform.
struct Runner {
    /// The emulator and its arguments, if any, followed by the binary.
    words: Vec<OsString>,
    variables: Vec<(&'static str, OsString)>,
    /// The Python interpreter that the binary can start.
    python: OsString,
}

impl Runner {
    fn command(&self) -> Command {
        let mut command = Command::new(&self.words[0]);
        command.args(&self.words[1..]).envs(self.variables.iter().cloned());
        // Wine would pass this on, and the binary would take it for a sign of Git Bash.
        command.env_remove("SHELL");
        command
    }
}

pub(crate) fn check_arm(root: &Path) -> Result<(), String> {
    let Some(sysroot) = prerequisites(root, ARM, &ARM_TOOLS)? else { return Ok(()) };
    let binary = build(root, &sysroot, ARM, |command| {
        command.env("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER", ARM_LINKER);
    })?;
    let libc = command_output(Command::new(ARM_LINKER).arg("-print-file-name=libc.so.6"))?;
    let libraries = Path::new(libc.trim()).with_file_name("..");
    let words = vec!["qemu-aarch64".into(), "-L".into(), libraries.into(), binary.join("anachron").into()];
    let runner = Runner { words, variables: Vec::new(), python: "python3".into() };
    fingerprints::replay(root, &|| runner.command(), ARM_SAMPLE_INTERVAL)?;
    let mut comparison = Comparison::new(root, ARM, &runner)?;
    comparison.check_portable_commands();
    let suite = "grade assignment/suite.json --no-store --timeout 1h --bin PYTHON -- assignment/solution.py";
    comparison.expect(suite, 0, "100/100");
    // Unless the emulator is registered with the kernel, the binary cannot start itself.
    if Path::new("/proc/sys/fs/binfmt_misc/qemu-aarch64").exists() {
        comparison.check_artefacts();
    } else {
        comparison.expect("artefact paper figures.txt", 70, "emulator");
        comparison.omit("reproduce");
    }
    // This takes too long under QEMU, and has no code for a particular processor.
    comparison.omit("site");
    comparison.finish()
}

/// Returns the root of a toolchain for `target`, or records a skip if that or one of `tools` is missing.
fn prerequisites(root: &Path, target: &str, tools: &[Tool]) -> Result<Option<PathBuf>, String> {
    if let Some(missing) = tools::ensure_installed(tools) {
        record_skip(&format!("{target}: run `apt-get install {missing}`"));
        return Ok(None);
    }
    let sysroot = portability::toolchain(root, target)?;
    if sysroot.is_none() {
        record_skip(&format!("{target}: run `rustup target add {target}`"));
    }
    Ok(sysroot)
}

/// Builds the binary for `target`, and returns its directory.
fn build(
    root: &Path,
    sysroot: &Path,
    target: &str,
    configure: impl FnOnce(&mut Command),
) -> Result<PathBuf, String> {
    let build_dir = target_dir(root).join("emulation");
    let mut command = cargo(&portability::clone_without_links(root)?);
    command.args(["build", "--quiet", "--locked", "--profile", "quick", "--target", target]);
    command.arg("--target-dir").arg(&build_dir);
    if !portability::has_library(sysroot, target) {
        command.env("RUSTC_BOOTSTRAP", "1").arg("-Zbuild-std");
    }
    configure(command.env("RUSTC", portability::rustc(sysroot)));
    run_command(&mut command)?;
    Ok(build_dir.join(target).join("quick"))
}
