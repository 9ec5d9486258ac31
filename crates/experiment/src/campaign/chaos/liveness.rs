//! Builds the runs that test liveness.
//!
//! Healing every fault misses the bugs that a restart or a returning node happens to mask. These runs therefore keep a quorum healthy
//! while the other nodes are not, as the simulator of `TigerBeetle` does.

use anachron_scenario::{Check, Model, Scenario};
use anachron_sim::{AfterTimeout, ClientPlan, Distribution, Fault, NodeChoice, ScriptedOperation, Workload};
use anachron_strategies::mode::{Cluster, Crashes, RequiredLinks, Retries};
use anachron_strategies::rng::{Rng, Stream};
use anachron_strategies::{Mode, Promises, Roles};
use anachron_vocabulary::{
    Endpoint, Key, NodeId, Operation, OperatorCommand, Ratio, Step, VirtualDuration, VirtualTime,
};

use super::{Chaos, Draft, clients, divide};
use crate::events::{broadcast, crash, schedule};
use crate::requirements::PROBE_CLIENTS;
use crate::swarm::Kind;

/// The time in which a cluster elects a leader, even after several split votes.
const RECOVERY: VirtualDuration = VirtualDuration::millis(2_500);

/// The time by which a healthy cluster has a leader.
const STARTUP: VirtualTime = VirtualTime(800_000_000);

/// The mean time between the operations of a steady load, which a follower can outpace with one entry per message.
const STEADY_INTERVAL: VirtualDuration = VirtualDuration::millis(40);

/// The share of bare quorums that lack as many nodes as the strategy can spare.
const ALL_SPARES_PERCENT: u64 = 70;

/// The share of failed replicas that keep their link to the master.
const PARTIAL_PERCENT: u64 = 40;

/// The share of permanent failures that begin during the random faults.
const EARLY_PERCENT: u64 = 40;

/// The time in which a failure is detected and handled.
const FAILOVER: VirtualDuration = VirtualDuration::millis(600);

/// The probability that messages are lost during that time, and that a given node restarts.
const DISTURBANCE_PERCENT: u64 = 40;

/// The number of operations per client that a lock, which serves one at a time, can finish within the deadlines.
const LOCK_OPERATIONS: u64 = 2;

/// A way in which a node fails.
#[derive(Clone, Copy)]
enum Outage {
    Crash,
    Pause,
    Isolation,
    /// It sends messages, but receives none.
    Deafness,
    /// It receives messages, but sends none.
    Muteness,
}

impl Outage {
    const TOTAL: [Self; 3] = [Self::Crash, Self::Pause, Self::Isolation];
    const ALL: [Self; 5] = [Self::Crash, Self::Pause, Self::Isolation, Self::Deafness, Self::Muteness];

    /// A node that still sends messages can obstruct the others, so that is the harder case.
    const MOSTLY_PARTIAL: [Self; 8] = [
        Self::Crash,
        Self::Pause,
        Self::Isolation,
        Self::Muteness,
        Self::Deafness,
        Self::Deafness,
        Self::Deafness,
        Self::Deafness,
    ];

    fn of(self, node: NodeId, scenario: &Scenario) -> Fault {
        let alone = vec![Endpoint::Node(node)];
        match self {
            Self::Crash => crash(node),
            Self::Pause => Fault::Pause { node },
            Self::Isolation => Fault::Isolate { alone },
            Self::Deafness => Fault::Cut { from: peers(node, scenario), to: alone },
            Self::Muteness => Fault::Cut { from: alone, to: peers(node, scenario) },
        }
    }
}

pub(super) fn peers(node: NodeId, scenario: &Scenario) -> Vec<Endpoint> {
    scenario.node_ids().filter(|&other| other != node).map(Endpoint::Node).collect()
}

/// Ends a run at `end`, and keeps its clients busy until then.
fn load_until(scenario: &mut Scenario, end: VirtualTime) {
    scenario.duration = end.since(VirtualTime::ZERO);
    let operations = (scenario.duration.0 / STEADY_INTERVAL.0 / scenario.clients.len() as u64).max(1);
    clients::spread_all(scenario, operations, end);
    clients::set_mix(scenario, 1, 6);
}

