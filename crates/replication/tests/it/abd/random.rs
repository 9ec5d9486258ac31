//! Randomized tests that ABD is linearizable and that its injected bugs are detected.

use anachron_replication::abd::{Abd, Config, InjectedBug, InjectedBugs};

use crate::common::linearizability::find_violation;
use crate::common::random_driver::{FaultRates, RandomDriver};

const STEPS: usize = 2000;

/// Low enough for operations to complete, and high enough to exercise every rule.
const FAULTS: FaultRates = FaultRates { drop: 40, duplicate: 40, timer: 60, crash: 8 };

/// Runs one seed. Returns the violation, if any, and the number of completed operations.
fn run(nodes: u16, bugs: InjectedBugs, seed: u64) -> (Option<String>, usize) {
    let config = Config { weakenings: bugs, ..Config::default() };
    let mut cluster = RandomDriver::<Abd>::new(config, nodes, FAULTS, seed);
    for _ in 0..STEPS {
        cluster.step();
    }
    let completed = cluster.operations.iter().filter(|operation| operation.returned.is_some()).count();
    (find_violation(&cluster.operations), completed)
}

/// Returns the number of seeds to run.
///
/// For a longer run: `ABD_RUNS=10000 cargo test --profile ci -p anachron-replication --test it abd::random`.
#[allow(clippy::disallowed_methods)] // The number of runs does not affect any individual run.
fn runs() -> u64 {
    std::env::var("ABD_RUNS").map_or(300, |text| text.parse().expect("ABD_RUNS is a number"))
}

mod slow {
    use super::*;

    #[test]
    fn is_linearizable() {
        let (mut completed, runs) = (0, runs());
        for seed in 0..runs {
            let nodes = [3, 5][usize::from(seed % 2 == 1)];
            let (violation, count) = run(nodes, InjectedBugs::NONE, seed);
            assert_eq!(violation, None, "seed {seed}, {nodes} nodes");
            completed += count;
        }
        assert!(
            completed as u64 > runs * 10,
            "only {completed} operations completed: the fault rates are too high"
        );
    }

    #[test]
    fn injected_bugs_are_detected() {
        // This bug needs a crash immediately after a response. The `experiment` crate tests it by crashing after
        // every response.
        let is_detectable = |bug: &&InjectedBug| **bug != InjectedBug::FoundBeforeSync;
        for &bug in InjectedBug::ALL.iter().filter(is_detectable) {
            let bugs = InjectedBugs::NONE.with(bug);
            // Half of five nodes rounds up to a majority, so this bug needs an even cluster size.
            let nodes = if bug == InjectedBug::HalfIsMajority { 4 } else { 5 };
            let failing_seed = (0..2000).find(|seed| run(nodes, bugs, *seed).0.is_some());
            assert!(failing_seed.is_some(), "{} was not detected", bug.name());
        }
    }
}
