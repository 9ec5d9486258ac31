//! Invalid inputs and unmet expectations, in messages and in reports for CI.

use crate::harness::TestDir;

/// Returns a scenario whose only read is stale, with further fields in `expect`.
fn stale_read(expect: &str) -> String {
    let head = r#""initial": 0, "cluster": {"network": {"latency": "20ms", "clients": {"latency": "1ms"}}},
        "strategy": {"name": "single-leader", "options": {"reads": "any"}},
        "clients": [{"name": "W", "node": "n1", "operations": [{"at": "100ms", "f": "write", "arg": 3}]},
                    {"name": "R", "node": "n3", "operations": [{"at": "110ms", "f": "read"}]}]"#;
    format!(r#"{{{head}, "expect": {{"verdict": "not-linearizable", {expect}}}}}"#)
}

#[test]
fn invalid_file_is_reported_beside_the_other_results() {
    let dir = TestDir::new();
    let good = stale_read("");
    dir.write("good.json", &good);
    let bad_option = good.replace("any", "anyy");
    let program = good.replace("single-leader", "program");
    for bad in [b"{", &b"\xc3("[..], bad_option.as_bytes(), program.as_bytes()] {
        dir.write("bad.json", bad).write("summary.md", "");
        dir.anachron("catalogue good.json --junit r.xml").run().assert_code(0);
        dir.anachron("catalogue . --junit r.xml")
            .env("GITHUB_ACTIONS", "true")
            .env("GITHUB_STEP_SUMMARY", "summary.md")
            .run()
            .assert_code(2)
            .assert_stdout_has("1 passed, 0 failed, 1 could not be loaded")
            .assert_stderr_has("bad.json,line=");
        assert!(dir.read("r.xml").contains(r#"tests="2" failures="0" errors="1""#));
        assert!(dir.read("summary.md").contains("bad.json"));
    }
}

#[test]
fn error_replaces_an_earlier_report_but_no_input() {
    let dir = TestDir::new();
    dir.write("bad.json", "{");
    for (command, code) in [
        ("catalogue bad.json", 2),
        ("catalogue missing.json", 2),
        ("catalogue missing/", 5),
        ("grade bad.json --bin node", 2),
    ] {
        dir.write("r.xml", "").anachron(&format!("{command} --junit r.xml")).run().assert_code(code);
        assert!(dir.read("r.xml").contains("<error "), "{command}");
    }
    dir.anachron("catalogue bad.json --junit bad.json").run().assert_code(2);
    assert_eq!(dir.read("bad.json"), "{");
}

#[test]
fn bounds_must_suit_their_metric() {
    let dir = TestDir::new();
    for (metric, bounds, code) in [
        ("stale-reads", r#""max": 1"#, 0),
        ("stale-reads", r#""max": 0.05"#, 1),
        ("stale-reads", r#""max": "100%""#, 0),
        ("stale-reads", r#""max": "0.5%""#, 1),
        ("stale-reads", r#""max": "101%""#, 2),
        ("stale-reads", r#""max": "%""#, 2),
        ("latency.read.ok.mean", r#""max": "5%""#, 2),
        ("stale-reads", r#""max": 5"#, 2),
        ("stale-reads", r#""max": "5ms""#, 2),
        ("stale-reads", r#""min": 1, "max": 0.5"#, 2),
        ("latency.read.ok.mean", r#""min": 0, "max": "5ms""#, 0),
        ("latency.read.ok.mean", r#""max": 5"#, 2),
        ("versions-behind.mean", r#""max": 5"#, 0),
        ("messages", r#""max": 5000"#, 0),
        ("messages", r#""max": "5s""#, 2),
    ] {
        dir.write("s.json", stale_read(&format!(r#""metrics": {{"{metric}": {{{bounds}}}}}"#)));
        dir.anachron("catalogue s.json").run().assert_code(code);
    }
}

#[test]
fn messages_use_documented_field_names() {
    let dir = TestDir::new();
    for (expect, message) in [
        (r#""retains": [7]"#, "from `expect.retains`"),
        (r#""anomaly": "flip-flop""#, "anomaly: expected"),
        (r#""stalls": true"#, "stalls: expected"),
        (r#""violates": ["Election Safety"]"#, "violates: expected"),
        (r#""metrics": {"stale-reads": {"max": 0}}"#, "metrics: expected"),
    ] {
        dir.write("s.json", stale_read(expect))
            .anachron("catalogue s.json --width 400")
            .run()
            .assert_stdout_has(message);
    }
}

#[test]
fn junit_failure_of_a_history_names_the_expectation() {
    let dir = TestDir::new();
    dir.write("h.jsonl", r#"{"client":0,"f":"write","arg":1,"call":0,"return":1}"#);
    dir.anachron("check h.jsonl --expect not-linearizable --junit r.xml").run().assert_code(1);
    assert!(dir.read("r.xml").contains("expectation `not-linearizable` is not met: linearizable"));
}
