//! `anachron shrink`: a failing run becomes a story that the other commands take.

use crate::harness::{Folder, anachron};

#[test]
fn the_smallest_case_is_a_story_with_its_cure() {
    let folder = Folder::new();
    let shrink = "shrink campaign-abd+abd-writer-skips-query --seed 0 --out smallest.json";
    let ran = folder.anachron(shrink).run().ends_with(0);
    assert!(ran.stdout.contains("anachron run smallest.json"), "{}", ran.stdout);
    let engine = format!("\"engine\": {}", anachron_experiment::ENGINE);
    assert!(folder.read("smallest.json").contains(&engine), "{}", folder.read("smallest.json"));
    folder.anachron("run smallest.json").run().ends_with(1);
    folder.anachron("run smallest.json --variant sound").run().ends_with(0);
    folder.anachron("catalogue smallest.json").run().ends_with(0);
}

#[test]
fn a_run_that_does_not_fail_is_told_so() {
    let ran = anachron("shrink campaign-raft-log --seed 0").run().ends_with(5);
    assert!(ran.stderr.contains("nothing to shrink: the run is linearizable"), "{}", ran.stderr);
}

/// Whether a run fails that the judge did not decide is not known: that is no answer, and no pass.
#[test]
fn a_run_that_is_not_decided_stays_so() {
    let folder = Folder::new();
    folder.file("queue.json", include_str!("../data/queue.json"));
    for command in ["run", "shrink"] {
        let ran = folder.anachron(&format!("{command} queue.json --seed 1 --budget 1ms")).run().ends_with(3);
        assert!(!ran.stderr.to_lowercase().contains("linearizable"), "{}", ran.stderr);
    }
}
