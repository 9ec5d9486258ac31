//! Overrides the drawn parts of a scenario with those that the user has named.

mod assumptions;

use anachron_findings::coverage::SearchNote;
use anachron_scenario::{Model, Scenario, Variant, parse_duration};
use anachron_sim::plan::{FaultEffect, FaultPlan, Interval, RandomEntry, Topology};
use anachron_sim::{ClientPlan, Distribution, Workload};
use anachron_strategies::description::Subject;
use anachron_strategies::mode::{Cluster, Crashes, options};
use anachron_strategies::rng::{Rng, Stream};
use anachron_strategies::{DataType, Declared, Mode, Purpose, StrategyEntry, conventions};
use anachron_vocabulary::{VirtualDuration, VirtualTime};
pub(super) use assumptions::Assumption;
use serde_json::Value as Json;

use super::{COMMANDS, Draft, clients, divide};
use crate::campaign::workload::{Operations, max_think_time};
use crate::swarm::{Kind, Swarm};

/// The fields that describe a run, as opposed to its strategy, texts and expectations.
const ENVIRONMENT: [&str; 11] = [
    "cluster",
    "clients",
    "faults",
    "fault_plan",
    "operator",
    "duration",
    "recovery",
    "model",
    "initial",
    "keys",
    "simulation",
];

/// The fields that mean the same in a cluster of any size.
const SIZE_INDEPENDENT: [&str; 12] = [
    "cluster.network.latency",
    "cluster.network.drop",
    "cluster.network.jitter",
    "cluster.clock_skew",
    "cluster.clock_drift_ppm",
    "clients.count",
    "clients.workload",
    "clients.timeout",
    "clients.retry",
    "duration",
    "recovery",
    "model",
];

/// The longest delay of a link or disk that the generator's durations allow for.
const NOMINAL_DELAY: VirtualDuration = VirtualDuration::millis(20);

/// The longest timeout of a strategy that they allow for.
const NOMINAL_OPTION: VirtualDuration = VirtualDuration::millis(500);

/// The time to recover in a cluster whose speed the user has chosen.
const SETTLE: VirtualDuration = VirtualDuration::secs(6);

/// The share of runs in which the faults that the user has named are as long and as frequent as in a plain sweep.
const OWN_PACE_PERCENT: u64 = 50;

/// The prefixes of the paths that can break a mode's timing assumptions.
const TIMING_PREFIXES: [&str; 6] =
    ["cluster.clock", "cluster.disk", "cluster.network.client", "fault", "strategy.options", "clients.node"];

/// One variant of the user's scenario, and the fields that the user has named.
pub(in crate::campaign) struct Given {
    scenario: Scenario,
    /// Paths without the selectors of variants and clients, such as `clients.timeout` and `strategy.options.r`.
    named: Vec<String>,
    /// Whether runs have no commands, because a promotion takes effect without an election and could give an epoch two leaders.
    omits_commands: bool,
    /// Whether the user has named a duration that is shorter than its option's default.
    has_short_timeout: bool,
    declared: Declared,
    /// The number of lock servers, if the options select them.
    lock_servers: Option<u16>,
    /// Whether the options make every key a set.
    stores_sets: bool,
    /// The choices that no mode has, of a strategy that does not derive its guarantees from its options.
    unknown_choices: Vec<&'static str>,
    /// The variant's mode, whose cluster, clients and fault model the runs have.
    pub(in crate::campaign) mode: Mode,
}

