//! Sanitizer reports fail a run, and the excerpts of logs show the cause of an exit.

use std::process::Command;

use serde_json::json;

use super::{IDLE, assert_replays, client, cluster, run, servers, summary, write_cluster};
use crate::harness::{TestDir, report_skip};

/// Returns a shell command that prints one of the samples of real tools' output.
fn print_sample(name: &str) -> String {
    format!("cat \"{}/../supervisor/tests/logs/{name}.txt\" >&2", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn a_data_race_fails_a_run_and_a_mention_does_not() {
    let server = format!(
        "echo WARNING: ThreadSanitizer: is on; [ $RACE = 0 ] || {}; {IDLE}",
        print_sample("tsan-color")
    );
    let dir = cluster(&["duration = '1s'\nenv.RACE = 0", &servers("a", "", &server), &client("")]);
    let Some(output) = run(&dir, "") else { return };
    output.assert_code(0);
    run(&dir, "--env RACE=1").unwrap().assert_code(6).assert_stdout_has("#0 work bugs.c:7");
    let output = run(&dir, "--env RACE=1 --output jsonl").unwrap().assert_code(6);
    assert_eq!(summary(&output)["failed_assertions"], json!([]));
    assert_replays(&dir, &output);
}

#[test]
fn an_exit_is_shown_with_its_stack_trace_and_without_colours() {
    for (script, expected) in [
        (print_sample("java"), "votes: 1\n      at Crash.descend(Crash.java:4)"),
        (r"printf '\033[31mERROR\033[0m store\033[2m: the cause\n'".to_owned(), "  ERROR store: the cause\n"),
    ] {
        let dir = cluster(&[&servers("a", "", &format!("sleep 1; {script}; exit 1")), &client("")]);
        let Some(output) = run(&dir, "") else { return };
        output.assert_code(6).assert_stdout_has(expected);
    }
}

#[test]
fn an_unfinished_line_is_logged_when_its_program_is_killed() {
    let schedule = "duration = '4s'\nschedule = [
        { at = '1s', lasting = '100ms', crash = 'a' },
        { at = '2s', lasting = '100ms', kill = 'a' },
    ]";
    let dir = cluster(&[schedule, &servers("a", "", &format!("printf waiting...; {IDLE}")), &client("")]);
    let Some(output) = run(&dir, "--log log") else { return };
    output.assert_code(0);
    assert_eq!(dir.read("log").matches("waiting...\n").count(), 3, "{}", dir.read("log"));
}

mod slow {
    use super::*;

    #[test]
    fn a_sanitized_program_exits_and_reports_as_it_does_natively() {
        let dir = TestDir::new();
        let (source, program) =
            (concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/clusters/sanitized.c"), dir.path().join("a"));
        let mut compiler = Command::new("cc");
        compiler.args(["-O1", "-pthread", "-fsanitize=address,undefined", source, "-o"]).arg(&program);
        if !compiler.status().is_ok_and(|status| status.success()) {
            return report_skip("cc with sanitizers not found");
        }
        let setup = format!("cache_setup = true\nsetup = '\"{}\" $SETUP'", program.display());
        let server = format!(
            "\"{}\" $RUN; \"{0}\" $HIDDEN >> server.log 2>&1; echo exit code $?; {IDLE}",
            program.display()
        );
        write_cluster(
            &dir,
            &[
                "duration = '1s'\nschedule = []\nenv = { SETUP = 'none', RUN = 'none', HIDDEN = 'none', ASAN_OPTIONS = '' }",
                &servers("a", &setup, &server),
                &client(""),
            ],
        );
        let Some(output) = run(&dir, "--log log") else { return };
        assert!(!output.assert_code(0).stderr.contains("ptrace") && dir.read("log").contains("exit code 0"));
        for (setting, text) in [
            ("RUN=leak", "LeakSanitizer: detected memory leaks"),
            ("SETUP=overflow", "signed integer overflow"),
            ("HIDDEN=overflow", "signed integer overflow"),
            ("HIDDEN=leak", "detected memory leaks"),
        ] {
            let output = run(&dir, &format!("--env {setting}")).unwrap().assert_code(6);
            output.assert_stdout_has("a reported a sanitizer error").assert_stdout_has(text);
        }
        run(&dir, "--env ASAN_OPTIONS=log_path=report").unwrap().assert_code(0);
        run(&dir, "--env ASAN_OPTIONS=log_path=report --env RUN=leak").unwrap().assert_code(6);
    }
}
