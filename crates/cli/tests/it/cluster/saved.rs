//! Sweep files and replay commands of `cluster` and `test` know what produced them.

use std::fs;
use std::path::Path;

use super::{command, run, summary};
use crate::harness::{TestDir, TestOutput};

const TEST: &str = "test -w unique-ids --nodes 1 --time-limit 1 --no-store";

/// Returns a copy of a cluster, a node program, and sweep files of both that have no version of the host simulation.
fn directory() -> TestDir {
    let dir = TestDir::new();
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/sweeps-unversioned-host");
    for file in fs::read_dir(data).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), dir.path().join(file.file_name())).unwrap();
    }
    dir
}

fn test(dir: &TestDir, flags: &str) -> TestOutput {
    command(dir, &format!("{TEST} {flags} --bin sh -- node.sh")).run()
}

/// Runs a printed command.
fn follow(dir: &TestDir, line: &str) -> TestOutput {
    command(dir, line.trim().trim_start_matches("Replay: ").split_once(' ').unwrap().1).run()
}

#[test]
fn a_saved_pass_is_refused_after_the_client_has_changed() {
    let dir = directory();
    for file in ["new.jsonl", "new.csv"] {
        let flags = format!("--seeds 1 --out {file}");
        let Some(first) = run(&dir, &flags) else { return };
        assert!(!first.assert_code(0).stderr.contains("note: loaded"));
        let (saved, client) = (dir.read(file), dir.read("client.sh"));
        run(&dir, &flags)
            .unwrap()
            .assert_code(0)
            .assert_stderr_has("note: loaded 1 run")
            .assert_stderr_has("seed 0 again");
        dir.write("client.sh", "exit 3");
        let refused = run(&dir, &flags).unwrap().assert_code(2).assert_stderr_has("version of `client.sh`");
        assert_eq!((&*refused.stdout, dir.read(file)), ("", saved));
        dir.write("client.sh", client);
    }
}

#[test]
fn every_file_that_some_seed_has_read_is_covered() {
    let dir = directory();
    let script = "cd \"$CLUSTER_DIR\"; name=end; [ $ANACHRON_SEED = 0 ] || . ./${name}ing\n";
    dir.write("client.sh", dir.read("client.sh") + script).write("ending", "");
    let Some(first) = run(&dir, "--seeds 2 --out new.jsonl") else { return };
    first.assert_code(0);
    dir.write("ending", "exit 3");
    run(&dir, "--seeds 2 --out new.jsonl").unwrap().assert_code(2).assert_stderr_has("version of `ending`");
    fs::remove_file(dir.path().join("ending")).unwrap();
    run(&dir, "--seeds 2 --out new.jsonl").unwrap().assert_code(2).assert_stderr_has("version of `ending`");
}

#[test]
fn a_change_that_no_hash_covers_is_found_by_running_a_saved_seed() {
    let dir = directory();
    let script = "[ ! -e \"$CLUSTER_DIR\"/flag ] || echo 'anachron: assertion failed: a: b' >&2\n";
    dir.write("client.sh", dir.read("client.sh") + script);
    let Some(first) = run(&dir, "--seeds 1 --out new.jsonl") else { return };
    first.assert_code(0);
    // This leaves the fingerprint unchanged.
    dir.write("flag", "");
    run(&dir, "--seeds 1 --out new.jsonl")
        .unwrap()
        .assert_code(2)
        .assert_stderr_has("seed 0 gives a different");

    dir.write("node.sh", dir.read("node.sh").replace("\"id\":7'", "\"id\":'$(cat id)")).write("id", "7");
    test(&dir, "--seeds 1 --out node.jsonl").assert_code(1);
    test(&dir, "--resume node.jsonl").assert_code(1).assert_stderr_has("note: loaded 1 run");
    dir.write("id", "8");
    test(&dir, "--resume node.jsonl").assert_code(2).assert_stderr_has("seed 0 gives a different");
}