fn is_within(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Returns the value of an option that is a duration, or the end of one that is a range of durations.
fn as_duration(value: &Json) -> Option<VirtualDuration> {
    let last = value.as_array().map_or(Some(value), |range| range.last())?;
    parse_duration(last.as_str()?).ok()
}

/// Returns the number of replicas or lock servers.
fn servers(scenario: &Scenario, cluster: Cluster) -> u16 {
    let servers = scenario.cluster.nodes.len().saturating_sub(cluster.names(0).len());
    u16::try_from(servers.max(1)).expect("nodes are numbered with 16 bits")
}

impl Given {
    pub(in crate::campaign) fn new(
        entry: &StrategyEntry,
        declared: Declared,
        scenario: &Scenario,
        variant: &Variant,
        mut named: Vec<String>,
    ) -> Self {
        let mode = entry.mode_of(declared, scenario, variant);
        let lock_servers = declared.lock_servers(scenario, variant).and_then(|count| count.try_into().ok());
        let stores_sets = declared.data_type(&variant.strategy) == Some(DataType::Sets);
        let unknown_choices = if declared.protocol.is_none() {
            entry.other_choices(&mode, &variant.strategy)
        } else {
            Vec::new()
        };

        // Flags stretch the mode's timeouts to suit the latency that they name.
        let usual = options(&mode, servers(scenario, mode.cluster));
        for (name, value) in &variant.strategy.options {
            if as_duration(value).is_some() && usual.get(name) != Some(value) {
                named.push(format!("strategy.options.{name}"));
            }
        }
        named.extend(variant.node_choices.first().map(|_| "clients.node".to_owned()));
        // A sequence is a mix that each of the user's clients repeats in order.
        if scenario
            .clients
            .iter()
            .any(|client| matches!(&client.workload, Workload::Generated(workload) if workload.repeats_mix))
        {
            named.extend(["clients.name", "clients.workload.mix"].map(str::to_owned));
        }
        named.retain(|path| {
            is_within(path, "strategy.options") || ENVIRONMENT.iter().any(|field| is_within(path, field))
        });
        let scenario = Scenario {
            clients: scenario.clients_for(variant),
            operator: scenario.operator_for(variant).to_vec(),
            ..scenario.with_only_variant(variant.clone())
        };
        let omits_commands = declared.rules(&scenario, variant).is_none()
            && conventions::has_manual_failover(entry, &variant.strategy);
        let has_short_timeout = variant.strategy.options.iter().any(|(name, value)| {
            let default = entry.default_value(name).and_then(|default| as_duration(&default));
            usual.get(name) != Some(value)
                && as_duration(value).is_some_and(|timeout| Some(timeout) < default)
        });
        Self {
            scenario,
            named,
            omits_commands,
            has_short_timeout,
            declared,
            lock_servers,
            stores_sets,
            unknown_choices,
            mode,
        }
    }

    /// Returns the user's configuration, if the strategy describes it.
    pub(super) fn subject(&self) -> Option<Subject<'_>> {
        self.declared.subject(&self.scenario, &self.scenario.variants[0])
    }

    /// Returns notes on the guarantees that the user's options leave unchecked or unknown.
    pub(super) fn notes(&self) -> Vec<SearchNote> {
        let mut notes = Vec::new();
        if self.stores_sets {
            let text = "not checked: the guarantees of registers, because these options make each key a set";
            notes.push(SearchNote::new("sets", text, "convergence, progress and the invariants still apply"));
        }
        if !self.unknown_choices.is_empty() {
            let text = format!(
                "assumed: the guarantees of the mode `{}`, although it has another value of `{}`",
                self.mode.name,
                self.unknown_choices.join("` and `")
            );
            notes.push(SearchNote::new(
                "mode",
                &text,
                "if these options promise something else, add a mode for them",
            ));
        }
        notes
    }

    /// Returns whether the user has named a field, or any part of it.
    pub(super) fn names(&self, field: &str) -> bool {
        self.named.iter().any(|path| is_within(path, field))
    }

    fn names_any(&self, fields: &[&str]) -> bool {
        fields.iter().any(|field| self.names(field))
    }

    /// Returns whether a named path starts with `prefix`, which may end within a field's name.
    fn names_prefix(&self, prefix: &str) -> bool {
        self.named.iter().any(|path| path.starts_with(prefix))
    }

    fn names_option_for(&self, purpose: Purpose) -> bool {
        self.declared.option_for(purpose).is_some_and(|name| self.names(&format!("strategy.options.{name}")))
    }

    fn names_only(&self, fields: &[&str]) -> bool {
        self.named.iter().all(|path| fields.iter().any(|field| is_within(path, field)))
    }

    fn named_options(&self) -> impl Iterator<Item = (&String, &Json)> {
        let options = self.scenario.variants[0].strategy.options.iter();
        options.filter(|(name, _)| self.names(&format!("strategy.options.{name}")))
    }

    /// Returns the names of the options that must not be drawn.
    pub(super) fn options(&self) -> Vec<String> {
        self.named_options().map(|(name, _)| name.clone()).collect()
    }

    /// Returns the number of servers, unless nothing that the user has named can depend on it.
    pub(in crate::campaign) fn size(&self) -> Option<u16> {
        let is_free = |path: &String| {
            path == "fault_plan" || SIZE_INDEPENDENT.iter().any(|field| is_within(path, field))
        };
        (!self.named.iter().all(is_free)).then(|| servers(&self.scenario, self.mode.cluster))
    }

    /// Returns whether the generator's deadlines and its knowledge of the nodes' roles still hold.
    fn leaves_timing_free(&self) -> bool {
        self.names_only(&["cluster.nodes", "strategy.options"])
            && servers(&self.scenario, self.mode.cluster) >= 3
            && !self.names_timers_or_roles()
            && self.named_options().all(|(_, value)| !value.is_array())
    }

    /// Returns whether the probes of the mode's classic scenarios must succeed.
    fn allows_scripted_probes(&self) -> bool {
        self.names_only(&["cluster.nodes"]) && self.has_standard_nodes()
    }

    /// Returns whether the generator can meet the timing assumptions of a lock.
    pub(super) fn allows_timing_check(&self) -> bool {
        let changes_timing = TIMING_PREFIXES.iter().any(|prefix| self.names_prefix(prefix));
        !changes_timing && !self.fixes_latency() && !self.has_loss() && self.has_standard_nodes()
    }

    /// Returns the user's scenario, if its nodes and options are those of every run.
    pub(in crate::campaign) fn own_cluster(&self) -> Option<&Scenario> {
        self.size().map(|_| &self.scenario)
    }

    /// Returns whether a fault with this effect would leave the clocks as the user has named them.
    pub(super) fn allows(&self, effect: FaultEffect) -> bool {
        let names_other_than =
            |field: &str| self.named.iter().any(|path| path.starts_with("cluster.clock") && path != field);
        match effect {
            FaultEffect::WallClock => !names_other_than("cluster.clock_drift_ppm"),
            FaultEffect::ClockRate => !names_other_than("cluster.clock_skew"),
            _ => true,
        }
    }

    /// Returns whether every run has the user's clients. Faults, links and settings may refer to a client by its name.
    pub(super) fn keeps_clients(&self) -> bool {
        self.names_any(&[
            "clients.name",
            "clients.count",
            "clients.streams",
            "clients.workload.rate",
            "clients.retry",
        ]) || self.fixes_schedule()
            || !self.scenario.cluster.network.exceptions.is_empty()
    }

    pub(super) fn heals(&self) -> Option<bool> {
        self.names("recovery.heal").then_some(self.scenario.recovery.heal)
    }

    pub(super) fn fixes_faults(&self) -> bool {
        self.names_any(&["faults", "fault_plan"])
    }

    /// Returns whether the user has named when faults happen, and not only their kinds.
    fn fixes_schedule(&self) -> bool {
        self.names("faults") || self.names_prefix("fault_plan.")
    }

    /// Returns whether a run has the named faults at the pace of the user's scenario, and lasts as long.
    pub(super) fn keeps_pace(&self, draft: &Draft) -> bool {
        self.scenario.fault_plan.has_recurring()
            && self.fixes_faults()
            && draft.rng(Stream::Pace).percent(OWN_PACE_PERCENT)
    }

    /// Returns whether the data type and the keys are the user's.
    pub(super) fn fixes_data(&self) -> bool {
        self.names_any(&["model", "initial", "keys", "clients.workload", "clients.operations"])
    }

    /// Returns the factor by which the user's delays exceed the generator's.
    pub(super) fn slowdown(&self) -> u64 {
        let cluster = &self.scenario.cluster;
        let network = &cluster.network;
        let links = network.exceptions.values().chain([&network.between_nodes, &network.with_clients]);
        let disks = cluster.disks.iter().flat_map(|disk| [&disk.sync, &disk.write]);
        let median = |delay: &Distribution| delay.sample([u64::MAX / 2; 2]);
        let delays = links
            .map(|link| &link.latency)
            .chain(disks)
            .map(|delay| median(delay).0.div_ceil(NOMINAL_DELAY.0));
        delays.max().unwrap_or(1).max(1)
    }

    /// Returns the time to recover, which grows with the user's delays and timeouts.
    fn settle(&self, drawn: VirtualDuration, slowdown: u64) -> VirtualDuration {
        if self.names("recovery.settle") {
            return self.scenario.recovery.settle;
        }
        let is_usual = !self.fixes_faults() && self.breaks(Assumption::Deadlines, 1).is_none();
        let links = &self.scenario.cluster.network.exceptions;
        let attempts = if self.has_loss() && !links.is_empty() { 5 } else { 1 };
        if is_usual { drawn } else { SETTLE }.saturating_mul(attempts * slowdown)
    }

    /// Overrides everything on which the faults depend: the cluster, the strategy, the duration and the clients.
    pub(super) fn apply(&self, draft: &mut Draft) {
        let given = &self.scenario;
        let scenario = &mut draft.scenario;
        let variant = &mut scenario.variants[0];
        variant.name.clone_from(&given.variants[0].name);
        variant.strategy.weakenings.clone_from(&given.variants[0].strategy.weakenings);
        scenario.engine = given.engine;
        scenario.simulation = given.simulation;
        scenario.measurement = given.measurement;
        scenario.presets.clone_from(&given.presets);
        scenario.allow_idle.clone_from(&given.allow_idle);
        scenario.known_failures.clone_from(&given.known_failures);
        scenario.checks.clone_from(&given.checks);
        scenario.steps.clone_from(&given.steps);
        let variant = &mut scenario.variants[0];
        // The template already has the size, and nothing else is named.
        if self.allows_scripted_probes() {
            return;
        }
        let fifo = scenario.cluster.network.between_nodes.fifo;
        let latency = scenario.cluster.network.between_nodes.latency.clone();
        let disk = scenario.cluster.disks[0].clone();
        if self.size().is_some() {
            variant.strategy.options.clone_from(&given.variants[0].strategy.options);
            if scenario.cluster.nodes != given.cluster.nodes {
                // The delayed boot refers to the template's nodes.
                scenario.faults.clear();
            }
            scenario.cluster.clone_from(&given.cluster);
        }
        scenario.cluster.network.clone_from(&given.cluster.network);
        if !self.names("cluster.network.fifo") && given.cluster.network.exceptions.is_empty() {
            scenario.cluster.network.between_nodes.fifo = fifo;
        }
        // The user's delays are restored after those of the theme.
        scenario.cluster.network.between_nodes.latency = latency;
        scenario.cluster.disks.fill(disk);
        if !self.leaves_timing_free() {
            scenario.recovery.settle = self.settle(scenario.recovery.settle, draft.slowdown);
        }
        if self.fixes_data() {
            scenario.model = given.model;
            scenario.keys.clone_from(&given.keys);
            scenario.initial.clone_from(&given.initial);
            scenario.initial_by_key.clone_from(&given.initial_by_key);
        }
        if !draft.shape.is_short() {
            return self.apply_to_script(draft);
        }
        self.apply_duration(draft);
        let duration = draft.scenario.duration;
        if self.keeps_pace(draft)
            && !self.names("clients")
            && !self.keeps_clients()
            && self.mode.cluster == Cluster::Alike
        {
            clients::make_many(&mut draft.scenario, &self.mode);
        }
        self.apply_clients(&mut draft.scenario, duration, draft.slowdown);
        if self.stores_sets && !self.fixes_data() {
            let rng = &mut draft.rng(Stream::Workload);
            Operations::Of(Model::Set).assign(&mut draft.scenario, 1, rng);
        }
        if self.names("clients.workload.operations") && !self.names("duration") && !self.fixes_schedule() {
            // The faults hold the clients up, so they get as long again to finish.
            draft.scenario.duration = draft.scenario.duration.saturating_mul(2);
        }
    }

    /// Overrides the clients of a classic scenario, and keeps its probes and its times.
    fn apply_to_script(&self, draft: &mut Draft) {
        let scenario = &mut draft.scenario;
        let generated =
            scenario.clients.iter().take_while(|client| matches!(client.workload, Workload::Generated(_)));
        let probes = scenario.clients.split_off(generated.count());
        self.apply_clients(scenario, divide(draft.window.end.since(VirtualTime::ZERO), 2), 1);
        scenario.clients.extend(probes);

        scenario.fault_plan.entries.retain(|entry| match entry {
            RandomEntry::Recurring(fault) => self.allows(fault.kind.row().effect),
            _ => true,
        });
        if self.omits_commands {
            scenario.operator.clear();
        }
    }

    fn apply_duration(&self, draft: &mut Draft) {
        let drawn = draft.scenario.duration;
        let duration = if self.fixes_timeline() {
            self.scenario.duration
        } else if self.keeps_pace(draft) {
            self.scenario.duration.max(self.workload_duration())
        } else {
            drawn.max(self.workload_duration())
        };
        let scale = |time: VirtualTime| {
            let nanos = u128::from(time.0) * u128::from(duration.0) / u128::from(drawn.0);
            VirtualTime(u64::try_from(nanos / 1_000 * 1_000).expect("the time is within the run"))
        };
        // The nodes boot before the first fault.
        draft.window = scale(draft.window.start).max(VirtualTime(2_000_000))..scale(draft.window.end);
        draft.scenario.duration = duration;
    }

    fn apply_clients(&self, scenario: &mut Scenario, duration: VirtualDuration, slowdown: u64) {
        let given = &self.scenario.clients;
        let drawn = std::mem::take(&mut scenario.clients);
        let keeps_clients = self.keeps_clients();
        for index in 0..if keeps_clients { given.len() } else { drawn.len() } {
            let own = &given[index % given.len()];
            let mut client = drawn[index % drawn.len()].clone();
            if keeps_clients {
                client.name.clone_from(&own.name);
            }
            self.apply_requests(own, &mut client, slowdown);
            self.apply_workload(&own.workload, &mut client.workload, duration);
            scenario.clients.push(client);
        }
        // A file describes the streams of a client together.
        for streams in ClientPlan::group_by_process(&scenario.clients).into_iter().filter(|_| keeps_clients) {
            let first = scenario.clients[streams[0].index()].clone();
            for stream in streams {
                let client = &mut scenario.clients[stream.index()];
                if matches!(client.workload, Workload::Generated(_)) {
                    *client = ClientPlan { name: client.name.clone(), ..first.clone() };
                }
            }
        }
    }

    fn apply_requests(&self, own: &ClientPlan, client: &mut ClientPlan, slowdown: u64) {
        // Only the user's scenario knows which of its nodes are workers.
        if self.names("clients.node") || self.mode.cluster == Cluster::Locks && self.size().is_some() {
            client.choice.clone_from(&own.choice);
        }
        client.timeout =
            if self.names("clients.timeout") { own.timeout } else { client.timeout.saturating_mul(slowdown) };
        if self.names("clients.retry") {
            client.retry.clone_from(&own.retry);
        }
    }

    fn apply_workload(&self, own: &Workload, drawn: &mut Workload, duration: VirtualDuration) {
        let (Workload::Generated(own), Workload::Generated(workload)) = (own, &mut *drawn) else {
            return drawn.clone_from(own);
        };
        if self.names("clients.workload.rate") {
            return workload.clone_from(own);
        }
        if self.names("clients.workload.operations") {
            // The other half of the time is for the operations themselves.
            clients::spread(workload, own.operations.into(), divide(duration, 2));
        } else {
            clients::spread(workload, workload.operations.into(), duration);
        }
        if self.names("clients.workload.think_time") {
            workload.think_time.clone_from(&own.think_time);
        }
        if self.fixes_data() {
            let has_same_kinds = own.mix.len() == workload.mix.len()
                && own.mix.iter().all(|(_, kind)| workload.mix.iter().any(|(_, other)| kind == other));
            if self.names("clients.workload.mix") || !has_same_kinds {
                workload.mix.clone_from(&own.mix);
            }
            workload.keys.clone_from(&own.keys);
            workload.values = own.values;
            workload.start = own.start;
        }
        workload.repeats_mix = own.repeats_mix;
    }

    /// Returns the number of nodes that may lose their memory in a drawn scenario.
    fn max_crashed(&self, drawn: &Scenario) -> u16 {
        if self.mode.crashes == Crashes::Restart {
            return u16::MAX;
        }
        let mut servers = servers(drawn, self.mode.cluster);
        if let (Some(lock_servers), Some(_)) = (self.lock_servers, self.size()) {
            servers = servers.min(lock_servers);
        }
        servers.saturating_sub(1) / 2
    }

    /// Removes the kinds of fault that would change something that the user has named.
    pub(super) fn limit(&self, swarm: &mut Swarm, draft: &Draft) {
        let heals = draft.scenario.recovery.heal;
        swarm.timeout = swarm.timeout.saturating_mul(draft.slowdown);
        swarm.max_crashed = swarm.max_crashed.min(self.max_crashed(&draft.scenario));
        if !self.allows(FaultEffect::ClockRate) {
            swarm.max_drift_ppm = 0;
        }
        // Restoring the members would prolong the run.
        let fixes_members = self.names_option_for(Purpose::Voters)
            || self.names_option_for(Purpose::Learners)
            || heals && self.names("duration");
        swarm.kinds.retain(|kind| match kind {
            _ if self.fixes_faults() => false,
            _ if kind.effect().is_some_and(|effect| !self.allows(effect)) => false,
            Kind::Membership if fixes_members => false,
            _ => !(COMMANDS.contains(kind) && (self.names("operator") || self.omits_commands)),
        });
    }

    /// Overrides whatever a theme has drawn in place of the user's values.
    pub(super) fn restore(&self, draft: &mut Draft) {
        self.apply_environment(draft);
        if !draft.shape.is_short() || self.fixes_timeline() {
            return;
        }

        let given = self.scenario.clients.iter().cycle();
        for (client, own) in draft.scenario.clients.iter_mut().zip(given) {
            self.apply_requests(own, client, 1);
            let (Workload::Generated(workload), Workload::Generated(own)) =
                (&mut client.workload, &own.workload)
            else {
                continue;
            };
            if self.names("clients.workload.operations") {
                let span = divide(max_think_time(workload).saturating_mul(workload.operations.into()), 2);
                clients::spread(workload, own.operations.into(), span);
            }
            if self.names("clients.workload.think_time") {
                workload.think_time.clone_from(&own.think_time);
            }
            if self.names("clients.workload.mix") {
                workload.mix.clone_from(&own.mix);
            }
        }
    }

    /// Overrides the drawn delays, faults and commands.
    fn apply_environment(&self, draft: &mut Draft) {
        let given = &self.scenario;
        let scenario = &mut draft.scenario;
        let network = &mut scenario.cluster.network;
        // The exceptions have inherited their other settings from the default links.
        let has_exceptions = !network.exceptions.is_empty();
        if has_exceptions || self.names_any(&["cluster.network.latency", "cluster.network.jitter"]) {
            network.between_nodes.latency.clone_from(&given.cluster.network.between_nodes.latency);
        }
        if has_exceptions || self.names_prefix("cluster.network.client") {
            network.with_clients.clone_from(&given.cluster.network.with_clients);
        }
        if self.names_any(&["cluster.disk", "cluster.disks"]) {
            scenario.cluster.disks.clone_from(&given.cluster.disks);
        }
        if self.names("operator") {
            scenario.operator.clone_from(&given.operator);
        }
        if self.fixes_faults() {
            scenario.faults.clone_from(&given.faults);
        }
        if self.fixes_schedule() {
            scenario.fault_plan.clone_from(&given.fault_plan);
            draft.window.end = VirtualTime::ZERO + scenario.duration;
        } else {
            let rng = &mut draft.rng(Stream::Given);
            self.apply_plan(given.fault_plan.clone(), draft, rng);
        }
    }

    /// Keeps the clock skew and drift of a plan and, if the user has named them, its kinds of fault.
    fn apply_plan(&self, plan: FaultPlan, draft: &mut Draft, rng: &mut Rng) {
        let keeps_pace = self.keeps_pace(draft);
        let scenario = &mut draft.scenario;
        let nodes = u16::try_from(scenario.cluster.nodes.len()).expect("nodes are numbered with 16 bits");
        let (mut kinds, lasting): (Vec<_>, Vec<_>) =
            plan.entries.into_iter().partition(|entry| matches!(entry, RandomEntry::Recurring(_)));
        let name = |endpoint| scenario.endpoint_name(endpoint).to_owned();
        let topology = Topology { nodes, clients: &[], regions: Vec::new(), name: &name };
        let offsets =
            FaultPlan { entries: lasting, ..FaultPlan::default() }.generate(draft.seed, &topology).faults;
        let offsets = crate::shrink::effective_faults(offsets, scenario);
        scenario.faults.splice(0..0, offsets);
        if !self.fixes_faults() || kinds.is_empty() || draft.window.is_empty() {
            return;
        }
        for kind in kinds.iter_mut().filter(|_| !keeps_pace) {
            let RandomEntry::Recurring(fault) = kind else { continue };
            let mean = rng.millis(60, 700).saturating_mul(draft.slowdown);
            fault.interval = Interval::Every(Distribution::Exponential { mean });
            if !fault.kind.is_instantaneous() {
                fault.lasting = Distribution::Exponential { mean: divide(mean, rng.pick(&[2, 2, 4, 30])) };
            }
        }
        let max_crashed = self.max_crashed(scenario).min(nodes);
        let window = &draft.window;
        scenario.fault_plan = FaultPlan {
            entries: kinds,
            from: window.start,
            until: window.end,
            max_down: Some(nodes),
            max_crashed,
        };
        scenario.fault_plan.normalize(nodes);
    }
}
