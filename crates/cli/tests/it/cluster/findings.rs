//! Each kind of failure has its own exit code and explanation, and can be replayed.

use super::{
    IDLE, PRINT_HISTORY, assert_replays, client, cluster, python, run, servers, summary, write_cluster,
};
use crate::harness::TestDir;

/// A server that exits at its second start.
pub(super) const FAILS_TO_RESTART: &str =
    "if [ -e started ]; then echo 'stale lock file'; exit 3; fi; : > started; sync; exec sleep 9999";

const CRASH: &str = "schedule = [{ at = '1s', lasting = '1s', crash = 'a' }]";

#[test]
fn hints_name_the_fields_of_the_cluster_file() {
    let read = r#"printf '{"process":1,"type":"%s","f":"read","value":5}\n' invoke ok"#;
    for (field, code) in [("", 1), ("initial = 5", 0)] {
        let client = format!("[clients]\n{field}\nrun = '''\n{read}\n{}\n'''", super::PRINT_HISTORY);
        let Some(output) = run(&cluster(&[&servers("a", "", IDLE), &client]), "") else { return };
        let text = output.assert_code(code).stdout.replace("\n     ", "");
        assert_eq!(text.contains("`initial = 5`"), field.is_empty(), "{text}");
    }
}

#[test]
fn a_run_in_which_every_write_fails_does_not_pass() {
    for outcome in ["fail", "info"] {
        let client = format!(
            r#"[clients]
run = '''
printf '{{"process":0,"type":"%s","f":"write","value":1}}\n' invoke {outcome}
printf '{{"process":1,"type":"%s","f":"read","value":null}}\n' invoke ok
echo 'unknown host' >&2
'''"#
        );
        let dir = cluster(&[&servers("a", "", IDLE), &client]);
        let Some(output) = run(&dir, "") else { return };
        output.assert_code(5).assert_stdout_has("no write succeeded").assert_stdout_has("unknown host");
        run(&dir, "--seeds 2").unwrap().assert_code(5);
    }
}

#[test]
fn a_server_that_fails_to_restart_is_a_failure() {
    let dir = cluster(&[CRASH, &servers("a", "", FAILS_TO_RESTART), &client(PRINT_HISTORY)]);
    let Some(output) = run(&dir, "") else { return };
    let output = output.assert_code(6).assert_stdout_has("a exited with code 3 at 2.");
    let output = output.assert_stdout_has("stale lock file").assert_stdout_has("a loses power");
    assert!(output.find_line("Replay: ").contains("cluster test.toml --seed 0 --expect-run "));
    assert_replays(&dir, &run(&dir, "--output jsonl").unwrap());
}

