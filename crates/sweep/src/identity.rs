//! The hashes that identify a scenario in a sweep file.
//!
//! The *behaviour hash* omits the scenario's descriptions, so rewording a scenario does not invalidate its sweep files.
//! The *text hash* covers them too.

use std::hash::Hasher as _;

use anachron_loader::{DESCRIPTION_FIELDS, Error, Source, inline_delays, without_operator_of_flags};
use anachron_sweep_output::header::{Case, change};
use anachron_trace::FingerprintHasher;
use serde_json::Value as Json;

use super::migrate;

pub(super) struct Hashes {
    pub text: String,
    pub behavior: String,
}

pub(super) fn hashes(source: &Source) -> Hashes {
    let mut scenario = to_json(source);
    // These fields do not affect a run.
    remove(&mut scenario, &["claims", "allow_idle"]);
    let id = &source.scenario.id;
    migrate::restore_expectations(id, &mut scenario, || {
        to_json(&Source::load(id).expect("the scenario is built in"))
    });
    let text = hash_scenario(scenario.clone());
    remove(&mut scenario, &DESCRIPTION_FIELDS);
    for (list, fields) in [("faults", &["label"][..]), ("variants", &["title", "result"])] {
        for item in scenario.get_mut(list).and_then(Json::as_array_mut).into_iter().flatten() {
            remove(item, fields);
        }
    }
    Hashes { text, behavior: hash_scenario(scenario) }
}

/// Like [`hashes`], but also covers which fields are named, because naming a default keeps it from being drawn.
pub(super) fn chaos_hashes(source: &Source) -> Hashes {
    let Hashes { text, behavior } = hashes(&without_operator_of_flags(source));
    let with_paths = |base: String| hash(&serde_json::json!([base, source.overridden_paths()]));
    Hashes { text: with_paths(text), behavior: with_paths(behavior) }
}

/// Hashes the delay files that the rows' values name, which the scenario's hashes do not cover.
pub(super) fn delay_hash(source: &Source, cases: &[Case]) -> Result<Option<String>, Error> {
    let mut hashes = Vec::new();
    for (path, value) in cases.iter().flat_map(|case| &case.parameters) {
        hashes
            .extend(inline_delays(source, &change(path, value.clone()))?.map(|inlined| hash(&inlined.value)));
    }
    Ok((!hashes.is_empty()).then(|| hash(&hashes.into())))
}

/// Returns the scenario without its walkthroughs, which no sweep depends on.
fn to_json(source: &Source) -> Json {
    let mut scenario = source.document.fields().clone();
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

/// Hashes a scenario under the field names that the format of sweep files fixes.
fn hash_scenario(mut scenario: Json) -> String {
    anachron_scenario::migrate::restore_earlier_names(&mut scenario);
    hash(&scenario)
}

fn hash(scenario: &Json) -> String {
    let mut hasher = FingerprintHasher::default();
    hasher.write(scenario.to_string().as_bytes());
    hasher.fingerprint().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One line per released built-in scenario: its ID, its behaviour hash, and a prefix of each
    /// variant's fingerprint for seed 0.
    const RELEASED_HASHES: &str = include_str!("../tests/data/scenario-hashes-0.1.0.txt");

    #[test]
    fn released_scenarios_keep_their_behavior_hash_and_their_runs() {
        assert_eq!(RELEASED_HASHES.lines().count(), 220);
        for line in RELEASED_HASHES.lines() {
            let id = line.split(' ').next().expect("an ID");
            let source = Source::load(id).expect(id);
            let fingerprints = source.scenario.variants.iter().map(|variant| {
                let experiment = source.experiment(variant).expect(id);
                experiment.strategy.run(&experiment.environment(0)).fingerprint.to_string()[..8].to_owned()
            });
            assert_eq!(
                format!("{id} {} {}", hashes(&source).behavior, fingerprints.collect::<Vec<_>>().join(" ")),
                line
            );
        }
    }
}
