//! `--clean-env` and `--env`.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::process::Command;

use super::{PYTHON, source_path};
use crate::harness::{TestDir, cases};

/// What a CI job or another shell might do before it runs a test.
const OTHER_SHELL: &str = "trap '' HUP INT USR1; umask 077; ulimit -Ss 4000; mkdir -p temporary; \
    export CI=true PYTHONUNBUFFERED=1 PYTHONHASHSEED=5 SECRET=hunter2 TMPDIR=$PWD/temporary PATH=$PATH:/missing";

/// Tests the racing node after a shell's `setup`, and returns the exit code and the output.
fn test_ids(dir: &TestDir, setup: &str, flags: &str) -> (i32, String) {
    let script = format!(
        r#"{setup}; exec "$0" test -w unique-ids --nodes 1 --concurrency 8 --rate 300 --time-limit 0.3 {flags} --bin "$1" -- -S "$2" 2>&1"#
    );
    let mut command = Command::new("sh");
    command.args(["-c", &script, env!("CARGO_BIN_EXE_anachron"), &PYTHON]).arg(source_path("racing_ids.py"));
    let output = command.current_dir(dir.path()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn nodes_get_the_named_variables_and_no_inherited_value_is_saved() {
    for (flags, expected) in [
        ("", "sees True None False"),
        ("--clean-env", "sees False None False"),
        ("--clean-env --env SECRET --env GIVEN=a=b", "sees True a=b False"),
    ] {
        let dir = TestDir::new();
        let (_, output) = test_ids(&dir, OTHER_SHELL, &format!("{flags} --log log.txt"));
        assert!(dir.read("log.txt").contains(expected), "{flags}");
        let search = Command::new("grep").args(["-rq", "hunter2", "store"]).current_dir(dir.path()).status();
        assert!(search.unwrap().code() == Some(1) && !output.contains("hunter2"), "{flags}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn thread_races_replay_in_another_shell() {
        let dir = TestDir::new();
        let wanted = cases(1, 30);
        // The search starts at a seed that is known to fail.
        let failures = (9..1000).filter_map(|seed| {
            let flags = format!("--no-store --clean-env --seed {seed}");
            let (code, output) = test_ids(&dir, ":", &flags);
            let identity = output.split_whitespace().skip_while(|word| *word != "--expect-run").nth(1);
            (code == 1).then(|| format!("{flags} --expect-run {}", identity.expect(&output)))
        });
        let failures: Vec<String> = failures.take(wanted).collect();
        assert_eq!(failures.len(), wanted);
        for flags in &failures {
            let (code, output) = test_ids(&dir, OTHER_SHELL, flags);
            assert_eq!(code, 1, "{output}");
        }
        let (code, output) = test_ids(&dir, OTHER_SHELL, &failures[0].replace("--clean-env", ""));
        assert!(code == 4 && output.contains("`--clean-env`"), "{output}");
    }
}
