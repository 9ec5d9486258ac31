//! All orders of a small world, with the strategies' own code.

use std::sync::atomic::AtomicBool;

use anachron_checker::Decision;
use anachron_experiment::Experiment;
use anachron_experiment::explore::{Exploration, Outcome, Settings, Wrong, explore};
use anachron_experiment::strategy::STRATEGIES;
use anachron_scenario::Scenario;

/// Explores the first variant of a story to the end.
fn explored(scenario: &Scenario, settings: Settings) -> Exploration {
    explore(&STRATEGIES, scenario, &scenario.variants[0], settings, &mut |_| true).expect("a small world")
}

/// A small story with one strategy: options, or a known bug, as JSON.
fn small_world(strategy: &str, clients: &str) -> Scenario {
    let is_lock = clients.contains("acquire");
    let (model, nodes) = if is_lock {
        (r#""model": "mutex""#, r#"["l1", "l2", "l3", "disk", "w1", "w2"]"#)
    } else {
        (r#""model": "register", "initial": 0"#, r#"["n1", "n2", "n3"]"#)
    };
    let text = format!(
        r#"{{
  "id": "small", "title": "Small", "story": "-", "notice": "-", "source": "-", {model},
  "cluster": {{ "nodes": {nodes} }}, "clients": [{clients}], "duration": "1s",
  "variants": [{{ "name": "v", "title": "V", "strategy": {strategy}, "expect": {{ "verdict": "linearizable" }} }}]
}}"#
    );
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{strategy}: {errors}"))
}

/// One client writes, another one reads.
const WRITE_AND_READ: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read", "node": "n2" }] }"#;
/// The same, with whichever node they find.
const ANYWHERE: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1 }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read" }] }"#;
/// The second client reads at the writer's node, and then at another one.
const READ_TWICE: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read", "node": "n1" }, { "at": "0ms", "f": "read", "node": "n2" }] }"#;
/// Two clients write at different nodes.
const WRITE_TWICE: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "write", "arg": 2, "node": "n2" }] }"#;
/// Two clients want one lock.
const LOCK: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "acquire", "node": "w1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "acquire", "node": "w2" }] }"#;

