//! Checks the statements in the explanation of a failure against the run's trace file and the source code.

mod clauses;
mod oracle;
mod partial;
mod rules;
mod trace;

use std::path::Path;

use anachron_experiment::mutants::Mutant;
use serde_json::Value as Json;

use crate::harness::{TestDir, anachron, cases, saved_case};
use trace::Trace;

/// A run that has a `failure` record.
struct Explained {
    failure: Json,
    trace: Trace,
}

impl Explained {
    fn of(arguments: &str) -> Option<Self> {
        let dir = TestDir::new();
        let output = dir.anachron(&format!("run {arguments} --output jsonl --trace trace.jsonl")).run();
        let failure = output.json_objects().into_iter().find(|record| record["kind"] == "failure")?;
        let end = failure["state_at_ns"].as_u64().unwrap();
        Some(Self { failure, trace: Trace::new(&dir.read("trace.jsonl"), end) })
    }

    /// Returns the number of statements, or the first one that the trace or the source code does not support.
    fn check(&self) -> Result<usize, String> {
        let events = self.failure["events"].as_array().unwrap();
        let mut calls = events.iter().flat_map(|event| event["calls"].as_array().unwrap());
        match calls.find(|call| !is_in_source(call)) {
            Some(call) => Err(format!("not in the source: {call}")),
            None => oracle::check(&self.failure, &self.trace),
        }
    }
}

/// Returns whether the cited line of this repository makes the call.
fn is_in_source(call: &Json) -> bool {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(call["file"].as_str().unwrap());
    let source = std::fs::read_to_string(path).unwrap();
    let line = source.lines().nth(usize::try_from(call["line"].as_u64().unwrap()).unwrap() - 1).unwrap();
    let method = call["method"].as_str().unwrap();
    line.contains(&format!("{method}(")) || method == "reply" && line.contains("refuse(")
}

/// Returns the arguments of a run in which a chain stops making progress.
fn stalled_chain() -> String {
    format!("{} --inject-bug chain-sent-list-not-resent", saved_case("chain-1"))
}

#[test]
fn a_stall_is_explained_by_the_last_progress_and_one_cycle() {
    let explained = Explained::of(&stalled_chain()).unwrap();
    explained.check().unwrap();

    // Each kind of statement occurs, and the check notices if it is false.
    let record = explained.failure.to_string();
    for (statement, forgery) in [
        ("n2 applies no further update", "n3 applies no further update"),
        (" similar events", "0 similar events"),
        ("n2 crashes", "n2 crashes and loses 1 unsynced record"),
        ("commits entry 6", "commits entry 7"),
        ("(was 9)", "(was 8)"),
        ("to n1 and n3", "to n1"),
        ("last update = 0", "last update = 1"),
        ("[no visible reaction]", "[which is harmless]"),
    ] {
        assert!(record.contains(statement), "{statement}");
        let forged = serde_json::from_str(&record.replace(statement, forgery)).unwrap();
        assert!(oracle::check(&forged, &explained.trace).is_err(), "{forgery}");
    }
}

#[test]
fn a_stall_is_shown_at_the_node_that_holds_the_request_while_it_is_stuck() {
    // The leader is cut off, and never steps down. Healing would depose it after the client has stopped.
    let dir = TestDir::new();
    dir.write(
        "stall.json",
        r#"{
            "engine": 4, "duration": "3s", "checks": {"mode": "raft-read-index", "faults_end": "500ms", "require": ["probes"]},
            "strategy": {"name": "raft", "options": {"initial_leader": "n1", "check_quorum": false}},
            "clients": [{"name": "still1", "node": "n1", "timeout": "60s", "operations": [{"at": "2s", "f": "read"}]},
                        {"name": "A", "operations": [{"at": "100ms", "f": "write", "arg": 1}]}],
            "faults": [{"at": "500ms", "partition": [["n1"], ["n2", "n3"]]}]
        }"#,
    );
    let explained = Explained::of(&dir.path().join("stall.json").display().to_string()).unwrap();
    explained.check().unwrap();

    let failure = &explained.failure;
    assert_eq!(failure["state_at_ns"], 3_000_000_000_u64, "{failure}");
    assert_eq!(failure["states"][0]["node"], "n1", "{failure}");
    assert!(failure["states"][0]["text"].as_str().unwrap().starts_with("leader"), "{failure}");
    let events = failure["events"].to_string();
    assert!(events.contains("n1 applies no further update") && events.contains("n1's timer"), "{events}");
    assert!(!events.contains("n3 applies no further update"), "{events}");
}

