//! Every output of `check` and `verify` states the same doubts and the same failures.

use std::fmt::Write as _;

use serde_json::Value as Json;

use super::{LINEARIZABLE, STALE};
use crate::harness::{TestDir, TestOutput};
use crate::input_paths::as_large;
use crate::reports::report_data;

/// The false `ok` is a timeout or a missing key. In the second case, the write was lost.
const AMBIGUOUS: &str = r#"{"client":0,"op":"put","key":"x","value":"a","ok":true,"start":0,"end":10}
{"client":1,"op":"get","key":"x","value":"","ok":false,"start":20,"end":30}
{"client":1,"op":"get","key":"x","value":"a","ok":true,"start":40,"end":50}
"#;

/// The register held the expected value, so the compare-and-set cannot have seen another.
const FAILED_CAS: &str = "{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 1, :type :invoke, :f :cas, :value [1 2]}
{:process 1, :type :fail, :f :cas, :value [1 2]}
{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value 1}
";

/// The client misses its own write, unless the read is concurrent with it.
const TIE: &str = r#"{"client":"A","f":"write","arg":1,"call":0,"return":1}
{"client":"A","f":"write","arg":2,"call":2,"return":3}
{"client":"A","f":"read","ret":1,"call":3,"return":4}
"#;

/// Undoes the wrapping of lines.
fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the notices of the last JSON object.
fn notices(output: &TestOutput) -> Vec<Json> {
    output.json_objects().pop().unwrap()["notices"].as_array().expect("the last object has notices").clone()
}

