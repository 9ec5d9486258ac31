//! The ambushes, and the features that they draw.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron::sweeps::{Criterion, Options, Sweep};
use anachron_experiment::campaign::{Generator, Runner, find};
use anachron_experiment::check::Limits;
use anachron_vocabulary::OperatorCommand;
use serde_json::Value as Json;

use crate::harness::{TestDir, anachron, cases};
use crate::plain_register;

/// Returns whether a trace shows that a node did what a label says, at that instant.
fn has_cue(trace: &[Json], at: u64, cue: &str) -> bool {
    let (node, action) = cue.split_once(' ').unwrap();
    let now = || trace.iter().filter(|event| event["at_ns"] == at);
    let own = |what: &'static str| {
        now().filter(move |event| event["what"] == what && (event["node"] == node || event["from"] == node))
    };
    match action.split_once(' ').unwrap() {
        ("acknowledges", _) => own("sent")
            .any(|sent| sent["operations"][0].is_number() && !sent["to"].as_str().unwrap().starts_with('n')),
        ("sends", kind) => own("sent").any(|sent| sent["type"] == kind),
        ("appends", "to unsynced records") => {
            let is_own = |event: &&Json| event["node"] == node && event["at_ns"].as_u64() <= Some(at);
            let journal = trace.iter().filter(is_own).map(|event| &event["what"]);
            let since_boot = journal.rev().take_while(|what| **what != "booted");
            own("appended").count() > 0 && since_boot.filter(|what| **what == "appended").count() > 1
        }
        ("appends", records) => records == format!("{} records", own("appended").count()),
        ("becomes", role) => own("role").any(|event| event["role"] == role),
        ("enters", term) => own("role").any(|event| term == format!("term {}", event["term"])),
        _ => false,
    }
}

#[test]
fn about_two_fifths_of_the_seeds_are_ambushes() {
    let (entry, mode) = find("multi-paxos").unwrap();
    let runner = Runner::new(entry, mode, None, Generator::Chaos).unwrap();
    let is_ambush =
        |&seed: &u64| runner.case(seed).scenario.faults.iter().any(|fault| fault.label.contains(" after "));
    let ambushes = (0..100).filter(is_ambush).count();
    assert!((28..=52).contains(&ambushes), "{ambushes}");
}

#[test]
fn some_runs_stay_as_their_faults_and_commands_left_them() {
    let (entry, mode) = find("raft-log").unwrap();
    let runner = Runner::new(entry, mode, None, Generator::Chaos).unwrap();
    let (mut abrupt, mut unrestored) = (0, 0);
    for seed in 0..500 {
        let case = runner.case(seed);
        let scenario = &case.scenario;
        let last_cue = scenario.faults.iter().rfind(|fault| fault.label.contains(" after "));
        abrupt += usize::from(last_cue.is_some_and(|fault| scenario.duration.0 - fault.at.0 < 20_000_000));

        // A run that tests membership changes has no other faults.
        let is_healed = scenario.recovery.heal && !scenario.faults.is_empty();
        let faults_end = scenario.checks.as_ref().unwrap().faults_end();
        let removes = scenario
            .operator
            .iter()
            .any(|action| matches!(action.command, OperatorCommand::RemoveNode { .. }));
        let restores = scenario.operator.iter().any(|action| action.at >= faults_end);
        unrestored += usize::from(is_healed && removes && !restores);
    }
    assert!(abrupt >= 10 && unrestored >= 2, "{abrupt} end with a cue, and {unrestored} keep their members");
}

#[test]
fn a_former_member_may_serve_an_old_value_to_a_final_read() {
    let dir = TestDir::new();
    let scenario = r#"{
        "engine": 4, "duration": "2s", "checks": {"mode": "raft-local", "faults_end": "1s"},
        "strategy": {"name": "raft", "options": {"reads": "local", "initial_leader": "n1"}},
        "operator": [{"at": "300ms", "remove": "n1"}],
        "clients": [{"name": "A", "node": {"leader": ["n2", "n3"]}, "operations": [{"at": "1500ms", "f": "write", "arg": 1}]}]
    }"#;
    dir.write("a.json", scenario);
    dir.anachron("run a.json").run().assert_code(0).assert_stdout_has("NOT LINEARIZABLE");
}

