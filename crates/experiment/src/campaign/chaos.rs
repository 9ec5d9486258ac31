//! Draws everything about a run that the user has not named.
//!
//! This generator runs the stages of the [full generator](Generator::Full), overrides their choices with the user's, and
//! adds the strategy's options and the runs that test liveness. Each scenario lists its own [`Checks`], so it can be saved and shrunk.

mod ambush;
mod clients;
mod echoes;
mod fault_model;
mod features;
mod given;
mod held;
mod liveness;
mod notes;
mod rehearsal;
mod retries;
mod situations;
mod standby;
mod stretch;
mod takeover;

use std::ops::Range;

use anachron_scenario::{Check, Checks, LATEST_ENGINE, Scenario};
use anachron_sim::plan::FaultKind;
use anachron_sim::{AmbushLimits, Fault, NodeChoice};
use anachron_strategies::feature::FeatureDraw;
use anachron_strategies::mode::{Cluster, Convergence, Retries};
use anachron_strategies::rng::{Rng, Stream};
use anachron_strategies::{Preserve, Purpose};
use anachron_vocabulary::{NodeId, OperatorCommand, VirtualDuration, VirtualTime};
pub(super) use fault_model::find_excess;
use given::Assumption;
pub(super) use given::Given;
pub(super) use standby::promote_one_standby;

use super::Generator;
use super::behavior::Behavior;
use super::focus::Focus;
use super::generator::{Profile, Shape, SwarmScenarios, mix, restore_membership};
use super::support::{Prepare, Support};
use super::workload::probe_every_key;
use crate::assess::removed_nodes;
use crate::events::default_label;
use crate::swarm::{Kind, Swarm};

/// The version of `--chaos` that files record. It increases whenever a change gives a seed another scenario.
pub const CHAOS_VERSION: u32 = 4;

/// The share of its long runs that a node program gets, because each of its steps is slow.
const PROGRAM_PERCENT: u64 = 20;

/// The themes of the runs that are neither ambushes nor plain, and their weights.
const THEMES: &[(Theme, u64)] = &[
    (Theme::Faults, 23),
    (Theme::HeldMessages, 10),
    (Theme::OvertakenRetries, 11),
    (Theme::NoFaults, 2),
    (Theme::Echoes, 5),
    (Theme::Takeover, 5),
    (Theme::PatientClients, 4),
    (Theme::BareQuorum, 10),
    (Theme::FlakyFollower, 3),
    (Theme::SlowRecovery, 2),
    (Theme::Reconfiguration, 2),
    (Theme::Succession, 6),
    (Theme::InterruptedChange, 5),
    (Theme::Amnesia, 10),
    (Theme::Classic, 3),
];

/// The share of ambushes.
const AMBUSH_PERCENT: u64 = 40;

/// The share of plain runs among the others.
const PLAIN_PERCENT: u64 = 35;

/// The share of runs whose operator does not bring back the nodes that it has removed.
const UNRESTORED_PERCENT: u64 = 50;

const FIFO_PERCENT: u64 = 15;

/// The share of runs whose faults start after the first operations. The others test the start of a cluster.
const WARM_UP_PERCENT: u64 = 60;

/// The share of runs with a warm-up whose clients outlast the faults. In the others, no later write can repair a replica.
const COOL_DOWN_PERCENT: u64 = 50;

/// The share of shared schedules that leave the time for a failure detector, instead of promoting nodes.
const UNATTENDED_PERCENT: u64 = 20;

const COMMANDS: [Kind; 4] = [Kind::Promote, Kind::PromoteRepeatedly, Kind::Transfer, Kind::Membership];

