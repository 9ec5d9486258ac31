//! Derives a run's network, clocks and fault schedule from a cluster file and a seed.

use anachron_experiment::swarm::{Kind, Swarm};
use anachron_node::Random;
use anachron_scenario::{Link, Model, Scenario, ScheduledFault};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration, VirtualTime};
use anachron_world::{Distribution, Fault, UnsyncedTail};

use super::file::ClusterFile;
use super::schedule::parse_scenario;

/// The ID of the random stream for everything in this module.
const STREAM: u64 = 0x636c_7573_7465_7200;

/// The maximum number of fault patterns that the swarm generator combines in one schedule. With more, the servers would
/// rarely have a quorum.
const MAX_PATTERNS: usize = 4;

/// The limit on kills and power losses per minute of a run, because starting a server takes most of the CPU time.
const MAX_CRASHES_PER_MINUTE: u64 = 32;

/// The limit on faults of all types among the servers. With more, few operations would succeed.
const MAX_FAULTS_PER_MINUTE: u64 = 64;
/// The limit on faults on the links between the clients and the servers, for the same reason.
const MAX_CLIENT_FAULTS_PER_MINUTE: u64 = 16;

/// The maximum number of schedules that are sampled in search of one that has a fault.
const MAX_ATTEMPTS: usize = 100;

/// A type of fault that a cluster file can ask for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FaultType {
    /// A crash of the server's processes.
    Kill,
    /// A crash of the host.
    PowerLoss,
    DiskFull,
    /// A fault that is used exactly as the swarm generator produces it.
    Other(Kind),
}

impl FaultType {
    /// The fault names that a cluster file accepts, and the types that each one enables.
    pub(super) const ALL: [(&'static str, &'static [Self]); 16] = {
        use FaultType::{DiskFull, Kill, Other, PowerLoss};
        [
            ("partition", &[Other(Kind::Partition), Other(Kind::Isolate), Other(Kind::Cut)]),
            ("isolate", &[Other(Kind::Isolate)]),
            ("cut", &[Other(Kind::Cut)]),
            ("flapping", &[Other(Kind::Flapping)]),
            ("slow-link", &[Other(Kind::SlowLink)]),
            ("lossy", &[Other(Kind::Lossy)]),
            ("crash", &[Kill, PowerLoss]),
            ("kill", &[Kill]),
            ("power-loss", &[PowerLoss]),
            ("pause", &[Other(Kind::Pause)]),
            ("clock", &[Other(Kind::ClockStep), Other(Kind::ClockDrift)]),
            ("clock-step", &[Other(Kind::ClockStep)]),
            ("clock-drift", &[Other(Kind::ClockDrift)]),
            ("slow-disk", &[Other(Kind::SlowDisk)]),
            ("disk-full", &[DiskFull]),
            ("failing-write", &[Other(Kind::FailingWrite)]),
        ]
    };

    fn kinds(&self) -> &[Kind] {
        match self {
            Self::Kill | Self::PowerLoss => &[Kind::Crash, Kind::Restart, Kind::CrashAll],
            Self::DiskFull => &[Kind::FailingWrite],
            Self::Other(kind) => std::slice::from_ref(kind),
        }
    }
}

/// Returns the scenario of one seed. Its last node is the client's host, and all of its faults have fixed times.
pub(super) fn scenario(file: &ClusterFile, seed: u64) -> Scenario {
    let mut scenario =
        parse_scenario(&file.servers, file.duration, &[]).expect("the host names have been validated");
    let mut random = Random::new(seed, STREAM);
    let fifth = VirtualDuration(file.latency.0 / 5);
    let jitter = Distribution::Exponential { mean: VirtualDuration(file.latency.0 - fifth.0) };
    let latency = Distribution::Shifted { by: fifth, rest: Box::new(jitter) };
    scenario.cluster.network.between_nodes = Link { fifo: true, ..Link::reliable(latency) };
    for clock in &mut scenario.cluster.clocks[..file.servers.len()] {
        clock.offset =
            random.below(2 * file.clock_skew.0 + 1).cast_signed() - file.clock_skew.0.cast_signed();
    }
    let end = VirtualTime(file.duration.0);
    for scheduled in &file.schedule {
        let mut resolved = scheduled.sample_times(std::array::from_fn(|_| random.bits()));
        resolved.until =
            (!resolved.fault.is_instantaneous()).then(|| resolved.until.map_or(end, |until| until.min(end)));
        scenario.faults.extend((resolved.at < end).then_some(resolved));
    }
    for mut scheduled in sample_faults(file, &mut random) {
        scheduled.label = scheduled.fault.label(&|endpoint| scenario.endpoint_name(endpoint).to_owned());
        scenario.faults.push(scheduled);
    }
    scenario.faults.sort_by_key(|scheduled| scheduled.at);
    scenario.variants[0].seed = seed;
    scenario
}

