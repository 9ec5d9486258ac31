//! Turns one occurrence of a pattern into faults or operator actions, within the swarm's limits.
//!
//! Every fault has a form that a scenario file can express. For example, a suspension is two faults, a cut and a pause.

use anachron_sim::plan::FaultEffect;
use anachron_sim::{ClientPlan, Distribution, Fault, ScheduledFault, UnsyncedTail, Workload};
use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use super::{BRIDGE_PERCENT, Schedule, Target};
use crate::events::{broadcast, default_label, promote};
use crate::swarm::Kind;
use crate::swarm::pattern::{Links, Occurrence, Pattern, ratio};

/// The effects of a crash on unsynced records. Losing all of them exposes the most bugs, so it has triple
/// weight.
const TAILS: [UnsyncedTail; 6] = [
    UnsyncedTail::Lose,
    UnsyncedTail::Lose,
    UnsyncedTail::Lose,
    UnsyncedTail::Prefix,
    UnsyncedTail::Torn,
    UnsyncedTail::Any,
];

/// The start and end of a fault.
type Span = [VirtualTime; 2];

/// A way to remove nodes from the cluster and add them again.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MembershipChange {
    /// Removes a minority in one step.
    Joint,
    /// Removes two nodes in quick succession.
    TwoNodes,
    /// Removes one node, and adds it back as a learner before making it a voter.
    ViaLearner,
    /// Removes one node, and adds it back directly as a voter.
    OneNode,
}

fn endpoints(nodes: impl IntoIterator<Item = NodeId>) -> Vec<Endpoint> {
    nodes.into_iter().map(Endpoint::Node).collect()
}

