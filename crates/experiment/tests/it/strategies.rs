//! Tests strategy lookup, option validation and their error messages.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_experiment::{Experiment, ExperimentError};
use anachron_scenario::{Scenario, ScriptedOperation};
use anachron_sim::Workload;
use anachron_strategies::{Options, StrategyEntry, built_in_strategies};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, VirtualTime};

use crate::single_threaded;

/// Returns a small scenario with `nodes` nodes and one variant that uses `strategy`.
fn scenario(nodes: u32, strategy: &str) -> Scenario {
    let text = format!(
        r#"{{"id": "small", "title": "-", "story": "-", "notice": "-", "source": "-", "model": "register", "duration": "1s", "cluster": {{"nodes": {nodes}}},
            "clients": [{{"name": "A", "operations": [{{"at": "1ms", "f": "write", "key": "x", "arg": 1}}]}}],
            "variants": [{{"name": "v", "title": "-", "strategy": {strategy}, "expect": {{"verdict": "linearizable"}}}}]}}"#
    );
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{errors}"))
}

fn validate(strategy: &str) -> String {
    validate_with_nodes(3, strategy)
}

fn validate_with_nodes(nodes: u32, strategy: &str) -> String {
    let scenario = scenario(nodes, strategy);
    match Experiment::new(&scenario, &scenario.variants[0]) {
        Ok(_) => "fine".to_owned(),
        Err(ExperimentError::Strategy(error)) => error.to_string(),
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn only_a_custom_strategy_may_write_its_hints_as_text() {
    let scenario = scenario(3, r#"{"name": "raft"}"#);
    let built_in =
        *built_in_strategies().iter().find(|entry| entry.name == "raft").expect("Raft is built in");
    let custom = StrategyEntry { name: "custom", ..built_in };
    let hints = |entry| {
        let options = Options::new(entry, &scenario, &scenario.variants[0].strategy).expect("no options");
        options.error("name", "too few nodes\nhint: add one").diagnostic.hints
    };
    assert_eq!(hints(&custom), ["add one"]);
    assert!(hints(&built_in).is_empty());
}

fn string_appends(strategy: &str, model: &str) -> Scenario {
    let text = format!(
        r#"{{"model": "{model}", "duration": "3s", "cluster": {{"nodes": {ENOUGH_NODES}}}, "strategy": "{strategy}",
            "clients": [{{"name": "A", "node": "n5", "operations": [
                {{"at": "1s", "f": "append", "arg": "a"}}, {{"f": "append", "arg": "b"}}, {{"f": "read"}}]}}]}}"#
    );
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn strings_may_be_appended_with_any_strategy_that_appends() {
    let mut checked = 0;
    for entry in built_in_strategies() {
        let scenario = string_appends(entry.name, "key-value");
        let experiment = match Experiment::new(&scenario, &scenario.variants[0]) {
            Err(error) if error.to_string().contains("does not support `append`") => continue,
            result => result.expect(entry.name),
        };
        checked += 1;
        let result = experiment.run(0, single_threaded(), &AtomicBool::new(false));
        assert_eq!(result.invariant_violations().count(), 0, "{}", entry.name);
        if entry.name == "lease-lock" {
            assert_eq!(result.run.history.records[2].outcome, Outcome::Ok(Reply::Value("ab".into())));
        }
    }
    assert!(checked >= 10, "only {checked} strategies were checked");
}

#[test]
fn a_reply_of_the_wrong_type_fails_the_run() {
    let scenario = string_appends("lease-lock", "list");
    assert!(matches!(Experiment::new(&scenario, &scenario.variants[0]), Err(ExperimentError::World(_))));
    let scenario = string_appends("lease-lock", "key-value");
    let mut experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("a valid scenario");
    experiment.options = anachron_checker::CheckOptions::new(anachron_checker::Model::List);
    let result = experiment.run(0, single_threaded(), &AtomicBool::new(false));
    let texts: Vec<&str> = result.invariant_violations().map(|violation| &*violation.text).collect();
    let problem = "A's read returned ab, but the `list` model requires another type";
    assert_eq!(texts, [format!("{problem}; to append strings, use `key-value`")]);
}

/// Enough nodes for every role of a lock service: lock servers, the resource and workers.
const ENOUGH_NODES: u32 = 6;

#[test]
fn every_strategy_accepts_its_defaults() {
    for entry in built_in_strategies() {
        assert_eq!(
            validate_with_nodes(ENOUGH_NODES, &format!(r#"{{"name": "{}"}}"#, entry.name)),
            "fine",
            "{}",
            entry.name
        );
    }
}

#[test]
fn every_strategy_honours_per_key_initial_values() {
    // The transactional strategy has a single object, whose registers share one initial value.
    for entry in built_in_strategies().iter().filter(|entry| entry.name != "transactions") {
        let mut scenario = scenario(ENOUGH_NODES, &format!(r#"{{"name": "{}"}}"#, entry.name));
        scenario.initial = 7.into();
        scenario.initial_by_key = BTreeMap::from([(Key(1), 100.into()), (Key(2), "none".into())]);
        scenario.keys = ["x", "y", "z"].map(str::to_owned).into();
        let read = |key: u32| ScriptedOperation {
            at: VirtualTime(500_000_000 + u64::from(key)),
            key: Key(key),
            operation: Operation::Read,
            node: None,
        };
        scenario.clients[0].workload = Workload::Script((0..3).map(read).collect());
        let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect("a variant that runs");
        let result = experiment.run(1, single_threaded(), &AtomicBool::new(false));
        let actual = result.run.history.records.iter().map(|record| record.outcome.clone());
        let expected = [7.into(), 100.into(), "none".into()].map(|value| Outcome::Ok(Reply::Value(value)));
        assert!(actual.eq(expected), "{}: {:?}", entry.name, result.run.history.records);
        assert_eq!(result.verdict_kind(), VerdictKind::Linearizable, "{}", entry.name);
        assert!(result.failures().is_empty(), "{}: {:?}", entry.name, result.failures());
    }
}

#[test]
fn every_bug_can_be_injected() {
    for entry in built_in_strategies() {
        for bug in entry.injectable_bugs() {
            let strategy = format!(r#"{{"name": "{}", "weakenings": ["{}"]}}"#, entry.name, bug.name);
            assert_eq!(validate_with_nodes(ENOUGH_NODES, &strategy), "fine", "{}", bug.name);
            assert!(!bug.source.is_empty() && !bug.summary.is_empty(), "{}", bug.name);
        }
    }
}

#[test]
fn invalid_configuration_is_rejected_with_hints() {
    assert!(validate(r#"{"name": "rafd"}"#).contains("unknown strategy `rafd`\nhint: did you mean `raft`?\nhint: the available strategies are single-leader"));
    assert!(
        validate(r#"{"name": "raft", "options": {"read": "log"}}"#)
            .contains("strategy `raft` has no option named `read`\nhint: did you mean `reads`?")
    );
    let message = validate(r#"{"name": "raft", "options": {"reads": "fast"}}"#);
    let expected = r#"reads: expected one of "log", "read-index", "lease", "follower-read-index", "leader-memory", "local", found "fast""#;
    assert_eq!(message, expected);
    let message = validate(r#"{"name": "raft", "options": {"reads": "lease", "check_quorum": false}}"#);
    assert!(message.starts_with("check_quorum: lease reads require"), "{message}");
    let message = validate(r#"{"name": "raft", "options": {"voters": ["n1", "n9"]}}"#);
    assert_eq!(message, r#"voters: expected a node name (n1, n2, n3), found "n9""#);
    assert!(
        validate(r#"{"name": "raft", "weakenings": ["raft-nap"]}"#)
            .contains("has no injectable bug named `raft-nap`")
    );
    assert_eq!(
        validate(r#"{"name": "single-leader", "weakenings": ["sl-promote"]}"#),
        "injected_bugs: strategy `single-leader` has no injectable bug named `sl-promote`\n\
         hint: did you mean `sl-promote-any`?\n\
         hint: run `anachron list --strategies single-leader` to see them all"
    );
    assert!(validate(r#"{"name": "raft", "options": {"initial_leader": "n9"}}"#).contains("(n1, n2, n3)"));
    let reversed_range_error =
        validate(r#"{"name": "raft", "options": {"election_timeout": ["30ms", "15ms"]}}"#);
    assert_eq!(
        reversed_range_error,
        "election_timeout: invalid range: the lower bound 30 ms exceeds the upper bound 15 ms"
    );
    assert!(
        validate(r#"{"name": "raft", "options": {"heartbeat_interval": 5}}"#)
            .contains(r#"a duration such as "25ms", found 5"#)
    );
    assert!(
        validate(r#"{"name": "raft", "options": {"heartbeat_interval": "0ms"}}"#)
            .contains("greater than zero")
    );
    assert!(
        validate(r#"{"name": "single-leader", "options": {"fencing": "yes"}}"#)
            .contains("expected true or false")
    );
    assert!(
        validate(r#"{"name": "single-leader", "options": {"followers": 0}}"#).contains("an integer from 1")
    );
}

#[test]
fn every_option_is_documented() {
    for entry in built_in_strategies() {
        assert!(!entry.summary.is_empty() && !entry.family.is_empty());
        for option in entry.options {
            let texts = [option.name, option.values, option.default, option.meaning];
            assert!(texts.iter().all(|text| !text.is_empty()), "{} {}", entry.name, option.name);
        }
    }
}
