//! `check --certificate` and `verify`, validation of `--initial`, and running out of memory.

use std::process::Command;

use crate::check::hard_history;
use crate::harness::{TestDir, assert_golden, cases};

const STALE: &str = r#"{"client":0,"key":"x","f":"write","arg":1,"call":0,"return":10}
{"client":0,"key":"x","f":"write","arg":2,"call":20,"return":30}
{"client":1,"key":"x","f":"read","ret":1,"call":40,"return":50}
{"client":2,"key":"y","f":"read","ret":null,"call":40,"return":50}
"#;
const LINEARIZABLE: &str = r#"{"client":0,"f":"enqueue","arg":1,"call":0,"return":10}
{"client":1,"f":"dequeue","ret":1,"call":5,"return":30}
{"client":2,"f":"dequeue","ret":null,"call":20,"return":40}
"#;

#[test]
fn certificates_are_written_and_verified() {
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE).write("fine.jsonl", LINEARIZABLE).write("hard.jsonl", hard_history());
    dir.anachron("check stale.jsonl --certificate stale.json").run().assert_code(1);
    dir.anachron("check fine.jsonl --certificate fine.json")
        .run()
        .assert_code(0)
        .assert_stdout_has("Verify: anachron verify fine.json fine.jsonl");
    dir.anachron("check hard.jsonl --certificate hard.json --budget 50ms").run().assert_code(3);
    let tampered = dir.read("stale.json").replacen("\"not-linearizable\"", "\"linearizable\"", 1);
    dir.write("tampered.json", tampered);
    dir.write("flawed.json", dir.read("fine.json").replace("\"order\":[0,1,2]", "\"order\":[1,0,2]"));
    let cases = [
        ("verify stale.json stale.jsonl", 0),
        ("verify fine.json fine.jsonl", 0),
        ("verify fine.json fine.jsonl --expect not-linearizable", 1),
        ("verify fine.json stale.jsonl", 1),
        ("verify tampered.json stale.jsonl", 1),
        ("verify flawed.json fine.jsonl", 1),
        ("verify hard.json hard.jsonl", 3),
        ("verify hard.json hard.jsonl --expect undecided", 0),
        ("verify stale.jsonl stale.jsonl", 2),
        ("verify gone.json stale.jsonl", 2),
        ("verify stale.json gone.jsonl", 2),
        ("verify stale.json stale.jsonl --expect not-linearizable:stale-read", 2),
        ("verify stale.json stale.jsonl --output jsonl", 0),
        ("verify fine.json stale.jsonl --output jsonl", 1),
        ("verify fine.jsonl stale.jsonl --output jsonl", 2),
    ];
    assert_golden("verify", &cases.map(|(args, code)| dir.anachron(args).run().assert_code(code)));
    // A certificate is tied to the history, so reformatting the file does not invalidate it.
    let spaced = LINEARIZABLE.replace(",\"", " , \"");
    dir.write("spaced.jsonl", spaced);
    dir.anachron("verify fine.json spaced.jsonl").run().assert_code(0);
}

#[test]
fn invalid_certificate_path_is_rejected_early() {
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE).write("other.jsonl", STALE);
    for (arguments, message) in [
        ("stale.jsonl --certificate gone/c.json", "cannot write to `gone/c.json`: directory not found"),
        ("stale.jsonl --certificate .", "cannot write to `.`: it is a directory"),
        ("stale.jsonl --certificate ./stale.jsonl", "cannot write to `./stale.jsonl`: it is also an input"),
        ("stale.jsonl other.jsonl --certificate c.json", "`--certificate` requires a single history"),
    ] {
        dir.anachron(&format!("check {arguments}")).run().assert_code(2).assert_stderr_has(message);
    }
    assert_eq!(dir.read("stale.jsonl"), STALE);
}

