//! Edits that remove parts of a scenario or change its timing. An edit that cannot be applied returns `None`.

use anachron_scenario::{
    ClientPlan, Endpoint, NodeChoice, OperatorAction, Scenario, ScheduledFault, ScriptedOperation,
};
use anachron_sim::Workload;
use anachron_sorted::SortedMap;
use anachron_strategies::{Declared, Purpose};
use anachron_vocabulary::{
    Clause, ClientId, Interactive, Key, NodeId, Operation, OperatorCommand, Value, VirtualDuration,
    VirtualTime,
};
use serde_json::Value as Json;

use crate::events::default_label;

/// Returns the number of scripted operations.
pub(super) fn operation_count(scenario: &Scenario) -> usize {
    scenario.clients.iter().map(|client| script(client).len()).sum()
}

fn script(client: &ClientPlan) -> &[ScriptedOperation] {
    if let Workload::Script(operations) = &client.workload { operations } else { &[] }
}

/// Keeps the operations for which `keep(client, index)` is true. Returns `None` if none remain.
pub(super) fn with_operations(scenario: &Scenario, keep: &dyn Fn(usize, usize) -> bool) -> Option<Scenario> {
    let mut smaller = scenario.clone();
    for (client_index, client) in smaller.clients.iter_mut().enumerate() {
        let Workload::Script(operations) = &mut client.workload else { continue };
        let mut index = 0;
        operations.retain(|_| {
            index += 1;
            keep(client_index, index - 1)
        });
    }
    // A value cannot be expected to survive once its write has been removed.
    let writes = |clients: &[ClientPlan], value: &Value| {
        clients.iter().flat_map(script).any(|scripted| scripted.operation.arguments().contains(value))
    };
    for variant in &mut smaller.variants {
        variant
            .expect
            .retains
            .retain(|value| writes(&smaller.clients, value) || !writes(&scenario.clients, value));
    }
    (operation_count(&smaller) > 0).then(|| without_idle_clients(&smaller))
}

/// Removes the clients that have no operations, and the keys that no operation uses.
pub(super) fn without_idle_clients(scenario: &Scenario) -> Scenario {
    let is_idle = |client: &ClientPlan| matches!(&client.workload, Workload::Script(operations) if operations.is_empty());
    let mut kept = 0;
    let new_ids: Vec<Option<ClientId>> = (scenario.clients.iter())
        .map(|client| {
            kept += usize::from(!is_idle(client));
            (!is_idle(client)).then(|| ClientId::from_index(kept - 1))
        })
        .collect();
    let mut smaller = scenario.clone();
    smaller.clients.retain(|client| !is_idle(client));
    let rename = |endpoint| match endpoint {
        Endpoint::Client(client) => new_ids[client.index()].map(Endpoint::Client),
        node @ Endpoint::Node(_) => Some(node),
    };
    rename_endpoints(&mut smaller, &rename);
    renumber_keys(&mut smaller);
    smaller
}

/// Maps the endpoints of links, regions and faults through `rename`, and resets the faults' labels. Drops the
/// links and faults that lose a required endpoint.
fn rename_endpoints(scenario: &mut Scenario, rename: &dyn Fn(Endpoint) -> Option<Endpoint>) {
    let links = std::mem::take(&mut scenario.cluster.network.exceptions);
    let links = links.into_iter().filter_map(|((from, to), link)| Some(((rename(from)?, rename(to)?), link)));
    scenario.cluster.network.exceptions = links.collect();
    scenario.cluster.network.regions.map_members(rename);
    for scheduled in std::mem::take(&mut scenario.faults) {
        let fault = scheduled.fault.map_endpoints(rename);
        scenario.faults.extend(fault.map(|fault| ScheduledFault { fault, ..scheduled }));
    }
    // A custom label might mention removed endpoints.
    relabel_faults(scenario);
}

/// Resets the label of every fault to its default.
pub(crate) fn relabel_faults(scenario: &mut Scenario) {
    for index in 0..scenario.faults.len() {
        scenario.faults[index].label = default_label(&scenario.faults[index].fault, scenario);
    }
}

