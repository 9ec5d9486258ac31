//! Builds a plan that repeats an earlier run up to some time, and continues with new faults.
//!
//! A seed's own faults repeat a few patterns. The new faults instead take the file's types in turn, because the event that a rare
//! state needs next may be of any type.

use anachron_node::Random;
use anachron_scenario::ScheduledFault;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use anachron_world::Fault;

use super::ClusterFile;
use super::aim::pick;
use super::fault_settings::{FaultSettings, FaultType};
use super::generator::{self, MAX_FAULTS_PER_MINUTE, sample_faults};
use super::plan::{Plan, PlannedFault};
use crate::{Effect, Outcome};

/// The mean time from the start of one new fault to that of the next, in percent of the timeout. Each branch has one of these.
const PACES: [u64; 4] = [10, 20, 40, 80];

/// The least number of new faults that a branch may have, however short the run is.
const MIN_FAULT_LIMIT: u64 = 12;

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
        let scheduled =
            FaultSettings { types: Vec::new(), actions: Vec::new(), has_schedule: true, ..settings.clone() };
        // Most deep bugs involve a recovery, so crashes are drawn twice as often.
        let crashes = [FaultType::Kill, FaultType::PowerLoss].into_iter();
        let types =
            settings.types.iter().copied().chain(crashes.filter(|crash| settings.types.contains(crash)));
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
        let has_targets = |fault: &PlannedFault| {
            !fault.scheduled.fault.parts().is_empty() && !matches!(fault.scheduled.fault, Fault::AtLeader(_))
        };
        Trunk { seed, faults: random.filter(has_targets).collect() }
    }

    /// Returns a plan that is the same as the trunk's up to and including the time `cut`. Its later random faults are new, and
    /// favour the server `focus`. None of them targets the leader, so the plan can be written to a file.
    pub(crate) fn branch(
        &self,
        trunk: &Trunk,
        cut: VirtualTime,
        focus: Option<NodeId>,
        random: &mut Random,
    ) -> Plan {
        let (timeout, end) = (self.timeout().0, VirtualTime(self.duration().0));
        let mut faults: Vec<PlannedFault> =
            trunk.faults.iter().filter(|fault| fault.scheduled.at <= cut).cloned().collect();
        for PlannedFault { scheduled, effect } in &mut faults {
            if scheduled.until > Some(cut)
                && matches!(effect, None | Some(Effect::Stop))
                && random.below(3) == 0
            {
                scheduled.until = Some(end.min(cut + log_uniform(3 * timeout, 8, random)));
            }
        }
        // The state may last for one system call or for the rest of the run.
        let delay = if random.below(4) == 0 { VirtualDuration(1) } else { log_uniform(timeout, 11, random) };
        let (mut at, pace) = (cut + delay, timeout / 100 * pick(&PACES, random));
        // Some bugs need one type of fault several times.
        let mut sources: Vec<&FaultSettings> = self.sources.iter().collect();
        if random.below(4) == 0 {
            sources = (0..3).map(|_| pick(&sources, random)).collect();
        }
        let limit =
            (MAX_FAULTS_PER_MINUTE * end.since(cut).0 / VirtualDuration::secs(60).0).max(MIN_FAULT_LIMIT);
        // The damage may already be done, and show only if later faults do not cover it up.
        let limit = pick(&[1, 3, 6, limit, limit, limit], random);
        let mut remaining = Vec::new();
        for _ in 0..limit {
            if at >= end {
                break;
            } else if remaining.is_empty() {
                remaining.clone_from(&sources);
            }
            let source = remaining.swap_remove(pick(&(0..remaining.len()).collect::<Vec<_>>(), random));
            let mut last_end = at;
            for mut fault in draw(source, trunk.seed, focus.filter(|_| random.below(2) == 0), random) {
                let ScheduledFault { at: old, until, .. } = fault.scheduled;
                (fault.scheduled.at, fault.scheduled.until) =
                    (at, until.map(|until| end.min(at + until.since(old))));
                if fault.fits(&faults, self.settings.max_down) {
                    last_end = last_end.max(fault.scheduled.until.unwrap_or(at));
                    faults.push(fault);
                }
            }
            // A server is often at its most fragile just after a fault has ended.
            at = if random.below(10) < 3 {
                last_end.min(at + VirtualDuration(2 * timeout)) + log_uniform(timeout / 4, 5, random)
            } else {
                at + VirtualDuration(1 + random.below(2 * pace))
            };
        }
        let mut plan = generator::plan(&self.scheduled, trunk.seed);
        for PlannedFault { scheduled, .. } in &mut faults {
            scheduled.label =
                scheduled.fault.label(&|endpoint| plan.scenario.endpoint_name(endpoint).to_owned());
        }
        plan.faults.extend(faults);
        anachron_sorted::by_key(&mut plan.faults, |fault| fault.scheduled.at);
        plan
    }
}

/// Returns one fault of a random schedule, together with those that start at the same time. If possible, it affects `focus`.
fn draw(source: &FaultSettings, seed: u64, focus: Option<NodeId>, random: &mut Random) -> Vec<PlannedFault> {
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
    faults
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
            let branch = brancher.branch(&brancher.trunk(&plan, None), cut, Some(NodeId(1)), &mut random);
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
