//! Schedules a test's nemeses with the campaign's swarm generator.

use anachron_environment::Fault;
use anachron_experiment::swarm::{Kind, Swarm};
use anachron_node::Random;
use anachron_scenario::Scenario;
use anachron_vocabulary::VirtualDuration;

use super::Nemesis;

/// The timeout that fault durations are scaled to. It is the election timeout in Maelstrom's Raft tutorial.
const TYPICAL_TIMEOUT: VirtualDuration = VirtualDuration::secs(2);

/// The default limit on fault patterns per run. A test has few fault types, so more patterns would rarely leave a working quorum.
const MAX_PATTERNS: usize = 4;

/// The maximum number of schedules to sample in search of one that includes every nemesis.
const MAX_ATTEMPTS: u64 = 2_000;

/// The ID of the random stream from which each attempt takes its seed.
const STREAM: u64 = 0x7377_6172_6d00;

/// Replaces the fault plan of a generated scenario with a swarm schedule. Does nothing if there is no plan, as
/// when partitions are the only nemesis.
pub(super) fn reschedule_faults(scenario: &mut Scenario, nemeses: &[Nemesis], seed: u64) {
    let plan = std::mem::take(&mut scenario.fault_plan);
    let Some(max_down) = plan.max_down else { return };

    let mut swarm = Swarm::new(scenario, plan.from..plan.until);
    let length = plan.until.since(plan.from).0;
    // The lower bound limits the number of faults in a very long test.
    swarm.timeout = TYPICAL_TIMEOUT.clamp(VirtualDuration(length / 200), VirtualDuration(length / 8));
    swarm.kinds = nemeses.iter().flat_map(|&nemesis| kinds(nemesis)).copied().collect();
    swarm.max_patterns = MAX_PATTERNS.max(nemeses.len() + 2);
    swarm.max_down = max_down;
    swarm.max_drift_ppm = 100_000;
    // A single node has no links, so do not require link faults: every attempt below would fail.
    let needs_links = |nemesis: &Nemesis| matches!(nemesis, Nemesis::Partition | Nemesis::Duplicate);
    let has_links = scenario.cluster.nodes.len() > 1;
    let required = || nemeses.iter().filter(|nemesis| has_links || !needs_links(nemesis));
    // A swarm schedule may omit a fault type. A test often runs only one seed, so resample until none is missing.
    let mut seeds = Random::new(seed, STREAM);
    for _ in 0..MAX_ATTEMPTS {
        scenario.faults.clear();
        swarm.add_faults(scenario, seeds.bits());
        let faults = || scenario.faults.iter().map(|scheduled| &scheduled.fault);
        if required().all(|&nemesis| faults().any(|fault| is_caused_by(fault, nemesis))) {
            break;
        }
    }
}

fn kinds(nemesis: Nemesis) -> &'static [Kind] {
    match nemesis {
        Nemesis::Partition => &[Kind::Partition, Kind::Isolate],
        Nemesis::Kill => &[Kind::Crash],
        Nemesis::Restart => &[Kind::Restart],
        Nemesis::Pause => &[Kind::Pause],
        Nemesis::Clock => &[Kind::ClockStep, Kind::ClockDrift],
        Nemesis::Duplicate => &[Kind::Duplicates, Kind::LateDuplicates],
    }
}

pub(super) fn is_caused_by(fault: &Fault, nemesis: Nemesis) -> bool {
    kinds(nemesis).iter().any(|kind| kind.matches(fault))
}

#[cfg(test)]
mod tests {
    use anachron_scenario::{FaultPlan, Model};
    use anachron_vocabulary::VirtualTime;

    use super::*;

    #[test]
    fn every_seed_has_every_nemesis_and_no_other_fault() {
        use Nemesis::{Clock, Duplicate, Kill, Partition, Pause, Restart};
        let sets: [&[Nemesis]; 4] =
            [&[Kill], &[Partition, Restart], &[Clock, Pause], &[Partition, Kill, Pause, Clock, Duplicate]];
        for (nemeses, seed) in sets.into_iter().flat_map(|nemeses| (0..50).map(move |seed| (nemeses, seed))) {
            let mut scenario = Scenario::new(Model::Register, 3, "program");
            let (from, until) = (VirtualTime(1_000_000), VirtualTime(10_000_000_000));
            scenario.fault_plan =
                FaultPlan { entries: Vec::new(), from, until, max_down: Some(1), max_crashed: 3 };
            reschedule_faults(&mut scenario, nemeses, seed);
            let faults = || scenario.faults.iter().map(|scheduled| &scheduled.fault);
            assert!(
                nemeses.iter().all(|&nemesis| faults().any(|fault| is_caused_by(fault, nemesis))),
                "{nemeses:?} {seed}"
            );
            assert!(
                faults().all(|fault| nemeses.iter().any(|&nemesis| is_caused_by(fault, nemesis))),
                "{nemeses:?} {seed}"
            );
            assert!(scenario.operator.is_empty() && scenario.fault_plan.is_empty());
        }
    }
}
