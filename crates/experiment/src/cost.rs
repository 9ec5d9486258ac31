//! Measures the messages and message delays that an operation costs without faults.
//!
//! A single client runs against a cluster in which each message between nodes takes 1 ms, and clients and
//! disks take no time. The latency of an operation in milliseconds is therefore its number of delays. Its
//! messages are those that its request causes, directly or through other messages and syncs. Messages sent by
//! timers, such as heartbeats and retransmissions, do not count.

use anachron_scenario::Scenario;
use anachron_sorted::SortedMap;
use anachron_strategies::mode::{Cluster, NodePosition, Object, options, with_value};
use anachron_strategies::{Mode, StrategyEntry};
use anachron_trace::{Endpoint, Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use serde_json::{Value as Json, json};

use crate::run::with_storm_limit;
use crate::{Experiment, ExperimentError};

/// The cost of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Cost {
    /// Messages between nodes.
    pub messages: u64,
    /// Sequential message delays.
    pub delays: u64,
}

impl Cost {
    fn fieldwise_min(self, other: Self) -> Self {
        Self { messages: self.messages.min(other.messages), delays: self.delays.min(other.delays) }
    }

    fn fieldwise_max(self, other: Self) -> Self {
        Self { messages: self.messages.max(other.messages), delays: self.delays.max(other.delays) }
    }
}

/// The range of costs for one kind of operation. Costs vary if heartbeats do part of the work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CostRange {
    /// The minimum of each field.
    pub least: Cost,
    /// The maximum of each field.
    pub most: Cost,
}

/// The costs of a mode's operations for one cluster size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Costs {
    /// The cost of a write, append or lock acquisition.
    pub write: CostRange,
    /// The cost of a read or lock release.
    pub read: CostRange,
    /// Whether a read had to be sent to another node than the one that the mode names.
    pub moves_reads: bool,
}

/// The number of measurements for each kind of operation.
const SAMPLES: usize = 20;

/// One message delay.
const DELAY: VirtualDuration = VirtualDuration::millis(1);

/// The time at which the cluster is ready for the first operation, in milliseconds.
const START_MS: usize = 2_000;

/// The time between operations. It is coprime to the heartbeat intervals, so that the samples cover many phases.
const INTERVAL_MS: usize = 117;

/// The preferred size of a measured cluster. With three nodes, a majority is the same as any one other node.
pub(crate) const LARGEST_CLUSTER: u16 = 5;

/// Returns the largest number of nodes, up to [`LARGEST_CLUSTER`], that a strategy accepts.
pub(crate) fn cluster_size(entry: &StrategyEntry, mode: &Mode) -> u16 {
    let [_, read] = mode.object.operations();
    let accepts = |&nodes: &u16| {
        let operations = [operation(read, START_MS, &mode.cluster.entry_nodes(nodes)[0])];
        simulate(entry, mode, nodes, &operations, &[]).is_ok()
    };
    (1..=LARGEST_CLUSTER).rev().find(accepts).unwrap_or(LARGEST_CLUSTER)
}

/// Measures a mode in a cluster of `nodes` nodes.
///
/// # Errors
/// Fails if the strategy rejects the cluster, or does not complete every operation.
pub fn measure(entry: &StrategyEntry, mode: &Mode, nodes: u16) -> Result<Costs, ExperimentError> {
    let entry_nodes = mode.cluster.entry_nodes(nodes);
    let [write, read] = mode.object.operations();
    // The first pair of operations finds the leader, and is not counted.
    let operations: Vec<_> = (0..2 * (SAMPLES + 1))
        .map(|index| {
            let (f, position) =
                if index % 2 == 0 { (write, mode.asks.write) } else { (read, mode.asks.read) };
            let operation = operation(
                f,
                START_MS + INTERVAL_MS * index,
                &entry_nodes[usize::from(position.index(nodes))],
            );
            if f == write { with_value(mode.object, operation, json!(index)) } else { operation }
        })
        .collect();
    let events = simulate(entry, mode, nodes, &operations, &[])?;
    let samples = samples(&events);
    if samples.len() != operations.len() {
        return Err(ExperimentError::World(
            format!("{}: an operation did not complete, although no faults were injected", mode.name).into(),
        ));
    }

    let of_kind = |offset: usize| samples.iter().skip(2 + offset).step_by(2);
    let range_for = |offset: usize| {
        let reduce = |combine: fn(Cost, Cost) -> Cost| {
            of_kind(offset).map(|sample| sample.cost).reduce(combine).expect("operations were measured")
        };
        CostRange { least: reduce(Cost::fieldwise_min), most: reduce(Cost::fieldwise_max) }
    };
    Ok(Costs {
        write: range_for(0),
        read: range_for(1),
        moves_reads: of_kind(1).any(|sample| sample.attempts > 1),
    })
}