#[test]
fn a_server_exit_is_reported_before_any_operation_has_completed() {
    let dir = cluster(&[&servers("a", "", "sleep 1; kill -SEGV $$"), &client("")]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(6).assert_stdout_has("a was terminated by signal 11");
}

#[test]
fn a_server_may_exit_if_it_restarts() {
    let dir = cluster(&["duration = '5s'", &servers("a", "restart = true", "echo up; sleep 1"), &client("")]);
    let Some(output) = run(&dir, "--log log") else { return };
    output.assert_code(0);
    assert_eq!(dir.read("log").matches("  up\n").count(), 3);
}

#[test]
fn an_exit_long_after_a_tolerated_disk_fault_is_a_failure() {
    let dir = cluster(&[
        "schedule = [{ at = '1s', until = '2s', disk-full = 'a' }]",
        &servers("a", "", "sleep 1.5; mkdir tolerated; sleep 15; exit 3"),
        &client(PRINT_HISTORY),
    ]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(6);
}

#[test]
fn a_client_that_cannot_finish_means_no_recovery() {
    for ending in [IDLE, "sleep 3; exit 75"] {
        let dir = cluster(&[CRASH, &servers("a", "", IDLE), &client(&format!("{PRINT_HISTORY}; {ending}"))]);
        let Some(output) = run(&dir, "--output jsonl") else { return };
        assert!(summary(&output)["failure"].as_str().unwrap().contains("did not recover"));
        assert_replays(&dir, &output.assert_code(6));
    }
}

#[test]
fn a_broken_test_is_an_error_with_the_log() {
    for (setup, server, client, expected) in [
        ("echo clue; exit 4", IDLE, "sleep 1", ["the setup of a exited with code 4", "  clue"]),
        ("", "echo clue >&2; exit 5", "sleep 1", ["a exited with code 5 before the first", "  clue"]),
        ("", "sleep 99 &", "sleep 1", ["in the background", "hint: a server must stay in the foreground"]),
        ("", IDLE, "echo; echo clue >&2; exit 1", ["the client exited with code 1", "  clue"]),
        ("", IDLE, "true", ["without printing a history", "client logged nothing"]),
        ("", IDLE, IDLE, ["the client printed nothing", "flush"]),
        ("", IDLE, "echo hello; sleep 9", ["cannot check the history", "hint: the client must print only"]),
        ("", IDLE, PRINT_HISTORY, ["before all faults had been injected", "$ANACHRON_DURATION"]),
    ] {
        let dir = cluster(&[
            "schedule = [{ at = '5s', until = '6s', pause = 'a' }]",
            &servers("a", &format!("setup = '{setup}'"), server),
            &format!("[clients]\nrun = '''\n{client}\n'''"),
        ]);
        let Some(output) = run(&dir, "") else { return };
        output.assert_code(2).assert_stderr_has(expected[0]).assert_stderr_has(expected[1]);
    }
}

#[test]
fn a_client_that_exits_before_a_fault_does_not_pass() {
    let dir = cluster(&[
        "schedule = [{ at = '500ms', lasting = '100ms', crash = 'a' }]",
        &servers("a", "", FAILS_TO_RESTART),
        &format!("[clients]\nrun = '''\n{PRINT_HISTORY}\n'''"),
    ]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(2).assert_stderr_has("before all faults had been injected");
}

#[test]
fn the_log_of_a_broken_test_is_written() {
    let dir = cluster(&[&servers("a", "", "echo cause; seq 20; exit 1"), "[clients]\nrun = 'sleep 1'"]);
    let Some(output) = run(&dir, "--log log") else { return };
    output.assert_code(2);
    assert!(dir.read("log").contains("  cause\n"));
}

/// Returns a cluster whose server counts its runs in a file outside its disk, sleeps for that many seconds, and exits.
fn nondeterministic_cluster(exit: &str) -> TestDir {
    let dir = TestDir::new();
    let server = format!("echo >> \"$RUNS\"; n=$(wc -l < \"$RUNS\"); echo run $n; sleep $n; {exit}");
    let variables = format!("env.RUNS = '{}/runs'", dir.path().display());
    write_cluster(&dir, &[&variables, &servers("a", "", &server), &client(PRINT_HISTORY)]);
    dir
}

#[test]
fn a_nondeterministic_program_is_reported() {
    let Some(output) = run(&nondeterministic_cluster("exit 1"), "") else { return };
    let output = output.assert_code(4).assert_stdout_has("not deterministic");
    let output = output.assert_stdout_has("two runs of seed 0 differed").assert_stdout_has("  run 2\n");
    output.assert_stderr_has("hosts' disks").assert_stderr_has("/runs`");

    let dir = nondeterministic_cluster(&format!("[ $n = 1 ] && exit 1; {IDLE}"));
    run(&dir, "--seeds 1").unwrap().assert_code(4).assert_stdout_has("two runs of seed 0 differed");
}

#[test]
fn keep_going_runs_every_failure_twice() {
    // Only the second seed depends on the number of runs.
    let dir = TestDir::new();
    let script = r#"[ $ANACHRON_SEED = 1 ] && echo >> "$RUNS" && n=$(wc -l < "$RUNS")
        printf '{"process":0,"type":"%s","f":"read","value":1%s}\n' invoke "$n" ok "$n""#;
    let variables = format!("duration = '1s'\nenv.RUNS = '{}/runs'", dir.path().display());
    write_cluster(&dir, &[&variables, &servers("a", "", IDLE), &client(script)]);
    let Some(output) = run(&dir, "--seeds 2 --keep-going") else { return };
    output.assert_code(4).assert_stdout_has("nondeterminism (1 run, starting with seed 1)");
}

#[test]
fn a_server_that_is_killed_while_paused_does_not_resume() {
    let schedule = "schedule = [
        { at = '1s', until = '3s', pause = 'a' },
        { at = '1500ms', lasting = '200ms', crash = { nodes = 'a', unsynced = 'keep' } },
    ]";
    // The first process would wake between the pause and the kill.
    let server = format!("[ -e started ] && {IDLE}; : > started; sleep 1.25; exit 3");
    let Some(output) = run(&cluster(&[schedule, &servers("a", "", &server), &client(PRINT_HISTORY)]), "")
    else {
        return;
    };
    output.assert_code(0);
}

#[test]
fn the_history_of_a_client_that_exits_with_an_error_is_saved_and_checked() {
    let read = r#"printf '{"process":0,"type":"%s","f":"read","value":%s}\n' invoke null ok $READ"#;
    let script = format!("{PRINT_HISTORY}; {read}; sleep 3; exit 1");
    let dir = cluster(&[CRASH, "env.READ = 'null'", &servers("a", "", IDLE), &client(&script)]);
    for (value, code, cause) in [("null", 1, "stale read"), ("1", 2, "test error")] {
        for seeds in ["--seed 0", "--seed-count 2 --keep-going --shrink small.toml"] {
            let flags = format!("{seeds} --env READ={value} --history history.jsonl --output jsonl");
            let Some(output) = run(&dir, &flags) else { return };
            let record = summary(&output);
            assert!(
                record["cause"] == cause && record["failure"] == "the client exited with code 1",
                "{record}"
            );
            assert!(!output.stdout.contains("nothing-observed"), "{}", output.stdout);
            assert!(dir.read("history.jsonl").ends_with(&format!("{value}}}\n")));
            assert_replays(&dir, &output.assert_code(code));
        }
        let shrunk = super::run_file(&dir, "small.toml", "--output jsonl").unwrap().assert_code(code);
        assert_eq!(summary(&shrunk)["cause"], cause);
    }
}

#[test]
fn a_sweep_without_violations_fails_if_it_does_not_replay() {
    let dir = TestDir::new();
    let variables = format!("env.RUNS = '{}/runs'", dir.path().display());
    let script = r#"echo >> "$RUNS"; n=$(wc -l < "$RUNS")
        printf '{"process":0,"type":"%s","f":"write","value":%s}\n' invoke $n ok $n"#;
    write_cluster(&dir, &[&variables, &servers("a", "", IDLE), &client(script)]);
    let Some(output) = run(&dir, "--seed-count 2") else { return };
    output.assert_code(4).assert_stdout_has("two runs of seed 0 differed");
    let output = run(&dir, "--seed-count 2 --env RUNS=runs").unwrap().assert_code(0);
    assert!(!output.stderr.contains("differed"), "{}", output.stderr);
}

#[test]
fn a_failed_start_shows_its_first_error_and_what_is_not_simulated() {
    let server =
        "python3 -Sc 'import ctypes; ctypes.CDLL(None).semget(0, 1, 0)'; echo FATAL: no lock; seq 20; exit 1";
    let Some(output) = run(&cluster(&[&servers("a", "", server), "[clients]\nrun = 'sleep 9'"]), "") else {
        return;
    };
    output.assert_code(2).assert_stderr_has("FATAL: no lock").assert_stderr_has("not simulated");
}

mod slow {
    use super::*;

    #[test]
    fn a_lost_write_is_a_violation_unless_it_is_synced() {
        let dir = cluster(&[
            "duration = '2s'\nenv.SYNC = 'on'\nschedule = [{ at = '1s', lasting = '200ms', crash = 'store' }]",
            &servers("store", "", &python("register.py")),
            "[clients]\npython = 'register.py:Store'\ncount = 2\nrate = 20",
        ]);
        let Some(output) = run(&dir, "") else { return };
        output.assert_code(0);

        let flags = "--env SYNC=off --output jsonl --history history.jsonl --report report.html";
        let output = run(&dir, flags).unwrap().assert_code(1);
        let record = summary(&output);
        assert_eq!(record["status"], "violation");
        assert_eq!(record["faults"][0]["label"], "store loses power");
        assert_replays(&dir, &output);
        dir.anachron("check history.jsonl").run().assert_code(1);
        assert!(dir.read("report.html").to_lowercase().starts_with("<!doctype html>"));

        let text = run(&dir, "--env SYNC=off --log log").unwrap().assert_code(1).stdout;
        let (_, cause) = text.split_once("Cause (from the trace):").expect("a cause");
        for part in [
            "store acknowledged op",
            "store served op",
            "store loses power",
            "1.000 s  store loses bytes 0..",
        ] {
            assert!(cause.contains(part), "no `{part}` in:\n{text}");
        }
        assert!(
            dir.read("log").contains("1.000 s  FAULT   store loses the creation of log"),
            "{}",
            dir.read("log")
        );
    }
}