#[test]
fn an_ambush_crashes_only_what_the_options_and_the_mode_tolerate() {
    let mut crashes = 0;
    for name in ["viewstamped", "single-leader-synchronous", "in-sync-confirmed-reads"] {
        let (entry, mode) = find(name).unwrap();
        let runner = Runner::new(entry, mode, None, Generator::Chaos).unwrap();
        for seed in 0..60 {
            let case = runner.case(seed);
            let labels = case.scenario.faults.iter().map(|fault| &fault.label);
            let downed: BTreeMap<_, _> = labels
                .filter_map(|label| label.split_once(" down after "))
                .filter(|(node, _)| !node.contains(' '))
                .collect();
            let durability = case.variant().strategy.options.get("durability");
            assert!(
                downed.is_empty() || durability.is_none_or(|value| value == "sync-then-acknowledge"),
                "{}",
                case.name()
            );
            assert!(
                name != "viewstamped" || 2 * downed.len() < case.scenario.cluster.nodes.len(),
                "{}",
                case.name()
            );
            crashes += downed.len();
        }
    }
    assert!(crashes >= 30, "{crashes}");
}

#[test]
fn a_protocol_that_declares_nothing_is_caught_and_its_twin_passes() {
    let broken_runs = |bug: &str| {
        let source = plain_register::source("silent", bug, false);
        let mut options = Options::default();
        (options.chaos, options.criterion, options.seeds) = (true, Criterion::Guarantees, Some(0..150));
        let results = Sweep::new(&source, &options).unwrap().run().unwrap();
        results.rows().next().unwrap().broken_guarantees().unwrap()
    };
    assert_eq!(broken_runs("none"), 0);
    let caught = broken_runs("confirms-early");
    assert!(caught >= 5, "{caught}");
}

#[test]
fn a_failing_ambush_replays_from_a_file_and_shrinks() {
    let (entry, mode) = find("abd").unwrap();
    let runner = Runner::new(entry, mode, Some("abd-no-write-back"), Generator::Chaos).unwrap();
    let fails = |&seed: &u64| {
        let case = runner.case(seed);
        case.scenario.faults.iter().any(|fault| fault.label.contains(" after "))
            && runner
                .assess(&case, Limits::default(), &AtomicBool::new(false))
                .unwrap()
                .result
                .assessment
                .has_failed()
    };
    let seed = (0..200).find(fails).unwrap();
    let case = runner.case(seed);
    let fingerprint =
        runner.assess(&case, Limits::default(), &AtomicBool::new(false)).unwrap().result.run.fingerprint;

    let dir = TestDir::new();
    dir.write("case.json", case.scenario.to_json().unwrap());
    for name in ["case.json", &case.name()] {
        dir.anachron(&format!("run {name} --expect-run {fingerprint}")).run().assert_code(1);
    }
    dir.anachron(&format!("shrink case.json --out small.json {}", cases("--max-runs 150", "")))
        .run()
        .assert_code(0);
    let small: Json = serde_json::from_str(&dir.read("small.json")).unwrap();
    assert!(small["faults"].as_array().is_none_or(|faults| faults.len() <= 4), "{small}");
    dir.anachron("catalogue small.json --strict").run().assert_code(0);
}

#[test]
fn accepting_a_warning_keeps_the_runs() {
    let fingerprints = |flags: &str| {
        let records =
            anachron(&format!("campaign {flags} --seed-count 3 --output jsonl")).run().json_objects();
        records
            .iter()
            .filter_map(|record| Some(record["fingerprint"].as_str()?.to_owned()))
            .collect::<Vec<_>>()
    };
    let accepting = fingerprints("abd --chaos --set allow_idle.states=few");
    assert_eq!(accepting, fingerprints("abd --chaos"));
    assert_eq!(accepting.len(), 3);
}

