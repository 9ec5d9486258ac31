//! Adjusts the clients of the full generator, so that their histories say more.

use anachron_scenario::{Model, Scenario};
use anachron_sim::{
    AfterTimeout, ClientPlan, Distribution, Generated, NodeChoice, OperationKind, Values, Workload,
};
use anachron_strategies::Mode;
use anachron_strategies::mode::{Cluster, Retries};
use anachron_strategies::rng::Rng;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::divide;
use crate::campaign::workload::max_think_time;

/// The number of operations for which each client has time, however short the run is.
const MIN_OPERATIONS: u64 = 8;

const MAX_OPERATIONS: u64 = 200;

/// The share of runs in which sticky clients never move, so that the history shows which node served them.
const FIXED_PERCENT: u64 = 50;

const GIVE_UP_PERCENT: u64 = 10;

/// The attempts and the timeout with which a client reaches the leader of a healthy cluster.
const MIN_ATTEMPTS: u32 = 5;
const MIN_TIMEOUT: VirtualDuration = VirtualDuration::millis(60);

/// The time that an operation under a lock may take without any fault.
const MIN_LOCK_TIMEOUT: VirtualDuration = VirtualDuration::millis(400);

/// Makes the clients of a short run last until its end, and draws their retries and routing.
pub(super) fn adapt(scenario: &mut Scenario, mode: &Mode, rng: &mut Rng) {
    let is_fixed = rng.percent(FIXED_PERCENT) && mode.retries == Retries::GiveUp;
    let gives_up = rng.percent(GIVE_UP_PERCENT);
    let backoff = rng.choose_millis(&[(4, 25), (20, 75)]);
    for (index, client) in scenario.clients.iter_mut().enumerate() {
        let Workload::Generated(workload) = &mut client.workload else { continue };
        let operations = 2 * scenario.duration.0 / max_think_time(workload).0.max(1);
        spread(workload, operations.clamp(MIN_OPERATIONS, MAX_OPERATIONS), scenario.duration);
        client.retry.backoff = Distribution::Constant(backoff);
        if gives_up {
            client.retry.after_timeout = AfterTimeout::GiveUp;
        }
        if mode.cluster == Cluster::Locks {
            client.timeout = client.timeout.max(MIN_LOCK_TIMEOUT);
        }
        if let NodeChoice::Sticky(nodes) = &client.choice
            && is_fixed
        {
            client.choice = NodeChoice::Fixed(nodes[index % nodes.len()]);
        }
    }
    // The others may all be stuck with a follower, so one client looks for the leader, unless the guarantee forbids moving.
    if mode.cluster == Cluster::Alike
        && mode.retries == Retries::SameRequest
        && mode.promise.checker_level().is_none()
    {
        let nodes = scenario.node_ids().collect();
        let first = &mut scenario.clients[0];
        if matches!(first.choice, NodeChoice::Fixed(_)) || first.retry.attempts < MIN_ATTEMPTS {
            first.choice = NodeChoice::Leader(nodes);
            first.retry.attempts = first.retry.attempts.max(MIN_ATTEMPTS);
        }
        first.timeout = first.timeout.max(MIN_TIMEOUT);
    }
}

/// Replaces the clients with many that each call a few operations, as in a plain sweep. After a failover, some of those still
/// contact the old leader, whereas a busy client would have moved on.
pub(super) fn make_many(scenario: &mut Scenario, mode: &Mode) {
    const CLIENTS: usize = 24;
    const OPERATIONS: u64 = 10;
    let mut nodes: Vec<NodeId> = scenario.node_ids().collect();
    let drawn = std::mem::take(&mut scenario.clients);
    for (number, client) in (1..=CLIENTS).zip(drawn.iter().cycle()) {
        let mut client = ClientPlan { name: format!("c{number}"), ..client.clone() };
        // A session guarantee holds only for a client that stays with one node.
        if mode.promise.checker_level().is_none() {
            client.choice = NodeChoice::Leader(nodes.clone());
            client.retry.attempts = client.retry.attempts.max(MIN_ATTEMPTS);
            nodes.rotate_left(1);
        }
        scenario.clients.push(client);
    }
    spread_all(scenario, OPERATIONS, VirtualTime::ZERO + scenario.duration);
    set_mix(scenario, 1, 1);
}

/// Ends a run at `end`, and gives its clients enough operations to overlap with a brief event.
pub(super) fn keep_busy(scenario: &mut Scenario, end: VirtualTime) {
    const OPERATIONS: u64 = 160;
    scenario.duration = end.since(VirtualTime::ZERO);
    let operations = (OPERATIONS / scenario.clients.len() as u64).max(1);
    spread_all(scenario, operations, end);
}

fn workloads(scenario: &mut Scenario) -> impl Iterator<Item = &mut Generated> {
    scenario.clients.iter_mut().filter_map(|client| match &mut client.workload {
        Workload::Generated(workload) => Some(workload),
        Workload::Script(_) => None,
    })
}

/// Gives reads one weight, and each kind of update another.
pub(super) fn set_mix(scenario: &mut Scenario, read_weight: u32, update_weight: u32) {
    for (weight, kind) in workloads(scenario).flat_map(|workload| &mut workload.mix) {
        *weight = if *kind == OperationKind::Read { read_weight } else { update_weight };
    }
}

/// Gives each generated workload this many operations until about `end`.
pub(super) fn spread_all(scenario: &mut Scenario, operations: u64, end: VirtualTime) {
    for workload in workloads(scenario) {
        spread(workload, operations, end.since(VirtualTime::ZERO));
    }
}

/// Gives a workload this many operations, whose think times add up to about `duration`.
pub(super) fn spread(workload: &mut Generated, operations: u64, duration: VirtualDuration) {
    workload.operations = u32::try_from(operations).unwrap_or(u32::MAX);
    let high = divide(duration.saturating_mul(2), operations);
    workload.think_time = Distribution::Uniform { low: VirtualDuration::ZERO, high };
}

/// Uses so few values that a compare-and-set often finds the one that it expects.
pub(super) fn favor_swaps(scenario: &mut Scenario, rng: &mut Rng) {
    if scenario.model != Model::CasRegister {
        return;
    }
    let values = Values::Below(rng.pick(&[2, 3]));
    for workload in workloads(scenario) {
        workload.values = values;
    }
}
