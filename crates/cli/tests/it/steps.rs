//! Scripts of steps: the examples of the lecture and of the Raft paper, and the commands that take a script.

mod comparison;
mod custom;
mod explored;
mod mutations;
mod notation;
mod outcomes;
mod random;
mod reasons;
mod statements;
mod teaching;
mod written;

use std::fs;
use std::path::Path;

use crate::harness::{TestDir, TestOutput, anachron};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/steps");

const FAILOVER: &str = "strategy single-leader\nA writes X=5\nA writes X=10 reaching n1\ncrash n1\npromote n2\nB reads X at n2\n";

fn shipped(name: &str) -> String {
    fs::read_to_string(Path::new(SCRIPTS).join(name).with_extension("steps")).expect("a shipped script")
}

fn run(script: impl AsRef<[u8]>, options: &str) -> TestOutput {
    let dir = TestDir::new();
    dir.write("test.steps", script).anachron(format!("run test.steps {options}").trim_end()).run()
}

/// Asserts that the output has a phrase, wherever its lines are wrapped.
#[track_caller]
fn assert_has(output: &TestOutput, phrase: &str) {
    let words: Vec<&str> = output.stdout.split_whitespace().collect();
    assert!(words.join(" ").contains(phrase), "no `{phrase}` in:\n{}", output.stdout);
}

fn fingerprint(output: &TestOutput) -> String {
    output.find_line("Replay: ").rsplit(' ').next().expect("a fingerprint").to_owned()
}

#[test]
fn catalogue_verifies_the_shipped_scripts() {
    anachron("catalogue --strict")
        .arg(SCRIPTS)
        .run()
        .assert_code(0)
        .assert_stdout_has("18 scenarios, 31 variants: all passed");

    let dir = TestDir::new();
    dir.write("wrong.steps", format!("{FAILOVER}expect linearizable"))
        .anachron("catalogue wrong.steps")
        .run()
        .assert_code(1);
}

#[test]
fn new_creates_a_script_that_takes_further_steps() {
    let dir = TestDir::new();
    dir.anachron("new mine.steps").run().assert_code(0);
    assert_has(
        &run(dir.read("mine.steps") + "C reads X: returns 1\n", "--strict").assert_code(0),
        "C reads X",
    );
    dir.anachron("new other.steps --strategy abd").run().assert_code(2).assert_stderr_has("`.json`");
}

#[test]
fn explain_shows_the_steps_of_a_script() {
    let output = anachron("explain lecture-7-failover").run().assert_code(0);
    assert_has(&output, "2 A writes X=10 reaching n1");
    assert!(!output.stdout.contains(" ms"), "{}", output.stdout);
}

#[test]
fn lecture_scripts_give_the_lectures_results() {
    for (name, code, phrases) in [
        ("2-lock", 1, &["Alice and Bob both acquired L"][..]),
        ("3-leadership", 1, &["n3 returns \"Node A\""]),
        ("4-log", 0, &["n3 follower, term 1, commit 2 1:X=1 1:X=2"]),
        ("4-concurrent-writes", 1, &["A returns 1", "B returns 2", "A stores X=2", "A returns 2"]),
        ("5-version-vectors", 0, &["A replica X=4 [3, 1] B replica X=4 [3, 1]", "does not promise"]),
        ("5-lamport-clocks", 0, &["timestamp 1@A", "timestamp 2@A", "timestamp 3@B"]),
        (
            "6-one-five-one",
            1,
            &[
                "timestamp 1@A",
                "timestamp 2@B",
                "A returns 1 4 reader reads X at B B returns 5 5 reader reads X at A ✗: A returns 1",
            ],
        ),
        ("7-failover", 1, &["read X=5 after the write of X=10", "step 4 an operator promoted n2"]),
        (
            "8-total-order",
            0,
            &[
                "n1 sequencer, commit 3 X=2 X=1",
                "n2 follower, commit 3 X=2 X=1",
                "n3 follower, commit 3 X=2 X=1",
            ],
        ),
    ] {
        let script = shipped(&format!("lecture-{name}"));
        assert!(
            script.lines().filter(|line| !line.starts_with("expect ") && !line.starts_with('#')).count()
                <= 10,
            "{name}"
        );

        let output = run(script, "--width 80").assert_code(code);
        for phrase in phrases {
            assert_has(&output, phrase);
        }
        assert!(!output.stdout.contains(" ms"), "{}", output.stdout);
        assert!(code != 0 || output.stdout.lines().count() <= 20, "{}", output.stdout);
    }
}

#[test]
fn passing_scripts_with_logs_fit_on_one_screen() {
    for name in ["paxos", "raft-figure-7"] {
        let output = run(shipped(name), "--width 80").assert_code(0);
        assert!(output.rows() <= 21, "{}", output.stdout);
    }
}

