//! Builds the runs in which a retried write reaches another node after later writes.
//!
//! ```text
//! A writes 1 at n1, and the response is lost.   B writes 2.   A's retry arrives at n2, which has 2.
//! ```
//!
//! Under random faults, a client retries because the cluster is unavailable, so no other write succeeds in between. Here the cluster
//! works, and only the responses are lost.

use anachron_sim::{AfterTimeout, Distribution, Fault, NodeChoice};
use anachron_strategies::mode::Retries;
use anachron_strategies::rng::Stream;
use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualTime};

use super::situations::{add_races, delay_requests, random_clients};
use super::{Chaos, Draft, Theme, clients, divide};
use crate::events::schedule;

/// The share of runs that also have random faults, which may replace the leader between two attempts.
const RANDOM_FAULTS_PERCENT: u64 = 40;

/// The share of runs in which some attempts also arrive after the next.
const LATE_PERCENT: u64 = 50;

const ATTEMPTS: u32 = 20;

impl Chaos<'_> {
    /// Returns whether some check still applies if clients retry their updates at other nodes.
    pub(super) fn checks_moving_retries(&self) -> bool {
        let mode = self.full.mode;
        match mode.retries {
            // A session guarantee holds only for a client that stays with one node.
            Retries::SameRequest => mode.promise.checker_level().is_none(),
            // A second attempt is a second operation, which voids the checks of the history. Only a described strategy has others.
            Retries::GiveUp => !mode.is_linearizable() && self.full.declared.protocol.is_some(),
        }
    }

    /// Loses a third of the responses, and lets their clients retry at the next node.
    pub(super) fn add_overtaken_retries(&self, draft: &mut Draft) {
        let rng = &mut draft.rng(Stream::Liveness);
        draft.window.end = draft.window.start + rng.millis(500, 1_200);
        draft.scenario.duration = draft.window.end.since(VirtualTime::ZERO);
        let span = [draft.window.start, draft.window.end];
        if rng.percent(RANDOM_FAULTS_PERCENT) {
            self.add_faults(draft, Theme::OvertakenRetries);
        } else {
            let latency = rng.millis(1, 4);
            let link = &mut draft.scenario.cluster.network.between_nodes;
            link.latency = Distribution::Uniform { low: divide(latency, 10), high: latency };
            add_races(&mut draft.scenario, span, rng);
        }

        let scenario = &mut draft.scenario;
        let mut nodes: Vec<NodeId> = scenario.node_ids().collect();
        let timeout = rng.millis(40, 100);
        // Without deduplication, the second attempts of two clients could each follow the other's first, and neither write would be later.
        let retrying =
            if self.full.mode.retries == Retries::SameRequest { scenario.clients.len() } else { 1 };
        for (index, client) in scenario.clients.iter_mut().enumerate() {
            if index < retrying {
                client.timeout = timeout;
                client.retry.attempts = ATTEMPTS;
                client.retry.after_timeout = AfterTimeout::SameRequest;
            }
            client.choice = NodeChoice::RoundRobin(nodes.clone());
            nodes.rotate_left(1);
        }

        let mut to = random_clients(scenario);
        to.truncate(retrying);
        let from = scenario.node_ids().map(Endpoint::Node).collect();
        let drop = Ratio::new(1, 3).expect("a third is a probability");
        schedule(scenario, Fault::Lossy { from, to, drop }, span[0], Some(span[1]));
        if rng.percent(LATE_PERCENT) {
            delay_requests(scenario, span, rng);
        }
        self.finish_situation(draft, span[1], rng);

        if !self.names("clients.workload.mix") {
            clients::set_mix(&mut draft.scenario, 1, rng.pick(&[1, 2]));
        }
    }
}
