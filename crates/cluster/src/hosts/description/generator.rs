//! Derives a run's network, clocks and fault schedule from a cluster file and a seed.

use anachron_environment::{Distribution, Fault};
use anachron_experiment::swarm::{Kind, Swarm};
use anachron_node::Random;
use anachron_scenario::{Link, Model, Scenario, ScheduledFault};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration, VirtualTime};

use super::aim::{self, for_each_alternative};
use super::fault_settings::{Background, FaultSettings, FaultType};
use super::plan::{Plan, PlannedFault, first_alternative};
use super::schedule::default_label;
use super::schedule::parse_scenario;
use super::{corruption, schedule};
use crate::hosts::{Effect, ServerState};

/// The ID of the random stream for everything in this module.
const STREAM: u64 = 0x636c_7573_7465_7200;

/// The maximum number of fault patterns that the swarm generator combines in one schedule. With more, the servers would
/// rarely have a quorum.
const MAX_PATTERNS: usize = 4;

/// The limit on kills and power losses per minute of a run, because starting a server takes most of the CPU time.
pub(super) const MAX_CRASHES_PER_MINUTE: u64 = 32;

/// The limit on faults of all types among the servers. With more, few operations would succeed.
pub(super) const MAX_FAULTS_PER_MINUTE: u64 = 64;
/// The limit on faults on the links between the clients and the servers, for the same reason.
const MAX_CLIENT_FAULTS_PER_MINUTE: u64 = 16;

/// The maximum number of schedules that are sampled in search of one that has a fault.
const MAX_ATTEMPTS: usize = 100;

/// Returns the plan of one seed.
pub(super) fn plan(settings: &FaultSettings, seed: u64) -> Plan {
    let mut scenario = parse_scenario(&settings.servers, settings.duration, &[])
        .expect("the host names have been validated");
    let mut random = Random::new(seed, STREAM);
    let fifth = VirtualDuration(settings.latency.0 / 5);
    let jitter = Distribution::Exponential { mean: VirtualDuration(settings.latency.0 - fifth.0) };
    let latency = Distribution::Shifted { by: fifth, rest: Box::new(jitter) };
    scenario.cluster.network.between_nodes = Link { fifo: true, ..Link::reliable(latency) };
    for clock in &mut scenario.cluster.clocks[..settings.servers.len()] {
        clock.offset =
            random.below(2 * settings.clock_skew.0 + 1).cast_signed() - settings.clock_skew.0.cast_signed();
    }
    let end = VirtualTime(settings.duration.0);
    let mut faults = Vec::new();
    for PlannedFault { scheduled, effect } in &settings.schedule {
        let mut resolved = scheduled.sample_times(std::array::from_fn(|_| random.bits()));
        resolved.until =
            (!resolved.fault.is_instantaneous()).then(|| resolved.until.map_or(end, |until| until.min(end)));
        faults.extend(
            (resolved.at < end).then_some(PlannedFault { scheduled: resolved, effect: effect.clone() }),
        );
    }
    let mut sampled = sample_faults(settings, seed, &mut random);
    aim::ensure_a_crash(&mut sampled);
    let has = |fault| settings.background.contains(&fault);
    if !settings.servers.is_empty() {
        sampled.extend(
            (seed & 1 != 0 && has(Background::Stall) && !settings.types.contains(&FaultType::Stall))
                .then(|| aim::stall(settings, &mut random)),
        );
        sampled.extend((seed & 2 != 0 && has(Background::ShortSends)).then(|| aim::short_sends(settings)));
    }
    for PlannedFault { scheduled, .. } in &mut sampled {
        scheduled.label = default_label(&scheduled.fault, &scenario);
    }
    faults.extend(sampled);
    anachron_sorted::by_key(&mut faults, |fault| fault.scheduled.at);
    scenario.variants[0].seed = seed;
    Plan { scenario, faults, splits_sends: has(Background::SplitSends) }
}

/// Returns whether any of the fault types in the file's `faults` can be generated for this cluster.
pub(super) fn can_generate(settings: &FaultSettings) -> bool {
    !sample_faults(settings, 0, &mut Random::new(0, STREAM)).is_empty()
}

