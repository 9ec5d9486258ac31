//! Varies the latencies and clock rates of a run.
//!
//! High latency and clock drift could prevent progress, so they are added as faults that last for the swarm's entire
//! window, instead of being made part of the cluster's configuration. The cluster is then healthy when liveness is
//! checked, and the shrinker can remove such a fault if the failure does not depend on it.

use anachron_scenario::Scenario;
use anachron_sim::{Distribution, Fault};
use anachron_strategies::rng::{Rng, Stream};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::schedule::Schedule;
use super::{Kind, Swarm};

/// The highest latency of a healthy link.
const MAX_HEALTHY_LATENCY: VirtualDuration = VirtualDuration::millis(10);

/// The highest latency of a healthy sync.
const MAX_HEALTHY_SYNC: VirtualDuration = VirtualDuration::millis(4);

/// The tail of the distribution of latencies between nodes.
#[derive(Clone, Copy)]
enum Tail {
    None,
    Exponential,
    /// A few messages take far longer than the others.
    Stragglers,
}

fn uniform(low: VirtualDuration, high: VirtualDuration) -> Distribution {
    Distribution::Uniform { low, high }
}

/// Divides a duration, rounding down to whole microseconds.
fn fraction(duration: VirtualDuration, divisor: u64) -> VirtualDuration {
    VirtualDuration::micros(duration.0 / 1_000 / divisor)
}

impl Swarm {
    /// Samples the latencies of a scenario's links and disks, and the rates of its clocks.
    pub(crate) fn vary_environment(&self, scenario: &mut Scenario, seed: u64) {
        let mut rng = Rng::unscaled(seed, Stream::Environment);
        // Bugs in timing assumptions show up in a fast cluster. Most other bugs need latencies high enough
        // for messages and syncs to overlap.
        let is_fast = rng.percent(25);
        let (latency, sync) = if is_fast {
            (rng.choose_millis(&[(1, 1)]), rng.choose_millis(&[(1, 1)]))
        } else {
            (
                rng.choose_millis(&[(1, 10), (3, 15), (8, 23), (20, 22), (40, 30)]),
                rng.choose_millis(&[(1, 15), (3, 22), (10, 30), (30, 33)]),
            )
        };
        let (network, healthy) = (&mut scenario.cluster.network, latency.min(MAX_HEALTHY_LATENCY));
        network.between_nodes.latency = uniform(fraction(healthy, 10), healthy);
        network.with_clients.latency =
            uniform(VirtualDuration::micros(100), rng.choose_millis(&[(1, 29), (3, 36), (7, 36)]));
        for disk in &mut scenario.cluster.disks {
            disk.sync = uniform(VirtualDuration::ZERO, sync.min(MAX_HEALTHY_SYNC));
        }
        let extra_latency =
            match rng.choose(&[(Tail::None, 28), (Tail::Exponential, 34), (Tail::Stragglers, 38)]) {
                _ if is_fast => None,
                Tail::None => (latency > healthy).then(|| uniform(VirtualDuration::ZERO, latency - healthy)),
                Tail::Exponential => Some(Distribution::Exponential { mean: fraction(latency, 2) }),
                Tail::Stragglers => Some(Distribution::Mixture(vec![
                    (rng.pick(&[4, 20]), uniform(VirtualDuration::ZERO, fraction(latency, 2))),
                    (1, uniform(latency, latency + rng.millis(30, 400))),
                ])),
            };
        let has_links = scenario.cluster.nodes.len() > 1;
        let (targets, span) = (|| (0..self.targets).map(NodeId), [self.window.start, self.window.end]);
        let mut schedule = Schedule::new(self, scenario, rng);
        if let Some(extra) = extra_latency.filter(|_| has_links) {
            schedule.push_on_all_links(|from, to| Fault::Slow { from, to, extra: extra.clone() });
        }
        if sync > MAX_HEALTHY_SYNC {
            let extra = uniform(VirtualDuration::ZERO, sync - MAX_HEALTHY_SYNC);
            let slow_disks = targets().map(|node| Fault::SlowDisk { node, extra: extra.clone() });
            schedule.push(Fault::together(slow_disks), None, span);
        }
        // The extremes of the permitted drift are the worst case for a lease.
        if self.kinds.contains(&Kind::ClockDrift) && self.max_drift_ppm > 0 && schedule.rng.percent(54) {
            // The first node is usually the first leader, so it is chosen as the slow one more often.
            let any_node = schedule.rng.node(self.targets);
            let only_slow_node = schedule.rng.pick(&[None, Some(NodeId(0)), Some(any_node)]);
            for node in targets() {
                let is_slow = only_slow_node.map_or_else(|| schedule.rng.percent(50), |slow| slow == node);
                let ppm = if is_slow { -self.max_drift_ppm } else { self.max_drift_ppm };
                schedule.push(Fault::ClockDrift { node, ppm }, None, span);
            }
        }
        schedule.finish();
    }
}
