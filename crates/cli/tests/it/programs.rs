//! `anachron test` with correct and buggy node programs in Python, Rust and C.

mod account;
mod assignments;
mod chaos;
mod diagnostics;
mod environment;
mod faults;
mod first_attempts;
mod grade;
mod invariants;
mod lockstep;
mod replicas;
mod strategy;
pub(crate) mod toolchain;
mod verdicts;
mod workloads;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use toolchain::PYTHON;

use crate::harness::{TestCommand, TestDir, TestOutput, anachron, cases, report_skip};

/// Returns the path of a file in `tests/data/programs`.
fn source_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/programs").join(name)
}

/// The node in C, compiled once for all tests.
static GOSSIP: LazyLock<PathBuf> = LazyLock::new(|| compile(&["cc", "-O1", "-pthread"], "gossip.c"));

/// The node in Rust.
static COUNTER: LazyLock<PathBuf> = LazyLock::new(|| compile(&["rustc", "--edition=2024"], "counter.rs"));

fn compile(compiler: &[&str], name: &str) -> PathBuf {
    toolchain::compile(compiler, &source_path(name)).expect("the compiler is installed")
}

/// Runs a command. Reports a skip and returns `None` if this machine cannot run node programs in virtual
/// time.
fn run_or_skip(command: TestCommand) -> Option<TestOutput> {
    let output = command.run();
    if output.stderr.contains("can't run in virtual time here") {
        report_skip(output.stderr.trim());
        return None;
    }
    Some(output)
}

/// Runs `anachron test` on a Python program. If `bug` is not empty, it is passed to the program to enable
/// that bug. Here and elsewhere, `-S` halves the time that the interpreter takes to start.
fn test_python(program: &Path, flags: &str, bug: &str) -> Option<TestOutput> {
    let command = anachron(&format!("test --no-store --rate 50 {flags} --bin")).arg(&PYTHON);
    let command = command.arg("--").arg("-S").arg(&program.to_string_lossy());
    run_or_skip(if bug.is_empty() { command } else { command.arg(bug) })
}

fn test_primary(flags: &str, bug: &str) -> Option<TestOutput> {
    test_python(&source_path("primary.py"), &format!("-w lin-kv {flags}"), bug)
}

fn test_binary(program: &Path, flags: &str, bug: &str) -> Option<TestOutput> {
    let command =
        anachron(&format!("test --no-store --rate 50 {flags} --bin")).arg(&program.to_string_lossy());
    run_or_skip(if bug.is_empty() { command } else { command.arg(bug) })
}

fn test_gossip(flags: &str, bug: &str) -> Option<TestOutput> {
    test_binary(&GOSSIP, &format!("--time-limit 5 {flags}"), bug)
}

