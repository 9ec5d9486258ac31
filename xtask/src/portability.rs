//! Checks that the repository can be cloned on Windows and macOS, and that the clone compiles there without warnings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::skips::record_skip;
use crate::step::{command_output, run_command};
use crate::{cargo, target_dir, tools};

pub(crate) const WINDOWS: &str = "x86_64-pc-windows-msvc";
const MACOS: &str = "aarch64-apple-darwin";

/// A toolchain for machines where rustup has not installed a target. Its sources serve for targets that it has no library for.
const CONDA_TOOLCHAIN: [&str; 5] = [
    "rust=1.96.0",
    "rust-src=1.96.0",
    "rust-std-x86_64-unknown-linux-gnu=1.96.0",
    "rust-std-x86_64-pc-windows-msvc=1.96.0",
    "rust-std-aarch64-apple-darwin=1.96.0",
];

/// The longest path in the repository that leaves room for a student's directory within the 260 characters of Windows.
const MAX_PATH_LENGTH: usize = 160;

/// Checks that every platform allows the names of all files.
pub(crate) fn check_file_names(root: &Path) -> Result<(), String> {
    let paths = command_output(Command::new("git").current_dir(root).args(["ls-files", "-z"]))?;
    let problems = name_problems(paths.split_terminator('\0'));
    if !problems.is_empty() {
        return Err(format!("these files cannot be checked out on every platform:\n{}", problems.join("\n")));
    }
    Ok(())
}

pub(crate) fn check_windows(root: &Path) -> Result<(), String> {
    compile(root, WINDOWS)
}

pub(crate) fn check_macos(root: &Path) -> Result<(), String> {
    compile(root, MACOS)
}

fn compile(root: &Path, target: &str) -> Result<(), String> {
    let Some(sysroot) = toolchain(root, target)? else {
        record_skip(&format!("portability: run `rustup target add {target}`"));
        return Ok(());
    };
    let mut command = cargo(&clone_without_links(root)?);
    command.args(["check", "--quiet", "--locked", "--target", target, "--target-dir"]);
    command.arg(target_dir(root).join("portability")).env("RUSTC", rustc(&sysroot));
    run_command(command.env("RUSTFLAGS", "-D warnings"))?;
    Ok(())
}

/// Clones the last commit with the settings of Git for Windows, into a path with a space, or updates that clone.
pub(crate) fn clone_without_links(root: &Path) -> Result<PathBuf, String> {
    let clone = target_dir(root).join("student clone");
    let git = |dir: &Path| {
        let mut command = Command::new("git");
        command.current_dir(dir).args(["-c", "core.symlinks=false", "-c", "core.autocrlf=true"]);
        command
    };
    run_command(git(root).args(["init", "--quiet"]).arg(&clone))?;
    run_command(git(&clone).args(["fetch", "--quiet", "--depth=1"]).arg(root).arg("HEAD"))?;
    run_command(git(&clone).args(["checkout", "--quiet", "--force", "--detach", "FETCH_HEAD"]))?;
    Ok(clone)
}

/// Returns the root of the default toolchain if it has the standard library for `target`, and otherwise that of
/// [`CONDA_TOOLCHAIN`], if it is available.
pub(crate) fn toolchain(root: &Path, target: &str) -> Result<Option<PathBuf>, String> {
    toolchain_from(root, target, &CONDA_TOOLCHAIN)
}

/// Like [`toolchain`], with other conda packages.
pub(crate) fn toolchain_from(
    root: &Path,
    target: &str,
    packages: &[&str],
) -> Result<Option<PathBuf>, String> {
    let default = PathBuf::from(command_output(Command::new("rustc").args(["--print", "sysroot"]))?.trim());
    if has_library(&default, target) { Ok(Some(default)) } else { tools::conda_environment(root, packages) }
}

pub(crate) fn has_library(sysroot: &Path, target: &str) -> bool {
    sysroot.join("lib/rustlib").join(target).join("lib").is_dir()
}

pub(crate) fn rustc(sysroot: &Path) -> PathBuf {
    sysroot.join("bin/rustc")
}

/// Describes each path that Windows rejects, or that collides with another where names ignore case.
///
/// The rules are those of Microsoft's "Naming Files, Paths, and Namespaces".
fn name_problems<'a>(paths: impl Iterator<Item = &'a str>) -> Vec<String> {
    let is_device = |name: &str| {
        let stem = name.split('.').next().unwrap_or_default().trim_end().to_lowercase();
        let number = stem.strip_prefix("com").or(stem.strip_prefix("lpt"));
        ["con", "prn", "aux", "nul", "conin$", "conout$"].contains(&&*stem)
            || number
                .is_some_and(|number| number.chars().count() == 1 && number.chars().all(char::is_numeric))
    };
    let is_malformed = |name: &str| {
        name.ends_with(['.', ' ']) || name.contains(|c: char| c < ' ' || r#"<>:"\|?*"#.contains(c))
    };
    let (mut problems, mut spellings) = (Vec::new(), BTreeMap::new());
    for path in paths {
        if path.split('/').any(|name| is_device(name) || is_malformed(name)) {
            problems.push(format!("{path}: Windows does not allow this name"));
        }
        if path.chars().count() > MAX_PATH_LENGTH {
            problems.push(format!("{path}: longer than {MAX_PATH_LENGTH} characters"));
        }
        for prefix in path.match_indices('/').map(|(end, _)| &path[..end]).chain([path]) {
            let first = *spellings.entry(prefix.to_lowercase()).or_insert(prefix);
            if first != prefix {
                problems.push(format!("{prefix}: differs from {first} only in case"));
            }
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_names_that_cannot_be_checked_out() {
        let count = |paths: &[&str]| name_problems(paths.iter().copied()).len();
        for path in [
            "a/nul.jsonl",
            "AUX/a",
            "com1.tar.gz",
            "Con .txt",
            "a:b",
            "a/b?",
            "dot./a",
            "a ",
            &"x".repeat(200),
        ] {
            assert_eq!(count(&[path]), 1, "{path}");
        }
        assert_eq!(count(&["docs/a.md", "Docs/b.md"]), 1);
        assert_eq!(
            count(&["null.json", "nul-byte.jsonl", "com10", "common/a.rs", "common/b.rs", ".ci/run"]),
            0
        );
    }
}
