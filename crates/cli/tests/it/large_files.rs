//! Files and streams that are too large to hold in memory: extreme timestamps, excerpts and budgets.

#[cfg(target_os = "linux")]
mod growth;

use crate::harness::{TestDir, anachron};
use crate::input_paths::{as_large, gzip};

/// Formats one operation. `extra` is appended to its fields.
pub(crate) fn line(
    client: u32,
    f: &str,
    (arg, ret): (&str, &str),
    (call, end): (i64, i64),
    extra: &str,
) -> String {
    format!(r#"{{"client":{client},"f":"{f}","arg":{arg},"ret":{ret},"call":{call},"return":{end}{extra}}}"#)
        + "\n"
}

pub(crate) fn write(value: i64, call: i64, end: i64) -> String {
    line(0, "write", (&value.to_string(), "null"), (call, end), "")
}

pub(crate) fn read(value: i64, call: i64, end: i64) -> String {
    line(1, "read", ("null", &value.to_string()), (call, end), "")
}

const FAILED: &str = r#","outcome":"fail""#;

#[test]
fn extreme_timestamps_do_not_hide_a_violation() {
    let (min, max) = (i64::MIN, i64::MAX);
    let dequeue = |value, times| line(1, "dequeue", ("null", value), times, "");
    let enqueue = |value, times| line(0, "enqueue", (value, "null"), times, "");
    let dir = TestDir::new();
    for (history, code) in [
        (write(30, -9, -8) + &read(31, -7, max), 1),
        (write(30, -9, -8) + &read(31, max, max), 1),
        (write(30, -9, max) + &read(30, max, max), 0),
        (write(30, min, min) + &line(1, "read", ("null", "null"), (0, 1), ""), 1),
        (write(30, min + 1, min + 1) + &write(31, 0, 0) + &read(30, max, max), 1),
        (write(max, 0, 1) + &read(min, 2, 3), 1),
        (enqueue("4", (0, 1)) + &dequeue("6", (2, max)), 1),
        (enqueue("4", (0, max - 1)) + &dequeue("4", (2, max)), 0),
    ] {
        dir.write("history.jsonl", &history);
        dir.anachron("check history.jsonl").run().assert_code(code);
        as_large(dir.anachron("check history.jsonl")).run().assert_code(code);
        let model = if history.contains("enqueue") { "queue" } else { "register" };
        as_large(anachron(&format!("check - --model {model}"))).stdin(history).run().assert_code(code);
    }
}

#[test]
fn excerpt_names_failed_write_and_gives_no_hint() {
    let failed = line(2, "write", ("44", "null"), (20, 25), FAILED);
    let history = write(43, 10, 15) + &failed + &read(44, 30, 35) + &write(45, 40, 45);
    let dir = TestDir::new();
    dir.write("history.jsonl", &history);
    let small = dir.anachron("check history.jsonl").run().assert_code(1);
    let explanation =
        small.stdout.lines().find(|line| line.contains("failed")).expect("the failed write is named");
    let large = as_large(dir.anachron("check history.jsonl"))
        .run()
        .assert_code(1)
        .assert_stdout_has("2 of 4 operations")
        .assert_stderr_has("among 4 operations; showing 2 operations");
    let stream = as_large(anachron("check - --model register")).stdin(history).run().assert_code(1);
    for output in [large, stream] {
        assert!(
            output.stdout.contains("failed"),
            "expected something like {explanation:?}:\n{}",
            output.stdout
        );
        assert!(!output.stdout.contains("--initial"), "{}", output.stdout);
    }
}

#[test]
fn excerpt_stays_small_when_value_is_read_many_times() {
    let reads: String = (0..20_000).map(|index| read(7, 10 + 2 * index, 11 + 2 * index)).collect();
    let dir = TestDir::new();
    dir.write("history.jsonl", write(7, 0, 1) + &write(8, 39_000, 39_001) + &reads);
    let output = as_large(dir.anachron("check history.jsonl")).run().assert_code(1);
    let shown = output.stderr.split("; showing ").nth(1).and_then(|rest| rest.split_whitespace().next());
    let shown: u32 = shown.expect("an excerpt").replace(',', "").parse().expect("a number");
    assert!(shown < 6_000, "{shown} operations");
}

#[test]
fn stream_without_successful_operations_is_not_a_pass() {
    let history = line(0, "write", ("1", "null"), (0, 1), FAILED)
        + &line(0, "write", ("2", "null"), (2, 3), r#","outcome":"unknown""#);
    for model in ["register", "key-value --names f=f"] {
        as_large(anachron(&format!("check - --model {model}"))).stdin(history.clone()).run().assert_code(5);
    }
}

#[test]
fn element_resembling_empty_result_is_not_misread() {
    let history = line(0, "enqueue", ("5", "null"), (0, 1), "")
        + &line(1, "dequeue", ("null", "-1"), (2, 3), "")
        + &line(2, "enqueue", ("-1", "null"), (0, 9), "");
    anachron("check - --model queue").stdin(history.clone()).run().assert_code(0);
    // The last line changes the meaning of the second, which a stream cannot revisit.
    let as_stack = history.replace("enqueue", "push").replace("dequeue", "pop");
    as_large(anachron("check - --model stack"))
        .stdin(as_stack)
        .run()
        .assert_code(2)
        .assert_stderr_has("check the file");
}

#[test]
fn corrupt_gzip_stream_is_rejected() {
    let history: String = (0..5_000).map(|value| write(value, 2 * value, 2 * value + 1)).collect();
    let mut compressed = gzip(&history);
    let checksum_offset = compressed.len() - 8;
    compressed[checksum_offset] ^= 1;
    anachron("check -")
        .stdin(compressed)
        .run()
        .assert_code(2)
        .assert_stderr_has("expected a valid gzip file");
}

#[test]
fn undecided_stream_states_the_limit() {
    let command = as_large(anachron("check - --model cas-register --budget 50ms"));
    command
        .stdin(crate::check::hard_history())
        .run()
        .assert_code(3)
        .assert_stdout_has("the time limit (`--budget`) was reached");
}

#[test]
fn expected_level_gives_same_exit_code_for_stream() {
    let transaction = |client, steps, results, times| line(client, "txn", (steps, results), times, "");
    // Write skew, followed by two transactions of one client with equal timestamps.
    let history = transaction(0, r#"[["r","a",null],["w","b",1]]"#, "[null,null]", (0, 5))
        + &transaction(1, r#"[["r","b",null],["w","a",2]]"#, "[null,null]", (0, 5))
        + &transaction(2, r#"[["w","c",3]]"#, "[null]", (9, 9))
        + &transaction(2, r#"[["r","c",null]]"#, "[3]", (9, 9));
    let dir = TestDir::new();
    dir.write("history.jsonl", &history);
    for (level, code) in [("serializable", 1), ("snapshot-isolation", 0), ("read-committed", 0)] {
        dir.anachron(&format!("check history.jsonl --expect {level}")).run().assert_code(code);
        as_large(anachron(&format!("check - --expect {level}")))
            .stdin(history.clone())
            .run()
            .assert_code(code);
    }
}

#[test]
fn a_truncated_history_does_not_pass() {
    let passing: String = (0..60)
        .map(|step| write(step, 4 * step, 4 * step + 1) + &read(step, 4 * step + 2, 4 * step + 3))
        .collect();
    let without_trailer = |text: &str| {
        let compressed = gzip(text);
        compressed[..compressed.len() - 8].to_vec()
    };
    let dir = TestDir::new();
    for (bytes, code) in [
        (gzip(&passing), 0),
        (without_trailer(&passing), 3),
        (format!("{passing}{{\"client\":1,\"f\":\"re").into_bytes(), 3),
    ] {
        dir.write("history", &bytes);
        for (source, is_large) in [("history", false), ("history", true), ("-", false), ("-", true)] {
            let run = |flags: &str| {
                let command = dir.anachron(&format!("check {source} {flags}"));
                let command = if source == "-" { command.stdin(bytes.clone()) } else { command };
                if is_large { as_large(command) } else { command }.run()
            };
            let output = run("").assert_code(code);
            assert_eq!(output.stdout.contains("truncated"), code != 0, "{}", output.stdout);
            run("--strict --junit report.xml").assert_code(code);
            assert_eq!(dir.read("report.xml").contains("the history is truncated"), code != 0);
        }
    }

    // A violation in the intact part is still reported.
    dir.write("history", without_trailer(&(passing + &read(0, 999, 1_000))));
    dir.anachron("check history --strict").run().assert_code(1);
}