fn codes(output: &TestOutput, level: &str) -> Vec<String> {
    let selected = notices(output).into_iter().filter(|notice| notice["level"] == level);
    selected.map(|notice| notice["code"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn each_doubt_reaches_each_output() {
    // The premise is in the headlines, and the flag that leads to the other reading is wherever there is room for it.
    for (history, code, level, premise, flag) in [
        (AMBIGUOUS, "ambiguous-field", "warning", "is the outcome of", "absent"),
        (FAILED_CAS, "failed-cas", "note", "was not executed", "--failed-cas observed"),
        (TIE, "equal-timestamps", "note", "may be concurrent", "--levels"),
    ] {
        let dir = TestDir::new();
        dir.write("h", history).write("plain", LINEARIZABLE);
        let run = |arguments: &str| dir.anachron(arguments).run().assert_code(0);
        let assert_has = |name: &str, text: &str, part: &str| {
            assert!(unwrapped(text).contains(part), "{code}: {name} lacks {part:?}:\n{text}");
        };

        let single = run("check h --certificate c --report report.html --small");
        let headline = single.stdout.split("\n\n").next().unwrap();
        assert_has("the headline", headline, "LINEARIZABLE, assuming that");
        assert_has("the headline", headline, premise);
        assert_has("stderr", &single.stderr, flag);
        assert_has("HTML", &report_data(&dir).0.to_string(), premise);

        let list = run("check h plain --junit j.xml").stdout;
        let (entry, rest) = list.split_once('\n').unwrap();
        assert!(!entry.contains("assuming"), "the assumption is not about the time: {entry}");
        assert_has("the list", rest, premise);
        let junit = dir.read("j.xml");
        let (own, other) = junit.split_once("</testsuite>").unwrap();
        assert_has("JUnit", own, flag);
        assert!(!other.contains(flag), "{junit}");

        assert_has("verify", &run("verify c h").stdout, premise);
        assert_has("the mapping", &run("check h --print-mapping").stdout, flag);
        for command in ["check h", "verify c h"] {
            assert!(codes(&run(&format!("{command} --output jsonl")), level).contains(&code.to_owned()));
            let strict_code = if level == "warning" { 2 } else { 0 };
            dir.anachron(&format!("{command} --strict")).run().assert_code(strict_code);
        }
    }
}

#[test]
fn a_plain_pass_has_no_notice() {
    let dir = TestDir::new();
    dir.write("h", LINEARIZABLE);
    dir.anachron("check h --certificate c --strict")
        .run()
        .assert_code(0)
        .assert_stdout_has("✓ LINEARIZABLE\n");
    for command in ["check h", "verify c h"] {
        let output = dir.anachron(&format!("{command} --strict --output jsonl")).run().assert_code(0);
        assert_eq!(notices(&output), Vec::<Json>::new());
    }
}

/// Returns a register history with one flaw for each set bit, and the warnings that its pass deserves.
fn flawed_history(flaws: u32) -> (String, Vec<&'static str>) {
    let has = |bit: u32| flaws >> bit & 1 == 1;
    let mut text = String::new();
    let mut add = |time: u32, fields: &str| {
        writeln!(text, r#"{{"client":0,"key":"x",{fields},"start":{time},"end":{}}}"#, time + 10).unwrap();
    };
    add(
        0,
        if has(0) {
            r#""op":"put","value":"a","ok":true,"host":"n1""#
        } else {
            r#""op":"put","value":"a","ok":true"#
        },
    );
    if has(1) {
        add(20, r#""op":"get","value":"","ok":false"#);
    }
    if has(2) {
        // The next read is called when this write returns, and misses it.
        add(40, r#""op":"put","value":"b","ok":true"#);
    }
    add(50, r#""op":"get","value":"a","ok":true"#);
    if has(3) {
        text += r#"{"client":0,"ke"#;
    }
    let warnings = [(1, "ambiguous-field"), (0, "ignored-fields"), (3, "truncated")];
    (text, warnings.into_iter().filter(|&(bit, _)| has(bit)).map(|(_, code)| code).collect())
}

#[test]
fn a_warning_is_what_strict_rejects() {
    for flaws in 0..16 {
        let (history, warnings) = flawed_history(flaws);
        let dir = TestDir::new();
        dir.write("h", &history);
        dir.anachron("check h --certificate c").run().assert_code(0);
        for command in ["check h", "check -", "verify c h"] {
            let run = |options: &str| dir.anachron(&format!("{command} {options}")).stdin(&*history).run();
            let mut found = codes(&run("--output jsonl").assert_code(0), "warning");
            found.sort();
            assert_eq!(found, warnings, "{command}\n{history}");
            assert_eq!(run("").stdout.contains("warning"), !warnings.is_empty(), "{command}\n{history}");
            run("--strict").assert_code(if warnings.is_empty() { 0 } else { 2 });
        }
    }
}

#[test]
fn an_unmet_expectation_is_named_in_each_output() {
    let unmet = "expectation `not-linearizable` is not met";
    let dir = TestDir::new();
    dir.write("h", LINEARIZABLE).write("stale", STALE);
    for (files, is_large) in [("h", false), ("h", true), ("-", false), ("-", true), ("stale h", false)] {
        let run = |options: &str| {
            let command = dir.anachron(&format!("check {files} --expect not-linearizable {options}"));
            let command = if is_large { as_large(command) } else { command };
            let command = command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "summary.md");
            command.stdin(LINEARIZABLE).run().assert_code(1)
        };
        dir.write("summary.md", "");
        run("--junit j.xml").assert_stdout_has(unmet).assert_stderr_has("::error");
        // GitLab shows the content of a failure, and not its message.
        assert!(dir.read("j.xml").contains(&format!(">error: {unmet}")), "{files}");
        assert!(dir.read("summary.md").contains("is not met"), "{files}");
        assert_eq!(codes(&run("--output jsonl"), "failure"), ["unmet-expectation"], "{files}");
    }

    dir.anachron("check h --expect not-linearizable --certificate c --report report.html --small")
        .run()
        .assert_code(1);
    assert!(report_data(&dir).0.to_string().contains("is not met"));
    let verified = dir.anachron("verify c h --expect not-linearizable").run().assert_code(1);
    assert!(verified.stdout.starts_with(&format!("✗ {unmet}")), "{}", verified.stdout);
}

#[test]
fn a_history_without_a_verdict_has_its_error_as_a_notice() {
    let dir = TestDir::new();
    dir.write("h", LINEARIZABLE).write("bad", "{\"f\":\"upsert\",\"call\":1}\n");
    for files in ["h missing", "h bad"] {
        let output =
            dir.anachron(&format!("check {files} --output jsonl --junit j.xml")).run().assert_code(2);
        assert_eq!(codes(&output, "failure"), ["no-verdict"]);
        assert!(dir.read("j.xml").contains(r#"tests="2" failures="0" errors="1""#));
    }
}

#[test]
fn the_errors_that_count_as_unknown_outcomes_are_quoted() {
    let history = r#"{"client":0,"op":"put","key":"x","value":1,"error":null,"start":0,"end":10}
{"client":1,"op":"put","key":"x","value":2,"error":"connection refused","start":20,"end":30}
{"client":0,"op":"get","key":"x","value":1,"error":null,"start":40,"end":50}
"#;
    let dir = TestDir::new();
    dir.write("h", history);
    let output = dir.anachron("check h --strict --junit j.xml --output jsonl").run().assert_code(0);
    assert!(codes(&output, "note").contains(&"unknown-errors".to_owned()));
    assert!(output.stderr.contains("connection refused") && dir.read("j.xml").contains("connection refused"));
}