impl Chaos<'_> {
    pub(super) fn promises(&self, scenario: &Scenario) -> Promises {
        self.full.declared.assumed_promises(self.full.mode, scenario)
    }

    /// Returns the node that manages the membership, if there is one. Unless the strategy says otherwise, it is the last.
    fn master(&self, scenario: &Scenario) -> Option<NodeId> {
        if let Some(Roles::Manager(node)) = self.full.declared.roles(scenario, &scenario.variants[0]) {
            return Some(node);
        }
        let has_master = self.full.mode.required_links() == Some(RequiredLinks::Keeper);
        has_master.then(|| NodeId(self.full.server_count(scenario) - 1))
    }

    /// Returns the number of lock servers that the options select, or else of the nodes that are not auxiliary.
    pub(super) fn lock_servers(&self, scenario: &Scenario) -> usize {
        let declared = self.full.declared.lock_servers(scenario, &scenario.variants[0]);
        declared.unwrap_or(self.full.server_count(scenario).into())
    }

    /// Returns the nodes that are replicas or lock servers rather than a master.
    fn replicas(&self, scenario: &Scenario) -> Vec<NodeId> {
        let master = self.master(scenario);
        // Any further lock servers of the configuration stay healthy.
        let servers = self.lock_servers(scenario).min(self.full.server_count(scenario).into());
        scenario.node_ids().take(servers).filter(|&node| Some(node) != master).collect()
    }

    /// Returns how many of those nodes may fail for good.
    fn spare_nodes(&self, scenario: &Scenario) -> usize {
        let promises = self.promises(scenario);
        let replicas = self.replicas(scenario).len();
        match self.full.mode.required_links() {
            _ if self.full.mode.cluster == Cluster::Locks => (replicas - 1) / 2,
            Some(RequiredLinks::Keeper) if promises.tolerates_minority => replicas - 1,
            _ => promises.spare_nodes,
        }
    }

    /// Returns whether clients must not retry, so that a coordinator has to finish each request by itself.
    pub(super) fn waits_without_retries(&self) -> bool {
        let is_described = self.full.declared.protocol.is_some();
        self.full.mode.retries == Retries::GiveUp && (self.full.mode.is_linearizable() || is_described)
    }

    /// Lets the clients wait or retry until they get a response.
    pub(super) fn add_patience(&self, draft: &mut Draft) {
        let scenario = &mut draft.scenario;
        scenario.duration = (draft.window.end + RECOVERY + RECOVERY).since(VirtualTime::ZERO);
        if self.waits_without_retries() {
            // A request must not arrive before its node has booted.
            scenario.faults.retain(|scheduled| scheduled.at > VirtualTime::ZERO);
            for client in &mut scenario.clients {
                client.timeout = VirtualDuration::secs(60);
            }
            draft.checks.push(Check::Completion);
        }
        if self.full.mode.retries != Retries::SameRequest {
            return;
        }
        for client in &mut scenario.clients {
            // A client that stays with a follower may be redirected forever.
            if !matches!(client.choice, NodeChoice::Fixed(_)) {
                client.retry.attempts = 100_000;
                client.retry.after_timeout = AfterTimeout::SameRequest;
                client.timeout = client.timeout.max(VirtualDuration::millis(150));
            }
        }
        draft.checks.push(Check::Completion);
    }

    /// Fits the clients of a completion check to a lock service, in which only the workers take requests.
    pub(super) fn address_workers(&self, draft: &mut Draft) {
        let scenario = &mut draft.scenario;
        // The resource follows the servers.
        let first_worker = self.lock_servers(scenario).max(self.full.server_count(scenario).into()) + 1;
        let mut workers: Vec<NodeId> = scenario.node_ids().skip(first_worker).collect();
        if workers.is_empty() {
            return;
        }

        for client in &mut scenario.clients {
            client.choice = NodeChoice::Leader(workers.clone());
            workers.rotate_left(1);
            if let Workload::Generated(workload) = &mut client.workload {
                clients::spread(
                    workload,
                    LOCK_OPERATIONS,
                    draft.window.end.since(workload.start.min(draft.window.end)),
                );
            }
        }
    }

    /// Makes a node fail for good, from `start` or, if the strategy allows that, during the last random faults.
    fn fail_for_good(&self, draft: &mut Draft, node: NodeId, start: VirtualTime, rng: &mut Rng) {
        let scenario = &mut draft.scenario;
        let required_links = self.full.mode.required_links();
        let masks_links = self.promises(scenario).tolerates_minority
            && (required_links.is_some() || self.full.declared.protocol.is_none());
        let outages: &[Outage] = if masks_links { &Outage::MOSTLY_PARTIAL } else { &Outage::TOTAL };
        let outage = rng.pick(outages);
        if let Some(master) = self.master(scenario)
            && rng.percent(PARTIAL_PERCENT)
        {
            // The master still hears from the node, so only the other replicas can report it.
            let mut replicas = peers(node, scenario);
            replicas.retain(|&peer| peer != Endpoint::Node(master));
            let groups = vec![vec![Endpoint::Node(node)], replicas];
            schedule(scenario, Fault::Partition { groups }, start, None);
        } else if start == draft.window.end && rng.percent(EARLY_PERCENT) {
            let at = draft.window.start + rng.up_to(start.since(draft.window.start));
            schedule(scenario, Outage::Isolation.of(node, scenario), at, None);
        } else if !matches!(outage, Outage::Crash) {
            schedule(scenario, outage.of(node, scenario), start, None);
        } else if !self.try_crash(scenario, node, start, None) {
            schedule(scenario, Fault::Pause { node }, start, None);
        }
    }

    /// Adds a crash, unless it would cost the configuration a promise or exceed the nodes that may lose their memory.
    fn try_crash(
        &self,
        scenario: &mut Scenario,
        node: NodeId,
        at: VirtualTime,
        until: Option<VirtualTime>,
    ) -> bool {
        let promised = self.promises(scenario);
        schedule(scenario, Outage::Crash.of(node, scenario), at, until);
        let is_tolerated = self.promises(scenario) == promised && self.full.mode.crashes == Crashes::Restart;
        if !is_tolerated {
            scenario.faults.pop();
        }
        is_tolerated
    }

    /// Briefly disturbs the remaining nodes while they react to the failure of the others, and returns when that ends.
    fn disturb_failover(
        &self,
        scenario: &mut Scenario,
        failed: &[NodeId],
        start: VirtualTime,
        rng: &mut Rng,
    ) -> VirtualTime {
        let end = start + FAILOVER;
        // A master removes a replica that restarts or seems silent, and may then be left with only failed ones.
        let master = self.master(scenario);
        if rng.percent(DISTURBANCE_PERCENT) && master.is_none() {
            let nodes: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();
            let drop = Ratio::new(1, 3).expect("a third is a probability");
            schedule(scenario, Fault::Lossy { from: nodes.clone(), to: nodes, drop }, start, Some(end));
        }
        let may_restart =
            |node: &NodeId| !failed.contains(node) && master.is_none_or(|master| *node == master);
        for node in scenario.node_ids().filter(may_restart) {
            if rng.percent(DISTURBANCE_PERCENT) {
                let at = start + rng.millis(20, 400);
                self.try_crash(scenario, node, at, Some(at + rng.millis(1, 100)));
            }
        }
        end
    }

    /// Makes some nodes fail for good after the random faults, and adds a probe client for each of the others.
    pub(super) fn leave_bare_quorum(&self, draft: &mut Draft) {
        let rng = &mut draft.rng(Stream::Liveness);
        let mode = self.full.mode;
        let spare = self.spare_nodes(&draft.scenario);
        let mut failed = self.replicas(&draft.scenario);
        rng.shuffle(&mut failed);
        failed.truncate(if rng.percent(ALL_SPARES_PERCENT) { spare } else { spare.min(1) });
        // In these modes, a node that is still rejoining counts as failed.
        let must_rejoin =
            mode.crashes == Crashes::MinorityRestarts || mode.required_links() == Some(RequiredLinks::Keeper);
        let failure = if must_rejoin { draft.window.end + RECOVERY } else { draft.window.end };
        for &node in &failed {
            self.fail_for_good(draft, node, failure, rng);
        }
        let scenario = &mut draft.scenario;
        let start = self.disturb_failover(scenario, &failed, failure, rng);
        anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);
        if !must_rejoin {
            draft.window.end = start;
        }
        let mut healthy: Vec<NodeId> = scenario.node_ids().filter(|node| !failed.contains(node)).collect();
        if mode.cluster == Cluster::Locks {
            // The last node is a worker. A lock serves one client at a time, so the others must be done by then.
            healthy.drain(..healthy.len() - 1);
            clients::spread_all(scenario, LOCK_OPERATIONS, draft.window.end);
        }
        for (index, &node) in healthy.iter().enumerate() {
            let mut probe = self.probe(scenario, node, start + RECOVERY);
            if !self.full.trial.reaches_leader {
                probe.choice = NodeChoice::Leader([&healthy[index..], &healthy[..index]].concat());
            }
            scenario.clients.push(probe);
        }
        scenario.duration = (start + RECOVERY + RECOVERY).since(VirtualTime::ZERO);
        draft.checks.push(Check::Probes);
    }

    /// Returns a client that updates and reads the first key at `node`, or wherever that node redirects it.
    fn probe(&self, scenario: &Scenario, node: NodeId, at: VirtualTime) -> ClientPlan {
        let [.., prefix] = PROBE_CLIENTS;
        let number = i64::from(node.0) + 1;
        let operations = match scenario.model {
            Model::List => vec![Operation::Append(number.into()), Operation::Read],
            Model::Register | Model::CasRegister | Model::KeyValue => {
                vec![Operation::Write(number.into()), Operation::Read]
            }
            Model::Transactions => {
                let register = scenario.keys.get(1).map_or("x", String::as_str);
                vec![Operation::Transaction([Step::Write(register.into(), number.into())].into())]
            }
            model => vec![model.probe()],
        };
        let script = operations.into_iter().map(|operation| ScriptedOperation {
            at,
            key: Key(0),
            operation,
            node: None,
        });
        let mut client =
            scenario.cluster.client(&format!("{prefix}{number}"), Workload::Script(script.collect()));
        client.choice = NodeChoice::Leader(vec![node]);
        client.timeout = Promises::MAX_RESPONSE_TIME;
        client.retry.attempts = 100;
        client.retry.backoff = Distribution::Constant(VirtualDuration::millis(20));
        if self.full.mode.retries == Retries::SameRequest {
            client.retry.after_timeout = AfterTimeout::SameRequest;
        }
        client
    }

    /// Prepares a run in which the cluster is healthy, except for what is added later.
    pub(super) fn make_steady(&self, draft: &mut Draft) {
        let latency = draft.rng(Stream::Environment).millis(3, 10);
        let scenario = &mut draft.scenario;
        let link = &mut scenario.cluster.network.between_nodes;
        link.latency = Distribution::Uniform { low: divide(latency, 2), high: latency };
        // A delayed message must not hold up the heartbeats behind it.
        link.fifo = false;
        if !self.given.is_some_and(super::Given::keeps_clients) {
            scenario.clients.truncate(3);
        }
        let nodes: Vec<NodeId> = scenario.node_ids().collect();
        for client in &mut scenario.clients {
            client.timeout = VirtualDuration::millis(150);
            if self.full.mode.is_linearizable() {
                client.choice = NodeChoice::Leader(nodes.clone());
            }
        }
        draft.window = STARTUP..STARTUP;
        draft.checks.push(Check::StableLeader);
    }

    fn sample_follower(&self, scenario: &Scenario, rng: &mut Rng) -> NodeId {
        let followers = &self.replicas(scenario)[1..];
        let count = u16::try_from(followers.len()).expect("nodes are numbered with 16 bits");
        followers[rng.node(count).index()]
    }

    pub(super) fn add_flaky_follower(&self, draft: &mut Draft) {
        let rng = &mut draft.rng(Stream::Liveness);
        let scenario = &mut draft.scenario;
        let follower = self.sample_follower(scenario, rng);
        let mut at = STARTUP + rng.millis(1, 100);
        while at < STARTUP + RECOVERY {
            let until = at + rng.choose_millis(&[(10, 20), (200, 30), (600, 50)]);
            schedule(scenario, rng.pick(&Outage::ALL).of(follower, scenario), at, Some(until));
            at = until + rng.millis(20, 400);
        }
        load_until(scenario, at);
    }

    pub(super) fn add_slow_recovery(&self, draft: &mut Draft) {
        let rng = &mut draft.rng(Stream::Liveness);
        let scenario = &mut draft.scenario;
        let follower = self.sample_follower(scenario, rng);
        let at = STARTUP + rng.millis(1, 100);
        let until = at + rng.millis(400, 900);
        schedule(scenario, rng.pick(&Outage::TOTAL).of(follower, scenario), at, Some(until));
        // A transfer of state takes longer than an ordinary message.
        let extra = Distribution::Constant(rng.millis(300, 700));
        for messages in self.full.recovery_messages().iter().cloned() {
            let from = peers(follower, scenario);
            let to = vec![Endpoint::Node(follower)];
            schedule(scenario, Fault::SlowMessages { from, to, messages, extra: extra.clone() }, at, None);
        }
        load_until(scenario, until + RECOVERY + RECOVERY);
        draft.checks.push(Check::CatchUp);
    }

    /// Removes the checks of what the drawn configuration does not promise.
    pub(super) fn omit_unpromised(&self, draft: &mut Draft) {
        let scenario = &mut draft.scenario;
        let changes_members = !self.full.behavior().ignored.contains(&Kind::Membership);
        if draft.checks.contains(&Check::StableLeader) && !changes_members {
            scenario.operator.clear();
        }
        let declared = self.full.declared;
        let promises = self.promises(scenario);
        draft.checks.retain(|check| match check {
            Check::StableLeader => promises.stable_leader,
            Check::CatchUp => {
                promises.catches_up
                    && (self.full.mode.required_links().is_some() || declared.protocol.is_none())
            }
            Check::Membership => changes_members && promises.stable_leader,
            _ => true,
        });
    }
}

