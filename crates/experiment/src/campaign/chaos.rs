//! Draws everything about a run that the user has not named.
//!
//! This generator runs the stages of the [full generator](super::Generator::Full), overrides their choices with the user's, and
//! adds the strategy's options and the runs that test liveness. Each scenario lists its own [`Checks`], so it can be saved and shrunk.

mod clients;
mod echoes;
mod given;
mod liveness;
mod takeover;

use std::ops::Range;

use anachron_scenario::{Check, Checks, LATEST_ENGINE, Scenario};
use anachron_sim::Fault;
use anachron_vocabulary::{OperatorCommand, VirtualDuration, VirtualTime};

use super::behavior::Behavior;
use super::focus::Focus;
use super::generator::{Profile, Shape, SwarmScenarios, removed_nodes, restore_membership};
use super::support::Support;
use crate::strategy::mode::{Cluster, Convergence};
use crate::strategy::{Preserve, draw_options};
use crate::swarm::{Kind, Rng, Stream, Swarm};
pub(super) use given::Given;

/// The version of `--chaos`. It increases, as does the number in `NAME`, whenever a release gives a seed another scenario.
pub const CHAOS_VERSION: u32 = 1;

/// The name of the generator in IDs and saved campaigns.
pub(super) const NAME: &str = "chaos1";
const _: () = assert!((NAME.as_bytes()[NAME.len() - 1] - b'0') as u32 == CHAOS_VERSION);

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
    /// Recovery from any faults, as in the full generator.
    Faults,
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
}

/// A scenario that is being drawn.
struct Draft {
    scenario: Scenario,
    seed: u64,
    shape: Shape,
    /// The interval of the random faults.
    window: Range<VirtualTime>,
    checks: Vec<Check>,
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
}