/// Returns whether any of the fault types in the file's `faults` can be generated for this cluster.
pub(super) fn can_generate(file: &ClusterFile) -> bool {
    !sample_faults(file, &mut Random::new(0, STREAM)).is_empty()
}

/// Samples random schedules and returns the first that has a fault. The result is empty if the file lists no fault types,
/// or if all [`MAX_ATTEMPTS`] schedules are empty.
fn sample_faults(file: &ClusterFile, random: &mut Random) -> Vec<ScheduledFault> {
    let attempts = if file.faults.is_empty() { 0 } else { MAX_ATTEMPTS };
    (0..attempts).map(|_| random_faults(file, random)).find(|faults| !faults.is_empty()).unwrap_or_default()
}

/// Returns the label of a fault. For a crash, the label distinguishes a kill, a power loss and a lost disk.
pub(super) fn label(scheduled: &ScheduledFault, hosts: &[String]) -> String {
    let name = |part: &Fault| match *part {
        Fault::Crash { node, wipe: true, .. } => Some(format!("{} loses its disk", hosts[node.index()])),
        Fault::Crash { node, tail: UnsyncedTail::Keep, .. } => {
            Some(format!("{} killed", hosts[node.index()]))
        }
        Fault::Crash { node, .. } => Some(format!("{} loses power", hosts[node.index()])),
        _ => None,
    };
    let crashes: Option<Vec<String>> = scheduled.fault.parts().iter().map(name).collect();
    crashes.map_or_else(|| scheduled.label.clone(), |crashes| crashes.join(", "))
}

/// Generates one random schedule, which may be empty, from the fault types in the file.
fn random_faults(file: &ClusterFile, random: &mut Random) -> Vec<ScheduledFault> {
    let servers = file.servers.len();
    let kinds: Vec<Kind> = file.faults.iter().flat_map(FaultType::kinds).copied().collect();
    let mut faults = generate(file, servers, kinds.clone(), random.bits());
    faults.dedup_by(|next, previous| (next.at, &next.fault) == (previous.at, &previous.fault));
    let is_crash = |fault: &Fault| matches!(fault, Fault::Crash { .. });
    limit_rate(&mut faults, file, MAX_CRASHES_PER_MINUTE, is_crash, random);
    limit_rate(&mut faults, file, MAX_FAULTS_PER_MINUTE, |_| true, random);
    let has = |fault_type| file.faults.contains(&fault_type);
    let salt = random.bits();
    for ScheduledFault { at, fault, .. } in &mut faults {
        // Simultaneous faults have the same type, as in a power failure of a whole rack.
        let is_first = Random::new(salt, at.0).below(2) == 0;
        let is_chosen = |first, second| has(first) && (is_first || !has(second));
        match fault {
            Fault::Crash { tail, .. } if is_chosen(FaultType::Kill, FaultType::PowerLoss) => {
                *tail = UnsyncedTail::Keep;
            }
            &mut Fault::FailingWrite { node }
                if is_chosen(FaultType::DiskFull, FaultType::Other(Kind::FailingWrite)) =>
            {
                *fault = Fault::DiskFull { node };
            }
            _ => {}
        }
    }
    // Most anomalies need clients that reach both sides of a partition, so only some seeds disturb the clients' links.
    // With a single server, those are the only links, so every seed does.
    let link_kinds = [Kind::Cut, Kind::Flapping, Kind::SlowLink, Kind::Lossy]
        .into_iter()
        .filter(|kind| kinds.contains(kind));
    if servers == 1 || random.below(4) == 0 {
        let client = Endpoint::Node(NodeId::from_index(servers));
        let mut with_client = generate(file, servers + 1, link_kinds.collect(), random.bits());
        with_client.retain(|scheduled| scheduled.fault.endpoints().contains(&client));
        limit_rate(&mut with_client, file, MAX_CLIENT_FAULTS_PER_MINUTE, |_| true, random);
        faults.extend(with_client);
    }
    faults
}

