//! Randomized tests of leaderless replication.
//!
//! Replicas must converge, and siblings must preserve every acknowledged write. Configurations that violate
//! these properties must be detected.
//!
//! For a longer run: `LEADERLESS_RUNS=10000 cargo test --profile ci -p anachron-replication --test it leaderless::`.

use anachron_replication::common::{
    Actors, DottedVersions, HybridClock, LastWriterWins, VectorVersions, Versioning, WallClock,
};
use anachron_replication::leaderless::{
    AntiEntropy, Config, InjectedBug, InjectedBugs, Leaderless, ReadRepair,
};
use anachron_vocabulary::VirtualDuration;

use super::random_driver::RandomDriver;

/// Returns the number of seeds to run.
#[allow(clippy::disallowed_methods)] // The number of runs does not affect any individual run.
fn runs() -> u64 {
    std::env::var("LEADERLESS_RUNS").map_or(150, |text| text.parse().expect("LEADERLESS_RUNS is a number"))
}

fn with_gossip() -> Config {
    let interval = Some(VirtualDuration::millis(10));
    Config { gossip_interval: interval, anti_entropy: AntiEntropy::MerkleTrees, ..Config::default() }
}

/// Runs one seed and returns the violation, if any.
fn run<V: Versioning>(config: &Config, nodes: u16, seed: u64) -> Option<String> {
    let mut cluster = RandomDriver::<Leaderless<V>>::new(config.clone(), nodes, seed);
    if config.actors == Actors::Clients {
        cluster.enable_client_causality();
    }
    for _ in 0..400 {
        cluster.step();
    }
    cluster.heal(12);
    cluster.find_violation()
}

fn assert_no_violation<V: Versioning>(config: &Config) {
    for seed in 0..runs() {
        let nodes = [2, 3, 5][usize::try_from(seed % 3).expect("the index fits in usize")];
        assert_eq!(run::<V>(config, nodes, seed), None, "seed {seed}, {nodes} nodes");
    }
}

#[test]
fn dropping_siblings_loses_writes() {
    let bugs = InjectedBugs::NONE.with(InjectedBug::ConcurrentDropped);
    let config = Config { weakenings: bugs, ..with_gossip() };
    let violation = (0..100).find_map(|seed| run::<DottedVersions>(&config, 3, seed));
    assert!(violation.is_some_and(|violation| violation.contains("was lost")));
}

/// Without anti-entropy, a dropped message can leave two replicas permanently diverged.
#[test]
fn diverges_without_gossip() {
    let config = Config { gossip_interval: None, ..with_gossip() };
    let violations = (0..200).filter_map(|seed| run::<DottedVersions>(&config, 3, seed)).collect::<Vec<_>>();
    assert!(violations.iter().any(|violation| violation.contains("divergence")), "{violations:?}");
}

mod slow {
    use super::*;

    #[test]
    fn siblings_converge_without_lost_writes() {
        assert_no_violation::<VectorVersions>(&with_gossip());
        assert_no_violation::<DottedVersions>(&with_gossip());
        assert_no_violation::<VectorVersions>(&Config { actors: Actors::Clients, ..with_gossip() });
        assert_no_violation::<DottedVersions>(&Config {
            anti_entropy: AntiEntropy::Everything,
            ..with_gossip()
        });
    }

    #[test]
    fn converges_with_hints_and_read_repair() {
        let hint_after = Some(VirtualDuration::millis(10));
        let repair = Config { read_repair: ReadRepair::Blocking, write_quorum: 2, ..with_gossip() };
        assert_no_violation::<DottedVersions>(&Config { hint_after, ..repair });
    }

    /// With last-writer-wins, replicas converge but lose acknowledged writes that no later write had seen.
    #[test]
    fn last_writer_wins_converges_but_loses_writes() {
        fn count_lossy_runs<V: Versioning>() -> usize {
            let mut lost = 0;
            for seed in 0..runs() {
                if let Some(violation) = run::<V>(&with_gossip(), 3, seed) {
                    assert!(violation.contains("was lost"), "seed {seed}: {violation}");
                    lost += 1;
                }
            }
            lost
        }
        assert!(count_lossy_runs::<LastWriterWins<anachron_replication::common::LamportClock>>() > 0);
        assert!(count_lossy_runs::<LastWriterWins<HybridClock>>() > 0);
        assert!(count_lossy_runs::<LastWriterWins<WallClock>>() > 0);
    }
}
