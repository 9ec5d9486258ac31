//! Generates the classic scenarios of a campaign from a mode's fault model.
//!
//! They are ordinary scenarios: `anachron run campaign-raft-lease --seed 8` replays one run. Each mode has several cluster sizes.
//! Five nodes allow the most partition shapes. With three nodes, every vote counts. Four nodes can split into
//! two halves, neither of which is a majority.
//!
//! For the first 4.5 s, clients run under every kind of fault in [`fault_plan`] that the mode tolerates.
//! Each run omits some kinds, because crashes can mask bugs that other faults would expose. Crashes just
//! before a sync are brief, so that the node restarts while its election or write is still in progress and
//! can contradict what it failed to persist. Links are not FIFO. With five nodes, an operator also transfers
//! leadership in quick succession and, for Raft, changes the membership.
//!
//! After the faults heal, probe clients (whose name prefixes are in parentheses) check that:
//! - every node serves a write and a read (`late`);
//! - every node serves a read after a leader change with no further writes (`last`);
//! - with four nodes, requests complete while the links that the mode does not need stay down (`still`);
//! - with learners, a leader that is isolated together with them serves no stale reads (`still`).
//!
//! These scenarios inject no lying syncs, lost disks or undetected corruption.

use anachron_scenario::{Check, Checks, Model, Scenario};
use anachron_strategies::mode::{
    Clocks, Cluster, Consistency, Convergence, Crashes, Mode, Object, RequiredLinks, Retries, options,
};
use anachron_strategies::{
    Declared, Purpose, StrategyEntry, built_in_strategies, configure, is_built_in, modes_in,
};
use serde_json::{Value as Json, json};

use crate::ExperimentError;
use crate::requirements::PROBE_CLIENTS;

/// The prefix of the scenario IDs.
pub(super) const PREFIX: &str = "campaign-";

/// The configuration of one of a campaign's clusters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClusterConfig {
    /// The number of nodes. For a lock service, this counts only the lock servers.
    pub nodes: u16,
    /// The suffix of the scenario ID.
    pub(crate) suffix: &'static str,
    /// The number of nodes that are learners.
    learners: u16,
    /// Whether an operator transfers leadership during the faults and, for Raft, changes the membership.
    has_operator: bool,
    /// Whether the scenario ends with a permanent partition.
    ends_partitioned: bool,
}

const FIVE_NODES: ClusterConfig =
    ClusterConfig { nodes: 5, suffix: "", learners: 0, has_operator: true, ends_partitioned: false };

/// The standard clusters. The last one is only for strategies that support learners.
pub(super) const CLUSTERS: [ClusterConfig; 4] = [
    FIVE_NODES,
    ClusterConfig { nodes: 3, suffix: "-of-three", has_operator: false, ..FIVE_NODES },
    ClusterConfig { nodes: 4, suffix: "-of-four", has_operator: false, ends_partitioned: true, ..FIVE_NODES },
    ClusterConfig {
        suffix: "-with-learners",
        learners: 2,
        has_operator: false,
        ends_partitioned: true,
        ..FIVE_NODES
    },
];

const NO_OPERATOR: ClusterConfig = ClusterConfig { has_operator: false, ..FIVE_NODES };

/// The clusters for custom strategies that reject all of the usual sizes.
pub(super) const FALLBACK_CLUSTERS: [ClusterConfig; 2] = [
    ClusterConfig { nodes: 2, suffix: "-of-two", ..NO_OPERATOR },
    ClusterConfig { nodes: 1, suffix: "-of-one", ..NO_OPERATOR },
];

/// Returns the clusters that a strategy's campaigns cycle through.
///
/// A custom strategy that rejects any of the usual sizes is tested with only one cluster: the first of five, three,
/// four, two and one nodes that it accepts. If it accepts none, the usual clusters are returned.
pub fn cluster_configs(entry: &StrategyEntry) -> &'static [ClusterConfig] {
    if is_built_in(entry.name) {
        return if has_learners_option(entry) { &CLUSTERS } else { &CLUSTERS[..3] };
    }
    accepted_clusters(entry, false)
}

