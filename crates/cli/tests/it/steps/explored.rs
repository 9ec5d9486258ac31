//! `explore` tries a script in every order.

use super::{assert_has, shipped};
use crate::harness::{TestDir, anachron, runs_all_cases};

/// A new leader of Raft may not yet have applied what its predecessor has committed (section 8 of the paper).
#[test]
fn reads_from_memory_only_seem_to_fix_the_failover() {
    let dir = TestDir::new();
    dir.anachron("run lecture-7-failover --strategy raft-leader-memory").run().assert_code(0);
    let output =
        dir.anachron("explore lecture-7-failover --strategy raft-leader-memory --out other.steps").run();
    assert_has(&output.assert_code(1), "stale read in another order than the written one");

    dir.anachron("catalogue other.steps --strict").run().assert_code(0);
    dir.anachron("run other.steps").run().assert_code(1).assert_stdout_has("NOT LINEARIZABLE: stale read");
    dir.anachron("run other.steps --strategy raft").run().assert_code(0);
}

#[test]
fn written_order_comes_first() {
    let dir = TestDir::new();
    assert_has(&dir.anachron("explore lecture-2-lock").run().assert_code(1), "in the written order");
    dir.anachron("catalogue lecture-2-lock-found.steps --strict").run().assert_code(0);
    assert!(dir.read("lecture-2-lock-found.steps").contains("expect two-holders"));
}

#[test]
fn pass_names_its_bounds() {
    let dir = TestDir::new();
    dir.write("s.steps", "strategy abd\nA writes X=1\nB reads X at n3");
    let output = dir.anachron("explore s.steps").run();
    let output = output.assert_code(0);
    assert_has(&output, "no violation in any order of 2 operations and their messages");
    assert_has(&output, "no timeouts, no crashes)");

    // The written order hides this bug, because every message arrives.
    dir.anachron("run s.steps --strategy lamport").run().assert_code(0);
    dir.anachron("explore s.steps --strategy lamport").run().assert_code(1);
}

#[test]
fn step_that_the_search_cannot_follow_is_refused_at_its_line() {
    let dir = TestDir::new();
    dir.write("s.steps", "strategy abd\nA writes X=1 reaching n1\nduplicate all\nB reads X");
    dir.anachron("explore s.steps").run().assert_code(2).assert_stderr_has("s.steps:3:");
}

#[test]
fn counterexample_of_a_timed_scenario_is_a_script() {
    let dir = TestDir::new();
    let output = dir.anachron("explore new-old-inversion-strict-quorum --out found.steps").run();
    output.assert_code(1).assert_stdout_has("  expect stale-read");
    dir.anachron("catalogue found.steps --strict").run().assert_code(0);
}

mod slow {
    use super::*;

    #[test]
    fn every_script_of_the_lecture_holds_under_its_fix() {
        let listing = anachron("list lecture").run();
        let names: Vec<&str> =
            listing.stdout.split_whitespace().filter(|word| word.starts_with("lecture-")).collect();
        assert_eq!(names.len(), 11);

        for name in names {
            let text = shipped(name);
            let mut fixes = text.lines().filter_map(|line| line.strip_prefix("expect linearizable under "));
            // Total order broadcast has more states than all the other fixes together, so the sample takes the script's next fix.
            let fix = fixes.find(|&fix| runs_all_cases() || fix != "total-order").expect("a stated fix");
            let output = anachron(&format!("explore {name} --variant {fix}")).run();
            assert_has(&output.assert_code(0), "no violation in any order of");
        }
    }
}
