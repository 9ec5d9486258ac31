//! Scripted tests of in-sync replica sets, under settings that cause each anomaly and settings that prevent
//! it.

use anachron_replication::single_leader::in_sync::{Config, InSync, InjectedBug, InjectedBugs, Reads};

use crate::common::variants::{Outputs, run_variants};

fn with_bug(bug: InjectedBug) -> Config {
    Config { weakenings: InjectedBugs::NONE.with(bug), ..Config::default() }
}

/// Runs a script with two replicas and the controller.
fn run_two_replicas(name: &str, variants: &[(&str, Config)]) -> Outputs {
    run_variants::<InSync>("in_sync", name, 3, variants)
}

/// Runs a script with three replicas and the controller.
fn run_three_replicas(name: &str, variants: &[(&str, Config)]) -> Outputs {
    run_variants::<InSync>("in_sync", name, 4, variants)
}

/// KIP-101, Motivation, scenario 1.
#[test]
fn restarted_follower_truncates_by_epoch() {
    let outputs = run_two_replicas(
        "restart",
        &[
            ("at-the-epoch", Config::default()),
            ("at-the-high-watermark", with_bug(InjectedBug::TruncateToHighWatermark)),
        ],
    );
    outputs.assert_response("c1#1", &["ok"; 2]);
    outputs.assert_response("c1#2", &["ok 1", "ok null"]);
    outputs.assert_contents("n1", &["x=1", "nothing"]);
    outputs.assert_contents("n2", &["x=1", "nothing"]);
}

/// Kafka's documentation, 4.7 Replication: "Unclean leader election: What if they all die?"
#[test]
fn election_waits_for_last_in_sync_replica() {
    let outputs = run_two_replicas(
        "last-in-sync",
        &[
            ("waits", Config::default()),
            ("unclean", with_bug(InjectedBug::UncleanElection)),
            ("two-copies", Config { min_in_sync: 2, ..Config::default() }),
        ],
    );
    // The write that was waiting for n2 commits once n2 leaves the set. With `min_in_sync: 2`, it stays
    // pending.
    outputs.assert_response("c1#2", &["ok", "ok", "-"]);
    outputs.assert_response("c1#3", &["ok", "ok", "rejected: no quorum"]);
    outputs.assert_response("c1#4", &["rejected: not the leader", "ok 1", "rejected: not the leader"]);
    outputs.assert_contents("n1", &["x=3", "x=1", "x=2"]);
    outputs.assert_contents("n2", &["x=3", "x=1", "x=2"]);
}

#[test]
fn new_leader_serves_no_read_before_its_epoch_is_durable() {
    let any = Config { reads: Reads::Any, ..Config::default() };
    let outputs = run_two_replicas("takeover", &[("leader", Config::default()), ("any", any)]);
    outputs.assert_response("c2#1", &["ok 1"; 2]);
    outputs.assert_order("> sync n2", "n2 answers c2#1", &[true; 2]);
    outputs.assert_order("n2 leader term 2 commit 0", "> sync n2", &[true; 2]);
    outputs.assert_order("> sync n2", "n2 leader term 2 commit 1", &[true; 2]);
}

#[test]
fn deposed_leader_serves_stale_reads_unless_confirmed() {
    let outputs = run_two_replicas(
        "replaced",
        &[
            ("leader", Config::default()),
            ("confirmed", Config { reads: Reads::Confirmed, ..Config::default() }),
        ],
    );
    outputs.assert_response("c2#1", &["ok"; 2]);
    outputs.assert_response("c1#2", &["unknown"; 2]);
    outputs.assert_response("c1#3", &["ok 1", "rejected: not the leader, try n2"]);
    outputs.assert_contents("n1", &["x=2"; 2]);
    outputs.assert_contents("n2", &["x=2"; 2]);
}

/// KIP-497, and Kafka's documentation, 4.7 Replication: a replica is in sync once it has every committed
/// entry.
#[test]
fn follower_rejoins_at_high_watermark() {
    let outputs =
        run_two_replicas("caught-up", &[("let-in", Config { entries_per_message: 1, ..Config::default() })]);
    outputs.assert_response("c1#3", &["ok"]);
    outputs.assert_order("n2 follower term 1 commit 2", "proposes adding n2 to the in-sync set", &[true]);
    outputs.assert_order("proposes adding n2 to the in-sync set", "in sync n1 n2 (version 2)", &[true]);
    outputs.assert_count("proposes adding n2 to the in-sync set", &[1]);
    outputs.assert_contents("n2", &["x=3"]);
}

/// KIP-497, on the partition epoch; KAFKA-2729.
#[test]
fn stale_proposal_is_fenced() {
    let bug = InjectedBug::ChangeNotFenced;
    let outputs =
        run_three_replicas("late-proposal", &[("versions", Config::default()), (bug.name(), with_bug(bug))]);
    outputs.assert_response("c2#1", &["ok"; 2]);
    // n2 never received the write that n3 committed alone.
    outputs.assert_response("c3#1", &["rejected: not the leader", "ok null"]);
    outputs.assert_response("c3#2", &["ok 1", "rejected: not the leader, try n2"]);
    outputs.assert_count("in sync n2 n3 (version 3)", &[0, 1]);
}

/// KIP-497, on the maximal in-sync set: n2 may be elected before the old leader learns that n2 has been
/// added.
#[test]
fn commit_waits_for_proposed_members() {
    let bug = InjectedBug::MinimalInSync;
    let outputs =
        run_three_replicas("expansion", &[("both-sets", Config::default()), (bug.name(), with_bug(bug))]);
    outputs.assert_response("c1#1", &["ok"; 2]);
    outputs.assert_response("c1#2", &["-", "ok"]);
    outputs.assert_response("c2#1", &["ok 1"; 2]);
    outputs.assert_count("becomes leader of epoch 2@n2 with 1 log entries", &[1; 2]);
}

/// Kafka's documentation, 4.7 Replication: clean and unclean election.
#[test]
fn only_in_sync_replicas_are_elected() {
    let bug = InjectedBug::UncleanElection;
    let outputs =
        run_three_replicas("election", &[("clean", Config::default()), (bug.name(), with_bug(bug))]);
    outputs.assert_response("c1#2", &["ok"; 2]);
    // n3 is in sync, so both variants elect it.
    outputs.assert_response("c2#1", &["ok 2"; 2]);
    outputs.assert_response("c3#1", &["rejected: not the leader", "ok null"]);
    outputs.assert_contents("n3", &["x=2", "nothing"]);
}