/// Returns whether a strategy has an option that makes some nodes learners, and so has members that can change.
pub(super) fn has_learners_option(entry: &StrategyEntry) -> bool {
    learners_option(entry).is_some()
}

fn learners_option(entry: &StrategyEntry) -> Option<&'static str> {
    let mut names = entry.options.iter().map(|option| option.name);
    names.find(|&name| entry.declared().option_for(Purpose::Learners) == Some(name))
}

/// Returns the clusters that a strategy accepts, whatever its name, optionally including the one with learners.
pub(super) fn accepted_clusters(entry: &StrategyEntry, with_learners: bool) -> &'static [ClusterConfig] {
    let usual = &CLUSTERS[..3];
    let mode = &entry.campaign_modes()[0];
    let accepts = |cluster: &&ClusterConfig| {
        resolve(&mode_scenario_fields(entry, mode, **cluster, None)).is_ok_and(|scenario| {
            configure(std::slice::from_ref(entry), &scenario, &scenario.variants[0].strategy).is_ok()
        })
    };
    if usual.iter().all(|cluster| accepts(&cluster)) {
        return if with_learners && accepts(&&CLUSTERS[3]) { &CLUSTERS } else { usual };
    }
    usual.iter().chain(&FALLBACK_CLUSTERS).find(accepts).map_or(usual, std::slice::from_ref)
}

/// The number of sequential clients that run during the faults. One more client runs concurrent operations.
const CLIENTS: usize = 4;

/// The number of concurrent operations of that additional client.
const STREAMS: usize = 3;

/// Finds a mode of a built-in strategy by name.
pub fn find(mode: &str) -> Option<(&'static StrategyEntry, &'static Mode)> {
    find_mode(built_in_strategies(), mode)
}

/// Finds a mode of a strategy in `table` by name.
pub fn find_mode<'t>(table: &'t [StrategyEntry], name: &str) -> Option<(&'t StrategyEntry, &'static Mode)> {
    modes_in(table).find(|(_, mode)| mode.name == name)
}

/// Returns the ID of a mode's campaign scenario for one cluster.
pub(crate) fn cluster_scenario_id(mode: &Mode, cluster: ClusterConfig) -> String {
    format!("{PREFIX}{}{}", mode.name, cluster.suffix)
}

/// Returns the campaign scenarios for a strategy that is not in a strategy table. The strategy takes its name
/// from `mode`.
///
/// `model` determines the workload, and `mode.object` is ignored. There is one scenario for each of the usual
/// cluster sizes, or just one if `nodes` is given.
///
/// # Errors
/// Fails if `nodes` or the mode's name is not valid in a scenario.
pub fn scenarios(mode: &Mode, model: Model, nodes: Option<u16>) -> Result<Vec<Scenario>, ExperimentError> {
    let clusters = match nodes {
        None => CLUSTERS[..3].to_vec(),
        Some(0) => return Err(ExperimentError::World("a cluster needs at least one node".into())),
        Some(nodes) => vec![cluster_of(nodes)],
    };
    let strategy = Subject {
        name: mode.name,
        summary: "a custom strategy",
        model,
        injected_bug: None,
        changes_members: mode.name == "raft",
        has_standby: false,
        learners_option: Declared::new().option_for(Purpose::Learners),
    };
    clusters
        .into_iter()
        .map(|cluster| resolve_template(&generate_json(strategy, mode, cluster), mode))
        .collect()
}

/// Returns the configuration for a cluster of this size.
pub(super) fn cluster_of(nodes: u16) -> ClusterConfig {
    let standard = CLUSTERS.into_iter().chain(FALLBACK_CLUSTERS).find(|cluster| cluster.nodes == nodes);
    standard.unwrap_or(ClusterConfig { nodes, ..FIVE_NODES })
}

fn resolve(file: &Json) -> Result<Scenario, ExperimentError> {
    Scenario::resolve(file)
        .map_err(|errors| ExperimentError::World(errors.diagnostic().within("invalid campaign scenario")))
}

