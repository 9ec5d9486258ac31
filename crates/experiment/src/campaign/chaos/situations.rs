//! Builds the situations that independent faults rarely produce: a second period in office, a failure during a change of the
//! membership, the restart of the only node that two quorums share, and a request that arrives after its client's next one.

use anachron_scenario::{Check, Scenario};
use anachron_sim::{Distribution, Fault, NodeChoice, UnsyncedTail, Workload};
use anachron_strategies::mode::Retries;
use anachron_strategies::rng::{Rng, Stream};
use anachron_vocabulary::{ClientId, Endpoint, NodeId, OperatorCommand, Ratio, VirtualDuration, VirtualTime};

use super::{Chaos, Draft, Theme, clients, divide};
use crate::campaign::generator::restore_membership;
use crate::events::{broadcast, promote, schedule};
use crate::swarm::{Kind, Swarm};

/// The probability that old messages arrive again when a round ends.
const ECHO_PERCENT: u64 = 50;

/// The share of runs in which the operator appoints the next leader, if the strategy lets it.
const PROMOTE_PERCENT: u64 = 50;

/// The probability that a follower misses the last updates of a leader, so that the logs differ when it is replaced.
const LAG_PERCENT: u64 = 50;

/// The share of rounds in which the operator changes the members, if the strategy lets it. In the others, a node rejoins.
const COMMAND_PERCENT: u64 = 75;

/// The probability of each of slow syncs, slow messages and duplicates while the members of a quorum restart.
const RACE_PERCENT: u64 = 60;

/// The share of those runs in which one node is in every quorum.
const BRIDGE_PERCENT: u64 = 40;

/// The time for which such a member is down.
const RESTART_TIME: VirtualDuration = VirtualDuration::millis(1);

const TAILS: [UnsyncedTail; 3] = [UnsyncedTail::Lose, UnsyncedTail::Lose, UnsyncedTail::Prefix];

/// The share of runs with random faults in which some requests are late.
const LATE_REQUESTS_PERCENT: u64 = 15;