/// Each strategy in a small world, and whether no client can see anything wrong there.
const WORLDS: [(&str, &str, &str, bool); 15] = [
    ("single-leader", r#"{ "replication": "synchronous" }"#, ANYWHERE, true),
    ("in-sync-replicas", "{}", ANYWHERE, true),
    ("multi-leader", "{}", WRITE_AND_READ, false),
    ("lamport", "{}", WRITE_AND_READ, false),
    ("leaderless", "{}", WRITE_AND_READ, false),
    ("abd", "{}", WRITE_AND_READ, true),
    ("total-order", "{}", WRITE_AND_READ, true),
    ("chain", "{}", ANYWHERE, true),
    ("craq", "{}", ANYWHERE, true),
    ("raft", r#"{ "initial_leader": "n1" }"#, ANYWHERE, true),
    ("multi-paxos", r#"{ "initial_leader": "n1" }"#, ANYWHERE, true),
    ("viewstamped", "{}", ANYWHERE, true),
    ("transactions", r#"{ "initial_leader": "n1" }"#, ANYWHERE, true),
    ("lease-lock", "{}", LOCK, true),
    ("redlock", "{}", LOCK, true),
];

#[test]
fn every_strategy_is_explored_with_its_own_code() {
    assert_eq!(WORLDS.map(|(name, ..)| name), STRATEGIES.each_ref().map(|entry| entry.name));
    for (name, options, clients, is_sound) in WORLDS {
        let scenario = small_world(&format!(r#"{{ "name": "{name}", "options": {options} }}"#), clients);
        let found = explored(&scenario, Settings::default());
        assert_eq!(found.report.outcome == Outcome::Sound, is_sound, "{name}: {:?}", found.steps);
        assert!(found.report.answered, "{name}");
        assert_eq!(found.story.is_some(), !is_sound, "{name}: a run shows what was found");
    }
}

/// Nodes, clients and the judge reach the same, whether spent messages are dropped or kept.
#[test]
fn dropping_spent_messages_loses_nothing() {
    for (name, options, clients, is_sound) in WORLDS {
        // Where a reader could see something wrong, nobody reads: then the search does not end there.
        let clients = if is_sound { clients } else { WRITE_TWICE };
        let scenario = small_world(&format!(r#"{{ "name": "{name}", "options": {options} }}"#), clients);
        let [all, fewer] = [true, false]
            .map(|keeps_spent| explored(&scenario, Settings { keeps_spent, ..Settings::default() }));
        assert_eq!(
            (&all.report.outcome, &fewer.report.outcome),
            (&Outcome::Sound, &Outcome::Sound),
            "{name}"
        );
        assert_eq!(all.report.reached, fewer.report.reached, "{name}");
        assert!(fewer.report.progress.states <= all.report.progress.states, "{name}");
    }
}

/// Sleep sets leave out steps, and no state: also with crashes, and on the way to a violation.
#[test]
fn sleeping_steps_lose_no_state() {
    for (name, options, clients, _) in WORLDS {
        let scenario = small_world(&format!(r#"{{ "name": "{name}", "options": {options} }}"#), clients);
        for crashes in [0, 1] {
            let [all, fewer] = [true, false].map(|takes_all_steps| {
                let settings = Settings { crashes, takes_all_steps, ..Settings::default() };
                let report = explored(&scenario, settings).report;
                (report.outcome, report.progress.states)
            });
            assert_eq!(all, fewer, "{name} with {crashes} crashes");
            // A crash makes a world some hundred times as large.
            if all.1 > 2_000 {
                break;
            }
        }
    }
}

/// Known bugs that a campaign of hundreds of seeds misses.
#[test]
fn bugs_that_campaigns_miss_are_found() {
    let within = |timeouts, crashes| Settings { timeouts: Some(timeouts), crashes, ..Settings::default() };
    let in_order = |settings| Settings { links_keep_order: true, ..settings };
    for (strategy, clients, settings) in [
        (r#"{ "name": "abd", "weakenings": ["abd-async-write-back"] }"#, READ_TWICE, within(0, 0)),
        (
            r#"{
                "name": "single-leader", "options": { "replication": "semi-synchronous", "failover": "automatic" },
                "weakenings": ["sl-semisync-timeout-fallback"]
            }"#,
            ANYWHERE,
            within(2, 0),
        ),
        (
            r#"{
                "name": "raft", "options": { "initial_leader": "n1", "pre_vote": false, "check_quorum": false },
                "weakenings": ["raft-vote-written-apart"]
            }"#,
            ANYWHERE,
            within(1, 1),
        ),
        (
            r#"{
                "name": "multi-paxos", "options": { "initial_leader": "n1", "check_quorum": false },
                "weakenings": ["paxos-any-accepted-value"]
            }"#,
            WRITE_TWICE,
            in_order(within(2, 0)),
        ),
    ] {
        let found = explored(&small_world(strategy, clients), settings);
        assert!(matches!(found.report.outcome, Outcome::Wrong(..)), "{strategy}");
        let story = found.story.expect("a run that takes these steps");
        assert!(story.variants.len() == 1 || story.variants[1].strategy.weakenings.is_empty());
    }
}

#[test]
fn the_shortest_way_to_a_violation_is_a_story_that_runs_take() {
    let weak = small_world(r#"{ "name": "abd", "weakenings": ["abd-no-write-back"] }"#, READ_TWICE);
    let found = explored(&weak, Settings::default());
    let Outcome::Wrong(moments, Wrong::Answers) = &found.report.outcome else { panic!("{:?}", found.report) };
    assert_eq!(found.steps.len(), moments.len());
    let story = found.story.expect("a run that takes these steps");
    // It is a file, and what is read from it does the same.
    let read = Scenario::parse(&story.to_json().expect("a file says it all")).expect("a story");
    assert_eq!(read.variants.len(), 2, "the second is without the bug");
    for (variant, is_sound) in read.variants.iter().zip([false, true]) {
        let experiment = Experiment::new(&read, variant).expect("it can be run");
        let trial = experiment.trial(variant.seed, super::alone(), &AtomicBool::new(false));
        assert_eq!(trial.decision() == Decision::Linearizable, is_sound, "{}", variant.name);
    }
    assert_eq!(
        explored(&small_world(r#"{ "name": "abd" }"#, READ_TWICE), Settings::default()).report.outcome,
        Outcome::Sound
    );
}
