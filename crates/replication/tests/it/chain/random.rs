//! Randomized tests of chain replication and CRAQ.
//!
//! Histories must be linearizable even if the master wrongly suspects nodes. After healing, the replicas must
//! converge and make progress. Every injected bug must be detected.

use anachron_replication::chain::{Config, InjectedBug, InjectedBugs, Reads};
use anachron_vocabulary::VirtualDuration;

use super::random_driver::{FaultRates, RandomDriver};
use crate::common::linearizability::find_violation;

const STEPS: usize = 1500;

/// High enough to exercise every rule. Members are removed and rejoin several times per run.
const FAULTS: FaultRates = FaultRates { drop: 25, duplicate: 25, timer: 90, crash: 6 };

struct RunResult {
    invariants: Result<(), String>,
    anomaly: Option<String>,
    completed: usize,
    forwarded: u64,
    epochs: u64,
}

fn run(reads: Reads, bugs: InjectedBugs, seed: u64) -> RunResult {
    let nodes = [4, 3, 5][usize::try_from(seed % 3).expect("below 3")];
    let suspicion_timeout =
        VirtualDuration::millis([75, 125, 400][usize::try_from(seed % 7 % 3).expect("below 3")]);
    let config = Config { reads, weakenings: bugs, suspicion_timeout, ..Config::default() };
    let mut cluster = RandomDriver::new(config, nodes, FAULTS, seed);
    let is_bug_free = bugs.is_empty();
    let mut invariants = Ok(());
    for step in 0..STEPS {
        cluster.step();
        if is_bug_free && invariants.is_ok() {
            invariants = cluster.check_invariants().map_err(|error| format!("step {step}: {error}"));
        }
    }
    if invariants.is_ok() {
        invariants = cluster.heal().map_err(|error| format!("after healing: {error}"));
    }
    RunResult {
        invariants,
        anomaly: find_violation(&cluster.operations),
        completed: cluster.operations.iter().filter(|operation| operation.returned.is_some()).count(),
        forwarded: cluster.forwarded,
        epochs: cluster.latest_epoch.0,
    }
}

/// Returns the number of seeds to run.
///
/// For a longer run: `CHAIN_RUNS=10000 cargo test --profile ci -p anachron-replication --test it chain::`.
#[allow(clippy::disallowed_methods)] // The number of runs does not affect any individual run.
fn runs() -> u64 {
    std::env::var("CHAIN_RUNS").map_or(200, |text| text.parse().expect("CHAIN_RUNS is a number"))
}

fn assert_correct(reads: Reads) {
    let (mut completed, mut epochs, mut forwarded, runs) = (0, 0, 0, runs());
    for seed in 0..runs {
        let result = run(reads, InjectedBugs::NONE, seed);
        assert_eq!(result.anomaly, None, "seed {seed}");
        assert_eq!(result.invariants, Ok(()), "seed {seed}");
        completed += result.completed as u64;
        epochs += result.epochs;
        forwarded += result.forwarded;
    }
    println!("{runs} seeds, {reads:?}: {completed} operations completed in {epochs} epochs, no violation");
    assert!(
        completed > 8 * runs && epochs > 4 * runs,
        "{completed} responses in {epochs} epochs are too few"
    );
    assert!(forwarded > runs, "the tail should respond to requests sent to other nodes");
}

#[test]
fn injected_bugs_are_detected() {
    for &bug in InjectedBug::ALL {
        let reads = if bug == InjectedBug::DirtyRead { Reads::Apportioned } else { Reads::Tail };
        let bugs = InjectedBugs::NONE.with(bug);
        let failure = (0..4000).find_map(|seed| {
            let RunResult { invariants, anomaly, .. } = run(reads, bugs, seed);
            // This bug violates liveness: the chain waits forever for the missing update.
            let stall = invariants.err().filter(|_| bug == InjectedBug::SentListNotResent);
            Some((seed, anomaly.or(stall)?))
        });
        let (seed, error) = failure.unwrap_or_else(|| panic!("{} was not detected", bug.name()));
        println!("{:32} seed {seed}, {error}", bug.name());
    }
}

mod slow {
    use super::*;

    #[test]
    fn tail_reads_are_linearizable() {
        assert_correct(Reads::Tail);
    }

    #[test]
    fn apportioned_queries_are_linearizable() {
        assert_correct(Reads::Apportioned);
    }
}
