//! Detects whether the committed WebAssembly module still produces the same runs and reports as the source
//! code.
//!
//! ```text
//! engine 2
//! runs b1946ac92492d2347c6235b4d2611184
//! data 5d41402abc4b2a76b9719d911017c592
//! judge 0b38ce91685ea3a38a88e99a9bfdb982
//! words 6a204bd89f3c8348afd5c77c717a097a
//! ```
//!
//! This manifest is saved in `crates/page/engine/engine.txt` when the module is built. It contains the engine version and
//! four hashes:
//!
//! | Line | Covers |
//! |---|---|
//! | `runs` | Every strategy's runs under random faults |
//! | `data` | The structure and the results in the report data, for a prefix of one run per mode |
//! | `judge` | The checker's verdicts, counterexamples and anomalies on small histories of each model |
//! | `words` | All of that report data, and the explanations of those anomalies |
//!
//! Only the release tier compares `words`, so a reworded sentence does not require a rebuild before then. Neither does
//! adding or editing a scenario file, because the manifest depends on none.

use std::collections::BTreeSet;
use std::hash::Hash as _;
use std::sync::atomic::AtomicBool;

use anachron_analysis::{ScenarioRun, node_names, views};
use anachron_checker::explain::explain_first;
use anachron_checker::testing::{TestRng, random_history};
use anachron_checker::{CheckOptions, Model, check};
use anachron_experiment::check::Limits;
use anachron_experiment::{ENGINE, Experiment, campaign};
use anachron_page::data;
use anachron_scenario::Scenario;
use anachron_strategies::built_in_strategies;
use anachron_trace::{Fingerprint, FingerprintHasher};
use serde_json::Value as Json;

/// The number of runs per mode: about one for each cluster configuration in its campaign.
const SEEDS: u64 = 3;
/// The step limit of the run whose report is hashed.
const REPORT_STEPS: u64 = 3_000;

/// The fields of a report's view that hold results, and no sentences.
const RESULT_FIELDS: [&str; 6] = ["verdict", "operations", "numbered", "tones", "points", "later"];

/// The number of histories that are checked per model.
const HISTORIES: usize = 50;

/// Returns the manifest of a WebAssembly module that produces the same runs and reports as this build.
pub fn engine_manifest() -> String {
    let mut runs = FingerprintHasher::default();
    let mut results = FingerprintHasher::default();
    let mut words = FingerprintHasher::default();
    let mut structure = BTreeSet::new();
    for mode in built_in_strategies().iter().flat_map(|entry| entry.modes) {
        for seed in 0..SEEDS {
            let text = campaign::builtin_scenario_text(&campaign::builtin_scenario_id(mode, seed))
                .expect("a campaign generates a scenario");
            let scenario = Scenario::parse(&text).expect("a generated scenario is valid");
            let mut experiment =
                Experiment::new(&scenario, &scenario.variants[0]).expect("a mode's options are valid");
            experiment.strategy.run(&experiment.environment(seed)).fingerprint.to_string().hash(&mut runs);
            // Building a report is slow, so hash the report for only a prefix of each mode's first run.
            if seed > 0 {
                continue;
            }
            experiment.world.step_limit = REPORT_STEPS;
            let (result, events) =
                experiment.run_with_events(seed, Limits::default(), &AtomicBool::new(false));
            let explanation = experiment.explain(&result);
            let run = ScenarioRun {
                scenario: &scenario,
                variant: &scenario.variants[0],
                options: &experiment.options,
                trial: &result,
                events: &events,
                explanation: explanation.as_ref(),
                original: None,
            };
            let nodes = node_names(&scenario.cluster);
            let view = views::view(&run, &nodes, run.unanswered().clients, String::new());
            let data = data::view(&view, &views::coverage(&run), None);
            add_structure("", &data, &mut structure);
            for field in RESULT_FIELDS {
                data.get(field).expect("every view has this field").to_string().hash(&mut results);
            }
            data.to_string().hash(&mut words);
        }
    }
    for path in structure {
        path.hash(&mut results);
    }

    let judge = checker_hash(&mut words);
    let [runs, data, words] = [runs, results, words].map(|hasher| hasher.fingerprint());
    format!("engine {ENGINE}\nruns {runs}\ndata {data}\njudge {judge}\nwords {words}\n")
}

/// Adds the path and the type of each scalar in `value`, such as `.nodes[].name: string`.
fn add_structure(path: &str, value: &Json, structure: &mut BTreeSet<String>) {
    let kind = match value {
        Json::Object(fields) => {
            for (name, field) in fields {
                add_structure(&format!("{path}.{name}"), field, structure);
            }
            return;
        }
        Json::Array(items) => {
            let path = format!("{path}[]");
            for item in items {
                add_structure(&path, item, structure);
            }
            return;
        }
        Json::Null => "null",
        Json::Bool(_) => "boolean",
        Json::Number(_) => "number",
        Json::String(_) => "string",
    };
    structure.insert(format!("{path}: {kind}"));
}

/// Hashes the checker's results for small histories of each model, and adds their explanations to `words`.
fn checker_hash(words: &mut FingerprintHasher) -> Fingerprint {
    let mut hasher = FingerprintHasher::default();
    for model in Model::ALL {
        let mut rng = TestRng::new(1);
        for _ in 0..HISTORIES {
            let history = random_history(model, &mut rng);
            let options = CheckOptions::new(model);
            let verdict = check(&history, &options).expect("the operations match the model");
            for subhistory in &verdict.parts {
                format!("{:?}", subhistory.verdict).hash(&mut hasher);
            }
            if let Some(explanation) = explain_first(&history, &options, &verdict) {
                format!("{} {:?}", explanation.kind.name(), explanation.numbered).hash(&mut hasher);
                explanation.to_string().hash(words);
            }
        }
    }
    hasher.fingerprint()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the lines of a manifest that must be current.
    fn compared_lines(manifest: &str) -> Vec<&str> {
        manifest
            .lines()
            .filter(|line| test_support::runs_all_cases() || !line.starts_with("words "))
            .collect()
    }

    #[test]
    fn structure_has_names_and_types_but_no_wording() {
        let structure = |value: Json| {
            let mut paths = BTreeSet::new();
            add_structure("", &value, &mut paths);
            paths
        };
        let original = structure(json!({ "say": [{ "text": "n1 crashes" }] }));

        assert_eq!(original, structure(json!({ "say": [{ "text": "n1" }, { "text": " goes down" }] })));
        assert_ne!(original, structure(json!({ "say": [{ "words": "n1 crashes" }] })));
        assert_ne!(original, structure(json!({ "say": [{ "text": 1 }] })));
        assert_ne!(original, structure(json!({ "say": { "text": "n1 crashes" } })));
    }

    mod slow {
        use super::*;

        #[test]
        fn committed_wasm_module_is_up_to_date() {
            let committed = include_str!("../../page/engine/engine.txt");
            assert_eq!(
                compared_lines(committed),
                compared_lines(&engine_manifest()),
                "the WebAssembly module is out of date: run `cargo xtask engine` to rebuild it"
            );
        }
    }
}
