//! Tells whether the committed engine makes the runs of today, and tells them in today's words.
//!
//! ```text
//! engine 2
//! runs b1946ac92492d2347c6235b4d2611184
//! words 6a204bd89f3c8348afd5c77c717a097a
//! judge 0b38ce91685ea3a38a88e99a9bfdb982
//! ```
//!
//! That is `engine/engine.txt`, written when the engine was built: its number, a digest of the runs of every strategy under drawn
//! faults, one of all that a page is told of them, and one of what the judge says of small histories of each model. No story has a part in
//! it, so a new or edited one needs no new engine.

use std::hash::Hash as _;
use std::sync::atomic::AtomicBool;

use anachron_checker::explain::explain_first;
use anachron_checker::testing::{Dice, scramble};
use anachron_checker::{CheckOptions, Model, check};
use anachron_experiment::judge::Limits;
use anachron_experiment::strategy::STRATEGIES;
use anachron_experiment::{ENGINE, Experiment, campaign};
use anachron_scenario::Scenario;
use anachron_trace::{Fingerprint, FingerprintHasher};

use crate::{Told, data, node_names};

/// Runs of each mode: one a cluster of its campaign, or nearly.
const SEEDS: u64 = 3;
/// So many steps of the first run of each mode are told.
const TOLD_STEPS: u64 = 3_000;

/// Histories of each model that are judged.
const HISTORIES: usize = 50;

/// The stamp of an engine that makes the same runs as this program, and says the same of them.
#[doc(hidden)]
pub fn stamp() -> String {
    let (mut runs, mut words) = (FingerprintHasher::default(), FingerprintHasher::default());
    for mode in STRATEGIES.iter().flat_map(|entry| entry.modes) {
        for seed in 0..SEEDS {
            let text =
                campaign::story(&campaign::story_of(mode, seed)).expect("a mode's campaign has a story");
            let scenario = Scenario::parse(&text).expect("a story made from a mode is a scenario");
            let mut experiment = Experiment::new(&scenario, &scenario.variants[0])
                .expect("a mode's options make its strategy");
            experiment.strategy.run(&experiment.world(seed)).fingerprint.to_string().hash(&mut runs);
            // The first part of one run has the words of all of them, and is told much sooner.
            if seed > 0 {
                continue;
            }
            experiment.world.step_limit = TOLD_STEPS;
            let (trial, events) = experiment.observed_trial(seed, Limits::default(), &AtomicBool::new(false));
            let explanation = experiment.explain(&trial);
            let told = Told {
                scenario: &scenario,
                variant: &scenario.variants[0],
                options: &experiment.options,
                trial: &trial,
                events: &events,
                explanation: explanation.as_ref(),
                original: None,
            };
            let nodes = node_names(&scenario.cluster);
            data::view(&told.view(&nodes, String::new()), None).to_string().hash(&mut words);
        }
    }
    let (runs, words) = (runs.fingerprint(), words.fingerprint());
    format!("engine {ENGINE}\nruns {runs}\nwords {words}\njudge {}\n", judged())
}

/// What the judge says of small histories of each model: verdicts, cores and explanations.
fn judged() -> Fingerprint {
    let mut said = FingerprintHasher::default();
    for model in Model::ALL {
        let mut dice = Dice::new(1);
        for _ in 0..HISTORIES {
            let history = scramble(model, &mut dice);
            let options = CheckOptions::new(model);
            let judgement = check(&history, &options).expect("the model's operations");
            for part in &judgement.parts {
                format!("{:?}", part.verdict).hash(&mut said);
            }
            explain_first(&history, &options, &judgement).map(|why| why.to_string()).hash(&mut said);
        }
    }
    said.fingerprint()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_committed_engine_is_of_today() {
        let committed = include_str!("../engine/engine.txt");
        assert_eq!(
            committed,
            stamp(),
            "the WebAssembly module is out of date: run `cargo xtask engine` to rebuild it"
        );
    }
}
