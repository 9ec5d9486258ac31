//! What `anachron test` shows of a node's own output: tracebacks, sanitizer reports, log lines and invalid messages.

use super::{PYTHON, compile, run_or_skip, test_binary};
use crate::harness::{TestDir, TestOutput, anachron};

/// A node that answers echoes and transactions. Its argument makes it misbehave.
const NODE: &str = r#"
import json, os, sys, threading
def gossip():
    json.dumps({"seen": set()})
def descend(depth):
    return descend(depth - 1) if depth % 2 else ascend(depth - 1)
def ascend(depth):
    return descend(depth - 1) if depth > 0 else 1 / 0
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    print("got", body["type"], file=sys.stderr)
    reply = {**body, "type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    if "txn" in body:
        reply["txn"] = [[kind, key, "null" if kind == "r" else value] for kind, key, value in body["txn"]]
        reply["txn"] = reply["txn"][::-1] if "reversed" in sys.argv else reply["txn"]
    if "unfinished" in sys.argv:
        os.write(2, b"about to answer")
        os.write(1, b'{"src"')
        continue
    if body["type"] == "init" and "dead-thread" in sys.argv:
        threading.Thread(target=gossip).start()
    if body["type"] == "echo" and "crash" in sys.argv:
        descend(9)
    if body["type"] == "echo" and "mute" in sys.argv and body["msg_id"] == 2:
        print(json.dumps({"src": message["dest"], "dest": message["dest"], "body": {"type": "lost"}}), flush=True)
    elif "msg_id" in body:
        text = json.dumps({"src": message["dest"], "dest": message["src"], "body": reply})
        print(text * (2 if "joined" in sys.argv else 1), flush=True)
"#;

const ECHO: &str = "-w echo --nodes 1 --time-limit 1";

fn test(dir: &TestDir, flags: &str, arguments: &str) -> Option<TestOutput> {
    dir.write("node.py", NODE);
    run_or_skip(dir.anachron(&format!("test --no-store {flags} --bin {} -- -S node.py {arguments}", *PYTHON)))
}

#[test]
fn tracebacks_are_shown_once() {
    let dir = TestDir::new();
    let Some(correct) = test(&dir, ECHO, "") else { return };
    assert!(!correct.assert_code(0).stdout.contains("exception"));
    let run = |arguments| test(&dir, ECHO, arguments).expect("the first run was not skipped");
    run("dead-thread")
        .assert_code(0)
        .assert_stdout_has("n0 logged an uncaught exception")
        .assert_stdout_has("line 4, in gossip")
        .assert_stdout_has("TypeError");
    let crash = run("crash").assert_code(6).assert_stdout_has("ZeroDivisionError");
    assert_eq!(crash.stdout.matches("Traceback").count(), 1, "{}", crash.stdout);
}

#[test]
fn two_messages_on_one_line_get_advice_about_locks() {
    let Some(output) = test(&TestDir::new(), ECHO, "joined") else { return };
    let stdout = output.assert_code(6).stdout.replace("\n  ", " ");
    assert!(stdout.contains("under a lock") && !stdout.contains("Write logs"), "{stdout}");
}

#[test]
fn headline_names_the_requested_model() {
    let flags = "-w txn-rw-register --nodes 1 --time-limit 2 --consistency-models read-committed";
    let Some(output) = test(&TestDir::new(), flags, "") else { return };
    output.assert_code(1).assert_stdout_has("✗ VIOLATES READ COMMITTED: garbage read");
}

#[test]
fn a_transaction_that_differs_from_its_request_is_not_blamed_on_isolation() {
    let Some(output) = test(&TestDir::new(), "-w txn-rw-register --nodes 1 --time-limit 2", "reversed")
    else {
        return;
    };
    let stdout = output.stdout.replace("\n  ", " ");
    assert!(stdout.contains("not those of the request, in order"), "{stdout}");
}

#[test]
fn unfinished_lines_are_shown() {
    let Some(output) = test(&TestDir::new(), ECHO, "unfinished") else { return };
    output.assert_stdout_has("about to answer").assert_stdout_has("without a newline) {\"src\"");
}

#[test]
fn liveness_failure_shows_the_request_and_what_followed() {
    let Some(output) = test(&TestDir::new(), "-w echo --nodes 1 --time-limit 7", "mute") else { return };
    let stdout = output.assert_code(6).assert_stdout_has("\nclient c1 ").stdout;
    let (_, evidence) = stdout.split_once("The request and what followed it:\n").expect("a list of messages");
    let lines: Vec<&str> = evidence.lines().collect();
    assert!(lines[0].contains("c1 → n0  echo") && lines[1].contains("n0 → n0  lost"), "{stdout}");
    assert!(evidence.contains("n0  got lost"), "{stdout}");
}

#[test]
fn log_lines_have_virtual_times() {
    let dir = TestDir::new();
    let flags = format!("{ECHO} --logs logs --log-stderr --log-net-recv");
    let Some(output) = test(&dir, &flags, "") else { return };
    assert!(dir.read("logs/n0.log").starts_with("got init\ngot echo\n"));
    let (time, _) = output.stdout.lines().find_map(|line| line.split_once("  received  c0")).expect("`init`");
    let line = format!("{time}  got init\n");
    output.assert_stdout_has(&format!("n0  {line}"));
    test(&dir, &format!("{flags} --log-times"), "").expect("the first run was not skipped").assert_code(0);
    assert!(dir.read("logs/n0.log").starts_with(&line));
}

#[test]
fn race_detector_report_fails_the_test() {
    let program = compile(&["cc", "-g", "-pthread", "-fsanitize=thread"], "threads.c");
    let flags = "-w echo --nodes 1 --concurrency 4 --time-limit 1";
    let Some(locked) = test_binary(&program, flags, "") else { return };
    locked.assert_code(0);
    test_binary(&program, flags, "race")
        .expect("the first run was not skipped")
        .assert_code(6)
        .assert_stdout_has("n0 reported a data race:")
        .assert_stdout_has("SUMMARY: ThreadSanitizer: data race");
    let command =
        anachron(&format!("test --no-store --rate 50 {flags} --bin")).arg(&program.to_string_lossy());
    command.arg("race").env("TSAN_OPTIONS", "log_path=report").run().assert_code(6);
}

mod slow {
    use super::*;

    #[test]
    fn endless_loop_is_reported_in_a_threaded_node() {
        let program = compile(&["cc", "-O1", "-pthread"], "threads.c");
        let flags = "-w echo --nodes 2 --time-limit 1";
        let Some(finite) = test_binary(&program, flags, "chain") else { return };
        finite.assert_code(0);
        test_binary(&program, flags, "loop")
            .expect("the first run was not skipped")
            .assert_code(6)
            .assert_stdout_has("endless loop of `ping` messages");
    }
}
