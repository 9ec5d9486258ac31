//! The search that every command uses by default, and the situations that it builds on purpose.

use std::sync::atomic::AtomicBool;

use anachron::Scenario;
use anachron_environment::{AfterTimeout, ClientPlan, Fault, NodeChoice};
use anachron_experiment::campaign::{Generator, Runner, find};
use anachron_experiment::check::Limits;
use anachron_experiment::shrink::Settings;
use serde_json::Value as Json;

use crate::harness::{TestDir, anachron, runs_all_cases};

fn fingerprints(command: &str) -> Vec<Json> {
    let records = anachron(&format!("{command} --output jsonl")).run().json_objects();
    let runs: Vec<Json> = records.iter().filter_map(|record| record.get("fingerprint").cloned()).collect();
    assert!(!runs.is_empty(), "{command}");
    runs
}

#[test]
fn every_spelling_selects_the_default_search() {
    let default = fingerprints("campaign abd --seeds 3");
    for flag in ["--chaos", "--chaos=3", "--generator chaos"] {
        assert_eq!(fingerprints(&format!("campaign abd --seeds 3 {flag}")), default, "{flag}");
    }
    assert_ne!(fingerprints("campaign abd --seeds 3 --generator full"), default);
    assert_eq!(fingerprints("run chaos3-abd-1 --seed 1"), fingerprints("run chaos-abd-1 --seed 1"));
    assert_eq!(
        fingerprints("campaign abd --nodes 3 --seeds 3"),
        fingerprints("sweep --strategy abd --nodes 3 --chaos --seeds 3")
    );
}

#[test]
fn a_named_mode_gets_a_thousand_seeds() {
    let dir = TestDir::new();
    for (modes, seeds) in [("abd", 1_000), ("--strategy abd --nodes 3", 1_000), ("", 100)] {
        let bug = "--inject-bug abd-writer-skips-query --fail-fast";
        dir.anachron(&format!("campaign {modes} {bug} --out c.jsonl --replace")).run().assert_code(1);
        let header: Json = serde_json::from_str(dir.read("c.jsonl").lines().next().unwrap()).unwrap();
        assert_eq!(header["end_seed"], seeds, "{modes}");
    }
}

#[test]
fn the_default_reaches_code_that_only_an_option_runs() {
    anachron("campaign lamport-majorities --inject-bug dynamo-sloppy-quorum --fail-fast")
        .run()
        .assert_code(1);
}

#[test]
fn named_faults_are_sometimes_long_enough_for_an_election() {
    anachron("sweep --strategy raft-leader-memory --chaos --faults partition --seeds 40 --output jsonl")
        .run()
        .assert_code(1);
}

