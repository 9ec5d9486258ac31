//! Generates the faults of a test.
//!
//! Partitions follow Maelstrom's nemesis, and are scheduled explicitly. The other nemeses, which Maelstrom
//! lacks, become a [`FaultPlan`].
//!
//! The default generator, `swarm`, may deliver duplicates seconds late. Its fault durations are scaled down in a test shorter
//! than 16 s, and up in a test longer than 400 s. `classic` injects each kind of fault once per `--nemesis-interval` on average.
//! Given `--seed` without `--generator` or `--nemesis-interval`, the command warns if the seed fails only with `classic`.
//!
//! # Differences from Maelstrom
//!
//! **Maelstrom:** A partition isolates one node, splits off fewer than a third of the nodes, splits the cluster into a majority
//! and a minority, or forms a ring in which each node sees a different majority. With three nodes, the ring cuts every link in
//! one direction only.
//!
//! **Anachron:** With `--nemesis partition` alone, a partition isolates one node or splits the cluster into two sides, possibly
//! with a bridge node that can reach both. Links are cut in both directions; for a one-way cut, use a `cut` fault in a scenario.
//!
//! - Partition timing
//!   - Maelstrom: The test starts with a partition. Partitioned and healthy periods alternate, and each lasts up to twice
//!     `--nemesis-interval`.
//!   - Anachron: The same, but the interval is capped at a quarter of `--time-limit`.
//! - The last partition
//!   - Maelstrom: Heals once pending operations have completed, and only if the workload has final reads.
//!   - Anachron: Heals at `--time-limit`.

use anachron_environment::{Fault, FaultKind, ScheduledFault};
use anachron_node::Random;
use anachron_scenario::{FaultPlan, Scenario};
use anachron_sim::plan::{RandomEntry, RecurringFault};
use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualDuration};

use super::{CLIENT_START, Nemesis, STREAM, Test};

/// The ID of the random stream for partitions, so that they do not depend on the operations.
const PARTITION_STREAM: u64 = STREAM + 1;

/// The limit on the number of partitions, which equals that of a [`FaultPlan`].
const MAX_PARTITIONS: usize = 100_000;

/// The mean downtime for `Nemesis::Restart`. The node is back before its peers notice, while they are still
/// waiting for its responses.
const RESTART_DOWNTIME: VirtualDuration = VirtualDuration::millis(20);

/// Adds the faults for `seed` to a scenario of `test`.
pub(super) fn add_faults(test: &Test, seed: u64, scenario: &mut Scenario) {
    // Cap the interval so that even a short test has several faults.
    let interval = test.nemesis_interval.min(VirtualDuration(test.time.0 / 4));
    if test.nemeses.contains(&Nemesis::Partition) && test.nodes.len() > 1 {
        scenario.faults =
            partitions(test, seed, interval, &|endpoint| scenario.endpoint_name(endpoint).to_owned());
    }
    scenario.fault_plan = fault_plan(test, interval);
}

/// Alternates between a partition and a healthy network, starting with a partition. Each lasts up to twice
/// `interval`.
fn partitions(
    test: &Test,
    seed: u64,
    interval: VirtualDuration,
    name: &dyn Fn(Endpoint) -> String,
) -> Vec<ScheduledFault> {
    let mut random = Random::new(seed, PARTITION_STREAM);
    let period = |random: &mut Random| VirtualDuration(1 + random.below(interval.0.saturating_mul(2).max(1)));
    let (mut at, end) = (CLIENT_START, CLIENT_START + test.time);
    let mut schedule = Vec::new();
    while at < end && schedule.len() < MAX_PARTITIONS {
        let until = end.min(at + period(&mut random));
        let fault = partition(test.nodes.len(), &mut random);
        schedule.push(ScheduledFault { at, until: Some(until), label: fault.label(name), fault });
        at = until + period(&mut random);
    }
    schedule
}

