//! Sweeping, shrinking, inspecting and replaying runs.

use std::fs;

use super::findings::FAILS_TO_RESTART;
use super::{IDLE, PRINT_HISTORY, assert_replays, client, cluster, run, run_file, servers, summary};
use crate::harness::TestDir;

/// Returns a cluster whose client reads a stale value with seeds 2 and 4.
fn fails_with_some_seeds() -> TestDir {
    let stale_read = format!(
        r#"{PRINT_HISTORY}
        case $ANACHRON_SEED in 2|4) printf '{{"process":0,"type":"%s","f":"read","value":null}}\n' invoke ok; esac"#
    );
    cluster(&["faults = ['partition', 'pause']", &servers("a", "count = 2", IDLE), &client(&stale_read)])
}

#[test]
fn a_sweep_stops_at_the_first_failure() {
    let dir = fails_with_some_seeds();
    let Some(output) = run(&dir, "--seeds 2") else { return };
    output.assert_code(0);
    let output = run(&dir, "--seeds 1000 --threads 2 --output jsonl --log log").unwrap().assert_code(1);
    assert_eq!(summary(&output)["seed"], 2);
    assert!(
        output.json_objects().iter().all(|object| object["seed"].as_u64() <= Some(2)),
        "{}",
        output.stdout
    );
    assert!(dir.read("log").contains("FAULT"));
    assert_replays(&dir, &output);
}

#[test]
fn merged_shards_equal_an_unsharded_sweep() {
    let dir = fails_with_some_seeds();
    let Some(output) = run(&dir, "--seeds 6 --out all.jsonl") else { return };
    output.assert_code(1);
    for shard in [1, 2] {
        run(&dir, &format!("--seeds 6 --shard {shard}/2 --out {shard}.jsonl")).unwrap().assert_code(0);
    }
    dir.anachron("merge 2.jsonl 1.jsonl --out merged.jsonl").run().assert_code(1);
    assert_eq!(dir.read("merged.jsonl"), dir.read("all.jsonl"));
}

#[test]
fn a_complete_sweep_prints_how_to_replay_its_first_failure() {
    let dir = fails_with_some_seeds();
    // The last command resumes a finished file.
    for flags in ["--keep-going", "--out all.jsonl", "--out all.jsonl"] {
        let Some(output) = run(&dir, &format!("--seeds 5 {flags}")) else { return };
        assert!(output.assert_code(1).find_line("Replay: ").contains("--seed 2 "));
    }
}

#[test]
fn a_broken_test_is_not_a_finding_in_a_sweep() {
    let dir = cluster(&[&servers("a", "setup = 'echo clue; false'", IDLE), "[clients]\nrun = 'sleep 1'"]);
    for flags in ["--seeds 2", "--seeds 2 --keep-going"] {
        let Some(output) = run(&dir, flags) else { return };
        output.assert_code(2);
    }
}

#[test]
fn a_shrunk_file_fails_with_fewer_faults_in_any_directory() {
    let dir = TestDir::new();
    let settings = "env.SCRIPT = 'missing.sh'
        schedule = [
            { at = '1s', until = '2s', pause = 'a1' },
            { at = '3s', lasting = '1s', crash = 'a2' },
            { at = '2s', until = '5s', partition = [['a1'], ['a2']] },
        ]\n";
    let servers = servers("a", "count = 2", ". \"$CLUSTER_DIR/$SCRIPT\"");
    dir.write("test.toml", [settings, &servers, &client(PRINT_HISTORY)].concat());
    dir.write("server.sh", FAILS_TO_RESTART);
    fs::create_dir(dir.path().join("elsewhere")).unwrap();
    let Some(output) = run(&dir, "--seed 7 --env SCRIPT=server.sh --shrink elsewhere/small.toml") else {
        return;
    };
    output.assert_code(6).assert_stdout_has("Shrunk 3 faults to 1");

    let record = summary(&run_file(&dir, "elsewhere/small.toml", "--output jsonl").unwrap().assert_code(6));
    assert!(record["failure"].as_str().unwrap().starts_with("a2 exited with code 3"), "{record}");
    assert_eq!(record["faults"].as_array().unwrap().len(), 1);
}

#[test]
fn until_stops_a_run_and_keeps_the_disks() {
    let server =
        servers("a", "", "sleep 0.5; for n in 1 2 3 4 5; do echo $n >> ticks; sleep 1; done; exit 1");
    let dir = cluster(&[&server, &client(PRINT_HISTORY)]);
    let Some(output) = run(&dir, "--until 3s") else { return };
    output.assert_code(0).assert_stderr_has("cluster-data");
    assert_eq!(dir.read("cluster-data/a/ticks"), "1\n2\n3\n");
    run(&dir, "--until 3s").unwrap().assert_code(2).assert_stderr_has("not empty");
    run(&dir, "--data disks").unwrap().assert_code(6);
    assert_eq!(dir.read("disks/a/ticks"), "1\n2\n3\n4\n5\n");
}

#[test]
fn until_works_before_the_client_has_printed_an_operation() {
    let dir = cluster(&[&servers("a", "", IDLE), &client("")]);
    let Some(output) = run(&dir, "--until 1s --log log") else { return };
    output.assert_code(5).assert_stderr_has("cluster-data");
}

#[test]
fn a_replay_detects_a_changed_binary() {
    let dir = TestDir::new();
    let server = servers("a", "", "\"$CLUSTER_DIR/pause\" 1; exit 1");
    dir.write("test.toml", server + &client(PRINT_HISTORY));
    // Other threads' children would inherit a file that this process has open for writing, which makes it unexecutable.
    let shell = |script| {
        let status = std::process::Command::new("sh").args(["-c", script]).current_dir(dir.path()).status();
        assert!(status.unwrap().success());
    };
    shell("cp /bin/sleep pause");
    let Some(output) = run(&dir, "") else { return };
    let flag = format!("--expect-run {}", output.find_line("Replay: ").rsplit(' ').next().unwrap());
    run(&dir, &flag).unwrap().assert_code(6);
    shell("echo >> pause");
    run(&dir, &flag).unwrap().assert_code(4).assert_stderr_has("a binary has changed");
}

#[test]
fn programs_see_only_the_variables_of_the_file() {
    let server = servers("a", "count = 2", &format!("echo \"$HOST $INDEX [$MODE] [$OUTSIDE]\"; {IDLE}"));
    let dir = cluster(&["env.MODE = 'default'", &server, &client("")]);
    let Some(output) = run(&dir, "--env MOED=x") else { return };
    output.assert_code(2).assert_stderr_has("the variables are: MODE");
    let command = super::command(&dir, "cluster test.toml --log log --env").arg("MODE=a b=c");
    command.env("OUTSIDE", "visible").run().assert_code(0);
    assert!(dir.read("log").contains("  a2 2 [a b=c] []\n"), "{}", dir.read("log"));
}

#[test]
fn an_unsupported_machine_is_refused_before_anything_else() {
    // A supervisor cannot start under another one.
    let nested =
        format!("'{}' cluster missing.toml >&2; echo \"code $?\" >&2", env!("CARGO_BIN_EXE_anachron"));
    let dir = cluster(&["duration = '1s'", &servers("a", "", IDLE), &client(&nested)]);
    let Some(output) = run(&dir, "--log log") else { return };
    let log = dir.read("log");
    assert!(log.contains("virtual time here") && log.contains("hint: "), "{log}{}", output.stderr);
    assert!(log.contains("code 2") && !log.contains("missing.toml"), "{log}");
}