#[test]
fn a_file_replays_its_first_failure_after_the_search_has_changed() {
    let dir = TestDir::new();
    for command in [
        "campaign abd --inject-bug abd-writer-skips-query",
        "sweep --strategy abd --chaos --inject-bug abd-writer-skips-query",
        "sweep --strategy lamport --chaos",
    ] {
        let search = format!("{command} --seeds 20 --out all.jsonl --replace");
        dir.anachron(&search).run().assert_code(1);
        let run = |file: &str| {
            let records =
                dir.anachron(&format!("run {file} --output jsonl")).run().assert_code(1).json_objects();
            records.iter().find_map(|record| record.get("fingerprint").cloned()).unwrap()
        };

        let text = dir.read("all.jsonl").replace("chaos4", "chaos9").replace(r#""chaos":4"#, r#""chaos":9"#);
        let (without_checksum, _) = text.rsplit_once(",\"checksum\"").unwrap();
        dir.write("other.jsonl", format!("{without_checksum}}}\n"));
        assert_eq!(run("other.jsonl"), run("all.jsonl"));
        dir.anachron("run other.jsonl --seed 99").run().assert_code(2).assert_stderr_has("`--chaos=9`");
    }
}

#[test]
fn held_messages_arrive_as_their_receiver_enters_a_late_term() {
    let (entry, mode) = find("viewstamped").unwrap();
    let runner = Runner::new(entry, mode, None, Generator::Chaos).unwrap();
    let is_aimed = |seed: u64| {
        let case = runner.case(seed);
        let mut holds = case.scenario.faults.iter().filter_map(|scheduled| match &scheduled.fault {
            Fault::DelayedDuplicates { to, .. } if to.len() == 1 => Some((to[0], scheduled.until?)),
            _ => None,
        });
        let Some((receiver, release)) = holds.next().filter(|_| holds.next().is_none()) else { return false };
        let (_, events) = case.experiment.strategy.run_observed(&case.experiment.environment(seed));
        events.iter().any(|event| {
            matches!(event.what, anachron_trace::EventKind::Role { node, term: 4.., .. } if receiver == anachron_vocabulary::Endpoint::Node(node))
                && (1..=2_000).contains(&release.0.saturating_sub(event.time.0))
        })
    };
    assert!((0..200).any(is_aimed));
}

#[test]
fn shrinking_gives_a_valid_scenario_however_early_it_stops() {
    let never = AtomicBool::new(false);
    let mut shrunk_cases = 0;
    for (name, bug) in
        [("leaderless-majorities", "leaderless-context-ignored"), ("abd", "abd-writer-skips-query")]
    {
        let (entry, mode) = find(name).unwrap();
        for generator in [Generator::Full, Generator::Chaos] {
            let runner = Runner::new(entry, mode, Some(bug), generator).unwrap();
            for seed in 0..if runs_all_cases() { 200 } else { 6 } {
                let settings =
                    Settings { most_runs: 1 + seed % 4, limits: Limits::default(), ..Settings::default() };
                let Ok(shrunk) = runner.shrink(&runner.case(seed), settings, &never, &|_, _| {}) else {
                    continue;
                };
                let text =
                    shrunk.scenario.to_json().unwrap_or_else(|error| panic!("{name}, seed {seed}: {error}"));
                Scenario::parse(&text).unwrap();
                shrunk_cases += 1;
            }
        }
    }
    assert!(shrunk_cases >= 8, "{shrunk_cases}");
}

#[test]
fn the_progress_of_shrinking_never_grows() {
    let (entry, mode) = find("raft-log").unwrap();
    let runner = Runner::new(entry, mode, Some("raft-no-uptodate-check"), Generator::Full).unwrap();
    let settings = Settings { most_runs: 1_500, ..Settings::default() };
    let sizes = std::sync::Mutex::new(Vec::new());
    let observe = |_, size| sizes.lock().unwrap().push(size);
    assert!(
        (0..50).any(|seed| runner
            .shrink(&runner.case(seed), settings, &AtomicBool::new(false), &observe)
            .is_ok())
    );
    let sizes = sizes.into_inner().unwrap();
    assert!(sizes.len() > 1 && sizes.is_sorted_by(|earlier, later| earlier >= later), "{sizes:?}");
}

#[test]
fn explore_fails_a_scenario_that_run_fails() {
    let dir = TestDir::new();
    let scenario = r#"{
        "model": "counter", "cluster": {"nodes": 4},
        "strategy": {"name": "lease-lock", "options": {"resource": "trusts-lock"}},
        "clients": [
            {"name": "A", "node": "n4", "timeout": "4s", "operations": [{"at": "100ms", "f": "increment", "arg": 1}]},
            {"name": "B", "node": "n3", "timeout": "4s", "operations": [{"at": "130ms", "f": "increment", "arg": 1}]}
        ],
        "faults": [{"at": "116ms", "lasting": "LENGTH", "pause": "n4"}]
    }"#;
    for (length, code) in [("2s", 1), ("1ms", 0)] {
        dir.write("s.json", scenario.replace("LENGTH", length));
        dir.anachron("run s.json").run().assert_code(code);
        dir.anachron("explore s.json").run().assert_code(code);
    }
    dir.anachron("run s-found.json").run().assert_code(1);

    for (value, code) in [(2, 1), (1, 0)] {
        dir.write("t.steps", format!("strategy abd\nA writes X=1\nB reads X: returns {value}\n"));
        dir.anachron("run t.steps").run().assert_code(code);
        dir.anachron("explore t.steps --timeouts 0 --budget 60s").run().assert_code(code);
    }
}

#[test]
fn only_one_client_retries_at_other_nodes_without_deduplication() {
    for (name, has_one) in [("leaderless-siblings", true), ("raft-log", false)] {
        let (entry, mode) = find(name).unwrap();
        let runner = Runner::new(entry, mode, None, Generator::Chaos).unwrap();
        let retrying = |seed| {
            let clients = runner.case(seed).scenario.clients.clone();
            let moves = |client: &&ClientPlan| matches!(client.choice, NodeChoice::RoundRobin(_));
            let retries = |client: &&ClientPlan| client.retry.after_timeout == AfterTimeout::SameRequest;
            clients.iter().filter(moves).filter(retries).count()
        };
        assert_eq!((0..120).map(retrying).max() == Some(1), has_one, "{name}");
    }
}
