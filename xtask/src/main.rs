//! Development tasks: `cargo xtask test`, `dist`, `bench`, `renew`, `engine` and `bless`.
//!
//! `cargo xtask test --all` runs the same checks locally and in CI. It names any missing tool, usually with an install
//! command. This crate has few dependencies, because it is the first thing that a new checkout builds.

mod binary;
mod cargo_tests;
mod compatibility;
mod dependencies;
mod determinism_rules;
mod dist;
mod emulation;
mod engine;
mod false_alarms;
mod fingerprints;
mod installation;
mod instructions;
mod page;
mod portability;
mod python;
mod released_binary;
mod released_scenarios;
mod releases;
mod renew;
mod skips;
mod starter;
mod step;
mod test;
mod tools;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::{env, fs};

const HELP: &str = "\
Development tasks for Anachron

Usage: cargo xtask <COMMAND>

Commands:
  test              Test the simulator, the strategies and the checker, and a few whole commands
  test --all        Run the lints, and every Rust, Python and browser test
  test --release    Test the packages and other platforms, and run larger samples with the optimized binary
  test <STEP>...    Run selected steps
  dist              Build the release archive and Python packages in target/distrib
  bench [ARG]...    Run the benchmarks, passing any arguments to `cargo bench`
  renew [STEP]...   Regenerate the web bundle, WebAssembly module, golden files, docs and reports
  engine [--quick]  Rebuild the WebAssembly module that HTML reports embed
  bless [ARG]...    Regenerate the golden files, passing any arguments to `cargo test`

STEP selects the steps whose names contain that word, as in `cargo xtask test lints`.
A full `renew` takes hours; `renew texts` takes a few minutes. Review the diff before committing.
`engine` requires `rustup target add wasm32-unknown-unknown`.
";

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let root = workspace_root();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["test", steps @ ..] => exit_code(test::run(&root, steps)),
        ["dist"] => exit_code(dist::build(&root).map(|_| ())),
        ["bench", extra_args @ ..] => exit_code(step::run_command(
            cargo(&root).args(["bench", "--workspace", "--locked", "--benches"]).args(extra_args),
        )),
        ["renew", steps @ ..] => exit_code(renew::run(&root, steps)),
        ["engine", options @ ..] => exit_code(engine::build(&root, options.contains(&"--quick"))),
        ["bless", extra_args @ ..] => exit_code(cargo_tests::bless(&root, extra_args)),
        [] | ["help" | "-h" | "--help"] => {
            print!("{HELP}");
            ExitCode::SUCCESS
        }
        other => {
            eprint!("error: unknown command `{}`\n\n{HELP}", other.join(" "));
            ExitCode::from(2)
        }
    }
}

/// Returns the workspace root.
fn workspace_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is inside the workspace").to_owned()
}

/// Returns Cargo's target directory.
fn target_dir(root: &Path) -> PathBuf {
    env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), |dir| root.join(dir))
}

/// Returns a command that runs, in `root`, the same `cargo` that started this task.
fn cargo(root: &Path) -> Command {
    nested_build(root, Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into())))
}

/// Prepares a command that builds in `root`.
fn nested_build(root: &Path, mut command: Command) -> Command {
    command.current_dir(root);
    // The outer cargo set these for this crate. They must not leak into nested builds.
    for (name, _) in env::vars_os() {
        if name.to_string_lossy().starts_with("CARGO_PKG_") || name == "CARGO_MANIFEST_DIR" {
            command.env_remove(name);
        }
    }
    command
}

/// Returns the compiler flags that keep local paths out of a build's panic messages, in the format of
/// `CARGO_ENCODED_RUSTFLAGS`.
fn remap_flags(root: &Path) -> String {
    let default_home = || env::home_dir().unwrap_or_default().join(".cargo");
    let cargo_home = env::var_os("CARGO_HOME").map_or_else(default_home, Into::into);
    let registries = fs::read_dir(cargo_home.join("registry/src")).into_iter().flatten().flatten();
    let prefixes =
        registries.map(|registry| (registry.path(), "registry")).chain([(root.to_owned(), "anachron")]);
    prefixes
        .map(|(from, to)| format!("--remap-path-prefix={}={to}", from.display()))
        .collect::<Vec<_>>()
        .join("\x1f")
}

/// Creates `dir`, deleting any previous contents.
fn create_empty_dir(dir: &Path) -> Result<(), String> {
    let _ = fs::remove_dir_all(dir);
    fs::create_dir_all(dir).map_err(|error| format!("cannot create `{}`: {error}", dir.display()))
}

/// Returns the lines of a list file that are neither empty nor comments.
fn list_entries(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

fn exit_code(result: Result<(), String>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
