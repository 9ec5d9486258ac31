//! Measures the messages and message delays that an operation costs without faults.
//!
//! A single client runs against a cluster in which each message between nodes takes 1 ms, and clients and
//! disks take no time. The latency of an operation in milliseconds is therefore its number of delays. Its
//! messages are those that its request causes, directly or through other messages and syncs. Messages sent by
//! timers, such as heartbeats and retransmissions, do not count.

use anachron_scenario::Scenario;
use anachron_sorted::SortedMap;
use anachron_strategies::mode::{Cluster, options, with_value};
use anachron_strategies::{Mode, StrategyEntry};
use anachron_trace::{Endpoint, Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use serde_json::json;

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
}

/// The number of measurements for each kind of operation.
const SAMPLES: usize = 20;

/// One message delay.
const DELAY: VirtualDuration = VirtualDuration::millis(1);

/// Measures a mode in a cluster of `nodes` nodes.
///
/// # Errors
/// Fails if the strategy rejects the cluster, or does not complete every operation.
pub fn measure(entry: &StrategyEntry, mode: &Mode, nodes: u16) -> Result<Costs, ExperimentError> {
    let (names, entry_nodes) = (mode.cluster.names(nodes), mode.cluster.entry_nodes(nodes));
    let [write, read] = mode.object.operations();
    let mut options = options(mode, nodes);
    if mode.cluster == Cluster::Locks
        && let Some(work_time) = entry.declared().option_for(anachron_strategies::Purpose::WorkTime)
    {
        // The critical section must take no time and use no timer.
        options[work_time] = json!("0ms");
    }
    // The first pair of operations finds the leader, and is not counted. The interval between operations is coprime to the
    // heartbeat intervals, so that the samples cover many phases.
    let operations: Vec<_> = (0..2 * (SAMPLES + 1))
        .map(|index| {
            let (f, position) =
                if index % 2 == 0 { (write, mode.asks.write) } else { (read, mode.asks.read) };
            let node = &entry_nodes[usize::from(position.index(nodes))];
            let operation =
                json!({"at": format!("{}ms", 2_000 + 117 * index), "f": f, "key": "x", "node": node});
            if f == write { with_value(mode.object, operation, json!(index)) } else { operation }
        })
        .collect();
    let scenario_json = json!({
        "id": "cost", "title": "-", "setup": "-", "result": "-", "source": "-", "model": mode.object.model(), "duration": "8s",
        "recovery": {"heal": false},
        "cluster": {"nodes": names, "network": {"latency": "1ms", "clients": {"latency": "0ms"}}},
        "clients": [{"name": "c", "node": {"leader": entry_nodes}, "timeout": "1s", "operations": operations}],
        "variants": [{"name": "v", "title": "-", "expect": {"verdict": "linearizable"},
            "strategy": {"name": entry.name, "options": options}}],
    });
    let scenario =
        Scenario::resolve(&scenario_json).map_err(|errors| ExperimentError::World(errors.diagnostic()))?;
    let experiment =
        Experiment::with_strategies(std::slice::from_ref(entry), &scenario, &scenario.variants[0])?;
    let (_, events) = experiment.strategy.run_observed(&with_storm_limit(&experiment.environment(1)));
    let costs = operation_costs(&events);
    if costs.len() != 2 * (SAMPLES + 1) {
        return Err(ExperimentError::World(
            format!("{}: an operation did not complete, although no faults were injected", mode.name).into(),
        ));
    }
    let range_for = |offset: usize| {
        let samples = || costs.iter().skip(2 + offset).step_by(2);
        let reduce = |combine: fn(Cost, Cost) -> Cost| {
            samples().copied().reduce(combine).expect("operations were measured")
        };
        CostRange { least: reduce(Cost::fieldwise_min), most: reduce(Cost::fieldwise_max) }
    };
    Ok(Costs { write: range_for(0), read: range_for(1) })
}

/// Returns the cost of each completed operation, in call order.
fn operation_costs(events: &[Event]) -> Vec<Cost> {
    let mut costs: Vec<Cost> = Vec::new();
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
                costs.push(Cost::default());
                call_time = *time;
            }
            EventKind::Return { .. } => {
                costs.last_mut().expect("a return follows its call").delays =
                    time.since(call_time).0 / DELAY.0;
                completed += 1;
            }
            EventKind::Sent { message, from: Endpoint::Client(_), .. } => {
                message_causes.insert(*message, costs.len() - 1);
            }
            EventKind::Sent { message, to, .. } => {
                if let Some(operation) = cause {
                    message_causes.insert(*message, operation);
                    costs[operation].messages += u64::from(matches!(to, Endpoint::Node(_)));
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
    costs.truncate(completed);
    costs
}
