//! Threads on a host are preempted at function calls, and yield when they spin.

use std::path::Path;
use std::process::Command;

use super::{IDLE, assert_replays, client, run, servers, summary, write_cluster};
use crate::harness::{TestDir, cases, report_skip};
use crate::programs::toolchain::compile;

const C: [&str; 4] = ["cc", "-O2", "-pthread", "preempted.c"];
const GO: [&str; 3] = ["go", "build", "preempted.go"];

/// Writes a cluster whose server runs the case `$CASE` of `program`.
fn write_server(dir: &TestDir, settings: &str) {
    let server = servers("a", "", &format!("\"{}\" $CASE && {IDLE}", dir.path().join("program").display()));
    write_cluster(dir, &["duration = '1s'\nschedule = []\nenv.CASE = ''", settings, &server, &client("")]);
}

/// Returns a directory with the compiled program and its cluster.
fn build(command: &[&str]) -> Option<TestDir> {
    let (source, compiler) = command.split_last().expect("a command");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/clusters").join(source);
    let Some(program) = compile(compiler, &source) else {
        report_skip(&format!("{} not found", compiler[0]));
        return None;
    };
    let dir = TestDir::new();
    std::os::unix::fs::symlink(program, dir.path().join("program")).expect("a link");
    write_server(&dir, "");
    Some(dir)
}

fn can_preempt() -> bool {
    let is_possible =
        Command::new("setarch").args(["-R", "true"]).status().is_ok_and(|status| status.success());
    if !is_possible {
        report_skip("address space layout randomization cannot be disabled");
    }
    is_possible
}

#[track_caller]
fn assert_finds_race(command: &[&str], locks: &[&str]) {
    let Some(dir) = build(command).filter(|_| can_preempt()) else { return };
    let Some(output) = run(&dir, "--env CASE=unlocked --seed-count 20") else { return };
    output.assert_code(6).assert_stdout_has("no update is lost");
    write_server(&dir, "preempt = 'always'");
    for lock in locks {
        run(&dir, &format!("--env CASE={lock} --seed-count {}", cases(2, 4))).unwrap().assert_code(0);
    }
}

#[test]
fn a_race_around_a_call_is_found_in_c() {
    assert_finds_race(&C, &["mutex", "spin-lock"]);
}

#[test]
fn a_race_is_found_in_a_static_executable() {
    assert_finds_race(&["cc", "-O2", "-pthread", "-static", "preempted.c"], &["mutex"]);
}

#[test]
fn a_race_around_a_call_is_found_in_go() {
    assert_finds_race(&GO, &["mutex"]);
}

#[test]
fn the_file_chooses_the_seeds_that_preempt() {
    let Some(dir) = build(&C).filter(|_| can_preempt()) else { return };
    for (setting, seed, code) in [("odd-seeds", 0, 0), ("never", 1, 0), ("always", 0, 6), ("odd-seeds", 1, 6)]
    {
        write_server(&dir, &format!("preempt = '{setting}'"));
        let Some(output) = run(&dir, &format!("--env CASE=unlocked --seed {seed} --output jsonl")) else {
            return;
        };
        let output = output.assert_code(code);
        if code != 0 {
            assert_replays(&dir, &output);
        }
    }
}

/// Asserts that a case finishes with the same calls in two runs, and returns its log.
#[track_caller]
fn assert_finishes(dir: &TestDir, case: &str) -> Option<String> {
    for trace in ["first", "second"] {
        run(dir, &format!("--env CASE={case} --log log --strace {trace}"))?.assert_code(0);
    }
    assert!(dir.read("first") == dir.read("second") && dir.read("log").contains("finished"), "{case}");
    Some(dir.read("log"))
}

#[test]
fn a_spinning_thread_lets_others_run_and_time_pass() {
    let Some(dir) = build(&C) else { return };
    // A long loop that ends takes no virtual time, like the handshakes.
    assert_eq!(assert_finishes(&dir, "finite"), assert_finishes(&dir, "handshake"));
    assert_eq!(assert_finishes(&dir, "sleeper"), assert_finishes(&dir, "counting"));
    assert_finishes(&dir, "backoff");
}

#[test]
fn a_correct_busy_loop_is_noted_but_passes() {
    let Some(dir) = build(&C) else { return };
    let Some(output) = run(&dir, "--env CASE=heartbeats") else { return };
    output.assert_code(0).assert_stderr_has("so the run may not replay");
    dir.write("test.toml", dir.read("test.toml").replace("'1s'", "'90s'"));
    run(&dir, "--env CASE=stoppable").unwrap().assert_code(0).assert_stderr_has("has spun for over a second");
}

#[test]
fn go_preempts_a_spinning_goroutine() {
    build(&GO).and_then(|dir| assert_finishes(&dir, "sleeper"));
}

#[test]
fn an_endless_spin_shows_its_thread_and_stack() {
    let Some(output) = build(&C).and_then(|dir| run(&dir, "--env CASE=forever")) else { return };
    let output = output
        .assert_code(2)
        .assert_stderr_has("without ever blocking")
        .assert_stderr_has("(`program`) was at:");
    if Command::new("gdb").arg("--version").output().is_err() {
        return report_skip("gdb not found");
    }
    output.assert_stderr_has("#0  await_state ()").assert_stderr_has("#1  main ()");
}

#[test]
fn a_patch_that_does_not_apply_is_reported() {
    let dir = TestDir::new();
    std::fs::copy("/bin/true", dir.path().join("program")).unwrap();
    write_server(&dir, "");
    let Some(output) = run(&dir, "--output jsonl") else { return };
    assert_eq!(summary(&output)["limitations"], serde_json::json!([]));
    // Go's note, in the padding of the ELF header, makes this look like the work of an unknown version of Go.
    let mut bytes = std::fs::read("/bin/true").unwrap();
    bytes[8..16].copy_from_slice(b"\x04\0\0\0Go\0\0");
    std::fs::write(dir.path().join("program"), bytes).unwrap();
    let warning = "cannot patch Go's system calls in `program`";
    run(&dir, "").unwrap().assert_code(0).assert_stderr_has(warning);
    let node = dir.anachron("test --width 500 --no-store -w echo --nodes 1 --bin ./program").run();
    node.assert_stdout_has("cannot patch the use of the cycle counter in `program`");
}
