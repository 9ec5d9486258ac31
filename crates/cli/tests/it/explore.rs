//! `anachron explore`: model checking a scenario and reporting the shortest counterexample.

use crate::harness::{TestDir, anachron, assert_golden};

const SCENARIO: &str = "new-old-inversion-strict-quorum";

#[test]
fn exhausted_budget_reports_incomplete_search() {
    let output =
        anachron("explore two-votes-one-term --variant raft --timeouts 3 --budget 50ms").run().assert_code(3);
    assert!(output.stdout.contains("The search is incomplete"), "{}", output.stdout);
    let [object] =
        &anachron("explore two-votes-one-term --variant raft --timeouts 3 --budget 50ms --output jsonl")
            .run()
            .json_objects()[..]
    else {
        panic!("expected exactly one JSON object")
    };
    assert_eq!((&object["kind"], &object["outcome"]), (&"explored".into(), &"stopped".into()));
}

#[test]
fn json_output_includes_counterexample_scenario() {
    let dir = TestDir::new();
    let output = dir.anachron(&format!("explore {SCENARIO} --output jsonl")).run().assert_code(1);
    let object = &output.json_objects()[0];
    assert_eq!((&object["outcome"], &object["anomaly"]), (&"wrong-answers".into(), &"stale-read".into()));
    let steps = object["way"].as_array().map(|steps| steps.len() as u64);
    assert_eq!(steps, object["length"].as_u64());
    assert_eq!(object["story"]["id"], format!("{SCENARIO}-found"));
}

#[test]
fn output_names_the_injected_bug() {
    let dir = TestDir::new();
    let args = format!("{SCENARIO} --variant abd --weaken abd-async-write-back");
    let bug = "abd-async-write-back";
    dir.anachron(&format!("explore {args}")).run().assert_code(1).assert_stdout_has(bug);
    dir.anachron(&format!("sweep {args} --seeds 0..2"))
        .run()
        .assert_code(0)
        .assert_stdout_has(&format!("Injected bug: {bug}"));
    dir.anachron(&format!("run {args} -v"))
        .run()
        .assert_code(0)
        .assert_stdout_has(&format!("This run has the injected bug {bug}"));
}

#[test]
fn passing_search_reports_its_bounds() {
    let args = format!("explore {SCENARIO} --variant abd");
    anachron(&args)
        .run()
        .assert_code(0)
        .assert_stdout_has("(no timeouts, no crashes)")
        .assert_stdout_has("`--timeouts 1`");
    let object = &anachron(&format!("{args} --in-order --output jsonl")).run().json_objects()[0];
    assert_eq!(
        (&object["bounds"]["timeouts"], &object["bounds"]["message_loss"]),
        (&0.into(), &false.into())
    );
}

#[test]
fn search_without_successful_operations_is_not_a_pass() {
    // Without an initial leader or a timeout, Raft never holds an election.
    let scenario = include_str!("../../../../docs/sweeps/rare.json")
        .replace("single-leader", "raft")
        .replace(r#""reads": "any""#, "");
    let dir = TestDir::new();
    let args = "explore idle.json --timeouts 0";
    dir.write("idle.json", scenario)
        .anachron(args)
        .run()
        .assert_code(5)
        .assert_stdout_has("no successful operations");
    let output = dir.anachron(&format!("{args} --output jsonl")).run().assert_code(5);
    assert_eq!(output.json_objects()[0]["outcome"], "nothing-observed");
}

/// Returns a scenario in which a client writes at `n1`, writes at `n2` and reads.
pub(crate) fn two_writes(versions: &str, clocks: &str) -> String {
    format!(
        r#"{{"cluster": {{"nodes": 2, {clocks}}},
        "strategy": {{"name": "leaderless", "options": {{"versions": "{versions}", "r": 2, "w": 2}}}},
        "clients": [{{"name": "A", "node": "n1", "operations": [
            {{"f": "write", "arg": 1}}, {{"f": "write", "arg": 2, "node": "n2"}}, {{"f": "read"}}]}}]}}"#
    )
}

#[test]
fn clock_offsets_are_honoured_and_saved() {
    let dir = TestDir::new();
    for clocks in [
        r#""clocks": {"n1": {"offset": "500ms"}}"#,
        r#""clocks": {"n2": {"offset": "-500ms"}}"#,
        r#""clock_skew": "500ms""#,
    ] {
        dir.write("s.json", two_writes("wall-clock", clocks)).write("found.json", "");
        dir.anachron("explore s.json --out found.json")
            .run()
            .assert_code(1)
            .assert_stdout_has("Clock offsets");
        dir.anachron("run found.json").run().assert_code(1);
        dir.write("s.json", two_writes("lamport", clocks)).anachron("explore s.json").run().assert_code(0);
    }
}

