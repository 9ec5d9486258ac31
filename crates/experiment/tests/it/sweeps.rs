//! Tests that sweeps report in seed order, do not depend on the number of threads, and handle interrupts.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::VerdictKind;
use anachron_experiment::assess::{Kind, Severity};
use anachron_experiment::check::Limits;
use anachron_experiment::{Experiment, RunResult};
use anachron_findings::{SameRun, Summary};
use anachron_scenario::Scenario;

use crate::single_threaded;

/// Raft under random faults, with and without reads from the leader's memory.
const SCENARIO: &str = include_str!("../data/rough.json");

fn experiment(variant: &str) -> Experiment {
    let scenario = Scenario::parse(SCENARIO).unwrap_or_else(|errors| panic!("{errors}"));
    Experiment::new(&scenario, scenario.variant(variant).expect("a variant")).expect("a known strategy")
}

/// Returns the results of a range of seeds, in the order in which they are delivered.
fn run_sweep(experiment: &Experiment, seeds: Range<u64>, threads: usize) -> Vec<RunResult> {
    let threads = NonZeroUsize::new(threads).expect("the thread count is not zero");
    let limits = Limits { threads, ..Limits::default() };
    let mut results = Vec::new();
    experiment.assess_seeds(seeds, limits, &AtomicBool::new(false), &|run| run.result, &mut |result| {
        results.push(result);
    });
    results
}

#[test]
fn results_do_not_depend_on_thread_count() {
    let experiment = experiment("weak");
    let outcomes = |threads| -> Vec<_> {
        let results = run_sweep(&experiment, 0..70, threads).into_iter();
        results.map(|result| (result.seed, result.run.fingerprint, result.assessment)).collect()
    };
    let sequential = outcomes(1);
    for threads in [2, 3, 8] {
        assert_eq!(outcomes(threads), sequential, "{threads} threads");
    }
    assert!(sequential.iter().map(|(seed, ..)| *seed).eq(0..70));
}

#[test]
fn first_violating_seed_replays() {
    let experiment = experiment("weak");
    let mut violations = run_sweep(&experiment, 0..100, 2);
    violations.retain(|result| result.verdict_kind() == VerdictKind::NotLinearizable);
    for result in &violations {
        assert!(result.assessment.find(Kind::Consistency).is_some_and(|finding| finding.anomaly.is_some()));
    }

    let first = violations.first().expect("reads from a leader's memory are stale within 100 seeds");
    let replay = experiment.run(first.seed, single_threaded(), &AtomicBool::new(false));
    assert_eq!(replay.assessment.severity(), Severity::Violation);
    assert_eq!(replay.run.fingerprint, first.run.fingerprint);
}

#[test]
fn read_index_passes_under_the_same_faults() {
    let results = run_sweep(&experiment("sound"), 0..100, 2);
    assert_eq!(results.len(), 100);
    for result in results {
        assert_eq!(result.verdict_kind(), VerdictKind::Linearizable, "seed {}", result.seed);
        assert!(
            result.run.rest.is_none_or(|state| state.converged && state.progressed),
            "seed {}",
            result.seed
        );
    }
}

#[test]
fn detects_that_all_seeds_give_the_same_run() {
    let are_identical = |experiment: &Experiment| {
        let mut summary = Summary::default();
        for result in run_sweep(experiment, 0..20, 2) {
            summary.merge(&Summary {
                seeds: 1,
                same_run: SameRun::All(result.run.fingerprint),
                ..Summary::default()
            });
        }
        summary.all_runs_identical()
    };

    // A scenario with constant latencies has no randomness, so a violation rate over its seeds would be
    // meaningless.
    let text = include_str!("../../../../scenarios/back-in-time-two-followers.json");
    let scenario = Scenario::parse(text).unwrap_or_else(|errors| panic!("{errors}"));
    assert!(are_identical(&Experiment::new(&scenario, &scenario.variants[0]).expect("a known strategy")));
    assert!(!are_identical(&experiment("sound")));
}

#[test]
fn interrupted_sweep_counts_only_checked_runs() {
    let stop = AtomicBool::new(false);
    let mut verdicts = Vec::new();
    experiment("sound").assess_seeds(
        0..1_000_000,
        single_threaded(),
        &stop,
        &|run| run.result.verdict_kind(),
        &mut |verdict| {
            verdicts.push(verdict);
            stop.store(true, Ordering::Relaxed);
        },
    );
    assert!((1..1_000).contains(&verdicts.len()));
    assert!(!verdicts.contains(&VerdictKind::Undecided));
}
