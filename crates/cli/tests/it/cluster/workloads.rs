//! Each workload of the Python client catches a broken database in `memory.py`, and passes the correct one.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::{IDLE, assert_replays, cluster, python, run, servers, summary};
use crate::harness::TestDir;

/// Returns a cluster whose clients use a class in `memory.py`. `settings` holds further lines of `[clients]`.
fn in_memory(class: &str, settings: &str) -> TestDir {
    let clients = format!("[clients]\npython = 'memory.py:{class}'\ncount = 2\n{settings}");
    cluster(&["duration = '2s'\nenv.BUG = 'none'", &clients])
}

/// Asserts the exit code and a part of the output for each bug.
#[track_caller]
fn assert_results(dir: &TestDir, cases: &[(&str, i32, &str)]) {
    for &(bug, code, text) in cases {
        let Some(output) = run(dir, &format!("--env BUG={bug}")) else { return };
        output.assert_code(code).assert_stdout_has(text);
    }
}

#[test]
fn some_client_must_be_able_to_write_again() {
    let dir = in_memory("Register", "");
    assert_results(&dir, &[("read-only", 6, "no write succeeded within 60 s")]);
    let Some(output) = run(&dir, "--env BUG=replica --history history.jsonl --log log") else { return };
    let output = output.assert_code(0).assert_stderr_has("note: errors that count as unknown outcomes");
    assert_eq!(output.stderr.matches("note:").count(), 1);
    assert!(dir.read("history.jsonl").contains(r#""error": "ConnectionError: read-only""#));
    let log = dir.read("log");
    let leaders = log.lines().filter_map(|line| Some(line.split_once("  anachron: leader ")?.1));
    assert_eq!(leaders.collect::<Vec<_>>(), ["a", "b"]);
}

#[test]
fn the_seed_chooses_the_number_of_keys_unless_the_file_does() {
    let keys = |settings, seed: u64| {
        let dir = in_memory("Register", settings);
        run(&dir, &format!("--seed {seed} --history history.jsonl"))?.assert_code(0);
        let key = |line| Some(serde_json::from_str::<Json>(line).unwrap()["key"].as_str()?.to_owned());
        Some(dir.read("history.jsonl").lines().filter_map(key).collect::<BTreeSet<_>>().len())
    };
    let Some(counts) = (0..3).map(|seed| keys("", seed)).collect::<Option<BTreeSet<_>>>() else { return };
    assert!(counts.contains(&3) && counts.last() > Some(&5), "{counts:?}");
    assert_eq!(keys("keys = 4", 1), Some(4));
}

#[test]
fn queues_are_drained_and_must_recover() {
    let cases = [("none", 0, " enqueue"), ("lost", 1, "NOT LINEARIZABLE"), ("dead", 6, "did not recover")];
    assert_results(&in_memory("Queue", ""), &cases);
}

#[test]
fn an_at_least_once_queue_may_repeat_and_delay_messages_but_not_lose_one() {
    let dir = in_memory("Redelivering", "expect = 'at-least-once'");
    for (bug, code, text) in
        [("none", 0, "HOLDS: at-least-once"), ("lost", 1, "never received 1 acknowledged")]
    {
        let Some(output) = run(&dir, &format!("--env BUG={bug} --history history.jsonl")) else { return };
        for output in [output, dir.anachron("check history.jsonl --expect at-least-once").run()] {
            output.assert_code(code).assert_stdout_has(text);
        }
    }
}

#[test]
fn a_released_lock_must_be_available_at_the_end() {
    let cases = [
        ("interrupted", 0, " acquire"),
        ("stuck", 6, "could not be acquired"),
        ("blocking", 0, " acquire"),
        ("dead", 6, "no lock could be acquired"),
    ];
    assert_results(&in_memory("Lock", ""), &cases);
}

#[test]
fn a_bank_keeps_its_total() {
    let cases = [("none", 0, " transfer"), ("lost", 1, "total"), ("overdraft", 1, "account")];
    assert_results(&in_memory("Bank", "model = 'bank'"), &cases);
}

#[test]
fn a_watch_delivers_every_change() {
    let cases =
        [("none", 0, " watch-next"), ("gap", 1, "NOT LINEARIZABLE"), ("silent", 6, "no watch delivered")];
    assert_results(&in_memory("Feed", ""), &cases);
}

#[test]
fn registers_can_be_checked_at_a_weaker_level() {
    let cases = [("none", 0, "HOLDS: weak causal"), ("forgets", 1, "VIOLATED: weak causal")];
    assert_results(&in_memory("Cached", "expect = 'causal'"), &cases);
    assert_results(&in_memory("Cached", "expect = 'regular'"), &[("none", 1, "VIOLATED: regular")]);
}

#[test]
fn an_impossible_workload_is_rejected_before_it_starts() {
    for (settings, message) in [
        ("model = 'queue'\nexpect = 'causal'", "does not apply to the `queue` model"),
        ("expect = 'at-least-once'", "does not apply to the `register` model"),
        ("expect = 'sequentail'", "did you mean `sequential`?"),
        ("keys = 0", "between 1 and"),
        ("history = false", "cannot be used with `python`"),
    ] {
        let Some(output) = run(&in_memory("Register", settings), "") else { return };
        assert_eq!(output.assert_code(2).assert_stderr_has(message).stdout, "");
    }
}

#[test]
fn a_failed_assert_in_the_client_is_a_finding() {
    let dir = in_memory("Register", "");
    let Some(output) = run(&dir, "--env BUG=assertion --output jsonl") else { return };
    let failure = summary(&output)["failure"].to_string();
    assert!(failure.contains("assertion `memory.py:") && failure.contains(": too late"), "{failure}");
    assert_replays(&dir, &output.assert_code(6));
}

#[test]
fn a_pass_says_what_it_covered() {
    let dir = cluster(&[
        "duration = '1s'\nenv.SYNC = 'on'",
        "schedule = [{ at = '300ms', lasting = '100ms', crash = ['clean', 'dirty'] }]",
        &servers("store", "", &python("register.py")),
        &servers("clean", "", IDLE),
        &servers("dirty", "", &format!("echo text > file; {IDLE}")),
        "[clients]\npython = 'register.py:Store'\ncount = 1\nrate = 10",
    ]);
    let Some(output) = run(&dir, "") else { return };
    output
        .assert_code(0)
        .assert_stdout_has("Faults: 2 power-loss")
        .assert_stdout_has("unsynced data: 1 of 2");
    let objects = run(&dir, "--seed-count 2 --output jsonl").unwrap().assert_code(0).json_objects();
    let coverage = objects.iter().find(|object| object["kind"] == "coverage").unwrap();
    assert!(
        coverage["faults"]["power-loss"] == 4 && coverage["crashes_with_unsynced_data"] == 2,
        "{coverage}"
    );
    assert!(coverage["operations"]["write"].as_u64() > Some(2), "{coverage}");
}

mod slow {
    use super::*;

    #[test]
    fn no_overwrite_hides_a_write_that_was_lost_in_an_outage() {
        let dir = in_memory("Register", "");
        let flags = "--env BUG=lost --seed-count 6 --keep-going --threads 1 --output jsonl";
        let Some(output) = run(&dir, flags) else { return };
        let objects = output.assert_code(1).json_objects();
        assert_eq!(objects.iter().find(|object| object["kind"] == "sweep").unwrap()["violations"], 6);
    }
}
