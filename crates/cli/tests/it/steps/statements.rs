//! Pending syncs, copies of messages and frozen clocks, and what a script states about its whole run or about another strategy.

use super::{FAILOVER, assert_has, run};
use crate::harness::{TestDir, TestOutput};

fn catalogue(script: &str) -> TestOutput {
    TestDir::new().write("test.steps", script).anachron("catalogue test.steps --strict").run()
}

/// Asserts that a script passes `catalogue`, and fails once a part of it is replaced.
#[track_caller]
fn assert_depends_on(script: &str, part: &str, replacement: &str) {
    catalogue(script).assert_code(0);
    assert!(script.contains(part));
    catalogue(&script.replace(part, replacement)).assert_code(1);
}

#[test]
fn write_waits_for_a_pending_sync() {
    let script = "strategy raft\nA writes X=1 without sync: stays open\nsync n1\nsync n2\nexpect A is acknowledged\nB reads X: returns 1";
    assert_depends_on(script, "sync n2\n", "");
}

#[test]
fn copy_of_a_message_arrives_after_its_original() {
    let script = "strategy lamport\nA writes X=1 at n1 reaching nobody\nduplicate n1 to n2\ndrop message 1 from n1 to n2\n\
                  deliver n1 to n2\nB reads X at n2: returns 1";
    assert_depends_on(script, "duplicate n1 to n2\n", "");
}

/// A lease is safe only if the clocks advance at about the same rate (section 6.4.1 of Ongaro's thesis).
#[test]
fn frozen_clock_violates_the_expected_invariant() {
    let script = "strategy raft reads=lease\nA writes X=1\nisolate n1\nclock n1 freeze\ntimeout n2\nA writes X=2 at n2\n\
                  B reads X at n1: returns 1\nexpect stale-read\nexpect Lease Exclusivity violated";
    assert_depends_on(script, "clock n1 freeze\n", "");
    assert_depends_on(script, "Lease Exclusivity", "Election Safety");
}

/// Another client's stale read is sequentially consistent, and the writer's own is not (Lamport 1979).
#[test]
fn weaker_guarantee_is_checked() {
    let script = "strategy single-leader reads=any\nA writes X=1 reaching n2\nB reads X at n3: returns nothing\nexpect sequential";
    assert_depends_on(script, "B reads", "A reads");
}

#[test]
fn catalogue_verifies_the_anomaly_and_its_fix() {
    let script =
        format!("{FAILOVER}expect stale-read\nexpect B returns 5 under raft\nexpect linearizable under raft");
    assert_depends_on(&script, "returns 5 under", "returns 10 under");
    assert_depends_on(&script, "linearizable under raft", "linearizable under single-leader reads=any");
    assert_depends_on(&script, "expect stale-read\n", "");
    catalogue(&format!("{FAILOVER}expect linearizable under rfat"))
        .assert_code(2)
        .assert_stderr_has("test.steps:7:");
}

#[test]
fn suggested_fix_changes_one_option_and_skips_no_step() {
    let local =
        "strategy total-order reads=local\nA writes X=1\nA writes X=2 reaching n1 n2\nC reads X at n3";
    assert_has(&run(local, ""), "Try `--set strategy.options.reads=broadcast` for a fix");
    run(local, "--set strategy.options.reads=broadcast").assert_code(0);

    // Raft does not elect n3, and ABD has no leader to promote.
    let lagging = "strategy single-leader replication=semi-synchronous\nA writes X=5\nA writes X=10 reaching n1 n2\ncrash n1\n\
                   promote n3\nB reads X at n3";
    assert!(!run(lagging, "").assert_code(1).stdout.contains("--strategy abd"));
}

#[test]
fn cause_says_that_a_message_was_rejected() {
    let fenced = "A writes X=1\nisolate n1\npromote n2\nheal\nA writes X=2 at n1\nB reads X at n2";
    assert_has(&run(fenced, ""), "n2 rejected op2, because its message was from an older term");

    let gap = "strategy single-leader reads=any\nA writes Y=1 reaching n2\ndrop all\nA writes X=2 reaching n1\n\
               deliver n1 to n3 once\nB reads X at n3";
    assert_has(&run(gap, ""), "n3 rejected op1, because its log lacked an earlier entry");
}

#[test]
fn pass_without_a_successful_read_says_so() {
    let script = "strategy single-leader reads=any\nA writes X=1\nB reads X at n3";
    run(script, "--strategy raft --strict").assert_code(5).assert_stderr_has("no read has succeeded");
    run(script, "--strategy abd --strict").assert_code(0);
}

#[test]
fn promoted_standby_can_serve_alone() {
    let script = "strategy single-leader replication=synchronous after_promotion=serve-alone\nnodes primary standby\n\
                  A writes X=1\ncrash primary\npromote standby\nB reads X at standby: returns 1\nB writes X=2: is acknowledged";
    assert_depends_on(script, " after_promotion=serve-alone", "");
    assert_has(&run(script.replace(" after_promotion=serve-alone", ""), ""), "`after_promotion=serve-alone`");
}

/// In the lecture, B's counter becomes 2 when it receives 1, so its write gets 3 and wins the tie.
#[test]
fn lamport_rule_decides_the_winner() {
    let script = "strategy lamport lamport_rule=max-plus-one\nnodes A B\nc writes X=1 at A\nc writes X=2 at A reaching A\n\
                  c writes X=3 at A reaching A\nd writes X=9 at B reaching B\ndeliver all\nexpect X=9 (3@B) at A B";
    assert_depends_on(script, "max-plus-one", "max");
}