impl Chaos<'_> {
    /// Deposes one leader after another, so that nodes lead repeatedly with what they remember from an earlier time.
    pub(super) fn add_succession(&self, draft: &mut Draft) {
        let limits = self.prepare_situation(draft, Theme::Succession);
        let rng = &mut draft.rng(Stream::Faults);
        let scenario = &mut draft.scenario;
        let promotes = rng.percent(PROMOTE_PERCENT) && limits.kinds.contains(&Kind::Promote);
        let nodes: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();

        let mut starts = vec![draft.window.start];
        let mut at = draft.window.start + rng.millis(50, 200);
        for round in 0..7 {
            let until = at + if promotes { rng.millis(60, 300) } else { rng.millis(330, 600) };
            self.fail_leader(scenario, &limits, [at, until], rng);
            if promotes {
                let node = rng.node(limits.targets);
                promote(scenario, node, at + rng.millis(1, 30));
            }
            if rng.percent(LAG_PERCENT) {
                let to = vec![Endpoint::Node(rng.node(limits.targets))];
                let from = VirtualTime(at.0.saturating_sub(rng.millis(10, 100).0)).max(draft.window.start);
                schedule(scenario, Fault::Cut { from: nodes.clone(), to }, from, Some(at));
            }

            // The copies are from up to two leaders ago, and arrive when the next one has just taken over.
            if round % 2 == 1 && rng.percent(ECHO_PERCENT) {
                let duplicate = Ratio::new(1, 2).expect("a half is a probability");
                let echo = Fault::DelayedDuplicates { from: nodes.clone(), to: nodes.clone(), duplicate };
                schedule(scenario, echo, starts[round - 1], Some(until));
            }
            starts.push(at);
            at = until + rng.millis(15, 200);
        }
        self.finish_situation(draft, at, rng);
    }

    /// Fails the leader just after the operator has changed the members, or a node that was excluded has returned.
    pub(super) fn add_interrupted_changes(&self, draft: &mut Draft) {
        let limits = self.prepare_situation(draft, Theme::InterruptedChange);
        let rng = &mut draft.rng(Stream::Faults);
        let scenario = &mut draft.scenario;
        let has_commands = limits.kinds.contains(&Kind::Membership)
            && !self.full.behavior().ignored.contains(&Kind::Membership);

        let mut at = draft.window.start + rng.millis(50, 200);
        for _ in 0..5 {
            let node = rng.node(limits.targets);
            if rng.percent(COMMAND_PERCENT) && has_commands {
                change_members(scenario, node, at, rng);
                at += rng.millis(1, 30);
            } else {
                let until = at + rng.millis(350, 600);
                schedule(scenario, outage(node, scenario, &limits, rng), at, Some(until));
                at = until + rng.millis(2, 150);
            }

            let until = at + rng.millis(250, 600);
            self.fail_leader(scenario, &limits, [at, until], rng);
            if has_commands {
                // The next leader gets another change as soon as it may have been elected.
                let node = rng.node(limits.targets);
                change_members(scenario, node, at + rng.millis(150, 300), rng);
            }
            at = until + rng.millis(30, 250);
        }

        self.finish_situation(draft, at, rng);
        if self.restores_members(draft) {
            restore_membership(&mut draft.scenario, at);
            draft.checks.push(Check::Membership);
        }
    }

    /// Keeps changing the minority that is cut off, and restarts the others, so that each quorum depends on what one node remembers.
    pub(super) fn add_amnesia(&self, draft: &mut Draft) {
        let limits = self.swarm(draft, Theme::Amnesia, &mut draft.rng(Stream::Limits));
        let rng = &mut draft.rng(Stream::Faults);
        let scenario = &mut draft.scenario;
        let span = [draft.window.start, draft.window.start + rng.millis(700, 1_500)];
        let latency = rng.millis(1, 4);
        let link = &mut scenario.cluster.network.between_nodes;
        link.latency = Distribution::Uniform { low: divide(latency, 10), high: latency };
        link.fifo = false;
        for client in &mut scenario.clients {
            // A client must not spend the run waiting for a request that a restart has lost.
            client.timeout = client.timeout.min(VirtualDuration::millis(60));
        }

        if rng.percent(BRIDGE_PERCENT) && limits.targets > 2 {
            restart_bridge(scenario, span, self.full.mode.is_linearizable(), rng);
        } else {
            add_races(scenario, span, rng);
            restart_quorums(scenario, &limits, span, rng);
        }
        self.finish_situation(draft, span[1], rng);

        // A lost update is visible only until the next one.
        if !self.names("clients.workload.mix") {
            clients::set_mix(&mut draft.scenario, rng.pick(&[1, 3, 6]), 1);
        }
    }

    /// Delays some requests beyond their timeouts, so that they arrive after the retry and the client's next request.
    pub(super) fn add_late_requests(&self, draft: &mut Draft) {
        let rng = &mut draft.rng(Stream::Liveness);
        let mode = self.full.mode;
        // A session guarantee assumes that a node receives a client's requests in order.
        let is_tolerated = mode.is_linearizable()
            || mode.retries == Retries::SameRequest && mode.promise.checker_level().is_none();
        if !rng.percent(LATE_REQUESTS_PERCENT)
            || !is_tolerated
            || draft.checks.contains(&Check::Timing)
            || self.given.is_some_and(super::Given::fixes_faults)
        {
            return;
        }

        delay_requests(&mut draft.scenario, [draft.window.start, draft.window.end], rng);
    }

    /// Draws the delays of links and disks, and returns the limits of the faults.
    pub(super) fn prepare_situation(&self, draft: &mut Draft, theme: Theme) -> Swarm {
        let mut limits = self.swarm(draft, theme, &mut draft.rng(Stream::Limits));
        limits.targets = self.full.server_count(&draft.scenario);
        limits.window.end = limits.window.start + VirtualDuration::secs(1);
        limits.vary_environment(&mut draft.scenario, draft.seed);
        limits
    }

    pub(super) fn finish_situation(&self, draft: &mut Draft, end: VirtualTime, rng: &mut Rng) {
        draft.window.end = end;
        anachron_sorted::by_key(&mut draft.scenario.faults, |fault| fault.at);
        anachron_sorted::by_key(&mut draft.scenario.operator, |action| action.at);
        clients::keep_busy(&mut draft.scenario, end + rng.millis(50, 300));
        self.omit_ignored(&mut draft.scenario, end, rng);
    }

    /// Makes the leader fail for a time, or any node if the strategy has no leader.
    pub(super) fn fail_leader(
        &self,
        scenario: &mut Scenario,
        limits: &Swarm,
        span: [VirtualTime; 2],
        rng: &mut Rng,
    ) {
        let fallback = rng.node(limits.targets);
        let kind = sample_outage(limits, rng);
        let fault = if self.full.behavior().has_leader {
            Fault::AtLeader(scenario.node_ids().map(|node| kind(node, scenario)).collect())
        } else {
            kind(fallback, scenario)
        };
        schedule(scenario, fault, span[0], Some(span[1]));
    }
}