/// Resolves a classic scenario of a mode, and states its checks.
pub(super) fn resolve_template(file: &Json, mode: &Mode) -> Result<Scenario, ExperimentError> {
    let mut scenario = resolve(file)?;
    let require = vec![Check::Linearizable, Check::Probes, Check::Promises];
    scenario.checks = Some(Checks::of_mode(mode.name, None, require));
    Ok(scenario)
}

/// Returns a mode's classic scenario for one cluster, as JSON.
pub(super) fn mode_scenario_fields(
    entry: &StrategyEntry,
    mode: &Mode,
    cluster: ClusterConfig,
    injected_bug: Option<&str>,
) -> Json {
    // The scenarios of a custom strategy have no membership changes, and saved seeds depend on that.
    template_fields(entry, mode, cluster, injected_bug, is_built_in(entry.name) && has_learners_option(entry))
}

/// Like [`mode_scenario_fields`], for a strategy whose operator also changes the members if `changes_members` is set.
pub(super) fn template_fields(
    entry: &StrategyEntry,
    mode: &Mode,
    cluster: ClusterConfig,
    injected_bug: Option<&str>,
    changes_members: bool,
) -> Json {
    let model = match mode.object {
        Object::Register => Model::Register,
        Object::Lock => Model::Mutex,
        Object::List => Model::List,
    };
    let has_standby = entry.has_manual_failover(mode);
    let StrategyEntry { name, summary, .. } = *entry;
    let learners_option = learners_option(entry).or(Declared::new().option_for(Purpose::Learners));
    let subject =
        Subject { name, summary, model, injected_bug, changes_members, has_standby, learners_option };
    generate_json(subject, mode, cluster)
}

/// The strategy that a scenario tests.
#[derive(Clone, Copy)]
struct Subject<'a> {
    name: &'a str,
    summary: &'a str,
    model: Model,
    injected_bug: Option<&'a str>,
    changes_members: bool,
    /// Whether the operator promotes only one node, because a promotion needs no election.
    has_standby: bool,
    learners_option: Option<&'a str>,
}

