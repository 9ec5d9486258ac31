//! Histories in which a client's return and its next call have the same timestamp.

use crate::harness::{TestDir, TestOutput};
use crate::input_paths::as_large;

type Operation<'a> = (&'a str, &'a str, i32, i64, i64);

/// Formats register operations given as client, operation, value, call and return.
fn history(operations: &[Operation<'_>]) -> String {
    let line = |&(client, name, value, call, end): &Operation<'_>| {
        let field = if name == "read" { "ret" } else { "arg" };
        format!(
            r#"{{"client": "{client}", "f": "{name}", "{field}": {value}, "call": {call}, "return": {end}}}"#
        )
    };
    operations.iter().map(|operation| line(operation) + "\n").collect()
}

fn check(operations: &[Operation<'_>]) -> TestOutput {
    let dir = TestDir::new();
    dir.write("h.jsonl", history(operations));
    dir.anachron("check h.jsonl --model register --initial 0 --verify").run()
}

#[test]
fn a_client_that_misses_its_own_write_has_a_stale_read() {
    for (start, middle, end) in
        [(0, 5, 9), (0, 5, 6), (5, 5, 5), (i64::MIN + 2, 0, i64::MAX - 2), (0, i64::MAX, i64::MAX)]
    {
        check(&[("A", "write", 1, start, middle), ("A", "read", 0, middle, end)])
            .assert_code(1)
            .assert_stdout_has("stale read");
    }
}

#[test]
fn a_history_passes_if_program_order_can_be_preserved() {
    // A's read of 0 can be linearized before A's write or after both writes. The latter preserves program
    // order.
    let ambiguous = [("A", "write", 1, 0, 5), ("A", "read", 0, 5, 9), ("B", "write", 0, 1, 9)];
    let other_client = [("A", "write", 1, 0, 5), ("B", "read", 0, 5, 9), ("B", "read", 1, 9, 12)];
    for operations in [ambiguous, other_client] {
        assert_eq!(check(&operations).assert_code(0).stderr, "note: h.jsonl: certificates verified\n");
    }
}

#[test]
fn the_orders_of_two_clients_may_contradict_each_other() {
    for (last, code) in [(1, 1), (2, 0)] {
        check(&[
            ("A", "write", 1, 0, 5),
            ("B", "write", 2, 0, 5),
            ("A", "read", 2, 5, 9),
            ("B", "read", last, 5, 9),
        ])
        .assert_code(code);
    }
}

#[test]
fn large_files_and_streams_keep_the_order_too() {
    let other = ("B", "write", 3, 1, 5);
    for (operations, code) in [
        (vec![("A", "write", 1, 0, 5), ("A", "read", 0, 5, 9)], 1),
        (vec![("A", "write", 1, 0, 5), ("A", "read", 1, 5, 9)], 0),
        // The read is concurrent with the write of another client that returns when it is called.
        (vec![("A", "read", 0, 0, 5), other, ("A", "read", 0, 5, 9)], 0),
        (vec![("A", "write", 1, 0, 5), other, ("A", "read", 0, 5, 9)], 1),
        (vec![("A", "read", 0, 5, 9), ("A", "write", 1, 0, 5)], 1),
        (vec![("A", "write", 1, 0, 5), ("A", "read", 0, 5, 5)], 1),
        (vec![("A", "read", 0, 0, 5), ("A", "read", 0, 5, 9), other], 0),
    ] {
        let (dir, text) = (TestDir::new(), history(&operations));
        dir.write("h.jsonl", &text);
        for file in ["h.jsonl", "-"] {
            as_large(dir.anachron(&format!("check {file} --model register --initial 0")))
                .stdin(&*text)
                .run()
                .assert_code(code);
        }
    }
}
