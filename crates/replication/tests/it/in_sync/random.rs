//! Randomized tests of in-sync replica sets.
//!
//! Committed entries must never change and must be on every in-sync replica. Confirmed reads must be
//! linearizable. After healing, the replicas must converge and make progress. Every injected bug must be
//! detected.

use std::collections::BTreeMap;

use anachron_replication::single_leader::in_sync::{
    Config, Configuration, InSync, InjectedBug, InjectedBugs, Reads, Timer,
};
use anachron_replication::single_leader::{Durability, Entry, Epoch, Index};
use anachron_vocabulary::NodeId;

use crate::common::linearizability::find_violation;
use crate::common::random_driver::{FaultRates, RandomDriver};

const STEPS: usize = 1500;

/// High enough to exercise every rule. Replicas leave and rejoin the in-sync set several times per run.
const FAULTS: FaultRates = FaultRates { drop: 25, duplicate: 25, timer: 60, crash: 8 };

/// Checks the protocol's invariants across all nodes.
#[derive(Default)]
struct InSyncMonitor {
    /// Every entry that some node considered committed, in log order.
    committed: Vec<Entry>,
    leaders: BTreeMap<Epoch, NodeId>,
    latest_version: u64,
}

impl InSyncMonitor {
    fn check(&mut self, cluster: &RandomDriver<InSync>, nodes: u16) -> Result<(), String> {
        let up: Vec<(NodeId, &InSync)> = (0..nodes)
            .map(NodeId)
            .filter_map(|node| cluster.driver.replica(node).map(|replica| (node, replica)))
            .collect();
        for &(node, replica) in &up {
            let Some((log, high_watermark)) = replica.log() else { continue };
            for index in 1..=high_watermark.0 {
                let entry = log
                    .get(Index(index))
                    .ok_or_else(|| format!("{node} is missing an entry below its high watermark"))?;
                match self.committed.get(usize::try_from(index - 1).expect("the index fits in usize")) {
                    None => self.committed.push(entry.clone()),
                    Some(expected) if expected == entry => {}
                    Some(expected) => {
                        return Err(format!("{node} commits {entry:?} at {index}, not {expected:?}"));
                    }
                }
            }
        }
        let has_all_committed = |node: NodeId| {
            let Some((log, _)) = cluster.driver.replica(node).and_then(InSync::log) else { return true };
            (1_u64..).zip(&self.committed).all(|(index, entry)| log.get(Index(index)) == Some(entry))
        };
        for &(node, replica) in &up {
            let Configuration { epoch, in_sync, version, .. } = replica.configuration();
            if replica.is_leader() {
                let first = *self.leaders.entry(*epoch).or_insert(node);
                if first != node || epoch.leader != node {
                    return Err(format!("{node} leads epoch {epoch}, as {first} did"));
                }
            }
            if replica.log().is_none() {
                self.latest_version = *version;
                if let Some(lagging) = in_sync.iter().find(|&&node| !has_all_committed(node)) {
                    return Err(format!("{lagging} is in sync but is missing a committed entry"));
                }
            }
        }
        Ok(())
    }
}

struct RunResult {
    invariants: Result<(), String>,
    anomaly: Option<String>,
    completed: u64,
    epochs: u64,
    versions: u64,
}

fn run(config: Config, seed: u64) -> RunResult {
    let nodes = [4, 3, 5][usize::try_from(seed % 3).expect("below 3")];
    let min_in_sync = 1 + usize::from(seed.is_multiple_of(4));
    let mut cluster = RandomDriver::<InSync>::new(Config { min_in_sync, ..config }, nodes, FAULTS, seed);
    let mut monitor = InSyncMonitor::default();
    let mut invariants = Ok(());
    for step in 0..STEPS {
        cluster.step();
        if step % 4 == 0 && invariants.is_ok() {
            invariants = monitor.check(&cluster, nodes).map_err(|error| format!("step {step}: {error}"));
        }
    }
    if invariants.is_ok() {
        invariants = heal(&mut cluster, nodes).and_then(|()| monitor.check(&cluster, nodes));
    }
    RunResult {
        invariants,
        anomaly: find_violation(&cluster.operations),
        completed: cluster.operations.iter().filter(|operation| operation.returned.is_some()).count() as u64,
        epochs: monitor.leaders.len() as u64,
        versions: monitor.latest_version,
    }
}

