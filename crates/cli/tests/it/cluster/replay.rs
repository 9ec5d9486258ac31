//! A run does not depend on the real time, or on where and how Anachron is started.

use std::process::Command;

use super::{IDLE, assert_cases_pass, client, cluster, command, python, results, servers};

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
