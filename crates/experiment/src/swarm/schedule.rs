//! Decides when the faults of each pattern start and end.

mod inject;

use anachron_scenario::Scenario;
use anachron_sim::{Fault, UnsyncedTail};
use anachron_strategies::rng::Rng;
use anachron_vocabulary::{NodeId, Ratio, VirtualDuration, VirtualTime};

use super::pattern::{Links, Pattern, ratio};
use super::{Kind, Swarm};

/// The percentage of partitions in which one node reaches both sides.
const BRIDGE_PERCENT: u64 = 20;

/// The node that a fault targets.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Target {
    Node(NodeId),
    /// The leader at the start of the fault.
    Leader,
}

/// A scenario to which faults are being added.
pub(super) struct Schedule<'a> {
    pub(super) rng: Rng,
    swarm: &'a Swarm,
    scenario: &'a mut Scenario,
    /// The nodes that may crash.
    crashable: Vec<NodeId>,
    /// The start and end of each partition or node isolation so far, for [`Self::add_late_duplicates`].
    partitions: Vec<[VirtualTime; 2]>,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(swarm: &'a Swarm, scenario: &'a mut Scenario, mut rng: Rng) -> Self {
        let mut crashable: Vec<NodeId> = (0..swarm.targets).map(NodeId).collect();
        rng.shuffle(&mut crashable);
        crashable.truncate(swarm.max_crashed.into());
        anachron_sorted::ascending(&mut crashable);
        Self { rng, swarm, scenario, crashable, partitions: Vec::new() }
    }

    /// Repeats each pattern at its own rate. The start and end of a fault, its *edges*, may snap to a nearby edge
    /// of an earlier pattern's fault.
    pub(super) fn add_independent(&mut self, patterns: &[Pattern]) {
        let window = self.swarm.window.clone();
        let snap_percent = self.rng.choose(&[(0, 42), (60, 32), (90, 26)]);
        let mut edges: Vec<VirtualTime> = Vec::new();
        for pattern in patterns {
            let earlier_edges = edges.len();
            let half_window = VirtualDuration(window.end.since(window.start).0 / 2);
            let mut at = window.start + self.rng.up_to(pattern.interval.min(half_window));
            while at < window.end {
                let span = [at, at + self.rng.around(pattern.duration)].map(|edge| {
                    let nearest = edges[..earlier_edges].iter().min_by_key(|other| other.0.abs_diff(edge.0));
                    match nearest.filter(|other| other.0.abs_diff(edge.0) < pattern.interval.0 / 2) {
                        Some(&other) if self.rng.percent(snap_percent) => self.at_or_after(other),
                        _ => edge,
                    }
                });
                let target =
                    pattern.target.map_or_else(|| self.sample_target(pattern.leader_percent), Target::Node);
                self.inject(pattern, target, span);
                edges.extend(span);
                at += self.rng.around(pattern.interval);
            }
        }
    }

    /// Adds consecutive episodes, in each of which the faults of several patterns target one node and end at
    /// about the same time. Brief and instantaneous faults have their own targets and times.
    pub(super) fn add_episodes(&mut self, patterns: &[Pattern]) {
        let length = self.rng.choose_millis(&[(60, 13), (150, 22), (300, 43), (500, 22)]);
        let mean_gap = self.rng.choose_millis(&[(15, 19), (50, 38), (120, 25), (300, 18)]);
        let pattern_percent = self.rng.choose(&[(40, 28), (70, 44), (100, 28)]);
        let leader_percent = self.rng.choose(&[(50, 36), (100, 64)]);
        let window = self.swarm.window.clone();
        let half_window = VirtualDuration(window.end.since(window.start).0 / 2);
        let mut start = window.start + self.rng.up_to(self.swarm.timeout.min(half_window));
        while start < window.end {
            let end = start + VirtualDuration::micros(length.0 / 2_000) + self.rng.up_to(length);
            let target = self.sample_target(leader_percent);
            for pattern in patterns {
                if self.rng.percent(pattern_percent) {
                    self.add_to_episode(pattern, target, [start, end]);
                }
            }
            start = end + self.rng.up_to(mean_gap.saturating_mul(2));
        }
    }

    /// Adds consecutive rounds. Each round may have a new partition, promote a node if `kinds` allows that, and
    /// include faults from the patterns.
    pub(super) fn add_rounds(&mut self, patterns: &[Pattern], kinds: &[Kind]) {
        let promotes = kinds.contains(&Kind::Promote);
        // The bridge is the node that reaches both sides of a partition. It may be the only node that two quorums
        // have in common, so restarting it exposes a vote or promise that was not persisted.
        let restarts_bridge = kinds.contains(&Kind::Restart) && self.rng.percent(25);
        let length = if promotes {
            self.rng.choose_millis(&[(15, 4), (40, 17), (100, 29), (250, 31), (450, 19)])
        } else {
            // Without promotions, a round must be long enough for an election timeout.
            self.rng.choose_millis(&[(150, 10), (280, 20), (450, 15)])
        };
        let partition_percent = self.rng.choose(&[(40, 35), (70, 36), (100, 30)]);
        let promote_percent = self.rng.choose(&[(0, 9), (50, 38), (100, 52)]);
        let promotes_repeatedly = self.rng.percent(25);
        let pattern_percent = self.rng.choose(&[(0, 32), (8, 34), (20, 26), (50, 8)]);
        let mut start = self.swarm.window.start + self.rng.up_to(length);
        while start < self.swarm.window.end {
            let end = start + self.rng.around(length);
            let (sides, bridge) = self.sample_sides(if restarts_bridge { 70 } else { BRIDGE_PERCENT });
            if let Some(bridge) = bridge.filter(|_| restarts_bridge) {
                self.restart_repeatedly(bridge, [start, end]);
            }
            // A node on the larger side may win an election, and a node on the smaller one may at least start
            // one.
            let side = &sides[self.rng.choose(&[(0, 88), (1, 12)])];
            let candidate = self.rng.pick(side);
            if promotes && self.rng.percent(promote_percent) {
                if promotes_repeatedly {
                    self.promote_repeatedly(candidate, [start, end]);
                } else {
                    let delay = if self.rng.percent(45) { end.since(start) } else { VirtualDuration::ZERO };
                    let at = start + self.rng.up_to(delay);
                    self.promote(candidate, at);
                }
            }
            if self.rng.percent(partition_percent) {
                self.partition(sides, [start, end]);
            }
            for pattern in patterns {
                if self.rng.percent(pattern_percent) {
                    let target = self.sample_target(pattern.leader_percent);
                    self.add_to_episode(pattern, target, [start, end]);
                }
            }
            start = end;
        }
    }

    /// Adds one occurrence of a pattern to an episode or a round.
    fn add_to_episode(&mut self, pattern: &Pattern, target: Target, [start, end]: [VirtualTime; 2]) {
        let duration = self.rng.around(pattern.duration);
        if pattern.is_brief || pattern.kind.is_instantaneous() {
            // A brief fault may target any node, at either end of the episode or in between.
            let inside = start + self.rng.up_to(end.since(start));
            let time = self.rng.pick(&[start, end, inside, inside]);
            let at = self.rng.near(time);
            let target =
                pattern.target.map_or_else(|| self.sample_target(pattern.leader_percent / 2), Target::Node);
            return self.inject(pattern, target, [at, at + duration]);
        }
        // Faults that take time to have an effect may start before the episode, for example so that delayed
        // messages are already in flight when it starts.
        let may_start_early =
            pattern.kind.degrades_links() || matches!(pattern.kind, Kind::ClockDrift | Kind::SlowDisk);
        let head_start = if may_start_early && self.rng.percent(70) { duration.0 } else { 0 };
        let span = [VirtualTime(start.0.saturating_sub(head_start)), self.rng.near(end)];
        self.inject(pattern, target, span);
    }

    /// Delivers copies of old messages whenever a partition heals, if the swarm allows late duplicates.
    pub(super) fn add_late_duplicates(&mut self) {
        for span in std::mem::take(&mut self.partitions) {
            self.add_delayed_duplicates(None, span);
        }
    }

    /// Crashes a node during its first write, after it has missed some of the first messages.
    ///
    /// Restarting with partially written initial state is a special case in most protocols. Random crashes
    /// rarely produce it, because each node has only one first write.
    pub(super) fn add_torn_first_write(&mut self) {
        let (node, start) = (self.rng.pick(&self.crashable), self.swarm.window.start);
        let span = [start, start + self.rng.millis(200, 800)];
        let crash = Fault::CrashWriting { node, tail: UnsyncedTail::Prefix };
        if !self.is_within_limits(&crash, span) {
            return;
        }
        self.push(crash, None, span);
        if self.swarm.kinds.contains(&Kind::Lossy) {
            let links = self.links(Links::Incoming, node, node, false).into_iter();
            self.push(
                Fault::together(links.map(|[from, to]| Fault::Lossy { from, to, drop: ratio(1, 3) })),
                None,
                span,
            );
        }
        self.add_delayed_duplicates(Some(node), span);
    }

    /// Duplicates messages sent shortly before and during an outage, and delivers the copies just after it
    /// ends. With a `receiver`, only messages to that node are duplicated.
    fn add_delayed_duplicates(&mut self, receiver: Option<NodeId>, [start, end]: [VirtualTime; 2]) {
        if !self.swarm.kinds.contains(&Kind::LateDuplicates) || self.swarm.nodes == 1 {
            return;
        }
        let duplicate = self.rng.pick(&[ratio(1, 2), Ratio::ONE]);
        let at = VirtualTime(start.0.saturating_sub(self.rng.millis(30, 600).0));
        let until = end + self.rng.millis(0, 10);
        let (links, node) = receiver.map_or((Links::All, NodeId(0)), |node| (Links::Incoming, node));
        let links = self.links(links, node, node, false).into_iter();
        let fault = Fault::together(links.map(|[from, to]| Fault::DelayedDuplicates { from, to, duplicate }));
        self.push(fault, None, [at, until]);
    }

    /// Sorts the faults and operator actions by time.
    pub(super) fn finish(self) {
        // A crash comes last among simultaneous faults, so that the others can still find the leader.
        let is_crash = |fault: &Fault| match fault {
            Fault::AtLeader(by_leader) => matches!(by_leader.first(), Some(Fault::Crash { .. })),
            fault => matches!(fault.parts().first(), Some(Fault::Crash { .. })),
        };
        anachron_sorted::by_key(&mut self.scenario.faults, |fault| (fault.at, is_crash(&fault.fault)));
        anachron_sorted::by_key(&mut self.scenario.operator, |action| action.at);
    }

    fn sample_target(&mut self, leader_percent: u64) -> Target {
        // The leader might be a node that faults must not target.
        let may_target_leader = self.swarm.has_leader && self.swarm.targets == self.swarm.nodes;
        if may_target_leader && self.rng.percent(leader_percent) {
            Target::Leader
        } else {
            Target::Node(self.rng.node(self.swarm.nodes))
        }
    }

    /// Returns either `time` itself or a random time shortly after it.
    fn at_or_after(&mut self, time: VirtualTime) -> VirtualTime {
        if self.rng.percent(30) { time } else { time + self.rng.millis(0, 30) }
    }
}
