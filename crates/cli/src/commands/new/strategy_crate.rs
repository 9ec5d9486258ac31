//! The starter crate of `anachron new --crate`.

use std::path::{self, Component, Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anachron_report::jsonl;
use serde_json::json;

use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::source::quote_path;

const MAIN: &str = r"//! The Anachron command line, with this crate's strategy beside the built-in ones.

mod description;
mod replica;

fn main() -> std::process::ExitCode {
    anachron_cli::main_with(&[description::ENTRY])
}
";

const TEST: &str = r"//! The modules of `cargo test`. The test itself is in replica.rs.

mod description;
mod replica;
";

/// The packages that run for every seed of a search.
const HOT_PACKAGES: [&str; 19] = [
    "anachron-budget",
    "anachron-checker",
    "anachron-experiment",
    "anachron-findings",
    "anachron-history",
    "anachron-node",
    "anachron-scenario",
    "anachron-sim",
    "anachron-sorted",
    "anachron-trace",
    "anachron-vocabulary",
    "anachron-monitor",
    "anachron-environment",
    "hashbrown",
    "indexmap",
    "ppv-lite86",
    "rand_chacha",
    "rand_core",
    "serde_json",
];

/// Creates the crate in a new directory, and prints the commands that test it.
pub(super) fn create(directory: &Path, clone: Option<&Path>, output: &mut Output) -> Result<Exit, CliError> {
    let quoted = quote_path(directory, output.style);
    let name = directory.file_name().unwrap_or_default().to_string_lossy();
    check_name(&name)?;
    if directory.exists() {
        return Err(CliError::usage(format!("`{quoted}` already exists")).with_hint("choose another name"));
    }
    let clone = find_clone(clone)?;
    fs::create_dir_all(directory.join("src"))
        .map_err(|error| CliError::usage(format!("cannot create directory `{quoted}`: {error}")))?;
    super::create(&directory.join("Cargo.toml"), &manifest(&name, &relative_path(directory, &clone)))?;
    super::create(&directory.join(".gitignore"), "/target\n")?;
    super::create(&directory.join("src/main.rs"), MAIN)?;
    super::create(&directory.join("src/test.rs"), TEST)?;
    let description = include_str!("description.rs").replace("my-strategy", &name);
    super::create(&directory.join("src/description.rs"), &description)?;
    let replica = directory.join("src/replica.rs");
    super::create(&replica, include_str!("replica.rs"))?;
    // Cargo keeps these versions of the dependencies, with which Anachron is tested.
    if let Ok(versions) = fs::read_to_string(clone.join("Cargo.lock")) {
        super::create(&directory.join("Cargo.lock"), &versions)?;
        // This makes the file describe the new crate, as `--locked` requires. If it fails, the first build does that.
        _ = Command::new("cargo")
            .args(["update", "--workspace", "--offline"])
            .current_dir(directory)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
    }
    output.text(&format!(
        "Created the crate {quoted}. Its replica is in src/replica.rs. To test it, run:\n\n"
    ))?;
    output.verbatim(&format!(
        "  cd {quoted}\n  cargo test --no-default-features\n  cargo run -- sweep --strategy {name},raft --chaos --seeds 100\n"
    ))?;
    output.json_line(|| jsonl::line("new", json!({ "file": replica.display().to_string() })))?;
    Ok(Exit::Success)
}

fn check_name(name: &str) -> Result<(), CliError> {
    let is_valid = name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.chars().all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-');
    if !is_valid {
        return Err(CliError::usage(format!("invalid crate name `{}`", name.escape_debug())).with_hint(
            "use lowercase letters, digits and hyphens, and start with a letter, as in `my-strategy`",
        ));
    }
    let is_strategy = anachron::strategy::built_in_strategies()
        .iter()
        .any(|entry| entry.name == name || entry.modes.iter().any(|mode| mode.name == name));
    // Cargo has directories with the last four names.
    if is_strategy
        || name.starts_with("anachron")
        || ["program", "build", "deps", "examples", "incremental"].contains(&name)
    {
        return Err(
            CliError::usage(format!("the name `{name}` is taken")).with_hint(format_args!("try `my-{name}`"))
        );
    }
    Ok(())
}

/// Returns the root of the given clone, or else of one that contains the current directory or has built this executable.
fn find_clone(given: Option<&Path>) -> Result<PathBuf, CliError> {
    let starts = match given {
        Some(directory) => vec![path::absolute(directory).unwrap_or_default()],
        None => vec![
            env::current_dir().unwrap_or_default(),
            option_env!("ANACHRON_SOURCE").unwrap_or_default().into(),
        ],
    };
    let mut candidates = starts.iter().filter(|start| start.is_dir()).flat_map(|start| start.ancestors());
    let root = candidates.find(|root| root.join("crates/anachron/Cargo.toml").is_file());
    root.map(Path::to_owned).ok_or_else(|| {
        let place = given.map(|directory| format!(" in `{}`", directory.display())).unwrap_or_default();
        CliError::usage(format!("cannot find the source of Anachron{place}, which the crate must depend on"))
            .with_hint("clone its repository, and pass that directory to `--clone`")
    })
}

/// Returns the path from a directory to the clone, which stays valid if both are checked out elsewhere. It is absolute if they
/// have only the root in common.
fn relative_path(directory: &Path, clone: &Path) -> PathBuf {
    let (Ok(from), Ok(to)) = (directory.canonicalize(), clone.canonicalize()) else {
        return clone.to_owned();
    };
    let common = from.components().zip(to.components()).take_while(|(left, right)| left == right).count();
    let Some(parent) = from.ancestors().nth(from.components().count() - common) else {
        return clone.to_owned();
    };
    if parent.parent().is_none() {
        return clone.to_owned();
    }
    let up = from.components().skip(common).map(|_| Component::ParentDir);
    up.chain(to.components().skip(common)).collect()
}

fn manifest(name: &str, clone: &Path) -> String {
    // A JSON string is also a TOML string.
    let [library, cli] =
        ["anachron", "cli"].map(|member| json!(clone.join("crates").join(member).to_string_lossy()));
    let optimized = HOT_PACKAGES.map(|package| format!("{package}.opt-level = 2\n")).concat();
    format!(
        r#"[package]
name = "{name}"
version = "0.1.0"
edition = "2024"

[dependencies]
anachron = {{ path = {library}, default-features = false, features = ["simulation"] }}
# To get `--bin`, `test`, `grade` and `serve`, add `features = ["programs"]`. Omit `default-features` to get every command.
anachron-cli = {{ path = {cli}, default-features = false, optional = true }}

# The test does not need the command line, so `cargo test --no-default-features` builds less.
[features]
default = ["cli"]
cli = ["dep:anachron-cli"]

[[bin]]
name = "{name}"
path = "src/main.rs"
required-features = ["cli"]
test = false

[[test]]
name = "replica"
path = "src/test.rs"

# A search spends its time in this crate and in the packages below. Optimizing the others would only lengthen the first build.
[profile.dev]
opt-level = 1
lto = "off"

[profile.dev.package."*"]
opt-level = 0
debug = false
debug-assertions = false

[profile.dev.package]
{optimized}
# Keeps this package out of any enclosing workspace.
[workspace]
"#
    )
}
