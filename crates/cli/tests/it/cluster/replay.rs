//! A run does not depend on the real time, or on where and how Anachron is started.

use std::process::Command;

use super::{
    IDLE, assert_cases_pass, client, cluster, command, python, results, run, servers, summary, write_cluster,
};
use crate::harness::TestDir;

#[test]
fn another_directory_and_shell_give_the_same_run() {
    let tables = [servers("a", "", &format!("{}; {IDLE}", python("replay.py"))), client("")].concat();
    let dir = cluster(&[&tables]);
    let Some(first) = assert_cases_pass(&dir, 1) else { return };

    dir.write("test.toml", &tables);
    dir.write("cases.py", include_str!("../../data/clusters/cases.py"));
    dir.write("replay.py", include_str!("../../data/clusters/replay.py"));
    let original = command(&dir, "cluster test.toml --log log").into_command();
    let script = r#"umask 077; ulimit -Ss 4096; ulimit -Sn 500; trap '' HUP; HOME=/elsewhere PATH="/missing:$PATH" exec "$@""#;
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", script, "sh"]).arg(original.get_program()).args(original.get_args());
    shell.env_clear().envs(original.get_envs().filter_map(|(name, value)| Some((name, value?))));
    assert!(shell.current_dir(dir.path()).output().unwrap().status.success());
    assert!(results(&first).len() > 40);
    assert_eq!(results(&first), results(&dir.read("log")));
}

/// Returns a cluster of two servers with a cached setup, which counts its runs in the file `count`.
fn cached_cluster(setup: &str, check: &str) -> TestDir {
    let dir = TestDir::new();
    let variables = format!("duration = '1s'\nenv.COUNT = '{}'", dir.path().join("count").display());
    let settings = format!("count = 2\ncache_setup = true\nsetup = '''set -e; echo >> $COUNT; {setup}\n'''");
    write_cluster(
        &dir,
        &[&variables, &servers("a", &settings, &format!("set -e; {check}; {IDLE}")), &client("")],
    );
    dir
}

#[test]
fn a_cached_setup_runs_once_and_leaves_the_same_disk() {
    let setup = "sleep 3; mkdir d; echo $HOST > d/f; ln d/f hard; ln -s $DATA/d soft; mkfifo pipe; truncate -s 1G sparse
        echo end >> sparse; touch -d @5 hard; chmod 500 d";
    let check = "test $(cat soft/f) = $HOST; test hard -ef d/f; test -p pipe; test $(tail -c 4 sparse) = end
        test $(stat -c %a:%Y:%s hard) = 644:5:3; test $(stat -c %a d) = 500; chmod 700 d; mkdir once";
    let dir = cached_cluster(setup, check);
    let Some(sweep) = run(&dir, "--seeds 3 --output jsonl") else { return };
    let sweep = sweep.assert_code(0);
    assert_eq!(dir.read("count").lines().count(), 2);

    let alone = summary(&run(&dir, "--seed 2 --output jsonl").unwrap().assert_code(0));
    assert!(sweep.stdout.contains(alone["fingerprint"].as_str().unwrap()), "{}", sweep.stdout);
}

#[test]
fn a_cached_setup_must_succeed_without_other_hosts() {
    let Some(output) = run(&cached_cluster("echo no space; false", "true"), "") else { return };
    output.assert_code(2).assert_stderr_has("no space");
    let dir =
        cached_cluster("python3 -Sc 'import socket; socket.create_connection((\"client\", 1))'", "true");
    run(&dir, "").unwrap().assert_code(2).assert_stderr_has("remove `cache_setup`");
}
