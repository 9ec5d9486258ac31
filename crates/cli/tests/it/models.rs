//! `anachron check`: choosing the model and the initial value, histories with no successful operations, and
//! edge cases of `--budget` and `--certificate`.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use crate::check::hard_history;
use crate::harness::{TestDir, anachron};

/// Builds a sequential history in which each operation has a different client.
fn history(operations: &[&str]) -> String {
    operations.iter().enumerate().fold(String::new(), |mut text, (number, operation)| {
        let (call, end) = (2 * number, 2 * number + 1);
        writeln!(text, "{{\"client\":{number},{operation},\"call\":{call},\"return\":{end}}}")
            .expect("writing to a String cannot fail");
        text
    })
}

fn check(options: &str, operations: &[&str]) -> crate::harness::TestOutput {
    TestDir::new().write("h.jsonl", history(operations)).anachron(&format!("check h.jsonl {options}")).run()
}

const ACQUIRE: &str = r#""f":"acquire-as","arg":1"#;

#[test]
fn semaphore_requires_model_and_initial_value() {
    check("", &[ACQUIRE, ACQUIRE]).assert_code(2).assert_stderr_has("--model semaphore --initial N");
    check("--model semaphore", &[ACQUIRE, ACQUIRE]).assert_code(2).assert_stderr_has("--initial 2");
    check("--model semaphore --initial 2 --verify", &[ACQUIRE, ACQUIRE]).assert_code(0);
    let output = check("--model semaphore --initial 2 --verify", &[ACQUIRE, ACQUIRE, ACQUIRE]).assert_code(1);
    output
        .assert_stdout_has("semaphore limit exceeded")
        .assert_stdout_has("3 permits of the semaphore were held concurrently");
}

