//! Decides which kinds of run are impossible with the values that the user has named.
//!
//! A value rules out a kind of run only if it breaks one of that kind's assumptions.

use anachron_scenario::Model;
use anachron_sim::{Distribution, Fault, Workload};
use anachron_strategies::mode::{Cluster, Retries};
use anachron_vocabulary::{ClientId, Endpoint, Ratio, VirtualDuration, VirtualTime};

use super::{Given, NOMINAL_OPTION, as_duration, servers};
use crate::campaign::chaos::{Draft, Theme};
use crate::events::schedule;

/// The longest delay, at the nominal time scale, at which a healthy leader is never suspected.
const MAX_STEADY_DELAY: VirtualDuration = VirtualDuration::millis(12);

/// The longest such delay at which an election ends within the deadlines.
const MAX_LIVE_DELAY: VirtualDuration = VirtualDuration::millis(30);

/// The longest typical latency at which a round trip is still shorter than a timeout.
const MAX_RECOVERY_LATENCY: VirtualDuration = VirtualDuration::millis(60);

/// The number of operations that a cluster can serve within the deadlines. A lock service needs far longer for each.
const MAX_OPERATIONS: usize = 400;

/// The largest factor by which a run is stretched to suit an option. A longer timeout turns a feature off.
const MAX_OPTION_SCALE: u64 = 20;

/// Something that a kind of run takes for granted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::campaign::chaos) enum Assumption {
    /// The generator decides when faults, commands and operations happen.
    Schedule,
    /// There is another node.
    Peers,
    /// Delays, timeouts and the load let the cluster recover within the deadlines.
    Deadlines,
    /// Nothing but the run's own faults could make a node suspect the leader, or fall behind.
    Steadiness,
    /// The generator decides how long clients wait, and whether they retry.
    Patience,
    /// The cluster and the data are those for which the classic scenarios are scripted.
    Script,
}

impl Theme {
    pub(in crate::campaign::chaos) fn assumptions(self) -> &'static [Assumption] {
        use Assumption::{Deadlines, Patience, Peers, Schedule, Script, Steadiness};
        match self {
            Self::Faults | Self::Plain => &[],
            Self::OvertakenRetries => &[Schedule, Peers, Patience],
            Self::Takeover
            | Self::Echoes
            | Self::Succession
            | Self::HeldMessages
            | Self::InterruptedChange
            | Self::Amnesia
            | Self::Ambush => &[Schedule, Peers],
            Self::BareQuorum => &[Schedule, Peers, Deadlines],
            Self::PatientClients => &[Schedule, Deadlines, Patience],
            Self::NoFaults => &[Schedule, Deadlines, Steadiness, Patience],
            Self::FlakyFollower | Self::SlowRecovery | Self::Reconfiguration => {
                &[Schedule, Peers, Deadlines, Steadiness]
            }
            Self::Classic => &[Schedule, Deadlines, Script],
        }
    }
}

impl Given {
    /// Returns what the user has named that breaks an assumption, at the strategy's time scale.
    pub(in crate::campaign::chaos) fn breaks(
        &self,
        assumption: Assumption,
        time_scale: u64,
    ) -> Option<&'static str> {
        let network = &self.scenario.cluster.network;
        let is_slower_than = |limit: VirtualDuration| self.longest_delay() > limit.saturating_mul(time_scale);
        let max_operations = if self.mode.cluster == Cluster::Locks { 0 } else { MAX_OPERATIONS };
        let drifts = self.scenario.fault_plan.clock_drift_ppm().is_some_and(|ppm| ppm > 10_000)
            || self.names("cluster.clocks");