/// Samples random schedules and returns the first that has a fault. The result is empty if the file lists no fault types,
/// or if all [`MAX_ATTEMPTS`] schedules are empty.
pub(super) fn sample_faults(settings: &FaultSettings, seed: u64, random: &mut Random) -> Vec<PlannedFault> {
    let attempts = if settings.has_random_faults() { MAX_ATTEMPTS } else { 0 };
    let sample = |_| {
        let mut faults = random_faults(settings, random);
        aim::aim_crashes(&mut faults, settings, random);
        aim::add_actions(&mut faults, settings, random);
        corruption::add(&mut faults, settings, seed, random);
        faults.extend(settings.types.contains(&FaultType::Stall).then(|| aim::stall(settings, random)));
        faults
    };
    (0..attempts).map(sample).find(|faults| !faults.is_empty()).unwrap_or_default()
}

/// A way to take a server down.
#[derive(Clone)]
enum Outage {
    Kill,
    PowerLoss,
    /// A graceful stop, or an action that needs one.
    Planned(Effect),
}

/// Returns the outages that random faults may use.
fn outages(settings: &FaultSettings) -> Vec<Outage> {
    let types = [
        (FaultType::Kill, Outage::Kill),
        (FaultType::PowerLoss, Outage::PowerLoss),
        (FaultType::Stop, Outage::Planned(Effect::Stop)),
    ];
    let enabled = types
        .into_iter()
        .filter(|(fault_type, _)| settings.types.contains(fault_type))
        .map(|(_, outage)| outage);
    enabled.chain(settings.random_actions(ServerState::Stopped).cloned().map(Outage::Planned)).collect()
}

/// Converts a fault of the swarm generator to one of the types in the file. `choice` selects among those that it can become.
fn convert(mut scheduled: ScheduledFault, settings: &FaultSettings, choice: u64) -> PlannedFault {
    let outages = outages(settings);
    let outage =
        choice.checked_rem(outages.len() as u64).and_then(|index| outages.get(usize::try_from(index).ok()?));
    let has = |fault_type| settings.types.contains(&fault_type);
    let fills_disk =
        has(FaultType::DiskFull) && (choice >> 63 == 0 || !has(FaultType::Other(Kind::FailingWrite)));
    let mut effect = None;
    for_each_alternative(&mut scheduled.fault, |fault| match (&mut *fault, outage) {
        (&mut Fault::Crash { node, .. }, Some(Outage::Kill)) => *fault = Fault::Kill { node },
        (&mut Fault::Crash { node, .. }, Some(Outage::Planned(planned))) => {
            (*fault, effect) = (Fault::Pause { node }, Some(planned.clone()));
        }
        (&mut Fault::FailingWrite { node }, _) if fills_disk => *fault = Fault::DiskFull { node },
        _ => {}
    });
    schedule::read_kills(&mut scheduled.fault);
    if let Fault::AtLeader(by_leader) = &mut scheduled.fault {
        // The client's host is never the leader.
        by_leader.push(Fault::Together(Vec::new()));
    }
    if matches!(effect, Some(Effect::Action { .. })) {
        scheduled.until = Some(scheduled.at + PlannedFault::ACTION_LENGTH);
    }
    PlannedFault { scheduled, effect }
}

