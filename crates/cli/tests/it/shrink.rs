//! `anachron shrink`: reducing a failing run to a scenario file that other commands accept.

use crate::harness::{TestDir, anachron};

#[test]
fn shrunk_scenario_has_failing_and_passing_variants() {
    let dir = TestDir::new();
    let shrink = "shrink campaign-abd+abd-writer-skips-query --seed 0 --max-runs 200 --out smallest.json";
    let output = dir.anachron(shrink).run().assert_code(0);
    assert!(output.stdout.contains("anachron run smallest.json"), "{}", output.stdout);
    let engine = format!("\"engine\": {}", anachron_experiment::ENGINE);
    assert!(dir.read("smallest.json").contains(&engine), "{}", dir.read("smallest.json"));
    dir.anachron("run smallest.json").run().assert_code(1);
    dir.anachron("run smallest.json --variant sound").run().assert_code(0);
    dir.anachron("catalogue smallest.json").run().assert_code(0);
}

#[test]
fn passing_run_has_nothing_to_shrink() {
    let output = anachron("shrink campaign-raft-log --seed 0").run().assert_code(5);
    assert!(output.stderr.contains("nothing to shrink: the run is linearizable"), "{}", output.stderr);
}

/// An undecided run is neither a failure that can be shrunk nor a pass.
#[test]
fn undecided_run_is_reported_as_undecided() {
    let dir = TestDir::new();
    dir.write("queue.json", include_str!("../data/queue.json"));
    for command in ["run", "shrink"] {
        let output =
            dir.anachron(&format!("{command} queue.json --seed 1 --budget 1ms")).run().assert_code(3);
        assert!(!output.stderr.to_lowercase().contains("linearizable"), "{}", output.stderr);
    }
}

#[test]
fn overrides_and_injected_bugs_are_part_of_the_shrunk_scenario() {
    let dir = TestDir::new();
    dir.anachron(
        "shrink campaign-abd --seed 0 --inject-bug abd-writer-skips-query --max-runs 50 --out bug.json",
    )
    .run()
    .assert_code(0);
    dir.anachron("run bug.json").run().assert_code(1);
    dir.anachron("run bug.json --variant sound").run().assert_code(0);
    dir.anachron("shrink lost-acked-write-on-failover --set faults.0.at=30ms").run().assert_code(5);
}
