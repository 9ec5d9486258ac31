//! `anachron run`: one scenario, variant and seed.

use anachron_experiment::ENGINE;
use anachron_scenario::strip_comments;

use crate::harness::{TestDir, TestOutput, anachron, assert_golden, cases};

const SCENARIO: &str = "lost-acked-write-on-failover";

/// Returns the fingerprint in the replay command.
fn fingerprint(output: &TestOutput) -> &str {
    output.find_line("Replay: ").split_once("--expect-run ").expect("a fingerprint").1
}

/// Returns the ID and variant names of each built-in scenario, or only of those in the course if
/// `course_only` is set.
fn list_scenarios(course_only: bool) -> Vec<(String, Vec<String>)> {
    let text = |value: &serde_json::Value| value.as_str().expect("a string").to_owned();
    let listed = anachron("list --output jsonl").run().assert_code(0).json_objects();
    let variants = |scenario: &serde_json::Value| {
        let variants = scenario["variants"].as_array().expect("variants");
        variants.iter().map(|variant| text(&variant["name"])).collect()
    };
    let timed = listed.iter().filter(|scenario| scenario["kind"] == "story");
    let selected = timed.filter(|scenario| !course_only || scenario["course"] == true);
    selected.map(|scenario| (text(&scenario["id"]), variants(scenario))).collect()
}

#[test]
fn course_scenarios_fit_in_about_34_lines() {
    let scenarios = list_scenarios(true);
    let mut total = 0;
    for (scenario, _) in &scenarios {
        let text = anachron(&format!("run {scenario}")).run().assert_code(1).stdout;
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines.len() <= 45, "{scenario} takes {} lines:\n{text}", lines.len());
        assert!(lines[..5].iter().any(|line| line.starts_with("✗ NOT LINEARIZABLE: ")), "{text}");
        let sections = ["\ntime (ms) ", "\nCause (", "\nTry ", "\nReplay: "];
        assert!(sections.map(|section| text.find(section).expect(section)).is_sorted(), "{text}");
        total += lines.len();
    }
    assert!(total <= 34 * scenarios.len(), "{total} lines for {} scenarios", scenarios.len());
}

#[test]
fn verbose_adds_the_background_and_the_details() {
    let [brief, verbose] =
        ["", " -v"].map(|flag| anachron(&format!("run {SCENARIO}{flag}")).run().assert_code(1));
    for detail in [
        "Lesson:",
        "Setup:",
        "(term 2)",
        "\nlog ",
        "reads were stale",
        " messages ",
        "after all faults heal",
        "Other variants, each with the verdict of one run:",
    ] {
        assert!(verbose.stdout.contains(detail) && !brief.stdout.contains(detail), "{detail}");
    }
    assert_golden("verbose", &[verbose]);
}

#[test]
fn pass_is_qualified_and_run_failures_are_shown() {
    anachron(&format!("run {SCENARIO} --variant raft"))
        .run()
        .assert_code(0)
        .assert_stdout_has("which is not a proof");
    anachron("run --strategy abd").run().assert_code(0).assert_stdout_has("for this run only");
    anachron("run async-vs-consensus-leader-death")
        .run()
        .assert_code(1)
        .assert_stdout_has("! the replicas did not converge");
}

/// Starts a second membership change `delay` after the first, long after the only operation.
pub(crate) fn late_removals(first_ms: u64, delay_ms: u64) -> String {
    let remove = |node, at| serde_json::json!({ "at": format!("{at}ms"), "remove": node, "send_to": "n1" });
    serde_json::json!({
        "strategy": { "name": "raft", "options": { "initial_leader": "n1" }, "injected_bugs": ["raft-two-changes-in-flight"] },
        "cluster": { "nodes": 5 },
        "duration": format!("{}ms", first_ms + 1_000),
        "clients": [{ "name": "A", "operations": [{ "at": "20ms", "f": "write", "arg": 1 }] }],
        "operator": [remove("n4", first_ms), remove("n5", first_ms + delay_ms)],
    })
    .to_string()
}