mod slow {
    use super::*;

    #[test]
    fn each_fault_of_an_ambush_follows_its_cue_in_the_trace() {
        let seeds = cases(8, 100);
        let mut cues: BTreeMap<String, u64> = BTreeMap::new();
        for mode in ["raft-log", "leaderless-majorities", "chain", "viewstamped"] {
            let (entry, found) = find(mode).unwrap();
            let runner = Runner::new(entry, found, None, Generator::Chaos).unwrap();
            let is_ambush = |&seed: &u64| {
                runner.case(seed).scenario.faults.iter().any(|fault| fault.label.contains(" after "))
            };
            for seed in (0..seeds).filter(is_ambush) {
                let dir = TestDir::new();
                dir.anachron(&format!("run chaos-{mode}-{seed} --trace t.jsonl --output jsonl"))
                    .run()
                    .assert_code(0);
                let trace: Vec<Json> =
                    dir.read("t.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
                for fault in trace.iter().filter(|event| event["what"] == "fault-begins") {
                    let Some((_, cue)) = fault["label"].as_str().unwrap().split_once(" after ") else {
                        continue;
                    };
                    assert!(
                        has_cue(&trace, fault["at_ns"].as_u64().unwrap() - 1, cue),
                        "{mode}, seed {seed}: {fault}"
                    );
                    *cues.entry(cue.split(' ').nth(1).unwrap().to_owned()).or_default() += 1;
                }
            }
        }
        assert!(cues["acknowledges"] >= 10 && cues["sends"] >= 10 && cues.len() >= 3, "{cues:?}");
    }

    #[test]
    fn features_are_drawn_with_what_they_need_and_listed() {
        let output =
            anachron("campaign lamport-majorities --chaos --seed-count 150 --strict -v").run().assert_code(0);
        for state in [
            "deletes with purges and a restart",
            "sloppy quorums with a partition",
            "ambush after an acknowledged update",
        ] {
            assert!(output.stdout.contains(state), "{}", output.stdout);
        }
        for bug in ["dynamo-sloppy-quorum", "leaderless-unknown-reported-as-failed", "tombstone-gc-early"] {
            let command = format!(
                "campaign lamport-majorities --chaos --inject-bug {bug} --seed-count 400 --fail-fast"
            );
            anachron(&command).run().assert_code(1);
        }

        // A feature that the user's values rule out is not missing.
        let output = anachron(
        "campaign lamport-majorities --chaos --keys 1 --set strategy.options.n=3 --seed-count 100 --strict -v",
    )
    .run();
        let output = output.assert_code(0);
        assert!(!output.stdout.contains("sloppy") && !output.stdout.contains("purges"), "{}", output.stdout);
    }

    #[test]
    fn an_observation_has_a_replay_command_whose_run_explains_it() {
        let source = plain_register::source("silent", "waits-for-all", false);
        let mut options = Options::default();
        (options.chaos, options.criterion, options.seeds) = (true, Criterion::Guarantees, Some(0..60));
        let results = Sweep::new(&source, &options).unwrap().run().unwrap();
        let row = results.rows().next().unwrap();
        assert_eq!(row.broken_guarantees(), Some(0));

        let seed = row.coverage().observed_seed().unwrap();
        assert!(
            results.replay_commands()[0].contains(&format!("--chaos --seed {seed} ")),
            "{:?}",
            results.replay_commands()
        );
        let drawn = source.with_chaos(source.variant(None).unwrap(), seed).unwrap();
        let interrupt = AtomicBool::new(false);
        let report = anachron::runs::Runner::new(&drawn, drawn.variant(None).unwrap())
            .unwrap()
            .run(&interrupt)
            .unwrap();
        assert!(report.to_string().contains("observed, but not claimed"), "{report}");
    }
}