#[test]
fn another_strategy_names_the_step_and_the_reason() {
    let output = run(FAILOVER, "--strategy raft --width 80").assert_code(0);
    assert_has(
        &output,
        "Step 2 stays open, because n1 waits for n2 or n3, as a majority must log the operation first; under single-leader, it is acknowledged.",
    );
    assert!(
        !output.stdout.contains("does not promise") && output.stdout.lines().count() <= 20,
        "{}",
        output.stdout
    );

    assert_has(&run(FAILOVER, "--strategy viewstamped").assert_code(0), "B reads X at n2 n2 returns 5");
    assert_has(&run(FAILOVER, "--strategy total-order").assert_code(0), "promote n2 cannot happen");
}

#[test]
fn each_protocols_rule_decides_its_script() {
    for (name, result, without_rule) in [
        ("paxos", "S5 returns 1", None),
        ("chain", "tail returns 1", None),
        ("abd", "n3 returns 1", Some("--inject-bug abd-no-write-back")),
        (
            "fencing",
            "storage rejects token 1: it has already seen token 2",
            Some("--set strategy.options.resource=trusts-lock"),
        ),
    ] {
        assert_has(&run(shipped(name), "").assert_code(0), result);
        if let Some(options) = without_rule {
            run(shipped(name), options).assert_code(1);
        }
    }
    assert_has(&run(shipped("paxos"), ""), "X=1 accepted in round 1");
}

#[test]
fn suggested_fix_serves_the_reads() {
    assert_has(&run(FAILOVER, ""), "Try `--strategy raft`");
    assert_has(&run(shipped("lecture-3-leadership"), ""), "Try `--strategy abd`");
    run("A writes X=1\nexpect stale-read", "").assert_code(0).assert_stderr_has("expects an anomaly");
}

/// The caption of Figure 7 gives the logs. A node votes for a log whose last term is higher, or equal with at least as many entries.
#[test]
fn figure_7_elects_a_c_or_d() {
    for (candidate, support, is_elected) in [
        ("a", "a, b, e and f vote for a", true),
        ("b", "f grants a pre-vote to b", false),
        ("c", "c, a, b, e and f vote for c", true),
        ("d", "d, a, b, c, e and f vote for d", true),
        ("e", "b and f grant a pre-vote to e", false),
        ("f", "it has 1 of 7 pre-votes", false),
    ] {
        let script = shipped("raft-figure-7").replace("timeout a", &format!("timeout {candidate}"));
        // The script states that `a` leads.
        let output = run(script, "").assert_code((candidate != "a").into());

        assert_eq!(output.stdout.contains(&format!("{candidate} becomes leader in term 8")), is_elected);
        assert_has(&output, support);
        assert_eq!(output.stdout.contains("because its log is newer"), candidate != "d");
    }
}

#[test]
fn figure_8_fails_only_if_an_old_term_is_committed() {
    assert_has(&run(shipped("raft-figure-8"), "").assert_code(0), "S2 and S3 discard X=2");

    let output = run(shipped("raft-figure-8"), "--inject-bug raft-commit-old-term").assert_code(6);
    assert_has(&output, "Leader Completeness In step 18, S5 is leader");
    assert_has(&output, "S1 commits up to index 2");
}

#[test]
fn script_gives_an_ordinary_run() {
    let dir = TestDir::new();
    dir.write("s.steps", FAILOVER);
    let output = dir
        .anachron("run s.steps --history h.jsonl --trace t.jsonl --report r.html --self-check --verify")
        .run()
        .assert_code(1);

    assert!(dir.read("t.jsonl").lines().count() > 20 && dir.read("r.html").contains("<script"));
    dir.anachron("check h.jsonl").run().assert_code(1).assert_stdout_has("stale read");
    let replay = output.find_line("Replay: ").split_once("anachron ").expect("a command").1;
    dir.anachron(replay).run().assert_code(1);
    dir.anachron("sweep s.steps --strategy raft,multi-paxos --seed-count 3").run().assert_code(0);
}

#[test]
fn commands_that_cannot_use_steps_say_why() {
    let dir = TestDir::new();
    dir.write("s.steps", FAILOVER);
    for (command, reason) in [
        ("shrink s.steps", "edits times and faults"),
        ("run s.steps --chaos", "draws its own clients and faults"),
        ("sweep s.steps --chaos", "draws its own clients and faults"),
        ("run s.steps --loss 0.1", "cannot be combined with `steps`"),
        ("run s.steps --faults crash", "cannot be combined with `steps`"),
        ("run s.steps --duration 1s", "cannot be combined with `steps`"),
    ] {
        dir.anachron(command).run().assert_code(2).assert_stderr_has(reason);
    }
}