/// Isolates one of at least two nodes, splits them into two sides, or splits all but a bridge node.
fn partition(nodes: usize, random: &mut Random) -> Fault {
    let mut below =
        |bound: usize| usize::try_from(random.below(bound as u64)).expect("the result is less than `bound`");
    let mut left: Vec<Endpoint> = (0..nodes).map(|index| Endpoint::Node(NodeId::from_index(index))).collect();
    for last in (1..nodes).rev() {
        left.swap(last, below(last + 1));
    }
    let size = match below(3) {
        0 => 1,
        1 if nodes > 2 => {
            left.pop();
            1 + below(nodes - 2)
        }
        _ => 1 + below(nodes - 1),
    };
    let right = left.split_off(size);
    Fault::Partition { groups: vec![left, right] }
}

/// Returns the plan for every nemesis but partitions.
fn fault_plan(test: &Test, interval: VirtualDuration) -> FaultPlan {
    let mut kinds = Vec::new();
    for nemesis in &test.nemeses {
        let choices = match nemesis {
            Nemesis::Partition => continue,
            Nemesis::Kill | Nemesis::Restart => vec![FaultKind::Crash(None)],
            Nemesis::Pause => vec![FaultKind::Pause],
            Nemesis::Clock => {
                vec![FaultKind::ClockStep(VirtualDuration::secs(60)), FaultKind::ClockDrift(100_000)]
            }
            Nemesis::Duplicate => {
                vec![FaultKind::Duplicating(Ratio::new(1, 10).expect("one tenth is a valid ratio"))]
            }
        };
        let mean_interval = interval.saturating_mul(choices.len() as u64);
        let mean_duration =
            if *nemesis == Nemesis::Restart { interval.min(RESTART_DOWNTIME) } else { interval };
        kinds.extend(
            choices
                .into_iter()
                .map(|kind| RandomEntry::Recurring(RecurringFault::new(kind, mean_interval, mean_duration))),
        );
    }
    let minority = u16::try_from(test.nodes.len().saturating_sub(1) / 2).unwrap_or(u16::MAX).max(1);
    if kinds.is_empty() {
        return FaultPlan::default();
    }
    FaultPlan {
        entries: kinds,
        from: CLIENT_START,
        until: CLIENT_START + test.time,
        max_down: Some(minority),
        max_crashed: u16::MAX,
    }
}

#[cfg(test)]
mod tests {
    use anachron_sim::Distribution;

    use super::*;
    use crate::runtime::{SharedState, Workload};

    fn test(nodes: usize) -> Test {
        Test {
            workload: Workload::Broadcast,
            nodes: (0..nodes).map(|number| format!("n{number}")).collect(),
            clients: 1,
            pause: None,
            time: VirtualDuration::secs(20),
            latency: Distribution::ZERO,
            loss: Ratio::ZERO,
            nemeses: vec![Nemesis::Partition],
            nemesis_interval: VirtualDuration::secs(10),
            keys: 1,
            steps: 1,
            writes: 1,
        }
    }

    #[test]
    fn partitions_start_with_the_clients_and_never_overlap() {
        assert_eq!(test(1).scenario(0).faults, []);
        for (nodes, seed) in (2..6).flat_map(|nodes| (0..100).map(move |seed| (nodes, seed))) {
            let faults = test(nodes).scenario(seed).faults;
            assert_eq!(faults[0].at, CLIENT_START);
            assert!(faults.windows(2).all(|pair| pair[0].until < Some(pair[1].at)));
            for ScheduledFault { at, until, fault, .. } in faults {
                assert!(until.is_some_and(|until| at < until && until <= CLIENT_START + test(nodes).time));
                assert!(matches!(fault, Fault::Partition { groups } if !groups.iter().any(Vec::is_empty)));
            }
        }
    }

    #[test]
    fn partitions_wait_for_a_slow_setup() {
        let (test, shared, delay) = (test(3), SharedState::default(), VirtualDuration::secs(3));
        shared.lock().setup_time = Some(delay);
        let scenario = test.scenario(0);
        let later = test.with_later_start(&scenario, &shared).expect("the setup was late");
        for (before, after) in scenario.faults.iter().zip(&later.faults) {
            assert_eq!((before.at + delay, before.until.map(|until| until + delay)), (after.at, after.until));
        }
    }
}
