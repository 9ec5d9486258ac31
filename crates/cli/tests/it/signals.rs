//! Handling of signals, closed pipes and full disks.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use crate::check::hard_history;
use crate::harness::{TestDir, anachron, report_skip};

const SCENARIO: &str = "lost-acked-write-on-failover";
const LONG_SWEEP: &str = "sweep lost-acked-write-on-failover --seeds 0..1_000_000_000";

/// How long to wait for a process that should exit immediately. Generous, to allow for a loaded machine.
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) fn spawn_piped(mut command: Command) -> Child {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the process starts")
}

pub(crate) fn interrupt(child: &Child) {
    send_signal(child, "INT");
}

pub(crate) fn send_signal(child: &Child, name: &str) {
    let status =
        Command::new("sh").args(["-c", &format!("kill -{name} {}", child.id())]).status().expect("sh runs");
    assert!(status.success());
}

/// Waits for the child to exit and returns its exit code, stdout and stderr. Kills it and panics after
/// `EXIT_TIMEOUT`.
pub(crate) fn wait_for_exit(mut child: Child) -> (Option<i32>, String, String) {
    let start = Instant::now();
    while child.try_wait().expect("the child can be polled").is_none() {
        if start.elapsed() > EXIT_TIMEOUT {
            child.kill().expect("the child can be killed");
            child.wait().expect("the process exits");
            panic!("the child did not exit in time");
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    let (mut stdout, mut stderr) = (String::new(), String::new());
    if let Some(mut pipe) = child.stdout.take() {
        pipe.read_to_string(&mut stdout).expect("UTF-8");
    }
    child.stderr.take().expect("piped").read_to_string(&mut stderr).expect("UTF-8");
    (shell_exit_code(child.wait().expect("the process has exited")), stdout, stderr)
}

/// Returns the exit code as a shell reports it: 128 plus the signal number if a signal killed the process.
pub(crate) fn shell_exit_code(status: ExitStatus) -> Option<i32> {
    status.code().or_else(|| status.signal().map(|signal| 128 + signal))
}

/// Simulates `| head -1` by closing the pipe after the first line.
#[test]
fn closed_stdout_exits_quietly() {
    for args in [
        "list --strategies --output jsonl".to_owned(),
        format!("{LONG_SWEEP} --output jsonl"),
        format!("run {SCENARIO} --output jsonl"),
    ] {
        let mut child = spawn_piped(anachron(&args).into_command());
        let mut reader = BufReader::new(child.stdout.take().expect("piped"));
        let mut line = String::new();
        reader.read_line(&mut line).expect("a line");
        assert!(line.starts_with("{\"v\":1,"), "{line}");
        drop(reader);
        let (code, _, stderr) = wait_for_exit(child);
        // Short output may be written in full before the pipe is closed.
        assert!(
            code == Some(141) || (code < Some(2) && !args.starts_with("sweep")),
            "{args}: {code:?} {stderr}"
        );
        assert!(!stderr.contains("error") && !stderr.contains("panic"), "{args}: {stderr}");
    }
}

#[test]
fn full_disk_is_reported() {
    for args in [
        "",
        "list",
        "--help",
        "--version",
        "man",
        "completions bash",
        "explain",
        &format!("run {SCENARIO}"),
        &format!("sweep {SCENARIO} --seeds 0..3"),
    ] {
        let mut command = anachron(args).into_command();
        command.stdout(fs::File::create("/dev/full").expect("/dev/full"));
        let output = command.stderr(Stdio::piped()).output().expect("the process runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(70), "{args}: {stderr}");
        assert!(
            stderr.contains("error: cannot write the results: No space left on device"),
            "{args}: {stderr}"
        );
    }
    for file in ["history", "trace"] {
        anachron(&format!("run {SCENARIO} --{file} /dev/full"))
            .run()
            .assert_code(70)
            .assert_stdout_has("NOT LINEARIZABLE")
            .assert_stderr_has("cannot write to `/dev/full`: No space left on device");
    }
    // A missing directory is a usage error, detected before the run starts.
    for file in ["history", "trace"] {
        let output = anachron(&format!("run {SCENARIO} --{file} /nowhere/at/all")).run().assert_code(2);
        assert_eq!(output.stdout, "");
        output.assert_stderr_has("cannot write to `/nowhere/at/all`: directory not found");
    }
}

#[test]
fn exit_code_is_correct_when_stderr_is_unwritable() {
    for (args, code) in
        [("run zebra", 2), (&format!("run {SCENARIO} --verify --self-check"), 1), ("frobnicate", 2)]
    {
        let mut command = anachron(args).into_command();
        command.stdout(Stdio::null()).stderr(fs::File::create("/dev/full").expect("/dev/full"));
        assert_eq!(command.status().expect("the process runs").code(), Some(code), "{args}");
    }
}

#[test]
fn interrupted_sweep_prints_json_summary() {
    let mut child = spawn_piped(anachron(&format!("{LONG_SWEEP} --output jsonl")).into_command());
    let mut reader = BufReader::new(child.stdout.take().expect("piped"));
    let mut lines: Vec<String> = Vec::new();
    while lines.len() < 50 {
        let mut line = String::new();
        reader.read_line(&mut line).expect("a line");
        lines.push(line);
    }
    interrupt(&child);
    lines.extend(reader.lines().map(|line| line.expect("a line")));
    let (code, _, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(stderr.contains("stopping; press Ctrl-C again to exit immediately"), "{stderr}");
    let objects: Vec<serde_json::Value> =
        lines.iter().map(|line| serde_json::from_str(line).expect("an object")).collect();
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
    let seed_counts: Vec<u64> = of_kind("sweep").filter_map(|summary| summary["judged"].as_u64()).collect();
    // The summary covers the same number of seeds for every variant.
    assert_eq!(seed_counts.len(), 3);
    assert!(
        seed_counts[0] > 0 && seed_counts.iter().all(|seeds| *seeds == seed_counts[0]),
        "{seed_counts:?}"
    );
    assert!(of_kind("seed").count() as u64 >= seed_counts.iter().sum());
}

/// A process group that is killed on drop, so that it cannot outlive a failing test.
pub(crate) struct ProcessGroup(pub(crate) u32);

impl ProcessGroup {
    pub(crate) fn signal(&self, name: &str) -> bool {
        let kill = format!("kill -{name} -- -{} 2>/dev/null", self.0);
        Command::new("bash").args(["-c", &kill]).status().is_ok_and(|status| status.success())
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal("KILL");
    }
}

/// Ctrl-C is delivered to both the shell and its child. Bash exits the loop only if the signal killed the
/// child.
#[test]
fn ctrl_c_stops_enclosing_shell_loop() {
    let program = env!("CARGO_BIN_EXE_anachron");
    let script = format!(
        "ulimit -t 30; for turn in 1 2; do echo turn $turn; {program} {LONG_SWEEP}; done; echo after the loop"
    );
    // Tests that run as a background job may inherit an ignored SIGINT, which bash cannot reset.
    let mut bash = Command::new("env");
    bash.args(["--default-signal=INT", "bash", "-c", &script]).process_group(0).stdin(Stdio::null());
    let Ok(mut child) = bash.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn() else {
        return report_skip("bash is not installed");
    };
    let group = ProcessGroup(child.id());
    let mut reader = BufReader::new(child.stdout.take().expect("piped"));
    let mut stdout = String::new();
    while !stdout.contains("seeds (0 to") {
        assert!(reader.read_line(&mut stdout).expect("a line") > 0, "the sweep exited early: {stdout}");
    }
    std::thread::sleep(Duration::from_millis(300));
    assert!(group.signal("INT"));
    reader.read_to_string(&mut stdout).expect("the remaining output");
    let (code, _, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(stdout.contains("interrupted after "), "no summary before exit: {stdout}");
    assert!(!stdout.contains("turn 2") && !stdout.contains("after the loop"), "{stdout}");
}

#[test]
fn interrupted_sweep_reports_seeds_covered() {
    let mut child = spawn_piped(anachron(LONG_SWEEP).into_command());
    let mut reader = BufReader::new(child.stdout.take().expect("piped"));
    let mut stdout = String::new();
    reader.read_line(&mut stdout).expect("the header");
    std::thread::sleep(Duration::from_millis(300));
    interrupt(&child);
    reader.read_to_string(&mut stdout).expect("the remaining output");
    let (code, _, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(130), "{stderr}");
    let stdout = stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    for expected in [
        "asynchronous, semi-synchronous, raft: interrupted after ",
        " of 1,000,000,000",
        "Replay: anachron run",
    ] {
        assert!(stdout.contains(expected), "{expected}: {stdout}");
    }
}

#[test]
fn interrupted_check_reports_progress() {
    let dir = TestDir::new();
    dir.write("hard.jsonl", hard_history()).write("also.jsonl", hard_history());
    let child = spawn_piped(dir.anachron("check hard.jsonl also.jsonl --budget 1h").into_command());
    std::thread::sleep(Duration::from_millis(700));
    interrupt(&child);
    let (code, stdout, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(
        stdout.contains("? undecided") && stdout.contains("stopped by an interrupt; linearized"),
        "{stdout}"
    );
    assert!(stdout.contains("2 files") && stdout.contains("1 skipped"), "{stdout}");
}

/// A command that is blocked on input has no partial results to print, so it exits immediately.
#[test]
fn interrupt_stops_blocked_read() {
    let dir = TestDir::new();
    let status = Command::new("mkfifo").arg(dir.path().join("fifo")).status().expect("mkfifo runs");
    assert!(status.success());
    for args in ["check fifo", "run ./fifo"] {
        let child = spawn_piped(dir.anachron(args).into_command());
        std::thread::sleep(Duration::from_millis(300));
        interrupt(&child);
        assert_eq!(wait_for_exit(child).0, Some(130), "{args}");
    }
    // A FIFO that has a writer is read like a regular file.
    let child = spawn_piped(dir.anachron("check fifo").into_command());
    fs::write(dir.path().join("fifo"), "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1}\n")
        .expect("the FIFO is writable");
    assert_eq!(wait_for_exit(child).0, Some(0));
}

/// The scenario simulates eleven days of Raft, whose heartbeats never stop.
#[test]
fn interrupt_stops_simulation() {
    let dir = TestDir::new();
    dir.anachron("new long").run().assert_code(0);
    let scenario =
        dir.read("long.json").replace(r#""cluster":"#, r#""duration": "1000000s", "cluster":"#).replace(
            r#""single-leader", "options": { "replication": "asynchronous", "reads": "any" }"#,
            r#""raft""#,
        );
    assert!(scenario.contains("1000000s") && scenario.contains(r#""raft""#), "{scenario}");
    dir.write("long.json", scenario).write("seen.jsonl", "");
    let args = "run long.json --history seen.jsonl";
    let child = spawn_piped(dir.anachron(args).into_command());
    std::thread::sleep(Duration::from_millis(700));
    interrupt(&child);
    let start = Instant::now();
    let (code, stdout, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(start.elapsed() < Duration::from_secs(5), "{:?}", start.elapsed());
    assert!(stdout.contains("Interrupted after 2 operations") && !stdout.contains("Replay"), "{stdout}");
    assert_eq!(dir.read("seen.jsonl"), "");
}

/// The sweep is blocked on a full pipe and cannot print its summary. A second interrupt must not wait for it.
#[test]
fn second_interrupt_exits_immediately() {
    let mut child = spawn_piped(anachron(&format!("{LONG_SWEEP} --output jsonl")).into_command());
    let stdout = child.stdout.take();
    std::thread::sleep(Duration::from_secs(2));
    for _ in 0..2 {
        assert_eq!(child.try_wait().expect("the child can be polled"), None);
        interrupt(&child);
        std::thread::sleep(Duration::from_millis(500));
    }
    assert_eq!(wait_for_exit(child).0, Some(130));
    drop(stdout);
}

/// `nohup` relies on this to let a process outlive its terminal.
#[test]
fn ignored_sighup_stays_ignored() {
    let script = format!("trap '' HUP; exec {} {LONG_SWEEP}", env!("CARGO_BIN_EXE_anachron"));
    let mut command = Command::new("sh");
    command.args(["-c", &script]);
    let mut child = spawn_piped(command);
    std::thread::sleep(Duration::from_millis(500));
    send_signal(&child, "HUP");
    std::thread::sleep(Duration::from_millis(500));
    assert_eq!(child.try_wait().expect("the child can be polled"), None);
    send_signal(&child, "TERM");
    assert_eq!(wait_for_exit(child).0, Some(130));
}

mod slow {
    use super::*;

    /// The slides of a long script take minutes to draw, and drawing does not look for an interrupt.
    #[test]
    fn interrupt_ends_work_that_cannot_stop_halfway() {
        let dir = TestDir::new();
        dir.write("long.steps", "A writes X=1\nB reads X\n".repeat(500));
        let child = spawn_piped(dir.anachron("run long.steps --slides slides").into_command());
        std::thread::sleep(Duration::from_secs(4));
        interrupt(&child);
        assert_eq!(wait_for_exit(child).0, Some(130));
    }

    /// `timeout` sends its signal twice: to the process, and then to its process group.
    #[test]
    fn near_simultaneous_signals_count_once() {
        for name in ["INT", "TERM", "HUP"] {
            let script = format!("timeout -s {name} 1 {} {LONG_SWEEP}", env!("CARGO_BIN_EXE_anachron"));
            let output = Command::new("sh").args(["-c", &script]).output().expect("sh runs");
            let stdout = String::from_utf8_lossy(&output.stdout);
            assert!(stdout.contains("raft: interrupted after "), "{name}: {stdout}");
        }
    }
}
