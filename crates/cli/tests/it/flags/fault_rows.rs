//! A slash in `--faults` separates the rows of a sweep, so that `--faults partition/drops` has the runs of two sweeps.

use serde_json::Value as Json;

use super::{records, run};
use crate::harness::{TestDir, anachron};

#[test]
fn each_row_has_the_run_of_its_own_faults() {
    let dir = TestDir::new();
    let cases: [(&str, &[&str]); 4] = [
        ("none/partition/crash,drops", &["none", "partition", "crash,drops"]),
        ("crash --faults pause/drops", &["crash,pause", "crash,drops"]),
        ("slow-messages:AppendEntries/pause", &["slow-messages:AppendEntries", "pause"]),
        // Without a slash, a repeated flag adds faults and no row.
        ("crash --faults drops", &["crash,drops"]),
    ];
    for (list, rows) in cases {
        let runs = records(&dir, &format!("sweep --strategy raft --seeds 3..4 --faults {list}"), "seed");
        let fingerprints: Vec<&Json> = runs.iter().map(|run| &run["fingerprint"]).collect();
        let alone =
            |faults| run(&dir, &format!("--strategy raft --seed 3 --faults {faults}"))["fingerprint"].clone();
        let expected: Vec<Json> = rows.iter().map(alone).collect();
        assert_eq!(fingerprints, Vec::from_iter(&expected), "{list}");
    }
}

#[test]
fn a_sweep_file_keeps_its_rows() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy raft --faults partition/crash,drops --nodes 3,5";
    dir.anachron(&format!("{sweep} --seed-count 1 --out s.jsonl")).run().assert_code(0);
    let resumed = records(&dir, "sweep --resume s.jsonl --seed-count 2", "sweep");
    let faults: Vec<&Json> = resumed.iter().map(|row| &row["point"]["faults"]).collect();
    assert_eq!(faults, ["partition", "crash,drops", "partition", "crash,drops"]);

    let opened = run(&dir, "s.jsonl --faults crash,drops --nodes 5 --seed 1");
    let direct = run(&dir, "--strategy raft --faults crash,drops --nodes 5 --seed 1");
    assert_eq!(opened["fingerprint"], direct["fingerprint"]);
}

#[test]
fn mistakes_are_explained() {
    for (command, message) in [
        ("run --strategy raft --faults crash/drops", "only in `sweep` and `campaign`"),
        ("sweep --strategy raft --faults crash/dorps", "unknown fault `dorps`"),
        ("sweep --strategy raft --faults crash/", "unknown fault ``"),
        ("sweep --strategy raft --faults crash/crash", "duplicate row `crash`"),
        ("sweep --strategy raft --vary faults=partition,drops", "`--faults partition/drops`"),
    ] {
        anachron(command).run().assert_code(2).assert_stderr_has(message);
    }
}
