//! `anachron grade`, and the options of `anachron test` that suites rely on.

use serde_json::{Value as Json, json};

use super::{PYTHON, run_or_skip};
use crate::harness::{TestDir, TestOutput, assert_golden};

/// A store without replication, which is correct only on a single node. Its argument makes it misbehave.
const NODE: &str = r#"
import json, sys
store = {}
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    def send(dest, **body):
        print(json.dumps({"src": message["dest"], "dest": dest, "body": body}), flush=True)
    def reply(**body):
        send(message["src"], in_reply_to=request["msg_id"], **body)
    while request["type"] in sys.argv:
        pass
    if message["src"] == "lin-kv":
        continue
    if request["type"] == "init":
        reply(type="init_ok")
        if "leader" in sys.argv:
            print('@state {"role": "leader", "term": 1}', file=sys.stderr, flush=True)
    elif "crash" in sys.argv:
        raise RuntimeError("a bug in the submission")
    elif request["type"] == "write":
        if "service" in sys.argv:
            send("lin-kv", **request)
        store[request["key"]] = request["value"]
        reply(type="write_ok")
    elif request["type"] == "read" and request["key"] in store:
        reply(type="read_ok", **{"valeu" if "misspell" in sys.argv else "value": store[request["key"]]})
    else:
        reply(type="error", code=20 if request["type"] == "read" else 10)
"#;

const SUITE: &str = r#"{
  "title": "Registers", // Comments and trailing commas are allowed.
  "cases": [
    { "name": "one-node", "points": 3, "seeds": 2, "availability": 1,
      "test": { "nodes": 1, "time_limit": 1, "rate": 20, "operations": ["read", "write"] } },
    { "name": "two-nodes", "title": "Nodes share their data", "points": 7, "hint": "Replicate.", "visibility": "after_due_date",
      "test": { "nodes": 2, "concurrency": 3, "time_limit": 1.001, "rate": 30, "operations": ["read", "write"], "key_count": 1,
                "latency": 1.1, "latency_dist": "uniform", "loss": "1/10", "nemesis": ["partition"], "nemesis_interval": 0.129 } },
  ],
}"#;

fn directory() -> TestDir {
    let dir = TestDir::new();
    dir.write("node.py", NODE).write("suite.json", SUITE);
    dir
}

/// Runs a command with `node.py` as the program.
fn run(dir: &TestDir, command: &str, argument: &str) -> Option<TestOutput> {
    run_or_skip(dir.anachron(&format!("{command} --bin {} -- -S node.py {argument}", *PYTHON)))
}

fn gradescope_results(dir: &TestDir) -> Json {
    serde_json::from_str(&dir.read("results.json")).expect("valid JSON")
}

/// Asserts that `results.json` awards nothing, and that the output of each case contains the corresponding text.
#[track_caller]
fn assert_zero(dir: &TestDir, texts: [&str; 2]) {
    let results = gradescope_results(dir);
    assert_eq!(results["score"], 0);
    for (index, text) in texts.into_iter().enumerate() {
        let output = results["tests"][index]["output"].as_str().expect("an explanation");
        assert!(output.split_whitespace().collect::<Vec<_>>().join(" ").contains(text), "{output}");
    }
}