        let conflicts: &[(bool, &'static str)] = match assumption {
            Assumption::Schedule => &[
                (self.fixes_faults(), "the faults"),
                (self.names("operator"), "the operator's commands"),
                (self.fixes_timeline(), "the duration or the times of operations"),
                (self.heals() == Some(false), "a run without recovery"),
            ],
            Assumption::Peers => &[(self.size().is_some_and(|size| size < 3), "fewer than three nodes")],
            Assumption::Deadlines => &[
                (!network.exceptions.is_empty(), "links with their own settings"),
                (is_slower_than(MAX_LIVE_DELAY), "delays that are long for the strategy's timeouts"),
                (self.named_operations() > max_operations, "the number of operations"),
                (self.has_unusual_timeout(), "a timeout that is shorter or far longer than usual"),
                (self.named_options().any(|(_, value)| is_list_of_nodes(value)), "the roles of nodes"),
                (drifts, "the clock drift"),
                (self.fixes_data() && self.scenario.model.is_lock(), "a lock that a client may keep"),
            ],
            Assumption::Steadiness => &[
                (self.has_loss() || !network.between_nodes.reorder.is_zero(), "message loss or reordering"),
                (is_slower_than(MAX_STEADY_DELAY), "delays that are long for the strategy's timeouts"),
                (
                    self.names_timers_or_roles(),
                    "a timeout, a latency that lengthens one, or the role of a node",
                ),
                (self.named_operations() > MAX_OPERATIONS / 2, "the number of operations"),
                (self.names("clients.workload.think_time"), "the think time"),
            ],
            Assumption::Patience => &[
                (self.names_any(&["clients.timeout", "clients.retry"]), "the clients' timeouts or retries"),
                (
                    !network.with_clients.drop.is_zero() && self.mode.retries == Retries::GiveUp,
                    "the loss of requests",
                ),
            ],
            Assumption::Script => &[
                (
                    self.named_options().next().is_some(),
                    "a strategy option, or a latency that lengthens the timeouts",
                ),
                (!self.has_standard_nodes(), "the nodes"),
                (self.fixes_data() && !self.suits_probes(), "the data type"),
                (self.names("clients.node") || self.heals().is_some(), "the routing or the recovery"),
            ],
        };
        conflicts.iter().find(|(is_broken, _)| *is_broken).map(|&(_, named)| named)
    }

    /// Returns whether the latency is so long, compared with the default timeouts, that a correct strategy may never recover.
    pub(in crate::campaign::chaos) fn outlasts_timeouts(&self, time_scale: u64) -> bool {
        let latency = self.scenario.cluster.network.between_nodes.latency.sample([u64::MAX / 2; 2]);
        self.heals().is_none()
            && self.named_timeouts().next().is_none()
            && latency > MAX_RECOVERY_LATENCY.saturating_mul(time_scale)
    }

    /// Returns whether the user has named a time to which the whole run must conform.
    pub(in crate::campaign::chaos) fn fixes_timeline(&self) -> bool {
        self.fixes_schedule()
            || self.names_any(&[
                "duration",
                "operator",
                "clients.operations",
                "clients.workload.start",
                "clients.workload.rate",
            ])
    }

    pub(in crate::campaign::chaos) fn fixes_latency(&self) -> bool {
        !self.scenario.cluster.network.exceptions.is_empty()
            || self.names_any(&["cluster.network.latency", "cluster.network.jitter"])
    }

    /// Returns the factor by which the user's delays and timeouts exceed the generator's.
    pub(in crate::campaign::chaos) fn time_scale(&self) -> u64 {
        let factors =
            self.named_timeouts().map(|timeout| timeout.0.div_ceil(NOMINAL_OPTION.0).min(MAX_OPTION_SCALE));
        factors.fold(self.slowdown(), Ord::max)
    }

    /// Returns the longest delay, but for rare outliers, of the links and disks that the user has named.
    fn longest_delay(&self) -> VirtualDuration {
        let cluster = &self.scenario.cluster;
        let mut delays: Vec<&Distribution> = Vec::new();
        if self.fixes_latency() {
            delays.push(&cluster.network.between_nodes.latency);
        }
        if self.names_any(&["cluster.disk", "cluster.disks"]) {
            delays.extend(cluster.disks.iter().flat_map(|disk| [&disk.sync, &disk.write]));
        }
        if self.names_prefix("cluster.network.client") {
            delays.push(&cluster.network.with_clients.latency);
        }

        // Either end of the random numbers may select the tail.
        let low = u64::MAX / 1_000;
        let high = u64::MAX - low;
        let ends = [[low, low], [low, high], [high, low], [high, high]];
        delays.iter().flat_map(|delay| ends.map(|end| delay.sample(end))).max().unwrap_or_default()
    }

