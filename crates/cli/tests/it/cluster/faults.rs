//! The faults that act between system calls, graceful stops, operator actions and faults that target the leader.

use super::{IDLE, assert_cases_pass, client, cluster, python, results, run, run_file, servers, summary};

/// Runs each case of `aimed.py` on its own host, under its own schedule entries, in which `HOST` stands for that host. Returns the log.
#[track_caller]
fn assert_cases(settings: &str, cases: &[(&str, &str)]) -> Option<String> {
    let (mut entries, mut tables) = (Vec::new(), String::new());
    for (index, (case, schedule)) in cases.iter().enumerate() {
        let host = format!("h{index}");
        entries.extend((!schedule.is_empty()).then(|| schedule.replace("HOST", &format!("'{host}'"))));
        let run = format!("{}; {IDLE}", python(&format!("aimed.py {case}")));
        tables += &servers(&host, "setup = 'printf old > old'", &run);
    }
    let schedule = format!("duration = '4s'\n{settings}\nschedule = [{}]", entries.join(", "));
    assert_cases_pass(&cluster(&[&schedule, &tables, &client("")]), cases.len())
}

/// Runs a cluster that must pass, and returns its log and its standard error.
#[track_caller]
fn log_of(parts: &[&str]) -> Option<(String, String)> {
    let dir = cluster(parts);
    let output = run(&dir, "--log log")?.assert_code(0);
    Some((std::fs::read_to_string(dir.path().join("log")).expect("the log is written"), output.stderr))
}

/// Asserts that `log` contains `texts` in this order.
#[track_caller]
fn assert_in_order(log: &str, texts: &[&str]) {
    texts
        .iter()
        .fold(log, |rest, text| rest.split_once(text).unwrap_or_else(|| panic!("no `{text}` in:\n{log}")).1);
}

#[test]
fn a_crash_waits_for_its_system_call() {
    let kill =
        |point| format!("{{ at = '1s', until = '2s', crash = HOST, unsynced = 'keep', on = '{point}' }}");
    let cases = [
        ("kill_before_a_write", &*kill("write")),
        ("kill_after_a_rename", &kill("rename")),
        ("kill_after_a_send_with_unsynced_data", &kill("unsynced-send")),
        ("a_crash_without_its_call_does_nothing", &kill("write")),
        (
            "power_loss_during_the_second_sync",
            "{ at = '1s', crash = HOST, on = 'sync', nth = 2, down = '300ms' }",
        ),
    ];
    let Some(log) = assert_cases("", &cases) else { return };
    assert!(!log.contains("h3 killed"), "{log}");
    let time =
        |text| log.lines().find(|line| line.contains(text)).unwrap()[..7].trim().parse::<f64>().unwrap();
    let downtime = time("ends: h4 loses power during a sync") - time("starts: h4 loses power during a sync");
    assert!((downtime - 0.3).abs() < 0.002, "{log}");
}

#[test]
fn disk_errors_have_partial_effects() {
    let failed_sync =
        "{ at = '1s', until = '1500ms', failing-write = HOST }, { at = '2s', lasting = '1s', crash = HOST }";
    let cases = [
        ("a_full_disk_accepts_the_rest_of_a_page", "{ at = '1s', until = '2s', disk-full = HOST }"),
        ("a_failed_sync_leaves_pages_clean", failed_sync),
        ("a_failed_sync_spares_another_writer", failed_sync),
    ];
    assert_cases("", &cases);
}

#[test]
fn stalls_and_short_sends_occur_only_when_scheduled() {
    let plain = [("race", ""), ("sends", "")];
    let faulty = [
        ("race", "{ at = '1s', stall = HOST, up_to = '5ms' }"),
        ("sends", "{ at = '1s', short-sends = HOST }"),
    ];
    for (cases, expected) in [(plain, ["[b'old']", "whole"]), (faulty, ["[b'', b'old']", "short"])] {
        let Some(log) = assert_cases("", &cases) else { return };
        let mut found = results(&log);
        found.sort_unstable();
        assert_eq!(found, expected);
    }
}

#[test]
fn a_stop_sends_sigterm_and_kills_a_server_that_ignores_it() {
    let schedule = "duration = '15s'\nschedule = [{ at = '1s', until = '2s', stop = ['polite', 'deaf'] }]";
    let handle = |action| {
        format!(
            "exec {} -c 'import signal, time; signal.signal(15, {action}); print(\"up\", flush=True); time.sleep(99)'",
            super::PYTHON.display()
        )
    };
    let (polite, deaf) = (
        servers("polite", "", &handle("lambda *_: exit(3)")),
        servers("deaf", "", &handle("signal.SIG_IGN")),
    );
    let Some((log, _)) = log_of(&[schedule, &polite, &deaf, &client("")]) else { return };
    assert_in_order(
        &log,
        &[
            "1.000 s  polite  [the server exited with code 3]",
            "ends: polite deaf stopped",
            "polite  up",
            "11.000 s  deaf    [the server was killed",
            "deaf    up",
        ],
    );
}

