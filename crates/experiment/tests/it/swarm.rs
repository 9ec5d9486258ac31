//! Tests the scenarios that the swarm generator produces.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_experiment::campaign::{self, Cause, Coverage, Generator, Runner};
use anachron_experiment::shrink::Settings;
use anachron_experiment::swarm::{Kind, Swarm};
use anachron_scenario::{Model, Scenario};
use anachron_sim::Fault;
use anachron_strategies::mode::{Clocks, Crashes};
use anachron_strategies::{built_in_strategies, modes};
use anachron_trace::Fingerprint;
use anachron_vocabulary::VirtualTime;

use crate::{cause, run_case, single_threaded};

static NEVER: AtomicBool = AtomicBool::new(false);

fn runner(mode: &str, bug: Option<&str>) -> Runner<'static> {
    let (entry, mode) = campaign::find(mode).unwrap();
    Runner::new(entry, mode, bug, Generator::Swarm).unwrap()
}

/// Returns every elementary fault of a scenario, including those that depend on the leader.
fn elementary_faults(scenario: &Scenario) -> Vec<&Fault> {
    fn visit<'a>(fault: &'a Fault, found: &mut Vec<&'a Fault>) {
        match fault {
            Fault::AtLeader(faults) | Fault::Together(faults) => {
                for fault in faults {
                    visit(fault, found);
                }
            }
            fault => found.push(fault),
        }
    }
    let mut found = Vec::new();
    // A node that is down from the start merely boots late.
    for scheduled in scenario.faults.iter().filter(|scheduled| scheduled.at > VirtualTime::ZERO) {
        visit(&scheduled.fault, &mut found);
    }
    found
}

fn fingerprint(scenario: &Scenario, seed: u64) -> Fingerprint {
    Experiment::new(scenario, &scenario.variants[0])
        .unwrap()
        .run(seed, single_threaded(), &NEVER)
        .run
        .fingerprint
}

#[test]
fn faults_stay_within_the_fault_model() {
    for (_, mode) in modes() {
        let runner = runner(mode.name, None);
        for seed in 0..25 {
            let case = runner.case(seed);
            let mut crashed = BTreeSet::new();
            for fault in elementary_faults(&case.scenario) {
                match (fault, mode.clocks) {
                    (&Fault::Crash { node, wipe, .. }, _) => {
                        assert!(!wipe, "{}", case.name());
                        crashed.insert(node);
                    }
                    (Fault::ClockDrift { ppm, .. }, Clocks::DriftWithin(bound)) => {
                        assert!(ppm.unsigned_abs() <= bound, "{}", case.name());
                    }
                    (Fault::ClockFreeze { .. }, Clocks::DriftWithin(_)) => {
                        panic!("{} freezes a clock", case.name())
                    }
                    _ => {}
                }
            }
            let is_minority = 2 * crashed.len() < case.scenario.cluster.nodes.len();
            assert!(mode.crashes == Crashes::Restart || is_minority, "{}: {crashed:?}", case.name());
        }
    }
}

#[test]
fn schedules_respect_their_limits() {
    let window = VirtualTime(100_000_000)..VirtualTime(1_500_000_000);
    let mut faults = 0;
    for seed in 0..200 {
        let mut scenario = Scenario::new(Model::Register, 5, "raft");
        let mut swarm = Swarm::new(&scenario, window.clone());
        (swarm.kinds, swarm.max_down) = (vec![Kind::Crash, Kind::Restart, Kind::CrashAll, Kind::Pause], 2);
        swarm.add_faults(&mut scenario, seed);
        faults += scenario.faults.len();
        for fault in &scenario.faults {
            assert!(window.contains(&fault.at) && fault.until.is_some_and(|until| until <= window.end));
            let active =
                scenario.faults.iter().filter(|other| other.at <= fault.at && Some(fault.at) < other.until);
            let node = |fault: &Fault| match *fault {
                Fault::Crash { node, .. } | Fault::Pause { node } => node,
                _ => panic!("seed {seed} has an unexpected fault: {fault:?}"),
            };
            assert!(
                active.map(|other| node(&other.fault)).collect::<BTreeSet<_>>().len() <= 2,
                "seed {seed}"
            );
        }
    }
    assert!(faults > 200);
}

