//! Randomized tests that Multi-Paxos preserves its invariants and makes progress after healing, and that
//! every injected bug is detected.
//!
//! For a longer run: `PAXOS_RUNS=1000000 cargo test --profile ci -p anachron-replication --test it multi_paxos::random`.

use anachron_replication::multi_paxos::{Config, InjectedBug, InjectedBugs, MultiPaxos};

use super::invariants::PaxosMonitor;
use crate::common::cluster::{ClusterConfig, Summary, TestCluster};

const STEPS: usize = 2_000;

/// The maximum number of seeds to try for each injected bug.
const SEEDS_MAX: u64 = 20_000;

fn new_cluster(seed: u64, bugs: InjectedBugs) -> TestCluster<MultiPaxos, PaxosMonitor> {
    // With a small batch size, a lagging node needs several messages to catch up.
    let decisions_per_message = if seed.is_multiple_of(2) { 2 } else { 64 };
    // Disabling check-quorum causes more leader changes, which exposes more bugs.
    let check_quorum = bugs.is_empty() && seed % 4 < 2;
    let config = Config { weakenings: bugs, decisions_per_message, check_quorum, ..Config::default() };
    TestCluster::new(seed, ClusterConfig::new(config))
}

fn run(seed: u64, bugs: InjectedBugs) -> Result<(Summary, PaxosMonitor), String> {
    new_cluster(seed, bugs).run(STEPS)
}

fn parse_env<T: std::str::FromStr>(variable: &str) -> Option<T> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}

fn bug_from_env() -> Option<InjectedBug> {
    let name = std::env::var("PAXOS_BUG").ok()?;
    Some(InjectedBug::from_name(&name).expect("PAXOS_BUG names an injected bug"))
}

/// The seed printed by a failing test must reproduce the failure.
#[test]
fn runs_are_deterministic() {
    let bugs = InjectedBugs::NONE.with(InjectedBug::OwnValue);
    for seed in 0..20 {
        assert_eq!(run(seed, bugs).err(), run(seed, bugs).err());
    }
}

mod slow {
    use super::*;

    #[test]
    fn is_safe_and_live_after_healing() {
        let runs: u64 = parse_env("PAXOS_RUNS").unwrap_or(3_000);
        let (mut operations, mut boots, mut chosen, mut leaders, mut gaps) = (0, 0, 0, 0, 0);
        for seed in 0..runs {
            let (summary, monitor) = run(seed, InjectedBugs::NONE).unwrap_or_else(|error| {
                // Repeat the run to print its steps.
                let _ = new_cluster(seed, InjectedBugs::NONE).verbose().run(STEPS);
                panic!("seed {seed}: {error} (common/cluster.rs, {STEPS} steps)")
            });
            operations += summary.operations;
            boots += summary.boots;
            chosen += monitor.chosen();
            leaders += monitor.ballots_with_leader();
            gaps += monitor.gaps_filled;
        }
        println!(
            "{runs} runs: {leaders} ballots with a leader, {chosen} slots chosen, {gaps} of them no-ops in gaps, {operations} \
         operations completed, {boots} boots"
        );
        // Guard against a vacuous pass.
        let runs = usize::try_from(runs).expect("the number of runs fits in usize");
        assert!(leaders > 3 * runs && chosen > 8 * runs && operations > 5 * runs && gaps > runs / 50);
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
}