#[test]
fn a_crash_during_a_stop_is_a_failure() {
    let schedule = "duration = '3s'\nschedule = [{ at = '1s', until = '2s', stop = 's' }]";
    let script = "import os, signal, time; signal.signal(15, lambda *_: os.abort()); time.sleep(99)";
    let server = servers("s", "", &format!("exec {} -Sc '{script}'", super::PYTHON.display()));
    let Some(output) = run(&cluster(&[schedule, &server, &client("")]), "") else { return };
    output.assert_code(6).assert_stdout_has("terminated by signal 6");
}

#[test]
fn a_rolling_upgrade_stops_one_server_at_a_time() {
    let schedule = "duration = '6s'\nschedule = [{ at = '1s', action = 'upgrade', host = ['s1', 's2'] }]";
    let action = "[actions.upgrade]\nserver = 'stopped'\nrun = 'echo upgrading; sleep 1; echo new > version'";
    let server = servers("s", "count = 2\nsetup = 'echo old > version'", &format!("cat version; {IDLE}"));
    let Some((log, _)) = log_of(&[schedule, action, &server, &client("")]) else { return };
    assert_in_order(
        &log,
        &[
            "s1      [action] upgrading",
            "s1      [the action `upgrade` exited with code 0]",
            "s2      [the server was terminated",
            "s2      [action] upgrading",
            "s2      new",
        ],
    );
    assert!(log.contains("s1      new"), "{log}");
}

#[test]
fn an_interrupted_action_runs_again_and_a_failing_one_is_reported() {
    let schedule = "duration = '6s'\nschedule = [
        { at = '1s', action = 'slow', host = 's' }, { at = '1500ms', lasting = '1s', crash = 's' }, { at = '2s', action = 'typo', host = 'other' }]";
    let actions = "[actions.slow]\nrun = 'echo begin; sleep 1; echo end'\n[actions.typo]\nrun = 'exit 127'";
    let hosts = servers("s", "", IDLE) + &servers("other", "", IDLE);
    let Some((log, stderr)) = log_of(&[schedule, actions, &hosts, &client("")]) else { return };
    assert_in_order(&log, &["begin", "starts: s loses power", "begin", "[action] end", "ends: slow on s"]);
    assert!(
        stderr.contains("`typo on other` at 2000 ms had no effect") && !stderr.contains("`slow"),
        "{stderr}"
    );
}

#[test]
fn only_a_removed_server_may_exit() {
    for (state, code) in [("removed", 0), ("running", 6)] {
        let schedule = "duration = '4s'\nschedule = [{ at = '1s', action = 'leave', host = 's' }]";
        let action = format!("[actions.leave]\nserver = '{state}'\nrun = 'touch leave'");
        let server = servers("s", "", "until [ -e leave ]; do sleep 0.4; done");
        let Some(output) = run(&cluster(&[schedule, &action, &server, &client("")]), "") else { return };
        output.assert_code(code);
    }
}

#[test]
fn a_fault_targets_the_leader_that_the_client_names() {
    let schedule = "duration = '4s'\nschedule = [
        { at = '1s', lasting = '200ms', crash = 'leader', unsynced = 'keep' }, { at = '3s', lasting = '200ms', pause = 'leader' }]";
    let names = "echo anachron: leader s2 >&2; sleep 2; echo anachron: leader s3 >&2";
    let hosts = servers("s", "count = 3", IDLE);
    let Some((log, stderr)) = log_of(&[schedule, &hosts, &client(names)]) else { return };
    assert_in_order(&log, &["starts: s2 killed", "starts: s3 paused"]);
    assert!(!stderr.contains("no leader"), "{stderr}");
    let (log, stderr) = log_of(&[schedule, &hosts, &client("")]).unwrap();
    assert!(!log.contains("FAULT") && stderr.contains("no leader was known"), "{log}{stderr}");
    let sweep = run(&cluster(&[schedule, &hosts, &client("")]), "--seed-count 2").unwrap();
    sweep.assert_stdout_has("Runs whose faults found no leader to target: 2");
}

mod slow {
    use super::*;

    #[test]
    fn only_a_writeback_journal_exposes_unwritten_data() {
        let cases = [("append", "{ at = '2s', lasting = '1s', crash = HOST, unsynced = 'torn' }"); 8];
        for (journal, has_zeros) in [("ordered", false), ("writeback", true)] {
            let Some(log) = assert_cases(&format!("journal = '{journal}'"), &cases) else { return };
            assert_eq!(results(&log).contains(&"zeros"), has_zeros, "{log}");
        }
    }

    #[test]
    fn random_kills_find_a_reply_that_precedes_its_write() {
        let server = servers("store", "", &format!("exec {}", python("early_reply.py")));
        let clients = "[clients]\npython = 'early_reply.py:Store'\ncount = 2\nrate = 20";
        let dir = cluster(&["duration = '6s'\nfaults = ['kill']\nenv.REPLY = 'late'", &server, clients]);
        let Some(output) = run(&dir, "--seed-count 40 --env REPLY=early --shrink small.toml --output jsonl")
        else {
            return;
        };
        let seed = summary(&output.assert_code(1))["seed"].clone();
        run(&dir, &format!("--seed {seed}")).unwrap().assert_code(0);
        assert!(std::fs::read_to_string(dir.path().join("small.toml")).unwrap().contains(" on = "));
        run_file(&dir, "small.toml", "").unwrap().assert_code(1);
    }
}
