//! What a newcomer's first node meets: a pool that is sized by the CPUs, a failed start, a storm and fixed roles.

use std::fs;
use std::process::Command;

use super::{PYTHON, run_or_skip, source_path, test_python};
use crate::harness::{TestDir, TestOutput, anachron, cases, report_skip};

const ECHO: &str = "test --no-store -w echo --nodes 1 --time-limit 1 --output jsonl";

fn has_phrase(text: &str, phrase: &str) -> bool {
    text.split_whitespace().collect::<Vec<_>>().join(" ").contains(phrase)
}

/// Runs a compiler, and returns false if it is not installed.
fn build(dir: &TestDir, command: &mut Command) -> bool {
    let Ok(output) = command.current_dir(dir.path()).output() else {
        report_skip(&format!(
            "the optional toolchain `{}` is not installed",
            command.get_program().display()
        ));
        return false;
    };
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    true
}

/// Asserts that an echo node passes, and has the same run twice.
fn assert_echoes(dir: &TestDir, program: &str) {
    let mut fingerprints = Vec::new();
    for _ in 0..2 {
        let Some(output) = run_or_skip(dir.anachron(&format!("{ECHO} --bin {program}"))) else { return };
        let records = output.assert_code(0).json_objects();
        fingerprints.push(records.iter().find_map(|record| record.get("fingerprint").cloned()).unwrap());
    }
    assert_eq!(fingerprints[0], fingerprints[1]);
}

#[test]
fn python_executor_has_a_second_worker() {
    assert_echoes(&TestDir::new(), &format!("{} -- -S {}", *PYTHON, source_path("pools/pool.py").display()));
}

#[test]
fn go_pool_has_a_second_worker() {
    let dir = TestDir::new();
    if build(&dir, Command::new("go").args(["build", "-o", "pool"]).arg(source_path("pools/pool.go"))) {
        assert_echoes(&dir, "./pool");
    }
}

#[test]
fn java_pool_has_a_second_worker() {
    let dir = TestDir::new();
    if build(
        &dir,
        Command::new("javac")
            .args(["-J-XX:TieredStopAtLevel=1", "-d", "."])
            .arg(source_path("pools/Pool.java")),
    ) {
        assert_echoes(&dir, "java -- -XX:-UseContainerSupport -cp . Pool");
    }
}

#[test]
fn failed_start_shows_what_each_thread_waits_for() {
    let Some(output) = test_python(&source_path("pools/pool.py"), "-w echo --nodes 1", "1") else { return };
    let output = output.assert_code(6);
    for wait in ["waits for another thread", "waits for more standard input"] {
        assert!(has_phrase(&output.stdout, wait), "{}", output.stdout);
    }
}

fn search(command: &str, script: &str, argument: &str) -> Option<TestOutput> {
    let command = anachron(&format!("{command} --bin")).arg(&PYTHON).arg("--").arg("-S");
    run_or_skip(command.arg(&source_path(script).to_string_lossy()).arg(argument))
}

/// Returns the flags for one broadcast, or for several in the release tier.
fn few_broadcasts() -> &'static str {
    cases("--time-limit 0.1 --rate 1", "--time-limit 1 --rate 3")
}

#[track_caller]
fn assert_gossip_passes(output: TestOutput) {
    let output = output.assert_code(0);
    assert!(!has_phrase(&output.stdout, " 0.00 server messages"), "{}", output.stdout);
}

fn test_busy_gossip(runtime: &str, gossip: &str, flags: &str) -> Option<TestOutput> {
    let command =
        anachron(&format!("test -w broadcast --no-store {flags} --bin")).arg(&PYTHON).arg("--").arg("-S");
    run_or_skip(command.arg(&source_path("busy_gossip.py").to_string_lossy()).arg(runtime).arg(gossip))
}

mod slow {
    use super::*;

    #[test]
    fn tokio_runtime_has_a_second_worker() {
        let dir = TestDir::new();
        fs::create_dir(dir.path().join("src")).unwrap();
        for file in ["Cargo.toml", "src/main.rs"] {
            dir.write(file, fs::read(source_path("pools/tokio").join(file)).unwrap());
        }
        if build(&dir, Command::new("cargo").args(["build", "--quiet", "--target-dir", "."])) {
            assert_echoes(&dir, "./debug/pool");
        }
    }

