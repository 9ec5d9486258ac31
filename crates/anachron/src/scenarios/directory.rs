//! Finds the scenario files in a directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anachron_report::{Style, text};
use anachron_scenario::strip_comments;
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
pub fn scenario_files(path: &Path, mut warn: impl FnMut(&str)) -> Result<Vec<PathBuf>, Error> {
    if !path.is_dir() {
        if directory_name(path).is_some() {
            return Err(Error::NoDirectory { path: path.to_owned() });
        }
        let is_bare = path.extension().is_none() && path.is_relative() && path.components().count() == 1;
        return Ok(vec![if is_bare { Path::new(".").join(path) } else { path.to_owned() }]);
    }
    let mut files = Vec::new();
    collect_json_files(path, &mut BTreeSet::new(), &mut files)?;
    let (skipped, scenarios): (Vec<_>, Vec<_>) = files.into_iter().partition(|file| is_other_json(file));
    for file in skipped {
        let file = text::sanitize(&file.display().to_string(), Style::default());
        warn(&format!("warning: skipped `{file}`, which is not a scenario"));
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
    for name in names.collect::<io::Result<BTreeSet<_>>>().map_err(error)? {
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

/// Returns whether a file starts with a well-formed JSON value that is not meant as a scenario.
fn is_other_json(file: &Path) -> bool {
    let Ok(text) = crate::text_file::read(file) else { return false };
    let text = strip_comments(&text);
    let first = Deserializer::from_str(&text).into_iter::<Json>().next();
    matches!(first, Some(Ok(value)) if SCENARIO_FIELDS.iter().all(|field| value.get(field).is_none()))
}