#[test]
fn the_start_of_a_partial_trace_is_not_an_event() {
    // A memory limit shortens the trace, so that a shorter run outlasts it.
    let length = cases("--set duration=8s --memory 2MB", "--set duration=400s");
    let case = "full-single-leader-synchronous-0+sl-old-primary-not-fenced --seed 0";
    let output = anachron(&format!("run {case} {length} --width 500")).run();
    let output = output.assert_stdout_has("are not traced").assert_stdout_has("the full trace starts");
    assert!(!output.stdout.contains("appends entries 1 to"), "{}", output.stdout);
}

#[test]
fn a_divergence_is_traced_to_the_update_that_was_applied_again() {
    let explained =
        Explained::of(&crate::harness::saved_case("raft-read-index-4-raft-snapshot-without-sessions"))
            .unwrap();
    explained.check().unwrap();

    let record = explained.failure.to_string();
    assert!(record.contains("(c1's 18th request), term 2`; the same operation was also entry"), "{record}");
    assert!(record.contains(r#""at_ns":1767927695"#), "{record}");
    for (statement, forgery) in
        [("They agreed at commit index 2", "They agreed at commit index 9"), ("also entry ", "also entry 1")]
    {
        assert!(record.contains(statement), "{statement}: {record}");
        let forged = serde_json::from_str(&record.replace(statement, forgery)).unwrap();
        assert!(oracle::check(&forged, &explained.trace).is_err(), "{forgery}");
    }
}

#[test]
fn a_broken_guarantee_has_its_own_counterexample() {
    let output = anachron("run --inject-bug lamport-not-merged-on-receive")
        .arg(&saved_case("multi-leader-causal-0"))
        .run();
    let output = output.assert_stdout_has("GUARANTEE VIOLATED: causal").assert_stdout_has("session order");
    assert!(!output.stdout.contains("stale read"), "{}", output.stdout);
}

#[test]
fn built_in_source_is_cited_on_request() {
    for run in [&stalled_chain(), "lost-acked-write-on-failover"] {
        let [brief, verbose] = ["", "-v"].map(|flag| anachron(&format!("run {run} {flag}")).run().stdout);
        assert!(!brief.contains(".rs:") && verbose.contains("crates/replication/src/"), "{verbose}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn explanations_of_injected_bugs_agree_with_their_traces() {
        let recorded = include_str!("../../../experiment/tests/data/injected_bugs.txt");
        let mutants = Mutant::all();
        let mut statements = 0;
        let mut errors = Vec::new();
        let mut runs = 0;
        for row in recorded.lines().step_by(cases(12, 1)) {
            let [id, mode, seed] = row.split(' ').collect::<Vec<_>>()[..] else { panic!("{row}") };
            let bug = mutants.iter().find(|mutant| mutant.id() == id).unwrap().weakening.name;
            let arguments = format!("full-{mode}-{seed}+{bug} --seed {seed}");
            let Some(explained) = Explained::of(&arguments) else { continue };
            runs += 1;
            match explained.check() {
                Ok(count) => statements += count,
                Err(error) => errors.push(format!("{arguments}: {error}")),
            }
        }
        assert!(errors.is_empty(), "{}", errors.join("\n"));
        assert!(
            runs >= cases(5, 10) && statements >= cases(250, 500),
            "{runs} runs, {statements} statements"
        );
    }

    #[test]
    fn a_slow_run_shows_one_instant_and_the_continuing_loss() {
        let explained = Explained::of(&saved_case("lossy-viewstamped")).unwrap();
        explained.check().unwrap();
        assert!(explained.failure["sentences"].to_string().contains("Messages were still being lost"));
        assert!(!explained.failure.to_string().contains("cannot reach"));
    }
}
