//! Detects whether the committed WebAssembly module still produces the same runs and reports as the source
//! code.
//!
//! ```text
//! engine 2
//! runs b1946ac92492d2347c6235b4d2611184
//! words 6a204bd89f3c8348afd5c77c717a097a
//! judge 0b38ce91685ea3a38a88e99a9bfdb982
//! ```
//!
//! This manifest is saved in `crates/page/engine/engine.txt` when the module is built. It contains the engine version and
//! three hashes: of every strategy's runs under random faults (`runs`), of the report data for a prefix of
//! one run per mode (`words`), and of the checker's output on small histories of each model (`judge`). It
//! does not depend on any scenario file, so adding or editing one does not require a rebuild.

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

/// The number of runs per mode: about one for each cluster configuration in its campaign.
const SEEDS: u64 = 3;
/// The step limit of the run whose report is hashed.
const REPORT_STEPS: u64 = 3_000;

/// The number of histories that are checked per model.
const HISTORIES: usize = 50;

/// Returns the manifest of a WebAssembly module that produces the same runs and reports as this build.
pub fn engine_manifest() -> String {
    let (mut runs, mut reports) = (FingerprintHasher::default(), FingerprintHasher::default());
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
            data::view(&view, &views::coverage(&run), None).to_string().hash(&mut reports);
        }
    }
    let (runs, reports) = (runs.fingerprint(), reports.fingerprint());
    format!("engine {ENGINE}\nruns {runs}\nwords {reports}\njudge {}\n", checker_hash())
}

/// Hashes the checker's verdicts, counterexamples and explanations for small histories of each model.
fn checker_hash() -> Fingerprint {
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
            explain_first(&history, &options, &verdict)
                .map(|explanation| explanation.to_string())
                .hash(&mut hasher);
        }
    }
    hasher.fingerprint()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_wasm_module_is_up_to_date() {
        let committed = include_str!("../../page/engine/engine.txt");
        assert_eq!(
            committed,
            engine_manifest(),
            "the WebAssembly module is out of date: run `cargo xtask engine` to rebuild it"
        );
    }
}
