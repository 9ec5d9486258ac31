//! Randomized tests of each broadcast protocol: validity, uniform agreement, uniform integrity and uniform
//! total order, the consistency of each read mode, and the detection of injected bugs.
//!
//! With local reads, each client is sticky and stays with one node. With broadcast reads, clients send to any
//! node and may retry at another.

use std::collections::BTreeMap;

use anachron_node::{Request, RequestId};
use anachron_replication::multi_paxos::MultiPaxos;
use anachron_replication::raft::Raft;
use anachron_replication::total_order::{
    Broadcast, Config, Consensus, InjectedBug, InjectedBugs, Lamport1978, Reads, Sequencer,
};

use super::random_driver::{FaultRates, RandomDriver};
use crate::common::linearizability::{Operation, find_violation};

const STEPS: usize = 1500;

/// High enough to exercise every rule.
const FAULTS: FaultRates = FaultRates { drop: 30, duplicate: 30, timer: 50, crash: 6 };

/// The result of one seed.
struct RunResult {
    /// The first violation of a broadcast property, if any.
    invariants: Result<(), String>,
    /// A linearizability violation in the clients' history, if any.
    linearizability_violation: Option<String>,
    /// The violation found by [`find_sequential_violation`], if any.
    sequential_violation: Option<String>,
    completed: usize,
    delivered: usize,
}

fn run<B: Broadcast<Payload = Request>>(reads: Reads, bugs: InjectedBugs, seed: u64) -> RunResult {
    let nodes = [3, 4, 5][usize::try_from(seed % 3).expect("below 3")];
    // Disabling check-quorum causes more epoch changes, which exposes more bugs.
    let check_quorum = bugs.is_empty() && seed.is_multiple_of(2);
    let config = Config { reads, weakenings: bugs, check_quorum, ..Config::default() };
    let mut cluster = RandomDriver::<B>::new(config, nodes, FAULTS, reads == Reads::Local, seed);
    let invariants = (0..STEPS)
        .try_for_each(|step| cluster.step().map_err(|error| format!("step {step}: {error}")))
        .and_then(|()| cluster.heal().map_err(|error| format!("after healing: {error}")));
    RunResult {
        invariants,
        linearizability_violation: find_violation(&cluster.operations),
        sequential_violation: find_sequential_violation(&cluster),
        completed: cluster.operations.iter().filter(|operation| operation.returned.is_some()).count(),
        delivered: cluster.order.len(),
    }
}

/// Checks that each client moves monotonically through the order of writes: it never observes a write that
/// precedes one it has already read or written.
///
/// If so, its reads can be placed between the writes in a way that preserves its program order, so the
/// history is sequentially consistent.
fn find_sequential_violation<B: Broadcast<Payload = Request>>(cluster: &RandomDriver<B>) -> Option<String> {
    let mut positions: BTreeMap<RequestId, usize> = BTreeMap::new();
    for (position, delivery) in cluster.order.iter().enumerate() {
        positions.entry(delivery.request).or_insert(position + 1);
    }
    let writes = cluster.operations.iter().filter(|operation| operation.is_write);
    let value_positions: BTreeMap<i64, usize> =
        writes.filter_map(|write| Some((write.value, *positions.get(&write.id)?))).collect();
    let mut client_positions = BTreeMap::new();
    for operation in cluster.operations.iter().filter(|operation| operation.returned.is_some()) {
        let Operation { id, value, .. } = operation;
        let position = match value_positions.get(value) {
            Some(&position) => position,
            None if *value == 0 => 0,
            None => return Some(format!("{operation:?} has a value whose write was never delivered")),
        };
        let previous = client_positions.entry(id.client).or_insert(0);
        if position < *previous {
            return Some(format!(
                "{operation:?} is at position {position}, but its client had reached {previous} before"
            ));
        }
        *previous = position;
    }
    None
}

