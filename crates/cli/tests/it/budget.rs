//! What `check` reports when the budget ends after a violation was found.

use crate::harness::Folder;

/// A stale read, which is found without a search and so without looking at the clock.
const STALE: &str = r#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 1}
{"client": "A", "operation": "write", "argument": 2, "call": 2, "return": 3}
{"client": "B", "operation": "read", "result": 1, "call": 4, "return": 5}
"#;

#[test]
fn a_violation_outlasts_the_budget() {
    let folder = Folder::new();
    folder.file("h.jsonl", STALE);
    let check = |flags: &str| folder.anachron(&format!("check h.jsonl --budget 1ns {flags}")).run();
    check("").ends_with(1).says("NOT LINEARIZABLE").notes("time ran out while minimizing the counterexample");
    check("--verify").ends_with(1).notes("1 certificate NOT verified");
    check("--expect not-linearizable").ends_with(0);
    check("--expect not-linearizable:stale-read").ends_with(3);
    check("--output jsonl").ends_with(1).says("time ran out");
    check("--levels").ends_with(1).says("the time limit");
}

#[test]
fn a_sufficient_budget_is_not_mentioned() {
    let folder = Folder::new();
    let ran = folder.file("h.jsonl", STALE).anachron("check h.jsonl --output jsonl").run().ends_with(1);
    assert!(!ran.stdout.contains("time ran out"), "{}", ran.stdout);
}
