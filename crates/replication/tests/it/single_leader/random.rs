//! Randomized tests of single-leader replication.
//!
//! With majority quorums, every write that was acknowledged or read must be in the log of every later leader.
//! Every injected bug must be detected.

use std::collections::BTreeMap;

use anachron_node::RequestId;
use anachron_replication::single_leader::{
    Command, Config, Epoch, Failover, Index, InjectedBug, InjectedBugs, Replication, SingleLeader, Timer,
};
use anachron_vocabulary::{NodeId, VirtualDuration};

use crate::common::random_driver::{FaultRates, RandomDriver};

const NODES: u16 = 3;
const STEPS: usize = 1500;
const FAULTS: FaultRates = FaultRates { drop: 30, duplicate: 30, timer: 60, crash: 8 };

/// Returns a configuration in which both writes and elections need a majority.
fn majority_config(bugs: InjectedBugs) -> Config {
    let failover = Failover::Automatic {
        heartbeat_interval: VirtualDuration::millis(50),
        suspicion_timeout: VirtualDuration::millis(200),
    };
    let replication = Replication::SemiSynchronous { followers: 1 };
    Config { failover, replication, weakenings: bugs, ..Config::default() }
}

/// The writes that a client has seen acknowledged or has read, each with the earliest epoch in which that
/// happened.
type ObservedWrites = BTreeMap<RequestId, Epoch>;

/// Runs one seed. Returns the lost write, if any, the number of observed writes and the highest epoch number.
fn run(bugs: InjectedBugs, seed: u64) -> (Option<String>, usize, u64) {
    let mut cluster = RandomDriver::<SingleLeader>::new(majority_config(bugs), NODES, FAULTS, seed);
    let mut observed = ObservedWrites::new();
    let mut previous_len = 0;
    let mut max_epoch = 0;
    for step in 0..STEPS {
        let pending: Vec<usize> = (0..cluster.operations.len())
            .filter(|&index| cluster.operations[index].returned.is_none())
            .collect();
        cluster.step();
        let candidates = pending.into_iter().chain(previous_len..cluster.operations.len());
        let completed: Vec<_> = candidates
            .filter(|&index| cluster.operations[index].returned.is_some())
            .map(|index| cluster.operations[index].clone())
            .collect();
        previous_len = cluster.operations.len();
        for operation in completed {
            let Some(leader) = cluster.driver.replica(operation.node) else { continue };
            // Find the write that produced this value. The initial value, 0, has none.
            let write =
                cluster.operations.iter().find(|write| write.is_write && write.value == operation.value);
            if let Some(write) = write {
                let epoch = leader.epoch();
                observed.entry(write.id).and_modify(|first| *first = epoch.min(*first)).or_insert(epoch);
            }
        }
        let leaders: Vec<&SingleLeader> = (0..NODES)
            .filter_map(|node| cluster.driver.replica(NodeId(node)))
            .filter(|node| node.is_leader())
            .collect();
        for leader in leaders {
            max_epoch = max_epoch.max(leader.epoch().number);
            if let Some(lost) = find_missing_write(leader, &observed) {
                return (Some(format!("step {step}: {lost}")), observed.len(), max_epoch);
            }
        }
        if step % 10 == 0 {
            assert_logs_match(&cluster);
        }
    }
    (None, observed.len(), max_epoch)
}

/// Describes a write that was observed in an earlier epoch but is missing from the leader's log, if there is
/// one.
fn find_missing_write(leader: &SingleLeader, observed: &ObservedWrites) -> Option<String> {
    let in_log = |id: RequestId| {
        (1..=leader.log().end().0).any(|index| {
            let entry = leader.log().get(Index(index)).expect("inside the log");
            matches!(&entry.command, Command::Client(request) if request.id == id)
        })
    };
    observed.iter().find(|&(&id, &epoch)| epoch < leader.epoch() && !in_log(id)).map(|(id, epoch)| {
        format!("the leader of {} is missing {id:?}, which was observed in {epoch}", leader.epoch())
    })
}

/// Asserts that two logs with an entry of the same epoch at the same index are identical up to that index.
fn assert_logs_match(cluster: &RandomDriver<SingleLeader>) {
    let logs: Vec<_> =
        (0..NODES).filter_map(|node| cluster.driver.replica(NodeId(node))).map(SingleLeader::log).collect();
    for (i, log) in logs.iter().enumerate() {
        for other in &logs[i + 1..] {
            let mut matched = false;
            for index in (1..=log.end().min(other.end()).0).rev().map(Index) {
                matched = matched || log.entry_id(index) == other.entry_id(index);
                assert!(!matched || log.get(index) == other.get(index), "{log:?}\n{other:?}");
            }
        }
    }
}

/// DDIA §5: eventual consistency. Acknowledged writes may be lost, but the replicas converge.
#[test]
fn asynchronous_replicas_converge() {
    let mut written = 0;
    for seed in 0..100 {
        let config = Config { replication: Replication::Asynchronous, ..majority_config(InjectedBugs::NONE) };
        let mut cluster = RandomDriver::<SingleLeader>::new(config, NODES, FAULTS, seed);
        for _ in 0..STEPS {
            cluster.step();
        }
        cluster.heal(30, |driver, node, timer, round| {
            let is_leader = |node| driver.replica(node).is_some_and(SingleLeader::is_leader);
            match timer {
                Timer::Suspicion => {
                    round % usize::from(NODES) == node.index() && !(0..NODES).map(NodeId).any(is_leader)
                }
                _ => true,
            }
        });
        let converged = cluster.converged_contents();
        assert!(
            converged.is_some(),
            "seed {seed}: {}",
            cluster.driver.run("view\ncontents").expect("valid script")
        );
        written += usize::from(converged.is_some_and(|contents| !contents.is_empty()));
    }
    assert!(written > 90, "only {written} of 100 runs stored a write");
}

/// Returns whether the replicas converge after healing.
fn converges(config: Config, seed: u64) -> bool {
    let mut cluster = RandomDriver::<SingleLeader>::new(config, NODES, FAULTS, seed);
    for _ in 0..STEPS {
        cluster.step();
    }
    cluster.heal(30, |driver, node, timer, round| {
        let is_leader = |node| driver.replica(node).is_some_and(SingleLeader::is_leader);
        match timer {
            Timer::Suspicion => {
                round % usize::from(NODES) == node.index() && !(0..NODES).map(NodeId).any(is_leader)
            }
            _ => true,
        }
    });
    cluster.converged_contents().is_some()
}

#[test]
fn injected_bugs_are_detected() {
    for &bug in InjectedBug::ALL {
        let bugs = InjectedBugs::NONE.with(bug);
        // A leader that never steps down cannot commit alone, so it loses nothing. It diverges instead,
        // because it never follows the new leader.
        let fails = |seed: &u64| match bug {
            InjectedBug::OldPrimaryNotFenced => !converges(majority_config(bugs), *seed),
            _ => run(bugs, *seed).0.is_some(),
        };
        let failing_seed = (0..2000).find(fails);
        assert!(failing_seed.is_some(), "{} was not detected", bug.name());
    }
}

mod slow {
    use super::*;

    #[test]
    fn majority_quorums_preserve_observed_writes() {
        let (mut writes, mut epochs) = (0, 0);
        for seed in 0..200 {
            let (lost, observed, max_epoch) = run(InjectedBugs::NONE, seed);
            assert_eq!(lost, None, "seed {seed}");
            writes += observed;
            epochs += max_epoch;
        }
        assert!(
            writes > 200 * 5 && epochs > 200 * 3,
            "{writes} writes, {epochs} epochs: the fault rates are too high"
        );
    }
}