/// Returns the clients whose operations are random.
pub(super) fn random_clients(scenario: &Scenario) -> Vec<Endpoint> {
    let is_generated = |index: &usize| matches!(scenario.clients[*index].workload, Workload::Generated(_));
    let clients = (0..scenario.clients.len()).filter(is_generated);
    clients.map(|index| Endpoint::Client(ClientId::from_index(index))).collect()
}

/// Makes a quarter of the requests of those clients outlast their timeouts.
pub(super) fn delay_requests(scenario: &mut Scenario, [start, end]: [VirtualTime; 2], rng: &mut Rng) {
    let from = random_clients(scenario);
    if from.is_empty() {
        return;
    }
    let to: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();

    let low = scenario.clients[0].timeout.min(VirtualDuration::millis(250));
    let late = Distribution::Uniform { low, high: low + rng.millis(100, 500) };
    let extra = Distribution::Mixture(vec![(3, Distribution::Constant(VirtualDuration::ZERO)), (1, late)]);
    let overtaking = Fault::Reordering { from: from.clone(), to: to.clone(), reorder: Ratio::ONE };
    for fault in [Fault::Slow { from, to, extra }, overtaking] {
        schedule(scenario, fault, start, Some(end));
    }
    anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);
}

/// Cuts off one minority after another, and restarts members of the majority in between.
fn restart_quorums(scenario: &mut Scenario, limits: &Swarm, [mut at, end]: [VirtualTime; 2], rng: &mut Rng) {
    let round = rng.choose_millis(&[(25, 30), (60, 45), (150, 25)]);
    let restart_percent = rng.choose(&[(0, 10), (35, 40), (70, 50)]);
    let partition_percent = rng.choose(&[(0, 15), (60, 35), (100, 50)]);
    let mut nodes: Vec<NodeId> = scenario.node_ids().collect();

    loop {
        let until = at + RESTART_TIME.saturating_mul(3) + rng.around(round);
        if until > end {
            return;
        }
        rng.shuffle(&mut nodes);
        let (minority, majority) = nodes.split_at((nodes.len() - 1) / 2);
        if rng.percent(partition_percent) && !minority.is_empty() {
            partition(scenario, [majority, minority], [at, until]);
        }

        // If only some nodes may crash, they are the last ones.
        for &node in majority.iter().filter(|node| node.0 + limits.max_crashed >= limits.targets) {
            if rng.percent(restart_percent) {
                restart_by(scenario, node, until, rng);
            }
        }
        at = until;
    }
}

/// Splits the nodes into two sides whose quorums both need the last node, and restarts that between the phases of their rounds.
fn restart_bridge(
    scenario: &mut Scenario,
    [start, end]: [VirtualTime; 2],
    moves_clients: bool,
    rng: &mut Rng,
) {
    let mut nodes: Vec<NodeId> = scenario.node_ids().collect();
    let bridge = nodes.pop().expect("the cluster has three nodes");
    rng.shuffle(&mut nodes);
    let (first, second) = nodes.split_at(nodes.len() / 2);
    partition(scenario, [first, second], [start, end]);

    // The two sides must have requests at the same time, and the bridge must finish most syncs.
    if moves_clients {
        for (index, client) in scenario.clients.iter_mut().enumerate() {
            let sides = if index % 2 == 0 { [first, second] } else { [second, first] };
            client.choice = NodeChoice::Leader([sides[0], sides[1], &[bridge]].concat());
        }
    }
    let gap = rng.millis(4, 20);
    for disk in &mut scenario.cluster.disks {
        disk.sync = Distribution::Uniform { low: VirtualDuration::ZERO, high: divide(gap, 5) };
    }
    let from = nodes.iter().copied().map(Endpoint::Node).collect();
    let extra = Distribution::Uniform { low: VirtualDuration::ZERO, high: gap };
    schedule(scenario, Fault::Slow { from, to: vec![Endpoint::Node(bridge)], extra }, start, Some(end));

    let mut at = start + gap;
    while at < end {
        restart_by(scenario, bridge, at, rng);
        at = at + RESTART_TIME + rng.around(gap);
    }
}

