//! Spelling suggestions, and scenario IDs derived from file names.

use std::ffi::OsStr;
use std::path::Path;

use anachron_scenario::{Scenario, nearest};

/// Returns the candidate of which `name` is a likely misspelling. Failing that, returns the first candidate that contains
/// `name`, provided that `name` is longer than three bytes.
pub fn closest<'a>(name: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let containing =
        || candidates.iter().copied().find(|candidate| name.len() > 3 && candidate.contains(name));
    nearest(name, candidates.iter().copied()).or_else(containing)
}

/// Returns a "did you mean" hint to append to an error message, including its leading line feed. Returns an empty
/// string if no candidate is close to `name`.
pub fn did_you_mean(name: &str, candidates: &[impl AsRef<str>]) -> String {
    let candidates: Vec<&str> = candidates.iter().map(AsRef::as_ref).collect();
    closest(name, &candidates)
        .map_or_else(String::new, |suggestion| format!("\nhint: did you mean `{suggestion}`?"))
}

/// Sets a scenario's ID to the stem of the file that it will be saved in, if that is a valid ID.
pub fn name_after_file(scenario: &mut Scenario, path: &Path) {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    if let Some(stem) = path.file_stem().and_then(OsStr::to_str)
        && stem.len() <= 80
        && stem.split('-').all(is_word)
    {
        stem.clone_into(&mut scenario.id);
    }
}