/// Generates one random schedule, which may be empty, from the fault types in the file.
fn random_faults(settings: &FaultSettings, random: &mut Random) -> Vec<PlannedFault> {
    let servers = settings.servers.len();
    let mut kinds: Vec<Kind> = settings.types.iter().flat_map(FaultType::kinds).copied().collect();
    kinds.extend(settings.random_actions(ServerState::Stopped).map(|_| Kind::Crash));
    let has_leader = settings.types.contains(&FaultType::Leader);
    let mut faults = generate(settings, servers, kinds.clone(), has_leader, random.bits());
    faults.dedup_by(|next, previous| (next.at, &next.fault) == (previous.at, &previous.fault));
    let is_crash = |fault: &Fault| matches!(first_alternative(fault), Fault::Crash { .. });
    limit_rate(&mut faults, settings, MAX_CRASHES_PER_MINUTE, is_crash, random);
    limit_rate(&mut faults, settings, MAX_FAULTS_PER_MINUTE, |_| true, random);
    // Most anomalies need clients that reach both sides of a partition, so only some seeds disturb the clients' links.
    // With a single server, those are the only links, so every seed does.
    let link_kinds = [Kind::Cut, Kind::Flapping, Kind::SlowLink, Kind::Lossy]
        .into_iter()
        .filter(|kind| kinds.contains(kind));
    if servers == 1 || random.below(4) == 0 {
        let client = Endpoint::Node(NodeId::from_index(servers));
        let mut with_client = generate(settings, servers + 1, link_kinds.collect(), false, random.bits());
        with_client.retain(|scheduled| scheduled.fault.endpoints().contains(&client));
        limit_rate(&mut with_client, settings, MAX_CLIENT_FAULTS_PER_MINUTE, |_| true, random);
        faults.extend(with_client);
    }
    // Simultaneous faults have the same type, as in a power failure of a whole rack.
    let salt = random.bits();
    let to_planned = |scheduled: ScheduledFault| {
        let choice = Random::new(salt, scheduled.at.0).bits();
        convert(scheduled, settings, choice)
    };
    faults.into_iter().map(to_planned).collect()
}

/// Removes faults that satisfy `is_counted`, at random, until at most `per_minute` of them remain per minute of the run.
/// The limit is never less than the number of servers. Simultaneous faults are kept or removed together.
fn limit_rate(
    faults: &mut Vec<ScheduledFault>,
    settings: &FaultSettings,
    per_minute: u64,
    is_counted: fn(&Fault) -> bool,
    random: &mut Random,
) {
    let limit = (per_minute * settings.duration.0)
        .div_ceil(VirtualDuration::secs(60).0)
        .max(settings.servers.len() as u64);
    let mut starts: Vec<VirtualTime> = faults
        .iter()
        .filter(|scheduled| is_counted(&scheduled.fault))
        .map(|scheduled| scheduled.at)
        .collect();
    while starts.len() as u64 > limit {
        let removed = aim::pick(&starts, random);
        starts.retain(|at| *at != removed);
    }
    faults.retain(|scheduled| !is_counted(&scheduled.fault) || starts.contains(&scheduled.at));
}

/// Returns the time to which the durations of random faults are proportional.
pub(super) fn time_scale(settings: &FaultSettings) -> VirtualDuration {
    settings.timeout.min(VirtualDuration(settings.duration.0 / 5)).max(VirtualDuration::millis(1))
}

