//! Builds a plan that repeats an earlier run up to some time, and continues with new faults.
//!
//! A seed's own faults repeat a few patterns, but the event that a rare state needs next may be of any type. A branch therefore
//! mixes [episodes](Episode) that have had a visible effect in other runs with single faults of the file's types in turn.

use anachron_environment::Fault;
use anachron_node::Random;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::ClusterFile;
use super::aim::{action_limit, pick};
use super::episode::Episode;
use super::fault_settings::{Background, FaultSettings, FaultType};
use super::generator::{self, MAX_CRASHES_PER_MINUTE, MAX_FAULTS_PER_MINUTE, sample_faults};
use super::plan::{Plan, PlannedFault};
use super::schedule::default_label;
use crate::hosts::{Effect, Outcome};

/// The mean number of episodes and single faults in the rest of a run, or in [`MAX_SPREAD`] timeouts if that is shorter. Each branch
/// has one of these.
const STEPS: [u64; 3] = [8, 16, 32];
/// The greatest number of timeouts over which those steps are spread. The least is two.
const MAX_SPREAD: u64 = 16;

/// The least number of new faults after which a branch stops adding more. A long run has a higher limit.
const MIN_FAULT_LIMIT: u64 = 40;
/// The same for crashes, including those before the cut.
const MIN_CRASH_LIMIT: u64 = 12;

/// The part of a run that a branch can repeat.
pub(crate) struct Trunk {
    seed: u64,
    /// The random faults, with the targets that they had.
    faults: Vec<PlannedFault>,
}

/// Draws the branches of one cluster file.
pub(crate) struct Brancher {
    settings: FaultSettings,
    /// The settings without the random faults.
    scheduled: FaultSettings,
    /// For each type of fault and each action, the settings that generate only that.
    sources: Vec<FaultSettings>,
}

impl Brancher {
    /// Returns `None` if the file has no random faults.
    pub(crate) fn new(file: &ClusterFile) -> Option<Self> {
        let settings = file.faults.clone();
        let mut scheduled = FaultSettings { types: Vec::new(), actions: Vec::new(), ..settings.clone() };
        scheduled.background.retain(|&fault| fault == Background::SplitSends);
        // A power loss is the last event of most deep bugs, so it is drawn twice as often.
        let power_loss = settings.types.iter().filter(|&&fault_type| fault_type == FaultType::PowerLoss);
        let types = settings.types.iter().chain(power_loss).copied();
        let of_type = |fault_type| FaultSettings { types: vec![fault_type], ..scheduled.clone() };
        let of_action =
            |action: &Effect| FaultSettings { actions: vec![action.clone()], ..scheduled.clone() };
        let sources: Vec<FaultSettings> = types
            .map(of_type)
            .chain(settings.actions.iter().map(of_action))
            .filter(generator::can_generate)
            .collect();
        (!sources.is_empty()).then_some(Self { settings, scheduled, sources })
    }

    pub(crate) fn duration(&self) -> VirtualDuration {
        self.settings.duration
    }

    /// Returns the time to which the durations of random faults are proportional.
    pub(crate) fn timeout(&self) -> VirtualDuration {
        generator::time_scale(&self.settings)
    }

    pub(crate) fn servers(&self) -> &[String] {
        &self.settings.servers
    }

    pub(crate) fn ordinary(&self, seed: u64) -> Plan {
        generator::plan(&self.settings, seed)
    }

    /// Returns the trunk of a run of `plan`, or of one that has not happened if there is no `outcome`.
    pub(crate) fn trunk(&self, plan: &Plan, outcome: Option<&Outcome>) -> Trunk {
        let (seed, resolved) =
            (plan.seed(), outcome.map_or_else(|| plan.clone(), |outcome| plan.resolve(outcome)));
        let scheduled = generator::plan(&self.scheduled, seed).faults;
        let is_random = |(planned, _): &(&PlannedFault, PlannedFault)| !scheduled.contains(planned);
        let random = plan.faults.iter().zip(resolved.faults).filter(is_random).map(|(_, fault)| fault);
        let has_targets =
            |fault: &PlannedFault| !fault.is_empty() && !matches!(fault.scheduled.fault, Fault::AtLeader(_));
        Trunk { seed, faults: random.filter(has_targets).collect() }
    }

    /// Returns the faults that have led up to an event in the trunk's run.
    pub(crate) fn episode(&self, trunk: &Trunk, event: VirtualTime) -> Option<Episode> {
        Episode::before(&trunk.faults, event, self.timeout())
    }

