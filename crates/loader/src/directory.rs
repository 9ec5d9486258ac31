//! Finds the scenario files in a directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anachron_report::notice::Notice;
use anachron_report::{Style, text};
use anachron_scenario::{Scenario, strip_comments};
use anachron_sorted::SortedSet;
use anachron_vocabulary::Diagnostic;
use serde_json::{Deserializer, Value as Json};

use super::{Error, built_in, built_in_ids, delays};

const EXTENSIONS: [&str; 4] = ["json", "jsonc", "json5", "steps"];

/// The size above which a file with another extension is not examined. No script comes near it.
const MAX_MISNAMED_BYTES: u64 = 1 << 20;

/// A JSON file is taken for a scenario if it has one of these fields. Every valid timed scenario has at least two, so a
/// misspelled field does not hide the file.
const SCENARIO_FIELDS: [&str; 7] =
    ["steps", "clients", "strategy", "variants", "cluster", "faults", "fault_plan"];

/// Returns whether an argument of a catalogue is a path rather than a filter: it exists, or it is spelled as a directory.
/// A missing directory must not pass as a filter, but `ID/` does select the variants of a built-in scenario.
pub fn is_path(argument: &Path) -> bool {
    argument.symlink_metadata().is_ok()
        || directory_name(argument)
            .is_some_and(|name| built_in(name).is_none() && !built_in_ids().contains(&name))
}

/// Returns the part before a trailing separator, if there is one.
fn directory_name(path: &Path) -> Option<&str> {
    path.to_str()?.strip_suffix(std::path::is_separator)
}

/// Returns the scenario files in a directory and its subdirectories, sorted by path. Any other path is returned as the
/// only file, in a form that [`Source::load`](super::Source::load) does not take for a built-in scenario.
///
/// Names that start with a dot are ignored, and a JSON file with other content, such as a schema, is skipped with a note.
/// Nothing that holds a scenario is skipped. A malformed or emptied file is included, so that loading it fails, and so is one
/// that wraps a scenario in an array or an object. The caller must reject a scenario with another extension than `.json`,
/// `.jsonc`, `.json5` or `.steps`, for which [`check_extension`] has the error.
///
/// # Errors
/// Fails if an entry cannot be read, or if the directory is missing or has no scenario.
pub fn scenario_files(path: &Path, mut notify: impl FnMut(Notice)) -> Result<Vec<PathBuf>, Error> {
    if !path.is_dir() {
        if directory_name(path).is_some() {
            return Err(Error::NoDirectory { path: path.to_owned() });
        }
        let is_bare = path.extension().is_none() && path.is_relative() && path.components().count() == 1;
        return Ok(vec![if is_bare { Path::new(".").join(path) } else { path.to_owned() }]);
    }
    let mut files = Vec::new();
    collect_files(path, &mut BTreeSet::new(), &mut files)?;
    let mut scenarios = Vec::new();
    for file in files {
        if check_extension(&file).is_err() {
            if is_scenario(&file) {
                scenarios.push(file);
            }
        } else if other_json(&file).is_some_and(|values| !values.iter().any(contains_scenario)) {
            notify(Notice::note(
                "other-json",
                format!("skipped `{}`, which is not a scenario", display(&file)),
            ));
        } else {
            scenarios.push(file);
        }
    }
    if scenarios.is_empty() { Err(Error::NoScenarios { path: path.to_owned() }) } else { Ok(scenarios) }
}

/// Checks that a file in a directory has the extension of a scenario.
///
/// # Errors
/// Fails with a message for the case that the file is a scenario all the same.
pub fn check_extension(file: &Path) -> Result<(), Error> {
    let extension = file.extension().unwrap_or_default().to_ascii_lowercase();
    if EXTENSIONS.iter().any(|known| extension == *known) {
        return Ok(());
    }
    Err(Error::Flag(Diagnostic::new(format!("`{}` is a scenario, but does not have the extension of one", display(file))).with_hint("give a script the extension `.steps`, and any other scenario `.json`; to ignore a file, start its name with a dot")))
}

fn display(file: &Path) -> String {
    text::sanitize(&file.display().to_string(), Style::default())
}

/// Returns whether a file would load as a scenario.
fn is_scenario(file: &Path) -> bool {
    let parses = |text: String| {
        let text = delays::inline(&text, file).unwrap_or(text);
        Scenario::parse(&text).is_ok()
    };
    file.metadata().is_ok_and(|metadata| metadata.len() <= MAX_MISNAMED_BYTES)
        && anachron_files::text_file::read(file).is_ok_and(parses)
}

/// `visited` holds the real paths of the directories so far, because symbolic links can form a cycle.
fn collect_files(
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
        if path.is_dir() {
            collect_files(&path, visited, files)?;
        // Reading a named pipe would block. A dangling link is kept, so that loading it fails.
        } else if path.is_file() || !path.exists() {
            files.push(path);
        }
    }
    Ok(())
}

/// Returns the well-formed JSON values with which a file starts, unless the first is meant as a scenario.
fn other_json(file: &Path) -> Option<Vec<Json>> {
    // A script may start with a number or a quoted word, which is JSON too.
    if file.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("steps")) {
        return None;
    }
    let text = anachron_files::text_file::read(file).ok()?;
    let values: Vec<Json> =
        Deserializer::from_str(&strip_comments(&text)).into_iter().map_while(Result::ok).collect();
    let first = values.first()?;
    let has_scenario_field = SCENARIO_FIELDS.iter().any(|field| first.get(field).is_some());
    (!has_scenario_field && !is_empty(first)).then_some(values)
}

/// Returns whether a value has no content, which is what a tool such as `jq` leaves of a scenario after a wrong filter.
fn is_empty(value: &Json) -> bool {
    match value {
        Json::Null => true,
        Json::String(text) => text.is_empty(),
        Json::Array(items) => items.is_empty(),
        Json::Object(fields) => fields.is_empty(),
        Json::Bool(_) | Json::Number(_) => false,
    }
}

/// Returns whether a value has a scenario at any depth. A schema has the same names, but its `clients` is not an array.
fn contains_scenario(value: &Json) -> bool {
    match value {
        Json::Array(items) => items.iter().any(contains_scenario),
        Json::Object(fields) => {
            let has_strategy = fields.contains_key("strategy") || fields.contains_key("variants");
            let is_script = value["steps"].is_array() && Scenario::from_json(value).is_some();
            has_strategy && value["clients"].is_array() || is_script || fields.values().any(contains_scenario)
        }
        _ => false,
    }
}
