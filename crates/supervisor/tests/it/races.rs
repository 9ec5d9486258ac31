//! Preemption exposes races between threads, reproducibly and without breaking correct programs.

use std::process::Command;

use crate::programs::{c_program, run_until, start};

/// Asserts that the named case loses updates on some seed, but never while it holds a lock.
fn assert_finds_race(name: &str) {
    let run = |seed| Some(run_until(&mut start(c_program(name), seed)?, &[], 60_000));
    let Some(transcripts) = (0..4).map(run).collect::<Option<Vec<_>>>() else { return };
    assert!(transcripts.iter().all(|transcript| transcript.texts()[1] == "lost 0"), "{transcripts:?}");
    let failure = transcripts.iter().position(|transcript| transcript.texts()[2] != "lost 0");
    let seed = failure.expect("some seed loses an update");
    assert_eq!(run(seed as u64).as_ref(), Some(&transcripts[seed]));
}

#[test]
fn finds_race_around_write() {
    assert_finds_race("race_write");
}

#[test]
fn finds_race_around_clock_read() {
    assert_finds_race("race_clock");
}

#[test]
fn finds_race_around_function_call() {
    if !Command::new("setarch").args(["-R", "true"]).status().is_ok_and(|status| status.success()) {
        return test_support::report_skip("address space layout randomization cannot be disabled");
    }
    assert_finds_race("race_call");
}

#[test]
fn spinning_on_flag_lets_other_thread_run() {
    let Some(mut supervisor) = start(c_program("flag"), 1) else { return };
    assert_eq!(run_until(&mut supervisor, &[], 1).texts(), ["set 1"]);
}