/// Drops unused keys, and renumbers the rest in the order in which operations and transactions mention them.
fn renumber_keys(scenario: &mut Scenario) {
    let registers: SortedMap<&str, Key> =
        scenario.keys.iter().enumerate().map(|(index, name)| (&**name, Key::from_index(index))).collect();
    let mut new_keys: SortedMap<Key, Key> = SortedMap::new();
    let mut renumber = |key: Key| {
        let next = Key::from_index(new_keys.len());
        *new_keys.entry(key).or_insert(next)
    };
    for client in &mut scenario.clients {
        let Workload::Script(operations) = &mut client.workload else { return };
        for operation in operations {
            operation.key = renumber(operation.key);
            let used: Vec<&str> = match &operation.operation {
                Operation::Interactive(Interactive::Plan(clauses)) => clauses.iter().map(register).collect(),
                Operation::Transaction(steps) => {
                    steps.iter().map(|step| -> &str { step.register() }).collect()
                }
                _ => continue,
            };
            for register in used.into_iter().filter_map(|name| registers.get(name)) {
                renumber(*register);
            }
        }
    }
    let initial_values = std::mem::take(&mut scenario.initial_by_key).into_iter();
    scenario.initial_by_key =
        initial_values.filter_map(|(key, value)| Some((*new_keys.get(&key)?, value))).collect();
    let mut names = vec![String::new(); new_keys.len()];
    for (old, new) in new_keys {
        names[new.index()].clone_from(&scenario.keys[old.index()]);
    }
    scenario.keys = names;
}

/// Returns the register that a transaction clause accesses.
fn register(clause: &Clause) -> &str {
    match clause {
        Clause::Take(step) => step.register(),
        Clause::If(register, ..) | Clause::Add(register, _) => register,
    }
}

/// Removes a range of faults.
pub(super) fn without_faults(scenario: &Scenario, removed: std::ops::Range<usize>) -> Scenario {
    let mut smaller = scenario.clone();
    smaller.faults.drain(removed);
    smaller
}

/// Removes a range of operator actions.
pub(super) fn without_actions(scenario: &Scenario, removed: std::ops::Range<usize>) -> Scenario {
    let mut smaller = scenario.clone();
    smaller.operator.drain(removed);
    smaller
}

/// How a strategy's numeric options change when a node is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Quorums {
    /// Leave them unchanged.
    Keep,
    /// Adjust each number that equals the size of the cluster, of a majority or of a minority.
    Adjust,
}

/// Removes a node. Returns `None` if it is the only one, if a client would have no node left to contact, or
/// if an option's value is its name. The other nodes of a lock service keep their roles. Options that list several nodes drop it from the list.
pub(super) fn without_node(
    declared: Declared,
    scenario: &Scenario,
    removed: NodeId,
    quorums: Quorums,
) -> Option<Scenario> {
    let count = scenario.cluster.nodes.len();
    if count < 2 {
        return None;
    }
    let renamed = |node: NodeId| match node.cmp(&removed) {
        std::cmp::Ordering::Less => Some(node),
        std::cmp::Ordering::Equal => None,
        std::cmp::Ordering::Greater => Some(NodeId(node.0 - 1)),
    };
    let rename_all = |nodes: &[NodeId]| {
        let remaining: Vec<NodeId> = nodes.iter().filter_map(|&node| renamed(node)).collect();
        (!remaining.is_empty()).then_some(remaining)
    };
    let mut smaller = scenario.clone();
    let old_names = &scenario.cluster.nodes;
    smaller.cluster.nodes.remove(removed.index());
    smaller.cluster.clocks.remove(removed.index());
    smaller.cluster.disks.remove(removed.index());
    let is_numbered_from =
        |first| old_names.iter().zip(first..).all(|(name, number): (_, usize)| *name == format!("n{number}"));
    if is_numbered_from(1) || is_numbered_from(0) {
        smaller.cluster.nodes = old_names[..count - 1].to_vec();
    }
    for client in &mut smaller.clients {
        client.choice = match &client.choice {
            NodeChoice::Fixed(node) => NodeChoice::Fixed(renamed(*node)?),
            NodeChoice::RoundRobin(nodes) => NodeChoice::RoundRobin(rename_all(nodes)?),
            NodeChoice::Sticky(nodes) => NodeChoice::Sticky(rename_all(nodes)?),
            NodeChoice::Leader(nodes) => NodeChoice::Leader(rename_all(nodes)?),
            NodeChoice::Nearest => NodeChoice::Nearest,
        };
        if let Workload::Script(operations) = &mut client.workload {
            for operation in operations {
                operation.node = operation.node.and_then(renamed);
            }
        }
    }
    let actions = std::mem::take(&mut smaller.operator).into_iter();
    smaller.operator = actions
        .filter_map(|action| {
            let command = match action.command {
                OperatorCommand::Promote => OperatorCommand::Promote,
                OperatorCommand::TransferLeadership { to } => {
                    OperatorCommand::TransferLeadership { to: renamed(to)? }
                }
                OperatorCommand::AddLearner { node } => OperatorCommand::AddLearner { node: renamed(node)? },
                OperatorCommand::AddVoter { node } => OperatorCommand::AddVoter { node: renamed(node)? },
                OperatorCommand::RemoveNode { node } => OperatorCommand::RemoveNode { node: renamed(node)? },
                OperatorCommand::SetVoters { voters } => {
                    OperatorCommand::SetVoters { voters: rename_all(&voters)? }
                }
            };
            Some(OperatorAction { node: renamed(action.node)?, command, ..action })
        })
        .collect();
    let rename_node = |old: &str| {
        let node = old_names.iter().position(|name| name == old)?;
        Some(renamed(NodeId::from_index(node)).map(|node| smaller.cluster.nodes[node.index()].clone()))
    };
    for variant in &mut smaller.variants {
        let servers = declared.lock_servers(scenario, variant);
        for (_, option) in &mut variant.strategy.options {
            *option = adapt_option(option, &rename_node, quorums, count)?;
        }
        if let Some(servers) = servers {
            // The resource follows the lock servers.
            if removed.index() == servers {
                return None;
            }
            let remaining = servers - usize::from(removed.index() < servers);
            let option = declared.option_for(Purpose::LockServers)?;
            variant.strategy.options.insert(option.to_owned(), remaining.into());
        }
    }
    rename_endpoints(&mut smaller, &|endpoint| match endpoint {
        Endpoint::Node(node) => renamed(node).map(Endpoint::Node),
        client @ Endpoint::Client(_) => Some(client),
    });
    Some(smaller)
}