/// Returns the most delays that a read takes at a leader which has replaced the first node, and has had no write. Returns `None`
/// if no other node takes over, or if the mode reads elsewhere.
pub(crate) fn read_delays_after_failover(entry: &StrategyEntry, mode: &Mode, nodes: u16) -> Option<u64> {
    const READS: usize = 4;
    if mode.cluster == Cluster::Locks || mode.object == Object::Lock || mode.asks.read != NodePosition::First
    {
        return None;
    }
    let names = mode.cluster.names(nodes);
    let faults = [json!({"at": "100ms", "until": format!("{}ms", START_MS / 2), "isolate": names[0]})];
    let reads_at = |node: &str| -> Vec<Json> {
        (0..READS).map(|index| operation("read", START_MS + INTERVAL_MS * index, node)).collect()
    };

    // The first run shows which node takes over.
    let events = simulate(entry, mode, nodes, &reads_at(&names[0]), &faults).ok()?;
    let mut leaders = events.iter().filter_map(|event| match event.what {
        EventKind::Role { node, term, leads: true, .. } => Some((term, node)),
        _ => None,
    });
    let (first_term, _) = leaders.next()?;
    let (_, leader) = leaders.max().filter(|&(term, _)| term > first_term)?;

    let events = simulate(entry, mode, nodes, &reads_at(&names[leader.index()]), &faults).ok()?;
    samples(&events).iter().map(|sample| sample.cost.delays).max()
}

fn operation(f: &str, at_ms: usize, node: &str) -> Json {
    json!({"at": format!("{at_ms}ms"), "f": f, "key": "x", "node": node})
}

/// Returns the events of a run in which one client calls these operations.
fn simulate(
    entry: &StrategyEntry,
    mode: &Mode,
    nodes: u16,
    operations: &[Json],
    faults: &[Json],
) -> Result<Vec<Event>, ExperimentError> {
    let mut options = options(mode, nodes);
    if mode.cluster == Cluster::Locks
        && let Some(work_time) = entry.declared().option_for(anachron_strategies::Purpose::WorkTime)
    {
        // The critical section must take no time and use no timer.
        options[work_time] = json!("0ms");
    }
    let duration = format!("{}ms", START_MS + INTERVAL_MS * operations.len() + 1_000);
    let scenario_json = json!({
        "id": "cost", "title": "-", "setup": "-", "result": "-", "source": "-", "model": mode.object.model(), "duration": duration,
        "recovery": {"heal": false}, "faults": faults,
        "cluster": {"nodes": mode.cluster.names(nodes), "network": {"latency": "1ms", "clients": {"latency": "0ms"}}},
        "clients": [{"name": "c", "node": {"leader": mode.cluster.entry_nodes(nodes)}, "timeout": "1s", "operations": operations}],
        "variants": [{"name": "v", "title": "-", "expect": {"verdict": "linearizable"},
            "strategy": {"name": entry.name, "options": options}}],
    });
    let scenario =
        Scenario::resolve(&scenario_json).map_err(|errors| ExperimentError::World(errors.diagnostic()))?;
    let experiment =
        Experiment::with_strategies(std::slice::from_ref(entry), &scenario, &scenario.variants[0])?;
    Ok(experiment.strategy.run_observed(&with_storm_limit(&experiment.environment(1))).1)
}

/// The measurement of one operation.
#[derive(Default)]
struct Sample {
    cost: Cost,
    /// The number of requests that its client has sent.
    attempts: u32,
}

/// Returns the measurement of each completed operation, in call order.
fn samples(events: &[Event]) -> Vec<Sample> {
    let mut samples: Vec<Sample> = Vec::new();
    let mut call_time = VirtualTime::ZERO;
    let mut completed = 0;
    // The operation that caused each message, the current step, and each node's pending sync.
    let mut message_causes: SortedMap<MessageId, usize> = SortedMap::new();
    let mut step_cause: (u64, Option<usize>) = (0, None);
    let mut sync_causes: SortedMap<NodeId, usize> = SortedMap::new();
    for Event { time, step, what: kind } in events {
        let cause = step_cause.1.filter(|_| step_cause.0 == *step);
        match kind {
            EventKind::Call { .. } => {
                samples.push(Sample::default());
                call_time = *time;
            }
            EventKind::Return { .. } => {
                samples.last_mut().expect("a return follows its call").cost.delays =
                    time.since(call_time).0 / DELAY.0;
                completed += 1;
            }
            EventKind::Sent { message, from: Endpoint::Client(_), .. } => {
                let operation = samples.len() - 1;
                message_causes.insert(*message, operation);
                samples[operation].attempts += 1;
            }
            EventKind::Sent { message, to, .. } => {
                if let Some(operation) = cause {
                    message_causes.insert(*message, operation);
                    samples[operation].cost.messages += u64::from(matches!(to, Endpoint::Node(_)));
                }
            }
            EventKind::Delivered { message } => step_cause = (*step, message_causes.get(message).copied()),
            EventKind::Appended { node, .. } => {
                if let Some(operation) = cause {
                    sync_causes.insert(*node, operation);
                }
            }
            EventKind::Synced { node, .. } => step_cause = (*step, sync_causes.remove(node)),
            _ => {}
        }
    }
    // There is one client, so operations return in call order.
    samples.truncate(completed);
    samples
}