#[test]
fn invariant_violation_leads_the_output_even_beyond_the_short_trace() {
    let dir = TestDir::new();
    for first in [500, 90_000] {
        dir.write("s.json", late_removals(first, 1));
        for flags in ["", "--steps"] {
            let output = dir.anachron(&format!("run s.json --width 300 {flags}")).run().assert_code(6);
            let text = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
            let expected = [
                "INVARIANT VIOLATED: One Configuration Change at a Time",
                "operator tells n1 to remove n4",
                "operator tells n1 to remove n5. n1 appends",
                "n1 leader, term 1, commit index 2",
            ];
            let positions = expected.map(|part| text.find(part));
            assert!(positions[0].is_some() && positions.is_sorted(), "{}", output.stdout);
            assert!(!text.contains("LINEARIZABLE") && !text.contains("valid order"), "{}", output.stdout);
        }
    }
    dir.write("s.json", late_removals(500, 100));
    let output = dir.anachron("run s.json").run().assert_code(0).assert_stdout_has("LINEARIZABLE");
    assert!(!output.stdout.contains("VIOLATED"));
}

/// A scenario in which the only server stops before a request.
pub(crate) const UNANSWERED: &str = r#"{
  "strategy": "single-leader",
  "cluster": { "nodes": 1 },
  "clients": [{ "name": "A", "operations": [{ "at": "1ms", "f": "write", "arg": 1 }, { "at": "50ms", "f": "write", "arg": 2 }] }],
  "faults": [{ "at": "40ms", "crash": "n1" }]
}"#;

#[test]
fn liveness_failure_shows_the_request_and_the_final_state() {
    let dir = TestDir::new();
    let output = dir.write("s.json", UNANSWERED).anachron("run s.json --width 300").run().assert_code(6);
    output
        .assert_stdout_has("LIVENESS FAILURE")
        .assert_stdout_has("client A calls `write x=2`")
        .assert_stdout_has("from client A to n1 is lost because n1 is down")
        .assert_stdout_has(":\n  n1  crashed, term 1");
}

#[test]
fn divergence_shows_each_nodes_value_and_the_lost_update() {
    let dir = TestDir::new();
    let scenario = include_str!("../data/diverging.json");
    let output = dir.write("s.json", scenario).anachron("run s.json --width 300").run().assert_code(6);
    let output = output
        .assert_stdout_has("REPLICAS DIVERGE")
        .assert_stdout_has("from n1 to n2 is lost because the link is cut");
    let states = output.stdout.split_once("State at ").expect("the final states").1;
    let values: Vec<bool> = states.lines().skip(1).take(2).map(|line| line.contains("x = 2")).collect();
    assert_ne!(values[0], values[1], "{}", output.stdout);
}

#[test]
fn transactional_run_names_isolation_levels() {
    let output = anachron("run two-doctors-on-call").run().assert_code(1);
    output.assert_stdout_has("violates serializability, but satisfies strong snapshot isolation");
    anachron("run deposit-lost")
        .run()
        .assert_code(1)
        .assert_stdout_has("violates serializability, snapshot isolation");
    let text = anachron("run stale-snapshot").run().assert_code(1).stdout.replace("\n ", "");
    assert!(text.contains("satisfies session serializability"), "{text}");
    anachron("run two-doctors-on-call --levels").run().assert_code(1).assert_stdout_has("Isolation levels:");
    anachron("run two-doctors-on-call --variant serializable")
        .run()
        .assert_code(0)
        .assert_stdout_has("Strict serializability holds");
}

#[test]
fn default_variant_is_the_first() {
    let (scenario, variants) = &list_scenarios(true)[0];
    let implicit = anachron(&format!("run {scenario}")).run();
    let explicit = anachron(&format!("run {scenario} --variant {}", variants[0])).run();
    assert_eq!(fingerprint(&implicit), fingerprint(&explicit));
}

