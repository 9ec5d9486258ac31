//! Builds the runs in which a leader is cut off, and a rival takes over as early as it can.
//!
//! Every timing assumption is at its limit in that moment. Independent faults rarely add a clock error or a restart just then.

use anachron_scenario::Scenario;
use anachron_sim::plan::FaultEffect;
use anachron_sim::{Distribution, Fault};
use anachron_strategies::rng::{Rng, Stream};
use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use super::{Chaos, Draft, Theme, divide};
use crate::events::{broadcast, crash, promote, schedule};
use crate::swarm::{Kind, Swarm};

/// The probability of each fault or command that may accompany a takeover.
const COMPANION_PERCENT: u64 = 40;

const PROMOTE_PERCENT: u64 = 80;

/// The time in which a rival can be elected.
const MIN_LENGTH: VirtualDuration = VirtualDuration::millis(200);

/// The time for which the clocks have drifted when the leader is cut off, which covers its last heartbeat.
const DRIFT_HEAD_START: VirtualDuration = VirtualDuration::millis(60);

struct Takeover {
    leader: NodeId,
    rival: NodeId,
    start: VirtualTime,
    end: VirtualTime,
    may_step_clocks: bool,
}

impl Chaos<'_> {
    pub(super) fn add_takeovers(&self, draft: &mut Draft) {
        let limits = self.swarm(draft, Theme::Takeover, &mut draft.rng(Stream::Limits));
        let rng = &mut draft.rng(Stream::Faults);
        let scenario = &mut draft.scenario;
        let latency = rng.millis(1, 8);
        let delay = Distribution::Uniform { low: divide(latency, 10), high: latency };
        for disk in &mut scenario.cluster.disks {
            disk.sync = Distribution::Constant(divide(latency, 10));
        }
        scenario.cluster.network.between_nodes.latency = delay;
        let may_step_clocks = self.given.is_none_or(|given| given.allows(FaultEffect::WallClock));
        let mut leader = NodeId(0);
        let mut start = draft.window.start + rng.millis(70, 150);
        while start + MIN_LENGTH < draft.window.end {
            let end = (start + rng.millis(200, 700)).min(draft.window.end);
            let rival = NodeId((leader.0 + 1 + rng.node(limits.targets - 1).0) % limits.targets);
            let takeover = Takeover { leader, rival, start, end, may_step_clocks };
            takeover.add_faults(scenario, &limits, rng);
            takeover.add_commands(scenario, &limits, rng);
            leader = rival;
            start = end + rng.millis(70, 200);
        }
        anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);
        self.omit_ignored(scenario, draft.window.end, rng);
    }
}

impl Takeover {
    fn add_faults(&self, scenario: &mut Scenario, limits: &Swarm, rng: &mut Rng) {
        let Self { leader, start, end, .. } = *self;
        let followers: Vec<NodeId> = scenario.node_ids().filter(|&node| node != leader).collect();
        let groups =
            vec![vec![Endpoint::Node(leader)], followers.iter().copied().map(Endpoint::Node).collect()];
        schedule(scenario, Fault::Partition { groups }, start, Some(end));
        if rng.percent(COMPANION_PERCENT) && self.may_step_clocks {
            let node = rng.pick(&[leader, self.rival]);
            let step = rng.millis(50, 2_000).0.cast_signed();
            let by = if node == leader { -step } else { step };
            schedule(scenario, Fault::ClockStep { node, by }, start + rng.millis(1, 60), None);
        }
        if rng.percent(COMPANION_PERCENT) && limits.max_drift_ppm > 0 {
            for node in scenario.node_ids() {
                let ppm = if node == leader { -limits.max_drift_ppm } else { limits.max_drift_ppm };
                let at = VirtualTime(start.0 - DRIFT_HEAD_START.0);
                schedule(scenario, Fault::ClockDrift { node, ppm }, at, Some(end));
            }
        }
        if rng.percent(COMPANION_PERCENT) {
            for node in followers {
                let at = start + rng.millis(1, 190);
                let until = at + rng.millis(1, 4);
                // If only some nodes may crash, they are the last ones.
                if node.0 + limits.max_crashed >= limits.targets {
                    schedule(scenario, crash(node), at, Some(until));
                }
            }
        }
    }

    fn add_commands(&self, scenario: &mut Scenario, limits: &Swarm, rng: &mut Rng) {
        if rng.percent(COMPANION_PERCENT) && limits.kinds.contains(&Kind::Transfer) {
            let at = VirtualTime(self.start.0 - rng.millis(0, 10).0);
            broadcast(scenario, &OperatorCommand::TransferLeadership { to: self.rival }, at);
        }
        if rng.percent(PROMOTE_PERCENT) && limits.kinds.contains(&Kind::Promote) {
            let interval = rng.millis(8, 40);
            let mut at = self.start + interval;
            while at < self.start + MIN_LENGTH {
                promote(scenario, self.rival, at);
                at += interval;
            }
        }
    }
}
