//! Randomized tests of distributed locks.
//!
//! Leases with fencing tokens must be safe on top of several strategies, regardless of timing. Redlock must
//! provide mutual exclusion while its assumptions about clocks and nodes hold. Every injected bug, and every
//! fault that violates those assumptions, must be detected.
//!
//! For a longer run: `LOCKS_RUNS=100000 cargo test --profile ci -p anachron-replication --test it locks::random`.

use anachron_node::Replica;
use anachron_replication::locks::{
    Config, InjectedBug, InjectedBugs, Instance, InstanceConfig, LockAlgorithm, LockSystem, Restart, Settings,
};
use anachron_replication::multi_paxos::MultiPaxos;
use anachron_replication::raft::Raft;
use anachron_replication::total_order::{Lamport1978, Sequencer, TotalOrder};
use anachron_replication::viewstamped::Viewstamped;
use anachron_replication::{multi_paxos, raft, total_order, viewstamped};
use anachron_vocabulary::VirtualDuration;

use super::invariants::LockMonitor;
use crate::common::cluster::{ClusterConfig, Summary, TestCluster, WallClockError};

const STEPS: usize = 3_000;

/// The maximum number of seeds to try for each injected bug.
const SEEDS_MAX: u64 = 6_000;

/// Returns the cluster size: the lock nodes, followed by the resource and two workers.
fn node_count(settings: &Settings) -> usize {
    usize::from(settings.lock_nodes) + 3
}

/// Returns settings with short leases, because a step takes 0.5 ms on average.
fn settings() -> Settings {
    Settings {
        ttl: VirtualDuration::millis(60),
        work_time: VirtualDuration::millis(2),
        retry_delay: VirtualDuration::millis(10),
        resend_interval: VirtualDuration::millis(15),
        ..Settings::default()
    }
}

/// Returns settings under which leases often expire while the holder is working. Some clients may starve.
fn expiring_leases() -> Settings {
    Settings {
        lock_nodes: 1,
        ttl: VirtualDuration::millis(6),
        work_time: VirtualDuration::micros(100),
        retry_delay: VirtualDuration::millis(1),
        resend_interval: VirtualDuration::millis(3),
        ..settings()
    }
}

fn with_bug(bug: InjectedBug) -> Settings {
    Settings { weakenings: InjectedBugs::NONE.with(bug), ..settings() }
}

fn redlock() -> Settings {
    Settings { method: LockAlgorithm::Redlock, checks_token: false, ..settings() }
}

type RunResult<M> = Result<(Summary, M), String>;

fn run<L: Replica, const EXCLUSIVE: bool>(
    seed: u64,
    settings: &Settings,
    lock_service: L::Config,
    wall_clock_error: Option<WallClockError>,
) -> RunResult<LockMonitor<EXCLUSIVE>> {
    let config = Config { settings: settings.clone(), lock_service };
    let cluster_config =
        ClusterConfig { nodes: Some(node_count(settings)), wall_clock_error, ..ClusterConfig::new(config) };
    let mut cluster = TestCluster::<LockSystem<L>, LockMonitor<EXCLUSIVE>>::new(seed, cluster_config);
    if std::env::var_os("LOCKS_VERBOSE").is_some() {
        cluster = cluster.verbose();
    }
    cluster.run(STEPS)
}

fn run_over_raft(seed: u64, settings: &Settings) -> RunResult<LockMonitor<true>> {
    run::<Raft, true>(seed, settings, raft::Config::default(), Some(SKEWED))
}

/// Viewstamped Replication keeps its log in memory, so a majority of the lock nodes must stay up and
/// recovered.
fn run_over_viewstamped(seed: u64, settings: &Settings) -> RunResult<LockMonitor<true>> {
    let config = Config { settings: settings.clone(), lock_service: viewstamped::Config::default() };
    let cluster_config = ClusterConfig {
        nodes: Some(node_count(settings)),
        wall_clock_error: Some(SKEWED),
        is_recovering: |replica: &LockSystem<Viewstamped>| {
            replica.lock_node().is_some_and(Viewstamped::is_inactive)
        },
        keep_majority_up: true,
        replica_count: Some(usize::from(settings.lock_nodes)),
        ..ClusterConfig::new(config)
    };
    TestCluster::<LockSystem<Viewstamped>, LockMonitor<true>>::new(seed, cluster_config).run(STEPS)
}

