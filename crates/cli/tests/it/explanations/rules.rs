//! Checks that `anachron explain` knows every rule that a run can report, and that a failure points to it.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anachron::site::Topic;

use crate::harness::anachron;

/// The code that precedes the name of a rule which is reported as a string, without its white space.
const REPORTS: [&str; 4] = ["report_violation(\"", "self.fail(\"", "_INVARIANT:&str=\"", "finding(\""];

/// Adds the names that the source files below a path report.
fn add_reported_names(path: &Path, names: &mut BTreeSet<String>) {
    if path.is_dir() {
        return fs::read_dir(path)
            .unwrap()
            .for_each(|entry| add_reported_names(&entry.unwrap().path(), names));
    }

    // White space separates the words of a name, so it is removed only outside of strings.
    let source = fs::read_to_string(path).unwrap();
    let pieces: Vec<&str> = source.split('"').collect();
    for pair in pieces.windows(2) {
        let code = pair[0].split_whitespace().collect::<String>() + "\"";
        if REPORTS.iter().any(|report| code.ends_with(report)) {
            names.insert(pair[1].to_owned());
        }
    }
}

#[test]
fn every_reported_rule_has_an_explanation() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut names = BTreeSet::new();
    for path in [
        "replication/src",
        "trace/src",
        "program/src/runtime/node",
        "program/src/runtime/node.rs",
        "cluster/src/hosts/linux",
        "experiment/src/assess",
    ] {
        add_reported_names(&crates.join(path), &mut names);
    }
    assert!(names.len() >= 20, "{names:?}");

    names.retain(|name| Topic::find(name).is_none());
    assert!(names.is_empty(), "{names:?}");
}

#[test]
fn a_broken_promise_shows_what_was_promised_and_what_was_recovered() {
    let output = anachron("run --width 500")
        .arg(&crate::harness::saved_case("raft-follower-read-index-2-raft-vote-not-persisted"))
        .run();
    output
        .assert_stdout_has("Explain: anachron explain 'Promise Keeping'")
        .assert_stdout_has("recovers differs from what it had");
    anachron("explain promise-keeping").run().assert_code(0).assert_stdout_has("Replica::upholds");
}
