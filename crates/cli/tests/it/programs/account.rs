//! The warnings of `anachron test` survive a sweep, and its nodes stay within the limits of a small grading machine.

use std::process::Command;

use super::{PYTHON, run_or_skip};
use crate::harness::TestDir;

fn template() -> TestDir {
    let dir = TestDir::new();
    dir.anachron("new node --node python").run().assert_code(0);
    dir
}

#[test]
fn a_nemesis_that_cannot_occur_makes_a_sweep_inconclusive() {
    let dir = template();
    let test = |flags: &str| {
        let command = format!(
            "test -w lin-kv --lockstep --no-store --time-limit 4 --rate 50 --nemesis partition {flags} --bin"
        );
        dir.anachron(&command).arg(&PYTHON).arg("--").arg("-S").arg("node.py").run()
    };
    test("--nodes 2 --seed-count 2 --strict").assert_code(0).assert_stdout_has("Exercised: ");
    test("--nodes 1").assert_code(0).assert_stderr_has("`partition` had no effect");
    test("--nodes 1 --strict").assert_code(5);
    test("--nodes 1 --seed-count 2").assert_code(5).assert_stdout_has("INCONCLUSIVE");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_wrapper_that_hides_sanitizer_reports_causes_a_warning() {
    let dir = template();
    for (path, code) in [("stderr", 0), ("report", 5)] {
        dir.write("wrapper.sh", format!("UBSAN_OPTIONS=log_path={path} exec '{}' -S node.py", *PYTHON));
        let command = "test -w lin-kv --nodes 1 --time-limit 2 --rate 50 --seed-count 2 --strict --no-store --bin sh wrapper.sh";
        let Some(output) = run_or_skip(dir.anachron(command)) else { return };
        assert_eq!(output.assert_code(code).stderr.contains("`log_path`"), code == 5);
    }
}

mod slow {
    use super::*;

    #[test]
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    fn nodes_fit_in_limited_memory() {
        let dir = template();
        // The writes are small, so the node is preempted many times before it reaches the limit on its output.
        let endless = "def handle(body):\n    while True: sys.stderr.write('x\\n' * 1000)";
        dir.write("loop.py", dir.read("node.py").replace("def handle(body):", endless));
        for (limit, flags, code) in [
            ("-d 750000", "--nodes 1 -- -S loop.py", 6),
            ("-d 750000", "--nodes 1 --lockstep -- -S loop.py", 6),
            ("-v 1000000", "--nodes 9 --lockstep -- -S node.py", 0),
        ] {
            let script = format!(
                "ulimit {limit}; exec \"$0\" test -w lin-kv --time-limit 2 --no-store --bin \"$1\" {flags}"
            );
            let mut shell = Command::new("sh");
            let output = shell
                .args(["-c", &script, env!("CARGO_BIN_EXE_anachron"), &PYTHON])
                .current_dir(dir.path())
                .output()
                .unwrap();
            assert_eq!(
                output.status.code(),
                Some(code),
                "{script}\n{}",
                String::from_utf8_lossy(&output.stderr)
            );
        }
    }
}
