//! The generators that turn a campaign's seeds into scenarios.

use std::ops::Range;
use std::sync::OnceLock;

use anachron_scenario::{Check, Checks, Expectation, ExpectedVerdict, Model, Scenario, Variant};
use anachron_sim::plan::{Assumption, FaultEffect, FaultPlan};
use anachron_sim::{Distribution, Fault, NodeChoice, OperationKind, Workload};
use anachron_strategies::feature::FeatureDraw;
use anachron_strategies::mode::{Clocks, Cluster, Consistency, Convergence, Level, Retries};
use anachron_strategies::rng::{Rng, Stream};
use anachron_strategies::{Declared, Mode};
use anachron_vocabulary::{Endpoint, OperatorCommand, VirtualDuration, VirtualTime};

use super::behavior::{Behavior, message_types, recovery_messages};
use super::focus::Focus;
use super::support::{Prepare, Support};
use super::trial::{ProgramTrial, Trial};
use super::{CHAOS_VERSION, CampaignScenario, workload};
use crate::assess::removed_nodes;
use crate::events::{broadcast, schedule};
use crate::swarm::{Kind, Swarm};

/// The way in which a campaign generates operations and faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Generator {
    /// [Swarm testing](crate::swarm): each seed selects a few kinds of fault, and its own rates, latencies
    /// and clients. Short runs, which are cheap, are mixed with long ones, which also check liveness and
    /// convergence.
    Swarm,
    /// Every seed injects most kinds of fault independently, at fixed rates, in a long run.
    Classic,
    /// Extends `Swarm` with every operation that the strategy supports, several keys, process kills that are
    /// followed by a power loss, and the loss of a disk if the strategy tolerates it.
    Full,
    /// Extends `Full` with the strategy's options, with runs in which only a quorum is healthy, and with checks of everything that
    /// the drawn configuration promises. Some of its runs are as plain as those of `Full`.
    #[default]
    Chaos,
}