/// Runs `seeds` seeds without injected bugs and asserts the broadcast properties.
fn run_seeds<B: Broadcast<Payload = Request>>(reads: Reads, seeds: u64) -> Vec<RunResult> {
    let mut results = Vec::new();
    for seed in 0..seeds {
        let result = run::<B>(reads, InjectedBugs::NONE, seed);
        assert_eq!(result.invariants, Ok(()), "seed {seed}");
        results.push(result);
    }
    let completed: usize = results.iter().map(|result| result.completed).sum();
    let delivered: usize = results.iter().map(|result| result.delivered).sum();
    println!("{seeds} seeds: {completed} operations completed, {delivered} messages delivered");
    let runs = results.len();
    assert!(completed > 8 * runs && delivered > 8 * runs, "the fault rates are too high");
    results
}

fn assert_linearizable<B: Broadcast<Payload = Request>>() {
    for (seed, result) in
        run_seeds::<B>(Reads::Broadcast, test_support::cases(120, 300)).into_iter().enumerate()
    {
        assert_eq!(result.linearizability_violation, None, "seed {seed}");
    }
}

fn assert_only_sequential<B: Broadcast<Payload = Request>>() {
    let results = run_seeds::<B>(Reads::Local, test_support::cases(120, 300));
    for (seed, result) in results.iter().enumerate() {
        assert_eq!(result.sequential_violation, None, "seed {seed}");
    }
    let stale = results.iter().filter(|result| result.linearizability_violation.is_some()).count();
    println!("{stale} of {} histories are not linearizable", results.len());
    assert!(stale > 0, "no local read was stale");
}

#[test]
fn raft_broadcast_reads_are_linearizable() {
    assert_linearizable::<Consensus<Raft>>();
}

#[test]
fn raft_local_reads_are_only_sequential() {
    assert_only_sequential::<Consensus<Raft>>();
}

fn assert_detected<B: Broadcast<Payload = Request>>(bug: InjectedBug) {
    let bugs = InjectedBugs::NONE.with(bug);
    let failure = (0..2000).find_map(|seed| {
        let result = run::<B>(Reads::Broadcast, bugs, seed);
        Some((seed, result.invariants.err().or(result.linearizability_violation)?))
    });
    let (seed, error) = failure.unwrap_or_else(|| panic!("{} was not detected", bug.name()));
    println!("{:32} seed {seed}, {error}", bug.name());
}

mod slow {
    use super::*;

    #[test]
    fn sequencer_broadcast_reads_are_linearizable() {
        assert_linearizable::<Sequencer>();
    }

    #[test]
    fn lamport_broadcast_reads_are_linearizable() {
        assert_linearizable::<Lamport1978>();
    }

    #[test]
    fn multi_paxos_broadcast_reads_are_linearizable() {
        assert_linearizable::<Consensus<MultiPaxos>>();
    }

    #[test]
    fn multi_paxos_local_reads_are_only_sequential() {
        assert_only_sequential::<Consensus<MultiPaxos>>();
    }

    #[test]
    fn sequencer_local_reads_are_only_sequential() {
        assert_only_sequential::<Sequencer>();
    }

    #[test]
    fn lamport_local_reads_are_only_sequential() {
        assert_only_sequential::<Lamport1978>();
    }

    #[test]
    fn injected_bugs_are_detected() {
        for &bug in InjectedBug::ALL {
            match bug {
                InjectedBug::DeliverBeforeStable => {
                    assert_detected::<Sequencer>(bug);
                    assert_detected::<Consensus<Raft>>(bug);
                }
                InjectedBug::NoTransfer | InjectedBug::LongestOrder => assert_detected::<Sequencer>(bug),
                InjectedBug::NoFifo | InjectedBug::MajorityAcknowledges => {
                    assert_detected::<Lamport1978>(bug);
                }
                InjectedBug::NoDedup => {
                    assert_detected::<Sequencer>(bug);
                    assert_detected::<Lamport1978>(bug);
                    assert_detected::<Consensus<Raft>>(bug);
                    assert_detected::<Consensus<MultiPaxos>>(bug);
                }
            }
        }
    }
}
