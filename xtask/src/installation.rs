//! Tests the crates, the release archive and the Python packages by installing them as a user would.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use crate::dist::{self, Distribution, VERSION};
use crate::skips::record_skip;
use crate::step::{command_line, command_output, run_command};
use crate::{binary, cargo, create_empty_dir, target_dir, tools};

/// A built-in scenario that is not linearizable.
const SCENARIO: &str = "lost-acked-write-on-failover";

/// A few of the files that the archive must have besides the binary.
const ARCHIVE_FILES: [&str; 6] = [
    "man/anachron.1",
    "man/anachron-run.1",
    "completions/anachron.bash",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    dist::THIRD_PARTY_LICENCES,
];

/// Makes the Cargo builds of `command` use `work_dir`, and turns off optimization, which has no effect on which files a build
/// needs. The archive's binary covers optimized code.
fn unoptimized<'a>(command: &'a mut Command, work_dir: &Path) -> &'a mut Command {
    command
        .env("CARGO_TARGET_DIR", work_dir)
        .envs([("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0"), ("CARGO_PROFILE_RELEASE_LTO", "off")])
}

/// Packages and verifies every crate as for crates.io, installs the binary from the packages, and runs the
/// catalogue with it.
pub(crate) fn check_crates(root: &Path) -> Result<(), String> {
    // Build outside the checkout, so that a file missing from a package causes an error.
    let work_dir = env::temp_dir().join(format!("anachron-packages-{}", std::process::id()));
    create_empty_dir(&work_dir)?;
    let result = install_from_crates(root, &work_dir).and_then(|anachron| {
        run_smoke_test(&mut Command::new(&anachron))?;
        command_output(Command::new(&anachron).current_dir(&work_dir).arg("catalogue"))
    });
    let _ = fs::remove_dir_all(&work_dir);
    result?;
    Ok(())
}

