//! Virtual time without the supervisor. All but the test of threads run on every platform.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::json;

use super::{PYTHON, run_or_skip};
use crate::harness::{TestDir, TestOutput};

const ECHO: &str = "test --no-store --threads 1 -w echo --nodes 1 --time-limit 1 --rate 5";

/// Returns a directory with the assignments' runtime and a node. `handlers` is the body of its class.
fn node(imports: &str, handlers: &str) -> TestDir {
    let runtime = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../assignments/runtime.py");
    let dir = TestDir::new();
    dir.write("runtime.py", fs::read(runtime).expect("the runtime"));
    let echo = "def on_echo(self, m): self.reply(m, {'type': 'echo_ok', 'echo': m.body['echo']})";
    let class = format!("class Test(Node):\n {echo}\n {}", handlers.replace('\n', "\n "));
    dir.write("node.py", format!("{imports}\nfrom runtime import *\n{class}\nTest().run()\n"));
    dir
}

fn run(dir: &TestDir, command: &str) -> TestOutput {
    dir.anachron(&format!("{command} --bin")).arg(&PYTHON).arg("--").arg("-S").arg("node.py").run()
}

fn lockstep(dir: &TestDir, flags: &str) -> TestOutput {
    run(dir, &format!("{ECHO} --lockstep {flags}"))
}

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn seed_determines_clocks_and_randomness() {
    let dir = node(
        "import random, time, uuid\nfrom time import monotonic, sleep\nfrom datetime import datetime, timezone",
        "def start(self):\n start = monotonic(); sleep(0.5)\n \
         log('slept', round(monotonic() - start, 3), datetime.now(timezone.utc).date(), time.gmtime().tm_yday)\n \
         log('drew', random.random(), random.Random().random(), uuid.uuid4(), hash('a'), monotonic())",
    );
    let draw = |seed| {
        let output = lockstep(&dir, &format!("--log-stderr --seed {seed}")).assert_code(0);
        output.assert_stdout_has("slept 0.5 2026-01-01 1").stdout.lines().find_map(|line| {
            Some(line.split_once("drew ")?.1.split(' ').map(str::to_owned).collect::<Vec<_>>())
        })
    };
    let [first, again, other] = [1, 1, 2].map(|seed| draw(seed).expect("a log line"));
    assert_eq!(first, again);
    assert!(first.iter().zip(&other).all(|(a, b)| a != b), "{first:?} {other:?}");
}

#[test]
fn run_is_the_same_with_and_without_the_supervisor() {
    let dir = node(
        "import random, time",
        "def start(self): self.save({'n': self.load().get('n', 0) + 1}); self.gossip()\n\
         def gossip(self):\n self.after(random.uniform(0, 0.4), self.gossip); time.sleep(random.choice([0, 0.002]))\n \
         note = {'type': 'note', 'at': [time.time(), time.monotonic()], **self.load()}\n \
         for peer in set(self.peers): self.send(peer, note)\n\
         def on_note(self, m): pass",
    );
    let fingerprint = |flags: &str| {
        let command = format!("{ECHO} {flags}")
            .replace("--nodes 1", "--nodes 3 --latency 5 --nemesis kill --nemesis-interval 0.5");
        let stdout = run(&dir, &command).assert_code(0).stdout;
        stdout.lines().find_map(|line| line.strip_prefix("run ").map(str::to_owned)).expect("a fingerprint")
    };
    let [supervised, lockstep, other] = ["--seed 1", "--seed 1 --lockstep", "--seed 2"].map(fingerprint);
    assert!(supervised == lockstep && supervised != other, "{supervised} {lockstep} {other}");
}

#[test]
fn supervisor_runs_the_threads_and_blocking_calls_of_a_lockstep_node() {
    let dir = node(
        "import select, threading, time",
        "def start(self): threading.Thread(target=lambda: (time.sleep(0.5), log('woke at', round(time.time() % 60))), daemon=True).start()\n\
         def on_echo(self, m): select.select([], [], [], 0.3); self.reply(m, {'type': 'echo_ok', 'echo': m.body['echo']})",
    );
    let command = dir.anachron(&format!("{ECHO} --concurrency 2 --log-stderr --bin")).arg(&PYTHON);
    let Some(output) = run_or_skip(command.arg("--").arg("-S").arg("node.py")) else { return };
    output.assert_code(0).assert_stdout_has("woke at 1");
}

#[test]
fn restart_keeps_the_disk_and_clock_faults_apply() {
    let dir = node(
        "import time",
        "def start(self):\n self.save({'starts': self.load().get('starts', 0) + 1})\n \
         log('start', self.load()['starts'], 'at', int(time.time()) % 3600)\n\
         def on_write(self, m): self.reply(m, {'type': 'write_ok'})",
    );
    let scenario = json!({
        "strategy": "program", "cluster": { "nodes": 1 }, "duration": "2s", "recovery": { "heal": false },
        "clients": [{ "name": "c1", "node": "n1", "operations": [{ "at": "1500ms", "f": "write", "arg": 1 }] }],
        "faults": [
            { "at": "200ms", "clock-step": { "nodes": "n1", "by": "60s" } },
            { "at": "500ms", "crash": { "nodes": "n1", "restart": "1100ms" } },
        ],
    });
    dir.write("s.json", scenario.to_string());
    run(&dir, "test --no-store --lockstep --scenario s.json --log-stderr")
        .assert_code(0)
        .assert_stdout_has("start 1 at 0")
        .assert_stdout_has("start 2 at 61");
}