#[test]
fn exit_code_follows_expected_verdict() {
    for (arguments, code) in [
        ("", 1),
        ("--expect not-linearizable", 0),
        ("--expect not-linearizable:stale-read", 0),
        ("--expect not-linearizable:flip-flop", 1),
        ("--expect linearizable", 1),
        ("--expect undecided", 1),
        ("--variant raft", 0),
        ("--variant raft --expect linearizable", 0),
        ("--variant raft --expect not-linearizable", 1),
    ] {
        anachron(&format!("run {SCENARIO} {arguments}")).run().assert_code(code);
    }
}

#[test]
fn replay_command_reproduces_the_run() {
    let first = anachron(&format!("run {SCENARIO} --seed 7")).run().assert_code(1);
    let replay = first.find_line("Replay: anachron ").strip_prefix("Replay: anachron ").expect("the prefix");
    let second = anachron(replay).run().assert_code(1);
    assert_eq!(fingerprint(&first), fingerprint(&second));
    assert_eq!(first.stdout.lines().last(), Some(first.find_line("Replay: ")));
    assert_eq!(first.stdout.matches(fingerprint(&first)).count(), 1);
}

#[test]
fn fingerprint_mismatch_is_reported() {
    let wrong = "0123456789abcdef0123456789abcdef";
    let output =
        anachron(&format!("run {SCENARIO} --engine {ENGINE} --expect-run {wrong}")).run().assert_code(4);
    output.assert_stderr_has(&format!("fingerprint mismatch: expected {wrong}"));
}

#[test]
fn engine_version_mismatch_is_reported() {
    let wrong = "0123456789abcdef0123456789abcdef";
    let other = anachron::LATEST_ENGINE + 1;
    for fingerprint in [String::new(), format!("--expect-run {wrong}")] {
        let output = anachron(&format!("run {SCENARIO} --engine {other} {fingerprint}")).run().assert_code(4);
        output.assert_stderr_has(&format!("engine version {other}: this build has versions {ENGINE} to"));
    }
    // A matching fingerprint proves that the run is the same, so the engine version is ignored.
    let output = anachron(&format!("run {SCENARIO}")).run();
    let actual = fingerprint(&output);
    anachron(&format!("run {SCENARIO} --engine {other} --expect-run {actual}")).run().assert_code(1);
}

#[test]
fn self_check_passes() {
    anachron(&format!("run {SCENARIO} --self-check --verify"))
        .run()
        .assert_code(1)
        .assert_stderr_has("certificates ")
        .assert_stderr_has("self-check passed");
}

#[test]
fn header_shows_the_seed() {
    let output = anachron(&format!("run {SCENARIO} --seed 18446744073709551615")).run();
    let header = output.stdout.split("\n\n").next().expect("the header");
    assert!(header.contains("seed 18446744073709551615"), "{}", output.stdout);
    assert!(output.find_line("Replay: ").contains("--seed 18446744073709551615"));
}

#[test]
fn trace_is_complete_and_ordered() {
    let dir = TestDir::new();
    let run = dir.anachron(&format!("run {SCENARIO} --trace events.jsonl")).run().assert_code(1);
    run.assert_stdout_has("Trace: events.jsonl");
    let trace = dir.read("events.jsonl");
    let events: Vec<serde_json::Value> =
        trace.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let timestamps: Vec<(u64, u64)> = events
        .iter()
        .map(|event| {
            assert!(event["v"] == 1 && event["kind"] == "event", "{event}");
            (event["at_ns"].as_u64().expect("a time"), event["step"].as_u64().expect("a step"))
        })
        .collect();
    assert!(timestamps.len() > 50 && timestamps.is_sorted(), "{trace}");
    let of_type = |kind: &str| events.iter().filter(|event| event["what"] == kind).collect::<Vec<_>>();
    let sent = of_type("sent");
    assert!(sent.iter().all(|event| event["from"].is_string() && event["label"].is_string()), "{trace}");
    assert!(of_type("delivered").len() <= sent.len() && !of_type("crashed").is_empty(), "{trace}");
    let facts = of_type("facts");
    assert!(facts.iter().all(|event| event["changed"].as_object().is_some_and(|facts| !facts.is_empty())));
    assert!(facts.iter().any(|event| event["changed"]["log"].is_string()), "{trace}");
    let calls = of_type("call");
    assert!(calls.len() > 2 && calls.iter().any(|event| event["f"] == "write" && event["arg"].is_number()));
    assert!(of_type("return").iter().any(|event| event["outcome"] == "ok" && event["ret"].is_number()));
}

