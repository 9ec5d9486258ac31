//! Tests that runs change only when the engine version does.
//!
//! `tests/engines/N.txt` lists the runs of engine version N, one variant per line:
//!
//! ```text
//! lost-acked-write-on-failover raft 1 b1946ac92492d2347c6235b4d2611184 70a8ef553d3096cf3cc8f5005ae15b3b
//! ```
//!
//! The columns are the scenario, the variant, the seed, a hash of the fields that affect the run, and the
//! run's fingerprint.
//!
//! The first line says whether the version is open or closed. An open version may change, and
//! `cargo xtask bless` rewrites its file. Once the version is released, the line is changed to `closed` and
//! the file is frozen: if a run changes, [`ENGINE`] must be incremented. Scenarios added or edited since then
//! are pinned by `pinned-runs.md` instead.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::hash::Hash as _;

use anachron_experiment::{ENGINE, Experiment};
use anachron_scenario::Variant;
use anachron_trace::FingerprintHasher;
use serde_json::Value;

use crate::scenarios;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// The scenario fields that do not affect a run: descriptions and expectations.
const METADATA_FIELDS: [&str; 17] = [
    "$schema",
    "id",
    "number",
    "title",
    "course",
    "theme",
    "lesson",
    "story",
    "notice",
    "why",
    "rule",
    "cure",
    "in_practice",
    "question",
    "answer",
    "source",
    "expect",
];

#[test]
fn runs_change_only_with_engine_version() {
    let runs = fingerprints();
    let path = format!("{ROOT}/tests/engines/{ENGINE}.txt");
    let stored = fs::read_to_string(&path).unwrap_or_default();
    if stored.starts_with(&format!("engine {ENGINE}, closed\n")) {
        let changed: Vec<&str> = stored
            .lines()
            .filter(|line| {
                let (run, fingerprint) = line.rsplit_once(' ').expect("a line has several columns");
                runs.get(run).is_some_and(|current| current != fingerprint)
            })
            .collect();
        assert!(
            changed.is_empty(),
            "engine {ENGINE} is closed, but these runs have changed. If this is intended, increment `ENGINE` in \
             crates/sim/src/lib.rs and run `cargo xtask bless`:\n{}",
            changed.join("\n")
        );
        return;
    }
    let mut actual = format!("engine {ENGINE}, open\n");
    for (run, fingerprint) in &runs {
        writeln!(actual, "{run} {fingerprint}").expect("writing to a `String` cannot fail");
    }
    expect_test::expect_file![path].assert_eq(&actual);
}

/// Returns the fingerprint of each variant's default run, keyed by scenario, variant, seed and input hash.
fn fingerprints() -> BTreeMap<String, String> {
    let mut runs = BTreeMap::new();
    for scenario in scenarios() {
        let text = fs::read_to_string(format!("{ROOT}/../../scenarios/{}.json", scenario.id));
        let json: Value =
            serde_json::from_str(&text.expect("the file is named after the scenario ID")).expect("JSON");
        for variant in &scenario.variants {
            let experiment = Experiment::new(&scenario, variant).expect("the strategy is built in");
            let run = experiment.strategy.run(&experiment.environment(variant.seed));
            let Variant { name, seed, .. } = variant;
            let key = format!("{} {name} {seed} {}", scenario.id, input_hash(&json, name));
            runs.insert(key, run.fingerprint.to_string());
        }
    }
    runs
}

/// Returns a hash of the scenario fields that affect the runs of a variant.
fn input_hash(scenario: &Value, variant: &str) -> String {
    let without_metadata = |object: &Value| {
        let mut fields = object.as_object().expect("an object").clone();
        fields.retain(|name, _| !METADATA_FIELDS.contains(&name.as_str()));
        fields
    };
    let mut inputs = without_metadata(scenario);
    let variants = inputs.remove("variants").expect("variants");
    let selected = variants.as_array().and_then(|list| list.iter().find(|item| item["name"] == variant));
    inputs.insert("variant".to_owned(), without_metadata(selected.expect("the variant")).into());
    let mut hasher = FingerprintHasher::default();
    Value::from(inputs).to_string().hash(&mut hasher);
    hasher.fingerprint().to_string()
}
