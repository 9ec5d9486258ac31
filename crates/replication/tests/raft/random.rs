//! Randomized tests that Raft preserves its invariants and that every injected safety bug is detected.
//!
//! For a longer run: `RAFT_RUNS=1000000 cargo test --profile ci -p anachron-replication --test raft preserves_invariants`.

use anachron_replication::raft::{InjectedBug, InjectedBugs};

use crate::cluster::{Summary, TestCluster};

const STEPS: usize = 2_000;

/// The maximum number of seeds to try for each injected bug. The rarest bug appears once in a few thousand
/// runs.
const SEEDS_MAX: u64 = 60_000;

/// The first seed that exposes each rare bug. The search starts there, except in the release tier. If a change moves such a seed,
/// the search only takes longer, and `--nocapture` shows the new one.
const FIRST_SEEDS: [(&str, u64); 8] = [
    ("raft-commit-old-term", 1_156),
    ("raft-match-index-kept", 1_300),
    ("raft-commit-beyond-verified-prefix", 1_547),
    ("raft-ack-own-last-index", 1_151),
    ("raft-readindex-reused-context", 7_670),
    ("raft-conf-change-before-noop", 2_600),
    ("raft-joint-new-majority-only", 1_366),
    ("raft-truncated-configuration-stays", 15_012),
];

/// Bugs that violate liveness but not safety. `feature_scripts.rs` tests them.
const LIVENESS_BUGS: [InjectedBug; 3] =
    [InjectedBug::NoNoOp, InjectedBug::NoPreVoteNoCheckQuorum, InjectedBug::FollowerLeaseDeadlock];

fn run(seed: u64, bugs: InjectedBugs) -> Result<Summary, String> {
    TestCluster::new(seed, bugs).run(STEPS)
}

/// Returns the number of seeds to run.
#[allow(clippy::disallowed_methods)] // The number of runs does not affect any individual run.
fn runs() -> usize {
    std::env::var("RAFT_RUNS").map_or(6_000, |text| text.parse().expect("RAFT_RUNS is a number"))
}

/// The seed printed by a failing test must reproduce the failure.
#[test]
fn runs_are_deterministic() {
    let bugs = InjectedBugs::NONE.with(InjectedBug::NoUptodateCheck);
    for seed in 0..20 {
        assert_eq!(run(seed, bugs).err(), run(seed, bugs).err());
    }
}

mod slow {
    use super::*;

    #[test]
    fn preserves_invariants() {
        let runs = runs();
        let mut total = Summary::default();
        for seed in 0..runs as u64 {
            let summary = run(seed, InjectedBugs::NONE).unwrap_or_else(|error| {
                // Repeat the run to print its steps.
                let _ = TestCluster::new(seed, InjectedBugs::NONE).verbose().run(STEPS);
                panic!("seed {seed}: {error} (cluster.rs, {STEPS} steps)")
            });
            total.committed += summary.committed;
            total.leaders += summary.leaders;
            total.operations += summary.operations;
            total.snapshots += summary.snapshots;
            total.configurations += summary.configurations;
        }
        println!(
            "{runs} runs: {} terms with a leader, {} entries committed, {} operations completed, {} snapshots, {} \
         configurations adopted",
            total.leaders, total.committed, total.operations, total.snapshots, total.configurations
        );
        // Guard against a vacuous pass.
        assert!(total.leaders > runs && total.committed > 4 * runs && total.operations > 3 * runs);
        assert!(total.snapshots > runs && total.configurations > runs);
    }

    #[test]
    #[allow(clippy::disallowed_methods)] // The choice of bugs does not affect any individual run.
    fn injected_bugs_are_detected() {
        let mut missed = Vec::new();
        let only = std::env::var("RAFT_BUG")
            .ok()
            .map(|name| InjectedBug::from_name(&name).expect("the name of an injected bug"));
        let is_selected = |bug: &InjectedBug| only.is_none_or(|only| only == *bug);
        let safety_bugs = InjectedBug::ALL.iter().filter(|bug| !LIVENESS_BUGS.contains(bug));
        for &bug in safety_bugs.filter(|bug| is_selected(bug)) {
            let bugs = InjectedBugs::NONE.with(bug);
            let known = FIRST_SEEDS.iter().find(|(name, _)| *name == bug.name()).map_or(0, |&(_, seed)| seed);
            let first = test_support::cases(known, 0);
            match (first..SEEDS_MAX).chain(0..first).find_map(|seed| Some((seed, run(seed, bugs).err()?))) {
                Some((seed, error)) => println!("{:36} seed {seed:5}, {error}", bug.name()),
                None => missed.push(bug.name()),
            }
        }
        assert!(missed.is_empty(), "not detected in {SEEDS_MAX} runs: {}", missed.join(", "));
    }
}