/// Heals the cluster, then checks that the nodes converge, that every replica is in sync and that a write
/// completes.
fn heal(cluster: &mut RandomDriver<InSync>, nodes: u16) -> Result<(), String> {
    cluster.heal(12, |_, _, timer, _| matches!(timer, Timer::Heartbeat | Timer::Fetch | Timer::Ask));
    let replica = |node| cluster.driver.replica(NodeId(node)).expect("all nodes are up");
    let latest = replica(nodes - 1).configuration().clone();
    let propagated = (0..nodes).all(|node| replica(node).configuration() == &latest);
    let contents: Vec<_> =
        (0..nodes - 1).map(|node| anachron_node::Replica::contents(replica(node))).collect();
    let Some(leader) =
        latest.leader().filter(|_| propagated && latest.in_sync.len() == usize::from(nodes) - 1)
    else {
        return Err(format!(
            "after healing: {latest:?}, {}",
            if propagated { "known to all" } else { "not known to all" }
        ));
    };
    if contents.iter().any(|other| *other != contents[0]) {
        return Err(format!("after healing, the replicas differ: {contents:?}"));
    }
    let before = cluster.driver.answers().len();
    cluster.driver.run(&format!("request {leader} c9#1 write y 1\ndeliver all")).expect("valid script");
    let responses = cluster.driver.answers()[before..].to_vec();
    match &responses[..] {
        [(_, _, anachron_node::Answer::Ok(_))] => Ok(()),
        other => Err(format!("after healing, a write returned {other:?}")),
    }
}

/// Returns the number of seeds to run.
///
/// For a longer run: `IN_SYNC_RUNS=10000 cargo test --profile ci -p anachron-replication --test it in_sync`.
#[allow(clippy::disallowed_methods)] // The number of runs does not affect any individual run.
fn runs() -> u64 {
    std::env::var("IN_SYNC_RUNS").map_or(200, |text| text.parse().expect("IN_SYNC_RUNS is a number"))
}

fn confirmed_reads(bugs: InjectedBugs) -> Config {
    Config { reads: Reads::Confirmed, weakenings: bugs, ..Config::default() }
}

/// Kafka acknowledges writes before syncing them (KIP-966), so a crash can lose an acknowledged write.
#[test]
fn ack_before_sync_can_lose_writes() {
    let ack_first =
        Config { durability: Durability::AcknowledgeThenSync, ..confirmed_reads(InjectedBugs::NONE) };
    let lost = (0..2000).find_map(|seed| Some((seed, run(ack_first.clone(), seed).anomaly?)));
    assert!(lost.is_some(), "no run lost an acknowledged write");
}

#[test]
fn injected_bugs_are_detected() {
    for &bug in InjectedBug::ALL {
        let config = confirmed_reads(InjectedBugs::NONE.with(bug));
        let failure = (0..2000).find_map(|seed| {
            let result = run(config.clone(), seed);
            Some((seed, result.anomaly.or(result.invariants.err())?))
        });
        let (seed, error) = failure.unwrap_or_else(|| panic!("{} was not detected", bug.name()));
        println!("{:34} seed {seed}, {error}", bug.name());
    }
}

mod slow {
    use super::*;

    #[test]
    fn confirmed_reads_are_linearizable() {
        let (mut completed, mut epochs, mut versions, runs) = (0, 0, 0, runs());
        for seed in 0..runs {
            let result = run(confirmed_reads(InjectedBugs::NONE), seed);
            assert_eq!(result.invariants, Ok(()), "seed {seed}");
            assert_eq!(result.anomaly, None, "seed {seed}");
            completed += result.completed;
            epochs += result.epochs;
            versions += result.versions;
        }
        println!(
            "{runs} seeds: {completed} operations completed in {epochs} epochs, {versions} configurations"
        );
        assert!(
            completed > 10 * runs && epochs > 2 * runs && versions > 4 * runs,
            "{completed} responses in {epochs} epochs are too few"
        );
    }

    /// With Kafka-style reads, no committed entry is lost, but reads can be stale.
    #[test]
    fn unconfirmed_reads_can_be_stale() {
        for reads in [Reads::Leader, Reads::Any] {
            let config = Config { reads, ..Config::default() };
            for seed in 0..runs() {
                assert_eq!(run(config.clone(), seed).invariants, Ok(()), "{reads:?}, seed {seed}");
            }
            let stale = (0..4000).find_map(|seed| Some((seed, run(config.clone(), seed).anomaly?)));
            let (seed, error) = stale.unwrap_or_else(|| panic!("no stale read under {reads:?}"));
            println!("{reads:?}: seed {seed}, {error}");
        }
    }
}