    /// Returns a plan that is the same as the trunk's up to and including the time `cut`. Its later random faults repeat
    /// `episodes`, or are new and favour the server `focus`. None of them targets the leader, so the plan can be written to a file.
    pub(crate) fn branch(
        &self,
        trunk: &Trunk,
        cut: VirtualTime,
        focus: Option<NodeId>,
        episodes: &[Episode],
        random: &mut Random,
    ) -> Plan {
        let (timeout, end) = (self.timeout().0, VirtualTime(self.duration().0));
        let mut faults: Vec<PlannedFault> =
            trunk.faults.iter().filter(|fault| fault.scheduled.at <= cut).cloned().collect();
        for fault in &mut faults {
            if fault.scheduled.until > Some(cut)
                && matches!(fault.effect, None | Some(Effect::Stop))
                && random.below(3) == 0
            {
                fault.scheduled.until = Some(end.min(cut + log_uniform(3 * timeout, 8, random)));
            }
            // An action may keep its server down for a while, which counts towards `max_down`.
            fault.set_action_length(self.timeout());
        }
        // The state may last for one system call or for the rest of the run.
        let delay = if random.below(4) == 0 { VirtualDuration(1) } else { log_uniform(timeout, 11, random) };
        let (mut at, left) = (cut + delay, end.since(cut).0);
        let pace = left.clamp(2 * timeout, MAX_SPREAD * timeout) / pick(&STEPS, random);
        let limit = (MAX_FAULTS_PER_MINUTE * left / VirtualDuration::secs(60).0).max(MIN_FAULT_LIMIT);
        let (kept, mut sources) = (faults.len(), Vec::new());
        for _ in 0..limit {
            if at >= end || (faults.len() - kept) as u64 >= limit {
                break;
            }
            let drawn;
            let episode = if !episodes.is_empty() && random.below(5) < 2 {
                pick(&Vec::from_iter(episodes), random)
            } else {
                if sources.is_empty() {
                    sources.extend(&self.sources);
                }
                let source = sources.swap_remove(pick(&(0..sources.len()).collect::<Vec<_>>(), random));
                drawn = draw(source, trunk.seed, focus.filter(|_| random.below(2) == 0), random);
                &drawn
            };
            let last_end = self.insert(episode, at, &mut faults);
            // A server is often at its most fragile just after a fault has ended.
            at = if random.below(10) < 3 {
                last_end.min(at + VirtualDuration(2 * timeout)) + log_uniform(timeout / 4, 5, random)
            } else {
                at + VirtualDuration(1 + random.below(2 * pace))
            };
        }
        let mut plan = generator::plan(&self.scheduled, trunk.seed);
        for fault in &mut faults {
            fault.set_action_length(PlannedFault::ACTION_LENGTH);
            fault.scheduled.label = default_label(&fault.scheduled.fault, &plan.scenario);
        }
        plan.faults.extend(faults);
        anachron_sorted::by_key(&mut plan.faults, |fault| fault.scheduled.at);
        plan
    }

    /// Adds those of an episode's faults that fit, starting at `start`. Returns the time at which the last one ends.
    fn insert(&self, episode: &Episode, start: VirtualTime, faults: &mut Vec<PlannedFault>) -> VirtualTime {
        let (end, mut last_end) = (VirtualTime(self.duration().0), start);
        for mut fault in episode.faults.iter().cloned() {
            fault.move_to(start + VirtualDuration(fault.scheduled.at.0));
            fault.set_action_length(self.timeout());
            fault.scheduled.until = fault.scheduled.until.map(|until| until.min(end));
            if fault.scheduled.at < end
                && !self.is_excess(&fault, faults)
                && fault.fits(faults, self.settings.max_down)
            {
                last_end = last_end.max(fault.scheduled.until.unwrap_or(fault.scheduled.at));
                faults.push(fault);
            }
        }
        last_end
    }

    /// Returns whether a run has enough faults like this one. Restarts take most of the CPU time, and actions wait for each other,
    /// so a long queue of them would delay the recovery.
    fn is_excess(&self, fault: &PlannedFault, faults: &[PlannedFault]) -> bool {
        let is_crash = |fault: &PlannedFault| fault.scheduled.fault.downed_node().is_some();
        if matches!(fault.effect, Some(Effect::Action { .. })) {
            let same = faults.iter().filter(|other| other.effect == fault.effect);
            same.count() as u64 >= action_limit(&self.settings)
        } else {
            let limit = (MAX_CRASHES_PER_MINUTE * self.duration().0 / VirtualDuration::secs(60).0)
                .max(MIN_CRASH_LIMIT);
            is_crash(fault) && faults.iter().filter(|other| is_crash(other)).count() as u64 >= limit
        }
    }
}

/// Returns one fault of a random schedule, together with those that start at the same time. If possible, it affects `focus`.
fn draw(source: &FaultSettings, seed: u64, focus: Option<NodeId>, random: &mut Random) -> Episode {
    let mut faults = sample_faults(source, seed, random);
    let starts = |focus: Option<NodeId>| -> Vec<VirtualTime> {
        let affects =
            |fault: &&PlannedFault| focus.is_none_or(|node| fault.scheduled.fault.nodes().contains(&node));
        faults.iter().filter(affects).map(|fault| fault.scheduled.at).collect()
    };
    let at = [focus, None]
        .into_iter()
        .map(starts)
        .find(|starts| !starts.is_empty())
        .map(|starts| pick(&starts, random));
    faults.retain(|fault| Some(fault.scheduled.at) == at);
    // A server that is down reaches no new state, so most crashes are shortened. A fault that starts at time zero has its
    // downtime as its end.
    let halvings = random.below(4);
    for fault in &mut faults {
        fault.move_to(VirtualTime::ZERO);
        match (&mut fault.effect, &fault.scheduled.fault, &mut fault.scheduled.until) {
            (Some(Effect::AimedCrash { downtime: Some(VirtualDuration(downtime)), .. }), ..)
            | (None, Fault::Crash { .. } | Fault::Kill { .. }, Some(VirtualTime(downtime))) => {
                *downtime = downtime.div_ceil(1 << halvings);
            }
            _ => {}
        }
    }
    Episode { faults }
}

