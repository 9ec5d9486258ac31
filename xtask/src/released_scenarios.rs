//! Runs the `scenarios/` directory of every release with the current binary.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::releases::{EARLIER_RELEASES, LAST_RELEASE, extract};
use crate::skips::record_skip;
use crate::{binary, list_entries, target_dir};

const OUTDATED: &str = include_str!("../outdated-scenarios.txt");

/// The entries of `scenarios/` that are not part of the catalogue. `anachron reproduce` runs the published experiments.
const OTHER_ENTRIES: [&str; 2] = ["schema.json", "published"];

/// The limit with which the releases tested their own scenarios.
const MAX_SEEDS: &str = "10";

/// Fails if a released scenario file does not meet its expectations.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let binary = binary::find_or_build(root)?;
    // The Rust tests run the current files.
    let mut seen = BTreeSet::new();
    find_new_files(&root.join("scenarios"), &mut seen)?;

    // The newest come first, so that a file is listed under the last release that has it.
    let releases = [EARLIER_RELEASES, &[LAST_RELEASE]].concat();
    let mut broken = Vec::new();
    for commit in releases.into_iter().rev() {
        let directory = target_dir(root).join("released-scenarios").join(commit);
        if extract(root, &format!("{commit}:scenarios"), &directory)? {
            let files = find_new_files(&directory, &mut seen)?;
            println!("   {commit}: {} distinct files", files.len());
            let (outdated, current): (Vec<_>, Vec<_>) =
                files.into_iter().partition(|file| is_outdated(commit, file));
            let mut passes = current.is_empty() || exits_with(&binary, &current, &[0])?;
            for file in outdated {
                passes &= exits_with(&binary, &[file], &[1, 5, 6])?;
            }
            if !passes {
                broken.push(commit);
            }
        } else {
            record_skip(&format!("released scenarios: this checkout does not contain commit {commit}"));
        }
    }
    if broken.is_empty() { Ok(()) } else { Err(format!("the scenarios of {} fail", broken.join(", "))) }
}

fn is_script(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "steps")
}

fn is_outdated(commit: &str, file: &Path) -> bool {
    let entry = format!("{commit} {}", file.file_stem().unwrap_or_default().display());
    list_entries(OUTDATED).any(|other| other == entry)
}

/// Returns whether `anachron catalogue` exits with one of `codes`, and otherwise prints its output.
fn exits_with(binary: &Path, files: &[PathBuf], codes: &[i32]) -> Result<bool, String> {
    let mut command = Command::new(binary);
    command.args(["catalogue", "--max-seeds", MAX_SEEDS]).args(files);
    let output = command.output().map_err(|error| format!("cannot run `anachron`: {error}"))?;

    let is_expected = output.status.code().is_some_and(|code| codes.contains(&code));
    if !is_expected {
        println!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        println!("expected an exit code in {codes:?}, but found {}", output.status);
    }
    Ok(is_expected)
}

/// Returns the scenario files below `directory` whose contents are not in `seen`, and adds those to it.
fn find_new_files(directory: &Path, seen: &mut BTreeSet<Vec<u8>>) -> Result<Vec<PathBuf>, String> {
    let unreadable = |path: &Path, error| format!("cannot read `{}`: {error}", path.display());
    let entries = fs::read_dir(directory).map_err(|error| unreadable(directory, error))?;
    let paths: BTreeSet<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();

    let mut files = Vec::new();
    for path in paths.into_iter().filter(|path| !OTHER_ENTRIES.iter().any(|name| path.ends_with(name))) {
        if path.is_dir() {
            files.extend(find_new_files(&path, seen)?);
        } else if (is_script(&path) || path.extension().is_some_and(|extension| extension == "json"))
            && seen.insert(fs::read(&path).map_err(|error| unreadable(&path, error))?)
        {
            files.push(path);
        }
    }
    Ok(files)
}
