//! Randomized tests that Viewstamped Replication preserves its invariants and makes progress after healing,
//! and that every injected bug is detected. As the protocol assumes, at most a minority is down or recovering
//! at any time.
//!
//! For a longer run: `VR_RUNS=1000000 cargo test --profile ci -p anachron-replication --test it viewstamped::random`.

use anachron_replication::viewstamped::{Config, InjectedBug, InjectedBugs, Viewstamped};

use super::invariants::ViewstampedMonitor;
use crate::common::cluster::{ClusterConfig, Summary, TestCluster};

const STEPS: usize = 2_000;

/// The maximum number of seeds to try for each injected bug.
const SEEDS_MAX: u64 = 20_000;

fn new_cluster(seed: u64, bugs: InjectedBugs) -> TestCluster<Viewstamped, ViewstampedMonitor> {
    // Disabling check-quorum causes more view changes, which exposes more bugs.
    let check_quorum = bugs.is_empty() && seed.is_multiple_of(2);
    let config = Config { weakenings: bugs, check_quorum, ..Config::default() };
    let cluster_config = ClusterConfig {
        is_recovering: Viewstamped::is_inactive,
        keep_majority_up: true,
        ..ClusterConfig::new(config)
    };
    TestCluster::new(seed, cluster_config)
}

fn run(seed: u64, bugs: InjectedBugs) -> Result<(Summary, ViewstampedMonitor), String> {
    new_cluster(seed, bugs).run(STEPS)
}

fn parse_env<T: std::str::FromStr>(variable: &str) -> Option<T> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}

fn bug_from_env() -> Option<InjectedBug> {
    let name = std::env::var("VR_BUG").ok()?;
    Some(InjectedBug::from_name(&name).expect("VR_BUG names an injected bug"))
}

#[test]
fn injected_bugs_are_detected() {
    let mut missed = Vec::new();
    let only = bug_from_env();
    for &bug in InjectedBug::ALL.iter().filter(|bug| only.is_none_or(|only| only == **bug)) {
        let bugs = InjectedBugs::NONE.with(bug);
        match (0..SEEDS_MAX).find_map(|seed| Some((seed, run(seed, bugs).err()?))) {
            Some((seed, error)) => println!("{:30} seed {seed:5}, {error}", bug.name()),
            None => missed.push(bug.name()),
        }
    }
    assert!(missed.is_empty(), "not detected in {SEEDS_MAX} runs: {}", missed.join(", "));
}

/// The seed printed by a failing test must reproduce the failure.
#[test]
fn runs_are_deterministic() {
    let bugs = InjectedBugs::NONE.with(InjectedBug::NoDedup);
    for seed in 0..20 {
        assert_eq!(run(seed, bugs).err(), run(seed, bugs).err());
    }
}

mod slow {
    use super::*;

    #[test]
    fn is_safe_and_live_after_healing() {
        let runs: u64 = parse_env("VR_RUNS").unwrap_or(3_000);
        let (mut operations, mut committed, mut views, mut recoveries, mut boots) = (0, 0, 0, 0, 0);
        for seed in 0..runs {
            let (summary, monitor) = run(seed, InjectedBugs::NONE).unwrap_or_else(|error| {
                // Repeat the run to print its steps.
                let _ = new_cluster(seed, InjectedBugs::NONE).verbose().run(STEPS);
                panic!("seed {seed}: {error} (common/cluster.rs, {STEPS} steps)")
            });
            operations += summary.operations;
            boots += summary.boots;
            committed += monitor.committed();
            views += monitor.views();
            // Exclude the first boot of each node. There are at most five.
            recoveries += monitor.activations.saturating_sub(5);
        }
        println!(
            "{runs} runs: {views} views with a primary, {committed} operations committed, {operations} completed, {boots} boots, \
         {recoveries} recoveries"
        );
        // Guard against a vacuous pass.
        let runs = usize::try_from(runs).expect("the number of runs fits in usize");
        assert!(views > 2 * runs && committed > 6 * runs && operations > 5 * runs && recoveries > runs);
    }
}
