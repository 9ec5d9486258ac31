//! One bug does not mask the rest: known failures, and a first boot that settles.

use serde_json::json;

use super::{IDLE, client, cluster, run, run_file, servers, summary};

const POWER_LOSS: &str = "duration = '2s'\nschedule = [{ at = '500ms', restart = '600ms', crash = 'a' }]";

/// A server that does not sync its ID.
const UNSYNCED_ID: &str = "if [ ! -e id ]; then : > id; sync; echo 7 > id; fi
[ -s id ] || { echo $ERROR; [ $ALSO = 0 ] || echo anachron: assertion failed: other; exit 1; }
exec sleep 9999";

const VARIABLES: &str = "env = { ERROR = 'empty ID', ALSO = 0 }";

#[test]
fn a_known_failure_is_counted_and_hides_no_other() {
    let known = "[known.empty-id]\nfailure = 'exited with code 1'\nlog = 'empty ID'";
    let dir = cluster(&[POWER_LOSS, VARIABLES, known, &servers("a", "", UNSYNCED_ID), &client("")]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(0).assert_stdout_has("KNOWN FAILURE `empty-id`: a exited with code 1");
    let output = run(&dir, "--seed-count 2").unwrap().assert_code(0);
    output
        .assert_stdout_has("empty-id (2 runs, starting with seed 0)")
        .assert_stdout_has("Every run had a known failure");
    run(&dir, "--env ERROR=corrupt").unwrap().assert_code(6);
    let found = summary(&run(&dir, "--env ALSO=1 --output jsonl").unwrap().assert_code(6));
    assert_eq!(
        (&found["known_failures"], &found["failed_assertions"]),
        (&json!(["empty-id"]), &json!(["other"]))
    );
}

#[test]
fn only_the_named_anomaly_is_known() {
    let client = r#"[clients]
run = '''printf '{"client":0,"f":"%s","%s":%s,"call":%s,"return":%s}\n' write arg 1 0 1 write arg 2 2 3 read ret $READ 4 5'''"#;
    let dir = cluster(&["env.READ = 1\nknown.stale.failure = 'stale read'", client]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(0).assert_stdout_has("KNOWN FAILURE `stale`");
    run(&dir, "--env READ=9").unwrap().assert_code(1);
}

#[test]
fn a_known_failure_needs_a_text() {
    let dir = cluster(&["known.all.failure = ''", &servers("a", "", IDLE), &client("")]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(2).assert_stderr_has("would match every failure");
}

#[test]
fn the_first_boot_settles_before_the_faults() {
    let server = servers("a", "", &format!("[ -e id ] || sleep 200\n{UNSYNCED_ID}"));
    let dir = cluster(&[POWER_LOSS, "settle = '201s'", VARIABLES, &server, &client("")]);
    let Some(output) = run(&dir, "--data disks") else { return };
    output.assert_code(0);
    assert_eq!(dir.read("disks/a/id"), "7\n");
}

#[test]
fn a_known_assertion_excuses_only_itself() {
    let client = r#"[clients]
run = '''echo '{"client":0,"f":"write","arg":1,"call":0,"return":1}'
echo 'anachron: assertion failed: invariant: empty ID' >&2; eval "$THEN"'''"#;
    let dir = cluster(&["duration = '1s'\nenv.THEN = ''\nknown.id.failure = 'empty ID'", client]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(0).assert_stdout_has("KNOWN FAILURE `id`");
    for (then, code) in [
        ("exit 1", 0),
        ("sleep 5; exit 1", 2),
        ("echo garbage", 2),
        ("echo anachron: assertion failed: invariant: lost write >&2", 6),
    ] {
        let text = dir.read("test.toml");
        dir.write("other.toml", text.replace("THEN = ''", &format!("THEN = '{then}'")));
        run_file(&dir, "other.toml", "").unwrap().assert_code(code);
    }
}

#[test]
fn a_known_test_hides_no_other() {
    let test = "[clients]\ntest = 'echo FAILED test_a; echo FAILED $OTHER; exit 1'";
    let dir = cluster(&["env.OTHER = 'test_a'\nknown.a.failure = 'test_a'", test]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(0);
    run(&dir, "--env OTHER=test_a2").unwrap().assert_code(6).assert_stdout_has("after `test_a2` failed");
    for (then, code) in [
        ("echo ERROR: connection refused; exit 1", 0),
        ("echo \"ERROR: test_b (Tests)\"; exit 1", 6),
        ("echo ERROR test_b.py::test_b; exit 1", 6),
        ("echo panic: test timed out; exit 2", 6),
    ] {
        dir.write("other.toml", dir.read("test.toml").replace("exit 1", then));
        run_file(&dir, "other.toml", "").unwrap().assert_code(code);
    }
}

#[test]
fn a_known_assertion_of_a_server_does_not_excuse_a_broken_client() {
    let server = servers("a", "", &format!("echo anachron: assertion failed: slow\n{IDLE}"));
    let client = "[clients]\nrun = 'echo; sleep 0.5; exit 1'\nhistory = false";
    let Some(output) = run(&cluster(&["known.slow.failure = 'slow'", &server, client]), "") else { return };
    output.assert_code(2);
}

#[test]
fn a_known_exit_needs_its_own_code_and_its_own_log() {
    let head = "duration = '2s'\nschedule = [{ at = '500ms', until = '1s', stop = 'a' }]\nenv = { ERROR = 'empty ID', CODE = 1 }";
    let known = "[known.empty-id]\nfailure = 'exited with code 1'\nlog = 'empty ID'";
    let server = format!("[ -e id ] && {{ echo $ERROR; exit $CODE; }}; : > id; echo empty ID\n{IDLE}");
    let dir = cluster(&[head, known, &servers("a", "", &server), &client("")]);
    for (flags, code) in [("", 0), ("--env CODE=139", 6), ("--env ERROR=other", 6)] {
        let Some(output) = run(&dir, flags) else { return };
        output.assert_code(code);
    }
}