#[test]
fn full_flag_draws_entire_timeline() {
    let outputs = ["", " --full"].map(|flag| {
        anachron(&format!("run back-in-time-two-followers --width 100{flag}")).run().assert_code(1)
    });
    assert_golden("full", &outputs);
}

#[test]
fn scenario_file_runs_like_built_in() {
    let dir = TestDir::new();
    let text = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    dir.write("my own.json", text).write("--help.json", text);
    let with_space = dir.anachron("run").arg("my own.json").run().assert_code(1);
    assert!(
        with_space.find_line("Replay: ").starts_with("Replay: anachron run 'my own.json' --variant "),
        "{}",
        with_space.stdout
    );
    let like_flag = dir.anachron("run -- --help.json").run().assert_code(1);
    assert!(like_flag.find_line("Replay: ").starts_with("Replay: anachron run ./--help.json --variant "));
    assert_eq!(fingerprint(&with_space), fingerprint(&like_flag));
    assert_eq!(fingerprint(&with_space), fingerprint(&anachron(&format!("run {SCENARIO}")).run()));
}

#[test]
fn scenario_errors_show_their_location() {
    let text = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    let dir = TestDir::new();
    dir.write("cut-off.json", &text[..200])
        .write("misspelt.json", text.replacen("\"nodes\"", "\"noods\"", 1))
        .write("no-strategy.json", text.replacen("\"single-leader\"", "\"single-laeder\"", 1))
        .write("binary.json", [0xff, 0xfe, 0, 1])
        .write("empty.json", "");
    std::fs::create_dir(dir.path().join("folder.json")).expect("a directory");
    let files = ["cut-off", "misspelt", "no-strategy", "binary", "empty", "folder"];
    let outputs = files.map(|file| dir.anachron(&format!("run {file}.json")).run().assert_code(2));
    assert_golden("broken-scenarios", &outputs);
}

#[test]
fn operations_before_the_first_election_get_a_remedy_that_works() {
    let dir = TestDir::new();
    dir.anachron("new early").run().assert_code(0);
    let output = dir.anachron("run early.json --set strategy=raft").run().assert_code(5);
    let remedy = output.find_line("  Run: ").split_once("anachron ").unwrap().1;
    dir.anachron(&format!("{remedy} --strict")).run().assert_code(0);
}

#[test]
fn final_reads_are_drawn_only_if_they_are_wrong_or_requested() {
    let dir = TestDir::new();
    dir.anachron("new short").run().assert_code(0);
    let draws_them = |options: &str| {
        dir.anachron(&format!("run short.json {options}"))
            .run()
            .assert_code(1)
            .stdout
            .contains("client final")
    };
    assert!(!draws_them("") && draws_them("--full"));
    // The leader acknowledges the only write, and its successor never gets it.
    dir.write(
        "lost.json",
        r#"{"engine": 4, "strategy": "single-leader",
            "clients": [{"name": "A", "node": "n1", "operations": [{"at": "20ms", "f": "write", "arg": 1}]}],
            "faults": [{"at": "10ms", "until": "90ms", "partition": [["n1"], ["n2", "n3"]]}],
            "operator": [{"at": "50ms", "promote": "n2"}]}"#,
    );
    dir.anachron("run lost.json").run().assert_code(1).assert_stdout_has("client final");
}