fn generate_json(strategy: Subject<'_>, mode: &Mode, cluster: ClusterConfig) -> Json {
    let nodes = cluster.nodes;
    let names = mode.cluster.names(nodes);
    let (mut expect, seed) = match mode.promise {
        Consistency::Linearizable => (json!({"verdict": "linearizable"}), 1),
        Consistency::Less { shown_by, .. } => {
            (json!({"verdict": "not-linearizable", "anomaly": shown_by.kind.name()}), shown_by.seed)
        }
    };

    expect["progresses"] = json!(true);
    if mode.convergence() == Convergence::AllAgree {
        expect["converges"] = json!(true);
    }
    let keeps_siblings = mode.promise.keeps_siblings();
    if keeps_siblings {
        expect["retains"] =
            (1..=names.len()).map(|number| json!(format!("{}{number}", PROBE_CLIENTS[0]))).collect();
    }
    let mut options = options(mode, nodes);
    let times = Times::for_mode(mode);
    let learners = &names[usize::from(nodes - cluster.learners)..usize::from(nodes)];
    let final_cuts = match cluster {
        ClusterConfig { ends_partitioned: false, .. } => Vec::new(),
        ClusterConfig { learners: 0, .. } => {
            permanent_cuts(mode.required_links(), &names, times.final_partition)
        }
        // Isolate the leader together with the learners.
        _ => {
            let (voters, leader_side) =
                (&names[1..names.len() - learners.len()], [&names[..1], learners].concat());
            vec![json!({"at": ms(times.final_partition), "partition": [leader_side, voters]})]
        }
    };
    if !learners.is_empty()
        && let Some(name) = strategy.learners_option
    {
        options[name] = json!(learners);
    }
    let operator = match (cluster.has_operator, strategy.changes_members) {
        (false, _) if learners.is_empty() => Vec::new(),
        (false, _) => vec![json!({"at": ms(times.final_partition - 300), "transfer": names[0]})],
        (true, true) => [membership_changes(&names), promotions(&names)].concat(),
        (true, false) if strategy.has_standby => promotions(&names[names.len() - 1..]),
        (true, false) => promotions(&names[..usize::from(nodes)]),
    };
    let operator_note =
        if operator.is_empty() { "" } else { " An operator transfers leadership at fixed times." };
    let node_count = u16::try_from(names.len()).expect("nodes are numbered with 16 bits");
    let max_crashed = match mode.crashes {
        Crashes::Restart => node_count,
        Crashes::MinorityRestarts => (nodes - 1) / 2,
    };
    let partition_note = if final_cuts.is_empty() {
        ""
    } else {
        " Finally, some links go down permanently and clients send another round of requests."
    };
    // Boot the nodes 1 ms late, so that no clock starts at zero.
    let mut faults = vec![json!({"at": "0ms", "crash": {"nodes": "nodes", "restart": "1ms"}})];
    faults.push(json!({"at": ms(times.leader_isolation), "until": ms(times.leader_isolation + 700), "isolate": "leader"}));
    faults.extend(final_cuts.iter().cloned());
    if keeps_siblings && names.len() > 1 {
        // Isolate every node, so that each accepts a write that is concurrent with the others.
        let singletons: Vec<_> = names.iter().map(|name| [name]).collect();
        faults.push(json!({"at": ms(times.first_probe - 50), "until": ms(times.first_probe + 500), "partition": singletons}));
    }
    json!({
        "id": cluster_scenario_id(mode, cluster),
        "title": format!("Fault-injection campaign for {}", mode.name),
        "setup": format!(
            "Five clients send requests, one of them up to three at a time. Random faults of many kinds are \
             injected for 4.5 s, and then all faults are healed.{operator_note} Additional clients then send \
             requests to every node, and read again after a leader change.{partition_note}"
        ),
        "result": "Each seed produces a different run.",
        "source": if mode.source.is_empty() { "The default campaign" } else { mode.source },
        "model": strategy.model.name(),
        "duration": ms(if final_cuts.is_empty() { times.final_partition } else { times.end }),
        "recovery": {"heal": true, "settle": "2s"},
        "cluster": {
            "nodes": names,
            "network": {"latency": {"uniform": {"low": "1ms", "high": "10ms"}}, "fifo": false},
            "disk": {"sync": {"uniform": {"low": "0ms", "high": "4ms"}}},
        },
        "clients": clients(mode, strategy.model, &mode.cluster.entry_nodes(nodes), times, [!final_cuts.is_empty(), !learners.is_empty()]),
        "operator": operator,
        "faults": faults,
        "fault_plan": fault_plan(mode.clocks, node_count, max_crashed),
        "variants": [{
            "name": mode.name, "title": strategy.summary, "expect": expect, "seed": seed,
            "strategy": {"name": strategy.name, "options": options, "injected_bugs": strategy.injected_bug.as_slice()},
        }],
    })
}

/// The schedule of the probes after healing, in milliseconds.
#[derive(Clone, Copy)]
struct Times {
    /// When each node receives a write and a read.
    first_probe: usize,
    /// When the leader is isolated, to force a leader change.
    leader_isolation: usize,
    /// When each node receives a read.
    second_probe: usize,
    /// When some links go down permanently. A scenario without a final partition ends at this time.
    final_partition: usize,
    /// When the cluster has had time to adapt to the final partition, and receives a write and a read.
    final_probe: usize,
    /// The end of a scenario that has a final partition.
    end: usize,
}

impl Times {
    /// Returns the schedule for a mode. A lock service serves one client at a time, so it needs longer.
    fn for_mode(mode: &Mode) -> Self {
        let first_probe = 6_000;
        let leader_isolation = if mode.cluster == Cluster::Locks { 10_000 } else { 6_800 };
        let final_partition = leader_isolation + 2_000;
        Self {
            first_probe,
            leader_isolation,
            second_probe: leader_isolation + 900,
            final_partition,
            final_probe: final_partition + 2_500,
            end: final_partition + 4_000,
        }
    }
}