#[test]
fn no_verify_hint_if_certificate_write_fails() {
    let dir = TestDir::new();
    dir.write("stale.jsonl", STALE);
    // With this limit, the file can be created but not written.
    let script = format!(
        "ulimit -f 0 && exec {} check stale.jsonl --certificate c.json",
        env!("CARGO_BIN_EXE_anachron")
    );
    let output = Command::new("sh").args(["-c", &script]).current_dir(dir.path()).output().expect("sh runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(70), "{stdout}");
    assert!(stdout.contains("NOT LINEARIZABLE") && !stdout.contains("Verify:"), "{stdout}");
}

#[test]
fn initial_value_must_match_model() {
    let dir = TestDir::new();
    let counter_history = "{\"client\":0,\"f\":\"increment\",\"arg\":1,\"ret\":6,\"call\":0,\"return\":1}\n";
    let list_history = "{\"client\":0,\"f\":\"read\",\"ret\":[1],\"call\":0,\"return\":1}\n";
    dir.write("queue.jsonl", LINEARIZABLE)
        .write("count.jsonl", counter_history)
        .write("list.jsonl", list_history);
    dir.anachron("check count.jsonl --initial 5")
        .run()
        .assert_code(0)
        .assert_stdout_has("model counter (inferred)");
    dir.anachron("check list.jsonl --model list --initial [1]").run().assert_code(0);
    for (arguments, message) in [
        ("queue.jsonl --initial 5", "`--initial` cannot be used with the `queue` model"),
        ("count.jsonl --initial [5]", "requires an integer as its initial value"),
        ("list.jsonl --model list --initial 5", "requires a list as its initial value"),
    ] {
        dir.anachron(&format!("check {arguments}")).run().assert_code(2).assert_stderr_has(message);
    }
}

/// The verdict is undecided whether the limit comes from `--memory` or from `ulimit`.
#[cfg(target_os = "linux")]
#[test]
fn out_of_memory_is_undecided() {
    let dir = TestDir::new();
    dir.write("hard.jsonl", hard_history());
    crate::memory_limits::write_highly_concurrent_history(&dir);
    // The search of the queue gives up much sooner.
    let file = cases("wide.jsonl", "hard.jsonl");
    let arguments = format!("check {file} --memory {}MB --budget 1h", cases(10, 50));
    let output = dir.anachron(&arguments).run().assert_code(3);
    output.assert_stdout_has("stopped by the memory limit");
    for (megabytes, arguments) in [(cases(40, 330), ""), (cases(30, 130), "--memory 8GB")] {
        let arguments = format!("check {file} --levels --budget 1h {arguments}");
        let output =
            crate::memory_limits::with_ulimit(megabytes, &dir, &arguments).output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(3), "{stdout}{}", String::from_utf8_lossy(&output.stderr));
        assert!(stdout.contains("stopped by the memory limit"), "{stdout}");
    }
}

#[test]
fn verify_states_the_assumptions_of_a_certificate() {
    let read = r#"{"client":0,"f":"read","ret":7,"call":0,"return":1}"#;
    let failed_cas = "{:process 0 :type :invoke :f :write :value 1}
{:process 0 :type :ok :f :write :value 1}
{:process 0 :type :invoke :f :cas :value [1 2]}
{:process 0 :type :fail :f :cas :value [1 2]}
";
    for (history, options, text, json) in [
        (read, "--initial 7", "initial 7", r#""initial":7"#),
        (read, "--initial any", "initial any", r#""any_initial":true"#),
        (failed_cas, "--failed-cas observed", "assumes that each `cas`", r#""failed_cas":"observed""#),
    ] {
        let dir = TestDir::new();
        dir.write("history", history)
            .anachron(&format!("check history --certificate c.json {options}"))
            .run();
        let output = dir.anachron("verify c.json history").run().assert_code(0);
        assert!(
            output.stdout.contains(text) || output.stderr.contains(text),
            "{}{}",
            output.stdout,
            output.stderr
        );
        dir.anachron("verify c.json history --output jsonl").run().assert_code(0).assert_stdout_has(json);
    }
}