#[test]
fn every_format_has_the_score_the_replay_and_the_report() {
    let dir = directory();
    let Some(output) = run(&dir, "grade suite.json --gradescope results.json --junit junit.xml", "") else {
        return;
    };
    let output = output
        .assert_code(1)
        .assert_stdout_has("✓ one-node   3/3\n✗ two-nodes  0/7  Nodes share their data\n")
        .assert_stdout_has("\nhint: Replicate.\n")
        .assert_stdout_has("\nScore: 3/10 (1 of 2 passed)\n");
    let (replay, report) = (output.find_line("Replay: "), output.find_line("Report: "));
    assert!(dir.read(&report["Report: ".len()..]).contains("<html"));

    let mut results = gradescope_results(&dir);
    let explanation = results["tests"][1]["output"].take();
    let expected = json!({ "score": 3, "extra_data": { "grader": "anachron" }, "tests": [
        { "name": "one-node", "score": 3, "max_score": 3, "status": "passed" },
        { "name": "two-nodes: Nodes share their data", "score": 0, "max_score": 7, "status": "failed", "output": null,
          "visibility": "after_due_date" },
    ] });
    assert_eq!(results, expected);
    let junit = dir.read("junit.xml");
    assert!(junit.contains(r#"tests="2" failures="1""#), "{junit}");
    for text in [explanation.as_str().expect("an explanation"), &junit] {
        assert!(
            ["Counterexample", "Replicate.", replay, report].iter().all(|part| text.contains(part)),
            "{text}"
        );
    }
}

#[test]
fn replay_command_reproduces_the_failed_run() {
    let dir = directory();
    let command = "grade suite.json --case two-nodes --first-seed 40 --store-url https://example.org/runs/ --output jsonl";
    let Some(output) = run(&dir, command, "") else { return };
    let case = output.assert_code(1).json_objects().swap_remove(0);
    assert_eq!(case["seed"], 40);
    let report =
        case["report"].as_str().and_then(|url| url.strip_prefix("https://example.org/runs/")).expect("a URL");
    assert_eq!(dir.read(&format!("store/{report}")), dir.read("store/latest/report.html"));
    let graded = dir.read("store/latest/history.edn");
    let replay =
        case["replay"].as_str().and_then(|command| command.strip_prefix("anachron ")).expect("a command");
    dir.anachron(replay).run().assert_code(1);
    assert_eq!(dir.read("store/latest/history.edn"), graded);
}

#[test]
fn broken_submission_scores_zero() {
    let dir = directory();
    let grade = "grade suite.json --no-store --gradescope results.json";
    dir.anachron(&format!("{grade} --bin ./missing")).run().assert_code(1);
    assert_zero(&dir, ["program `./missing` not found"; 2]);
    dir.anachron(&format!("{grade} --bin node.py")).run().assert_code(1);
    assert_zero(&dir, ["chmod +x"; 2]);
    for (flags, argument, text) in [
        ("", "crash", "RuntimeError: a bug in the submission"),
        ("", "service", "used the `lin-kv` service"),
        ("--timeout 0s", "", "of real time"),
    ] {
        let Some(output) = run(&dir, &format!("{grade} {flags}"), argument) else { return };
        output.assert_code(1);
        assert_zero(&dir, [text; 2]);
    }
}

#[test]
fn missing_key_errors_do_not_excuse_malformed_reads() {
    let test = "test --no-store --nodes 1 --time-limit 2 --rate 50 --key-count 10 --operations read,write";
    let Some(output) = run(&directory(), test, "misspell") else { return };
    output.assert_code(6).assert_stdout_has("valeu");
}

#[test]
fn reported_state_does_not_affect_the_score() {
    let dir = directory();
    let test = r#"{"nodes": 2, "time_limit": 1, "operations": ["write"]}"#;
    dir.write("suite.json", format!(r#"{{"cases": [{{"name": "a", "points": 1, "test": {test}}}]}}"#));
    let Some(output) = run(&dir, "test --no-store --nodes 2 --time-limit 1 --operations write", "leader")
    else {
        return;
    };
    output.assert_code(6).assert_stdout_has("both became leader");
    let Some(output) = run(&dir, "grade suite.json", "leader") else { return };
    output.assert_code(0);
}

#[test]
fn gradescope_results_are_written_after_each_case() {
    let dir = directory();
    // The node of the second case copies the results that a killed grader would leave behind.
    let copy =
        "import os, shutil\nif os.path.exists('results.json'): shutil.copy('results.json', 'partial.json')";
    dir.write("node.py", format!("{copy}{NODE}"));
    let Some(output) = run(&dir, "grade suite.json --no-store --gradescope results.json", "") else { return };
    output.assert_code(1);
    let partial: Json = serde_json::from_str(&dir.read("partial.json")).expect("valid JSON");
    assert_eq!((&partial["score"], &partial["tests"][1]["score"]), (&json!(3), &json!(0)));
    assert!(partial["tests"][1]["output"].as_str().is_some_and(|text| text.contains("interrupted")));
    assert!(dir.read("results.json").contains("Counterexample"));
}

#[test]
fn scenario_may_require_or_forbid_success() {
    let dir = directory();
    dir.write(
        "suite.json",
        r#"{"cases": [{"name": "a", "points": 1, "scenario": "s.json", "hint": "safety", "liveness_hint": "liveness"}]}"#,
    );
    for (from, by, completes, failure) in [
        ("1s", "2s", "all", None),
        ("1s", "3s", "some", None),
        ("2s", "3s", "none", None),
        (
            "1s",
            "3s",
            "all",
            Some(("A's cas of key x, sent to n1 at 2000 ms, got the response {", "liveness")),
        ),
        ("2s", "3s", "some", Some(("At least one operation", "liveness"))),
        ("1s", "3s", "none", Some(("A's write of key x, sent to n1 at 1000 ms, succeeded", "safety"))),
        ("0s", "1s", "all", Some(("No operation started", "liveness"))),
    ] {
        let operations = json!([{ "at": "1s", "f": "write", "key": "x", "arg": 1 }, { "at": "2s", "f": "cas", "key": "x", "arg": [1, 2] }]);
        let scenario = json!({
            "strategy": "program", "cluster": { "nodes": 1 }, "duration": "3s", "recovery": { "heal": false },
            "clients": [{ "name": "A", "node": "n1", "operations": operations }],
            "expect": { "verdict": "linearizable", "available": [{ "clients": "A", "from": from, "by": by, "completes": completes }] },
        });
        dir.write("s.json", scenario.to_string());
        let Some(output) = run(&dir, "grade suite.json --no-store --output jsonl", "") else { return };
        let case = output.assert_code(failure.is_some().into()).json_objects().swap_remove(0);
        if let Some((message, hint)) = failure {
            assert!(
                case["message"].as_str().is_some_and(|text| text.contains(message)) && case["hint"] == hint,
                "{case}"
            );
        }
    }
}

#[test]
fn operations_apply_to_the_replay_and_the_shrunk_scenario() {
    let dir = directory();
    let test = "test --no-store --time-limit 1 --rate 20";
    let Some(output) = run(&dir, &format!("{test} --nodes 1"), "") else { return };
    output.assert_code(6).assert_stdout_has("No `cas` operation succeeded");
    let Some(output) =
        run(&dir, &format!("{test} --nodes 2 --operations read,write --shrink small.json"), "")
    else {
        return;
    };
    assert!(output.assert_code(1).find_line("Replay: ").contains(" --operations read,write "));
    assert!(!dir.read("small.json").contains("\"cas\""));
    let Some(output) = run(&dir, &format!("{test} --operations read,append"), "") else { return };
    output
        .assert_code(2)
        .assert_stderr_has("has no operation `append`\nhint: choose from read, write, cas\n");
}

#[test]
fn every_error_in_a_suite_is_reported() {
    let dir = directory();
    dir.write("syntax.json", "{\n  // A comment.\n  \"cases\": [}\n").write("empty.json", r#"{"cases": []}"#);
    dir.write(
        "scenario.json",
        r#"{"strategy": "program", "clients": [{"name": "A", "operations": [{"f": "rite"}]}]}"#,
    );
    dir.write(
        "errors.json",
        r#"{"bin": "sh", "title": 7, "cases": [
            {"name": "a", "pionts": 1, "test": {"nodes": 0, "operations": ["append"], "nemesis": ["fire"], "args": []}},
            {"name": "a", "points": 1.5, "seeds": "ten", "scenario": "missing.json"},
            {"name": "Upper Case", "points": 1, "availability": 2, "visibility": "never"},
            {"name": "b", "points": 1, "scenario": "scenario.json"},
            {"name": "c", "points": 1, "scenario": "lamport-1-5-1", "workload": "g-set"},
            "d"
        ]}"#,
    );
    let commands = [
        "errors.json --gradescope results.json",
        "syntax.json",
        "empty.json",
        "missing.json",
        "suite.json --case one-nod",
        "suite.json --junit suite.json",
    ];
    assert_golden(
        "suite-errors",
        &commands.map(|args| dir.anachron(&format!("grade {args} --bin ./node")).run().assert_code(2)),
    );
    assert!(!dir.path().join("results.json").exists());
}

mod slow {
    use super::*;

    #[test]
    fn submission_that_hangs_at_startup_runs_only_once() {
        let dir = directory();
        let command = "grade suite.json --no-store --threads 1 --timeout 1h --gradescope results.json";
        let Some(output) = run(&dir, command, "init") else { return };
        output.assert_code(1);
        assert_zero(&dir, ["without blocking", "hangs at startup, as `one-node` shows"]);
    }
}
