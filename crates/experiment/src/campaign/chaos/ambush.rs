//! Builds the runs whose faults are aimed at what the nodes do.
//!
//! The simulator chooses those faults in a *rehearsal* of the run, and the scenario lists them like any others. Everything that
//! replays, explains, saves or shrinks a run therefore needs to know nothing about ambushes.
//!
//! Most ambushes also focus on one feature, such as purging deleted keys. A quarter of them end their workload early, because later
//! requests could repair a stall before it is noticed.

use anachron_scenario::Check;
use anachron_sim::{
    AMBUSH_CUES, AfterTimeout, AmbushLimits, Distribution, Fault, NodeChoice, ScheduledFault, Workload,
};
use anachron_strategies::mode::Retries;
use anachron_strategies::rng::{Rng, Stream};
use anachron_trace::{Event, Observer, TraceLevel};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration, VirtualTime};

use super::situations::add_races;
use super::{Chaos, Draft, Given, Theme, clients, divide};
use crate::events::crash;

/// The share of ambushes that may crash nodes. The others can draw the options that do not survive a crash.
const CRASH_PERCENT: u64 = 80;

/// The share that also have random faults. Those often use up the quorum for which an ambush waits.
const RANDOM_FAULTS_PERCENT: u64 = 30;

/// The share of the others that have slow syncs, slow messages or duplicates.
const RACES_PERCENT: u64 = 40;

/// How the clients of an ambush react if they get no response.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Clients {
    /// As in a run with random faults.
    Usual,
    /// They soon turn to another node or request, which keeps the cluster busy.
    Impatient,
    /// They wait or retry until they get one, so every request must complete.
    Patient,
    /// They repeat the request while their node may still be handling it.
    Insistent,
}

const CLIENT_WEIGHTS: [(Clients, u64); 4] =
    [(Clients::Usual, 28), (Clients::Impatient, 45), (Clients::Patient, 15), (Clients::Insistent, 12)];

/// The share whose workload ends with a cue, so that no later request can repair what the faults have left.
const ABRUPT_END_PERCENT: u64 = 25;

/// The label of the faults that stand for the ambush until its rehearsal, so that the options are drawn to tolerate it.
const PLACEHOLDER: &str = "ambush";

