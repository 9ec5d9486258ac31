//! What the output of a short timed scenario explains, and what it leaves out.

use serde_json::{Value as Json, json};

use crate::harness::TestDir;
use crate::reports::report_data;

/// Returns the output of a run on one line.
fn run(scenario: &Json, options: &str) -> String {
    let dir = TestDir::new();
    let output =
        dir.write("s.json", scenario.to_string()).anachron(format!("run s.json {options}").trim_end()).run();
    output.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Asserts that a run has a note, and that following its advice removes the note and has an effect.
#[track_caller]
fn assert_advice_works(scenario: &Json, note: &str, effect: &str) {
    let output = run(scenario, "");
    let (_, rest) = output.split_once(note).unwrap_or_else(|| panic!("no `{note}` in: {output}"));
    let followed = run(scenario, rest.split('`').find(|part| part.starts_with("--set")).expect("advice"));
    assert!(!followed.contains(note) && followed.contains(effect), "{followed}");
}

#[test]
fn manual_failover_is_named() {
    let scenario = json!({
        "engine": 4, "strategy": "single-leader",
        "clients": [
            {"name": "A", "operations": [{"at": "10ms", "f": "write", "arg": 5}, {"at": "50ms", "f": "write", "arg": 10}]},
            {"name": "B", "operations": [{"at": "1s", "f": "read"}]},
        ],
        "faults": [{"at": "51ms", "crash": "leader"}],
    });
    assert_advice_works(
        &scenario,
        "n1 crashed, before A's write reached it. No follower took over",
        "read 5",
    );
}

#[test]
fn leader_that_steps_down_is_explained() {
    let scenario = json!({
        "engine": 4, "strategy": {"name": "raft", "options": {"initial_leader": "n1", "reads": "leader-memory"}},
        "clients": [
            {"name": "A", "operations": [{"at": "50ms", "f": "write", "arg": 1}]},
            {"name": "B", "node": "n1", "operations": [{"at": "1200ms", "f": "read"}]},
        ],
        "faults": [{"at": "100ms", "partition": [["n1", "B"], ["n2", "n3", "A"]]}],
    });
    assert_advice_works(&scenario, "n1 rejected a request after it had stepped down", "read 1");
    assert!(run(&scenario, "").contains("raft does not promise it: see `anachron run deposed-leader-reads`"));
    assert!(!run(&scenario, "--set strategy.options.reads=read-index").contains("does not promise"));
}

fn deposed_leader() -> Json {
    json!({
        "engine": 4, "strategy": {"name": "raft", "options": {"initial_leader": "n1", "reads": "leader-memory"}},
        "clients": [
            {"name": "A", "operations": [{"at": "50ms", "f": "write", "arg": 1}, {"at": "800ms", "f": "write", "arg": 2}]},
            {"name": "B", "node": "n1", "operations": [{"at": "1200ms", "f": "read"}]},
        ],
        "faults": [{"at": "100ms", "partition": [["n1", "B"], ["n2", "n3", "A"]]}],
    })
}

#[test]
fn remedy_and_warning_appear_once_and_final_reads_stay_hidden() {
    let dir = TestDir::new();
    dir.write("s.json", deposed_leader().to_string());
    dir.anachron("run s.json --expect linearizable").run().assert_stderr_has("after_timeout");
    let output = dir.anachron("run s.json --small --report report.html").run();
    assert_eq!((output.stdout + &output.stderr).matches("after_timeout").count(), 1);

    let view = &report_data(&dir).0["views"][0];
    let header = ["omitted", "caveats", "remarks"].map(|field| view[field].to_string()).concat();
    for part in ["every call was rejected", "hint: ", "raft does not promise it", "Nearby: ", "Exercised"] {
        assert_eq!(header.matches(part).count(), 1, "{part}: {header}");
    }
    let events = view["cause"].to_string();
    assert!(events.contains("n1 rejected") && !events.contains("op2"), "{events}");
    assert!(view["footnote"].to_string().contains("include the final reads"));
}

#[test]
fn truncated_trace_does_not_suggest_lost_values() {
    let scenario = json!({
        "engine": 4, "strategy": "abd", "cluster": {"nodes": 5}, "duration": "32000s",
        "clients": [{"name": "c", "count": 2, "workload": {"operations": 100, "think_time": "320s"}}],
        "fault_plan": {"per_node": {"crash": {"uptime": "4s", "lasting": "1s"}}},
    });
    let output = run(&scenario, "-v --full");
    assert!(output.contains("The trace was truncated") && !output.contains("unset"), "{output}");
}

#[test]
fn nearby_search_turns_off_safeguards_only_without_a_promise() {
    let scenario = deposed_leader();
    assert!(
        run(&scenario, "").contains("if `check_quorum` is off and A retries, the run fails (stale read)")
    );
    assert!(run(&scenario, "--set strategy.options.reads=read-index").contains("Nearby: no violation"));
}

#[test]
fn first_run_of_the_readme_leaves_the_evidence_to_verbose() {
    let output =
        |options| TestDir::new().anachron(&format!("run lost-acked-write-on-failover {options}")).run();
    let brief = output("--width 80");
    assert!(brief.rows() <= 29, "{}", brief.stdout);

    let verbose = output("-v");
    for part in ["Counterexample", "Replayed without", "n1 removed op2"] {
        assert!(verbose.stdout.contains(part) && !brief.stdout.contains(part), "{part}");
    }
}

#[test]
fn output_and_further_runs_are_bounded() {
    let output = |variants: usize, options: &str| {
        let variants: Json =
            (0..variants).map(|index| json!({"name": format!("v{index}"), "strategy": "abd"})).collect();
        let faults: Json = (100..300)
            .map(|time| json!({"at": format!("{time}ms"), "lasting": "1us", "pause": "n3"}))
            .collect();
        let clients = json!([{"name": "A", "operations": [{"f": "write", "arg": 1}]}]);
        let scenario = json!({"variants": variants, "clients": clients, "faults": faults});
        TestDir::new().write("s.json", scenario.to_string()).anachron(&format!("run s.json {options}")).run()
    };
    output(1, "--strict").assert_code(5).assert_stderr_has("199 further warnings");
    assert_eq!(output(25, "-v").stdout.matches("not run").count(), 4);
    output(1_001, "-v").assert_code(2).assert_stderr_has("at most 1000 variants");
}

#[test]
fn sweep_with_too_many_rows_is_refused() {
    let values = (1..=200).map(|time| format!("{time}ms")).collect::<Vec<_>>().join(",");
    let command =
        format!("sweep --strategy abd --vary clients.c.timeout={values} --vary recovery.settle={values}");
    TestDir::new().anachron(&command).run().assert_code(2).assert_stderr_has("would have 40,000 rows");
}

#[test]
fn lagging_replica_is_named() {
    let scenario = json!({
        "engine": 4, "strategy": {"name": "leaderless", "options": {"r": 2, "w": 2, "read_repair": "background"}},
        "clients": [{"name": "A", "operations": [{"at": "20ms", "f": "write", "arg": 1}, {"at": "100ms", "f": "read"}]}],
        "faults": [{"at": "10ms", "until": "60ms", "crash": "n3"}],
    });
    assert_advice_works(
        &scenario,
        "n3 lacks x=1. A read repairs only the replicas in its quorum",
        "LINEARIZABLE",
    );
}

#[test]
fn coordinator_and_versions_are_shown_without_final_reads() {
    let scenario = json!({
        "engine": 4, "cluster": {"nodes": ["A", "B"]}, "strategy": "version-vectors",
        "clients": [{"name": "c", "node": "A", "operations": [{"at": "10ms", "f": "write", "arg": 7}]}],
        "faults": [{"at": "0ms", "cut": {"from": "c", "to": "B"}}],
    });
    let output = run(&scenario, "");
    assert!(output.contains("A client talks to one node, its coordinator"), "{output}");
    assert!(output.contains("Linearization: op1 Versions: write 7 has vector [1, 0]"), "{output}");
    assert!(!output.contains("Showing") && !output.contains("op2"), "{output}");
}
