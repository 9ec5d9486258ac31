//! Client plans for the final probes, which check liveness after a run.

use std::cell::OnceCell;

use anachron_vocabulary::{Key, NodeId, Operation, VirtualDuration, VirtualTime};

use crate::{
    AfterTimeout, ClientPlan, Distribution, Environment, FinalProbes, NodeChoice, OperationKind, Retry,
    ScriptedOperation, Workload,
};

/// The maximum number of clients that get a probe of their own. Those with the lowest IDs are chosen.
const MAX_PROBED_CLIENTS: usize = 100;

/// The client plans of the final probes. Each probe uses a different key.
pub(crate) struct ProbePlans {
    /// Tries every node in turn before healing, while the faults that outlast the workload are still active.
    pub(crate) during_faults: ClientPlan,
    /// Tries every node in turn after healing.
    pub(crate) after_healing: ClientPlan,
    /// The index and the plan of each probed client of the run. It first tries the nodes that the client is configured to use.
    pub(crate) per_client: Vec<(usize, ClientPlan)>,
    /// Reads every key after healing. It depends on the history, so it is set when the workload ends.
    pub(crate) final_reads: OnceCell<ClientPlan>,
    /// The first of the keys reserved for `during_faults` and `per_client`. The convergence check ignores them.
    pub(crate) first_probe_key: Key,
}

impl ProbePlans {
    pub(crate) fn new(env: &Environment, settings: &FinalProbes) -> Self {
        let (probe_key, operation) = &settings.probe;
        let first_probe_key = env.keys.len().max(probe_key.index() + 1);
        let nodes: Vec<NodeId> = (0..env.nodes).map(NodeId).collect();
        let probe = |name: &str, key: Key, operation: &Operation, choice: NodeChoice| ClientPlan {
            name: name.to_owned(),
            workload: Workload::Script(vec![ScriptedOperation {
                at: VirtualTime::ZERO,
                key,
                operation: operation.clone(),
                node: None,
            }]),
            choice,
            timeout: VirtualDuration(settings.within.0 / (4 * u64::from(env.nodes)))
                .max(VirtualDuration::nanos(1)),
            retry: Retry {
                attempts: u32::MAX,
                backoff: Distribution::Constant(VirtualDuration::millis(1)),
                backoff_multiplier: None,
                max_backoff: None,
                after_timeout: AfterTimeout::SameRequest,
                lock_retry_interval: Some(VirtualDuration::millis(1)),
                deadline: Some(settings.within),
            },
        };
        let per_client = probed_clients(env).into_iter().map(|index| {
            let plan = &env.clients[index];
            let operation = if is_read_only(&plan.workload) { &Operation::Read } else { operation };
            let key = Key::from_index(first_probe_key + 1 + index);
            let choice = NodeChoice::Leader(contacted_nodes(&plan.choice, &nodes));
            (index, probe(&plan.name, key, operation, choice))
        });
        Self {
            during_faults: probe(
                "probe",
                Key::from_index(first_probe_key),
                operation,
                NodeChoice::RoundRobin(nodes.clone()),
            ),
            after_healing: probe("probe", *probe_key, operation, NodeChoice::RoundRobin(nodes.clone())),
            per_client: per_client.collect(),
            final_reads: OnceCell::new(),
            first_probe_key: Key::from_index(first_probe_key),
        }
    }
}

/// Returns the indices of the clients that get a probe of their own. One stream stands for each of the standard clients.
fn probed_clients(env: &Environment) -> Vec<usize> {
    if env.settings.standard_clients {
        let clients = ClientPlan::group_by_process(&env.clients);
        clients.iter().map(|streams| streams[0].index()).take(MAX_PROBED_CLIENTS).collect()
    } else {
        (0..env.clients.len().min(MAX_PROBED_CLIENTS)).collect()
    }
}

/// Returns the nodes that a client with this policy contacts, ignoring redirects.
fn contacted_nodes(choice: &NodeChoice, all: &[NodeId]) -> Vec<NodeId> {
    match choice {
        NodeChoice::Fixed(node) => vec![*node],
        NodeChoice::RoundRobin(nodes) | NodeChoice::Sticky(nodes) | NodeChoice::Leader(nodes) => {
            nodes.clone()
        }
        NodeChoice::Nearest => all.to_vec(),
    }
}

fn is_read_only(workload: &Workload) -> bool {
    match workload {
        Workload::Script(operations) => operations.iter().all(|scripted| scripted.operation.is_read()),
        Workload::Generated(generated) => generated.mix.iter().all(|(_, kind)| *kind == OperationKind::Read),
    }
}