#[test]
fn log_lines_belong_to_their_step() {
    let dir = node(
        "import sys",
        "def start(self):\n for n in range(20_000): log('x' * 20)\n sys.stderr.write('first ')\n \
         self.after(0.5, lambda: log('second é'))",
    );
    lockstep(&dir, "--logs logs --log-times").assert_code(0);
    let log = dir.read("logs/n0.log");
    let lines: Vec<&str> = log.lines().collect();
    assert_eq!((lines.len(), lines[0]), (20_001, lines[19_999]));
    assert!(
        lines[20_000].starts_with('5') && lines[20_000].ends_with("  first second é"),
        "{}",
        lines[20_000]
    );
}

#[test]
fn watchdog_kills_a_node_that_never_becomes_idle() {
    let dir = node("", "def start(self): self.after(0.2, lambda: (log('waiting'), os.read(0, 1)))");
    let suite =
        json!({ "cases": [{ "name": "a", "points": 1, "workload": "echo", "test": { "nodes": 1 } }] });
    dir.write("suite.json", suite.to_string());
    let text = unwrapped(&run(&dir, "grade suite.json --no-store --lockstep").assert_code(1).stdout);
    assert!(text.contains("too much real time for one step") && text.contains("waiting"), "{text}");
}

#[test]
fn timer_of_zero_lets_time_pass() {
    let dir = TestDir::new();
    let program = "import json, sys\nprint('@lockstep', flush=True)\nfor line in sys.stdin:\n \
        if line.startswith('@step'): print('@idle 0', end='\\r\\n', flush=True)\n \
        if line[0] == '{':\n  m = json.loads(line); b = m['body']\n  \
        print(json.dumps({'src': m['dest'], 'dest': m['src'], 'body': {**b, 'type': b['type'] + '_ok', 'in_reply_to': b['msg_id']}}))";
    dir.write("node.py", program);
    lockstep(&dir, "").assert_code(0);
}

#[test]
fn program_without_the_protocol_is_refused() {
    let dir = TestDir::new();
    let program = "import json\nm = json.loads(input())\n\
        print(json.dumps({'src': m['dest'], 'dest': m['src'], 'body': {'type': 'init_ok', 'in_reply_to': 1}}), flush=True)\ninput()";
    dir.write("node.py", program);
    dir.write("suite.json", json!({ "cases": [{ "name": "a", "points": 1, "test": {} }] }).to_string());
    for command in [ECHO, "grade suite.json", "run lamport-1-5-1"] {
        let text = unwrapped(&run(&dir, &format!("{command} --lockstep")).assert_code(2).stderr);
        assert!(
            text.contains("does not implement the lockstep protocol") && text.contains("runtime.py"),
            "{text}"
        );
    }
}

#[test]
fn failure_shrinks_and_replays_in_lockstep() {
    let dir = node(
        "",
        "def start(self): self.store = {}\ndef on_read(self, m): self.reply(m, execute(self.store, m.body))\non_write = on_read",
    );
    let flags = "--nodes 2 --time-limit 1 --rate 10 --key-count 1 --operations read,write";
    let output =
        run(&dir, &format!("test --no-store --lockstep {flags} --shrink small.json --report report.html"));
    let output = output.assert_code(1);
    assert!(
        output.stdout.lines().any(|line| line.contains("small.json --lockstep --bin")),
        "{}",
        output.stdout
    );
    let (report, _) = crate::reports::report_data(&dir);
    assert!(report.to_string().contains("not-linearizable"));
    run(&dir, "run small.json --lockstep").assert_stdout_has("NOT LINEARIZABLE");
}

#[test]
fn runtime_reads_without_select_on_windows() {
    let dir = node("import pathlib, select, sys\nsys.platform = 'win32'\ndel select.select", "pass");
    run(&dir, &format!("{ECHO} --live")).assert_code(0);
}

#[test]
fn example_in_rust_runs_in_virtual_time() {
    let (dir, source) =
        (TestDir::new(), Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/nodes/lockstep.rs"));
    let program = dir.path().join(format!("node{}", std::env::consts::EXE_SUFFIX));
    let compiled = Command::new("rustc").arg("--edition=2024").arg(source).arg("-o").arg(&program).status();
    assert!(compiled.expect("rustc runs").success());
    let command =
        dir.anachron("test --no-store -w echo --time-limit 60 --rate 1 --lockstep --output jsonl --bin");
    let records = command.arg(&program.to_string_lossy()).run().assert_code(0).json_objects();
    let median = records.last().and_then(|record| record["latencies_ns"]["median"].as_u64());
    assert!(median.is_some_and(|ns| (100_000_000..102_000_000).contains(&ns)), "{records:?}");
}

#[test]
fn timeout_of_a_case_ends_a_step_in_progress() {
    let dir = node("", "def start(self): self.after(0.2, lambda: os.read(0, 1))");
    let suite =
        json!({ "cases": [{ "name": "a", "points": 1, "workload": "echo", "test": { "nodes": 1 } }] });
    dir.write("suite.json", suite.to_string());
    run(&dir, "grade suite.json --no-store --lockstep --timeout 500ms")
        .assert_code(1)
        .assert_stdout_has("was stopped after");
}

mod slow {
    use super::*;

    #[test]
    fn failures_of_a_node_are_explained() {
        for (start, explanation) in [
            ("{}['missing']", "KeyError: 'missing'"),
            ("print('hello', end='')", "wrote an invalid message"),
            ("print('@idle soon')", "only a whole number of nanoseconds may follow"),
            ("threading.Timer(5, log).start()", "threads cannot run in lockstep"),
            ("any(log('x' * 1_000_000) for _ in iter(int, 1))", "more than 64 MiB"),
        ] {
            let dir = node("import threading", &format!("def start(self): self.after(0.2, lambda: {start})"));
            let text = unwrapped(&lockstep(&dir, "").assert_code(6).stdout);
            assert!(text.contains(explanation) && text.contains("--lockstep"), "{text}");
        }
    }
}