/// Large wall-clock errors, which must not affect leases.
const SKEWED: WallClockError = WallClockError { skew: 500_000_000, jump: 100_000_000 };

fn instance_config(restart: Restart) -> InstanceConfig {
    InstanceConfig { ttl: settings().ttl, restart }
}

fn run_over_redlock_instances<const EXCLUSIVE: bool>(
    seed: u64,
    settings: &Settings,
    restart: Restart,
    wall_clock_error: Option<WallClockError>,
) -> RunResult<LockMonitor<EXCLUSIVE>> {
    run::<Instance, EXCLUSIVE>(seed, settings, instance_config(restart), wall_clock_error)
}

fn runs() -> u64 {
    let Ok(text) = std::env::var("LOCKS_RUNS") else { return 600 };
    text.parse().expect("LOCKS_RUNS is a number")
}

fn assert_no_violation<const EXCLUSIVE: bool>(
    label: &str,
    runs: u64,
    run: impl Fn(u64) -> RunResult<LockMonitor<EXCLUSIVE>>,
) {
    let (mut operations, mut boots, mut granted) = (0, 0, 0);
    for seed in 0..runs {
        let (summary, monitor) = run(seed).unwrap_or_else(|error| panic!("{label}, seed {seed}: {error}"));
        operations += summary.operations;
        boots += summary.boots;
        granted += monitor.granted;
    }
    println!(
        "{label}: {runs} runs, {granted} locks granted, {operations} operations completed, {boots} boots"
    );
    // Guard against a vacuous pass.
    let runs = usize::try_from(runs).expect("the number of runs fits in usize");
    assert!(
        operations > 5 * runs && granted > 4 * runs,
        "{label}: {granted} granted, {operations} completed"
    );
}

/// Asserts that `run` reports a violation for some seed.
fn assert_detected(label: &str, run: impl Fn(u64) -> Option<String>) {
    let failure = (0..SEEDS_MAX).find_map(|seed| Some((seed, run(seed)?)));
    let (seed, error) = failure.unwrap_or_else(|| panic!("{label} was not detected in {SEEDS_MAX} runs"));
    println!("{label:40} seed {seed:5}, {error}");
}

/// Returns the run's error, unless it is a liveness or convergence failure after healing.
fn safety_violation<M>(result: RunResult<M>) -> Option<String> {
    result.err().filter(|error| !error.contains("clients are still waiting"))
}

/// Returns the run's error if it is an anomaly caused by two workers updating the object concurrently.
fn late_write_anomaly<M>(result: RunResult<M>) -> Option<String> {
    result.err().filter(|error| is_late_write(error))
}

fn is_late_write(error: &str) -> bool {
    ["lost or stale", "stale read", "divergent reads"].iter().any(|kind| error.contains(kind))
}

#[test]
fn redlock_fails_outside_its_assumptions() {
    let assert_two_holders = |label: &str, run: &dyn Fn(u64) -> RunResult<LockMonitor<true>>| {
        assert_detected(label, |seed| run(seed).err().filter(|error| error.contains("Mutual exclusion")));
    };
    let redlock = redlock();
    assert_two_holders("restart without persistence", &|seed| {
        run_over_redlock_instances(seed, &redlock, Restart::Empty, None)
    });
    let jumping = Some(WallClockError { skew: 0, jump: 100_000_000 });
    assert_two_holders("clocks that jump forward", &|seed| {
        run_over_redlock_instances(seed, &redlock, Restart::Persisted, jumping)
    });
    for bug in [InjectedBug::ElapsedIgnored, InjectedBug::DeleteAny] {
        let buggy = Settings { weakenings: InjectedBugs::NONE.with(bug), ..redlock.clone() };
        assert_two_holders(bug.name(), &|seed| {
            run_over_redlock_instances(seed, &buggy, Restart::Persisted, None)
        });
    }
    // Delayed writes cause anomalies even with accurate clocks and durable lock nodes.
    assert_detected("no fencing: Redlock", |seed| {
        late_write_anomaly(run_over_redlock_instances::<false>(seed, &redlock, Restart::Persisted, None))
    });
}