impl Chaos<'_> {
    pub(super) fn generate(&self, seed: u64) -> Scenario {
        // The variants of a sweep are compared with each other, whereas the modes of a campaign should not repeat each other.
        let drawn_seed = if self.given.is_some() { seed } else { self.full.mode_seed(seed) };
        let (theme, mut draft) = self.draft(drawn_seed);
        match theme {
            Theme::Echoes => self.add_echoes(&mut draft),
            Theme::Takeover => self.add_takeovers(&mut draft),
            Theme::Faults | Theme::PatientClients | Theme::BareQuorum => self.add_faults(&mut draft, theme),
            Theme::NoFaults | Theme::FlakyFollower | Theme::SlowRecovery | Theme::Reconfiguration => {
                self.make_steady(&mut draft);
            }
        }
        match theme {
            Theme::Faults => self.vary_workload(&mut draft),
            Theme::NoFaults => liveness::add_burst(&mut draft, self.full.mode),
            Theme::PatientClients => self.add_patience(&mut draft),
            Theme::FlakyFollower => self.add_flaky_follower(&mut draft),
            Theme::SlowRecovery => self.add_slow_recovery(&mut draft),
            Theme::Reconfiguration => liveness::add_reconfigurations(&mut draft),
            Theme::Takeover | Theme::Echoes | Theme::BareQuorum => {}
        }
        self.draw_options(&mut draft, theme);
        if theme == Theme::BareQuorum {
            self.leave_bare_quorum(&mut draft);
        }
        self.finish(draft, seed)
    }

    fn names(&self, path: &str) -> bool {
        self.given.is_some_and(|given| given.names(path))
    }

    fn sample_theme(&self, rng: &mut Rng) -> Theme {
        let theme = rng.choose(&[
            (Theme::Faults, 62),
            (Theme::NoFaults, 2),
            (Theme::Echoes, 5),
            (Theme::Takeover, 5),
            (Theme::PatientClients, 6),
            (Theme::BareQuorum, 12),
            (Theme::FlakyFollower, 3),
            (Theme::SlowRecovery, 3),
            (Theme::Reconfiguration, 2),
        ]);
        // Only a built-in strategy declares how live it is, and its deadlines assume the generator's own timing.
        let is_built_in = crate::strategy::find(&self.full.templates[0].variant().strategy.name).is_some();
        let applies = is_built_in
            && self.given.is_none_or(Given::leaves_timing_free)
            && (self.full.mode.cluster == Cluster::Alike
                || matches!(theme, Theme::BareQuorum | Theme::Echoes) && self.full.mode.is_linearizable());
        if applies { theme } else { Theme::Faults }
    }

    /// Draws the cluster, the clients and the length of a run.
    fn draft(&self, seed: u64) -> (Theme, Draft) {
        let rng = &mut Rng::unscaled(seed, Stream::Theme);
        let theme = self.sample_theme(rng);
        let full_rng = &mut Rng::unscaled(seed, Stream::Scenario);
        let mut shape = self.full.sample_shape(full_rng);
        let is_scripted = !shape.is_short() && self.given.is_none_or(Given::allows_scripted_probes);
        if theme != Theme::Faults {
            // A cluster of five can spare two nodes. The last template, which has learners, can spare only one.
            let template = rng.choose(&[(0, 45), (1, 35), (2, 20)]) % self.full.templates.len();
            let focus = if theme == Theme::BareQuorum { shape.focus } else { Focus::None };
            shape = Shape { profile: Profile::ShortHealed, focus, template };
        } else if !shape.is_short() && !is_scripted {
            shape.profile = Profile::ShortHealed;
        }
        if let Some(heals) = self.given.and_then(Given::heals) {
            shape.profile = if heals { Profile::ShortHealed } else { Profile::Short };
        }
        let (mut scenario, window) = self.full.instantiate(shape, full_rng);
        scenario.engine = Some(LATEST_ENGINE);
        scenario.cluster.network.between_nodes.fifo = rng.percent(FIFO_PERCENT) && shape.is_short();
        let mut draft = Draft { scenario, seed, shape, window, checks: Vec::new() };
        if shape.is_short() {
            self.add_quiet_periods(&mut draft, rng);
            clients::adapt(&mut draft.scenario, self.full.mode, rng);
        } else {
            draft.checks.push(Check::Probes);
        }
        if let Some(given) = self.given {
            given.apply(&mut draft);
        }
        (theme, draft)
    }

    /// Adds time without faults, because a history in which nothing succeeds cannot show a bug.
    fn add_quiet_periods(&self, draft: &mut Draft, rng: &mut Rng) {
        // A lock service must elect a leader and grant a lock before its first operation.
        let factor = if self.full.mode.cluster == Cluster::Locks { 3 } else { 1 };
        let has_warm_up = rng.percent(WARM_UP_PERCENT);
        if has_warm_up {
            let warm_up = rng.millis(100, 350).saturating_mul(factor);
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
        if theme != Theme::Faults {
            swarm.kinds.retain(|&kind| kind != Kind::Membership);
        }
        if theme == Theme::PatientClients && self.waits_without_retries() {
            // Only a retry could replace a request that a crash or a client's link has lost.
            swarm.kinds.retain(|&kind| !kind.is_crash() && kind != Kind::Client);
            swarm.max_crashed = 0;
        }
        if let Some(given) = self.given {
            given.limit(&mut swarm, draft.scenario.afterwards.heal);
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
        let may_be_on_time = self.given.is_none_or(Given::allows_scripted_probes);
        let scenario = &mut draft.scenario;
        if self.full.inject(scenario, &mut swarm, draft.seed, may_be_on_time, rng) {
            draft.checks.push(Check::Timing);
        } else {
            self.support.add_restarts(scenario, &swarm, draft.seed);
        }
        self.omit_ignored(scenario, draft.window.end, rng);
        if let Some(given) = self.given {
            given.restore_environment(draft, rng);
        }
        let scenario = &mut draft.scenario;
        if scenario.afterwards.heal && !self.names("operator") && !removed_nodes(scenario).is_empty() {
            restore_membership(scenario, draft.window.end);
            if self.given.is_none_or(Given::allows_scripted_probes) {
                draft.checks.push(Check::Membership);
            }
        }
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
                scheduled.label =
                    scheduled.fault.label(&|endpoint| scenario.endpoint_name(endpoint).to_owned());
            }
        }
        scenario.faults = crate::shrink::effective_faults(faults, scenario);
    }

    fn vary_workload(&self, draft: &mut Draft) {
        if !self.given.is_some_and(Given::fixes_data) {
            self.full.vary_workload(&mut draft.scenario, self.support, draft.seed);
        }
        if !self.names("clients.workload.values") {
            let rng = &mut draft.rng(Stream::Clients);
            clients::favor_swaps(&mut draft.scenario, rng);
        }
    }

    fn draw_options(&self, draft: &mut Draft, theme: Theme) {
        let mut fixed = self.given.map(Given::options).unwrap_or_default();
        if matches!(
            theme,
            Theme::NoFaults
                | Theme::Takeover
                | Theme::FlakyFollower
                | Theme::SlowRecovery
                | Theme::Reconfiguration
        ) {
            // These runs assume that the first node leads, as it does by default.
            fixed.push("initial_leader".to_owned());
        }
        if !draft.scenario.variants[0].expect.keeps.is_empty() {
            // The probes write concurrently by isolating every node, so each node must be a replica.
            fixed.push("n".to_owned());
        }
        if theme == Theme::BareQuorum || !draft.shape.is_short() {
            // The probes compete with clients that retry, whose load can exceed what tiny batches carry.
            fixed.push("entries_per_message".to_owned());
        }
        let preserve = if draft.scenario.afterwards.heal { Preserve::Liveness } else { Preserve::Safety };
        let rng = &mut draft.rng(Stream::Options);
        draw_options(&mut draft.scenario, 0, &fixed, preserve, rng);
    }

    fn finish(&self, mut draft: Draft, seed: u64) -> Scenario {
        let mode = self.full.mode;
        self.omit_unpromised(&mut draft);
        let Draft { mut scenario, mut checks, window, shape, .. } = draft;
        if mode.convergence() == Convergence::MajorityAgrees
            && shape.is_short()
            && checks.contains(&Check::Probes)
        {
            // The probes of a bare quorum write only to that quorum.
            scenario.afterwards.heal = false;
        }
        scenario.variants[0].seed = seed;
        // Only a campaign's case can be drawn again from its ID.
        scenario.id = format!("{}-{}-{seed}", if self.given.is_some() { "drawn" } else { NAME }, mode.name);
        scenario.title = format!("Chaos run of {}", mode.name);
        scenario.story = format!(
            "Clients send requests to a cluster of {}. The seed has drawn everything that was not specified.",
            scenario.cluster.nodes.len()
        );
        "The run is checked against the guarantees of its configuration.".clone_into(&mut scenario.notice);
        checks.extend(self.given.map(|_| Check::Linearizable));
        if self.given.is_some_and(Given::fixes_faults) {
            checks.push(Check::FaultsAct);
        } else {
            scenario.keep_fault_times();
        }
        if scenario.variants[0].strategy.name == "program" {
            scenario.prefer_program_disk();
        }
        scenario.set_checks(Some(Checks::new(mode.name, window.end, checks)));
        scenario
    }
}

/// Divides a duration, rounding down to whole microseconds.
fn divide(duration: VirtualDuration, divisor: u64) -> VirtualDuration {
    VirtualDuration::micros((duration.0 / 1_000 / divisor.max(1)).max(1))
}