/// Sends a burst of requests to every node, and then leaves the cluster idle.
///
/// A client's retry would mask a missing response, and its traffic a missing heartbeat.
pub(super) fn add_burst(draft: &mut Draft, mode: &Mode) {
    const OPERATIONS: u64 = 12;
    // A session guarantee holds only for a client that stays with one node.
    let may_move = mode.promise.checker_level().is_none();
    let length = draft.rng(Stream::Liveness).millis(10, 200);
    let scenario = &mut draft.scenario;
    let mut nodes: Vec<NodeId> = scenario.node_ids().collect();
    for client in &mut scenario.clients {
        client.timeout = VirtualDuration::secs(60);
        if may_move {
            client.choice = NodeChoice::RoundRobin(nodes.clone());
        }
        nodes.rotate_left(1);
        if let Workload::Generated(workload) = &mut client.workload {
            workload.start = STARTUP;
            clients::spread(workload, OPERATIONS, length);
        }
    }
    draft.window.end = STARTUP + FAILOVER;
    scenario.duration = (draft.window.end + RECOVERY).since(VirtualTime::ZERO);
    draft.checks.push(Check::Completion);
}

/// Changes the members several times, always keeping the first node.
pub(super) fn add_reconfigurations(draft: &mut Draft) {
    const VOTER_PERCENT: u64 = 50;
    let rng = &mut draft.rng(Stream::Liveness);
    let scenario = &mut draft.scenario;
    let mut at = STARTUP + rng.millis(1, 100);
    let mut commands = Vec::new();
    for _ in 0..8 {
        let node = NodeId::from_index(1 + rng.index(scenario.cluster.nodes.len() - 1));
        let voters = scenario.node_ids().filter(|node| node.0 == 0 || rng.percent(VOTER_PERCENT)).collect();
        let command = match rng.index(6) {
            0 => OperatorCommand::RemoveNode { node },
            1 => OperatorCommand::AddVoter { node },
            _ => OperatorCommand::SetVoters { voters },
        };
        commands.push((at, command));
        at += rng.millis(320, 500);
    }
    // A leader refuses a change while another is in progress, so the operator repeats the last one.
    at += RECOVERY;
    commands.extend(commands.last().map(|(_, command)| (at, command.clone())));
    for (at, command) in commands {
        broadcast(scenario, &command, at);
    }
    load_until(scenario, at + VirtualDuration::millis(300));
    draft.checks.push(Check::Membership);
}
