//! Model-checks the built-in strategies on small scenarios.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_experiment::Experiment;
use anachron_experiment::assess::{Assessor, Finding, Kind};
use anachron_experiment::campaign::mode_options;
use anachron_experiment::explore::{
    Exploration, Outcome, Scope, Settings, Start, Violation, explore, explore_with_scope,
};
use anachron_monitor::invariant_title;
use anachron_scenario::Scenario;
use anachron_strategies::mode::Object;
use anachron_strategies::{Mode, StrategyEntry, built_in_strategies};
use serde_json::json;

/// Model-checks the first variant of a scenario exhaustively.
fn model_check(scenario: &Scenario, settings: Settings) -> Exploration {
    explore(built_in_strategies(), scenario, &scenario.variants[0], settings, &mut |_| true)
        .expect("the scenario can be model-checked")
}

/// Returns a small scenario with the given strategy and clients, both as JSON.
fn small_scenario(strategy: &str, clients: &str) -> Scenario {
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

/// One client writes and another reads.
const WRITE_AND_READ: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read", "node": "n2" }] }"#;
/// One client writes and another reads, each at any node.
const WRITE_AND_READ_ANYWHERE: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1 }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read" }] }"#;
/// One client writes. Another reads at the same node, and then at a different one.
const READ_TWICE: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "read", "node": "n1" }, { "at": "0ms", "f": "read", "node": "n2" }] }"#;
/// Two clients write at different nodes.
const WRITE_TWICE: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "write", "arg": 1, "node": "n1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "write", "arg": 2, "node": "n2" }] }"#;
/// Two clients compete for one lock.
const LOCK: &str = r#"
    { "name": "A", "operations": [{ "at": "0ms", "f": "acquire", "node": "w1" }] },
    { "name": "B", "operations": [{ "at": "0ms", "f": "acquire", "node": "w2" }] }"#;