/// Removes faults that satisfy `is_counted`, at random, until at most `per_minute` of them remain per minute of the run.
/// The limit is never less than the number of servers. Simultaneous faults are kept or removed together.
fn limit_rate(
    faults: &mut Vec<ScheduledFault>,
    file: &ClusterFile,
    per_minute: u64,
    is_counted: fn(&Fault) -> bool,
    random: &mut Random,
) {
    let limit =
        (per_minute * file.duration.0).div_ceil(VirtualDuration::secs(60).0).max(file.servers.len() as u64);
    let mut starts: Vec<VirtualTime> = faults
        .iter()
        .filter(|scheduled| is_counted(&scheduled.fault))
        .map(|scheduled| scheduled.at)
        .collect();
    while starts.len() as u64 > limit {
        let removed =
            starts[usize::try_from(random.below(starts.len() as u64)).expect("the index is in range")];
        starts.retain(|at| *at != removed);
    }
    faults.retain(|scheduled| !is_counted(&scheduled.fault) || starts.contains(&scheduled.at));
}

/// Generates faults among the first `nodes` hosts.
fn generate(file: &ClusterFile, nodes: usize, kinds: Vec<Kind>, seed: u64) -> Vec<ScheduledFault> {
    let mut scenario = Scenario::new(Model::Register, nodes, "cluster");
    let mut swarm = Swarm::new(&scenario, VirtualTime::ZERO..VirtualTime(file.duration.0));
    swarm.timeout = file.timeout.min(VirtualDuration(file.duration.0 / 5)).max(VirtualDuration::millis(1));
    (swarm.kinds, swarm.max_patterns, swarm.max_drift_ppm) = (kinds, MAX_PATTERNS, 100_000);
    swarm.max_down = file.max_down.unwrap_or(swarm.max_down);
    swarm.add_faults(&mut scenario, seed);
    scenario.faults
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::super::schedule;
    use super::*;

    fn file(faults: &str, servers: usize) -> ClusterFile {
        let text =
            format!("faults = [{faults}]\n[servers.s]\ncount = {servers}\nrun = ''\n[clients]\nrun = ''");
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
            ("clock", &["clock-drift", "clock-step"]),
            ("disk-full", &["disk-full"]),
            ("failing-write", &["failing-write"]),
        ] {
            let (file, mut found) = (file(&format!("'{name}'"), 3), BTreeSet::new());
            for seed in 0..30 {
                let faults = scenario(&file, seed).faults;
                assert!(!faults.is_empty(), "{name} {seed}");
                found.extend(faults.iter().flat_map(|scheduled| scheduled.fault.parts()).map(
                    |part| match part {
                        Fault::Crash { tail: UnsyncedTail::Keep, .. } => "kill",
                        part => part.details().unwrap().kind,
                    },
                ));
            }
            assert_eq!(Vec::from_iter(found), expected, "{name}");
        }
    }

    #[test]
    fn every_generated_schedule_can_be_written_to_a_file() {
        let names: Vec<String> = FaultType::ALL.iter().map(|(name, _)| format!("'{name}'")).collect();
        for (servers, seed) in
            [1, 2, 3].into_iter().flat_map(|servers| (0..25).map(move |seed| (servers, seed)))
        {
            let mut file = file(&names.join(", "), servers);
            let original = scenario(&file, seed);
            file.table.remove("faults");
            file.table.insert("schedule".to_owned(), schedule::write(&original).unwrap().into());
            let written = ClusterFile::parse(&file.table.to_string(), Path::new("/")).unwrap();
            assert_eq!(scenario(&written, seed).faults, original.faults, "{servers} {seed}");
        }
    }
}