/// Replay commands name only a mode and a seed, so the scenario of a seed must never change.
#[test]
fn seeds_keep_their_runs() {
    let mut runs = String::new();
    for mode in ["raft-lease", "multi-paxos", "viewstamped", "abd", "chain", "redlock-persisted"] {
        let runner = runner(mode, None);
        let fingerprints = (0..12).map(|seed| fingerprint(&runner.case(seed).scenario, seed).to_string());
        runs += &fingerprints.fold(mode.to_owned(), |line, fingerprint| line + " " + &fingerprint[..6]);
        runs.push('\n');
    }
    expect_test::expect_file!["../data/swarm_runs.txt"].assert_eq(&runs);
}

#[test]
fn a_failure_replays_by_name_and_shrinks() {
    let runner = runner("abd", Some("abd-writer-skips-query"));
    let fails =
        |seed| Some((seed, run_case(&runner, &runner.case(seed)))).filter(|(_, run)| cause(run).is_some());
    let (seed, run) = (0..20).find_map(fails).unwrap();
    let case = runner.case(seed);
    let named =
        Scenario::parse(&campaign::scenario_text(built_in_strategies(), &case.name()).unwrap()).unwrap();
    assert_eq!(fingerprint(&named, seed), run.result.run.fingerprint);
    let settings = Settings { most_runs: 300, ..Settings::default() };
    let shrunk = runner.shrink(&case, settings, &NEVER, &|_, _| ()).unwrap();
    shrunk.scenario.to_json().unwrap();
    assert!(shrunk.after < shrunk.before, "{} and {}", shrunk.before, shrunk.after);
}

#[test]
fn coverage_lists_only_the_states_that_apply() {
    let coverage = |mode| {
        let (runner, mut coverage) = (runner(mode, None), Coverage::default());
        for seed in 0..30 {
            coverage.merge(&run_case(&runner, &runner.case(seed)).observed.states);
        }
        assert_eq!((coverage.runs(), coverage.unreached().next()), (30, None));
        coverage.states().map(|(state, _)| state).collect::<Vec<_>>()
    };
    let raft = coverage("raft-log");
    let unsynced = "restart with unsynced data";
    for state in
        ["leader change with uncommitted entries", "snapshot installed", "read during an election", unsynced]
    {
        assert!(raft.contains(&state), "{raft:?}");
    }
    assert_eq!(coverage("abd"), [unsynced]);
    assert_eq!(coverage("multi-leader-lamport"), [unsynced]);
}

/// Checks a saved scenario as a campaign would, and returns the cause of its failure.
fn failure_cause(text: &str) -> Option<Cause> {
    let scenario = Scenario::parse(text).unwrap();
    let (seed, (_, mode)) = (scenario.variants[0].seed, campaign::find(&scenario.variants[0].name).unwrap());
    let runner = Runner::with_scenarios(mode, Generator::Classic, vec![scenario], Experiment::new).unwrap();
    cause(&run_case(&runner, &runner.case(seed)))
}

/// In this run, a failed write loses one record of a leader's journal, and a later local write survives.
#[test]
fn a_multi_leader_node_recovers_from_a_hole_in_its_journal() {
    assert_eq!(failure_cause(include_str!("../data/campaign/journal-hole.json")), None);
}

/// In this run, a recovering replica is the only one to learn of a commit, and reports it in a view change.
#[test]
fn a_commit_that_is_learned_during_recovery_has_a_quorum() {
    assert_eq!(failure_cause(include_str!("../data/campaign/commit-during-recovery.json")), None);
}

#[test]
fn modes_get_different_faults_from_one_seed() {
    let faults = |mode, seed| runner(mode, None).case(seed).scenario.faults.clone();
    let equal = (0..10).filter(|&seed| faults("raft-log", seed) == faults("raft-local", seed));
    // Two runs of a classic scenario have the same scripted faults.
    assert!(equal.count() <= 1);
}

mod slow {
    use super::*;

    #[test]
    fn every_mode_passes_and_replays_from_a_file() {
        for (index, (_, mode)) in (0..).zip(modes()) {
            let runner = runner(mode.name, None);
            // Each mode takes other seeds, so that together they cover every kind of fault.
            for seed in index * 6..index * 6 + 6 {
                let case = runner.case(seed);
                assert_eq!(case.name(), format!("swarm-{}-{seed}", mode.name));
                let run = run_case(&runner, &case);
                assert_eq!(cause(&run), None, "{}", case.name());
                let saved = Scenario::parse(&case.scenario.to_json().unwrap()).unwrap();
                assert_eq!(fingerprint(&saved, seed), run.result.run.fingerprint, "{}", case.name());
            }
        }
    }
}