fn ms(time: usize) -> String {
    format!("{time}ms")
}

/// The index of the hub. In the final partition of four nodes, this node can always reach a majority (itself and
/// its two neighbours), and it may be the only one that can.
const HUB: usize = 1;

/// Returns faults that permanently cut links that a mode does not need, if there are any. The last node, which
/// may be the leader, can then send messages but not receive them. If the mode needs only a hub, the link
/// between the hub's two neighbours is also cut.
fn permanent_cuts(needed: Option<RequiredLinks>, names: &[String], at: usize) -> Vec<Json> {
    let last = names.len() - 1;
    let cut_to_last =
        json!({"at": ms(at), "cut": {"from": names[..last], "to": names[last], "both_ways": false}});
    match needed {
        Some(RequiredLinks::Hub) => {
            vec![cut_to_last, json!({"at": ms(at), "cut": {"from": names[HUB - 1], "to": names[HUB + 1]}})]
        }
        Some(RequiredLinks::Majority) => vec![cut_to_last],
        // Cut nothing if the mode needs the last node, which manages membership, or needs all links, or if
        // its required links are unknown.
        Some(RequiredLinks::Keeper | RequiredLinks::All) | None => Vec::new(),
    }
}

/// Returns operator actions that promote nodes in quick succession, so that messages from a node's previous
/// term are still in flight when it becomes leader again. Strategies without this command ignore it.
fn promotions(names: &[String]) -> Vec<Json> {
    let mut actions = Vec::new();
    for round in 0..10 {
        for (index, offset) in [0, 15, 30].into_iter().enumerate() {
            let node = &names[(round + index % 2) % names.len()];
            actions.push(json!({"at": ms(500 + 400 * round + offset), "promote": node}));
        }
    }
    actions
}

/// Returns operator actions that transfer leadership and change the membership during the faults, and finally
/// make every node a voter.
fn membership_changes(names: &[String]) -> Vec<Json> {
    let node_at = |index: usize| &names[index % names.len()];
    let mut actions = Vec::new();
    for round in 0..10 {
        let at = |offset: usize| ms(400 + 400 * round + offset);
        let majority: Vec<&String> = (0..=names.len() / 2).map(|index| node_at(2 * round + index)).collect();
        let removed = [node_at(2 * round + 2), node_at(2 * round + 3)];
        actions.push(json!({"at": at(0), "transfer": node_at(3 * round + 1)}));
        // The second removal arrives before the first is committed.
        for (command, start, step) in [("remove", 100, 3), ("add_voter", 200, 30)] {
            for (index, node) in removed.iter().enumerate() {
                actions.push(json!({"at": at(start + step * index), command: node}));
            }
        }
        if round % 3 == 1 {
            actions.push(json!({"at": at(300), "voters": majority}));
            actions.push(json!({"at": at(350), "add_learner": node_at(2 * round + names.len() - 1)}));
        } else {
            actions.push(json!({"at": at(300), "voters": names}));
        }
    }
    actions.extend((0..5).map(|index| json!({"at": ms(4_800 + 200 * index), "voters": names})));
    actions
}