#[test]
fn owned_lock_tracks_its_holder() {
    let (acquire, release) = (r#""f":"acquire-as","arg":"n1""#, r#""f":"release-as","arg":"n2""#);
    check("--verify", &[acquire, release])
        .assert_code(1)
        .assert_stdout_has("model owned-lock (inferred)")
        .assert_stdout_has("as owner n2 without holding it");
    let twice = check("", &[acquire, acquire, r#""f":"release-as","arg":"n1""#]).assert_code(1);
    twice.assert_stdout_has("`--model reentrant-lock`");
    check("--model reentrant-lock", &[acquire, acquire]).assert_code(0);
}

#[test]
fn saved_history_keeps_per_object_initial_values() {
    let scenario = include_str!("../../../scenario/tests/data/own-initial.json");
    let dir = TestDir::new();
    dir.write("accounts.json", scenario);
    dir.anachron("run accounts.json --verify --levels --history seen.jsonl").run().assert_code(0);
    dir.anachron("check seen.jsonl --model register --verify").run().assert_code(0);
}

#[test]
fn initial_value_is_hinted_or_inferred_with_initial_any() {
    let preloaded =
        [r#""f":"read","ret":50"#, r#""f":"cas","arg":[50,51],"ret":true"#, r#""f":"read","ret":51"#];
    check("", &preloaded).assert_code(1).assert_stdout_has("`--initial 50`");
    check("--initial any --verify", &preloaded)
        .assert_code(0)
        .assert_stdout_has("initially the object was 50");
    let two_keys = [
        r#""key":"a","f":"read","ret":5"#,
        r#""key":"b","f":"read","ret":6"#,
        r#""key":"a","f":"write","arg":1"#,
    ];
    check("", &two_keys).assert_code(1).assert_stdout_has("may have started with a different value");
    check("--initial any", &two_keys).assert_code(0).assert_stdout_has("initially a was 5, b was 6");
    // A stale read is a violation for every initial value.
    let stale = [r#""f":"write","arg":1"#, r#""f":"write","arg":2"#, r#""f":"read","ret":1"#];
    check("--initial any --verify", &stale).assert_code(1).assert_stdout_has("NOT LINEARIZABLE: stale read");
    assert!(!check("", &stale).stdout.contains("hint"));
    // With both problems, specifying the initial value reveals the stale read.
    let both = [r#""f":"read","ret":0"#, stale[0], stale[1], stale[2]];
    check("", &both)
        .assert_code(1)
        .assert_stdout_has("NOT LINEARIZABLE: garbage read")
        .assert_stdout_has("`--initial 0`");
    check("--initial 0 --verify", &both).assert_code(1).assert_stdout_has("NOT LINEARIZABLE: stale read");
}

#[test]
fn certificates_record_the_initial_value() {
    let dir = TestDir::new();
    for (name, last, code) in [("fine", 51, 0), ("wrong", 52, 1)] {
        let read = format!(r#""f":"read","ret":{last}"#);
        let text = history(&[r#""f":"read","ret":50"#, r#""f":"write","arg":51"#, &read]);
        dir.write(name, text);
        dir.anachron(&format!("check {name} --initial any --certificate proof.json")).run().assert_code(code);
        dir.anachron(&format!("verify proof.json {name}"))
            .run()
            .assert_code(0)
            .assert_stdout_has("certificate verified");
    }
}

#[test]
fn string_and_number_mismatch_is_explained() {
    let output = check("", &[r#""f":"write","arg":83"#, r#""f":"read","ret":"83""#]).assert_code(1);
    output.assert_stdout_has("the string \"83\" was read, but the number 83 was written");
}

#[test]
fn vacuous_history_is_not_a_pass() {
    let dir = TestDir::new();
    let failed = r#"{"client":0,"f":"write","arg":1,"call":0,"return":1,"outcome":"fail"}"#;
    dir.write("failed.jsonl", failed)
        .write("none.edn", "[]")
        .write("fine.jsonl", history(&[r#""f":"write","arg":1"#]));
    dir.anachron("check failed.jsonl")
        .run()
        .assert_code(5)
        .assert_stdout_has("no successful operations: the only operation did not succeed");
    dir.anachron("check none.edn").run().assert_code(5).assert_stdout_has("no client operations");
    dir.anachron("check failed.jsonl fine.jsonl")
        .run()
        .assert_code(5)
        .assert_stdout_has("1 with no successful operations");
    let objects = dir.anachron("check failed.jsonl --output jsonl").run().assert_code(5).json_objects();
    assert_eq!(objects[0]["verdict"], "nothing-observed");
}

#[test]
fn multi_reads_and_repeated_appends_are_checked() {
    let write = r#""key":"x","f":"write","arg":1"#;
    check("--verify", &[write, r#""f":"multi-read","arg":["x","y"],"ret":[1,null]"#]).assert_code(0);
    check("--verify", &[write, r#""f":"multi-read","arg":["x","y"],"ret":[2,null]"#]).assert_code(1);
    let append = r#""f":"txn","arg":[["append","5",1]],"ret":[null]"#;
    let read = |result: &str| format!(r#""f":"txn","arg":[["r","5",null]],"ret":[{result}]"#);
    check("--verify", &[append, append, &read("[1,1]")]).assert_code(0);
    check("--verify", &[append, append, &read("[1]")]).assert_code(1);
}

/// One key has a stale read, and the other would take hours to check.
#[test]
fn violation_is_reported_without_waiting_for_other_keys() {
    let stale = [
        r#""key":"bad","f":"write","arg":1"#,
        r#""key":"bad","f":"write","arg":2"#,
        r#""key":"bad","f":"read","ret":1"#,
    ];
    let dir = TestDir::new();
    dir.write("h.jsonl", hard_history() + &history(&stale).replace("\"client\":", "\"client\":10"));
    let start = Instant::now();
    let output = dir.anachron("check h.jsonl --budget 1h").run().assert_code(1);
    output
        .assert_stdout_has("NOT LINEARIZABLE: stale read")
        .assert_stdout_has("1 other object is undecided: the object without a key.");
    assert!(start.elapsed() < Duration::from_mins(1), "{:?}", start.elapsed());
}

#[test]
fn budget_applies_to_piped_input() {
    let start = Instant::now();
    anachron("check - --lag 0 --budget 1s")
        .stdin(hard_history())
        .run()
        .assert_code(3)
        .assert_stdout_has("the time limit");
    assert!(start.elapsed() < Duration::from_mins(1), "{:?}", start.elapsed());
}

#[test]
fn verdict_is_printed_if_certificate_write_fails() {
    let output = check("--certificate /dev/full", &[r#""f":"write","arg":1"#]).assert_code(70);
    output.assert_stdout_has("✓ LINEARIZABLE").assert_stderr_has("cannot write to `/dev/full`");
}

#[test]
fn priorities_and_permits_must_be_integers() {
    for (options, operation, argument, code) in [
        ("", "insert", "1.5", 2),
        ("", "insert", "-99999999999999999999", 2),
        ("", "insert", r#"[1.5,"job"]"#, 2),
        ("", "insert", r#"[-1,"1.5"]"#, 0),
        ("--model semaphore --initial 1", "acquire", "2.5", 2),
        ("--model semaphore --initial 1", "acquire", "99999999999999999999", 2),
        ("--model semaphore --initial 1", "acquire", r#""n1""#, 0),
    ] {
        let output = check(options, &[&format!(r#""f":"{operation}","arg":{argument}"#)]).assert_code(code);
        assert_eq!(output.stderr.contains("64-bit integer"), code == 2, "{}", output.stderr);
    }
}

#[test]
fn unknown_initial_value_of_a_counter_avoids_overflow() {
    let increments = [r#""f":"increment","arg":9223372036854775807"#, r#""f":"increment","arg":1"#];
    check("--initial any --verify", &increments).assert_code(0);
}

#[test]
fn unknown_initial_value_does_not_excuse_a_negative_balance() {
    let bank = "{:process 0 :type :invoke :f :transfer :value {:from 0 :to 1 :amount 15}}
{:process 0 :type :ok :f :transfer :value {:from 0 :to 1 :amount 15}}
{:process 0 :type :invoke :f :read :value nil}
{:process 0 :type :ok :f :read :value {0 -5, 1 25}}
";
    let dir = TestDir::new();
    dir.write("bank.edn", bank);
    let stdout = dir.anachron("check bank.edn").run().assert_code(1).stdout;
    assert!(!stdout.contains("may have started"), "{stdout}");
    dir.anachron("check bank.edn --initial any").run().assert_code(1);
    dir.anachron("check bank.edn --initial any --negative-balances").run().assert_code(0);
}

#[test]
fn tokens_granted_to_named_owners_are_checked_or_mentioned() {
    let (first, second) = (r#""f":"acquire","arg":"a","ret":5"#, r#""f":"acquire","arg":"b","ret":3"#);
    check("", &[first, r#""f":"release","arg":"a""#, second]).assert_code(1);
    check("--model owned-lock", &[first, r#""f":"release","arg":"a""#, second])
        .assert_code(0)
        .assert_stderr_has("ignored 2 tokens");
    check("", &[first, r#""f":"release","arg":5"#])
        .assert_code(0)
        .assert_stdout_has("model fencing-lock (inferred)");
}

#[test]
fn explanations_respect_initial_values_and_real_time() {
    let permits = history(&[r#""f":"release","arg":1"#, ACQUIRE, ACQUIRE]);
    let tokens = r#"{"client":0,"f":"release","arg":2,"call":1,"return":3}
{"client":1,"f":"release","arg":1,"call":1,"return":1}
{"client":2,"f":"acquire","ret":1,"call":0,"return":0}
{"client":3,"f":"release","call":4,"return":7}
{"client":4,"f":"release","arg":1,"call":8,"return":9}
{"client":5,"f":"acquire","ret":2,"call":3,"return":5}"#;
    let list = r#"{"client":0,"f":"append","arg":2,"call":5,"return":5}
{"client":1,"f":"read","ret":[9],"call":6,"return":11}
{"client":2,"f":"append","arg":1,"call":2,"return":3}
{"client":3,"f":"read","ret":[9,2,1,1],"call":7,"return":9}
{"client":4,"f":"append","arg":1,"call":3,"return":8}
{"client":5,"f":"append","arg":2,"call":4,"return":9}"#;
    for (text, options, expected) in [
        (&*permits, "--model semaphore --initial 0", "were acquired before enough had been released"),
        (tokens, "--model fencing-lock", "between op1's start and op4"),
        (list, "--model list --initial [9]", "read [9, 2, 1, 1]."),
    ] {
        let dir = TestDir::new();
        let output =
            dir.write("h.jsonl", text).anachron(&format!("check h.jsonl --width 200 {options}")).run();
        output.assert_code(1).assert_stdout_has(expected);
    }
}