impl Generator {
    /// The generators, with their names on the command line and in JSON.
    pub const NAMED: [(&'static str, Self); 4] =
        [("chaos", Self::Chaos), Self::PLAIN[0], Self::PLAIN[1], Self::PLAIN[2]];

    /// The generators that draw no options.
    pub const PLAIN: [(&'static str, Self); 3] = [("full", Self::Full), Self::ALL[0], Self::ALL[1]];

    /// The generators that differ in how they schedule faults.
    pub const ALL: [(&'static str, Self); 2] = [("swarm", Self::Swarm), ("classic", Self::Classic)];

    /// Returns the generator's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Swarm => "swarm",
            Self::Classic => "classic",
            Self::Full => "full",
            Self::Chaos => "chaos",
        }
    }

    /// Returns the generator that has this [`name`](Self::name). `chaos3` and its stored name are other spellings of `chaos`.
    pub fn from_name(name: &str) -> Option<Self> {
        let mut names = Self::NAMED.into_iter().chain([("chaos3", Self::Chaos)]);
        names
            .find_map(|(known, generator)| (known == name).then_some(generator))
            .or_else(|| Self::from_stored_name(name))
    }

    /// Returns the name under which a file records the generator. It changes whenever the runs do.
    pub fn stored_name(self) -> String {
        if self.is_chaos() { format!("chaos{CHAOS_VERSION}") } else { self.name().to_owned() }
    }

    /// Returns the generator that has this [`stored_name`](Self::stored_name).
    pub fn from_stored_name(name: &str) -> Option<Self> {
        Self::NAMED
            .into_iter()
            .map(|(_, generator)| generator)
            .find(|generator| generator.stored_name() == name)
    }

    /// Returns the option that selects a generator by its stored name, which this build need not have.
    pub fn option_for(name: &str) -> String {
        match name.strip_prefix("chaos") {
            _ if name == Self::Chaos.stored_name() => "--chaos".to_owned(),
            Some(version) => format!("--chaos={version}"),
            None => format!("--generator={name}"),
        }
    }

    /// Returns whether this is the chaos generator.
    pub fn is_chaos(self) -> bool {
        self == Self::Chaos
    }

    /// Returns the engine version of the generator's scenarios.
    pub fn engine(self) -> u32 {
        if self.is_chaos() { anachron_scenario::LATEST_ENGINE } else { crate::ENGINE }
    }
}

/// The shape of a swarm run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Profile {
    /// A run of at most a few seconds, with faults until the end. Only safety is checked.
    Short,
    /// Like `Short`, followed by healing and one probe.
    ShortHealed,
    /// The classic scenario and its probes, with swarm faults instead of its fault plan.
    Long,
    /// The classic scenario with its own fault plan, which exposes a few bugs sooner than swarm faults do.
    Classic,
}

/// The first choices of a run, on which the others depend.
#[derive(Clone, Copy)]
pub(super) struct Shape {
    pub(super) profile: Profile,
    pub(super) focus: Focus,
    /// The index of the classic scenario from which the run is derived.
    pub(super) template: usize,
}

impl Shape {
    pub(super) fn is_short(self) -> bool {
        matches!(self.profile, Profile::Short | Profile::ShortHealed)
    }
}

/// The time that the operator gets to restore the membership after the faults.
const RESTORE_PERIOD: VirtualDuration = VirtualDuration::millis(1_400);

/// Values that are computed on first use and shared by all seeds.
#[derive(Default)]
pub(super) struct Cache {
    /// The templates without the clients, faults and operator actions that short runs omit.
    short_templates: OnceLock<Vec<Scenario>>,
    behavior: OnceLock<Behavior>,
    message_types: OnceLock<Vec<String>>,
    recovery_messages: OnceLock<Vec<String>>,
    pub(super) support: OnceLock<Support>,
    /// The features that the mode and the user's values allow.
    pub(super) features: OnceLock<Vec<&'static FeatureDraw>>,
    pub(super) trial: OnceLock<Trial>,
    pub(super) program_trial: OnceLock<ProgramTrial>,
    pub(super) notes: OnceLock<std::sync::Arc<[anachron_findings::coverage::SearchNote]>>,
}

/// Generates the swarm scenarios of a mode from its classic ones.
pub(super) struct SwarmScenarios<'a> {
    pub(super) mode: &'a Mode,
    pub(super) templates: &'a [CampaignScenario],
    /// Returns the first template's experiment without any injected bug, so that a bug does not change the
    /// generated scenarios.
    pub(super) prepare_without_bugs: &'a dyn Fn() -> Option<crate::Experiment>,
    pub(super) cache: &'a Cache,
    pub(super) declared: Declared,
    pub(super) trial: Trial,
}

impl SwarmScenarios<'_> {
    /// Returns the scenario of a seed, which states its checks.
    pub(super) fn generate(&self, generator: Generator, seed: u64, prepare: Prepare<'_>) -> Scenario {
        let (mut scenario, mut checks, swarm) = self.generate_swarm(seed);
        scenario.id = format!("{}-{}-{seed}", generator.name(), scenario.variants[0].name);
        if generator == Generator::Full {
            let support = self.support(prepare);
            self.vary_workload(&mut scenario, support, self.mode_seed(seed));
            if let Some(swarm) = swarm.filter(|_| !checks.require.contains(&Check::Timing)) {
                support.add_restarts(&mut scenario, &swarm, self.mode_seed(seed));
            }
        } else {
            // `run` and `sweep` fail a swarm scenario that is not linearizable, as they do a classic one.
            checks.require.insert(0, Check::Linearizable);
        }
        scenario.checks = Some(checks);
        scenario
    }

    /// Returns the checks of a scenario whose random faults end at this time, if that is known.
    fn checks(&self, faults_end: Option<VirtualTime>) -> Checks {
        Checks::of_mode(self.mode.name, faults_end, vec![Check::Probes, Check::Promises])
    }

    pub(super) fn support(&self, prepare: Prepare<'_>) -> &Support {
        self.cache.support.get_or_init(|| {
            if self.declared.is_program {
                return Support::of_program(self.declared);
            }
            Support::of(self.mode, self.declared, self.trial.time_scale, &self.templates[0], prepare)
        })
    }

    pub(super) fn behavior(&self) -> &Behavior {
        self.cache.behavior.get_or_init(|| match self.trial.program {
            Some(trial) => Behavior::without_commands(trial.reports_roles),
            None => Behavior::observe(self.prepare_without_bugs, self.trial.time_scale),
        })
    }

    pub(super) fn recovery_messages(&self) -> &[String] {
        self.cache
            .recovery_messages
            .get_or_init(|| recovery_messages(self.prepare_without_bugs, self.trial.time_scale))
    }

    pub(super) fn vary_workload(&self, scenario: &mut Scenario, support: &Support, seed: u64) {
        if let Some(operations) = &support.operations {
            workload::vary(scenario, operations, &mut Rng::unscaled(seed, Stream::Workload));
            if self.mode.convergence() == Convergence::MajorityAgrees {
                workload::probe_every_key(scenario);
            }
        }
    }

    /// Returns the swarm scenario of a seed, its checks and, unless it has a fault plan, the limits of its faults.
    fn generate_swarm(&self, seed: u64) -> (Scenario, Checks, Option<Swarm>) {
        let mode_seed = self.mode_seed(seed);
        let rng = &mut Rng::unscaled(mode_seed, Stream::Scenario);
        let shape = self.sample_shape(rng);
        let (mut scenario, window) = self.instantiate(shape, rng);
        scenario.variants[0].seed = seed;
        let plan = &self.templates[shape.template].scenario.fault_plan;
        if plan.is_empty() || shape.profile == Profile::Classic {
            // Clock skew alone says nothing about when faults end.
            let random_faults = &scenario.fault_plan;
            let faults_end = random_faults.has_recurring().then_some(random_faults.until);
            return (scenario, self.checks(faults_end), None);
        }
        let mut swarm = self.swarm(&scenario, shape, window, self.behavior(), rng);
        vary_options(&mut scenario.variants[0], shape.profile, rng);
        if !shape.is_short() && !has_learners(self.declared, &scenario) && rng.percent(35) {
            scenario.operator.clear();
        }
        let meets_timing_assumptions = self.inject(&mut scenario, &mut swarm, mode_seed, true, rng);
        if scenario.recovery.heal && !has_learners(self.declared, &scenario) {
            restore_membership(&mut scenario, swarm.window.end);
        }
        super::chaos::promote_one_standby(self.declared, &mut scenario);
        scenario.setup = describe_setup(&scenario, shape.profile, swarm.window.end);
        "The scenario depends on the seed in its ID. Another `--seed` changes only latencies and timeouts."
            .clone_into(&mut scenario.result);
        let mut checks = self.checks(Some(swarm.window.end));
        checks.require.extend(meets_timing_assumptions.then_some(Check::Timing));
        (scenario, checks, Some(swarm))
    }

    pub(super) fn sample_shape(&self, rng: &mut Rng) -> Shape {
        let profile = rng.choose(&[
            (Profile::Short, 41),
            (Profile::ShortHealed, 43),
            (Profile::Long, 8),
            (Profile::Classic, 8),
        ]);
        // A majority is certain to agree only after a write has completed. Only a long run has probe clients
        // that make sure of that, so a short run cannot check this kind of convergence.
        let can_heal_early = self.mode.convergence() != Convergence::MajorityAgrees;
        let profile =
            if profile == Profile::ShortHealed && !can_heal_early { Profile::Short } else { profile };
        let is_short = matches!(profile, Profile::Short | Profile::ShortHealed);
        let focus = if is_short {
            rng.choose(&[(Focus::None, 55), (Focus::Burst, 12), (Focus::Elections, 33)])
        } else {
            Focus::None
        };
        // The templates are normally clusters of five, three and four nodes and, for Raft, one with learners.
        // The index wraps around if there are fewer.
        let index = if is_short {
            rng.choose(&[(0, 12), (1, 70), (2, 12), (3, 5)])
        } else {
            rng.choose(&[(0, 20), (1, 49), (2, 22), (3, 10)])
        };
        Shape { profile, focus, template: index % self.templates.len() }
    }

    /// Returns a copy of a template with the clients and the length of a shape, and the window for its random faults.
    pub(super) fn instantiate(&self, shape: Shape, rng: &mut Rng) -> (Scenario, Range<VirtualTime>) {
        let template = &self.templates[shape.template].scenario;
        let short_templates =
            || self.templates.iter().map(|template| to_short_template(&template.scenario)).collect();
        let mut scenario = if shape.is_short() {
            &self.cache.short_templates.get_or_init(short_templates)[shape.template]
        } else {
            template
        }
        .clone();
        if shape.profile == Profile::Long {
            scenario.fault_plan = FaultPlan::default();
        }
        let window = match &template.fault_plan {
            plan if plan.is_empty() => VirtualTime::ZERO..VirtualTime::ZERO + scenario.duration,
            _ if shape.is_short() => {
                self.shorten(&mut scenario, shape.profile == Profile::ShortHealed, shape.focus, rng)
            }
            plan => plan.from..plan.until,
        };
        (scenario, window)
    }

    /// Returns the limits of the faults that the mode tolerates, and that can affect a strategy with this behaviour.
    pub(super) fn swarm(
        &self,
        scenario: &Scenario,
        shape: Shape,
        window: Range<VirtualTime>,
        behavior: &Behavior,
        rng: &mut Rng,
    ) -> Swarm {
        let Shape { profile, focus, template } = shape;
        let mut swarm = Swarm::new(scenario, window);
        let plan = &self.templates[template].scenario.fault_plan;
        if !plan.is_empty() {
            swarm.max_crashed = plan.max_crashed;
        }
        swarm.has_leader = behavior.has_leader;
        swarm.kinds.retain(|kind| !behavior.ignored.contains(kind));
        focus.apply(&mut swarm, rng);
        if let Some(trial) = self.trial.program {
            swarm.kinds.retain(|&kind| trial.allows_kind(kind));
        } else if focus == Focus::None && rng.percent(20) {
            swarm.message_types.clone_from(
                self.cache
                    .message_types
                    .get_or_init(|| message_types(self.prepare_without_bugs, self.trial.time_scale)),
            );
        }
        if profile != Profile::Short {
            // The queue of a narrow link may take many seconds to drain, during which the network is not yet healed.
            swarm.kinds.retain(|&kind| kind != Kind::NarrowLink);
        }
        if let Clocks::DriftWithin(ppm) = self.mode.clocks {
            swarm.max_drift_ppm = i32::try_from(ppm).unwrap_or(i32::MAX).min(swarm.max_drift_ppm);
            swarm.kinds.retain(|&kind| {
                !kind.violates(Assumption::BoundedDrift) && (kind != Kind::ClockDrift || ppm > 0)
            });
        }
        // The final probes of the cluster with learners depend on its membership and its operator.
        if has_learners(self.declared, scenario) && profile != Profile::Short
            || self.mode.cluster != Cluster::Alike
        {
            swarm.kinds.retain(|&kind| kind != Kind::Membership);
        }
        swarm
    }

    /// Adds the delays and faults of a seed, and returns whether they meet the mode's timing assumptions.
    pub(super) fn inject(
        &self,
        scenario: &mut Scenario,
        swarm: &mut Swarm,
        seed: u64,
        may_be_on_time: bool,
        rng: &mut Rng,
    ) -> bool {
        let has_timing_assumptions =
            matches!(self.mode.promise, Consistency::Less { level: Level::OnTime, .. });
        let meets_timing_assumptions = has_timing_assumptions && may_be_on_time && rng.percent(50);
        if meets_timing_assumptions {
            swarm.targets = self.server_count(scenario);
            swarm
                .kinds
                .retain(|&kind| !kind.is_crash() && !kind.effect().is_some_and(FaultEffect::changes_clock));
        }
        swarm.vary_environment(scenario, seed);
        if meets_timing_assumptions {
            // A lock service's worker leaves a margin for clock drift, and its write must reach the protected
            // resource within that margin.
            scenario.cluster.network.between_nodes.latency =
                Distribution::Constant(VirtualDuration::micros(200));
            delay_responses_to_workers(scenario, swarm, rng);
            // Under many faults, the workers rarely acquire the lock.
            swarm.max_patterns = rng.choose(&[(0, 35), (2, 30), (usize::MAX, 35)]);
        }
        swarm.add_faults(scenario, seed);
        meets_timing_assumptions
    }

    /// Returns the seed from which the mode's scenario is sampled.
    ///
    /// A campaign runs the same seeds in every mode. The modes of a strategy share most of their code, so they would repeat each
    /// other's tests if they had the same faults.
    pub(super) fn mode_seed(&self, seed: u64) -> u64 {
        mix(seed, self.mode.name)
    }

    /// Returns the number of replicas or lock servers.
    pub(super) fn server_count(&self, scenario: &Scenario) -> u16 {
        // A cluster with no servers consists of only the auxiliary nodes, such as a lock service's workers.
        let auxiliary_nodes = self.mode.cluster.names(0).len();
        u16::try_from(scenario.cluster.nodes.len() - auxiliary_nodes)
            .expect("nodes are numbered with 16 bits")
    }

    /// Turns a classic scenario into a short one with random clients, and returns the window for its faults.
    fn shorten(
        &self,
        scenario: &mut Scenario,
        heals: bool,
        focus: Focus,
        rng: &mut Rng,
    ) -> Range<VirtualTime> {
        scenario.duration = focus.sample_duration(rng);
        scenario.recovery.heal = heals;
        let expect = &mut scenario.variants[0].expect;
        *expect = Expectation {
            converges: expect.converges.filter(|_| heals),
            stalls: Some(true),
            ..Expectation::new(ExpectedVerdict::Linearizable)
        };
        // The template has seven clients, the last three of which are the concurrent streams of one client.
        scenario.clients.truncate(rng.choose(&[(2, 21), (3, 30), (4, 33), (7, 16)]));
        let think_time = focus.sample_think_time(rng);
        let timeout_percent = focus.sample_timeout_percent(rng);
        // A write overwrites the evidence of earlier ones, whereas a lost or repeated append is visible in
        // every later read.
        let uses_list = self.supports_lists(scenario) && rng.percent(49);
        if uses_list {
            (scenario.model, scenario.keys) = (Model::List, vec![Model::List.default_key().to_owned()]);
        }
        // With few attempts, a rejection is often the final outcome, so the history exposes a request that
        // was rejected but took effect.
        let attempts = rng.choose(&[(1, 15), (3, 15), (20, 70)]);
        let uses_one_node = rng.percent(10);
        let shared_node = rng.index(scenario.cluster.nodes.len());
        for client in &mut scenario.clients {
            let Workload::Generated(workload) = &mut client.workload else { continue };
            workload.operations =
                u32::try_from(scenario.duration.0 / think_time.0 + 1).expect("the run is short");
            workload.think_time =
                Distribution::Uniform { low: VirtualDuration::ZERO, high: think_time.saturating_mul(2) };
            if let [(first, _), (second, _)] = &mut workload.mix[..] {
                [*first, *second] = rng.choose(&[([1, 1], 55), ([1, 6], 20), ([6, 1], 25)]);
            }
            for (_, kind) in
                workload.mix.iter_mut().filter(|(_, kind)| uses_list && *kind == OperationKind::Write)
            {
                *kind = OperationKind::Append;
            }
            client.retry.attempts = attempts;
            client.timeout = VirtualDuration::micros(client.timeout.0 / 100_000 * timeout_percent);
            // Weaker guarantees may require a client to stay with its node, so a sticky client can only become
            // a fixed one.
            if let NodeChoice::RoundRobin(nodes) | NodeChoice::Sticky(nodes) = &client.choice
                && uses_one_node
            {
                client.choice = NodeChoice::Fixed(nodes[shared_node % nodes.len()]);
            } else if let NodeChoice::RoundRobin(nodes) = &mut client.choice {
                let first = rng.index(nodes.len());
                nodes.rotate_left(first);
                client.choice = match rng.index(5) {
                    0 => NodeChoice::Fixed(nodes[0]),
                    1 => NodeChoice::Leader(nodes.clone()),
                    _ => continue,
                };
            }
        }
        VirtualTime(2_000_000)..VirtualTime::ZERO + scenario.duration
    }

    /// Returns whether a scenario's register can be replaced with a list. This requires a replicated state
    /// machine, in a mode that is linearizable and allows clients to retry a request.
    fn supports_lists(&self, scenario: &Scenario) -> bool {
        // Every description has that data type by default, so the trial must confirm a custom one.
        let is_confirmed = self.declared.built_in_name().is_some()
            || self.cache.support.get().is_some_and(Support::includes_lists);
        self.declared.data_type(&scenario.variants[0].strategy)
            == Some(anachron_strategies::DataType::StateMachine)
            && is_confirmed
            && scenario.model == Model::Register
            && self.mode.is_linearizable()
            && self.mode.retries == Retries::SameRequest
    }
}

/// Derives another seed from a seed and a text.
pub(super) fn mix(seed: u64, text: &str) -> u64 {
    text.bytes().fold(seed, |hash, byte| hash.rotate_left(5) ^ u64::from(byte))
}

fn has_learners(declared: Declared, scenario: &Scenario) -> bool {
    let option = declared.option_for(anachron_strategies::Purpose::Learners);
    option.is_some_and(|name| scenario.variants[0].strategy.options.contains_key(name))
}

/// Delays the responses that the workers of a lock service receive from the lock servers and from the resource.
///
/// The timing assumptions allow this, because a worker checks its lock's expiry after each response. Late responses expose a
/// worker that overestimates how long its lock is valid.
fn delay_responses_to_workers(scenario: &mut Scenario, swarm: &Swarm, rng: &mut Rng) {
    let nodes: Vec<Endpoint> = scenario.node_ids().map(Endpoint::Node).collect();
    let (servers, others) = nodes.split_at(swarm.targets.into());
    let Some((&resource, workers)) = others.split_first() else { return };
    for &worker in workers {
        for from in [servers.to_vec(), vec![resource]] {
            // A short delay fits within a round of Redlock, and a long one is close to a lock's time to live.
            let delay = Distribution::Constant(rng.choose_millis(&[(35, 45), (110, 55)]));
            // Some responses stay fast, or a slow worker would lose every race for the lock.
            let extra =
                Distribution::Mixture(vec![(1, Distribution::Constant(VirtualDuration::ZERO)), (2, delay)]);
            let fault = Fault::Slow { from, to: vec![worker], extra };
            schedule(scenario, fault, swarm.window.start, Some(swarm.window.end));
        }
    }
}

/// Sometimes flips an option of a built-in strategy, so that both of its settings are tested. The option does not
/// affect the guarantees that the run checks.
fn vary_options(variant: &mut Variant, profile: Profile, rng: &mut Rng) {
    let (option, value, percent) = match variant.strategy.name.as_str() {
        "raft" => ("pipelining", true, 10),
        // Liveness depends on `check_quorum`, but safety must hold without it.
        "viewstamped" if profile == Profile::Short => ("check_quorum", false, 60),
        _ => return,
    };
    if rng.percent(percent) {
        variant.strategy.options.insert(option.to_owned(), value.into());
    }
}

/// Returns a copy of a classic scenario without its probe clients, operator actions and faults, except for the
/// delayed boot.
fn to_short_template(template: &Scenario) -> Scenario {
    let mut scenario =
        Scenario { fault_plan: FaultPlan::default(), operator: Vec::new(), ..template.clone() };
    scenario.clients.retain(|client| matches!(client.workload, Workload::Generated(_)));
    // Keep only the first fault, which delays the boot of all nodes by 1 ms.
    scenario.faults.truncate(1);
    scenario
}

/// Makes every node a voter again after the faults, if the operator has removed any.
///
/// A command may be lost or rejected, and a strategy may support only one of `SetVoters` and `AddVoter`, so both
/// are sent repeatedly. The scenario is extended if necessary.
pub(super) fn restore_membership(scenario: &mut Scenario, after: VirtualTime) {
    let removed = removed_nodes(scenario);
    if removed.is_empty() {
        return;
    }
    let mut commands = vec![OperatorCommand::SetVoters { voters: scenario.node_ids().collect() }];
    commands.extend(removed.into_iter().map(|node| OperatorCommand::AddVoter { node }));
    let times = (0..RESTORE_PERIOD.0).step_by(50_000_000).map(|offset| after + VirtualDuration(offset));
    for (at, command) in times.zip(commands.iter().cycle()) {
        broadcast(scenario, command, at);
    }
    anachron_sorted::by_key(&mut scenario.operator, |action| action.at);
    scenario.duration = scenario.duration.max((after + RESTORE_PERIOD).since(VirtualTime::ZERO));
}

/// Returns the description of a swarm scenario whose faults last until `end`.
fn describe_setup(scenario: &Scenario, profile: Profile, end: VirtualTime) -> String {
    let afterwards = match profile {
        Profile::Short => "",
        Profile::ShortHealed => " Then all faults are healed.",
        Profile::Long | Profile::Classic => {
            " Then all faults are healed, and additional clients send requests to every node, before and after a leader change."
        }
    };
    let nodes = scenario.cluster.nodes.len();
    format!(
        "Clients send requests to a cluster of {nodes} while random faults are injected until {end}.{afterwards}"
    )
}