/// Asserts that repeated runs with one seed have the same fingerprint under CPU contention, and that another seed
/// has a different one.
fn assert_deterministic(test: impl Fn(u32) -> Option<TestOutput>) {
    let fingerprint = |seed| Some(test(seed)?.assert_code(0).find_line("run ").to_owned());
    let Some(first) = fingerprint(17) else { return };
    let done = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..cases(2, 4) {
            scope.spawn(|| {
                while !done.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let reruns: Vec<_> = (0..cases(2, 19)).map(|_| fingerprint(17)).collect();
        done.store(true, Ordering::Relaxed);
        assert!(reruns.iter().all(|rerun| rerun.as_ref() == Some(&first)), "{first}: {reruns:?}");
    });
    assert_ne!(fingerprint(18), Some(first), "a different seed must give a different fingerprint");
}

#[test]
fn replay_command_omits_test_count() {
    let Some(output) = test_primary("--node-count 2 --time-limit 2 --threads 1 --test-count 20", "stale")
    else {
        return;
    };
    let replay = output.find_line("Replay: ");
    assert!(replay.contains("--seed ") && !replay.contains("--test-count"), "{replay}");
}

/// A counter node that takes one second per addition. With `miscounts`, the 19th addition adds one too many.
const SLOW_COUNTER: &str = r#"
import json, sys, time
total = additions = 0
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    if request["type"] == "add":
        time.sleep(1)
        additions += 1
        total += request["delta"] + ("miscounts" in sys.argv and additions == 19)
    response = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "read":
        response["value"] = total
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": response}), flush=True)
"#;

#[test]
fn program_runs_built_in_scenario() {
    let run_scenario = |scenario: &str| {
        let command = anachron(&format!("run {scenario} --bin")).arg(&PYTHON);
        run_or_skip(command.arg("--").arg("-S").arg(&source_path("primary.py").to_string_lossy()))
    };
    // The first node crashes and loses its state.
    let Some(output) = run_scenario("lost-acked-write-on-failover") else { return };
    output
        .assert_code(1)
        .assert_stdout_has("n1 served op2 (read X=0)")
        .assert_stdout_has("Client C read X=0 after the write of X=5 had completed");
    run_scenario("lock-granted-twice")
        .expect("the first run was not skipped")
        .assert_code(2)
        .assert_stderr_has("node programs do not support the `mutex` model");
}

#[test]
fn maelstrom_log_flags_print_logs_and_messages() {
    let test = |flags: &str| {
        let raft = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/nodes/raft.py");
        let command = anachron(&format!("test --time-limit 1 {flags} --bin")).arg(&PYTHON);
        run_or_skip(command.arg("--").arg("-S").arg(&raft.to_string_lossy()))
    };
    // With no client requests, the output shows only the leader election.
    let Some(output) = test("--nodes n1,n2 --rate 0 --log-stderr --log-net-send --log-net-recv") else {
        return;
    };
    let output = output
        .assert_code(5)
        .assert_stdout_has("2 nodes")
        .assert_stdout_has("nothing to check")
        .assert_stdout_has("  @state {\"role\": \"leader\"");
    output.assert_stdout_has("  sent      n1 → n2  {").assert_stdout_has("  received  n1 → n2  {");
}

#[test]
fn violations_show_the_messages_that_caused_them() {
    let program = source_path("unreliable.py");
    let flags = "-w broadcast --node-count 3 --time-limit 4 --nemesis partition --nemesis-interval 1";
    let Some(broadcast) = test_python(&program, flags, "broadcast") else { return };
    let stdout = broadcast
        .assert_code(1)
        .assert_stdout_has("gossip, dropped: link cut")
        .assert_stdout_has("  Faults:\n    100 ms to ")
        .stdout;
    let unwrapped = stdout.replace("\n      {", "  {");
    let mut value = "";
    for line in unwrapped.lines() {
        if let Some((start, _)) = line.split_once(" is missing") {
            value = start.rsplit(' ').next().expect("a value");
        } else if line.contains("  gossip, ") {
            assert!(line.contains(&format!("{{\"message\":{value},")), "{stdout}");
        }
    }

    let counter = test_python(&program, "-w g-counter --node-count 2 --time-limit 2", "counter");
    let counter = counter.expect("the first run was not skipped").assert_code(1);
    counter.assert_stdout_has("→ seq-kv  read, delivered at").assert_stdout_has("seq-kv → n");
}

#[test]
fn protocol_errors_are_explained() {
    let dir = TestDir::new();
    dir.write("talks.py", "print('listening on 8080', flush=True)\nwhile input(): pass\n");
    dir.write("ends.py", "input()\nraise KeyError('x')\n");
    dir.write("silent.py", "while input(): pass\n");
    dir.write("script", "print(5)\n");
    let test = |name: &str| {
        run_or_skip(
            dir.anachron("test --node-count 2 --time-limit 11 --bin")
                .arg(&PYTHON)
                .arg("--")
                .arg("-S")
                .arg(name),
        )
    };
    let Some(noisy) = test("talks.py") else { return };
    noisy
        .assert_code(6)
        .assert_stdout_has("wrote an invalid message")
        .assert_stdout_has("\n    listening on 8080\n");
    test("ends.py")
        .expect("the first run was not skipped")
        .assert_code(6)
        .assert_stdout_has("exited unexpectedly")
        .assert_stdout_has("    KeyError: 'x'\n");
    test("silent.py")
        .expect("the first run was not skipped")
        .assert_code(6)
        .assert_stdout_has("did not respond to `init` within 10 s");
    dir.anachron("test --bin ./script").run().assert_code(2).assert_stderr_has("chmod +x");
    dir.anachron("test --bin ./nothing")
        .run()
        .assert_code(2)
        .assert_stderr_has("program `./nothing` not found");
}

#[test]
fn unstartable_program_is_usage_error() {
    let dir = TestDir::new();
    dir.write("script", "print(5)\n");
    for command in ["run lamport-1-5-1", "shrink lamport-1-5-1", "test"] {
        dir.anachron(&format!("{command} --bin ./script")).run().assert_code(2).assert_stderr_has("chmod +x");
        dir.anachron(&format!("{command} --bin no-such-node"))
            .run()
            .assert_code(2)
            .assert_stderr_has("program not found");
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        dir.write("orphan", "#!/no/such/interpreter\n");
        std::fs::set_permissions(dir.path().join("orphan"), std::fs::Permissions::from_mode(0o755)).unwrap();
        dir.anachron("run lamport-1-5-1 --bin ./orphan")
            .run()
            .assert_code(2)
            .assert_stderr_has("cannot run `./orphan`");
    }
}

#[test]
fn program_that_echoes_its_input_is_stopped() {
    let Some(output) = run_or_skip(anachron("test --bin cat")) else { return };
    output.assert_code(6).assert_stdout_has("echoed the `init` request");
}

mod slow {
    use super::*;

    #[test]
    fn python_node_is_deterministic_under_partitions() {
        assert_deterministic(|seed| {
            test_primary(&format!("--node-count 3 --time-limit 1 --seed {seed} --nemesis partition"), "")
        });
    }

    #[test]
    fn multithreaded_c_node_is_deterministic() {
        assert_deterministic(|seed| {
            let flags =
                format!("-w broadcast --node-count 3 --time-limit 2 --seed {seed} --nemesis partition,pause");
            test_binary(&GOSSIP, &flags, "")
        });
    }

    #[test]
    fn multithreaded_rust_node_is_deterministic() {
        assert_deterministic(|seed| {
            test_binary(
                &COUNTER,
                &format!(
                    "-w pn-counter --node-count 3 --time-limit 2 --seed {seed} --nemesis partition,pause"
                ),
                "",
            )
        });
    }

    #[test]
    fn stale_read_is_detected_and_replays() {
        let Some(output) = test_primary("--node-count 2 --time-limit 2 --threads 1 --seeds 20", "stale")
        else {
            return;
        };
        let output = output
            .assert_code(1)
            .assert_stdout_has("✗ NOT LINEARIZABLE")
            .assert_stdout_has("\nCounterexample (");
        let replay = output.find_line("Replay: ").strip_prefix("Replay: anachron ").expect("a command");
        assert!(!replay.contains("--seeds"), "{replay}");
        let replayed = anachron(replay).run().assert_code(1);
        assert_eq!(replayed.find_line("run "), output.find_line("run "));
    }

    #[test]
    fn failing_test_shrinks_to_runnable_scenario() {
        let dir = TestDir::new();
        let program = source_path("primary.py");
        let with_program = |command: TestCommand| {
            command.arg(&PYTHON).arg("--").arg("-S").arg(&program.to_string_lossy()).arg("stale")
        };
        let command =
            dir.anachron("test -w lin-kv --node-count 2 --time-limit 1 --rate 50 --shrink small.json --bin");
        let Some(output) = run_or_skip(with_program(command)) else { return };
        output
            .assert_code(1)
            .assert_stderr_has("After:   2 operations, 0 faults")
            .assert_stdout_has("\nReplay: anachron run small.json --bin ");
        with_program(dir.anachron("run small.json --bin"))
            .run()
            .assert_code(1)
            .assert_stdout_has("Stale read: program");
        dir.anachron("run small.json").run().assert_code(2).assert_stderr_has("specify it with `--bin`");
    }

    #[test]
    fn broadcast_and_kafka_failures_shrink() {
        let dir = TestDir::new();
        let (gossip, logs) = (GOSSIP.to_string_lossy(), source_path("logs.py"));
        let logs = logs.to_string_lossy();
        for (flags, program, property, shrunk_size, expected) in [
            (
                "broadcast --topology line --node-count 3 --rate 20",
                vec![&*gossip, "deaf"],
                "Durability",
                "2 operations, 0 faults",
                "is missing",
            ),
            (
                "kafka --node-count 2 --rate 50",
                vec![&**PYTHON, "--", "-S", &logs, "loses"],
                "Total order",
                "3 operations, 0 faults",
                "has two messages",
            ),
        ] {
            let args =
                format!("test -w {flags} --time-limit 1 --nemesis partition --shrink small.json --bin");
            let Some(output) =
                run_or_skip(program.iter().fold(dir.anachron(&args), |command, word| command.arg(word)))
            else {
                return;
            };
            let output = output
                .assert_code(1)
                .assert_stderr_has(property)
                .assert_stderr_has(&format!("After:   {shrunk_size}"));
            let replay = output
                .stdout
                .lines()
                .last()
                .and_then(|line| line.strip_prefix("Replay: anachron "))
                .expect("a command");
            dir.anachron(replay).run().assert_code(1).assert_stdout_has(expected);
        }
        let run_scenario = |flags: &str| {
            dir.anachron(&format!("test --scenario small.json {flags} --bin")).arg(&gossip).run()
        };
        run_scenario("-w broadcast").assert_code(2).assert_stderr_has("select a matching workload with `-w`");
        run_scenario("-w kafka --rate 5").assert_code(2).assert_stderr_has("cannot be used with");
        run_scenario("-w kafka --history small.json").assert_code(2);
        let correct = dir.anachron("test -w echo --time-limit 1 --shrink none.json --bin").arg(&gossip).run();
        correct.assert_code(0).assert_stderr_has("nothing to shrink");
        assert!(!dir.path().join("none.json").exists());
    }

    #[test]
    fn slow_correct_program_passes_shrunk_scenario() {
        let dir = TestDir::new();
        dir.write("slow.py", SLOW_COUNTER);
        let test = |flags: &str, bug: &str| {
            let command = dir.anachron(&format!("test -w g-counter {flags} --bin")).arg(&PYTHON);
            run_or_skip(command.arg("--").arg("-S").arg("slow.py").arg(bug))
        };
        let shrink_flags = "--node-count 1 --concurrency 2 --time-limit 24 --rate 10 --shrink small.json";
        let Some(buggy) = test(shrink_flags, "miscounts") else { return };
        buggy.assert_code(1).assert_stderr_has("Convergence");
        let replay = |bug| test("--scenario small.json", bug).expect("the first run was not skipped");
        replay("miscounts").assert_code(1).assert_stdout_has("The expected sum");
        replay("right").assert_code(0);
    }

    #[test]
    fn live_test_is_checked_but_not_replayable() {
        let dir = TestDir::new();
        let test = |flags: &str, bug: &str| {
            let command =
                dir.anachron(&format!("test --live --node-count 3 --rate 50 {flags} --bin")).arg(&PYTHON);
            let command = command.arg("--").arg("-S").arg(&source_path("primary.py").to_string_lossy());
            if bug.is_empty() { command.run() } else { command.arg(bug).run() }
        };
        let correct =
            test("--time-limit 2 --nemesis partition --nemesis-interval 0.5 --report page.html", "");
        correct.assert_code(0).assert_stdout_has("✓ LINEARIZABLE").assert_stderr_has("cannot be replayed");
        assert!(dir.read("page.html").contains("<title>lin-kv on 3 nodes"));
        let buggy = test("--time-limit 3 --log-net-recv", "stale").assert_code(1);
        buggy
            .assert_stdout_has("✗ NOT LINEARIZABLE")
            .assert_stdout_has("\nCounterexample (")
            .assert_stdout_has("received  n1 → n0")
            .assert_stderr_has("cannot be replayed");
        let crashing =
            dir.anachron("test --live --time-limit 1 --node-count 1 --bin").arg(&PYTHON).arg("--").arg("-c");
        crashing
            .arg("input(); raise KeyError('x')")
            .run()
            .assert_code(6)
            .assert_stdout_has("exited unexpectedly")
            .assert_stdout_has("KeyError: 'x'");
        test("--nemesis pause", "").assert_code(2).assert_stderr_has("clock or pause faults");
    }

    #[test]
    fn node_templates_pass_unmodified() {
        let dir = TestDir::new();
        for (language, program) in [("python", "python3"), ("javascript", "node"), ("go", "go")] {
            let new = dir.anachron(&format!("new my-node --node {language}")).run().assert_code(0);
            if Command::new(program).arg("--help").output().is_err() {
                report_skip(&format!("not installed: {program}"));
                continue;
            }
            if language == "go" {
                let mut build = Command::new("go");
                let status =
                    build.args(["build", "-o", "my-node", "my-node.go"]).current_dir(dir.path()).status();
                assert!(status.expect("go is installed").success());
            }
            let (_, test) = new.find_line("  anachron ").split_once("anachron ").expect("a command");
            let test = test.replacen("test ", "test --time-limit 2 --nemesis partition ", 1);
            dir.anachron(&test.replacen("test ", "test --lockstep ", 1)).run().assert_code(0);
            let Some(output) = run_or_skip(dir.anachron(&test)) else { return };
            output.assert_code(0).assert_stdout_has("✓ LINEARIZABLE");
        }
        dir.anachron("new other-node --node rust")
            .run()
            .assert_code(0)
            .assert_stdout_has("Created other-node/src/main.rs");
        dir.anachron("new my-node --node python").run().assert_code(2);
    }

    #[test]
    fn html_report_shows_workload_verdict() {
        let dir = TestDir::new();
        let report = |bug: &str| {
            let flags =
                "test -w pn-counter --time-limit 5 --rate 50 --nemesis partition --report page.html --bin";
            run_or_skip(dir.anachron(flags).arg(&COUNTER.to_string_lossy()).arg("--").arg(bug))?;
            Some(dir.read("page.html"))
        };
        let Some(correct) = report("totals") else { return };
        assert!(correct.contains("Every node returns the correct sum"));
        let buggy = report("changes").expect("the first run was not skipped");
        assert!(buggy.contains("response is incorrect") && buggy.contains("final read"));
    }

    #[test]
    fn workloads_explain_their_violations() {
        let Some(correct) = test_gossip("-w unique-ids", "") else { return };
        correct.assert_code(0).assert_stdout_has("all IDs are unique");
        test_gossip("-w echo", "")
            .expect("the first run was not skipped")
            .assert_code(0)
            .assert_stdout_has("every response echoes its request");
        test_gossip("-w unique-ids", "same")
            .expect("the first run was not skipped")
            .assert_code(1)
            .assert_stdout_has("Duplicate ID \"0\"");
        let partial_gossip =
            test_gossip("-w broadcast", "deaf").expect("the first run was not skipped").assert_code(1);
        partial_gossip.assert_stdout_has("is missing").assert_stdout_has("gossip, delivered at");
        let lost_deltas =
            test_binary(&COUNTER, "-w pn-counter --time-limit 5 --nemesis partition", "changes");
        lost_deltas
            .expect("the first run was not skipped")
            .assert_code(1)
            .assert_stdout_has("final read")
            .assert_stdout_has("The expected sum");
    }

    #[test]
    fn kafka_workload_detects_each_bug() {
        let test = |bug| {
            test_python(
                &source_path("logs.py"),
                "-w kafka --time-limit 4 --node-count 2 --nemesis partition",
                bug,
            )
        };
        let Some(correct) = test("") else { return };
        correct.assert_code(0).assert_stdout_has("no message was lost, reordered or skipped");
        // Clients that are delayed by a slow node drop their remaining requests when it is time for the final
        // read.
        let slow = test("slow")
            .expect("the first run was not skipped")
            .assert_code(0)
            .assert_stdout_has("no message was lost, reordered or skipped");
        assert!(!slow.stdout.contains("187 operations"), "{}", slow.stdout);
        // The workload allows a committed offset to decrease.
        test("forgets").expect("the first run was not skipped").assert_code(0);
        for (bug, expected) in [
            ("loses", "has two messages"),
            ("skips", "skipped offset"),
            ("mixes", "returned offset 3 after"),
            ("repeats", "twice: at offset"),
        ] {
            test(bug).expect("the first run was not skipped").assert_code(1).assert_stdout_has(expected);
        }
    }

    #[test]
    fn python_raft_fails_only_if_it_forgets_votes() {
        let raft = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/nodes/raft.py");
        let test = |flags: &str, bug: &str| {
            let flags =
                format!("test --rate 20 --node-count 3 --time-limit 10 --nemesis-interval {flags} --bin");
            let command = anachron(&flags).arg(&PYTHON).arg("--").arg("-S").arg(&raft.to_string_lossy());
            run_or_skip(if bug.is_empty() { command } else { command.arg(bug) })
        };
        let Some(correct) =
            test(&format!("1 --nemesis partition,kill --latency 5 --seeds {}", cases(1, 5)), "")
        else {
            return;
        };
        correct.assert_code(0).assert_stdout_has("✓ LINEARIZABLE");
        // To vote twice in one term, a node must restart before the election ends, so use fast restarts and slow
        // links.
        let fault_flags = "0.2 --nemesis partition,restart --latency 60 --latency-dist exponential";
        test(&format!("{fault_flags} --seeds 1..{}", cases(2, 4)), "")
            .expect("the first run was not skipped")
            .assert_code(0)
            .assert_stdout_has("✓ LINEARIZABLE");
        // The search starts at a seed that is known to fail.
        let buggy = test(&format!("{fault_flags} --seeds 1..200 --threads 1"), "--forget-votes")
            .expect("the first run was not skipped");
        // Either the checker or the invariant monitor, which reads the state that nodes log, detects the bug.
        assert!([1, 6].contains(&buggy.code), "{}", buggy.stdout);
        assert!(
            buggy.stdout.contains("NOT LINEARIZABLE") || buggy.stdout.contains("both became leader in term")
        );
        let replay = buggy.find_line("Replay: ").strip_prefix("Replay: anachron ").expect("a command");
        assert_eq!(anachron(replay).run().find_line("run "), buggy.find_line("run "));
    }
}
