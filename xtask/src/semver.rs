//! Compares the public API of every crate with the releases, using `cargo semver-checks`.
//!
//! By default, that tool rebuilds the dependencies for each crate, so this module generates the rustdoc JSON for it,
//! once per revision. For the current revision, the same pass reports rustdoc's warnings.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::step::{Counts, run_command};
use crate::{cargo, create_empty_dir, moved_modules, target_dir, tools};

/// The commit of the last release.
pub(crate) const LAST_RELEASE: &str = "90f53199";

/// The other commits whose API must keep working.
pub(crate) const EARLIER_RELEASES: &[&str] =
    &["8f4f13f", "a9be2f9b", "8c6ad1e6", "250aee7e", "dceb7f4b", "09d7463a", "85231092", "78a96d8f"];

/// The version of `cargo-semver-checks` that CI installs. It must support the toolchain's rustdoc format.
const SEMVER_CHECKS_VERSION: &str = "0.51.0";

/// Fails if the public API of any crate has a breaking change since one of `releases`, or if rustdoc warns about any
/// item of a library.
pub(crate) fn check(root: &Path, releases: &[&str], counts: &mut Counts) -> Result<(), String> {
    let work_dir = target_dir(root).join("semver");
    let current = rustdoc_json(root, &work_dir.join("current"), "--deny=warnings")?;
    let Some(tool) = find_semver_checks(root, &work_dir)? else {
        counts.skip("API compatibility: run `cargo install --locked cargo-semver-checks`");
        return Ok(());
    };
    let mut broken = Vec::new();
    for commit in releases {
        let Some(release) = export_release(root, commit, &work_dir)? else {
            counts.skip(&format!("API compatibility: this checkout does not contain commit {commit}"));
            continue;
        };
        for library in libraries(&release)? {
            for (name, baseline) in moved_modules::baselines(&release.join("api"), &library)? {
                let mut command = Command::new(&tool);
                command.args(["semver-checks", "--quiet", "--release-type", "minor"]);
                command.arg("--baseline-rustdoc").arg(baseline);
                match run_command(command.arg("--current-rustdoc").arg(current.join(format!("{name}.json"))))
                {
                    Ok(()) => counts.passed += 1,
                    Err(_) => broken.push(format!("{name} (since {commit})")),
                }
            }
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
    install.env_remove("CARGO_TARGET_DIR");
    run_command(install.arg("--root").arg(work_dir).env("CARGO_PROFILE_DEV_DEBUG", "false"))?;
    Ok(Some(local))
}

/// Extracts the files of `commit` into a directory under `work_dir`, with their rustdoc JSON in `api/`. Returns `None` if the
/// git history is not available.
fn export_release(root: &Path, commit: &str, work_dir: &Path) -> Result<Option<PathBuf>, String> {
    let release = work_dir.join(commit);
    if release.join("api").exists() {
        return Ok(Some(release));
    }
    if !extract(root, commit, &release)? {
        return Ok(None);
    }
    let json = rustdoc_json(&release, &work_dir.join("releases"), "--cap-lints=allow")?;
    fs::rename(&json, release.join("api"))
        .map_err(|error| format!("cannot move `{}`: {error}", json.display()))?;
    Ok(Some(release))
}

/// Replaces `directory` with the files of a Git commit or tree. Returns `false` if the checkout does not contain it.
pub(crate) fn extract(root: &Path, tree: &str, directory: &Path) -> Result<bool, String> {
    create_empty_dir(directory)?;
    let archive = directory.with_extension("tar");
    let mut git = Command::new("git");
    git.current_dir(root).args(["archive", tree, "--output"]).arg(&archive).stderr(Stdio::null());
    if run_command(&mut git).is_err() {
        return Ok(false);
    }

    // The releases share their dependencies' builds. With `-m` the files are new, so Cargo does not reuse another release's
    // own crates.
    run_command(Command::new("tar").arg("-xmf").arg(&archive).arg("-C").arg(directory))?;
    let _ = fs::remove_file(&archive);
    Ok(true)
}

/// Generates rustdoc JSON for a workspace's libraries, and returns its directory.
fn rustdoc_json(workspace: &Path, target: &Path, lint_flag: &str) -> Result<PathBuf, String> {
    let mut command = cargo(workspace);
    command
        .args([
            "doc",
            "--workspace",
            "--lib",
            "--no-deps",
            "--locked",
            "--keep-going",
            "--quiet",
            "--target-dir",
        ])
        .arg(target);
    // The same flags that `cargo semver-checks` uses.
    command.env("RUSTC_BOOTSTRAP", "1").env(
        "RUSTDOCFLAGS",
        format!("-Z unstable-options --output-format=json --document-private-items --document-hidden-items {lint_flag}"),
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
            name => format!("anachron_{}", name.replace('-', "_")),
        })
        .collect();
    names.sort();
    Ok(names)
}
