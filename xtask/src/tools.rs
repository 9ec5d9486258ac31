//! Finds and installs the external programs that steps need.
//!
//! The tests install nothing outside the repository unless you set `ANACHRON_INSTALL=1`. With that setting, they install a
//! browser, database servers and emulators if you run them as root on Debian. If `micromamba` is available, they also install
//! `cargo-deny`, `actionlint`, a cross-compilation toolchain and Python for Windows under `target/`. The steps for other
//! platforms test the last commit, in a clone without symbolic links.

use std::env;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::step::run_command;
use crate::target_dir;

/// A program's alternative names, and the space-separated Debian packages that provide it.
pub(crate) type Tool = (&'static [&'static str], &'static str);

/// Returns the space-separated package names of the missing tools, if any.
///
/// If `ANACHRON_INSTALL=1`, as in CI, first tries to install them with `apt-get`, which requires root.
pub(crate) fn ensure_installed(tools: &[Tool]) -> Option<String> {
    let missing = || -> Vec<&str> {
        let absent = tools.iter().filter(|(names, _)| !names.iter().any(|name| is_installed(name)));
        absent.flat_map(|(_, packages)| packages.split(' ')).collect()
    };
    let packages = missing();
    if packages.is_empty() {
        return None;
    }
    apt_install(&packages);
    let still_missing = missing();
    (!still_missing.is_empty()).then(|| still_missing.join(" "))
}

/// Tries to install Debian packages if `ANACHRON_INSTALL=1`. Failures are ignored.
fn apt_install(packages: &[&str]) {
    if may_install() && is_installed("apt-get") {
        println!("   installing {}", packages.join(" "));
        // Serialize installations from concurrent steps, because `apt-get` does not wait for its lock.
        let lock_file = File::create(env::temp_dir().join("anachron-installs"));
        let _ = lock_file.as_ref().map(File::lock);
        let apt = |arguments: &[&str]| {
            let _ = Command::new("apt-get")
                .env("DEBIAN_FRONTEND", "noninteractive")
                .args(arguments)
                .stdout(Stdio::null())
                .status();
        };
        apt(&["update", "-qq"]);
        apt(&[&["install", "-y", "-qq"], packages].concat());
    }
}

/// Returns a command for `program`, from `PATH` or else from a [`conda_environment`] with `packages`.
pub(crate) fn find_or_install(
    root: &Path,
    program: &str,
    packages: &[&str],
) -> Result<Option<Command>, String> {
    if is_installed(program) {
        return Ok(Some(Command::new(program)));
    }
    Ok(conda_environment(root, packages)?.map(|prefix| command_in(&prefix.join("bin"), program)))
}

/// Returns a directory under `target/` with these conda-forge packages, but not their dependencies.
///
/// An environment that is missing or has other packages is created if `ANACHRON_INSTALL=1` and `micromamba` is
/// available. Otherwise the result is `None`.
pub(crate) fn conda_environment(root: &Path, packages: &[&str]) -> Result<Option<PathBuf>, String> {
    create_conda_environment(root, packages, &["--no-deps"])
}

/// Like [`conda_environment`], but for another platform, such as `win-64`, and with the packages' dependencies.
pub(crate) fn conda_environment_for(
    root: &Path,
    platform: &str,
    packages: &[&str],
) -> Result<Option<PathBuf>, String> {
    create_conda_environment(root, packages, &["--platform", platform])
}

fn create_conda_environment(
    root: &Path,
    packages: &[&str],
    options: &[&str],
) -> Result<Option<PathBuf>, String> {
    let prefix = target_dir(root).join("tools").join(packages[0].replace('=', "-"));
    // The directory also exists after a failed download, and its name has only the first package. The marker file
    // lists all packages, and is written last.
    let marker = prefix.join(".installed");
    let package_list = packages.join(" ");
    if !fs::read_to_string(&marker).is_ok_and(|installed| installed == package_list) {
        if !may_install() || !is_installed("micromamba") {
            return Ok(None);
        }
        println!("   installing {package_list}");
        if prefix.exists() {
            fs::remove_dir_all(&prefix)
                .map_err(|error| format!("cannot remove `{}`: {error}", prefix.display()))?;
        }
        let mut command = Command::new("micromamba");
        command.args(["create", "--yes", "--quiet"]).args(options).args([
            "--channel",
            "conda-forge",
            "--prefix",
        ]);
        run_command(command.arg(&prefix).args(packages))?;
        fs::write(&marker, package_list)
            .map_err(|error| format!("cannot write `{}`: {error}", marker.display()))?;
    }
    Ok(Some(prefix))
}

/// Returns a command for `program` in `dir`, with `dir` at the front of its `PATH`.
pub(crate) fn command_in(dir: &Path, program: &str) -> Command {
    let path = env::var_os("PATH").unwrap_or_default();
    let dirs = std::iter::once(dir.to_owned()).chain(env::split_paths(&path));
    let mut command = Command::new(dir.join(program));
    command.env("PATH", env::join_paths(dirs).unwrap_or(path));
    command
}

/// Creates or reuses a Python virtual environment in `dir`, and returns the directory of its executables.
pub(crate) fn create_venv(dir: &Path) -> Result<PathBuf, String> {
    let (python, scripts) = if cfg!(windows) { ("python", "Scripts") } else { ("python3", "bin") };
    // Debian packages this part of the standard library separately.
    if !succeeds(Command::new(python).args(["-c", "import ensurepip"])) {
        apt_install(&["python3-venv"]);
    }
    run_command(Command::new(python).args(["-m", "venv"]).arg(dir))
        .map_err(|error| format!("{error}; install Python 3.10 or later (`python3-venv` on Debian)"))?;
    Ok(dir.join(scripts))
}

/// Returns a `pip install` command for the virtual environment whose executables are in `scripts`.
pub(crate) fn pip_install(scripts: &Path) -> Command {
    let mut command = command_in(scripts, "python");
    command.args(["-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check"]);
    command
}

/// Returns whether steps may install the tools that they need, which the user allows with `ANACHRON_INSTALL=1`.
pub(crate) fn may_install() -> bool {
    env::var_os("ANACHRON_INSTALL").is_some_and(|value| value == "1")
}

/// Runs a command without showing its output, and returns whether it succeeds.
pub(crate) fn succeeds(command: &mut Command) -> bool {
    command.stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
}

fn is_installed(name: &str) -> bool {
    let file = format!("{name}{}", env::consts::EXE_SUFFIX);
    env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|dir| dir.join(&file).is_file())
}