#[test]
fn ignored_settings_are_named() {
    let dir = TestDir::new();
    dir.write("s.json", two_writes("lamport", r#""network": {"duplicate": "1/10"}, "clock_skew": "1ms""#));
    dir.anachron("explore s.json").run().assert_stdout_has("scenario: timings, message duplication.");
    let output = dir.anachron("explore s.json --output jsonl").run();
    assert_eq!(output.json_objects()[0]["ignored"], serde_json::json!(["timings", "message duplication"]));
}

#[test]
fn operation_that_never_completes_is_not_a_pass() {
    let scenario = r#"{"cluster": {"nodes": 2}, "strategy": {"name": "raft", "options": {"reads": "local"}}, "clients": [
        {"name": "A", "operations": [{"f": "write", "arg": 1}]}, {"name": "B", "operations": [{"f": "read"}]}]}"#;
    let dir = TestDir::new();
    dir.write("s.json", scenario);
    dir.anachron("explore s.json --timeouts 0")
        .run()
        .assert_code(5)
        .assert_stdout_has("any path: A's write 1.");
    dir.anachron("explore s.json").run().assert_code(1);
    dir.write("s.json", scenario.replace("local", "log")).anachron("explore s.json").run().assert_code(0);
}

#[test]
fn work_under_a_lock_uses_up_no_timeout() {
    let scenario = r#"{"model": "list", "cluster": {"nodes": 3}, "strategy": {"name": "redlock", "options": {"lock_nodes": 1}},
        "clients": [{"name": "A", "node": "n3", "operations": [{"f": "read"}, {"f": "append", "arg": 1}, {"f": "append", "arg": 2}]}]}"#;
    let dir = TestDir::new();
    dir.write("s.json", scenario).anachron("explore s.json --timeouts 0").run().assert_code(5);
    dir.anachron("explore s.json").run().assert_code(0).assert_stdout_has("at most 1 timeout");
}

#[test]
fn a_violation_in_the_first_election_is_a_counterexample() {
    let dir = TestDir::new();
    let scenario = r#"{"strategy": "raft", "cluster": {"nodes": 2}, "clients": [
        {"name": "A", "node": "n1", "operations": [{"at": "1s", "f": "write", "arg": 1}]}]}"#;
    dir.write("s.json", scenario);
    let search = "explore s.json --timeouts 0 --elected";
    dir.anachron(search).run().assert_code(0);
    dir.anachron(&format!("{search} --inject-bug raft-half-is-majority"))
        .run()
        .assert_code(6)
        .assert_stdout_has("Election Quorum");
}

#[test]
fn a_search_can_start_from_an_elected_cluster() {
    let dir = TestDir::new();
    let scenario = r#"{"strategy": {"name": "raft", "options": {"reads": "local"}}, "cluster": {"nodes": 3}, "clients": [
        {"name": "A", "node": "round-robin", "operations": [{"at": "1s", "f": "write", "arg": 1}, {"at": "2s", "f": "read"}]}]}"#;
    dir.write("s.json", scenario);
    dir.anachron("explore s.json --timeouts 0").run().assert_code(5).assert_stdout_has("`--elected`");

    let search = "explore s.json --timeouts 0 --elected";
    dir.anachron(&format!("{search} --out found.json"))
        .run()
        .assert_code(1)
        .assert_stdout_has("  expect stale-read");
    dir.anachron("run found.json").run().assert_code(1);
    dir.anachron(&format!("{search} --set strategy.options.reads=log"))
        .run()
        .assert_code(0)
        .assert_stdout_has("Started after one election");

    dir.write(
        "abd.json",
        dir.read("s.json").replace(r#"{"name": "raft", "options": {"reads": "local"}}"#, r#""abd""#),
    );
    dir.anachron("explore abd.json --elected").run().assert_code(2);
}

mod slow {
    use super::*;

    #[test]
    fn output_matches_golden() {
        let dir = TestDir::new();
        let outputs = [
            dir.anachron(&format!("explore {SCENARIO}")).run().assert_code(1),
            dir.anachron(&format!("run {SCENARIO}-found.json")).run().assert_code(1),
            dir.anachron(&format!("explore {SCENARIO} --variant abd")).run().assert_code(0),
            dir.anachron("explore leader-death-under-raft --variant raft").run().assert_code(0),
            dir.anachron("explore two-votes-one-term --crashes 1 --out votes.json").run().assert_code(6),
            dir.anachron("run votes.json").run().assert_code(6),
            dir.anachron("explore deposit-lost").run().assert_code(2),
        ];
        assert_golden("explore", &outputs);
    }
}