    /// Returns the values of the named options that are durations.
    fn named_timeouts(&self) -> impl Iterator<Item = VirtualDuration> {
        self.named_options().filter_map(|(_, value)| as_duration(value))
    }

    /// Returns the number of operations of all clients, or zero if it is drawn.
    fn named_operations(&self) -> usize {
        if !self.names("clients.workload.operations") {
            return 0;
        }
        self.scenario.clients.iter().map(|client| client.workload.operations()).sum()
    }

    /// Returns the time that the slowest client needs for the operations and think times that the user has named.
    pub(super) fn workload_duration(&self) -> VirtualDuration {
        const OPERATION_TIME: VirtualDuration = VirtualDuration::millis(15);
        let durations = self.scenario.clients.iter().map(|client| match &client.workload {
            Workload::Generated(workload) if self.names("clients.workload.operations") => {
                let is_paced = self.names("clients.workload.think_time");
                let pause =
                    if is_paced { workload.think_time.sample([u64::MAX / 2; 2]) } else { OPERATION_TIME };
                (pause + OPERATION_TIME).saturating_mul(workload.operations.into())
            }
            _ => VirtualDuration::ZERO,
        });
        durations.max().unwrap_or_default()
    }

    fn has_unusual_timeout(&self) -> bool {
        self.has_short_timeout
            || self.named_timeouts().any(|timeout| timeout > NOMINAL_OPTION.saturating_mul(MAX_OPTION_SCALE))
    }

    pub(super) fn names_timers_or_roles(&self) -> bool {
        let is_node =
            |value: &serde_json::Value| self.scenario.cluster.nodes.iter().any(|node| value == node);
        self.named_options().any(|(_, value)| as_duration(value).is_some() || is_node(value))
    }

    pub(super) fn has_standard_nodes(&self) -> bool {
        let size = servers(&self.scenario, self.mode.cluster);
        self.size().is_none()
            || (3..=5).contains(&size) && self.scenario.cluster.nodes == self.mode.cluster.names(size)
    }

    /// Returns whether the probes of the classic scenarios, which write and read the first key, suit the user's data.
    fn suits_probes(&self) -> bool {
        let model = self.scenario.model;
        let model = if model.is_lock() { Model::Mutex } else { model };
        let is_same = model.name() == self.mode.object.model();
        let is_register = self.mode.object.model() == Model::Register.name();
        (is_same || is_register && model == Model::CasRegister)
            && model != Model::List
            && self.scenario.initial == model.default_initial()
    }

    pub(super) fn has_loss(&self) -> bool {
        let network = &self.scenario.cluster.network;
        !network.between_nodes.drop.is_zero() || !network.with_clients.drop.is_zero()
    }

    /// Turns the network's message loss into a fault, because no deadline holds while messages are lost at any rate.
    pub(in crate::campaign::chaos) fn end_loss(&self, draft: &mut Draft, until: Option<VirtualTime>) {
        let scenario = &mut draft.scenario;
        if !self.has_loss() || !scenario.recovery.heal || !scenario.cluster.network.exceptions.is_empty() {
            return;
        }
        let network = &mut scenario.cluster.network;
        let between_nodes = std::mem::replace(&mut network.between_nodes.drop, Ratio::ZERO);
        let with_clients = std::mem::replace(&mut network.with_clients.drop, Ratio::ZERO);

        let nodes: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();
        let clients: Vec<Endpoint> =
            (0..scenario.clients.len()).map(|index| Endpoint::Client(ClientId::from_index(index))).collect();
        let links = [
            (&nodes, &nodes, between_nodes),
            (&nodes, &clients, with_clients),
            (&clients, &nodes, with_clients),
        ];
        for (from, to, drop) in links {
            if !drop.is_zero() && (from != to || nodes.len() > 1) {
                let loss = Fault::Lossy { from: from.clone(), to: to.clone(), drop };
                schedule(scenario, loss, VirtualTime::ZERO, until);
            }
        }
    }
}

fn is_list_of_nodes(value: &serde_json::Value) -> bool {
    value.is_array() && as_duration(value).is_none()
}