/// Runs `cargo install anachron-cli` against a local registry, and returns the path of the binary.
fn install_from_crates(root: &Path, work_dir: &Path) -> Result<PathBuf, String> {
    let mut package = cargo(root);
    package.args(["package", "--workspace", "--locked", "--allow-dirty", "--quiet"]);
    run_command(unoptimized(&mut package, work_dir).env("CARGO_PROFILE_DEV_DEBUG", "false"))?;

    let registry = work_dir.join("registry");
    dist::vendor(root, &registry)?;
    for file in dist::files_in(&work_dir.join("package"))? {
        let Some(name) = dist::file_name(&file).strip_suffix(".crate").map(str::to_owned) else { continue };
        run_command(Command::new("tar").arg("-xzf").arg(&file).arg("-C").arg(&registry))?;
        let checksums = format!(r#"{{"files":{{}},"package":"{}"}}"#, dist::sha256(&file)?);
        dist::write(&registry.join(name).join(".cargo-checksum.json"), &checksums)?;
    }
    let mut install = cargo(work_dir);
    install.args(["install", "--quiet", "--locked", "anachron-cli", "--root"]).arg(work_dir);
    unoptimized(&mut install, work_dir).args(["--config", "source.crates-io.replace-with='packages'"]);
    run_command(install.args(["--config", &format!("source.packages.directory='{}'", registry.display())]))?;
    Ok(work_dir.join("bin").join(binary::file_name()))
}

/// Installs the last commit with `cargo install --git` and with `pip install git+URL`, outside the checkout, and runs a
/// scenario with each.
pub(crate) fn check_git_installs(root: &Path) -> Result<(), String> {
    // pip clones with `--filter=blob:none`. From a shallow local repository, Git then starts processes without end.
    if !is_full_clone(root) {
        record_skip("installation from Git: this checkout is not a full clone; run `git fetch --unshallow`");
        return Ok(());
    }

    let work_dir = env::temp_dir().join(format!("anachron-git-{}", std::process::id()));
    create_empty_dir(&work_dir)?;
    let result = install_from_git(&format!("file://{}", root.display()), &work_dir);
    let _ = fs::remove_dir_all(&work_dir);
    result?;
    Ok(())
}

/// Returns whether Git confirms that a checkout has its whole history.
fn is_full_clone(root: &Path) -> bool {
    let output =
        Command::new("git").current_dir(root).args(["rev-parse", "--is-shallow-repository"]).output();
    output.is_ok_and(|output| output.stdout.trim_ascii() == b"false")
}

fn install_from_git(url: &str, work_dir: &Path) -> Result<(), String> {
    let mut install = cargo(work_dir);
    install.args(["install", "--quiet", "--locked", "--git", url, "anachron-cli", "--root"]).arg(work_dir);
    run_command(unoptimized(&mut install, work_dir))?;
    run_smoke_test(&mut Command::new(work_dir.join("bin").join(binary::file_name())))?;

    let scripts = tools::create_venv(&work_dir.join("venv"))?;
    let mut pip = tools::pip_install(&scripts);
    run_command(unoptimized(&mut pip, work_dir).current_dir(work_dir).arg(format!("git+{url}")))?;
    run_smoke_test(Command::new(scripts.join("anachron")).env("PATH", &scripts))
}

/// Builds the distribution, installs the archive and the wheel in empty directories, and runs a scenario with
/// each. Later steps test the binary from the archive.
pub(crate) fn check_archive_and_wheel(root: &Path) -> Result<(), String> {
    let scripts = match dist::install_tools(root) {
        Ok(scripts) => scripts,
        Err(error) if tools::may_install() => return Err(error),
        Err(error) => {
            record_skip(&format!("archive and wheel: {error}"));
            return Ok(());
        }
    };
    let distribution = dist::build(root)?;
    let work_dir = target_dir(root).join("xtask/installed");
    create_empty_dir(&work_dir)?;

    let anachron = install_archive(&distribution, &scripts, &work_dir)?;
    run_smoke_test(Command::new(&anachron).env("PATH", ""))?;
    check_wheel(&distribution.wheel, &work_dir.join("venv"))?;
    if let Some(sdist) = &distribution.sdist {
        check_sdist(sdist, &scripts, &work_dir)?;
    }
    if cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        check_old_glibc(root, &anachron)?;
    }
    binary::select(anachron);
    Ok(())
}

/// Extracts the archive into `dir`, and returns the path of its binary.
fn install_archive(distribution: &Distribution, scripts: &Path, dir: &Path) -> Result<PathBuf, String> {
    extract(&distribution.archive, scripts, dir)?;
    let contents = dir.join(&distribution.archive_root);
    if let Some(missing) = ARCHIVE_FILES.iter().find(|file| !contents.join(file).is_file()) {
        return Err(format!("the archive has no `{missing}`"));
    }
    Ok(contents.join(binary::file_name()))
}

/// Installs the wheel in a new virtual environment, and tests its binary and Python package with nothing else on
/// `PATH`. Also checks that the wheel includes the third-party licences.
fn check_wheel(wheel: &Path, venv: &Path) -> Result<(), String> {
    let scripts = tools::create_venv(venv)?;
    run_command(tools::pip_install(&scripts).env("PATH", &scripts).arg("--no-index").arg(wheel))?;
    run_smoke_test(Command::new(scripts.join("anachron")).env("PATH", &scripts))?;
    let mut python = Command::new(scripts.join("python"));
    python.current_dir(venv).env("PATH", &scripts).env_remove(binary::PROGRAM_VAR).arg("-c");
    let verdict =
        command_output(python.arg(format!("import anachron; print(anachron.run({SCENARIO:?}).verdict)")))?;
    if verdict.trim() != "not-linearizable" {
        return Err(format!(
            "the Python package gave the verdict `{}` for `{SCENARIO}`, expected `not-linearizable`",
            verdict.trim()
        ));
    }
    let script = "import importlib.metadata as m; print(*m.files('anachron'))";
    let files = command_output(Command::new(scripts.join("python")).current_dir(venv).args(["-c", script]))?;
    if !files.contains(dist::THIRD_PARTY_LICENCES) {
        return Err(format!("the wheel has no `{}`", dist::THIRD_PARTY_LICENCES));
    }
    Ok(())
}

