//! Readers that go away, disks that are full, interrupts: what a shell can do to a program.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use crate::check::hard;
use crate::harness::{Folder, anachron, skipped};

const STORY: &str = "lost-acked-write-on-failover";
const LONG_SWEEP: &str = "sweep lost-acked-write-on-failover --seeds 0..1_000_000_000";

/// What ends within this time ends at once, on a machine that has other things to do.
const AT_ONCE: Duration = Duration::from_secs(20);

pub(crate) fn piped(mut command: Command) -> Child {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts")
}

pub(crate) fn interrupt(child: &Child) {
    signal(child, "INT");
}

pub(crate) fn signal(child: &Child, name: &str) {
    let sent =
        Command::new("sh").args(["-c", &format!("kill -{name} {}", child.id())]).status().expect("sh runs");
    assert!(sent.success());
}

/// Waits for the end; kills what does not end.
pub(crate) fn end(mut child: Child) -> (Option<i32>, String, String) {
    let start = Instant::now();
    while child.try_wait().expect("it can be waited for").is_none() {
        if start.elapsed() > AT_ONCE {
            child.kill().expect("it can be killed");
            child.wait().expect("it ends");
            panic!("it does not end");
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    let (mut stdout, mut stderr) = (String::new(), String::new());
    if let Some(mut pipe) = child.stdout.take() {
        pipe.read_to_string(&mut stdout).expect("UTF-8");
    }
    child.stderr.take().expect("piped").read_to_string(&mut stderr).expect("UTF-8");
    (code(child.wait().expect("it ended")), stdout, stderr)
}

/// The code that a shell shows for a program that has ended: for one that died of a signal, 128 and the signal's number.
pub(crate) fn code(status: ExitStatus) -> Option<i32> {
    status.code().or_else(|| status.signal().map(|signal| 128 + signal))
}

/// `| head -1`: one line is read, then nobody reads any more.
#[test]
fn a_reader_that_goes_away_ends_the_work_quietly() {
    for call in [
        "list --strategies --output jsonl".to_owned(),
        format!("{LONG_SWEEP} --output jsonl"),
        format!("run {STORY} --output jsonl"),
    ] {
        let mut child = piped(anachron(&call).command());
        let mut reader = BufReader::new(child.stdout.take().expect("piped"));
        let mut line = String::new();
        reader.read_line(&mut line).expect("a line");
        assert!(line.starts_with("{\"v\":1,"), "{line}");
        drop(reader);
        let (code, _, stderr) = end(child);
        // What is small may have been written before the reader went.
        assert!(
            code == Some(141) || (code < Some(2) && !call.starts_with("sweep")),
            "{call}: {code:?} {stderr}"
        );
        assert!(!stderr.contains("error") && !stderr.contains("panic"), "{call}: {stderr}");
    }
}

#[test]
fn a_full_disk_is_said() {
    for call in [
        "",
        "list",
        "--help",
        "--version",
        "man",
        "completions bash",
        "explain",
        &format!("run {STORY}"),
        &format!("sweep {STORY} --seeds 0..3"),
    ] {
        let mut command = anachron(call).command();
        command.stdout(fs::File::create("/dev/full").expect("/dev/full"));
        let output = command.stderr(Stdio::piped()).output().expect("it runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(70), "{call}: {stderr}");
        assert!(
            stderr.contains("error: cannot write the results: No space left on device"),
            "{call}: {stderr}"
        );
    }
    for file in ["history", "trace"] {
        anachron(&format!("run {STORY} --{file} /dev/full"))
            .run()
            .ends_with(70)
            .says("NOT LINEARIZABLE")
            .notes("cannot write to `/dev/full`: No space left on device");
    }
    // A folder that is not there is bad usage, and known before any work.
    for file in ["history", "trace"] {
        let ran = anachron(&format!("run {STORY} --{file} /nowhere/at/all")).run().ends_with(2);
        assert_eq!(ran.stdout, "");
        ran.notes("cannot write to `/nowhere/at/all`: directory not found");
    }
}

/// Nobody hears a complaint: the exit code still tells.
#[test]
fn without_stderr_it_still_ends_well() {
    for (call, code) in
        [("run zebra", 2), (&format!("run {STORY} --verify --self-check"), 1), ("frobnicate", 2)]
    {
        let mut command = anachron(call).command();
        command.stdout(Stdio::null()).stderr(fs::File::create("/dev/full").expect("/dev/full"));
        assert_eq!(command.status().expect("it runs").code(), Some(code), "{call}");
    }
}

#[test]
fn an_interrupted_sweep_sums_up() {
    let mut child = piped(anachron(&format!("{LONG_SWEEP} --output jsonl")).command());
    let mut reader = BufReader::new(child.stdout.take().expect("piped"));
    let mut lines: Vec<String> = Vec::new();
    while lines.len() < 50 {
        let mut line = String::new();
        reader.read_line(&mut line).expect("a line");
        lines.push(line);
    }
    interrupt(&child);
    lines.extend(reader.lines().map(|line| line.expect("a line")));
    let (code, _, stderr) = end(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(stderr.contains("stopping; press Ctrl-C again to exit immediately"), "{stderr}");
    let objects: Vec<serde_json::Value> =
        lines.iter().map(|line| serde_json::from_str(line).expect("an object")).collect();
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
    let judged: Vec<u64> = of_kind("sweep").filter_map(|sum| sum["judged"].as_u64()).collect();
    // The same seeds of each variant.
    assert_eq!(judged.len(), 3);
    assert!(judged[0] > 0 && judged.iter().all(|seeds| *seeds == judged[0]), "{judged:?}");
    assert!(of_kind("seed").count() as u64 >= judged.iter().sum());
}

/// Processes that must not outlive their test, not even if it fails.
pub(crate) struct Group(pub(crate) u32);

impl Group {
    pub(crate) fn signal(&self, name: &str) -> bool {
        let kill = format!("kill -{name} -- -{} 2>/dev/null", self.0);
        Command::new("bash").args(["-c", &kill]).status().is_ok_and(|status| status.success())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.signal("KILL");
    }
}

/// Ctrl-C goes to the shell and to the program. Bash ends its loop only if the program died of the signal.
#[test]
fn ctrl_c_ends_the_loop_around_a_sweep() {
    let program = env!("CARGO_BIN_EXE_anachron");
    let script = format!(
        "ulimit -t 30; for turn in 1 2; do echo turn $turn; {program} {LONG_SWEEP}; done; echo after the loop"
    );
    // Whoever runs the tests in the background may have them ignore Ctrl-C, and bash can't undo that.
    let mut bash = Command::new("env");
    bash.args(["--default-signal=INT", "bash", "-c", &script]).process_group(0).stdin(Stdio::null());
    let Ok(mut child) = bash.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn() else {
        return skipped("there is no bash here");
    };
    let group = Group(child.id());
    let mut reader = BufReader::new(child.stdout.take().expect("piped"));
    let mut stdout = String::new();
    while !stdout.contains("seeds (0 to") {
        assert!(reader.read_line(&mut stdout).expect("a line") > 0, "it has ended: {stdout}");
    }
    std::thread::sleep(Duration::from_millis(300));
    assert!(group.signal("INT"));
    reader.read_to_string(&mut stdout).expect("the rest");
    let (code, _, stderr) = end(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(stdout.contains("interrupted after "), "it sums up first: {stdout}");
    assert!(!stdout.contains("turn 2") && !stdout.contains("after the loop"), "{stdout}");
}

#[test]
fn an_interrupted_sweep_tells_people_what_its_figures_are_of() {
    let mut child = piped(anachron(LONG_SWEEP).command());
    let mut reader = BufReader::new(child.stdout.take().expect("piped"));
    let mut stdout = String::new();
    reader.read_line(&mut stdout).expect("the head");
    std::thread::sleep(Duration::from_millis(300));
    interrupt(&child);
    reader.read_to_string(&mut stdout).expect("the rest");
    let (code, _, stderr) = end(child);
    assert_eq!(code, Some(130), "{stderr}");
    for said in [
        "asynchronous: interrupted after ",
        " of 1,000,000,000 seeds; the results cover",
        "raft: interrupted after ",
        "Replay: anachron run",
    ] {
        assert!(stdout.contains(said), "{said}: {stdout}");
    }
}

#[test]
fn an_interrupted_check_says_how_far_it_got() {
    let folder = Folder::new();
    folder.file("hard.jsonl", hard()).file("also.jsonl", hard());
    let child = piped(folder.anachron("check hard.jsonl also.jsonl --budget 1h").command());
    std::thread::sleep(Duration::from_millis(700));
    interrupt(&child);
    let (code, stdout, stderr) = end(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(
        stdout.contains("? undecided") && stdout.contains("stopped by an interrupt; linearized"),
        "{stdout}"
    );
    assert!(stdout.contains("2 files") && stdout.contains("1 skipped"), "{stdout}");
}

/// Who waits for input has nothing to sum up.
#[test]
fn an_interrupt_ends_the_wait_for_input() {
    let folder = Folder::new();
    let made = Command::new("mkfifo").arg(folder.path().join("fifo")).status().expect("mkfifo runs");
    assert!(made.success());
    for call in ["check fifo", "run ./fifo"] {
        let child = piped(folder.anachron(call).command());
        std::thread::sleep(Duration::from_millis(300));
        interrupt(&child);
        assert_eq!(end(child).0, Some(130), "{call}");
    }
    // A pipe that somebody writes into is a file like any other.
    let child = piped(folder.anachron("check fifo").command());
    fs::write(
        folder.path().join("fifo"),
        "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1}\n",
    )
    .expect("the pipe");
    assert_eq!(end(child).0, Some(0));
}

/// The simulation of eleven days, in which messages never end.
#[test]
fn an_interrupt_ends_a_simulation() {
    let folder = Folder::new();
    folder.anachron("new long").run().ends_with(0);
    let long =
        folder.read("long.json").replace(r#""cluster":"#, r#""duration": "1000000s", "cluster":"#).replace(
            r#""single-leader", "options": { "replication": "asynchronous", "reads": "any" }"#,
            r#""raft""#,
        );
    assert!(long.contains("1000000s") && long.contains(r#""raft""#), "{long}");
    folder.file("long.json", long).file("seen.jsonl", "old");
    let call = "run long.json --history seen.jsonl";
    let child = piped(folder.anachron(call).command());
    std::thread::sleep(Duration::from_millis(700));
    interrupt(&child);
    let start = Instant::now();
    let (code, stdout, stderr) = end(child);
    assert_eq!(code, Some(130), "{stderr}");
    assert!(start.elapsed() < Duration::from_secs(5), "{:?}", start.elapsed());
    assert!(stdout.contains("Interrupted after 2 operations") && !stdout.contains("Replay"), "{stdout}");
    assert_eq!(folder.read("seen.jsonl"), "old");
}

/// A sweep whose lines nobody takes can't sum up. The second interrupt does not wait for that.
#[test]
fn a_second_interrupt_ends_at_once() {
    let mut child = piped(anachron(&format!("{LONG_SWEEP} --output jsonl")).command());
    let stdout = child.stdout.take();
    std::thread::sleep(Duration::from_secs(2));
    for _ in 0..2 {
        assert_eq!(child.try_wait().expect("it can be waited for"), None);
        interrupt(&child);
        std::thread::sleep(Duration::from_millis(500));
    }
    assert_eq!(end(child).0, Some(130));
    drop(stdout);
}

/// `timeout` sends its signal to the program, and then to the program's group.
#[test]
fn signals_that_arrive_together_are_one() {
    for name in ["INT", "TERM", "HUP"] {
        let script = format!("timeout -s {name} 1 {} {LONG_SWEEP}", env!("CARGO_BIN_EXE_anachron"));
        let output = Command::new("sh").args(["-c", &script]).output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert!(stdout.contains("asynchronous: interrupted after "), "{name}: {stdout}");
    }
}

/// `nohup` has the program outlive its terminal.
#[test]
fn a_hangup_that_is_ignored_stays_ignored() {
    let script = format!("trap '' HUP; exec {} {LONG_SWEEP}", env!("CARGO_BIN_EXE_anachron"));
    let mut command = Command::new("sh");
    command.args(["-c", &script]);
    let mut child = piped(command);
    std::thread::sleep(Duration::from_millis(500));
    signal(&child, "HUP");
    std::thread::sleep(Duration::from_millis(500));
    assert_eq!(child.try_wait().expect("it can be waited for"), None);
    signal(&child, "TERM");
    assert_eq!(end(child).0, Some(130));
}
