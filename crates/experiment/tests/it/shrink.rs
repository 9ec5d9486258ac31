//! Tests that a shrunk run fails in the same way, and does not depend on the number of threads.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_experiment::campaign;
use anachron_experiment::shrink::{Failure, Settings, ShrinkError, Shrunk, make_explicit, shrink};
use anachron_experiment::{Experiment, RunResult};
use anachron_scenario::Scenario;
use anachron_sim::ScheduledFault;

use crate::single_threaded;

fn campaign_scenario(id: &str) -> Scenario {
    let text = campaign::builtin_scenario_text(id).expect("a campaign scenario ID");
    Scenario::parse(&text).expect("a valid scenario")
}

fn shrink_run(scenario: &Scenario, seed: u64, threads: usize) -> Result<Shrunk, ShrinkError> {
    let threads = NonZeroUsize::new(threads).expect("the thread count is not zero");
    let settings = Settings { threads, limits: single_threaded(), most_runs: 20_000 };
    shrink(scenario, &scenario.variants[0], seed, settings, &AtomicBool::new(false), &|_, _| {})
}

/// Returns whether a run has a failure, possibly among others.
fn occurs_in(failure: Failure, experiment: &Experiment, result: &RunResult) -> bool {
    let violates = |name| result.invariant_violations().any(|violation| violation.invariant == name);
    let has_run_failure = |name| result.failures().iter().any(|finding| finding.rule == name);
    let has_anomaly = |kind| experiment.explain(result).is_some_and(|explanation| explanation.kind == kind);
    failure.breaks.is_none_or(violates)
        && failure.trouble.is_none_or(has_run_failure)
        && failure.anomaly.is_none_or(has_anomaly)
}

#[test]
fn making_a_run_explicit_preserves_it() {
    let mut scenario = campaign_scenario("campaign-raft-log-of-three");
    for only_random_faults in [false, true] {
        if only_random_faults {
            // Without scripted faults, the random faults also keep their indices.
            scenario.faults.clear();
        }
        let variant = &scenario.variants[0];
        let experiment = Experiment::new(&scenario, variant).expect("the mode is valid");
        for seed in 0..20 {
            let explicit = make_explicit(&scenario, variant, seed).expect("the mode is valid");
            assert!(explicit.fault_plan.is_empty());
            let text = explicit.to_json().expect("the scenario can be serialized");
            assert_eq!(Scenario::parse(&text).as_ref(), Ok(&explicit));
            let replay = Experiment::new(&explicit, &explicit.variants[0]).expect("the same strategy");
            let run = |experiment: &Experiment| experiment.strategy.run(&experiment.environment(seed));
            let (original, replayed) = (run(&experiment), run(&replay));
            assert_eq!(original.history.records, replayed.history.records, "seed {seed}");
            // Splitting a fault, or dropping one that had no target, renumbers the later faults.
            let times = |faults: &[ScheduledFault]| faults.iter().map(|fault| fault.at).collect::<Vec<_>>();
            if only_random_faults && times(&explicit.faults) == times(&experiment.environment(seed).faults) {
                assert_eq!(original.fingerprint, replayed.fingerprint, "seed {seed}");
            }
        }
    }
}

#[test]
fn passing_run_cannot_be_shrunk() {
    assert_eq!(shrink_run(&campaign_scenario("campaign-raft-log"), 0, 1), Err(ShrinkError::Sound));
}

#[test]
fn failure_display_names_the_anomaly() {
    let scenario = campaign_scenario("campaign-abd+abd-writer-skips-query");
    let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("the variant is valid");
    let result = experiment.run(0, single_threaded(), &AtomicBool::new(false));
    let failure = Failure::of(&experiment, &result).expect("a completed write is lost");
    assert!(failure.anomaly.is_some() && failure.trouble.is_none());
    assert!(
        failure.to_string().contains(&failure.anomaly.expect("there is an anomaly").title().to_lowercase())
    );
}

#[test]
fn shrinking_keeps_registers_used_by_transactions() {
    let text = include_str!("../../../../scenarios/two-doctors-on-call.json");
    let shrunk = shrink_run(&Scenario::parse(text).expect("a valid scenario"), 0, 1)
        .expect("the run exhibits write skew");
    let text = shrunk.scenario.to_json().expect("the scenario can be serialized");
    assert_eq!(Scenario::parse(&text).map(|parsed| parsed.keys), Ok(shrunk.scenario.keys));
    assert_eq!(shrunk.after.operations, 2, "one transaction per doctor");
}

mod slow {
    use super::*;

    #[test]
    fn injected_bugs_shrink_to_few_operations() {
        for (id, seed) in [
            ("campaign-raft-log+raft-no-uptodate-check", 8),
            ("campaign-abd+abd-writer-skips-query", 0),
            ("campaign-chain+chain-ack-at-head", 0),
        ] {
            let scenario = campaign_scenario(id);
            let shrunk = shrink_run(&scenario, seed, 2).unwrap_or_else(|error| panic!("{id}: {error}"));
            assert!(shrunk.after.operations <= 10 && shrunk.after.faults <= 3, "{id}: {}", shrunk.after);
            assert!(shrunk.after < shrunk.before);
            // The saved scenario fails like the original run, and passes without the bug.
            let text = shrunk.scenario.to_json().expect("the scenario can be serialized");
            let parsed = Scenario::parse(&text).expect("a valid scenario");
            let [buggy, fixed] = &parsed.variants[..] else {
                panic!("{id}: expected a buggy and a fixed variant")
            };
            for (variant, fails) in [(buggy, true), (fixed, false)] {
                let experiment = Experiment::new(&parsed, variant).expect("the variant is valid");
                let result = experiment.run(variant.seed, single_threaded(), &AtomicBool::new(false));
                assert_eq!(occurs_in(shrunk.failure, &experiment, &result), fails, "{id} {}", variant.name);
            }
            if id.contains("abd") || test_support::runs_all_cases() {
                assert_eq!(
                    shrink_run(&scenario, seed, 1),
                    Ok(shrunk),
                    "{id}: the result depends on the number of threads"
                );
            }
        }
    }
}
