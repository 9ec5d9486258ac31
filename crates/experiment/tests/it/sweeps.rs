//! Tests that sweeps report in seed order, do not depend on the number of threads, and handle interrupts.

#![allow(clippy::disallowed_types)] // these tests cover the released result types

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::VerdictKind;
use anachron_experiment::Experiment;
use anachron_experiment::sweep::{Outcome, SameRun, Summary, sweep};
use anachron_scenario::Scenario;

use crate::single_threaded;

/// Raft under random faults, with and without reads from the leader's memory.
const SCENARIO: &str = include_str!("../data/rough.json");

fn experiment(variant: &str) -> Experiment {
    let scenario = Scenario::parse(SCENARIO).unwrap_or_else(|errors| panic!("{errors}"));
    Experiment::new(&scenario, scenario.variant(variant).expect("a variant")).expect("a known strategy")
}

fn run_sweep(
    experiment: &Experiment,
    seeds: std::ops::Range<u64>,
    threads: usize,
) -> (Summary, Vec<Outcome>) {
    let mut outcomes = Vec::new();
    let never_interrupted = AtomicBool::new(false);
    let threads = NonZeroUsize::new(threads).expect("the thread count is not zero");
    let summary = sweep(experiment, seeds, threads, single_threaded(), &never_interrupted, &mut |outcome| {
        outcomes.push(outcome.clone());
    });
    (summary, outcomes)
}

#[test]
fn results_do_not_depend_on_thread_count() {
    let experiment = experiment("weak");
    let (summary, outcomes) = run_sweep(&experiment, 0..70, 1);
    for threads in [2, 3, 8] {
        assert_eq!(
            run_sweep(&experiment, 0..70, threads),
            (summary.clone(), outcomes.clone()),
            "{threads} threads"
        );
    }
    assert!(outcomes.iter().map(|outcome| outcome.seed).eq(0..70));
}

#[test]
fn first_violating_seed_replays() {
    let experiment = experiment("weak");
    let (summary, outcomes) = run_sweep(&experiment, 0..100, 2);
    let first = summary.first_violation.expect("reads from a leader's memory are stale within 100 seeds");
    assert_eq!(
        summary.violations,
        outcomes.iter().filter(|outcome| outcome.decision == VerdictKind::NotLinearizable).count() as u64
    );
    assert_eq!(summary.kinds.values().map(|(count, _)| count).sum::<u64>(), summary.violations);
    let replay = experiment.run(first, single_threaded(), &AtomicBool::new(false));
    assert_eq!(replay.verdict_kind(), VerdictKind::NotLinearizable);
    let original = outcomes.iter().find(|outcome| outcome.seed == first).expect("every seed has an outcome");
    assert_eq!(replay.run.fingerprint, original.fingerprint);
}

#[test]
fn read_index_passes_under_the_same_faults() {
    let (summary, _) = run_sweep(&experiment("sound"), 0..100, 2);
    assert_eq!((summary.seeds, summary.violations, summary.undecided), (100, 0, 0));
    assert_eq!((summary.diverged, summary.stuck), (0, 0));
}

#[test]
fn detects_that_all_seeds_give_the_same_run() {
    // A scenario with constant latencies has no randomness, so a violation rate over its seeds would be
    // meaningless.
    let text = include_str!("../../../../scenarios/back-in-time-two-followers.json");
    let scenario = Scenario::parse(text).unwrap_or_else(|errors| panic!("{errors}"));
    let constant = Experiment::new(&scenario, &scenario.variants[0]).expect("a known strategy");
    assert!(matches!(run_sweep(&constant, 0..20, 2).0.same_run, SameRun::All(_)));
    assert_eq!(run_sweep(&experiment("sound"), 0..20, 2).0.same_run, SameRun::No);
}

#[test]
fn interrupted_sweep_counts_only_checked_runs() {
    let experiment = experiment("sound");
    let stop = AtomicBool::new(false);
    let mut seen = 0_u64;
    let summary = sweep(&experiment, 0..1_000_000, NonZeroUsize::MIN, single_threaded(), &stop, &mut |_| {
        seen += 1;
        stop.store(true, Ordering::Relaxed);
    });
    assert!(summary.interrupted);
    assert!(summary.seeds >= seen && summary.seeds < 1_000);
    assert_eq!(summary.undecided, 0);
}
