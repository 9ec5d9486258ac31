//! Adapts a run to its strategy under `simulation.benchmark`, so that a measurement shows the cost of the protocol.
//!
//! The variants of a scenario share their clients, but every real system comes with a client of its own. A client of chain
//! replication, for example, writes at the head and reads at the tail. One that asks any node would also measure its redirects.
//!
//! | The strategy | Its clients |
//! |-|-|
//! | has a leader | start at the leader, and read where the mode's costs are declared |
//! | has a leader, but reads at any replica without a guarantee | each read at another node |
//! | serves requests at any node | take the nodes in turn, as behind a load balancer |
//! | deduplicates requests | repeat a request after each timeout, until its deadline |
//! | does not | repeat only reads, and give up on an update after ten timeouts |
//!
//! Without `simulation.standard_clients`, all clients read at the same node, and the last kind waits for any response until its
//! deadline.

use anachron_scenario::{Scenario, Variant};
use anachron_sim::{AfterTimeout, ClientPlan, NodeChoice, SimulationSettings, WarmUp};
use anachron_vocabulary::NodeId;

use super::description::Routing;
use super::mode::{Cluster, NodePosition, Retries};
use super::{Declared, Mode, Purpose, StrategyEntry};

/// Adapts the settings and the clients of a variant to its strategy.
pub fn adapt(
    entry: &StrategyEntry,
    declared: Declared,
    (scenario, variant): (&Scenario, &Variant),
    settings: &mut SimulationSettings,
    clients: &mut [ClientPlan],
) {
    let mode = entry.mode_of(declared, scenario, variant);
    let nodes: Vec<NodeId> = scenario.node_ids().collect();
    let named = declared.value_for(Purpose::InitialLeader, &variant.strategy);
    let leader =
        named.and_then(|name| scenario.cluster.nodes.iter().position(|node| name == node)).unwrap_or(0);
    let redirects = entry.routing() == Routing::Leader;

    if redirects {
        // A warm-up has three stages, each of which may need as long as an election after a fault.
        let limit = scenario.recovery.settle.saturating_mul(3);
        let leader_id = (mode.cluster == Cluster::Alike).then_some(nodes[leader]);
        settings.warm_up = Some(WarmUp { limit, leader: leader_id });
        settings.first_read_nodes = first_read_nodes(&mode, leader, &nodes, settings, clients);
    }

    // A weak strategy without a description may have no leader, and clients that share a node would hide its stale reads.
    // If it has one, its redirects gather the clients again.
    let has_leader = redirects && (declared.protocol.is_some() || mode.is_linearizable());
    let default_choice = NodeChoice::Leader(nodes.clone());
    for (process, streams) in ClientPlan::group_by_process(clients).into_iter().enumerate() {
        let mut order = nodes.clone();
        order.rotate_left(if has_leader { leader } else { process % nodes.len() });
        let choice = if redirects { NodeChoice::Leader(order) } else { NodeChoice::RoundRobin(order) };
        for stream in streams {
            let client = &mut clients[stream.index()];
            if client.choice == default_choice && mode.cluster == Cluster::Alike {
                client.choice = choice.clone();
            }
            outlast_timeouts(client, mode.retries, settings);
        }
    }
}

/// Returns the node at which each client starts its reads, including the client of the final reads. Returns none if they start at
/// the leader.
fn first_read_nodes(
    mode: &Mode,
    leader: usize,
    nodes: &[NodeId],
    settings: &SimulationSettings,
    clients: &[ClientPlan],
) -> Vec<NodeId> {
    let first = match mode.asks.read {
        NodePosition::First => return Vec::new(),
        NodePosition::Second => (leader + 1) % nodes.len(),
        NodePosition::LastButOne => nodes.len().saturating_sub(2),
    };
    let mut read_nodes = vec![nodes[first]; clients.len() + 1];

    // Clients that share a replica would never see two replicas disagree.
    if settings.standard_clients && mode.asks.read == NodePosition::Second && !mode.is_linearizable() {
        for (process, streams) in ClientPlan::group_by_process(clients).into_iter().enumerate() {
            for stream in streams {
                read_nodes[stream.index()] = nodes[(first + process) % nodes.len()];
            }
        }
    }
    read_nodes
}

/// Makes a client that would give up after a timeout persist until its deadline.
fn outlast_timeouts(client: &mut ClientPlan, retries: Retries, settings: &mut SimulationSettings) {
    match (client.retry.after_timeout, client.retry.deadline, retries) {
        (AfterTimeout::GiveUp, Some(_), Retries::SameRequest) => {
            client.retry.after_timeout = AfterTimeout::SameRequest;
        }
        (AfterTimeout::GiveUp, Some(_), Retries::GiveUp) if settings.standard_clients => {
            settings.retry_reads = true;
        }
        (AfterTimeout::GiveUp, Some(deadline), Retries::GiveUp) => client.timeout = deadline,
        _ => {}
    }
}
