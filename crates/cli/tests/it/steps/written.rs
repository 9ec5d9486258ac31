//! `shrink --out NAME.steps` and the automatic example write a failure as a script.

use crate::harness::{TestDir, TestOutput};

/// Returns the arguments of the first seed that is not linearizable, and the output of its run.
fn first_failure(dir: &TestDir, flags: &str) -> (String, TestOutput) {
    let runs = (0..200).map(|seed| format!("{flags} --seed {seed}"));
    let mut runs = runs.map(|arguments| (dir.anachron(&format!("run {arguments}")).run(), arguments));
    let (output, arguments) =
        runs.find(|(output, _)| output.stdout.contains("✗ NOT LINEARIZABLE")).expect("a failing seed");
    (arguments, output)
}

#[test]
fn script_keeps_the_options_that_make_its_strategy_stronger() {
    let dir = TestDir::new();
    let (arguments, _) = first_failure(&dir, "--strategy lamport-majorities --loss 0.1");
    dir.anachron(&format!("shrink {arguments} --out bug.steps")).run().assert_code(0);
    assert!(
        dir.read("bug.steps").contains("\nstrategy lamport r=quorum w=quorum\n"),
        "{}",
        dir.read("bug.steps")
    );

    // A saved script may be replaced, and one that somebody has written may not.
    dir.anachron(&format!("shrink {arguments} --out bug.steps")).run().assert_code(0);
    dir.write("own.steps", "A writes X=1")
        .anachron(&format!("shrink {arguments} --out own.steps"))
        .run()
        .assert_code(2);
}

#[test]
fn script_of_an_injected_bug_passes_without_it() {
    let dir = TestDir::new();
    let (arguments, _) = first_failure(&dir, "--strategy abd --inject-bug abd-writer-skips-query --loss 0.2");
    dir.anachron(&format!("shrink {arguments} --out bug.steps")).run().assert_code(0);
    dir.anachron("catalogue bug.steps --strict").run().assert_code(0).assert_stdout_has("2 variants");
    dir.anachron("run bug.steps").run().assert_code(1);
    dir.anachron("run bug.steps --variant without-bug --strict").run().assert_code(0);
}

#[test]
fn printed_example_is_a_script_that_passes_catalogue() {
    let dir = TestDir::new();
    let (_, output) = first_failure(&dir, "--strategy single-leader-any-reads --faults partition");
    let lines = output.stdout.lines().skip_while(|line| !line.starts_with("Example: ")).skip(1);
    let script: Vec<&str> = lines.take_while(|line| line.starts_with("  ")).collect();
    assert!(script.len() >= 4, "{}", output.stdout);
    dir.write("example.steps", script.join("\n"))
        .anachron("catalogue example.steps --strict")
        .run()
        .assert_code(0);
}

#[test]
fn failure_that_no_script_can_have_is_offered_as_json() {
    let dir = TestDir::new();
    let case = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../scenarios/weakenings/chain-sent-list-not-resent-in-craq.json"
    );
    let shrink = |file: &str| dir.anachron(&format!("shrink --max-runs 3 --out {file}")).arg(case).run();
    shrink("bug.steps")
        .assert_code(3)
        .assert_stderr_has("liveness or convergence")
        .assert_stderr_has("--out bug.json");
    shrink("bug.json").assert_code(0);
}

mod slow {
    use super::*;

    #[test]
    fn failures_of_sweeps_become_short_scripts_with_the_same_anomaly() {
        for flags in [
            "--strategy single-leader --faults partition,crash",
            "--strategy lamport-majorities --faults crash --loss 0.1",
            "--strategy multi-leader-wall-clock --faults partition",
            "--strategy raft-local --faults pause",
        ] {
            let dir = TestDir::new();
            let (arguments, original) = first_failure(&dir, flags);
            dir.anachron(&format!("shrink {arguments} --out bug.steps")).run().assert_code(0);
            dir.anachron("catalogue bug.steps --strict").run().assert_code(0);

            let (text, replay) = (dir.read("bug.steps"), dir.anachron("run bug.steps").run());
            assert_eq!(replay.find_line("✗ NOT"), original.find_line("✗ NOT"), "{text}");
            assert!(
                text.starts_with("# ") && text.contains(": returns ") && text.lines().count() <= 14,
                "{text}"
            );
        }
    }
}