/// For each strategy: its name, options and clients, and whether every interleaving is correct.
const CASES: [(&str, &str, &str, bool); 15] = [
    ("single-leader", r#"{ "replication": "synchronous" }"#, WRITE_AND_READ_ANYWHERE, true),
    ("in-sync-replicas", "{}", WRITE_AND_READ_ANYWHERE, true),
    ("multi-leader", "{}", WRITE_AND_READ, false),
    ("lamport", "{}", WRITE_AND_READ, false),
    ("leaderless", "{}", WRITE_AND_READ, false),
    ("abd", "{}", WRITE_AND_READ, true),
    ("total-order", "{}", WRITE_AND_READ, true),
    ("chain", "{}", WRITE_AND_READ_ANYWHERE, true),
    ("craq", "{}", WRITE_AND_READ_ANYWHERE, true),
    ("raft", r#"{ "initial_leader": "n1" }"#, WRITE_AND_READ_ANYWHERE, true),
    ("multi-paxos", r#"{ "initial_leader": "n1" }"#, WRITE_AND_READ_ANYWHERE, true),
    ("viewstamped", "{}", WRITE_AND_READ_ANYWHERE, true),
    ("transactions", r#"{ "initial_leader": "n1" }"#, WRITE_AND_READ_ANYWHERE, true),
    ("lease-lock", "{}", LOCK, true),
    ("redlock", "{}", LOCK, true),
];

#[test]
fn every_strategy_can_be_model_checked() {
    assert_eq!(
        CASES.map(|(name, ..)| name),
        *built_in_strategies().iter().map(|entry| entry.name).collect::<Vec<_>>()
    );
    for (name, options, clients, is_correct) in CASES {
        let scenario = small_scenario(&format!(r#"{{ "name": "{name}", "options": {options} }}"#), clients);
        let exploration = model_check(&scenario, Settings::default());
        assert_eq!(
            exploration.report.outcome == Outcome::Sound,
            is_correct,
            "{name}: {:?}",
            exploration.steps
        );
        assert!(exploration.report.answered, "{name}");
        assert_eq!(exploration.story.is_some(), !is_correct, "{name}: the counterexample can be replayed");
    }
}

#[test]
fn counterexample_replays_as_scenario() {
    let buggy = small_scenario(r#"{ "name": "abd", "weakenings": ["abd-no-write-back"] }"#, READ_TWICE);
    let exploration = model_check(&buggy, Settings::default());
    let Outcome::Wrong(steps, Violation::Answers) = &exploration.report.outcome else {
        panic!("{:?}", exploration.report)
    };
    assert_eq!(exploration.steps.len(), steps.len());
    let counterexample = exploration.story.expect("the counterexample can be replayed");
    // The scenario must behave the same after a round trip through JSON.
    let parsed = Scenario::parse(&counterexample.to_json().expect("the scenario can be serialized"))
        .expect("a valid scenario");
    assert_eq!(parsed.variants.len(), 2, "expected a buggy and a fixed variant");
    for (variant, is_correct) in parsed.variants.iter().zip([false, true]) {
        let experiment = Experiment::new(&parsed, variant).expect("the variant is valid");
        let result = experiment.run(variant.seed, super::single_threaded(), &AtomicBool::new(false));
        assert_eq!(result.verdict_kind() == VerdictKind::Linearizable, is_correct, "{}", variant.name);
    }
    assert_eq!(
        model_check(&small_scenario(r#"{ "name": "abd" }"#, READ_TWICE), Settings::default()).report.outcome,
        Outcome::Sound
    );
}

/// Returns a scenario without faults, in which messages and syncs take random times. It asks for the obligations of replicas.
fn faultless(entry: &StrategyEntry, mode: &Mode, bugs: &[&str]) -> Scenario {
    let [write, read] = mode.object.operations();
    let operation = |name: &str, value: u64| {
        let mut operation = json!({"at": "30ms", "f": name, "key": "x"});
        if name == write && mode.object != Object::Lock {
            operation["arg"] = value.into();
        }
        operation
    };
    let nodes = mode.cluster.entry_nodes(3);
    let second = if mode.object == Object::Lock { [write, read] } else { [read, read] };
    let file = json!({
        "model": mode.object.model(),
        "checks": {"against": "expect", "require": ["promises"]},
        "strategy": {"name": entry.name, "options": mode_options(mode, 3), "weakenings": bugs},
        "cluster": {
            "nodes": mode.cluster.names(3),
            "network": {"latency": {"uniform": {"low": "1ms", "high": "15ms"}}, "fifo": false},
            "disk": {"sync": {"uniform": {"low": "0ms", "high": "20ms"}}},
        },
        "duration": "600ms",
        "clients": [
            {"name": "A", "node": {"leader": nodes}, "operations": [operation(write, 1), operation(read, 0)]},
            {"name": "B", "node": {"round-robin": nodes[1..]}, "operations": second.map(|name| operation(name, 2))},
        ],
    });
    Scenario::parse(&file.to_string()).unwrap_or_else(|errors| panic!("{}: {errors}", mode.name))
}

/// Model-checks a scenario until it has visited about `budget` states.
fn explore_up_to(budget: usize, scenario: &Scenario, settings: Settings) -> (Exploration, Scope) {
    let variant = &scenario.variants[0];
    explore_with_scope(built_in_strategies(), scenario, variant, (settings, Start::Boot), &mut |progress| {
        progress.states < budget
    })
    .expect("the scenario can be model-checked")
}

/// Returns a finding of a run with one of a few seeds, whose rule the same seed keeps without the injected bug.
fn finding_due_to_bug(broken: &Scenario, correct: &Scenario) -> Option<Finding> {
    let [broken, correct] =
        [broken, correct].map(|scenario| Experiment::new(scenario, &scenario.variants[0]));
    let (broken, correct) = (broken.ok()?, correct.unwrap());
    let assess = |experiment: &Experiment, seed| {
        Assessor::new(experiment, super::single_threaded(), &AtomicBool::new(false))
            .run(experiment, seed)
            .result
            .assessment
    };
    (0..12).find_map(|seed| {
        let finding = assess(&broken, seed).cause().filter(|finding| finding.kind != Kind::Empty)?.clone();
        assess(&correct, seed).find(finding.kind).is_none().then_some(finding)
    })
}

#[test]
fn no_mode_violates_an_invariant() {
    let mut checked = 0;
    for entry in built_in_strategies() {
        for mode in entry.modes {
            // With one client, few anomalies of a weak mode end the search early. A lock fails once its lease may expire.
            let mut scenario = faultless(entry, mode, &[]);
            scenario.clients.truncate(1);
            let timeouts = Some(u8::from(mode.object != Object::Lock));
            let (exploration, _) =
                explore_up_to(3_000, &scenario, Settings { timeouts, crashes: 1, ..Settings::default() });
            let is_accused =
                matches!(exploration.report.outcome, Outcome::Wrong(_, Violation::Invariant { .. }));
            assert!(!is_accused, "{}: {:?} after {:?}", mode.name, exploration.failure, exploration.steps);
            checked += 1;
        }
    }
    assert!(checked >= 40, "only {checked} modes were checked");
}

#[test]
fn declared_invariants_are_checked_and_replayed() {
    let raft = built_in_strategies().iter().find(|entry| entry.name == "raft").unwrap();
    for (bug, crashes, invariant) in [
        ("raft-ack-before-fsync", 0, "Match index is held"),
        ("raft-vote-not-persisted", 1, "Promise Keeping"),
    ] {
        let mut scenario = faultless(raft, &raft.modes[0], &[bug]);
        scenario.clients.truncate(1);
        let settings = Settings { timeouts: Some(0), crashes, ..Settings::default() };
        let (exploration, _) = explore_up_to(200_000, &scenario, settings);
        let Outcome::Wrong(_, Violation::Invariant { name, .. }) = exploration.report.outcome else {
            panic!("{bug}: {:?}", exploration.report)
        };
        assert_eq!(
            (name, exploration.failure.and_then(|failure| failure.breaks)),
            (invariant, Some(invariant)),
            "{bug}"
        );
    }
}

#[test]
fn a_pass_names_only_the_invariants_about_its_claims() {
    for (strategy, named, omitted) in [
        ("raft", "One Vote per Term, Election Quorum", ["Ballot", "Fencing"]),
        ("multi-paxos", "Ballot Monotonicity", ["One Vote per Term", "Fencing"]),
    ] {
        let entry = built_in_strategies().iter().find(|entry| entry.name == strategy).unwrap();
        let (_, scope) = explore_up_to(3_000, &faultless(entry, &entry.modes[0], &[]), Settings::default());
        let text = scope.unchecked_invariants().concat();
        assert!(text.contains(named), "{text}");
        assert!(!omitted.iter().any(|name| text.contains(name)), "{text}");
    }
}

mod slow {
    use super::*;

    /// Dropping dead messages, whose delivery has no effect, must not change the reachable states of nodes,
    /// clients and the checker.
    #[test]
    fn dropping_dead_messages_preserves_reachable_states() {
        for (name, options, clients, is_correct) in CASES {
            // Avoid reads where they could expose a violation, which would end the search early.
            let clients = if is_correct { clients } else { WRITE_TWICE };
            let scenario =
                small_scenario(&format!(r#"{{ "name": "{name}", "options": {options} }}"#), clients);
            let [full, reduced] = [true, false]
                .map(|keeps_spent| model_check(&scenario, Settings { keeps_spent, ..Settings::default() }));
            assert_eq!(
                (&full.report.outcome, &reduced.report.outcome),
                (&Outcome::Sound, &Outcome::Sound),
                "{name}"
            );
            assert_eq!(full.report.reached, reduced.report.reached, "{name}");
            assert!(reduced.report.progress.states <= full.report.progress.states, "{name}");
        }
    }

    /// Sleep sets skip transitions but not states, even with crashes or when the search ends in a violation.
    #[test]
    fn sleep_sets_preserve_reachable_states() {
        for (name, options, clients, _) in CASES {
            let scenario =
                small_scenario(&format!(r#"{{ "name": "{name}", "options": {options} }}"#), clients);
            for crashes in [0, 1] {
                let [full, reduced] = [true, false].map(|takes_all_steps| {
                    let settings = Settings { crashes, takes_all_steps, ..Settings::default() };
                    let report = model_check(&scenario, settings).report;
                    (report.outcome, report.progress.states)
                });
                assert_eq!(full, reduced, "{name} with {crashes} crashes");
                // A crash multiplies the number of states by several hundred.
                if full.1 > 2_000 {
                    break;
                }
            }
        }
    }

    /// These injected bugs survive campaigns of hundreds of seeds.
    #[test]
    fn finds_bugs_that_campaigns_miss() {
        let bounded =
            |timeouts, crashes| Settings { timeouts: Some(timeouts), crashes, ..Settings::default() };
        let with_fifo = |settings| Settings { links_keep_order: true, ..settings };
        for (strategy, clients, settings) in [
            (r#"{ "name": "abd", "weakenings": ["abd-async-write-back"] }"#, READ_TWICE, bounded(0, 0)),
            (
                r#"{
                "name": "single-leader", "options": { "replication": "semi-synchronous", "failover": "automatic" },
                "weakenings": ["sl-semisync-timeout-fallback"]
            }"#,
                WRITE_AND_READ_ANYWHERE,
                bounded(2, 0),
            ),
            (
                r#"{
                "name": "raft", "options": { "initial_leader": "n1", "pre_vote": false, "check_quorum": false },
                "weakenings": ["raft-vote-written-apart"]
            }"#,
                WRITE_AND_READ_ANYWHERE,
                bounded(1, 1),
            ),
            (
                r#"{
                "name": "multi-paxos", "options": { "initial_leader": "n1", "check_quorum": false },
                "weakenings": ["paxos-any-accepted-value"]
            }"#,
                WRITE_TWICE,
                with_fifo(bounded(2, 0)),
            ),
        ] {
            let exploration = model_check(&small_scenario(strategy, clients), settings);
            assert!(matches!(exploration.report.outcome, Outcome::Wrong(..)), "{strategy}");
            let counterexample = exploration.story.expect("the counterexample can be replayed");
            assert!(
                counterexample.variants.len() == 1
                    || counterexample.variants[1].strategy.weakenings.is_empty()
            );
        }
    }

    #[test]
    fn no_bug_that_fails_without_faults_passes_in_silence() {
        let mut found = Vec::new();
        let mut others = Vec::new();
        for entry in built_in_strategies() {
            for bug in (entry.weakenings)() {
                let failing = entry.modes.iter().find_map(|mode| {
                    let scenario = faultless(entry, mode, &[bug.name]);
                    finding_due_to_bug(&scenario, &faultless(entry, mode, &[]))
                        .map(|finding| (scenario, finding))
                });
                let Some((scenario, finding)) = failing else { continue };
                let name = match finding.kind {
                    Kind::Liveness => "liveness",
                    Kind::Divergence => "convergence",
                    _ => invariant_title(finding.rule),
                };

                // A run has timeouts even without faults, so a search that allows too few may rightly pass.
                let result = (0..=3).find_map(|timeouts| {
                    let settings = Settings { timeouts: Some(timeouts), ..Settings::default() };
                    let (exploration, scope) = explore_up_to(30_000, &scenario, settings);
                    match exploration.report.outcome {
                        Outcome::Wrong(..) => Some("found"),
                        Outcome::Stopped => Some("out of budget"),
                        Outcome::Sound => {
                            scope.unchecked_invariants().concat().contains(name).then_some("named")
                        }
                    }
                });
                let result =
                    result.unwrap_or_else(|| panic!("{} violates {name}, but passes in silence", bug.name));
                println!("{}: {name}: {result}", bug.name);
                if result == "found" { &mut found } else { &mut others }.push(bug.name);
            }
        }
        assert!(found.contains(&"raft-ack-before-fsync"), "{found:?}");
        assert!(found.len() >= 5 && found.len() + others.len() >= 8, "found {found:?}, but not {others:?}");
    }
}