/// Returns the clients that run during the faults, followed by those that probe the cluster after healing.
/// A mutex gets no probe clients.
fn clients(
    mode: &Mode,
    model: Model,
    entry_nodes: &[String],
    times: Times,
    [ends_partitioned, has_learners]: [bool; 2],
) -> Vec<Json> {
    let after_timeout = if mode.retries == Retries::SameRequest { "same-request" } else { "give-up" };
    let retry = json!({"attempts": 20, "backoff": "20ms", "after_timeout": after_timeout});
    // An operation under a lock takes many messages, and clients are served one at a time. With a short
    // timeout, a client would retry at every worker, and the workers would block each other.
    let (operations, timeout) = if mode.cluster == Cluster::Locks { (6, "1s") } else { (18, "250ms") };
    let mut workload = json!({
        "operations": operations, "think_time": {"uniform": {"low": "40ms", "high": "200ms"}},
    });
    match model {
        Model::Register => workload["mix"] = json!({"write": 1, "read": 1}),
        Model::List => workload["mix"] = json!({"append": 1, "read": 1}),
        _ => {}
    }
    let mut clients: Vec<Json> = (0..=CLIENTS)
        .map(|number| {
            let node = match mode.promise {
                Consistency::Linearizable => json!({"round-robin": entry_nodes}),
                // The weaker levels hold only for clients that stay with one node.
                Consistency::Less { level, .. } if level.checker_level().is_some() => {
                    json!(entry_nodes[number % entry_nodes.len()])
                }
                Consistency::Less { .. } => json!({"sticky": entry_nodes}),
            };
            let mut client = json!({
                "name": format!("c{}", number + 1), "node": node, "timeout": timeout, "retry": retry,
                "workload": workload,
            });
            if number == CLIENTS {
                client["streams"] = json!(STREAMS);
            }
            client
        })
        .collect();
    if model.is_lock() {
        // A client that crashed may still hold the lock, so no later request is certain to succeed.
        return clients;
    }
    let probe_client = |[name, node]: [String; 2], operations: Vec<Json>, node_choice: Json| {
        json!({
            "name": name, "node": node_choice, "timeout": timeout,
            "retry": {"attempts": 20, "backoff": "20ms", "after_timeout": "same-request"},
            "operations": operations.into_iter().map(|mut operation| {
                operation["node"] = json!(node);
                operation
            }).collect::<Vec<_>>(),
        })
    };
    let write = |at: usize, value: &str| update_operation(model, at, value);
    let read = |at: usize| query_operation(model, at);
    let [late, last, still] = PROBE_CLIENTS;
    // Every entry node gets two probe clients, which start there and contact another node only if redirected.
    for (number, node) in entry_nodes.iter().enumerate() {
        let name = |group: &str| format!("{group}{}", number + 1);
        let at = times.first_probe + 10 * number;
        let write_and_read = vec![write(at, &name(late)), read(at + 1)];
        let node_choice = json!({"leader": [node]});
        clients.push(probe_client([name(late), node.clone()], write_and_read, node_choice.clone()));
        clients.push(probe_client(
            [name(last), node.clone()],
            vec![read(times.second_probe + 10 * number)],
            node_choice,
        ));
    }
    if ends_partitioned {
        let write_and_read = vec![write(times.final_probe, still), read(times.final_probe + 1)];
        // If the mode does not deduplicate retries, contact only the hub, which can still reach a majority.
        let (first, targets) = match mode.retries {
            Retries::GiveUp => (&entry_nodes[HUB], json!(entry_nodes[HUB])),
            Retries::SameRequest => (&entry_nodes[0], json!({"round-robin": entry_nodes})),
        };
        clients.push(probe_client([format!("{still}1"), first.clone()], write_and_read, targets));
    }
    if has_learners {
        // One client writes as soon as the other voters elect a leader, while another keeps reading from the
        // old leader.
        let at = times.final_partition + 150;
        let reads = (0..20).map(|index| read(at + 10 * index)).collect();
        for (index, operations) in [reads, vec![write(at, "parted")]].into_iter().enumerate() {
            let voters = json!({"leader": entry_nodes[index..3]});
            let mut client = probe_client(
                [format!("{still}{}", index + 2), entry_nodes[index].clone()],
                operations,
                voters,
            );
            // The client starts before a new leader is elected, so it needs more attempts.
            client["retry"]["attempts"] = json!(100);
            clients.push(client);
        }
    }
    clients
}

/// Returns a scripted operation that modifies an object of any model except a mutex.
fn update_operation(model: Model, at: usize, value: &str) -> Json {
    match model {
        Model::Transactions => json!({"at": ms(at), "f": "txn", "arg": [["w", "x", value]]}),
        Model::Counter => json!({"at": ms(at), "f": "increment", "key": model.default_key(), "arg": 1}),
        _ => json!({"at": ms(at), "f": model.probe().name(), "key": model.default_key(), "arg": value}),
    }
}

