//! The hashes that identify a scenario in a sweep file.
//!
//! The *behaviour hash* omits the scenario's descriptions, so rewording a scenario does not invalidate its sweep files.
//!
//! Files from early development builds have only a *text hash*, which also covers the descriptions. To recognize those files after
//! a description has been reworded, the text hash is computed with the descriptions that the built-in scenario had in those builds.
//! A table of old hashes would not suffice, because the hash also covers any fields that the user has overridden.

use std::hash::Hasher as _;

use anachron_scenario::canonical_json;
use anachron_trace::FingerprintHasher;
use serde_json::{Map, Value as Json};

use super::header::Case;
use super::options::change;
use crate::scenarios::{DESCRIPTION_FIELDS, Error, Source};

/// Each line has comma-separated scenario IDs, and an object that maps JSON pointers to their text in early development builds.
/// When a description is reworded for the first time, its old text must be added here; the test below checks that.
/// The same holds for a corrected list of the invariants that a variant violates, which changes no run.
const RELEASED_DESCRIPTIONS: &str = include_str!("descriptions-0.1.0.txt");

pub(super) struct Hashes {
    pub text: String,
    pub behavior: String,
}

pub(super) fn hashes(source: &Source) -> Hashes {
    let mut scenario = to_json(source);
    // Early development builds had neither field, and they do not affect a run.
    remove(&mut scenario, &["claims", "allow_idle"]);
    restore_descriptions(&source.scenario.id, &mut scenario);
    let text = hash(&scenario);
    remove(&mut scenario, &DESCRIPTION_FIELDS);
    for (list, fields) in [("faults", &["label"][..]), ("variants", &["title", "notice"])] {
        for item in scenario.get_mut(list).and_then(Json::as_array_mut).into_iter().flatten() {
            remove(item, fields);
        }
    }
    Hashes { text, behavior: hash(&scenario) }
}

/// Like [`hashes`], but also covers which fields are named, because naming a default keeps it from being drawn.
pub(super) fn chaos_hashes(source: &Source) -> Hashes {
    let Hashes { text, behavior } = hashes(&source.without_operator_of_flags());
    let with_paths = |base: String| hash(&serde_json::json!([base, source.overridden_paths()]));
    Hashes { text: with_paths(text), behavior: with_paths(behavior) }
}

/// Hashes the delay files that the rows' values name, which the scenario's hashes do not cover.
pub(super) fn delay_hash(source: &Source, cases: &[Case]) -> Result<Option<String>, Error> {
    let mut hashes = Vec::new();
    for (path, value) in cases.iter().flat_map(|case| &case.parameters) {
        hashes
            .extend(source.inline_delays(&change(path, value.clone()))?.map(|inlined| hash(&inlined.value)));
    }
    Ok((!hashes.is_empty()).then(|| hash(&hashes.into())))
}

/// Replaces each description that is unchanged from the built-in scenario `id` with its text from early
/// development builds.
fn restore_descriptions(id: &str, scenario: &mut Json) {
    let released = released_descriptions(id);
    if released.is_empty() {
        return;
    }
    let built_in = to_json(&Source::load(id).expect("the table lists built-in scenarios"));
    for (pointer, text) in released {
        if let Some(field) = scenario.pointer_mut(&pointer)
            && built_in.pointer(&pointer) == Some(field)
        {
            *field = text;
        }
    }
}

fn released_descriptions(id: &str) -> Map<String, Json> {
    let lines = RELEASED_DESCRIPTIONS.lines().filter_map(|line| line.split_once(' '));
    lines
        .filter(|(ids, _)| ids.split(',').any(|listed| listed == id))
        .flat_map(|(_, texts)| serde_json::from_str::<Map<_, _>>(texts).expect("the table is valid JSON"))
        .collect()
}

/// Returns the scenario without its walkthroughs, which no sweep depends on.
fn to_json(source: &Source) -> Json {
    let mut scenario: Json =
        serde_json::from_str(&canonical_json(&source.text)).expect("a valid scenario is JSON");
    for variant in scenario.get_mut("variants").and_then(Json::as_array_mut).into_iter().flatten() {
        remove(variant, &["walkthrough"]);
    }
    scenario
}

fn remove(object: &mut Json, fields: &[&str]) {
    if let Json::Object(object) = object {
        object.retain(|name, _| !fields.contains(&name.as_str()));
    }
}

fn hash(scenario: &Json) -> String {
    let mut hasher = FingerprintHasher::default();
    hasher.write(scenario.to_string().as_bytes());
    hasher.fingerprint().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One line per built-in scenario of early development builds: its ID, its text hash, and a prefix of each
    /// variant's fingerprint for seed 0.
    const RELEASED_HASHES: &str = include_str!("../../tests/data/scenario-hashes-0.1.0.txt");

    #[test]
    fn released_scenarios_keep_their_text_hash_and_their_runs() {
        assert_eq!(RELEASED_HASHES.lines().count(), 220);
        for line in RELEASED_HASHES.lines() {
            let id = line.split(' ').next().expect("an ID");
            let source = Source::load(id).expect(id);
            let fingerprints = source.scenario.variants.iter().map(|variant| {
                let experiment = source.experiment(variant).expect(id);
                experiment.strategy.run(&experiment.environment(0)).fingerprint.to_string()[..8].to_owned()
            });
            assert_eq!(
                format!("{id} {} {}", hashes(&source).text, fingerprints.collect::<Vec<_>>().join(" ")),
                line
            );
        }
    }

    #[test]
    fn released_table_lists_only_built_in_descriptions() {
        let ids =
            RELEASED_DESCRIPTIONS.lines().flat_map(|line| line.split(' ').next().expect("IDs").split(','));
        for id in ids.collect::<std::collections::BTreeSet<_>>() {
            let scenario = to_json(&Source::load(id).expect(id));
            for pointer in released_descriptions(id).keys() {
                assert!(scenario.pointer(pointer).is_some(), "{id}: {pointer}");
                let is_description = match pointer.split('/').collect::<Vec<_>>()[1..] {
                    ["faults", _, "label"]
                    | ["variants", _, "title" | "notice"]
                    | ["variants", _, "expect", "breaks"] => true,
                    [field, ..] => DESCRIPTION_FIELDS.contains(&field),
                    [] => false,
                };
                assert!(is_description, "{id}: {pointer}");
            }
        }
    }
}
