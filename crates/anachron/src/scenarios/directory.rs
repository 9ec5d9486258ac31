//! Finds the scenario files in a directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anachron_report::{Style, text};
use anachron_scenario::strip_comments;
use anachron_sorted::SortedSet;
use serde_json::{Deserializer, Value as Json};

use super::{Error, built_in};

const EXTENSIONS: [&str; 4] = ["json", "jsonc", "json5", "steps"];

/// A JSON file is taken for a scenario if it has one of these fields. Every valid timed scenario has at least two, so a
/// misspelled field does not hide the file.
const SCENARIO_FIELDS: [&str; 7] =
    ["steps", "clients", "strategy", "variants", "cluster", "faults", "fault_plan"];

/// Returns whether an argument of a catalogue is a path rather than a filter: it exists, or it is spelled as a directory.
/// A missing directory must not pass as a filter, but `ID/` does select the variants of a built-in scenario.
#[doc(hidden)]
pub fn is_path(argument: &Path) -> bool {
    argument.symlink_metadata().is_ok()
        || directory_name(argument).is_some_and(|name| built_in(name).is_none())
}

/// Returns the part before a trailing separator, if there is one.
fn directory_name(path: &Path) -> Option<&str> {
    path.to_str()?.strip_suffix(std::path::is_separator)
}

/// Returns the scenario files in a directory and its subdirectories, sorted by path. Any other path is returned as the
/// only file, in a form that [`Source::load`](super::Source::load) does not take for a built-in scenario.
///
/// Only `.json`, `.jsonc`, `.json5` and `.steps` files are considered, and names that start with a dot are ignored. A JSON file with other
/// content, such as a schema, is skipped and reported to `warn`. A malformed file is included, so that loading it fails.
///
/// # Errors
/// Fails if an entry cannot be read, or if the directory is missing or has no scenario.
pub fn scenario_files(path: &Path, warn: impl FnMut(&str)) -> Result<Vec<PathBuf>, Error> {
    scenario_files_with(path, false, warn)
}

/// Like [`scenario_files`]. If `is_strict`, a file that wraps a scenario in an array or an object is included too, so that loading
/// it fails.
///
/// # Errors
/// See [`scenario_files`].
#[doc(hidden)]
pub fn scenario_files_with(
    path: &Path,
    is_strict: bool,
    mut warn: impl FnMut(&str),
) -> Result<Vec<PathBuf>, Error> {
    if !path.is_dir() {
        if directory_name(path).is_some() {
            return Err(Error::NoDirectory { path: path.to_owned() });
        }
        let is_bare = path.extension().is_none() && path.is_relative() && path.components().count() == 1;
        return Ok(vec![if is_bare { Path::new(".").join(path) } else { path.to_owned() }]);
    }
    let mut files = Vec::new();
    collect_json_files(path, &mut BTreeSet::new(), &mut files)?;
    let mut scenarios = Vec::new();
    for file in files {
        let name = text::sanitize(&file.display().to_string(), Style::default());
        match other_json(&file).map(|value| contains_scenario(&value)) {
            Some(false) => warn(&format!("warning: skipped `{name}`, which is not a scenario")),
            Some(true) if !is_strict => {
                warn(&format!("warning: skipped `{name}`, which is not a scenario, but contains one"));
                warn("hint: give each scenario a file of its own, with its fields at the top level");
            }
            _ => scenarios.push(file),
        }
    }
    if scenarios.is_empty() { Err(Error::NoScenarios { path: path.to_owned() }) } else { Ok(scenarios) }
}

/// `visited` holds the real paths of the directories so far, because symbolic links can form a cycle.
fn collect_json_files(
    directory: &Path,
    visited: &mut BTreeSet<PathBuf>,
    files: &mut Vec<PathBuf>,
) -> Result<(), Error> {
    let error = |source| Error::Read { path: directory.to_owned(), source };
    if !visited.insert(directory.canonicalize().map_err(error)?) {
        return Ok(());
    }
    let names = fs::read_dir(directory).map_err(error)?.map(|entry| Ok(entry?.file_name()));
    for name in names.collect::<io::Result<SortedSet<_>>>().map_err(error)? {
        if name.as_encoded_bytes().starts_with(b".") {
            continue;
        }
        let path = directory.join(name);
        let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
        if path.is_dir() {
            collect_json_files(&path, visited, files)?;
        // Reading a named pipe would block. A dangling link is kept, so that loading it fails.
        } else if EXTENSIONS.iter().any(|known| extension == *known) && (path.is_file() || !path.exists()) {
            files.push(path);
        }
    }
    Ok(())
}

/// Returns the well-formed JSON value with which a file starts, unless that is meant as a scenario.
fn other_json(file: &Path) -> Option<Json> {
    let text = crate::text_file::read(file).ok()?;
    let value = Deserializer::from_str(&strip_comments(&text)).into_iter::<Json>().next()?.ok()?;
    SCENARIO_FIELDS.iter().all(|field| value.get(field).is_none()).then_some(value)
}

/// Returns whether a value has a scenario at any depth. A schema has the same names, but its `clients` is not an array.
fn contains_scenario(value: &Json) -> bool {
    match value {
        Json::Array(items) => items.iter().any(contains_scenario),
        Json::Object(fields) => {
            let has_strategy = fields.contains_key("strategy") || fields.contains_key("variants");
            has_strategy && value["clients"].is_array() || fields.values().any(contains_scenario)
        }
        _ => false,
    }
}