/// Every node crashes before the first request. No command may report that as a pass.
#[test]
fn run_without_successful_operations_is_not_a_pass() {
    let dir = TestDir::new();
    dir.anachron("new quiet").run().assert_code(0);
    let mut scenario: serde_json::Value =
        serde_json::from_str(&strip_comments(&dir.read("quiet.json"))).expect("JSON");
    scenario["faults"] = serde_json::json!([{ "at": "1ms", "crash": ["n1", "n2", "n3"] }]);
    scenario["expect"] = serde_json::json!({ "verdict": "linearizable" });
    dir.write("quiet.json", scenario.to_string());
    dir.anachron("run quiet.json").run().assert_code(5).assert_stdout_has("? NO SUCCESSFUL OPERATIONS");
    dir.anachron("sweep quiet.json --seeds 0..3")
        .run()
        .assert_code(5)
        .assert_stdout_has("? No successful operations in 3 of 3 runs");
    dir.anachron("catalogue quiet.json")
        .run()
        .assert_code(5)
        .assert_stdout_has("expected at least one successful operation, found none");
    for args in ["run quiet.json", "sweep quiet.json --seed 7"] {
        let objects = dir.anachron(&format!("{args} --output jsonl")).run().assert_code(5).json_objects();
        assert!(objects.iter().any(|object| object["verdict"] == "nothing-observed"), "{args}");
    }
}

/// Returns the deposed-leader scenario, delayed by a long time in which only heartbeats are sent.
fn delayed_scenario() -> String {
    let delay = |time: &mut serde_json::Value| {
        let millis = time.as_str().and_then(|time| time.strip_suffix("ms")?.parse::<u64>().ok());
        *time = format!("{}ms", millis.expect("a time in milliseconds") + 100_000).into();
    };
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/deposed-leader-reads.json");
    let text = std::fs::read_to_string(file).expect("a built-in scenario");
    let mut scenario: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    delay(&mut scenario["duration"]);
    for fault in scenario["faults"].as_array_mut().expect("faults") {
        delay(&mut fault["at"]);
        delay(&mut fault["until"]);
    }
    for client in scenario["clients"].as_array_mut().expect("clients") {
        client["operations"]
            .as_array_mut()
            .expect("operations")
            .iter_mut()
            .for_each(|operation| delay(&mut operation["at"]));
    }
    scenario.to_string()
}

#[test]
#[cfg(target_os = "linux")]
fn hour_of_heartbeats_runs_under_ulimit() {
    let dir = TestDir::new();
    let scenario = r#"{"id": "hour", "title": "t", "story": "s", "notice": "n", "source": "-", "model": "register", "duration": "3600s",
        "cluster": {"nodes": 3, "network": {"latency": "5ms"}},
        "clients": [{"name": "c", "node": {"leader": "nodes"}, "timeout": "1s",
            "workload": {"operations": 50, "mix": {"read": 1, "write": 1}, "think_time": "60s"}}],
        "variants": [{"name": "raft", "title": "t", "strategy": {"name": "raft"}, "expect": {"verdict": "linearizable"}}]}"#;
    dir.write("hour.json", scenario);
    let output = crate::memory_limits::with_ulimit(330, &dir, "run hour.json").output().expect("a shell");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{stdout}{}", String::from_utf8_lossy(&output.stderr));
    assert!(stdout.contains("The trace was truncated"), "{stdout}");
}

#[test]
fn local_reads_answer_membership_queries() {
    for strategy in ["multi-paxos", "viewstamped"] {
        let scenario = format!(
            r#"{{"strategy": {{"name": "{strategy}", "options": {{"reads": "local"}}}}, "model": "set",
            "clients": [{{"name": "a", "operations": [
                {{"at": "2s", "f": "add", "arg": 1}}, {{"at": "3s", "f": "contains", "arg": 1}}]}}]}}"#
        );
        TestDir::new()
            .write("set.json", scenario)
            .anachron("run set.json")
            .run()
            .assert_code(0)
            .assert_stdout_has("LINEARIZABLE");
    }
}

mod slow {
    use super::*;

