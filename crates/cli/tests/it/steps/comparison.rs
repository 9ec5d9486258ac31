//! What a script's output says about other strategies, and the names that it uses.

use super::{assert_has, run};
use crate::harness::TestDir;

const LOST_UPDATE: &str = "strategy lamport r=2 w=2\nA writes X=1 at n3 reaching n2\nB writes X=2 at n1 reaching n2\nC reads X at n2\n";

#[test]
fn comparison_gives_only_the_reason_of_the_node() {
    let follower_read = "strategy single-leader reads=any\nA writes X=1\nB reads X at n2";
    for (script, strategy, sentence) in [
        (
            follower_read,
            "raft",
            "Step 2 is refused, because n2 answers \"it is not the leader\"; under single-leader, it returns 1.",
        ),
        (
            "strategy raft\nA writes X=1 reaching n1",
            "single-leader",
            "Step 1 is acknowledged; under raft, it stays open, because n1 waits for n2 or n3, as a majority must log the operation first.",
        ),
    ] {
        let output = run(script, &format!("--strategy {strategy}"));
        assert_has(&output, sentence);
        assert!(!output.stdout.contains("rules"), "{}", output.stdout);
    }
}

#[test]
fn fix_is_offered_only_if_the_anomalous_operation_completes() {
    // Under total order broadcast, n3 never takes over, so the read never returns.
    let lost_disk = "strategy raft\nA writes X=1 reaching n2\ncrash n2\nrestart n2 without disk\ncrash n1\ntimeout n3\nB reads X at n3";
    assert_has(&run(lost_disk, "--strategy total-order"), "Step 6 stays open");
    assert!(!run(lost_disk, "").assert_code(1).stdout.contains("for a fix"));

    assert_has(&run(LOST_UPDATE, ""), "Try `--strategy abd` for a fix");
    assert_has(&run(LOST_UPDATE, "--strategy abd").assert_code(0), "n2 returns 2");
}

#[test]
fn one_thing_has_one_name() {
    let namesakes = "strategy multi-leader\nnodes Dave Eve\nDave writes X=1 reaching Dave\nEve reads X";
    for (script, name, others) in [
        (LOST_UPDATE, "1@n3 is greater than 1@n1", ["(1, n1)", "(1, n3)"]),
        (namesakes, "Client Eve read X=nothing", ["client-", "null"]),
    ] {
        let dir = TestDir::new();
        let output = dir.write("s.steps", script).anachron("run s.steps --report s.svg").run().assert_code(1);
        assert_has(&output, name);
        let text = output.stdout + &dir.read("s.svg");
        assert!(others.iter().all(|other| !text.contains(other)), "{text}");
    }
}

#[test]
fn the_details_use_the_names_of_the_script() {
    let stale = "Eve reads X\nSanFranciscoWest writes X=1 reaching nobody\nEve reads X";
    for (strategy, steps, expected) in [
        ("lamport", stale, "but Eve read nothing."),
        ("abd", stale, "Eve read X=nothing"),
        ("lamport", "SanFranciscoWest writes X=1", "op1 SanFrancisco"),
        ("raft", "SanFranciscoWest changes X from nothing to 1", "CAS X nothing→1"),
        ("transactions", "SanFranciscoWest transacts read X, write Y=1", "read X=nothing"),
    ] {
        let output = run(format!("strategy {strategy}\nnodes SanFranciscoWest Eve Fred\n{steps}"), "-v");
        assert_has(&output, expected);
        // A protocol's own message is quoted as it is.
        let prose: String = output.stdout.split('`').step_by(2).collect();
        assert!(
            ["client-", "`-v`"].iter().all(|other| !output.stdout.contains(other)) && !prose.contains("null"),
            "{}",
            output.stdout
        );
    }
}

#[test]
fn a_word_that_the_script_uses_for_something_else_is_not_replaced() {
    for (steps, expected) in [
        (
            "Dave writes X=\"nothing\" reaching nobody\nEve reads X",
            "must be \"nothing\" at op2, but Eve read nothing",
        ),
        ("Dave writes X=\"a null b\" reaching nobody\nEve reads X", "wrote X=\"a null b\""),
        ("Dave writes null=1 reaching nobody\nEve reads null", "So null must be 1"),
        ("Dave writes X=\"client-Dave\" reaching nobody\nEve reads X", "wrote X=client-Dave"),
        ("client-B writes X=1 at Dave reaching nobody\nEve reads X", "op1: client-B wrote"),
        ("Dave writes X=1 reaching Dave\nclient-Eva reads X at Eve", "Client client-Eva read"),
        ("Dave writes X=1 reaching Dave\nclient-Fred reads X at Eve", "Client client-Fred read"),
    ] {
        assert_has(
            &run(format!("strategy lamport\nnodes Dave Eve Fred\n{steps}"), "-v").assert_code(1),
            expected,
        );
    }
}