/// What a run is aimed at.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Theme {
    /// Recovery from any faults.
    Faults,
    /// The same without quiet periods or drawn options, as in the full generator. Such a run is cheap, and no option masks a bug.
    Plain,
    /// A node gets its old messages again just as it enters a term or boots, several leaders later.
    HeldMessages,
    /// A retried write reaches another node after later writes.
    OvertakenRetries,
    /// Every request of a burst is answered without a retry, and the leader stays while the cluster is idle.
    NoFaults,
    /// A leader is replaced as early as possible, while it can still serve clients.
    Takeover,
    /// A node receives the messages of its previous boot or term.
    Echoes,
    /// After the faults, clients that never give up get their responses.
    PatientClients,
    /// After the faults, as many nodes as the strategy can spare fail for good, and the others serve requests.
    BareQuorum,
    /// The leader stays although a follower keeps failing.
    FlakyFollower,
    /// A follower that was down catches up under load, although its recovery is slow.
    SlowRecovery,
    /// Membership changes complete in a healthy cluster, and keep its leader.
    Reconfiguration,
    /// Nodes lead for a second time.
    Succession,
    /// The leader fails while the members change.
    InterruptedChange,
    /// A bare quorum serves busy clients, and its members restart before the next quorum takes over.
    Amnesia,
    /// A scenario of the classic generator, unchanged.
    Classic,
    /// Faults strike just after a node has acted, and remove what it knows.
    Ambush,
}

impl Theme {
    /// Returns whether the run has the shapes and the faults of the full generator.
    fn has_any_faults(self) -> bool {
        matches!(self, Self::Faults | Self::Plain)
    }
}

/// The scenario of a seed.
pub(super) struct Drawn {
    pub(super) scenario: Scenario,
    /// The states that follow from how it was drawn, and whether it reaches each.
    pub(super) states: Vec<(&'static str, bool)>,
}

/// A scenario that is being drawn.
struct Draft {
    scenario: Scenario,
    seed: u64,
    shape: Shape,
    /// The interval of the random faults.
    window: Range<VirtualTime>,
    checks: Vec<Check>,
    /// The factor by which drawn durations are lengthened to suit a timeline that the user has named.
    slowdown: u64,
    /// The limits of an ambush whose faults are not known yet.
    ambush: Option<AmbushLimits>,
}

impl Draft {
    /// Returns a stream for one stage, so that a stage that depends on the strategy does not change the later ones.
    fn rng(&self, stream: Stream) -> Rng {
        Rng::unscaled(self.seed, stream)
    }
}

pub(super) struct Chaos<'a> {
    pub(super) full: &'a SwarmScenarios<'a>,
    pub(super) support: &'a Support,
    /// The user's scenario. A campaign has none.
    pub(super) given: Option<&'a Given>,
    pub(super) prepare: Prepare<'a>,
}

