//! A client's return and its next call with the same timestamp.

use crate::harness::{Folder, Ran};

/// Checks register operations given as client, operation, value, call and return. The history must pass.
fn check(operations: &[(&str, &str, i32, i64, i64)]) -> Ran {
    let line = |&(client, name, value, call, end): &(&str, &str, i32, i64, i64)| {
        let field = if name == "read" { "result" } else { "argument" };
        format!(
            r#"{{"client": "{client}", "operation": "{name}", "{field}": {value}, "call": {call}, "return": {end}}}"#
        )
    };
    let folder = Folder::new();
    folder.file("h.jsonl", operations.iter().map(line).collect::<Vec<_>>().join("\n"));
    folder.anachron("check h.jsonl --model register --initial 0 --output jsonl").run().ends_with(0)
}

#[test]
fn a_missed_own_write_is_noted() {
    for (start, middle, end) in [(0, 5, 9), (5, 5, 5), (i64::MIN + 2, 0, i64::MAX - 2)] {
        check(&[("A", "write", 1, start, middle), ("A", "read", 0, middle, end)])
            .notes("(operation 1) at the timestamp at which its")
            .notes("linearizable only if such operations are treated as concurrent")
            .says("finer clock");
    }
}

#[test]
fn nothing_is_noted_if_a_linearization_keeps_the_order() {
    // The first read can precede A's write, or follow both writes.
    let either = [("A", "write", 1, 0, 5), ("A", "read", 0, 5, 9), ("B", "write", 0, 1, 9)];
    let other_client = [("A", "write", 1, 0, 5), ("B", "read", 0, 5, 9), ("B", "read", 1, 9, 12)];
    for operations in [either, other_client] {
        let notes = check(&operations).stderr;
        assert!(!notes.contains("concurrent"), "{notes}");
    }
}

#[test]
fn a_conflict_between_the_orders_of_two_clients_is_noted() {
    let operations =
        [("A", "write", 1, 0, 5), ("B", "write", 2, 0, 5), ("A", "read", 2, 5, 9), ("B", "read", 1, 5, 9)];
    check(&operations).notes("concurrent");
}
