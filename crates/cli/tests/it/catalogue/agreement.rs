//! A scenario means the same to `run`, `sweep` and `catalogue`.

use anachron::scenarios::Source;
use serde_json::{Value as Json, json};

use crate::explore::two_writes;
use crate::harness::{TestDir, cases};

#[track_caller]
fn assert_exit_code(scenario: &Json, code: i32) {
    let dir = TestDir::new();
    dir.write("s.json", scenario.to_string());
    let seed = scenario["variants"][0]["seed"].as_u64().unwrap_or(1);
    let catalogue = cases("catalogue --max-seeds 5", "catalogue");
    // After a pass, the text of `run` takes a search for nearby failures.
    let run = cases("run --output jsonl", "run");
    for command in [run, &format!("sweep --seeds {seed}..{}", seed + 1), catalogue] {
        dir.anachron(&format!("{command} s.json")).run().assert_code(code);
    }
}

#[test]
fn id_alone_does_not_make_a_campaign_case() {
    for id in ["full-leaderless-majorities-1", "swarm-leaderless-majorities-1-reduced"] {
        for (versions, code) in [("wall-clock", 1), ("lamport", 0)] {
            let text = two_writes(versions, r#""clocks": {"n1": {"offset": "500ms"}}"#);
            let mut scenario: Json = serde_json::from_str(&text).unwrap();
            scenario["id"] = json!(id);
            assert_exit_code(&scenario, code);
        }
    }
}

#[test]
fn saved_case_keeps_its_guarantee_until_its_expectation_is_edited() {
    let mut case: Json =
        serde_json::from_str(Source::load("full-multi-leader-causal-1").unwrap().text()).unwrap();
    assert_exit_code(&case, 0);
    case["variants"][0]["expect"] = json!({"verdict": "linearizable"});
    assert_exit_code(&case, 1);
}

#[test]
fn list_that_starts_with_a_string_is_rejected() {
    for (model, first, code) in
        [("list", json!("milk"), 2), ("list", json!(1), 0), ("key-value", json!("milk"), 0)]
    {
        let operations = json!([{"at": "100ms", "f": "append", "arg": first}, {"f": "append", "arg": "tea"}, {"f": "read"}]);
        let strategy = json!({"name": "raft", "options": {"initial_leader": "n1"}});
        assert_exit_code(
            &json!({"model": model, "strategy": strategy, "clients": [{"name": "A", "operations": operations}]}),
            code,
        );
    }
}

#[test]
fn anomaly_can_be_expected_by_its_printed_name() {
    let scenario = r#"{"strategy": {"name": "leaderless", "options": {"r": 2, "w": 2}},
        "clients": [{"name": "A", "node": "n3", "operations": [{"at": "20ms", "f": "write", "arg": 1}]},
                    {"name": "B", "node": "n1", "operations": [{"at": "20ms", "f": "write", "arg": 2}, {"at": "90ms", "f": "read"}]}],
        "expect": {"verdict": "not-linearizable", "anomaly": "NAME"}}"#;
    let dir = TestDir::new();
    for (name, code) in [("sibling-read", 0), ("phantom", 0), ("future-read", 1)] {
        dir.write("s.json", scenario.replace("NAME", name))
            .anachron("catalogue s.json")
            .run()
            .assert_code(code);
        for command in ["run", "sweep --seed-count 2"] {
            dir.anachron(&format!("{command} s.json --expect not-linearizable:{name}"))
                .run()
                .assert_code(code);
        }
    }
    dir.anachron("explore s.json").run().assert_stdout_has("sibling read after");
    dir.anachron("explain sibling-read").run().assert_code(0);
}