/// Returns a positive duration of at most `limit` nanoseconds, which is equally likely to be in each of the top `octaves`.
fn log_uniform(limit: u64, octaves: u64, random: &mut Random) -> VirtualDuration {
    let half = (limit >> (1 + random.below(octaves))).max(1);
    VirtualDuration(half + random.below(half))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;

    fn file(head: &str) -> ClusterFile {
        let actions = "[actions.compact]\nrun = ''\n[actions.replace]\nrun = ''\nserver = 'stopped'";
        let text = format!("{head}\n{actions}\n[servers.s]\ncount = 3\nrun = ''\n[clients]\nrun = ''");
        ClusterFile::parse(&text, Path::new("/")).unwrap()
    }

    /// Returns the plans of some seeds, each with a cut and a branch from there.
    fn branches(file: &ClusterFile, count: u64) -> Vec<(Plan, VirtualTime, Plan)> {
        let brancher = Brancher::new(file).unwrap();
        let branch = |seed| {
            let (plan, mut random) = (file.plan(seed), Random::new(seed, 0));
            let cut = VirtualTime(random.below(brancher.duration().0));
            let other = brancher.trunk(&file.plan(seed + 1), None);
            let events = (0..8).map(|_| VirtualTime(random.below(brancher.duration().0)));
            let episodes: Vec<Episode> = events.filter_map(|event| brancher.episode(&other, event)).collect();
            let trunk = brancher.trunk(&plan, None);
            let branch = brancher.branch(&trunk, cut, Some(NodeId(1)), &episodes, &mut random);
            (plan, cut, branch)
        };
        (0..count).map(branch).collect()
    }

    #[test]
    fn a_branch_keeps_the_prefix_and_the_schedule_and_can_be_saved() {
        let types = FaultType::ALL.iter().map(|(name, _)| *name).filter(|name| *name != "leader");
        let names: Vec<&str> = types.chain(["compact", "replace"]).collect();
        let file = file(&format!("faults = {names:?}\nschedule = [{{ at = '19s', stop = 'leader' }}]"));
        for (plan, cut, branch) in branches(&file, 20) {
            let prefix = |plan: &Plan| {
                let mut faults = plan.faults.clone();
                faults.retain(|fault| fault.scheduled.at <= cut);
                for fault in &mut faults {
                    fault.scheduled.until.take_if(|until| *until > cut);
                }
                faults
            };
            assert_eq!(prefix(&branch), prefix(&plan));
            assert_ne!(branch.faults, plan.faults);
            assert_eq!(
                branch.faults.iter().filter(|fault| fault.scheduled.at.0 == 19_000_000_000).count(),
                1
            );
            let text = file.with_plan(&branch, Path::new("/saved.toml")).unwrap();
            let saved = ClusterFile::parse(&text, Path::new("/")).unwrap();
            assert_eq!(saved.plan(saved.seed.unwrap()).faults, branch.faults);
        }
    }

    #[test]
    fn a_branch_limits_actions_and_leaves_time_for_them() {
        let file = file("faults = ['replace']\nmax_down = 1");
        for (_, cut, branch) in branches(&file, 20) {
            let is_action = |fault: &&PlannedFault| matches!(fault.effect, Some(Effect::Action { .. }));
            let starts: Vec<VirtualTime> =
                branch.faults.iter().filter(is_action).map(|fault| fault.scheduled.at).collect();
            if starts.last() > Some(&cut) {
                assert!(starts.len() as u64 <= action_limit(&file.faults), "{starts:?}");
            }
            for pair in starts.windows(2).filter(|pair| pair[1] > cut) {
                assert!(pair[1].since(pair[0]) >= generator::time_scale(&file.faults), "{starts:?}");
            }
        }
    }

    #[test]
    fn a_branch_respects_max_down() {
        for (.., branch) in branches(&file("faults = ['crash', 'pause', 'stop']\nmax_down = 1"), 40) {
            let faults = || {
                branch
                    .faults
                    .iter()
                    .filter(|fault| !matches!(fault.effect, Some(Effect::Stall(_) | Effect::ShortSends)))
            };
            for at in faults().map(|fault| fault.scheduled.at) {
                let active =
                    faults().filter(|other| other.scheduled.at <= at && Some(at) < other.scheduled.until);
                let down: BTreeSet<NodeId> = active.flat_map(|other| other.scheduled.fault.nodes()).collect();
                assert!(down.len() <= 1, "{:?}", branch.faults);
            }
        }
    }
}
