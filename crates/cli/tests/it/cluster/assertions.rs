//! Failed assertions and crashed child processes are findings, even without a history.

use serde_json::json;

use super::{IDLE, assert_replays, client, cluster, run, run_file, servers, summary};

/// Returns a shell command that overwrites the SDK's file with an evaluated assertion, as the Go SDK does when it starts.
fn record(kind: &str, name: &str, condition: &str) -> String {
    let fields = format!(r#""assert_type":"{kind}","message":"{name}","hit":true,"must_hit":true"#);
    format!(
        r#"printf '{{"antithesis_assert":{{{fields},"condition":%s}}}}\n' {condition} > $ANTITHESIS_SDK_LOCAL_OUTPUT"#
    )
}

const SILENT_CLIENT: &str = "[clients]\nrun = 'echo; sleep $ANACHRON_DURATION'";

#[test]
fn an_sdk_assertion_survives_a_power_loss_and_is_shrunk() {
    let schedule = "duration = '6s'\nschedule = [
        { at = '1s', lasting = '100ms', crash = 'a' },
        { at = '3s', lasting = '100ms', pause = 'a' },
        { at = '4s', lasting = '100ms', crash = { nodes = 'a', wipe = true } },
    ]";
    let (always, sometimes) =
        (record("always", "clean start", "$clean"), record("sometimes", "full", "false"));
    let server =
        format!("clean=true; [ -e lock ] && clean=$CLEAN; : > lock; sync\n{always}\n{sometimes}\n{IDLE}");
    let dir = cluster(&[schedule, "env.CLEAN = 'true'", &servers("a", "", &server), SILENT_CLIENT]);
    let Some(output) = run(&dir, "--seed-count 2") else { return };
    output
        .assert_code(0)
        .assert_stdout_has("Assertions reached: 1 of 2")
        .assert_stdout_has("Never reached: full")
        .assert_stdout_has("clean start (2 runs, starting with seed 0)");

    let output = run(&dir, "--env CLEAN=false --shrink small.toml --output jsonl").unwrap().assert_code(6);
    assert_eq!(summary(&output)["failed_assertions"], json!(["clean start"]));
    assert_replays(&dir, &output);
    assert_eq!(dir.read("small.toml").matches("at = ").count(), 1);
    run_file(&dir, "small.toml", "").unwrap().assert_code(6).assert_stdout_has("`clean start` failed on a");
}

#[test]
fn a_client_reports_a_failed_assertion_in_its_log() {
    let script = "echo starting; sleep 1; [ $GAP = 0 ] || { echo anachron: assertion failed: no gap: $GAP lost >&2; exit 1; }";
    let dir = cluster(&["env.GAP = 0", &format!("[clients]\nhistory = false\nrun = '{script}'")]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(0).assert_stdout_has("no assertion failed");
    let output = run(&dir, "--env GAP=2 --seed-count 2 --keep-going").unwrap().assert_code(6);
    output.assert_stdout_has("assertion violated: no gap").assert_stdout_has(": 2 lost");
}

#[test]
fn a_run_without_a_history_or_an_assertion_does_not_pass() {
    let Some(output) = run(&cluster(&[SILENT_CLIENT]), "") else { return };
    output.assert_code(5);
}

#[test]
fn the_banner_of_the_python_sdk_is_not_part_of_the_history() {
    let script =
        format!(r#"printf 'Assertion output will be sent to: "x"\n\n'; {}"#, record("always", "a", "true"));
    let Some(output) = run(&cluster(&[&client(&script)]), "") else { return };
    output.assert_code(0).assert_stdout_has("Assertions reached: 1 of 1");
}

#[test]
fn a_crashed_child_is_a_failure_unless_the_server_may_exit() {
    for (settings, signal, code) in
        [("", "SEGV", 6), ("", "ABRT", 6), ("", "KILL", 0), ("restart = true", "SEGV", 0)]
    {
        let server = format!("(sleep 1; sh -c 'kill -{signal} $$') &\n{IDLE}");
        let Some(output) = run(&cluster(&[&servers("a", settings, &server), &client("")]), "") else {
            return;
        };
        assert_eq!(output.assert_code(code).stdout.contains(&format!("`sh` to SIG{signal}")), code == 6);
    }
}

#[test]
fn a_child_may_abort_after_a_disk_error() {
    let server = format!("sleep 1.5; sh -c 'mkdir full || kill -ABRT $$'; {IDLE}");
    let schedule = "schedule = [{ at = '1s', until = '2s', disk-full = 'a' }]";
    let dir = cluster(&[schedule, &servers("a", "", &server), &client("")]);
    let Some(output) = run(&dir, "--log log") else { return };
    output.assert_code(0);
    assert!(dir.read("log").contains("SIGABRT"));
}

#[test]
fn the_sdk_file_has_many_names() {
    let record = record("always", "a", "null").replace("$ANTITHESIS_SDK_LOCAL_OUTPUT", "$FILE");
    let server = format!("cd $ANTITHESIS_OUTPUT_DIR; {record}; {IDLE}");
    let dir = cluster(&["duration = '1s'\nenv.FILE = ''", &servers("a", "", &server), SILENT_CLIENT]);
    for name in ["sdk.jsonl", "/dev/../dev/shm/./sdk.jsonl"] {
        let Some(output) = run(&dir, &format!("--env FILE={name}")) else { return };
        output.assert_code(6).assert_stdout_has("`a` failed on a");
    }
}

#[test]
fn an_unreadable_record_breaks_the_test_unless_a_kill_has_cut_it_off() {
    let run_with = |end: &str| {
        let server = format!(
            r#"printf '{{"antithesis_assert":{{"hit":{end}' >> $ANTITHESIS_SDK_LOCAL_OUTPUT; {IDLE}"#
        );
        run(&cluster(&["duration = '1s'", &servers("a", "", &server), SILENT_CLIENT, "history = false"]), "")
    };
    let Some(output) = run_with(r"\n") else { return };
    output.assert_code(2).assert_stderr_has("a wrote an assertion record that cannot be read");
    let output = run_with("").unwrap().assert_code(0).assert_stderr_has("could not be read in full");
    output.assert_stdout_has("could not be read in full: 1");
}