impl Chaos<'_> {
    pub(super) fn generate(&self, seed: u64) -> Drawn {
        // The variants of a sweep are compared with each other, whereas the modes of a campaign should not repeat each other.
        let drawn_seed = match self.given {
            Some(_) => seed,
            None if !self.full.declared.is_program => mix(seed, self.full.mode.options),
            None => self.full.mode_seed(seed),
        };
        let rng = &mut Rng::unscaled(drawn_seed, Stream::Theme);
        let theme = self.sample_theme(drawn_seed, rng);
        let mut draft = self.compose(drawn_seed, theme, self.sample_feature(drawn_seed, theme), rng);

        if theme == Theme::HeldMessages {
            self.time_release(&mut draft, seed);
        }
        let mut states = self.rehearse_ambush(&mut draft, seed);
        let scenario = self.finish(draft, theme, seed);
        states.extend(self.feature_states(&scenario));
        Drawn { scenario, states }
    }

    /// Draws everything but the faults of an ambush.
    fn compose(&self, seed: u64, theme: Theme, feature: Option<&FeatureDraw>, rng: &mut Rng) -> Draft {
        let mut draft = self.draft(seed, theme, rng);
        self.add_theme(&mut draft, theme);
        if let Some(feature) = feature {
            self.add_operations(&mut draft, feature);
        }
        if let Some(given) = self.given {
            given.restore(&mut draft);
        }

        if !matches!(theme, Theme::Classic | Theme::Plain) && !self.full.declared.is_configured {
            self.draw_options(&mut draft, theme, feature);
        }
        if !self.names("operator") {
            promote_one_standby(self.full.declared, &mut draft.scenario);
        }
        if theme == Theme::BareQuorum {
            self.leave_bare_quorum(&mut draft);
        }
        self.adapt(&mut draft);
        draft
    }

    fn add_theme(&self, draft: &mut Draft, theme: Theme) {
        match theme {
            Theme::Echoes => self.add_echoes(draft),
            Theme::Takeover => self.add_takeovers(draft),
            Theme::Succession => self.add_succession(draft),
            Theme::HeldMessages => self.add_held_messages(draft),
            Theme::OvertakenRetries => self.add_overtaken_retries(draft),
            Theme::Amnesia => self.add_amnesia(draft),
            Theme::Ambush => self.prepare_ambush(draft),
            Theme::InterruptedChange => self.add_interrupted_changes(draft),
            Theme::Faults | Theme::Plain | Theme::PatientClients | Theme::BareQuorum => {
                self.add_faults(draft, theme);
            }
            Theme::NoFaults | Theme::FlakyFollower | Theme::SlowRecovery | Theme::Reconfiguration => {
                self.make_steady(draft);
            }
            Theme::Classic => {}
        }
        match theme {
            Theme::Faults
            | Theme::Plain
            | Theme::Succession
            | Theme::HeldMessages
            | Theme::InterruptedChange
            | Theme::Ambush => {
                self.vary_workload(draft);
            }
            Theme::NoFaults => liveness::add_burst(draft, self.full.mode),
            Theme::PatientClients => self.add_patience(draft),
            Theme::FlakyFollower => self.add_flaky_follower(draft),
            Theme::SlowRecovery => self.add_slow_recovery(draft),
            Theme::Reconfiguration => {
                liveness::add_reconfigurations(draft);
                // The convergence check can skip a removed node only if the strategy reports its members.
                if self.full.declared.protocol.is_none() {
                    let end = VirtualTime::ZERO + draft.scenario.duration;
                    restore_membership(&mut draft.scenario, end);
                }
            }
            Theme::Takeover
            | Theme::Echoes
            | Theme::OvertakenRetries
            | Theme::BareQuorum
            | Theme::Amnesia
            | Theme::Classic => {}
        }
        if self.full.mode.cluster == Cluster::Locks && draft.checks.contains(&Check::Completion) {
            self.address_workers(draft);
        }
        if !theme.has_any_faults() {
            self.favor_swaps(draft);
        }
        if theme == Theme::Faults && draft.shape.is_short() {
            self.add_late_requests(draft);
        }
    }

    pub(super) fn names(&self, path: &str) -> bool {
        self.given.is_some_and(|given| given.names(path))
    }

    /// Returns whether the user has named faults, which may exceed the mode's fault model.
    pub(super) fn has_named_faults(&self) -> bool {
        self.given.is_some_and(Given::fixes_faults) || self.names("cluster.clock_drift_ppm")
    }

    /// Returns the factor by which the strategy and the user's delays are slower than the generator's durations assume.
    fn time_scale(&self) -> u64 {
        // A program's own options are not timeouts, and its trial has covered its arguments.
        let named = self
            .given
            .map(|given| if self.full.declared.is_program { given.slowdown() } else { given.time_scale() });
        self.full.trial.time_scale.max(named.unwrap_or(1))
    }

    fn omits_recovery(&self) -> bool {
        self.given.is_some_and(|given| given.outlasts_timeouts(self.full.trial.time_scale))
    }

    fn sample_theme(&self, seed: u64, rng: &mut Rng) -> Theme {
        let theme = rng.choose(THEMES);
        if self.allows_ambush() && Rng::unscaled(seed, Stream::Ambush).percent(AMBUSH_PERCENT) {
            return Theme::Ambush;
        }
        if rng.percent(PLAIN_PERCENT) {
            return Theme::Plain;
        }
        let is_brief = matches!(theme, Theme::Faults | Theme::Takeover | Theme::Amnesia);
        let is_affordable = !self.full.declared.is_program || is_brief || rng.percent(PROGRAM_PERCENT);
        let is_possible = self.obstacle(theme).is_none();
        if is_affordable && is_possible && self.suits_strategy(theme) { theme } else { Theme::Faults }
    }

    /// Returns whether the strategy has the cluster and the guarantee that a theme is built for.
    fn suits_strategy(&self, theme: Theme) -> bool {
        let mode = self.full.mode;
        let nodes = self.full.templates[0].scenario.cluster.nodes.len();
        match theme {
            // These need duplicates, commands, or reports that Maelstrom's protocol lacks.
            Theme::Classic
            | Theme::Echoes
            | Theme::FlakyFollower
            | Theme::SlowRecovery
            | Theme::Reconfiguration
            | Theme::InterruptedChange
            | Theme::HeldMessages
            | Theme::OvertakenRetries
            | Theme::Ambush
                if self.full.declared.is_program =>
            {
                false
            }
            Theme::BareQuorum | Theme::Echoes | Theme::Succession | Theme::HeldMessages
                if mode.cluster == Cluster::Locks =>
            {
                mode.is_linearizable()
            }
            Theme::Faults | Theme::Plain | Theme::Classic | Theme::NoFaults | Theme::PatientClients => true,
            _ if mode.cluster == Cluster::Locks => false,
            Theme::OvertakenRetries if !self.checks_moving_retries() => false,
            _ if self.given.is_some() => true,
            Theme::BareQuorum | Theme::FlakyFollower | Theme::SlowRecovery | Theme::Reconfiguration => {
                nodes >= 3
            }
            _ => nodes >= 2,
        }
    }

    /// Returns the first assumption of a theme that the user's values break, and what the user has named.
    fn obstacle(&self, theme: Theme) -> Option<(Assumption, &'static str)> {
        let given = self.given?;
        let mut assumptions = theme.assumptions().iter();
        assumptions
            .find_map(|&assumption| Some((assumption, given.breaks(assumption, self.full.trial.time_scale)?)))
    }

    /// Returns whether the probes of the mode's classic scenarios must succeed.
    fn allows_scripted_probes(&self) -> bool {
        self.suits_strategy(Theme::Classic) && self.obstacle(Theme::Classic).is_none()
    }

    /// Draws the cluster, the clients and the length of a run.
    fn draft(&self, seed: u64, theme: Theme, rng: &mut Rng) -> Draft {
        let full_rng = &mut Rng::unscaled(seed, Stream::Scenario);
        let shape = self.sample_shape(theme, rng, full_rng);
        let (mut scenario, window) = self.full.instantiate(shape, full_rng);
        scenario.engine = Some(LATEST_ENGINE);
        scenario.cluster.network.between_nodes.fifo =
            rng.percent(FIFO_PERCENT) && shape.is_short() && theme != Theme::Plain;

        let slowdown = match self.given {
            Some(given) if given.fixes_timeline() => self.time_scale(),
            _ => 1,
        };
        let mut draft = Draft { scenario, seed, shape, window, checks: Vec::new(), slowdown, ambush: None };
        if !shape.is_short() {
            draft.checks.push(Check::Probes);
        } else if theme != Theme::Plain {
            self.add_quiet_periods(&mut draft, rng);
            clients::adapt(&mut draft.scenario, self.full.mode, rng);
        }
        if let Some(given) = self.given {
            given.apply(&mut draft);
        }
        if !self.full.trial.reaches_leader {
            self.let_clients_move(&mut draft.scenario);
        }
        draft
    }

    fn sample_shape(&self, theme: Theme, rng: &mut Rng, full_rng: &mut Rng) -> Shape {
        let mut shape = self.full.sample_shape(full_rng);
        if theme == Theme::Classic {
            // Only the first template has an operator.
            let template = rng.choose(&[(0, 70), (1, 10), (2, 10), (3, 10)]) % self.full.templates.len();
            shape = Shape { profile: Profile::Classic, focus: Focus::None, template };
        } else if !theme.has_any_faults() {
            // A cluster of five can spare two nodes. The last template, which has learners, can spare only one.
            let prefers_three =
                matches!(theme, Theme::Succession | Theme::HeldMessages | Theme::Amnesia | Theme::Ambush);
            let weights =
                if prefers_three { [(0, 25), (1, 65), (2, 10)] } else { [(0, 45), (1, 35), (2, 20)] };
            let template = rng.choose(&weights) % self.full.templates.len();
            let focus = if theme == Theme::BareQuorum { shape.focus } else { Focus::None };
            shape = Shape { profile: Profile::ShortHealed, focus, template };
        } else if !shape.is_short() && !self.allows_scripted_probes() {
            shape.profile = Profile::ShortHealed;
        }
        if let Some(heals) = self.given.and_then(Given::heals) {
            shape.profile = if heals { Profile::ShortHealed } else { Profile::Short };
        } else if self.omits_recovery() {
            shape.profile = Profile::Short;
        }
        shape
    }

    /// Lets each client that has only one node try the others, for a strategy whose nodes do not lead it to the leader.
    fn let_clients_move(&self, scenario: &mut Scenario) {
        // A session guarantee holds only for a client that stays with one node.
        if self.names("clients.node") || self.full.mode.promise.checker_level().is_some() {
            return;
        }
        let nodes: Vec<NodeId> = scenario.node_ids().collect();
        for client in &mut scenario.clients {
            let first = match &client.choice {
                NodeChoice::Fixed(node) => *node,
                NodeChoice::Leader(only) if only.len() == 1 => only[0],
                _ => continue,
            };
            let mut order = nodes.clone();
            order.rotate_left(first.index());
            client.choice = NodeChoice::Leader(order);
        }
    }

    /// Fits a run that is otherwise complete to what the trial has measured, and to the user's network.
    fn adapt(&self, draft: &mut Draft) {
        self.stretch(draft, self.time_scale() / draft.slowdown);

        if let Some(given) = self.given {
            let deadlines = [Check::Probes, Check::Completion, Check::Membership];
            let has_deadline = deadlines.iter().any(|check| draft.checks.contains(check));
            given.end_loss(draft, has_deadline.then_some(draft.window.end));
        }

        let erases_disk =
            |fault: &Fault| fault.any_part(&|part| matches!(part, Fault::Crash { wipe: true, .. }));
        let plan = &draft.scenario.fault_plan;
        if !draft.scenario.faults.iter().any(|scheduled| erases_disk(&scheduled.fault))
            && !plan.recurring().any(|fault| fault.kind == FaultKind::Wipe)
        {
            draft.checks.push(Check::Promises);
        }
    }

    /// Returns whether the strategy must pass a check in a run of this theme.
    fn is_claimed(&self, theme: Theme, check: Check) -> bool {
        let mode = self.full.mode;
        match check {
            // Every strategy must serve a client that keeps retrying after all faults have ended.
            Check::Probes if theme != Theme::BareQuorum => true,
            Check::Completion
                if matches!(theme, Theme::PatientClients | Theme::Ambush)
                    && mode.retries == Retries::SameRequest =>
            {
                true
            }
            Check::Probes | Check::Completion | Check::StableLeader | Check::CatchUp | Check::Membership => {
                self.full.declared.claims(check, mode)
            }
            _ => true,
        }
    }

    /// Adds time without faults, because a history in which nothing succeeds cannot show a bug.
    fn add_quiet_periods(&self, draft: &mut Draft, rng: &mut Rng) {
        // A lock service must elect a leader and grant a lock before its first operation.
        let factor = if self.full.mode.cluster == Cluster::Locks { 3 } else { 1 };
        let has_warm_up = rng.percent(WARM_UP_PERCENT);
        if has_warm_up {
            // A strategy without an initial leader first has to elect one.
            let election = divide(self.full.trial.startup, self.time_scale());
            let election =
                if election > VirtualDuration::millis(100) { election } else { VirtualDuration::ZERO };
            let warm_up = rng.millis(100, 350).saturating_mul(factor) + election;
            draft.window = draft.window.start + warm_up..draft.window.end + warm_up;
        }
        let mut end = draft.window.end;
        if !has_warm_up || rng.percent(COOL_DOWN_PERCENT) {
            end += rng.millis(300, 600).saturating_mul(factor);
        }
        draft.scenario.duration = end.since(VirtualTime::ZERO);
    }

    /// Returns the limits of a run's faults. A user's variants all get the same, as far as their fault models agree.
    fn swarm(&self, draft: &Draft, theme: Theme, rng: &mut Rng) -> Swarm {
        let ignored = if rng.percent(UNATTENDED_PERCENT) { COMMANDS.into() } else { Vec::new() };
        let shared = Behavior { has_leader: true, ignored };
        let behavior = if self.given.is_some() { &shared } else { self.full.behavior() };
        let mut swarm = self.full.swarm(&draft.scenario, draft.shape, draft.window.clone(), behavior, rng);
        if !theme.has_any_faults() && theme != Theme::InterruptedChange {
            swarm.kinds.retain(|&kind| kind != Kind::Membership);
        }
        if theme == Theme::PatientClients && self.waits_without_retries() {
            // Only a retry could replace a request that a crash or a client's link has lost.
            swarm.kinds.retain(|&kind| !kind.is_crash() && kind != Kind::Client);
            swarm.max_crashed = 0;
        }
        if theme == Theme::Ambush && draft.ambush.is_some() {
            // The ambush decides which nodes crash.
            swarm.kinds.retain(|&kind| !kind.is_crash());
            swarm.max_crashed = 0;
        }
        if let Some(given) = self.given {
            given.limit(&mut swarm, draft);
        }
        swarm
    }

    /// Draws the delays, the faults and the operator's commands.
    fn add_faults(&self, draft: &mut Draft, theme: Theme) {
        if draft.shape.profile == Profile::Classic {
            return;
        }
        let rng = &mut draft.rng(Stream::Limits);
        let mut swarm = self.swarm(draft, theme, rng);
        let may_be_on_time = self.given.is_none_or(Given::allows_timing_check);
        let scenario = &mut draft.scenario;
        if self.full.inject(scenario, &mut swarm, draft.seed, may_be_on_time, rng) {
            draft.checks.push(Check::Timing);
        } else {
            self.support.add_restarts(scenario, &swarm, draft.seed);
        }
        self.omit_ignored(scenario, draft.window.end, rng);
        if !self.names("operator") && self.restores_members(draft) {
            restore_membership(&mut draft.scenario, draft.window.end);
            if self.allows_scripted_probes() {
                draft.checks.push(Check::Membership);
            }
        }
    }

    /// Returns whether the operator brings back the nodes that it has removed, which may also repair a stall.
    fn restores_members(&self, draft: &Draft) -> bool {
        // The probes of a long run visit every node, and the convergence check skips a node only if the strategy reports its members.
        // Without a stable leader, a removed node can depose leaders for ever.
        let may_leave_out = draft.shape.is_short()
            && self.full.declared.protocol.is_some()
            && self.promises(&draft.scenario).stable_leader;
        draft.scenario.recovery.heal
            && !removed_nodes(&draft.scenario).is_empty()
            && !(may_leave_out && draft.rng(Stream::Unrepaired).percent(UNRESTORED_PERCENT))
    }

    /// Removes the commands that the strategy ignores and, if it has no leader, aims the leader's faults at one node.
    fn omit_ignored(&self, scenario: &mut Scenario, faults_end: VirtualTime, rng: &mut Rng) {
        let behavior = self.full.behavior();
        scenario.operator.retain(|action| {
            !behavior.ignored.contains(&match action.command {
                OperatorCommand::Promote => Kind::Promote,
                OperatorCommand::TransferLeadership { .. } => Kind::Transfer,
                _ => Kind::Membership,
            })
        });
        // A single node has no links.
        scenario.faults.retain(|scheduled| scheduled.fault.links().is_none_or(|[from, _]| !from.is_empty()));
        if behavior.has_leader || self.given.is_none() {
            return;
        }
        let node = rng.index(scenario.cluster.nodes.len());
        let mut faults = std::mem::take(&mut scenario.faults);
        for scheduled in &mut faults {
            if let Fault::AtLeader(by_leader) = &mut scheduled.fault
                && scheduled.at < faults_end
            {
                scheduled.fault = by_leader.swap_remove(node);
                scheduled.label = default_label(&scheduled.fault, scenario);
            }
        }
        scenario.faults = crate::shrink::effective_faults(faults, scenario);
    }

    fn vary_workload(&self, draft: &mut Draft) {
        // Clients with few operations would not meet on any of several keys.
        if !self.given.is_some_and(|given| given.fixes_data() || given.keeps_pace(draft)) {
            self.full.vary_workload(&mut draft.scenario, self.support, draft.seed);
        }
        self.favor_swaps(draft);
    }

    fn favor_swaps(&self, draft: &mut Draft) {
        if !self.names("clients.workload.values") {
            let rng = &mut draft.rng(Stream::Clients);
            clients::favor_swaps(&mut draft.scenario, rng);
        }
    }

    fn draw_options(&self, draft: &mut Draft, theme: Theme, feature: Option<&FeatureDraw>) {
        let mut undrawn = Vec::new();
        if theme == Theme::Takeover || theme.assumptions().contains(&Assumption::Steadiness) {
            // These runs assume that the first node leads, as it does by default.
            undrawn.push(Purpose::InitialLeader);
        }
        if !draft.scenario.variants[0].expect.retains.is_empty() {
            // The probes write concurrently by isolating every node, so each node must be a replica.
            undrawn.push(Purpose::Replicas);
        }
        if theme == Theme::BareQuorum || !draft.shape.is_short() {
            // The probes compete with clients that retry, whose load can exceed what tiny batches carry.
            undrawn.push(Purpose::BatchSize);
        }
        let mut fixed = self.given.map(Given::options).unwrap_or_default();
        let undrawn = undrawn.into_iter().filter_map(|purpose| self.full.declared.option_for(purpose));
        fixed.extend(undrawn.map(str::to_owned));

        let preserve = if draft.scenario.recovery.heal { Preserve::Liveness } else { Preserve::Safety };
        let rng = &mut draft.rng(Stream::Options);
        self.full.declared.draw_options(CHAOS_VERSION, &mut draft.scenario, &fixed, preserve, rng);
        if let Some((feature, description)) = feature.zip(self.full.declared.protocol) {
            feature.draw(description, &mut draft.scenario, &fixed, preserve, rng);
        }
    }

    fn finish(&self, mut draft: Draft, theme: Theme, seed: u64) -> Scenario {
        let mode = self.full.mode;
        self.omit_unpromised(&mut draft);
        if !draft.shape.is_short()
            && self.given.is_some_and(Given::fixes_data)
            && mode.convergence() == Convergence::MajorityAgrees
        {
            probe_every_key(&mut draft.scenario);
        }
        let Draft { mut scenario, mut checks, window, shape, .. } = draft;
        if mode.convergence() == Convergence::MajorityAgrees
            && shape.is_short()
            && checks.contains(&Check::Probes)
        {
            // The probes of a bare quorum write only to that quorum.
            scenario.recovery.heal = false;
        }
        scenario.variants[0].seed = seed;
        // Only a campaign's case can be drawn again from its ID.
        scenario.id = format!(
            "{}-{}-{seed}",
            if self.given.is_some() { "drawn" } else { Generator::Chaos.name() },
            mode.name
        );
        scenario.title = format!("Chaos run of {}", mode.name);
        scenario.setup = format!(
            "Clients send requests to a cluster of {}. The seed has drawn everything that was not specified.",
            scenario.cluster.nodes.len()
        );
        "The run is checked against the guarantees of its configuration.".clone_into(&mut scenario.result);
        checks.extend(self.given.map(|_| Check::Linearizable));
        if self.given.is_some_and(Given::fixes_faults) {
            checks.push(Check::FaultsAct);
        } else {
            scenario.simulation.wait_for_leader = Some(false);
        }
        if self.full.declared.is_program {
            // Observing it would take a second run.
            checks.retain(|&check| check != Check::StableLeader);
        }
        let (required, observed) = checks.into_iter().partition(|&check| self.is_claimed(theme, check));
        let mut checks = Checks::new(mode.name, window.end, required);
        checks.observe = observed;
        checks.time_scale = (self.time_scale() > 1).then(|| self.time_scale());
        scenario.checks = Some(checks);
        scenario
    }
}

/// Divides a duration, rounding down to whole microseconds.
fn divide(duration: VirtualDuration, divisor: u64) -> VirtualDuration {
    VirtualDuration::micros((duration.0 / 1_000 / divisor.max(1)).max(1))
}
