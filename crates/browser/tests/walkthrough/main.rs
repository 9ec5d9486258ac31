//! Tests that the walkthrough of every catalogue run is short and that each of its sentences is true.
#![allow(clippy::disallowed_methods)] // reads the scenario files

mod captions;
mod logs;
mod narration;
mod observer;
mod responses;
mod scripts;
mod sentences;
mod view;

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anachron_analysis::{ScenarioRun, node_names};
use anachron_experiment::Experiment;
use anachron_experiment::check::Limits;
use anachron_report::walkthrough::{MAX_SENTENCE_WORDS, MAX_STEPS, Walkthrough};
use anachron_report::{ReportInput, Style, plain_text};
use anachron_scenario::{Scenario, Variant};

use observer::Observer;
use sentences::SentenceChecker;

fn scenario_files() -> Vec<PathBuf> {
    let directory = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios");
    let files = std::fs::read_dir(directory)
        .expect("the scenarios directory exists")
        .map(|file| file.expect("the directory entry is readable").path());
    let mut files: Vec<_> = files
        .filter(|file| {
            file.extension().is_some_and(|extension| extension == "json") && !file.ends_with("schema.json")
        })
        .collect();
    files.sort();
    files
}

fn with_run(scenario: &Scenario, variant: &Variant, seed: u64, visit: impl FnOnce(&ScenarioRun<'_>)) {
    let experiment = Experiment::new(scenario, variant).expect("a variant can be run");
    let (result, events) = experiment.run_with_events(seed, Limits::default(), &AtomicBool::new(false));
    let explanation = experiment.explain(&result);
    visit(&ScenarioRun {
        scenario,
        variant,
        options: &experiment.options,
        trial: &result,
        events: &events,
        explanation: explanation.as_ref(),
        original: None,
    });
}

/// Runs each variant of each scenario with `seeds` consecutive seeds, starting at the variant's seed.
fn for_each_input(seeds: u64, mut visit: impl FnMut(&str, &ReportInput<'_>)) {
    for file in scenario_files() {
        let text = std::fs::read_to_string(&file).expect("a scenario is UTF-8");
        let scenario = Scenario::parse(&text).expect("catalogue scenarios are valid");
        let nodes = node_names(&scenario.cluster);
        for (variant, offset) in
            scenario.variants.iter().flat_map(|variant| (0..seeds).map(move |offset| (variant, offset)))
        {
            let seed = variant.seed + offset;
            with_run(&scenario, variant, seed, |run| {
                let input = run.report_input(&nodes);
                let name = format!("{} --variant {} --seed {seed}", scenario.id, variant.name);
                visit(&name, &input);
            });
        }
    }
}

fn for_each_run(seeds: u64, mut visit: impl FnMut(&str, &ReportInput<'_>, &Walkthrough)) {
    for_each_input(seeds, |name, input| visit(name, input, &input.content(None, Style::default()).moments));
}

#[test]
fn walkthroughs_have_few_steps_and_short_sentences() {
    let (mut runs, mut short) = (0, Vec::new());
    for_each_run(1, |name, _, Walkthrough { all: steps, drawn, .. }| {
        runs += 1;
        assert!(steps.len() <= MAX_STEPS, "{name} has {} steps", steps.len());
        if steps.len() < 6 {
            short.push(format!("{name}: {}", steps.len()));
        }
        for pair in steps.windows(2) {
            assert!(
                pair[0].to <= pair[1].to && pair[0].to == pair[1].from,
                "{name}: steps must be contiguous"
            );
        }
        for step in steps {
            let sentence = plain_text(&step.sentence);
            assert!(sentence.split_whitespace().count() <= MAX_SENTENCE_WORDS, "{name}: {sentence}");
            assert!(
                sentence.ends_with('.') && !sentence.contains('…') && !sentence.contains("  "),
                "{name}: {sentence}"
            );
            assert!(step.messages.iter().all(|&message| message < drawn.len()), "{name}: {sentence}");
        }
    });
    // Up to 5% of the runs may be too simple for six steps.
    assert!(short.len() * 20 <= runs, "{short:#?}");
}

mod slow {
    use super::*;

    #[test]
    fn every_sentence_is_true() {
        let (mut sentences, mut failures) = (0, Vec::new());
        // Sentences must also be true of runs that were not hand-picked.
        for_each_run(test_support::cases(2, 3), |name, input, walkthrough| {
            let observer = Observer::new(input);
            let checker = SentenceChecker { observer: &observer, walkthrough };
            for step in &walkthrough.all {
                sentences += 1;
                if let Err(claim) = checker.check(step) {
                    let sentence = plain_text(&step.sentence);
                    failures.push(format!("{name}\n    {} {sentence}\n    false claim: {claim}", step.at));
                }
            }
        });
        assert!(sentences > 0, "no sentence was checked");
        assert!(failures.is_empty(), "{} of {sentences} sentences:\n{}", failures.len(), failures.join("\n"));
    }
}
