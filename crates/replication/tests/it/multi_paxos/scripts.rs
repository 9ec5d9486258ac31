//! Scripted tests of the rules in the Paxos papers. See `common/script_dir.rs`.
//!
//! Test names that start with `section_` cite "Paxos Made Simple" (Lamport 2001). Those that start with
//! `moderately_complex_` cite "Paxos Made Moderately Complex".
//!
//! `UPDATE_EXPECT=1 cargo test -p anachron-replication --test it multi_paxos::scripts` regenerates the
//! snapshots.

use anachron_replication::multi_paxos::{Config, InjectedBug, InjectedBugs, MultiPaxos, Reads};

use crate::common::script_dir::{ScriptDir, last_response};

const SCRIPTS: ScriptDir = ScriptDir { strategy: "multi_paxos" };

/// Returns the configuration of the papers, which have no check-quorum.
fn paper_config() -> Config {
    Config { check_quorum: false, ..Config::default() }
}

fn run(name: &str, config: Config) -> String {
    SCRIPTS.run::<MultiPaxos>(name, name, 3, config)
}

/// Runs a script without and with `bug`, and returns both outputs.
fn run_with_bug(name: &str, bug: InjectedBug) -> (String, String) {
    let buggy = Config { weakenings: InjectedBugs::NONE.with(bug), ..paper_config() };
    let output = run(name, paper_config());
    (output, SCRIPTS.run::<MultiPaxos>(name, &format!("{name}.{}", bug.name()), 3, buggy))
}

#[test]
fn section_2_2_proposer_adopts_accepted_value() {
    let (output, buggy) = run_with_bug("value-of-a-promise", InjectedBug::OwnValue);
    assert_eq!((last_response(&output, "c1#1"), last_response(&output, "c2#2")), ("ok", "ok 1"));
    assert_eq!((last_response(&buggy, "c1#1"), last_response(&buggy, "c2#2")), ("ok", "ok null"));
}

#[test]
fn section_2_2_highest_ballot_value_wins() {
    let (output, buggy) = run_with_bug("highest-ballot", InjectedBug::AnyAcceptedValue);
    assert_eq!((last_response(&output, "c2#1"), last_response(&output, "c3#1")), ("ok", "ok 2"));
    assert_eq!((last_response(&buggy, "c2#1"), last_response(&buggy, "c3#1")), ("ok", "ok 1"));
}

#[test]
fn moderately_complex_3_3_stale_promise_is_ignored() {
    let (output, buggy) = run_with_bug("promise-of-another-ballot", InjectedBug::StalePromiseCounted);
    assert_eq!(output.matches("becomes leader in ballot").count(), 1);
    assert_eq!(
        buggy.matches("becomes leader in ballot").count(),
        2,
        "with the bug, n1 becomes leader without a majority"
    );
}

#[test]
fn section_2_5_promise_survives_restart() {
    let (output, buggy) = run_with_bug("promise-survives-restart", InjectedBug::PromiseNotPersisted);
    assert_eq!((last_response(&output, "c1#1"), last_response(&output, "c2#2")), ("unknown", "ok 2"));
    assert_eq!(last_response(&buggy, "c1#1"), "ok", "1 is chosen, but the leader n2 has not learned it");
}

#[test]
fn section_2_5_ballot_is_never_reused() {
    let (output, buggy) = run_with_bug("ballot-of-its-own", InjectedBug::BallotReuse);
    assert_eq!((last_response(&output, "c2#1"), last_response(&output, "c3#1")), ("ok", "ok 2"));
    assert_eq!(
        (last_response(&buggy, "c2#1"), last_response(&buggy, "c3#1")),
        ("ok", "ok 1"),
        "two values in one ballot"
    );
}

#[test]
fn section_3_gaps_are_filled_with_no_ops() {
    let output = run("gap", paper_config());
    assert!(output.contains("re-proposed values: 1, no-ops for gaps: 1"));
    assert!(output.contains("n2 holds y=a\n  n3 holds y=a\n"));
}

#[test]
fn moderately_complex_4_2_decisions_replace_pruned_votes() {
    let (output, buggy) = run_with_bug("state-after-choice", InjectedBug::StatePruned);
    assert_eq!((last_response(&output, "c1#1"), last_response(&output, "c2#1")), ("ok", "ok 1"));
    assert_eq!((last_response(&buggy, "c1#1"), last_response(&buggy, "c2#1")), ("ok", "ok null"));
}

#[test]
fn section_3_read_goes_through_log() {
    let (output, buggy) = run_with_bug("read-has-a-slot", InjectedBug::ReadSkipsRound);
    assert_eq!(last_response(&output, "c2#1"), "unknown", "n1 no longer leads");
    assert_eq!(
        last_response(&buggy, "c2#1"),
        "ok 1",
        "with the bug, the read misses the acknowledged write of 2"
    );
}

#[test]
fn moderately_complex_2_retry_executes_once() {
    let (output, buggy) = run_with_bug("retry-runs-once", InjectedBug::NoDedup);
    assert_eq!((last_response(&output, "c2#1"), last_response(&buggy, "c2#1")), ("ok a", "ok aa"));
}

#[test]
fn preempted_leader_reports_unknown_outcome() {
    let (output, buggy) = run_with_bug("preempted", InjectedBug::UnknownReportedAsFail);
    assert_eq!((last_response(&output, "c1#1"), last_response(&output, "c2#1")), ("unknown", "ok 1"));
    assert!(
        last_response(&buggy, "c1#1").starts_with("rejected"),
        "rejected, although the write took effect"
    );
}

#[test]
fn local_read_is_stale_until_node_catches_up() {
    let output = run("local-read", Config { reads: Reads::Local, ..paper_config() });
    assert_eq!((last_response(&output, "c2#1"), last_response(&output, "c2#2")), ("ok null", "ok 1"));
}