/// The seed printed by a failing test must reproduce the failure.
#[test]
fn runs_are_deterministic() {
    let unfenced = Settings { checks_token: false, ..settings() };
    for seed in 0..20 {
        assert_eq!(run_over_raft(seed, &unfenced).err(), run_over_raft(seed, &unfenced).err());
    }
}

mod slow {
    use super::*;

    #[test]
    fn leases_are_exclusive_and_resource_is_linearizable() {
        assert_no_violation("over Raft", runs(), |seed| run_over_raft(seed, &settings()));
        assert_no_violation("over Multi-Paxos", runs(), |seed| {
            run::<MultiPaxos, true>(seed, &settings(), multi_paxos::Config::default(), Some(SKEWED))
        });
        assert_no_violation("over Viewstamped Replication", runs(), |seed| {
            run_over_viewstamped(seed, &settings())
        });
        let reduced_runs = runs() / 4;
        assert_no_violation("over a sequencer", reduced_runs, |seed| {
            run::<TotalOrder<Sequencer>, true>(seed, &settings(), total_order::Config::default(), None)
        });
        assert_no_violation("over Lamport timestamps", reduced_runs, |seed| {
            run::<TotalOrder<Lamport1978>, true>(seed, &settings(), total_order::Config::default(), None)
        });
    }

    #[test]
    fn expiring_leases_are_safe() {
        for seed in 0..3 * runs() {
            assert_eq!(safety_violation(run_over_raft(seed, &expiring_leases())), None, "seed {seed}");
        }
    }

    #[test]
    fn redlock_is_exclusive_under_its_assumptions() {
        // Two kinds of failure end a run early without violating Redlock's guarantee. First, a delayed write can
        // reach the unfenced resource, and clients then observe an anomaly. Second, a client can starve:
        // competing workers may each win a minority repeatedly, and the locks of a failed attempt remain until
        // they expire.
        for (label, restart) in
            [("persisted locks", Restart::Persisted), ("delayed restart", Restart::Delayed)]
        {
            let (mut finished, mut late_writes, mut starved) = (0, 0, 0);
            for seed in 0..runs() {
                let Err(error) = run_over_redlock_instances::<true>(seed, &redlock(), restart, None) else {
                    finished += 1;
                    continue;
                };
                match () {
                    () if is_late_write(&error) => late_writes += 1,
                    () if error.contains("clients are still waiting") => starved += 1,
                    () => panic!("{label}, seed {seed}: {error}"),
                }
            }
            println!(
                "Redlock, {label}: {} runs, {finished} finished, {late_writes} with a late write, {starved} with a starved \
             client",
                runs()
            );
            assert!(2 * finished > runs(), "{finished} of {} runs finished", runs());
        }
    }

    #[test]
    fn injected_lease_bugs_are_detected() {
        use InjectedBug::{DeleteAny, ElapsedIgnored, FenceInMemory, LeaseFromAnswer, ReadUnfenced};
        use InjectedBug::{TakeoverUnwatched, TokenReused, WallClockExpiry};
        for &bug in InjectedBug::ALL {
            let buggy = with_bug(bug);
            match bug {
                FenceInMemory | ReadUnfenced | LeaseFromAnswer => {
                    let expiring = Settings { weakenings: buggy.weakenings, ..expiring_leases() };
                    assert_detected(bug.name(), |seed| safety_violation(run_over_raft(seed, &expiring)));
                }
                TokenReused | WallClockExpiry | TakeoverUnwatched => {
                    assert_detected(bug.name(), |seed| safety_violation(run_over_raft(seed, &buggy)));
                }
                // These bugs apply to Redlock and are tested above.
                ElapsedIgnored | DeleteAny => {}
            }
        }
        let unfenced = Settings { checks_token: false, ..settings() };
        assert_detected("no fencing: leases", |seed| late_write_anomaly(run_over_raft(seed, &unfenced)));
    }
}