/// Adapts a strategy option to the removal of a node. Returns `None` if the option is the name of that node.
fn adapt_option(
    option: &Json,
    rename_node: &dyn Fn(&str) -> Option<Option<String>>,
    quorums: Quorums,
    node_count: usize,
) -> Option<Json> {
    Some(match option {
        Json::String(text) => match rename_node(text) {
            Some(renamed) => Json::from(renamed?),
            None => option.clone(),
        },
        Json::Array(items) => {
            items.iter().filter_map(|item| adapt_option(item, rename_node, quorums, node_count)).collect()
        }
        Json::Number(number) if quorums == Quorums::Adjust => {
            let remaining = node_count - 1;
            match number.as_u64().and_then(|number| usize::try_from(number).ok()) {
                Some(number) if number == node_count => Json::from(remaining),
                Some(number) if number == node_count / 2 + 1 => Json::from(remaining / 2 + 1),
                Some(number) if number == node_count / 2 => Json::from(remaining / 2),
                _ => option.clone(),
            }
        }
        _ => option.clone(),
    })
}

/// Returns the distinct times of all scripted events, in ascending order.
pub(super) fn times(scenario: &Scenario) -> Vec<VirtualTime> {
    let ends = scenario.faults.iter().filter_map(|fault| fault.until);
    let mut times: Vec<VirtualTime> = start_times(scenario).chain(ends).collect();
    anachron_sorted::ascending(&mut times);
    times.dedup();
    times
}

/// Maps the time of every scripted event through `map`, which must be monotonic. Returns `None` if a client
/// has a random workload, a fault would have zero length, or an event would fall outside the scenario.
pub(super) fn map_times(scenario: &Scenario, map: &dyn Fn(VirtualTime) -> VirtualTime) -> Option<Scenario> {
    let mut moved = scenario.clone();
    for client in &mut moved.clients {
        let Workload::Script(operations) = &mut client.workload else { return None };
        for operation in operations {
            operation.at = map(operation.at);
        }
    }
    for fault in &mut moved.faults {
        (fault.at, fault.until) = (map(fault.at), fault.until.map(map));
        if fault.until.is_some_and(|until| until <= fault.at) {
            return None;
        }
    }
    for action in &mut moved.operator {
        action.at = map(action.at);
    }
    anachron_sorted::by_key(&mut moved.faults, |fault| fault.at);
    let ends_late = |fault: &ScheduledFault| fault.until.is_some_and(|until| until.0 > moved.duration.0);
    let too_late =
        start_times(&moved).any(|at| at.0 >= moved.duration.0) || moved.faults.iter().any(ends_late);
    (!too_late).then_some(moved)
}

