//! Enforces the dependency policy.
//!
//! `cargo deny` checks licences, duplicate versions and sources against `deny.toml`. Security advisories need
//! the network and change over time, so only the CI workflow checks them. In addition, every third-party
//! workspace dependency must be used by some crate and listed in `ARCHITECTURE.md`.
//!
//! Some dependencies are left out on purpose:
//!
//! - The distributions of `rand` may change between versions, which would invalidate saved seeds.
//! - PDF and PNG plots use the external `rsvg-convert`, because a Rust renderer would add 57 packages.
//! - `winsafe` reads the free memory on Windows in one crate, where `sysinfo` needs 17.
//! - The Python package has no required dependencies. Data frames need pandas, and database tests need psutil to find a
//!   server's processes and connections. `Lab` has its own TCP proxy, because Toxiproxy can distinguish links only if a server
//!   has a different address for each peer, and most databases advertise just one.

use std::fs;
use std::path::Path;

use crate::skips::record_skip;
use crate::step::run_command;
use crate::{cargo, tools};

pub(crate) fn check(root: &Path) -> Result<(), String> {
    check_documented(root)?;
    let Some(mut deny) = tools::find_or_install(root, "cargo-deny", &["cargo-deny"])? else {
        record_skip("licences and duplicate versions: run `cargo install --locked cargo-deny`");
        return Ok(());
    };
    run_command(cargo(root).args(["fetch", "--locked", "--quiet"]))?;
    deny.current_dir(root).args(["--workspace", "--locked", "--offline", "check", "--deny", "warnings"]);
    run_command(deny.args(["bans", "licenses", "sources"]))?;
    Ok(())
}

/// Checks that every third-party workspace dependency is listed in `ARCHITECTURE.md` and used by some crate.
fn check_documented(root: &Path) -> Result<(), String> {
    let manifest = fs::read_to_string(root.join("Cargo.toml"))
        .map_err(|error| format!("cannot read `Cargo.toml`: {error}"))?;
    let architecture = fs::read_to_string(root.join("ARCHITECTURE.md"))
        .map_err(|error| format!("cannot read `ARCHITECTURE.md`: {error}"))?;
    let manifests = crate_manifests(root)?;
    let section = manifest.split("[workspace.dependencies]").nth(1).unwrap_or_default();
    let section = section.split("\n[").next().unwrap_or_default();
    let names = section.lines().filter_map(|line| line.split_once(" = "));
    for (name, _) in names.filter(|(name, source)| !name.starts_with('#') && !source.contains("path = ")) {
        if !architecture.lines().any(|line| line.starts_with(&format!("| `{name}` |"))) {
            return Err(format!(
                "dependency `{name}` is not listed in ARCHITECTURE.md\nhint: add a table row that explains why it is needed"
            ));
        }
        let uses =
            |text: &String| text.lines().any(|line| line.trim_start().split(['.', ' ']).next() == Some(name));
        if !manifests.iter().any(uses) {
            return Err(format!(
                "unused dependency `{name}`\nhint: remove it from Cargo.toml and ARCHITECTURE.md"
            ));
        }
    }
    Ok(())
}

fn crate_manifests(root: &Path) -> Result<Vec<String>, String> {
    let entries =
        fs::read_dir(root.join("crates")).map_err(|error| format!("cannot read `crates`: {error}"))?;
    entries
        .map(|entry| {
            let path =
                entry.map_err(|error| format!("cannot read `crates`: {error}"))?.path().join("Cargo.toml");
            fs::read_to_string(&path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))
        })
        .collect()
}