/// Checks that the source distribution is a valid workspace, and that it contains an embedded scenario. In
/// the checkout, the embedded files are reached through symbolic links.
fn check_sdist(sdist: &Path, scripts: &Path, dir: &Path) -> Result<(), String> {
    extract(sdist, scripts, dir)?;
    let sources = dir.join(format!("anachron-{VERSION}"));
    command_output(cargo(&sources).args([
        "tree",
        "--locked",
        "--quiet",
        "--manifest-path",
        "crates/cli/Cargo.toml",
    ]))?;
    let scenario = format!("crates/loader/embedded/scenarios/{SCENARIO}.json");
    if !sources.join(&scenario).is_file() {
        return Err(format!("the source distribution has no `{scenario}`"));
    }
    Ok(())
}

/// Runs the binary with the C library of CentOS 7.
fn check_old_glibc(root: &Path, anachron: &Path) -> Result<(), String> {
    let Some(prefix) = tools::conda_environment(root, &["sysroot_linux-64=2.17"])? else {
        record_skip("running the archive with glibc 2.17: needs `micromamba` and `ANACHRON_INSTALL=1`");
        return Ok(());
    };
    let libraries = prefix.join("x86_64-conda-linux-gnu/sysroot/lib64");
    let mut loader = Command::new(libraries.join("ld-linux-x86-64.so.2"));
    run_smoke_test(loader.arg("--library-path").arg(&libraries).arg(anachron))?;
    Ok(())
}

/// Runs [`SCENARIO`] in an empty directory outside the checkout, and checks that it finds a violation and writes a
/// complete HTML report.
fn run_smoke_test(anachron: &mut Command) -> Result<(), String> {
    let dir = env::temp_dir().join(format!("anachron-installed-{}", std::process::id()));
    create_empty_dir(&dir)?;
    anachron.current_dir(&dir).args(["run", SCENARIO, "--report", "run.html"]).stderr(Stdio::inherit());
    let output =
        anachron.output().map_err(|error| format!("cannot run `{}`: {error}", command_line(anachron)));
    let report = fs::read_to_string(dir.join("run.html")).unwrap_or_default();
    let _ = fs::remove_dir_all(&dir);
    let output = output?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    if output.status.code() != Some(1) || !stdout.contains("NOT LINEARIZABLE") {
        return Err(format!(
            "`{}` found no violation ({}):\n{stdout}",
            command_line(anachron),
            output.status
        ));
    }
    if !report.contains("</html>") {
        return Err(format!("`{}` wrote an incomplete report, or none", command_line(anachron)));
    }
    Ok(())
}

fn extract(archive: &Path, scripts: &Path, dir: &Path) -> Result<(), String> {
    let script = "import shutil, sys; shutil.unpack_archive(*sys.argv[1:])";
    run_command(tools::command_in(scripts, "python").args(["-c", script]).arg(archive).arg(dir))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_repository_with_its_history_is_a_full_clone() {
        let dir = env::temp_dir().join(format!("anachron-full-clone-{}", std::process::id()));
        create_empty_dir(&dir).unwrap();
        assert!(!is_full_clone(&dir));

        run_command(Command::new("git").current_dir(&dir).args(["init", "--quiet"])).unwrap();
        assert!(is_full_clone(&dir));
        // This file lists the commits whose parents a shallow clone lacks.
        fs::write(dir.join(".git/shallow"), "1".repeat(40) + "\n").unwrap();
        assert!(!is_full_clone(&dir));
        fs::remove_dir_all(dir).unwrap();
    }
}