/// Returns a scripted operation that observes an object of any model except a mutex.
fn query_operation(model: Model, at: usize) -> Json {
    match model {
        Model::Transactions => json!({"at": ms(at), "f": "txn", "arg": [["r", "x"]]}),
        Model::Queue => json!({"at": ms(at), "f": "dequeue", "key": model.default_key()}),
        _ => json!({"at": ms(at), "f": "read", "key": model.default_key()}),
    }
}

/// Returns the kinds and rates of random faults, with clock faults limited to those that `clocks` allows.
fn fault_plan(clocks: Clocks, max_down: u16, max_crashed: u16) -> Json {
    let extra = |mean: &str| json!({"exponential": {"mean": mean}});
    let mut kinds = json!({
        "partition": {"every": "1s", "lasting": "400ms"},
        "isolate": {"every": "800ms", "lasting": "300ms"},
        "cut": {"every": "1s", "lasting": "500ms"},
        "deaf": {"every": "1500ms", "lasting": "400ms"},
        "bridge": {"every": "2s", "lasting": "400ms"},
        "flapping": {"every": "2s", "lasting": "800ms", "period": "60ms", "down": "1/2"},
        "slow-link": {"every": "1s", "lasting": "800ms", "extra": extra("80ms")},
        "lossy": {"every": "2s", "lasting": "800ms", "drop": "1/5"},
        "duplicating": {"every": "2s", "lasting": "800ms", "duplicate": "1/4"},
        "delayed-duplicates": {"every": "2s", "lasting": "600ms", "duplicate": "1/4"},
        "reordering": {"every": "2s", "lasting": "800ms", "reorder": "1/4"},
        "crash": {"every": "800ms", "lasting": "250ms", "unsynced": "any"},
        "crash-writing": {"every": "800ms", "lasting": "250ms"},
        "crash-syncing": {"every": "200ms", "lasting": "40ms"},
        "crash-all": {"every": "1500ms", "lasting": "100ms", "unsynced": "any"},
        "failing-write": {"every": "2s", "lasting": "200ms"},
        "rot": {"every": "3s", "lasting": "300ms"},
        "pause": {"every": "1s", "lasting": "250ms"},
        "clock-step": {"every": "1s", "at_most": "2s"},
        "slow-disk": {"every": "800ms", "lasting": "500ms", "extra": extra("20ms")},
        "narrow-link": {"every": "1s", "lasting": "500ms", "bytes_per_second": 10_000},
        "busy": {"every": "1500ms", "lasting": "500ms", "each": extra("5ms")},
    });
    let max_drift = match clocks {
        Clocks::Anything => 500_000,
        Clocks::DriftWithin(ppm) => ppm,
    };
    if max_drift > 0 {
        kinds["clock-drift"] = json!({"every": "1s", "lasting": "1s", "at_most_ppm": max_drift});
    }
    if clocks == Clocks::Anything {
        kinds["clock-freeze"] = json!({"every": "2s", "lasting": "300ms"});
    }
    json!({
        "from": "300ms", "until": "4500ms", "max_down": max_down, "max_crashed": max_crashed, "omit": "1/4",
        "kinds": kinds,
        "at_leader": {
            "isolate": {"every": "1s", "lasting": "400ms"},
            "deaf": {"every": "2s", "lasting": "400ms"},
            "pause": {"every": "2s", "lasting": "300ms"},
            "crash": {"every": "2s", "lasting": "100ms", "unsynced": "any"},
        },
        "at_clients": {
            "partition": {"every": "2s", "lasting": "400ms"},
            "cut": {"every": "1s", "lasting": "300ms"},
            "slow-link": {"every": "1s", "lasting": "600ms", "extra": extra("60ms")},
            "lossy": {"every": "3s", "lasting": "600ms", "drop": "1/5"},
            "narrow-link": {"every": "2s", "lasting": "600ms", "bytes_per_second": 1_000},
            "client-crash": {"every": "1500ms", "lasting": "200ms"},
            "session-expiry": {"every": "1500ms"},
        },
    })
}