#[test]
fn shards_of_different_programs_are_not_merged() {
    let dir = directory();
    dir.write("test.toml", dir.read("test.toml").replace("exec sleep", "cd $CLUSTER_DIR; exec ./pause"));
    // Other threads' children would inherit a file that this process has open for writing, which makes it unexecutable.
    let shell = |script| {
        let status = std::process::Command::new("sh").args(["-c", script]).current_dir(dir.path()).status();
        assert!(status.unwrap().success());
    };
    shell("cp /bin/sleep pause");
    let Some(first) = run(&dir, "--seeds 2 --shard 1/2 --out 1.jsonl") else { return };
    first.assert_code(0);
    for (change, file) in [("echo >> pause", "`pause`"), ("echo >> client.sh", "`client.sh`")] {
        shell(change);
        run(&dir, "--seeds 2 --shard 2/2 --out 2.jsonl --replace").unwrap().assert_code(0);
        dir.anachron("merge 1.jsonl 2.jsonl --out all.jsonl").run().assert_code(2).assert_stderr_has(file);
        run(&dir, "--resume 1.jsonl").unwrap().assert_code(2).assert_stderr_has(file);
    }
}

#[test]
fn files_without_a_host_version_load_but_do_not_mix_with_others() {
    let dir = directory();
    let merge =
        |second| dir.anachron(&format!("merge cluster-1.jsonl {second} --out all.jsonl --replace")).run();
    merge("cluster-2.jsonl").assert_code(0).assert_stdout_has("No violations in 2 runs");
    let Some(new) = run(&dir, "--seeds 2 --shard 2/2 --out 2.jsonl") else { return };
    new.assert_code(0);
    merge("2.jsonl").assert_code(2).assert_stderr_has("unversioned host simulation");
    let output = run(&dir, "--resume cluster.csv").unwrap();
    let output = output.assert_stderr_has("note: loaded 2 runs").assert_stderr_has("earlier build");
    // Another shell or version of the host simulation may give another run.
    assert!(output.code == 0 || output.stderr.contains("seed 0 gives a different"), "{}", output.stderr);
    test(&dir, "--resume test.jsonl").assert_code(2).assert_stderr_has("different settings");
    dir.anachron("merge test.jsonl").run().assert_code(1);
    dir.write("client.sh", "exit 3");
    run(&dir, "--resume cluster.csv").unwrap().assert_code(2).assert_stderr_has("seed 0 gives a different");
}

#[test]
fn a_file_of_another_host_version_is_refused() {
    let dir = directory();
    let header = dir
        .read("cluster-1.jsonl")
        .lines()
        .next()
        .unwrap()
        .replace("\"scenario\"", "\"host_simulation\":0,\"scenario\"");
    dir.write("other.jsonl", header + "\n");
    let Some(output) = run(&dir, "--resume other.jsonl") else { return };
    output.assert_code(2).assert_stderr_has("host simulation 0");
}

#[test]
fn every_replay_command_expects_its_run() {
    let dir = directory();
    dir.write("client.sh", dir.read("client.sh") + "echo 'anachron: assertion failed: a: b' >&2\n");
    let Some(cluster) = run(&dir, "--seeds 1 --keep-going") else { return };
    for (output, script) in [(cluster, "client.sh"), (test(&dir, "--seeds 1 --keep-going"), "node.sh")] {
        let lines: Vec<&str> = output.stdout.lines().filter(|line| line.contains(" --expect-run ")).collect();
        // One command belongs to the cause, and one to the reported run.
        assert!(lines.len() == 2 && lines[1].ends_with(lines[0].trim()), "{}", output.stdout);
        assert_eq!(follow(&dir, lines[0]).assert_code(output.code).find_line("Replay: "), lines[1]);
        follow(&dir, &lines[0].replace("--seed 0", "--seed 1"))
            .assert_code(4)
            .assert_stderr_has("fingerprint");
        dir.write(script, dir.read(script) + "# edited\n");
        follow(&dir, lines[0]).assert_code(4).assert_stderr_has("a script or a binary has changed");
    }
}

#[test]
fn test_and_cluster_accept_each_others_options() {
    let dir = directory();
    dir.write("client.sh", dir.read("client.sh") + "echo done >&2\n");
    let Some(output) = run(&dir, "--consistency-models causal_memory --logs logs --output jsonl") else {
        return;
    };
    assert_eq!(summary(&output.assert_code(0))["expect"], "causal-memory");
    assert_eq!(dir.read("logs/client.log"), "done\n");
    test(&dir, "--expect serializable --log log").assert_code(1).assert_stderr_has("only to transactions");
    assert!(dir.read("log").contains("answers c"), "{}", dir.read("log"));
}