/// Generates faults among the first `nodes` hosts.
fn generate(
    settings: &FaultSettings,
    nodes: usize,
    kinds: Vec<Kind>,
    has_leader: bool,
    seed: u64,
) -> Vec<ScheduledFault> {
    let mut scenario = Scenario::new(Model::Register, nodes, "cluster");
    let mut swarm = Swarm::new(&scenario, VirtualTime::ZERO..VirtualTime(settings.duration.0));
    swarm.timeout = time_scale(settings);
    (swarm.kinds, swarm.max_patterns, swarm.max_drift_ppm) = (kinds, MAX_PATTERNS, 100_000);
    swarm.max_down = settings.max_down.unwrap_or(swarm.max_down);
    swarm.has_leader = has_leader;
    swarm.add_faults(&mut scenario, seed);
    scenario.faults
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::super::{ClusterFile, schedule};
    use super::*;

    const ACTIONS: &str = "[actions.compact]\nrun = ''\n[actions.replace]\nrun = ''\nserver = 'stopped'";

    fn file(faults: &str, servers: usize) -> ClusterFile {
        let text = format!(
            "faults = [{faults}]\n{ACTIONS}\n[servers.s]\ncount = {servers}\nrun = ''\n[clients]\nrun = ''"
        );
        ClusterFile::parse(&text, Path::new("/")).unwrap()
    }

    #[test]
    fn each_name_generates_only_its_own_faults() {
        for (name, expected) in [
            ("partition", &["cut", "partition"][..]),
            ("kill", &["kill"]),
            ("power-loss", &["crash"]),
            ("crash", &["crash", "kill"]),
            ("pause", &["pause"]),
            ("stop", &["stop"]),
            ("stall", &["stall"]),
            ("compact", &["compact"]),
            ("replace", &["replace"]),
            ("clock", &["clock-drift", "clock-step"]),
            ("disk-full", &["disk-full"]),
            ("failing-write", &["failing-write"]),
        ] {
            let (file, mut found) = (file(&format!("'{name}'"), 3), BTreeSet::new());
            // These seeds add no stalls or short sends of their own.
            for seed in (0..120).step_by(4) {
                let faults = file.plan(seed).faults;
                assert!(!faults.is_empty(), "{name} {seed}");
                for PlannedFault { scheduled, effect } in &faults {
                    found.extend(scheduled.fault.parts().iter().map(|part| {
                        String::from(match (effect, part) {
                            (Some(Effect::Stop), _) => "stop",
                            (Some(Effect::Stall(_)), _) => "stall",
                            (Some(Effect::Action { name, .. }), _) => name,
                            (_, part) => part.details().unwrap().kind,
                        })
                    }));
                }
            }
            assert_eq!(Vec::from_iter(found), expected, "{name}");
        }
    }

    #[test]
    fn every_generated_schedule_can_be_written_to_a_file() {
        for (servers, seed) in
            [1, 2, 3].into_iter().flat_map(|servers| (0..25).map(move |seed| (servers, seed)))
        {
            let is_possible = |types: &[FaultType]| match types[0] {
                FaultType::Corruption(_) => servers == 3,
                _ => !matches!(types[0], FaultType::Leader),
            };
            let types = FaultType::ALL.iter().filter(|(_, types)| is_possible(types)).map(|(name, _)| *name);
            let names: Vec<String> =
                types.chain(["compact", "replace"]).map(|name| format!("'{name}'")).collect();
            let mut file = file(&names.join(", "), servers);
            let original = file.plan(seed);
            file.table.remove("faults");
            file.table.insert("schedule".to_owned(), schedule::write(&original).unwrap().into());
            let written = ClusterFile::parse(&file.table.to_string(), Path::new("/")).unwrap();
            assert_eq!(written.plan(seed).faults, original.faults, "{servers} {seed}");
        }
    }

    #[test]
    fn a_fault_at_the_leader_can_be_written_for_any_leader() {
        let (file, mut loops) = (file("'partition', 'flapping', 'slow-link', 'lossy', 'leader'", 3), 0);
        for (seed, leader) in (0..60).zip((0..3).cycle()) {
            let mut plan = file.plan(seed);
            for PlannedFault { scheduled, .. } in &mut plan.faults {
                if let Fault::AtLeader(by_leader) = &scheduled.fault {
                    scheduled.fault = by_leader[leader].clone();
                }
            }
            loops += plan.faults.iter().filter(|fault| fault.is_empty()).count();
            let text = file.with_plan(&plan.without_empty_faults(), Path::new("/saved.toml")).unwrap();
            ClusterFile::parse(&text, Path::new("/")).unwrap();
        }
        assert!(loops > 0);
    }

    #[test]
    fn aimed_crashes_respect_max_down() {
        let (mut file, mut aimed) = (file("'crash', 'pause', 'stop'", 3), 0);
        file.faults.max_down = Some(1);
        for seed in (0..400).step_by(4) {
            let faults = file.plan(seed).faults;
            aimed +=
                faults.iter().filter(|fault| matches!(fault.effect, Some(Effect::AimedCrash { .. }))).count();
            for at in faults.iter().map(|fault| fault.scheduled.at) {
                let active = faults
                    .iter()
                    .map(|fault| &fault.scheduled)
                    .filter(|other| other.at <= at && Some(at) < other.until);
                let down: BTreeSet<NodeId> = active.flat_map(|other| other.fault.nodes()).collect();
                assert!(down.len() <= 1, "seed {seed} at {at}");
            }
        }
        assert!(aimed > 50, "{aimed}");
    }
}
