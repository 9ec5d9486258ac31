//! Optional fields, shorthands, field aliases, comments, and reporting of several errors.

use anachron_scenario::{
    Change, Document, Expectation, ExpectedVerdict, Model, Scenario, ScenarioError, canonical_json,
};
use anachron_vocabulary::VirtualDuration;

const MINIMAL: &str = r#"{
  // Three nodes by default.
  "strategy": "abd",
  "clients": [{ "name": "A", "operations": [{ "at": "10ms", "f": "write", "arg": 1 }, /* then */ { "f": "read" },] }],
}"#;

const DOCUMENTED: &str = include_str!("../data/documented-names.json");

fn parse(text: &str) -> Scenario {
    Scenario::parse(text).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Returns the path and the first line of each error.
fn errors(text: &str) -> Vec<String> {
    let errors = Scenario::parse(text).expect_err("the scenario is invalid");
    let summary = |error: &ScenarioError| {
        format!("{}: {}", error.path, error.diagnostic.message.lines().next().unwrap_or_default())
    };
    errors.iter().map(summary).collect()
}

fn with_client(client: &str) -> String {
    format!(r#"{{"strategy": "raft", "clients": [{{"name": "A", {client}}}]}}"#)
}

#[test]
fn a_strategy_and_a_client_are_enough() {
    let scenario = parse(MINIMAL);
    assert_eq!([&scenario.id, &scenario.title], ["scenario"; 2]);
    assert_eq!([&scenario.setup, &scenario.result, &scenario.source], [""; 3]);
    let [variant] = &scenario.variants[..] else { panic!("expected one variant") };
    assert_eq!([&variant.name, &variant.title, &variant.strategy.name], ["default", "abd", "abd"]);
    assert_eq!(variant.expect, Expectation::new(ExpectedVerdict::Linearizable));
    assert_eq!(parse(&scenario.to_json().expect("the scenario is serializable")), scenario);
}

#[test]
fn the_id_defaults_to_the_file_name() {
    let id = |text: &str, name: &str| Scenario::parse_named(text, name).expect("the scenario is valid").id;
    assert_eq!(id(MINIMAL, "My first_Test (2)"), "my-first-test-2");
    assert_eq!(id(MINIMAL, "日本"), "scenario");
    assert_eq!(id(&MINIMAL.replacen('{', r#"{"id": "explicit","#, 1), "file"), "explicit");
}

#[test]
fn the_model_is_inferred_unless_it_is_ambiguous() {
    for (client, model) in [
        (r#""workload": {"operations": 1}"#, Model::Register),
        (r#""workload": {"operations": 1, "mix": {"read": 1, "cas": 1}}"#, Model::CasRegister),
        (r#""operations": [{"f": "append", "arg": "a"}, {"f": "delete"}]"#, Model::KeyValue),
        (r#""operations": [{"f": "read"}, {"f": "increment", "arg": 1}]"#, Model::Counter),
        (r#""operations": [{"f": "txn", "arg": [["r", "x"]]}]"#, Model::Transactions),
    ] {
        assert_eq!(parse(&with_client(client)).model, model);
    }
    assert_eq!(
        errors(&with_client(r#""operations": [{"f": "append", "arg": "a"}]"#)),
        ["model: cannot infer the model: both `list` and `key-value` support `append`"]
    );
    assert_eq!(
        errors(&with_client(r#""operations": [{"f": "read"}, {"f": "dequeue"}]"#)),
        ["clients[0].operations[1].f: the `register` model does not support `dequeue`"]
    );
}

#[test]
fn the_default_duration_covers_all_faults_and_operations() {
    let millis = VirtualDuration::millis;
    assert_eq!(parse(MINIMAL).duration, millis(10 + 2 * 100 + 1000));
    let workload = with_client(r#""timeout": "1s", "workload": {"operations": 5, "think_time": "2s"}"#);
    assert_eq!(parse(&workload).duration, millis(5 * 3000 + 1000));
    let faults = r#"{"faults": [{"at": "3s", "lasting": "2s", "pause": "n1"},
                                {"at": "1s", "clock-step": {"nodes": "n1", "by": "1h"}}],"#;
    assert_eq!(parse(&MINIMAL.replacen('{', faults, 1)).duration, millis(5000 + 2 * 100 + 1000));
}

#[test]
fn documented_and_stored_field_names_are_equivalent() {
    let scenario = parse(DOCUMENTED);
    assert_eq!([&scenario.variants[0].name, &scenario.variants[1].name], ["raft", "raft-2"]);
    let canonical = canonical_json(DOCUMENTED);
    let written = scenario.to_json().expect("the scenario is serializable");
    let earlier = anachron_scenario::migrate::earlier_text(&scenario).expect("the scenario is serializable");
    let documented_names = "setup result fix recovery lock_retry_interval send_to injected_bugs anomaly stalls retains violates metrics min max";
    let earlier_names = "story notice cure afterwards ask_again_for_lock tell weakenings kind falls_silent keeps breaks measures least most";
    for (text, names) in
        [(&canonical, documented_names), (&written, documented_names), (&earlier, earlier_names)]
    {
        assert_eq!(parse(text), scenario);
        for name in names.split(' ') {
            assert!(text.contains(&format!("\"{name}\":")), "`{name}` is missing from {text}");
        }
    }
    assert_eq!(canonical_json(&canonical), canonical);
    assert_eq!(canonical_json(&written), written);
}

#[test]
fn changes_apply_to_shorthands_and_under_either_name() {
    let changed = |text: &str, path: &str, value: &str| {
        let (document, _) = Document::parse(text, "scenario").expect("the scenario is valid");
        let changed = document.with_changes(&[Change::new(path, value)]).expect("the path is valid");
        changed.resolve("scenario").expect("the scenario is valid")
    };
    assert_eq!(changed(MINIMAL, "strategy.options.n", "2").variants[0].strategy.options["n"], 2);
    assert_eq!(
        changed(MINIMAL, "strategy", "raft").variant("default").expect("the variant keeps its name").title,
        "raft"
    );
    assert_eq!(changed(MINIMAL, "seed", "9").variants[0].seed, 9);
    for text in [DOCUMENTED, &canonical_json(DOCUMENTED)] {
        for field in ["injected_bugs", "weakenings"] {
            let scenario = changed(text, &format!("variants.raft.strategy.{field}"), r#"["other"]"#);
            assert_eq!(scenario.variants[0].strategy.weakenings, ["other"]);
        }
        assert!(!changed(text, "recovery.heal", "false").recovery.heal);
    }
}

#[test]
fn errors_use_the_paths_that_the_file_uses() {
    let error = ScenarioError::in_variant(MINIMAL, 0, &["strategy", "name"], "message".to_owned());
    assert_eq!(error.to_string(), "3:15 strategy: message");
    assert_eq!(
        errors(&DOCUMENTED.replace("smr-no-dedup", "A").replace("{P#1}", "{Q#1}")),
        ["result: unknown client `Q`", "variants[0].strategy.injected_bugs[0]: invalid name `A`"]
    );
}

#[test]
fn all_errors_are_reported_together() {
    let text = r#"{
      "title": 3,
      "colour": "red",
      "stratgy": { "name": "raft", "injected_bugs": 1 },
      "cluster": { "network": { "latency": { "uniform": { "low": 1, "high": "2ms" } } } },
      "clients": [{ "name": "A", "operations": [{ "f": "raed" }, {}, { "f": "write", "arg": 1.5 }, { "f": "read", "node": "n9" }] }],
      "faults": [{ "at": "5ms", "crsh": "n1" }, { "at": "5", "pause": "n1" }]
    }"#;
    let paths: Vec<String> =
        errors(text).iter().filter_map(|error| Some(error.split_once(':')?.0.to_owned())).collect();
    let expected = [
        "title",
        "colour",
        "stratgy",
        "stratgy.injected_bugs",
        "cluster.network.latency.uniform.low",
        "clients[0].operations[0].f",
        "clients[0].operations[1]",
        "clients[0].operations[2].arg",
        "clients[0].operations[3].node",
        "faults[0].crsh",
        "faults[1].at",
    ];
    assert_eq!(paths, expected);
    assert_eq!(errors("{}"), ["clients: missing field `clients`", "strategy: missing field `strategy`"]);
}

#[test]
fn an_invalid_declaration_causes_no_cascading_errors() {
    let text = r#"{"strategy": "raft", "cluster": {"nodes": "five"}, "title": 1,
                   "clients": [{"name": "A", "node": "n5", "workload": {"operations": 1}}]}"#;
    assert_eq!(errors(text).len(), 2, "{:?}", errors(text));
}

#[test]
fn newlines_in_names_are_escaped_in_errors() {
    assert_eq!(
        errors(&with_client(r#""node": "a\nb", "workload": {"operations": 1}"#)),
        [r"clients[0].node: unknown node `a\nb`"]
    );
}

#[test]
fn a_node_name_may_resemble_a_policy() {
    parse(
        r#"{"strategy": "raft", "cluster": {"nodes": ["leader1", "n2", "n3"]},
            "clients": [{"name": "A", "node": "leader1", "operations": [{"at": "10ms", "f": "read"}]}]}"#,
    );
}