    #[test]
    fn failed_start_ends_a_search_before_its_first_seed() {
        for (command, code) in [("campaign --chaos --seed-count 2", 1), ("sweep --nodes 2 --seed-count 2", 6)]
        {
            let Some(output) = search(command, "pools/pool.py", "1") else { return };
            let output = output.assert_code(code).assert_stderr_has("no seed was run");
            assert!(has_phrase(&output.stderr, "did not respond to `init`"), "{}", output.stderr);
            assert_eq!(output.stdout, "");
        }
    }

    #[test]
    fn trial_has_the_nodes_of_the_search() {
        let command = "campaign --chaos --nodes 4 --operations 5 --seed-count 1";
        let Some(output) = search(command, "first_attempts.py", "fixed-roles") else { return };
        output.assert_code(0);
    }

    #[test]
    fn flood_without_deduplication_is_stopped_by_its_growth() {
        let node = source_path("first_attempts.py");
        for (design, latency) in [("flood", 0), ("flood", 1), ("flood", 20), ("threaded-flood", 0)] {
            let flags = format!("-w broadcast --nodes 5 {} --latency {latency}", few_broadcasts());
            let Some(flood) = test_python(&node, &flags, design) else { return };
            let flood = flood.assert_code(6);
            assert!(has_phrase(&flood.stdout, "each copy causes several more"), "{}", flood.stdout);
            test_python(&node, &flags, "deduplicate").unwrap().assert_code(0);
        }
    }

    #[test]
    fn flood_with_a_limit_on_its_hops_is_no_storm() {
        for latency in [0, 20] {
            let flags = format!("-w broadcast --nodes 5 {} --latency {latency}", few_broadcasts());
            let Some(output) = test_python(&source_path("first_attempts.py"), &flags, "seven-hops") else {
                return;
            };
            assert_gossip_passes(output);
        }
    }

    #[test]
    fn flood_is_stopped_although_its_nodes_are_never_idle() {
        let networks @ [fast, slow] = ["--nodes 5", "--nodes 3 --latency 20"];
        for (runtime, sample) in [
            ("pool", slow),
            ("tasks", fast),
            ("threads", slow),
            ("background", slow),
            ("spin", slow),
            ("sleep", fast),
        ] {
            for network in cases(&[sample][..], &networks) {
                let flags = format!("{network} --time-limit 5 --rate 10");
                let Some(flood) = test_busy_gossip(runtime, "flood", &flags) else { return };
                let flood = flood.assert_code(6);
                assert!(
                    has_phrase(&flood.stdout, "each copy causes several more"),
                    "{runtime}: {}",
                    flood.stdout
                );
            }
        }
    }

    #[test]
    fn correct_gossip_of_nodes_that_are_never_idle_is_no_storm() {
        // The other two runtimes busy-wait, so each complete run of theirs takes a minute of CPU time.
        for (runtime, sample, nodes) in
            [("pool", "retry", 5), ("tasks", "hops", 5), ("threads", "retry", 5), ("sleep", "deduplicate", 2)]
        {
            for gossip in cases(&[sample][..], &["deduplicate", "hops", "retry"]) {
                let flags = format!("--nodes {} {}", cases(nodes, 5), few_broadcasts());
                let Some(output) = test_busy_gossip(runtime, gossip, &flags) else { return };
                assert_gossip_passes(output);
            }
        }
    }

    #[test]
    fn search_ends_if_the_program_has_another_workload() {
        for design in ["acknowledges", "not-supported", "silent", "exits", "counter"] {
            let Some(output) = search("campaign --chaos --seed-count 1", "other_workloads.py", design) else {
                return;
            };
            let output = output.assert_code(2);
            assert!(has_phrase(&output.stderr, "needs a node of the workload `lin-kv`"), "{}", output.stderr);
            assert!(!output.stdout.contains("guarantee"), "{}", output.stdout);
        }
    }

    #[test]
    fn search_blames_a_key_value_store_that_does_not_work() {
        for design in ["unavailable", "ignores-writes"] {
            let command = format!("campaign --chaos --seed-count {}", cases(1, 3));
            let Some(output) = search(&command, "other_workloads.py", design) else { return };
            output.assert_code(1).assert_stdout_has("broke its own guarantee");
        }
    }
}