    /// `docs/catalogue.md` has the output of the other scenarios.
    #[test]
    fn course_scenarios_match_golden() {
        let scenarios = list_scenarios(true);
        assert!(scenarios.len() >= 8);
        for (scenario, variants) in scenarios {
            let mut outputs = vec![anachron(&format!("run {scenario}")).run().assert_code(1)];
            for variant in &variants[1..] {
                outputs.push(anachron(&format!("run {scenario} --variant {variant}")).run());
            }
            assert_golden(&format!("run-{scenario}"), &outputs);
        }
    }

    #[test]
    fn check_agrees_with_run_on_every_saved_history() {
        for (index, (scenario, variants)) in list_scenarios(false).into_iter().enumerate() {
            // The sample has one variant of each scenario.
            let sample = &variants[index % variants.len()..][..1];
            for variant in cases(sample, &variants) {
                let dir = TestDir::new();
                let options = "--history seen.jsonl --expect linearizable";
                let run = dir.anachron(&format!("run {scenario} --variant {variant} {options}")).run();
                let check_command = run
                    .find_line("History: anachron ")
                    .strip_prefix("History: anachron ")
                    .expect("the prefix");
                // These arguments contain no spaces, so a shell would only remove the quotes.
                let arguments = check_command.replace('\'', "");
                let checked = dir.anachron(&format!("{arguments} --verify")).run();
                // A scenario may show that reads fail, whereas a history without a successful read shows nothing.
                if run.code == 0 && checked.stdout.contains("no successful reads") {
                    checked.assert_code(5);
                    continue;
                }
                let checked = checked.assert_code(run.code);
                // Only `run` has an expectation, and warnings about its scenario.
                let verdict = |text: &str| {
                    let mut lines = text.lines().filter(|line| !line.starts_with("✗ FAILED"));
                    let line = lines.find(|line| line.starts_with(['✗', '✓', '○'])).expect("a verdict");
                    line.split_once(", with ").map_or(line, |(verdict, _)| verdict).to_owned()
                };
                let (run_verdict, check_verdict) = (verdict(&run.stdout), verdict(&checked.stdout));
                // For transactions, `check` starts with an isolation level and names the same anomaly.
                let is_same_isolation_result = match run_verdict.split_once("NOT LINEARIZABLE: ") {
                    Some((_, anomaly)) => {
                        check_verdict.contains(&format!("is violated: {}", anomaly.to_lowercase()))
                    }
                    None => {
                        check_verdict == "✓ strict serializability holds" && run_verdict == "✓ LINEARIZABLE"
                    }
                };
                // `run` also reports clients that got no response, whereas `check` only finds the history
                // linearizable.
                let is_unanswered = run_verdict.starts_with('○') && check_verdict.starts_with('✓');
                // A history does not show a violated invariant.
                let is_internal =
                    run.stdout.contains("The history is linearizable.") && check_verdict.starts_with('✓');
                assert!(
                    run_verdict == check_verdict || is_same_isolation_result || is_unanswered || is_internal,
                    "{scenario} {variant}: {run_verdict}\n{check_verdict}"
                );
            }
        }
    }

    #[test]
    fn truncated_trace_keeps_relevant_events() {
        let dir = TestDir::new();
        dir.write("late.json", delayed_scenario());
        // The reported cause must be the same with the truncated trace as with the full trace.
        let cause = |arguments: &str, code: i32, is_full_trace: bool| {
            let output = dir.anachron(&format!("run late.json -v {arguments}")).run().assert_code(code);
            assert_eq!(
                output.stdout.contains("The trace was truncated"),
                !is_full_trace,
                "{}",
                output.stdout
            );
            let section = output.stdout.split_once("(from the trace):").expect("a cause").1;
            section.split_once("\n\n").expect("a footer").0.to_owned()
        };
        for (seed, code) in [(1, 0), (2, 1)] {
            let truncated = cause(&format!("--seed {seed}"), code, false);
            assert_eq!(truncated, cause(&format!("--seed {seed} --trace trace.jsonl"), code, true));
            assert!(truncated.lines().count() > 3, "{truncated}");
        }
    }
}
