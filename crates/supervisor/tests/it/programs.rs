//! Helpers for building and running the test programs.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use anachron_supervisor::{Clocks, RunStatus, StartError, Supervisor};

const MS: u64 = 1_000_000;
const START: u64 = 1_000_000 * MS;

/// Returns the clock values `time` nanoseconds after the start.
fn clocks(time: u64) -> Clocks {
    Clocks { monotonic: START + time, wall: 1_767_225_600_000 * MS + time }
}

/// Returns a command that runs the named case of `traps.c`, compiling the file if it has changed.
pub(crate) fn c_program(name: &str) -> Command {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let program = directory.join("traps");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/traps.c");
    let modified = |path: &PathBuf| path.metadata().and_then(|metadata| metadata.modified()).ok();
    if modified(&program) <= modified(&source) {
        let temp_path =
            directory.join(format!("traps-{}-{:?}", std::process::id(), std::thread::current().id()));
        let compiled =
            Command::new("cc").args(["-O1", "-w", "-pthread", "-o"]).arg(&temp_path).arg(&source).status();
        assert!(compiled.expect("a C compiler").success());
        std::fs::rename(temp_path, &program).expect("the target directory is writable");
    }
    let mut command = Command::new(program);
    command.arg(name);
    command
}

pub(crate) fn python() -> Command {
    // `python3` may be a wrapper script, so resolve the actual interpreter.
    static INTERPRETER: LazyLock<String> = LazyLock::new(|| {
        let output = Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output();
        String::from_utf8(output.expect("Python is installed").stdout)
            .expect("the interpreter's path is UTF-8")
            .trim()
            .to_owned()
    });
    let mut command = Command::new(&*INTERPRETER);
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/echo.py"));
    command
}

pub(crate) fn rust() -> Command {
    Command::new(env!("CARGO_BIN_EXE_anachron-cell-echo"))
}

/// Compiles the Go program. Returns `None` if Go is not installed.
pub(crate) fn go() -> Option<PathBuf> {
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("echo-go-{}", std::process::id()));
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/echo.go");
    let Ok(built) = Command::new("go").args(["build", "-o"]).arg(&program).arg(source).status() else {
        test_support::report_skip("Go is not installed");
        return None;
    };
    assert!(built.success());
    Some(program)
}

/// Starts a program. If supervision is unavailable, reports the test as skipped and returns `None`.
pub(crate) fn start(command: Command, seed: u64) -> Option<Supervisor> {
    match Supervisor::start(command, seed, clocks(0)) {
        Ok(supervisor) => Some(supervisor),
        Err(StartError::NoCell(reason)) => {
            test_support::report_skip(&format!("virtual time is unavailable: {reason}"));
            None
        }
        Err(error) => panic!("{error}"),
    }
}

/// A program's output lines, with their times in milliseconds, and its final status.
#[derive(PartialEq, Debug)]
pub(crate) struct Transcript {
    pub(crate) lines: Vec<(f64, String)>,
    pub(crate) status: RunStatus,
}

impl Transcript {
    pub(crate) fn texts(&self) -> Vec<&str> {
        self.lines.iter().map(|(_, line)| &**line).collect()
    }
}

/// Runs a program up to time `until`, writing each input line at its given time. Times are in milliseconds.
#[allow(clippy::cast_precision_loss)] // a few seconds in nanoseconds
pub(crate) fn run_until(supervisor: &mut Supervisor, input: &[(u64, &str)], until: u64) -> Transcript {
    let mut lines = Vec::new();
    let mut input = input.iter().peekable();
    let mut time = 0;
    loop {
        while let Some((_, line)) = input.next_if(|(at, _)| at * MS <= time) {
            supervisor.write(format!("{line}\n").as_bytes());
        }
        let status = supervisor.run(clocks(time));
        let written = supervisor.take_stdout().into_iter().chain(supervisor.take_stderr());
        lines.extend(written.map(|line| (time as f64 / 1e6, line)));
        let wakeup = supervisor.wakes_at(clocks(time)).map(|at| at - START);
        let next = wakeup.into_iter().chain(input.peek().map(|(at, _)| at * MS)).min();
        match next {
            Some(next) if next <= until * MS && status == RunStatus::Quiet => time = time.max(next),
            _ => return Transcript { lines, status },
        }
    }
}