/// Removes everything that starts before `from`, and shifts the rest earlier so that `from` becomes `to`.
pub(super) fn trim_start(scenario: &Scenario, from: VirtualTime, to: VirtualTime) -> Option<Scenario> {
    let shift = from.0.saturating_sub(to.0);
    let is_kept = |client: usize, index: usize| script(&scenario.clients[client])[index].at >= from;
    let mut trimmed = with_operations(scenario, &is_kept)?;
    trimmed.faults.retain(|fault| fault.at >= from);
    trimmed.operator.retain(|action| action.at >= from);
    trimmed.duration.0 = trimmed.duration.0.checked_sub(shift)?;
    map_times(&trimmed, &|time| VirtualTime(time.0 - shift))
}

/// Ends a scenario at `end`. Faults that start at or after `end` are dropped, and faults that would end later
/// end at `end`. Unlike [`trim_end`], this keeps all operations and operator actions.
pub(super) fn heal_at(scenario: &Scenario, end: VirtualTime) -> Scenario {
    let mut shorter = Scenario { duration: end.since(VirtualTime::ZERO), ..scenario.clone() };
    shorter.faults.retain(|fault| fault.at < end);
    for fault in &mut shorter.faults {
        fault.until = fault.until.map(|until| until.min(end));
    }
    shorter
}

/// Ends the scenario at `end_time`. Later events are removed, and faults that are still active last until the
/// end. Returns `None` if this would not shorten the scenario, or would leave no operations.
pub(super) fn trim_end(scenario: &Scenario, end_time: VirtualTime) -> Option<Scenario> {
    if end_time.0 >= scenario.duration.0 || end_time == VirtualTime::ZERO {
        return None;
    }
    let mut shorter = scenario.clone();
    shorter.duration = VirtualDuration(end_time.0);
    shorter.faults.retain(|fault| fault.at < end_time);
    for fault in &mut shorter.faults {
        fault.until = fault.until.filter(|until| *until <= end_time);
    }
    shorter.operator.retain(|action| action.at < end_time);
    for client in &mut shorter.clients {
        if let Workload::Script(operations) = &mut client.workload {
            operations.retain(|operation| operation.at < end_time);
        }
    }
    (operation_count(&shorter) > 0).then(|| without_idle_clients(&shorter))
}

/// Returns each scripted operation with the index of its client and its index in the script.
pub(super) fn operations(scenario: &Scenario) -> impl Iterator<Item = ((usize, usize), &ScriptedOperation)> {
    let clients = scenario.clients.iter().enumerate();
    clients.flat_map(|(client, plan)| (0..).map(move |index| (client, index)).zip(script(plan)))
}

/// Returns the times at which the operations, the faults and the operator's commands start.
fn start_times(scenario: &Scenario) -> impl Iterator<Item = VirtualTime> {
    let calls = operations(scenario).map(|(_, operation)| operation.at);
    let faults = scenario.faults.iter().map(|fault| fault.at);
    calls.chain(faults).chain(scenario.operator.iter().map(|action| action.at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trim_start_shifts_remaining_events() {
        let scenario = Scenario::parse(
            r#"{ "id": "long", "title": "Long", "setup": "Long.", "result": "Long.", "source": "A test.", "model": "register",
                 "cluster": { "nodes": ["n1", "n2"] }, "duration": "9s",
                 "clients": [
                   { "name": "early", "operations": [{ "at": "1s", "f": "read", "key": "x" }] },
                   { "name": "late", "operations": [{ "at": "2s", "f": "read", "key": "x" }, { "at": "7s", "f": "read", "key": "x" }] }
                 ],
                 "faults": [
                   { "at": "3s", "until": "8s", "partition": [["n1"], ["n2"]] },
                   { "at": "6500ms", "until": "7500ms", "partition": [["n1"], ["n2"]] }
                 ],
                 "variants": [{ "name": "abd", "title": "ABD", "strategy": { "name": "abd" }, "expect": { "verdict": "linearizable" } }] }"#,
        );
        let scenario = scenario.unwrap_or_else(|errors| panic!("{errors}"));
        let at = |millis| VirtualTime::ZERO + VirtualDuration::millis(millis);
        let trimmed = trim_start(&scenario, at(6_000), at(100)).expect("an operation is left");
        assert_eq!(times(&trimmed), [600, 1_100, 1_600].map(at));
        assert_eq!((trimmed.clients.len(), trimmed.duration), (1, VirtualDuration::millis(3_100)));
        assert_eq!(trim_start(&scenario, at(8_000), at(100)), None);
    }
}
