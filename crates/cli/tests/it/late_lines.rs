//! Streams in which an operation of unknown outcome is logged long after it was called.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Child;

use crate::growing::growing;
use crate::harness::anachron;
use crate::input_paths::as_large;
use crate::large_files::{line, read, write};
use crate::streams::{end, interrupt};

fn timed_out(f: &str, arg: &str, call: i64) -> String {
    format!(r#"{{"client":9,"f":"{f}","arg":{arg},"ret":null,"call":{call},"return":null}}"#) + "\n"
}

/// Formats operations of one client, given as name, argument and result, that run one after another from time 10.
fn sequence<'a>(operations: impl IntoIterator<Item = (&'a str, &'a str, &'a str)>) -> String {
    let times = (1..).map(|index| (10 * index, 10 * index + 5));
    operations
        .into_iter()
        .zip(times)
        .map(|((f, arg, ret), times)| line(0, f, (arg, ret), times, ""))
        .collect()
}

/// Reads standard error until a line contains `text`.
fn wait_for_note(child: &mut Child, text: &str) {
    // A one-byte buffer leaves the rest of the output in the pipe.
    let mut lines = BufReader::with_capacity(1, child.stderr.as_mut().expect("piped")).lines();
    assert!(lines.any(|line| line.expect("UTF-8").contains(text)), "no note contains {text:?}");
}

#[test]
fn a_late_line_explains_a_violation_in_every_model() {
    let read_x = r#"[["r","x",null]]"#;
    for (model, start, repeated, late) in [
        ("register", vec![("write", "1", "null")], ("read", "null", "2"), ("write", "2")),
        (
            "register",
            vec![("write", "1", "null"), ("write", "2", "null")],
            ("read", "null", "1"),
            ("write", "1"),
        ),
        (
            "cas-register",
            vec![("write", "1", "null"), ("cas", "[2,3]", "true")],
            ("read", "null", "3"),
            ("cas", "[1,2]"),
        ),
        ("queue", vec![("enqueue", "1", "null")], ("dequeue", "null", "null"), ("dequeue", "null")),
        ("stack", vec![("pop", "null", "8")], ("pop", "null", "null"), ("push", "8")),
        ("counter", vec![("increment", "1", "null")], ("read", "null", "3"), ("increment", "2")),
        ("set", vec![("add", "1", "null")], ("contains", "1", "false"), ("remove", "1")),
        ("transactions", vec![], ("txn", read_x, "[6]"), ("txn", r#"[["w","x",6]]"#)),
    ] {
        let history = sequence(start.into_iter().chain(std::iter::repeat_n(repeated, 700)));
        let check =
            |text: String| as_large(anachron(&format!("check - --model {model} --lag 2"))).stdin(text).run();
        check(history.clone() + &timed_out(late.0, late.1, 1)).ends_with(0);
        // It was called too late to explain anything.
        check(history.clone() + &timed_out(late.0, late.1, 500)).ends_with(1);
        check(history).ends_with(1);
    }
}

#[test]
fn a_provisional_violation_is_reported_and_then_retracted() {
    let history = sequence(std::iter::repeat_n(("read", "null", "12"), 8));
    let (mut child, mut input) = growing("check - --model register --lag 2 --output jsonl", &history);
    wait_for_note(&mut child, "provisional violation: the object, line 1.");
    input.write_all(timed_out("write", "12", 3).as_bytes()).expect("the checker is still reading");
    wait_for_note(&mut child, "retracted the provisional violation in line 1");
    drop(input);
    let (code, stdout, stderr) = end(child);
    assert_eq!(code, Some(0), "{stdout}{stderr}");
    assert!(
        stdout.contains(r#""kind":"provisional-violation""#) && stdout.contains(r#""kind":"retraction""#),
        "{stdout}"
    );
}

#[test]
fn an_interrupt_does_not_conceal_a_provisional_violation() {
    let history = sequence(std::iter::repeat_n(("read", "null", "12"), 8));
    let (mut child, input) = growing("check - --model register --lag 2", &history);
    wait_for_note(&mut child, "checking continues");
    interrupt(&child);
    let (code, stdout, _) = end(child);
    assert_eq!(code, Some(130));
    assert!(stdout.contains("a provisional violation has not been retracted"), "{stdout}");
    drop(input);
}

#[test]
fn a_violation_that_no_late_line_can_explain_is_final() {
    let (write_read, read_x) = (r#"[["w","x",1],["r","x",null]]"#, r#"[["r","x",null]]"#);
    for (model, start, repeated) in [
        ("list", vec![("append", "1", "null"), ("read", "null", "[1]")], ("read", "null", "[]")),
        ("transactions", vec![("txn", write_read, "[null,2]")], ("txn", read_x, "[1]")),
    ] {
        let history = sequence(start.into_iter().chain(std::iter::repeat_n(repeated, 8)));
        let (child, input) = growing(&format!("check - --model {model} --lag 2"), &history);
        let (code, stdout, stderr) = end(child);
        assert_eq!(code, Some(1), "{stdout}{stderr}");
        drop(input);
    }
}

#[test]
fn a_late_line_is_replayed_from_a_checkpoint_or_leaves_the_object_undecided() {
    let writes: String = (0..18_000).map(|value| write(value, 2 * value, 2 * value + 1)).collect();
    let reads: String = (0..9_000).map(|index| read(-5, 40_000 + 2 * index, 40_001 + 2 * index)).collect();
    let check = |memory: &str, value: &str| {
        let call = anachron(&format!("check - --model register --lag 2 --memory {memory}"));
        as_large(call).stdin(writes.clone() + &reads + &timed_out("write", value, 3)).run()
    };
    check("1GB", "-5").ends_with(0);
    // The journal overflows before the late line arrives.
    check("8MB", "-5").ends_with(3).says("the timed-out operation in line 27,001");
    check("8MB", "-6").ends_with(1);
}

#[test]
fn a_stream_that_must_be_checked_as_a_file_is_read_to_its_end() {
    let (mut child, mut input) = growing("check - --model register --initial any", &write(1, 0, 1));
    wait_for_note(&mut child, "reading the entire input before checking it");
    input.write_all(read(2, 2, 3).as_bytes()).expect("the checker is still reading");
    drop(input);
    assert_eq!(end(child).0, Some(1));
}