impl Chaos<'_> {
    pub(super) fn allows_ambush(&self) -> bool {
        self.suits_strategy(Theme::Ambush) && self.obstacle(Theme::Ambush).is_none()
    }

    /// Draws the limits of an ambush, and the delays, faults and load that accompany it.
    pub(super) fn prepare_ambush(&self, draft: &mut Draft) {
        let rng = &mut draft.rng(Stream::Liveness);
        draft.window.end = draft.window.start + rng.millis(700, 2_000);
        let span = [draft.window.start, draft.window.end];
        draft.scenario.duration = draft.window.end.since(VirtualTime::ZERO);

        // Only a retry could replace a request that a crash or a client's link has lost.
        let clients = self.sample_clients(rng);
        let must_keep_requests = clients == Clients::Patient && self.waits_without_retries();

        // If only some nodes may crash, they are the last ones.
        let limits = self.swarm(draft, Theme::Ambush, &mut draft.rng(Stream::Limits));
        let max_crashed =
            if rng.percent(CRASH_PERCENT) && !must_keep_requests { limits.max_crashed } else { 0 };
        let crashable: Vec<NodeId> =
            (limits.targets.saturating_sub(max_crashed)..limits.targets).map(NodeId).collect();
        draft.ambush = Some(AmbushLimits {
            window: draft.window.clone(),
            last_cue_after: draft.window.end,
            time_scale: self.time_scale(),
            flight_time: VirtualDuration::ZERO,
            crashable: crashable.clone(),
            names: draft.scenario.cluster.nodes.clone(),
        });

        if rng.percent(RANDOM_FAULTS_PERCENT) && !must_keep_requests {
            self.add_faults(draft, Theme::Ambush);
        } else {
            let latency = rng.millis(1, 8);
            let link = &mut draft.scenario.cluster.network.between_nodes;
            link.latency = Distribution::Uniform { low: divide(latency, 10), high: latency };
            if rng.percent(RACES_PERCENT) {
                add_races(&mut draft.scenario, span, rng);
            }
        }

        let groups = draft.scenario.node_ids().map(|node| vec![Endpoint::Node(node)]).collect();
        let crashes = crashable.into_iter().map(crash);
        for fault in crashes.chain([Fault::Partition { groups }]) {
            let label = PLACEHOLDER.to_owned();
            draft.scenario.faults.push(ScheduledFault { at: span[0], until: Some(span[1]), fault, label });
        }
        self.finish_situation(draft, span[1], rng);

        self.adapt_clients(draft, clients, rng);
        // A lost update is visible only until the next one.
        if !self.names("clients.workload.mix") {
            clients::set_mix(&mut draft.scenario, rng.pick(&[1, 1, 3]), 1);
        }
    }

    fn sample_clients(&self, rng: &mut Rng) -> Clients {
        let (mode, is_described) = (self.full.mode, self.full.declared.protocol.is_some());
        match rng.choose(&CLIENT_WEIGHTS) {
            Clients::Patient if self.obstacle(Theme::PatientClients).is_some() => Clients::Usual,
            // Without deduplication, that voids the checks of the history. Only a described strategy has others.
            Clients::Insistent
                if mode.retries == Retries::GiveUp && (mode.is_linearizable() || !is_described) =>
            {
                Clients::Impatient
            }
            clients => clients,
        }
    }

    fn adapt_clients(&self, draft: &mut Draft, clients: Clients, rng: &mut Rng) {
        match clients {
            Clients::Usual => {}
            Clients::Impatient => {
                for client in &mut draft.scenario.clients {
                    client.timeout = client.timeout.min(VirtualDuration::millis(60));
                }
            }
            Clients::Patient => self.add_patience(draft),
            Clients::Insistent => {
                // The first client keeps its timeout, so that a slow strategy still completes some operations.
                let timeout = rng.millis(8, 40);
                for client in draft.scenario.clients.iter_mut().skip(1) {
                    client.timeout = timeout;
                    client.retry.after_timeout = AfterTimeout::SameRequest;
                    if let NodeChoice::Sticky(nodes) = &client.choice {
                        client.choice = NodeChoice::Fixed(rng.pick(nodes));
                    }
                }
            }
        }
    }

    /// Replaces the placeholders with the faults that the ambush chooses in a rehearsal, and returns the states of its cues.
    pub(super) fn rehearse_ambush(&self, draft: &mut Draft, seed: u64) -> Vec<(&'static str, bool)> {
        let Some(limits) = draft.ambush.take() else { return Vec::new() };
        let scenario = &mut draft.scenario;
        scenario.faults.retain(|scheduled| scheduled.label != PLACEHOLDER);
        anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);

        let median = scenario.cluster.network.between_nodes.latency.sample([u64::MAX / 2; 2]);
        let flight_time = median.max(VirtualDuration::micros(500)).saturating_mul(2 * limits.time_scale);
        let window = draft.window.clone();
        let ends_abruptly = draft.rng(Stream::Unrepaired).percent(ABRUPT_END_PERCENT)
            && !self.given.is_some_and(Given::fixes_data)
            && !draft.checks.contains(&Check::Completion);
        let last_cue_after =
            if ends_abruptly { VirtualTime(window.start.0.midpoint(window.end.0)) } else { window.end };
        let limits = AmbushLimits { window, last_cue_after, flight_time, ..limits };

        let mut cues = Cues::default();
        let faults = self.rehearse(draft, seed, Some(limits), &mut cues).unwrap_or_default();
        // A fault's position selects its random numbers, so sorting them would change the run.
        draft.scenario.faults.extend(faults);
        if let Some(at) = cues.last_reaction.filter(|_| ends_abruptly) {
            end_early(draft, at + flight_time);
        }
        cues.kinds
    }
}

/// Ends the workload and every fault at `end`, unless a client has a script.
fn end_early(draft: &mut Draft, end: VirtualTime) {
    let scenario = &mut draft.scenario;
    if end >= draft.window.end
        || scenario.clients.iter().any(|client| matches!(client.workload, Workload::Script(_)))
    {
        return;
    }
    draft.window.end = end;
    scenario.duration = end.since(VirtualTime::ZERO);
    scenario.operator.retain(|action| action.at < end);
    scenario.faults.retain(|scheduled| scheduled.at < end);
    for until in scenario.faults.iter_mut().filter_map(|scheduled| scheduled.until.as_mut()) {
        *until = end.min(*until);
    }
}

/// Collects the cues in a rehearsal.
#[derive(Default)]
struct Cues {
    kinds: Vec<(&'static str, bool)>,
    /// The start of the last fault that followed a cue.
    last_reaction: Option<VirtualTime>,
}

impl Observer for Cues {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nothing
    }

    fn observe(&mut self, _: Event) {}

    fn on_cued_fault(&mut self, begins: VirtualTime) {
        self.last_reaction = Some(begins);
    }

    fn sometimes(&mut self, state: &'static str, _: bool) {
        if AMBUSH_CUES.contains(&state) && !self.kinds.contains(&(state, true)) {
            self.kinds.push((state, true));
        }
    }
}
