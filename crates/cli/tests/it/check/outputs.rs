//! Every output of `check` and `verify` states the same doubts and the same failures.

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
fn an_ambiguous_file_has_no_verdict_in_any_output() {
    let dir = TestDir::new();
    dir.write("h", AMBIGUOUS).write("plain", LINEARIZABLE);
    let options = [("read.false-means=unknown", 0), ("read.false-means=absent", 1)];
    for (file, is_large) in [("h", false), ("-", false), ("-", true)] {
        let run = |options: &str| {
            let command = dir.anachron(&format!("check {file} {options}"));
            if is_large { as_large(command) } else { command }.stdin(AMBIGUOUS).run()
        };
        let refused = run("--output jsonl --junit j.xml").assert_code(2);
        let error = refused.json_objects().pop().unwrap();
        assert_eq!(error["ambiguous_fields"], serde_json::json!(["ok"]));
        for (index, (rules, code)) in options.into_iter().enumerate() {
            assert_eq!(error["readings"][index]["names"], rules);
            assert!(
                refused.stderr.contains(rules) && dir.read("j.xml").contains(rules),
                "{}",
                refused.stderr
            );
            run(&format!("--names {rules}")).assert_code(code);
        }
    }

    dir.anachron("check h plain").run().assert_code(2).assert_stdout_has("1 linearizable");
    dir.anachron("check h --print-mapping").run().assert_code(0).assert_stdout_has(options[1].0);
    dir.anachron(&format!("check h --certificate c --names {}", options[0].0)).run().assert_code(0);
    dir.anachron(&format!("verify c h --names {}", options[0].0)).run().assert_code(0);
    dir.anachron("verify c h").run().assert_code(2).assert_stderr_has(options[1].0);
}

#[test]
fn a_failed_compare_and_set_is_a_note_in_each_output() {
    let (dir, flag) = (TestDir::new(), "--failed-cas observed");
    dir.write("h", FAILED_CAS);
    let run = |arguments: &str| dir.anachron(arguments).run().assert_code(0);
    run("check h --certificate c --report report.html --small --junit j.xml")
        .assert_stdout_has("✓ LINEARIZABLE\n")
        .assert_stderr_has(flag);
    for text in [report_data(&dir).0.to_string(), dir.read("j.xml")] {
        assert!(unwrapped(&text).contains(flag), "{text}");
    }
    for command in ["check h", "verify c h"] {
        let output = run(&format!("{command} --strict --output jsonl"));
        assert!(codes(&output, "note").iter().any(|code| *code == "failed-cas"), "{}", output.stdout);
    }
}

#[test]
fn a_file_and_a_stream_of_any_size_have_one_result() {
    let line = |step: u8, fields: &str| {
        format!(r#"{{"client":0,{fields},"start":{},"end":{}}}"#, 2 * step, 2 * step + 1) + "\n"
    };
    let get = |step, value: &str| line(step, &format!(r#""op":"get","value":{value}"#));
    let put = line(1, r#""op":"put","value":7"#);
    let native = r#"{"client":0,"f":"write","arg":1,"call":0,"return":1}
{"client":0,"f":"read","ret":null,"call":2,"return":null}
"#;
    for (history, options, code) in [
        (get(0, "0") + &put + &get(2, "7"), "", 0),
        (get(0, "0") + &put + &get(2, "7"), "--initial 0", 0),
        (get(0, "0") + &put + &get(2, "0"), "", 1),
        (get(0, "-1") + &put + &get(2, "7"), "", 2),
        (get(0, "-1") + &put + &get(2, "7"), "--initial -1", 0),
        (get(0, "-1") + &put + &get(2, "7"), "--names no-value=-1", 0),
        (get(0, "-1") + &put + &get(2, "7"), "--names no-value=", 1),
        (get(0, "null") + &put + &get(2, "-1"), "", 1),
        (put.clone() + &get(2, "\"7\""), "", 2),
        (put.clone() + &get(2, "\"7\""), "--names digits=number", 0),
        (put.clone() + &get(2, "7") + r#"{"client":0,"o"#, "", 3),
        (native.to_owned(), "", 5),
    ] {
        let dir = TestDir::new();
        dir.write("h", &history);
        for (file, is_large) in [("h", false), ("h", true), ("-", false), ("-", true)] {
            let command = dir.anachron(&format!("check {file} {options}"));
            if is_large { as_large(command) } else { command }.stdin(&*history).run().assert_code(code);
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

#[test]
fn a_warning_is_what_strict_rejects() {
    let with_host = LINEARIZABLE.replace('}', r#","host":"n1"}"#);
    for (history, warnings) in [(LINEARIZABLE, vec![]), (&with_host, vec!["ignored-fields"])] {
        let dir = TestDir::new();
        dir.write("h", history);
        dir.anachron("check h --certificate c").run().assert_code(0);
        for command in ["check h", "check -", "verify c h"] {
            let run = |options: &str| dir.anachron(&format!("{command} {options}")).stdin(history).run();
            assert_eq!(
                codes(&run("--output jsonl").assert_code(0), "warning"),
                warnings,
                "{command}\n{history}"
            );
            assert_eq!(run("").stdout.contains("warning"), !warnings.is_empty(), "{command}\n{history}");
            run("--strict").assert_code(if warnings.is_empty() { 0 } else { 2 });
        }
    }
}

#[test]
fn a_certificate_does_not_pass_a_truncated_history() {
    let dir = TestDir::new();
    dir.write("h", LINEARIZABLE).write("cut", format!("{}\n{{\"client\":", LINEARIZABLE.trim_end()));
    dir.anachron("check h --certificate c").run().assert_code(0);
    dir.anachron("verify c cut").run().assert_code(3);
    dir.anachron("check cut --report report.html --small").run().assert_code(3);
    assert!(report_data(&dir).0.to_string().contains("The history is truncated"));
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
