//! Adapts a run to its strategy under `simulation.benchmark`, so that a measurement shows the cost of the protocol.
//!
//! The variants of a scenario share their clients, but every real system comes with a client of its own. A client of chain
//! replication, for example, writes at the head and reads at the tail. One that asks any node would also measure its redirects.
//!
//! | The strategy | Its clients |
//! |-|-|
//! | has a leader | start at the leader, and read where the mode's costs are declared |
//! | serves requests at any node | take the nodes in turn, as behind a load balancer |
//! | deduplicates requests | repeat a request after each timeout, until its deadline |
//! | does not | wait for the response until that deadline |

use anachron_scenario::{Scenario, Variant};
use anachron_sim::{AfterTimeout, ClientPlan, NodeChoice, SimulationSettings, WarmUp};
use anachron_vocabulary::NodeId;

use super::description::Routing;
use super::mode::{Cluster, NodePosition, Retries};
use super::{Declared, Mode, Purpose, StrategyEntry};

/// What a benchmark needs to know about a variant.
pub(crate) struct Benchmark<'a> {
    scenario: &'a Scenario,
    mode: Mode,
    routing: Routing,
    is_described: bool,
    /// The node that should lead at time zero.
    leader: NodeId,
}

impl<'a> Benchmark<'a> {
    pub(crate) fn new(
        entry: &StrategyEntry,
        declared: Declared,
        scenario: &'a Scenario,
        variant: &Variant,
    ) -> Self {
        let named = declared.value_for(Purpose::InitialLeader, &variant.strategy);
        let leader = named.and_then(|name| scenario.cluster.nodes.iter().position(|node| name == node));
        Self {
            scenario,
            mode: entry.mode_of(declared, scenario, variant),
            routing: entry.routing(),
            is_described: declared.protocol.is_some(),
            leader: NodeId::from_index(leader.unwrap_or(0)),
        }
    }

    /// Lets the nodes elect their leader before time zero, and says where reads start.
    pub(crate) fn adapt_settings(&self, settings: &mut SimulationSettings) {
        if self.routing != Routing::Leader {
            return;
        }
        // A warm-up has three stages, each of which may need as long as an election after a fault.
        let limit = self.scenario.afterwards.settle.saturating_mul(3);
        let leader = (self.mode.cluster == Cluster::Alike).then_some(self.leader);
        settings.warm_up = Some(WarmUp { limit, leader });

        let nodes = self.scenario.cluster.nodes.len();
        settings.first_read_node = match self.mode.asks.read {
            NodePosition::First => None,
            NodePosition::Second => Some(NodeId::from_index((self.leader.index() + 1) % nodes)),
            NodePosition::LastButOne => Some(NodeId::from_index(nodes.saturating_sub(2))),
        };
    }

    /// Changes the routing and the retries of the clients that have the default ones.
    pub(crate) fn adapt_clients(&self, clients: &mut [ClientPlan]) {
        let default_choice = NodeChoice::Leader(self.scenario.node_ids().collect());
        for (process, streams) in ClientPlan::group_by_process(clients).into_iter().enumerate() {
            for stream in streams {
                let client = &mut clients[stream.index()];
                if client.choice == default_choice && self.mode.cluster == Cluster::Alike {
                    client.choice = self.node_choice(process);
                }
                if let (AfterTimeout::GiveUp, Some(deadline)) =
                    (client.retry.after_timeout, client.retry.deadline)
                {
                    match self.mode.retries {
                        Retries::SameRequest => client.retry.after_timeout = AfterTimeout::SameRequest,
                        Retries::GiveUp => client.timeout = deadline,
                    }
                }
            }
        }
    }

    fn node_choice(&self, process: usize) -> NodeChoice {
        let mut nodes: Vec<NodeId> = self.scenario.node_ids().collect();
        // A weak strategy without a description may have no leader, and clients that share a node would hide its stale reads.
        // If it has one, its redirects gather the clients again.
        let has_leader =
            self.routing == Routing::Leader && (self.is_described || self.mode.is_linearizable());
        let first = if has_leader { self.leader.index() } else { process % nodes.len() };
        nodes.rotate_left(first);
        if self.routing == Routing::Leader {
            NodeChoice::Leader(nodes)
        } else {
            NodeChoice::RoundRobin(nodes)
        }
    }
}