impl Schedule<'_> {
    /// Adds the faults or operator actions for one occurrence of a pattern.
    pub(super) fn inject(&mut self, pattern: &Pattern, target: Target, span: Span) {
        let Some(span) = self.clamp(span) else { return };
        let node = match target {
            Target::Node(node) => node,
            Target::Leader => self.rng.node(self.swarm.targets),
        };
        let peers = self.peers(node, false);
        let occurrence = Occurrence {
            links: pattern.links.unwrap_or_else(|| self.rng.pick(Links::choices(pattern.kind))),
            peer: if peers.is_empty() { node } else { self.rng.pick(&peers) },
            tail: self.rng.pick(&TAILS),
            sign: self.rng.pick(&[-1, 1]),
        };
        if pattern.has_late_duplicates {
            self.add_delayed_duplicates(Some(node).filter(|_| target != Target::Leader), span);
        } else if matches!(pattern.kind, Kind::Isolate | Kind::Suspend) {
            self.partitions.push(span);
        }
        match pattern.kind {
            Kind::Partition => {
                let (sides, _) = self.sample_sides(BRIDGE_PERCENT);
                self.partition(sides, span);
            }
            Kind::Client => self.disrupt_client(pattern, span),
            Kind::Promote => self.promote_in_turn(pattern, node, span[0]),
            Kind::PromoteRepeatedly => self.promote_repeatedly(node, span),
            Kind::RestartInFlight => self.restart_in_flight(pattern, node, occurrence.peer, span),
            Kind::Transfer => {
                self.broadcast_command(span[0], &OperatorCommand::TransferLeadership { to: node });
            }
            Kind::Membership => self.change_membership(span),
            Kind::ClockDrift if pattern.uses_alternate_form => {
                // Make all other clocks drift the opposite way. This fault covers the target too, but the
                // target's own drift fault is added later and overrides it.
                let ppm = -occurrence.sign * self.swarm.max_drift_ppm;
                let drifts =
                    (0..self.swarm.targets).map(|node| Fault::ClockDrift { node: NodeId(node), ppm });
                self.push(Fault::together(drifts), None, span);
                self.disrupt_node(pattern, target, &occurrence, span);
            }
            Kind::CrashAll => {
                for node in self.crashable.clone() {
                    self.disrupt_node(pattern, Target::Node(node), &occurrence, span);
                }
            }
            _ => {
                self.disrupt_links(pattern, target, &occurrence, span);
                self.disrupt_node(pattern, target, &occurrence, span);
            }
        }
    }

    /// Returns roughly evenly spaced times within a span. The mean spacing is sampled from the range `gaps`,
    /// in nominal milliseconds.
    fn spaced_times(&mut self, [start, end]: Span, gaps: [u64; 2]) -> Vec<VirtualTime> {
        let gap = self.rng.millis(gaps[0], gaps[1]);
        let first = start + self.rng.up_to(gap);
        let times = std::iter::successors(Some(first), |&at| Some(at + self.rng.around(gap)));
        times.take_while(|&at| at < end).collect()
    }

    /// Delays the messages on one link between `node` and `peer`, and restarts `node` while they are in flight.
    fn restart_in_flight(&mut self, pattern: &Pattern, node: NodeId, peer: NodeId, [start, end]: Span) {
        let [from, to] = if pattern.uses_alternate_form { [node, peer] } else { [peer, node] };
        let delay = self.rng.millis(100, 500);
        let extra = Distribution::Constant(delay);
        self.push(Fault::Slow { from: endpoints([from]), to: endpoints([to]), extra }, None, [start, end]);
        // A restarted sender may forget what it has sent. A restarted receiver may lose the state that would
        // make it reject the delayed messages.
        let span = if pattern.uses_alternate_form { [start, end] } else { [start + delay, end + delay] };
        self.restart_repeatedly(node, span);
    }

    pub(super) fn restart_repeatedly(&mut self, node: NodeId, span: Span) {
        if !self.crashable.contains(&node) {
            return;
        }
        for at in self.spaced_times(span, [25, 150]) {
            let crash = Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: false };
            let until = at + self.rng.millis(1, 4);
            let downtime = self.clamp([at, until]);
            if let Some(downtime) = downtime.filter(|&downtime| self.is_within_limits(&crash, downtime)) {
                self.push(crash, None, downtime);
            }
        }
    }

    fn disrupt_links(&mut self, pattern: &Pattern, target: Target, occurrence: &Occurrence, span: Span) {
        let Occurrence { links, peer, .. } = *occurrence;
        let fault = |node: NodeId, includes_target: bool| {
            let links = self.links(links, node, peer, includes_target).into_iter();
            Fault::together(links.filter_map(|[from, to]| pattern.link_fault(from, to)))
        };
        if pattern.link_fault(Vec::new(), Vec::new()).is_none() {
            return;
        }
        let (fault, label) = match target {
            Target::Node(node) => (fault(node, false), None),
            Target::Leader if links == Links::All => (fault(peer, false), None),
            Target::Leader => {
                // The fault lists all nodes as peers, and saved scenarios and fingerprints depend on that form. Its
                // label is built from a copy that excludes the leader.
                let example_leader = NodeId(u16::from(peer == NodeId(0)));
                let mut for_label = vec![Fault::Together(Vec::new()); example_leader.index()];
                for_label.push(fault(example_leader, false));
                let label = default_label(&Fault::AtLeader(for_label), self.scenario);
                (
                    Fault::AtLeader(self.scenario.node_ids().map(|node| fault(node, true)).collect()),
                    Some(label),
                )
            }
        };
        self.push(fault, label, span);
    }

    /// Returns the `[senders, receivers]` of `links`, with one entry per direction. If `includes_target` is set,
    /// the target is listed among its own peers.
    pub(super) fn links(
        &self,
        links: Links,
        target: NodeId,
        peer: NodeId,
        includes_target: bool,
    ) -> Vec<[Vec<Endpoint>; 2]> {
        let all = || self.scenario.node_ids();
        let others = || endpoints(self.peers(target, includes_target));
        let [from, to] = match links {
            Links::ToPeer | Links::WithPeer => [endpoints([target]), endpoints([peer])],
            Links::FromPeer => [endpoints([peer]), endpoints([target])],
            Links::Outgoing | Links::Both => [endpoints([target]), others()],
            Links::Incoming => [others(), endpoints([target])],
            Links::All => [endpoints((0..self.swarm.targets).map(NodeId)), endpoints(all())],
        };
        if matches!(links, Links::WithPeer | Links::Both) || links == Links::All && from != to {
            vec![[from.clone(), to.clone()], [to, from]]
        } else {
            vec![[from, to]]
        }
    }

    /// Returns the nodes whose links to `target` may be disrupted. If `includes_target` is set, `target` itself is
    /// not filtered out.
    fn peers(&self, target: NodeId, includes_target: bool) -> Vec<NodeId> {
        let count = if target.0 < self.swarm.targets { self.swarm.nodes } else { self.swarm.targets };
        (0..count).map(NodeId).filter(|&node| includes_target || node != target).collect()
    }

    fn disrupt_node(&mut self, pattern: &Pattern, target: Target, occurrence: &Occurrence, span: Span) {
        let nodes = self.scenario.cluster.nodes.len();
        let may_stop_any_node = usize::from(self.swarm.max_down) >= nodes
            && (!pattern.kind.is_crash() || self.crashable.len() == nodes);
        let swarm = self.swarm;
        let fault = |node| pattern.node_fault(swarm, node, occurrence);
        let fault = match target {
            Target::Leader if may_stop_any_node => {
                self.scenario.node_ids().map(fault).collect::<Option<_>>().map(Fault::AtLeader)
            }
            Target::Node(node) if self.crashable.contains(&node) => fault(node),
            _ if pattern.kind.is_crash() => fault(self.rng.pick(&self.crashable)),
            Target::Node(node) if node.0 < swarm.targets => fault(node),
            _ => fault(self.rng.node(swarm.targets)),
        };
        if let Some(fault) = fault.filter(|fault| self.is_within_limits(fault, span)) {
            self.push(fault, None, span);
        }
    }

    /// Returns whether a fault can be added. It must not crash a node that is already crashed, which a
    /// scenario file does not allow, or exceed the limit on nodes that are down.
    pub(super) fn is_within_limits(&self, fault: &Fault, [at, until]: Span) -> bool {
        let stopped_node = |part: &Fault| {
            let node = part.node_with(FaultEffect::Pause).or(part.crash_target())?;
            Some((node, part.downed_node().is_some()))
        };
        let Some((node, is_crash)) = fault.parts().iter().find_map(stopped_node) else { return true };
        let overlaps = |other: &&ScheduledFault| other.at < until && other.until.is_none_or(|end| at < end);
        let others = self.scenario.faults.iter().filter(overlaps);
        let mut down = vec![node];
        for (other, is_other_crash) in others.flat_map(|other| other.fault.parts()).filter_map(stopped_node) {
            if other == node && is_crash && is_other_crash {
                return false;
            }
            if !down.contains(&other) {
                down.push(other);
            }
        }
        down.len() <= usize::from(self.swarm.max_down)
    }

    /// Splits the targetable nodes into a larger side, a smaller side and possibly a bridge, which reaches
    /// both.
    pub(super) fn sample_sides(&mut self, bridge_percent: u64) -> ([Vec<NodeId>; 2], Option<NodeId>) {
        let mut nodes = self.shuffled_targets();
        let bridge = if nodes.len() > 2 && self.rng.percent(bridge_percent) { nodes.pop() } else { None };
        let smaller = nodes.split_off(nodes.len() - 1 - self.rng.index(nodes.len() / 2));
        ([nodes, smaller], bridge)
    }

    pub(super) fn partition(&mut self, sides: [Vec<NodeId>; 2], span: Span) {
        let groups = sides.map(|mut side| {
            anachron_sorted::ascending(&mut side);
            endpoints(side)
        });
        self.partitions.push(span);
        self.push(Fault::Partition { groups: groups.into() }, None, span);
    }

    /// Disrupts one or all of the clients whose workload is generated. Scripted clients are left alone, because
    /// they may be probes that must succeed.
    fn disrupt_client(&mut self, pattern: &Pattern, span: Span) {
        let clients = &self.scenario.clients;
        let mut processes = ClientPlan::group_by_process(clients);
        processes.retain(|streams| matches!(clients[streams[0].index()].workload, Workload::Generated(_)));
        if processes.is_empty() {
            return;
        }
        let streams = self.rng.pick(&processes).into_iter();
        let (client, nodes) =
            (streams.clone().map(Endpoint::Client).collect(), endpoints(self.scenario.node_ids()));
        let all_clients = || processes.concat().into_iter().map(Endpoint::Client).collect();
        let fault = match self.rng.index(6) {
            0 => Fault::together(streams.map(|client| Fault::ClientCrash { client })),
            1 => Fault::together(streams.map(|client| Fault::SessionExpiry { client })),
            2 => Fault::Slow { from: client, to: nodes, extra: pattern.delay() },
            3 => Fault::Cut { from: nodes, to: client },
            // Lost responses make clients retry requests that have taken effect.
            _ => Fault::Lossy { from: nodes, to: all_clients(), drop: ratio(1, 3) },
        };
        self.push(fault, None, span);
    }

    /// Promotes a node, or alternates between two so that messages from a node's previous term are still in flight.
    fn promote_in_turn(&mut self, pattern: &Pattern, node: NodeId, mut at: VirtualTime) {
        let rival = self.rng.node(self.swarm.targets);
        for node in [node, rival, node].into_iter().take(if pattern.uses_alternate_form { 3 } else { 1 }) {
            self.promote(node, at);
            at += self.rng.millis(2, 40);
        }
    }

    pub(super) fn promote_repeatedly(&mut self, node: NodeId, span: Span) {
        for at in self.spaced_times(span, [8, 40]) {
            self.promote(node, at);
        }
    }

    pub(super) fn promote(&mut self, node: NodeId, at: VirtualTime) {
        if at < self.swarm.window.end {
            promote(self.scenario, node, at);
        }
    }

    fn change_membership(&mut self, [start, end]: Span) {
        let mut nodes = self.shuffled_targets();
        let change = self.rng.pick(&[
            MembershipChange::Joint,
            MembershipChange::TwoNodes,
            MembershipChange::ViaLearner,
            MembershipChange::OneNode,
        ]);
        if change == MembershipChange::Joint {
            let everyone =
                OperatorCommand::SetVoters { voters: (0..self.swarm.targets).map(NodeId).collect() };
            nodes.truncate(nodes.len() / 2 + 1);
            anachron_sorted::ascending(&mut nodes);
            self.broadcast_command(start, &OperatorCommand::SetVoters { voters: nodes });
            return self.broadcast_command(end, &everyone);
        }
        // A second change may arrive before the first one is committed.
        nodes.truncate(if change == MembershipChange::TwoNodes && nodes.len() > 2 { 2 } else { 1 });
        let mut delay = VirtualDuration::ZERO;
        for node in nodes {
            self.broadcast_command(start + delay, &OperatorCommand::RemoveNode { node });
            if change == MembershipChange::ViaLearner {
                let halfway = start + VirtualDuration::micros(end.since(start).0 / 2_000);
                self.broadcast_command(halfway, &OperatorCommand::AddLearner { node });
            }
            self.broadcast_command(end + delay, &OperatorCommand::AddVoter { node });
            delay = self.rng.millis(1, 30);
        }
    }

    /// Sends a command to every node. Only the leader acts on it.
    fn broadcast_command(&mut self, at: VirtualTime, command: &OperatorCommand) {
        if at < self.swarm.window.end {
            broadcast(self.scenario, command, at);
        }
    }

    fn shuffled_targets(&mut self) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = (0..self.swarm.targets).map(NodeId).collect();
        self.rng.shuffle(&mut nodes);
        nodes
    }

    /// Clamps a span to the window, extending an empty one to 1 µs. Returns `None` if the span starts at or after
    /// the end of the window.
    fn clamp(&self, [at, until]: Span) -> Option<Span> {
        let window = &self.swarm.window;
        let at = at.max(window.start);
        (at < window.end).then(|| [at, until.max(at + VirtualDuration::micros(1)).min(window.end)])
    }

    /// Adds a fault with the given label, or else its default one.
    pub(in crate::swarm) fn push(&mut self, fault: Fault, label: Option<String>, span: Span) {
        let Some([at, until]) = self.clamp(span) else { return };
        let label = label.unwrap_or_else(|| default_label(&fault, self.scenario));
        let until = (!fault.is_instantaneous()).then_some(until);
        self.scenario.faults.push(ScheduledFault { at, until, fault, label });
    }

    /// Adds a fault on every link that faults may affect, for the entire window.
    pub(in crate::swarm) fn push_on_all_links(
        &mut self,
        fault: impl Fn(Vec<Endpoint>, Vec<Endpoint>) -> Fault,
    ) {
        let links = self.links(Links::All, NodeId(0), NodeId(0), false).into_iter();
        let fault = Fault::together(links.map(|[from, to]| fault(from, to)));
        self.push(fault, None, [self.swarm.window.start, self.swarm.window.end]);
    }
}
