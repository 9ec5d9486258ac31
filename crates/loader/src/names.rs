//! Spelling suggestions, and scenario IDs derived from file names.

use std::ffi::OsStr;
use std::path::Path;

use anachron_scenario::{Scenario, nearest};

use super::CATALOGUE;

/// Returns the candidate of which `name` is a likely misspelling. Failing that, returns the first candidate that contains
/// `name`, provided that `name` is longer than three bytes.
pub fn closest<'a>(name: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let containing =
        || candidates.iter().copied().find(|candidate| name.len() > 3 && candidate.contains(name));
    nearest(name, candidates.iter().copied()).or_else(containing)
}

/// Returns a "did you mean" hint, if a candidate is close to `name`.
pub fn did_you_mean(name: &str, candidates: &[impl AsRef<str>]) -> Option<String> {
    let candidates: Vec<&str> = candidates.iter().map(AsRef::as_ref).collect();
    closest(name, &candidates).map(|suggestion| format!("did you mean `{suggestion}`?"))
}

/// Returns the IDs of the catalogue's scenarios that mention a topic, such as `version vector`, with the best match first.
///
/// A mention in the ID ranks above one in the title, the theme, the lesson or the rest of the file, in that order.
/// Among equals, the course's scenarios come first.
pub fn related(topic: &str) -> Vec<&'static str> {
    let words = |text: &str| {
        let text = text.to_lowercase();
        let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
        words.map(|word| word.strip_suffix('s').unwrap_or(word).to_owned()).collect::<Vec<_>>()
    };
    let topic = words(topic);
    if topic.concat().len() < 3 {
        return Vec::new();
    }
    let mentions = |text: &str| words(text).windows(topic.len()).any(|window| window == topic);
    let ranked = CATALOGUE.iter().filter_map(|built_in| {
        let Scenario { id, title, theme, lesson, course, .. } = built_in.scenario().ok()?;
        let texts =
            [id, title, theme.unwrap_or_default(), lesson.unwrap_or_default(), built_in.text.to_owned()];
        Some(((texts.iter().position(|text| mentions(text))?, !course), built_in.id))
    });
    let mut ranked: Vec<_> = ranked.collect();
    anachron_sorted::by_key(&mut ranked, |&(rank, _)| rank);
    ranked.into_iter().map(|(_, id)| id).collect()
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