fn partition(scenario: &mut Scenario, sides: [&[NodeId]; 2], [at, until]: [VirtualTime; 2]) {
    let groups = sides
        .map(|side| scenario.node_ids().filter(|node| side.contains(node)).map(Endpoint::Node).collect());
    schedule(scenario, Fault::Partition { groups: groups.into() }, at, Some(until));
}

/// Crashes a node so briefly that it is back at `until`.
fn restart_by(scenario: &mut Scenario, node: NodeId, until: VirtualTime, rng: &mut Rng) {
    let crash = Fault::Crash { node, tail: rng.pick(&TAILS), wipe: false };
    schedule(scenario, crash, VirtualTime(until.0 - RESTART_TIME.0), Some(until));
}

/// Makes some syncs and messages much slower than the others, and may duplicate messages.
pub(super) fn add_races(scenario: &mut Scenario, [start, end]: [VirtualTime; 2], rng: &mut Rng) {
    let rarely = |weight: u32, high: VirtualDuration| {
        let slow = Distribution::Uniform { low: VirtualDuration::ZERO, high };
        Distribution::Mixture(vec![(weight, Distribution::Constant(VirtualDuration::ZERO)), (1, slow)])
    };
    let nodes: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();

    let mut faults = Vec::new();
    if rng.percent(RACE_PERCENT) {
        let extra = rarely(rng.pick(&[1, 4]), rng.millis(10, 100));
        faults.push(Fault::together(
            scenario.node_ids().map(|node| Fault::SlowDisk { node, extra: extra.clone() }),
        ));
    }
    if rng.percent(RACE_PERCENT) {
        let extra = rarely(rng.pick(&[2, 6]), rng.millis(20, 200));
        faults.push(Fault::Slow { from: nodes.clone(), to: nodes.clone(), extra });
    }
    if rng.percent(RACE_PERCENT) {
        let duplicate = Ratio::new(1, 2).expect("a half is a probability");
        faults.push(Fault::Duplicating { from: nodes.clone(), to: nodes, duplicate });
    }
    for fault in faults {
        schedule(scenario, fault, start, Some(end));
    }
}

type Outage = fn(NodeId, &Scenario) -> Fault;

fn outage(node: NodeId, scenario: &Scenario, limits: &Swarm, rng: &mut Rng) -> Fault {
    sample_outage(limits, rng)(node, scenario)
}

/// Returns a way to fail. A node that is only cut off from its peers keeps its memory, and keeps receiving requests.
fn sample_outage(limits: &Swarm, rng: &mut Rng) -> Outage {
    let crash: Outage = |node, _| Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: false };
    let pause: Outage = |node, _| Fault::Pause { node };
    let cut_off: Outage = |node, scenario| Fault::together([mute(node, scenario), deafen(node, scenario)]);
    let stop = if limits.max_crashed >= limits.targets { crash } else { pause };
    rng.choose(&[(cut_off, 45), (mute, 20), (stop, 25), (pause, 10)])
}

fn mute(node: NodeId, scenario: &Scenario) -> Fault {
    Fault::Cut { from: vec![Endpoint::Node(node)], to: scenario.node_ids().map(Endpoint::Node).collect() }
}

fn deafen(node: NodeId, scenario: &Scenario) -> Fault {
    Fault::Cut { from: scenario.node_ids().map(Endpoint::Node).collect(), to: vec![Endpoint::Node(node)] }
}

/// Asks every node, since any may be the leader, for a change that concerns `node`.
fn change_members(scenario: &mut Scenario, node: NodeId, at: VirtualTime, rng: &mut Rng) {
    let mut voters: Vec<NodeId> = scenario.node_ids().collect();
    rng.shuffle(&mut voters);
    voters.truncate(voters.len() / 2 + 1 + rng.index(voters.len().div_ceil(2)));
    anachron_sorted::ascending(&mut voters);

    let command = match rng.index(3) {
        0 => OperatorCommand::RemoveNode { node },
        1 => OperatorCommand::AddVoter { node },
        _ => OperatorCommand::SetVoters { voters },
    };
    broadcast(scenario, &command, at);
}
