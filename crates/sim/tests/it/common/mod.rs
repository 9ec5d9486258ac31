//! Test replicas, and shorthand constructors for environments, clients and faults. Times are in milliseconds.

pub(crate) mod broadcaster;
pub(crate) mod scripted;
pub(crate) mod store;
pub(crate) mod trace;

use anachron_sim::plan::{FaultKind, FaultPlan, RandomEntry, RecurringFault, Topology};
use anachron_sim::{
    AfterTimeout, ClientPlan, DiskSettings, Distribution, Environment, Fault, Link, NodeChoice, Retry,
    ScheduledFault, ScriptedOperation, SimulationSettings, Workload,
};
use anachron_trace::Endpoint;
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Ratio, VirtualDuration, VirtualTime};

pub(crate) const KEY: Key = Key(0);

pub(crate) const fn ms(millis: u64) -> VirtualDuration {
    VirtualDuration::millis(millis)
}

pub(crate) const fn at(millis: u64) -> VirtualTime {
    VirtualTime(millis * 1_000_000)
}

pub(crate) fn constant(millis: u64) -> Distribution {
    Distribution::Constant(ms(millis))
}

pub(crate) fn uniform(low: u64, high: u64) -> Distribution {
    Distribution::Uniform { low: ms(low), high: ms(high) }
}

pub(crate) fn ratio(numerator: u32, denominator: u32) -> Ratio {
    Ratio::new(numerator, denominator).expect("a ratio")
}

/// Returns the endpoint of a node. Indices start at 0, so `n(0)` is displayed as `n1`.
pub(crate) const fn n(node: u16) -> Endpoint {
    Endpoint::Node(NodeId(node))
}

/// Returns the endpoint of a client. Indices start at 0, so `c(0)` is displayed as `c1`.
pub(crate) const fn c(client: u32) -> Endpoint {
    Endpoint::Client(ClientId(client))
}

/// Returns a one-second environment with reliable 1 ms links, instant syncs, and no clients or faults.
pub(crate) fn cluster(nodes: u16) -> Environment {
    Environment {
        seed: 1,
        nodes,
        network: Link::reliable(constant(1)),
        client_network: Link::reliable(constant(1)),
        link_overrides: Vec::new(),
        clocks: Vec::new(),
        disks: Vec::new(),
        clients: Vec::new(),
        keys: vec!["x".to_owned(), "y".to_owned()],
        faults: Vec::new(),
        operator: Vec::new(),
        duration: ms(1_000),
        step_limit: 1_000_000,
        recovery: None,
        settings: SimulationSettings::default(),
    }
}

pub(crate) fn fault(from: u64, until: u64, fault: Fault) -> ScheduledFault {
    ScheduledFault { at: at(from), until: Some(at(until)), fault, label: format!("fault at {from}") }
}

/// Schedules a fault that has no end time.
pub(crate) fn permanent(from: u64, fault: Fault) -> ScheduledFault {
    ScheduledFault { at: at(from), until: None, fault, label: format!("fault at {from}") }
}

/// Returns a policy that gives up after one attempt.
pub(crate) fn no_retry() -> Retry {
    Retry {
        attempts: 1,
        backoff: constant(5),
        backoff_multiplier: None,
        max_backoff: None,
        after_timeout: AfterTimeout::GiveUp,
        lock_retry_interval: None,
        deadline: None,
    }
}

pub(crate) fn retry(attempts: u32, after_timeout: AfterTimeout) -> Retry {
    Retry { attempts, after_timeout, ..no_retry() }
}

pub(crate) fn script(operations: &[(u64, Operation)]) -> Workload {
    let scripted = |(time, operation): &(u64, Operation)| ScriptedOperation {
        at: at(*time),
        key: KEY,
        operation: operation.clone(),
        node: None,
    };
    Workload::Script(operations.iter().map(scripted).collect())
}

/// Returns a client that sends its requests to node 0, times out after 20 ms and does not retry.
pub(crate) fn client(name: &str, workload: Workload) -> ClientPlan {
    ClientPlan {
        name: name.to_owned(),
        workload,
        choice: NodeChoice::Fixed(NodeId(0)),
        timeout: ms(20),
        retry: no_retry(),
    }
}

pub(crate) fn write(value: i64) -> Operation {
    Operation::Write(value.into())
}

/// Returns a disk with instant writes and a constant sync latency.
pub(crate) fn disk(sync_millis: u64) -> DiskSettings {
    DiskSettings { write: Distribution::ZERO, sync: constant(sync_millis) }
}

/// Returns an entry of a fault plan, with the mean interval and duration of its faults.
pub(crate) fn recurring(
    kind: FaultKind,
    interval: VirtualDuration,
    duration: VirtualDuration,
) -> RandomEntry {
    RandomEntry::Recurring(RecurringFault::new(kind, interval, duration))
}

/// Returns the faults that a plan gives a cluster without clients.
pub(crate) fn draw_faults(plan: &FaultPlan, seed: u64, nodes: u16) -> Vec<ScheduledFault> {
    let topology = Topology { nodes, clients: &[], regions: Vec::new(), name: &|node| node.to_string() };
    plan.generate(seed, &topology).faults
}
