//! Strategies by name: what a scenario may say to them, and what it is told when it says something else.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron_checker::Decision;
use anachron_experiment::strategy::STRATEGIES;
use anachron_experiment::{Experiment, ExperimentError};
use anachron_scenario::{Scenario, ScriptedOperation};
use anachron_sim::Workload;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, VirtualTime};

use crate::alone;

/// A small scenario of so many nodes whose one variant has this strategy.
fn scenario(nodes: u32, strategy: &str) -> Scenario {
    let text = format!(
        r#"{{"id": "small", "title": "-", "story": "-", "notice": "-", "source": "-", "model": "register", "duration": "1s", "cluster": {{"nodes": {nodes}}},
            "clients": [{{"name": "A", "operations": [{{"at": "1ms", "f": "write", "key": "x", "arg": 1}}]}}],
            "variants": [{{"name": "v", "title": "-", "strategy": {strategy}, "expect": {{"verdict": "linearizable"}}}}]}}"#
    );
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{errors}"))
}

fn told(strategy: &str) -> String {
    told_of(3, strategy)
}

fn told_of(nodes: u32, strategy: &str) -> String {
    let scenario = scenario(nodes, strategy);
    match Experiment::new(&scenario, &scenario.variants[0]) {
        Ok(_) => "fine".to_owned(),
        Err(ExperimentError::Strategy(error)) => error.to_string(),
        Err(error) => panic!("{error}"),
    }
}

/// Nodes for every part of a cluster that has parts: some give locks, one is what they guard, some work.
const ENOUGH: u32 = 6;

#[test]
fn every_strategy_runs_with_its_defaults() {
    for entry in &STRATEGIES {
        assert_eq!(told_of(ENOUGH, &format!(r#"{{"name": "{}"}}"#, entry.name)), "fine", "{}", entry.name);
    }
}

#[test]
fn an_object_begins_with_its_own_value_under_every_strategy() {
    // Transactions have one object, whose registers begin alike.
    for entry in STRATEGIES.iter().filter(|entry| entry.name != "transactions") {
        let mut scenario = scenario(ENOUGH, &format!(r#"{{"name": "{}"}}"#, entry.name));
        scenario.initial = 7.into();
        scenario.own_initial = BTreeMap::from([(Key(1), 100.into()), (Key(2), "none".into())]);
        scenario.keys = ["x", "y", "z"].map(str::to_owned).into();
        let read = |key: u32| ScriptedOperation {
            at: VirtualTime(500_000_000 + u64::from(key)),
            key: Key(key),
            operation: Operation::Read,
            node: None,
        };
        scenario.clients[0].workload = Workload::Script((0..3).map(read).collect());
        let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("a variant that runs");
        let trial = experiment.trial(1, alone(), &AtomicBool::new(false));
        let got = trial.run.history.records.iter().map(|record| record.outcome.clone());
        let held = [7.into(), 100.into(), "none".into()].map(|value| Outcome::Ok(Reply::Value(value)));
        assert!(got.eq(held), "{}: {:?}", entry.name, trial.run.history.records);
        assert_eq!(trial.judgement.decision(), Decision::Linearizable, "{}", entry.name);
        assert!(trial.troubles.is_empty(), "{}: {:?}", entry.name, trial.troubles);
    }
}

#[test]
fn every_weakening_can_be_switched_on() {
    for entry in &STRATEGIES {
        for weakening in (entry.weakenings)() {
            let strategy = format!(r#"{{"name": "{}", "weakenings": ["{}"]}}"#, entry.name, weakening.name);
            assert_eq!(told_of(ENOUGH, &strategy), "fine", "{}", weakening.name);
            assert!(!weakening.source.is_empty() && !weakening.summary.is_empty(), "{}", weakening.name);
        }
    }
}

#[test]
fn what_a_strategy_does_not_know_is_refused_with_what_it_knows() {
    assert!(told(r#"{"name": "rafd"}"#).contains("unknown strategy `rafd`\nhint: did you mean `raft`?\nhint: the available strategies are single-leader"));
    assert!(
        told(r#"{"name": "raft", "options": {"read": "log"}}"#)
            .contains("strategy `raft` has no option named `read`\nhint: did you mean `reads`?")
    );
    let wrong = told(r#"{"name": "raft", "options": {"reads": "fast"}}"#);
    let expected = r#"reads: expected one of "log", "read-index", "lease", "follower-read-index", "leader-memory", "local", found "fast""#;
    assert_eq!(wrong, expected);
    let wrong = told(r#"{"name": "raft", "options": {"reads": "lease", "check_quorum": false}}"#);
    assert!(wrong.starts_with("check_quorum: lease reads require"), "{wrong}");
    let wrong = told(r#"{"name": "raft", "options": {"voters": ["n1", "n9"]}}"#);
    assert_eq!(wrong, r#"voters: expected a node name (n1, n2, n3), found "n9""#);
    assert!(
        told(r#"{"name": "raft", "weakenings": ["raft-nap"]}"#)
            .contains("has no injectable bug named `raft-nap`")
    );
    assert_eq!(
        told(r#"{"name": "single-leader", "weakenings": ["sl-promote"]}"#),
        "weakenings: strategy `single-leader` has no injectable bug named `sl-promote`\n\
         hint: did you mean `sl-promote-any`?\n\
         hint: run `anachron list --strategies single-leader` to see them all"
    );
    assert!(told(r#"{"name": "raft", "options": {"initial_leader": "n9"}}"#).contains("(n1, n2, n3)"));
    let backwards = told(r#"{"name": "raft", "options": {"election_timeout": ["30ms", "15ms"]}}"#);
    assert_eq!(
        backwards,
        "election_timeout: invalid range: the lower bound 30 ms exceeds the upper bound 15 ms"
    );
    assert!(
        told(r#"{"name": "raft", "options": {"heartbeat_interval": 5}}"#)
            .contains(r#"a duration such as "25ms", found 5"#)
    );
    assert!(
        told(r#"{"name": "raft", "options": {"heartbeat_interval": "0ms"}}"#).contains("greater than zero")
    );
    assert!(
        told(r#"{"name": "single-leader", "options": {"fencing": "yes"}}"#)
            .contains("expected true or false")
    );
    assert!(told(r#"{"name": "single-leader", "options": {"followers": 0}}"#).contains("an integer from 1"));
}

#[test]
fn every_option_is_documented_in_words() {
    for entry in &STRATEGIES {
        assert!(!entry.summary.is_empty() && !entry.family.is_empty());
        for option in entry.options {
            let words = [option.name, option.values, option.default, option.meaning];
            assert!(words.iter().all(|word| !word.is_empty()), "{} {}", entry.name, option.name);
        }
    }
}
