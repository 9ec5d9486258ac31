//! Builds the runs in which a node receives messages that were meant for its previous boot or its previous term as leader.
//!
//! Nonces, terms and fencing tokens exist to reject such messages, which matter only if they arrive before the current ones.

use anachron_scenario::Scenario;
use anachron_sim::{Distribution, Fault};
use anachron_strategies::mode::{Cluster, Crashes};
use anachron_strategies::rng::{Rng, Stream};
use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualTime};

use super::liveness::peers;
use super::{Chaos, Draft, Theme};
use crate::events::{crash, promote, schedule};
use crate::swarm::Kind;

/// The share of runs in which the node is deposed and elected again, instead of restarted.
const REELECTION_PERCENT: u64 = 35;

/// The probability that the current messages are slow when the old ones arrive.
const SLOW_PERCENT: u64 = 70;

/// The share of runs in which the node is the only one that two successive quorums have in common.
const PIVOT_PERCENT: u64 = 40;

/// The share of a lock service's runs that are aimed at its resource.
const RESOURCE_PERCENT: u64 = 40;

impl Chaos<'_> {
    pub(super) fn add_echoes(&self, draft: &mut Draft) {
        let limits = self.swarm(draft, Theme::Echoes, &mut draft.rng(Stream::Limits));
        let rng = &mut draft.rng(Stream::Faults);
        let scenario = &mut draft.scenario;
        let mut node = rng.node(limits.targets);
        if self.full.mode.cluster == Cluster::Locks && rng.percent(RESOURCE_PERCENT) {
            node = NodeId(self.full.server_count(scenario));
        }
        // A service of one or two servers that keep their state in memory cannot spare any, so its resource restarts.
        let servers = self.lock_servers(scenario);
        let is_vital =
            self.full.mode.crashes == Crashes::MinorityRestarts && servers < 3 && node.index() < servers;
        if self.full.mode.cluster == Cluster::Locks && is_vital {
            node = NodeId::from_index(servers);
        }
        let reelects = rng.percent(REELECTION_PERCENT) && limits.kinds.contains(&Kind::Promote);
        let is_pivot = rng.percent(PIVOT_PERCENT);
        let mut others: Vec<NodeId> = scenario.node_ids().filter(|&other| other != node).collect();
        rng.shuffle(&mut others);
        let from = peers(node, scenario);
        let to = vec![Endpoint::Node(node)];
        let mut previous = draft.window.start;
        let mut at = previous + rng.millis(50, 300);
        let mut end = at;
        for round in 0..4 {
            let renewed = if reelects {
                reelect(scenario, node, others[0], at, rng)
            } else {
                restart(scenario, node, at, rng)
            };
            let echo = renewed + rng.choose_millis(&[(1, 35), (40, 25), (150, 40)]);
            let duplicates =
                Fault::DelayedDuplicates { from: from.clone(), to: to.clone(), duplicate: Ratio::ONE };
            schedule(scenario, duplicates, previous, Some(echo));
            end = echo + rng.millis(100, 600);
            if rng.percent(SLOW_PERCENT) && !reelects {
                let extra = Distribution::Constant(rng.millis(30, 100));
                let slow = Fault::Slow { from: from.clone(), to: to.clone(), extra };
                schedule(scenario, slow, renewed, Some(echo));
            }
            if is_pivot && round % 2 == 1 {
                // One minority misses what happens before the echo, and another what happens after it.
                let minority = others.len() / 2;
                let halfway = previous + super::divide(at.since(previous), 2);
                isolate(scenario, &others[..minority], halfway, echo);
                isolate(scenario, &others[others.len() - minority..], echo + rng.millis(0, 2), end);
                others.reverse();
            }
            previous = at;
            at = end;
        }
        anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);
        draft.window.end = end;
        super::clients::keep_busy(scenario, end + rng.millis(100, 300));
        self.omit_ignored(scenario, end, rng);
    }
}

fn isolate(scenario: &mut Scenario, nodes: &[NodeId], at: VirtualTime, until: VirtualTime) {
    for &node in nodes {
        schedule(scenario, Fault::Isolate { alone: vec![Endpoint::Node(node)] }, at, Some(until));
    }
}

/// Returns the time at which the node has booted again.
fn restart(scenario: &mut Scenario, node: NodeId, at: VirtualTime, rng: &mut Rng) -> VirtualTime {
    let until = at + rng.millis(1, 60);
    schedule(scenario, crash(node), at, Some(until));
    until
}

/// Returns the time at which the node is promoted again.
fn reelect(
    scenario: &mut Scenario,
    node: NodeId,
    rival: NodeId,
    at: VirtualTime,
    rng: &mut Rng,
) -> VirtualTime {
    let again = at + rng.millis(40, 150);
    promote(scenario, rival, at);
    promote(scenario, node, again);
    again
}
