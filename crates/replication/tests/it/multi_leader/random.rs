//! Randomized tests that leaders converge under every topology and delivery order, that siblings preserve
//! every acknowledged write, and that unresolved conflicts are detected.
//!
//! For a longer run: `LEADERLESS_RUNS=10000 cargo test --profile ci -p anachron-replication --test it multi_leader::`.

use anachron_replication::common::{
    DottedVersions, HybridClock, LamportClock, LastWriterWins, VectorVersions, Versioning,
};
use anachron_replication::multi_leader::{
    Config, Conflicts, Delivery, InjectedBug, InjectedBugs, MultiLeader, Topology,
};
use anachron_vocabulary::NodeId;

use crate::leaderless::random_driver::RandomDriver;

/// Returns the number of seeds to run.
#[allow(clippy::disallowed_methods)] // The number of runs does not affect any individual run.
fn runs() -> u64 {
    std::env::var("LEADERLESS_RUNS").map_or(100, |text| text.parse().expect("LEADERLESS_RUNS is a number"))
}

/// Runs one seed and returns the violation, if any.
fn run<V: Versioning>(config: &Config, nodes: u16, seed: u64) -> Option<String> {
    let mut cluster = RandomDriver::<MultiLeader<V>>::new(config.clone(), nodes, seed);
    for _ in 0..400 {
        cluster.step();
    }
    cluster.heal(8);
    cluster.find_violation()
}

/// Returns every combination of topology and delivery order, with two to four leaders.
fn test_cases() -> Vec<(Config, u16)> {
    let topologies = [Topology::AllToAll, Topology::Star { hub: NodeId(1) }, Topology::Circle];
    let deliveries = [Delivery::Arrival, Delivery::Fifo, Delivery::Causal];
    let mut cases = Vec::new();
    for (topology, nodes) in
        topologies.into_iter().zip([2, 3, 4]).chain(topologies.into_iter().zip([3, 2, 3]))
    {
        for delivery in deliveries {
            cases.push((Config { topology, delivery, ..Config::default() }, nodes));
        }
    }
    cases
}

#[test]
fn unresolved_conflicts_cause_divergence() {
    let diverges = |config: &Config| {
        (0..200)
            .filter_map(|seed| run::<LastWriterWins<LamportClock>>(config, 3, seed))
            .any(|violation| violation.contains("divergence"))
    };
    assert!(!diverges(&Config::default()));
    assert!(diverges(&Config { conflicts: Conflicts::LastApplied, ..Config::default() }));
    let bugs = InjectedBugs::NONE.with(InjectedBug::NoTagTiebreak);
    assert!(diverges(&Config { weakenings: bugs, ..Config::default() }));
}

mod slow {
    use super::*;

    #[test]
    fn siblings_converge_without_lost_writes() {
        let cases = test_cases();
        for seed in 0..runs() {
            let (config, nodes) =
                &cases[usize::try_from(seed).expect("the seed fits in usize") % cases.len()];
            assert_eq!(
                run::<VectorVersions>(config, *nodes, seed),
                None,
                "seed {seed}, {nodes} leaders, {config:?}"
            );
            assert_eq!(
                run::<DottedVersions>(config, *nodes, seed),
                None,
                "seed {seed}, {nodes} leaders, {config:?}"
            );
        }
    }

    #[test]
    fn last_writer_wins_converges_but_loses_writes() {
        fn count_lossy_runs<V: Versioning>() -> usize {
            let cases = test_cases();
            let mut lost = 0;
            for seed in 0..runs() {
                let (config, nodes) =
                    &cases[usize::try_from(seed).expect("the seed fits in usize") % cases.len()];
                if let Some(violation) = run::<V>(config, *nodes, seed) {
                    assert!(
                        violation.contains("was lost"),
                        "seed {seed}, {nodes} leaders, {config:?}: {violation}"
                    );
                    lost += 1;
                }
            }
            lost
        }
        assert!(count_lossy_runs::<LastWriterWins<LamportClock>>() > 0);
        assert!(count_lossy_runs::<LastWriterWins<HybridClock>>() > 0);
    }
}
